# SPDX-License-Identifier: Apache-2.0
"""The checker must pass a clean history, and notice each lie that is put into it."""
import contextlib
import io
import os
import unittest
from dataclasses import replace
from typing import Sequence
from unittest import mock

from checker import EXCEPTIONS, judge
from history import (Answered, Connected, Connecting, Ended, Event, Fault, Got, Healed, Rested, Retained, Sent, Subscribed,
                     Subscribing, Unread, Verdict, Willing)
from test_checker_clean import Clean
from test_checker_excuses import Excuses, came
from test_checker_full import FullDisk
from test_checker_moves import Moves
from test_checker_wills import WillAtStart, WillNotStored

# main.py loads all trials from this module
__all__ = ["Checker", "Clean", "Excuses", "FullDisk", "Moves", "Runner", "WillAtStart", "WillNotStored"]

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))


def clean_history() -> list[Event]:
    """A subscriber that moves from node 1 to node 2 and back, a publisher on node 3, a will, a retained message."""
    events = came(0, "sub", 1, 1, False) + came(0, "pub", 3, 1, False)
    for name in ("c/#", "w/#"):
        events += [Subscribing(0.1, "sub", 1, name, 2), Subscribed(0.2, "sub", 1, name, 2)]
    places = {1: (1, 1), 2: (1, 1), 3: (2, 2), 4: (2, 2), 5: (1, 3)}
    for number, (node, connection) in places.items():
        for qos in (1, 2):
            topic = f"c/pub/{qos}"
            events += [Sent(number, "pub", 3, topic, number, qos, False, False),
                       Answered(number + 0.1, "pub", 3, topic, number, 0),
                       Got(number + 0.05, "sub", node, connection, topic, number, qos, False, False)]
    events += [Ended(2.5, "sub", 1, 1, "dropped", -1), *came(2.6, "sub", 2, 2, True)]
    events += [Ended(4.5, "sub", 2, 2, "client", -1), *came(4.6, "sub", 1, 3, True)]
    events += [*came(3, "willing", 3, 1, False), Willing(3.02, "willing", 3, 1, "w/willing", 1),
               Ended(3.5, "willing", 3, 1, "dropped", -1), Got(3.6, "sub", 2, 2, "w/willing", 1, 1, False, False)]
    events += [Sent(5.2, "pub", 3, "r/1", 1, 1, True, False), Answered(5.3, "pub", 3, "r/1", 1, 0x10), Healed(6)]
    events += [Retained(9, node, "r/1", 1) for node in (1, 2, 3)]
    return sorted(events, key=lambda e: e.time)


