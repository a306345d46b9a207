# SPDX-License-Identifier: Apache-2.0
"""Another program takes each free block and inode of a real file system. Nodes run and start, and clients empty their queues."""
import contextlib
import json
import os
import pathlib
import subprocess
import unittest

import harness
from cluster import Cluster
from harness import Node, series_size, until, wire
from loop_disk import LoopDisk
from partitions import STORED, PartitionCase

WAIT = 60
FULL = "store_nearly_full: The disk of the data directory is full"
SETTINGS = {"mqtt.max_mqueue_len": 100000}
IS_LONG = bool(series_size(0, 1))
QUEUED = series_size(200, 2000)


def restart(node: Node) -> None:
    """As Node.start(), which cannot find a control socket that is in memory."""
    node.spawn()
    until(lambda: not node.is_alive() or node.accepts(node.port) and node.cli("ping").returncode == 0, WAIT, node.log)
    assert node.is_alive(), node.log()[-2000:]


def state(node: Node) -> str:
    return str(json.loads(node.cli("ctl", "cluster", "status", "--json").stdout)["replication"]["state"])


class FullCase(PartitionCase):
    def queue(self, node: Node, count: int = QUEUED) -> None:
        away = self.stored(node, "away")
        away.subscribe("q", qos=1)
        away.disconnect()
        publisher = self.connected(node, timeout=WAIT)
        for first in range(0, count, 20):
            publisher.send(b"".join(wire.publish("q", b"%-1000d" % n, 1, n + 1) for n in range(first, first + 20)))
            self.assertEqual({publisher.recv(wire.PUBACK).reason for _ in range(20)}, {0})

    def flood(self, node: Node) -> int:
        """Publishes 20 MB, or until a message is refused or has to wait. Returns the length of the queue."""
        publisher = self.connected(node)
        for number in range(QUEUED, QUEUED + 200):
            publisher.send(wire.publish("q", b"%-100000d" % number, 1, 1))
            if [(p.type, p.reason) for p in publisher.poll(5)] != [(wire.PUBACK, 0)]:
                break
        return number

    def drain(self, node: Node, count: int) -> None:
        """The client gets its queue, which makes room for a further message."""
        client = self.connected(node, "away", STORED, clean=False, timeout=WAIT)
        missing = set(range(count))
        while missing:
            missing.discard(int(client.recv_publish("q").payload))
        publisher = self.connected(node, timeout=WAIT)
        until(lambda: publisher.publish("q", b"-1", qos=1, expect=range(256)).reason == 0, WAIT, node.log)
        while client.recv_publish("q").payload != b"-1":
            pass
        client.disconnect()

    def restarts(self, *nodes: Node) -> None:
        for _ in range(series_size(1, 3)):
            for node in nodes:
                self.assertTrue(node.is_alive(), node.process.returncode)
                node.kill()
            for node in nodes:
                restart(node)
            for node in nodes:
                self.assertEqual((node.cli("stop").stdout, node.process.wait(WAIT)), ("ok\n", 0))
            for node in nodes:
                restart(node)
        for node in nodes:
            until(lambda: FULL in str(node.cli("ctl", "health")), WAIT, lambda: node.cli("ctl", "health"))

    def recovers(self, node: Node) -> None:
        pid_file = pathlib.Path(node.data, "covey.pid")
        until(lambda: node.has_ctl() and pid_file.exists() and pid_file.read_text("ascii") == f"{node.process.pid}\n", WAIT, node.log)
        until(lambda: "store_" not in node.ask("health"), WAIT, lambda: node.ask("health"))
        self.connected(node, timeout=WAIT).publish("q", bytes(900_000), qos=1)

    def single(self, kind: str, first_program: str | None = None, sync: str = "always") -> None:
        self.needs_covey()
        disk = LoopDisk(self, kind)
        node = self.node({**SETTINGS, "storage.sync": sync}, data=f"{disk.folder}/data", start=False)
        node.program = first_program
        self.queue(node.start())
        if first_program:
            node.stop()
            node.program = None
            node.start()
        with disk.kept_full():
            queued = self.flood(node)
            self.restarts(node)
            self.drain(node, queued)
        disk.free()
        self.recovers(node)
        self.assertEqual(node.stop(), 0)

    def members(self, kind: str, count: int) -> None:
        self.needs_covey()
        disks = [LoopDisk(self, kind) for _ in range(count)]
        nodes: Cluster = self.cluster(3, {**SETTINGS, "cluster.without_majority": "refuse"}, start=False)
        for node, disk in zip(nodes, disks):
            node.data = f"{disk.folder}/data"
            node.configure(node.settings)
        self.queue(nodes.start()[0])
        with contextlib.ExitStack() as stack:
            for disk in disks:
                stack.enter_context(disk.kept_full())
            queued = self.flood(nodes[2])
            self.restarts(*nodes.nodes[:count])
            until(lambda: state(nodes[0]) in ("safe", "degraded"), WAIT, nodes.told)
            self.drain(nodes[0], queued)
        for disk in disks:
            disk.free()
        for node in nodes:
            self.recovers(node)
        nodes.await_state("safe")
        self.assertEqual([node.stop() for node in nodes], [0] * 3)


