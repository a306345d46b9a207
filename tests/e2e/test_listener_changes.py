# SPDX-License-Identifier: Apache-2.0
"""A listener that moves keeps an address, and one that is stopped stays so."""
import os
import socket
from typing import Any

from api import Api
from cluster import Cluster
from harness import RELEASE_0_3_0, Node, released, until
from test_cluster_sections import DENIED, WAIT, SectionCase

LAB = "listeners.tcp.lab"
FOREIGN = "192.0.2.1"       # reserved for documentation: no machine has it, and the tests only try to bind it


class ListenerCase(SectionCase):
    def row(self, api: Api, name: str = "tcp:lab") -> dict[str, Any]:
        return dict(next(row for row in api.get("/listeners").data if row["id"] == name))

    def squat(self, host: str, port: int) -> socket.socket:
        """As another broker of the same user would."""
        squatter = socket.create_server((host, port), reuse_port=True)
        self.addCleanup(squatter.close)
        return squatter


class Moves(ListenerCase):
    def bind_by_file(self, node: Node, **binds: str) -> None:
        """Nobody judges the file before it is applied, as on a node that catches up with the cluster."""
        node.configure({**node.settings, **{f"listeners.tcp.{name}.bind": bind for name, bind in binds.items()}})
        self.ctl(node, "reload")

    def listener_of(self, node: Node, port: int) -> str:
        self.client_at(node, port).connect(f"at{port}")
        return str(node.api.get(f"/clients/at{port}").data["listener"])

    def test_it_never_closes_between_addresses_that_overlap(self) -> None:
        node, port = self.api_node({"node.workers": 1}), self.free_port()
        for section in ({"bind": f"127.0.0.1:{port}"}, {"bind": f"0.0.0.0:{port}"}, {"bind": f"0.0.0.0:{port}", "tcp_options": {"backlog": 64}},
                        {"bind": f"127.0.0.1:{port}", "allow_anonymous": False}):
            self.put(node, LAB, section)
            self.assertEqual((self.row(node.api)["bind"], node.accepts(port)), (section["bind"], True))
        self.assertEqual(node.log().count("listener moved name=tcp:lab"), 3)
        self.assertNotIn("listener stopped", node.log())

    def test_an_address_that_the_node_cannot_open_is_refused(self) -> None:
        node, port, taken = self.api_node(), self.free_port(), self.free_port()
        self.put(node, LAB, {"bind": f"127.0.0.1:{taken}"})
        self.put(node, LAB, {"bind": f"127.0.0.1:{port}"})
        self.squat("127.0.0.1", taken)
        self.squat("127.0.0.2", port)
        for bind, cause in ((f"{FOREIGN}:{port}", "the machine has no such address"), (f"127.0.0.1:{taken}", "the address is in use"),
                            (f"0.0.0.0:{port}", "the address is in use"), (f"127.255.255.255:{port}", "the machine has no such address")):
            for is_dry in (False, True):
                answer = node.api.call("PUT", f"/cluster_settings/{LAB}", {"value": {"bind": bind}}, dry_run=is_dry)
                self.refused(answer, 400, "UPDATE_FAILED", f"{LAB}.bind: no node can listen on {bind}: {cause}")
        self.assertIn("no node can listen", self.ctl(node, "config", "undo", LAB, status=1))
        self.refused(node.api.put("/cluster_settings/listeners.tcp.new", {"value": {"bind": f"127.0.0.1:{taken}"}}), 400, "UPDATE_FAILED")
        self.put(node, "listeners.tcp.new", {"bind": f"127.0.0.1:{taken}", "enable": False})
        self.assertEqual([self.row(node.api, name)["enable"] for name in ("tcp:lab", "tcp:new")], [True, False])
        self.assertEqual(self.listener_of(node, port), "tcp:lab")
        self.assertEqual(self.statuses(node, LAB), ["in_force"])

    def test_two_swap_their_ports_and_one_that_cannot_move_keeps_its_own(self) -> None:
        node, (first, second, third) = self.api_node(), (self.free_port() for _ in range(3))
        self.put(node, "listeners.tcp.a", {"bind": f"127.0.0.1:{first}"})
        self.put(node, "listeners.tcp.b", {"bind": f"127.0.0.1:{second}"})
        self.refused(node.api.put("/cluster_settings/listeners.tcp.a", {"value": {"bind": f"127.0.0.1:{second}"}}), 400, "UPDATE_FAILED",
                     f"listeners.tcp.a.bind: 127.0.0.1:{second} is taken by the listener tcp:b")
        self.bind_by_file(node, a=f"127.0.0.1:{second}", b=f"127.0.0.1:{first}")
        self.assertEqual([self.listener_of(node, port) for port in (first, second)], ["tcp:b", "tcp:a"])

        squatter = self.squat("127.0.0.1", third)
        self.bind_by_file(node, a=f"127.0.0.1:{first}", b=f"127.0.0.1:{third}")
        self.assertEqual([self.listener_of(node, port) for port in (first, second)], ["tcp:b", "tcp:a"])
        here, = self.row(node.api, "tcp:b")["node_status"]
        self.assertEqual((here["bind"], here["error"]), (f"127.0.0.1:{first}", f"cannot listen on 127.0.0.1:{third}: the address is in use"))
        self.refused(node.api.post("/listeners/tcp:b/restart"), 400, "BAD_REQUEST")
        squatter.close()
        until(lambda: self.row(node.api, "tcp:b")["bind"] == f"127.0.0.1:{third}", WAIT, node.log)
        self.assertEqual([self.listener_of(node, port) for port in (first, third)], ["tcp:a", "tcp:b"])
        self.assertNotIn("listener stopped", node.log())

    def test_a_public_address_is_not_kept_for_the_anonymous_clients_of_loopback(self) -> None:
        node, port, taken = self.api_node(), self.free_port(), self.free_port()
        self.put(node, LAB, {"bind": f"0.0.0.0:{port}"})
        self.squat("127.0.0.1", taken)
        self.bind_by_file(node, lab=f"127.0.0.1:{taken}")
        self.assertFalse(node.accepts(port))


