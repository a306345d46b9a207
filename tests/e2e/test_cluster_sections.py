# SPDX-License-Identifier: Apache-2.0
"""Listeners, bridges and login methods as cluster settings."""
import json
import os
import pathlib
import socket
import ssl
import subprocess
import time
from typing import Any

import netns
from api import Api, ApiClusterCase
from harness import ROOT, Node, Port, Raw, certs, scratch, tls_context, until
from hook_server import Server, says
from test_jwt import SECRET, JwtCase
from user_sources import Keys
from wire import SESSION_EXPIRY

WAIT = 30
BAD_PASSWORD, DENIED, ADMINISTRATIVE_ACTION = 0x86, 0x87, 0x98
MASK = "******"
Section = dict[str, Any]


def pem(name: str, folder: str = "") -> str:
    return pathlib.Path(folder or certs(), name).read_text(encoding="ascii")


def tls(folder: str = "", **more: Any) -> Section:
    return {"cert": pem("server.pem", folder), "key": pem("server.key", folder), **more}


class SectionCase(ApiClusterCase):
    def ctl(self, node: Node, *words: str, status: int = 0) -> str:
        done = node.cli("ctl", *words)
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout)

    def put(self, node: Node, key: str, section: Section) -> None:
        answer = node.api.put(f"/cluster_settings/{key}", {"value": section})
        self.assertEqual(answer.data.get("not_in_force"), [], answer)

    def statuses(self, node: Node, key: str) -> list[str]:
        rows = json.loads(node.ask("config", "list").partition("\n")[0] or "[]")
        return [row["status"] for row in sorted(rows, key=lambda row: str(row["node"])) if row["key"] == key]

    def free_port(self) -> int:
        lock = Port()
        self.addCleanup(lock.free)
        return int(lock.number)

    def client_at(self, node: Node, port: int, context: ssl.SSLContext | None = None) -> Raw:
        sock = node.connect(port, WAIT)
        self.addCleanup(sock.close)
        client = Raw(sock=context.wrap_socket(sock, server_hostname="localhost") if context else sock, timeout=WAIT)
        self.addCleanup(client.close)
        return client

    def code(self, node: Node, **login: Any) -> int:
        with node.client(timeout=WAIT) as client:
            return int(client.connect(expect=None, **login).reason)


