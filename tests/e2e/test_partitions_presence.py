# SPDX-License-Identifier: Apache-2.0
"""Wills, DISCONNECT and the order of messages are as on a single node, wherever a session runs and whoever leads it next."""
import datetime
import json
import pathlib
import threading
import time
from typing import Any

import netns
from harness import until, wire
from partitions import STORED
from test_partitions_verdicts import IDS, VerdictCase

SUBNET = "10.82.0"


class Presence(VerdictCase):
    def test_qos_0_does_not_overtake_the_will_of_the_connection_before(self) -> None:
        nodes = self.spread()
        watcher = self.stored(nodes[1], "watcher")
        watcher.subscribe("state/#", qos=1)
        for name in IDS:
            will = wire.Will(f"state/{name}", b"off", qos=1)
            self.stored(nodes[0], name, will=will)
            self.stored(nodes[0], name, will=will).publish(f"state/{name}", b"on")
            self.assertEqual([watcher.recv_publish(f"state/{name}").payload for _ in range(2)], [b"off", b"on"])

    def test_a_disconnect_counts_although_the_next_connect_follows_at_once(self) -> None:
        nodes = self.spread()
        watcher = self.connected(nodes[2])
        watcher.subscribe(["last", "will"])
        for n, name in enumerate(IDS * 4):
            client = self.stored(nodes[n % 2], name, will=wire.Will("will", b"", qos=1))
            client.send(wire.publish("last", b"%d" % n), wire.disconnect())
            self.stored(nodes[1 - n % 2], name).disconnect()
            self.assertEqual(watcher.recv_publish("last").payload, b"%d" % n)
        watcher.expect_nothing(300)

    def test_a_disconnect_counts_when_its_node_sees_it_together_with_the_takeover(self) -> None:
        """With four workers, a receiver may run a worker's turn before the worker's thread has read the client's socket."""
        nodes = self.spread({"node.workers": 4})
        watcher = self.connected(nodes[2])
        watcher.subscribe(["last", "will"])
        for props, clean in ((STORED, False), ([], True)):
            for n, name in enumerate(IDS * 4):
                old = self.connected(nodes[0], name, props, clean, {"will": wire.Will("will", b"", qos=1)})
                new = nodes[1].client()
                self.addCleanup(new.close)
                nodes[0].freeze()
                old.send(wire.publish("last", b"%d" % n), wire.disconnect())
                new.send(wire.connect(name, clean=clean, props_=props))
                time.sleep(0.005)       # for the takeover to reach the frozen node
                nodes[0].thaw()
                self.assertEqual(new.recv(wire.CONNACK).reason, 0)
                new.disconnect()
                self.assertEqual(watcher.recv_publish("last").payload, b"%d" % n)
        watcher.expect_nothing(300)

    def test_a_connect_that_has_waited_ends_no_newer_connection(self) -> None:
        self.needs_covey()
        bridge = netns.Bridge(SUBNET)
        self.addCleanup(bridge.remove)
        nodes = self.cluster(3, {"cluster.without_majority": "refuse"}, bridge=bridge)
        self.await_spread(nodes)
        nodes.cut(2)
        until(lambda: not any(nodes.name(2) in nodes.leads(i) or "" in nodes.leads(i) for i in (0, 1)), 30, nodes.told)
        given_up = [nodes[2].client(timeout=30) for _ in IDS[:6]]
        for client, name in zip(given_up, IDS):
            self.addCleanup(client.close)
            client.send(wire.connect(name, clean=False, props_=STORED))
        time.sleep(1.5)     # the CONNECTs wait for the leader, behind claims of their client ids that take half a second here
        newer = [self.stored(nodes[0], name) for name in IDS[:6]]
        nodes.mend(2)
        self.assertEqual([client.recv(wire.CONNACK).reason for client in given_up], [0x88] * 6)
        for client in newer:
            client.publish("x", qos=1)

    def test_whoever_gets_the_will_of_a_dead_node_gets_the_event(self) -> None:
        rule = {"sql": 'SELECT clientid FROM "$events/client_disconnected"',
                "actions": [{"function": "republish", "args": {"topic": "event", "payload": "${clientid}", "qos": 1}}]}
        nodes = self.spread({"rule_engine.rules": {"gone": rule}})
        watcher = self.connected(nodes[0])
        watcher.subscribe(["event", "will"], qos=1)
        for name in IDS[:12]:
            self.connected(nodes[2], name, connect={"will": wire.Will("will", name.encode(), qos=1)}).publish("online", qos=1, retain=True)
        nodes[2].kill()
        got = [watcher.recv_publish(timeout=45) for _ in range(24)]
        self.assertCountEqual([(p.topic, p.payload.decode()) for p in got], [(t, name) for t in ("event", "will") for name in IDS[:12]])
        nodes.start([2])
        watcher.expect_nothing(2000)


