# SPDX-License-Identifier: Apache-2.0
"""Cluster settings: `covey ctl config`, its calls of the API, drift between nodes, and a reload of all nodes."""
import glob
import json
import os

from api import PASSWORD, Api, ApiClusterCase
from harness import RELEASE_0_2_0, Node, released, until
from test_ctl_listings import at_terminal
from wire import SESSION_EXPIRY

WAIT = 30
DENIED = 0x87
SECRET_URL = "http://127.0.0.1:1/auth?key=hunter2"


def write(path: str, text: str) -> str:
    with open(path, "w", encoding="utf-8", newline="") as file:
        file.write(text)
    return path


class SettingsCase(ApiClusterCase):
    def ctl(self, node: Node, *words: str, status: int = 0) -> str:
        done = node.cli("ctl", *words)
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout)

    def value(self, node: Node, key: str) -> str:
        return self.ctl(node, "config", "get", key).strip().removeprefix(f"{key}: ")

    def stored(self, node: Node) -> dict[str, str]:
        """The cluster settings that are in force on the node."""
        rows = map(json.loads, node.cli("ctl", "config", "list", "--json").stdout.splitlines())
        name = node.settings.get("node.name")
        return {row["key"]: row["value"] for row in rows if row["status"] == "in_force" and name in (None, row["node"])}

    def code(self, node: Node) -> int:
        with node.client() as client:
            return int(client.connect(expect=None).reason)

    def alarm(self, node: Node, name: str) -> str:
        return str(until(lambda: [line for line in node.ask("alarms").splitlines() if name in line], WAIT, node.log)[0])


