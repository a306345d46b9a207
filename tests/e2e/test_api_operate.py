# SPDX-License-Identifier: Apache-2.0
"""The timeline, the tree of topics, refused clients and queues, over the HTTP API of a cluster."""
import base64
import json
import os
import unittest
from typing import Any

from api import PASSWORD, Api, ApiClusterCase
from harness import until
from wire import SESSION_EXPIRY

WAIT = 30
Row = dict[str, Any]


def events(api: Api, **query: object) -> list[Row]:
    return list(api.get("/events", sort="at", **query).data["data"])


class Operate(ApiClusterCase):
    def check_tree(self, nodes: Any, api: Api) -> None:
        def branch(**query: object) -> dict[str, Row]:
            return {row["topic"]: row for row in api.get("/topic_tree", **{"sort": "topic", **query}).data["data"]}

        clients = [self.connected(node) for node in nodes]
        clients[0].publish("hall/1/mode", b"auto", 1, retain=True)
        clients[0].publish("before/the/look", b"x", 1)
        until(lambda: "hall" in branch(), WAIT, "the retained message is in the tree")
        for i, client in enumerate(clients):
            client.publish("hall/10/air", b"%d" % i, 1)
            until(lambda i=i: branch(below="hall/").get("hall/10", {}).get("messages") == i + 1, WAIT, "it is counted")
        for topic in ("hall/2", "/rooted", "deep/" * 40 + "end"):
            clients[1].publish(topic, b"y" * 300, 1)
        until(lambda: len(branch(search="/END")) == 1 and "/rooted" in branch(below="/") and "hall/2" in branch(below="hall/"), WAIT, "all are there")
        self.assertNotIn("before", branch())
        self.assertEqual(list(branch(below="hall/")), ["hall/1", "hall/2", "hall/10"])
        self.assertEqual(base64.b64decode(branch(below="hall/10/")["hall/10/air"]["last"]["payload"]), b"2")
        last = branch(below="hall/")["hall/2"]["last"]
        self.assertEqual((last["payload_size"], base64.b64decode(last["payload"])), (300, b"y" * 256))
        self.assertTrue(api.get("/topic_tree", below="hall/", sort="topic", limit=2).data["hasnext"])
        self.assertEqual(branch(below="nothing/"), {})
        self.refused(api.get("/topic_tree", below="hall"), 400, "BAD_REQUEST", "below")

    def check_story(self, nodes: Any, api: Api) -> None:
        self.assertEqual(api.post("/banned", {"as": "clientid", "who": "..", "reason": "floods"}).status, 200)
        for _ in range(3):
            self.connected(nodes[0], "..", connect={"expect": 0x8A})
        row, = api.get("/refused_clients").data["data"]
        self.assertEqual((row["clientid"], row["count"], row["reason"]), ("..", 3, "This client is banned"))
        self.assertEqual(row["address"], "127.0.0.1")
        self.assertEqual(json.loads(nodes[1].cli("ctl", "clients", "refused", "--json").stdout), row)
        self.assertEqual(api.delete("/banned/clientid/%FF..").status, 204)
        away = self.connected(nodes[0], "..", [(SESSION_EXPIRY, 600)])
        self.assertEqual(api.get("/refused_clients").data["data"], [])
        away.subscribe("orders/#", 1)
        away.disconnect()
        until(lambda: not api.get("/clients/%FF..").data["connected"], WAIT, "it is offline")
        office = self.connected(nodes[0])
        for i in range(3):
            office.publish(f"orders/{i}", b"%d" % i, 1)
        self.assertEqual([(m["topic"], base64.b64decode(m["payload"]), m["inflight"]) for m in api.get("/clients/%FF../queue").data],
                         [(f"orders/{i}", b"%d" % i, False) for i in range(3)])

    def check_timeline(self, nodes: Any, api: Api) -> None:
        self.assertEqual(Api(api.port).login("a password, mistyped", "x").status, 401)
        self.assertEqual(nodes[2].cli("ctl", "devices", "add", "press", "its-secret").returncode, 0)
        self.assertEqual(nodes[2].cli("ctl", "clients", "kick", "nobody").returncode, 1)
        nodes[2].configure({**nodes[2].settings, "mqtt.max_inflight": 7})
        self.assertEqual(nodes[2].cli("ctl", "reload").returncode, 0)
        until(lambda: len(events(api, kind="change", node=nodes.name(2))) == 2, WAIT, "both commands are recorded")
        nodes[2].kill()
        with open(os.path.join(nodes[2].data, "timeline"), "a", encoding="utf-8") as file:
            file.write('{"at":"torn')
        until(lambda: events(api, search="node_down"), WAIT, "the others have noticed")
        nodes[2].start()
        until(lambda: events(api, search="started_after_crash"), WAIT, "the node is back")
        own = {kind: [(e["event"], e.get("subject")) for e in events(api, node=nodes.name(2), kind=kind)]
               for kind in ("change", "reload", "node")}
        self.assertEqual(own["change"], [("ctl", "devices add press"), ("ctl", "reload")])
        self.assertRegex(own["reload"][0][1], r"^mqtt.max_inflight: \d+ -> 7$")
        self.assertEqual([event for event, _ in own["node"] if not event.startswith("alarm")], ["started", "started_after_crash"])
        self.assertEqual([(e["by"], e["subject"], e.get("text")) for e in events(api, kind="ban")],
                         [("admin", "POST /banned clientid ..", "floods"), ("admin", "DELETE /banned/clientid/..", None)])
        self.assertEqual([(e["event"], e.get("by")) for e in events(api, kind="login")], [("login", "admin"), ("login_failed", None)])
        self.assertFalse({e["kind"] for e in events(api, marks=True)} & {"login", "change"})
        self.assertIn("started_after_crash", nodes[0].cli("ctl", "events", "list").stdout)
        with open(os.path.join(nodes[2].data, "timeline"), encoding="utf-8") as file:
            self.assertEqual(json.loads(file.read().split('"torn\n')[1].splitlines()[0])["event"], "started_after_crash")

    def test_a_cluster(self) -> None:
        nodes, api = self.api_cluster()
        self.check_tree(nodes, api)
        self.check_story(nodes, api)
        self.check_timeline(nodes, api)
        self.assertEqual(api.post("/users", {"username": "vera", "password": PASSWORD, "role": "viewer"}).status, 200)
        viewer = api.logged_in("vera", PASSWORD)
        for path in ("/topic_tree", "/events", "/clients/%FF../queue"):
            self.refused(viewer.get(path), 403, "FORBIDDEN")

    def test_many_changes_push_out_only_changes(self) -> None:
        node = self.api_node()
        node.stop()
        path = os.path.join(node.data, "timeline")
        with open(path, "a", encoding="utf-8") as file:
            for i in range(4100):
                file.write(json.dumps({"at": "2020-01-01T00:00:00.000Z", "kind": "change", "event": "ctl", "subject": str(i)}) + "\n")
        node.start()
        self.assertEqual(node.api.get("/events", kind="change", sort="subject", limit=1).data["data"][0]["subject"], "2101")
        self.assertEqual([e["event"] for e in events(node.api, kind="node", latest=3600)], ["started", "stopped", "started"])
        self.assertEqual([e["route"] for e in events(node.api, kind="change", latest=3600)], ["admins passwd"])
        with open(path, encoding="utf-8") as file:
            self.assertEqual(sum('"change"' in line for line in file), 2000)


if __name__ == "__main__":
    unittest.main()
