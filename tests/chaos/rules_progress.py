# SPDX-License-Identifier: Apache-2.0
"""Progress: while at most one node ails or one link is cut, the other nodes serve their persistent clients. No I/O.

A publisher repeats its messages after each reconnect, so a message also waits while its publisher is refused.
"""
from transcript import Fault
from rules import Rules

SERVED_SECONDS = 15.0
OF_ONE_NODE, OF_ONE_LINK = {"kill", "wipe", "olddisk", "wrongclock", "stall", "isolate", "full", "slow"}, {"cut", "oneway"}
HARMLESS = {"calm", "clock"}


class Progress(Rules):
    def judge(self) -> None:
        for message in self.facts.messages.values():
            session, start, end = self.facts.sessions[message.publisher], message.sent[0][0], min(message.ends, self.facts.end)
            if session.clean or end - start <= SERVED_SECONDS:
                continue
            nodes = {node for _, node in message.sent} | {a.node for a in session.attempts if start <= a.asked <= end}
            if self._longest_health(nodes, start, end) > SERVED_SECONDS:
                self._breach("progress", end, message.publisher, f"had no answer for {end - start:.0f} s", message.topic, message.number)
            else:
                self.result.unjudged["progress"] += 1

    def _longest_health(self, nodes: set[int], start: float, end: float) -> float:
        """The longest time between start and end in which these nodes were part of a healthy majority."""
        at_work: list[Fault] = []
        longest, since = 0.0, start
        for fault in (e for e in self.facts.events if isinstance(e, Fault) and e.kind not in HARMLESS and e.time < end):
            was_healthy = is_healthy(nodes, at_work)
            if fault.over:
                at_work.remove(next(f for f in at_work if (f.kind, f.nodes) == (fault.kind, fault.nodes)))
            else:
                at_work.append(fault)
            longest = max(longest, fault.time - since) if was_healthy else longest
            since = since if was_healthy and is_healthy(nodes, at_work) else max(start, fault.time)
        return max(longest, end - since) if is_healthy(nodes, at_work) else longest


def is_healthy(nodes: set[int], at_work: list[Fault]) -> bool:
    return len(at_work) <= 1 and all(f.kind in OF_ONE_LINK or (f.kind in OF_ONE_NODE and f.nodes[0] not in nodes) for f in at_work)