class OneNode(SettingsCase):
    def test_set_restart_undo_and_unset(self) -> None:
        node = self.node()
        self.assertEqual(self.ctl(node, "config", "set", "mqtt.allow_anonymous", "false"), "ok\n")
        self.assertEqual(self.code(node), DENIED)
        self.assertIn("mqtt.allow_anonymous: false  # cluster\n", node.cli("config", "show").stdout)
        self.assertIn("mqtt.allow_anonymous: auto -> false", self.ctl(node, "events", "list"))
        for loses_file in (False, True):
            node.stop()
            if loses_file:
                os.remove(os.path.join(node.data, "cluster_settings"))
            node.start()
            self.assertEqual(self.code(node), DENIED)
        self.ctl(node, "config", "set", "mqtt.allow_anonymous", "true")
        self.assertEqual(self.code(node), 0)
        self.ctl(node, "config", "undo", "mqtt.allow_anonymous")
        self.assertEqual(self.stored(node), {"mqtt.allow_anonymous": "false"})
        self.ctl(node, "config", "unset", "mqtt.allow_anonymous")
        self.assertEqual((self.code(node), self.stored(node)), (0, {}))
        self.assertIn("no setting", self.ctl(node, "config", "unset", "mqtt.allow_anonymous", status=1))
        self.ctl(node, "config", "set", "mqtt.max_inflight", "32")
        self.assertEqual(self.value(node, "mqtt.max_inflight"), "32  # cluster")

    def test_a_bad_value_is_refused_with_its_cause(self) -> None:
        node = self.node({"mqtt.max_qos_allowed": 1})
        for key, value, cause in (("mqtt.max_inflight", "0", "is not a number from 1 to 65535"),
                                  ("mqtt.max_qos_allowed", "3", "is not a number from 0 to 2"),
                                  ("mqtt.max_inflght", "1", "did you mean mqtt.max_inflight?"),
                                  ("limits.address.except", "[nowhere]", "is no address or network"),
                                  ("overload_protection.max_lag", "1m", "must not be less than"),
                                  ("listeners.tcp.default.authentication", "[http]", "http is not configured"),
                                  ("listeners.tcp.other.max_connections", "1", "no such listener"),
                                  ("authorization.file", "/etc/hostname", "files of the machine"),
                                  ("plugins.mosquitto", "{}", "may load code"),
                                  ("node.workers", "2", "needs a restart"),
                                  ("authorization.built_in_database", "false", "devices switch"),
                                  ("a b/\n", "1", "unknown key"), ("k" * 300, "1", "too long")):
            self.assertIn(cause, self.ctl(node, "config", "set", key, value, status=1))
        self.assertEqual(self.ctl(node, "config", "list", "--json"), "")
        self.assertNotIn("config reloaded", node.log())
        self.ctl(node, "config", "set", "authentication.http.url", SECRET_URL)
        self.ctl(node, "config", "set", "listeners.tcp.default.authentication", "[http]")
        self.assertIn("http is not configured", self.ctl(node, "config", "unset", "authentication.http.url", status=1))

    def test_a_setting_that_fails_neither_stops_the_node_nor_opens_it(self) -> None:
        node, methods = self.node({"authentication.jwt.secret": "s" * 32}), "listeners.tcp.default.authentication"
        self.ctl(node, "config", "set", "overload_protection.max_lag", "1500ms")
        self.ctl(node, "config", "set", "mqtt.max_inflight", "7")
        self.ctl(node, "config", "set", methods, "[jwt]")
        self.ctl(node, "config", "set", "mqtt.allow_anonymous", "true")
        self.assertEqual(self.code(node), 0)
        node.stop()
        node.configure({**node.settings, "overload_protection.critical_lag": "1s", "authentication.jwt.secret": ""})
        node.start()
        self.assertIn("must not be less than", self.alarm(node, "cluster_setting/overload_protection.max_lag"))
        self.assertIn("jwt is not configured", self.alarm(node, f"cluster_setting/{methods}"))
        self.assertEqual((self.code(node), self.value(node, "mqtt.max_inflight")), (DENIED, "7  # cluster"))
        self.ctl(node, "config", "unset", methods)
        self.assertEqual(self.code(node), 0)
        node.stop()
        write(os.path.join(node.data, "cluster_settings"), '{"mqtt.max_in')
        node.start()
        self.assertEqual((self.code(node), self.value(node, "mqtt.max_inflight")), (0, "7  # cluster"))

    def test_a_backup_has_them_and_a_lost_secret_denies(self) -> None:
        source, whole, lacking = self.node(), self.node(start=False), self.node(start=False)
        backup, export = os.path.join(source.dir, "backup"), os.path.join(source.dir, "export")
        passphrase = write(os.path.join(source.dir, "passphrase"), "a passphrase that is long enough for this\n")
        os.chmod(passphrase, 0o600)
        self.ctl(source, "config", "set", "mqtt.max_inflight", "7")
        self.ctl(source, "config", "set", "authorization.http.url", SECRET_URL)
        self.assertIn("2 cluster settings", self.ctl(source, "backup", backup, passphrase))
        self.ctl(source, "export", export)
        for path in (backup, export):
            with open(path, "rb") as file:
                self.assertNotIn(b"hunter2", file.read())
        done = whole.cli("restore", backup, passphrase)
        self.assertEqual(done.returncode, 0, done)
        whole.start()
        self.assertEqual(self.value(whole, "mqtt.max_inflight"), "7  # cluster")
        with open(os.path.join(whole.data, "cluster_settings"), encoding="utf-8") as file:
            self.assertEqual(json.load(file), {"mqtt.max_inflight": "7", "authorization.http.url": SECRET_URL, "(bound)": {"authorization.http.url": True}})
        self.assertIn("setting authorization.http.url", lacking.cli("restore", export).stdout)
        self.assertIn("its value is lost", self.alarm(lacking.start(), "cluster_setting/authorization.http.url"))
        self.assertEqual(self.code(lacking), DENIED)
        self.ctl(lacking, "config", "unset", "authorization.http.url")
        client = self.connected(lacking)
        self.assertIn("Left out: the cluster setting authorization.http.url, which cannot work", self.ctl(lacking, "import", export))
        client.publish("any", qos=1, expect=(0x10,))

    def test_a_viewer_changes_nothing_and_nobody_sees_a_secret(self) -> None:
        node = self.api_node()
        self.assertEqual(node.api.put("/cluster_settings/authorization.http.url", {"value": SECRET_URL}).data["not_in_force"], [])
        self.ctl(node, "config", "set", "authorization.http.url", SECRET_URL + "2")
        key = self.ctl(node, "api_keys", "add", "looker", "viewer").strip()
        viewer = Api(node.api.port, key=tuple(key.split(":")))
        path = "/cluster_settings/authorization.http.url"
        self.assertEqual([viewer.put(path, {"value": ""}).status, viewer.delete(path).status, viewer.post(path + "/undo").status], [403] * 3)
        row, = (row for row in viewer.get("/configs/keys").data if row["key"] == "authorization.http.url")
        self.assertEqual((row["value"], row["stored"], row["from"], row["can_undo"]), ("(hidden)", "(hidden)", "cluster", True))
        shown = [str(api.get(call).data) for api in (viewer, node.api) for call in ("/configs", "/configs/keys", "/cluster_settings", "/events")]
        self.assertNotIn("hunter2", " ".join([*shown, node.log(), self.value(node, "authorization"), node.cli("config", "show").stdout]))


