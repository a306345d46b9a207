# SPDX-License-Identifier: Apache-2.0
"""Histories as an operator meets them: `covey ctl history`, the HTTP API, metrics, alarms, "Why?" and backups."""
import base64
import json
import os
import select
import socket
import subprocess
from typing import Any

from harness import Node, until, wire
from machines import Machines
from partitions import local_sessions
from test_api_roles import key_of
from test_backup import UNBOUNDED, BackupCase, figures
from test_ctl_listings import at_terminal

Row = dict[str, Any]


def rows_of(text: str) -> list[Row]:
    return [json.loads(line) for line in text.splitlines() if line.startswith("{")]


def recorded(node: Node, topic: str = "t/#", *options: str) -> list[Row]:
    return rows_of(node.ask("history", "read", topic, "--json", *options))


def payloads(rows: list[Row]) -> list[str]:
    return [row["payload"] for row in rows]


def shown(node: Node, name: str = "plant") -> Row:
    return rows_of(node.ask("history", "show", name))[0]


class HistoryCase(BackupCase):
    def done(self, node: Node, *words: str) -> None:
        self.assertEqual(node.ask(*words), "ok\n", words)

    def recording(self, node: Node, count: int = 0, *options: str) -> list[Row]:
        """Creates the history `plant` of t/#, and returns the numbered messages that it then has."""
        self.done(node, "history", "create", "plant", "t/#", *options)
        self.flood(node, "t/x", range(count), 1)
        rows = recorded(node)
        self.assertEqual(payloads(rows), list(map(str, range(count))))
        return rows

    def goes_on(self, node: Node, before: list[Row]) -> None:
        """The history has these messages at their positions, and records the next one behind them."""
        def kept() -> list[tuple[int, str]]:
            return [(row["position"], row["payload"]) for row in recorded(node)]
        until(lambda: shown(node).get("status") == "recording" and kept() == [(row["position"], row["payload"]) for row in before], 60, node.log)
        self.connected(node, timeout=30).publish("t/x", b"next", 1, expect=(0,))
        self.assertEqual(payloads(recorded(node, "t/#", "--from", f"@{before[-1]['position']}" if before else "all")), ["next"])

    def gives_way(self, node: Node, used: str, capacity: int, tenths: int) -> None:
        """A history gets more than the store holds, and then a session takes some tenths of the store. Retention looks at the
        figure `used` once a second, so the session's messages come in parts."""
        part = capacity // 10 // 50_000
        self.done(node, "history", "create", "plant", "h/#")
        self.away(node, "robot", "t/#", 1)
        self.flood(node, "h/x", range(1600))
        until(lambda: "history_trimmed/plant" in node.ask("api", "/alarms"), 30, node.log)
        last = until(lambda: shown(node).get("last_position"), 30, node.log)
        self.assertEqual(int(recorded(node, "h/x", "--from", f"@{last - 1}")[-1]["payload"]), 1599)
        kept = shown(node)["messages"]
        for first in range(0, tenths * part, part):
            until(lambda: figures(node)[used] < 0.83 * capacity, 30, lambda: figures(node))
            self.flood(node, "t/x", range(first, first + part))
        until(lambda: shown(node)["messages"] < kept, 30, node.log)
        self.assertEqual([int(p.payload) for p in self.backlog(node, "robot")], list(range(tenths * part)))

    def printed(self, follower: "subprocess.Popen[bytes]", count: int) -> list[Row]:
        assert follower.stdout
        lines = []
        for _ in range(count):
            self.assertTrue(select.select([follower.stdout], [], [], 60)[0], "--follow prints nothing")
            lines.append(json.loads(follower.stdout.readline()))
        return lines


