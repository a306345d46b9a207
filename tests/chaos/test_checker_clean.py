# SPDX-License-Identifier: Apache-2.0
"""A message that a clean session misses is a loss where the documents promise it, and only there."""
import unittest

from checker import judge
from transcript import Answered, Ended, Event, Got, Healed, Late, Rested, Sent, Subscribed, Subscribing, Verdict
from trials import came, fault


def stay(left: float = 15, node: int = 1, granted: float = 1.11, qos: int = 2) -> list[Event]:
    """A connection from 1 s on, and another one after it."""
    return [*came(1, "sub", node, 1, False, clean=True), Subscribing(1.1, "sub", node, "c/#", 2),
            Subscribed(granted, "sub", node, "c/#", qos), Ended(left, "sub", node, 1, "client", -1),
            *came(left + 0.1, "sub", node, 2, False, clean=True)]


def sent(time: float, number: int = 1, qos: int = 1, reason: int = 0, node: int = 3) -> list[Event]:
    return [Sent(time, "pub", node, "c/pub", number, qos, False, False), Answered(time + 0.05, "pub", node, "c/pub", number, reason)]


def newer(time: float, node: int = 3) -> list[Event]:
    """A second message, which comes."""
    return [*sent(time, 2, node=node), Got(time + 0.02, "sub", 1, 1, "c/pub", 2, 1, False, False)]


def dead(by: int, node: int, start: float, end: float) -> list[Event]:
    return [Verdict(start, by, node, "dead"), Verdict(end, by, node, "up")]


class Clean(unittest.TestCase):
    """The publisher is at node 3. Its first message does not come."""

    def is_lost(self, *parts: list[Event]) -> bool:
        events = [*came(0, "pub", 3, 1, False, clean=True), Healed(19), Rested(20), *(event for part in parts for event in part)]
        kinds = {breach.kind for breach in judge(events).breaches}
        self.assertLessEqual(kinds, {"lost", "refused"})
        return "lost" in kinds

    def test_without_a_fault(self) -> None:
        for qos in (1, 2):
            self.assertTrue(self.is_lost(stay(), sent(5, qos=qos)))
            self.assertFalse(self.is_lost(stay(), sent(5, qos=qos), [Got(5.02, "sub", 1, 1, "c/pub", 1, qos, False, False)]))
        self.assertTrue(self.is_lost(stay(), sent(5, reason=0x10)))
        self.assertFalse(self.is_lost(stay(), sent(5, reason=0x80)))
        self.assertFalse(self.is_lost(stay(qos=0), sent(5)))

    def test_only_from_suback_until_it_leaves(self) -> None:
        self.assertTrue(self.is_lost(stay(), sent(1.12)))
        self.assertFalse(self.is_lost(stay(), sent(1.105)))
        self.assertFalse(self.is_lost(stay(5.5), sent(5)))
        self.assertTrue(self.is_lost(stay(5.5), sent(5), newer(5.2)))
        self.assertFalse(self.is_lost(stay(5.5), sent(5), newer(5.2, node=2)))
        self.assertFalse(self.is_lost(stay(7), sent(5), [Late(6.9, 1.8)]))

    def test_across_a_fault(self) -> None:
        for trouble in (fault("cut", (1, 3), 4, 7), fault("loss", (1, 2, 3), 4, 7), fault("stall", (1,), 4, 7), fault("full", (1,), 4, 7)):
            self.assertTrue(self.is_lost(stay(), sent(5), trouble, newer(8)))
            self.assertTrue(self.is_lost(stay(21), sent(5), trouble))
            self.assertFalse(self.is_lost(stay(7.1), sent(5), trouble))

    def test_a_node_ends_or_is_taken_for_dead(self) -> None:
        rest = stay() + sent(5) + fault("cut", (1, 3), 4, 7) + newer(8)
        for trouble in (dead(3, 1, 6, 7), dead(1, 3, 6, 7), fault("kill", (3,), 6, 7), fault("kill", (1,), 6, 7)):
            self.assertFalse(self.is_lost(rest, trouble))
        for trouble in (dead(3, 2, 6, 7), fault("kill", (2,), 6, 7), dead(3, 1, 9, 10)):
            self.assertTrue(self.is_lost(rest, trouble))

    def test_on_its_own_side(self) -> None:
        self.assertTrue(self.is_lost(stay(node=3), sent(5), fault("cut", (1, 3), 0.5, 9), dead(1, 3, 3, 9)))

    def test_a_subscription_that_is_not_known_yet(self) -> None:
        """Node 3 was out of reach at the SUBACK, or too slow; or it has started since, or is back from a split."""
        for rest in (stay() + fault("cut", (1, 3), 1, 3), stay() + fault("kill", (3,), 2, 3), stay() + dead(3, 1, 2, 3),
                     stay(granted=3)):
            self.assertFalse(self.is_lost(rest, sent(3.1), newer(8)))
            self.assertTrue(self.is_lost(rest, sent(5), newer(8)))
