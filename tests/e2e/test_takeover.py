# SPDX-License-Identifier: Apache-2.0
"""Delayed messages and the requests of rules outlive the disk of their node."""
import json
import shutil
import time
import unittest
from collections.abc import Iterable

from cluster import Cluster
from harness import Node, Raw, accepts, until, wire
from partitions import PartitionCase
from test_rules import Receiver


def figure(nodes: Iterable[Node], command: str, name: str) -> int:
    """The sum of a row of `covey ctl` over the nodes."""
    rows = (line.partition(":") for node in nodes for line in node.ask(*command.split()).splitlines())
    return sum(int(value) for key, _, value in rows if key.strip() == name)


class TakeoverCase(PartitionCase):
    def with_rule(self, **settings: object) -> tuple[Cluster, Receiver]:
        """Three nodes with a rule for t/#, whose server is away."""
        receiver = Receiver(self)
        receiver.leave()
        nodes = self.replicated({
            "rule_engine.connectors": {"http": {"srv": {"url": f"http://127.0.0.1:{receiver.port}"}}},
            "rule_engine.actions": {"http": {"hook": {"connector": "srv", "parameters": {"body": "${payload}"}}}},
            "rule_engine.rules": {"all": {"sql": 'SELECT payload FROM "t/#"', "actions": ["http:hook"]}},
            **{f"cluster.{key}": value for key, value in settings.items()}})
        return nodes, receiver

    def taken_over(self, nodes: list[Node]) -> int:
        return figure(nodes, "broker metrics", "messages.taken_over")

    def drain(self, node: Node, seconds: int) -> int:
        return int(node.cli("ctl", "cluster", "drain", "--wait", str(seconds), timeout=120).returncode)

    def watcher(self, node: Node) -> Raw:
        client = self.stored(node, "watcher")
        client.subscribe("later/#", 2)
        return client

    def expect(self, watcher: Raw, payloads: list[bytes]) -> None:
        """These come, and nothing else before a message that is published now."""
        self.assertEqual([watcher.recv_publish(timeout=60).payload for _ in payloads], payloads)
        watcher.publish("$delayed/1/later/end", b"end", 2)
        self.assertEqual(watcher.recv_publish(timeout=60).payload, b"end")


class Takeover(TakeoverCase):
    def test_a_node_that_stays_away(self) -> None:
        nodes, receiver = self.with_rule(takeover_delay="1s")
        watcher, publisher = self.watcher(nodes[1]), self.connected(nodes[0])
        for n in range(20):
            publisher.publish("t/x", b"%d" % n, 1 + n % 2)
        began = time.monotonic()
        for n in range(4):
            publisher.publish("$delayed/8/later/x", b"%d" % n, 1 + n % 2)
        nodes[0].kill()
        receiver.come_back()
        first = watcher.recv_publish(timeout=90)
        self.assertGreaterEqual(time.monotonic() - began, 7.9)
        self.assertCountEqual([first.payload] + [watcher.recv_publish(timeout=60).payload for _ in range(3)], [b"0", b"1", b"2", b"3"])
        until(lambda: len(receiver.taken) >= 20, 60, nodes.log)
        self.assertEqual(receiver.bodies(), list(range(20)))
        until(lambda: self.taken_over([nodes[1], nodes[2]]) == 24, 30, nodes.log)

        nodes[0].start()        # with its disk: it learns that its delayed messages are published
        self.connected(nodes[0], timeout=30).publish("$delayed/1/later/x", b"new", 1)
        self.expect(watcher, [b"new"])

    def test_a_node_that_has_just_started(self) -> None:
        """A publisher that comes before the node's first tick waits for the copy as any other."""
        node = self.replicated({})[0]
        for _ in range(5):
            node.kill()
            node.spawn()
            deadline = time.monotonic() + 30
            while not accepts(node.port) and time.monotonic() < deadline:
                time.sleep(0.001)
            self.connected(node, timeout=30).publish("$delayed/3600/later/x", b"x", 1)
        self.assertEqual(figure([node], "storage", "records.delayed"), 5)

    def test_a_node_that_comes_back_empty(self) -> None:
        """Only requests that the server has not had are taken over."""
        nodes, receiver = self.with_rule()
        watcher, publisher = self.watcher(nodes[1]), self.connected(nodes[0])
        receiver.come_back()
        for n in range(10):
            publisher.publish("t/x", b"%d" % n, 1)
        until(lambda: figure(nodes, "storage", "records.requests") == 0, 60, nodes.log)
        receiver.status = lambda body: 503
        publisher.publish("t/x", b"10", 0)
        publisher.publish("$delayed/3600/later/x", b"not yet", 1)
        for n in range(11, 20):
            publisher.publish("t/x", b"%d" % n, 1)
        nodes[0].kill()
        shutil.rmtree(nodes[0].data)
        receiver.status = lambda body: 200
        nodes[0].start()
        until(lambda: len(receiver.taken) >= 20 and self.taken_over(list(nodes)) >= 11, 60, nodes.log)
        self.assertEqual(receiver.bodies(), list(range(20)))
        self.assertEqual(figure(nodes, "storage", "records.delayed"), 1)
        self.expect(watcher, [])

    def test_a_node_that_is_taken_out(self) -> None:
        """Nobody waits for the copies of QoS 0, but drain does."""
        nodes, receiver = self.with_rule()
        publisher = self.connected(nodes[0])
        publisher.send(*(wire.publish("t/x", json.dumps([n, "x" * 2000]).encode()) for n in range(1000)))
        publisher.send(*(wire.publish("$delayed/3600/later/x", b"%d" % n) for n in range(50)))
        publisher.barrier()
        self.assertEqual(self.drain(nodes[0], 60), 0)
        nodes[0].stop()
        shutil.rmtree(nodes[0].data)
        receiver.come_back()
        receiver.server.server.RequestHandlerClass.disable_nagle_algorithm = True       # else each answer takes 40 ms
        until(lambda: nodes[1].cli("ctl", "cluster", "forget", nodes.name(0)).returncode == 0, 60, nodes.log)
        until(lambda: len(receiver.taken) >= 1000 and self.taken_over([nodes[1], nodes[2]]) == 1050, 60, nodes.log)
        self.assertEqual([body[0] for body in receiver.bodies()], list(range(1000)))

    def test_without_a_majority(self) -> None:
        nodes, _ = self.with_rule(forward_timeout="1s")
        publisher = self.connected(nodes[0], timeout=30)
        nodes[1].kill()
        nodes[2].kill()
        self.assertEqual(publisher.publish("$delayed/3600/later/x", b"0", 1, expect=range(256)).reason, 0x80)
        nodes.start([1, 2])
        until(lambda: self.drain(nodes[0], 60) == 0, 60, nodes.log)
        nodes[0].kill()
        shutil.rmtree(nodes[0].data)
        nodes.start([0])
        until(lambda: figure(nodes, "storage", "records.delayed") == 1, 60, nodes.log)


if __name__ == "__main__":
    unittest.main()
