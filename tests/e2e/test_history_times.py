# SPDX-License-Identifier: Apache-2.0
"""The times of recorded messages and of events when clocks are set, and beside release 0.4.0."""
import json
import time
from datetime import datetime

from harness import Node, until
from programs import released
from test_clock_set import Clock
from test_history_readers import DEFINED, ReaderCase, payloads, take

HOUR = 3600
RELEASE_0_4_0 = "42e3c245"


class TestTimes(ReaderCase):
    def record(self, node: Node, payload: bytes) -> int:
        """Returns the message's position."""
        publisher, reader = self.publisher(node), self.reader(node, "$history/0s/t/#")
        publisher.publish("t/a", payload, 2, expect=[0])
        return take(reader, 1)[0][0]

    def test_the_clock_is_set_forth_and_back(self) -> None:
        node = self.node(DEFINED, start=False)
        clock, hours = Clock(node.dir), (0, 3, -3, 0)
        node.env.update(clock.env)
        node.start()
        known: list[tuple[int, str, bytes]] = []
        for n, offset in enumerate(hours):
            clock.set(offset * HOUR)
            until(lambda: node.log().count("clock of the machine was set") >= n, 60, node.log)
            self.record(node, b"%d" % n * 600000)       # each fills a page, and two fill a response of the API
            now = [(position, at, payload[:1]) for position, at, payload in take(self.reader(node), n + 1)]
            self.assertEqual(now[:n], known)
            self.assertAlmostEqual(datetime.fromisoformat(now[n][1]).timestamp(), time.time() + offset * HOUR, delta=300)
            known = now
        node.kill()
        node.start()
        self.record(node, b"4")
        self.assertEqual([payload[:1] for payload in payloads(self.reader(node, "$history/10m/t/#"), 4)], [b"0", b"1", b"3", b"4"])
        for bounds, numbers in ((("--from", "10m", "--limit", "3"), (0, 1, 3)), (("--until", "1h"), (2,)), (("--from", known[1][1]), (1,))):
            rows = map(json.loads, self.ok(node, "ctl", "history", "read", "t/#", *bounds, "--json").splitlines())
            self.assertEqual([(row["position"], row["time"]) for row in rows], [known[n][:2] for n in numbers], bounds)

    def test_a_rule_gets_the_time_of_a_connection_by_the_set_clock(self) -> None:
        rule = {"sql": 'SELECT connected_at FROM "$events/client_connected"',
                "actions": [{"function": "republish", "args": {"topic": "at", "payload": "${connected_at}", "qos": 1, "retain": True}}]}
        node = self.node({"rule_engine.rules": {"r": rule}}, start=False)
        clock = Clock(node.dir, -3 * HOUR)
        node.env.update(clock.env)
        node.start()
        clock.set(0)
        self.logged(node, "clock of the machine was set")
        client = self.connected(node)
        client.subscribe("at", qos=1)
        self.assertAlmostEqual(int(payloads(client, 1)[0]) / 1000, time.time(), delta=300)

    def test_a_rolling_upgrade_keeps_the_positions_and_fixes_the_times(self) -> None:
        nodes = self.cluster(3, DEFINED, start=False)
        for node in nodes:
            node.program = released(RELEASE_0_4_0)
        nodes.start()
        positions, spans = [], []
        for n in range(4):
            if n:
                nodes[n - 1].stop()
                nodes[n - 1].program = None
                nodes.start([n - 1])
            began = time.time()
            positions.append(self.record(nodes[n % 3], b"x"))
            spans.append((began - 1, time.time() + 1))
            for node in nodes:
                self.assertEqual([position for position, _, _ in take(self.reader(node, "$history/1h/t/#"), n + 1)], positions)
        known = take(self.reader(nodes[0]), 4)
        for (_, at, _), (earliest, latest) in zip(known, spans):
            self.assertTrue(earliest <= datetime.fromisoformat(at).timestamp() <= latest, (known, spans))
        for node in nodes:
            node.kill()
        nodes.start()
        self.assertEqual(take(self.reader(nodes[1]), 4), known)
