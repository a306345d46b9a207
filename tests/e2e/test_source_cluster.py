# SPDX-License-Identifier: Apache-2.0
"""Three nodes and their user sources: a node that alone cannot reach a source, and the rows that nodes keep for an outage."""
import pathlib
import socket
import subprocess
import types
from collections.abc import Callable
from typing import Any

from api import Api, ApiClusterCase
from harness import RELEASE_0_3_0, Node, Port, Raw, accepts, die_with_parent, scratch, until
from servers import TcpProxy, found
from user_sources import DENIED, UNAVAILABLE, Postgres, SourceCase

GUIDE = pathlib.Path(__file__).parents[2] / "docs/guide/proxies.md"


class SourcesOfThreeNodes(SourceCase, ApiClusterCase):
    kind = Postgres

    def haproxy(self, nodes: Any, http_ports: list[int], guide: str) -> tuple[Any, str]:
        """With the health check of a guide. Returns something to connect to as to a node, and the socket with the statistics."""
        port, folder = Port(), scratch()
        self.addCleanup(port.free)
        lines = guide.split("```haproxy\n")[1].split("```")[0].splitlines()
        self.assertIn("on-marked-down shutdown-sessions", lines[-1])
        lines = [line.replace(":1883", f"127.0.0.1:{port.number}") for line in lines if not line.startswith("    server ")]
        lines += [f"    server n{i} 127.0.0.1:{node.port} check port {http} inter 300ms on-marked-down shutdown-sessions"
                  for i, (node, http) in enumerate(zip(nodes, http_ports))]
        lines = ["global", f"    stats socket {folder}/stats", "    maxconn 100", *lines, "    timeout check 20s", ""]
        pathlib.Path(folder, "conf").write_text("\n".join(lines), encoding="utf-8")
        process = subprocess.Popen([found(self, "/usr/sbin/haproxy"), "-q", "-db", "-f", folder + "/conf"], preexec_fn=die_with_parent)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        until(lambda: accepts(port.number), 20, "HAProxy")
        return types.SimpleNamespace(client=lambda **options: Raw(port=port.number, **options)), folder + "/stats"

    @staticmethod
    def states(stats: str) -> list[str]:
        with socket.socket(socket.AF_UNIX) as sock:
            sock.connect(stats)
            sock.sendall(b"show stat\n")
            return [line.split(",")[17] for line in sock.makefile() if line.startswith("covey,n")]

    def test_a_node_that_alone_cannot_reach_a_source(self) -> None:
        self.store.add("anna")
        self.store.allow("anna", "t")
        proxies, ports = [TcpProxy(self, self.store.tls_port) for _ in range(3)], [self.http_port() for _ in range(3)]
        nodes = self.cluster(3, each={i: {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{ports[i]}",
                                          "user_sources": {"db": {**self.store.record, "server": proxies[i].address, "request_timeout": "30s"}}}
                                      for i in range(3)})

        def statuses() -> list[int]:
            return [Api(port).raw("GET", "/readyz").status for port in ports]
        until(lambda: statuses() == [200] * 3, 60, nodes.log)
        front, stats = self.haproxy(nodes, ports, GUIDE.read_text(encoding="utf-8"))
        clients = [self.login(front, "anna") for _ in range(3)]
        proxies[2].cut()
        until(lambda: statuses() == [200, 200, 503], 40, nodes.log)
        self.assertRegex(nodes[2].ask("health"), "cannot reach the user source db, which covey@n[12] reaches")
        until(lambda: self.states(stats) == ["UP", "UP", "NOLB"], 30, lambda: self.states(stats))
        self.assertEqual([self.code(front, "anna") for _ in range(6)], [0] * 6)
        self.assertTrue(all(self.may(client, "t") for client in clients))

        def settles(condition: Any) -> None:
            """The first two nodes stay ready all the time."""
            def is_done() -> bool:
                now = statuses()
                self.assertEqual(now[:2], [200, 200])
                return bool(now[2] == 200 and condition())
            until(is_done, 40, nodes.log)
        for proxy in proxies[:2]:
            proxy.cut()
        settles(lambda: nodes[0].ask("auth", "sources").count("failing") == 3)
        for proxy in proxies:
            proxy.target = self.store.tls_port
        settles(lambda: nodes[0].ask("auth", "sources").count("db ok") == 3)
        self.assertTrue(all(self.may(client, "t") for client in clients))

    def test_the_check_of_the_manual_of_0_3_0_drops_no_client(self) -> None:
        self.store.add("olga")
        self.store.allow("olga", "t")
        proxy, port = TcpProxy(self, self.store.tls_port), self.http_port()
        source = {**self.store.record, "request_timeout": "30s"}
        nodes = self.cluster(2, {"user_sources": {"db": source}}, each={1: {
            "dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port}",
            "user_sources": {"db": {**source, "server": proxy.address}}}})
        until(lambda: Api(port).raw("GET", "/readyz").status == 200, 60, nodes.log)
        checks = TcpProxy(self, port)
        guide = subprocess.run(["git", "-C", GUIDE.parent, "show", f"{RELEASE_0_3_0}:docs/guide/proxies.md"],
                               capture_output=True, text=True, check=False).stdout
        if not guide:
            self.skipTest(f"no commit {RELEASE_0_3_0} in this tree")
        front, stats = self.haproxy([nodes[1]], [checks.port], guide)
        client = self.login(front, "olga")
        proxy.cut()
        self.assertEqual(self.code(front, "olga"), UNAVAILABLE)
        judges_sources = "0.3.0" not in nodes[1].cli("version").stdout
        until(lambda: not judges_sources or Api(port).raw("GET", "/readyz").status == 503, 40, nodes.log)
        before = checks.accepted
        until(lambda: checks.accepted > before + 4, 40, "more checks than HAProxy needs for its verdict")
        self.assertEqual(self.states(stats), ["UP"])
        self.assertTrue(self.may(client, "t"))
        if judges_sources:
            nodes[1].ask("config", "set", "cluster.ready_needs_user_sources", "false")
            until(lambda: [Api(port).raw("GET", path).status for path in ("/readyz", "/readyz?user_sources=404")] == [200, 404], 20, nodes.log)
            nodes[1].ask("config", "set", "cluster.ready_needs_user_sources", "true")
            until(lambda: self.states(stats) == ["DOWN"], 30, nodes.log)

    def test_changes_reach_the_clients_of_a_node_that_is_cut_off(self) -> None:
        names = ["stays", "loses", "deleted"]
        for name in names:
            self.store.add(name)
            self.store.allow(name, "t")
        self.store.ask("CREATE VIEW logins AS SELECT * FROM mqtt_user; GRANT SELECT ON logins TO PUBLIC")
        proxies = [TcpProxy(self, self.store.tls_port) for _ in range(3)]
        source = {**self.store.record, "request_timeout": "30s", "stale_ttl": "1h", "refresh_interval": "1s",
                  "user_query": "SELECT * FROM logins WHERE username = ${username}"}
        nodes = self.cluster(3, each={i: {"user_sources": {"db": {**source, "server": proxies[i].address}}} for i in range(3)})
        stays, loses, deleted = (self.login(nodes[2], name) for name in names)
        proxies[2].cut()
        until(lambda: nodes[0].ask("auth", "sources").count("failing") == 1, 40, nodes.log)
        self.store.revoke("loses", "t")
        self.store.delete("deleted")
        deleted.expect_disconnect(DENIED, timeout=40)
        until(lambda: not self.may(loses, "t"), 40, nodes.log)
        self.assertEqual([self.code(nodes[2], name) for name in ("stays", "deleted")], [0, UNAVAILABLE], "by the stale rows")
        proxies[0].cut()
        self.store.allow("loses", "new")
        until(lambda: self.may(loses, "new"), 40, nodes.log)
        self.assertTrue(self.may(stays, "t"))
        self.store.ask("ALTER VIEW logins RENAME TO away")      # no node can read a user
        self.store.revoke("loses", "new")
        until(lambda: not self.may(loses, "new"), 40, nodes.log)
        self.assertTrue(self.may(stays, "t"))

    def deletion_follows_despite(self, fault: Callable[[TcpProxy], None]) -> None:
        """The deleted user's client is behind so many others that a timeout for each of them would take minutes."""
        stays, goes = f"stays-{fault.__name__}", f"goes-{fault.__name__}"
        for name in (stays, goes):
            self.store.add(name)
            self.store.allow(name, "t")
        proxy = TcpProxy(self, self.store.tls_port)
        source = {**self.store.record, "request_timeout": "3s", "refresh_interval": "1h"}
        nodes = self.cluster(3, {"user_sources": {"db": source}}, each={2: {"user_sources": {"db": {**source, "server": proxy.address}}}})
        *others, deleted = (self.await_login(nodes[2], name) for name in [stays] * 100 + [goes])
        self.store.delete(goes)
        fault(proxy)
        nodes[0].ask("auth", "refresh")
        deleted.expect_disconnect(DENIED, timeout=60)
        self.assertTrue(all(self.may(client, "t") for client in others))

    def test_a_locked_table_of_acls_holds_up_no_deletion(self) -> None:
        def lock(_: TcpProxy) -> None:
            self.addCleanup(self.store.server.begin("BEGIN; LOCK TABLE mqtt_acl; SELECT pg_sleep(600)").wait)
            self.addCleanup(self.store.ask, "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
            until(lambda: "pg_sleep" in " ".join(self.store.server.ask("SELECT query FROM pg_stat_activity WHERE wait_event = 'PgSleep'")), 20, "the lock")
        self.deletion_follows_despite(lock)

    def test_a_silent_link_and_a_broken_query_hold_up_no_deletion(self) -> None:
        def silence(proxy: TcpProxy) -> None:
            proxy.target = self.enterContext(socket.create_server(("127.0.0.1", 0))).getsockname()[1]
            proxy.forget()
            self.store.ask("ALTER TABLE mqtt_acl RENAME TO no_acl")
            self.addCleanup(self.store.ask, "ALTER TABLE no_acl RENAME TO mqtt_acl")
        self.deletion_follows_despite(silence)

    def test_stale_rows_admit_no_deleted_user(self) -> None:
        proxy = TcpProxy(self, self.store.tls_port)
        source = {**self.store.record, "server": proxy.address, "request_timeout": "30s", "stale_ttl": "7d", "refresh_interval": "2s"}
        nodes = self.cluster(3, {"user_sources": {"db": source}})
        names = ["kept", "named", "read", "any"]
        for name in names:
            self.store.add(name)

        def codes(name: str) -> list[int]:
            return [self.code(node, name) for node in nodes]
        self.assertEqual([codes(name) for name in names], [[0] * 3] * 4)
        client = self.login(nodes[0], "read")
        for name in ("named", "read"):
            self.store.delete(name)
        nodes[0].ask("auth", "refresh", "named")
        client.expect_disconnect(DENIED, timeout=40)
        proxy.cut()
        self.assertEqual(codes("named"), [UNAVAILABLE] * 3)
        until(lambda: codes("read") == [UNAVAILABLE] * 3, 20, nodes.log)

        nodes[0].ask("auth", "refresh")     # during the outage
        other: Node = nodes[1]
        other.configure({**other.settings, "user_sources": {"db": source, "more": {**source, "stale_ttl": "1h"}}})
        self.assertEqual(other.cli("ctl", "reload").returncode, 0)
        self.assertEqual(codes("kept"), [0] * 3)

        proxy.target = self.store.tls_port
        until(lambda: nodes[0].ask("auth", "sources").count("db ok") == 3, 40, nodes.log)
        self.assertEqual(codes("any"), [0] * 3)
        self.store.delete("any")
        nodes[0].ask("auth", "refresh")
        proxy.cut()
        self.assertEqual(codes("any"), [UNAVAILABLE] * 3)
