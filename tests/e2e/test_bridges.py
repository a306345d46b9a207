# SPDX-License-Identifier: Apache-2.0
"""Covey's own bridges: what crosses, how they connect, and what they do when a broker refuses."""
import contextlib
import json
import os
import socket
import ssl
import threading
import unittest

import harness
import wire
from bridging import WAIT, BridgeCase
from cluster import ClusterCase
from harness import until
from line import Line
from servers import Mosquitto

PROPERTIES = [(wire.PAYLOAD_FORMAT, 1), (wire.CONTENT_TYPE, "text/plain"), (wire.RESPONSE_TOPIC, "both/reply"),
              (wire.CORRELATION, b"\x00\xff"), (wire.USER_PROPERTY, ("k", "v")), (wire.USER_PROPERTY, ("k", "w"))]
REFUSAL_OF_VERSION = bytes([0x20, 2, 0, 1])


class Messages(BridgeCase):
    def test_beside_the_bridge_of_mosquitto(self) -> None:
        """The same messages cross both bridges with the same QoS, retain flag and properties, and none returns."""
        for version, theirs in (("v5", "mqttv50"), ("v4", "mqttv311"), ("v3", "mqttv31")):
            with self.subTest(version):
                seen = []
                for is_covey in (True, False):
                    hub = Mosquitto(self)
                    if is_covey:
                        site = self.site(hub.port, proto_ver=version, both=["both/#"], into=[
                            {"topic": "cmd/#", "qos": 1, "local_prefix": "here/", "remote_prefix": "there/"}])
                    else:
                        site = Mosquitto(self, "connection up", f"address 127.0.0.1:{hub.port}", "notifications false",
                                         f"bridge_protocol_version {theirs}", "topic both/# both 2",
                                         "topic cmd/# in 1 here/ there/")
                        self.peer(hub).publish("there/cmd/ready", b"1", qos=1, retain=True)
                        until(lambda: self.retained(site, "here/#"), WAIT, "Mosquitto's bridge")
                    seen.append(self.exchange(site, hub))
                self.assertEqual(seen[0], seen[1])
                self.assertEqual(seen[0][0][:3], ("both/0", 0, True))
                self.assertEqual(len(seen[0][0][3]), len(PROPERTIES) + 1 if version == "v5" else 0)

    def exchange(self, site: object, hub: object) -> list[tuple[object, ...]]:
        listeners = [self.peer(broker, "both/#", "here/#") for broker in (site, hub)]
        senders = [self.peer(broker) for broker in (site, hub)]
        seen: list[tuple[object, ...]] = []
        for n in range(6):
            senders[n % 2].publish(f"both/{n}", b"x", qos=n % 3, retain=n < 3, props=[*PROPERTIES, (wire.MESSAGE_EXPIRY, 900)])
            self.assertEqual(self.take(listeners[n % 2]).topic, f"both/{n}")
            got = self.take(listeners[1 - n % 2])
            seen.append((got.topic, got.qos, bool(got.retain),
                         sorted(((key, key == wire.MESSAGE_EXPIRY or value) for key, value in got.props), key=lambda p: p[0])))
        senders[1].publish("there/cmd/1", b"x", qos=2)
        got = self.take(listeners[0])
        return [*seen, (got.topic, got.qos)]

    def test_a_response_returns_through_the_prefixes(self) -> None:
        hub = self.node()
        site = self.site(hub.port, out=["ask/#"], into=["reply/#"], remote_prefix="site/7/")
        asker, server = self.peer(site, "reply/#"), self.peer(hub, "site/7/ask/#")
        asker.publish("ask/time", b"?", qos=1, props=[(wire.RESPONSE_TOPIC, "reply/1")])
        server.publish(self.take(server).prop(wire.RESPONSE_TOPIC), b"noon", qos=1)
        self.assertEqual(self.take(asker).topic, "reply/1")

    def test_the_queue_survives_a_kill_and_needs_no_rights(self) -> None:
        """The other broker has never been reached. The queue is longer than a client's, and the ACL denies reading."""
        hub = Mosquitto(self)
        line = Line(self, hub.port)
        line.cut()
        acl = os.path.join(harness.scratch(), "acl")
        with open(acl, "w", encoding="utf-8") as file:
            file.write("allow all publish out/#\n")
        site = self.node({**self.settings(line.port, out=["out/#"]), "mqtt.max_mqueue_len": 2, "authorization.file": acl})
        self.await_state(site, "up disconnected")
        for n in range(20):
            if n == 10:
                site.kill()
                site.start()
            self.peer(site).publish("out/1", b"%d" % n, qos=2, expect=(0,))
        intruder = site.client()
        self.addCleanup(intruder.close)
        intruder.connect("$bridge/up", expect=0x85)
        listener = self.peer(hub, "out/#")
        line.restore()
        self.assertEqual([int(self.take(listener).payload) for _ in range(20)], list(range(20)))
        until(lambda: '"queued":0' in site.ask("api", "/bridges"), WAIT, "the empty queue")
        self.reload(site, {"authorization.file": acl})
        until(lambda: "$bridge/up" not in site.ask("clients", "list"), WAIT, "the session of a removed bridge")

    def test_old_topics_are_unsubscribed(self) -> None:
        hub = self.node()
        site = self.site(hub.port, both=["old/#"])
        site.stop()
        site.configure(self.settings(hub.port, both=["new/#"]))
        self.peer(hub).publish("old/1", b"queued", qos=1, expect=(0,))
        site.start()
        self.await_state(site, "up connected server=127.0.0.1:%d out=0 in=1" % hub.port)
        for broker in (site, hub):
            listed = broker.cli("ctl", "subscriptions", "list").stdout
            self.assertEqual(("new/#" in listed, "old/#" in listed), (True, False), listed)

    def test_a_ring_of_bridges(self) -> None:
        first = self.node()
        second = self.site(first.port, out=["ring/#"], loop_detection=True, clientid="second")
        self.reload(first, self.settings(second.port, out=["ring/#"]))
        self.await_state(first)
        self.peer(second).publish("ring/1", b"x", qos=1)
        self.await_state(second, 'out=1 in=0 dropped=1 last_drop="out ring/1: it has crossed this bridge before"')

    def test_a_refused_message_waits_until_it_alone_is_at_fault(self) -> None:
        acl = os.path.join(harness.scratch(), "acl")

        def allow(topics: str) -> None:
            with open(acl, "w", encoding="utf-8") as file:
                file.write(f"allow all subscribe #\nallow all publish {topics}\n")
        allow("nothing")
        hub = self.node({"authorization.file": acl, "mqtt.max_packet_size": 1000, "mqtt.max_qos_allowed": 1})
        site = self.site(hub.port, out=["out/#"])
        listener, sender = self.peer(hub), self.peer(site)
        listener.subscribe("out/#", qos=1)
        sender.publish("out/good/0", b"x", qos=2)
        self.await_state(site, 'dropped=0 why="out out/good/0: Not authorized"')
        allow("out/good/#")
        self.assertEqual(hub.cli("ctl", "reload").returncode, 0)
        self.assertEqual(self.take(listener).topic, "out/good/0")
        sender.publish("out/good/large", b"x" * 1000, qos=1)
        for n in range(150):        # more than the hub's Receive Maximum
            sender.publish("out/bad", b"x", qos=1 + n % 2)
        self.await_state(site, "why=")
        sender.publish("out/good/1", b"x", qos=1)
        self.assertEqual(self.take(listener).topic, "out/good/1")

        def are_given_up() -> bool:
            sender.publish("out/good/more", b"x", qos=1)
            return 'dropped=151 last_drop="out out/bad: Not authorized"' in self.status(site)
        until(are_given_up, WAIT, lambda: self.status(site))

    def test_a_permission_brings_the_messages_of_a_topic_in_order(self) -> None:
        """The last ones are published while the first waits for its retry."""
        acl = os.path.join(harness.scratch(), "acl-of-order")
        with open(acl, "w", encoding="utf-8") as file:
            file.write("allow all subscribe #\n")
        hub = self.node({"authorization.file": acl})
        site = self.site(hub.port, out=["out/#"])
        listener, sender = self.peer(hub), self.peer(site)
        listener.subscribe("out/#", qos=1)
        sender.publish("out/1", b"0", qos=1)
        self.await_state(site, 'dropped=0 why="out out/1: Not authorized"')
        for n in range(1, 100):
            if n == 50:
                with open(acl, "a", encoding="utf-8") as file:
                    file.write("allow all publish #\n")
                self.assertEqual(hub.cli("ctl", "reload").returncode, 0)
            sender.publish("out/1", b"%d" % n, qos=1)
        self.assertEqual([int(self.take(listener).payload) for _ in range(100)], list(range(100)))
        until(lambda: "why=" not in self.status(site), WAIT, lambda: self.status(site))


