# SPDX-License-Identifier: Apache-2.0
"""A backup says whose secrets it lacks, and one with a passphrase brings them back."""
import pathlib
from typing import Any

from api import Api
from harness import tls_context, until
from test_backup_schedule import ANY_SPACE, path_of
from test_cluster_sections import WAIT, SectionCase, pem, tls
from test_ctl_listings import at_terminal

PASSPHRASE = " the länger the better "
GROUPS = '{"jobs": {"max_attempts": 7}}'


class Secrets(SectionCase):
    def made(self, api: Api, body: dict[str, str] | None, path: pathlib.Path) -> dict[str, Any]:
        begun = api.post("/backups", body)
        self.assertEqual(begun.status, 202, begun)
        row = until(lambda: next((row for row in api.get("/backups").data if row["name"] == begun.data["name"]), None), WAIT,
                    lambda: api.get("/backups/status"))
        path.write_bytes(api.raw("GET", path_of(row)).bytes)
        return dict(row)

    def test_only_a_backup_with_a_passphrase_brings_everything_back(self) -> None:
        node, remote, port = self.api_node(ANY_SPACE), self.node(), self.free_port()
        plain, sealed, passphrase = (pathlib.Path(remote.dir, name) for name in ("plain", "sealed", "passphrase"))
        self.assertEqual(self.made(node.api, {}, plain)["missing_secrets"], [])
        self.assertEqual(remote.cli("ctl", "devices", "add", "bridge", "hunter2-hunter2").returncode, 0)
        self.ctl(remote, "devices", "switch", "authentication", "on")
        self.put(node, "listeners.ssl.devices", {"bind": f"127.0.0.1:{port}", "ssl_options": tls()})
        self.put(node, "bridges.cloud", {"server": f"127.0.0.1:{remote.port}", "out": ["up/#"], "username": "bridge", "password": "hunter2-hunter2"})
        self.ctl(node, "config", "set", "shared_groups", GROUPS)
        connector = {"type": "http", "name": "hook", "url": "http://127.0.0.1:1", "enable": False, "headers": {"x-key": "hush"}}
        self.assertEqual(node.api.post("/connectors", connector).status, 201)

        lacking = ["connector http:hook", "setting bridges.cloud", "setting listeners.ssl.devices"]
        row = self.made(node.api, None, plain)
        self.assertEqual((sorted(f"{m['kind']} {m['name']}" for m in row["missing_secrets"]), row["encrypted"]), (lacking, False))
        for said in (self.ctl(node, "backups", "create"), node.cli("ctl", "backup", str(plain) + "2").stderr, node.cli("verify-backup", str(plain)).stderr,
                     self.node(start=False).cli("restore", str(plain)).stdout, at_terminal(node, "backups list")[1]):
            self.assertEqual([name for name in lacking if name in said], lacking, said)
            self.assertNotIn("passwords of connectors", said)
        self.assertNotIn("bridges.cloud", self.ctl(node, "backups", "list"))

        for wrong in ("", "too short", "# a comment in a file", "a first long line\nand a second long line", " " * 16 + "short"):
            self.refused(node.api.post("/backups", {"passphrase": wrong}), 400, "BAD_REQUEST", "passphrase: ")
        row = self.made(node.api, {"passphrase": PASSPHRASE}, sealed)
        self.assertEqual((row["missing_secrets"], row["encrypted"]), ([], True))
        self.assertIn("needs the passphrase file", node.cli("verify-backup", str(sealed)).stderr)
        self.assertFalse(self.made(node.api, None, plain)["encrypted"])
        node.stop()
        for file in pathlib.Path(node.dir).rglob("*"):
            self.assertFalse(file.is_file() and b"nger the better" in file.read_bytes(), file)
        for secret in ("hunter2", pem("server.key").splitlines()[1]):
            self.assertNotIn(secret.encode(), sealed.read_bytes())

        passphrase.write_text(PASSPHRASE + "\n", encoding="utf-8")
        passphrase.chmod(0o600)
        restored = self.node(start=False)
        done = restored.cli("restore", str(sealed), str(passphrase))
        self.assertEqual((done.returncode, "Lacking" in done.stdout), (0, False), done)
        reader = self.connected(remote, connect={"username": "bridge", "password": b"hunter2-hunter2"}, timeout=WAIT)
        reader.subscribe("up/#")
        restored.start()
        until(lambda: restored.accepts(port) and "up/#" in restored.ask("subscriptions", "list"), WAIT, restored.log)
        device = self.client_at(restored, port, tls_context())
        device.connect()
        device.publish("up/1", b"again", qos=1)
        self.assertEqual(reader.recv(timeout=WAIT).payload, b"again")
        device.subscribe("$share/jobs/orders/#", qos=1)
        self.assertIn('"max_attempts":7', restored.ask("shared_groups", "list").replace(" ", ""))