class Listeners(SectionCase):
    def test_three_nodes_add_renew_and_remove_one_while_other_clients_stay(self) -> None:
        bridge = netns.Bridge("10.79.8")
        self.addCleanup(bridge.remove)
        nodes, renewed = self.cluster(3, bridge=bridge), scratch()
        subprocess.run([os.path.join(ROOT, "deploy", "make-certs"), renewed], check=True, capture_output=True)
        staying = [self.connected(node, timeout=WAIT) for node in nodes]
        squatter = netns.inside(nodes[2].space, lambda: socket.create_server(("0.0.0.0", 8883)))
        self.addCleanup(squatter.close)
        key, devices = "listeners.ssl.devices", {"bind": "0.0.0.0:8883", "allow_anonymous": True, "ssl_options": tls()}
        nodes[0].cli("ctl", "config", "set", key, json.dumps(devices))
        until(lambda: self.statuses(nodes[1], key) == ["in_force", "in_force", "failed"], WAIT, nodes.log)
        nodes[2].stop()
        nodes.start([2])
        staying[2] = self.connected(nodes[2], timeout=WAIT)
        until(lambda: "cannot listen on 0.0.0.0:8883: the address is in use" in nodes[2].ask("alarms"), WAIT, nodes.log)
        squatter.close()
        until(lambda: self.statuses(nodes[1], key) == ["in_force"] * 3 and "cluster_setting" not in nodes[2].ask("alarms"), WAIT, nodes.log)
        for i, node in enumerate(nodes):
            staying.append(self.client_at(node, 8883, tls_context()))
            staying[-1].connect(f"device{i}", [(SESSION_EXPIRY, 600)])

        self.ctl(nodes[1], "config", "set", key, json.dumps({**devices, "ssl_options": tls(renewed)}))
        self.ctl(nodes[1], "config", "set", "listeners.tcp.lab", '{"bind": "127.0.0.1:1884"}')
        until(lambda: self.statuses(nodes[0], "listeners.tcp.lab") == ["in_force"] * 3, WAIT, nodes.log)
        leaving = [self.client_at(node, 1884) for node in nodes]
        for i, (node, client) in enumerate(zip(nodes, leaving)):
            client.connect(f"lab{i}", [(SESSION_EXPIRY, 600 * i)])
            self.client_at(node, 8883, tls_context(ca=f"{renewed}/ca.pem")).connect()
        self.ctl(nodes[2], "config", "unset", "listeners.tcp.lab")
        for node, client in zip(nodes, leaving):
            client.expect_disconnect(ADMINISTRATIVE_ACTION, timeout=WAIT)
            self.assertFalse(node.accepts(1884))
            self.assertNotIn("tcp:lab", node.ask("listeners"))
        for client in staying:
            client.publish("still/here", qos=1)

    def test_it_moves_is_undone_and_comes_back_from_a_backup(self) -> None:
        node, restored, lacking = self.api_node(), self.node(start=False), self.node()
        key, first, second = "listeners.ssl.devices", self.free_port(), self.free_port()
        pasted = "\ufeff" + "".join(f"  {line}\r\n" for line in pem("server.pem").splitlines()).rstrip()
        options = tls(cert=pasted, cacert=pem("ca.pem"), verify="verify_peer", fail_if_no_peer_cert=True, peer_cert_as_username="cn")
        alice = tls_context(certfile=f"{certs()}/alice.pem", keyfile=f"{certs()}/alice.key")
        self.put(node, key, {"bind": f"127.0.0.1:{first}", "ssl_options": options})
        stays = self.client_at(node, first, alice)
        stays.connect("stays")
        self.assertEqual(node.api.get("/clients/stays").data["username"], "alice")
        with self.assertRaises((OSError, AssertionError)):
            self.client_at(node, first, tls_context()).connect()
        shown, = node.api.get("/configs/sections").data
        self.assertEqual(shown["value"]["ssl_options"], {**options, "key": MASK})
        self.put(node, key, {**shown["value"], "bind": f"127.0.0.1:{second}"})
        self.client_at(node, second, alice).connect()
        self.assertFalse(node.accepts(first))
        self.assertIn(f"{key}.bind: 127.0.0.1:{first} -> 127.0.0.1:{second}", self.ctl(node, "events", "list"))
        self.ctl(node, "config", "undo", key)
        self.assertEqual((node.accepts(first), node.accepts(second)), (True, False))
        stays.publish("still/here", qos=1)

        backup, export, passphrase = (pathlib.Path(node.dir, name) for name in ("backup", "export", "passphrase"))
        passphrase.write_text("a passphrase that is long enough for this\n", encoding="ascii")
        passphrase.chmod(0o600)
        self.ctl(node, "backup", str(backup), str(passphrase))
        self.ctl(node, "export", str(export))
        node.stop()
        self.assertNotIn(pem("server.key").splitlines()[1].encode()[-20:], backup.read_bytes() + export.read_bytes())
        self.assertIn(f"{key}, which cannot work: the file lacks a secret of it", self.ctl(lacking, "import", str(export)))
        self.assertFalse(lacking.accepts(first))
        self.assertEqual(restored.cli("restore", str(backup), str(passphrase)).returncode, 0)
        until(lambda: restored.accepts(first), WAIT, restored.start().log)
        self.client_at(restored, first, alice).connect()

    def test_the_file_wins_key_by_key(self) -> None:
        node, moved = self.api_node(tls=True), self.free_port()
        answer = node.api.put("/cluster_settings/listeners.ssl.default",
                              {"value": {"bind": f"127.0.0.1:{moved}", "allow_anonymous": False, "ssl_options": tls()}})
        row, = answer.data["not_in_force"]
        self.assertRegex(f"{row['status']} {row['reason']}", r"^overridden \S+covey.yaml:\d+ \(bind\)$")
        self.assertFalse(node.accepts(moved))
        self.assertEqual(self.client_at(node, node.tls_port, tls_context()).connect(expect=None).reason, DENIED)
        self.assertEqual(node.api.delete("/cluster_settings/listeners.ssl.default").status, 200)
        self.client_at(node, node.tls_port, tls_context()).connect()


