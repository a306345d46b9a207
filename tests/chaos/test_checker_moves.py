# SPDX-License-Identifier: Apache-2.0
"""What a node that a client has left may still have, what a death or a link does to a move, and who is disconnected after a split."""
from dataclasses import replace

from checker import judge
from history import Answered, Connecting, Ended, Event, Got, Rested, Sent, Subscribing, Verdict, Willing
from test_checker_excuses import Trials, came, fault, one_session, overtaken, published, received, subscribed, visit


def attempt(client: str, node: int, start: float, end: float, by: str) -> list[Event]:
    """A CONNECT that gives the client no connection."""
    return [Connecting(start, client, node, 9, 5, False, 3600), Ended(end, client, node, 9, by, 0x88 if by == "refused" else -1)]


def swapped(newer: float, number: int, node: int, time: float) -> list[Event]:
    """A message at 1.5 s and a newer one. The subscriber gets the newer one at this time, and then the other."""
    return [*published(1.5), Sent(newer, "pub", 3, "c/pub", 2, 2, False, False), Answered(newer + 0.05, "pub", 3, "c/pub", 2, 0),
            Got(time, "sub", node, number, "c/pub", 2, 2, False, False), *received(number, node, time + 0.1)]


class Moves(Trials):
    def test_kept_for_the_node_that_it_has_left(self) -> None:
        """Node 3 keeps the message for node 2, which gets it when it is cut off from node 1. The client goes back there."""
        twice = one_session(6) + published(4) + received(2, 1, 4.02) + received(3, 2, 6.7)
        back, cut = visit(3, 2, 6.1, False, waits=0.5) + subscribed(2, 6.65), fault("cut", (1, 2), 5.5, 8)
        self.excused("both-sides", twice, back, cut, fault("cut", (2, 3), 1, 5.4))
        for start, end in ((1, 2.2), (3.8, 5.4)):       # node 3 has heard of the move
            self.found("double", twice, back, cut, fault("cut", (2, 3), start, end))
        self.found("double", twice, visit(3, 2, 6.1, True), fault("cut", (2, 3), 1, 5.4))

    def test_kept_until_the_sides_meet(self) -> None:
        """It has the message at node 3, gets a new session at node 2, which is cut off, and goes on to node 1. Node 3 keeps the message
        for node 2. The cut ends at 7 s, and the nodes meet at 14 s."""
        def apart(start: float, met: float = 14) -> list[Event]:
            links = [Verdict(time, node, 2, state) for node in (1, 3) for time, state in ((start + 0.7, "unlinked"), (met, "linked"))]
            return [*fault("isolate", (2,), start, 7), *links, *(Verdict(0, node, node, "up") for node in (1, 2, 3))]

        def there(left: float) -> list[Event]:
            return visit(2, 2, 6, False, left) + subscribed(2, 6.1)
        rest = visit(1, 3, 0, False, 5.9) + subscribed(3, 0.1) + published(4) + received(1, 3, 4.02)
        crossed, again = there(8) + visit(3, 1, 8.1, True), received(3, 1, 14.1)
        self.excused("both-sides", rest, apart(3.9), crossed, again)
        self.excused("both-sides", rest, apart(3.9), there(8), visit(3, 1, 8.1, True, 12), visit(4, 2, 12.1, True), received(4, 2, 14.1))
        self.found("double", rest, apart(5), crossed, again)                    # node 2 had it before the cut
        self.found("double", rest, apart(5), fault("cut", (2, 3), 3.9, 4.5), crossed, again)
        self.found("double", rest, apart(3.9, 7.1), crossed, received(3, 1, 9))     # it left node 2 after they had met
        for time in (10, 20):       # before it can have reached node 2, or long after
            self.found("double", rest, apart(3.9), crossed, received(3, 1, time))
        self.found("double", rest, apart(3.9), there(0), received(2, 2, 14.1))      # it has never left node 2
        self.found("double", rest, apart(3.9), visit(2, 1, 6, True), received(2, 1, 14.1))      # it stayed on its side

    def test_the_old_node_dies_as_the_session_moves(self) -> None:
        """The session is left at node 2 at 1 s, and expires after 3 s. The client asks at node 1, and is told of it at node 2 later."""
        def history(death: float, move: list[Event], back: float = 12, node: int = 2) -> list[Event]:
            events = visit(1, 2, 0, False, 1) + move + fault("kill", (node,), death, 10) + visit(3, 2, back, True)
            return [Verdict(10, node, node, "up"), *(replace(e, expiry=3) if isinstance(e, Connecting) else e for e in events)]
        move = visit(2, 1, 2, True, 2.5)
        for allowed in (history(2.1, move), history(2.1, attempt("sub", 1, 2, 2.5, "dropped")),
                        history(3.8, move) + fault("cut", (1, 2), 2.005, 5)):
            self.assertEqual(judge(allowed).breaches, [])
        for other in (history(2.1, []), history(3.8, move), history(2.1, move, back=15), history(2.1, move, node=3),
                      history(1.8, attempt("sub", 1, 2, 2.5, "dropped")), history(6.1, attempt("sub", 1, 6, 6.5, "refused")),
                      history(2.1, attempt("sub", 1, 2, 2.5, "dropped")) + fault("cut", (1, 2), 1.5, 5)):
            self.found("present", other)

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

    def test_the_link_fails_as_the_session_moves(self) -> None:
        """From node 2 to node 1 at 2 s. Node 3 has sent the message to node 2."""
        rest = one_session(0) + overtaken(1.98, 2, 1)
        broken: list[Event] = [Verdict(2.5, 1, 2, "unlinked"), Verdict(8.4, 1, 2, "linked")]
        for failure in (fault("oneway", (1, 2), 2.005, 8.4), fault("cut", (1, 2), 2.5, 8.4), broken):
            self.excused("link-failed", rest, failure)
        for other in (list[Event](), fault("cut", (1, 3), 2.1, 8.4), fault("cut", (2, 3), 2.1, 8.4), fault("cut", (1, 2), 4, 8.4),
                      fault("cut", (1, 2), 0.5, 1.5), fault("cut", (1, 2), 1.5, 8.4), fault("kill", (2,), 2.5, 8.4) + broken):
            self.found("order", rest, other)
        self.found("order", visit(1, 1, 0, False), subscribed(1, 0.1), overtaken(1.98, 1, 1), fault("cut", (1, 2), 2.005, 8.4))

    def test_the_link_loses_packets_as_the_session_moves(self) -> None:
        rest = one_session(0) + overtaken(2.1, 2, 1) + fault("loss", (1, 2, 3), 2.05, 8.4)
        self.excused("link-failed", rest, [Verdict(5, 1, 2, "unlinked"), Verdict(8.4, 1, 2, "linked")])
        self.found("order", rest)

    def test_what_has_reached_the_old_node_only(self) -> None:
        """Not what has moved with the session, nor what is sent when the publisher's node knows of the move."""
        def history(sent: float, via: int, failure: float = 2.1) -> list[Event]:
            events = [replace(e, node=via) if getattr(e, "client", "") == "pub" else e for e in overtaken(sent, 2, 1)]
            return one_session(0) + events + fault("cut", (1, 2), failure, 8.4)
        for excused in (history(2.5, 3), history(2.5, 2), history(1.98, 1), history(1, 3, 2.005)):
            self.excused("link-failed", excused)
        for other in (history(6, 3), history(6, 2), history(2.5, 1), history(1, 3)):
            self.found("order", other)

    def test_the_link_fails_while_the_old_node_sends_on(self) -> None:
        """Node 3 cannot hear of the move, and goes on sending by node 2. Or the link fails only after the newer message."""
        rest, unheard = one_session(0) + overtaken(6, 2, 1), fault("cut", (1, 3), 1, 7)
        self.excused("link-failed", rest, unheard, fault("cut", (1, 2), 5.9, 8.4))
        self.found("order", rest, fault("cut", (1, 2), 5.9, 8.4))
        self.found("order", rest, unheard, fault("cut", (1, 2), 8.1, 8.4))

    def test_back_at_the_old_node(self) -> None:
        """The older message has moved with the session from node 2 to node 1, and the newer one has reached node 2 only."""
        rest, back, cut = one_session(3), visit(3, 2, 5, True), fault("cut", (1, 2), 2.1, 2.9)
        late = swapped(2.2, 3, 2, 5.1)
        self.excused("link-failed-back", rest, back, late, cut)
        for other in (list[Event](), fault("cut", (2, 3), 2.1, 2.9), fault("cut", (1, 2), 0.5, 1.4), fault("cut", (1, 2), 1.95, 2.9)):
            self.found("order", rest, back, late, other)
        for node in (1, 3):
            self.found("order", rest, visit(3, node, 5, True), swapped(2.2, 3, node, 5.1), cut)
        self.found("order", rest, back, swapped(2.2, 2, 1, 2.5), cut)       # before it is back
        self.found("order", one_session(4.9), back, late, fault("cut", (1, 2), 4, 4.5))     # the move was over
        for newer in (1.6, 4, 5.05):        # it has moved too, or node 3 knew the way
            self.found("order", rest, back, swapped(newer, 3, 2, 5.1), cut)

    def test_back_from_a_node_that_gave_no_connection(self) -> None:
        """The session may have been at node 1 between two connections to node 2."""
        rest, back = visit(1, 2, 0, False, 1.9) + subscribed(2, 0.1), visit(2, 2, 5, True)
        late, cut, refused = swapped(2.6, 2, 2, 5.1), fault("cut", (1, 2), 2.8, 3.5), attempt("sub", 1, 2, 2.5, "refused")
        for by in ("refused", "dropped"):
            self.excused("link-failed-back", rest, attempt("sub", 1, 2, 2.5, by), back, late, cut)
        for other in (list[Event](), attempt("sub", 2, 2, 2.5, "refused"), attempt("sub", 3, 2, 2.5, "refused"),
                      attempt("sub", 1, 4, 4.5, "refused"), attempt("sub", 1, 2, 2.5, "silent") + fault("stall", (1,), 1.9, 2.7),
                      refused + fault("cut", (1, 2), 1.9, 2.7)):
            self.found("order", rest, other, back, late, cut)
        for other in (list[Event](), fault("cut", (1, 3), 2.8, 3.5), fault("loss", (1, 2, 3), 2.8, 3.5), fault("cut", (1, 2), 4.5, 4.9)):
            self.found("order", rest, refused, back, late, other)
        self.found("order", rest, refused, visit(2, 3, 5, True), swapped(2.6, 2, 3, 5.1), cut)
        self.found("order", rest, refused, back, swapped(5.05, 2, 2, 5.1), cut)
        self.found("order", rest, refused, back, swapped(1.6, 1, 2, 1.7), cut)
        self.found("order", rest, refused, back, swapped(1.6, 2, 2, 5.1), cut)      # both have moved
        self.excused("link-failed-back", rest, refused, back, swapped(1.6, 2, 2, 5.1), fault("cut", (1, 2), 2.2, 3.5))

    def test_a_publisher_leaves_its_session_without_a_connection(self) -> None:
        """It has no answer of node 3, tries node 2, and sends the message to node 3 again."""
        def history(again: float = 5.62) -> list[Event]:
            return [*one_session(0), *came(0, "pub", 3, 1, False), Sent(4, "pub", 3, "c/pub", 1, 2, False, False),
                    Ended(4.01, "pub", 3, 1, "dropped", -1), *came(5.5, "pub", 3, 2, True), Sent(5.6, "pub", 3, "c/pub", 1, 2, False, True),
                    Answered(5.65, "pub", 3, "c/pub", 1, 0), *received(2, 1, 4.02), *received(2, 1, again)]
        tried, down = attempt("pub", 2, 4.2, 4.8, "dropped"), fault("kill", (2,), 4.8, 8)
        self.excused("no-answer", history(), tried, down)
        self.excused("no-answer", history(), tried, fault("cut", (2, 3), 4.5, 8))
        self.found("double", history(5), tried, down)
        for other in (list[Event](), attempt("pub", 1, 4.2, 4.8, "dropped"), attempt("pub", 3, 4.2, 4.8, "dropped"),
                      attempt("pub", 2, 4.9, 5, "dropped")):
            self.found("double", history(), other, down)
        for other in (list[Event](), fault("kill", (2,), 4.8, 5.2), fault("kill", (2,), 5.55, 8), fault("cut", (1, 2), 4.5, 8),
                      fault("cut", (2, 3), 4.1, 8), fault("stall", (2,), 4.1, 8)):
            self.found("double", history(), tried, other)

    def test_again_after_the_old_node_is_back(self) -> None:
        """It had the message at node 1, which is down from 5 s on, and has a new session at node 2."""
        def history(back: float, again: float, left: float = 0, number: int = 3) -> list[Event]:
            return [*one_session(5), *published(4), *received(2, 1, 4.02), *fault("kill", (1,), 5, back), *visit(3, 2, 5.1, False, left),
                    *subscribed(2, 5.15), *received(number, 2, again), *(Verdict(0, node, node, "up") for node in (1, 2, 3)),
                    *(Verdict(back, 1, node, "linked") for node in (2, 3))]
        self.excused("newest-down", history(8, 12))
        self.found("double", history(8, 14))
        self.excused("newest-down", history(13, 14))
        for apart in (fault("cut", (1, 2), 7, 13), fault("cut", (2, 3), 7, 13), fault("full", (1,), 7, 13)):
            self.excused("newest-down", history(8, 14), apart)
        self.excused("newest-down", history(8, 14), [Verdict(5.1, 2, 1, "unlinked"), Verdict(13, 2, 1, "linked")])
        self.found("double", history(8, 12), [Rested(11)])
        self.found("double", history(8, 12), [Rested(4.9)])
        self.excused("newest-down", history(8, 20.1, 6, 4), visit(4, 2, 20, True))      # it has waited for the client
        self.found("double", history(8, 20.1, 6, 5), visit(4, 3, 15, True, 17), visit(5, 2, 20, True))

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
