# SPDX-License-Identifier: Apache-2.0
"""A reload or a stop takes away what connections, questions or threads of the node are using."""
from harness import Case, until, wire
from hook_server import AskedCase
from test_plugins_closed import witness
from user_sources import Keys, SourceCase

WAIT = 30
DENIED, SHUTTING_DOWN = 0x87, 0x8B


class Stop(Case):
    def test_a_stop_without_time_still_disconnects_every_client(self) -> None:
        """The time is over before some workers have seen that the node stops."""
        node = self.node({"node.workers": 20, "node.shutdown_timeout": "0s"}, start=False)
        for _ in range(5):
            node.start()
            clients = [self.connected(node, timeout=WAIT) for _ in range(60)]
            self.assertEqual(node.stop(), 0)
            for client in clients:
                client.expect_disconnect(SHUTTING_DOWN, timeout=WAIT)


class Reloads(Case):
    def test_rewrites_outlive_the_configuration_that_has_brought_them(self) -> None:
        node = self.node()
        for inflight in (10, 11, 12):
            node.configure({"rewrite.rules": "publish old/# ^old/(.+)$ new/$1", "mqtt.max_inflight": inflight})
            self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        client = self.connected(node, timeout=WAIT)
        client.subscribe("#")
        client.publish("old/x")
        self.assertEqual(client.recv_publish(timeout=WAIT).topic, "new/x")


class RemovedServer(AskedCase):
    def test_a_plugin_judges_the_will_that_a_removed_server_has_not(self) -> None:
        plugin = {"plugins.mosquitto": {"p": witness()}}
        node = self.asked_node(None, plugin, request_timeout="60s")
        self.server.answer = lambda *_: None
        waiting = {topic: node.client(timeout=WAIT) for topic in ("open/w", "secret/w")}
        for topic, client in waiting.items():
            self.addCleanup(client.close)
            client.send(wire.connect(topic, will=wire.Will(topic, b"bye")))
            self.wait_asked(topic)
        node.configure(plugin)
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.server.hangs.set()
        self.assertEqual([client.recv(wire.CONNACK, WAIT).reason for client in waiting.values()], [0, DENIED])


class RemovedSource(SourceCase):
    kind = Keys

    def test_its_connections_to_the_database_are_closed(self) -> None:
        def connections() -> int:
            return len(self.store.server.ask("CLIENT", "LIST", options=("-a", "hush"))) - 1     # the other one is that of this question
        self.store.add("anna")
        node = self.node_with()
        self.login(node, "anna")
        self.assertGreater(connections(), 0)
        node.configure({})
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        until(lambda: connections() == 0, WAIT, node.log)
