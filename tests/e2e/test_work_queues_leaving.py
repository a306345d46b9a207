# SPDX-License-Identifier: Apache-2.0
"""Workers that leave: what that costs their jobs, and which backlogs stay behind. On one node and on three."""
import unittest

from harness import Node, Raw, until, wire
from test_sick_nodes import SickCase
from workers import GROUP, Worker, Workers, connect, never, submit, work

WAIT = 40
SETTINGS: dict[str, object] = {
    "limits.user.max_subscriptions": 5,
    "shared_groups": {"jobs": {"max_attempts": 1, "prefetch": 1}, "any": {"prefetch": 9}, "listed": {"keep_filters": ["listed/kept"]},
                      "brief": {"keep_for": "1s"}}}


class Leaving(Workers):
    def row(self, node: Node, subscription: str = GROUP) -> dict[str, int]:
        return next((row for row in self.rows(node, "list") if row["topic"] == subscription), {})

    def await_row(self, node: Node, subscription: str = GROUP, **wanted: int) -> None:
        until(lambda: wanted.items() <= self.row(node, subscription).items(), WAIT, lambda: self.row(node, subscription))

    def kept(self, node: Node, group: str) -> list[str]:
        return sorted(row["filter"] for row in self.rows(node, "list") if row["group"] == group)

    def holder(self, node: Node, name: str, is_persistent: bool = False) -> Worker:
        """A worker that has been sent a job."""
        worker = self.worker(node, name, is_persistent=is_persistent, takes=never)
        work([worker], lambda: worker.got)
        return worker

    def code(self, publisher: Raw, topic: str) -> int:
        return int(publisher.send(wire.publish(topic, b"1", 1, 1)).recv(timeout=WAIT).reason)

    def an_orderly_goodbye_is_no_failure(self, nodes: list[Node]) -> None:
        first = self.worker(nodes[0], "first", takes=never)
        submit(self.publisher(nodes[1]), range(6))
        work([first], lambda: first.got)
        first.client.disconnect()
        for job in range(4):     # each finishes one job, and leaves with the next
            self.await_row(nodes[2], backlog=6 - job, inflight=0)
            worker = self.holder(nodes[job % 3], f"w{job}", is_persistent=job % 2 == 1)
            self.assertEqual(worker.got, [job])
            worker.client.send(wire.ack(wire.PUBACK, worker.packets[0].pid))
            work([worker], lambda: len(worker.got) == 2)
            worker.client.disconnect()
        self.await_row(nodes[2], backlog=2, inflight=0, ended_acknowledged=4, ended_dead_letter=0)

        self.holder(nodes[0], "failing", is_persistent=True).client.disconnect(0x80)
        self.await_row(nodes[2], backlog=1, ended_dead_letter=1)
        for number in range(11):
            self.holder(nodes[number % 3], "quitting").client.disconnect()
        self.await_row(nodes[2], backlog=0, inflight=0, ended_dead_letter=2)

    def kept_backlogs_count_as_subscriptions(self, nodes: list[Node]) -> None:
        tenant = connect(nodes[0], "tenant", [], clean=True, username="tenant")
        self.addCleanup(tenant.close)
        for number in range(5):
            tenant.subscribe(f"$share/any/{number}", qos=1)
            tenant.unsubscribe(f"$share/any/{number}")
        until(lambda: [(row["name"], row["used"]) for row in self.rows(nodes[0], "usage", of="limits")] == [("tenant", 5)], WAIT, "the usage")

        def codes() -> list[int]:
            found: list[int] = tenant.subscribe("plain", expect=False).reasons
            tenant.unsubscribe("plain")
            return found
        until(lambda: codes() == [0x97], WAIT, "the backlogs count at the client's node")
        tenant.subscribe("$share/any/5", qos=1, expect=[0x97])
        tenant.subscribe([f"$share/any/{number}" for number in range(4)], qos=1)
        self.assertEqual(nodes[1].ask("shared_groups", "purge", "$share/any/4"), "0 deleted\n")
        until(lambda: codes() == [0], WAIT, "a backlog does not count beside its member, and a purge frees its place")

    def only_listed_filters_are_kept_and_only_for_so_long(self, nodes: list[Node]) -> None:
        publisher = self.publisher(nodes[1])
        for subscription in ("$share/listed/listed/kept", "$share/listed/listed/#", "$share/brief/brief"):
            worker = self.worker(nodes[0], "visitor", subscription=subscription)
            self.await_row(nodes[2], subscription, received=0, connected=1)
            worker.client.disconnect()
        until(lambda: [self.code(publisher, topic) for topic in ("listed/other", "brief")] == [0x10] * 2, WAIT, "only one is kept")
        self.assertEqual(self.code(publisher, "listed/kept"), 0)
        self.await_row(nodes[2], "$share/listed/listed/kept", backlog=1, members=0)


