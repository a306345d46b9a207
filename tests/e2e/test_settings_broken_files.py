# SPDX-License-Identifier: Apache-2.0
"""A node with an error in one of its files still follows the cluster's settings and switches."""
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
