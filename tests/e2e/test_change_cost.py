# SPDX-License-Identifier: Apache-2.0
"""What a change of a cluster setting costs, and the queues that outlive their settings."""
import json
import os
import time
import unittest
from typing import Any

from api import Answer, Api
from bridging import BridgeCase
from harness import RELEASE_0_3_0, Node, Raw, certs, released, scratch, tls_context, until
from test_cluster_sections import MASK, SectionCase, pem, tls
from test_ctl_listings import at_terminal
from user_sources import Keys
from wire import SESSION_EXPIRY
from workers import GROUP, Workers, never, submit, work

WAIT = 40
LAST_MEMBER_SECONDS = 10      # for which the jobs of a group without settings outlive its last subscription
EXAMPLE = "{jobs: {ack_timeout: 30s, max_attempts: 5, dead_letter_topic: dead}}"
BRIDGE_ALARM, GROUP_ALARM = "bridge_orphaned/up", f"backlog_orphaned/{GROUP}"


def bridge(port: int, **keys: Any) -> dict[str, Any]:
    return {"server": f"127.0.0.1:{port}", "out": ["out/#"], "max_reconnect_interval": "200ms", **keys}


def cost_of(answer: Answer) -> list[tuple[str, str, int]]:
    return [(row["kind"], row["name"], row["count"]) for row in answer.data["cost"]]


class CostCase(SectionCase, BridgeCase, Workers):
    def dry_run(self, api: Api, method: str, key: str, value: object = None) -> Answer:
        answer: Answer = api.call(method, f"/cluster_settings/{key}", None if value is None else {"value": value}, dry_run=True)
        return answer

    def await_alarms(self, nodes: list[Node], *names: str) -> None:
        def found() -> set[str]:
            said = "".join(node.ask("alarms") for node in nodes)
            return {name for name in (BRIDGE_ALARM, GROUP_ALARM) if name in said}
        until(lambda: found() == set(names), WAIT, found)

    def queues_fill(self, node: Node, **keys: Any) -> Raw:
        """Sets up a bridge with five messages and a group with three jobs. Returns their publisher."""
        self.put(node, "bridges.up", bridge(1, **keys))
        self.put(node, "shared_groups.jobs", {})
        publisher, visitor = self.publisher(node), self.worker(node, "visitor", takes=never)
        self.assertEqual(submit(publisher, range(3)), [0, 1, 2])
        work([visitor], lambda: len(visitor.got) == 3)
        visitor.client.disconnect()
        until(lambda: [(row["backlog"], row["members"]) for row in self.rows(node, "list")] == [(3, 0)], WAIT, node.log)
        until(lambda: publisher.publish("out/a", b"0", qos=1).reason == 0, WAIT, node.log)
        for number in range(1, 5):
            publisher.publish("out/a", b"%d" % number, qos=1, expect=(0,))
        return publisher

    def queues_come_back(self, node: Node) -> None:
        hub = self.node()
        reader = self.peer(hub, "out/#")
        for words in (("undo", "bridges.up"), ("set", "bridges.up", json.dumps(bridge(hub.port))), ("undo", "shared_groups.jobs")):
            self.ctl(node, "config", *words)
        self.assertEqual([int(self.take(reader).payload) for _ in range(5)], list(range(5)))
        worker = self.worker(node, "worker")
        work([worker], lambda: sorted(worker.done) == [0, 1, 2])


