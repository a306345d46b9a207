# SPDX-License-Identifier: Apache-2.0
"""A node that starts again may drop a will, or publish one that was over, only as the document says."""
import unittest

from checker import judge
from history import Ended, Event, Got, Subscribed, Subscribing, Verdict, Willing
from test_checker_excuses import Trials, came, fault


def willing(start: float, end: float, by: str = "server") -> list[Event]:
    """A connection to node 3 with a will."""
    return [*came(start, "willing", 3, 1, False), Willing(start + 0.01, "willing", 3, 1, "w/willing", 1),
            Ended(end, "willing", 3, 1, by, -1)]


def restart(down: float, up: float, met: tuple[float, float], node: int = 3) -> list[Event]:
    """met: when it has a link to the first and to the second of the others."""
    links = [Verdict(time, node, other, "linked") for time, other in zip(met, sorted({1, 2, 3} - {node}, reverse=True))]
    return [*fault("kill", (node,), down, up), Verdict(up, node, node, "up"), *links]


def elsewhere(time: float, present: bool = False) -> list[Event]:
    return came(time, "willing", 2, 2, present)


class WillAtStart(unittest.TestCase):
    """A subscriber at node 1 never gets the will."""

    def is_excused(self, *parts: list[Event]) -> bool:
        events = came(0, "sub", 1, 1, False) + [Subscribing(0.1, "sub", 1, "w/#", 1), Subscribed(0.2, "sub", 1, "w/#", 1)]
        events += [Verdict(0, node, node % 3 + 1, "up") for node in (1, 2, 3)] + [Verdict(20, 1, 2, "up")]
        judgement = judge(events + [event for part in parts for event in part])
        is_found = "will" in {breach.kind for breach in judgement.breaches}
        self.assertNotEqual(is_found, "will-at-start" in judgement.excused)
        return not is_found

    def test_a_new_session_within_3_s(self) -> None:
        alone = restart(3, 4, (4.1, 9))
        self.assertTrue(self.is_excused(willing(1, 3.01), alone, elsewhere(6)))
        self.assertFalse(self.is_excused(willing(1, 3.01), alone, elsewhere(6, present=True)))
        self.assertFalse(self.is_excused(willing(1, 3.01), alone, elsewhere(7.2)))
        self.assertFalse(self.is_excused(willing(1, 3.01), restart(3, 4, (4.1, 9), node=1), elsewhere(6)))

    def test_also_when_it_has_met_the_others(self) -> None:
        self.assertTrue(self.is_excused(willing(1, 3.01), restart(3, 4, (4.1, 4.2)), elsewhere(6)))
        self.assertFalse(self.is_excused(willing(1, 3.01), restart(3, 4, (4.1, 4.2)), elsewhere(7.2)))

    def test_it_dies_again(self) -> None:
        """While it keeps the will, or when that was due."""
        first = willing(1, 3.01) + restart(3, 4, (4.1, 4.2))
        self.assertTrue(self.is_excused(first, restart(6, 9, (9.1, 9.2)), elsewhere(11)))
        self.assertFalse(self.is_excused(first, restart(8, 9, (9.1, 9.2)), elsewhere(11)))

    def test_a_will_that_was_not_on_the_disk_at_the_start(self) -> None:
        """The connection began after the start, or ended before the node did."""
        alone = restart(3, 4, (4.1, 9))
        self.assertFalse(self.is_excused(willing(4.05, 4.2, "dropped"), alone, elsewhere(6)))
        self.assertFalse(self.is_excused(willing(1, 2, "dropped"), alone, elsewhere(6)))

    def test_the_copy_was_due_before(self) -> None:
        """Both other nodes took node 3 for dead for seconds; or only for a moment, or one of them did not."""
        def dead(time: float, *nodes: int) -> list[Event]:
            return [verdict for node in nodes for verdict in (Verdict(time, node, 3, "dead"), Verdict(10.1, node, 3, "up"))]
        rest = willing(1, 3.01) + restart(3, 10, (10.1, 10.1)) + elsewhere(10.3)
        self.assertFalse(self.is_excused(rest, dead(5, 1, 2)))
        self.assertTrue(self.is_excused(rest, dead(9.8, 1, 2)))
        self.assertTrue(self.is_excused(rest, dead(5, 1)))


def after_goodbye(*times: float) -> list[Event]:
    """The client says goodbye to node 3 at 3 s, and a subscriber at node 1 gets its will at these times."""
    return [*came(0, "sub", 1, 1, False), Subscribing(0.1, "sub", 1, "w/#", 1), Subscribed(0.2, "sub", 1, "w/#", 1),
            *willing(1, 3, "client"), *(Verdict(0, node, node, "up") for node in (1, 2, 3)),
            *(Got(time, "sub", 1, 1, "w/willing", 1, 1, False, False) for time in times)]


class WillNotStored(Trials):
    def test_it_dies_with_a_full_disk_or_just_after(self) -> None:
        rest, death = after_goodbye(10), restart(6, 7, (7.1, 7.1))
        for room in (5.6, 6.5):
            self.excused("will-unstored", rest, death, fault("full", (3,), 2, room))
        self.found("will", rest, death)
        for other in (fault("full", (3,), 2, 5.2), fault("full", (3,), 3.5, 6.5), fault("full", (2,), 2, 6.5)):
            self.found("will", rest, death, other)
        for other in (list[Event](), restart(6, 7, (7.1, 7.1), node=2), fault("stall", (3,), 6, 7)):
            self.found("will", rest, other, fault("full", (3,), 2, 5.8))

    def test_the_disk_is_full_again(self) -> None:
        """Before the next try, or after it."""
        rest = after_goodbye(10) + restart(6, 7, (7.1, 7.1)) + fault("full", (3,), 2, 4)
        self.excused("will-unstored", rest, fault("full", (3,), 4.3, 5.8))
        self.found("will", rest, fault("full", (3,), 5, 5.8))

    def test_it_comes_with_the_next_start(self) -> None:
        """Not before, and much later only if something was in its way."""
        rest = restart(6, 7, (7.1, 7.1)) + fault("full", (3,), 2, 5.8)
        for times in ((4,), (6.5,), (4, 10), (16,)):
            self.found("will", rest, after_goodbye(*times))
        self.excused("will-unstored", rest, after_goodbye(16), fault("cut", (1, 3), 8, 15))