class Checker(unittest.TestCase):
    def found(self, events: list[Event]) -> set[str]:
        return {breach.kind for breach in judge(events).breaches}

    def altered(self, change: dict[Event, list[Event]]) -> set[str]:
        """What is found when these events are replaced."""
        return self.found([new for event in clean_history() for new in change.get(event, [event])])

    def the(self, kind: type[Event], **fields: object) -> Event:
        return next(e for e in clean_history() if isinstance(e, kind) and all(getattr(e, k) == v for k, v in fields.items()))

    def test_clean(self) -> None:
        self.assertEqual(self.found(clean_history()), set())

    def test_in_flight_after_it_was_kept(self) -> None:
        """A node that was cut off gets a message, and its client leaves it at this moment."""
        def history(reached: float) -> list[Event]:
            events = came(0, "sub", 1, 1, False) + came(0, "pub", 3, 1, False)
            for time, node in ((0.1, 1), (4.2, 2)):
                events += [Subscribing(time, "sub", node, "c/#", 2), Subscribed(time + 0.01, "sub", node, "c/#", 2)]
            events += [Fault(1, "cut", (1, 3), False, ""), Fault(reached, "cut", (1, 3), True, ""),
                       Sent(1.5, "pub", 3, "c/pub/2", 1, 2, False, False), Answered(1.6, "pub", 3, "c/pub/2", 1, 0),
                       Verdict(1.7, 2, 1, "unlinked"), Verdict(5, 2, 1, "linked"),
                       Ended(4.1, "sub", 1, 1, "forgotten", -1), *came(4.15, "sub", 2, 2, False), Healed(6)]
            return sorted(events, key=lambda e: e.time)
        self.assertEqual(self.found(history(4)), set())
        self.assertEqual(self.found(history(2)), {"lost"})

    def test_left_out(self) -> None:
        for qos in (1, 2):
            self.assertEqual(self.altered({self.the(Got, topic=f"c/pub/{qos}", number=3): []}), {"lost"})

    def test_doubled(self) -> None:
        for qos, kind in ((2, "double"), (1, "double1")):
            got = self.the(Got, topic=f"c/pub/{qos}", number=3)
            self.assertEqual(self.altered({got: [got, replace(got, time=got.time + 0.3)]}), {kind})

    def test_again_after_a_restart(self) -> None:
        got = self.the(Got, topic="c/pub/1", number=3)
        events = clean_history() + [Rested(9), *came(10, "sub", 1, 4, True), replace(got, time=11, connection=4)]
        self.assertEqual(self.found(events), {"again"})

    def test_swapped(self) -> None:
        for qos in (1, 2):
            a, b = (self.the(Got, topic=f"c/pub/{qos}", number=n) for n in (3, 4))
            late = replace(a, time=b.time + 0.1)
            self.assertEqual(self.altered({a: [], b: [b, late]}), {"order"})

    def test_alien(self) -> None:
        got = self.the(Got, topic="c/pub/2", number=3)
        self.assertEqual(self.altered({got: [got, replace(got, number=77)]}), {"alien"})
        self.assertEqual(self.altered({got: [got, replace(got, topic="r/1", number=1)]}), {"alien"})

    def test_session_present(self) -> None:
        second = self.the(Connected, client="sub", connection=2)
        self.assertIn("absent", self.altered({second: [replace(second, present=False)]}))
        first = self.the(Connected, client="pub", connection=1)
        self.assertEqual(self.altered({first: [replace(first, present=True)]}), {"present"})

    def test_nobody(self) -> None:
        answer = self.the(Answered, topic="c/pub/1", number=2)
        self.assertEqual(self.altered({answer: [replace(answer, reason=0x10)]}), {"nobody"})

    def test_taken_over(self) -> None:
        end = self.the(Ended, client="sub", connection=1)
        self.assertEqual(self.altered({end: [replace(end, by="server", reason=0x8E)]}), {"taken"})

    def test_retained(self) -> None:
        kept = self.the(Retained, node=2)
        self.assertEqual(self.altered({kept: []}), {"retained"})
        self.assertEqual(self.altered({kept: [replace(kept, number=9)]}), {"retained"})

    def test_retained_of_a_node_that_stood_still(self) -> None:
        """The publisher had sent the older message there, and went on at another node."""
        older, newer = self.the(Sent, topic="r/1"), replace(self.the(Sent, topic="r/1"), time=5.4, number=2)
        change = {older: [replace(older, node=2), newer, replace(self.the(Answered, topic="r/1"), time=5.5, number=2)]}
        stall = [Fault(5.1, "stall", (2,), False, ""), Fault(5.6, "stall", (2,), True, "")]
        self.assertEqual(self.excused(change, stall), {"retained"})

    def test_will(self) -> None:
        end, got = self.the(Ended, client="willing"), self.the(Got, topic="w/willing")
        self.assertEqual(self.altered({got: []}), {"will"})
        self.assertEqual(self.altered({end: [replace(end, by="client")]}), {"will"})

    def excused(self, change: dict[Event, list[Event]], proof: Sequence[Event]) -> set[str]:
        """A lie that is a breach by itself, and what is found when the history has what the document names as its reason."""
        self.assertTrue(self.altered(change))
        events = [new for event in clean_history() for new in change.get(event, [event])] + [*proof]
        return self.found(sorted(events, key=lambda e: e.time))

    def test_on_both_sides(self) -> None:
        """It had the message at node 1, was at node 2 while there was no link between them, and is back; or there was one."""
        got = self.the(Got, topic="c/pub/2", number=2)
        change = {got: [got, replace(got, time=4.8, connection=3)]}
        cut = [Verdict(2.4, 1, 2, "unlinked"), Verdict(4.4, 1, 2, "linked")]
        self.assertEqual(self.excused(change, cut), set())
        self.assertEqual(self.excused(change, [replace(verdict, time=verdict.time - 2.3) for verdict in cut[:1]] +
                                      [replace(cut[1], time=1.9)]), {"double"})

    def test_kept_on_both_sides(self) -> None:
        """Sent while there was no link between nodes 1 and 2, where it had been on both; or after that. QoS 1 is known."""
        got = {qos: self.the(Got, topic=f"c/pub/{qos}", number=5) for qos in (1, 2)}
        change = {qos: {g: [g, replace(g, time=g.time + 0.5)]} for qos, g in got.items()}
        cut = [Verdict(2.4, 1, 2, "unlinked"), Verdict(5.2, 1, 2, "linked")]
        self.assertEqual(self.excused(change[2], cut), set())
        self.assertEqual(self.excused(change[1], cut), {"double1"})
        self.assertEqual(self.excused(change[2], [cut[0], replace(cut[1], time=4.9)]), {"double"})

    def test_a_bad_link(self) -> None:
        """It gets a new session at node 2, and there once more what it had at node 1, while packets are lost; or before that."""
        second, got = self.the(Connected, client="sub", connection=2), self.the(Got, topic="c/pub/2", number=2)
        change = {second: [replace(second, present=False)], got: [got, replace(got, time=2.9, node=2, connection=2)]}
        loss = [Fault(2.45, "loss", (1, 2, 3), False, ""), Fault(2.7, "loss", (1, 2, 3), True, "")]
        self.assertEqual(self.excused(change, loss), set())
        self.assertEqual(self.excused(change, [replace(f, time=f.time - 2) for f in loss]), {"absent", "double"})

    def test_started_again_on_its_own_side(self) -> None:
        """Node 1 dies, and is cut off when it is back: the client gets a new session at node 2. Or it is not cut off."""
        second, got = self.the(Connected, client="sub", connection=2), self.the(Got, topic="c/pub/2", number=2)
        change = {second: [replace(second, time=3.2, present=False)], got: [got, replace(got, time=4.8, connection=3)]}
        kill = [Fault(2.4, "kill", (1,), False, ""), Fault(2.6, "kill", (1,), True, ""), Verdict(2.65, 1, 1, "up")]
        cut = [Fault(2.62, "cut", (1, 2), False, ""), Fault(4.5, "cut", (1, 2), True, "")]
        self.assertNotIn("double", self.excused(change, [*kill, *cut]))
        self.assertIn("double", self.excused(change, kill))

    def test_swapped_where_the_subscriber_moved(self) -> None:
        """What was sent before it left node 1 comes last. Its publisher's node could not reach that one, or only since it has left."""
        got, newer = (self.the(Got, topic="c/pub/1", number=n) for n in (2, 3))
        change: dict[Event, list[Event]] = {got: [], newer: [newer, replace(got, time=3.3, node=2, connection=2)]}
        cut = [Verdict(1.9, 3, 1, "unlinked"), Verdict(3.2, 3, 1, "linked")]
        self.assertEqual(self.excused(change, cut), set())
        self.assertEqual(self.excused(change, [replace(cut[0], time=3), cut[1]]), {"order"})

    def test_swapped_where_the_publisher_moved(self) -> None:
        """From node 3 to node 2. Node 3 could not reach the subscriber's node before, or only since, or it was node 2."""
        sent = [Sent(6 + n, "pub", node, "c/pub/1", 6 + n, 1, False, False) for n, node in enumerate((3, 2))]
        answers = [Answered(e.time + 0.1, "pub", e.node, e.topic, e.number, 0) for e in sent]
        got = [Got(time, "sub", 1, 3, "c/pub/1", number, 1, False, False) for time, number in ((7.05, 7), (7.3, 6))]
        moved = [*clean_history(), *sent, *answers, *got, Ended(6.5, "pub", 3, 1, "client", -1), *came(6.6, "pub", 2, 2, True)]
        self.assertEqual(self.found(moved), {"order-moved"})
        for start, node, found in ((5.9, 3, set()), (7, 3, {"order-moved"}), (6.2, 2, {"order-moved"})):
            cut = [Fault(start, "cut", (node, 1), False, ""), Fault(7.2, "cut", (node, 1), True, "")]
            self.assertEqual(self.found([*moved, *cut]), found)

    def test_refused_and_sent_again(self) -> None:
        """It comes behind the next one; the disk of its node was full when it was sent first; or before that; or the subscriber's, for
        which it is kept; or a third one's."""
        sent, got = self.the(Sent, topic="c/pub/1", number=3), self.the(Got, topic="c/pub/1", number=3)
        change: dict[Event, list[Event]] = {sent: [sent, replace(sent, time=4.2, again=True)], got: [replace(got, time=4.3)]}
        full = [Fault(2.9, "full", (3,), False, ""), Fault(3.5, "full", (3,), True, "")]
        self.assertEqual(self.excused(change, full), set())
        self.assertEqual(self.excused(change, [replace(f, time=f.time - 2) for f in full]), {"order"})
        self.assertEqual(self.excused(change, [replace(f, nodes=(2,)) for f in full]), {"order"})
        self.assertEqual(self.excused(change, [replace(f, nodes=(1,)) for f in full]), {"order"})

    def test_refused_and_not_heard(self) -> None:
        """The disk of the publisher's node is full, and it sends the message again to a clean session; or that of another node
        is; or the session is stored."""
        sent, got = self.the(Sent, topic="c/pub/2", number=2), self.the(Got, topic="c/pub/2", number=2)
        change: dict[Event, list[Event]] = {sent: [sent, replace(sent, time=2.3, again=True)], got: [got, replace(got, time=2.4)]}
        connecting = self.the(Connecting, client="sub", connection=1)
        clean = {**change, connecting: [replace(connecting, clean=True)]}
        full = [Fault(1.9, "full", (3,), False, ""), Fault(2.2, "full", (3,), True, "")]
        self.assertNotIn("double", self.excused(clean, full))
        self.assertIn("double", self.excused(clean, [replace(f, nodes=(2,)) for f in full]))
        self.assertIn("double", self.excused(change, full))

    def test_sent_to_a_dead_connection(self) -> None:
        """Node 1 does not hear that the client has gone to node 2, or it does."""
        end = self.the(Ended, client="sub", connection=1)
        change: dict[Event, list[Event]] = {end: [replace(end, by="forgotten")], self.the(Got, topic="c/pub/2", number=3): []}
        cut = [Verdict(2.4, 1, 2, "unlinked"), Verdict(4.4, 1, 2, "linked")]
        unread = Unread(3.05, "sub", 1, 1, "c/pub/2", 3)
        self.assertEqual(self.excused(change, [*cut, unread]), set())
        self.assertEqual(self.excused(change, cut), {"lost"})
        self.assertEqual(self.excused(change, [*(replace(verdict, time=verdict.time - 2) for verdict in cut), unread]), {"lost"})

    def test_no_will_of_who_is_elsewhere(self) -> None:
        change = {self.the(Got, topic="w/willing"): list[Event](came(3.9, "willing", 2, 2, True))}
        self.assertEqual(self.excused(change, [Fault(3.4, "stall", (3,), False, ""), Fault(3.95, "stall", (3,), True, "")]), set())
        self.assertEqual(self.excused(change, [Fault(3.4, "stall", (1,), False, ""), Fault(3.95, "stall", (1,), True, "")]), {"will"})

    def test_a_goodbye_that_nobody_heard(self) -> None:
        end = self.the(Ended, client="willing")
        change = {end: [replace(end, by="client")]}
        self.assertEqual(self.excused(change, [Verdict(3.4, 1, 3, "unlinked"), Verdict(3.55, 1, 3, "dead")]), set())
        self.assertEqual(self.excused(change, [Verdict(3.4, 1, 3, "unlinked")]), {"will"})

    def test_a_fault_within_another_one(self) -> None:
        """The end of the one is not the end of the other."""
        end = self.the(Ended, client="sub", connection=2)
        change = {end: [replace(end, by="server")]}
        inner = [Fault(0.4, "loss", (1, 2, 3), False, ""), Fault(0.5, "loss", (1, 2, 3), True, "")]
        outer = [Fault(0.3, "clock", (2,), False, ""), Fault(4.6, "clock", (2,), True, "")]
        self.assertEqual(self.excused(change, inner + outer), set())
        self.assertEqual(self.excused(change, inner), {"refused"})

    def test_an_older_session_is_back(self) -> None:
        """Node 2 died while the client was there, and counts its time from its start on. Meanwhile it had another one."""
        visits = [(0.1, 2, False, "forgotten"), (2.5, 1, False, "client"), (9.0, 2, True, "client")]
        events = clean_history()
        for number, (time, node, present, way) in enumerate(visits, 1):
            events += [Connecting(time, "short", node, number, 5, False, 1), Connected(time + 0.1, "short", node, number, present),
                       Ended(time + 0.5, "short", node, number, way, -1)]
        death = [Fault(1, "kill", (2,), False, ""), Fault(7.5, "kill", (2,), True, ""), Verdict(7.6, 2, 2, "up")]
        self.assertNotIn("present", self.found(events + death))
        self.assertIn("present", self.found(events))
        for end, found in ((8.5, False), (5.5, True)):      # it stood still, and heard then that the client had gone
            stall = [Fault(0.3, "stall", (2,), False, ""), Fault(end, "stall", (2,), True, "")]
            self.assertEqual("present" in self.found([*events, *stall]), found)
        for again, found in ((3.2, False), (5.5, True)):    # it had not expired when the node died again, or it had
            twice = [Fault(1, "kill", (2,), False, ""), Fault(2.5, "kill", (2,), True, ""), Verdict(2.6, 2, 2, "up"),
                     Fault(again, "kill", (2,), False, ""), *death[1:]]
            self.assertEqual("present" in self.found(events + twice), found)

    def test_exceptions_are_documented(self) -> None:
        """Each one stands in the document that it is from."""
        for name, (path, sentence) in EXCEPTIONS.items():
            with open(os.path.join(ROOT, path), encoding="utf-8") as file:
                self.assertIn(" ".join(sentence.split()), " ".join(file.read().split()), name)


class Runner(unittest.TestCase):
    """What is said of a run in which the test itself stood still."""

    def tries(self, is_proven: bool) -> bool:
        """Has the run failed when the first try has, and the second one is clean?"""
        import main     # which imports this file
        scenario = main.Scenario(1, "calm", 2)
        results = [main.Result(scenario, [], True, 1.5, is_proven), main.Result(scenario, [], False, 0)]
        with mock.patch.object(main, "try_one", side_effect=results), contextlib.redirect_stdout(io.StringIO()):
            return main.run_one(scenario, [], "", False).failed

    def test_a_loss_is_told(self) -> None:
        self.assertTrue(self.tries(is_proven=True))

    def test_a_silence_is_tried_again(self) -> None:
        self.assertFalse(self.tries(is_proven=False))


if __name__ == "__main__":
    unittest.main()
