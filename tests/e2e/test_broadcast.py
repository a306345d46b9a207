# SPDX-License-Identifier: Apache-2.0
"""A large message for many offline devices is stored once for each partition, and deleted after the last of them."""
import itertools
import random
from collections.abc import Iterable

from cluster import Cluster
from harness import RELEASE_0_2_0, Node, released, until
from partitions import Device, run
from test_backup import BackupCase

DEVICES = 320


def figure(node: Node, name: str, *words: str) -> int:
    return int(dict(line.replace(" ", "").split(":", 1) for line in node.ask(*words).splitlines())[name])


def blobs(nodes: Iterable[Node], event: str) -> int:
    return sum(figure(node, f"partitions.blobs.{event}", "broker", "metrics") for node in nodes)


class Broadcast(BackupCase):
    def broadcast(self, nodes: Cluster, size: int) -> None:
        """The queue of each offline device gets a small message, a large one and another small one."""
        self.payloads = [b"before", random.Random(1).randbytes(size), b"after"]
        for n in range(DEVICES):
            self.away(nodes[n % 3], f"device{n}", "fleet")
        publisher = self.connected(nodes[0], timeout=60)
        for payload in self.payloads:
            publisher.publish("fleet", payload, qos=1)

    def broadcast_without_election(self, size: int) -> tuple[Cluster, Device]:
        """Three nodes after a broadcast, and a client that has been connected meanwhile."""
        nodes, other = self.replicated(disk=self.quiet_disk()), Device("other", 1)
        other.connect(nodes[1])
        self.addCleanup(other.leave)
        self.await_spread(nodes)
        before = nodes.leaderships()
        self.broadcast(nodes, size)
        self.assertEqual(nodes.leaderships(), before, "the broadcast has caused an election")
        return nodes, other

    def fetch(self, node: Node, numbers: range) -> None:
        for n in numbers:
            device = self.stored(node, f"device{n}")
            self.assertTrue([device.recv_publish(timeout=30).payload for _ in self.payloads] == self.payloads, n)
            device.disconnect()

    def test_it_is_stored_once_outlives_a_failover_and_is_deleted(self) -> None:
        nodes, other = self.broadcast_without_election(900_000)
        other.to_publish = 10
        run([other], lambda: other.published == 10 and not other.flights)
        self.assertEqual(blobs(nodes, "stored"), 16)
        self.assertLess(figure(nodes[0], "replicated.bytes.file", "storage"), DEVICES * 900_000 // 4)
        self.fetch(nodes[1], range(DEVICES // 8))
        self.assertEqual(blobs(nodes, "deleted"), 0)
        nodes[0].kill()
        nodes.await_state("degraded")
        self.fetch(nodes[2], range(DEVICES // 8, DEVICES))
        until(lambda: blobs([nodes[1], nodes[2]], "deleted") >= 16, 60, nodes.log)

    def test_a_backup_has_it_once(self) -> None:
        nodes, _ = self.broadcast_without_election(40_000)
        self.assertEqual(blobs(nodes, "stored"), 16)
        self.assertIn(f"{3 * DEVICES} queued messages", self.ok(nodes[1], "ctl", "backup", self.path))
        self.assertLess(len(self.read()), 40_000 + DEVICES * 1000)
        self.fetch(self.restored().start(), range(DEVICES))

    def test_a_backup_has_messages_that_are_delivered_in_slices(self) -> None:
        nodes = self.replicated()
        filters = ["/".join(levels) for levels in itertools.product("a+", repeat=12)]     # more than a slice
        self.payloads = [b"%d" % n for n in range(5)]
        for n in range(3):
            self.away(nodes[n], f"device{n}", filters)
        publisher = self.connected(nodes[0])
        for payload in self.payloads:
            publisher.publish(filters[0], payload, qos=1)
        self.assertIn("15 queued messages", self.ok(nodes[1], "ctl", "backup", self.path))
        self.fetch(self.restored().start(), range(3))

    def test_each_queue_has_a_copy_while_a_member_could_not_read_a_blob(self) -> None:
        nodes: Cluster = self.cluster(3, {"cluster.without_majority": "refuse"}, start=False)
        nodes[2].program = released(RELEASE_0_2_0)
        nodes.start().await_state("safe")
        self.await_spread(nodes)
        self.broadcast(nodes, 5000)
        self.assertEqual(blobs([nodes[0], nodes[1]], "stored"), 0)
