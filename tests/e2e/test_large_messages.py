# SPDX-License-Identifier: Apache-2.0
"""Messages that are larger than an entry of the log, than a hole in the store, or than a link carries between two heartbeats."""
import pathlib
import random
import subprocess
import unittest

import netns
from cluster import Cluster
from harness import RELEASE, RELEASE_0_2_0, Node, released, series_size, until, wire
from partitions import STORED, Device, local_sessions, run
from test_backup import BackupCase, figures
from test_broadcast import blobs, figure
from test_kept_defaults import RELEASE_0_4_0

QUOTA = 0x97
LARGE: dict[str, object] = {"mqtt.max_packet_size": "256MB", "mqtt.max_mqueue_bytes": 0}
REFUSE = {"cluster.without_majority": "refuse"}
UNLIMITED = {"mqtt.max_mqueue_len": 0, "mqtt.max_mqueue_bytes": 0}


def payload_of(size: int) -> bytes:
    return (random.Random(size).randbytes(1_000_003) * (size // 1_000_000 + 1))[:size]


class LargeCase(BackupCase):
    def expect(self, node: Node, client_id: str, *payloads: bytes) -> None:
        client = self.connected(node, client_id, STORED, clean=False, timeout=120)
        self.assertTrue([client.recv_publish(timeout=120).payload for _ in payloads] == list(payloads), client_id)
        client.disconnect()

    def expect_retained(self, node: Node, payload: bytes) -> None:
        client = self.connected(node, timeout=120)
        client.subscribe("big")
        self.assertTrue(client.recv_publish(timeout=120).payload == payload)


class AboveAnEntry(LargeCase):
    def test_it_outlives_a_failover_and_a_backup(self) -> None:
        self.failover_and_backup(17_000_000)

    @unittest.skipUnless(series_size(0, 1), "only in the long series")
    def test_so_does_one_of_200_mb(self) -> None:
        self.failover_and_backup(200_000_000)

    def failover_and_backup(self, size: int) -> None:
        """With QoS 2 the message is in the outbox too."""
        nodes, payload = self.replicated(LARGE), payload_of(size)
        self.await_spread(nodes)
        self.away(nodes[1], "reader", "big")
        writer = self.connected(nodes[0], "writer", clean=False, version=wire.V311, timeout=120)
        writer.publish("big", payload, qos=2)
        writer.publish("big", b"next", qos=2)
        nodes[0].kill()
        nodes.await_state("degraded")
        nodes.start([0])
        for node, path in ((nodes[1], self.path), (nodes[2], self.path + "2")):     # one of them gets the message over a link
            self.ok(node, "ctl", "backup", path)
        self.expect(nodes[2], "reader", payload, b"next")
        self.expect(self.restored(LARGE).start(), "reader", payload, b"next")

    def test_it_stays_retained_over_a_failover_and_a_backup(self) -> None:
        settings, payload = {**LARGE, "retainer.max_payload_size": "32MB"}, payload_of(17_000_000)
        nodes = self.replicated(settings)
        self.await_spread(nodes)
        self.connected(nodes[0], "writer", clean=False, version=wire.V311, timeout=120).publish("big", payload, qos=2, retain=True)
        nodes[0].kill()
        nodes.await_state("degraded")
        self.expect_retained(nodes[2], payload)
        nodes.start([0])
        self.ok(nodes[1], "ctl", "backup", self.path)
        self.expect_retained(self.restored(settings).start(), payload)

    def test_what_release_0_1_0_has_queued_is_there_after_the_upgrade(self) -> None:
        nodes: Cluster = self.cluster(3, {"mqtt.max_packet_size": "32MB"}, start=False)
        payload = payload_of(17_000_000)
        for node in nodes:
            node.program = released(RELEASE)
        self.away(nodes.start()[0], "reader", "big")
        self.connected(nodes[0], timeout=60).publish("big", payload, qos=1)
        for node in nodes:
            node.stop()
            node.program = None
        nodes.start()
        until(lambda: local_sessions(nodes[0]) == 0, 120, nodes.log)    # a CONNECT would wait only 5 s for the import
        self.expect(nodes[1], "reader", payload)

    def test_it_is_not_acknowledged_while_a_member_could_not_store_it(self) -> None:
        nodes: Cluster = self.cluster(3, {**REFUSE, "mqtt.max_packet_size": "32MB"}, start=False)
        nodes[2].program = released(RELEASE_0_2_0)
        nodes.start().await_state("safe")
        self.away(nodes[0], "reader", "big")
        payload = bytes(16 << 20)
        self.connected(nodes[1], timeout=60).publish("big", payload, qos=1, expect=(QUOTA,))
        writer = self.connected(nodes[1], version=wire.V311, timeout=60)
        writer.send(wire.publish("big", payload, 1, 1, version=wire.V311))
        writer.expect_closed(allow=())


class ForAFleet(LargeCase):
    def test_other_publishers_overtake_it_and_its_own_does_not(self) -> None:
        """With one worker, both publishers share their streams."""
        nodes = self.replicated({**LARGE, "node.workers": 1}, disk=self.quiet_disk())
        payload, names = payload_of(series_size(1_100_000, 8_000_000)), [f"device{n}" for n in range(series_size(6, 48))]
        self.await_spread(nodes)
        for name in names:
            self.away(nodes[1], name, "fleet/#", 1)
        publisher, other = (self.connected(nodes[0], timeout=120) for _ in range(2))
        packet = wire.publish("fleet/image", payload, 1, 1)
        publisher.send(packet[:-1])
        for _ in range(50):     # each is a turn, in which the node also reads some of the packet
            other.publish("nobody", b"", qos=1, expect=(0, 0x10))
        nodes[0].freeze()       # so that it reads the small messages right behind the large one
        publisher.send(packet[-1:] + wire.publish("fleet/install", b"own", 1, 2))
        other.send(wire.publish("fleet/time", b"other", 1, 1))
        nodes[0].thaw()
        self.assertEqual([client.recv(wire.PUBACK).reason for client in (other, publisher, publisher)], [0, 0, 0])
        for name in names:
            self.expect(nodes[2], name, b"other", payload, b"own")

    def test_a_blob_that_a_failover_cuts_off_is_sent_again_and_deleted(self) -> None:
        nodes, payload = self.replicated({**LARGE, "node.workers": 4}, disk=self.quiet_disk()), payload_of(3_000_000)
        self.await_spread(nodes)
        self.away(nodes[0], "device", "fleet", 1)
        self.connected(nodes[0]).publish("fleet", b"first", qos=1)
        *others, leader = sorted(nodes, key=lambda node: figure(node, "messages.stored", "broker", "metrics"))
        publisher = self.connected(others[0], timeout=120).send(wire.publish("fleet", payload, 1, 1))
        self.assertTrue(any(blobs([leader], "stored") for _ in range(100_000)))     # until() would miss the moment
        leader.kill()
        self.assertEqual(publisher.recv(wire.PUBACK).reason, 0)
        self.expect(others[1], "device", b"first", payload)
        self.connected(others[1], "device")     # the clean start discards a duplicate
        until(lambda: blobs(others, "deleted") >= max(1, blobs(others, "stored")), 60, nodes.log)

    def test_it_reaches_the_leaders_and_edges_of_release_0_4_0(self) -> None:
        nodes: Cluster = self.cluster(3, {**REFUSE, **LARGE}, start=False, disk=self.quiet_disk())
        payload, names = payload_of(1_100_000), [f"device{n}" for n in range(9)]
        nodes[2].program = released(RELEASE_0_4_0)
        nodes.start().await_state("safe")
        self.await_spread(nodes)
        for name in names:
            self.away(nodes[1], name, "fleet", 1)
        self.connected(nodes[0], timeout=120).publish("fleet", payload, qos=1)
        nodes[0].kill()     # so that 0.4.0 also leads partitions whose blobs came in parts
        nodes.await_state("degraded")
        for number, name in enumerate(names):
            self.expect(nodes[1 + number % 2], name, payload)


class OnOneNode(LargeCase):
    def test_it_is_stored_once_and_release_0_2_0_waits_until_it_is_gone(self) -> None:
        node, payload, names = self.node({"node.workers": 2}), payload_of(700_000), [f"device{n}" for n in range(60)]
        for name in names:
            self.away(node, name, "fleet")
        self.connected(node, timeout=60).publish("fleet", payload, qos=1)
        self.assertLess(figures(node)["bytes.used"], 3 * len(payload))
        self.assertIn("60 queued messages", self.ok(node, "ctl", "backup", self.path))
        node.kill()
        node.program = released(RELEASE_0_2_0)
        self.assertNotEqual(node.spawn().process.wait(30), 0)
        self.assertIn("written by a newer version", node.log())
        node.program = None
        node.configure({**node.settings, "node.workers": 1})
        node.start()
        for name in names:
            self.expect(node, name, payload)
        until(lambda: figures(node)["bytes.used"] < len(payload), 60, node.log)
        self.connected(node).publish("fleet", b"small", qos=1)
        node.stop()
        node.program = released(RELEASE_0_2_0)
        self.expect(node.start(), names[0], b"small")


class Holes(LargeCase):
    def test_a_store_with_holes_takes_large_messages_until_it_is_full(self) -> None:
        nodes = self.replicated({**UNLIMITED, "storage.map_size": "32MB", "cluster.forward_timeout": "2s"})
        self.await_spread(nodes)
        for name in ("first", "second", "third"):
            self.away(nodes[0], name, name, 1)
        publisher, count = self.connected(nodes[0], timeout=60), 850
        for _ in range(count):
            for name in ("first", "second"):
                publisher.send(wire.publish(name, bytes(10_000), 1, 1 + (name == "first")))
            self.assertEqual([publisher.recv(wire.PUBACK).reason for _ in range(2)], [0, 0])
        self.expect(nodes[1], "first", *[bytes(10_000)] * count)
        payload, taken = payload_of(300_000), 0
        while taken < 200 and not publisher.publish("third", payload, qos=1, expect=(0, 0x80, QUOTA)).reason:
            taken += 1
        self.assertTrue(30 < taken < 200, taken)
        self.assertNotIn("store_failed", "".join(node.log() for node in nodes))
        self.expect(nodes[2], "third", *[payload] * taken)


class SlowLinks(LargeCase):
    def test_entries_cross_once_and_cause_no_election(self) -> None:
        """At 8 Mbit/s the entry takes longer than the longest election timeout."""
        bridge = netns.Bridge("10.86.0")
        self.addCleanup(bridge.remove)
        nodes: Cluster = self.cluster(3, {**REFUSE, **LARGE}, bridge=bridge, disk=self.quiet_disk())
        payload = payload_of(1_500_000)
        self.await_spread(nodes)
        self.away(nodes[0], "reader", "big", 1)

        def sent() -> int:
            return sum(int(netns.inside(node.space, pathlib.Path("/proc/thread-self/net/dev").read_text)
                           .split("eth0:")[1].split()[8]) for node in nodes)
        for node in nodes:
            subprocess.run(["tc", "-n", node.space, "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", "8mbit", "burst", "32k", "latency", "100ms"],
                           check=True)
        terms, before = nodes.leaderships(), sent()
        self.connected(nodes[0], "writer", STORED, clean=False, timeout=120).publish("big", payload, qos=1)
        self.assertEqual(nodes.leaderships(), terms)
        self.assertLess(sent() - before, 5 * len(payload))
        self.expect(nodes[0], "reader", payload)


class Absence(LargeCase):
    def test_a_node_that_was_away_catches_up_from_the_log(self) -> None:
        nodes, devices = self.replicated({"log.level": "debug"}), [Device(f"device{n}", 2) for n in range(16)]
        for n, device in enumerate(devices):
            self.away(nodes[0], f"absent{n}", ["fleet", f"t/{device.name}"])
            device.connect(nodes[n % 2])
            device.to_publish = 100
            self.addCleanup(device.leave)
        nodes[2].kill()
        fills = sum(node.log().count("fill_begun") for node in nodes)
        self.connected(nodes[0], "writer", STORED, clean=False, timeout=60).publish("fleet", payload_of(900_000), qos=1)
        run(devices, lambda: all(d.published == d.to_publish and not d.flights for d in devices))
        nodes.start([2])
        self.assertGreater(fills, 0)
        self.assertEqual(sum(node.log().count("fill_begun") for node in nodes), fills)