class OneNode(HistoryCase):
    def test_a_history_is_created_changed_and_deleted(self) -> None:
        node = self.node()
        self.recording(node, 3, "--max-age=2h", "--readers", "anna, bert")
        self.done(node, "history", "set", "plant", "--max-bytes", "5MB", "--qos", "1")
        row = shown(node)
        self.assertEqual([row[name] for name in ("topic", "max_age", "max_bytes", "qos", "readers", "messages", "status", "origin")],
                         ["t/#", 7200, 5 << 20, 1, ["anna", "bert"], 3, "recording", "cluster"])
        self.assertRegex(self.ok(node, "ctl", "history", "list"), r"plant +t/# +recording +3 ")
        self.assertIn("anna", self.ok(node, "ctl", "history", "show", "plant"))
        self.done(node, "history", "set", "plant", "--any-reader")
        self.assertNotIn("readers", shown(node))
        for words, why in (("create plant u/#", "exists, and records t/#"), ("create a.b u/#", "letters, digits"), ("create a u/#/v", "topic"),
                           ("create a u --max-age soon", "max_age"), ("create a u --qos 3", "qos"), ("create a u --max-age", "needs a value"),
                           ("set plant --topic u", "Usage"), ("set other --qos 1", "no history"), ("delete other", "no history"),
                           ("read #", "No history records"), ("read t/#/x", "topic: "), ("read t/x --from yesterday", "from: "),
                           ("read t/x --every 0s", "every: "), ("read t/x --limit none", "--limit"), ("read t/x --follow --until 1h", "--until")):
            self.assertIn(why, node.ask("history", *words.split()), words)
        self.assertEqual(node.cli("ctl", "history", "read", "u").returncode, 1)
        self.assertEqual(self.ok(node, "ctl", "history", "delete", "plant", "--yes"), "ok\n")
        self.assertEqual(rows_of(node.ask("history", "list"))[0]["data"], [])
        self.recording(node, 1)

    def test_limits_need_units_and_a_filter_has_one_history(self) -> None:
        node = self.node()
        before = self.recording(node, 3)
        for words, why in (("history set plant --max-age 30", "max_age: needs its unit"), ("history set plant --max-age 1.5", "needs its unit"),
                           ("history create u u --max-bytes 5000", "max_bytes: needs its unit"),
                           ('config set histories.plant {"topic":"t/#","max_age":30}', "needs its unit"),
                           ('config set histories.plant {"topic":"u"}', "cannot change: this one records t/#"),
                           ("history create a t/#", "the same filter"), ('config set histories.z {"topic":"t/#"}', "the same filter")):
            self.assertIn(why, node.ask(*words.split()), words)
        self.goes_on(node, before)
        self.done(node, "config", "unset", "histories.plant")
        self.assertIn("cannot change", node.ask("config", "set", "histories.plant", "{topic: u}"))
        node.configure({**node.settings, "histories.filed.topic": "u", "histories.filed.max_age": 30})
        self.assertIn("histories.filed.max_age: needs its unit", node.ask("reload"))

    def test_a_terminal_is_asked_before_the_past_is_lost(self) -> None:
        node = self.node()
        before = self.recording(node, 3)
        sooner, hidden = "Cost: messages of the history plant that are deleted sooner, possibly at once: 3", "the past of the history plant"
        for words, cost in (("history set plant --max-age 30s", sooner), ("history set plant --max-bytes=1KB", sooner),
                            ('config set histories.plant {"topic":"t/#","max_age":"1d"}', sooner),
                            ("history create z t/x", hidden), ("history create a +/x", hidden)):
            self.assertIn(cost, node.ask(*words.split(), "--dry-run"), words)
            self.assertRegex(at_terminal(node, words, "n\n")[1], f"(?s){cost}.*Nothing was changed")
        self.assertEqual((recorded(node, "t/x"), shown(node)["max_age"]), (before, 7 * 86400))
        for words in ("set plant --max-age 2w", "create a #", "create b u/+", "create z +/x", "set plant --max-age 1d --yes"):
            self.assertRegex(at_terminal(node, f"history {words}")[1], "^(Changed|Created) the history .*\n$", words)

    def test_a_history_that_is_left_open_is_a_cost(self) -> None:
        node, cost = self.node(), "Cost: every user whom the ACL allows may read the history plant"
        self.recording(node, 3)
        self.assertIn(cost, node.ask("history", "create", "all", "#", "--readers", "ann", "--dry-run"))
        self.done(node, "history", "set", "plant", "--readers", "ann")
        self.assertIn(cost, node.ask("config", "set", "histories.plant", '{"topic":"t/#"}', "--dry-run"))
        self.done(node, "config", "unset", "histories.plant")
        self.assertIn(cost, node.ask("history", "create", "plant", "t/#", "--dry-run"))
        self.assertNotIn("Cost", node.ask("history", "create", "plant", "t/#", "--readers", "ann", "--dry-run"))

    def test_an_empty_history_that_is_left_open_is_a_cost_on_every_node(self) -> None:
        nodes, cost = self.replicated(), "Cost: every user whom the ACL allows may read the history "
        self.recording(nodes[0], 0, "--readers", "ann")
        for node in nodes:
            self.assertIn(cost + "part", node.ask("history", "create", "part", "t/x", "--dry-run"))
            self.assertIn(cost + "plant", node.ask("history", "set", "plant", "--any-reader", "--dry-run"))
            self.assertNotIn(cost, node.ask("history", "create", "other", "u/#", "--dry-run"))

    def test_an_import_keeps_limits_and_readers(self) -> None:
        node = self.node()
        self.recording(node, 0, "--max-age", "2s")
        self.ok(node, "ctl", "export", self.path)
        self.assertNotIn("Left out", self.ok(node, "ctl", "import", self.path))
        self.done(node, "history", "set", "plant", "--max-age", "1h", "--readers", "ann")
        self.assertIn("differs from the last definition", self.ok(node, "ctl", "import", self.path))
        self.ok(node, "ctl", "reload")
        self.assertEqual([shown(node)[key] for key in ("max_age", "readers")], [3600, ["ann"]])
        self.ok(node, "ctl", "export", self.path + "2")
        self.done(node, "config", "unset", "histories.plant")
        self.assertIn("differs from the last definition", self.ok(node, "ctl", "import", self.path))
        self.ok(node, "ctl", "import", self.path + "2")
        until(lambda: shown(node).get("readers") == ["ann"], 30, node.log)

    def test_messages_are_read_by_filter_time_and_position(self) -> None:
        node = self.api_node()
        rows = self.recording(node, 250)
        sensor = self.connected(node)
        sensor.publish("t/a b", b'two\nlines "\x1b', 2, props=[(wire.USER_PROPERTY, ("unit", "C"))])
        sensor.publish("t/bin", b"\0\xff", 1)
        text, binary = recorded(node, "t/+", "--from", f"@{rows[-1]['position']}")
        self.assertEqual((text["qos"], text["properties"]["user_properties"]), (2, [{"key": "unit", "value": "C"}]))
        self.assertEqual((binary["payload_encoding"], base64.b64decode(binary["payload"])), ("base64", b"\0\xff"))
        self.assertEqual(self.ok(node, "ctl", "history", "read", "t/a b"), text["time"] + ' t/a\\x20b two\\x0alines "\\x1b\n')
        self.assertEqual(recorded(node, "t/x", "--from", "1w", "--until", f"@{rows[4]['position']}"), rows[:5])
        self.assertEqual(recorded(node, "t/x", "--from", rows[99]["time"]), [row for row in rows if row["time"] >= rows[99]["time"]])
        self.assertEqual(recorded(node, "t/x", "--every", "1ms"), [row for i, row in enumerate(rows) if not i or row["time"] != rows[i - 1]["time"]])
        self.assertEqual((recorded(node, "t/x", "--limit", "7"), node.ask("history", "read", "t/x", "--until", "1h")), (rows[:7], ""))
        paged: list[Row] = []
        meta: Row = {"next": "all", "hasnext": True}
        while meta["hasnext"]:
            page = node.api.get("/history/messages", **{"topic": "t/x", "from": meta["next"]}).data
            self.assertLessEqual(len(page["data"]), 100)
            paged, meta = paged + page["data"], page["meta"]
        self.assertEqual(paged, rows)
        cut, = node.api.get("/history/messages", topic="t/a b", payload_limit=3, payload_encoding="base64").data["data"]
        self.assertEqual((cut["payload"], cut["payload_size"]), ("dHdv", 12))
        self.refused(node.api.get("/history/messages"), 400, "BAD_REQUEST")

    def test_a_lower_limit_leaves_a_gap_that_readers_are_told_of(self) -> None:
        node = self.node()
        first, = self.recording(node, 1)
        self.flood(node, "t/x", range(1, 80))
        self.assertEqual(list(map(int, payloads(recorded(node)))), list(range(80)))
        reader = self.connected(node, "slow", [(wire.RECEIVE_MAX, 1)], timeout=30)
        reader.subscribe("$history/all/t/#", 1)
        message = reader.recv(wire.PUBLISH)
        self.done(node, "history", "set", "plant", "--max-bytes", "1MB")
        until(lambda: len(recorded(node)) <= 21, 30, node.log)
        rest = recorded(node, "t/#", "--from", f"@{first['position']}")
        self.assertEqual(([row for row in rest if "gap" in row], int(rest[-1]["payload"])), (rest[:1], 79))
        while int(message.payload) < 79:
            reader.send(wire.ack(wire.PUBACK, message.pid))
            message = reader.recv(wire.PUBLISH)
        self.assertIn("! The history plant has deleted messages before $history/all/t/# could read them", node.ask("why", "client", "slow"))

    def test_followers_are_limited_and_end_with_their_readers(self) -> None:
        node = self.node()
        self.recording(node, 1)
        followers = [self.enterContext(socket.socket(socket.AF_UNIX)) for _ in range(16)]
        for sock in followers:
            sock.connect(node.ctl_socket())
            sock.sendall(b"history\0read\0t/quiet\0--follow\0\0")
            self.assertEqual(sock.recv(3), b"00\n")
        self.assertIn("Too many", node.ask("history", "read", "t/x", "--follow", "--limit", "1"))
        followers[0].close()
        until(lambda: recorded(node, "t/x", "--follow", "--limit", "1"), 30, node.log)
        node.stop()

    def test_roles_audit_metrics_and_why(self) -> None:
        node = self.api_node()
        viewer, new = key_of(node, node.http_port, "screen", "viewer"), {"name": "plant", "topic": "t/#", "max_age": 3600, "max_bytes": 4 << 20}
        created = node.api.post("/histories", new)
        self.assertEqual((created.status, created.data), (201, {**created.data, **new, "status": "recording"}))
        self.refused(node.api.post("/histories", new), 409, "ALREADY_EXISTS")
        self.refused(node.api.put("/histories/plant", {"topic": "u"}), 400, "UPDATE_FAILED", "The topic of a history cannot change")
        self.assertEqual(node.api.post("/histories", {"name": "narrow", "topic": "t/x"}).status, 201)
        self.assertEqual([[row["name"] for row in viewer.get("/histories", topic=topic).data["data"]] for topic in ("t/x", "t/+", "#")],
                         [["narrow"], ["plant"], []])
        for answer in (viewer.get("/history/messages", topic="t/x"), viewer.post("/histories", new), viewer.put("/histories/plant", {}),
                       viewer.delete("/histories/plant")):
            self.refused(answer, 403, "FORBIDDEN")
        self.assertEqual(node.api.put("/histories/plant", {"max_age": "36h"}).data["max_age"], 36 * 3600)
        self.logged(node, 'method=PUT path="/histories/plant" user="admin" key=no address=127.0.0.1 status=200')
        self.assertIn("36h", json.dumps(node.api.get("/events").data))

        why = node.api.get("/why", topic="t/y").data
        self.assertEqual((why["code"], why["histories"], why["subscriptions"]), ("ONLY_HISTORIES", [{"name": "plant"}], []))
        self.flood(node, "t/y", range(2), 1)
        self.connected(node, "reader").subscribe("$history/all/t/#")
        until(lambda: "has reached the newest message of the history plant" in node.ask("why", "client", "reader"), 30, node.log)
        self.assertEqual(node.api.get("/why", clientid="reader", topic="t/y").data["code"], "READS_HISTORY")
        lines = {'covey_history_messages{history="plant"} 2', 'covey_history_readers{history="plant"} 1', "covey_history_recorded_total 2"}
        until(lambda: lines <= set(node.api.raw("GET", "/metrics").bytes.decode().splitlines()), 30, "the metrics")

    def test_a_history_outlives_its_definition(self) -> None:
        node = self.node({"histories.plant.topic": "t/#", "histories.plant.max_age": "30d"})
        self.goes_on(node, [])
        before = recorded(node)
        for words in ("set plant --qos 1", "delete plant"):
            self.assertIn("configuration file", node.ask("history", *words.split()))
        node.configure({key: value for key, value in node.settings.items() if not key.startswith("histories")})
        self.ok(node, "ctl", "reload")
        until(lambda: "history_definition/plant" in node.ask("alarms", "list"), 30, node.log)
        self.assertIn("exists, and records t/#", node.ask("history", "create", "plant", "u/#"))
        self.done(node, "history", "create", "plant", "t/#")
        self.assertEqual(shown(node)["max_age"], 30 * 86400)
        self.goes_on(node, before)
        self.done(node, "config", "unset", "histories.plant")
        self.done(node, "history", "delete", "plant")
        self.assertEqual(shown(node)["code"], "NOT_FOUND")

    def test_a_history_gives_way_to_a_session_on_a_nearly_full_disk(self) -> None:
        self.gives_way(self.node(UNBOUNDED, data=os.path.join(self.mounted("64m"), "data")), "bytes.used", 64 << 20, 5)

    def test_a_backup_has_the_messages_unless_it_is_told_otherwise(self) -> None:
        node = self.node({"backup.with_history": False, "backup.min_free_space": "1MB"})
        self.away(node, "robot", "t/#", 1)
        before = self.recording(node, 5)
        self.assertIn("1 sessions, 1 subscriptions, 5 queued messages, 1 histories with 5 messages", self.ok(node, "ctl", "backup", self.path))
        self.goes_on(self.restored().start(), before)
        os.remove(self.path)
        without = "5 queued messages, 1 histories with 0 messages"
        self.assertIn(without, self.ok(node, "ctl", "backup", self.path, "--no-history"))
        self.goes_on(self.restored().start(), [])
        self.assertIn(without, self.ok(node, "verify-backup", node.ask("backups", "create").splitlines()[0].split(": ")[1]))


