# SPDX-License-Identifier: Apache-2.0
"""Set-ups on which 0.2.0 and 0.3.0 disagree. Each runs with one configuration on both releases, and on this program."""
import collections
import os
import shutil
import time
import unittest
from typing import Any

from api import Api
from cluster import Cluster
from harness import RELEASE_0_2_0, RELEASE_0_3_0, Node, Port, released, scratch, until, wire
from test_jwks_url import Issuer
from test_passwords import passwd
from test_sick_nodes import SickCase
from workers import GROUP, Workers, jobs_have, never, submit, work

WAIT = 40
COMMITS = {"0.2.0": RELEASE_0_2_0, "0.3.0": RELEASE_0_3_0}
FRESH = ("0.2.0", "0.3.0", "new")
UPGRADED = ("0.2.0 new", "0.2.0 0.3.0 new")
KEEP, DISCONNECT = "mqtt.keep_named_backlogs", "mqtt.disconnect_stuck_workers"
MIGRATED = "false  # cluster; set by the upgrade, to keep the behaviour of 0.2.0\n"


def program_of(version: str) -> str | None:
    return released(COMMITS[version]) if version in COMMITS else None


class Setups(Workers):
    def after(self, past: str, settings: dict[str, object]) -> Node:
        """A node whose data directory has been run by these versions, one after the other."""
        self.needs_covey()
        node: Node = self.node(settings, start=False)
        for version in past.split():
            node.stop()
            node.program = program_of(version)
            node.start()
        return node

    def leave_behind(self, node: Node, subscription: str = GROUP) -> None:
        """A clean worker subscribes and leaves."""
        def members() -> list[dict[str, Any]]:
            return self.rows(node, "members", subscription)
        worker = self.worker(node, "visitor", subscription=subscription)
        until(members, WAIT, node.log)
        worker.client.disconnect()
        until(lambda: not members(), WAIT, members)

    def codes(self, node: Node, topic: str, count: int = 1) -> dict[int, int]:
        publisher = self.publisher(node)
        publisher.send(*(wire.publish(topic, b"%d" % job, 1, 1 + job) for job in range(count)))
        return collections.Counter(publisher.recv(timeout=WAIT).reason for _ in range(count))