class Refusals(SectionCase):
    def test_a_bad_section_is_refused_with_its_cause(self) -> None:
        node = self.api_node()
        at, listener = {"bind": f"127.0.0.1:{self.free_port()}"}, "listeners.ssl.x"
        bridge = {"server": "127.0.0.1:1", "out": ["a"]}
        locked = subprocess.run(["openssl", "pkey", "-in", f"{certs()}/server.key", "-aes128", "-passout", "pass:hush"],
                                capture_output=True, text=True, check=True).stdout
        for key, value, cause in (
                (listener, at, "cert: must be given"),
                (listener, {"ssl_options": tls()}, "bind: must be given"),
                (listener, {**at, "ssl_options": tls(key=pem("alice.key"))}, "key: is not the key of the first certificate"),
                (listener, {**at, "enable": False, "ssl_options": tls(cert=pem("server.pem")[:200])}, "cert: has no certificate"),
                (listener, {**at, "ssl_options": tls(cert="hello")}, "is not a text in PEM format"),
                (listener, {**at, "ssl_options": tls(key=locked)}, "has a passphrase"),
                (listener, {**at, "ssl_options": tls(key=MASK)}, "ssl_options.key: has no stored secret"),
                (listener, {**at, "ssl_options": tls(verify="verify_peer")}, "cacert: must be given"),
                (listener, {**at, "ssl_options": tls(verify="verify_peer", cacert=pem("ca.pem"), crl=pem("ca.pem"))}, "no list of revoked"),
                (listener, {**at, "ssl_options": {"certfile": f"{certs()}/server.pem"}}, "files of the machine"),
                ("listeners.tcp.x", {"bind": f"127.0.0.1:{node.port}"}, "is taken by the listener tcp:default"),
                ("listeners.tcp.x", {"bind": f"127.0.0.1:{node.http_port}"}, f"listeners.tcp.x.bind: 127.0.0.1:{node.http_port} is taken by the dashboard"),
                ("listeners.tcp.x", {**at, "bnid": "1"}, "did you mean listeners.tcp.x.bind"),
                ("listeners.tcp.x", {**at, "access_rules": ["allow all, deny all"]}, "must be allow or deny"),
                ("listeners.tcp.x", {**at, "mountpoint": "x" * 70000}, "more than 65535 bytes"),
                ("listeners.tcp.x", "[]", "must be a JSON object"),
                ("listeners.unix.x", at, "must be a string"),
                ("bridges.x", {**bridge, "out": ["a/#/b"]}, "is no topic filter"),
                ("bridges.x", {**bridge, "pasword": "hush"}, "pasword"),
                ("bridges.x", {**bridge, "password_env": "HOME"}, "files of the machine"),
                ("bridges.x", {**bridge, "ssl": {"enable": True, "keyfile": "/etc/hostname"}}, "files of the machine"),
                ("bridges.x", {**bridge, "ssl": {"enable": True, "cacert": "hello"}}, "cacert: has no certificate"),
                ("authentication.jwt", {"secret": SECRET.decode(), "jwks_url": "https://127.0.0.1:1/"}, "together with"),
                ("authentication.jwt", {"public_key": pem("server.pem")[:200]}, "authentication.jwt.public_key"),
                ("user_sources.x", {"type": "ldap"}, "server")):
            self.assertIn(cause, str(node.api.put(f"/cluster_settings/{key}", {"value": value}).message), value)
        self.assertEqual(node.api.get("/cluster_settings").data, [])
        self.assertNotIn("config reloaded", node.log())

    def test_a_viewer_changes_nothing_and_nobody_sees_a_secret(self) -> None:
        node = self.api_node()
        both = pem("server.pem") + pem("server.key")
        sections = {"listeners.ssl.x": {"bind": f"127.0.0.1:{self.free_port()}", "ssl_options": {"cert": both, "key": both}},
                    "bridges.x": {"server": "127.0.0.1:1", "out": ["a"], "password": "hunter2", "ssl": {"enable": True, **tls()}},
                    "user_sources.x": {"type": "redis", "server": "127.0.0.1:1", "password": "hunter2", "user_query": "HMGET ${username} password_hash"},
                    "authentication.jwt": {"secret": "hunter2" * 5},
                    "authentication.http": {"url": "http://127.0.0.1:1/hunter2", "headers": ["X-Key: hunter2"]}}
        for key, section in sections.items():
            self.put(node, key, section)
        viewer = Api(node.api.port, key=tuple(self.ctl(node, "api_keys", "add", "looker", "viewer").strip().split(":")))
        refused = [viewer.get("/configs/sections")]
        for path in (f"/cluster_settings/{key}" for key in sections):
            refused += [viewer.put(path, {"value": {}}), viewer.delete(path), viewer.post(path + "/undo")]
        self.assertEqual({answer.status for answer in refused}, {403})
        calls = ("/configs", "/configs/keys", "/configs/diff", "/configs/sections", "/cluster_settings", "/events", "/listeners", "/bridges", "/user_sources")
        shown = " ".join([*(str(api.get(call).data) for api in (viewer, node.api) for call in calls), node.log(), node.cli("config", "show").stdout,
                          *(self.ctl(node, "config", "get", key) for key in sections)])
        self.assertIn('"password":"******"', shown)
        for secret in ("hunter2", pem("server.key").splitlines()[1][-20:]):
            self.assertNotIn(secret, shown)


