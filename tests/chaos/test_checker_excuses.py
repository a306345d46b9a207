# SPDX-License-Identifier: Apache-2.0
"""The checker must excuse what the documents name as an exception, and nothing that is only nearly one."""
import unittest

from checker import judge
from history import Answered, Connected, Connecting, Ended, Event, Fault, Got, Rested, Sent, Subscribed, Subscribing, Unread, Verdict


def came(time: float, client: str, node: int, connection: int, present: bool, clean: bool = False) -> list[Event]:
    return [Connecting(time, client, node, connection, 5, clean, 3600),
            Connected(time + 0.01, client, node, connection, present)]


def fault(kind: str, nodes: tuple[int, ...], start: float, end: float) -> list[Event]:
    return [Fault(start, kind, nodes, False, ""), Fault(end, kind, nodes, True, "")]


def visit(number: int, node: int, time: float, present: bool, left: float = 0, by: str = "dropped", waits: float = 0.01) -> list[Event]:
    """A connection of the subscriber. left: 0 if it stays."""
    events: list[Event] = [Connecting(time, "sub", node, number, 5, False, 3600), Connected(time + waits, "sub", node, number, present)]
    return events + [Ended(left, "sub", node, number, by, -1)] if left else events


def subscribed(node: int, time: float) -> list[Event]:
    return [Subscribing(time, "sub", node, "c/#", 2), Subscribed(time + 0.01, "sub", node, "c/#", 2)]


def published(time: float, qos: int = 2, takes: float = 0.05) -> list[Event]:
    """The one message of a history."""
    return [*came(0, "pub", 3, 1, False), Sent(time, "pub", 3, "c/pub", 1, qos, False, False),
            Answered(time + takes, "pub", 3, "c/pub", 1, 0)]


def received(number: int, node: int, time: float) -> list[Event]:
    return [Got(time, "sub", node, number, "c/pub", 1, 2, False, False)]


def overtaken(time: float, number: int, node: int) -> list[Event]:
    """The message, and a second one that the subscriber gets before it, at 8 s."""
    return [*published(time), Sent(8, "pub", 3, "c/pub", 2, 2, False, False), Answered(8.05, "pub", 3, "c/pub", 2, 0),
            Got(8.02, "sub", node, number, "c/pub", 2, 2, False, False), *received(number, node, 8.5)]


def one_session(left: float, by: str = "dropped") -> list[Event]:
    """The subscriber begins at node 2 and takes its session to node 1, where it is from 2 s on."""
    return visit(1, 2, 0, False, 1.9) + subscribed(2, 0.1) + visit(2, 1, 2, True, left, by)


def two_sessions(left: float, by: str = "dropped") -> list[Event]:
    """The same, but node 2 is down when it comes to node 1, and keeps an older session."""
    return visit(1, 2, 0, False, 1.9) + subscribed(2, 0.1) + fault("kill", (2,), 1.9, 3) + visit(2, 1, 2, False, left, by) + \
        subscribed(1, 2.1)


class Trials(unittest.TestCase):
    def excused(self, name: str, *parts: list[Event]) -> None:
        judgement = judge([event for part in parts for event in part])
        self.assertEqual(judgement.breaches, [])
        self.assertIn(name, judgement.excused)

    def found(self, kind: str, *parts: list[Event]) -> None:
        self.assertEqual({breach.kind for breach in judge([event for part in parts for event in part]).breaches}, {kind})


