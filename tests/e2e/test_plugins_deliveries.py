# SPDX-License-Identifier: Apache-2.0
"""A message that a plugin has to check for a subscriber waits while that plugin has failed."""
import os
import pathlib
import signal

from harness import Node, Raw, scratch, until
from partitions import PartitionCase
from test_plugins import PluginCase, probe
from test_plugins_closed import witness

NUMBERS = [b"%d" % n for n in range(20)]


class Deliveries(PartitionCase, PluginCase):
    def settings(self, plugin: dict[str, object]) -> dict[str, object]:
        """Publishers do not need the plugin."""
        acl = pathlib.Path(scratch(), "acl.conf")
        acl.write_text("allow all publish #\n", encoding="utf-8")
        return {"node.workers": 4, "authorization.file": str(acl), "plugins.mosquitto": {"probe": plugin}}

    def signal(self, node: Node, number: int) -> None:
        """After SIGSTOP, waits until all threads of the plugin stand still."""
        until(lambda: self.state(node) == "running", 20, node.log)
        pid = self.shown(node)["pid"]
        os.kill(int(pid), number)
        if number == signal.SIGSTOP:
            until(lambda: all(") T " in stat.read_text() for stat in pathlib.Path("/proc", pid, "task").glob("*/stat")), 20, node.log)

    def subscribed(self, node: Node, client_id: str) -> Raw:
        until(lambda: self.state(node) == "running", 20, node.log)
        client = self.stored(node, client_id)
        client.subscribe("#", qos=1)
        return client

    def publish(self, publisher: Raw, *topics: str) -> None:
        for topic, payload in zip(topics or (f"t/{n}" for n in range(len(NUMBERS))), NUMBERS):
            publisher.publish(topic, payload, 1)

    def assert_gets_all(self, client: Raw, suffix: bytes = b"") -> None:
        self.assertEqual([client.recv_publish(timeout=30).payload for _ in NUMBERS], [number + suffix for number in NUMBERS])

    def test_a_crash_or_a_hang_loses_nothing(self) -> None:
        for events in ("c", "g", "cg"):
            for number in (signal.SIGKILL, signal.SIGSTOP):
                with self.subTest(events=events, number=number):
                    plugin = probe(events, timeout="500ms")
                    node = self.node(self.settings(plugin) if "c" in events else {"plugins.mosquitto": {"probe": plugin}})
                    client, publisher = self.subscribed(node, "lamp"), self.connected(node)
                    self.signal(node, number)
                    self.publish(publisher)
                    self.assert_gets_all(client, b" for lamp" if "g" in events else b"")
                    self.assertEqual((self.shown(node)["restarts"], node.counted("authorization.deny.delivery")), ("1", 0))
                    node.stop()

    def test_a_replicated_queue_waits_at_the_clients_node(self) -> None:
        nodes = self.replicated(self.settings(probe("c")))
        for n in range(6):
            self.subscribed(nodes[0], f"lamp{n}").disconnect()
        self.publish(self.connected(nodes[1]))
        self.signal(nodes[0], signal.SIGKILL)
        for client in [self.stored(nodes[0], f"lamp{n}") for n in range(6)]:
            self.assert_gets_all(client)

    def test_messages_wait_over_starts_that_fail_and_are_still_checked(self) -> None:
        rights = pathlib.Path(scratch(), "rights")
        rights.touch()
        node = self.node(self.settings(witness(f"rights {rights}")))
        client, publisher = self.subscribed(node, "lamp"), self.connected(node)
        rights.unlink()
        self.signal(node, signal.SIGKILL)
        self.publish(publisher, "secret/x", "t/x")
        until(lambda: node.log().count("plugin failed") >= 2, 20, node.log)
        self.assertEqual(client.poll(0), [])
        rights.touch()
        self.assertEqual(client.recv_publish(timeout=30).topic, "t/x")
        self.assertEqual(node.counted("authorization.deny.delivery"), 1)

    def test_a_stop_of_the_plugin_or_the_node_ends_the_wait(self) -> None:
        rights = pathlib.Path(scratch(), "rights")
        for stops_plugin in (True, False):
            rights.touch()
            node = self.node(self.settings(witness(f"rights {rights}")))
            client, publisher = self.subscribed(node, "lamp"), self.connected(node)
            rights.unlink()
            self.signal(node, signal.SIGKILL)
            self.publish(publisher)
            if stops_plugin:
                node.ask("plugins", "stop", "probe")
                until(lambda: node.counted("authorization.deny.delivery") == len(NUMBERS), 20, node.log)
            else:
                node.stop()
                rights.touch()
                client = self.stored(node.start(), "lamp")
                self.assert_gets_all(client)

    def test_why_tells_of_a_plugins_denial(self) -> None:
        nodes = self.replicated(self.settings(witness()))
        clients = {f"lamp{n}": self.subscribed(nodes[0], f"lamp{n}") for n in range(6)} | {"clean": self.connected(nodes[0], "clean")}
        clients["clean"].subscribe("#", qos=1)
        self.publish(self.connected(nodes[1]), "secret/x", "t/x")
        for name, client in clients.items():
            self.assertEqual(client.recv_publish().topic, "t/x")
            self.assertRegex(nodes[2].cli("ctl", "why", "client", name, "topic", "secret/x").stdout, "^No: .*A plugin has denied it")

    def test_a_message_that_ends_the_plugin_is_given_to_it_twice(self) -> None:
        node = self.node(self.settings(probe("c")))
        client = self.subscribed(node, "lamp")
        self.publish(self.connected(node), "exit/x", "t/x")
        self.assertEqual(client.recv_publish(timeout=30).topic, "t/x")
        self.assertEqual((self.shown(node)["restarts"], node.counted("authorization.deny.delivery")), ("2", 1))