class TestOneNode(Setups):
    def test_the_limit_of_a_users_queues_drops_no_job(self) -> None:
        delivered = {}
        for past in FRESH:
            node = self.after(past, {"limits.user.max_queued_bytes": "100KB"})
            worker = self.worker(node, "worker", is_persistent=True, username="app", window=32)
            until(lambda: self.rows(node, "members", GROUP), WAIT, "the worker has joined")
            worker.client.disconnect()
            until(lambda: not self.rows(node, "members", GROUP), WAIT, "the worker is away")
            publisher = self.connected(node, version=wire.V311, timeout=WAIT)
            publisher.send(*(wire.publish("orders/1", b"%-1000d" % job, 1, 1 + job, version=wire.V311) for job in range(500)))
            self.assertEqual([publisher.recv(wire.PUBACK, timeout=WAIT).pid for _ in range(500)], list(range(1, 501)))
            waiting = self.rows(node, "list")[0]["backlog"]
            worker.reconnect(node)
            work([worker], lambda: len(worker.done) == waiting)
            delivered[past] = len(set(worker.done))
        self.assertLess(delivered.pop("0.3.0"), 110)
        self.assertEqual(delivered, {"0.2.0": 500, "new": 500})

    def test_a_named_group_collects_without_members_as_its_last_release_did(self) -> None:
        found = {}
        for past in FRESH + UPGRADED:
            node = self.after(past, jobs_have(max_attempts=5, max_backlog_len=24))
            self.leave_behind(node)
            codes = self.codes(node, "orders/1", 30)
            worker = self.worker(node, "next")
            work([worker], lambda: len(worker.done) == codes[0])
            submit(self.publisher(node), [100])
            work([worker], lambda: 100 in worker.done)
            found[past] = codes, len(worker.done) - 1
        older, newer = ({0x10: 30}, 0), ({0: 24, 0x97: 6}, 24)
        self.assertEqual(found, {"0.2.0": older, "0.3.0": newer, "new": newer, "0.2.0 new": older, "0.2.0 0.3.0 new": newer})

    def test_a_slow_job_ends_where_it_did_in_0_2_0(self) -> None:
        """Each worker is alone in its group. The one with a window of 1 has no room for another job."""
        nodes = {past: self.after(past, jobs_have(ack_timeout="1s")) for past in (*FRESH, "0.2.0 new")}
        nodes["new, set to true"] = self.after("new", {**jobs_have(ack_timeout="1s"), DISCONNECT: "true"})
        workers = {(past, window): self.worker(node, f"w{window}", is_persistent=True, window=window, takes=never,
                                               subscription=f"$share/jobs/{window}")
                   for past, node in nodes.items() for window in (32, 1)}
        for (past, window), worker in workers.items():
            self.codes(nodes[past], str(window))
            work([worker], lambda: worker.got)
        work(workers.values(), lambda: workers["new, set to true", 1].client.eof and workers["new, set to true", 32].client.eof)
        looked_again = time.monotonic() + 1.2       # members are looked at once a second
        disconnected = {("0.3.0", 32), ("0.3.0", 1), ("new", 1), ("new, set to true", 32), ("new, set to true", 1)}
        work(workers.values(), lambda: time.monotonic() > looked_again and all(workers[key].client.eof for key in disconnected))
        self.assertEqual({key for key, worker in workers.items() if worker.client.eof}, disconnected)
        for past, window in workers.keys() - disconnected:
            worker = workers[past, window]
            worker.client.send(wire.ack(wire.PUBACK, worker.packets[0].pid))
            until(lambda: [(r["backlog"], r["inflight"]) for r in self.rows(nodes[past], "list") if r["filter"] == str(window)] == [(0, 0)],
                  WAIT, f"the late acknowledgement counts in {past}")

    def test_the_operator_sees_the_migration_and_overrules_it_for_good(self) -> None:
        node = self.after("0.2.0 new", jobs_have(max_attempts=5))
        for key in (KEEP, DISCONNECT):
            self.assertEqual(node.ask("config", "get", key), f"{key}: {MIGRATED}")
        self.assertEqual([row["reason"] in MIGRATED for row in self.rows(node, "list", of="config")], [True] * 2)
        self.assertEqual(node.ask("config", "unset", KEEP), "ok\n")
        for version in ("0.2.0", "new"):
            node.stop()
            node.program = program_of(version)
            node.start()
        self.leave_behind(node)
        self.assertEqual(self.codes(node, "orders/1"), {0: 1})
        self.assertEqual(node.ask("config", "get", DISCONNECT), f"{DISCONNECT}: {MIGRATED}")

    def test_a_node_without_named_groups_gets_no_cluster_setting(self) -> None:
        """0.2.0 could not restore its backups otherwise."""
        self.assertEqual(self.after("0.2.0 new", {}).ask("config", "get", KEEP), f"{KEEP}: true  # default\n")

    def test_a_node_is_ready_while_password_clients_get_in(self) -> None:
        issuer, folder = Issuer(is_tls=False), scratch()
        self.addCleanup(issuer.stop)
        self.addCleanup(shutil.rmtree, folder, True)
        issuer.status = 500
        users = os.path.join(folder, "users")
        passwd("create", "--file", users, "--scram", "--iterations", "4096", "--batch", given="anna:secret\n")
        readiness = {}
        for past in FRESH:
            lock = Port()
            self.addCleanup(lock.free)
            node = self.after(past, {"authentication.password_file": users, "authentication.jwt.jwks_url": issuer.url,
                                     "dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{lock.number}"})
            until(lambda: "jwks_server" in node.ask("alarms", "list"), WAIT, node.log)
            self.connected(node, connect={"username": "anna", "password": b"secret"}, timeout=WAIT)
            readiness[past] = Api(lock.number).raw("GET", "/readyz").status
        self.assertEqual(readiness, {"0.2.0": 200, "0.3.0": 503, "new": 200})


