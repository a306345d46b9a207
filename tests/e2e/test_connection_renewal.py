# SPDX-License-Identifier: Apache-2.0
"""A server refuses new connections, and still serves the old ones."""
import itertools
import socket
from collections.abc import Callable
from typing import Any

from actions import ActionCase
from harness import until
from servers import MariaDb, Redis, TcpProxy
from test_rules import Receiver
from user_sources import UNAVAILABLE, Postgres, SourceCase

WAIT = 40
ROW = {"sql": "INSERT INTO came VALUES (1)"}


class Renewal(SourceCase, ActionCase):
    kind: Any = Postgres

    def limited_role(self, name: str) -> Callable[[int], None]:
        """Adds a role and a device's user of this name. Returns the function that limits the role's connections."""
        self.store.add(name)
        self.store.ask(f"CREATE ROLE {name} LOGIN; GRANT SELECT ON ALL TABLES IN SCHEMA public TO {name}")
        return lambda limit: self.store.ask(f"ALTER ROLE {name} CONNECTION LIMIT {limit}")

    def backends(self, role: str) -> set[str]:
        return set(self.store.server.ask(f"SELECT pid FROM pg_stat_activity WHERE usename = '{role}'"))

    def test_logins_go_on_until_a_successor_works(self) -> None:
        limit = self.limited_role("anna")
        query = "SELECT * FROM mqtt_user WHERE username = ${username} AND 1 / (length(${username}) - 1) >= 0"
        node = self.node_with(username="anna", connection_max_age="1s", user_query=query)
        self.login(node, "anna")
        limit(0)

        def has_alarm() -> bool:
            self.assertEqual(self.code(node, "anna"), 0)
            return "user_source_renewal/db" in node.ask("alarms")
        until(has_alarm, WAIT, node.log)
        self.assertIn("too many connections", node.ask("alarms"))
        self.assertNotEqual(self.code(node, "x"), 0, "the server rejects this query")
        self.assertTrue(has_alarm())
        old = self.backends("anna")
        limit(-1)
        until(lambda: not has_alarm() and not old & self.backends("anna"), WAIT, node.log)

    def test_an_old_connection_ends_at_last(self) -> None:
        limit = self.limited_role("bert")
        node = self.node_with(username="bert", connection_max_age="1s", connection_max_overdue="1s")
        self.login(node, "bert")
        limit(0)
        until(lambda: self.code(node, "bert") == UNAVAILABLE, WAIT, node.log)

    def test_actions_go_on_until_a_successor_works(self) -> None:
        maria, web = MariaDb(self), Receiver(self)
        maria.ask("CREATE DATABASE plant; CREATE TABLE plant.came (n INT)")
        self.store.ask("CREATE TABLE came (n int)")
        servers: dict[str, Any] = {
            "pgsql": (self.store.tls_port, {"database": "postgres"}, ROW), "mysql": (maria.port, {"database": "plant"}, ROW),
            "redis": (Redis(self).port, {}, {"command_template": ["INCR", "n"]}),
            "influxdb": (Receiver(self).port, {"org": "o", "bucket": "b"}, {"write_syntax": "heat n=1"})}
        proxies = {kind: TcpProxy(self, port) for kind, (port, _, _) in servers.items()}
        kinds = {kind: ({**keys, "server": proxies[kind].address}, to) for kind, (_, keys, to) in servers.items()}
        kinds["http"] = ({"url": f"http://127.0.0.1:{web.port}", "pool_size": 1}, {})
        limits = {"connection_max_age": "2s", "connection_max_idle": "infinity", "request_timeout": "30s"}
        node = self.node({"rule_engine.connectors": {kind: {"srv": {**keys, **limits}} for kind, (keys, _) in kinds.items()},
                          "rule_engine.actions": {kind: {"out": {"connector": "srv", "parameters": to}} for kind, (_, to) in kinds.items()},
                          "rule_engine.rules": {"all": {"sql": 'SELECT payload FROM "out"', "actions": [f"{kind}:out" for kind in kinds]}}})
        client, counter = self.connected(node), itertools.count(1)

        def alarms_after_a_message() -> int:
            self.send(client, "out", [1])
            done = f"queuing=0 success={next(counter)} "
            until(lambda: node.ask("rules", "actions").count(done) == len(kinds), WAIT, lambda: node.ask("rules", "actions"))
            return int(node.ask("alarms").count("action_renewal/"))
        self.assertEqual(alarms_after_a_message(), 0)
        web.server.server.socket.shutdown(socket.SHUT_RDWR)
        web.server.server.shutdown()
        for proxy in proxies.values():
            proxy.target = None
        until(lambda: alarms_after_a_message() == len(kinds), WAIT, lambda: node.ask("alarms"))
        self.assertEqual(alarms_after_a_message(), len(kinds))
        old = {kind: set(proxy.flows) for kind, proxy in proxies.items()}
        for kind, proxy in proxies.items():
            proxy.target = servers[kind][0]
        web.leave()
        web.come_back()
        until(lambda: not alarms_after_a_message() and not any(old[kind] & set(proxies[kind].flows) for kind in old), WAIT, node.log)