class ThreeNodes(SettingsCase):
    def test_all_nodes_follow_and_a_file_wins(self) -> None:
        nodes = self.cluster(3, each={1: {"mqtt.max_inflight": 5}})
        clients = [self.connected(nodes[0], f"device{i}", [(SESSION_EXPIRY, 600)]) for i in range(12)]
        self.assertEqual(self.ctl(nodes[0], "config", "set", "rewrite.rules", "publish old/# ^old/(.+)$ new/$1"), "ok\n")
        listener = self.connected(nodes[1])
        listener.subscribe("new/#")
        for client in clients:      # none was disconnected, and each leader rewrites
            client.publish("old/a", b"x", qos=1, expect=(0, 0x10))
            self.assertEqual(listener.recv(timeout=WAIT).topic, "new/a")
        nodes[2].kill()
        said = self.ctl(nodes[0], "config", "set", "mqtt.max_inflight", "9")
        self.assertRegex(said, rf"^stored\nNot in force on {nodes.name(1)}: overridden by \S+covey.yaml:\d+\n$")
        self.assertRegex(at_terminal(nodes[0], "config set mqtt.max_inflight 9")[1],
                         rf"^Set mqtt.max_inflight for all nodes.\nNot in force on {nodes.name(1)}: overridden by \S+\nWarning: ")
        self.assertRegex(self.value(nodes[1], "mqtt.max_inflight"), r"^5  # .*; not in force: the cluster's 9$")
        self.ctl(nodes[1], "config", "unset", "rewrite.rules")
        nodes[2].start()
        until(lambda: self.value(nodes[2], "mqtt.max_inflight") == "9  # cluster", WAIT, nodes.log)
        self.assertEqual(self.value(nodes[2], "rewrite.rules"), '""  # default')
        nodes.await_linked([0, 1, 2])
        rows = map(json.loads, self.ctl(nodes[2], "config", "get", "mqtt.max_inflight", "--json").splitlines())
        self.assertEqual({row["node"]: row["value"] for row in rows}, dict(zip(map(nodes.name, range(3)), "959")))

    def test_drift_is_named_until_a_reload_of_all_nodes_ends_it(self) -> None:
        nodes = self.cluster(3, start=False)
        texts = ["deny all publish secret/#\nallow all all #\n", "allow all all #\n", "\ufeff# saved by Notepad\r\nallow all all #  \r\n\r\n"]
        for i, node in enumerate(nodes):
            node.configure({**node.settings, "authorization.file": write(os.path.join(node.dir, "acl"), texts[i]),
                            **({"limits.user.max_connections": 3} if i == 2 else {"mqtt.max_inflight": 32})})
        nodes.start()
        one, two, three = map(nodes.name, range(3))
        self.assertRegex(self.ctl(nodes[0], "config", "diff", status=1),
                         rf"^authorization.file \(the contents\)\n  {one}: \S+\n  {two}, {three}: \S+\n"
                         rf"limits.user.max_connections\n  {one}, {two}: infinity\n  {three}: 3\n$")
        self.assertIn(f"{one} | {two}, {three}", self.alarm(nodes[0], "config_drift/authorization.file"))
        for node in nodes:
            write(os.path.join(node.dir, "acl"), texts[0])
        self.assertIn("authorization.file", self.ctl(nodes[0], "config", "diff", status=1))     # not in force yet
        nodes[2].configure({key: value for key, value in nodes[2].settings.items() if not key.startswith("limits.")})
        said = self.ctl(nodes[0], "reload", "--all-nodes")
        self.assertIn(f"{three}:\nchanged limits.user.max_connections: 3 -> infinity\n", said)
        self.assertEqual(self.ctl(nodes[0], "config", "diff"), "")
        until(lambda: "config_drift" not in nodes[0].ask("alarms"), WAIT, nodes.log)
        write(os.path.join(nodes[1].dir, "acl"), "nonsense\n")
        self.assertRegex(self.ctl(nodes[0], "reload", "--all-nodes", status=1), rf"(?s){two}:\n\S+acl:1: .*{three}:\n0 changed")
        nodes[1].kill()
        self.assertIn(f"no answer: {two}", self.ctl(nodes[0], "reload", "--all-nodes", status=1))

    def test_password_files_are_compared_by_their_contents(self) -> None:
        nodes = self.cluster(2, start=False)
        paths = [write(os.path.join(node.dir, "users"), "# nobody yet\n") for node in nodes]
        for node, path in zip(nodes, paths):
            node.configure({**node.settings, "authentication.password_file": path})
        nodes.start()
        self.assertEqual(self.ctl(nodes[0], "config", "diff"), "")
        write(paths[1], "anna:$7$101$c2FsdHNhbHRzYWx0$" + "A" * 86 + "==\n")
        self.assertIn("authentication.password_file (the contents)", self.ctl(nodes[0], "config", "diff", status=1))

    def test_a_node_that_joins_saves_its_own_and_takes_the_clusters(self) -> None:
        ports = [self.http_port(), self.http_port()]
        nodes = self.cluster(2, start=False, each={i: {"dashboard.listeners.http.enable": True, "cluster.static.seeds": "",
                                                       "dashboard.listeners.http.bind": f"127.0.0.1:{ports[i]}"} for i in range(2)})
        for node, key in zip(nodes, ("mqtt.max_inflight", "mqtt.max_mqueue_len")):
            node.start()
            self.ctl(node, "config", "set", key, "7")
        self.ctl(nodes[0], "admins", "passwd", "admin", PASSWORD)
        self.ctl(nodes[1], "cluster", "join", nodes.addresses[0])
        until(lambda: self.stored(nodes[1]) == {"mqtt.max_inflight": "7"}, WAIT, nodes.log)
        saved, = glob.glob(os.path.join(nodes[1].data, "left-out-*.export"))
        self.ctl(nodes[1], "import", saved)
        until(lambda: self.value(nodes[0], "mqtt.max_mqueue_len") == "7  # cluster", WAIT, nodes.log)

    def test_a_node_of_0_2_0_is_named_and_follows_after_its_upgrade(self) -> None:
        nodes = self.cluster(2, start=False, each={1: {"dashboard.listeners.http.enable": True,
                                                       "dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}"}})
        new, old = nodes
        old.program = released(RELEASE_0_2_0)
        nodes.start()
        self.assertIn(f"Not in force on {nodes.name(1)}: ", self.ctl(new, "config", "set", "mqtt.allow_anonymous", "false"))
        self.assertEqual(self.ctl(new, "config", "diff"), "")
        old.stop()
        old.program = None
        nodes.start([1])
        until(lambda: [self.code(new), self.code(old)] == [DENIED] * 2, WAIT, nodes.log)
