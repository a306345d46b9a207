# SPDX-License-Identifier: Apache-2.0
"""Why a rule has failed: in the API, `covey ctl`, the log and "why". And how an editor listens to real messages."""
import base64
from typing import Any

from api import ApiCase, ApiClusterCase
from harness import until
from hook_server import Server

FIELD = 'SELECT payload.a AS a FROM "t/#"'


def republish(topic: str, **more: Any) -> dict[str, Any]:
    return {"function": "republish", "args": {"topic": topic, **more}}


def ctl(node: Any, *words: str) -> str:
    return str(node.ask(*words))


class Failures(ApiCase):
    def failures(self, node: Any, rule: str) -> list[tuple[Any, ...]]:
        return [(f.get("action"), f.get("topic"), f.get("clientid"), f["count"], f["reason"])
                for f in node.api.get(f"/rules/{rule}/metrics").data["last_failures"]]

    def why(self, node: Any, topic: str) -> tuple[str, list[str]]:
        answer = node.api.get("/why", topic=topic).data
        return answer["code"], [f["code"] for f in answer["findings"] if f["code"].startswith("RULE")]

    def test_a_statement_that_fails(self) -> None:
        node = self.api_node({"rule_engine.rules": {"r": {"sql": FIELD}, "off": {"sql": 'SELECT * FROM "u"', "enable": False}}})
        self.assertEqual((self.why(node, "t/1"), self.why(node, "u")), (("ONLY_RULES", ["RULE_TAKES"]), ("NOBODY", ["RULE_OFF"])))
        sender = self.connected(node, 's"1')
        for topic in ("t/2", "t/2", "t/1"):
            sender.publish(topic, b"not json")
        sender.barrier()
        self.assertEqual(self.failures(node, "r"), [(None, "t/1", 's"1', 3, "the payload is no JSON")])
        self.assertRegex(ctl(node, "rules", "show", "r"), r"\nfailure: at=\S+ count=3 topic=t/1 clientid=\S+ reason=the payload is no JSON\n")
        self.assertEqual(self.why(node, "t/1"), ("RULES_FAIL", ["RULE_FAILED"]))
        self.assertRegex(ctl(node, "why", "topic", "t/1"), r"The rule r failed at \S+: the payload is no JSON\.")
        until(lambda: "rule failed" in node.log(), 20, node.log)
        self.assertRegex(node.log(), r'rule failed rule=r failures=\d topic="t/\d" client="s\\x221" why="the payload is no JSON"')
        self.assertEqual(node.api.put("/rules/r/metrics/reset").status, 204)
        self.assertEqual(self.failures(node, "r"), [])

    def test_each_way_to_fail_has_its_reason(self) -> None:
        rules = {"qos": {"sql": FIELD, "actions": [republish("out", qos="${a}")]},
                 "topic": {"sql": FIELD, "actions": [republish("out/#")]},
                 "gone": {"sql": FIELD, "actions": ["http:gone"]},
                 "element": {"sql": 'FOREACH [1, 0] DO 1 / item AS x FROM "t/#"'},
                 "many": {"sql": 'SELECT nth(payload.a, []) AS x FROM "t/#"'}}
        node = self.api_node({"rule_engine.rules": rules})
        sender = self.connected(node, "s1")
        for a in range(3, 15):
            sender.publish("t/1", b'{"a": %d}' % a)
        sender.barrier()
        self.assertEqual(self.failures(node, "qos"), [("republish", "t/1", "s1", 12, "the QoS is not 0, 1 or 2")])
        self.assertEqual(self.failures(node, "gone"), [("http:gone", "t/1", "s1", 12, "the action is off or does not exist")])
        self.assertEqual(self.failures(node, "element"), [(None, "t/1", "s1", 12, "division by zero")])
        self.assertRegex(self.failures(node, "topic")[0][4], "(?i)wildcard|#")
        self.assertEqual([f[4] for f in self.failures(node, "many")], [f"the list has no element {a}" for a in range(14, 4, -1)])

    def test_an_action_that_is_stalled(self) -> None:
        status = [503]
        server = Server(lambda *_: (status[0], b""))
        self.addCleanup(server.stop)
        node = self.api_node({"rule_engine.connectors": {"http": {"srv": {"url": f"http://127.0.0.1:{server.port}"}}},
                              "rule_engine.actions": {"http": {"hook": {"connector": "srv"}}},
                              "rule_engine.rules": {"r": {"sql": FIELD, "actions": ["http:hook"]}}})
        self.connected(node, "s1").publish("t/1", b'{"a": 1}', qos=1)

        def metrics() -> Any:
            return node.api.get("/rules/r/metrics").data

        until(lambda: [s for s in metrics()["stalled_actions"] if "503" in s["reason"]], 20, node.log)
        self.assertEqual([(s["action"], s["queuing"]) for s in metrics()["stalled_actions"]], [("http:hook", 1)])
        self.assertEqual(metrics()["metrics"]["actions.queuing"], 1)
        self.assertRegex(ctl(node, "rules", "show", "r"), r"\nstalled: action=http:hook queuing=1 reason=.*503")
        self.assertEqual(self.why(node, "t/1"), ("RULES_FAIL", ["RULE_STALLED"]))
        status[0] = 200
        until(lambda: not metrics()["metrics"]["actions.queuing"], 40, node.log)
        self.assertEqual(metrics()["stalled_actions"], [])

    def test_listening(self) -> None:
        node = self.api_node()

        def poll(*filters: Any) -> Any:
            return node.api.post("/rule_listen", {"id": "editor", "filters": list(filters)})

        sender = self.connected(node, "s1")
        self.assertEqual(poll("t/#", "it's").data, [])
        for topic, payload in (("it's", b"\xff\x00"), ("other", b"1"), ("t/large", bytes(70000)), *(("t/1", b"%d" % i) for i in range(30))):
            sender.publish(topic, payload)
        sender.barrier()
        heard = poll("t/#", "it's").data
        self.assertEqual([(m["topic"], m["clientid"], base64.b64decode(m["payload_base64"])) for m in heard],
                         [("it's", "s1", b"\xff\x00"), *(("t/1", "s1", b"%d" % i) for i in range(11))])
        self.assertEqual(poll("t/#", "it's").data, [])
        self.assertEqual(node.api.get("/rules").data["data"], [])
        for filters in ((), ("t/#/x",), (1,)):
            self.refused(poll(*filters), 400, "BAD_REQUEST", "filters")


class InACluster(ApiClusterCase):
    def test_failures_and_messages_of_another_node(self) -> None:
        nodes, api = self.api_cluster(with_http=(0, 1))
        second = nodes[1]
        self.assertEqual(api.post("/rules", {"id": "r", "sql": FIELD}).status, 201)
        until(lambda: "r on" in ctl(second, "rules", "list"), 20, second.log)
        listen = {"id": "editor", "filters": ["t/#"]}
        sender = self.connected(second, "s1")
        self.assertEqual(api.post("/rule_listen", listen).data, [])
        sender.publish("t/1", b"not json")
        sender.barrier()
        self.assertEqual([m["topic"] for m in api.post("/rule_listen", listen).data], ["t/1"])
        (failure,) = api.get("/rules/r/metrics").data["last_failures"]
        self.assertEqual((failure["node"], failure["reason"]), ("covey@n2", "the payload is no JSON"))
        self.assertEqual([(r["id"], r["last_failures"]) for r in api.get("/why", topic="t/1").data["rules"]], [("r", [failure])])
