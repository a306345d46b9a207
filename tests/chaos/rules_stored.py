# SPDX-License-Identifier: Apache-2.0
"""Delayed messages and the requests of rules: none that was acknowledged is lost, and no delayed one is early. A
delayed message with QoS 2 comes once. QoS 1 and requests come at least once, and their order is not judged. No I/O."""
from collections import defaultdict
from collections.abc import Callable

from facts import FOREVER, Facts, Message
from transcript import DELAY_SECONDS, DELAYED, REQUESTED, Got, Requested
from rules import STORE_SECONDS, Judgement, Rules

CLOCK_SECONDS = 0.01        # by which the times of a transcript and of a node may differ


def is_stored(topic: str) -> bool:
    return topic.startswith((DELAYED, REQUESTED))


def arrivals(facts: Facts) -> dict[tuple[str, int], list[float]]:
    found = defaultdict(list)
    for event in facts.events:
        if isinstance(event, (Got, Requested)) and is_stored(event.topic):
            found[event.topic, event.number].append(event.time)
    return found


class StoredMessages(Rules):
    """was_local: whether a client had a local session at some time from a start to an end."""

    def __init__(self, facts: Facts, result: Judgement, was_local: Callable[[str, float, float], bool]) -> None:
        super().__init__(facts, result)
        self.was_local = was_local

    def judge(self) -> None:
        came = arrivals(self.facts)
        for key in came.keys() - self.facts.messages.keys():
            self._breach("alien", came[key][0], "", "which was not sent", *key)
        watchers = [session.client for session in self.facts.sessions.values() if DELAYED + "#" in session.asked]
        for key, message in self.facts.messages.items():
            if not is_stored(message.topic):
                continue
            sent = message.sent[0][0]
            if self.was_local(message.publisher, sent, message.ends) or \
                    key[0].startswith(DELAYED) and any(self.was_local(client, sent, FOREVER) for client in watchers):
                self.result.unjudged["local"] += 1
            else:
                self._judge(message, came[key])

    def _judge(self, message: Message, times: list[float]) -> None:
        sent, key = message.sent[0][0], (message.topic, message.number)
        if message.is_accepted and not times:
            self._breach("lost", message.ends, message.publisher, "was acknowledged, and has not come", *key)
        if message.answered and not message.is_accepted and not self.facts.sessions[message.publisher].clean and \
                not any(full.ever(sent - STORE_SECONDS, message.ends) for full in self.facts.full.values()):
            self._breach("refused", message.ends, message.publisher, "had an error, though no disk was full", *key)
        if not times or not message.topic.startswith(DELAYED):
            return
        if times[0] < sent + DELAY_SECONDS - CLOCK_SECONDS:
            self._breach("early", times[0], message.publisher, f"had sent it at {sent:.2f} s", *key)
        if message.qos == 2 and len(times) > 1:
            self._breach("double", times[1], message.publisher, "its delayed message came again", *key)
