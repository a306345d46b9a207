# SPDX-License-Identifier: Apache-2.0
"""HTTP servers that were written for EMQX 4, EMQX 5 and mosquitto-go-auth: what they are sent, and what their responses do."""
import json
import unittest
import urllib.parse

import wire
from harness import Case, Node, Raw, until
from hook_server import Server

BAD_PASSWORD, NOT_AUTHORIZED, TRY_AGAIN = 0x86, 0x87, 0x88
FORM, JSON = "application/x-www-form-urlencoded", "application/json"
Response = tuple[int, bytes]


class DialectCase(Case):
    dialect = ""

    def setUp(self) -> None:
        self.needs_covey()
        self.responses: dict[str, Response] = {"/login": (200, b""), "/superuser": (403, b""), "/acl": (200, b"")}
        self.server = Server(lambda path, *_: self.responses[path.split("?")[0]])
        self.addCleanup(self.server.stop)
        self.url = f"http://127.0.0.1:{self.server.port}"

    def asking(self, settings: dict[str, object] | None = None, **keys: object) -> Node:
        """A node that allows what the server does not deny. `keys` are set in both sections."""
        both = {f"{section}.http.{k}": v for section in ("authentication", "authorization") for k, v in {"dialect": self.dialect, **keys}.items()}
        superuser = {} if self.dialect == "emqx5" else {"authentication.http.superuser_url": f"{self.url}/superuser"}
        node: Node = self.node({"authentication.http.url": f"{self.url}/login", "authorization.http.url": f"{self.url}/acl", **superuser,
                                "authorization.http.cache_ttl": "0s", "authorization.no_match": "allow", **both, **(settings or {})})
        return node

    def login(self, node: Node, reason: int = 0, **connect: object) -> Raw:
        client: Raw = node.client()
        self.addCleanup(client.close)
        client.connect(**{"client_id": "c", "username": "an&na", "password": b'p="1', **connect}, expect=reason)
        return client

    def may(self, client: Raw) -> bool:
        """Whether the client may subscribe and publish, which has to be the same."""
        client.send(wire.subscribe(1, [("s/#", 0)]))
        granted = client.take(lambda p: p.type == wire.SUBACK).reasons[0]
        client.send(wire.publish("t/1", b"", 1, 2))
        published = client.take(lambda p: p.type == wire.PUBACK).reason
        self.assertEqual(granted == NOT_AUTHORIZED, published == NOT_AUTHORIZED)
        return bool(granted != NOT_AUTHORIZED)

    def requests(self) -> list[tuple[str, str, dict[str, object]]]:
        """Path, encoding and fields of the requests since the last call."""
        found: list[tuple[str, str, dict[str, object]]] = []
        for method, target, headers, body in self.server.asked:
            path, _, query = target.partition("?")
            kind = {k.lower(): v for k, v in headers.items()}["content-type"] if method == "POST" else method
            found.append((path, kind, json.loads(body) if kind == JSON else dict(urllib.parse.parse_qsl(query or body.decode()))))
        self.server.asked.clear()
        return found

    def assert_verdicts(self, node: Node, rows: list[tuple[Response, int, bool]]) -> None:
        """Each row: a response, the reason code that it gives a login, and whether it lets a client use a topic."""
        client = self.login(node, client_id="stays")
        for response, reason, allows in rows:
            with self.subTest(response=(response[0], response[1][:40])):
                self.responses.update({"/login": response, "/acl": response})
                self.login(node, reason)
                self.assertEqual(self.may(client), allows)


