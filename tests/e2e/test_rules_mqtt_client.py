# SPDX-License-Identifier: Apache-2.0
"""MQTT actions and sources as clients of another broker: keep-alive, client ids, properties and subscriptions."""
import json
import re
import unittest
from typing import Any

import wire
from bridging import WAIT, BridgeCase
from cloud import Cloud
from harness import Port, scratch, until
from line import Line
from servers import Mosquitto

COPY = {"topic": "${topic}", "payload": "${payload}", "qos": 1, "retain": "${flags.retain}"}


def rules(port: int, topic: str = "in/#", **connector: Any) -> dict[str, Any]:
    return {"rule_engine.connectors": {"mqtt": {"head": {"server": f"127.0.0.1:{port}", **connector}}},
            "rule_engine.actions": {"mqtt": {"out": {"connector": "head", "parameters": COPY}}},
            "rule_engine.sources": {"mqtt": {"in": {"connector": "head", "parameters": {"topic": topic}}}},
            "rule_engine.rules": {"out": {"sql": 'SELECT * FROM "out/#"', "actions": ["mqtt:out"]},
                                  "in": {"sql": 'SELECT * FROM "$sources/mqtt:in"',
                                         "actions": [{"function": "republish", "args": COPY}]}}}


class Client(BridgeCase):
    def await_source(self, node: Any, text: str = "mqtt:in connected") -> None:
        until(lambda: text in node.ask("rules", "sources"), WAIT, node.log)

    def test_a_server_that_refuses_keep_alive_0(self) -> None:
        hub = Mosquitto(self, "max_keepalive 60")
        line = Line(self, hub.port)
        self.await_source(self.node(rules(line.port, proto_ver="v4")))
        self.assertEqual({connect[10:12] for connect in line.connects}, {b"\x00\x3c"})

    def test_the_keep_alive_of_the_server_binds(self) -> None:
        hub = self.node({"mqtt.server_keepalive": "2s"})
        line = Line(self, hub.port)
        node = self.node(rules(line.port, proto_ver="v5", clientid="site-${name}"))

        def packets(client: str) -> int:
            found = re.search(r"recv_pkt\W+(\d+)", hub.cli("ctl", "clients", "show", client).stdout)
            return int(found[1]) if found else 0
        until(lambda: packets("site-out") >= 2 and packets("site-in") >= 3, WAIT,
              lambda: hub.cli("ctl", "clients", "show", "site-out").stdout)
        line.silence()
        self.logged(node, 'source waits source=mqtt:in why="the server has not answered for 2 s"')

    def test_client_ids_are_the_same_after_a_restart(self) -> None:
        hub = Mosquitto(self)
        line = Line(self, hub.port)
        node = self.node(rules(line.port, proto_ver="v4"))

        def ids() -> set[bytes]:
            return {connect[14:] for connect in line.connects if b"-probe-" not in connect}
        until(lambda: len(ids()) == 2, WAIT, ids)
        first = ids()
        node.stop()
        line.connects.clear()
        node.start()
        until(lambda: ids() == first, WAIT, ids)
        self.assertRegex(b" ".join(sorted(first)), rb"^covey-[0-9a-f]{8} covey-source-mqtt:in$")

    def test_an_action_passes_properties_on(self) -> None:
        hub = Mosquitto(self)
        node = self.node(rules(hub.port, proto_ver="v5"))
        listener = self.peer(hub, "out/#")
        sent = [(wire.PAYLOAD_FORMAT, 1), (wire.CONTENT_TYPE, "a/b"), (wire.RESPONSE_TOPIC, "in/reply"),
                (wire.CORRELATION, b"\x00\xff"), (wire.USER_PROPERTY, ("k", "v")), (wire.USER_PROPERTY, ("k", "\"w"))]
        self.peer(node).publish("out/1", b"x", qos=1, props=[*sent, (wire.MESSAGE_EXPIRY, 900)])
        got = self.take(listener)
        self.assertEqual([p for p in got.props if p in sent], sent)
        self.assertGreater(got.prop(wire.MESSAGE_EXPIRY), 800)

    def test_a_source_fetches_retained_messages_once_and_leaves_old_topics(self) -> None:
        for connector in ({"proto_ver": "v5"}, {"proto_ver": "v4", "bridge_mode": True}):
            with self.subTest(connector):
                hub = self.node()
                sender = self.peer(hub)
                sender.publish("in/door", b"open", qos=0, retain=True)
                node = self.node(rules(hub.port, **connector))
                self.await_source(node, "mqtt:in connected received=1")
                node.stop()
                node.start()
                self.await_source(node)
                sender.publish("in/live", b"1", qos=1, retain=True)
                until(lambda: "in/live" in self.retained(node, "in/#"), WAIT, node.log)
                self.await_source(node, "mqtt:in connected received=1\n")
                node.stop()
                sender.publish("in/queued", b"1", qos=1, retain=True)
                node.configure(rules(hub.port, "new/#", **connector))
                node.start()
                self.await_source(node, "mqtt:in connected received=0")
                self.assertNotIn("in/#", hub.cli("ctl", "subscriptions", "list").stdout)
                until(lambda: "source messages dropped source=mqtt:in count=" in node.log(), WAIT, node.log)

    def test_a_broken_line_and_a_reload_bring_nothing_old(self) -> None:
        hub = self.node()
        line, sender = Line(self, hub.port), self.peer(hub)
        sender.publish("in/door", b"open", qos=0, retain=True)
        sender.barrier()
        line.cut()
        node = self.node(rules(line.port))
        listener = self.peer(node, "in/#", "new/#")
        line.restore()
        self.assertEqual(self.take(listener).topic, "in/door")
        line.cut()
        line.restore()
        sender.publish("in/queued", b"x", qos=1)
        came = self.before(listener, "in/queued")
        self.reload(node, rules(line.port, "new/#"))
        until(lambda: "new/#" in hub.ask("subscriptions", "list"), WAIT, node.log)
        for topic in ("in/old", "new/end"):
            sender.publish(topic, b"x", qos=1, expect=(0, 0x10))
        came += self.before(listener, "new/end")
        self.assertEqual([topic for topic, _ in came if topic != "in/queued"], [])      # QoS 1 may come twice

    def test_servers_without_mqtt_5(self) -> None:
        """One refuses the version, and the other ends the connection as if the CONNECT were malformed."""
        hub = Mosquitto(self)
        listener = self.peer(hub, "out/#")
        for reply in (bytes([0x20, 2, 0, 1]), bytes([0xe0, 0])):
            with self.subTest(reply):
                line = Line(self, hub.port, lambda connect: reply if b"MQTT\x05" in connect else b"")
                node = self.node(rules(line.port))
                self.peer(node).publish("out/1", b"x", qos=1)
                self.assertEqual(self.take(listener).payload, b"x")
                node.stop()