class OneNode(CostCase):
    def test_queues_outlive_their_settings_and_a_restart(self) -> None:
        node = self.api_node()
        publisher = self.queues_fill(node, password="hunter2", username="u")
        undo = self.dry_run(node.api, "POST", "bridges.up/undo")
        self.assertEqual((undo.data["is_set"], cost_of(undo)), (False, [("bridge_messages", "up", 5)]))
        self.assertEqual(cost_of(self.dry_run(node.api, "PUT", "bridges.up", bridge(1, enable=False))), [("bridge_messages", "up", 5)])
        self.assertEqual(cost_of(self.dry_run(node.api, "PUT", "bridges.up", bridge(2))), [])
        self.assertEqual(cost_of(self.dry_run(node.api, "DELETE", "shared_groups.jobs")), [("group_messages", "jobs", 3)])
        self.assertEqual(self.dry_run(node.api, "PUT", "bridges.up", {"out": ["a"]}).code, "UPDATE_FAILED")

        status, seen = at_terminal(node, "config undo bridges.up", "n\n")
        self.assertEqual(status, 1)
        self.assertRegex(seen, r"bridges.up would be removed\nCost: messages that lose the bridge up, .*: 5\n.*Go on\? .*Nothing was changed")
        self.assertEqual(self.statuses(node, "bridges.up"), ["in_force"])
        self.assertNotIn("config undo", node.log() + node.ask("events", "list"))
        self.assertEqual(at_terminal(node, "config set mqtt.max_inflight 7"), (0, "Set mqtt.max_inflight for all nodes.\n"))
        self.assertEqual(at_terminal(node, "config undo bridges.up", "y\n")[0], 0)
        self.assertEqual(at_terminal(node, "config unset shared_groups.jobs --yes"), (0, "Removed the cluster setting shared_groups.jobs.\n"))
        self.assertEqual(self.dry_run(node.api, "POST", "bridges.up/undo").data["value"]["password"], MASK)
        self.await_alarms([node], BRIDGE_ALARM, GROUP_ALARM)
        for topic in ("out/a", "orders/1"):
            publisher.publish(topic, b"9", qos=1, expect=(0x10,))

        node.stop()
        self.await_alarms([node.start()], BRIDGE_ALARM, GROUP_ALARM)
        self.queues_come_back(node)
        self.await_alarms([node])

    def test_queues_end_with_a_counter_and_a_log_line(self) -> None:
        node = self.api_node({"mqtt.orphaned_queue_expiry": "1s"})
        self.queues_fill(node)
        self.ctl(node, "config", "unset", "shared_groups.jobs")
        self.put(node, "bridges.up", bridge(1, enable=False))

        def lost() -> list[int]:
            metrics = node.api.get("/metrics").data[0]
            return [metrics["messages.dropped.session_ended"], metrics["messages.shared.ended.abandoned"]]
        until(lambda: lost() == [8, 3], WAIT, lost)
        until(lambda: "bridge queue deleted bridge=up messages=5" in node.log() and "orphaned_queue_expiry has passed" in node.log(), WAIT, node.log)
        self.await_alarms([node])

    def test_keys_that_delete_messages_have_a_cost(self) -> None:
        node = self.api_node()
        self.queues_fill(node)
        messages, jobs = [("bridge_messages_deleted", "up", 5)], [("group_messages_deleted", "jobs", 3)]
        for key, value, cost in (("bridges.up", bridge(1, local_clean_start=True), messages), ("bridges.up", bridge(1, max_packet_size=64), messages),
                                 ("shared_groups.jobs", {"keep_for": "5s"}, jobs), ("mqtt.orphaned_queue_expiry", "10s", [])):
            self.assertEqual(cost_of(self.dry_run(node.api, "PUT", key, value)), cost, value)
        self.ctl(node, "config", "unset", "shared_groups.jobs")
        self.await_alarms([node], GROUP_ALARM)
        for expiry, cost in (("10s", jobs), ("2d", [])):
            self.assertEqual(cost_of(self.dry_run(node.api, "PUT", "mqtt.orphaned_queue_expiry", expiry)), cost)
        self.ctl(node, "config", "undo", "shared_groups.jobs")
        self.await_alarms([node])
        self.put(node, "shared_groups.jobs", {"keep_for": "1s"})
        until(lambda: 'jobs=3 why="no worker has come within the keep_for' in node.log(), WAIT, node.log)

    def test_clean_start_has_a_cost_with_incoming_topics(self) -> None:
        node = self.api_node()
        clean = bridge(1, both=["a"], clean_start=True)
        for before, cost in ((bridge(1), []), (bridge(1, both=["a"]), [("bridge_session_deleted", "up", 1)]), (clean, [])):
            self.put(node, "bridges.up", before)
            self.assertEqual(cost_of(self.dry_run(node.api, "PUT", "bridges.up", clean)), cost)

    def test_a_backup_has_the_former_topics(self) -> None:
        node, hub, restored, path = self.api_node(), self.node(), self.node(start=False), f"{scratch()}/covey.backup"
        self.put(node, "bridges.up", bridge(1))
        self.peer(node).publish("out/a", qos=1, expect=(0,))
        self.put(node, "bridges.up", bridge(hub.port, out=["new/#"], paused=True))
        self.ctl(node, "backup", path)
        self.assertEqual(restored.cli("restore", path).returncode, 0)
        there = self.peer(hub, "out/#")
        self.ctl(restored.start(), "bridges", "resume", "up")
        self.assertEqual(self.take(there).topic, "out/a")

    def test_an_ended_topic_does_not_cross_after_a_restart(self) -> None:
        node, hub = self.api_node(), self.node()
        for topic in ("old/#", "new/#"):
            self.put(node, "bridges.up", bridge(hub.port, both=[topic], unsubscribe=False))
            self.await_state(node)
        node.stop()
        self.peer(hub).publish("old/a", qos=1, expect=(0,))
        self.await_state(node.start(), "in=0 dropped=1")

    def test_keys_that_shut_clients_out_have_a_cost(self) -> None:
        node, port = self.api_node(), self.free_port()

        def listener(**options: Any) -> dict[str, Any]:
            return {"bind": f"127.0.0.1:{port}", "allow_anonymous": True, "ssl_options": tls(cacert=pem("ca.pem"), verify="verify_peer", **options)}
        self.put(node, "listeners.ssl.lab", listener())
        for context in (tls_context(), tls_context(), tls_context(certfile=f"{certs()}/alice.pem", keyfile=f"{certs()}/alice.key")):
            self.client_at(node, port, context).connect()
        for key, value, cost in (("listeners.ssl.lab", listener(fail_if_no_peer_cert=True), [("clients_refused", "ssl:lab", 2)]),
                                 ("listeners.ssl.lab", {**listener(), "access_rules": ["deny all"]}, [("clients_refused", "ssl:lab", 3)]),
                                 ("listeners.ssl.lab", {**listener(), "max_connections": 2}, [("clients_refused", "ssl:lab", 1)]),
                                 ("listeners.ssl.lab", {**listener(), "max_connections": 3}, []),
                                 ("mqtt.use_username_as_clientid", "true", [("clients_refused", "ssl:lab", 3)]),
                                 ("mqtt.max_packet_size", "100", [("clients_limited", "max_packet_size", 3)]),
                                 ("mqtt.max_packet_size", "10MB", []),
                                 ("mqtt.max_qos_allowed", "0", [("clients_limited", "mqtt.max_qos_allowed", 3)]),
                                 ("retainer.enable", "false", [("clients_limited", "retainer.enable", 3)])):
            self.assertEqual(cost_of(self.dry_run(node.api, "PUT", key, value)), cost, key)

    def test_an_import_can_be_undone(self) -> None:
        node = self.api_node()
        export = os.path.join(node.dir, "export")
        for words in ("config set mqtt.max_inflight 5", "config set mqtt.max_inflight 6", "config set mqtt.max_mqueue_len 7", f"export {export}",
                      "config set mqtt.max_mqueue_len 8", f"import {export}"):
            self.ctl(node, *words.split())
        node.stop()
        node.start()
        for key, value in (("mqtt.max_inflight", 5), ("mqtt.max_mqueue_len", 8)):
            self.assertIn(f"would be {value}", self.ctl(node, "config", "undo", key, "--dry-run"))

    def test_an_operator_deletes_them_at_once(self) -> None:
        node = self.api_node()
        self.queues_fill(node)
        for key in ("bridges.up", "shared_groups.jobs"):
            self.assertEqual(self.ctl(node, "config", "unset", key), "ok\n")
        self.await_alarms([node], BRIDGE_ALARM, GROUP_ALARM)
        self.ctl(node, "sessions", "discard", "$bridge/up")
        self.assertEqual(self.ctl(node, "shared_groups", "purge", GROUP), "3 deleted\n")
        self.await_alarms([node])

    def test_each_group_is_a_setting(self) -> None:
        node = self.api_node()

        def groups() -> Any:
            return json.loads(next(row["value"] for row in node.api.get("/configs/keys").data if row["key"] == "shared_groups"))
        self.ctl(node, "config", "set", "shared_groups", EXAMPLE)
        jobs = {"ack_timeout": "30s", "max_attempts": 5, "dead_letter_topic": "dead"}
        self.assertEqual(json.loads(node.api.get("/cluster_settings").data[0]["value"]), {"jobs": jobs})
        self.ctl(node, "config", "set", "shared_groups.mail", "{max_attempts: 3}")
        self.assertEqual(groups(), {"jobs": jobs, "mail": {"max_attempts": 3}})
        self.put(node, "shared_groups.jobs", {"prefetch": 1})
        self.ctl(node, "config", "set", "shared_groups", '{"jobs": {}, "other": {}}')
        self.assertEqual(groups(), {"jobs": {"prefetch": 1}, "mail": {"max_attempts": 3}, "other": {}})
        self.assertIn("shared_groups.mail.prefetch", self.ctl(node, "config", "set", "shared_groups.mail", "{prefetch: many}", status=1))
        for wrong in ("{a: &x 1}", "{a: 1, a: 2}", "[a]", "{a: 1}\n---\n{b: 1}", "{a: " * 40 + "}" * 40, "{"):
            self.assertIn("must be a JSON object", self.ctl(node, "config", "set", "shared_groups.mail", wrong, status=1))

        self.reload(node, {**node.settings, "shared_groups": {"jobs": {"prefetch": 2}}})
        self.assertEqual(groups(), {"jobs": {"prefetch": 2}, "mail": {"max_attempts": 3}})
        self.assertEqual(self.statuses(node, "shared_groups.jobs"), ["overridden"])

    def test_an_import_leaves_out_what_cannot_work(self) -> None:
        node, port = self.api_node(), self.free_port()
        export = os.path.join(node.dir, "export")
        settings = {"listeners.tcp.old": json.dumps({"bind": f"127.0.0.1:{port}"}), "mqtt.max_inflight": "7",
                    "user_sources.old": json.dumps({**Keys(self).record, "password": "hunter2"})}
        for key, value in settings.items():
            self.ctl(node, "config", "set", key, value)
        self.ctl(node, "export", export)
        for key in settings:
            self.ctl(node, "config", "unset", key)
        self.put(node, "listeners.tcp.new", {"bind": f"127.0.0.1:{port}"})
        client = self.connected(node, timeout=WAIT)
        said = self.ctl(node, "import", export)
        self.assertRegex(said, r"1 cluster settings\nLeft out: the cluster setting user_sources.old, .*secret.*\nLeft out: .* listeners.tcp.old, .*taken")
        self.assertEqual([self.statuses(node, key) for key in (*settings, "listeners.tcp.new")], [[], ["in_force"], [], ["in_force"]])
        client.publish("any", qos=1, expect=(0x10,))
        self.assertEqual(self.code(node), 0)

    def test_a_user_source_costs_its_clients(self) -> None:
        node, database = self.api_node(), Keys(self)
        self.ctl(node, "config", "set", "mqtt.allow_anonymous", "true")
        database.add("anna")
        self.put(node, "user_sources.fleet", {**database.record, "authorize": False})
        self.connected(node, timeout=WAIT)
        self.connected(node, connect={"username": "anna", "password": b"secret"}, timeout=WAIT)
        self.assertEqual(cost_of(self.dry_run(node.api, "DELETE", "user_sources.fleet")), [("clients_disconnected", "tcp:default", 1)])
        self.assertEqual(cost_of(self.dry_run(node.api, "PUT", "mqtt.allow_anonymous", "false")), [("clients_refused", "tcp:default", 1)])

    def test_a_bridge_is_tested_and_paused(self) -> None:
        node, hub = self.api_node({"bridges": {"filed": bridge(1, server="mqtt://127.0.0.1:1/")}}), self.node(tls=True)
        reader, writer = self.peer(hub, "out/#"), self.peer(node)
        section = bridge(0, server=f"mqtt://127.0.0.1:{hub.port}", clientid="site", username="u", password="hunter2", state_topic="state")

        def test(**keys: Any) -> Answer:
            answer: Answer = node.api.post("/bridges/up/test", {"value": {**section, **keys}})
            return answer
        self.assertEqual(test().status, 204)
        self.assertEqual(test(server=f"mqtts://localhost:{hub.tls_port}", ssl={"verify": "verify_none"}).status, 204)
        self.refused(test(server=f"mqtts://localhost:{hub.tls_port}"), 400, "TEST_FAILED", f"localhost:{hub.tls_port}: SSL peer certificate")
        self.refused(test(server="mqtts://localhost", ssl={"enable": False}), 400, "UPDATE_FAILED", "bridges.up.server: contradicts ssl.enable")
        self.refused(test(fallback_servers=["mqtt://127.0.0.1:1"]), 400, "TEST_FAILED", "127.0.0.1:1: ")
        self.refused(test(password="", password_file=node.conf), 400, "UPDATE_FAILED", "bridges.up.password_file: belongs to files")
        self.refused(node.api.post("/bridges/up/test", {}), 404, "NOT_FOUND")
        self.assertRegex(self.ctl(node, "bridges", "test", "filed", status=1), "^127.0.0.1:1: ")
        self.assertIn("configuration file", self.ctl(node, "bridges", "pause", "filed", status=1))

        self.put(node, "bridges.up", section)
        self.await_state(node)
        self.assertEqual(test(password=MASK).status, 204)
        self.refused(test(password=MASK, server="127.0.0.1:1"), 400, "UPDATE_FAILED", "server: has changed, so enter these secrets again")
        self.assertEqual(self.ctl(node, "bridges", "test", "up"), "ok\n")
        self.assertEqual(hub.ask("api", "/clients", "clientid=site").count('"connected":true'), 1)
        self.assertNotIn("bridge disconnected bridge=up", node.log())

        self.assertEqual(self.ctl(node, "bridges", "pause", "up"), "ok\n")
        until(lambda: '"connected":false' in hub.ask("api", "/clients", "clientid=site"), WAIT, node.log)
        writer.publish("out/a", b"waits", qos=1, expect=(0,))
        row = node.api.get("/bridges", search="paused").data["data"][0]
        self.assertEqual((row["name"], row["queued"], row["topics_out"], row["topics_in"]), ("up", 1, ["out/#"], []))
        self.assertEqual(self.ctl(node, "bridges", "resume", "up"), "ok\n")
        self.assertEqual(self.take(reader).payload, b"waits")


