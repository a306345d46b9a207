# SPDX-License-Identifier: Apache-2.0
"""The keys of connectors, actions and ExHook servers: in check-config, at a start, over the API and in the manual."""
import re
import socket
from typing import Any

import wire
from api import ApiCase
from harness import covey, until

SRV = "rule_engine.connectors.http.srv"


class Keys(ApiCase):
    def silent_port(self) -> int:
        """Returns the port of a server that accepts connections and never answers."""
        server = socket.create_server(("127.0.0.1", 0))
        self.addCleanup(server.close)
        return int(server.getsockname()[1])

    def settings(self, connector: dict[str, Any], action: dict[str, Any] | None = None) -> dict[str, Any]:
        return {"rule_engine.connectors": {"http": {"srv": {"url": f"http://127.0.0.1:{self.silent_port()}", **connector}}},
                "rule_engine.actions": {"http": {"hook": {"connector": "srv", **(action or {})}}},
                "rule_engine.rules": {"all": {"sql": 'SELECT payload FROM "t"', "actions": ["http:hook"]}}}

    def test_check_config_warns_of_what_a_start_warns_of(self) -> None:
        node = self.node(self.settings({"request_timeout": "banana", "pool": 4, "pool_type": "random",
                                        "resource_opts": {"health_check_interval": "15s"}}))
        checked = node.cli("check-config")
        self.assertEqual(checked.returncode, 0)
        self.assertRegex(checked.stderr, rf'{re.escape(node.conf)}:\d+: warning: {SRV}.request_timeout: ignored: "banana" is not a duration')
        self.assertRegex(checked.stderr, rf"{re.escape(node.conf)}:\d+: warning: {SRV}.pool: ignored: unknown key; did you mean pool_size\?")
        self.logged(node, "connector value ignored id=http:srv key=request_timeout why=\"'banana' is not a duration")
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.assertIn("http:hook on", node.cli("ctl", "rules", "actions").stdout)

    def test_a_bare_number_stays_milliseconds_with_a_warning(self) -> None:
        node = self.node(self.settings({"request_timeout": 30}))
        checked = node.cli("check-config")
        self.assertEqual(checked.returncode, 0)
        self.assertIn(f"warning: {SRV}.request_timeout: 30 has no unit and counts as 30ms: write that, or 30s", checked.stderr)
        self.logged(node, "connector value doubtful id=http:srv key=request_timeout")
        self.connected(node, "a").publish("t", b"1", qos=1, expect=(0,))
        until(lambda: "Timeout" in node.ask("rules", "actions"), 25, node.log)      # sooner than 30 s

    def test_a_size_with_a_fraction_limits_the_queue(self) -> None:
        node = self.api_node(self.settings({}, {"parameters": {"body": "${payload}"}, "resource_opts": {"max_buffer_bytes": "1.5KB"}}))
        client = self.connected(node, "a")
        for _ in range(5):
            client.publish("t", b"x" * 600, qos=0)

        def metrics() -> Any:
            return node.api.get("/actions/http:hook/metrics").data["metrics"]

        until(lambda: metrics()["queuing"] + metrics()["dropped.queue_full"] == 5, 20, metrics)
        self.assertEqual(metrics()["queuing"], 2)
        self.assertLessEqual(metrics()["queuing_bytes"], 1536)

    def test_a_full_queue_of_an_action_is_named(self) -> None:
        node = self.node(self.settings({}, {"parameters": {"body": "${payload}"}, "resource_opts": {"max_buffer_bytes": "1KB"}}))
        client = self.connected(node, "a")
        client.publish("t", b"x" * 600, qos=1, expect=(0,))
        ack = client.publish("t", b"x" * 600, qos=1, expect=(0x97,))
        self.assertEqual(ack.prop(wire.REASON_STRING), "The queue of the action http:hook is full")
        self.assertIn("The queue of the action http:hook is full", node.cli("ctl", "why", "topic", "t").stdout.splitlines()[0])

    def test_exhook_takes_the_values_that_mqtt_takes(self) -> None:
        server = {"url": f"http://127.0.0.1:{self.silent_port()}", "request_timeout": "10 s", "enable": "yes"}
        checked = self.node({"mqtt.idle_timeout": "10 s", "plugins.exhook": {"mine": server}}, start=False).cli("check-config")
        self.assertEqual(checked.returncode, 0, checked.stderr)
        self.assertNotIn("exhook", checked.stderr)

    def test_the_api_refuses_bad_values_and_takes_keys_of_emqx(self) -> None:
        api = self.api_node().api
        connector = {"type": "http", "name": "srv", "url": f"http://127.0.0.1:{self.silent_port()}"}
        self.refused(api.post("/connectors", {**connector, "request_timeout": "banana"}), 400, "BAD_REQUEST",
                     'request_timeout: "banana" is not a duration')
        self.refused(api.post("/connectors_probe", {**connector, "ssl": {"verify": "none"}}), 400, "BAD_REQUEST",
                     'ssl.verify: "none" is not one of verify_peer, verify_none')
        of_emqx = {"pool_type": "random", "enable_pipelining": 100, "connect_timeout": 15000, "tags": [],
                   "resource_opts": {"health_check_interval": "15s"}, "ssl": {"enable": False, "depth": 10, "ciphers": []}}
        made = api.post("/connectors", {**connector, **of_emqx})
        self.assertEqual(made.status, 201, made)
        self.assertEqual({key: made.data[key] for key in of_emqx}, of_emqx)
        action = {"type": "http", "name": "hook", "connector": "srv", "parameters": {"method": "PUT", "max_retries": 2}}
        self.refused(api.post("/actions", {**action, "resource_opts": {"max_buffer_bytes": "much"}}), 400, "BAD_REQUEST",
                     'resource_opts.max_buffer_bytes: "much" is not a size')
        self.assertEqual(api.post("/actions", {**action, "resource_opts": {"request_ttl": "infinity", "query_mode": "async"}}).status, 201)
        self.refused(api.put("/connectors/http:srv", {"pool_size": "many"}), 400, "BAD_REQUEST", "pool_size: ")

    def test_explain_and_the_manual_know_the_keys(self) -> None:
        node = self.node(self.settings({"request_timeout": "3s"}), start=False)
        self.assertRegex(node.cli("config", "explain", f"{SRV}.request_timeout").stdout, r"value: +3s\n.*\n +default: +15s\n")
        self.assertIn(f"did you mean {SRV}.request_timeout?", node.cli("config", "explain", f"{SRV}.request_timout").stderr)
        manual = covey("man", "covey.yaml").stdout
        for key in ("rule_engine.connectors.<type>.<name>.request_timeout", "rule_engine.actions.kafka.<name>.parameters.compression",
                    "rule_engine.sources.mqtt.<name>.parameters.topic", "plugins.exhook.<name>.failed_action",
                    "plugins.mosquitto.<name>.cache_ttl"):
            self.assertIn(f"\\fB{key}\\fR", manual)
