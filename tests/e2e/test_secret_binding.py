# SPDX-License-Identifier: Apache-2.0
"""A secret goes only to the address for which it was given, and a record from the API names no key of the node."""
import json
import os
import pathlib
from typing import Any

from api import PASSWORD, Answer
from harness import Node, certs, scratch, until
from hook_server import Server, says
from servers import MariaDb
from test_cluster_sections import DENIED, MASK, WAIT, Section, SectionCase

HERE, ELSEWHERE = "127.0.0.1:1", "127.0.0.1:2"
FILES = "belongs to files of the machine"
OWN = "of this node's configuration"


class BindingCase(SectionCase):
    def server(self) -> tuple[Server, str]:
        server = Server(says("allow"))
        self.addCleanup(server.stop)
        return server, f"http://127.0.0.1:{server.port}/"

    def says(self, answer: Answer, cause: str) -> None:
        self.assertEqual(answer.status, 400, answer)
        self.assertIn(cause, answer.message)

    def set(self, node: Node, key: str, value: Any) -> Answer:
        answer: Answer = node.api.put(f"/cluster_settings/{key}", {"value": value})
        return answer


class Settings(BindingCase):
    def test_a_mask_keeps_a_secret_only_at_its_address(self) -> None:
        node = self.api_node()
        bridge = {"server": HERE, "out": ["a"], "username": "u", "password": "hunter2", "ssl": {"enable": True}}
        source = {"type": "redis", "server": HERE, "password": "hunter2", "user_query": "HMGET ${username} password_hash"}
        login = {"dialect": "emqx4", "url": f"http://{HERE}/", "headers": ["X-Key: hunter2"]}
        cases: list[tuple[str, Section, str, Section, list[Section]]] = [
            ("bridges.b", bridge, "password", {"out": ["b"], "max_rate": 5, "ssl": {"enable": True, "verify": "verify_peer"}},
             [{"server": ELSEWHERE}, {"fallback_servers": [ELSEWHERE]}, {"ssl": {}}, {"ssl": {"enable": True, "verify": "verify_none"}}]),
            ("user_sources.s", source, "password", {"pool_size": 2, "acl_query": "HGETALL ${username}"}, [{"server": ELSEWHERE}]),
            ("authentication.http", login, "headers", {"url": MASK, "cache_ttl": "1m"},
             [{"url": f"http://{ELSEWHERE}/"}, {"superuser_url": f"http://{ELSEWHERE}/"}]),
            ("authentication.jwt", {"jwks_url": f"http://{HERE}/?key=hunter2"}, "jwks_url", {"verify_claims": ["aud=a"]},
             [{"jwks_proxy": f"http://{ELSEWHERE}"}])]
        for key, section, secret, harmless, moves in cases:
            with self.subTest(key):
                self.put(node, key, section)
                self.put(node, key, {**section, secret: MASK, **harmless})
                node.api.delete(f"/cluster_settings/{key}")
                self.assertEqual(node.api.post(f"/cluster_settings/{key}/undo").status, 200)
                for move in moves:
                    answer = self.set(node, key, {**section, secret: MASK, **move})
                    self.says(answer, f"has changed, so enter these secrets again: {secret}")
                    self.assertTrue(answer.message.startswith(next(iter(move))), answer)
                self.put(node, key, {**section, **moves[0]})
        self.put(node, "authentication.jwt", {"secret": "s" * 32})
        self.put(node, "authentication.jwt", {"secret": MASK, "leeway": "5s"})

    def test_a_secret_does_not_follow_the_address_of_another_setting(self) -> None:
        node, (right, right_url), (wrong, wrong_url) = self.api_node(), self.server(), self.server()
        section, url, headers = "authentication.http", "authentication.http.url", "authentication.http.headers"
        cause = f"{headers}: was not given for this url"
        self.put(node, section, {"url": right_url, "headers": ["X-Key: hunter2"]})
        self.says(self.set(node, url, wrong_url), cause)
        self.assertEqual(self.set(node, f"{section}.pool_size", "2").status, 200)
        self.assertEqual(self.code(node, username="u"), 0)
        self.assertEqual(right.asked[0][2]["X-Key"], "hunter2")
        # The secret is out of the way while the address changes, and is then brought back.
        self.assertEqual([self.set(node, headers, "[]").status, self.set(node, url, wrong_url).status], [200, 200])
        self.says(node.api.delete(f"/cluster_settings/{headers}"), cause)
        self.says(node.api.post(f"/cluster_settings/{headers}/undo"), cause)
        self.assertEqual([node.api.delete(f"/cluster_settings/{key}").status for key in (section, headers)], [200, 200])
        self.says(node.api.post(f"/cluster_settings/{section}/undo"), cause)
        for value in ("first", "second"):
            self.assertEqual(self.set(node, headers, f'["X-Key: {value}"]').status, 200)
        self.assertEqual(node.api.post(f"/cluster_settings/{headers}/undo").status, 200)
        self.says(self.set(node, url, right_url), cause)
        self.assertEqual(self.code(node, username="u"), 0)
        self.assertEqual([asked[2].get("X-Key") for asked in wrong.asked], [None, "first", "second", "first"], "three trials, and the login")

    def test_a_secret_of_a_nodes_file_goes_to_no_address_from_the_api(self) -> None:
        server, url = self.server()
        nodes = self.cluster(3, each={2: {"authentication.http.headers": ["X-Key: hunter2"]}})
        self.assertIn(OWN, self.ctl(nodes[2], "config", "set", "authentication.http.url", url, status=1))
        nodes[2].stop()
        self.ctl(nodes[0], "config", "set", "authentication.http", json.dumps({"url": url}))
        for _ in range(2):      # when the setting arrives, and from the node's own copy
            nodes.start([2])
            until(lambda: OWN in nodes[2].ask("alarms"), WAIT, nodes.log)
            self.assertEqual([self.code(node, username="u") for node in nodes], [0, 0, DENIED])
            nodes[2].stop()
        self.assertEqual([asked[2].get("X-Key") for asked in server.asked], [None] * 5, "the trial, and four logins")

    def test_the_client_secret_stays_with_the_issuer_of_the_file(self) -> None:
        secret = pathlib.Path(scratch(), "secret")
        secret.write_text("hunter2", encoding="ascii")
        node = self.api_node({"dashboard.oidc.client_secret_file": str(secret), "dashboard.oidc.client_id": "covey",
                              "dashboard.oidc.dashboard_url": "https://localhost/",
                              "authorization.http.url": f"http://{HERE}/", "authorization.http.headers": ["X-Key: hunter2"]})
        self.says(self.set(node, "dashboard.oidc.issuer", f"https://{HERE}"), f"dashboard.oidc.client_secret_file {OWN}")
        self.says(self.set(node, "dashboard.oidc.proxy", f"http://{HERE}"), OWN)
        self.assertEqual(self.set(node, "dashboard.oidc.groups_claim", "roles").status, 200)
        [row] = self.set(node, "authorization.http.url", f"http://{ELSEWHERE}/").data["not_in_force"]
        self.assertEqual(row["status"], "overridden")


