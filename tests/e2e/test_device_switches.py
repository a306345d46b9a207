# SPDX-License-Identifier: Apache-2.0
"""The switches that turn on the users and the ACL of devices without an edit of the configuration."""
import os
import unittest
from typing import Any

from api import Api, ApiClusterCase
from harness import until

WAIT = 30
USERS = "/authentication/password_based:built_in_database/users"
RULES = "/authorization/sources/built_in_database/rules/users"


class Switches(ApiClusterCase):
    def shut_out(self, api: Api, name: str) -> list[str]:
        return [row["clientid"] for row in api.get("/clients", shut_out_by=name, sort="clientid").data["data"]]

    def in_force(self, api: Api, name: str) -> list[bool]:
        return [row["in_force"] for row in api.get("/device_switches").data if row["name"] == name]

    def code(self, node: Any, **login: object) -> int:
        def attempt() -> list[int]:
            with node.client() as client:
                reason = int(client.connect(expect=None, **login).reason)
            return [] if reason in (0x88, 0x89) else [reason]      # it still fetches its users, or the machine is busy

        return int(until(attempt, WAIT, "the node decides")[0])

    def test_all_nodes_follow_also_one_that_was_away(self) -> None:
        nodes, api = self.api_cluster()
        self.assertEqual(api.post(USERS, {"user_id": "press", "password": "secret"}).status, 201)
        self.assertEqual(api.put(f"{RULES}/press", {"rules": [{"permission": "allow", "action": "all", "topic": "press/#"}]}).status, 204)
        self.connected(nodes[0], "anonymous")
        self.connected(nodes[1], "stranger", connect={"username": "nobody"})
        press = self.connected(nodes[1], "press", connect={"username": "press", "password": b"secret"})
        for name in ("authentication", "authorization"):
            self.assertEqual(self.shut_out(api, name), ["anonymous", "stranger"])

        nodes[2].kill()
        answer = api.put("/device_switches/authentication", {"enable": True})
        self.assertEqual((answer.status, answer.headers["Covey-Missing"]), (204, nodes.name(2)))
        self.assertEqual(nodes[1].cli("ctl", "devices", "switch", "authorization", "on").stdout, f"ok\nNo answer from {nodes.name(2)}.\n")
        press.subscribe("other", expect=[0x87])
        press.subscribe("press/1")
        nodes[2].start()
        until(lambda: self.in_force(api, "authentication") + self.in_force(api, "authorization") == [True] * 6, WAIT, "all are on")
        for node in nodes:
            self.assertEqual([self.code(node), self.code(node, username="press", password=b"wrong")], [0x87, 0x86])
        self.assertEqual(self.code(nodes[2], username="press", password=b"secret"), 0)

        self.assertEqual(api.put("/device_switches/authentication", {"enable": False}).status, 204)
        self.assertEqual([self.code(node) for node in nodes], [0, 0, 0])

    def test_a_restart_a_damaged_file_and_the_configuration(self) -> None:
        node = self.api_node({"authorization.built_in_database": False})
        self.refused(node.api.put("/device_switches/authorization", {"enable": True}), 400, "UPDATE_FAILED", "authorization.built_in")
        self.refused(node.api.put("/device_switches/other", {"enable": True}), 404, "NOT_FOUND")
        self.assertEqual(self.code(node), 0)
        self.assertEqual(node.api.put("/device_switches/authentication", {"enable": True}).status, 204)
        self.assertRegex(node.cli("config", "show").stdout, r"authentication.built_in_database.*true.*the dashboard's switch")
        node.stop()
        node.start()
        self.assertEqual(self.code(node), 0x87)
        self.assertEqual(node.api.put("/device_switches/authentication", {"enable": False}).status, 204)
        self.assertEqual(self.code(node), 0)
        with open(os.path.join(node.data, "device_switches"), "w", encoding="utf-8") as file:
            file.write('{"authentication": {"enab')
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.assertEqual(self.code(node), 0x87)


if __name__ == "__main__":
    unittest.main()
