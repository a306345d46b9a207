# SPDX-License-Identifier: Apache-2.0
"""A subscriber with a clean session gets each acknowledged QoS 1 or 2 message while it stays connected. No I/O.

The documents promise it after SUBACK ("New subscriptions"), across a link that breaks, and for a node that stalls or is cut off and is
not dead yet ("What happens when"). The messages of a persistent publisher come from the leader of its partition, which may be any
node. The documents promise nothing

- when one of the two nodes ends or takes the other for dead: messages wait in memory
- when the publisher's node may not know the subscription: it was out of reach at the SUBACK, has started, or is back from a split
- when the connection ends before the message is due.
"""
from facts import FOREVER, Facts, Grant, Message, Session, Visit, matches
from transcript import Got, Healed, Late, Rested
from rules import KEPT_SECONDS, TOLD_SECONDS, Judgement, Rules

BARRIER_SECONDS = 0.25      # cluster.subscribe_barrier_timeout
ARRIVAL_SECONDS = 1.5       # within which an acknowledged message comes when nothing is in the way


class CleanSessions(Rules):
    def __init__(self, facts: Facts, result: Judgement) -> None:
        super().__init__(facts, result)
        self.late = [e for e in facts.events if isinstance(e, Late)]
        is_healed = any(isinstance(e, Healed) for e in facts.events)
        # The last moment of the quiet in which everybody has everything. A restart may begin with Rested.
        self.quiet = next((e.time - 0.001 for e in facts.events if isinstance(e, Rested)), facts.end if is_healed else FOREVER)

    def judge(self) -> None:
        for client, session in self.facts.sessions.items():
            if not session.clean:
                continue
            came = {(got.topic, got.number) for got in self.facts.got[client]}
            for key, message in self.facts.messages.items():
                if key not in came and (visit := self._owed_to(session, message)):
                    self._breach("lost", message.ends, client, f"stayed at node {visit.node} with a clean session, and did not get it",
                                 *key)

    def _vias(self, message: Message) -> set[int]:
        """The nodes from which the message may be forwarded."""
        return {node for _, node in message.sent} | (set() if self.facts.sessions[message.publisher].clean else self.facts.nodes)

    def _owed_to(self, session: Session, message: Message) -> Visit | None:
        """The connection on which the message must come, if there is one."""
        sent, vias = message.sent[0][0], self._vias(message)
        visit = next((v for v in session.visits if v.came <= sent < v.left), None)
        if not visit or not message.is_accepted or not message.qos:
            return None
        grants = [g for g in visit.grants if g.qos and g.came < sent and matches(g.topic_filter, message.topic)]
        if not grants:
            return None
        due = self._due(session, visit, message)
        if due < visit.left and all(self._stayed_together(via, visit.node, sent, due) and
                                    any(self._is_known(via, visit.node, grant, sent) for grant in grants) for via in vias):
            return visit
        return None

    def _due(self, session: Session, visit: Visit, message: Message) -> float:
        """When it must have come: before a newer one, soon if nothing is in the way or was of late, or when all is quiet."""
        times = [got.time for got in self.facts.got[session.client] if got.connection == visit.connection and self._is_behind(got, message)]
        start, end = message.sent[0][0], message.ends + ARRIVAL_SECONDS
        if end < self.facts.end and not any(late.time > start and late.time - late.seconds < end for late in self.late) and \
                all(self.facts.can_reach(via, visit.node, start - KEPT_SECONDS, end) for via in self._vias(message)):
            times.append(end)
        if message.ends < self.quiet:
            times.append(self.quiet)
        return max(min(times, default=FOREVER), message.ends)

    def _is_behind(self, got: Got, message: Message) -> bool:
        """It is a newer message on the topic, sent later and the same way, so no exception lets it come first."""
        newer = self.facts.messages.get((got.topic, got.number))
        if not newer or got.topic != message.topic or got.number <= message.number or got.retain:
            return False
        return newer.sent[0][0] >= message.sent[-1][0] and len({node for _, node in message.sent + newer.sent}) == 1

    def _stayed_together(self, via: int, node: int, start: float, end: float) -> bool:
        """Neither process ended, and neither node took the other for dead."""
        return not any(i.ever(start, end) for i in (self.facts.restarting[via], self.facts.restarting[node],
                                                    self.facts.dead[via, node], self.facts.dead[node, via]))

    def _is_known(self, via: int, node: int, grant: Grant, time: float) -> bool:
        """The publisher's node has the subscription: SUBACK waited for it, or it has had time since. It has not lost it again."""
        if via == node:
            return True
        if grant.came < grant.asked + BARRIER_SECONDS and self.facts.can_reach(via, node, grant.asked, grant.came) and \
                self._stayed_together(via, node, grant.asked, time):
            return True
        parted = [change for i in (self.facts.restarting[via], self.facts.dead[via, node], self.facts.dead[node, via])
                  for change, _ in i.changes if change <= time]
        return self.facts.had_peace(via, {node}, max(grant.came, *parted), time, TOLD_SECONDS)