class Connectors(BindingCase):
    def test_a_secret_stays_with_its_server(self) -> None:
        (_, right_url), (wrong, wrong_url) = self.server(), self.server()
        own = {"url": right_url, "headers": {"Authorization": "hunter2"}}
        api = self.api_node({"rule_engine.connectors": {"http": {"filed": own}}}).api
        self.assertEqual(api.post("/connectors", {"type": "http", "name": "c", **own}).status, 201)
        shown, cause = api.get("/connectors/http:c").data, "has changed, so enter these secrets again: headers.Authorization"
        for move in ({"url": wrong_url}, {"proxy": wrong_url.rstrip("/")}):
            self.says(api.put("/connectors/http:c", move), cause)
            self.says(api.put("/connectors/http:c", {**shown, **move}), cause)
            for name in ("c", "filed"):
                self.says(api.post("/connectors_probe", {**shown, "name": name, **move}), cause)
        self.assertEqual(api.post("/connectors_probe", shown).status, 204)
        self.assertEqual(api.put("/connectors/http:c", {**shown, "pool_size": 2, "ssl": {"verify": "verify_peer"}}).status, 200)
        self.assertEqual(wrong.asked, [])
        self.assertEqual(api.put("/connectors/http:c", {"url": wrong_url, "headers": None}).status, 200)

        action = {"type": "http", "name": "a", "connector": "filed", "parameters": {"headers": {"Cookie": "hunter2"}}}
        self.assertEqual(api.post("/actions", action).status, 201)
        self.says(api.put("/actions/http:a", {"connector": "c"}), "connector: has changed, so enter these secrets again: parameters.headers.Cookie")
        self.assertEqual(api.put("/actions/http:a", {**action, "connector": "c"}).status, 200)
        self.says(api.put("/connectors/http:c", {"url": right_url}), "The action http:a has a secret")
        self.assertEqual(api.put("/connectors/http:c", {"pool_size": 3}).status, 200)

    def test_the_api_names_no_key_of_a_connector_in_the_file(self) -> None:
        files = {"certfile": f"{certs()}/alice.pem", "keyfile": f"{certs()}/alice.key", "cacertfile": f"{certs()}/ca.pem"}
        api = self.api_node({"rule_engine.connectors": {"mqtt": {"filed": {"server": HERE, "ssl": {"enable": True, **files}}}}}).api
        for name in ("certfile", "keyfile"):
            for route in ("/connectors", "/connectors_probe"):
                self.says(api.post(route, {"type": "redis", "name": "c", "server": HERE, "ssl": {name: files[name]}}), f"ssl.{name}: {FILES}")
        self.assertEqual(api.post("/connectors", {"type": "redis", "name": "ca", "server": HERE, "ssl": {"cacertfile": files["cacertfile"]}}).status, 201)
        shown = api.get("/connectors/mqtt:filed").data
        self.says(api.post("/connectors_probe", {**shown, "server": ELSEWHERE}), FILES)
        self.assertEqual(api.post("/connectors_probe", shown).code, "TEST_FAILED")
        self.assertEqual(api.post("/connectors", {"type": "http", "name": "c", "url": f"http://{HERE}", "headers": {"X-Profile": "a"}}).status, 201)

    def test_a_statement_loads_no_file_of_the_node(self) -> None:
        database, node = MariaDb(self, "--local-infile=1"), self.api_node()
        database.ask("CREATE DATABASE plant; CREATE TABLE plant.came (line TEXT)")
        sql = f"LOAD DATA LOCAL INFILE '{node.conf}' INTO TABLE came"
        for route, body in (("/connectors", {"type": "mysql", "name": "c", "server": f"127.0.0.1:{database.port}", "database": "plant"}),
                            ("/actions", {"type": "mysql", "name": "a", "connector": "c", "parameters": {"sql": sql}}),
                            ("/rules", {"sql": 'SELECT * FROM "t"', "actions": ["mysql:a"]})):
            self.assertEqual(node.api.post(route, body).status, 201)
        self.connected(node).publish("t", b"1", qos=1, expect=(0,))
        until(lambda: any(node.api.get("/actions/mysql:a/metrics").data["metrics"][name] for name in ("success", "failed", "retried")), WAIT, node.log)
        self.assertEqual(database.ask("SELECT COUNT(*) FROM plant.came"), ["0"])

    def test_an_import_takes_no_secret_to_another_address(self) -> None:
        node = self.api_node()
        export = os.path.join(node.dir, "export")
        for name in ("stays", "moves"):
            node.api.post("/connectors", {"type": "redis", "name": name, "server": HERE, "password": "old"})
            self.put(node, f"bridges.{name}", {"server": HERE, "out": ["a"], "username": "u", "password": "old"})
        self.ctl(node, "export", export)
        self.assertEqual(node.api.put("/connectors/redis:moves", {"server": ELSEWHERE, "password": "new"}).status, 200)
        self.put(node, "bridges.moves", {"server": ELSEWHERE, "out": ["a"], "username": "u", "password": "new"})
        imported, _, lacking = self.ctl(node, "import", export).partition("Lacking")
        self.assertEqual([line.strip() for line in lacking.splitlines()[1:]], ["connector redis:moves"])
        self.assertEqual(imported.splitlines()[1:], ["Left out: the cluster setting bridges.moves, which cannot work: the file lacks a secret of it"])


