# SPDX-License-Identifier: Apache-2.0
"""What each client was told: whether it had a session, why its connection ended, and whether answers came in time. No I/O."""
from collections import defaultdict

from facts import FOREVER, LOG_SECONDS, WAITED_SECONDS, Attempt, Message, Session, Split, Visit, matches
from history import Answered, Connected, Connecting, Ended, Subscribed, Willing
from rules import EXPIRED_SECONDS, KEPT_SECONDS, STORE_SECONDS, TOLD_SECONDS, Rules

FORGOTTEN_SECONDS = 5.0     # by then a connection that its client has forgotten is over
EXPECTED_ENDS = {-1, 0x8B, 0x8E, 0x97, 0x9C}    # reasons for a server to end a connection under these faults
WILL_PUBLISHED = 0x83       # the reason for a client whose will the other side of a split has published
RESEND_SECONDS = 0.7        # after packets were lost TCP may wait so long before it sends again, and the link stays up
ANSWER_SECONDS = 5.0        # cluster.forward_timeout of the runs, and patience for a busy machine


class Connections(Rules):
    def judge(self, client: str, session: Session) -> None:
        homes: dict[int, tuple[float, float]] = {}      # who may have a session of it -> its connection there ended between
        connection = 0
        unanswered: list[Connecting] = []
        splits = {split.time: split for split in session.splits}
        asked: Connecting | None = None
        for event in self.facts.events:
            if getattr(event, "client", None) != client:
                continue
            if isinstance(event, Connecting):
                asked = event
                unanswered.append(event)
            elif isinstance(event, Connected):
                unanswered.pop()
                if event.present and (session.clean or not any(asked and self._is_there(session, node, *ended, asked.time)
                                                               for node, ended in homes.items())):
                    self._breach("present", event.time, client, f"was told of a session by node {event.node}")
                if event.time in splits and asked:
                    self._absent(client, session, splits[event.time], asked)
                homes[event.node], connection = (FOREVER, FOREVER), event.connection
            elif isinstance(event, Ended):
                if event.connection == connection:
                    homes[event.node] = event.time, event.time + FORGOTTEN_SECONDS * (event.by == "forgotten")
                elif event.by != "refused" and asked:       # its CONNACK may have been on the way
                    homes[event.node] = asked.time, event.time
                if event.by == "server" and event.reason == 0x8E and \
                        all(self.facts.ran(c.node, c.time, event.time) for c in unanswered):
                    self._breach("taken", event.time, client, f"lost its connection to node {event.node}")
                elif event.by == "server" and event.reason == WILL_PUBLISHED and asked and self._was_will_published(asked, event):
                    self._excuse("will-published")
                elif event.by == "server" and (event.reason not in EXPECTED_ENDS or self._is_calm(event.time - 3, event.time) or
                                               self._is_closed_for_another_disk(event)):
                    self._breach("refused", event.time, client,
                                 f"lost its connection to node {event.node} with reason 0x{max(event.reason, 0):02x}")

    def _is_closed_for_another_disk(self, end: Ended) -> bool:
        """A publisher waited for answers, nothing was wrong but the disk of another node, and its messages are kept for such a one."""
        facts, start = self.facts, end.time - 3
        others = (facts.hurt, facts.cut, facts.unlinked, facts.dead)
        if facts.full[end.node].ever(start, end.time) or not any(i.ever(start, end.time) for i in facts.full.values()) or \
                any(i.ever(start, end.time) for kind in others for i in kind.values()):
            return False
        waiting = [m for m in facts.messages.values() if m.publisher == end.client and m.sent[0][0] <= end.time < m.ends]
        return bool(waiting) and all(self._is_kept_when_full(message) for message in waiting)

    def _may_be_refused(self, message: Message) -> bool:
        """The disk of its own node was full. Or it has QoS 2 and its publisher a clean session, and its own node died, or one to which
        it was on its way did not answer or had a full disk. No run fills `cluster.owed_size`."""
        facts, (sent, via), end = self.facts, message.sent[-1], message.ends
        if facts.full[via].ever(sent - STORE_SECONDS, end):
            return True
        if message.qos < 2 or not facts.sessions[message.publisher].clean:
            return False
        return facts.restarting[via].ever(sent, end) or any(
            facts.has_no_answer(via, node, sent - RESEND_SECONDS, end) or facts.dead[via, node].ever(sent, end) or
            facts.full[node].ever(sent - STORE_SECONDS, end) for node in self._destinations(message))

    def _destinations(self, message: Message) -> set[int]:
        """The nodes at which the publisher's may know of a session, of any kind, that wants the message."""
        sent, via = message.sent[0]
        return {visit.node for session in self.facts.sessions.values()
                if any(since <= message.ends and matches(name, message.topic) for name, since in session.asked.items())
                for visit in session.visits if visit.asked <= message.ends and not self._is_known_gone(session, visit, via, sent)}

    def _is_known_gone(self, session: Session, visit: Visit, via: int, time: float) -> bool:
        """By this time a node has heard that the session of a visit has ended, has expired, or has moved to another node."""
        facts, left = self.facts, visit.left + FORGOTTEN_SECONDS * (visit.by == "forgotten")
        if session.clean:
            return facts.had_peace(via, {visit.node}, left, time, TOLD_SECONDS)
        if not self._is_there(session, visit.node, visit.left, left, time - TOLD_SECONDS) and \
                facts.had_peace(via, {visit.node}, left + session.expiry + EXPIRED_SECONDS, time, TOLD_SECONDS):
            return True
        return any(old.came >= visit.came and facts.were_together({via, visit.node, new.node}, new.came, time, TOLD_SECONDS)
                   for old, new in session.moves)

    def _was_will_published(self, asked: Connecting, end: Ended) -> bool:
        """The client has a will. Another node took its node for dead during this connection and until a short time ago, and a will
        of the client has come to somebody since that began."""
        if not any(isinstance(e, Willing) and e.client == end.client and e.time <= end.time for e in self.facts.events):
            return False
        came = max((got.time for gots in self.facts.got.values() for got in gots if got.topic == f"w/{end.client}"), default=-FOREVER)
        start = max(asked.time, end.time - KEPT_SECONDS) - LOG_SECONDS
        return any(is_dead and since <= min(end.time, came) and dead.over(since) >= start
                   for (_, node), dead in self.facts.dead.items() if node == end.node for since, is_dead in dead.changes)

    def _is_there(self, session: Session, node: int, first: float, last: float, time: float) -> bool:
        """May the node still have the session, whose connection ended between first and last? One that was online or was
        moving away when its node died counts as offline from the start of the node, also if the client has had another one
        elsewhere since. If the node dies again before the session has expired, it counts from the next start. A node that stands
        still hears of the end when it goes on."""
        last = self.facts.stalled[node].over(last)
        restarting = self.facts.restarting[node]
        was_online = restarting.ever(first - LOG_SECONDS, last + LOG_SECONDS)
        since = first if was_online else self._death_in_a_move(session, node, first, min(time, last + session.expiry + EXPIRED_SECONDS))
        if since is not None:
            starts = [start for start in self.facts.starts[node] if start > since]
            last = starts[0] if starts else last
            for start in starts[1:]:
                last = start if restarting.ever(last, last + session.expiry) else last
        return time <= last + session.expiry + EXPIRED_SECONDS

    def _death_in_a_move(self, session: Session, node: int, left: float, end: float) -> float | None:
        """When the node died with the session on its way to another one, if it did so before end. The client had asked there since
        it left, with or without a CONNACK, and the two nodes had had no peace to finish the move."""
        visits = [Attempt(visit.node, visit.asked, visit.came) for visit in session.visits if visit.asked >= left][:1]
        attempts = [attempt for attempt in session.attempts if left <= attempt.asked <= (visits[0].asked if visits else FOREVER)]
        return min((death for move in attempts + visits if move.node != node and self._may_have_moved(node, move)
                    for death in self.facts.deaths(node, move.asked, end)[:1]
                    if not self.facts.had_peace(node, {move.node}, move.ended, death, STORE_SECONDS)), default=None)

    def _absent(self, client: str, session: Session, split: Split, asked: Connecting) -> None:
        if any(lapse == split.time for lapse in session.lapses) and split.time > split.left + session.expiry - 0.3:
            return
        if self._was_empty(session, split, asked):
            self._excuse("empty")
            return
        if self._is_unreachable(split.old, split, asked):
            self._excuse("unreachable")
            return
        old = "+".join(str(n) for n in sorted(split.old))
        self._breach("absent", split.time, client, f"had a session on node {old}, and node {split.node} said that it had none")

    def _is_unreachable(self, nodes: frozenset[int], split: Split, asked: Connecting) -> bool:
        """Something was in the way to one of these nodes; or packets were lost just before, and the client had to wait in vain."""
        is_held_up = self.facts.lossy.ever(asked.time - RESEND_SECONDS, asked.time) and split.time >= asked.time + WAITED_SECONDS
        return any(is_held_up or self.facts.is_out_of_reach(split.node, node, asked.time, split.time) for node in nodes - {split.node})

    def _was_empty(self, session: Session, split: Split, asked: Connecting) -> bool:
        """It was new, and its node was killed before it had acknowledged anything for it. An older session was not to be had."""
        last = [visit for visit in session.visits if visit.came < split.time][-1]
        is_new = not last.present or last is session.visits[0]
        if not is_new or not any(last.asked <= time <= last.came + LOG_SECONDS for time in self.facts.kills[last.node]) or \
                self._has_answers(session, last.came, split.time):
            return False
        older = next((other for other in session.splits if other.time == last.came), None)
        return older is None or older.time in session.lapses or self._is_unreachable(older.old, split, asked) or \
            self._was_empty(session, older, asked)

    def _has_answers(self, session: Session, start: float, end: float) -> bool:
        return any(isinstance(e, (Subscribed, Answered)) and e.client == session.client and start <= e.time < end
                   for e in self.facts.events)

    def judge_silences(self) -> None:
        """CONNECT and PUBLISH have an answer within a time, or the connection ends. An error has a reason."""
        ends: dict[str, list[Ended]] = defaultdict(list)
        for event in self.facts.events:
            if isinstance(event, Ended):
                ends[event.client].append(event)
                if event.by == "silent" and (event.client, event.connection) not in self.facts.connected and \
                        self.facts.ran(event.node, event.time - 3, event.time):
                    self._breach("silence", event.time, event.client, f"waited for a CONNACK of node {event.node} in vain")
        for message in self.facts.messages.values():
            if message.answered and not message.is_accepted and not self._may_be_refused(message):
                self._breach("refused", message.ends, message.publisher,
                             f"had the answer 0x{message.answered.reason:02x}", message.topic, message.number)
            for time, node in message.sent:
                end = min([self.facts.end, message.ends, *(e.time for e in ends[message.publisher] if e.time > time)])
                if end > time + ANSWER_SECONDS and self.facts.ran(node, time, end):
                    self._breach("silence", end, message.publisher, f"had no answer of node {node} for {end - time:.1f} s",
                                 message.topic, message.number)
