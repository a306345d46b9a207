# SPDX-License-Identifier: Apache-2.0
"""A node whose data directory is put back from a snapshot is no worse than an empty one."""
import os
import shutil
import unittest

import harness
from cluster import Cluster
from harness import Node, until, wire
from test_clock_set import Clock
from test_takeover import TakeoverCase, figure

OUTDATED = "cluster store outdated"


def snapshot_take(node: Node) -> str:
    path = os.path.join(harness.scratch(), "snapshot")
    node.freeze()
    shutil.copytree(node.data, path, ignore=shutil.ignore_patterns("*.sock"))
    node.thaw()
    return path


def snapshot_restore(node: Node, path: str) -> None:
    shutil.rmtree(node.data)
    shutil.copytree(path, node.data)


class OldDisk(TakeoverCase):
    def await_rejoined(self, nodes: Cluster) -> None:
        until(lambda: "store_outdated" in nodes[2].ask("health"), 60, nodes.log)
        nodes.start([])
        self.assertEqual([node.log().count(OUTDATED) for node in nodes], [0, 0, 1])

    def test_nothing_is_lost_and_nothing_comes_back(self) -> None:
        nodes, receiver = self.with_rule()
        node, watcher = nodes[2], self.watcher(nodes[0])
        publisher = self.connected(node, timeout=30)
        leaver = self.connected(node, connect={"will": wire.Will("later/will", b"will", 1, False)}, timeout=30)
        for user in ("stays", "goes"):
            self.assertEqual(node.cli("ctl", "devices", "add", user, "its password").returncode, 0)
            self.assertEqual(node.cli("ctl", "ban", "add", "clientid", user).returncode, 0)
            publisher.publish(f"state/{user}", b"x", 1, retain=True)
        publisher.publish("t/x", b"0", 1)
        publisher.publish("$delayed/2/later/x", b"early", 1)
        snapshot = snapshot_take(node)

        leaver.disconnect()
        receiver.come_back()
        self.assertEqual(node.cli("ctl", "devices", "del", "goes").returncode, 0)
        self.assertEqual(node.cli("ctl", "ban", "del", "clientid", "goes").returncode, 0)
        publisher.publish("state/goes", b"", 1, retain=True)
        until(lambda: figure(nodes, "storage", "records.requests") + figure(nodes, "storage", "records.delayed") == 0, 60, nodes.log)
        watcher.publish("$delayed/1/later/x", b"before the restore", 2)
        while watcher.recv_publish(timeout=60).payload != b"before the restore":
            pass
        receiver.status = lambda body: 503
        sent = len(receiver.taken)
        for n in range(1, 11):
            publisher.publish("t/x", b"%d" % n, 1)
            publisher.publish("$delayed/3600/later/x", b"%d" % n, 1)
        watcher.disconnect()
        node.kill()
        snapshot_restore(node, snapshot)
        receiver.status = lambda body: 200
        node.spawn()

        until(lambda: set(receiver.bodies()) >= set(range(11)), 60, lambda: f"requests: {receiver.bodies()}")
        self.await_rejoined(nodes)
        until(lambda: figure(nodes, "storage", "records.delayed") >= 10, 60, nodes.log)
        self.assertNotIn(0, receiver.bodies()[sent:])
        self.expect(self.watcher(nodes[0]), [])
        for words in (("devices", "list"), ("ban", "list"), ("retainer", "topics")):
            until(lambda words=words: "stays" in node.ask(*words), 60, lambda words=words: f"{words}: {node.ask(*words)}")
            self.assertNotIn("goes", node.ask(*words))

    def test_the_partition_notices_what_killed_peers_have_forgotten(self) -> None:
        nodes = self.replicated()
        publisher = self.connected(nodes[2], timeout=30)
        publisher.publish("$delayed/3600/later/x", b"0", 1)
        snapshot = snapshot_take(nodes[2])
        publisher.publish("$delayed/3600/later/x", b"1", 1)
        for end in (Node.freeze, Node.kill):
            for node in nodes:
                end(node)
        snapshot_restore(nodes[2], snapshot)
        nodes.start([0, 1])
        nodes[2].spawn()
        self.await_rejoined(nodes)
        until(lambda: figure(nodes, "storage", "records.delayed") >= 2, 60, nodes.log)

    def test_a_snapshot_that_is_older_than_the_tombstones(self) -> None:
        nodes = self.replicated(count=2)
        publisher = self.connected(nodes[1], timeout=30)
        publisher.publish("goes", b"x", 1, retain=True)
        snapshot = snapshot_take(nodes[1])
        publisher.publish("goes", b"", 1, retain=True)
        publisher.publish("stays", b"x", 1, retain=True)
        until(lambda: nodes[0].ask("retainer", "topics") == "stays\n", 60, nodes.log)
        for node in nodes:
            node.stop()
        snapshot_restore(nodes[1], snapshot)
        for node in nodes:
            clock = Clock(node.dir, 2 * 24 * 3600)
            node.env.update(clock.env)
            clock.reboot(node)
            node.spawn()
        until(lambda: "stays" in nodes[1].ask("retainer", "topics"), 60, nodes.log)
        self.assertEqual(nodes[1].ask("retainer", "topics"), "stays\n")

    def test_a_refused_clone_does_not_take_the_place_of_the_original(self) -> None:
        nodes, address = self.replicated(count=2), harness.Port()
        self.addCleanup(address.free)
        clone = self.node({**nodes[1].settings, "node.name": "covey@clone", "cluster.bind": f"127.0.0.1:{address.number}"}, start=False)
        shutil.copytree(snapshot_take(nodes[1]), clone.data, dirs_exist_ok=True)
        nodes.await_linked()
        clone.spawn()
        self.logged(clone, "cluster node stays out")
        nodes[1].stop()
        nodes.start([1])
        self.assertEqual(set(nodes.links(0)), {"covey@n1", "covey@n2"})
        self.assertIn("was there first", clone.ask("health"))
        self.assertNotIn(OUTDATED, nodes[1].log() + clone.log())


if __name__ == "__main__":
    unittest.main()
