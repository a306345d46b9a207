# SPDX-License-Identifier: Apache-2.0
"""Retained messages and shared subscriptions in a cluster of real processes."""
import shutil
import unittest

from cluster import Cluster, ClusterCase
from harness import until
from mqttlib import PUBLISH, unique
from streams import WAIT, Numbers, Stream
from wire import *  # noqa: F403

LONG = [(SESSION_EXPIRY, 3600)]


class Retained(ClusterCase):
    def stored(self, node, topic):
        """What a new subscriber of the node gets: topic -> payload."""
        with node.client() as client:
            client.connect()
            client.subscribe(topic, 0)
            return {p.topic: p.payload for p in client.barrier() if p.type == PUBLISH}

    def agree(self, nodes, topic, wanted):
        for node in nodes:
            until(lambda n=node: self.stored(n, topic) == wanted, WAIT, lambda n=node: self.stored(n, topic))

    def test_set_changed_deleted(self):
        nodes, topic = self.cluster(3), unique()
        for n, (i, payload) in enumerate(((0, b"one"), (1, b"two"), (2, b""), (1, b"four"))):
            self.connected(nodes[i]).publish(f"{topic}/x", payload, n % 3, retain=True)
            self.agree(nodes, f"{topic}/#", {f"{topic}/x": payload} if payload else {})

    def test_acknowledged_and_wiped(self) -> None:
        """The other nodes die too, so that only what is on their disks counts."""
        nodes, topic = self.cluster(3), unique()
        clients = [self.connected(nodes[0], timeout=WAIT)]
        clients += [self.connected(nodes[0], f"pub{n}", LONG, clean=False, timeout=WAIT) for n in range(4)]
        wanted = {}
        for n, client in enumerate(clients * 2):
            client.publish(f"{topic}/{n}", b"kept", 1 + n % 2, retain=True)
            wanted[f"{topic}/{n}"] = b"kept"
        for node in nodes:
            node.kill()
        shutil.rmtree(nodes[0].data)
        nodes.start()
        self.agree(nodes, f"{topic}/#", wanted)

    def test_a_node_that_was_away(self):
        nodes, topic = self.cluster(3), unique()
        pub = self.connected(nodes[0])
        for n in range(500):
            pub.publish(f"{topic}/{n}", b"old", 1, retain=True)
        self.agree(nodes[1:3], f"{topic}/#", {f"{topic}/{n}": b"old" for n in range(500)})
        nodes[2].kill()
        pub.timeout = WAIT      # the dead node may have had a match: its answer is waited for
        for n in range(0, 500, 5):
            pub.publish(f"{topic}/{n}", b"", 1, retain=True, expect=range(256))
            pub.publish(f"{topic}/{n + 1}", b"new", 1, retain=True, expect=range(256))
        nodes.start([2])
        wanted = {f"{topic}/{n}": b"new" if n % 5 == 1 else b"old" for n in range(500) if n % 5}
        self.agree(nodes, f"{topic}/#", wanted)
        for node in nodes:      # and it is on their disks
            node.kill()
        nodes.start()
        self.agree(nodes, f"{topic}/#", wanted)


class Shared(ClusterCase):
    @classmethod
    def setUpClass(cls):
        cls.nodes = Cluster(3)
        cls.addClassCleanup(cls.nodes.remove)

    def members(self, nodes, topic, where, qos=1):
        members = []
        for i in where:
            members.append(self.connected(nodes[i]))
            members[-1].subscribe(f"$share/g/{topic}", qos)
        return members

    def test_each_message_to_one_member(self):
        topic = unique()
        members = self.members(self.nodes, topic, (0, 0, 1, 1, 2, 2))
        numbers = [Numbers() for _ in members]
        stream = Stream(self.connected(self.nodes[1]), topic, 1, pace=0)
        until(lambda: len(stream.promised) >= 600 or stream.error, WAIT, "it does not flow")
        promised = stream.end().promised
        until(lambda: [n.take(m, 0.01) for n, m in zip(numbers, members)] and
              sum(len(n.got) for n in numbers) >= len(promised), WAIT, lambda: [len(n.got) for n in numbers])
        got = sorted(x for n in numbers for x in n.got)
        self.assertEqual(got, sorted(promised))
        self.assertTrue(all(len(n.got) > 20 for n in numbers), [len(n.got) for n in numbers])

    def test_a_plain_subscriber_gets_all(self):
        topic = unique()
        self.members(self.nodes, topic, (1, 2))
        plain = self.connected(self.nodes[2])
        plain.subscribe(topic, 1)
        pub = self.connected(self.nodes[0])
        for n in range(50):
            pub.publish(topic, b"%d" % n, 1)
        self.assertEqual([int(plain.recv_publish(topic).payload) for _ in range(50)], list(range(50)))

    def test_the_last_member_is_elsewhere_and_offline(self):
        topic, client_id = unique(), unique("c")
        member = self.connected(self.nodes[2], client_id, LONG)
        member.subscribe(f"$share/g/{topic}", 1)
        member.disconnect()
        pub = self.connected(self.nodes[0])
        for n in range(5):
            pub.publish(topic, b"%d" % n, 1)
        member = self.connected(self.nodes[2], client_id, LONG, clean=False)
        self.assertEqual([int(member.recv_publish().payload) for _ in range(5)], list(range(5)))

    def test_a_members_node_dies(self):
        """Under a stream of QoS 1: what was promised is with somebody, though not what only the dead node's members, with
        clean sessions, had been sent."""
        nodes, topic = self.cluster(3), unique()
        members, numbers = self.members(nodes, topic, (1, 1, 2)), [Numbers() for _ in range(3)]
        stream = Stream(self.connected(nodes[0]), topic, 1, pace=0.002)
        self.addCleanup(stream.ends.set)

        def flow(count, live):
            start = len(stream.promised)
            until(lambda: [numbers[i].take(members[i], 0.005) for i in live] and
                  len(stream.promised) >= start + count, 2 * WAIT, lambda: len(stream.promised))
        flow(200, (0, 1, 2))
        nodes[2].kill()
        sent = stream.sent
        flow(200, (0, 1))
        promised = stream.end().promised

        def lost():
            for i in (0, 1):
                numbers[i].take(members[i], 0.05)
            numbers[2].take(members[2], 0)
            # Messages come in order: what the dead node still had for its member is behind the last one that came.
            last = max(numbers[2].got, default=-1)
            return sorted(x for x in promised - {x for n in numbers for x in n.got} if not last < x < sent)
        until(lambda: not lost(), WAIT, lost)


if __name__ == "__main__":
    unittest.main()
