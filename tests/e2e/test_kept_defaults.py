# SPDX-License-Identifier: Apache-2.0
"""Where 0.3.0 and 0.4.0 disagree, a data directory keeps the behaviour of the release that ran it last."""
import os
import shutil
import unittest

from cluster import ClusterCase
from harness import RELEASE_0_3_0, Node, released, until, wire
from partitions import STORED
from test_cluster_members import health
from user_sources import Postgres, SourceCase, sha256
from workers import GROUP, Workers, jobs_have, never, submit, work

WAIT = 40
RELEASE_0_4_0 = "42e3c245"
WILLS, DISCONNECTS = "mqtt.publish_banned_wills", "mqtt.ignored_worker_disconnects"
PASSWORDS, STUCK = "authentication.disconnect_on_password_change", "mqtt.disconnect_stuck_workers"
KEPT = "  # default; kept from an earlier release"


def setting(node: Node, key: str) -> str:
    return str(node.ask("config", "get", key)).removeprefix(f"{key}: ").rstrip()


def restart(node: Node, commit: str | None = None) -> Node:
    node.stop()
    node.program = released(commit) if commit else None
    node.start()
    return node


class Upgraded(Workers):
    def of_release(self, commit: str, settings: dict[str, object] | None = None) -> Node:
        self.needs_covey()
        return restart(self.node(settings, start=False), commit)

    def check_will_of_banned_client(self, node: Node, name: str) -> None:
        watcher = self.connected(node, timeout=WAIT)
        watcher.subscribe(f"state/{name}", qos=1)
        self.connected(node, name, STORED, False, {"will": wire.Will(f"state/{name}", b"offline", 1)}, timeout=WAIT)
        self.assertEqual(node.ask("ban", "add", "clientid", name), "ok\n")
        self.assertEqual(watcher.recv_publish(timeout=WAIT).payload, b"offline")

    def check_runs_of_bad_job(self, node: Node) -> None:
        """The group has max_attempts: 2, and a worker with a window of 1 gets the next job only when the bad one is given up."""
        runs: list[int] = []
        while 1 not in runs and len(runs) < 20:
            worker = self.worker(node, "quitter", window=1, takes=never)
            if not runs:
                until(lambda: self.rows(node, "members", GROUP), WAIT, node.log)
                submit(self.publisher(node), [0, 1])
            work([worker], lambda: worker.got)
            runs += worker.got
            worker.client.disconnect()
            until(lambda: not self.rows(node, "members", GROUP), WAIT, node.log)
        self.assertEqual(runs, [0, 0, 1])


class TestBehaviour(Upgraded, SourceCase):
    """These tests pass with the program of 0.3.0 too."""
    kind = Postgres

    def check_filters_in_turn(self, node: Node) -> None:
        worker = self.connected(node, connect={"username": "roamer"}, timeout=WAIT)
        for name in (f"$share/jobs/{n}" for n in range(4)):
            self.assertEqual(worker.subscribe(name, qos=1, expect=False).reasons, [1], name)
            until(lambda: self.rows(node, "members", name), WAIT, node.log)
            worker.unsubscribe(name)

    def check_queued_bytes_bound_backlog(self, node: Node) -> None:
        worker = self.worker(node, "away", is_persistent=True, username="app", subscription="$share/big/big")
        until(lambda: self.rows(node, "members", "$share/big/big"), WAIT, node.log)
        worker.client.disconnect()
        until(lambda: not self.rows(node, "members", "$share/big/big"), WAIT, node.log)
        publisher = self.publisher(node)
        self.assertEqual([publisher.publish("big", bytes(40_000), qos=1, expect=(0, 0x97)).reason for _ in range(3)], [0, 0, 0x97])

    def check_ban_with_blank(self, node: Node) -> None:
        self.assertEqual(node.ask("ban", "add", "clientid", "dev1 "), "ok\n")
        self.connected(node, "dev1 ", connect={"expect": 0x8A}, timeout=WAIT)

    def test_work_queues_and_bans(self) -> None:
        limits = {"limits.user.max_subscriptions": 2, "limits.user.max_queued_bytes": "100KB"}
        node = restart(self.of_release(RELEASE_0_3_0, {**jobs_have(max_attempts=2), **limits}))
        for check in (self.check_runs_of_bad_job, self.check_filters_in_turn, self.check_queued_bytes_bound_backlog, self.check_ban_with_blank):
            with self.subTest(check.__name__):
                check(node)
        self.check_will_of_banned_client(node, "device")

    def test_a_new_hash_ends_no_connection(self) -> None:
        self.store.add("anna")
        self.store.allow("anna", "old")
        self.store.allow("anna", "kept")
        source = {**self.store.record, "request_timeout": "30s", "password_hash_algorithm": {"name": "sha256"}}
        node = restart(self.of_release(RELEASE_0_3_0, {"user_sources": {"db": source}}))
        anna = self.login(node, "anna")
        self.store.ask(f"UPDATE mqtt_user SET salt = 'new', password_hash = '{sha256('newsecret')}'; DELETE FROM mqtt_acl WHERE topic = 'old'")
        node.ask("auth", "refresh", "anna")
        until(lambda: not self.may(anna, "old"), WAIT, node.log)
        self.assertTrue(self.may(anna, "kept"))


