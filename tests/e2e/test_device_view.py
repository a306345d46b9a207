# SPDX-License-Identifier: Apache-2.0
"""What the API and ctl say about devices: the list of presence records, a user's last connection, and a device's rights."""
import json
import unittest
from typing import Any

import wire
from api import ApiClusterCase
from harness import Node, until
from test_ctl_listings import at_terminal
from test_jwt import SECRET
from test_jwt_acl import LISTS, RULES, RulesCase

WAIT, DENIED = 30, 0x87
SESSION = [(wire.SESSION_EXPIRY, 600)]
USERS, ACL = "/authentication/password_based:built_in_database/users", "/authorization/sources/built_in_database/rules"
LOGINS = {"authentication.built_in_database": True, "authentication.argon2.memory": "64KB"}


def entries(*lines: str) -> dict[str, Any]:
    return {"rules": [dict(zip(("permission", "action", "topic"), line.split())) for line in lines]}


class DeviceView(RulesCase, ApiClusterCase):
    api: Any

    def get(self, path: str, **query: Any) -> Any:
        answer = self.api.get(path, **query)
        self.assertEqual(answer.status, 200, answer)
        return answer.data

    def add_users(self, *names: str) -> None:
        for name in names:
            self.assertEqual(self.api.post(USERS, {"user_id": name, "password": "secret", "is_superuser": name == "root"}).status, 201)

    def login(self, node: Node, client_id: str, user: str, props: Any = (), **more: Any) -> Any:
        return self.connected(node, client_id, props, connect={"username": user, "password": "secret", **more})

    def lists(self, expected: list[str], **query: Any) -> None:
        until(lambda: [row["clientid"] for row in self.get("/presence", **{"sort": "clientid", **query})["data"]] == expected, WAIT, f"{expected} for {query}")

    def test_records_are_filtered_and_sorted_with_their_live_connections(self) -> None:
        nodes, self.api = self.api_cluster((0,), {"presence.enable": True, "node.workers": 4, "mqtt.allow_anonymous": True})
        nodes.await_state("safe")
        odd = 'z/"%+\u202e'
        kept, clean = self.login(nodes[1], "dev-10", "anna", SESSION), self.login(nodes[2], "dev-2", "ben")
        self.login(nodes[1], "dev-1", "anna").send(wire.disconnect())
        self.login(nodes[2], odd, "cleo").close()
        self.lists(["dev-1", odd], online="false")
        self.lists(["dev-1", "dev-2", "dev-10", odd], silent_for="1s")
        self.lists([], silent_for="1d")
        self.lists(["dev-10", "dev-1"], username="anna", order="desc")
        self.lists(["dev-1", "dev-10"], like_clientid="v-1")
        self.lists(["dev-1"], clientid="dev-1")
        self.lists([], clientid="dev-")
        self.lists([odd], clientid=odd, reason="tcp_closed")
        self.lists(["dev-2"], search="BEN", node=nodes.name(2))
        self.lists(["dev-10", odd], page=2, limit=2)
        self.refused(self.api.get("/presence", silent_for="long"), 400, "BAD_REQUEST", "silent_for")

        for client, name, other in ((kept, "dev-10", "dev-2"), (clean, "dev-2", "dev-10")):
            def is_heard() -> bool:
                client.send(wire.pingreq())     # which does not reach the leader of a persistent client
                return bool([row["clientid"] for row in self.get("/presence", online="true", silent_for="1s")["data"]] == [other])
            until(is_heard, WAIT, f"only {other} is silent")
            self.lists([other, name], online="true", sort="last_seen")
            self.assertGreater(self.get("/presence", clientid=name)["data"][0]["last_seen"], self.get("/why", clientid=name)["presence"]["last_seen"])

        status, shown = at_terminal(nodes[0], "presence list z/ --offline --silent-for 1s --reason tcp_closed")
        self.assertEqual((status, len(shown.splitlines()), "cleo" in shown, "\u202e" in shown), (0, 2, True, False), shown)
        self.assertEqual(json.loads(nodes[0].cli("ctl", "presence", "list", "--online", "--username", "anna", "--json").stdout)["clientid"], "dev-10")
        device = self.get("/device", username="anna")
        self.assertEqual((device["clientid"], device["has_session"], device["node"]), ("dev-10", True, nodes.name(1)))
        self.assertEqual(self.get("/why/user", username="ben")["code"], "CONNECTED")

        nodes[2].kill()     # with the only journal that knows cleo
        why = self.get("/why/user", username="cleo")
        self.assertEqual((why["code"], why["clientid"], why["missing"]), ("SESSION_ENDED", odd, [nodes.name(2)]))
        self.assertIn("without DISCONNECT", why["sentence"])
        self.assertEqual(self.get("/presence", sort="last_seen")["meta"]["missing"], [nodes.name(2)])
        listed = nodes[0].cli("ctl", "presence", "list", "--sort", "last_seen")
        self.assertEqual((listed.returncode, listed.stderr), (1, f"Not complete: {nodes.name(2)} did not answer.\n"))
        self.assertIn("dev-10", listed.stdout)

    def test_users_have_their_last_connection_also_without_presence(self) -> None:
        node = self.api_node(LOGINS)
        self.api = node.api
        self.refused(self.api.get("/presence"), 409, "PRESENCE_OFF")
        self.assertEqual(at_terminal(node, "presence list"), (1, "Presence is off. Set presence.enable to true.\n"))
        self.add_users("absent", "here", "left", "wrong")
        self.login(node, "", "left").send(wire.disconnect())
        until(lambda: self.get("/why/user", username="left")["code"] == "SESSION_ENDED", WAIT, "the end of the connection")
        self.login(node, "h1", "here")
        self.login(node, "", "wrong", password="guess", expect=0x86)

        def rows(**query: str) -> list[tuple[Any, ...]]:
            return [tuple(map(row.get, ("user_id", "online", "address", "reason"))) for row in self.get(USERS, **query)["data"]]
        here, left = ("here", True, "127.0.0.1", None), ("left", False, "127.0.0.1", "normal")
        self.assertEqual(rows(sort="online"), [left, here, ("absent", None, None, None), ("wrong", None, None, None)])
        self.assertEqual(rows(sort="user_id", with_connection="true")[1:3], [here, left])
        self.assertEqual(set(self.get(USERS, user_id="here")["data"][0]), {"user_id", "is_superuser"})
        self.assertEqual(self.get("/why/user", username="absent")["code"], "USER_NOT_SEEN")
        self.assertIn("the last login of the user wrong was refused", node.ask("why", "user", "wrong"))
        self.assertIn("h1 has no subscription that matches a/b", node.ask("why", "user", "here", "topic", "a/b"))
        self.assertIn("left is a user name", node.ask("why", "client", "left"))
        self.assertNotIn("was deleted", node.ask("why", "user", "left"))
        node.ask("devices", "del", "left")
        self.assertIn("The built-in user left was deleted", node.ask("why", "user", "left"))
        self.assertEqual(self.get("/device", username="wrong")["last_refusal"]["address"], "127.0.0.1")

        self.api.put(f"{ACL}/users/here", entries("deny all #"))
        device = self.get("/device", clientid="h1", topic="a")
        self.assertEqual((device["entries"], device["unused_entries"], device["publish"]), ([], 1, {"permission": "allow", "from": "no_acl"}))
        for query in ({}, {"clientid": "h1", "topic": "a/#/b"}, {"clientid": "h1", "listener": "tcp:none"}):
            self.refused(self.api.get("/device", **query), 400, "BAD_REQUEST")

    def test_rights_are_those_that_the_client_has(self) -> None:
        node = self.api_node({**LOGINS, "authorization.built_in_database": True, "authorization.no_match": "deny",
                              "authorization.file": self.file("# ours\nallow address 127.0.0.1 publish lan/#\n"),
                              "authentication.jwt.secret_file": self.write("secret", SECRET + b"\n")})
        self.api = node.api
        self.add_users("pump", "root")
        self.api.put(f"{ACL}/clients/p1", entries("deny all pump/key"))
        self.api.put(f"{ACL}/users/pump", entries("allow all pump/#", "deny publish pump/cmd"))
        self.api.put(f"{ACL}/all", entries("allow subscribe news/${username}"))

        def origins(**query: str) -> list[tuple[Any, ...]]:
            return [(entry["from"], entry["position"], entry.get("shadowed_by")) for entry in self.get("/device", **query)["entries"]]
        self.assertEqual(origins(username="pump"), [("user", 1, None), ("user", 2, 0), ("all", 1, None)])
        clients = {"p1": self.login(node, "p1", "pump"), "r": self.login(node, "r", "root"),
                   "lists": self.with_rules(node, LISTS, "lists"), "rules": self.with_rules(node, RULES, "rules", SESSION)}
        for name, client in clients.items():
            for topic in ("pump/key", "pump/cmd", "news/pump", "lan/1", "t/secret", "t/1", "up/lists/1"):
                device = self.get("/device", clientid=name, topic=topic)
                client.publish(topic, b"", 1, expect=[0, 0x10] if device["publish"]["permission"] == "allow" else [DENIED])
                client.subscribe([topic], expect=[0 if device["subscribe"]["permission"] == "allow" else DENIED])
        self.assertEqual([self.get("/device", clientid=name)["otherwise"]["from"] for name in clients], ["no_match", "superuser", "token", "no_match"])
        self.assertEqual({origin[0] for origin in origins(clientid="lists")}, {"token"})
        self.assertEqual(self.get("/device", username="root", topic="$SYS/x")["publish"]["permission"], "deny")

        for name, client in clients.items():
            client.close()
            until(lambda: not self.get("/device", clientid=name)["last_connection"]["online"], WAIT, f"{name} is offline")
        self.assertEqual(origins(clientid="rules"), [("token", 1, None), ("token", 2, None), ("all", 1, None), ("file", 2, None)])
        self.assertEqual(origins(clientid="p1"), [("client", 1, None), ("user", 1, None), ("user", 2, 1), ("all", 1, None), ("file", 2, None)])
        device = self.get("/device", username="pump", topic="pump/#")
        self.assertEqual((device["has_session"], device["login"], device["subscribe"]),
                         (False, "built_in_database", {"permission": "allow", "from": "user", "entry": 1, "is_partial": True}))

        self.assertIn('no effect: "deny user pump publish pump/cmd"', at_terminal(node, "acl list")[1])
        piped = node.cli("ctl", "acl", "list")
        self.assertNotIn("no effect", piped.stdout + piped.stderr)
        self.assertIn("no effect", node.ask("acl", "add", "allow", "user", "pump", "publish", "pump/1"))
        read = self.get(f"{ACL}/users/pump", with_version="true")
        self.assertEqual([self.api.call("PUT", f"{ACL}/users/pump", {"rules": read["rules"][::-1]}, version=read["version"]).status for _ in range(2)],
                         [204, 409])
        self.assertEqual({origin[2] for origin in origins(username="pump")}, {None})

    def test_tenants_are_told_apart(self) -> None:
        node = self.api_node({**LOGINS, "presence.enable": True, "listeners.tcp.default.client_attrs": {"tenant": "${username_domain}"}})
        self.api = node.api
        self.add_users("a@acme", "b@beta")
        device = self.get("/device", username="a@acme", topic="$SYS/#")
        self.assertEqual((device["tenant"], device["mountpoint"], device["subscribe"]["from"]), ("acme", "tenants/acme/", "hidden"))
        self.login(node, "d", "a@acme")
        self.login(node, "d", "b@beta").close()
        self.login(node, "d", "b@beta", password="guess", expect=0x86)
        self.lists(["$tenant/acme/d"], tenant="acme", silent_for="1s")
        self.lists(["$tenant/beta/d"], clientid="$tenant/beta/d", online="false")
        devices = [self.get("/device", clientid=f"$tenant/{tenant}/d") for tenant in ("acme", "beta")]
        self.assertEqual([(d["username"], d["tenant"], "last_refusal" in d) for d in devices], [("a@acme", "acme", False), ("b@beta", "beta", True)])


if __name__ == "__main__":
    unittest.main()
