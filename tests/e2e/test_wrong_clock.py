# SPDX-License-Identifier: Apache-2.0
"""A machine boots with a wrong clock. tests/sim/scenario_clocks.c has the variants, and the waits."""
import os
import re
import time
import unittest
from datetime import datetime

from cluster import ClusterCase
from harness import Node, released, until
from test_clock_set import DAY, Clock
from wire import MESSAGE_EXPIRY, SESSION_EXPIRY

HOUR, BANNED, WAIT = 3600, 0x8A, 60
RELEASE_0_4_0 = "42e3c245"


def last_date(text: str) -> float:
    """The latest date in the output of a command; 0 if it has none."""
    return max((datetime.fromisoformat(d + "+00:00").timestamp() for d in re.findall(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d", text)), default=0)


def ends(node: Node) -> list[float]:
    return [last_date(node.ask(what, "list")) for what in ("ban", "delayed")]


@unittest.skipIf(os.geteuid() != 0, "another boot id needs root")
class WrongClock(ClusterCase):
    def fill(self, node: Node, seconds: int = HOUR) -> list[float]:
        """Bans x, delays a message, and returns the dates of their ends."""
        node.ask("ban", "add", "clientid", "x", "--for", f"{seconds}s")
        self.connected(node).publish(f"$delayed/{seconds}/then", b"later", 1)
        until(lambda: all(ends(node)), WAIT, node.log)
        return ends(node)

    def reboot(self, node: Node, offset: int) -> Clock:
        node.stop()
        clock = Clock(node.dir, offset)
        clock.reboot(node)
        node.env.update(clock.env)
        node.start()
        return clock

    def assert_kept(self, node: Node, dates: list[float]) -> None:
        self.assertEqual(self.connected(node, "x", connect={"expect": None}).connack.reason, BANNED)
        until(lambda: all(abs(now - was) <= 10 for now, was in zip(ends(node), dates)), WAIT, lambda: f"{ends(node)} {dates}")

    def await_health(self, node: Node, text: str, is_there: bool = True) -> None:
        until(lambda: (text in node.ask("health")) == is_there, WAIT, lambda: node.ask("health"))

    def test_a_member_goes_by_the_clusters_time(self) -> None:
        nodes = self.cluster(3, start=False)
        nodes[1].program = released(RELEASE_0_4_0)
        first, old, odd = nodes.start()
        dates = self.fill(odd)
        for offset, text in ((400 * DAY, "400d 0h 0m ahead of"), (-2 * HOUR, "2h 0m behind")):
            clock = self.reboot(odd, offset)
            self.assert_kept(odd, dates)
            self.await_health(first, f"clock_differs/covey@n3: The clock of covey@n3 is {text} the cluster's time")
        self.await_health(odd, "clock_differs/covey@n3")
        for hours, node in enumerate((odd, old), 2):
            end = time.time() + hours * HOUR
            node.ask("ban", "add", "clientid", f"for-{hours}", "--for", f"{hours}h")
            until(lambda: all(abs(last_date(n.ask("ban", "list")) - end) < WAIT for n in nodes), WAIT, nodes.log)
        clock.set(0)
        self.await_health(first, "clock_differs", False)

    def test_a_single_node_waits_for_the_correction(self) -> None:
        node = self.node()
        node.ask("history", "create", "h", "t", "--max-age", "1d")
        away = self.connected(node, "away", [(SESSION_EXPIRY, HOUR)], False)
        away.subscribe("t", 1)
        away.disconnect()
        until(lambda: "connected=true" not in node.ask("clients", "list"), WAIT, node.log)
        self.connected(node).publish("t", b"kept", 1, retain=True, props=[(MESSAGE_EXPIRY, HOUR)])
        dates = self.fill(node)
        clock = self.reboot(node, 30 * DAY)
        self.assert_kept(node, dates)
        self.await_health(node, "The clock has moved on by 30d")
        node.ask("history", "create", "brief", "b", "--max-age", "2s")
        self.assertIn("brief", node.ask("history", "list"))
        self.connected(node).publish("b", b"from the future", 1)
        clock.set(0)
        self.await_health(node, "clock_jumped", False)
        until(lambda: "future" not in node.ask("history", "read", "b"), WAIT, node.log)
        self.assert_kept(node, dates)
        until(lambda: "kept" in node.ask("history", "read", "t"), WAIT, node.log)
        node.stop()
        away = self.connected(node.start(), "away", [(SESSION_EXPIRY, HOUR)], False)
        self.assertEqual(away.recv_publish(timeout=WAIT).payload, b"kept")
        away.subscribe("t", 1)
        self.assertTrue(away.recv_publish(timeout=WAIT).retain)

    def test_dates_stay_when_a_late_clock_is_set(self) -> None:
        node = self.node()
        dates = self.fill(node, DAY)
        self.reboot(node, 0).set(8 * HOUR)
        until(lambda: "clock of the machine was set" in node.log(), WAIT, node.log)
        self.assert_kept(node, dates)