class Messages(BridgeCase):
    def test_a_default_connector_learns_of_denials_and_limits(self) -> None:
        """Mosquitto acknowledges a denied message of MQTT 3.1.1, and ends the connection at a retained one."""
        acl = scratch() + "/acl"
        with open(acl, "w", encoding="ascii") as file:
            file.write("topic read #\n")
        hub = Mosquitto(self, f"acl_file {acl}", "retain_available false")
        listener, node = self.peer(hub, "out/#"), self.node(rules(hub.port))
        self.peer(node).publish("out/1", b"x", qos=1, retain=True, props=[(wire.CONTENT_TYPE, "a/b")])
        self.logged(node, 'action waits action=mqtt:out why="Not authorized"')
        with open(acl, "w", encoding="ascii") as file:
            file.write("topic readwrite #\n")
        hub.configure(f"acl_file {acl}", "retain_available false")
        got = self.take(listener)
        self.assertEqual((got.payload, got.props), (b"x", []))

    def test_a_device_cannot_add_fields_to_a_json_payload(self) -> None:
        hub = self.node()
        listener, settings = self.peer(hub, "out/#"), rules(hub.port)
        settings["rule_engine.actions"]["mqtt"]["out"]["parameters"] = {**COPY, "payload": '{"text": "${payload}"}'}
        self.peer(self.node(settings)).publish("out/1", b'x", "admin": "yes', qos=1)
        self.assertEqual(json.loads(self.take(listener).payload), {"text": 'x", "admin": "yes'})

    def test_a_wrong_topic_waits_until_the_action_is_corrected(self) -> None:
        hub = self.node()
        listener, settings = self.peer(hub, "out/#"), rules(hub.port, proto_ver="v5")
        settings["rule_engine.actions"]["mqtt"]["out"]["parameters"] = {**COPY, "topic": "${topic}/#"}
        node = self.node(settings)
        sender = self.peer(node)
        for n in range(3):
            sender.publish("out/1", b"%d" % n, qos=1)
        self.logged(node, 'action waits action=mqtt:out why="the topic is none"')
        self.reload(node, rules(hub.port, proto_ver="v5"))
        self.assertEqual([self.take(listener).payload for _ in range(3)], [b"0", b"1", b"2"])

    def test_a_message_that_alone_is_too_large_is_discarded(self) -> None:
        hub = self.node({"mqtt.max_packet_size": "1KB"})
        listener, node = self.peer(hub, "out/#"), self.node(rules(hub.port, proto_ver="v5"))
        sender = self.peer(node)
        for payload in (b"x" * 2000, b"1", b"2"):
            sender.publish("out/1", payload, qos=1)
        self.assertEqual([self.take(listener).payload for _ in range(2)], [b"1", b"2"])
        self.logged(node, "action gives up action=mqtt:out messages=1")

    def test_a_broker_that_disconnects_after_a_denial(self) -> None:
        """The messages wait in the queue, and so go out together."""
        cloud = Cloud(self, password=b"not yet")
        node = self.node(rules(cloud.port, proto_ver="v5") | {"rule_engine.sources": None})
        sender = self.peer(node)
        for n in range(21):
            sender.publish("out/1", b"%d" % n, qos=1)
            if n == 0:
                sender.publish("out/denied", b"x", qos=1)
        cloud.password = None
        until(lambda: len(cloud.numbers("out/1")) == 21, WAIT, node.log)
        self.assertEqual(cloud.numbers("out/1"), list(range(21)))
        self.logged(node, "action gives up action=mqtt:out messages=1")

    def test_mosquitto_disconnects_at_a_topic(self) -> None:
        hub = Mosquitto(self)
        listener, node = self.peer(hub, "out/#"), self.node(rules(hub.port, proto_ver="v5"))
        sender = self.peer(node)
        for topic, payload in (("out/a\tb", b"x"), ("out/1", b"1"), ("out/1", b"2")):
            sender.publish(topic, payload, qos=1)
        self.assertEqual([self.take(listener).payload for _ in range(2)], [b"1", b"2"])
        self.logged(node, "action gives up action=mqtt:out messages=1")

    def test_a_rate_limit_slows_an_action(self) -> None:
        for version, excess in (("v5", "refuse"), ("v5", "disconnect"), ("v4", "ignore")):
            with self.subTest(excess):
                cloud = Cloud(self, rate=100, excess=excess, password=b"not yet")
                node = self.node(rules(cloud.port, proto_ver=version, request_timeout="2s") | {"rule_engine.sources": None})
                sender = self.peer(node)
                for n in range(300):
                    sender.publish("out/1", b"%d" % n, qos=1)
                cloud.password = None
                until(lambda: len(cloud.numbers("out/1")) == 300, 2 * WAIT, node.log)
                self.assertEqual(cloud.numbers("out/1"), list(range(300)))

    def test_a_full_action_does_not_stop_a_source(self) -> None:
        hub, nobody = self.node(), Port()
        self.addCleanup(nobody.free)
        settings = rules(hub.port)
        settings["rule_engine.connectors"]["http"] = {"down": {"url": f"http://127.0.0.1:{nobody.number}"}}
        settings["rule_engine.actions"]["http"] = {"full": {"connector": "down", "resource_opts": {"max_buffer_messages": 3}}}
        settings["rule_engine.rules"]["in"]["actions"].append("http:full")
        node = self.node(settings)
        until(lambda: "in/#" in hub.ask("subscriptions", "list"), WAIT, node.log)
        listener, sender = self.peer(node, "in/#"), self.peer(hub)
        for n in range(6):
            sender.publish("in/1", b"%d" % n, qos=1)
            self.assertEqual(self.take(listener).payload, b"%d" % n)
        self.logged(node, "action queue full action=http:full")
        self.assertNotIn("source waits", node.log())


if __name__ == "__main__":
    unittest.main()