class Bridges(SectionCase):
    def test_a_bridge_over_tls_queues_fails_over_and_is_removed(self) -> None:
        office = self.node({"listeners.ssl.default.ssl_options.cacertfile": f"{certs()}/ca.pem", "listeners.ssl.default.ssl_options.verify": "verify_peer",
                            "listeners.ssl.default.ssl_options.fail_if_no_peer_cert": True}, tls=True)
        nodes, api = self.api_cluster(with_http=(2,))
        reader, writer = self.connected(office, timeout=WAIT), self.connected(nodes[2], timeout=WAIT)
        reader.subscribe("plant/#", qos=1)
        bridge = {"server": f"localhost:{office.tls_port}", "out": ["plant/#"], "max_reconnect_interval": "200ms",
                  "ssl": {"enable": True, "cacert": pem("alice.pem"), "cert": pem("alice.pem"), "key": pem("alice.key")}}

        def rows() -> list[Section]:
            return list(api.get("/bridges").data["data"])
        self.assertEqual(api.put("/cluster_settings/bridges.office", {"value": bridge}).status, 200)
        until(lambda: any("certificate" in row.get("error", "") for row in rows()), WAIT, rows)     # the wrong CA
        until(lambda: "plant/#" in str(api.get("/subscriptions").data), WAIT, nodes.log)
        until(lambda: writer.publish("plant/a", b"queued", qos=1).reason == 0, WAIT, nodes.log)
        until(lambda: sum(row["queued"] for row in rows()) >= 1, WAIT, rows)
        bridge["ssl"].update(cacert=pem("ca.pem"))
        self.assertEqual(api.put("/cluster_settings/bridges.office", {"value": bridge}).status, 200)
        self.assertEqual(reader.recv_publish().payload, b"queued")
        nodes[0].stop()
        until(lambda: any(row["state"] == "connected" for row in rows()), WAIT, rows)
        writer.publish("plant/a", b"later", qos=1)
        until(lambda: reader.recv_publish().payload == b"later", WAIT, nodes.log)
        until(lambda: sum(row["queued"] for row in rows()) == 0, WAIT, rows)
        self.assertEqual(api.delete("/cluster_settings/bridges.office").status, 200)
        until(lambda: not rows() and "$bridge" not in str(api.get("/clients").data), WAIT, nodes.log)

    def test_the_file_wins_for_its_own_bridge(self) -> None:
        node = self.api_node({"bridges": {"own": {"server": "127.0.0.1:1", "out": ["a"]}}})
        self.put(node, "bridges.other", {"server": "127.0.0.1:2", "out": ["b"]})
        answer = node.api.put("/cluster_settings/bridges.own", {"value": {"server": "127.0.0.1:3", "out": ["c"]}})
        self.assertEqual([row["status"] for row in answer.data["not_in_force"]], ["overridden"])
        servers = lambda: {row["name"]: row["server"] for row in node.api.get("/bridges").data["data"]}     # noqa: E731
        until(lambda: servers() == {"own": "127.0.0.1:1", "other": "127.0.0.1:2"}, WAIT, servers)


