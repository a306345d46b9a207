# SPDX-License-Identifier: Apache-2.0
"""What was acknowledged for a session whose node does not answer: it comes, also if the last release has kept it."""
import unittest

from cluster import ClusterCase
from harness import released, until
from mqttlib import PUBLISH, unique
from partitions import local_sessions
from streams import WAIT, Numbers, Stream
from wire import *  # noqa: F403

LONG = [(SESSION_EXPIRY, 3600)]
ALL = {"mqtt.max_mqueue_len": 0}    # nothing is left out for want of room


class Debts(ClusterCase):
    def away(self, node, topic, qos=2):
        """A persistent session with a subscription, whose client is gone."""
        client_id = unique("c")
        client = self.connected(node, client_id, LONG)
        client.subscribe(topic, qos)
        client.disconnect()
        return client_id

    def back(self, node, client_id):
        client = self.connected(node, client_id, LONG, clean=False)
        self.assertTrue(client.connack.session_present)
        return client

    def flows(self, stream, count=50):
        """So many more are promised."""
        wanted = len(stream.promised) + count
        until(lambda: stream.error or len(stream.promised) >= wanted, WAIT,
              lambda: f"promised {len(stream.promised)} of {stream.sent}, refused {stream.refused}")

    def test_an_orderly_restart_loses_nothing(self):
        """The subscriber's node is stopped and started while a publisher elsewhere goes on."""
        nodes = self.cluster(3, ALL)
        for qos in (1, 2):
            topic, numbers = unique(), Numbers()
            client_id = self.away(nodes[0], topic)
            stream = Stream(self.connected(nodes[1]), topic, qos, pace=0.002)
            self.addCleanup(stream.ends.set)
            self.flows(stream)
            self.assertEqual(nodes[0].stop(), 0)
            self.flows(stream)
            nodes.start([0])
            self.flows(stream)
            promised = stream.end().promised
            client = self.back(nodes[0], client_id)
            numbers.await_all(client, promised)
            self.assertEqual(numbers.firsts(), sorted(numbers.firsts()), f"QoS {qos}")
            self.assertEqual(stream.refused, {})
            if qos == 2:
                self.assertEqual(len(numbers.got), len(set(numbers.got)))

    def test_what_the_last_release_has_kept_for_a_stopped_node(self):
        """Both nodes are upgraded while the messages are on the disk of the publisher's node only."""
        nodes, topic, sent = self.cluster(2, ALL, start=False), unique(), [b"%d" % n for n in range(600)]
        for node in nodes:
            node.program = released()
        client_id = self.away(nodes.start()[0], topic)
        self.assertEqual(nodes[0].stop(), 0)
        publisher = self.connected(nodes[1], unique("p"), LONG)
        for payload in sent:
            publisher.publish(topic, payload, 2)
        self.assertEqual(nodes[1].stop(), 0)
        for node in nodes:
            node.program = None
        nodes.start()
        until(lambda: not any(map(local_sessions, nodes)), 60, nodes.log)
        client = self.back(nodes[1], client_id)
        self.assertEqual([client.recv_publish(topic).payload for _ in sent], sent)
        self.assertEqual([p for p in client.barrier() if p.type == PUBLISH], [])


if __name__ == "__main__":
    unittest.main()
