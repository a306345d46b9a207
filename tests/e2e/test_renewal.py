# SPDX-License-Identifier: Apache-2.0
"""A listener's certificate is replaced alone, and a TLS file that was refused is tried again."""
import json
import os
import shutil
import socket
import ssl
from pathlib import Path

from api import ApiCase
from harness import Node, Port, certs, released, scratch, tls_context, until
from partitions import PartitionCase
from test_kept_defaults import RELEASE_0_4_0
from test_named_files import certificate
from test_rules import Receiver

WAIT = 30
OPTIONS = "listeners.ssl.default.ssl_options"


def pem(name: str) -> str:
    return Path(certs(), name).read_text(encoding="ascii")


def serves(port: int, name: str) -> bool:
    context = tls_context(certfile=f"{certs()}/alice.pem", keyfile=f"{certs()}/alice.key")
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    with context.wrap_socket(socket.create_connection(("127.0.0.1", port), WAIT)) as sock:
        return bool(sock.getpeercert(True) == ssl.PEM_cert_to_DER_cert(pem(name)))


class Replacing(PartitionCase, ApiCase):
    def ctl(self, node: Node, *words: str, status: int = 0) -> str:
        done = node.cli("ctl", *words)
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout + done.stderr)

    def replace(self, node: Node, cert: str, key: str, *more: str, status: int = 0) -> str:
        return self.ctl(node, "listeners", "certificate", "ssl:default", os.path.join(certs(), cert), os.path.join(certs(), key), *more, status=status)

    def test_a_stored_listener_keeps_its_other_keys(self) -> None:
        node, port = self.api_node(), Port()
        self.addCleanup(port.free)
        options = {"cert": pem("server.pem"), "key": pem("server.key"), "cacert": pem("ca.pem"), "verify": "verify_peer", "fail_if_no_peer_cert": True}
        listener = {"bind": f"127.0.0.1:{port.number}", "access_rules": ["allow 127.0.0.1", "deny all"], "ssl_options": options}
        node.api.put("/cluster_settings/listeners.ssl.dev", {"value": listener})
        renewed = {"cert": pem("alice.pem"), "key": pem("alice.key")}
        self.assertEqual(node.api.call("PUT", "/listeners/ssl:dev/certificate", renewed, dry_run=True).data["cost"], [])
        self.assertTrue(serves(port.number, "server.pem"))
        for _ in range(2):      # a repetition leaves the undo alone
            self.assertEqual(node.api.put("/listeners/ssl:dev/certificate", renewed).data["not_in_force"], [])
        self.assertTrue(serves(port.number, "alice.pem"))
        self.assertEqual(node.api.get("/configs/sections").data[0]["value"], {**listener, "ssl_options": {**options, **renewed, "key": "******"}})
        self.ctl(node, "config", "undo", "listeners.ssl.dev")
        self.assertTrue(serves(port.number, "server.pem"))
        for other in ("ssl:none", "wss:default", "tcp:default", "dev"):
            self.assertEqual(node.api.put(f"/listeners/{other}/certificate", renewed).status, 404, other)
        for empty in renewed:
            self.assertEqual(node.api.put("/listeners/ssl:dev/certificate", {**renewed, empty: ""}).status, 400)

    def test_only_a_node_with_a_certificate_of_its_own_is_named(self) -> None:
        ports = [Port(), Port(), Port()]
        for port in ports:
            self.addCleanup(port.free)
        binds = [f"127.0.0.1:{port.number}" for port in ports]
        own = {"certfile": f"{certs()}/server.pem", "keyfile": f"{certs()}/server.key"}
        nodes = self.cluster(3, each={1: {"listeners.ssl.dev.bind": binds[1]}, 2: {"listeners.ssl.dev": {"bind": binds[2], "ssl_options": own}}})
        listener = {"bind": binds[0], "ssl_options": {"cert": pem("server.pem"), "key": pem("server.key")}}
        self.ctl(nodes[0], "config", "set", "listeners.ssl.dev", json.dumps(listener))
        said = self.ctl(nodes[0], "listeners", "certificate", "ssl:dev", f"{certs()}/alice.pem", f"{certs()}/alice.key")
        self.assertRegex(said, rf"^stored\nNot in force on {nodes.name(2)}: overridden by \S+ \(ssl_options.certfile\)\nTo undo")
        self.assertEqual([serves(port.number, "alice.pem") for port in ports], [True, True, False])

    def test_the_listeners_of_all_files_once_all_nodes_are_upgraded(self) -> None:
        ports = [Port(), Port()]
        for port in ports:
            self.addCleanup(port.free)
        nodes = self.cluster(2, {f"{OPTIONS}.certfile": f"{certs()}/server.pem", f"{OPTIONS}.keyfile": f"{certs()}/server.key"}, start=False,
                             each={i: {"listeners.ssl.default.enable": True, "listeners.ssl.default.bind": f"127.0.0.1:{port.number}"}
                                   for i, port in enumerate(ports)})
        nodes[1].program = released(RELEASE_0_4_0)
        nodes.start()
        self.assertIn("upgrade it first", self.replace(nodes[0], "alice.pem", "alice.key", status=1))
        nodes[1].stop()
        nodes[1].program = None
        nodes.start([1])
        self.assertIn("Would replace", self.replace(nodes[0], "alice.pem", "alice.key", "--dry-run"))
        self.assertTrue(serves(ports[0].number, "server.pem"))
        undo = self.replace(nodes[0], "alice.pem", "alice.key").split("covey ctl ")[1].split()[:3]
        until(lambda: all(serves(port.number, "alice.pem") for port in ports), WAIT, nodes.log)
        self.replace(nodes[1], "alice.pem", "alice.key")
        shown = nodes.log() + nodes[0].cli("config", "show").stdout + self.ctl(nodes[0], "config", "list") + self.ctl(nodes[0], "events", "list")
        self.assertNotIn("PRIVATE KEY", shown)
        self.ctl(nodes[1], *undo)
        until(lambda: all(serves(port.number, "server.pem") for port in ports), WAIT, nodes.log)

    def test_wrong_files_are_explained_and_untidy_ones_are_taken(self) -> None:
        node, folder, good = self.node(tls=True), Path(scratch()), pem("alice.pem")
        files = {"der": ssl.PEM_cert_to_DER_cert(good), "wide": good.encode("utf-16"), "empty": b"", "cut": (good + pem("ca.pem")[:300]).encode(),
                 "windows": ("\ufeff" + pem("alice.key") + good).replace("\n", "\r\n  ").encode()}
        for name, data in files.items():
            (folder / name).write_bytes(data)
        for cert, key, why in (("server.pem", "alice.key", "is not the key of"), ("alice.key", "alice.pem", "has no certificate"),
                               (certificate(str(folder), "old", -9, -1), "server.key", "has expired"), ("alice.pem", "missing", "missing: "),
                               *((f"{folder}/{name}", "alice.key", why) for name, why in zip(files, ("is DER", "UTF-16", "is not PEM", "not whole")))):
            self.assertIn(why, self.replace(node, cert, key, status=1))
        self.assertTrue(serves(node.tls_port, "server.pem"))
        (folder / "live").symlink_to("windows")
        node.configure({"mqtt.misspelled": 1})
        self.replace(node, f"{folder}/live", f"{folder}/live")
        self.assertTrue(serves(node.tls_port, "alice.pem"), "also while the file is broken")
        node.configure({})
        node.stop()
        self.assertTrue(serves(node.start().tls_port, "alice.pem"))


