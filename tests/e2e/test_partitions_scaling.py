# SPDX-License-Identifier: Apache-2.0
"""Nodes leave a cluster with replicated sessions, and come back under another address, as pods do."""
import shutil
from collections import Counter

from cluster import Cluster
from harness import Port, until
from partitions import QUICK_DEATHS, Device, PartitionCase, run


def copies(nodes: Cluster, i: int) -> Counter[str]:
    """How many partitions each node has a copy of, as node i sees it."""
    return Counter(name for partition in nodes.status(i)["replication"]["partitions"] for name in partition["copies"])


class TestScaling(PartitionCase):
    def test_two_of_five_nodes_give_their_copies_away_and_go_at_once(self) -> None:
        nodes = self.replicated(count=5)
        until(lambda: len(copies(nodes, 0)) == 5, 60, nodes.told)
        devices = [Device(f"away{n}", 1) for n in range(48)]
        for device in devices:
            self.addCleanup(device.leave)
            device.connect(nodes[0])
            assert device.client
            device.client.subscribe("t/source", qos=1)
            device.leave()
        source = Device("source", 1)
        self.addCleanup(source.leave)
        source.connect(nodes[0])
        source.to_publish = 1
        run([source], lambda: source.published == 1 and not source.flights)
        for options in ((), ("--wait", "90")):
            for node in nodes[3:]:
                done = node.cli("ctl", "cluster", "drain", "--copies", *options, timeout=120)
                self.assertEqual(done.returncode, 0, done.stdout)
        for node in nodes[3:]:
            node.kill()
        nodes.await_state("safe")
        for device in devices:
            device.connect(nodes[1])
        run(devices, lambda: all(device.got["t/source"] for device in devices))

    def test_an_empty_node_with_another_address_takes_the_place_of_its_name(self) -> None:
        nodes = self.replicated(QUICK_DEATHS)
        self.assertEqual(nodes[2].stop(), 0)
        shutil.rmtree(nodes[2].data)
        port = Port()
        self.addCleanup(port.free)
        nodes[2].configure({**nodes[2].settings, "cluster.bind": f"127.0.0.1:{port.number}"})
        nodes.start([2])
        until(lambda: all(m["state"] == "alive" for i in range(3) for m in nodes.status(i)["members"]), 30, nodes.told)
        nodes.await_state("safe")
        done = nodes[0].cli("ctl", "cluster", "drain", "--copies", "--wait", "60", timeout=90)
        self.assertEqual(done.returncode, 0, done.stdout)
        self.assertEqual(list(copies(nodes, 1).values()), [16] * 3, "of three nodes, each keeps its copies")
