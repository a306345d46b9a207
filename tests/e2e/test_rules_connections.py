# SPDX-License-Identifier: Apache-2.0
"""Connectors reach their servers as the servers' manuals have it: TLS, all addresses of a name, proxies."""
import base64
import http.server
import threading
from typing import Any

from actions import ActionCase, node_with_mount
from harness import Port, certs, scratch, until
from servers import Database, Kafka, MariaDb, Redis, TcpProxy
from test_rules import Receiver

ROW = {"sql": "INSERT INTO came VALUES (${payload.v})"}


class HeldRequest(http.server.BaseHTTPRequestHandler):
    """Notes the client's port, and answers once the server's gate is open."""
    protocol_version = "HTTP/1.1"
    server: Any

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers["Content-Length"]))
        self.server.ports.append(self.client_address[1])
        self.server.gate.wait(60)
        self.wfile.write(b"HTTP/1.1 204 No Content\r\n\r\n")


class Connections(ActionCase):
    def node_with_two_addresses(self, connector: dict[str, Any]) -> Any:
        """The node has a hosts file of its own, in which db.test is ::1 and then 127.0.0.1."""
        folder = scratch()
        with open(folder + "/hosts", "w", encoding="utf-8") as file:
            file.write("::1 db.test\n127.0.0.1 db.test\n")
        return node_with_mount(self, self.settings(connector, out=ROW), folder + "/hosts", "/etc/hosts")

    def arrives(self, node: Any) -> None:
        self.send(self.connected(node, "a"), "out", [1])
        self.shows(node, "out", "on queuing=0 success=1")

    def test_postgres(self) -> None:
        self.kind = "pgsql"
        db = Database(self)
        db.tls_enable(certs())
        db.ask("CREATE TABLE came (n int)")
        with self.subTest("TLS with the system's CAs"):
            connector = {"server": f"localhost:{db.lock.number}", "database": "postgres", "ssl": {"enable": True}}
            self.arrives(self.node(self.settings(connector, out=ROW), env={"SSL_CERT_FILE": certs() + "/ca.pem", "HOME": scratch()}))
        with self.subTest("the second address"):
            self.arrives(self.node_with_two_addresses({"server": f"db.test:{db.lock.number}", "database": "postgres"}))

    def test_mysql(self) -> None:
        self.kind = "mysql"
        db = MariaDb(self)
        db.ask("CREATE DATABASE plant; CREATE TABLE plant.came (n INT)")
        with self.subTest("TLS is asked for, and the server has none"):
            node = self.node_to({"server": f"127.0.0.1:{db.port}", "database": "plant", "ssl": {"enable": True, "verify": "verify_none"}}, out=ROW)
            self.send(self.connected(node, "a"), "out", [1])
            self.shows(node, "out", "waits queuing=1 .*retried=[1-9].*(TLS|SSL)")
            self.assertEqual(db.ask("SELECT n FROM plant.came"), [])
        with self.subTest("the second address"):
            self.arrives(self.node_with_two_addresses({"server": f"db.test:{db.port}", "database": "plant"}))

    def test_postgres_writes_to_the_first_host_that_takes_writes(self) -> None:
        self.kind = "pgsql"
        standby, primary, closed = Database(self), Database(self), Port()
        self.addCleanup(closed.free)
        primary.ask("CREATE TABLE came (n int)")
        standby.ask("ALTER DATABASE postgres SET default_transaction_read_only = on")
        hosts = ", ".join(f"127.0.0.1:{port.number}" for port in (closed, standby.lock, primary.lock))
        node = self.node({**self.settings({"server": hosts, "database": "postgres"}, out=ROW), "user_sources": {"db": {
            "type": "pgsql", "server": hosts, "database": "postgres", "username": "postgres", "request_timeout": "30s",
            "target_session_attrs": "read-write", "acl_query": "SELECT 'allow' AS permission, 'all' AS action, '#' AS topic FROM came RIGHT JOIN"
                                                               " (SELECT 1) one ON false"}}})
        self.arrives(node)

    def test_connections_are_replaced(self) -> None:
        """A failover behind a proxy reaches a busy connection, and an idle one is closed."""
        self.kind = "redis"
        old, new = Redis(self), Redis(self)
        proxy = TcpProxy(self, old.port)
        node = self.node_to({"server": proxy.address, "connection_max_age": "2s"}, out={"command_template": ["INCR", "n"]})
        self.arrives(node)
        client = self.connected(node, "b")
        proxy.target = new.port
        until(lambda: self.send(client, "out", [1]) or new.ask("EXISTS", "n") == ["1"], self.patience_s, node.log)
        proxy = TcpProxy(self, old.port)
        self.arrives(self.node_to({"server": proxy.address, "connection_max_idle": "3s", "connection_max_age": "infinity"},
                                  out={"command_template": ["INCR", "n"]}))
        until(lambda: not proxy.flows, self.patience_s, "the end of the connection")

    def test_an_http_connection_is_replaced(self) -> None:
        self.kind = "http"
        server: Any = http.server.ThreadingHTTPServer(("127.0.0.1", 0), HeldRequest)
        server.ports, server.gate = [], threading.Event()
        server.gate.set()
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        node = self.node_to({"url": f"http://127.0.0.1:{server.server_port}", "pool_size": 1, "connection_max_age": "1s"}, out={})
        client = self.connected(node, "a")
        until(lambda: self.send(client, "out", [1]) or len(set(server.ports)) > 1, self.patience_s, node.log)

    def test_the_http_pool_stays_open_between_bursts(self) -> None:
        self.kind = "http"
        server: Any = http.server.ThreadingHTTPServer(("127.0.0.1", 0), HeldRequest)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        node = self.node_to({"url": f"http://127.0.0.1:{server.server_port}", "pool_size": 8, "request_timeout": "60s"}, out={})
        clients, bursts = [self.connected(node, f"c{i}") for i in range(12)], []
        for sent in (12, 25):
            server.ports, server.gate = [], threading.Event()
            for client in clients:
                self.send(client, "out", [1])
            until(lambda: len(server.ports) == 8, self.patience_s, node.log)
            server.gate.set()
            self.shows(node, "out", f"queuing=0 success={sent} ")
            self.send(clients[0], "out", [1])       # a single transfer, for which libcurl would keep four connections
            self.shows(node, "out", f"queuing=0 success={sent + 1} ")
            bursts.append(set(server.ports))
        self.assertEqual(bursts[0], bursts[1])

    def test_a_server_that_is_back_ends_the_backoff(self) -> None:
        """After six failures, the backoff is 16 s."""
        self.kind, receiver = "http", Receiver(self)
        receiver.leave()
        node = self.node_to({"url": f"http://127.0.0.1:{receiver.port}"}, out={"path": "/in"})
        self.send(self.connected(node, "a"), "out", [1])
        self.shows(node, "out", "retried=6")
        receiver.come_back()
        until(receiver.bodies, 12, node.log)

    def test_a_proxy(self) -> None:
        """Nothing listens at the server's port, and the environment's no_proxy has no effect."""
        proxy, port = Receiver(self), Port()
        self.addCleanup(port.free)
        keys = {"proxy": f"http://127.0.0.1:{proxy.port}", "proxy_username": "plant", "proxy_password": "hush"}
        server = f"127.0.0.1:{port.number}"
        cases: list[tuple[str, dict[str, Any], dict[str, Any], str]] = [
            ("http", {"url": "http://" + server}, {"path": "/in"}, "/in"),
            ("influxdb", {"server": server, "org": "o", "bucket": "b"}, {"write_syntax": "heat n=${payload.v}"}, "/api/v2/write?precision=ns&org=o&bucket=b")]
        for kind, connector, parameters, path in cases:
            with self.subTest(kind):
                self.kind = kind
                self.arrives(self.node(self.settings({**connector, **keys}, out=parameters), env={"no_proxy": "127.0.0.1"}))
                _, target, headers, _ = [one for one in proxy.server.asked if one[3]][-1]
                self.assertEqual(target, f"http://{server}{path}")
                self.assertEqual(headers["Proxy-Authorization"], "Basic " + base64.b64encode(b"plant:hush").decode())

    def test_the_request_versions_that_kafka_4_has_left(self) -> None:
        """Kafka 4 has removed Produce 0 to 2 with their old record formats, Fetch 0 to 3 and ListOffsets 0. The library picks the
        record format by the versions that a server offers."""
        self.kind = "kafka"
        server = Kafka(self)
        server.topic("heat")
        for api, oldest, newest in ((Kafka.PRODUCE, 3, 7), (Kafka.FETCH, 4, 11), (Kafka.LIST_OFFSETS, 1, 5)):
            server.versions(api, oldest, newest)
        ways = {"plain": {}, "leader": {"required_acks": "leader_only"}, **{c: {"compression": c} for c in ("gzip", "snappy", "lz4", "zstd")}}
        node = self.node_to({"bootstrap_hosts": server.hosts},
                            **{name: {"topic": "heat", "value": "${payload.v}", "headers": {"a": "b"}, **way} for name, way in ways.items()})
        sender = self.connected(node, "a")
        for name in ways:
            self.send(sender, name, [name * 100])
            self.shows(node, name, "queuing=0 success=1 failed=0 retried=0")
        self.assertEqual([value for _, value in server.messages("heat")], [name.encode() * 100 for name in ways])

    def test_a_scram_login_that_fails_names_an_old_librdkafka(self) -> None:
        self.kind = "kafka"
        server = Kafka(self)
        if server.lib.rd_kafka_version() >= 0x02060100:
            self.skipTest("this librdkafka can log in to Kafka 4")
        node = self.node_to({"bootstrap_hosts": server.hosts, "authentication": {"mechanism": "scram_sha_512", "username": "a", "password": "b"}},
                            out={"topic": "heat"})
        until(lambda: "SCRAM to Kafka 4 needs librdkafka 2.6.1" in node.log(), self.patience_s, node.log)
        self.assertIn("install a newer one, or use mechanism plain with TLS", node.log())