class Emqx4(DialectCase):
    dialect = "emqx4"

    def test_requests_in_each_encoding(self) -> None:
        who = {"clientid": "c", "username": "an&na"}
        acl = {**who, "ipaddr": "127.0.0.1", "mountpoint": "of/c/"}
        encodings: list[tuple[str, dict[str, object]]] = [(FORM, {}), (JSON, {"headers": [f"content-type: {JSON}"]}), ("GET", {"method": "get"})]
        for kind, keys in encodings:
            node = self.asking({"listeners.tcp.default.mountpoint": "of/${clientid}/"}, **keys)
            self.assertTrue(self.may(self.login(node, will=wire.Will("w", b""))))
            self.assertEqual(self.requests(), [
                ("/login", kind, {**who, "password": 'p="1'}), ("/superuser", kind, who), ("/acl", kind, {**acl, "access": "2", "topic": "w"}),
                ("/acl", kind, {**acl, "access": "1", "topic": "s/#"}), ("/acl", kind, {**acl, "access": "2", "topic": "t/1"})])

    def test_missing_values_and_own_bodies(self) -> None:
        node = self.asking({"authentication.http.body": "u=${username}&p=${password}", "authentication.http.superuser_body": "c=${clientid}"})
        self.may(self.login(node, username=None, password=None))
        login, superuser, acl, _ = (fields for _, _, fields in self.requests())
        self.assertEqual((login, superuser), ({"u": "undefined", "p": "undefined"}, {"c": "c"}))
        self.assertEqual((acl["username"], acl["mountpoint"]), ("undefined", "undefined"))

    def test_verdicts(self) -> None:
        self.assert_verdicts(self.asking(), [
            ((200, b""), 0, True), ((200, b'{"result": "deny"}'), 0, True), ((200, b"ignore"), BAD_PASSWORD, True),
            ((204, b""), NOT_AUTHORIZED, False), ((302, b""), NOT_AUTHORIZED, False), ((401, b""), BAD_PASSWORD, False),
            ((403, b"ignore"), NOT_AUTHORIZED, False), ((503, b""), TRY_AGAIN, False),
            ((200, b'{"mountpoint": "tenant/"}'), NOT_AUTHORIZED, False), ((200, b" " * 100000), NOT_AUTHORIZED, False)])

    def test_superusers(self) -> None:
        node = self.asking({"authentication.http.cache_ttl": "1h"})
        self.responses["/acl"] = (403, b"")
        for client_id, response, is_superuser in (("a", (404, b""), False), ("b", (200, b"ignore"), False),
                                                  ("c", (503, b""), False), ("c", (200, b""), True)):   # the failure is not cached
            self.responses["/superuser"] = response
            self.assertEqual(self.may(self.login(node, client_id=client_id)), is_superuser, response)
        self.requests()
        self.responses["/login"] = (403, b"")
        self.login(node, NOT_AUTHORIZED, client_id="d")
        self.assertEqual([path for path, _, _ in self.requests()], ["/login"])

    def test_a_500_locks_out_nobody_else_and_a_503_raises_the_alarm(self) -> None:
        node = self.asking()
        for status in (500, 200, 503):
            self.responses["/login"] = (status, b"")
            for _ in range(6):
                self.login(node, 0 if status == 200 else TRY_AGAIN)
        until(lambda: "authentication_server" in node.ask("alarms"), 30, "the alarm")
        self.assertIn('error="status 503"', node.log())


class GoAuth(DialectCase):
    dialect = "go-auth"

    def test_requests_in_each_encoding(self) -> None:
        who = {"clientid": "c", "username": "an&na"}
        for kind, headers, number in ((JSON, [], int), (FORM, [f"Content-Type: {FORM}"], str)):
            self.assertTrue(self.may(self.login(self.asking(headers=headers))))
            self.assertEqual(self.requests(), [
                ("/login", kind, {**who, "password": 'p="1'}), ("/superuser", kind, {"username": "an&na"}),
                ("/acl", kind, {**who, "acc": number(4), "topic": "s/#"}), ("/acl", kind, {**who, "acc": number(2), "topic": "t/1"})])

    def test_verdicts_by_status(self) -> None:
        self.assert_verdicts(self.asking(), [((201, b"ignore"), 0, True), ((403, b"ok"), NOT_AUTHORIZED, False), ((500, b""), TRY_AGAIN, False)])

    def test_verdicts_by_text(self) -> None:
        self.responses.update({"/login": (200, b"ok"), "/superuser": (200, b"no superuser")})
        self.assert_verdicts(self.asking(response_mode="text"), [
            ((200, b"ok"), 0, True), ((200, b""), NOT_AUTHORIZED, False), ((200, b"okay"), NOT_AUTHORIZED, False), ((400, b"ok"), NOT_AUTHORIZED, False)])

    def test_verdicts_by_json(self) -> None:
        self.responses.update({"/login": (200, b'{"ok": true}'), "/superuser": (200, b'{"ok": false}')})
        denials = [(200, b'{"ok": false, "error": "no"}'), (200, b'{"ok": "true"}'), (200, b"ok"), (200, b"[]"), (204, b""), (403, b'{"ok": true}')]
        self.assert_verdicts(self.asking(response_mode="json"), [((200, b'{"Ok": true, "Error": ""}'), 0, True),
                                                                 *((response, NOT_AUTHORIZED, False) for response in denials)])

    def test_the_server_never_sees_a_missing_name_or_password(self) -> None:
        node = self.asking({"mqtt.allow_anonymous": True})
        self.login(node, NOT_AUTHORIZED, password=None)
        self.assertFalse(self.may(self.login(node, username=None, password=None)))
        self.assertEqual(self.requests(), [])


class Emqx5(DialectCase):
    dialect = "emqx5"

    def test_verdicts(self) -> None:
        self.responses["/login"] = (204, b"")
        self.assert_verdicts(self.asking(), [
            ((200, b'{"result": "deny"}'), NOT_AUTHORIZED, False), ((200, b"is_superuser=false&result=allow"), 0, True),
            ((200, b"result=deny"), NOT_AUTHORIZED, False), ((403, b""), BAD_PASSWORD, True), ((503, b""), TRY_AGAIN, False)])

    def test_check_config_names_keys_that_need_another_dialect(self) -> None:
        node = self.node({"authentication.http.url": self.url, "authentication.http.superuser_url": self.url,
                          "authorization.http.response_mode": "json", "authorization.http.body": '{"acc": ${access}}'}, start=False)
        done = node.cli("check-config")
        self.assertNotEqual(done.returncode, 0)
        for said in ("superuser_url: needs the dialect emqx4", "response_mode: needs the dialect go-auth", "dialect: must be emqx4 or go-auth"):
            self.assertIn(said, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
