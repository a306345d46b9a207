# SPDX-License-Identifier: Apache-2.0
"""Blocks that the disk cannot read cost what destroyed blocks cost: a cluster heals, and a single node names the salvage."""
import os
import pathlib
import random
import select
import unittest

import store_pages
from bad_sectors import BLOCK, BadDisk
from cluster import Cluster
from harness import Node, series_size, until, wire
from partitions import STORED
from test_repair import RepairCase
from test_salvage import ACCEPT, SalvageCase, commits, meta_pages
from test_salvage_replicas import ReplicaCase

IDS = [f"device-{n:02}" for n in range(24)]
ALARM = "disk_read_error: The disk has read errors"
long_only = unittest.skipUnless(series_size(0, 1), "runs in tests/run long")


def payload_of(client_id: str) -> bytes:
    return f"<message for {client_id}>".encode() * 40


def own(node: Node) -> pathlib.Path:
    return pathlib.Path(node.data, "store")


def replicated(node: Node) -> pathlib.Path:
    return pathlib.Path(node.data, "replicated", "store")


def page_of(path: pathlib.Path, table: str) -> int:
    return meta_pages(path)[table == "(newer)"] if table in ("(older)", "(newer)") else store_pages.tables(str(path))[table][-1]


class ReadErrorCase(SalvageCase, RepairCase):
    def setUp(self) -> None:
        self.needs_covey()
        self.disk = BadDisk(self)

    def filled(self, settings: dict[str, object] | None = None) -> Cluster:
        """As after joins by token, the first node has no seed, and the others have one."""
        nodes: Cluster = self.cluster(3, {"cluster.without_majority": "refuse", "cluster.enable": True, **(settings or {})}, start=False)
        for node in nodes:
            node.settings["cluster.static.seeds"] = None if node is nodes[0] else nodes.addresses[0]
        self.disk.give(*nodes)
        self.restrict(nodes.start()[0])
        publisher = self.connected(nodes[0], timeout=30)
        publisher.publish("kept", b"retained", qos=1, retain=True)
        for client_id in IDS:
            client = self.stored(nodes[0], client_id)
            client.subscribe(f"to/{client_id}", qos=1)
            client.disconnect()
            publisher.publish(f"to/{client_id}", payload_of(client_id), qos=1)
        until(lambda: all("kept" in node.ask("retainer", "topics") and "thief" in node.ask("ban", "list") for node in nodes), 30, nodes.log)
        return nodes

    def await_healed(self, nodes: Cluster, node: Node, cause: str = ALARM) -> None:
        name = node.settings["node.name"]
        until(lambda: f"{name}: {cause}" in (said := node.ask("health")) and "not ready" not in said and "_damaged" not in said, 60,
              lambda: node.ask("health") + nodes.log())
        nodes.await_state("safe")

    def assert_nothing_lost(self, node: Node) -> None:
        """The messages stay in their queues."""
        self.assertEqual({i: self.fetch(node, i) for i in IDS}, {i: (True, [payload_of(i)]) for i in IDS})
        self.assert_restricted(node)
        until(lambda: "kept" in node.ask("retainer", "topics"), 30, node.log)