class Connections(BridgeCase):
    def test_a_silent_line_is_noticed(self) -> None:
        """The server's Keep Alive replaces the bridge's own. The state topic tells both sides."""
        hub = self.node({"mqtt.server_keepalive": "1s"})
        line = Line(self, hub.port)
        site = self.site(line.port, out=["out/#"], keepalive="1h", clientid="plant-7", state_topic="state/7")
        self.assertIn("plant-7", hub.cli("ctl", "clients", "list").stdout)
        until(lambda: [self.retained(broker, "state/#") for broker in (site, hub)] == [{"state/7": b"1"}] * 2, WAIT, "state 1")
        line.silence()
        self.logged(site, 'bridge disconnected bridge=up why="the server has not answered for 1 s"')
        until(lambda: [self.retained(broker, "state/#") for broker in (site, hub)] == [{"state/7": b"0"}] * 2, WAIT, "state 0")

    def test_older_servers_and_fallback_servers(self) -> None:
        """The server takes only plain MQTT 3.1.1, and so returns the bridge's own messages."""
        hub, dead = Mosquitto(self, "max_keepalive 100"), Line(self, 0)
        dead.cut()
        line = Line(self, hub.port, lambda connect: b"" if b"MQTT\x04" in connect else REFUSAL_OF_VERSION)
        site = self.site(dead.port, fallback_servers=[f"127.0.0.1:{line.port}"], both=["both/#"])
        self.assertEqual([connect[8] for connect in line.connects[:3]], [5, 0x84, 4])
        self.assertIn(f"{socket.gethostname()}.up".encode(), line.connects[-1])
        here, there = self.peer(site, "both/#"), self.peer(hub, "both/#")
        for broker in (site, site, hub):
            self.peer(broker).publish("both/1", b"same", qos=1)
            self.assertEqual(self.take(there).payload, b"same")
        self.peer(hub).publish("both/end", b"x", qos=1)
        self.assertEqual(self.before(here, "both/end"), [("both/1", b"same")] * 3)

    def test_tls_with_large_messages(self) -> None:
        hub = self.node(tls=True)
        site = self.site(hub.tls_port, both=["both/#"], ssl={"enable": True, "cacertfile": f"{harness.certs()}/ca.pem"})
        payload = os.urandom(900_000)
        for source, target in ((site, hub), (hub, site)):
            listener, sender = self.peer(target, f"both/{source.port}"), self.peer(source)
            for _ in range(5):
                sender.publish(f"both/{source.port}", payload, qos=2)
            self.assertTrue(all(self.take(listener).payload == payload for _ in range(5)))

    def test_alpn(self) -> None:
        """Bridges and connectors offer the configured protocol, and without one none."""
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(f"{harness.certs()}/server.pem", f"{harness.certs()}/server.key")
        context.set_alpn_protocols(["h2", "http/1.1", "x-amzn-mqtt-ca"])
        chosen: dict[bytes, object] = {}

        def serve(listener: socket.socket) -> None:
            while len(chosen) < 3:      # a health check may close its connection at any point
                with listener.accept()[0] as raw, contextlib.suppress(OSError), context.wrap_socket(raw, server_side=True) as tls:
                    if connect := tls.recv(1000):
                        chosen[connect[-4:]] = tls.selected_alpn_protocol()
        with socket.create_server(("127.0.0.1", 0)) as listener:
            threading.Thread(target=serve, args=(listener,), daemon=True).start()
            tls = {"enable": True, "cacertfile": f"{harness.certs()}/ca.pem"}
            plain = {"server": f"127.0.0.1:{listener.getsockname()[1]}", "ssl": tls}
            named = {**plain, "ssl": {**tls, "alpn": "x-amzn-mqtt-ca"}}
            self.node({"bridges": {"a": {**named, "clientid": "brdg", "out": ["a"]}},
                       "rule_engine.connectors": {"mqtt": {"a": {**named, "clientid": "alpn"}, "b": {**plain, "clientid": "none"}}},
                       "rule_engine.sources": {"mqtt": {name: {"connector": name, "parameters": {"topic": "a"}} for name in "ab"}}})
            until(lambda: len(chosen) == 3, WAIT, lambda: str(chosen))
        self.assertEqual(chosen, {b"brdg": "x-amzn-mqtt-ca", b"alpn": "x-amzn-mqtt-ca", b"none": None})

    def test_mistakes_in_the_configuration(self) -> None:
        node = self.node(start=False)
        for keys, said in (({}, "bridges.up: must have 1 to 1000 topics"),
                           ({"out": "a/#"}, "bridges.up.out: must be a list"),
                           ({"out": ["a", "a#"]}, "bridges.up.out[2]: is no topic filter"),
                           ({"both": ["a"], "remote_prefix": "+/"}, "a prefix must not have wildcards"),
                           ({"into": [{"topic": "a", "qos": 3}]}, "bridges.up.in[1].qos"),
                           ({"out": ["a"], "pasword": "x"}, "did you mean password?"),
                           ({"out": ["a"], "ssl": {"cacertfile": "/ca.pem"}}, "bridges.up.ssl: needs enable: true"),
                           ({"out": ["a"], "ssl": {"enable": True, "psk": "c0ffe", "psk_identity": "a"}}, "bridges.up.ssl.psk: must be"),
                           ({"out": ["a"], "ssl": {"enable": True, "psk": "c0ffee"}}, "bridges.up.ssl.psk_identity: must have"),
                           ({"out": ["a"], "ssl": {"enable": True, "ciphers": "NONE"}}, "bridges.up.ssl.ciphers: names no cipher"),
                           ({"into": ["a"], "start_type": "lazy"}, "bridges.up.start_type: a lazy bridge needs a queue"),
                           ({"out": ["a"], "password": "x", "password_env": "X"}, "may have only one of password,"),
                           ({"out": ["a"], "password_file": "secret"}, "bridges.up.password_file: must be an absolute path"),
                           ({"out": ["a"], "bind_address": "eth0"}, "bridges.up.bind_address: must be"),
                           ({"out": ["a"], "fallback_servers": ["a:b"]}, "bridges.up.fallback_servers: must be")):
            with self.subTest(said):
                node.configure(self.settings(node.port, **keys))
                done = node.cli("check-config")
                self.assertNotEqual(done.returncode, 0)
                self.assertRegex(done.stderr, r"covey\.yaml:\d+")
                self.assertIn(said, done.stderr)