class Released(BindingCase):
    """files/unbound-addresses.backup is from before secrets were bound. It has the cluster setting authentication.http with the URL
    http://127.0.0.1:1/, and the connector mqtt:old with ssl.certfile and ssl.keyfile."""

    def test_what_a_release_has_stored_keeps_working(self) -> None:
        node = self.api_node({"authentication.http.headers": ["X-Key: hunter2"]}, change=False, start=False)
        files = pathlib.Path(__file__).with_name("files")
        passphrase = pathlib.Path(node.dir, "passphrase")
        passphrase.touch(0o600)
        passphrase.write_text("the passphrase of a test's backup\n", encoding="ascii")
        self.assertEqual(node.cli("restore", str(files / "unbound-addresses.backup"), str(passphrase)).returncode, 0)
        node.api = node.start().open.logged_in("admin", PASSWORD)
        self.assertEqual(self.statuses(node, "authentication.http"), ["in_force"])
        self.put(node, "authentication.http", {"url": MASK, "pool_size": 2})
        self.says(self.set(node, "authentication.http", {"url": f"http://{ELSEWHERE}/"}), OWN)
        shown = node.api.get("/connectors/mqtt:old").data
        self.assertEqual(node.api.put("/connectors/mqtt:old", {**shown, "keepalive": "30s"}).data["ssl"], shown["ssl"])
        self.assertEqual(node.api.put("/connectors/mqtt:old", {"server": ELSEWHERE}).data["ssl"], shown["ssl"])
