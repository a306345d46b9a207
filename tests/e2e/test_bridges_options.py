# SPDX-License-Identifier: Apache-2.0
"""The options that Covey's bridge shares with Mosquitto's, with a Mosquitto as the other broker."""
import shutil
import socket
import subprocess
from typing import Any

import wire
from api import ApiCase
from bridging import WAIT, BridgeCase
from harness import Node, Port, certs, scratch, until
from line import Line
from servers import Mosquitto


class Servers(BridgeCase):
    def at(self, site: Node, line: Line) -> None:
        self.await_state(site, f"up connected server=127.0.0.1:{line.port} ")

    def test_the_bridge_returns_to_the_primary_server(self) -> None:
        """The primary's old retained value does not replace the one that went to the fallback server."""
        hubs = [Mosquitto(self), Mosquitto(self)]
        primary, fallback = (Line(self, hub.port) for hub in hubs)
        site = self.site(primary.port, fallback_servers=[f"127.0.0.1:{fallback.port}"], failback_interval="100ms",
                         both=["both/#"], out=["out/#"])
        sender, listeners = self.peer(site), [self.peer(hub, "out/#") for hub in hubs]
        for hub, value in zip(hubs, (b"old", b"new")):
            if value == b"new":
                primary.answer = lambda connect: bytes([0x20, 3, 0, 0x88, 0])       # "Server unavailable"
                primary.cut()
                primary.restore()
                self.at(site, fallback)
            sender.publish("both/set", value, qos=1, retain=True)
            until(lambda: self.retained(hub, "both/#") == {"both/set": value}, WAIT, "the value crosses")
        refused = len(primary.connects)
        until(lambda: len(primary.connects) > refused + 2, WAIT, "attempts at the primary")
        self.assertEqual(len(fallback.connects), 1)
        primary.answer, sent = None, 0

        def has_returned() -> bool:
            nonlocal sent
            sender.publish("out/n", b"%d" % sent, qos=2)
            sent += 1
            return site.log().count(f"server=127.0.0.1:{primary.port} ") == 2
        while not has_returned():
            self.assertLess(sent, 9000)
        self.at(site, primary)
        sender.publish("out/end", b"x", qos=2)
        later = self.before(listeners[0], "out/end")
        self.peer(hubs[1]).publish("out/end", b"x", qos=2)
        self.assertEqual([int(n) for _, n in self.before(listeners[1], "out/end") + later], list(range(sent)))
        until(lambda: [self.retained(one, "both/#") for one in (site, hubs[0])] == [{"both/set": b"new"}] * 2, WAIT, "the new value")

    def test_round_robin_stays_with_the_next_server(self) -> None:
        hub = Mosquitto(self)
        lines = [Line(self, hub.port) for _ in range(3)]
        site = self.site(lines[0].port, fallback_servers=[f"127.0.0.1:{line.port}" for line in lines[1:]], round_robin=True,
                         failback_interval="100ms", out=["a"])
        for broken, following in zip(lines, lines[1:] + lines):
            broken.cut()
            broken.restore()
            self.at(site, following)
        self.assertEqual([len(line.connects) for line in lines], [2, 1, 1])

    def test_the_source_address_and_tcp_keepalive(self) -> None:
        hub = Mosquitto(self)
        self.site(hub.port, out=["a"], bind_address="127.0.0.7", tcp_keepalive={"idle": "1000s"}, tcp_user_timeout="100s")

        def seconds_to_probe() -> list[float]:
            with open("/proc/net/tcp", encoding="ascii") as file:
                rows = [line.split() for line in file]
            return [int(row[5][3:], 16) / 100 for row in rows
                    if row[1].startswith("0700007F") and row[2].endswith(f":{hub.port:04X}") and row[5].startswith("02:")]
        self.assertTrue(800 < until(seconds_to_probe, WAIT, "a keep-alive timer")[0] <= 1000)


