# SPDX-License-Identifier: Apache-2.0
"""Debian's dynamic-security on a running cluster of three: named, started by the dashboard's call, used with
mosquitto_ctrl and stopped, while other clients go on."""
import glob
import json
import os
import subprocess
import threading

from api import ApiClusterCase
from harness import Node, until

DYNSEC = next(iter(glob.glob("/usr/lib/*/mosquitto_dynamic_security.so")), "")


class Traffic(threading.Thread):
    """A client of another node hears all that one publishes."""

    def __init__(self, publisher: object, subscriber: object) -> None:
        super().__init__()
        self.publisher, self.subscriber = publisher, subscriber
        self.is_over = threading.Event()
        self.sent = 0
        self.fault: BaseException | None = None

    def run(self) -> None:
        try:
            while not self.is_over.is_set():
                self.publisher.publish("traffic/x", b"%d" % self.sent, qos=1)
                got = self.subscriber.recv_publish()
                assert got.payload == b"%d" % self.sent, got
                self.sent += 1
        except BaseException as fault:      # pylint: disable=broad-except
            self.fault = fault


class PluginsOfACluster(ApiClusterCase):
    def ctrl(self, node: Node, *words: str) -> None:
        done = subprocess.run(["mosquitto_ctrl", "-h", "127.0.0.1", "-p", str(node.port), "-u", "admin", "-P", "secret",
                               "dynsec", *words], capture_output=True, text=True, check=False, timeout=60)
        self.assertEqual((done.returncode, "Error" in done.stdout + done.stderr), (0, False), done)

    def rights(self, node: Node) -> str:
        """A file of the plugin in which everybody may do everything, but for what roles say."""
        path = os.path.join(node.dir, "dynsec.json")
        subprocess.run(["mosquitto_ctrl", "dynsec", "init", path, "admin", "secret"], check=True, capture_output=True)
        with open(path, encoding="utf-8") as file:
            rights = json.load(file)
        rights["defaultACLAccess"] = dict.fromkeys(rights["defaultACLAccess"], True)
        with open(path, "w", encoding="utf-8") as file:
            json.dump(rights, file)
        return path

    def look_everywhere(self, nodes: list[Node]) -> None:
        def rows(*words: str) -> list[dict[str, object]]:
            return [json.loads(line) for line in nodes[0].cli("ctl", "plugins", *words).stdout.splitlines()]

        names = [f"covey@n{i + 1}" for i in range(3)]
        self.assertEqual([r["name"] for r in rows("list", "--json")], ["dynsec"])
        for words in (("list",), ("show", "dynsec")):
            found = [r["running_status"][0] for r in rows(*words, "--json", "--all-nodes")]
            self.assertEqual(sorted((r["node"], r["state"]) for r in found), [(n, "running") for n in names])
        for verb, done in (("stop", "unloaded"), ("start", "loaded")):
            lines = nodes[0].cli("ctl", "plugins", verb, "dynsec", "--all-nodes").stdout.splitlines()
            self.assertEqual(sorted(lines), [f"Plugin dynsec {done} successfully on {n}." for n in names])
        self.assertEqual(nodes[0].cli("ctl", "plugins", "list", "--all").returncode, 1)

    def test_dynamic_security_from_start_to_stop(self) -> None:
        self.assertTrue(DYNSEC, "apt install mosquitto")
        nodes, api = self.api_cluster()
        subscriber = self.connected(nodes[1])
        subscriber.subscribe("traffic/#", qos=1)
        traffic = Traffic(self.connected(nodes[0]), subscriber)
        traffic.start()
        self.addCleanup(traffic.is_over.set)

        for node in nodes:
            node.configure({**node.settings, "plugins.mosquitto": {"dynsec": {
                "file": DYNSEC, "options": [f"config_file {self.rights(node)}"], "on_failure": "ignore"}}})
            self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.assertEqual(api.put("/plugins/dynsec/start").status, 204)

        def states() -> list[str]:
            return [n["state"] for n in api.get("/plugins/dynsec").data["running_status"]]

        until(lambda: states() == ["running"] * 3, 20, lambda: str(states()))
        for words in (("createRole", "reader"), ("addRoleACL", "reader", "publishClientSend", "secret/#", "deny"),
                      ("createClient", "bob", "-p", "right"), ("addClientRole", "bob", "reader")):
            self.ctrl(nodes[0], *words)

        def knows_bob() -> bool:
            client = nodes[2].client()
            self.addCleanup(client.close)
            return client.connect(username="bob", password=b"right", expect=None).reason == 0

        until(knows_bob, 20, nodes[2].log)
        bob = self.connected(nodes[2], connect={"username": "bob", "password": b"right"})
        bob.publish("open/x", b"1", qos=1)
        bob.publish("secret/x", b"1", qos=1, expect=(0x87,))
        wrong = nodes[2].client()
        self.addCleanup(wrong.close)
        wrong.connect(username="bob", password=b"wrong", expect=0x87)

        self.look_everywhere(nodes)
        nodes[2].stop()
        self.ctrl(nodes[0], "createClient", "late", "-p", "right")
        nodes[2].start()
        until(lambda: "plugin_commands" in nodes[2].ask("alarms", "list"), 20, nodes[2].log)
        self.assertNotIn("plugin_commands", nodes[1].cli("ctl", "alarms", "list").stdout)
        nodes[2].cli("ctl", "plugins", "restart", "dynsec")
        until(lambda: "plugin_commands" not in nodes[2].ask("alarms", "list"), 20, nodes[2].log)

        self.assertEqual(api.put("/plugins/dynsec/stop").status, 204)
        until(lambda: states() == ["stopped"] * 3, 20, lambda: str(states()))
        sent = traffic.sent
        until(lambda: traffic.sent > sent + 10 or traffic.fault, 20, lambda: "traffic stands still")
        traffic.is_over.set()
        traffic.join(20)
        self.assertIsNone(traffic.fault)
        self.assertEqual(api.post("/plugins/install").status, 403)
