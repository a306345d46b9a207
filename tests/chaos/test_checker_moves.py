# SPDX-License-Identifier: Apache-2.0
"""What a node that a client has left may still have, what a death does to a move, and who is disconnected after a split."""
from dataclasses import replace

from history import Connecting, Ended, Event, Got, Subscribing, Verdict, Willing
from test_checker_excuses import Trials, came, fault, one_session, overtaken, published, received, subscribed, visit


class Moves(Trials):
    def test_kept_for_the_node_that_it_has_left(self) -> None:
        """Node 3 keeps the message for node 2, which gets it when it is cut off from node 1. The client goes back there."""
        twice = one_session(6) + published(4) + received(2, 1, 4.02) + received(3, 2, 6.7)
        back, cut = visit(3, 2, 6.1, False, waits=0.5) + subscribed(2, 6.65), fault("cut", (1, 2), 5.5, 8)
        self.excused("both-sides", twice, back, cut, fault("cut", (2, 3), 1, 5.4))
        for start, end in ((1, 2.2), (3.8, 5.4)):       # node 3 has heard of the move
            self.found("double", twice, back, cut, fault("cut", (2, 3), start, end))
        self.found("double", twice, visit(3, 2, 6.1, True), fault("cut", (2, 3), 1, 5.4))

    def test_passed_on_long_before_the_partition(self) -> None:
        twice = one_session(12) + published(4) + received(2, 1, 4.02) + received(3, 2, 12.7) + fault("cut", (1, 2), 11.5, 14)
        back = visit(3, 2, 12.1, False, waits=0.5) + subscribed(2, 12.65)
        self.excused("both-sides", twice, back, fault("cut", (2, 3), 1, 11))
        self.found("double", twice, back, fault("cut", (2, 3), 1, 5))

    def test_cut_as_the_session_moves(self) -> None:
        """Node 2 cannot hear that the session has come to node 1, and no log tells of the cut."""
        twice = one_session(6) + published(4) + received(2, 1, 4.02) + received(3, 2, 6.7)
        back = visit(3, 2, 6.1, False, waits=0.5) + subscribed(2, 6.65)
        self.excused("both-sides", twice, back, fault("cut", (1, 2), 2.1, 8))
        self.found("double", twice, back, fault("cut", (1, 2), 3.8, 8))

    def test_in_flight_at_the_node_that_it_has_left(self) -> None:
        """It leaves node 2 with the exchange open, node 1 is cut off then, and node 3 gets the session from node 2."""
        rest = one_session(5) + visit(3, 3, 5.1, True) + received(3, 3, 5.2) + [Verdict(0, node, node, "up") for node in (1, 2, 3)]
        late = published(1.8) + received(1, 2, 1.85)
        self.excused("both-sides", rest, late, fault("isolate", (1,), 2.1, 8))
        self.found("double", rest, late, fault("isolate", (1,), 4, 8))
        self.found("double", rest, published(1), received(1, 2, 1.02), fault("isolate", (1,), 2.1, 8))

    def test_a_session_expires(self) -> None:
        """It moves from node 2 to node 1, and expires there at 4 s."""
        def history(again: float, present: bool = False) -> list[Event]:
            events = one_session(3) + visit(3, 1, again, present) + received(2, 1, 2.1) + received(3, 1, 8.2)
            return [replace(e, expiry=1) if isinstance(e, Connecting) else e for e in events] + published(1.95)
        self.excused("expired", history(7), fault("cut", (1, 2), 2.1, 8))
        self.found("double", history(3.2, True), fault("cut", (1, 2), 2.1, 8))
        for other in (fault("cut", (1, 2), 2.1, 3), fault("cut", (1, 2), 3.8, 8), fault("cut", (1, 3), 2.1, 8)):
            self.found("double", history(7), other)

    def test_a_node_dies_with_a_message_for_a_clean_session(self) -> None:
        rest = came(0, "sub", 1, 1, False, True) + subscribed(1, 0.1) + published(4, takes=1.5) + received(1, 1, 4.02) + \
            [Ended(4.1, "sub", 1, 1, "dropped", -1)] + came(6.6, "sub", 1, 2, False, True) + subscribed(1, 6.7) + received(2, 1, 7)
        self.excused("clean-died", rest, fault("kill", (1,), 4.1, 6.5))
        self.found("double", rest, fault("kill", (1,), 6, 6.5))
        self.found("double", rest, fault("stall", (1,), 4.1, 6.5))

    def test_the_new_node_dies(self) -> None:
        """The session has only just come to node 1, or node 3 has not heard of that and sends by node 2."""
        def history(death: float, sent: float, node: int = 1) -> list[Event]:
            return one_session(death) + fault("kill", (node,), death, 4.9) + visit(3, 1, 5, True) + overtaken(sent, 3, 1)
        self.excused("new-home-died", history(2.2, 2.1))
        self.excused("new-home-died", history(4.5, 4), fault("cut", (1, 3), 1, 4.2))
        for other in (history(4.5, 4), history(2.2, 7), history(3, 2.5, node=3)):
            self.found("order", other)

    def test_the_new_node_stops_before_its_connack(self) -> None:
        def history(node: int) -> list[Event]:
            return [*one_session(4), Connecting(4.1, "sub", node, 3, 5, False, 3600), Ended(4.15, "sub", node, 3, "server", -1),
                    *fault("rolling", (2,), 4, 4.2), Verdict(4.16, 2, 2, "stopping"), Verdict(8.4, 2, 2, "up"),
                    *visit(4, 1, 4.3, True), *overtaken(5, 4, 1)]
        self.excused("new-home-died", history(2))
        self.found("order", history(1))

    def test_disconnected_after_its_will(self) -> None:
        def dead(node: int, start: float, end: float) -> list[Event]:
            return [Verdict(start, 1, node, "dead"), Verdict(end, 1, node, "up")]
        rest = came(1, "willing", 2, 1, False) + [Ended(10, "willing", 2, 1, "server", 0x83)]
        rest += came(0, "sub", 1, 1, False) + [Subscribing(0.1, "sub", 1, "w/#", 1)]
        will: list[Event] = [Willing(1.01, "willing", 2, 1, "w/willing", 1), Got(3, "sub", 1, 1, "w/willing", 1, 1, False, False)]
        self.excused("will-published", rest, will, dead(2, 2.9, 9.9))
        for other in (dead(3, 2.9, 9.9), dead(2, 2.9, 4), dead(2, 8, 9.9)):
            self.found("refused", rest, will, other)
        self.found("refused", rest, will[:1], dead(2, 2.9, 9.9))
        self.found("refused", rest, dead(2, 2.9, 9.9))
