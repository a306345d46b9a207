# SPDX-License-Identifier: Apache-2.0
"""The file of the journal: power cuts of a real file system, and clusters with a member of 0.3.0."""
import fcntl
import itertools
import os
import random
import struct
import threading

import backups
import journal_file
from harness import Node, series_size, until, wire
from loop_disk import LoopDisk
from partitions import PartitionCase
from programs import RELEASE_0_3_0, released

SESSIONS = [f"away{i}" for i in range(8)]
EXT4_IOC_SHUTDOWN, NOLOGFLUSH = 0x8004587D, 2


def power_cut(folder: str) -> None:
    """From now on the file system writes nothing to its device, not even its own log."""
    fd = os.open(folder, os.O_RDONLY)
    fcntl.ioctl(fd, EXT4_IOC_SHUTDOWN, struct.pack("I", NOLOGFLUSH))
    os.close(fd)


def store_format(path: str) -> int:
    return int.from_bytes(backups.raw_records(path)["meta"][b"format"], "big")


class JournalFile(PartitionCase):
    def sessions_make(self, node: Node) -> None:
        self.numbers, self.acknowledged = itertools.count(), set[bytes]()
        for name in SESSIONS:
            client = self.stored(node, name)
            client.subscribe("q", qos=1)
            client.disconnect()

    def publish(self, node: Node, count: int) -> bool:
        """Returns False at the first refusal."""
        client = self.connected(node)
        for number in itertools.islice(self.numbers, count):
            payload = b"%d " % number * (1 + number % 150)
            client.send(wire.publish("q", payload, 1, 1))
            if client.wait(wire.PUBACK, timeout=30).reason:
                return False
            self.acknowledged.add(payload)
        return True

    def assert_all_delivered(self, node: Node) -> None:
        end = b"end %d" % next(self.numbers)
        clients = [self.stored(node, name) for name in SESSIONS]
        self.connected(node).publish("q", end, qos=1)
        for client in clients:
            self.assertEqual(self.acknowledged - set(iter(lambda: client.recv_publish(timeout=30).payload, end)), set())
            client.disconnect()
        self.acknowledged.clear()

    def test_a_power_cut_under_load_loses_nothing(self) -> None:
        self.needs_covey()
        disk = LoopDisk(self, "ext4", 512)
        folder, chance = disk.folder, random.Random(1)
        node = self.node({"mqtt.max_mqueue_len": 100000}, data=folder)
        self.sessions_make(node)
        formats = set()
        for _ in range(series_size(4, 100)):
            self.assertTrue(self.publish(node, chance.randrange(60)))
            cut = threading.Timer(chance.random() / 50, power_cut, [folder])
            cut.start()
            self.assertFalse(self.publish(node, 50000))
            cut.join()
            node.kill()
            disk.remount()
            formats.add(store_format(f"{folder}/store"))
            said = len(node.log())
            self.assert_all_delivered(node.start())
            self.assertNotRegex(node.log()[said:], "damage|corrected")
        self.assertIn(3, formats)

    def test_a_cluster_uses_the_file_only_when_all_members_can_read_it(self) -> None:
        nodes = self.cluster(3, {"cluster.without_majority": "refuse", "mqtt.max_mqueue_len": 100000}, start=False)
        new, old = nodes[0].program, released(RELEASE_0_3_0)
        nodes[2].program = old
        nodes.start().await_state("safe")
        self.sessions_make(nodes[1])
        self.assertTrue(self.publish(nodes[1], 50))
        store = os.path.join(nodes[0].data, "replicated", "store")
        self.assertFalse(journal_file.path_of(store).exists())
        for i, program in ((0, old), (0, new), (2, new)):
            nodes[i].kill()
            nodes[i].program = program
            nodes.start([i]).await_state("safe")
        until(lambda: self.publish(nodes[1], 20) and journal_file.path_of(store).exists(), 30, nodes.log)
        self.assertEqual(nodes[0].stop(), 0)
        self.assertFalse(journal_file.path_of(store).exists())
        nodes[0].program = old
        nodes.start([0]).await_state("safe")
        self.assert_all_delivered(nodes[0])
        self.assertNotIn("store_set_aside", nodes.log())
