# SPDX-License-Identifier: Apache-2.0
"""What the HTTP API keeps from API keys and from viewers."""
import unittest

from api import Api, ApiClusterCase
from harness import Node, until


def key_of(node: Node, port: int, name: str, role: str) -> Api:
    key, _, secret = node.ask("api_keys", "add", name, role).strip().partition(":")
    return Api(port, key=(key, secret))


class Roles(ApiClusterCase):
    def test_an_api_key_changes_no_setting_of_the_dashboard(self) -> None:
        node = self.api_node()
        script = key_of(node, node.http_port, "ctl", "administrator")
        viewers = "/cluster_settings/dashboard.sso.viewers"
        self.assertEqual(node.api.put(viewers, {"value": "[staff]"}).status, 200)
        self.assertEqual(node.ask("config", "set", "dashboard.sso.viewers", "[guests]"), "ok\n")
        rows = [row for row in script.get("/configs/keys").data if row["key"].startswith("dashboard.")]
        self.assertGreater(len(rows), 20)
        for path, value in [(f"/cluster_settings/{row['key']}", row["default"]) for row in rows] + [(viewers.replace("/d", "/%64"), "[x]")]:
            for answer in (script.put(path, {"value": value}), script.delete(path), script.post(f"{path}/undo")):
                self.refused(answer, 403, "FORBIDDEN", "This is for people")
        self.assertEqual([row["key"] for row in script.get("/cluster_settings").data], ["dashboard.sso.viewers"])
        self.assertIn("guests", node.ask("config", "get", "dashboard.sso.viewers"))
        self.assertEqual([node.api.post(f"{viewers}/undo").status, node.api.delete(viewers).status], [200, 200])
        self.assertEqual(script.put("/cluster_settings/mqtt.max_inflight", {"value": "7"}).status, 200)

    def test_a_viewer_reads_no_trace_with_payloads(self) -> None:
        nodes, admin = self.api_cluster(with_http=(0,))
        viewer = key_of(nodes[0], admin.port, "screen", "viewer")
        for form in ("hidden", "text", "hex"):
            self.assertEqual(admin.post("/trace", {"name": form, "type": "topic", "topic": "t", "payload_encode": form}).status, 200)
        self.connected(nodes[1], "sensor").publish("t", b"confidential")
        until(lambda: "confidential" in admin.get("/trace/text/log", node=nodes.name(1)).data["items"], 20, "the trace has the payload")
        self.assertEqual(admin.put("/trace/hex/stop").status, 200)
        for where in ({}, {"node": nodes.name(0)}, {"node": nodes.name(1)}):
            for form in ("text", "hex"):
                self.refused(viewer.get(f"/trace/{form}/log", **where), 403, "FORBIDDEN")
            self.assertNotIn("confidential", viewer.get("/trace/hidden/log", **where).data["items"])
        self.refused(viewer.get("/trace/other/log"), 404, "NOT_FOUND")
        self.assertIn("confidential", nodes[0].ask("api", "/trace/text/log", f"node={nodes.name(1)}"))


if __name__ == "__main__":
    unittest.main()