class Quick(FullCase):
    def test_a_node_on_xfs(self) -> None:
        self.single("xfs")

    def test_a_node_on_btrfs(self) -> None:
        self.single("btrfs")

    def test_a_store_keeps_its_checksums_where_btrfs_can_repair_it(self) -> None:
        self.needs_covey()
        for profile, is_nocow in (("single", True), ("dup", False)):
            disk = LoopDisk(self, "btrfs", 1024, ("--data", profile))
            node = self.node(data=f"{disk.folder}/data")
            self.assertEqual(node.stop(), 0)
            self.assertEqual(node.start().stop(), 0)
            attributes = subprocess.run(["lsattr", f"{node.data}/store"], check=True, capture_output=True, text=True).stdout.split()[0]
            self.assertEqual("C" in attributes, is_nocow, profile)

    def test_a_start_without_inodes_makes_its_files_later(self) -> None:
        self.needs_covey()
        folder = self.mounted("32m,nr_inodes=64")
        node, log = self.node(data=f"{folder}/data"), pathlib.Path(folder, "log", "covey.log")
        node.stop()
        node.configure({"log.to": "file", "log.file": str(log)})
        for number in range(os.statvfs(folder).f_favail):
            os.mknod(f"{folder}/{number}")
        restart(node)
        self.assertEqual(node.cli("pid").stdout, f"{node.process.pid}\n")
        self.assertIn("already running", node.cli("foreground").stderr)
        until(lambda: "no free inodes" in str(node.cli("ctl", "health")), WAIT, lambda: node.cli("ctl", "health"))
        for words in (("config", "set", "mqtt.max_inflight", "7"), ("devices", "switch", "authentication", "on")):
            done = node.cli("ctl", *words)
            self.assertEqual(done.returncode, 0, done)
        with self.assertRaisesRegex(AssertionError, "CONNACK"):
            self.connected(node)
        subprocess.run(["mount", "-o", "remount,nr_inodes=128", folder], check=True)
        until(lambda: {"device_switches", "cluster_settings"} <= set(os.listdir(node.data)), WAIT, lambda: os.listdir(node.data))
        node.cli("ctl", "devices", "switch", "authentication", "off")
        self.recovers(node)
        until(lambda: log.exists() and "log lines lost" in log.read_text("utf-8"), WAIT, node.log)
        self.assertEqual(node.stop(), 0)


@unittest.skipUnless(IS_LONG, "runs in the long series")
class Long(FullCase):
    def test_a_node_on_ext4(self) -> None:
        self.single("ext4")

    def test_a_store_of_the_last_release_on_btrfs(self) -> None:
        self.single("btrfs", harness.released(harness.LAST_RELEASE), "interval")

    def test_a_snapshot_on_btrfs_costs_no_crash_and_no_message(self) -> None:
        disk = LoopDisk(self, "btrfs")
        node = self.node(SETTINGS, data=f"{disk.folder}/data")
        self.queue(node, 200)
        subprocess.run(["btrfs", "-q", "subvolume", "snapshot", disk.folder, f"{disk.folder}/snapshot"], check=True)
        with disk.kept_full():
            self.connected(node).publish("q", b"0", qos=1, expect=range(256))
            self.restarts(node)
        disk.free()
        self.drain(node, 200)
        self.recovers(node)

    def test_one_member_on_ext4(self) -> None:
        self.members("ext4", 1)

    def test_all_members_on_ext4(self) -> None:
        self.members("ext4", 3)

    def test_one_member_on_xfs(self) -> None:
        self.members("xfs", 1)

    def test_all_members_on_xfs(self) -> None:
        self.members("xfs", 3)

    def test_one_member_on_btrfs(self) -> None:
        self.members("btrfs", 1)

    def test_all_members_on_btrfs(self) -> None:
        self.members("btrfs", 3)
