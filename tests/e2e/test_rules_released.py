# SPDX-License-Identifier: Apache-2.0
"""The templates, rules and connectors that version 0.1.0 accepted."""
import unittest
from typing import Any

from api import PASSWORD, Api, ApiCase, set_password
from harness import released


def republish(topic: str, payload: str, select: str = "*") -> dict[str, Any]:
    return {"sql": f'SELECT {select} FROM "{topic}"', "actions": [{"function": "republish", "args": {"topic": "out", "payload": payload}}]}


class Released(ApiCase):
    def test_values_without_escaping(self) -> None:
        """A rule that selects `payload` takes the short path of planned rules, and one with a function does not."""
        cases = (('{"v":[${payload.v | raw}]}', b'"1,2,3"', b'{"v":[1,2,3]}'),
                 ('{"v":"${payload.v|raw}"}', b'"a\\\\nb"', b'{"v":"a\\nb"}'),
                 ('{"v":[${payload.v}]}', b'"1,2,3"', b'{"v":["1,2,3"]}'),
                 ('{"id":"p",${payload.v}}', b'"\\"k\\":1"', b'{"id":"p","k":1}'))
        selects = ("payload", "payload, abs(1) AS one")
        node = self.node({"rule_engine.rules": {f"r{i}{k}": republish(f"t/{i}/{k}", case[0], select)
                                                for i, case in enumerate(cases) for k, select in enumerate(selects)}})
        client = self.connected(node, "a")
        client.subscribe("out")
        for k, select in enumerate(selects):
            for value in (b'"\\"k\\":1},{\\"x\\":2"', b'"text"', b"1"):     # no members of an object: nothing is published
                client.publish(f"t/3/{k}", b'{"v":%s}' % value)
            for i, (template, value, wanted) in enumerate(cases):
                with self.subTest(template=template, select=select):
                    client.publish(f"t/{i}/{k}", b'{"v":%s}' % value)
                    self.assertEqual(client.recv_publish().payload, wanted)

    def test_a_stored_rule_with_a_mistake_can_be_switched(self) -> None:
        node = self.api_node(start=False, change=False)
        node.program = released()
        node.start()
        Api.docs = None
        set_password(node)
        old = node.open.logged_in("admin", PASSWORD)
        for path, record in (("rules", {"id": "cost", **republish("t", "cost ${a + 1}")}),
                             ("connectors", {"type": "http", "name": "srv", "url": "http://127.0.0.1:1", "connect_timeout": "banana"}),
                             ("actions", {"type": "http", "name": "hook", "connector": "srv", "parameters": {"body": "${a + 1}"}})):
            self.assertEqual(old.post(f"/{path}", record).status, 201)
        node.stop()
        Api.docs = None     # each version describes its own answers
        node.program = None
        api = node.start().open.logged_in("admin", PASSWORD)
        for path in ("/rules/cost", "/actions/http:hook", "/connectors/http:srv"):
            for is_on in (False, True):
                with self.subTest(path=path, enable=is_on):
                    answer = api.put(path, {"enable": is_on})
                    self.assertEqual((answer.status, answer.data.get("enable")), (200, is_on), answer)
        self.refused(api.put("/rules/cost", republish("t", "cost ${a + 2}")), 400, "BAD_REQUEST")

    def test_infinity_and_ssl_false_in_a_connector(self) -> None:
        api = self.api_node().api
        connector = {"type": "http", "url": "http://127.0.0.1:1"}
        for name, keys in (("a", {"request_timeout": "infinity"}), ("b", {"ssl": False})):
            self.assertEqual(api.post("/connectors", {**connector, "name": name, **keys}).status, 201)
        self.refused(api.post("/connectors", {**connector, "name": "c", "ssl": True}), 400, "BAD_REQUEST", "ssl")


if __name__ == "__main__":
    unittest.main()
