# SPDX-License-Identifier: Apache-2.0
"""A publisher gets an error, or loses its connection, only where the documents say so: mostly when the disk of its own node is full."""
from checker import judge
from history import Answered, Ended, Event, Sent, Verdict
from test_checker_excuses import Trials, came, fault, subscribed


def sent(qos: int, clean: bool = False) -> list[Event]:
    """By a publisher at node 3."""
    return [*came(0, "pub", 3, 1, False, clean), Sent(10, "pub", 3, "c/pub", 1, qos, False, False)]


def refused(qos: int, clean: bool = False) -> list[Event]:
    return [*sent(qos, clean), Answered(10.1, "pub", 3, "c/pub", 1, 0x97)]


def closed(qos: int, clean: bool = False) -> list[Event]:
    return [*sent(qos, clean), Ended(10.1, "pub", 3, 1, "server", -1)]


def subscriber(clean: bool) -> list[Event]:
    return came(0, "sub", 1, 1, False, clean) + subscribed(1, 0.1)


class FullDisk(Trials):
    def allowed(self, *parts: list[Event]) -> None:
        self.assertEqual(judge([event for part in parts for event in part]).breaches, [])

    def test_its_own_disk(self) -> None:
        for answer in (refused, closed):
            for qos in (1, 2):
                self.allowed(answer(qos), fault("full", (3,), 9, 11))
                self.found("refused", answer(qos), fault("full", (3,), 2, 4))
        self.found("refused", refused(1), fault("full", (3,), 7, 8))

    def test_the_disk_of_another_node(self) -> None:
        """Only QoS 2 from a clean session is not kept for it."""
        rest = subscriber(False) + fault("full", (1,), 9, 11)
        for answer in (refused, closed):
            self.allowed(rest, answer(2, clean=True))
            for other in (answer(1), answer(1, clean=True), answer(2)):
                self.found("refused", rest, other)
        self.found("refused", subscriber(True), fault("full", (1,), 9, 11), refused(2))

    def test_a_connection_ends_for_another_reason(self) -> None:
        self.allowed(closed(1), fault("full", (1,), 9, 11), fault("kill", (3,), 10.05, 11))

    def test_a_node_does_not_answer(self) -> None:
        """Only of QoS 2 for a clean session there nobody knows whether it has arrived."""
        cut = fault("cut", (1, 3), 9, 11)
        self.allowed(subscriber(True), cut, refused(2))
        self.allowed(subscriber(True), [Ended(9.5, "sub", 1, 1, "client", -1)], cut, refused(2))
        self.found("refused", subscriber(True), [Ended(5, "sub", 1, 1, "client", -1)], cut, refused(2))
        self.found("refused", subscriber(True), cut, refused(1))
        self.found("refused", subscriber(False), cut, refused(2))
        self.found("refused", subscriber(True), fault("cut", (2, 3), 9, 11), refused(2))

    def test_a_node_dies(self) -> None:
        rest = subscriber(False) + fault("kill", (1,), 10.05, 11)
        self.allowed(rest, refused(2, clean=True))
        self.found("refused", rest, refused(2))
        self.found("refused", rest, refused(1, clean=True))

    def test_a_node_is_taken_for_dead(self) -> None:
        """Until then QoS 2 from a clean session is kept like any other message."""
        rest = subscriber(False) + fault("stall", (1,), 8, 12)
        self.allowed(rest, refused(2, clean=True), [Verdict(10.1, 3, 1, "dead")])
        self.found("refused", rest, refused(2), [Verdict(10.1, 3, 1, "dead")])
        self.found("refused", rest, refused(2, clean=True), [Verdict(11, 3, 1, "dead")])