class TestDirectories(Upgraded, ClusterCase):
    def restored(self, node: Node) -> Node:
        copy: Node = self.node(start=False)
        backup = os.path.join(copy.dir, "backup")
        self.assertEqual(node.cli("ctl", "backup", backup, timeout=120).returncode, 0)
        self.assertEqual(copy.cli("restore", backup).returncode, 0)
        copy.start()
        return copy

    def test_a_backup_and_a_store_without_a_timeline_show_their_release(self) -> None:
        for commit, expected in ((RELEASE_0_3_0, "true" + KEPT), (RELEASE_0_4_0, "false  # default")):
            node = self.of_release(commit)
            self.assertEqual(setting(self.restored(node), WILLS), expected)
            node.stop()
            os.remove(os.path.join(node.data, "timeline"))
            self.assertEqual(setting(restart(node), WILLS), expected)
            self.assertEqual(setting(node, "cluster.ready_needs_user_sources"), ("false" if commit == RELEASE_0_3_0 else "true") + KEPT)

    def test_the_operators_choices_outlast_a_restore_and_a_downgrade(self) -> None:
        node = self.of_release(RELEASE_0_4_0)
        self.assertEqual(node.ask("config", "set", PASSWORDS, "true"), "ok\n")
        self.assertEqual(setting(restart(node), WILLS), "false  # default")
        os.mkdir(os.path.join(node.data, "replicated.aside-1"))
        restart(restart(node, RELEASE_0_3_0))
        until(lambda: "store_set_aside/replicated.aside-1" in health(node, "notices"), WAIT, node.log)
        self.assertEqual(node.ask("config", "unset", DISCONNECTS), "ok\n")
        for each in (self.restored(node), restart(restart(node, RELEASE_0_3_0))):
            self.assertEqual([setting(each, key) for key in (PASSWORDS, DISCONNECTS, STUCK)], ["true  # cluster", "10  # default", "true" + KEPT])
        self.assertEqual(node.ask("config", "undo", DISCONNECTS), "ok\n")
        self.assertEqual(setting(node, DISCONNECTS), "0" + KEPT)
        node.configure({WILLS: False})
        node.ask("reload")
        self.assertRegex(setting(node, WILLS), r"^false  # \S+:\d+$")

    def test_a_rolling_upgrade_disturbs_no_old_node_and_reaches_a_new_disk(self) -> None:
        nodes = self.cluster(3, {"cluster.without_majority": "refuse", **jobs_have(max_attempts=2), "node.workers": 4},
                             each={i: {"cluster.zone": zone} for i, zone in enumerate("aab")}, start=False)
        for node in nodes:
            node.program = released(RELEASE_0_3_0)
        nodes.start().await_state("safe")
        for i, node in enumerate(nodes):
            node.stop()
            node.program = None
            if i == 2:
                shutil.rmtree(node.data)
            nodes.start([i]).await_state("safe")
            if i == 0:
                self.assertEqual(node.ask("config", "unset", STUCK), "ok\n")
            for each in nodes:
                self.assertEqual(self.rows(each, "list", of="config") + self.rows(each, "diff", of="config"), [])
                self.assertNotRegex(each.ask("alarms", "list"), "cluster_setting|config_drift")
                self.connected(each, timeout=WAIT).disconnect()
        for i, node in enumerate(nodes):
            self.assertEqual([setting(node, key) for key in (PASSWORDS, STUCK)], ["false" + KEPT, "auto  # default"])
            self.check_will_of_banned_client(node, f"device{i}")
        self.check_runs_of_bad_job(nodes[2])
        until(lambda: "zone_quorum/a" in health(nodes[0], "notices"), WAIT, nodes.log)


if __name__ == "__main__":
    unittest.main()
