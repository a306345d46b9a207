# SPDX-License-Identifier: Apache-2.0
"""A large payload is stored once for each worker or partition, however it arrives, and once in a backup."""
import os
import random
import re
from collections.abc import Iterable

import backups
from harness import RELEASE_0_3_0, Node, Raw, released, until, wire
from partitions import admitted
from test_backup import BackupCase

DEVICES, WORKERS, PARTITIONS = 40, 2, 16
FIRMWARE = random.Random(1).randbytes(300_000)
OTHER = random.Random(2).randbytes(5000)


def copies(node: Node) -> int:
    """How often the firmware fits into the queues and blobs of a single node that does not run."""
    tables = backups.records(os.path.join(node.data, "store"))
    return sum(len(value) for name in ("queue", "blobs") for value in tables.get(name, {}).values()) // len(FIRMWARE)


def replicated_copies(node: Node) -> int:
    """How often the firmware fits into the rows of all partitions, on a node that does not run."""
    tables = backups.records(os.path.join(node.data, "replicated", "store"))
    return sum(len(value) for name in ("state", "pieces") for value in tables.get(name, {}).values()) // len(FIRMWARE)


class StoredOnceCase(BackupCase):
    def subscribe_to_retained(self, nodes: list[Node]) -> None:
        """Half of the devices subscribe at once, and the others one after the other. None acknowledges the firmware."""
        self.connected(nodes[0], timeout=30).publish("firmware", FIRMWARE, 1, retain=True)
        for numbers in (range(DEVICES // 2), *([n] for n in range(DEVICES // 2, DEVICES))):
            devices = [self.stored(nodes[n % len(nodes)], f"device{n}") for n in numbers]
            for device in devices:
                device.send(wire.subscribe(1, [("firmware", 2)]))
            for device in devices:
                device.wait(wire.SUBACK, timeout=30)
                self.assertTrue(device.recv_publish(ack=False, timeout=30).payload == FIRMWARE)
                device.disconnect()
        self.away(nodes[0], "last", "nothing")

    def fetch(self, node: Node, payloads: list[bytes], numbers: Iterable[int] = range(DEVICES), after_fault: bool = False) -> None:
        def attempt() -> Raw | None:
            client = self.stored(node, f"device{n}", expect=None)
            return None if client.connack.reason == 0x88 else client
        for n in numbers:
            device = admitted(attempt, node, after_fault)
            self.assertTrue([device.recv_publish(timeout=30).payload for _ in payloads] == payloads, n)
            device.disconnect()

    def back_up(self, node: Node) -> tuple[int, int]:
        """Returns the version of the file, and how often the firmware fits into it."""
        if os.path.exists(self.path):
            os.unlink(self.path)
        self.ok(node, "ctl", "backup", self.path)
        return self.read()[11], len(self.read()) // len(FIRMWARE)


class SingleNode(StoredOnceCase):
    def test_a_retained_message_in_the_store_in_a_backup_and_after_a_restore(self) -> None:
        node = self.node({"node.workers": WORKERS})
        self.assertEqual(self.back_up(node), (2, 0))
        self.subscribe_to_retained([node])
        self.assertEqual(self.back_up(node), (3, 2))    # one is the retained message itself
        node.kill()
        self.assertEqual(copies(node), WORKERS)
        self.fetch(node.start(), [FIRMWARE], range(DEVICES // 2))
        node.stop()

        node.program = released(RELEASE_0_3_0)
        self.assertIn("a version of Covey that this one does not read", self.denied(node, "verify-backup", self.path))
        self.fetch(node.start(), [FIRMWARE], range(DEVICES // 2, DEVICES))

        restored = self.restored()
        self.assertEqual(copies(restored), 1)
        self.fetch(restored.start(), [FIRMWARE])
        until(lambda: restored.counted("partitions.blobs.deleted") == 1, 30, restored.log)

    def test_a_backup_with_a_wrong_reference_is_refused(self) -> None:
        node = self.node()
        self.connected(node).publish("firmware", OTHER, 1, retain=True)
        device = self.stored(node, "device0")
        device.subscribe("firmware", 1)
        device.recv_publish(ack=False)
        self.away(node, "last", "nothing")
        until(lambda: self.back_up(node)[0] == 3, 30, node.log)
        entries = backups.entries(self.read())
        self.write(backups.backup_of(entries, 3))
        self.assertIn("1 queued messages", self.ok(node, "verify-backup", self.path))
        for wrong in (backups.backup_of(entries, 2),
                      backups.backup_of([(kind, entry) for kind, entry in entries if kind != backups.BLOB], 3),
                      backups.backup_of([(kind, entry[:-1] if kind == backups.BLOB else entry) for kind, entry in entries], 3)):
            self.write(wrong)
            self.assertIn("damaged in the record", self.denied(node, "verify-backup", self.path))


class ThreeNodes(StoredOnceCase):
    def test_a_retained_message_outlives_a_failover(self) -> None:
        nodes = self.replicated(disk=self.quiet_disk())
        self.await_spread(nodes)
        self.subscribe_to_retained(list(nodes))
        self.assertEqual(self.back_up(nodes[1]), (3, 2))
        nodes[0].kill()
        self.assertIn(replicated_copies(nodes[0]), range(1, PARTITIONS + 1))
        nodes.await_state("degraded")
        self.fetch(nodes[2], [FIRMWARE])
        self.fetch(self.restored().start(), [FIRMWARE])

    def test_a_broadcast_of_0_3_0_is_restored_and_imported(self) -> None:
        """Its backup has a copy for each session, and its blobs are whole messages."""
        node, payloads = self.node(start=False), [b"before", OTHER, b"between", FIRMWARE, OTHER, b"after"]
        node.program = released(RELEASE_0_3_0)
        node.start()
        for n in range(DEVICES):
            self.away(node, f"device{n}", "fleet")
        publisher = self.connected(node, timeout=30)
        publisher.send(*(wire.publish("fleet", payload, 1, publisher.pid(), props_=[(wire.MESSAGE_EXPIRY, 3600)]) for payload in payloads))
        self.assertEqual([publisher.recv(wire.PUBACK).reason for _ in payloads], [0] * len(payloads))
        self.assertEqual(self.back_up(node), (2, DEVICES + 1))
        single = self.restored()
        self.assertEqual(copies(single), 1)
        counted, = re.findall(r"enqueued_msgs=6, enqueued_bytes=\d+,", node.ask("sessions", "show", "device0"))
        node.stop()
        node.program = None
        self.assertEqual(self.back_up(node.start()), (3, 1))
        paused = self.node(start=False)
        self.ok(paused, "restore", "--pause-expiry", self.path)
        for restored in (single, paused):
            self.assertIn(counted, restored.start().ask("sessions", "show", "device0"))
            self.fetch(restored, payloads, range(4))

        nodes = self.restored_cluster(3)
        nodes.await_state("safe")
        nodes[2].kill()
        self.assertIn(replicated_copies(nodes[2]), range(1, PARTITIONS + 1))
        nodes.await_state("degraded")
        self.fetch(nodes[0], payloads, after_fault=True)

    def test_wills_delayed_messages_jobs_and_dead_letters(self) -> None:
        """A live message is no blob in a partition with only one or two of its queues, so there are more devices here."""
        groups, devices = [f"group{n}" for n in range(DEVICES)], range(3 * DEVICES)
        nodes = self.replicated({f"shared_groups.{group}.max_attempts": 1 for group in groups}, disk=self.quiet_disk())
        self.await_spread(nodes)
        will, delayed, job = (FIRMWARE[at:at + 20_000] for at in range(0, 60_000, 20_000))
        for n in devices:
            self.away(nodes[n % 3], f"device{n}", "fleet")
        for n, group in enumerate(groups):
            self.away(nodes[n % 3], f"worker{n}", f"$share/{group}/jobs", 1)
        publisher = self.connected(nodes[1], timeout=30)
        publisher.publish("jobs", job, 1)
        self.assertIn(sum(node.counted("partitions.blobs.stored") for node in nodes), range(1, PARTITIONS + 1))
        self.stored(nodes[0], "dying", will=wire.Will("fleet", will, 1)).close()
        publisher.publish("$delayed/1/fleet", delayed, 1)
        for n in range(DEVICES):
            worker = self.stored(nodes[n % 3], f"worker{n}")
            packet = worker.recv_publish(ack=False, timeout=30)
            self.assertTrue(packet.payload == job)
            worker.send(wire.ack(wire.PUBACK, packet.pid, 0x80))
        until(lambda: sum(node.counted("messages.shared.ended.dead_letter") for node in nodes) == DEVICES, 30, nodes.log)
        until(lambda: sum(node.ask("clients", "list").count("enqueued_msgs=2,") for node in nodes) == len(devices), 30, nodes.log)
        self.back_up(nodes[2])
        self.assertEqual([self.read().count(payload[:32]) for payload in (will, delayed, job)], [1, 1, 1])
        nodes[0].kill()
        rows = b"".join(backups.records(os.path.join(nodes[0].data, "replicated", "store"))["state"].values())
        for payload, most in ((will, 2 * PARTITIONS), (delayed, 2 * PARTITIONS), (job, PARTITIONS)):
            self.assertIn(rows.count(payload[:32]), range(1, most + 1))
        nodes.await_state("degraded")
        for n in devices[::4]:
            device = self.stored(nodes[1], f"device{n}")
            self.assertTrue({device.recv_publish(timeout=30).payload for _ in range(2)} == {will, delayed})