class Starting(BridgeCase, ApiCase):
    def test_a_lazy_bridge_beside_that_of_mosquitto(self) -> None:
        """Both connect at the third message. Covey's also disconnects when it is idle, and then waits again."""
        hub = Mosquitto(self)
        lines = [Line(self, hub.port), Line(self, hub.port)]
        site = self.node(self.settings(lines[0].port, out=["out/#"], start_type="lazy", threshold=3, idle_timeout="200ms"))
        old = Mosquitto(self, "connection up", f"address 127.0.0.1:{lines[1].port}", "remote_clientid old", "topic out/# out 1",
                        "start_type lazy", "threshold 3", "notifications false")
        there = self.peer(hub, "out/#")
        for broker, line in ((site, lines[0]), (old, lines[1]), (site, lines[0])):
            self.await_state(site, "up idle")
            until(lambda: broker is old or not line.peers, WAIT, "the idle connection ends")
            sender, connects = self.peer(broker), len(line.connects)
            for n in range(3):
                self.assertEqual(len(line.connects), connects)
                sender.publish("out/n", b"%d" % n, qos=1)
            self.assertEqual([self.take(there).payload for _ in range(3)], [b"0", b"1", b"2"])
        self.assertEqual(len(lines[0].connects), 2)

    def test_once_and_the_api(self) -> None:
        line = Line(self, Mosquitto(self).port)
        site = self.api_node(self.settings(line.port, out=["out/#"], start_type="once"))
        self.await_state(site)
        self.peer(site).publish("out/1", b"x", qos=1)
        self.await_state(site, " out=1 ")
        line.cut()
        line.restore()
        self.await_state(site, 'why="not tried again, as start_type is once: the connection has ended"')
        (row,) = site.api.get("/bridges").data["data"]
        self.assertEqual({key: row[key] for key in ("name", "state", "server", "out", "in", "dropped")},
                         {"name": "up", "state": "disconnected", "server": f"127.0.0.1:{line.port}", "out": 1, "in": 0, "dropped": 0})
        self.assertIn("the connection has ended", row["error"])
        self.assertEqual(len(line.connects), 1)

    def test_a_clean_local_session_queues_nothing(self) -> None:
        hub = Mosquitto(self)
        line = Line(self, hub.port)
        site = self.site(line.port, out=["out/#"], local_clean_start=True)
        sender, there = self.peer(site), self.peer(hub, "out/#")
        line.cut()
        self.await_state(site, "up disconnected")
        sender.publish("out/stale", b"x", qos=1, expect=(0, 0x10))
        line.restore()
        self.await_state(site)
        sender.publish("out/end", b"x", qos=1)
        self.assertEqual(self.before(there, "out/end"), [])

    def test_old_topics_stay_subscribed_on_request(self) -> None:
        hub = Mosquitto(self)
        site = self.site(hub.port, into=["old/#"])
        self.reload(site, self.settings(hub.port, into=["new/#"], unsubscribe=False))
        until(lambda: "new/#" in hub.log(), WAIT, "the new subscription")
        self.assertNotIn("UNSUBSCRIBE", hub.log())
        self.await_state(site)
        self.peer(hub).publish("old/1", qos=1)
        self.await_state(site, 'in=0 dropped=1 last_drop="in old/1: it matches none')

    def test_topic_aliases_and_the_receive_maximum(self) -> None:
        """The test is the server. An alias beyond the bridge's maximum ends the connection."""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(WAIT)
            site = self.node(self.settings(listener.getsockname()[1], into=["in/#"], max_topic_alias=2, receive_maximum=7))
            here = self.peer(site, "in/#")
            with listener.accept()[0] as server:
                self.assertIn(bytes([wire.RECEIVE_MAX, 0, 7, wire.ALIAS_MAX, 0, 2]), server.recv(1000))
                server.sendall(bytes([0x20, 3, 0, 0, 0]))
                for topic, alias in (("in/a", 1), ("in/b", 2), ("", 1), ("in/end", 1)):
                    server.sendall(wire.publish(topic, b"x", props_=[(wire.ALIAS, alias)]))
                self.assertEqual([topic for topic, _ in self.before(here, "in/end")], ["in/a", "in/b", "in/a"])
                server.sendall(wire.publish("in/c", b"x", props_=[(wire.ALIAS, 3)]))
                self.await_state(site, "malformed or unexpected packet")