class Retrying(ApiCase):
    def test_a_certificate_that_becomes_valid_is_loaded(self) -> None:
        folder, port = scratch(), Port()
        self.addCleanup(port.free)
        file = shutil.copy(f"{certs()}/server.pem", folder)
        https = {"enable": True, "bind": f"127.0.0.1:{port.number}", "certfile": file, "keyfile": f"{certs()}/server.key"}
        node = self.node({f"{OPTIONS}.certfile": file, "dashboard.listeners.https": https}, tls=True)
        os.replace(certificate(folder, "early.pem", 4 / 86400, 90), file)
        node.ask("pem_cache", "clean")
        until(lambda: serves(node.tls_port, file) and serves(port.number, file), WAIT, node.log)
        self.assertLessEqual(node.log().count("certificate_kept listener=https"), 1)

    def test_a_corrected_ca_file_reaches_a_connector_and_a_login_server(self) -> None:
        receiver, context = Receiver(self), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{certs()}/server.pem", f"{certs()}/server.key")
        receiver.server.server.socket = context.wrap_socket(receiver.server.server.socket, server_side=True)
        url, file = f"https://localhost:{receiver.port}", shutil.copy(f"{certs()}/alice.pem", scratch())
        node = self.node({"rule_engine.connectors": {"http": {"srv": {"url": url, "ssl": {"enable": True, "cacertfile": file}}}},
                          "rule_engine.actions": {"http": {"out": {"connector": "srv", "parameters": {"body": "1"}}}},
                          "rule_engine.rules": {"all": {"sql": 'SELECT * FROM "$events/client_connack"', "actions": ["http:out"]}},
                          "authentication.http": {"url": url, "ssl": {"cacertfile": file}, "pool_size": 1, "body": '{"login": "${username}"}'}})

        def requests() -> list[object]:
            self.connected(node, connect={"username": "anna", "password": b"secret", "expect": None}).close()
            return list(receiver.bodies())
        self.assertEqual(requests(), [])
        until(lambda: "action waits" in node.log(), WAIT, node.log)
        shutil.copy(f"{certs()}/ca.pem", file)
        until(lambda: {"login": "anna"} in requests() and 1 in receiver.bodies(), WAIT, receiver.bodies)
