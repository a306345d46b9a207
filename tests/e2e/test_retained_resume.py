# SPDX-License-Identifier: Apache-2.0
"""A subscriber gets all its retained messages, before live ones, whatever becomes of its connection or its leader."""
import subprocess

from harness import LAST_RELEASE, Node, Raw, released, wire
from partitions import STORED, PartitionCase, admitted

COUNT = 400
TOPICS = [f"r/{n:04}" for n in range(COUNT)]


class Reader:
    """A subscriber of r/# that keeps its QoS 2 state from one connection to the next."""

    def __init__(self, case: PartitionCase, node: Node, name: str, qos: int, is_clean: bool = False) -> None:
        self.case, self.name, self.qos = case, name, qos
        self.topics: list[str] = []
        self.unreleased: set[int] = set()
        self.client: Raw = case.connected(node, name, () if is_clean else STORED, is_clean, timeout=40)
        self.client.send(wire.subscribe(1, [(f"marker/{name}", qos), ("r/#", qos)]))
        self.client.recv(wire.SUBACK)

    def resume(self, node: Node, after_fault: bool = False) -> None:
        def attempt() -> Raw | None:
            client: Raw = self.case.connected(node, self.name, STORED, False, {"expect": None}, timeout=40)
            return None if client.connack.reason == 0x88 else client
        self.client = admitted(attempt, node, after_fault)
        self.case.assertTrue(self.client.connack.session_present)

    def step(self) -> None:
        packet = self.client.take(what=f"message behind {len(self.topics)} for {self.name}")
        if packet.type == wire.PUBREL:
            self.unreleased.discard(packet.pid)
            self.client.send(wire.ack(wire.PUBCOMP, packet.pid))
        elif packet.type == wire.PUBLISH:
            if packet.pid not in self.unreleased:
                self.topics.append(packet.topic)
            if packet.qos == 2:
                self.unreleased.add(packet.pid)
            self.client.send(wire.ack(wire.PUBREC if packet.qos == 2 else wire.PUBACK, packet.pid))

    def read(self, count: int) -> None:
        while len(self.topics) < count or len(set(self.topics)) < count:
            self.step()

    def read_to_marker(self) -> list[str]:
        """Returns the topics before the marker. With QoS 1 it leaves out duplicates."""
        marker = f"marker/{self.name}"
        self.client.send(wire.publish(marker, b"", 1, 2))
        while self.topics[-1:] != [marker]:
            self.step()
        return self.topics[:-1] if self.qos == 2 else sorted(set(self.topics[:-1]))


class RetainedCase(PartitionCase):
    def retain(self, node: Node) -> None:
        client = self.connected(node, timeout=40)
        for at in range(0, COUNT, 50):
            client.send(*(wire.publish(topic, b"x", 2, client.pid(), retain=True) for topic in TOPICS[at:at + 50]))
            client.send(*(wire.ack(wire.PUBREL, client.wait(wire.PUBREC).pid) for _ in range(50)))
            for _ in range(50):
                client.wait(wire.PUBCOMP)

    def check_marker_and_unsubscribe(self, node: Node) -> None:
        for is_clean in (True, False):
            self.assertEqual(Reader(self, node, f"marks{is_clean}", 1, is_clean).read_to_marker(), TOPICS)
            reader = Reader(self, node, f"leaves{is_clean}", 1, is_clean)
            reader.client.send(wire.unsubscribe(3, ["r/#"]))
            topics = reader.read_to_marker()
            self.assertEqual(topics, TOPICS[:len(topics)])
            self.assertIn(len(topics), range(32, 66), "one window, and at most as many that were queued")


class SingleNode(RetainedCase):
    def test_a_marker_an_unsubscribe_and_a_crash(self) -> None:
        node = self.node()
        self.retain(node)
        self.check_marker_and_unsubscribe(node)
        reader = Reader(self, node, "reader", 2)
        reader.read(100)
        node.kill()
        reader.resume(node.start())
        reader.read(COUNT)
        self.assertEqual(reader.read_to_marker(), TOPICS)

    def test_mosquitto_sub_dumps_all_amid_live_messages(self) -> None:
        node = self.node()
        client = self.connected(node, timeout=40)
        client.send(*(wire.publish(f"r/{n}", b"x", retain=True) for n in range(COUNT, 5000)))
        self.retain(node)
        for qos in "01":
            words = ["mosquitto_sub", "-h", "127.0.0.1", "-p", str(node.port), "-t", "r/#", "-q", qos, "--retained-only", "-W", "40"]
            with subprocess.Popen(words, stdout=subprocess.PIPE) as dump:
                while dump.poll() is None:
                    client.send(wire.publish("r/live", b"live"))
                    client.poll(0.005)
                self.assertEqual(dump.communicate()[0].count(b"x\n"), 5000)


class ThreeNodes(RetainedCase):
    def test_other_nodes_and_failovers(self) -> None:
        nodes = self.replicated({"node.workers": 4}, disk=self.quiet_disk())
        self.await_spread(nodes)
        self.retain(nodes[0])
        readers = [Reader(self, nodes[0], f"reader{n}", 2 if n % 3 else 1) for n in range(18)]
        for reader in readers:
            reader.read(40)
            reader.client.close()
            reader.resume(nodes[1])
            reader.read(100)
            reader.resume(nodes[2])     # a takeover
            reader.read(160)
        self.check_marker_and_unsubscribe(nodes[1])
        for reader in readers[::2]:
            reader.client.close()
        steady = [Reader(self, nodes[1], f"steady{n}", 2) for n in range(12)]     # their edge has seen the SUBSCRIBE
        for reader in steady:
            reader.read(100)
        nodes[0].kill()
        nodes.await_state("degraded")
        for reader in readers[::2]:
            reader.resume(nodes[1], after_fault=True)
        for reader in readers + steady:
            reader.read(300)
            self.assertEqual(reader.read_to_marker(), TOPICS, reader.name)

    def test_leaders_of_the_last_release_come_and_go(self) -> None:
        nodes = self.cluster(3, {"cluster.without_majority": "refuse"}, start=False, disk=self.quiet_disk())
        nodes[0].program = released(LAST_RELEASE)
        nodes.start().await_state("safe")
        self.await_spread(nodes)
        self.retain(nodes[2])
        readers = [Reader(self, nodes[2], f"reader{n}", 1) for n in range(18)]
        nodes[1].stop()     # the older node takes a share of its partitions
        for reader in readers:
            reader.read(100)
        nodes[1].start()
        nodes.await_state("safe")
        nodes[0].stop()
        for reader in readers:
            reader.read(COUNT)
