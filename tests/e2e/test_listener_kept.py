# SPDX-License-Identifier: Apache-2.0
"""A listener whose removal or move waits for a restart keeps the values that are in force."""
from typing import Any

from api import cheap_hash
from harness import Node, Port, scratch, tls_context, until
from test_cluster_members import LOGIN
from test_cluster_settings import DENIED, WAIT, SettingsCase, write

BACKEND, DEFAULT, TLS = "listeners.tcp.backend", "listeners.tcp.default", "listeners.ssl.default"


def own_logins(listener: str) -> dict[str, Any]:
    return {f"{listener}.authentication": "[password_file]", f"{listener}.mountpoint": "staff/",
            f"{listener}.password_file": write(f"{scratch()}/staff", f"anna:{cheap_hash().decode()}\n")}


class KeptListener(SettingsCase):
    def reload(self, node: Node, settings: dict[str, Any]) -> str:
        node.configure(settings)
        return self.ctl(node, "reload")

    def with_backend(self, node: Node) -> dict[str, Any]:
        """Settings that give the port of the node's clients to the listener `backend`."""
        return {**node.settings, f"{DEFAULT}.enable": False, f"{BACKEND}.bind": f"127.0.0.1:{node.port}"}

    def assert_kept(self, node: Node, listener: str) -> None:
        self.assertEqual(self.code(node), DENIED)
        self.connected(node, connect=LOGIN)
        self.assertIn("staff/", self.value(node, f"{listener}.mountpoint"))

    def test_removed_renamed_disabled_and_moved(self) -> None:
        node, other = self.node(start=False), Port()
        self.addCleanup(other.free)
        at_start = self.with_backend(node)
        node.configure(at_start)
        node.start()
        self.reload(node, {**at_start, **own_logins(BACKEND)})
        removed = {f"{BACKEND}.bind": None}
        edits: list[dict[str, Any]] = [
            removed, {**removed, "mqtt.allow_anonymous": True}, {**removed, "listeners.tcp.staff.bind": at_start[f"{BACKEND}.bind"]},
            {f"{BACKEND}.enable": False}, {f"{BACKEND}.bind": f"127.0.0.1:{other.number}", f"{BACKEND}.allow_anonymous": True}]
        for n, edit in enumerate(edits):
            said = self.reload(node, {**at_start, **edit, "mqtt.max_inflight": n + 1})
            self.assert_kept(node, BACKEND)
            self.assertIn(f"restart {BACKEND}.authentication: [password_file] -> ", said)
            self.assertNotIn("changed listeners", said)
        self.assertIn(f"changed {BACKEND}.max_connections", self.reload(node, {**node.settings, f"{BACKEND}.max_connections": 99}))
        self.assertIn("0 need a restart", self.reload(node, at_start))
        self.assertEqual(self.code(node), 0)

    def test_default_listeners_that_leave_the_file(self) -> None:
        node = self.node({**own_logins(DEFAULT), **own_logins(TLS)}, tls=True)
        self.reload(node, dict.fromkeys((f"{DEFAULT}.bind", f"{TLS}.ssl_options.certfile", f"{TLS}.ssl_options.keyfile")))
        self.assert_kept(node, DEFAULT)
        with node.client(tls=True, context=tls_context()) as client:
            client.connect(**LOGIN)

    def test_a_deleted_cluster_listener_does_not_return_as_it_started(self) -> None:
        node = self.node(start=False)
        at_start = self.with_backend(node)
        node.configure(at_start)
        node.start()
        self.ctl(node, "config", "set", BACKEND, f"{{bind: '127.0.0.1:{node.port}', allow_anonymous: false}}")
        self.reload(node, {**at_start, f"{BACKEND}.bind": None})
        self.ctl(node, "config", "unset", BACKEND)
        self.assertFalse(node.accepts(node.port))
        self.assertIn(f"restart {BACKEND}.bind", self.reload(node, at_start))

    def test_a_disabled_listener_does_not_take_the_users_of_the_node(self) -> None:
        users = write(f"{scratch()}/users", f"bob:{cheap_hash().decode()}\n")
        node = self.node({**own_logins(DEFAULT), f"{DEFAULT}.enable": False, "authentication.password_file": users}, start=False)
        self.ctl(node.spawn().wait_ctl(), "listeners", "start", "tcp:default")
        self.assertEqual(self.connected(node, connect={**LOGIN, "username": "bob", "expect": None}).connack.reason, DENIED)

    def test_a_restart_inside_the_process(self) -> None:
        """Of two clusters that are joined, one restarts."""
        clusters = [self.cluster(2, each={i: {"node.name": f"covey@{name}{i}"} for i in range(2)}) for name in "ab"]
        nodes = [cluster[0] for cluster in clusters]
        until(lambda: all("cluster id" in node.ask("cluster", "status") for node in nodes), WAIT, nodes[0].log)
        for node in nodes:
            at_start = node.settings
            self.reload(node, {**at_start, **own_logins(DEFAULT)})
            self.reload(node, {**at_start, f"{DEFAULT}.enable": False})
        nodes[1].cli("ctl", "cluster", "join", clusters[0].addresses[0], timeout=180)
        restarted = until(lambda: [node for node in nodes if node.log().count("node started") > 1], WAIT, nodes[1].log)
        self.assertIn("staff/", self.value(restarted[0], f"{DEFAULT}.mountpoint"))
