# SPDX-License-Identifier: Apache-2.0
"""What all rules of the checker share: the kinds of breach, the exceptions that the documents name, and the judgement. No I/O.

An exception is as narrow as its sentence; test_checker.py looks whether the sentence still stands in the document.
"""
from collections import Counter
from dataclasses import dataclass, field

from facts import Facts

CLUSTER = "docs/operations/guarantees.md"
STORE_SECONDS = 1.0         # a full disk is noticed and forgotten so much later
TOLD_SECONDS = 1.5          # within which a node learns the subscriptions of another one when nothing is in the way
KEPT_SECONDS = 5.0          # within which what has waited for a node arrives when that is back

EXCEPTIONS = {
    "will-unheard": (CLUSTER, "If a client says goodbye to a node that is cut off, the others cannot know, and publish its will."),
    "will-unstored": (CLUSTER, "A node that dies before it has stored that a will is over publishes that will at its next start, perhaps "
                               "a second time. Storing takes a moment. A node whose disk was full tries again within 400 ms."),
}
UNJUDGED = {
    "subscription": "deliveries for a subscription that a node may not have known",
    "local": "deliveries to or from a client while it had a local session",
    "progress": "messages that waited for 15 s at a node in trouble, or during several faults",
    "trimmed": "messages that a history dropped for a full disk before any reader had them",
    "outage": "connections that a node closed when it had no majority",
}
BREACHES = {
    "lost": "an acknowledged message did not come",
    "double": "a QoS 2 message came twice",
    "again": "what a client had acknowledged came again after a restart",
    "early": "a delayed message came before its time",
    "order": "messages of one publisher on one topic came in another order",
    "alien": "a message came that nobody sent, or that was not subscribed",
    "position": "a reader of a history did not get each position once, in rising order, with the same message as the others",
    "date": "the time of a recorded message has changed",
    "ban": "a banned client was admitted",
    "absent": "a session was there, and CONNACK said that it was not",
    "present": "CONNACK told of a session that could not be there",
    "retained": "nodes have another retained message than the last one",
    "will": "a will did not come, or came although it was not due",
    "state": "the last state that was published for a device is not true",
    "refused": "a message was refused, or a connection ended, without a reason that the documents name",
    "progress": "a persistent client of a healthy node waited for 15 s, though a healthy majority existed",
    "unrest": "the cluster did not come to rest",
}


@dataclass(frozen=True)
class Breach:
    kind: str
    time: float
    client: str
    text: str
    topic: str = ""
    number: int = 0


@dataclass
class Judgement:
    breaches: list[Breach] = field(default_factory=list)
    excused: Counter[str] = field(default_factory=Counter)      # by the names of EXCEPTIONS
    unjudged: Counter[str] = field(default_factory=Counter)     # by the names of UNJUDGED


class Rules:
    """The rules for one part of the promises. All parts write to one judgement."""

    def __init__(self, facts: Facts, result: Judgement) -> None:
        self.facts, self.result = facts, result

    def _breach(self, kind: str, time: float, client: str, text: str, topic: str = "", number: int = 0) -> None:
        self.result.breaches.append(Breach(kind, time, client, text, topic, number))

    def _excuse(self, name: str) -> bool:
        assert name in EXCEPTIONS
        self.result.excused[name] += 1
        return True

    def _is_calm(self, start: float, end: float) -> bool:
        return not any(i.ever(start, end) for i in [*self.facts.troubled.values(), *self.facts.unlinked.values(),
                                                    *self.facts.dead.values()])
