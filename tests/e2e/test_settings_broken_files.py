# SPDX-License-Identifier: Apache-2.0
"""A node with an error in one of its files still follows the cluster's settings and switches, and what its other files withdraw."""
import json
import os
import shutil
from pathlib import Path

from api import cheap_hash
from harness import Node, certs, tls_context, until
from test_cluster_members import LOGIN
from test_cluster_settings import DENIED, WAIT, SettingsCase, write
from wire import SESSION_EXPIRY

TLS = "listeners.ssl.default"
NO_SUBSCRIBERS = 0x10
TYPO = "mqtt.max_inflite: 5\n"


def config_file(node: Node) -> Path:
    return Path(node.dir, "covey.yaml")


class BrokenFiles(SettingsCase):
    def test_rights_are_withdrawn_whichever_file_is_broken(self) -> None:
        nodes = self.cluster(3, start=False)
        texts = {"authorization.file": "allow all all open/#\n", "authentication.password_file": f"anna:{cheap_hash().decode()}\n",
                 "authentication.jwt.secret_file": "s" * 32}
        for node in nodes:
            node.configure({**node.settings, **{key: write(os.path.join(node.dir, key), text) for key, text in texts.items()}})
        sick = nodes[1]
        pems = {f"{TLS}.ssl_options.{key}": shutil.copy(os.path.join(certs(), name), sick.dir)
                for key, name in (("certfile", "server.pem"), ("keyfile", "server.key"))}
        sick.configure({**sick.settings, **pems, f"{TLS}.enable": True})
        nodes.start()
        clients = [self.connected(nodes[i % 2], f"device{i}", [(SESSION_EXPIRY, 600)], connect=LOGIN) for i in range(8)]
        for path in (config_file(sick), *(Path(sick.settings[key]) for key in (*texts, *pems))):
            with self.subTest(file=path.name):
                good = path.read_bytes()
                path.write_text(TYPO + "nonsense\n", encoding="utf-8")
                for no_match, reason in (("allow", NO_SUBSCRIBERS), ("deny", DENIED)):
                    self.assertEqual(self.ctl(nodes[0], "config", "set", "authorization.no_match", no_match), "ok\n")
                    for client in (*clients, self.connected(sick, connect=LOGIN)):
                        client.publish("open/1", qos=1, expect=(NO_SUBSCRIBERS,))
                        client.publish("other", qos=1, expect=(reason,))
                    path.unlink(missing_ok=True)
                with sick.client(tls=True, context=tls_context()) as secure:
                    secure.connect(**LOGIN)
                self.assertEqual(self.code(sick), DENIED)
                path.write_bytes(good)
                self.alarm(sick, path.name)
                self.ctl(sick, "reload")

    def test_a_switch_closes_the_node_and_no_edit_of_its_file_counts(self) -> None:
        nodes = self.cluster(3)
        sick = nodes[1]
        good = config_file(sick).read_text(encoding="utf-8")
        config_file(sick).write_text(f"{good}mqtt.max_inflight: 5\n{TYPO}", encoding="utf-8")
        self.ctl(nodes[0], "devices", "switch", "authentication", "on")
        until(lambda: self.code(sick) == DENIED, WAIT, sick.log)
        self.ctl(nodes[0], "config", "set", "mqtt.max_inflight", "9")
        self.assertIn("max_inflite", self.ctl(sick, "reload", status=1))
        self.assertEqual(self.value(sick, "mqtt.max_inflight"), "9  # cluster")
        config_file(sick).write_text(good, encoding="utf-8")
        for node in nodes:
            node.kill()
        sick.start()
        self.assertEqual(self.value(sick, "mqtt.max_inflight"), "9  # cluster")

    def guarded(self) -> tuple[Node, dict[str, Path]]:
        """Returns a node and its files. Its TLS listener is a cluster setting that has the node's certificate."""
        node = self.node(start=False)
        users = "".join(f"{name}:{cheap_hash().decode()}\n" for name in ("anna", *(f"user{i}" for i in range(8))))
        texts = {"acl": "allow all all open/#\n", "users": users, "own": users, "jwt": "s" * 32}
        files = {name: Path(write(os.path.join(node.dir, name), text)) for name, text in texts.items()}
        files |= {name: Path(shutil.copy(os.path.join(certs(), name), node.dir)) for name in ("server.pem", "server.key")}
        keys = ("authorization.file", "authentication.password_file", "listeners.ws.default.password_file", "authentication.jwt.secret_file",
                f"{TLS}.ssl_options.certfile", f"{TLS}.ssl_options.keyfile")
        node.configure({**node.settings, **dict(zip(keys, map(str, files.values()))), f"{TLS}.enable": True, "listeners.ws.default.enable": None})
        node.start()
        self.ctl(node, "config", "set", TLS, "{}")
        return node, {**files, "yaml": config_file(node)}

    def logs_in(self, node: Node, name: str) -> bool:
        with node.client() as client:
            return not client.connect(**{**LOGIN, "username": name}, expect=None).reason

    def test_each_withdrawal_passes_each_broken_file(self) -> None:
        node, files = self.guarded()
        client = self.connected(node, connect=LOGIN)
        for i, (broken, path) in enumerate({**files, "membership": Path(node.data, "cluster_membership")}.items()):
            node.configure({**node.settings, "mqtt.allow_anonymous": True})
            self.ctl(node, "config", "set", "authorization.no_match", "allow")
            self.ctl(node, "config", "set", "listeners.ws.default", "{enable: true}")
            self.assertEqual(self.code(node), 0)
            node.configure({**node.settings, "mqtt.allow_anonymous": False})
            write(str(files["acl"]), f"deny all all open/{i}\n" + files["acl"].read_text(encoding="utf-8"))
            write(str(files["users"]), files["users"].read_text(encoding="utf-8").replace(f"user{i}:", f"new{i}:"))
            good = path.read_bytes() if path.exists() else b"{}"
            write(str(path), good.decode() + TYPO if broken == "yaml" else "nonsense\n")    # ctl finds its node by that file
            with self.subTest(broken=broken, way="reload"):
                self.assertRegex(self.ctl(node, "reload", status=1), r"\nOnly the edits that withdraw rights are in force.\n$")
                client.publish(f"open/{i}", qos=1, expect=(NO_SUBSCRIBERS if broken == "acl" else DENIED,))
                self.assertEqual(self.code(node), 0 if broken == "yaml" else DENIED)
                if broken != "yaml":    # else every name gets in as an anonymous client
                    self.assertEqual([self.logs_in(node, name) for name in ("anna", f"user{i}", f"new{i}")], [True, broken == "users", False])
            with self.subTest(broken=broken, way="set"):
                self.assertEqual(self.ctl(node, "config", "set", "listeners.ws.default", "{enable: false}"), "ok\n")
                self.assertEqual(self.ctl(node, "config", "set", "authorization.no_match", "deny"), "ok\n")
                client.publish("other", qos=1, expect=(DENIED,))
                with node.client(tls=True, context=tls_context()) as secure:
                    secure.connect(**LOGIN)
            path.write_bytes(good)

    def test_nobody_gains_beside_a_broken_file(self) -> None:
        node, files = self.guarded()
        good = files["server.key"].read_bytes()
        write(str(files["server.key"]), "nonsense\n")
        write(str(files["acl"]), "allow all all #\n")
        node.configure({**node.settings, "mqtt.allow_anonymous": True})
        self.assertIn("Nothing has changed.", self.ctl(node, "reload", status=1))
        self.assertEqual(self.code(node), DENIED)
        self.connected(node, connect=LOGIN).publish("other", qos=1, expect=(DENIED,))
        settings = {**node.settings, "mqtt.allow_anonymous": False}
        node.configure({**settings, "authentication.http.url": "http://127.0.0.1:9/"})
        self.assertIn("Nothing has changed.", self.ctl(node, "reload", status=1))
        node.configure(settings)
        demand = {"verify": "verify_peer", "fail_if_no_peer_cert": True, "cacert": Path(certs(), "ca.pem").read_text(encoding="utf-8")}
        self.ctl(node, "config", "set", TLS, json.dumps({"ssl_options": demand}))
        self.ctl(node, "reload", status=1)
        self.assertRaises(ConnectionRefusedError, node.tls_socket)
        files["server.key"].write_bytes(good)
        self.ctl(node, "reload")
        node.tls_socket().close()

    def test_an_emptied_acl_file_raises_an_alarm(self) -> None:
        node, files = self.guarded()
        write(str(files["acl"]), "")
        self.alarm(node, "The ACL file is empty")
        node.stop()
        write(str(files["acl"]), "\n")
        node.start()
        self.alarm(node, "The ACL file is empty")
        write(str(files["acl"]), "# no entries\n")
        self.ctl(node, "reload")
        until(lambda: "authorization_file" not in node.ask("alarms"), WAIT, node.log)
