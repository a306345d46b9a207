# SPDX-License-Identifier: Apache-2.0
"""The data directories of a cluster of 0.2.0 open whole, and all their messages are delivered."""
import os
import tarfile

import replicated_format_1 as old
from cluster import Cluster, secret
from harness import Node, Raw, preloadable, scratch, wire
from partitions import PartitionCase


class FilledCase(PartitionCase):
    """Checks of what replicated_format_1.fill() has stored."""

    def resumed_at(self, node: Node, client_id: str) -> Raw:
        client: Raw = node.client(timeout=30)
        self.addCleanup(client.close)
        self.assertTrue(client.connect(client_id, old.ENDLESS, clean=False).session_present, client_id)
        return client

    def assert_retained(self, node: Node) -> None:
        client = self.connected(node)
        client.subscribe("state")
        self.assertEqual(client.recv_publish(timeout=30).payload, b"retained")

    def assert_whole(self, nodes: Cluster | list[Node]) -> None:
        writer = self.resumed_at(nodes[0], "writer")
        writer.send(wire.publish("t/x", old.OPEN, 2, old.OPEN_PID, dup=True))
        writer.expect_ack(wire.PUBREC, old.OPEN_PID, 0)
        writer.publish("t/x", b"new", 1)
        expected = [*old.QUEUED, (old.OPEN, 2), (b"new", 1)]
        for n, name in enumerate(old.READERS):
            reader = self.resumed_at(nodes[(n + 1) % 3], name)
            self.assertEqual([(p.payload, p.qos) for p in (reader.recv_publish(timeout=30) for _ in expected)], expected, name)
        worker = self.resumed_at(nodes[2], "worker")
        self.assertEqual([worker.recv_publish(timeout=30).payload for _ in old.JOBS], old.JOBS)
        self.assertEqual(self.resumed_at(nodes[2], "patient").recv_publish(timeout=30).payload, b"delayed")
        self.assert_retained(nodes[2])

    def cluster_from(self, folder: str) -> Cluster:
        """Three nodes with the data directories in the folder, not started. They dial the ports that their members once had. The secret
        keeps out a cluster of another test that has them now."""
        nodes: Cluster = self.cluster(3, {**old.SETTINGS, "cluster.secret_file": secret()}, start=False)
        for n, node in enumerate(nodes):
            os.rename(os.path.join(folder, f"n{n + 1}"), node.data)
        return nodes


class TestReplicatedFormat1(FilledCase):
    def setUp(self) -> None:
        self.needs_covey()
        self.folder = scratch("covey-0.2.0-")
        with tarfile.open(old.ARCHIVE) as archive:
            archive.extractall(self.folder)

    def test_the_data_directories_of_three_nodes(self) -> None:
        self.assert_whole(self.cluster_from(self.folder).start())

    def test_a_backup(self) -> None:
        nodes = self.cluster(3, old.SETTINGS, start=False)
        nodes[1].cli("restore", os.path.join(self.folder, "backup")).check_returncode()
        self.assert_whole(nodes.start())

    def test_an_export(self) -> None:
        node = self.node()
        node.cli("ctl", "import", os.path.join(self.folder, "export")).check_returncode()
        self.assert_retained(node)


class TestLibraries(PartitionCase):
    def test_an_lmdb_with_another_format_is_refused(self) -> None:
        self.needs_covey()
        node = self.node(env={"LD_PRELOAD": preloadable("tests/e2e/other_lmdb.c")}, start=False)
        node.spawn()
        self.assertNotEqual(node.process.wait(30), 0)
        self.assertIn("store needs LMDB 0.9 found=1.0.0", node.log())
        self.assertFalse(os.path.exists(os.path.join(node.data, "store")))