class Stops(ListenerCase):
    def await_open(self, nodes: Cluster, *wanted: bool) -> None:
        until(lambda: tuple(node.accepts(node.port) for node in nodes) == wanted, WAIT, nodes.log)

    def test_three_nodes_keep_a_stop_and_judge_an_address_together(self) -> None:
        own, shared = self.free_port(), self.free_port()
        nodes, api = self.api_cluster()
        stays = self.connected(nodes[1], timeout=WAIT)
        self.assertEqual(api.post("/listeners/tcp:default/stop").status, 204)
        self.assertEqual([node.accepts(node.port) for node in nodes], [False] * 3)
        stays.publish("still/here", qos=1)
        nodes[2].stop()
        nodes[2].configure({**nodes[2].settings, "listeners.tcp.own.bind": f"127.0.0.1:{own}"})
        nodes[2].spawn()
        until(lambda: nodes[2].accepts(own) and len(self.row(api, "tcp:default")["node_status"]) == 3, WAIT, nodes.log)
        row = self.row(api, "tcp:default")
        self.assertEqual((row["stopped"], [(n["bind"], n["status"]["running"]) for n in row["node_status"]]),
                         (True, [(f"127.0.0.1:{node.port}", False) for node in nodes]))
        self.assertEqual(nodes[2].log().count("listener started name=tcp:default"), 1)

        self.ctl(nodes[1], "listeners", "start", "tcp:default")
        self.await_open(nodes, False, True, False)
        self.assertEqual(api.post("/listeners/tcp:default/start").status, 204)
        self.await_open(nodes, True, True, True)
        self.ctl(nodes[1], "listeners", "stop", "tcp:default")
        self.assertEqual(api.post("/listeners/tcp:own/stop").status, 204)       # the node that is asked lacks this one
        until(lambda: {row["key"] for row in api.get("/cluster_settings").data} == {"listeners.tcp.own.stopped"}, WAIT, nodes.log)
        self.assertFalse(nodes[2].accepts(own))
        self.await_open(nodes, True, False, True)

        # The nodes share a machine, so only one of them gets an address.
        self.refused(api.put(f"/cluster_settings/{LAB}", {"value": {"bind": f"{FOREIGN}:{shared}"}}), 400, "UPDATE_FAILED", f"{LAB}.bind: no node")
        self.assertEqual(api.put(f"/cluster_settings/{LAB}", {"value": {"bind": f"127.0.0.1:{shared}"}}).status, 200)
        until(lambda: self.statuses(nodes[0], LAB) == ["in_force", "failed", "failed"], WAIT, nodes.log)

    def test_a_start_waits_for_the_address_with_an_alarm(self) -> None:
        node = self.api_node()
        self.assertEqual(node.api.post("/listeners/tcp:default/stop").status, 204)
        squatter = self.squat("127.0.0.1", node.port)
        self.refused(node.api.post("/listeners/tcp:default/start"), 400, "BAD_REQUEST")
        until(lambda: "listener_address/tcp:default" in node.ask("alarms"), WAIT, node.log)
        squatter.close()
        until(lambda: "listener_address" not in node.ask("alarms"), WAIT, node.log)
        self.connected(node)

    def test_a_stop_comes_back_from_a_backup_and_reaches_a_node_that_joins(self) -> None:
        node, nodes = self.api_node(), self.cluster(2, start=False)
        backup = os.path.join(node.dir, "backup")
        self.assertEqual(node.api.post("/listeners/ws:default/stop").status, 204)
        self.ctl(node, "backup", backup)
        self.assertEqual(nodes[0].cli("restore", backup).returncode, 0)
        for member in nodes:
            member.spawn()
        until(lambda: self.statuses(nodes[1], "listeners.ws.default.stopped") == ["in_force"] * 2, WAIT, nodes.log)
        self.assertEqual([(member.accepts(member.port), member.accepts(member.ws_port)) for member in nodes], [(True, False)] * 2)

    def test_a_node_of_0_3_0_admits_nobody_at_a_stopped_listener(self) -> None:
        port = self.http_port()
        nodes = self.cluster(2, each={0: {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port}"}}, start=False)
        new, last = nodes
        last.program = released(RELEASE_0_3_0)
        nodes.start()
        api = Api(port, key=tuple(self.ctl(new, "api_keys", "add", "ops", "administrator").strip().split(":")))
        self.assertEqual(api.post("/listeners/tcp:default/stop").status, 204)
        self.await_open(nodes, False, False)
        until(lambda: self.statuses(new, "listeners.tcp.default.stopped") == ["in_force", "failed"], WAIT, nodes.log)
        self.ctl(last, "listeners", "start", "tcp:default")
        self.assertEqual(self.code(last), DENIED)
        self.assertEqual(api.post("/listeners/tcp:default/start").status, 204)
        until(lambda: [self.code(node) for node in nodes] == [0, 0], WAIT, nodes.log)
        self.refused(api.put(f"/cluster_settings/{LAB}", {"value": {"bind": f"{FOREIGN}:1884"}}), 400, "UPDATE_FAILED", f"{LAB}.bind: no node")
