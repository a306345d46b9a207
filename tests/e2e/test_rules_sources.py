# SPDX-License-Identifier: Apache-2.0
"""Rules about messages of another broker: sources."""
import os
import re

import harness
import wire
import yaml
from api import ApiCase, ApiClusterCase
from harness import until
from servers import Mosquitto

FORWARD = {"sql": 'SELECT payload, topic, server, event FROM "$sources/mqtt:in"',
           "actions": [{"function": "republish", "args": {"topic": "from/${topic}", "payload": "${payload}", "qos": 1}}]}


class Sources(ApiCase):
    def settings(self, head, version):
        return {"rule_engine.connectors": {"mqtt": {"head": {"server": f"127.0.0.1:{head.port}", "proto_ver": version}}},
                "rule_engine.sources": {"mqtt": {"in": {"connector": "head", "parameters": {"topic": "cmd/#", "qos": 1}}}},
                "rule_engine.rules": {"forward": FORWARD}}

    def until_subscribed(self, head):
        until(lambda: "cmd/#" in head.ask("subscriptions", "list"), 20, head.log)

    def test_messages_come_from_another_broker(self):
        """This node is away for a while, is killed, and the other one, too."""
        for version in ("v4", "v5"):
            with self.subTest(version=version):
                head = self.node()
                plant = self.node(self.settings(head, version))
                self.until_subscribed(head)
                listener, sender = self.connected(plant, "listener", clean=False, props=[(wire.SESSION_EXPIRY, 600)]), self.connected(head, "s")
                listener.subscribe("from/#", qos=1)
                for n in range(300):
                    sender.publish("cmd/1", str(n).encode(), qos=1, expect=(0,))
                got = [int(listener.recv_publish("from/cmd/1").payload) for _ in range(300)]
                self.assertEqual(got, list(range(300)))
                plant.kill()
                for n in range(300, 320):
                    sender.publish("cmd/1", str(n).encode(), qos=1, expect=(0,))
                plant.start()
                head.kill()
                head.start()
                listener = self.connected(plant, "listener", clean=False, props=[(wire.SESSION_EXPIRY, 600)])
                seen = []
                while 319 not in seen:
                    seen.append(int(listener.recv_publish("from/cmd/1", timeout=40).payload))
                new = [n for n in dict.fromkeys(seen) if n >= 300]      # those before were not acknowledged by the listener
                self.assertEqual(new, list(range(300, 320)))

    def test_a_bridge_in_both_directions(self):
        """As docs/guide/mqtt-connector.md has it: everybody gets each message once, and each side keeps the retained ones."""
        with open(os.path.join(harness.ROOT, "docs", "guide", "mqtt-connector.md"), encoding="utf-8") as file:
            text = re.search(r"## Rules in both directions.*?```yaml\n(.*?)```", file.read(), re.S)[1]
        for head in (self.node(), Mosquitto(self)):
            with self.subTest(type(head).__name__):
                found = yaml.safe_load(text.replace("127.0.0.1:1884", f"127.0.0.1:{head.port}"))["rule_engine"]
                plant = self.api_node({f"rule_engine.{key}": value for key, value in found.items()})
                self.bridged((plant, head))

    def bridged(self, nodes):
        listeners, senders = ([self.connected(node, name) for node in nodes] for name in ("listener", "sender"))

        def next_of(listener):
            """But for the one that tells that the bridge is there; who subscribes just then may get that twice."""
            while (packet := listener.recv_publish(timeout=20)).payload == b"ready":
                pass
            return packet

        senders[1].publish("both/ready", b"ready", qos=1, retain=True, expect=(0, 0x10))
        for listener in listeners:
            listener.subscribe("both/#", qos=1)
        self.assertEqual(listeners[0].recv_publish(timeout=20).payload, b"ready")
        for n in range(20):
            senders[n % 2].publish(f"both/{n % 2}", b"%d" % n, qos=1, retain=True)
            for listener in listeners:
                self.assertEqual(next_of(listener).payload, b"%d" % n)
        self.assertEqual(nodes[0].api.post("/publish", {"topic": "both/api", "payload": "api", "qos": 1}).status, 200)
        for listener in listeners:
            self.assertEqual(next_of(listener).payload, b"api")
        for node in nodes:
            late = self.connected(node)
            late.subscribe("both/#", qos=1)
            self.assertEqual({(p.payload, p.retain) for p in (late.recv_publish() for _ in range(3))},
                             {(b"ready", 1), (b"18", 1), (b"19", 1)})

    def test_sources_of_the_api(self):
        head, node = self.node(), self.api_node()
        api = node.api
        api.post("/connectors", {"type": "mqtt", "name": "head", "server": f"127.0.0.1:{head.port}"})
        source = {"type": "mqtt", "name": "in", "connector": "head", "parameters": {"topic": "cmd/#"}}
        self.refused(api.post("/sources", {**source, "parameters": {"topic": "a#"}}), 400, "BAD_REQUEST", "parameters.topic")
        self.assertEqual(api.post("/sources_probe", source).status, 204)
        self.assertEqual(api.post("/sources", source).data["id"], "mqtt:in")
        self.assertEqual(api.post("/rules", {"id": "forward", **FORWARD}).data["from"], ["$sources/mqtt:in"])
        self.assertEqual(api.get("/sources_summary").data,
                         [{"id": "mqtt:in", "type": "mqtt", "name": "in", "connector": "head", "enable": True, "rules": ["forward"]}])
        until(lambda: api.get("/sources/mqtt:in").data["status"] == "connected", 20, lambda: api.get("/sources/mqtt:in").data)
        self.connected(head, "s").publish("cmd/1", b"1", qos=1, expect=(0,))
        until(lambda: api.get("/rules/forward/metrics").data["metrics"]["passed"] == 1, 20, node.log)
        self.assertEqual(api.get("/sources/mqtt:in/metrics").data["metrics"]["received"], 1)
        self.refused(api.delete("/connectors/mqtt:head"), 400, "BAD_REQUEST", "The source mqtt:in uses it")
        tried = api.post("/rule_test", {"sql": FORWARD["sql"], "context": {"event_type": "$sources/mqtt:in", "payload": "x"}})
        self.assertEqual((tried.status, tried.data["payload"]), (200, "x"))
        self.assertEqual(api.put("/sources/mqtt:in/enable/false").status, 204)
        until(lambda: api.get("/sources/mqtt:in").data["status"] == "disconnected", 20, "off")
        self.assertEqual(api.delete("/sources/mqtt:in").status, 204)
        self.assertEqual(api.get("/sources").data, [])

    def test_summaries_and_settings(self):
        api = self.api_node().api
        api.post("/connectors", {"type": "http", "name": "srv", "url": "http://127.0.0.1:1"})
        api.post("/actions", {"type": "http", "name": "hook", "connector": "srv"})
        api.post("/rules", {"id": "all", "sql": 'SELECT * FROM "t"', "actions": ["http:hook"]})
        self.assertEqual(api.get("/actions_summary").data,
                         [{"id": "http:hook", "type": "http", "name": "hook", "connector": "srv", "enable": True, "rules": ["all"]}])
        settings = api.get("/rule_engine").data
        self.assertEqual(settings, {"ignore_sys_message": True, "allow_link_local": False})
        self.assertEqual(api.put("/rule_engine", settings).data, settings)
        self.refused(api.put("/rule_engine", {"ignore_sys_message": False}), 400, "BAD_REQUEST", "ignore_sys_message")
        events = {event["event"]: event for event in api.get("/rule_events").data}
        for name in ("$events/client_check_authz_complete", "$events/sys/alarm_activated", "$events/sys/alarm_deactivated"):
            self.assertEqual(api.post("/rules", {"sql": events[name]["sql_example"]}).status, 201, name)


