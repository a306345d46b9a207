# SPDX-License-Identifier: Apache-2.0
"""Nodes that speak the protocol of the version before, and nodes that speak today's, in one cluster of real processes.

test_partitions_upgrade.py upgrades a cluster with persistent sessions."""
import unittest

from cluster import ClusterCase
from harness import Port, until, variant
from mqttlib import PUBLISH, unique
from streams import WAIT
from wire import *  # noqa: F403

LONG = [(SESSION_EXPIRY, 3600)]
VERSION = 2     # today's


def speaking(version):
    """This program with another protocol between nodes."""
    return variant(f"covey-rpc{version}")


class Upgrade(ClusterCase):
    def mixed(self, *versions):
        nodes = self.cluster(len(versions), start=False)
        for node, version in zip(nodes, versions):
            node.program = None if version == VERSION else speaking(version)
        return nodes.start()

    def flows(self, nodes):
        """From each to each, with each QoS."""
        for sub in range(3):
            topic = unique()
            client = self.connected(nodes[sub])
            client.subscribe(topic, 2)
            for pub in range(3):
                for qos in (0, 1, 2):
                    self.connected(nodes[pub]).publish(topic, b"%d %d" % (pub, qos), qos)
                    self.assertEqual(client.recv_publish(topic).payload, b"%d %d" % (pub, qos))

    def test_old_and_new_are_one_broker(self):
        nodes = self.mixed(1, VERSION, VERSION)
        self.assertEqual([nodes.links(1)[nodes.name(i)]["version"] for i in (0, 2)], [1, VERSION])
        self.assertEqual([nodes.links(0)[nodes.name(i)]["version"] for i in (1, 2)], [1, 1])
        self.flows(nodes)

    def test_persistent_clients_are_sent_to_an_old_node(self):
        nodes = self.mixed(1, VERSION, VERSION)
        with nodes[1].client() as client:
            client.connect(unique("c"), LONG, expect=0x9C)

    def test_retained_messages(self):
        """Also those that a node missed, which only newer ones compare by digests."""
        nodes, topic = self.mixed(1, VERSION, VERSION), unique()
        for i in range(3):
            self.connected(nodes[i]).publish(f"{topic}/{i}", b"kept", 1, retain=True)
        for away in (0, 2):
            nodes[away].stop()
            self.connected(nodes[1]).publish(f"{topic}/late{away}", b"kept", 1, retain=True)
            nodes.start([away])
        wanted = {"0", "1", "2", "late0", "late2"}
        for node in nodes:
            until(lambda n=node: self.names(n, topic) == wanted, WAIT, lambda n=node: self.names(n, topic))

    def names(self, node, topic):
        with node.client() as client:
            client.connect()
            client.subscribe(f"{topic}/#", 0)
            return {p.topic.rpartition("/")[2] for p in client.barrier() if p.type == PUBLISH}

    def test_too_far_apart_is_refused(self):
        """Said and counted, by both, and nothing else notices."""
        nodes = self.cluster(2)
        port = Port()
        self.addCleanup(port.free)
        far = self.node({"node.name": "covey@far", "cluster.bind": f"127.0.0.1:{port.number}",
                         "cluster.static.seeds": ",".join(nodes.addresses)}, start=False)
        far.program = speaking(3)
        far.start()
        until(lambda: "no protocol version in common" in nodes[0].log(), WAIT, nodes[0].log)
        until(lambda: nodes.metric(0, "cluster.peers.refused") > 0, WAIT, "not counted")
        until(lambda: "no protocol version in common" in far.log(), WAIT, far.log)
        self.assertNotIn("covey@far", nodes.links(0))
        topic, sub = unique(), self.connected(nodes[0])
        sub.subscribe(topic, 1)
        self.connected(nodes[1]).publish(topic, b"x", 1)
        self.assertEqual(sub.recv_publish(topic).payload, b"x")
        self.connected(far)     # it serves alone


if __name__ == "__main__":
    unittest.main()
