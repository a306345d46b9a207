# SPDX-License-Identifier: Apache-2.0
"""The wills of a lost node's persistent clients are judged by the ACL that the other nodes have by then."""
import pathlib
import signal
import time

from cluster import Cluster
from harness import Raw, until, wire
from partitions import Device
from test_bans import metric
from test_partitions_verdicts import IDS, VerdictCase, acl_file, distinct

OPEN, CLOSED = "allow all all\n", "deny all publish will/revoked\nallow all all\n"
RETYPED = '\ufeff# a copy\n\n  # of the others\r\n deny   all\tpublish "will/revoked" \r\nallow all all\r\n'
NAMES = IDS[:8]
COMPARED_SECONDS = 1        # nodes compare their ACLs ten times a second, and nothing shows the result
MISSED_SECONDS = 5          # a node that is lost within this time of a change has only missed it


class WillsCase(VerdictCase):
    def wills_set(self, nodes: Cluster) -> Raw:
        """Connects the clients to the last node, and returns a subscriber of their wills."""
        for kind in ("revoked", "kept"):
            for name in NAMES:
                self.stored(nodes[2], f"{kind}-{name}", will=wire.Will(f"will/{kind}", f"{kind}-{name}".encode(), qos=1))
        watcher = self.stored(nodes[0], "watcher")
        watcher.subscribe("will/+", qos=1)
        return watcher

    def only_kept_wills_arrive(self, nodes: Cluster, watcher: Raw) -> None:
        self.assertEqual(sorted(distinct(watcher, len(NAMES))), [f"kept-{name}".encode() for name in NAMES])
        until(lambda: sum(metric(nodes[i], "authorization.deny.will") for i in (0, 1)) == len(NAMES), 30, nodes[0].log)


class LostNode(WillsCase):
    def lose_and_edit_the_database(self, number: signal.Signals) -> None:
        nodes = self.spread({"authorization.built_in_database": True, "authorization.no_match": "deny"})
        for entry in (("subscribe", "will/+"), ("publish", "will/kept"), ("publish", "will/revoked")):
            nodes[0].ask("acl", "add", "allow", "all", *entry)
        watcher = self.wills_set(nodes)
        nodes[0].ask("acl", "del", "allow", "all", "publish", "will/revoked")
        nodes[2].process.send_signal(number)
        self.addCleanup(nodes[2].kill)
        nodes[0].cli("ctl", "acl", "add", "allow", "user", "other", "publish", "other")
        self.only_kept_wills_arrive(nodes, watcher)

    def test_an_entry_that_a_dead_node_has_missed_lets_no_will_through(self) -> None:
        self.lose_and_edit_the_database(signal.SIGKILL)

    def test_an_entry_that_a_stalled_node_has_missed_lets_no_will_through(self) -> None:
        self.lose_and_edit_the_database(signal.SIGSTOP)

    def test_a_file_that_changes_after_the_loss_judges_the_wills(self) -> None:
        acl = acl_file(OPEN)
        nodes = self.spread({"authorization.file": str(acl)})
        watcher = self.wills_set(nodes)
        nodes[2].process.send_signal(signal.SIGSTOP)
        self.addCleanup(nodes[2].kill)
        acl.write_text(CLOSED, encoding="utf-8")
        for i in (0, 1):
            nodes[i].ask("acl", "reload")
        self.only_kept_wills_arrive(nodes, watcher)

    def reload_all_but_the_last(self) -> tuple[Cluster, Raw]:
        """Revokes a will at two nodes. A new entry of the database then makes all nodes compare their ACLs."""
        acl = acl_file(OPEN)
        nodes = self.spread({"authorization.file": str(acl), "authorization.built_in_database": True})
        watcher = self.wills_set(nodes)
        acl.write_text(CLOSED, encoding="utf-8")
        for i in (0, 1):
            nodes[i].ask("acl", "reload")
        nodes[2].ask("acl", "add", "allow", "user", "other", "publish", "other")
        return nodes, watcher

    def test_a_node_that_ran_on_with_its_own_file_keeps_its_wills(self) -> None:
        nodes, watcher = self.reload_all_but_the_last()
        time.sleep(MISSED_SECONDS + COMPARED_SECONDS)
        nodes[2].kill()
        self.assertEqual(len(distinct(watcher, 2 * len(NAMES))), 2 * len(NAMES))

    def test_a_node_that_is_lost_just_before_its_own_reload_has_only_missed_the_change(self) -> None:
        nodes, watcher = self.reload_all_but_the_last()
        time.sleep(COMPARED_SECONDS / 2)
        nodes[2].kill()
        self.only_kept_wills_arrive(nodes, watcher)


class OwnFiles(WillsCase):
    def with_own_files(self, *texts: str) -> tuple[Cluster, list[pathlib.Path]]:
        files = [acl_file(text) for text in texts]
        return self.spread(each={i: {"authorization.file": str(file)} for i, file in enumerate(files)}), files

    def restart_all_but_the_last(self, nodes: Cluster) -> Raw:
        """Returns the subscriber of the wills, which has resumed its session."""
        for node in nodes:
            node.process.send_signal(signal.SIGSTOP)
        for node in nodes:
            node.kill()
        for i in (0, 1):
            nodes[i].spawn()
        for i in (0, 1):
            nodes[i].wait_ready()
        watcher = Device("watcher", 1)
        watcher.connect(nodes[0], after_fault=True)
        self.addCleanup(watcher.leave)
        assert watcher.client
        return watcher.client

    def test_a_file_as_another_editor_saves_it_is_the_same_file(self) -> None:
        nodes, files = self.with_own_files(OPEN, OPEN, OPEN)
        watcher = self.wills_set(nodes)
        for node, file, text in zip(nodes, files, (CLOSED, CLOSED, RETYPED)):
            file.write_text(text, encoding="utf-8")
            node.ask("acl", "reload")
        time.sleep(COMPARED_SECONDS)
        nodes[2].kill()
        self.only_kept_wills_arrive(nodes, watcher)

    def test_a_node_that_leaves_a_new_common_file_at_once_keeps_its_wills(self) -> None:
        nodes, files = self.with_own_files(OPEN, OPEN, OPEN)
        watcher = self.wills_set(nodes)
        for i in (2, 0, 1):
            files[i].write_text(CLOSED, encoding="utf-8")
            nodes[i].ask("acl", "reload")
        time.sleep(COMPARED_SECONDS)
        files[2].write_text(OPEN, encoding="utf-8")
        nodes[2].ask("acl", "reload")
        time.sleep(MISSED_SECONDS + COMPARED_SECONDS)
        nodes[2].kill()
        self.assertEqual(len(distinct(watcher, 2 * len(NAMES))), 2 * len(NAMES))

    def test_a_will_that_only_its_node_allowed_outlasts_a_restart_of_the_others(self) -> None:
        nodes, _ = self.with_own_files(CLOSED, CLOSED, OPEN)
        self.wills_set(nodes)
        self.assertEqual(len(distinct(self.restart_all_but_the_last(nodes), 2 * len(NAMES))), 2 * len(NAMES))

    def test_a_difference_that_is_over_lets_no_will_through_after_a_restart(self) -> None:
        nodes, files = self.with_own_files(OPEN, OPEN, "deny all publish other\n" + OPEN)
        self.wills_set(nodes)
        files[2].write_text(OPEN, encoding="utf-8")
        nodes[2].ask("acl", "reload")
        time.sleep(COMPARED_SECONDS)
        for file in files[:2]:
            file.write_text(CLOSED, encoding="utf-8")
        self.only_kept_wills_arrive(nodes, self.restart_all_but_the_last(nodes))