class TestOneNode(Leaving):
    def nodes(self) -> list[Node]:
        self.needs_covey()
        return [self.node(SETTINGS)] * 3

    def test_an_orderly_goodbye_is_no_failure(self) -> None:
        self.an_orderly_goodbye_is_no_failure(self.nodes())

    def test_kept_backlogs(self) -> None:
        nodes = self.nodes()
        self.kept_backlogs_count_as_subscriptions(nodes)
        self.only_listed_filters_are_kept_and_only_for_so_long(nodes)

    def test_a_burst_of_subscriptions_leaves_no_more_backlogs_than_the_limit(self) -> None:
        self.needs_covey()
        node = self.node({"limits.user.max_subscriptions": 5, "shared_groups": {"any": {"prefetch": 9}}})
        tenant = connect(node, "tenant", [], clean=True, username="tenant")
        self.addCleanup(tenant.close)
        tenant.send(b"".join(wire.subscribe(1, [(f"$share/any/{n}", 1)]) + wire.publish(str(n), b"1", 1, 2 + n) + wire.unsubscribe(1, [f"$share/any/{n}"])
                             for n in range(20)))
        for _ in range(20):
            tenant.wait(wire.UNSUBACK, timeout=WAIT)
        tenant.close()
        until(lambda: len(self.kept(node, "any")) == 5, WAIT, lambda: self.kept(node, "any"))

    def test_neither_a_setting_nor_a_retry_deletes_jobs(self) -> None:
        node = self.nodes()[0]
        publisher = self.publisher(node)
        self.worker(node, "visitor", subscription="$share/any/empty").client.disconnect()
        worker = self.worker(node, "worker", takes=never)
        submit(publisher, range(3))
        work([worker], lambda: worker.got)
        worker.client.reset()
        self.await_row(node, backlog=2, dead_letters=1, members=0)
        self.assertEqual(node.ask("config", "set", "mqtt.keep_named_backlogs", "false"), "ok\n")
        until(lambda: not self.kept(node, "any"), WAIT, "the empty backlog has ended")
        self.assertEqual(submit(publisher, [3]), [3])
        worker = self.worker(node, "worker")
        work([worker], lambda: worker.done == [1, 2, 3])
        worker.client.disconnect()
        until(lambda: not self.rows(node, "members", GROUP), WAIT, "the worker has left")
        self.assertEqual(self.code(publisher, "orders/1"), 0x10)
        refused = node.cli("ctl", "dead_letters", "retry", GROUP)
        self.assertEqual((refused.returncode, "has no member" in refused.stdout + refused.stderr), (1, True), refused)
        self.assertEqual(len(self.rows(node, "list", GROUP, of="dead_letters")), 1)

    def test_mistakes_in_keep_filters_are_named(self) -> None:
        self.needs_covey()
        node = self.node(start=False)
        for value in ("orders/#", ["orders/#/x"], [GROUP], [["a"]]):
            node.configure({"shared_groups": {"jobs": {"keep_filters": value}}})
            checked = node.cli("check-config")
            self.assertEqual((checked.returncode, "keep_filters: must be a list" in checked.stdout + checked.stderr), (1, True), checked)


class TestCluster(Leaving, SickCase):
    def test_workers_leave_and_a_load_balancer_closes_those_of_a_drained_node(self) -> None:
        cluster = self.unstarted({**SETTINGS, "cluster.drain_delay": "10m"}).start()
        nodes = list(cluster)
        self.an_orderly_goodbye_is_no_failure(nodes)
        self.kept_backlogs_count_as_subscriptions(nodes)
        self.only_listed_filters_are_kept_and_only_for_so_long(nodes)

        submit(self.publisher(nodes[1]), range(6))
        workers = [self.holder(nodes[0], f"drained{number}", is_persistent=number > 0) for number in range(6)]
        self.assertEqual(self.get(cluster, 0, "/readyz")[0], 200)
        self.assertIn("serves on for 600 s", nodes[0].ask("cluster", "drain"))
        for worker in workers:
            worker.client.reset()
        self.await_row(nodes[1], connected=0, inflight=0)
        self.await_row(nodes[1], backlog=6, ended_dead_letter=2)


if __name__ == "__main__":
    unittest.main()
