# SPDX-License-Identifier: Apache-2.0
"""Responses of HTTP servers that Covey cannot use: what they count as, and their alarms."""
import json
from typing import Any

from harness import Case, Node, Raw, until
from hook_server import Server, says

BAD_PASSWORD, DENIED, UNAVAILABLE = 0x86, 0x87, 0x88


class HttpFaults(Case):
    def setUp(self) -> None:
        self.needs_covey()
        self.server = Server(says("allow"))
        self.addCleanup(self.server.stop)
        self.url = f"http://127.0.0.1:{self.server.port}/"

    def responds(self, status: int, body: Any) -> None:
        self.server.answer = lambda *_: (status, json.dumps(body).encode())

    def login(self, node: Node, expect: int = 0) -> Raw:
        client: Raw = self.connected(node, None, connect={"username": "anna", "password": b"secret", "expect": expect}, timeout=40)
        return client

    def await_alarm(self, node: Node, name: str, text: str) -> None:
        until(lambda: any(name in line and text in line for line in node.ask("health").splitlines()), 30, lambda: node.ask("health"))

    def test_logins(self) -> None:
        node = self.node({"authentication.http.url": self.url, "authorization.no_match": "allow"})
        self.responds(500, {})
        self.login(node, BAD_PASSWORD)
        self.await_alarm(node, "authentication_response", "status 500")
        usable = [{"permission": "allow", "action": "all", "topic": "open"}, {"permission": "deny", "action": "all", "topic": "#"}]
        for acl, shown in (([{"permission": "allow", "action": "all", "topic": "$share/g/t"}, *usable], "$share/g/t"),
                           ([{"permission": "allow", "action": "pubsub", "topic": "t"}, *usable], "pubsub"),
                           ({"all": ["t/#/x", "open", 7]}, "t/#/x")):
            self.responds(200, {"result": "allow", "acl": acl})
            self.login(node).subscribe(["open", "t"], expect=[0, DENIED])
            self.await_alarm(node, "authentication_response", shown)
        for acl in ([{"permission": "deny", "action": "all", "topic": "d/#/x"}], {"deny": ["t"]}):
            self.responds(200, {"result": "allow", "acl": acl})
            self.login(node, DENIED)
        self.await_alarm(node, "authentication_response", "not pub, sub or all")
        self.responds(200, {"result": "allow"})
        self.login(node)
        until(lambda: "authentication_response" not in node.ask("health"), 30, lambda: node.ask("health"))

    def test_strict_servers_must_say_ignore(self) -> None:
        node = self.node({"authorization.no_match": "allow", "authorization.http.cache_ttl": "0s",
                          **{f"{section}.http.{key}": value for section in ("authentication", "authorization")
                             for key, value in (("url", self.url), ("strict", True))}})
        client = self.login(node)
        for status, body in ((500, {}), (404, {}), (200, {"result": "perhaps"})):
            self.responds(status, body)
            self.login(node, UNAVAILABLE)
            client.publish("t", qos=1, expect=(DENIED,))
        self.await_alarm(node, "authorization_response", "has no result")
        self.responds(200, {"result": "ignore"})
        self.login(node, BAD_PASSWORD)
        client.publish("t", qos=1, expect=(0x10,))
