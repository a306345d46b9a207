# SPDX-License-Identifier: Apache-2.0
"""The promises for persistent sessions, and for order and doubles among all clients. No I/O.

No fault excuses a loss, a second QoS 2 message, a wrong order or a missing session. Of the three exceptions of docs/operations/guarantees.md, two
can show here: a subscription that was made while nodes were apart, and a client that had a local session. Each lasts no longer
than its cause, and what it leaves unjudged is counted.
"""
import re
from collections import defaultdict
from collections.abc import Callable

from facts import FOREVER, LOG_SECONDS, Facts, Grant, Message, Session, Visit, matches
from transcript import Ended, Got, Rested, Serving, Unread, Willing
from rules import TOLD_SECONDS, Judgement, Rules
from rules_stored import is_stored

SHARED = re.compile(r"\$share/[^/]+/")
GRACE_SECONDS = 10.0        # for which an edge and a leader wait for each other
ELECTION_SECONDS = 3.0      # within which all partitions have a leader when a fault is over
IMPORT_SECONDS = 5.0        # within which a node imports its local sessions when all nodes are together
SILENT_SECONDS = 2.0        # twice the ack_timeout of the group whose workers hang
TAKEN_OVER = 0x8E


class Sessions(Rules):
    def __init__(self, facts: Facts, result: Judgement) -> None:
        super().__init__(facts, result)
        self.lives = {client: self._lives(session) for client, session in facts.sessions.items()}
        self.rested = next((e.time for e in facts.events if isinstance(e, Rested)), FOREVER)
        self.local_times = {session.client: self._local_times(session) for session in facts.sessions.values()}

    def judge(self) -> None:
        groups: dict[str, list[Session]] = defaultdict(list)
        for session in self.facts.sessions.values():
            groups[next((name for name in session.asked if SHARED.match(name)), session.client)].append(session)
            if not session.clean:
                self._connections(session)
        for members in groups.values():
            self._deliveries(members)
        self._answers()
        self._wills()

    def _local_times(self, session: Session) -> list[tuple[float, float]]:
        """From each CONNECT, with or without a CONNACK, at a node that gave local sessions, until that node has imported them."""
        changes, found = [e for e in self.facts.events if isinstance(e, Serving)], []
        tries = [(v.node, v.asked, v.came) for v in session.visits] + [(a.node, a.asked, a.ended) for a in session.attempts]
        for begin in (e for e in changes if e.is_on and not session.clean):
            end = min([e.time for e in changes if e.node == begin.node and e.time > begin.time] +
                      self.facts.deaths(begin.node, begin.time, FOREVER), default=FOREVER)
            if times := [asked for node, asked, over in tries if node == begin.node and asked <= end and begin.time - LOG_SECONDS <= over]:
                while end < self.facts.end and not self.facts.were_together(self.facts.nodes, end, end + IMPORT_SECONDS, IMPORT_SECONDS):
                    end += 1
                found.append((min(times), end + IMPORT_SECONDS))
        return found

    def was_local(self, client: str, start: float, end: float) -> bool:
        return any(since <= end and start <= until for since, until in self.local_times[client])

    def _is_forked(self, members: list[Session], message: Message) -> bool:
        """The publisher had a local session while the message was open, or a subscriber had one afterwards."""
        sent = message.sent[0][0]
        return self.was_local(message.publisher, sent, message.ends) or any(self.was_local(m.client, sent, FOREVER) for m in members)

    # ------------------------------------------------------------ messages

    def _lives(self, session: Session) -> list[list[Visit]]:
        """The connections of each session that the client has had. After an expiry, a CONNECT without a CONNACK may have made the
        next session, which the one after it finds present."""
        lives = [session.visits[:1]]
        for old, new in zip(session.visits, session.visits[1:]):
            may_be_new = new.came >= self._earliest_end(old) + session.expiry and \
                any(old.came < attempt.asked < new.came for attempt in session.attempts)
            if not new.present or may_be_new:
                lives.append([])
            lives[-1].append(new)
        return lives

    def _life_at(self, client: str, time: float) -> int:
        return sum(life[0].came <= time for life in self.lives[client])

    def _deliveries(self, members: list[Session]) -> None:
        """For one subscriber, or for the members of a shared subscription together."""
        gots = sorted((got for member in members for got in self.facts.got[member.client]
                       if not got.topic.startswith("w/") and not is_stored(got.topic)), key=lambda got: got.time)
        first: dict[tuple[int, str, int], Got] = {}
        newest: dict[tuple[str, int, str, int], Got] = {}
        for got in gots:
            message = self.facts.messages.get((got.topic, got.number))
            if not message or not any(matches(SHARED.sub("", name), got.topic) for name in self.facts.sessions[got.client].asked):
                self._breach("alien", got.time, got.client, "which was not sent, or not subscribed", got.topic, got.number)
                continue
            publisher = self.facts.sessions[message.publisher]
            if got.retain or self._is_forked(members, message):
                continue
            life = self._life_at(got.client, got.time)
            before = first.setdefault((life, got.topic, got.number), got)
            if before is not got and got.qos == 2:
                self._breach("double", got.time, got.client, f"got it again; {before.client} had it at {before.time:.2f} s",
                             got.topic, got.number)
            elif before.time < self.rested <= got.time:
                self._breach("again", got.time, got.client, f"had acknowledged it at {before.time:.2f} s", got.topic, got.number)
            if before is not got or not message.is_accepted or \
                    not (self._is_owed(members, message, self._covers) or self._was_asked(got, message)):
                continue
            last = newest.setdefault((got.client, life, got.topic, self._life_at(publisher.client, message.sent[0][0])), got)
            if last.number > got.number and len(members) == 1:
                self._breach("order", got.time, got.client, f"got it after {last.number} ({last.time:.2f} s)", got.topic, got.number)
            elif last is not got:
                newest[got.client, life, got.topic, self._life_at(publisher.client, message.sent[0][0])] = got
        came = {(got.topic, got.number) for got in gots}
        for key, message in self.facts.messages.items():
            if not message.is_accepted or is_stored(message.topic) or not self._is_owed(members, message, self._matches):
                continue
            if self._is_forked(members, message):
                self.result.unjudged["local"] += 1
            elif not self._is_owed(members, message, self._covers):
                self.result.unjudged["subscription"] += 1
            elif key not in came:
                self._breach("lost", message.ends, members[0].client, "did not get what was acknowledged", *key)

    def _is_owed(self, members: list[Session], message: Message, counts: Callable[[Grant, Message], bool]) -> bool:
        """Of each persistent member, the session that lives to the end had subscribed before the message was sent."""
        stored = [member for member in members if not member.clean]
        return bool(stored) and all(any(counts(grant, message) for visit in self.lives[member.client][-1] for grant in visit.grants)
                                    for member in stored)

    def _was_asked(self, got: Got, message: Message) -> bool:
        """A clean subscriber had subscribed on this connection before the message was sent."""
        session = self.facts.sessions[got.client]
        return session.clean and any(self._covers(grant, message) for visit in session.visits if visit.connection == got.connection
                                     for grant in visit.grants)

    @staticmethod
    def _matches(grant: Grant, message: Message) -> bool:
        return grant.came < message.sent[0][0] and matches(SHARED.sub("", grant.topic_filter), message.topic)

    def _covers(self, grant: Grant, message: Message) -> bool:
        """Each node that may have routed the message knew the subscription. A node that was down all that time has routed nothing."""
        if not self._matches(grant, message):
            return False
        sent = message.sent[0][0]
        return self._is_calm(grant.asked, grant.came) or self.facts.had_majority(
            {node for node in self.facts.nodes if not self.facts.restarting[node].always(sent, message.ends)}, grant.came, sent, TOLD_SECONDS)

    def _answers(self) -> None:
        """A persistent publisher gets no error."""
        for message in self.facts.messages.values():
            if message.answered and not message.is_accepted and not self.facts.sessions[message.publisher].clean and \
                    not self.was_local(message.publisher, message.sent[0][0], message.ends) and not is_stored(message.topic):
                self._breach("refused", message.ends, message.publisher, f"had the answer 0x{message.answered.reason:02x}",
                             message.topic, message.number)

    # ------------------------------------------------------------ sessions and connections

    def _connections(self, session: Session) -> None:
        if session.visits and session.visits[0].present and not any(a.asked < session.visits[0].came for a in session.attempts):
            self._breach("present", session.visits[0].came, session.client, "was told of a session at its first CONNECT")
        for old, new in zip(session.visits, session.visits[1:]):
            if not new.present and new.came < self._earliest_end(old) + session.expiry and \
                    not self.was_local(session.client, old.asked, new.came):
                self._breach("absent", new.came, session.client, f"had a session, and node {new.node} said that it had none")
        for visit in session.visits:
            end = self.facts.ends.get((session.client, visit.connection))
            if end and end.by == "server" and not self.was_local(session.client, visit.asked, end.time) and \
                    not self._may_end(session, visit, end):
                self._breach("refused", end.time, session.client,
                             f"lost its connection to node {end.node} with reason 0x{max(end.reason, 0):02x}")

    def _earliest_end(self, visit: Visit) -> float:
        """A leader gives up a connection whose edge it has not heard of for the grace time, and its client may not know."""
        return min([visit.left - LOG_SECONDS, *self.facts.deaths(visit.node, visit.came, visit.left)] +
                   [max(visit.came, visit.left - GRACE_SECONDS)] * self._was_long_outage(visit.node, visit.left))

    def _was_long_outage(self, node: int, end: float) -> bool:
        return not self.facts.had_majority({node}, end - GRACE_SECONDS, end, ELECTION_SECONDS)

    def _has_held_a_job(self, session: Session, end: Ended) -> bool:
        """The broker has to disconnect a worker that has left a job unacknowledged for so long (docs/guide/work-queues.md)."""
        return any(SHARED.match(name) for name in session.asked) and any(
            isinstance(e, Unread) and (e.client, e.connection) == (end.client, end.connection) and e.time <= end.time - SILENT_SECONDS
            for e in self.facts.events)

    def _may_end(self, session: Session, visit: Visit, end: Ended) -> bool:
        if self._has_held_a_job(session, end):
            return True
        is_given_up = any(a.asked < visit.came and not self._is_calm(a.asked, end.time) for a in session.attempts)
        if not self.facts.ran(end.node, visit.asked, end.time + LOG_SECONDS) or end.reason in (-1, TAKEN_OVER) and is_given_up:
            return True
        is_outage = end.time > GRACE_SECONDS and self._was_long_outage(end.node, end.time)
        self.result.unjudged["outage"] += is_outage
        return is_outage

    # ------------------------------------------------------------ wills

    def _wills(self) -> None:
        watchers = [s.client for s in self.facts.sessions.values() if "w/#" in s.asked]
        came: dict[tuple[str, int], set[str]] = defaultdict(set)
        for got in (got for client in watchers for got in self.facts.got[client]):
            came[got.topic, got.number].add(got.client)
        for will in (e for e in self.facts.events if isinstance(e, Willing)):
            end, key = self.facts.ends.get((will.client, will.connection)), (will.topic, will.number)
            if not end or self.facts.sessions[will.client].clean or self.was_local(will.client, will.time, FOREVER):
                continue
            if end.by != "client" and self._has_come_again(end):
                for client in (c for c in set(watchers) - came[key] if not self.was_local(c, will.time, FOREVER)):
                    self._breach("will", end.time, client, f"did not get the will of {end.client}", *key)
            elif end.by == "client" and came[key] and self._has_edge_lived(end):
                self._breach("will", end.time, min(came[key]), "got a will that is not due", *key)

    def _has_come_again(self, end: Ended) -> bool:
        """The client's next connection ends the last one at the latest."""
        return any(visit.came > end.time for visit in self.facts.sessions[end.client].visits)

    def _has_edge_lived(self, end: Ended) -> bool:
        """The edge could pass the DISCONNECT on before the client's next CONNECT took the connection over."""
        again = min((a for a in [v.asked for v in self.facts.sessions[end.client].visits] +
                     [a.asked for a in self.facts.sessions[end.client].attempts] if a > end.time), default=self.facts.end)
        return again > end.time + TOLD_SECONDS / 10 and self._is_calm(end.time - ELECTION_SECONDS, again + LOG_SECONDS)
