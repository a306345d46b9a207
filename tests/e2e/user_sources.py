# SPDX-License-Identifier: Apache-2.0
"""Fixtures for the tests of user sources: real databases with the users and ACL entries of EMQX 5, behind one interface."""
import hashlib
import subprocess
import types
import unittest
from typing import Any

from harness import Case, Node, Port, Raw, certs, until
from servers import Database, MariaDb, Redis, Slapd

BAD_PASSWORD, DENIED, UNAVAILABLE = 0x86, 0x87, 0x88
Record = dict[str, Any]


def sha256(text: str) -> str:
    return hashlib.sha256(text.encode()).hexdigest()


def quoted(text: str) -> str:
    return "'" + text.replace("'", "''") + "'"


class Store:
    """Each user has the password "secret", and may publish and subscribe to the topics that allow() has added."""
    server: Any
    record: Record      # of user_sources, without TLS
    tls_port: int

    def add(self, name: str) -> None:
        raise NotImplementedError

    def allow(self, name: str, topic: str) -> None:
        raise NotImplementedError

    def revoke(self, name: str, topic: str) -> None:
        raise NotImplementedError

    def delete(self, name: str) -> None:
        raise NotImplementedError


class Sql(Store):
    TABLES = ("CREATE TABLE mqtt_user (username VARCHAR(100), password_hash VARCHAR(200), salt VARCHAR(40), is_superuser BOOLEAN);"
              "CREATE INDEX names ON mqtt_user (username);"
              "CREATE TABLE mqtt_acl (id SERIAL, username VARCHAR(100), permission VARCHAR(9), action VARCHAR(9), topic VARCHAR(200),"
              " qos SMALLINT, retain SMALLINT)")
    QUERIES = {"user_query": "SELECT username, password_hash, salt, is_superuser FROM mqtt_user WHERE username = ${username}",
               "acl_query": "SELECT permission, action, topic, qos, retain FROM mqtt_acl WHERE username = ${username} ORDER BY id"}

    def ask(self, sql: str) -> None:
        self.server.ask(sql)

    def add(self, name: str) -> None:
        self.ask(f"INSERT INTO mqtt_user VALUES ({quoted(name)}, '{sha256('peppersecret')}', 'pepper', false)")

    def allow(self, name: str, topic: str) -> None:
        self.ask(f"INSERT INTO mqtt_acl (username, permission, action, topic) VALUES ({quoted(name)}, 'allow', 'all', {quoted(topic)})")

    def deny(self, name: str, topic: str) -> None:
        self.ask(f"INSERT INTO mqtt_acl (username, permission, action, topic) VALUES ({quoted(name)}, 'deny', 'all', {quoted(topic)})")

    def revoke(self, name: str, topic: str) -> None:
        self.ask(f"DELETE FROM mqtt_acl WHERE username = {quoted(name)} AND topic = {quoted(topic)}")

    def delete(self, name: str) -> None:
        self.ask(f"DELETE FROM mqtt_user WHERE username = {quoted(name)}")


class Postgres(Sql):
    def __init__(self, case: Any) -> None:
        self.server = Database(case)
        self.server.tls_enable(certs())
        self.tls_port = self.server.lock.number
        self.ask(self.TABLES)
        self.at = {"type": "pgsql", "server": f"127.0.0.1:{self.tls_port}", "database": "postgres", "username": "postgres"}
        self.record = {**self.at, **self.QUERIES}


class MySql(Sql):
    def __init__(self, case: Any) -> None:
        self.server = MariaDb(case, f"--ssl-cert={certs()}/server.pem", f"--ssl-key={certs()}/server.key", "--sql-mode=NO_BACKSLASH_ESCAPES")
        self.tls_port = self.server.port
        self.server.ask("CREATE DATABASE mqtt CHARACTER SET utf8mb4; USE mqtt;" + self.TABLES)
        self.at = {"type": "mysql", "server": f"127.0.0.1:{self.tls_port}", "database": "mqtt", "username": "root"}
        self.record = {**self.at, **self.QUERIES}

    def ask(self, sql: str) -> None:
        self.server.ask("SET NAMES utf8mb4; USE mqtt; " + sql)