class Tls(BridgeCase):
    def listeners(self, **kinds: list[str]) -> dict[str, str]:
        """Starts a Mosquitto with a listener for each list of options, and returns their ports."""
        ports = {name: Port() for name in kinds}
        for port in ports.values():
            self.addCleanup(port.free)
        Mosquitto(self, *(line for name, lines in kinds.items() for line in (f"listener {ports[name].number} 127.0.0.1", *lines)))
        return {name: f"127.0.0.1:{port.number}" for name, port in ports.items()}

    def expect(self, cases: dict[str, tuple[str, dict[str, Any], str]], **options: Any) -> None:
        """Each case is a bridge: its server, its section ssl, and a text that `ctl bridges list` must come to show."""
        site = self.node({"bridges": {name: {"server": server, "out": ["a"], "ssl": {"enable": True, **ssl}}
                                      for name, (server, ssl, _) in cases.items()}}, **options)
        for name, (_, _, text) in cases.items():
            with self.subTest(name):
                until(lambda: any(line.startswith(name + " ") and text in line for line in self.status(site).splitlines()),
                      WAIT, lambda: self.status(site))

    def test_pre_shared_keys(self) -> None:
        """A server that has a certificate in place of the key is refused."""
        keys = scratch() + "/psk"
        with open(keys, "w", encoding="ascii") as file:
            file.write("plant:00c0ffee\n")
        at = self.listeners(psk=[f"psk_file {keys}", "psk_hint hub"], certificate=[f"certfile {certs()}/server.pem", f"keyfile {certs()}/server.key"])
        right = {"psk_identity": "plant", "psk": "00c0ffee"}
        self.expect({"right": (at["psk"], right, " connected "),
                     "key": (at["psk"], {**right, "psk": "00c0ffef"}, "SSL connect error"),
                     "identity": (at["psk"], {**right, "psk_identity": "other"}, "SSL connect error"),
                     "impostor": (at["certificate"], right, "SSL peer certificate")})

    def test_certificates_and_ciphers(self) -> None:
        trusted, empty = scratch(), scratch()
        shutil.copy(certs() + "/ca.pem", trusted)
        subprocess.run(["openssl", "rehash", trusted], check=True)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=other",
                        "-CA", certs() + "/ca.pem", "-CAkey", certs() + "/ca.key", "-keyout", trusted + "/unnamed.key",
                        "-out", trusted + "/unnamed.pem"], check=True, capture_output=True)
        at = self.listeners(
            server=[f"certfile {certs()}/server.pem", f"keyfile {certs()}/server.key", "ciphers_tls1.3 TLS_AES_128_GCM_SHA256"],
            unnamed=[f"certfile {trusted}/unnamed.pem", f"keyfile {trusted}/unnamed.key"])
        ca, good, bad = {"capath": trusted}, " connected ", "SSL peer certificate"
        self.expect({"capath": (at["server"], {**ca, "min_version": "tlsv1.3"}, good),
                     "empty": (at["server"], {"capath": empty}, bad),
                     "system": (at["server"], {"capath": empty, "system_cas": True}, good),
                     "name": (at["unnamed"], ca, bad),
                     "insecure": (at["unnamed"], {**ca, "verify_hostname": False}, good),
                     "untrusted": (at["unnamed"], {"capath": empty, "verify_hostname": False}, bad),
                     "suite": (at["server"], {**ca, "ciphers_tls13": "TLS_AES_256_GCM_SHA384"}, "SSL connect error"),
                     "ocsp": (at["server"], {**ca, "require_ocsp": True}, "certificate status")},
                    env={"SSL_CERT_FILE": certs() + "/ca.pem"})