class ThreeNodes(HistoryCase):
    def test_every_node_serves_a_history_also_after_a_failover(self) -> None:
        nodes = self.replicated()
        self.await_spread(nodes)
        publishers = [self.connected(node, timeout=30) for node in nodes]
        self.done(nodes[0], "history", "create", "plant", "t/#")
        for number, publisher in enumerate(publishers):
            publisher.publish("t/x", b"%d" % number, 2, expect=(0,))
        before = until(lambda: len(rows := recorded(nodes[0])) == 3 and rows, 30, nodes.log)
        for node in nodes:
            until(lambda at=node: recorded(at) == before, 30, node.log)
            self.connected(node).subscribe("$history/0s/t/#")
        leader = [nodes.name(i) for i in range(3)].index(until(lambda: shown(nodes[0]).get("node"), 30, nodes.log))
        one, other = (nodes[i] for i in range(3) if i != leader)
        self.assertEqual(shown(one)["active_readers"], 3)
        self.assertIn("possibly at once: 3", one.ask("history", "set", "plant", "--max-age", "1h", "--dry-run"))
        self.assertIn("1 histories with 0 messages", self.ok(one, "ctl", "backup", self.path, "--no-history"))
        os.remove(self.path)
        self.ok(one, "ctl", "backup", self.path)

        follower = self.spawned(one, "ctl", "history", "read", "t/#", "--json", "--follow")
        self.assertEqual(self.printed(follower, 3), before)
        nodes[leader].kill()
        self.goes_on(other, before)
        self.assertEqual(payloads(self.printed(follower, 1)), ["next"])
        self.done(other, "history", "delete", "plant")
        self.assertEqual(follower.wait(60), 1)
        self.goes_on(self.restored_cluster(3)[0], before)

    def test_a_history_gives_way_to_a_session_in_a_nearly_full_store(self) -> None:
        nodes = self.replicated({**UNBOUNDED, "storage.map_size": "64MB"}, disk=self.quiet_disk())
        self.await_spread(nodes)        # a change of leader would deliver some messages twice
        self.gives_way(nodes[0], "replicated.bytes.used", 48 << 20, 3)

    def test_a_history_leaves_space_for_a_replica_to_catch_up(self) -> None:
        """The returning node keeps its old replica until it has received the whole partition."""
        nodes = self.replicated({"storage.map_size": "64MB"}, disk=self.quiet_disk())
        self.recording(nodes[0])
        self.flood(nodes[0], "t/x", range(800))
        until(lambda: "history_trimmed" in nodes[0].ask("api", "/alarms"), 30, nodes.log)
        self.flood(nodes[0], "t/x", range(600))
        nodes[2].stop()
        self.flood(nodes[0], "t/x", range(1000))
        fills = nodes[0].log().count("fill_begun") + nodes[1].log().count("fill_begun")
        nodes[2].start()
        until(lambda: nodes[0].log().count("fill_begun") + nodes[1].log().count("fill_begun") > fills, 30, nodes.log)
        nodes.await_state("safe")

    def test_the_alarm_of_a_trimmed_history_outlasts_its_leader(self) -> None:
        nodes = self.replicated({**UNBOUNDED, "storage.map_size": "64MB"}, disk=self.quiet_disk())
        self.await_spread(nodes)
        self.recording(nodes[0])
        self.flood(nodes[0], "t/x", range(800))
        leader = until(lambda: next((n for n in nodes if 'activated name="history_trimmed' in n.log()), None), 30, nodes.log)
        for node in nodes:
            if node is not leader:
                node.kill()
        until(lambda: "history_unavailable/plant" in leader.ask("alarms", "list"), 30, leader.log)
        self.assertNotIn('deactivated name="history_trimmed', leader.log())

    def test_a_single_node_brings_its_history_into_a_cluster(self) -> None:
        nodes = Machines(3)
        self.addCleanup(nodes.remove)
        before = self.recording(nodes[0], 50)
        command = nodes.init()
        self.goes_on(nodes[0], before)
        self.done(nodes[0], "history", "create", "small", "u", "--max-bytes", "1KB")
        self.flood(nodes[0], "u", range(100), 1)
        until(lambda: 0 < shown(nodes[0], "small")["bytes"] <= 1024 and len(recorded(nodes[0], "u")) == shown(nodes[0], "small")["messages"], 30, nodes.log)
        before, kept, reader = recorded(nodes[0]), payloads(recorded(nodes[0], "u")), self.connected(nodes[0], timeout=60)
        reader.subscribe("$history/0s/u")
        for i in (1, 2):
            nodes.join(i, command)
        nodes.await_healthy()
        until(lambda: local_sessions(nodes[0]) == 0, 90, nodes.log)
        until(lambda: payloads(recorded(nodes[1], "u")) == kept, 30, nodes.log)
        self.connected(nodes[0], timeout=30).publish("u", b"replicated", 1)
        self.assertEqual(reader.recv_publish().payload, b"replicated")
        nodes[0].stop()
        self.goes_on(nodes[2], before)
        nodes[1].kill()
        until(lambda: "history_unavailable/plant" in nodes[2].ask("alarms", "list"), 60, nodes.log)
