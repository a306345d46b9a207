# SPDX-License-Identifier: Apache-2.0
"""Rules about messages of another broker: sources."""
import os
import re
from typing import Any

import harness
import wire
import yaml
from api import ApiCase, ApiClusterCase
from cluster import Cluster
from harness import Node, Raw, until
from servers import Mosquitto
from workers import connect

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
        until(lambda: sorted(one["status"] for one in api.get("/sources/mqtt:in").data["node_status"]) == ["connected", "standby", "standby"],
              20, lambda: api.get("/sources/mqtt:in").data)
        self.assertEqual(api.get("/sources/mqtt:in").data["status"], "connected")
        api.post("/sources", {"type": "mqtt", "name": "second", "connector": "head", "parameters": {"topic": "more/#"}})
        until(lambda: all("mqtt:second standby" in nodes[n].ask("rules", "sources") for n in (1, 2)), 20, nodes.log)
        until(lambda: "more/#" in head.ask("subscriptions", "list"), 20, head.log)
        self.assertEqual(head.counted("session.takenover"), 0)      # no second node has connected meanwhile
        nodes[0].kill()
        sender.publish("cmd/1", b"50", qos=1, expect=(0,))
        self.assertEqual(listener.recv_publish("from/cmd/1", timeout=60).payload, b"50")

    def source_of(self, head: Node, topic: str) -> dict[str, Any]:
        return {"rule_engine.connectors": {"mqtt": {"head": {"server": f"127.0.0.1:{head.port}"}}}, "rule_engine.rules": {"forward": FORWARD},
                "rule_engine.sources": {"mqtt": {"in": {"connector": "head", "parameters": {"topic": topic, "qos": 1}}}}}

    def await_states(self, nodes: Cluster, want: dict[int, str]) -> None:
        def states() -> dict[int, str]:
            return {n: " ".join(nodes[n].ask("rules", "sources").split()[1:2]) for n in want}
        until(lambda: states() == want, 30, states)

    def reload(self, node: Node, changes: dict[str, Any]) -> None:
        node.configure({**node.settings, **changes})
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)

    def test_a_source_that_the_first_node_lacks(self) -> None:
        """A persistent subscriber gets every message, over a change of the filter, a failover, and a move to the first node."""
        head = self.node()
        source = self.source_of(head, "cmd/#")
        nodes = self.cluster(3, each={1: source, 2: source})
        sender = self.connected(head, "s")

        def listen(after_fault: bool) -> Raw:
            client = connect(nodes[2], "listener", [(wire.SESSION_EXPIRY, 600)], clean=False, after_fault=after_fault)
            self.addCleanup(client.close)
            return client

        def send(topic: str) -> None:
            for n in range(10):
                sender.publish(topic, b"%d" % n, qos=1, expect=(0,))

        def receive(client: Raw, topic: str) -> None:
            """After a failover, messages of the earlier topics may come again."""
            got: list[int] = []
            while len(got) < 10:
                packet = client.recv_publish(timeout=60)
                got += [int(packet.payload)] if packet.topic == f"from/{topic}" else []
            self.assertEqual(got, list(range(10)))

        self.await_states(nodes, {0: "", 1: "connected", 2: "standby"})
        listener = listen(after_fault=False)
        listener.subscribe("from/#", qos=1)
        send("cmd/1")
        receive(listener, "cmd/1")

        source = self.source_of(head, "new/#")
        for n in (2, 1):
            self.reload(nodes[n], source)
        self.await_states(nodes, {1: "connected", 2: "standby"})
        send("new/1")
        receive(listener, "new/1")
        self.assertEqual(nodes[2].ask("rules", "sources"), "mqtt:in standby received=0\n")

        listener.close()
        nodes[1].kill()
        send("new/2")
        self.await_states(nodes, {2: "connected"})
        listener = listen(after_fault=True)
        receive(listener, "new/2")

        self.reload(nodes[0], source)
        self.await_states(nodes, {0: "connected", 2: "standby"})
        send("new/3")
        receive(listener, "new/3")

    def test_a_node_that_has_left_gives_its_source_up(self) -> None:
        head = self.node()
        nodes = self.cluster(3, self.source_of(head, "cmd/#"))
        self.await_states(nodes, {0: "connected", 1: "standby"})
        nodes[0].ask("cluster", "leave")
        self.await_states(nodes, {0: "standby", 1: "connected"})

    def test_a_node_of_an_older_release(self) -> None:
        """The older node runs the source only while it has the lowest name."""
        head = self.node()
        source = self.source_of(head, "cmd/#")
        nodes = self.cluster(3, each={1: source, 2: source}, start=False)
        nodes[1].program = harness.released(harness.RELEASE_0_3_0)
        self.await_states(nodes.start(), {1: "connecting", 2: "connected"})
        self.assertEqual(nodes[0].stop(), 0)
        self.await_states(nodes, {1: "connected", 2: "standby"})
