# SPDX-License-Identifier: Apache-2.0
"""A file whose listeners depend on cluster settings also starts a restored node and an empty one."""
import os

from harness import Node, Port, scratch, until
from test_cluster_members import DENIED, health
from test_cluster_token import LOGIN, TokenCase

METHODS = "listeners.tcp.default.authentication"
DEPENDENT = {METHODS: "[jwt, built_in_database]", "listeners.ws.default.mountpoint": "${client_attrs.site}/"}


class IncompleteListener(TokenCase):
    def prepare(self, node: Node) -> None:
        self.ctl(node, "devices", "add", "greta", "her own word")
        self.ctl(node, "devices", "switch", "authentication", "on")
        self.ctl(node, "config", "set", "authentication.jwt.secret", "s" * 32)
        self.ctl(node, "config", "set", "mqtt.client_attrs", "{site: north}")

    def assert_complete(self, node: Node) -> None:
        self.admitted(node.wait_ready(), "device", login=LOGIN)
        self.assertEqual(self.connected(node, connect={"expect": None}).connack.reason, DENIED)
        self.assertEqual(node.cli("ctl", "status").stderr, "")
        self.assertIn("0 changed, 0 need a restart", self.ctl(node, "reload"))
        until(lambda: "listener_incomplete" not in node.ask("health"), 30, node.log)
        node.configure({**node.settings, METHODS: "[http]"})
        self.assertEqual(node.cli("ctl", "reload").returncode, 1)
        self.assertIn("http is not configured", node.cli("ctl", "status").stderr)
        node.stop()
        self.assertEqual(node.cli("foreground").returncode, os.EX_CONFIG)

    def test_a_restore(self) -> None:
        node, port, backup = self.node(), Port(), f"{scratch()}/covey.backup"
        self.addCleanup(port.free)
        self.prepare(node)
        self.ctl(node, "config", "set", "listeners.tcp.more", f"{{bind: '127.0.0.1:{port.number}'}}")
        self.ctl(node, "backup", backup)
        node.stop()
        os.rename(node.data, node.data + ".old")
        node.configure({**DEPENDENT, "listeners.tcp.more.max_connections": 5})
        self.assertEqual(node.cli("foreground").returncode, os.EX_CONFIG)       # no cluster could complete the file
        for words in (("restore", backup), ("check-config",)):
            done = node.cli(*words)
            self.assertEqual(done.returncode, 0, done.stderr)
        node.spawn().wait_ctl()
        self.assertIn("jwt is not configured", node.ask("health"))      # the backup has no secrets
        self.assertEqual((node.accepts(node.port), node.accepts(port.number)), (False, True))
        self.ctl(node, "config", "set", "authentication.jwt.secret", "s" * 32)
        self.assert_complete(node)

    def test_an_empty_node_joins(self) -> None:
        founder, node = self.cluster(2, start=False)
        self.prepare(founder.start())
        founder.stop()
        path = f"{node.dir}/mqtt.sock"
        node.configure({**node.settings, **DEPENDENT, "listeners.unix.default.bind": path, "listeners.unix.default.authentication": "[jwt]"})
        for _ in range(2):
            node.spawn().wait_ctl()
            self.assertIn("listener_incomplete", health(node, "problems"))
            self.assertFalse(node.accepts(node.port) or node.accepts(node.ws_port) or os.path.exists(path))
            node.stop()
        founder.spawn()
        node.spawn()
        until(lambda: os.path.exists(path), 30, node.log)
        self.ctl(node, "config", "set", "mqtt.max_inflight", "7")
        self.ctl(node, "listeners", "restart", "unix:default")
        self.assert_complete(node)