class Keys(Store):
    def __init__(self, case: Any) -> None:
        port = Port()
        case.addCleanup(port.free)
        self.tls_port = port.number
        self.server = Redis(case, "--tls-port", str(port.number), "--tls-cert-file", certs() + "/server.pem", "--tls-key-file",
                            certs() + "/server.key", "--tls-auth-clients", "no", "--requirepass", "hush")
        self.at = {"type": "redis", "server": f"127.0.0.1:{self.server.port}", "database": 2, "password": "hush"}
        self.record = {**self.at, "user_query": "HMGET mqtt_user:${username} password_hash salt is_superuser",
                       "acl_query": "HGETALL mqtt_acl:${username}"}

    def ask(self, *words: str) -> None:
        subprocess.run(["redis-cli", "-e", "-p", str(self.server.port), "-a", "hush", "-n", "2", *words], capture_output=True, check=True)

    def add(self, name: str) -> None:
        self.ask("HSET", f"mqtt_user:{name}", "password_hash", sha256("peppersecret"), "salt", "pepper")

    def allow(self, name: str, topic: str) -> None:
        self.ask("HSET", f"mqtt_acl:{name}", topic, "all")

    def revoke(self, name: str, topic: str) -> None:
        self.ask("HDEL", f"mqtt_acl:{name}", topic)

    def delete(self, name: str) -> None:
        self.ask("DEL", f"mqtt_user:{name}")


class Directory(Store):
    program: Any = Slapd

    def __init__(self, case: Any) -> None:
        self.server = self.program(case)
        self.tls_port = self.server.tls.number
        self.at = {"type": "ldap", "server": f"127.0.0.1:{self.server.port}", "username": Slapd.ADMIN, "password": Slapd.PASSWORD}
        self.record = {**self.at, "base_dn": "dc=test", "filter": "(&(objectClass=device)(uid=${username}))"}

    @staticmethod
    def dn(name: str) -> str:
        return f"cn={sha256(name)[:12]},dc=test"

    def add(self, name: str, **more: str | list[str]) -> None:
        self.server.add(self.dn(name), **{"objectClass": "device", "cn": sha256(name)[:12], "uid": name, "userPassword": "secret", **more})

    def allow(self, name: str, topic: str) -> None:
        self.server.change(self.dn(name), "modify", ("add", "mqttPubSubTopic"), ("mqttPubSubTopic", topic))

    def revoke(self, name: str, topic: str) -> None:
        self.server.change(self.dn(name), "modify", ("delete", "mqttPubSubTopic"), ("mqttPubSubTopic", topic))

    def delete(self, name: str) -> None:
        self.server.change(self.dn(name), "delete")


class SourceCase(Case):
    """The tests of a class share one server, and have users of their own in it."""
    kind: Any
    store: Any

    @classmethod
    def setUpClass(cls) -> None:
        def skip(why: str) -> None:
            raise unittest.SkipTest(why)
        super().setUpClass()
        cls.store = cls.kind(types.SimpleNamespace(addCleanup=cls.addClassCleanup, skipTest=skip))

    def setUp(self) -> None:
        self.needs_covey()

    def node_with(self, record: Record | None = None, settings: Record | None = None, **keys: Any) -> Node:
        source = {"request_timeout": "30s", **(record or self.store.record), **keys}
        node: Node = self.node({"user_sources": {"db": source}, **(settings or {})})
        return node

    def login(self, node: Node, name: str, password: bytes | None = b"secret", expect: int | None = 0, client_id: str | None = None) -> Raw:
        client: Raw = self.connected(node, client_id, connect={"username": name, "password": password, "expect": expect}, timeout=40)
        return client

    def code(self, node: Node, name: str, password: bytes | None = b"secret") -> int:
        client = self.login(node, name, password, None)
        client.close()
        return int(client.connack.reason)

    def may(self, client: Raw, topic: str, **options: Any) -> bool:
        return bool(client.publish(topic, **{"qos": 1, **options}, expect=(0, 0x10, DENIED)).reason != DENIED)

    def await_login(self, node: Node, name: str) -> Raw:
        def attempt() -> Raw | None:
            client = self.login(node, name, expect=None)
            return None if client.connack.reason else client
        client: Raw = until(attempt, 40, node.log)
        return client
