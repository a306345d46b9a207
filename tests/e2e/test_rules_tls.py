# SPDX-License-Identifier: Apache-2.0
"""Connectors that speak TLS: a certificate is believed when its authority is known, and a slow server."""
import json
import re
import shutil
import ssl
import subprocess
import threading
import time

from actions import node_with_mount
from api import ApiCase
from harness import certs, scratch, until
from servers import Database, MariaDb, Redis
from test_rules import Receiver


class Trust(ApiCase):
    """Each server has a certificate of an authority that the system does not know."""

    def node_to(self, kind, connector, parameters, **tls):
        return self.node({"rule_engine.connectors": {kind: {"srv": {**connector, "ssl": {"enable": True, **tls}}}},
                          "rule_engine.actions": {kind: {"out": {"connector": "srv", "parameters": parameters}}},
                          "rule_engine.rules": {"all": {"sql": 'SELECT payload.n AS n, clientid FROM "t"', "actions": [f"{kind}:out"]}}})

    def trusts(self, kind, connector, parameters, came):
        """Not without the authority; with it, and when told to believe anything."""
        strict = self.node_to(kind, connector, parameters)
        self.connected(strict, "a").publish("t", b'{"n": 1}', qos=1, expect=(0,))
        until(lambda: f"action waits action={kind}:out" in strict.log(), 40, strict.log)
        self.assertFalse(came(1))
        strict.kill()
        for n, tls in ((2, {"cacertfile": certs() + "/ca.pem"}), (3, {"verify": "verify_none"})):
            with self.subTest(kind=kind, **tls):
                node = self.node_to(kind, connector, parameters, **tls)
                self.connected(node, "a").publish("t", json.dumps({"n": n}).encode(), qos=1, expect=(0,))
                until(lambda: came(n), 40, node.log)    # pylint: disable=cell-var-from-loop
                node.kill()
        self.assertFalse(came(1))

    def receiver(self):
        receiver, context = Receiver(self), ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(certs() + "/server.pem", certs() + "/server.key")
        receiver.server.server.socket = context.wrap_socket(receiver.server.server.socket, server_side=True)
        return receiver

    def test_http(self):
        receiver = self.receiver()
        self.trusts("http", {"url": f"https://localhost:{receiver.port}"}, {"body": "${n}"}, lambda n: n in receiver.bodies())

    def test_a_named_authority_replaces_those_of_the_system(self):
        """The node's system knows the authority of the servers, and cacertfile names another one."""
        system, other = scratch(), scratch() + "/other.pem"
        shutil.copy(certs() + "/ca.pem", system + "/ca-certificates.crt")
        subprocess.run(["openssl", "rehash", system], check=True)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=other",
                        "-keyout", other + ".key", "-out", other], check=True, capture_output=True)
        url, head = f"https://localhost:{self.receiver().port}", self.node(tls=True)
        servers = {"http": ({"url": url}, {}), "mqtt": ({"server": f"localhost:{head.tls_port}"}, {"topic": "up"})}
        trusts = {"system": {"enable": True}, "named": {"enable": True, "cacertfile": other}}
        node = node_with_mount(self, {
            "rule_engine.connectors": {kind: {name: {**at, "ssl": tls} for name, tls in trusts.items()} for kind, (at, _) in servers.items()},
            "rule_engine.actions": {kind: {name: {"connector": name, "parameters": to} for name in trusts} for kind, (_, to) in servers.items()},
            "rule_engine.rules": {"all": {"sql": 'SELECT payload FROM "t"', "actions": [f"{kind}:{name}" for kind in servers for name in trusts]}}},
            system, "/etc/ssl/certs")
        self.connected(node, "a").publish("t", b"1", qos=1)
        for kind in servers:
            for line in (f"{kind}:system on queuing=0 success=1", f"{kind}:named waits queuing=1 success=0 .*SSL peer certificate"):
                until(lambda: re.search(line, node.ask("rules", "actions")), 40, lambda: node.ask("rules", "actions"))
        for file in (None, other):
            asking = node_with_mount(self, {"authentication.http.url": url, "authentication.http.request_timeout": "20s",
                                            "authentication.http.ssl.cacertfile": file}, system, "/etc/ssl/certs")
            self.assertEqual(self.connected(asking, "b", connect={"expect": None}).connack.reason == 0x88, file is not None)

    def test_a_file_that_is_missing_is_waited_for(self):
        receiver, folder = self.receiver(), scratch()
        node = self.node_to("http", {"url": f"https://localhost:{receiver.port}"}, {"body": "${n}"}, cacertfile=folder + "/ca.pem")
        actions = lambda: node.cli("ctl", "rules", "actions").stdout     # noqa: E731
        self.connected(node, "a").publish("t", b'{"n": 1}', qos=1, expect=(0,))
        until(lambda: re.search("queuing=1 .* failed=0 retried=[1-9]", actions()), 40, actions)
        shutil.copy(certs() + "/ca.pem", folder)
        until(lambda: receiver.bodies() == [1], 60, actions)

    def test_mqtt(self):
        head = self.node(tls=True)
        listener, got = self.connected(head, "listener"), []
        listener.subscribe("up")

        def came(n):
            got.extend(int(packet.payload) for packet in listener.poll(0.1) if packet.topic == "up")
            return n in got

        self.trusts("mqtt", {"server": f"localhost:{head.tls_port}"}, {"topic": "up", "payload": "${n}"}, came)

    def test_redis(self):
        server = Redis(self, "--tls-port", "0")
        server.kill()
        server.options = ("--port", "0", "--tls-port", str(server.port), "--tls-cert-file", certs() + "/server.pem", "--tls-key-file",
                          certs() + "/server.key", "--tls-ca-cert-file", certs() + "/ca.pem", "--tls-auth-clients", "no")
        ask = lambda *words: server.ask(*words, options=("--tls", "--insecure"))     # noqa: E731
        server.is_there = lambda: ask("PING") == ["PONG"]
        server.start()
        self.trusts("redis", {"server": f"localhost:{server.port}"}, {"command_template": ["SADD", "came", "${n}"]},
                    lambda n: str(n) in ask("SMEMBERS", "came"))

    def test_mysql(self):
        server = MariaDb(self, f"--ssl-cert={certs()}/server.pem", f"--ssl-key={certs()}/server.key", "--require-secure-transport=on")
        server.ask("CREATE DATABASE plant; CREATE TABLE plant.came (n INT)")
        self.trusts("mysql", {"server": f"localhost:{server.port}", "database": "plant"}, {"sql": "INSERT INTO came VALUES (${n})"},
                    lambda n: str(n) in server.ask("SELECT n FROM plant.came"))

    def test_postgres(self):
        database = Database(self)
        database.tls_enable(certs())
        database.ask("CREATE TABLE came (n INT)")
        self.trusts("pgsql", {"server": f"localhost:{database.lock.number}", "database": "postgres"}, {"sql": "INSERT INTO came VALUES (${n})"},
                    lambda n: str(n) in database.ask("SELECT n FROM came"))