class InACluster(BridgeCase, ClusterCase):
    def test_one_node_connects_and_another_takes_over(self) -> None:
        hub = Mosquitto(self)
        line = Line(self, hub.port)
        nodes = self.cluster(3, self.settings(line.port, both=["both/#"]))

        def await_owner(owner: int) -> None:
            want = ["connected"] + ["standby"] * (2 - owner)
            until(lambda: [self.status(node).split()[1] for node in nodes.nodes[owner:]] == want, WAIT, nodes.log)
        await_owner(0)
        here, there = self.peer(nodes[2], "both/in/#"), self.peer(hub, "both/out/#")
        for n, broker in enumerate(nodes):
            self.peer(broker).publish(f"both/out/{n}", b"x", qos=2, retain=True)
            self.assertEqual(self.take(there).topic, f"both/out/{n}")
        self.peer(hub).publish("both/in/0", b"x", qos=2, retain=True)
        self.assertEqual(self.take(here).topic, "both/in/0")
        line.cut()
        self.await_state(nodes[0], "up disconnected")
        self.peer(nodes[2]).publish("both/out/queued", b"x", qos=2, expect=(0,))
        self.assertEqual(nodes[0].cli("ctl", "cluster", "drain").returncode, 0)
        self.await_state(nodes[0], "up standby")
        nodes[0].stop()
        self.peer(hub).publish("both/in/1", b"x", qos=1)
        line.restore()
        await_owner(1)
        self.peer(nodes[2]).publish("both/out/end", b"x", qos=2)
        self.peer(hub).publish("both/in/end", b"x", qos=1)
        self.assertEqual(self.before(there, "both/out/end"), [("both/out/queued", b"x")])
        self.assertEqual(self.before(here, "both/in/end"), [("both/in/1", b"x")])

    def test_the_queue_is_counted_whichever_node_leads_it(self) -> None:
        """Only the first node has the bridge, and a drain gives its session another leader."""
        line = Line(self, Mosquitto(self).port)
        nodes = self.cluster(3, each={0: self.settings(line.port, out=["out/#"])})
        self.await_state(nodes[0], "up connected")
        line.cut()
        self.peer(nodes[1]).publish("out/1", b"x", qos=1, expect=(0,))

        def is_counted_elsewhere() -> bool:
            rows = json.loads(nodes[0].ask("api", "/bridges"))["data"]
            return [row["queued"] for row in rows if row["node"] != "covey@n1"] == [1]
        nodes[0].ask("cluster", "drain")
        until(is_counted_elsewhere, WAIT, lambda: nodes[0].ask("api", "/bridges"))

    def test_a_node_that_has_left_gives_its_bridge_up(self) -> None:
        nodes = self.cluster(3, self.settings(Mosquitto(self).port, both=["both/#"]))
        self.await_state(nodes[0], "up connected")
        nodes[0].ask("cluster", "leave")
        self.await_state(nodes[0], "up standby")
        self.await_state(nodes[1], "up connected")


if __name__ == "__main__":
    unittest.main()