class TestCluster(Setups, SickCase):
    def started(self, version: str, settings: dict[str, object] | None = None) -> Cluster:
        nodes = self.unstarted(settings)
        for node in nodes:
            node.program = program_of(version)
        nodes.start().await_state("safe")
        return nodes

    def test_the_wait_of_a_drain_begins_after_its_delay(self) -> None:
        ran = {}
        for version in FRESH:
            nodes = self.started(version)
            until(lambda: self.get(nodes, 0, "/readyz")[0] == 200, WAIT, nodes.told)
            self.connected(nodes[0], timeout=WAIT)
            ran[version] = nodes[0].cli("ctl", "cluster", "drain", "--wait", "9", timeout=60)
            for node in nodes:
                node.begin_removal()
        self.assertEqual({version: each.returncode for version, each in ran.items()}, {"0.2.0": 0, "0.3.0": 1, "new": 0}, ran)
        self.assertIn("Moving 100 clients a second to the other nodes after that.\n", ran["new"].stdout)

    def test_a_cluster_whose_stores_are_all_full_lets_the_subscriber_in_that_empties_them(self) -> None:
        has_ready_node = {}
        for version in FRESH:
            nodes = self.started(version, {"storage.map_size": "8MB"})
            away = self.worker(nodes[0], "away", is_persistent=True, subscription="fill")
            away.client.disconnect()
            publisher = self.publisher(nodes[0])

            def is_refused(numbers: range) -> bool:
                publisher.send(*(wire.publish("fill", b"%-100000d" % number, 1, 1 + number) for number in numbers))
                return any(publisher.recv(timeout=WAIT).reason for _ in numbers)
            burst = 100 if version == "new" else 1      # in a release, a burst can overrun the reserve of so small a store
            self.assertTrue(any(is_refused(range(first, first + burst)) for first in range(0, 100, burst)))
            if version != "0.2.0":      # it has no such alarm
                until(lambda: all("store_full" in node.ask("alarms", "list") for node in nodes), WAIT, nodes.log)
            has_ready_node[version] = any(self.get(nodes, i, "/readyz")[0] == 200 for i in range(3))
            if version == "new":
                away.reconnect(nodes[1], after_fault=True)
                work([away], lambda: len(away.done) > 20)
                self.assertNotIn("raft store_failed", "".join(node.log() for node in nodes))
            for node in nodes:
                node.begin_removal()
        self.assertEqual(has_ready_node, {"0.2.0": True, "0.3.0": False, "new": True})

    def behaves_as_0_2_0(self, nodes: list[Node]) -> None:
        for node in nodes:
            self.assertEqual([node.ask("config", "get", key) for key in (KEEP, DISCONNECT)], [f"{key}: {MIGRATED}" for key in (KEEP, DISCONNECT)])
        for number in range(6):     # the backlogs have several leaders
            self.leave_behind(nodes[number % len(nodes)], f"$share/jobs/{number}")
        for number in range(6):
            until(lambda: self.codes(nodes[0], str(number)) == {0x10: 1}, WAIT, f"no route for {number}")

    def test_the_migration_outlives_a_new_disk_and_a_restore(self) -> None:
        settings = jobs_have(max_attempts=5)
        nodes = self.started("0.2.0", settings)
        for i, node in enumerate(nodes):
            node.stop()
            node.program = None
            if i == 2:
                shutil.rmtree(node.data)
            nodes.start([i]).await_state("safe")
        self.behaves_as_0_2_0(list(nodes))
        backup = os.path.join(nodes[2].dir, "backup")
        self.assertEqual(nodes[2].cli("ctl", "backup", backup, timeout=120).returncode, 0)
        restored = self.node(settings, start=False)
        self.assertEqual(restored.cli("restore", backup).returncode, 0)
        self.behaves_as_0_2_0([restored.start()])

    def test_a_node_that_starts_admits_nobody_before_it_has_the_bans(self) -> None:
        """A node of 0.2.0 without HTTP never names its cluster, so bans are exchanged seconds after the tables."""
        nodes = self.cluster(3, start=False)
        nodes[0].program = program_of("0.2.0")
        nodes.start()
        nodes[2].stop()
        nodes[1].ask("ban", "add", "clientid", "thief")
        thief = nodes[2].start().client()
        self.addCleanup(thief.close)
        thief.send(wire.connect("thief"))
        self.assertEqual(thief.recv(timeout=WAIT).reason, 0x8A)

    def test_nodes_of_0_3_0_and_new_ones_share_their_counts(self) -> None:
        nodes = self.cluster(2, {"limits.user.max_subscriptions": 5}, start=False)
        nodes[0].program = program_of("0.3.0")
        nodes.start()
        clients = [self.connected(node, connect={"username": "app"}, timeout=WAIT) for node in nodes]
        for client, filters in zip(clients, (["a", "b"], ["c", "d", "e"])):
            client.subscribe(filters)

        def is_refused() -> bool:
            codes = [client.subscribe("f", expect=False).reasons for client in clients]
            for client in clients:
                client.unsubscribe("f")
            return codes == [[0x97]] * 2
        until(is_refused, WAIT, nodes.log)


if __name__ == "__main__":
    unittest.main()
