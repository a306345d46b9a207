# SPDX-License-Identifier: Apache-2.0
"""The switches that turn on the users and the ACL of devices without an edit of the configuration."""
import os
import unittest
from typing import Any

import wire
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
        self.assertEqual((answer.status, answer.headers["Covey-Pending"]), (204, nodes.name(2)))
        done = nodes[1].cli("ctl", "devices", "switch", "authorization", "on")
        self.assertEqual(done.stdout, "ok\n")
        self.assertIn(f"{nodes.name(2)} does not answer", done.stderr)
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

    def test_a_backup_has_them(self) -> None:
        source, target, bare = self.api_node(), self.api_node(), self.node()
        backup = os.path.join(source.dir, "backup")
        self.assertEqual(source.api.post(USERS, {"user_id": "press", "password": "secret"}).status, 201)
        self.assertEqual(source.api.put("/device_switches/authentication", {"enable": True}).status, 204)
        self.assertIn(", 1 switches that are on", source.cli("ctl", "export", backup).stdout)
        self.assertEqual(target.cli("ctl", "import", backup).returncode, 0)
        self.assertEqual([self.code(target), self.code(target, username="press", password=b"secret")], [0x87, 0])
        target.stop()
        os.remove(os.path.join(target.data, "device_switches"))     # the store has the switch
        target.start()
        self.assertEqual(self.code(target), 0x87)
        self.assertEqual(bare.cli("ctl", "import", backup).returncode, 0)
        self.assertEqual(self.code(bare), 0x87)

    def two_nodes(self) -> Any:
        """The first one runs, without seeds. The second one has never been started."""
        each = {i: {"dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}"} for i in range(2)}
        nodes = self.cluster(2, {"dashboard.listeners.http.enable": True}, each=each, start=False)
        nodes[0].configure({**nodes[0].settings, "cluster.static.seeds": ""})
        return nodes.start([0])

    def test_a_new_node_admits_nobody_before_it_has_them(self) -> None:
        nodes = self.two_nodes()
        self.assertEqual(nodes[0].cli("ctl", "devices", "switch", "authentication", "on").stdout, "ok\n")
        nodes[0].freeze()
        nodes[1].start()
        with nodes[1].client() as client:
            client.send(wire.connect("early"))
            ready = Api(int(nodes[1].settings["dashboard.listeners.http.bind"].rpartition(":")[2])).raw("GET", "/readyz")
            nodes[0].thaw()
            self.assertEqual(client.recv(timeout=WAIT).reason, 0x87)
        self.assertIn("waits for the first answers", str(ready))

    def test_a_join_turns_no_switch_off(self) -> None:
        nodes = self.two_nodes()
        self.assertEqual(nodes[0].cli("ctl", "devices", "switch", "authorization", "on").stdout, "ok\n")
        nodes[1].configure({**nodes[1].settings, "cluster.static.seeds": ""})
        nodes[1].start()
        self.assertEqual(nodes[1].cli("ctl", "devices", "switch", "authentication", "on").stdout, "ok\n")
        self.assertEqual(nodes[1].cli("ctl", "cluster", "join", nodes.addresses[0]).returncode, 0)
        for node in nodes:
            until(lambda n=node: n.ask("api", "/device_switches").count('"in_force":true') == 4, WAIT, nodes.log)
            self.assertEqual(self.code(node), 0x87)

    def test_a_node_that_does_not_follow_is_named(self) -> None:
        """COVEY_RELEASED may name the program of 0.1.0 for that node."""
        nodes = self.two_nodes()
        nodes[1].program = os.environ.get("COVEY_RELEASED")
        if not nodes[1].program:
            nodes[1].configure({**nodes[1].settings, "authentication.built_in_database": False})
        nodes[1].start()
        nodes.await_linked()
        until(lambda: nodes[0].cli("ctl", "cluster", "pending").stdout == "", WAIT, nodes.log)
        done = nodes[0].cli("ctl", "devices", "switch", "authentication", "on")
        self.assertEqual(done.returncode, 1)
        self.assertIn(f"{nodes.name(1)} does not follow", done.stdout)
        self.assertEqual([self.code(node) for node in nodes], [0x87, 0])
        self.assertEqual(nodes[0].cli("ctl", "devices", "add", "press", "a long secret").returncode, 0)
        until(lambda: "press" in nodes[1].cli("ctl", "devices", "list").stdout, WAIT, nodes.log)
        self.assertNotIn("damaged", nodes[1].log())


if __name__ == "__main__":
    unittest.main()
