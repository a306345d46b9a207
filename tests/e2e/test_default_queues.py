# SPDX-License-Identifier: Apache-2.0
"""With default limits, a client that is connected, or was a moment ago, loses no message to the length of its queue."""
import unittest

from harness import Node, Raw, series_size, until, wire
from mqttlib import V311
from partitions import STORED, PartitionCase

BURST = 3000


class DefaultQueues(PartitionCase):
    def burst(self, node: Node, count: int = BURST, qos: int = 1, size: int = 0) -> None:
        publisher = self.connected(node, version=V311, timeout=60)
        publisher.send(*(wire.publish("t", (b"%d" % n).ljust(size), qos, n + 1, version=V311) for n in range(count)))
        for n in range(count):
            publisher.expect_ack(wire.PUBACK if qos == 1 else wire.PUBREC, n + 1)

    def check_gets(self, client: Raw, count: int = BURST) -> None:
        self.assertEqual([int(client.recv_publish(timeout=30).payload) for _ in range(count)], list(range(count)))

    def leave(self, node: Node, client_id: str = "backend") -> None:
        client = self.stored(node, client_id)
        client.subscribe("t", 1)
        client.disconnect()
        client.expect_closed()

    def test_a_burst_arrives_whole(self) -> None:
        node = self.node()
        subscribers = [self.stored(node, "backend"), self.connected(node, version=V311)]
        for client in subscribers:
            client.subscribe("t", 1)
        for qos in (1, 2):
            self.burst(node, qos=qos)
            self.assertNotRegex(node.ask("why", "client", "backend"), "is full|of at most")
            for client in subscribers:
                self.check_gets(client)

    def test_a_back_end_finds_all_after_the_loss_of_its_node(self) -> None:
        nodes = self.replicated({"node.workers": 4})
        self.await_spread(nodes)
        names = [f"backend{n}" for n in range(4)]
        for name in names:
            self.stored(nodes[2], name).subscribe("t", 1)
        nodes[2].kill()
        until(lambda: sum(n for name, n in nodes.leads(0).items() if name != nodes.name(2)) == 16, 60, nodes.told)
        self.burst(nodes[1], 1500)
        for name in names:
            self.check_gets(self.stored(nodes[0], name), 1500)

    def test_setting_the_default_value_makes_it_strict(self) -> None:
        node = self.node()
        self.leave(node)
        node.ask("config", "set", "mqtt.max_mqueue_len", "1000")
        self.burst(node, 1100)
        self.assertEqual(node.counted("messages.dropped.queue_full"), 100)
        node.ask("config", "unset", "mqtt.max_mqueue_len")
        self.burst(node, 100)
        self.assertEqual(node.counted("messages.dropped.queue_full"), 100)
        node.configure({"mqtt.max_mqueue_len": 1000})
        node.ask("reload")
        self.burst(node, 100)
        self.assertEqual(node.counted("messages.dropped.queue_full"), 200)

    def test_a_small_store_bounds_the_queues_and_health_says_so(self) -> None:
        node = self.node({"storage.map_size": "32MB"})
        self.leave(node, "back/end+1")
        self.burst(node, 3200, size=1000)
        until(lambda: "queue_filling/back/end+1" in node.cli("ctl", "health").stdout, 30, node.log)
        self.assertEqual(node.counted("messages.dropped.queue_full"), 0)
        self.assertEqual(node.cli("ctl", "health").returncode, 0)
        self.burst(node, 3000, size=1000)
        until(lambda: "queue_full/back/end+1" in node.cli("ctl", "health").stdout, 30, node.log)
        health = node.cli("ctl", "health")
        self.assertNotEqual(health.returncode, 0)
        self.assertIn("storage.map_size", health.stdout)
        self.assertNotIn("store_nearly_full", health.stdout)

    def test_a_fleet_that_goes_offline_under_a_broadcast_stays_within_the_bound(self) -> None:
        """Each of three leaders may give offline sessions an eighth of its store, and counts 235 bytes or more for a message."""
        fleet, store_bytes_each, rounds = series_size(300, 10000), 400_000, 18
        nodes = self.replicated({"node.workers": 4, "storage.map_size": fleet * store_bytes_each})
        self.await_spread(nodes)
        for first in range(0, fleet, 100):
            devices = [nodes[n % 3].client(timeout=60) for n in range(100)]
            for n, device in enumerate(devices, first):
                device.send(wire.connect(f"d{n}", clean=False, props_=STORED), wire.subscribe(1, [("t", 1)]))
            for device in devices:
                device.wait(wire.SUBACK)
                device.close()
        back_end = self.stored(nodes[0], "backend", keep_alive=0)
        back_end.subscribe("t", 1)
        lag = 11        # the back end reads, but its own queue is long too
        for n in range(rounds + lag):
            if n >= lag:
                self.check_gets(back_end, 100)
            if n < rounds:
                self.burst(nodes[1], 100, size=4)
        excess = fleet * (100 * rounds - 1000) - sum(node.counted("messages.dropped.queue_full") for node in nodes)
        print(f"    {fleet} queues have {excess} messages beyond their first 1,000")
        self.assertGreater(excess, 0)
        self.assertLessEqual(excess * 235, 3 * fleet * store_bytes_each // 8)
        until(lambda: "queue_full/d" in nodes[0].cli("ctl", "health").stdout, 30, nodes.log)
        self.assertNotRegex(nodes[0].cli("ctl", "health").stdout, "store_(nearly_)?full")
        self.check_gets(self.stored(nodes[2], "d0"), 100)


if __name__ == "__main__":
    unittest.main()
