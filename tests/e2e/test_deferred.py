# SPDX-License-Identifier: Apache-2.0
"""Retained messages with QoS 0 cost no commit each, and nobody but a crash can tell."""
import re
import unittest

from harness import Case, Node

SETTINGS = {"node.workers": 4, "storage.flush_interval": "1h"}


class Deferred(Case):
    def setUp(self) -> None:
        self.needs_covey()

    def commits(self, node: Node) -> int:
        found = re.search(r"^commits\s*:\s*(\d+)", node.ask("storage"), re.M)
        assert found
        return int(found[1])

    def retained(self, node: Node) -> dict[str, bytes]:
        """The messages below r/. The message of r/~ is the last one of the replay."""
        client = self.connected(node)
        client.publish("r/~", b"end", qos=1, retain=True)
        client.subscribe("r/#")
        found = {}
        while (packet := client.recv_publish(timeout=20)).topic != "r/~":
            found[packet.topic] = packet.payload
        client.disconnect()
        return found

    def test_updates_start_no_commit_and_a_stop_stores_them(self) -> None:
        node = self.node(SETTINGS)
        client = self.connected(node)
        client.publish("r/a", b"first", qos=1, retain=True)
        before = self.commits(node)
        for number in range(100):
            client.publish("r/a", b"%d" % number, retain=True)
            client.barrier()
        self.assertLess(self.commits(node), before + 5)     # the node stores its clock now and then
        node.stop()
        node.start()
        self.assertEqual(self.retained(node), {"r/a": b"99"})

    def test_readers_see_what_is_deferred(self) -> None:
        node = self.node(SETTINGS)
        client, subscriber = self.connected(node), self.connected(node)
        client.publish("r/a", b"first", qos=1, retain=True)
        client.publish("r/a", b"second", retain=True)
        client.barrier()
        subscriber.subscribe("r/a")
        self.assertEqual(subscriber.recv_publish().payload, b"second")
        client.publish("r/b", b"new", retain=True)
        client.barrier()
        client.barrier()    # the turn of the PUBLISH is over
        self.assertEqual(node.ask("retainer", "topics").split(), ["r/a", "r/b"])

    def test_a_deferred_message_never_replaces_a_later_one_of_another_worker(self) -> None:
        node = self.node(SETTINGS)
        clients = [self.connected(node, f"client{number}") for number in range(12)]
        for number, client in enumerate(clients):
            other = clients[number - 1]
            for topic, later in ((f"r/changed{number}", b"later"), (f"r/deleted{number}", b"")):
                client.publish(topic, b"first", qos=1, retain=True)
                client.publish(topic, b"deferred", retain=True)
                client.barrier()
                client.barrier()
                other.publish(topic, later, qos=1, retain=True)
        expected = {f"r/changed{number}": b"later" for number in range(12)}
        self.assertEqual(self.retained(node), expected)
        node.kill()
        node.start()
        self.assertEqual(self.retained(node), expected)


if __name__ == "__main__":
    unittest.main()
