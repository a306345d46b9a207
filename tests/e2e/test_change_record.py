# SPDX-License-Identifier: Apache-2.0
"""The timeline and the log say what has changed."""
import json
import os
import re

from harness import Node, until
from test_cluster_sections import WAIT, SectionCase


class Record(SectionCase):
    def latest(self, node: Node, kind: str) -> dict[str, str]:
        return dict(node.api.get("/events", kind=kind, limit=1000).data["data"][-1])

    def logged_value(self, node: Node, key: str) -> str:
        return "".join(re.findall(rf'config changed key={re.escape(key)}(?: part=\d+)? before="[^"]*" after="([^"]*)"', node.log()))

    def test_fields_are_recorded_without_secrets_at_any_log_level(self) -> None:
        node = self.api_node({"log.level": "error"})
        bridge = {"server": "127.0.0.1:1", "out": ["a"], "username": "u", "password": "hunter2"}
        self.put(node, "bridges.b", bridge)
        self.put(node, "bridges.b", {**bridge, "server": "127.0.0.1:2", "password": "hunter2!"})
        moved = "bridges.b.password: (hidden) -> (hidden); bridges.b.server: 127.0.0.1:1 -> 127.0.0.1:2"
        call = self.latest(node, "change")
        self.assertEqual((call["by"], call["text"], self.latest(node, "reload")["subject"]), ("admin", moved, moved))
        self.ctl(node, "config", "undo", "bridges.b")
        self.assertIn("bridges.b.server: 127.0.0.1:2 -> 127.0.0.1:1", self.latest(node, "reload")["subject"])

        self.put(node, "authorization.http", {"url": "http://u:hunter2@127.0.0.1:1/hunter2", "headers": ["X-Key: hunter2"]})
        self.assertIn("authorization.http.url:  -> http://(hidden)@127.0.0.1:1/(hidden)", self.latest(node, "reload")["subject"])
        connector = {"url": "http://127.0.0.1:1/hunter2", "headers": {"X-Key": "hunter2", "a.topic": "hunter2"}}
        node.api.post("/connectors", {"type": "http", "name": "c", **connector})
        node.api.put("/connectors/http:c", {"url": "http://127.0.0.1:2", "pool_size": 2})
        self.assertEqual(self.latest(node, "change")["text"],
                         "http:c.url: http://127.0.0.1:1/(hidden) -> http://127.0.0.1:2; http:c.pool_size: 8 -> 2")

        groups = [f"group-{i}" for i in range(200)]
        node.configure({**node.settings, "dashboard.sso.viewers": groups, "rule_engine.connectors": {"http": {"filed": {**connector, "odd": "hunter2"}}}})
        self.assertIn("changed rule_engine.connectors:  -> (hidden)", self.ctl(node, "reload"))
        whole = f"[{', '.join(groups)}]"
        for change in (f"dashboard.sso.viewers: [] -> {whole}", "rule_engine.connectors.http.filed.url: (not there) -> http://127.0.0.1:1/(hidden)"):
            self.assertIn(change, self.latest(node, "reload")["subject"])
        until(lambda: self.logged_value(node, "dashboard.sso.viewers") == whole, WAIT, node.log)
        for line in ('api call method=PUT path="/cluster_settings/bridges.b" user="admin"', 'ctl run command="config undo bridges.b"',
                     'config changed key=bridges.b.server before="127.0.0.1:2" after="127.0.0.1:1"',
                     'api changed key=http:c.pool_size before="8" after="2"'):
            self.assertIn(line, node.log())
        with open(os.path.join(node.data, "timeline"), encoding="utf-8") as file:
            self.assertNotIn("hunter2", file.read() + node.log())

    def test_repeated_calls_push_out_no_change(self) -> None:
        node = self.api_node()

        def calls() -> None:
            for answer in (node.api.put("/cluster_settings/mqtt.max_inflight", {"value": "7"}), node.api.delete("/alarms"),
                           node.api.post("/configs/reload")):
                self.assertLess(answer.status, 300, answer)

        def changes() -> list[str]:
            return sorted(e["kind"] for e in node.api.get("/events", search="-> 7").data["data"])
        calls()
        calls()
        node.stop()
        with open(os.path.join(node.data, "timeline"), "r+", encoding="utf-8") as file:
            repeated = [line for line in file if json.loads(line)["kind"] in ("change", "reload")][-4:]
            file.writelines(repeated * 2000)
        node.start()
        calls()
        self.assertEqual(changes(), ["change", "reload"])
        with open(os.path.join(node.data, "timeline"), encoding="utf-8") as file:
            self.assertLess(len(file.readlines()), 4100)