class SourcesOfACluster(ApiClusterCase):
    def test_one_node_connects(self):
        """Each message comes once, though three nodes have the source; when its node goes, another one takes over."""
        head = self.node()
        nodes, api = self.api_cluster()
        api.post("/connectors", {"type": "mqtt", "name": "head", "server": f"127.0.0.1:{head.port}"})
        api.post("/sources", {"type": "mqtt", "name": "in", "connector": "head", "parameters": {"topic": "cmd/#"}})
        api.post("/rules", {"id": "forward", **FORWARD})
        until(lambda: "cmd/#" in head.ask("subscriptions", "list"), 20, head.log)
        listener, sender = self.connected(nodes[2], "listener"), self.connected(head, "s")
        listener.subscribe("from/#", qos=1)
        for n in range(50):
            sender.publish("cmd/1", str(n).encode(), qos=1, expect=(0,))
        self.assertEqual([int(listener.recv_publish("from/cmd/1").payload) for _ in range(50)], list(range(50)))
        self.assertEqual(sorted(one["status"] for one in api.get("/sources/mqtt:in").data["node_status"]),
                         ["connected", "connecting", "connecting"])
        nodes[0].kill()
        sender.publish("cmd/1", b"50", qos=1, expect=(0,))
        self.assertEqual(listener.recv_publish("from/cmd/1", timeout=60).payload, b"50")
