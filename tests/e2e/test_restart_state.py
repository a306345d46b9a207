# SPDX-License-Identifier: Apache-2.0
"""A restart keeps a node's past alarms, its journal and the counts of its rules."""
import json
import pathlib

from api import ApiCase
from harness import Node, until

SETTINGS = {"rule_engine.rules": {"log": {"sql": 'SELECT payload FROM "t"', "actions": [{"function": "console"}]}}}


def matched(node: Node) -> int:
    return int(json.loads(node.cli("ctl", "rules", "list", "--json").stdout)["matched"])


class KeptState(ApiCase):
    def test_over_a_stop_a_crash_and_damaged_files(self) -> None:
        node = self.node(SETTINGS)
        self.assertEqual(node.cli("ctl", "ban", "add", "clientid", "thief").returncode, 0)
        self.connected(node, "thief", connect={"expect": 0x8A})
        stays = self.connected(node, "stays")
        for _ in range(3):
            stays.publish("t", "a\u202eb".encode(), qos=1)
        self.logged(node, '"payload":"a\\u202eb"')
        node.configure({**SETTINGS, "mqtt.max_inflight": "many"})
        self.assertNotEqual(node.cli("ctl", "reload").returncode, 0)
        until(lambda: "config" in node.ask("alarms"), 20, node.log)
        self.assertNotIn("\u202e", node.log())
        node.configure(SETTINGS)
        node.stop()
        node.start()

        self.assertRegex(node.ask("why", "client", "thief"), "^No: thief .* was refused at .*: This client is banned")
        self.assertRegex(node.ask("why", "client", "stays"), "^No: stays .* it last connected at")
        self.assertNotIn("is not complete", node.ask("why", "client", "thief"))
        alarm, = json.loads(node.ask("api", "/alarms", "activated=false"))["data"]
        self.assertIn("max_inflight", alarm["message"])
        self.connected(node).publish("t", b"", qos=1)
        self.assertEqual(matched(node), 4)

        node.kill()
        node.start()
        self.assertEqual(matched(node), 3)
        self.assertRegex(node.ask("why", "client", "thief"), "Older than .* is not complete")

        node.stop()
        pathlib.Path(node.data, "snapshot").write_text('{"alarms": [7, {"name": 1}], "rules": {"log": {"matched": -1}}}', encoding="utf-8")
        rows = [None, {"event": "unknown"}, {"event": "connect_refused", "clientid": "thief", "text": "x" * 60000}]
        pathlib.Path(node.data, "journal").write_text(json.dumps(rows), encoding="utf-8")
        node.start()
        self.assertEqual(matched(node), 0)
        self.assertIn("The journal has nothing about it", node.ask("why", "client", "thief"))
