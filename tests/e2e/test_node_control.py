# SPDX-License-Identifier: Apache-2.0
"""Any node drains or forgets any other, and evens out the connections: by the API and by `covey ctl`."""
import threading
from typing import Any

from api import PASSWORD, Api, ApiClusterCase, cluster_password, part, set_password
from cluster import Cluster
from harness import Node, Raw, until
from mqttlib import V311
from wire import DISCONNECT, SERVER_REFERENCE, SESSION_EXPIRY

WAIT = 30
USE_ANOTHER_SERVER = 0x9C


class NodeControl(ApiClusterCase):
    def three(self) -> tuple[Cluster, Api]:
        """Only the first node has HTTP. Each knows where clients reach it."""
        port = self.http_port()
        nodes = self.cluster(3, start=False, each={0: {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port}"}})
        for node in nodes:
            node.configure({**node.settings, "cluster.mqtt_address": f"127.0.0.1:{node.port}"})
        nodes.start()
        cluster_password([nodes[0]])
        set_password(nodes[0])
        return nodes, Api(port).logged_in("admin", PASSWORD)

    def ctl(self, node: Node, *words: str, status: int = 0) -> str:
        done = node.cli("ctl", "cluster", *words)
        self.assertEqual(done.returncode, status, done)
        return str(done.stdout)

    def code(self, node: Node) -> int:
        with node.client(timeout=WAIT) as client:
            return int(client.connect(expect=None).reason)

    def test_drain_its_end_and_forget(self) -> None:
        nodes, api = self.three()
        one, two, three = (f"/nodes/{part(nodes.name(i))}" for i in range(3))
        moved, stays = self.connected(nodes[1], "moved", [(SESSION_EXPIRY, 600)]), self.connected(nodes[0], timeout=WAIT)
        self.assertEqual(api.post(f"{two}/drain", {"rate": 50}).data, {"rate": 50, "delay": 0})
        moved.expect_disconnect(USE_ANOTHER_SERVER, timeout=WAIT)
        until(lambda: api.get(two).data.get("drained"), WAIT, nodes.log)
        self.assertEqual(self.code(nodes[1]), USE_ANOTHER_SERVER)
        self.assertEqual(self.ctl(nodes[1], "drain-node", nodes.name(2), "--rate", "7"), "Moving 7 clients a second to the other nodes.\n")
        until(lambda: sum(member["draining"] for member in nodes.status(0)["members"]) == 2, WAIT, nodes.log)
        self.refused(api.post(f"{one}/drain", {}), 409, "CONFLICT", "There is no other node")
        self.assertEqual(api.delete(f"{two}/drain").status, 204)
        self.assertEqual(self.ctl(nodes[0], "drain-node", nodes.name(2), "--stop"), "ok\n")
        self.assertEqual([self.code(node) for node in nodes], [0, 0, 0])
        stays.publish("still/here", qos=1)

        self.refused(api.post("/nodes/nobody/drain", {}), 404, "NOT_FOUND")
        self.refused(api.delete("/nodes/nobody"), 404, "NOT_FOUND")
        self.refused(api.delete(three), 409, "CONFLICT", "The node is alive")
        self.assertIn("Usage", self.ctl(nodes[0], "drain-node", nodes.name(2), "--rate", status=1))
        nodes[2].stop()
        until(lambda: api.delete(three).status == 204, WAIT, nodes.log)
        until(lambda: len(api.get("/nodes").data) == 2, WAIT, nodes.log)

    def test_only_one_of_two_drained_nodes_may_stop(self) -> None:
        nodes, api = self.three()

        def row(i: int) -> dict[str, Any]:
            return dict(api.get(f"/nodes/{part(nodes.name(i))}").data)

        def winner() -> int:
            """A node that may stop stays so, so the order of the two calls hides nothing."""
            rows = {i: row(i) for i in (1, 2)}
            self.assertFalse(all(r.get("drained") for r in rows.values()), rows)
            return next((i for i in rows if rows[i].get("drained") and rows[3 - i].get("drain_waits_for") == [nodes.name(i)]), 0)
        self.assertEqual(api.get("/cluster").data["verdict"]["reason"], "safe")
        drains = [threading.Thread(target=nodes[i].ask, args=("cluster", "drain")) for i in (1, 2)]
        for drain in drains:
            drain.start()
        for drain in drains:
            drain.join()
        first = until(winner, WAIT, nodes.told)
        second = 3 - first
        self.assertIn(f"still needed: it waits for {nodes.name(first)}\n", self.ctl(nodes[second], "drain", "--wait", "1", status=1))
        self.ctl(nodes[first], "drain", "--wait", "60")

        self.assertEqual(nodes[first].stop(), 0)
        until(lambda: api.get("/cluster").data["verdict"]["reason"] == "node_down", WAIT, nodes.told)
        self.assertEqual(api.get("/cluster").data["verdict"]["nodes"], [nodes.name(first)])
        self.assertEqual((row(second)["drained"], row(second)["drain_waits_for"]), (False, [nodes.name(first)]))
        nodes.start([first])
        until(lambda: row(second)["drained"], WAIT, nodes.told)

    def test_rebalance_disconnects_as_many_as_it_says(self) -> None:
        nodes, api = self.three()
        old = self.connected(nodes[1], version=V311)
        full = [self.connected(nodes[1], f"c{i}", [(SESSION_EXPIRY, 600 * (i % 2))], timeout=WAIT) for i in range(15)]
        few = [self.connected(nodes[0], timeout=WAIT) for _ in range(3)]

        def plan(field: str) -> list[int]:
            return [row[field] for row in api.get("/rebalance").data["nodes"]]
        until(lambda: plan("connections") == [3, 16, 0], WAIT, nodes.log)
        self.assertEqual((plan("disconnect"), plan("accept")), ([0, 9, 0], [3, 0, 6]))
        self.assertRegex(self.ctl(nodes[2], "rebalance", "--dry-run"), r"^This would disconnect 9 clients.\n(?s:.*)n2 connections=16 disconnect=9\n")
        self.assertEqual(plan("left"), [0, 0, 0])
        self.assertIn("Disconnecting 9 clients, at most 20 a second", self.ctl(nodes[2], "rebalance", "--rate", "20"))
        until(lambda: plan("connections") == [3, 7, 0] and plan("left") == [0, 0, 0], WAIT, nodes.log)
        told: dict[Raw, object] = {}

        def disconnects() -> int:
            told.update({c: p for c in full for p in c.poll(0.001) if p.type == DISCONNECT})
            old.poll(0.001)
            return len(told) + int(old.eof)
        until(lambda: disconnects() == 9, WAIT, lambda: str(told))
        self.assertEqual({(p.reason, p.prop(SERVER_REFERENCE)) for p in told.values()},     # type: ignore[attr-defined]
                         {(USE_ANOTHER_SERVER, f"127.0.0.1:{nodes[i].port}") for i in (0, 2)})
        for client in [*few, *(c for c in full if c not in told)]:
            client.publish("still/here", qos=1)

    def test_rebalance_keeps_its_rate_and_stops(self) -> None:
        node = self.api_node()
        for _ in range(80):
            self.connected(node)
        self.assertEqual(node.api.post("/rebalance", {}).data["disconnect"], 0)
        self.assertEqual(node.api.put("/rebalance", {"rate": 1, "nodes": [{"node": "covey@127.0.0.1", "disconnect": 80}]}).status, 204)
        until(lambda: node.counted("client.moved") > 0, WAIT, node.log)
        self.assertEqual(node.api.delete("/rebalance").status, 204)
        row, = node.api.get("/rebalance").data["nodes"]
        self.assertEqual((row["left"], row["connections"]), (0, 80 - node.counted("client.moved")))
        self.assertGreater(row["connections"], 0)

    def test_a_viewer_only_looks(self) -> None:
        node = self.api_node()
        viewer = Api(node.api.port, key=tuple(node.cli("ctl", "api_keys", "add", "looker", "viewer").stdout.strip().split(":")))
        path = f"/nodes/{part('covey@127.0.0.1')}"
        answers = [viewer.post(f"{path}/drain", {}), viewer.delete(f"{path}/drain"), viewer.delete(path), viewer.post("/rebalance", {}),
                   viewer.put("/rebalance", {"nodes": []}), viewer.delete("/rebalance")]
        self.assertEqual([answer.status for answer in answers], [403] * 6)
        self.assertEqual(viewer.get("/rebalance").data["disconnect"], 0)
        self.refused(node.api.post(f"{path}/drain", {}), 409, "CONFLICT")