class Excuses(Trials):
    """Each breach is excused with the reason that the document names, and found with one that is nearly it."""

    def test_unread_on_a_forgotten_connection(self) -> None:
        """Node 1 goes on sending, because node 2 could not tell it that the client is there."""
        stay, move, cut = one_session(5, "forgotten"), visit(3, 2, 5, True), fault("cut", (1, 2), 4.9, 8)
        unread: list[Event] = [Unread(7.02, "sub", 1, 2, "c/pub", 1)]
        self.excused("merged-inflight", stay, move, cut, published(7), unread)
        self.found("lost", stay, move, cut, published(7))
        self.found("lost", stay, move, cut, published(7, qos=1), unread)
        self.found("lost", stay, move, cut, published(7), [Unread(7.02, "sub", 1, 2, "c/pub", 2)])
        self.found("lost", stay, move, cut, published(7), [Unread(7.02, "sub", 2, 1, "c/pub", 1)])
        self.found("lost", stay, visit(3, 1, 5, True), cut, published(7), unread)
        self.found("lost", stay, visit(3, 3, 5, True, 5.5), visit(4, 2, 5.6, True), cut, published(7), unread)
        for other in (fault("cut", (1, 3), 4.9, 8), fault("cut", (1, 2), 6, 8), fault("clock", (1,), 4.9, 8), fault("full", (1,), 4.9, 8)):
            self.found("lost", stay, move, other, published(7), unread)

    def test_left_behind(self) -> None:
        """It leaves node 1 as the message comes, and goes on with its older session at node 2."""
        back, cut = visit(3, 2, 5.1, True), fault("cut", (1, 2), 2.5, 8)
        self.excused("merged-inflight", two_sessions(5), back, cut, published(4.99))
        self.excused("merged-inflight", two_sessions(5), back, cut, published(5.05))
        self.found("lost", two_sessions(5, "server"), back, cut, published(5.05))
        self.found("lost", one_session(5), back, cut, published(4.99))
        self.found("lost", two_sessions(5), back, cut, published(4.99, qos=1))
        self.found("lost", two_sessions(5), visit(3, 1, 5.1, True), cut, published(4.99))
        for time in (3.5, 5.6):
            self.found("lost", two_sessions(5), back, cut, published(time))
        for other in (fault("cut", (1, 3), 2.5, 8), fault("cut", (1, 2), 2.5, 5), fault("cut", (1, 2), 5.2, 8)):
            self.found("lost", two_sessions(5), back, other, published(4.99))

    def test_nothing_is_in_flight_without_a_connack(self) -> None:
        attempt = [Connecting(6.9, "sub", 3, 3, 5, False, 3600), Ended(7, "sub", 3, 3, "server", -1)]
        self.found("lost", two_sessions(5), attempt, visit(4, 2, 7.1, True), fault("cut", (2, 3), 6, 8), published(6.99))

    def test_nothing_is_in_flight_from_a_dead_node(self) -> None:
        rest = one_session(5, "server") + fault("kill", (1,), 4.99, 8) + visit(3, 2, 5.2, False) + subscribed(2, 5.3)
        self.excused("merged-inflight", rest, published(4.9))
        self.found("lost", rest, published(5.05))
        self.found("lost", [e for e in rest if not (isinstance(e, Ended) and e.by == "server")], published(7))

    def test_the_old_session_stays_subscribed(self) -> None:
        """The message is acknowledged only when the client has a new session, or is sent before that one has subscribed."""
        rest = one_session(5, "server") + fault("kill", (1,), 4.99, 8) + visit(3, 2, 5.2, False) + subscribed(2, 5.5)
        self.found("lost", rest, published(4.9, qos=1, takes=2))
        self.found("lost", rest, published(5.3))

    def test_the_newest_session_is_down(self) -> None:
        """It had the message at node 1, and gets it again at node 2."""
        twice, down = published(4) + received(2, 1, 4.02) + received(3, 2, 5.2), fault("kill", (1,), 5, 8)
        back = visit(3, 2, 5.1, True)
        self.excused("newest-down", two_sessions(5), back, twice, down)
        self.excused("newest-down", one_session(5), visit(3, 2, 5.1, False), subscribed(2, 5.15), twice, down)
        self.found("double", one_session(5), back, twice, down)
        for other in (fault("kill", (3,), 5, 8), fault("kill", (1,), 5.15, 8), fault("stall", (1,), 5, 8)):
            self.found("double", two_sessions(5), back, twice, other)
        self.found("double", two_sessions(5), back, down, published(4), received(2, 1, 4.02), received(2, 1, 4.5))
        self.found("double", two_sessions(5), back, down, published(6), received(3, 2, 6.02), received(3, 2, 6.5))

    def test_an_older_session_that_the_client_does_not_know_of(self) -> None:
        """Node 2 could not store that the session had left, or its CONNACK did not come."""
        rest = one_session(5) + published(4) + received(2, 1, 4.02) + fault("kill", (1,), 5, 8) + visit(3, 2, 5.1, True) + \
            received(3, 2, 5.2)
        self.excused("newest-down", rest, fault("full", (2,), 1.5, 2.5))
        self.found("double", rest, fault("full", (2,), 3.5, 4.5))
        self.found("double", rest, fault("full", (3,), 1.5, 2.5))
        attempt = Connecting(1.92, "sub", 3, 9, 5, False, 3600)
        self.excused("newest-down", rest, [attempt, Ended(1.95, "sub", 3, 9, "server", -1)], fault("kill", (3,), 1.94, 2.5))
        self.found("double", rest, [attempt, Ended(1.95, "sub", 3, 9, "refused", 0x97)])

    def test_the_newest_session_has_moved_on(self) -> None:
        """It took the session with the message from node 1 to node 3, which is down. Or node 1 is, where nothing is left."""
        rest = two_sessions(5) + published(4) + received(2, 1, 4.02) + visit(3, 3, 5.1, True, 7) + visit(4, 2, 7.1, True) + \
            received(4, 2, 7.2)
        self.excused("newest-down", rest, fault("kill", (3,), 7, 9))
        self.found("double", rest, fault("kill", (1,), 7, 9))

    def test_sent_again_without_its_session(self) -> None:
        """The publisher has no answer of node 3, and sends the message again to node 2."""
        rest = one_session(0) + came(0, "pub", 3, 1, False) + received(2, 1, 4.02) + received(2, 1, 4.32) + came(4.2, "pub", 2, 2, True)
        rest += [Sent(4, "pub", 3, "c/pub", 1, 2, False, False), Ended(4.01, "pub", 3, 1, "dropped", -1),
                 Sent(4.3, "pub", 2, "c/pub", 1, 2, False, True), Answered(4.35, "pub", 2, "c/pub", 1, 0)]
        self.excused("no-answer", rest, fault("cut", (2, 3), 3, 5))
        for other in (fault("cut", (1, 3), 3, 5), fault("cut", (2, 3), 3, 3.5), fault("clock", (3,), 3, 5)):
            self.found("double", rest, other)

    def test_sent_to_the_old_node_after_the_move(self) -> None:
        """Node 3 cannot have heard that the subscriber went from node 2 to node 1, from where it may have gone back."""
        def apart(node: int, start: float, end: float) -> list[Event]:
            return [Verdict(start, 3, node, "unlinked"), Verdict(end, 3, node, "linked")]
        rest, old, new = one_session(0) + overtaken(7, 2, 1), apart(2, 1, 8.4), apart(1, 1, 7.5)
        self.excused("old-home", rest, old, new)
        self.excused("old-home", one_session(5), visit(3, 2, 5.1, True), overtaken(7, 3, 2), old, new)
        self.found("order", visit(1, 2, 0, False), subscribed(2, 0.1), overtaken(7, 1, 2), old, new)
        for start, end in ((3, 8.4), (1, 6)):
            self.found("order", rest, apart(2, start, end), new)
            self.found("order", rest, old, apart(1, start, end))
        self.found("order", rest, apart(2, 1, 4), apart(2, 5, 8.4), new)

    def test_the_old_node_gave_no_connack(self) -> None:
        """The session may have been at node 2, which node 3 cannot reach, between two connections to node 1."""
        def attempt(node: int, by: str = "silent") -> list[Event]:
            return [Connecting(5.1, "sub", node, 3, 5, False, 3600), Ended(7.2, "sub", node, 3, by, -1)]
        rest, late, cut = one_session(5) + visit(4, 1, 7.3, True), overtaken(7, 4, 1), fault("cut", (2, 3), 4, 8.4)
        self.excused("old-home", rest, late, cut, attempt(2), fault("stall", (2,), 4, 6.9))
        for other in (list[Event](), attempt(2, "refused"), attempt(2) + fault("stall", (2,), 4, 7.9)):
            self.found("order", rest, late, cut, other)
        self.found("order", rest, late, attempt(2, "server"), fault("cut", (2, 3), 7.5, 8.4), fault("cut", (1, 2), 4, 7))
        for time in (4.5, 7.5):
            self.found("order", rest, overtaken(time, 4, 1), cut, attempt(2), fault("stall", (2,), 4, 6.9))

    def test_a_move_while_packets_are_lost(self) -> None:
        first, loss = one_session(5) + published(4.8) + received(2, 1, 4.82), fault("loss", (1, 2, 3), 4.9, 5.5)
        self.excused("both-sides", first, loss, visit(3, 2, 5.1, True), received(3, 2, 5.2))
        self.found("double", first, loss, visit(3, 1, 5.1, True), received(3, 1, 5.2))
        self.found("double", first, loss, visit(3, 2, 6.1, True), received(3, 2, 6.2))
        self.found("double", first, loss, visit(3, 2, 5.1, True), received(2, 1, 4.95))
        self.found("double", first, fault("loss", (1, 2, 3), 6, 7), visit(3, 2, 5.1, True, 6.4), visit(4, 2, 6.5, True),
                   received(4, 2, 6.6))

    def test_a_later_partition_excuses_nothing(self) -> None:
        first = one_session(5) + published(4.8) + received(2, 1, 4.82) + visit(3, 2, 5.1, False, waits=0.5) + subscribed(2, 5.7)
        self.excused("both-sides", first, fault("cut", (1, 2), 4.9, 8), received(3, 2, 8.5))
        self.found("double", first, fault("cut", (1, 2), 4.9, 8), received(2, 1, 4.95))
        dead: list[Event] = [Verdict(8, 2, 1, "dead")]
        self.excused("both-sides", first, fault("stall", (1,), 4.9, 8.2), dead, received(3, 2, 8.5))
        self.found("double", first, fault("stall", (1,), 4.9, 5.7), dead, received(3, 2, 6))

    def test_done_with_before_the_partition(self) -> None:
        """It had the message at node 1 at 4 s, and gets it again after it was at node 2."""
        twice = published(4) + received(2, 1, 4.02) + received(3, 2, 8.5)
        new, cut = visit(3, 2, 5.1, False, waits=0.5) + subscribed(2, 5.7), fault("cut", (1, 2), 4.9, 8)
        self.found("double", one_session(5), twice, new, cut)
        self.found("double", one_session(5), twice, visit(3, 2, 5.1, True), fault("loss", (1, 2, 3), 4.9, 5.5))
        self.excused("both-sides", one_session(4.1), twice, new, cut)
        self.excused("both-sides", one_session(5), twice, new, cut, fault("cut", (1, 3), 4.03, 4.8))
        self.excused("both-sides", one_session(5), twice, new, cut, fault("full", (1,), 4.7, 4.8))
        linked: list[Event] = [Verdict(3.1, 2, 1, "linked")]
        self.excused("both-sides", two_sessions(5), linked, twice, new, cut)

    def test_again_long_after_the_partition(self) -> None:
        rest = one_session(5) + published(4.8) + received(2, 1, 4.82) + visit(3, 2, 5.1, False, waits=0.5) + subscribed(2, 5.7)
        rest += [Verdict(0, node, node % 3 + 1, "up") for node in (1, 2, 3)]
        self.excused("both-sides", rest, fault("cut", (1, 2), 4.9, 8), received(3, 2, 12))
        self.found("double", rest, fault("cut", (1, 2), 4.9, 8), received(3, 2, 14))
        self.found("double", rest, fault("cut", (1, 2), 4.9, 8), [Rested(11)], received(3, 2, 12))
        self.excused("both-sides", rest, fault("cut", (1, 2), 4.9, 13), received(3, 2, 14))

    def test_kept_in_another_partition(self) -> None:
        """It came to node 1 without a link to node 2. The link is away again when the message is sent: soon, or long after."""
        def history(time: float) -> list[Event]:
            links = [Verdict(t, 1, 2, state) for t, state in ((1.9, "unlinked"), (3, "linked"), (time, "unlinked"), (time + 1, "linked"))]
            return [*one_session(0), *links, *published(time), *received(2, 1, time + 0.02), *received(2, 1, time + 1.1)]
        self.excused("both-sides", history(4))
        self.found("double", history(10))

    def test_no_answer_after_packets_were_lost(self) -> None:
        """The loss is over when the client comes, and the link has not caught up."""
        loss, late = fault("loss", (1, 2, 3), 4, 4.8), visit(3, 2, 5.1, False, waits=0.5)
        self.excused("unreachable", one_session(5), loss, late)
        self.found("absent", one_session(5), loss, visit(3, 2, 5.1, False))
        self.found("absent", one_session(5), loss, visit(3, 1, 5.1, False, waits=0.5))
        self.found("absent", one_session(5), fault("loss", (1, 2, 3), 3, 4.3), late)
        self.found("absent", one_session(5), fault("cut", (1, 2), 4, 4.8), late)

    def test_what_is_not_out_of_reach(self) -> None:
        """A node with another clock, one with a full disk that answers at once, and the client's own."""
        late, full = visit(3, 2, 5.1, False, waits=0.5), fault("full", (1,), 4, 8)
        self.excused("unreachable", one_session(5), full, late)
        self.found("absent", one_session(5), full, visit(3, 2, 5.1, False))
        self.found("absent", one_session(5), fault("clock", (1,), 4, 8), late)
        self.found("absent", one_session(5), fault("power", (1, 2, 3), 5, 8), visit(3, 1, 6, False))

    def test_an_empty_session(self) -> None:
        new, again, kill = visit(1, 1, 1, False, 1.1), visit(2, 1, 3, False), fault("kill", (1,), 1.1, 2)
        self.excused("empty", new, kill, again)
        self.excused("empty", new, fault("killall", (1, 2, 3), 1.1, 1.1), again)
        self.found("absent", new, kill, again, subscribed(1, 1.02))
        self.found("absent", new, kill, again, [Sent(1.02, "sub", 1, "c/sub", 1, 2, False, False), Answered(1.05, "sub", 1, "c/sub", 1, 0)])
        stop: list[Event] = [Verdict(1.1, 1, 1, "stopping"), Verdict(2, 1, 1, "up")]
        for other in (fault("kill", (2,), 1.1, 2), fault("kill", (1,), 1.5, 2), fault("kill", (1,), 0.5, 1.05), stop):
            self.found("absent", new, other, again)
        self.found("absent", visit(1, 1, 0, False, 0.5), visit(2, 1, 1, True, 1.1, "server"), kill, visit(3, 1, 3, False))

    def test_an_empty_session_beside_an_older_one(self) -> None:
        """The one at node 2 is not empty: the client must get it when that node is back."""
        rest = visit(1, 2, 0, False, 1.9) + subscribed(2, 0.1) + visit(2, 1, 2, False, 2.1, "server") + fault("kill", (1,), 2.1, 3) + \
            visit(3, 1, 5, False)
        self.excused("empty", rest, fault("kill", (2,), 1.9, 8))
        self.found("absent", rest, fault("kill", (2,), 1.9, 4))
        self.excused("empty", visit(1, 1, 1, False, 1.1, "server"), fault("kill", (1,), 1.1, 2), visit(2, 1, 3, False, 3.1, "server"),
                     fault("kill", (1,), 3.1, 4), visit(3, 1, 5, False))
