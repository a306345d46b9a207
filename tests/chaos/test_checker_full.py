# SPDX-License-Identifier: Apache-2.0
"""A publisher gets an error, or loses its connection, only where the documents say so: mostly when the disk of its own node is full."""
from dataclasses import replace

from checker import judge
from history import Answered, Connecting, Ended, Event, Sent, Verdict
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
        """Only QoS 2 from a clean session gets an error. The subscriber's kind of session does not matter."""
        for is_clean in (True, False):
            for trouble in (fault("cut", (1, 3), 9, 11), fault("stall", (1,), 9, 11), fault("loss", (1, 2, 3), 9, 11)):
                rest = subscriber(is_clean) + trouble
                self.allowed(rest, refused(2, clean=True))
                for other in (refused(2), refused(1), refused(1, clean=True)):
                    self.found("refused", rest, other)

    def test_the_message_is_not_on_its_way_to_that_node(self) -> None:
        for is_clean in (True, False):
            for trouble in (fault("cut", (2, 3), 9, 11), fault("kill", (2,), 9, 11), fault("full", (2,), 9, 11),
                            [Verdict(9, 3, 2, "dead")], fault("cut", (1, 3), 2, 4), fault("cut", (1, 3), 11, 12)):
                self.found("refused", subscriber(is_clean), trouble, refused(2, clean=True))
            self.found("refused", came(0, "sub", 1, 1, False, is_clean), fault("cut", (1, 3), 9, 11), refused(2, clean=True))

    def test_the_subscriber_has_left(self) -> None:
        """A clean session ends with its connection, which the publisher's node has to hear. A persistent one stays until it expires."""
        rest = fault("cut", (1, 3), 9, 11) + refused(2, clean=True)
        left = [Ended(2, "sub", 1, 1, "client", -1)]
        self.allowed(subscriber(True), [Ended(9.5, "sub", 1, 1, "client", -1)], rest)
        self.found("refused", subscriber(True), left, rest)
        self.allowed(subscriber(False), left, rest)
        self.found("refused", [replace(e, expiry=1) if isinstance(e, Connecting) else e for e in subscriber(False)], left, rest)

    def test_the_subscriber_has_moved(self) -> None:
        def moved(time: float) -> list[Event]:
            return [*subscriber(False), Ended(time, "sub", 1, 1, "client", -1), *came(time + 0.1, "sub", 2, 2, True)]
        self.allowed(moved(5), fault("cut", (2, 3), 9, 11), refused(2, clean=True))
        self.allowed(moved(9.5), fault("cut", (1, 3), 9, 11), refused(2, clean=True))
        self.found("refused", moved(5), fault("cut", (1, 3), 9, 11), refused(2, clean=True))

    def test_a_node_dies(self) -> None:
        rest = subscriber(False) + fault("kill", (1,), 10.05, 11)
        self.allowed(rest, refused(2, clean=True))
        self.found("refused", rest, refused(2))
        self.found("refused", rest, refused(1, clean=True))

    def test_its_own_node_dies(self) -> None:
        self.allowed(refused(2, clean=True), fault("kill", (3,), 10.05, 11))
        self.found("refused", refused(2), fault("kill", (3,), 10.05, 11))

    def test_a_node_is_taken_for_dead(self) -> None:
        rest = subscriber(False)
        self.allowed(rest, refused(2, clean=True), [Verdict(10.1, 3, 1, "dead")])
        self.found("refused", rest, refused(2), [Verdict(10.1, 3, 1, "dead")])
        self.found("refused", rest, refused(2, clean=True), [Verdict(11, 3, 1, "dead")])
