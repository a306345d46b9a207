# SPDX-License-Identifier: Apache-2.0
"""The node of a persistent client is the one that it is connected to, whichever node runs its session."""
import json
from typing import Any

from api import ApiClusterCase, part
from harness import until
from partitions import Device, PartitionCase
from test_exhook import ExhookCase

IDS = [f"dev{n}" for n in range(60)]        # so many that each node runs some of their sessions


class Lists(ApiClusterCase, PartitionCase):
    def test_lists_filters_and_counts_with_nodes_that_have_no_http(self) -> None:
        nodes, api = self.api_cluster(with_http=(0,))
        nodes.await_state("safe")
        names = [nodes.name(i) for i in range(3)]
        where = {name: names[n % 2] for n, name in enumerate(IDS)}
        clients = {name: self.stored(nodes[n % 2], name) for n, name in enumerate(IDS)}
        for client in clients.values():
            client.subscribe("t")

        def rows(path: str, **query: Any) -> list[dict[str, Any]]:
            answer = api.get(path, **query)
            self.assertEqual((answer.status, answer.headers.get("Covey-Missing")), (200, None), answer)
            return list(answer.data["data"])

        def lists_check() -> None:
            for path in ("/clients", "/subscriptions"):
                self.assertEqual({r["clientid"]: r["node"] for r in rows(path)}, where)
                pages = [r["clientid"] for page in (1, 2, 3) for r in rows(path, node=names[1], limit=11, page=page)]
                self.assertEqual(sorted(pages), sorted(IDS[1::2]))
                self.assertEqual(rows(path, node=names[2]), [])
                self.assertEqual([r["node"] for page in (1, 2, 3) for r in rows(path, sort="node", limit=25, page=page)], sorted(where.values()))
            whole = rows("/clients", sort="clientid", order="desc")
            self.assertEqual([r for page in range(1, 7) for r in rows("/clients", sort="clientid", order="desc", limit=11, page=page)], whole)
            self.assertEqual({r["listener"] for r in whole}, {"tcp:default"})
            self.assertEqual({s["node"]: s["live_connections.count"] for s in api.get("/stats").data}, dict(zip(names, (30, 30, 0))))
            self.assertEqual([node.ask("clients", "list").count("Client(") for node in nodes], [len(IDS), 30, 0], "only the first has HTTP")

        def problem() -> str:
            """A session is missing from lists for the moment in which its partition changes its leader."""
            try:
                lists_check()
            except AssertionError as e:
                return str(e)
            return ""

        until(lambda: not problem(), 20, problem)
        far = max((r for r in rows("/clients") if r["session_node"] != r["node"]), key=lambda r: r["session_node"])["clientid"]
        self.assertEqual(api.get(f"/clients/{part(far)}").data["node"], where[far])
        self.assertEqual(api.post(f"/clients/{part(far)}/subscribe", {"topic": "u"}).data["node"], where[far])
        self.assertEqual(api.delete(f"/clients/{part(far)}").status, 204)
        clients[far].expect_disconnect(0x98)
        until(lambda: api.get("/stats", aggregate=True).data["live_connections.count"] == len(IDS) - 1, 20, nodes.log)


class Events(PartitionCase, ExhookCase):
    def test_rules_hooks_and_sys_events_also_after_a_change_of_leader(self) -> None:
        server = self.server({"client.connected": lambda _: None, "client.disconnected": lambda _: None})
        rule = {"sql": 'SELECT node, clientid FROM "ask", "$events/client_disconnected" WHERE regex_match(clientid, \'^dev\')',
                "actions": [{"function": "republish", "args": {"topic": "told", "payload": "${.}"}}]}
        nodes = self.replicated({"rule_engine.rules": {"told": rule}, "plugins.exhook": {"mine": {"url": server.url}}})
        for node in nodes:
            until(lambda: self.shown(node)["state"] == "running", 20, node.log)
        leads = {s["node"]: s["replication.leads.count"] for s in json.loads(nodes[0].ask("api", "/stats"))}
        watching, near, leading = sorted(nodes, key=lambda node: leads[node.settings["node.name"]])
        edge, everybody = near.settings["node.name"], sorted(IDS)
        events, told = self.connected(watching), self.connected(watching)
        events.subscribe("$SYS/brokers/+/clients/+/+")
        told.subscribe("told")

        def expect_events(name: str) -> None:
            self.assertEqual(sorted(events.recv_publish(timeout=30).topic for _ in IDS), sorted(f"$SYS/brokers/{edge}/clients/{c}/{name}" for c in IDS))

        def expect_told() -> None:
            rows = [json.loads(told.recv_publish(timeout=30).payload) for _ in IDS]
            self.assertEqual(sorted((r["clientid"], r["node"]) for r in rows), [(c, edge) for c in everybody])

        def hooks(method: str) -> list[Any]:
            return [r for r in server.wait(method) if r.clientinfo.clientid in IDS]

        devices = [Device(name, 1) for name in IDS]
        for device in devices:
            device.connect(near)
            self.addCleanup(device.leave)
        expect_events("connected")
        until(lambda: len(hooks("OnClientConnected")) == len(IDS), 20, nodes.log)
        self.assertEqual({r.clientinfo.node for r in hooks("OnClientConnected")}, {edge})
        self.assertIn(leading.settings["node.name"], {r.meta.node for r in hooks("OnClientConnected")})
        leading.kill()
        nodes.await_state("degraded")
        for device in devices:
            assert device.client
            device.client.subscribe("quiet")        # QoS 0 may get lost until the new leader has answered this connection
            device.client.publish("ask")
        expect_told()
        for device in devices:
            assert device.client
            device.client.disconnect()
        expect_events("disconnected")       # and no second `connected` before them
        expect_told()
        until(lambda: len(hooks("OnClientDisconnected")) == len(IDS), 20, nodes.log)
        self.assertEqual({(r.clientinfo.node, r.reason) for r in hooks("OnClientDisconnected")}, {(edge, "normal")})