class Handover(VerdictCase):
    def test_a_leader_that_stops_loses_and_doubles_nothing_with_any_qos(self) -> None:
        nodes = self.spread({"mqtt.max_mqueue_len": 0})
        readers = [self.stored(nodes[0], name) for name in IDS[:6]]
        for reader in readers:
            reader.subscribe("t/#", qos=2)
        writers = [self.stored(nodes[1], name) for name in IDS[6:12]]
        stopping = threading.Thread(target=nodes[2].stop)
        stopping.start()
        rounds = 0
        while stopping.is_alive() or rounds < 3:
            for n, writer in enumerate(writers):
                writer.publish(f"t/{n}", b"%d" % rounds, qos=n % 3)
            for reader in readers:
                got = [reader.recv_publish() for _ in writers]
                self.assertCountEqual([(p.topic, int(p.payload)) for p in got], [(f"t/{n}", rounds) for n in range(len(writers))])
            rounds += 1


class Tools(VerdictCase):
    def test_they_name_the_client_s_node_and_time_and_show_queues_after_a_change_of_leader(self) -> None:
        nodes = self.spread()

        def asked(*words: str) -> Any:
            return json.loads(nodes[1].ask("api", *words).splitlines()[0])

        def connected_at() -> dict[str, float]:
            rows = asked("/clients", "conn_state=connected")["data"]
            return {row["clientid"]: datetime.datetime.fromisoformat(row["connected_at"]).timestamp() for row in rows}

        for name in IDS:
            away = self.stored(nodes[0], f"away-{name}")
            away.subscribe("news", qos=1)
            away.disconnect()
        clients = [self.stored(nodes[0], name) for name in IDS]
        for n in range(15):
            clients[0].publish("news", b"%d" % n, qos=1)
            self.assertGreaterEqual(sum(member.get("forwarded", 0) for i in range(3) for member in nodes.links(i).values()), n + 1)
        before = connected_at()
        self.assertEqual(len(before), len(IDS))
        time.sleep(1.5)
        self.assertEqual(nodes[2].stop(), 0)
        for client in clients:
            client.publish("x", qos=1)
        after = connected_at()
        for name in IDS:
            self.assertAlmostEqual(after[name], before[name], delta=1)      # each leader estimates the clock of the one before
            self.assertIn(f"{name} is connected to {nodes.name(0)}", nodes[1].ask("why", "client", name))
            self.assertEqual(len(asked(f"/clients/away-{name}/queue")), 15)

    def test_why_says_that_a_partition_has_no_leader(self) -> None:
        nodes = self.spread()
        away = self.stored(nodes[0], "away")
        away.subscribe("news", qos=1)
        away.disconnect()
        writer = self.connected(nodes[0], "writer", timeout=30)
        for n in (1, 2):
            nodes[n].kill()
        writer.publish("news", qos=1, expect=(0x80,))
        self.assertIn("has no leader", nodes[0].ask("why", "client", "writer", "topic", "news"))
        self.connected(nodes[0], "away", STORED, False, {"expect": 0x88}, timeout=30)
        self.assertRegex(nodes[0].ask("why", "client", "away"), "^No: .* refused")

    def test_a_trace_on_all_nodes_has_the_packets_and_the_drops(self) -> None:
        nodes = self.spread()
        done = nodes[1].cli("ctl", "trace", "start", "topic", "nobody", "--to", "t", "--all-nodes")
        self.assertEqual(len(paths := done.stdout.split()), 3, done)
        for name in IDS:
            self.stored(nodes[0], name).publish("nobody", qos=1)
        self.assertEqual(nodes[2].cli("ctl", "trace", "stop", "t", "--all-nodes").stdout, "ok\n" * 3)

        def counts() -> list[int]:
            text = "".join(pathlib.Path(path).read_text(encoding="utf-8") for path in paths)
            return [text.count("received PUBLISH"), text.count(" dropped ")]

        until(lambda: counts() == [len(IDS)] * 2, 20, counts)
        self.assertEqual(nodes[1].cli("ctl", "trace", "start", "topic", "x", "--all-nodes").returncode, 1)

    def test_any_node_lists_and_deletes_all_delayed_messages(self) -> None:
        nodes = self.spread()
        for name in IDS:
            self.stored(nodes[0], name).publish("$delayed/1000/t", qos=1)
        rows = [json.loads(line) for line in nodes[0].cli("ctl", "delayed", "list", "--json").stdout.splitlines()]
        self.assertEqual([nodes[0].ask("delayed", "delete", row["msgid"]) for row in rows], ["ok\n"] * len(IDS))
        self.assertEqual(nodes[0].cli("ctl", "delayed", "delete", rows[0]["msgid"]).stdout, "Not Found.\n")