class Members(ReadErrorCase):
    def test_three_nodes_with_a_bad_page_each_lose_nothing(self) -> None:
        nodes = self.filled()
        for node in reversed(nodes.nodes):
            self.assertEqual(node.stop(), 0)
        for i, node in enumerate(nodes):
            leaves = store_pages.tables(str(replicated(node)))["state"][1:]
            self.disk.spoil(replicated(node), leaves[i * (len(leaves) - 1) // 2])
        self.assertRegex(nodes[0].cli("salvage").stdout, r"(?s)replicated is damaged.*The disk has read errors")
        nodes.start()
        for node in nodes:
            self.await_healed(nodes, node)
        self.assert_nothing_lost(nodes[0])
        self.assertNotIn("keeps_votes=false", "".join(node.log() for node in nodes))

    def pages_spoil(self, pages: list[tuple[str, str]], is_running: bool) -> None:
        nodes = self.filled({"storage.scrub_interval": "1s", "storage.scrub_rate": "100MB"})
        for n, (name, table) in enumerate(pages):
            node, path = nodes[n % 3], pathlib.Path(nodes[n % 3].data, name)
            self.assertEqual(node.stop(), 0)        # so that the tables have what the journal had
            if is_running:
                nodes.start([n % 3])
                node.freeze()
            salvages = node.log().count("salvaged records")
            self.disk.spoil(path, page_of(path, table))
            if is_running:
                node.thaw()
                until(lambda: node.log().count("salvaged records") > salvages, 60, node.log)
            else:
                nodes.start([n % 3])
            self.await_healed(nodes, node)
            self.assert_nothing_lost(node)

    def test_a_running_member_heals_its_own_store(self) -> None:
        self.pages_spoil([("store", "retained")], is_running=True)

    @long_only
    def test_a_running_member_heals_rows_and_bans(self) -> None:
        self.pages_spoil([("replicated/store", "state"), ("store", "bans")], is_running=True)

    @long_only
    def test_a_member_heals_each_kind_of_page_of_its_own_store(self) -> None:
        self.pages_spoil([("store", table) for table in ("meta", "meta", "(newer)", "(older)", "(tables)", "(free)", "retained")], is_running=False)

    @long_only
    def test_a_member_heals_each_kind_of_page_of_the_replicated_store(self) -> None:
        self.pages_spoil([("replicated/store", table) for table in ("meta", "(newer)", "(older)", "(tables)", "(free)")], is_running=False)

    @long_only
    def test_a_member_heals_when_only_the_journal_of_its_store_is_left(self) -> None:
        nodes = self.filled()
        nodes[1].kill()
        own(nodes[1]).unlink()
        pathlib.Path(nodes[1].data, "store-journal").touch()
        self.await_healed(nodes.start([1]), nodes[1], "store_set_aside")
        self.assert_nothing_lost(nodes[1])

    @long_only
    def test_a_bad_block_of_the_spool_ends_only_its_connections(self) -> None:
        nodes = self.cluster(3, {"cluster.without_majority": "refuse", "mqtt.max_packet_size": "10MB"}, start=False)
        nodes[0].tls = True
        self.disk.give(nodes[0])
        self.await_spread(nodes.start())
        image, publisher = random.Random(3).randbytes(7_000_000), self.connected(nodes[0], timeout=60)
        devices = [self.connected(nodes[0], f"device{n}", STORED, clean=False, tls=True, timeout=60) for n in range(16)]
        for n, device in enumerate(devices):
            device.subscribe(f"image/{n}", qos=1)
            publisher.publish(f"image/{n}", image[n:], qos=1)
            self.assertTrue(select.select([device.sock], [], [], 60)[0], n)
        process = pathlib.Path(f"/proc/{nodes[0].process.pid}")
        until(lambda: "/spool." in (process / "maps").read_text(), 30, "a file in the spool")
        nodes[0].freeze()
        for link in (process / "map_files").iterdir():
            if "/spool." in os.readlink(link) and link.stat().st_size > 4 * BLOCK:
                self.disk.spoil(link, link.stat().st_size - 4 * BLOCK)
        nodes[0].thaw()
        closed = 0
        for n, device in enumerate(devices):
            try:
                packet = device.recv(timeout=60)
            except (wire.WireError, OSError):
                packet = None
            closed += not packet
            self.assertTrue((packet or self.stored(nodes[0], f"device{n}").recv_publish(timeout=60)).payload == image[n:], n)
        self.assertGreater(closed, 0)


@long_only
class Journals(ReadErrorCase, ReplicaCase):
    def test_a_member_with_a_bad_block_in_its_journal_heals(self) -> None:
        nodes, count = self.crashed_under_load(disk=self.disk.folder)
        commit = commits(replicated(nodes[0]), b"<away")[4]
        self.disk.spoil(commit.path, commit.offset(0))
        self.await_healed(nodes.start(), nodes[0])
        self.assertEqual(self.missing(nodes[0], count), 0)


class SingleNode(ReadErrorCase):
    def setUp(self) -> None:
        super().setUp()
        self.it = self.node(start=False)
        self.disk.give(self.it)

    def salvaged(self) -> str:
        self.assertEqual(self.it.spawn().process.wait(60), os.EX_DATAERR, self.it.log())
        self.assertIn(f"run: covey --config {self.it.conf} salvage", self.it.log())
        done = self.it.cli("salvage", ACCEPT)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return str(done.stdout)

    def test_a_bad_head_and_then_a_deleted_store_need_a_salvage(self) -> None:
        self.restrict(self.it.start())
        self.assertEqual(self.it.stop(), 0)
        self.disk.spoil(own(self.it), page_of(own(self.it), "(older)"))
        self.assertIn("The disk has read errors. Bad blocks: 1", self.salvaged())
        self.assertIn("storage disk_read_error bad_blocks=1", self.it.log())
        self.assert_restricted(self.it.start())
        self.it.kill()
        own(self.it).unlink()
        pathlib.Path(self.it.data, "store-journal").touch()
        self.assertIn(ACCEPT, self.it.cli("salvage").stderr)
        self.assertIn("The switch authorization stays on.", self.salvaged())
        self.connected(self.it.start()).subscribe("payroll/#", expect=[0x87])

    @long_only
    def test_bad_blocks_of_the_files_beside_the_store_prevent_no_start(self) -> None:
        self.it.configure({"storage.sync": "interval"})
        self.restrict(self.it.start())
        self.ctl(self.it, "config", "set", "mqtt.max_inflight", "7")
        self.it.kill()
        for name, offset in (("checkpoint", 0), ("checkpoint", BLOCK), ("store-lock", 0), ("lock", 0), ("device_switches", 0), ("cluster_settings", 0)):
            self.disk.spoil(pathlib.Path(self.it.data, name), offset)
        self.assert_restricted(self.it.start())
