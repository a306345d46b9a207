# SPDX-License-Identifier: Apache-2.0
"""Connectors from the API have client certificates, but never a key that a node uses for itself."""
import os
import pathlib
import shutil
import ssl
import subprocess
from typing import Any
from unittest import mock

from api import PASSWORD, Api, ApiClusterCase, set_password
from harness import RELEASE_0_3_0, certs, program, released, scratch, until
from servers import Database, MariaDb
from test_rules import Receiver

WAIT = 40
CLOSED = "127.0.0.1:1"
OWN = "that a node uses for itself"


def files_of(name: str) -> dict[str, str]:
    return {"cacertfile": f"{certs()}/ca.pem", "certfile": f"{certs()}/{name}.pem", "keyfile": f"{certs()}/{name}.key"}


def texts_of(name: str) -> dict[str, str]:
    return {key.removesuffix("file"): pathlib.Path(path).read_text(encoding="ascii") for key, path in files_of(name).items()}


def uses_key_of(name: str) -> dict[str, Any]:
    return {"rule_engine.connectors": {"redis": {"own": {"server": CLOSED, "ssl": files_of(name)}}}}


class ConnectorKeys(ApiClusterCase):
    def receiver(self) -> Any:
        """A web server that needs a client certificate."""
        receiver, context = Receiver(self), ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=f"{certs()}/ca.pem")
        context.load_cert_chain(f"{certs()}/server.pem", f"{certs()}/server.key")
        context.verify_mode = ssl.CERT_REQUIRED
        receiver.server.server.socket = context.wrap_socket(receiver.server.server.socket, server_side=True)
        return receiver

    def add(self, api: Any, kind: str, connector: dict[str, Any], parameters: dict[str, Any]) -> None:
        for route, body in (("/connectors", {"type": kind, "name": "c", **connector}),
                            ("/actions", {"type": kind, "name": "a", "connector": "c", "parameters": parameters}),
                            ("/rules", {"sql": 'SELECT * FROM "t"', "actions": [f"{kind}:a"]})):
            answer = api.post(route, body)
            self.assertEqual(answer.status, 201, answer)

    def refuses(self, answer: Any, cause: str) -> None:
        self.assertEqual(answer.status, 400, answer)
        self.assertIn(cause, answer.message)

    def test_files_and_a_new_address(self) -> None:
        node, first, second = self.api_node(tls=True), self.receiver(), self.receiver()
        self.add(node.api, "http", {"url": f"https://localhost:{first.port}", "ssl": files_of("alice")}, {"body": "${payload}"})
        client = self.connected(node)
        client.publish("t", b"1", qos=1)
        until(lambda: 1 in first.bodies(), WAIT, node.log)
        self.assertEqual(node.api.put("/connectors/http:c", {"url": f"https://localhost:{second.port}"}).status, 200)
        client.publish("t", b"2", qos=1)
        until(lambda: 2 in second.bodies(), WAIT, node.log)

    def test_pem_text_works_and_is_hidden(self) -> None:
        node, web, postgres = self.api_node(), self.receiver(), Database(self)
        maria = MariaDb(self, f"--ssl-cert={certs()}/server.pem", f"--ssl-key={certs()}/server.key", f"--ssl-ca={certs()}/ca.pem")
        maria.ask("CREATE DATABASE plant; CREATE TABLE plant.came (n INT); CREATE USER alice@localhost REQUIRE X509;"
                  "GRANT ALL ON plant.* TO alice@localhost")
        postgres.ask("CREATE TABLE came (n int); CREATE ROLE alice LOGIN SUPERUSER")
        postgres.ask("ALTER SYSTEM SET ssl_ca_file = 'ca.pem'")
        os.chmod(shutil.copy(f"{certs()}/ca.pem", f"{postgres.folder}/db"), 0o644)
        rules = pathlib.Path(postgres.folder, "db/pg_hba.conf")
        rules.write_text("hostssl all alice all cert\n" + rules.read_text(encoding="utf-8"), encoding="utf-8")
        postgres.tls_enable(certs())
        texts = texts_of("alice")
        tls, row = {"enable": True, **texts}, {"sql": "INSERT INTO came VALUES (1)"}
        self.add(node.api, "http", {"url": f"https://localhost:{web.port}", "ssl": {f"{key}file": text for key, text in texts.items()}}, {})
        self.add(node.api, "pgsql", {"server": f"localhost:{postgres.lock.number}", "database": "postgres", "username": "alice", "ssl": tls}, row)
        self.add(node.api, "mysql", {"server": f"localhost:{maria.port}", "database": "plant", "username": "alice",
                                     "ssl": {**tls, "cert": texts["cert"] + texts["key"]}}, row)
        shown = node.api.get("/connectors/http:c").data
        self.assertEqual(shown["ssl"], {**texts, "key": "******"})
        self.assertEqual(node.api.post("/connectors_probe", shown).status, 204)
        self.assertEqual(node.api.put("/connectors/http:c", {**shown, "pool_size": 2}).status, 200)
        self.refuses(node.api.put("/connectors/http:c", {"url": f"https://{CLOSED}"}), "enter these secrets again: ssl.key")
        self.refuses(node.api.put("/connectors/http:c", {"ssl": {**texts, "key": texts_of("server")["key"]}}), "ssl.key: is not the key")
        export = pathlib.Path(node.dir, "export")
        for verb in ("export", "import"):
            self.assertEqual(node.cli("ctl", verb, str(export)).returncode, 0)
        self.connected(node).publish("t", b"1", qos=1)
        until(lambda: node.ask("rules", "actions").count("success=1") == 3, WAIT, lambda: node.ask("rules", "actions"))
        api = node.open.logged_in("admin", PASSWORD)       # an import ends all logins
        events = str(api.get("/events").data)
        self.assertIn("ssl.key", events)
        for text in (str(api.get("/connectors").data), events, node.log(), export.read_text(encoding="latin-1")):
            self.assertNotIn(texts["key"].splitlines()[1], text)

    def test_the_keys_of_the_node(self) -> None:
        node, folder, key = self.api_node(tls=True), scratch(), f"{certs()}/server.key"
        os.symlink(key, f"{folder}/link")
        shutil.copy(key, f"{folder}/copy")
        subprocess.run(["openssl", "pkey", "-in", key, "-outform", "DER", "-out", f"{folder}/der"], check=True)
        pathlib.Path(folder, "both").write_text("".join(texts_of("server").values()), encoding="ascii")
        bridge = {"enable": False, "server": CLOSED, "out": ["a"], "ssl": {"enable": True, **texts_of("alice")}}
        self.assertEqual(node.api.put("/cluster_settings/bridges.up", {"value": bridge}).status, 200)
        for path in (key, f"{certs()}/.//server.key", f"{certs()}/alice.key", "/dev/fd/999", "pkcs11:id=1", *pathlib.Path(folder).iterdir()):
            for route, field in (("/connectors", "keyfile"), ("/connectors_probe", "certfile")):
                with self.subTest(path=path, field=field):
                    self.refuses(node.api.post(route, {"type": "redis", "name": "c", "server": CLOSED, "files_guarded": False, "ssl": {field: str(path)}}), OWN)

    def test_a_stored_connector_keeps_the_key_of_the_node_at_its_address(self) -> None:
        node, web = self.api_node(start=False, change=False), self.receiver()
        node.configure({**node.settings, **uses_key_of("alice")})
        node.program = released(RELEASE_0_3_0)
        set_password(node.start())
        with mock.patch.object(Api, "docs", None):      # that release has its own description of the API
            self.add(node.open.logged_in("admin", PASSWORD), "http", {"url": f"https://localhost:{web.port}", "ssl": files_of("alice")}, {})
        node.stop()
        node.program = program()
        api = node.start().open.logged_in("admin", PASSWORD)
        self.assertEqual(api.put("/connectors/http:c", {"pool_size": 2}).status, 200)
        self.refuses(api.put("/connectors/http:c", {"url": f"https://{CLOSED}"}), OWN)
        self.connected(node).publish("t", b"1", qos=1)
        until(web.bodies, WAIT, node.log)

    def test_the_keys_of_another_node(self) -> None:
        """The last node begins to use the connector's key, and ends that again."""
        (nodes, api), web = self.api_cluster(with_http=(0,)), self.receiver()
        connector = {"url": f"https://localhost:{web.port}", "ssl": files_of("alice")}
        self.add(api, "http", connector, {"body": "${payload}"})
        last, settings = nodes[2], dict(nodes[2].settings)
        last.configure({**settings, **uses_key_of("alice")})
        last.ask("reload")
        until(lambda: "connector_key/http:c" in last.ask("alarms") and "SELECT" in last.ask("rules", "list"), WAIT, nodes.log)
        copy = shutil.copy(f"{certs()}/alice.key", scratch())
        self.refuses(api.post("/connectors", {"type": "http", "name": "d", **connector, "ssl": {"keyfile": copy}}), OWN)
        self.connected(last).publish("t", b"1", qos=1)
        until(lambda: api.get("/actions/http:a/metrics").data["metrics"]["retried"], WAIT, nodes.log)
        last.stop()
        last.start()
        until(lambda: "waits queuing=1" in last.ask("rules", "actions"), WAIT, nodes.log)
        self.assertEqual(web.bodies(), [])
        last.configure({**settings, "rule_engine.connectors": None})
        last.ask("reload")
        until(lambda: web.bodies() == [1], WAIT, nodes.log)

    def test_pem_text_waits_for_older_nodes(self) -> None:
        port = self.http_port()
        nodes = self.cluster(2, each={0: {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port}"}})
        nodes[1].stop()
        nodes[1].program = released("42e3c245")
        nodes[1].start()
        set_password(nodes[0])
        api, connector = Api(port).logged_in("admin", PASSWORD), {"type": "redis", "name": "c", "server": CLOSED}
        until(lambda: "needs release 0.5.0" in api.post("/connectors_probe", {**connector, "ssl": texts_of("alice")}).message, WAIT, nodes.log)
        self.assertEqual(api.post("/connectors", {**connector, "ssl": files_of("alice")}).status, 201)
