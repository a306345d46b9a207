# SPDX-License-Identifier: Apache-2.0
"""Compares what arrives with what was acknowledged. Each publisher numbers its messages from 0, so the ledger needs memory only
for messages that have overtaken a missing one."""
import threading
from collections import Counter
from dataclasses import dataclass, field

VIOLATIONS_SHOWN = 30


@dataclass
class Flow:
    """The messages of one publisher to one destination."""
    is_ordered: bool
    is_exactly_once: bool
    complete: int = 0                               # all lower numbers have arrived
    ahead: set[int] = field(default_factory=set)    # higher numbers that have arrived
    highest: int = -1


class Ledger:
    """Thread-safe."""

    def __init__(self) -> None:
        self.lock = threading.RLock()
        self.flows: dict[tuple[str, str], Flow] = {}        # by destination and topic
        self.published: Counter[str] = Counter()
        self.acknowledged: Counter[str] = Counter()
        self.counts: Counter[str] = Counter()
        self.violations: list[str] = []
        self.latencies: list[float] = []

    def count(self, name: str) -> None:
        with self.lock:
            self.counts[name] += 1

    def violation(self, text: str) -> None:
        with self.lock:
            self.counts["violations"] += 1
            if len(self.violations) < VIOLATIONS_SHOWN:
                self.violations.append(text)

    def next_number(self, topic: str) -> int:
        with self.lock:
            self.published[topic] += 1
            return self.published[topic] - 1

    def acknowledge(self, topic: str) -> None:
        with self.lock:
            self.acknowledged[topic] += 1

    def arrive(self, destination: str, topic: str, number: int) -> None:
        with self.lock:
            flow = self.flows.get((destination, topic))
            if flow is None or number >= self.published[topic]:
                self.violation(f"{destination} got message {number} of {topic}, which no authorized client has published")
            elif number < flow.complete or number in flow.ahead:
                self.counts["duplicates"] += 1
                if flow.is_exactly_once:
                    self.violation(f"{destination} got message {number} of {topic} twice")
            else:
                self.counts["deliveries"] += 1
                if flow.is_ordered and number != flow.highest + 1:
                    self.violation(f"{destination} got message {number} of {topic} after message {flow.highest}")
                flow.highest = max(flow.highest, number)
                flow.ahead.add(number)
                while flow.complete in flow.ahead:
                    flow.ahead.remove(flow.complete)
                    flow.complete += 1

    def outstanding(self) -> list[str]:
        """Empty when every message is acknowledged and has reached all its destinations."""
        with self.lock:
            found = [f"{n - self.acknowledged[topic]} messages of {topic} are not acknowledged"
                     for topic, n in self.published.items() if n > self.acknowledged[topic]]
            return found + [f"{destination} lacks {self.published[topic] - flow.complete - len(flow.ahead)} messages of {topic}, "
                            f"first number {flow.complete}"
                            for (destination, topic), flow in self.flows.items() if flow.complete < self.published[topic]]

    def add_latency(self, seconds: float) -> None:
        with self.lock:
            self.latencies.append(seconds)

    def take_latencies(self) -> list[float]:
        with self.lock:
            taken, self.latencies = self.latencies, []
        return sorted(taken)