class Logins(SectionCase, JwtCase):
    def test_tokens_a_server_and_a_database_on_three_nodes(self) -> None:
        self.folder = scratch()
        nodes, server, database = self.cluster(3), Server(says("allow")), Keys(self)
        self.addCleanup(server.stop)
        database.add("anna")
        stays = self.connected(nodes[1], timeout=WAIT)
        claims = {"aud": "covey", "exp": int(time.time()) + 600}
        public_key = pathlib.Path(self.make_key("ES256", "issuer")).read_text(encoding="ascii")
        signed = self.token(claims, "ES256", self.path("issuer"))

        def codes(**login: Any) -> set[int]:
            return {self.code(node, **login) for node in nodes}

        def change(key: str, section: Section, **login: Any) -> None:
            self.assertNotEqual(codes(**login), {0})
            self.ctl(nodes[0], "config", "set", key, json.dumps(section))
            until(lambda: codes(**login) == {0}, WAIT, nodes.log)
        self.ctl(nodes[0], "config", "set", "authentication.jwt", json.dumps({"secret": SECRET.decode(), "verify_claims": ["aud=covey"]}))
        until(lambda: codes() == {DENIED}, WAIT, nodes.log)
        self.assertEqual(codes(username="x", password=self.token(claims)), {0})
        self.assertEqual(codes(username="x", password=self.token({**claims, "aud": "other"})), {BAD_PASSWORD})
        change("authentication.jwt", {"public_key": public_key}, username="x", password=signed)
        change("user_sources.fleet", {**database.record, "authorize": False}, username="anna", password=b"secret")
        change("authentication.http", {"url": f"http://127.0.0.1:{server.port}/", "headers": ["X-Key: 1234"]}, username="bert", password=b"any")
        self.assertEqual(server.asked[0][2]["X-Key"], "1234")
        stays.publish("still/here", qos=1)

    def test_the_key_file_of_a_node_wins_over_any_stored_key(self) -> None:
        self.folder = scratch()
        node = self.api_node({"authentication.jwt.public_key_file": self.make_key("ES256", "issuer")})
        claims = {"exp": int(time.time()) + 600}
        for key, value in (("authentication.jwt", {"secret": SECRET.decode()}), ("authentication.jwt.secret", SECRET.decode())):
            [row] = node.api.put(f"/cluster_settings/{key}", {"value": value}).data["not_in_force"]
            self.assertEqual(row["status"], "overridden", row)
            self.assertIn("public_key_file", row["reason"])
            self.assertEqual(self.code(node, username="x", password=self.token(claims, "ES256", self.path("issuer"))), 0)
            self.assertEqual(self.code(node, username="x", password=self.token(claims)), BAD_PASSWORD)

    def test_a_lost_secret_refuses_clients(self) -> None:
        source, lacking = self.api_node(), self.node(start=False)
        self.put(source, "authentication.jwt", {"secret": SECRET.decode()})
        self.ctl(source, "export", os.path.join(source.dir, "export"))
        self.assertEqual(lacking.cli("restore", os.path.join(source.dir, "export")).returncode, 0)
        lacking.start()
        until(lambda: "cluster_setting/authentication.jwt" in lacking.ask("alarms"), WAIT, lacking.log)
        self.assertEqual(self.code(lacking), DENIED)