class ThreeNodes(CostCase):
    def test_costs_are_summed_and_queues_outlive_a_failover(self) -> None:
        cluster, api = self.api_cluster(with_http=(2,))
        nodes = list(cluster)
        nodes[2].api = api
        clients = [self.connected(node, timeout=WAIT) for node in nodes]
        stored = nodes[0].client(timeout=WAIT)
        self.addCleanup(stored.close)
        stored.connect("stored", [(SESSION_EXPIRY, 600)])
        self.assertEqual(cost_of(self.dry_run(api, "PUT", "mqtt.allow_anonymous", "false")), [("clients_refused", "tcp:default", 4)])
        self.assertEqual(cost_of(self.dry_run(api, "PUT", "mqtt.max_inflight", "7")), [])
        self.assertEqual(api.get("/cluster_settings").data, [])
        clients[0].publish("any", qos=1)

        port = self.free_port()
        api.put("/cluster_settings/listeners.tcp.lab", {"value": {"bind": f"127.0.0.1:{port}"}})
        bound = self.statuses(nodes[2], "listeners.tcp.lab").count("in_force")      # the nodes share one machine
        self.client_at(nodes[2], port).connect()
        self.assertEqual(cost_of(self.dry_run(api, "POST", "listeners.tcp.lab/undo")),
                         [("listener_closed", "tcp:lab", bound), ("clients_disconnected", "tcp:lab", 1)])
        self.assertEqual(cost_of(self.dry_run(api, "PUT", "listeners.tcp.lab", {"bind": f"127.0.0.1:{port}", "enable": False})),
                         [("listener_closed", "tcp:lab", bound), ("clients_refused", "tcp:lab", 1)])
        api.delete("/cluster_settings/listeners.tcp.lab")

        self.queues_fill(nodes[2])
        for key, cost in (("bridges.up", ("bridge_messages", "up", 5)), ("shared_groups.jobs", ("group_messages", "jobs", 3))):
            def counted(key: str = key) -> list[tuple[str, str, int]]:
                return cost_of(self.dry_run(api, "DELETE", key))
            until(lambda cost=cost, counted=counted: counted() == [cost], WAIT, counted)
            api.delete(f"/cluster_settings/{key}")
        self.await_alarms(nodes, BRIDGE_ALARM, GROUP_ALARM)
        for alarm in (BRIDGE_ALARM, GROUP_ALARM):
            leader = until(lambda alarm=alarm: next((node for node in nodes if alarm in node.ask("alarms")), None), WAIT, cluster.log)
            leader.stop()
            rest = [node for node in nodes if node is not leader]
            self.await_alarms(rest, BRIDGE_ALARM, GROUP_ALARM)
            self.assertRegex(self.ctl(rest[0], "config", "undo", "bridges.up", "--dry-run"),
                             rf'(?s)^bridges.up would be ."server".*Not counted: {cluster.name(nodes.index(leader))}')
            cluster.start([nodes.index(leader)])
        self.queues_come_back(nodes[0])
        self.await_alarms(nodes)

    def test_a_late_undo_keeps_the_jobs_until_a_worker_comes(self) -> None:
        cluster, api = self.api_cluster(with_http=(0,))
        nodes = list(cluster)
        nodes[0].api = api
        self.queues_fill(nodes[0])
        self.ctl(nodes[0], "config", "unset", "shared_groups.jobs")
        self.await_alarms(nodes, GROUP_ALARM)
        time.sleep(LAST_MEMBER_SECONDS + 1)
        self.ctl(nodes[0], "config", "undo", "shared_groups.jobs")
        self.await_alarms(nodes)
        self.assertEqual([line for node in nodes for line in node.log().splitlines() if "backlog deleted" in line], [])
        worker = self.worker(nodes[0], "worker")
        work([worker], lambda: sorted(worker.done) == [0, 1, 2])

    def test_queues_cross_by_former_topics_after_a_failover(self) -> None:
        cluster, hub = self.cluster(3), self.node()
        first, _, last = cluster

        def change(**keys: Any) -> None:
            self.ctl(last, "config", "set", "bridges.up", json.dumps(bridge(hub.port, **keys)))
        old = {"remote_prefix": "site/", "in": ["in/#"]}
        change(**old)
        self.await_state(first)
        change(**old, paused=True)
        until(lambda: '"connected":false' in hub.ask("api", "/clients"), WAIT, cluster.log)
        there, writer = self.peer(hub, "site/out/#", "new/#"), self.peer(hub)
        here = self.peer(last, "in/#")
        for number in range(40):
            here.publish("out/a", b"%d" % number, qos=1 + number % 2, retain=number == 39, expect=(0,))
            writer.publish("site/in/a", b"%d" % number, qos=1 + number % 2, retain=number == 39, expect=(0,))
        change(local_prefix="typo/", paused=True)
        first.stop()
        change(out=["new/#"])
        for client, topic in ((there, "site/out/a"), (here, "in/a")):
            got = [self.take(client) for _ in range(40)]
            self.assertEqual(sorted((p.topic, int(p.payload), p.qos) for p in got), [(topic, n, 1 + n % 2) for n in range(40)])
        self.await_state(cluster[1])
        writer.publish("site/in/a", qos=1, expect=(0x10,))
        for topic in ("out/a", "typo/out/a", "new/a"):
            here.publish(topic, qos=1)
        self.assertEqual(self.before(there, "new/a"), [])
        self.await_state(cluster[1], "out=41 in=40 dropped=0")

    def test_a_node_that_was_down_learns_the_former_topics(self) -> None:
        cluster, hub = self.cluster(3), self.node()
        first, second, last = cluster

        def change(**keys: Any) -> None:
            self.ctl(last, "config", "set", "bridges.up", json.dumps(bridge(hub.port, **keys)))
        change()
        self.await_state(first)
        first.stop()
        added = {"out": ["up/#"], "in": ["down/#"]}
        change(**added)
        self.await_state(second)
        change(**added, paused=True)
        until(lambda: '"connected":false' in hub.ask("api", "/clients"), WAIT, cluster.log)
        there, here = self.peer(hub, "up/#"), self.peer(last, "down/#")
        here.publish("up/a", qos=1, expect=(0,))
        there.publish("down/a", qos=1, expect=(0,))
        change(paused=True)
        cluster.start([0])
        second.stop()
        change()
        self.assertEqual((self.take(there).topic, self.take(here).topic), ("up/a", "down/a"))
        self.await_state(first)
        there.publish("down/a", qos=1, expect=(0x10,))

    def test_a_node_that_has_missed_a_change_and_its_undo(self) -> None:
        cluster, hub = self.cluster(3), self.node()
        first, second, last = cluster
        self.ctl(last, "config", "set", "bridges.up", json.dumps(bridge(hub.port)))
        self.await_state(first)
        first.stop()
        self.await_state(second)
        self.ctl(second, "config", "set", "bridges.up", json.dumps(bridge(1, out=["up/#"])))
        self.peer(last).publish("up/a", qos=1, expect=(0,))
        there = self.peer(hub, "up/#")
        self.ctl(hub, "listeners", "stop", "tcp:default")
        self.ctl(last, "config", "undo", "bridges.up")
        second.stop()
        cluster.start([0])
        self.await_state(first, "up disconnected")
        self.ctl(hub, "listeners", "start", "tcp:default")
        self.assertEqual(self.take(there).topic, "up/a")

    def test_beside_a_node_of_0_3_0(self) -> None:
        nodes = self.cluster(2, start=False)
        nodes[0].program = released(RELEASE_0_3_0)
        nodes.start()
        self.assertEqual(self.ctl(nodes[1], "config", "set", "shared_groups", EXAMPLE), "ok\n")
        self.ctl(nodes[1], "config", "set", "bridges.up", json.dumps(bridge(1, out=["former/#"])))
        self.assertEqual(self.ctl(nodes[1], "config", "set", "bridges.up", json.dumps(bridge(0, server="mqtts://127.0.0.1:1"))), "ok\n")
        for words in (("config", "set", "shared_groups.mail", "{}"), ("bridges", "pause", "up")):
            self.assertIn("the node covey@n1 cannot use this setting", self.ctl(nodes[1], *words, status=1))
        self.assertIn("Not counted: covey@n1", self.ctl(nodes[1], "config", "unset", "bridges.up", "--dry-run"))
        self.assertEqual(self.statuses(nodes[0], "shared_groups") + self.statuses(nodes[0], "bridges.up"), ["in_force"] * 4)


if __name__ == "__main__":
    unittest.main()
