# SPDX-License-Identifier: Apache-2.0
"""A node that starts again may publish a will that was over only as the document says."""
import unittest

from checker import judge
from transcript import Ended, Event, Got, LastState, Serving, Subscribed, Subscribing, Verdict, Willing
from trials import came, fault


def willing(start: float, end: float, by: str = "server") -> list[Event]:
    """A connection to node 3 with a will."""
    return [*came(start, "willing", 3, 1, False, clean=True), Willing(start + 0.01, "willing", 3, 1, "w/willing", 1),
            Ended(end, "willing", 3, 1, by, -1)]


def restart(down: float, up: float, met: tuple[float, float], node: int = 3) -> list[Event]:
    """met: when it has a link to the first and to the second of the others."""
    links = [Verdict(time, node, other, "linked") for time, other in zip(met, sorted({1, 2, 3} - {node}, reverse=True))]
    return [*fault("kill", (node,), down, up), Verdict(up, node, node, "up"), *links]


def after_goodbye(*times: float) -> list[Event]:
    """The client says goodbye to node 3 at 3 s, and a subscriber at node 1 gets its will at these times."""
    return [*came(0, "sub", 1, 1, False), Subscribing(0.1, "sub", 1, "w/#", 1), Subscribed(0.2, "sub", 1, "w/#", 1),
            *willing(1, 3, "client"), *(Verdict(0, node, node, "up") for node in (1, 2, 3)),
            *(Got(time, "sub", 1, 1, "w/willing", 1, 1, False, False) for time in times)]


class LastStates(unittest.TestCase):
    def test_a_state_must_be_true_at_each_node_and_at_the_subscriber(self) -> None:
        def kinds(*events: Event) -> list[str]:
            return [breach.kind for breach in judge([*after_goodbye(), *events]).breaches]

        for node in (0, 2):
            for is_connected in (False, True):
                self.assertEqual(kinds(LastState(9, "device", node, is_connected, is_connected)), [])
                self.assertEqual(kinds(LastState(9, "device", node, is_connected, not is_connected)), ["state"])
        self.assertEqual(kinds(Serving(5, 3, True), LastState(9, "device", 2, True, False)), ["state"])


class WillNotStored(unittest.TestCase):
    def excused(self, name: str, *parts: list[Event]) -> None:
        judgement = judge([event for part in parts for event in part])
        self.assertEqual(judgement.breaches, [])
        self.assertIn(name, judgement.excused)

    def found(self, kind: str, *parts: list[Event]) -> None:
        self.assertEqual({breach.kind for breach in judge([event for part in parts for event in part]).breaches}, {kind})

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
