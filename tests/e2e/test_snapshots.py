# SPDX-License-Identifier: Apache-2.0
"""A whole cluster is restored from snapshots of its data directories."""
import pathlib
import shutil

from harness import Node, until, wire
from test_old_disk import OUTDATED, snapshot_restore, snapshot_take
from test_salvage import SalvageCase


class Snapshots(SalvageCase):
    def test_a_cluster_starts_from_snapshots_of_different_moments(self) -> None:
        nodes = self.replicated()
        client = self.stored(nodes[0], "away")
        client.subscribe("q", qos=1)
        client.disconnect()
        sent: list[bytes] = []

        def publish(node: Node, count: int) -> None:
            publisher = self.connected(node)
            for _ in range(count):
                sent.append(b"%d" % len(sent))
                publisher.publish("q", sent[-1], qos=1)

        def await_shown(word: str, is_shown: bool, *command: str) -> None:
            until(lambda: all((word in node.ask(*command)) == is_shown for node in nodes), 60, nodes.log)

        self.ctl(nodes[0], "devices", "add", "dismissed", "its password")
        self.connected(nodes[0]).publish("withdrawn", b"x", qos=1, retain=True)
        await_shown("dismissed", True, "devices", "list")
        await_shown("withdrawn", True, "retainer", "topics")
        snapshots = [snapshot_take(nodes[0])]
        self.connected(nodes[0]).publish("$delayed/3600/postponed", b"x", qos=1)
        publish(nodes[0], 40)
        self.assertEqual(nodes[0].stop(), 0)        # from here on, each commit needs the node with the newest snapshot
        nodes.await_state("degraded")
        snapshots.append(snapshot_take(nodes[1]))
        self.ctl(nodes[2], "devices", "add", "hired", "its password")
        self.ctl(nodes[2], "devices", "del", "dismissed")
        self.connected(nodes[2]).publish("withdrawn", b"", qos=1, retain=True)
        self.connected(nodes[2]).publish("announced", b"x", qos=1, retain=True)
        self.connected(nodes[1]).publish("$delayed/3600/postponed", b"y", qos=1)
        publish(nodes[1], 40)
        snapshots.append(snapshot_take(nodes[2]))
        for node in nodes:
            node.kill()
        for node, snapshot in zip(nodes, snapshots):
            snapshot_restore(node, snapshot)
        for node in reversed(nodes.nodes):
            node.spawn()
        until(lambda: all(OUTDATED in node.log() for node in nodes[:2]), 60, nodes.log)     # they restart for that
        nodes.start([])

        for node in nodes:
            publish(node, 1)
        client = self.stored(nodes[0], "away")
        self.assertTrue(client.connack.session_present)
        missing = set(sent)
        while missing:
            packet = client.wait(wire.PUBLISH, timeout=30)
            client.send(wire.ack(wire.PUBACK, packet.pid))
            missing.discard(packet.payload)
        await_shown("hired", True, "devices", "list")
        await_shown("dismissed", False, "devices", "list")
        await_shown("announced", True, "retainer", "topics")
        await_shown("withdrawn", False, "retainer", "topics")
        until(lambda: sum(node.ask("delayed", "list").count("postponed") for node in nodes) == 2, 60, nodes.log)

        await_shown("partitions_rolled_back: A restore from snapshots has left 16 partitions", True, "health")
        for node in nodes[:2]:
            (folder,) = pathlib.Path(node.data).glob("replicated.aside-*")
            shutil.rmtree(folder)
        self.assertNotIn("partition_damaged", "".join(node.log() for node in nodes))
        await_shown("partitions_rolled_back", False, "health")
