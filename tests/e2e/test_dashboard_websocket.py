# SPDX-License-Identifier: Apache-2.0
"""MQTT over WebSocket through the dashboard's port, with the dashboard's login."""
import os
import socket
import unittest
from typing import Any

from api import PASSWORD, ApiCase
from harness import until
from mqttlib import Client
from websocket import Refused


class ThroughTheDashboard(ApiCase):
    def closed_node(self) -> Any:
        """A node that admits no client on its WebSocket listener, and whose ACL denies everything below secret/."""
        node = self.api_node({"listeners.ws.default.allow_anonymous": False, "listeners.tcp.default.allow_anonymous": True})
        acl = os.path.join(node.data, "acl.conf")
        with open(acl, "w", encoding="utf-8") as file:
            file.write("deny all all secret/#\nallow all all\n")
        node.configure({**node.settings, "authorization.file": acl})
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        return node

    def opened(self, node: Any, token: str | None) -> Client:
        client = Client(port=node.http_port, ws=True, timeout=20, protocols=["mqtt", *([f"bearer.{token}"] if token else [])])
        self.addCleanup(client.close)
        return client

    def status(self, node: Any, token: str | None) -> int:
        try:
            self.opened(node, token)
        except Refused as e:
            return int(e.status)
        return 101

    def test_an_administrator_needs_no_device_password_and_ends_with_the_login(self) -> None:
        node = self.closed_node()
        self.connected(node).subscribe("secret/x", expect=[0x87])
        tool = self.opened(node, node.api.token)
        tool.connect("tool")
        tool.subscribe("secret/#", 1)
        large = os.urandom(700_000)     # more than the proxy buffers
        tool.publish("secret/x", large, 1)
        self.assertEqual(tool.recv_publish().payload, large)
        self.assertEqual(node.api.get("/clients/tool").data["listener"], "dashboard:local")
        self.assertNotIn("dashboard:local", [row["id"] for row in node.api.get("/listeners").data])
        self.assertEqual(node.cli("ctl", "listeners", "start", "dashboard:local").returncode, 1)
        self.logged(node, 'path="/mqtt" user="admin"')
        self.assertNotIn(node.api.token, node.log())
        self.assertEqual(node.api.post("/logout", {}).status, 204)
        tool.expect_closed()

    def test_a_silent_connection_outlasts_the_limit_of_http(self) -> None:
        """The node ends an HTTP connection after 5 s of silence. One that began later shows when that time is over."""
        node = self.api_node()
        tool = self.opened(node, node.api.token)
        tool.connect("tool")
        tool.subscribe("t")
        with socket.create_connection(("127.0.0.1", node.http_port), timeout=30) as silent:
            self.assertEqual(silent.recv(1), b"")
        self.connected(node).publish("t", b"late", 1)
        self.assertEqual(tool.recv_publish().payload, b"late")

    def test_everybody_else_is_refused(self) -> None:
        node = self.api_node()
        self.assertEqual(node.api.post("/users", {"username": "vera", "password": PASSWORD, "role": "viewer"}).status, 200)
        viewer = node.open.logged_in("vera", PASSWORD)
        for token, status in ((None, 401), ("wrong", 401), (node.api.token + "x", 401), (node.api.token + "x" * 99, 401),
                              (viewer.token, 403)):
            self.assertEqual(self.status(node, token), status, token)
        self.opened(node, node.api.token).connect("$bridge/x", expect=0x85)

    def test_connections_are_limited_and_do_not_hold_up_the_stop(self) -> None:
        node = self.api_node()
        tools = [self.opened(node, node.api.token) for _ in range(16)]
        for tool in tools:
            tool.connect()
        self.assertEqual(self.status(node, node.api.token), 503)
        tools[0].close()
        until(lambda: self.status(node, node.api.token) == 101, 20, "a place is free")
        self.assertEqual(node.stop(), 0)


if __name__ == "__main__":
    unittest.main()