class Slow(ApiCase):
    def node_to(self, receiver, **connector):
        return self.node({"rule_engine.connectors": {"http": {"srv": {"url": f"http://127.0.0.1:{receiver.port}", **connector}}},
                          "rule_engine.actions": {"http": {"out": {"connector": "srv", "parameters": {"body": '["${clientid}", ${n}]'}}}},
                          "rule_engine.rules": {"all": {"sql": 'SELECT payload.n AS n, clientid FROM "t"', "actions": ["http:out"]}}})

    def publish(self, client, numbers):
        for n in numbers:
            client.publish("t", json.dumps({"n": n}).encode(), qos=1, expect=(0,))

    def of(self, receiver, client):
        return list(dict.fromkeys(n for name, n in receiver.bodies() if name == client))

    def test_a_slow_answer_holds_up_its_client_alone(self):
        receiver, over = Receiver(self), threading.Event()
        self.addCleanup(over.set)

        def status(body):
            if b"slow" in body:
                over.wait()
            return 200

        receiver.status, receiver.lock = status, Free()
        node = self.node_to(receiver)
        self.publish(self.connected(node, "slow"), range(10))
        self.publish(self.connected(node, "quick"), range(100))
        until(lambda: self.of(receiver, "quick") == list(range(100)), 30, receiver.bodies)
        self.assertEqual(self.of(receiver, "slow"), [])
        over.set()
        until(lambda: self.of(receiver, "slow") == list(range(10)), 30, receiver.bodies)

    def test_no_answer_in_time(self):
        """The first tries hang; what comes later is in order. A node that stops does not wait for an answer."""
        receiver, hanging = Receiver(self), [2]
        answer = receiver.server.answer

        def hang(*question):
            if hanging[0]:
                hanging[0] -= 1
                return None
            return answer(*question)

        receiver.server.answer = hang
        node = self.node_to(receiver, request_timeout="1s")
        self.publish(self.connected(node, "a"), range(10))
        until(lambda: self.of(receiver, "a") == list(range(10)), 40, node.log)
        hanging[0] = 1000
        self.publish(self.connected(node, "a"), [10])
        until(lambda: hanging[0] < 1000, 20, "a request")
        begin = time.monotonic()
        node.stop()
        self.assertLess(time.monotonic() - begin, 8)


class Free:
    """No lock."""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        return None
