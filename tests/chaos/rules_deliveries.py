# SPDX-License-Identifier: Apache-2.0
"""What each subscriber got: nothing is lost, doubled, out of order or alien. rules_clean.py has the losses of clean sessions.
No I/O."""
from facts import FOREVER, LOG_SECONDS, Facts, Message, Session, Split, Visit, matches
from history import Got, Rested
from rules import CLAIM_SECONDS, EXPIRED_SECONDS, KEPT_SECONDS, STORE_SECONDS, TOLD_SECONDS, Judgement, Rules

DONE_SECONDS = 0.5          # within which a client and its node finish the exchange for a message that has come
DRAIN_SECONDS = 1.5         # within which a client that has connected gets what has waited for it


class Deliveries(Rules):
    def __init__(self, facts: Facts, result: Judgement) -> None:
        super().__init__(facts, result)
        self.rested = next((e.time for e in facts.events if isinstance(e, Rested)), FOREVER)

    def judge(self, client: str, session: Session) -> None:
        first: dict[tuple[str, int], Got] = {}
        newest: dict[str, Got] = {}
        retained: set[tuple[str, int]] = set()
        for got in self.facts.got[client]:
            key = got.topic, got.number
            message = self.facts.messages.get(key)
            if not any(matches(f, got.topic) and since <= got.time for f, since in session.asked.items()):
                self._breach("alien", got.time, client, "which was not subscribed", *key)
            elif got.topic.startswith("w/"):
                continue
            elif not message or message.sent[0][0] > got.time:
                self._breach("alien", got.time, client, "which was not sent", *key)
            elif got.retain:
                retained.add(key)       # a new subscription got it so, in place of the live message
            elif key in first:
                self._again(client, session, message, first[key], got)
            else:
                first[key] = got
                before = newest.get(got.topic)
                if before and before.number > got.number:
                    self._out_of_order(client, session, message, before, got)
                else:
                    newest[got.topic] = got
        if session.clean:
            return
        for key, message in self.facts.messages.items():
            if key not in first and key not in retained and message.is_accepted:
                self._missing(client, session, message)
            if message.answered and message.answered.reason == 0x10 and self._is_owed(session, message):
                self._breach("nobody", message.ends, client, "had subscribed", *key)

    def _is_owed(self, session: Session, message: Message) -> bool:
        """Was the session subscribed from before the message was sent until it was acknowledged?"""
        start = message.sent[0][0]
        return self._is_subscribed(session, message.topic, start, message.ends) and not any(lapse > start for lapse in session.lapses)

    def _is_subscribed(self, session: Session, topic: str, start: float, end: float) -> bool:
        """All the time, on whichever nodes."""
        for name, spans in session.spans.items():
            if not matches(name, topic):
                continue
            covered, touched = start, [s for s in spans if s.end >= start and s.start <= end]
            for span in touched:
                if span.start > covered:
                    break
                covered = span.end
            if touched and touched[0].start <= start and covered >= end:
                return True
        return False

    def _missing(self, client: str, session: Session, message: Message) -> None:
        if not self._is_owed(session, message):
            return
        granted = max(q for f, q in session.qos.items() if matches(f, message.topic))
        if min(granted, message.qos) == 2 and self._was_in_flight(session, message):
            return
        self._breach("lost", message.ends, client, f"did not get what was acknowledged with 0x{message.answered.reason:02x}"
                     if message.answered else "", message.topic, message.number)

    def _was_in_flight(self, session: Session, message: Message) -> bool:
        """It may have been on its way to the client when that got another session elsewhere."""
        return (any((split.left < message.ends + 1 or self._has_only_come(split, message)) and message.sent[0][0] < split.noticed
                    for split in session.splits) or self._was_left_behind(session, message) or
                self._went_to_a_dead_connection(session, message)) and self._excuse("merged-inflight")

    def _was_left_behind(self, session: Session, message: Message) -> bool:
        """The client left a node just then, and went on with an older session at one that could not reach it."""
        return any(message.sent[0][0] < old.noticed and old.left < message.ends + 1 and
                   new.present and self._may_have_two(session, old.came) and self._is_out_of_reach(old, new)
                   for old, new in session.moves)

    def _may_have_two(self, session: Session, time: float) -> bool:
        """Until then the client got a second session, or may have without hearing of it; or its session left a node that could
        not store that."""
        return any(split.time <= time for split in session.splits) or any(asked <= time for asked, _ in session.unanswered) or \
            any(new.came <= time and self._could_not_store(old.node, new.asked, new.came + STORE_SECONDS) for old, new in session.moves)

    def _could_not_store(self, node: int, start: float, end: float) -> bool:
        return self.facts.full[node].ever(start - STORE_SECONDS, end) or self.facts.restarting[node].ever(start, end)

    def _is_out_of_reach(self, old: Visit, new: Visit) -> bool:
        """The new node could not reach the old one while the client waited for its CONNACK."""
        return self.facts.is_out_of_reach(new.node, old.node, new.asked, new.came)

    def _has_only_come(self, split: Split, message: Message) -> bool:
        """The old node could not be reached, and got what was kept for it a moment before the client left."""
        return any(not self.facts.can_reach(via, node, max(message.ends, split.left - 1), split.left)
                   for _, via in message.sent for node in split.old)

    def _went_to_a_dead_connection(self, session: Session, message: Message) -> bool:
        """It was seen on a connection that the client had forgotten, for one to a node that could not reach this one."""
        connections = {unread.connection for unread in self.facts.unread[session.client, message.topic, message.number]}
        return any(old.connection in connections and self._is_out_of_reach(old, new) for old, new in session.moves)

    def _again(self, client: str, session: Session, message: Message, first: Got, got: Got) -> None:
        if got.qos == 2:
            if self._is_unknown_to_its_node(message) or self._has_lost_its_session(message, got.time):
                self._excuse("no-answer")
            elif session.clean and self._has_lost_its_answer(message, got.time):
                self._excuse("store-failed")
            elif (self._was_on_both_sides(session, message, first, got) or self._was_kept_twice(session, message, first, got) or
                  self._has_reached_a_left_node(session, message, first, got)) and \
                    not self._were_together_again(session, max(first.time, message.sent[-1][0]), got.time):
                self._excuse("both-sides")
            elif self._is_newest_down(session, first, got):
                self._excuse("newest-down")
            elif session.clean and self._died_with_it(message, first, got):
                self._excuse("clean-died")
            elif not session.clean and self._has_outlived_its_session(session, message, first, got):
                self._excuse("expired")
            else:
                self._breach("double", got.time, client, f"got it at {first.time:.2f} s and again", got.topic, got.number)
        elif self.rested < got.time and first.time < self.rested and not session.clean:
            self._breach("again", got.time, client, f"got it at {first.time:.2f} s and again", got.topic, got.number)
        elif got.qos == 1 and got.connection == first.connection and not got.dup and len(message.sent) == 1 and \
                not self._is_repeated(message.sent[0][0] - 2, got.time) and \
                not self._was_on_both_sides(session, message, first, got):
            self._breach("double1", got.time, client, f"got it at {first.time:.2f} s and again", got.topic, got.number)

    def _is_newest_down(self, session: Session, first: Got, got: Got) -> bool:
        """Since it had the message it came to another node while its last one was down, and it has had two sessions. That is over
        when they are merged and the client has had their messages, or the run was at rest."""
        return not first.time < self.rested < got.time and any(
            first.time < new.came <= got.time and (not new.present or self._may_have_two(session, old.came)) and
            self.facts.restarting[old.node].ever(max(old.came, first.time, new.came - CLAIM_SECONDS), new.came) and
            not self._has_had_both(session, old, new, got.time) for old, new in session.moves)

    def _has_had_both(self, session: Session, old: Visit, new: Visit, end: float) -> bool:
        """Until then the old node was back, and all nodes together for long enough to merge the sessions and to send what they had
        kept. The client was connected for the last part of such a time, so nothing of that waits for it any more."""
        nodes = self.facts.nodes | {old.node, new.node}
        return any(self.facts.were_together(nodes | {visit.node}, max(new.came, visit.came + DRAIN_SECONDS - KEPT_SECONDS),
                                            min(end, visit.left), KEPT_SECONDS) for visit in session.visits)

    def _died_with_it(self, message: Message, first: Got, got: Got) -> bool:
        """The publisher's node or the subscriber's died before the exchange for the message was over."""
        end = min(got.time, max(message.ends, first.time + DONE_SECONDS))
        return any(self.facts.deaths(node, message.sent[0][0], end) for node in {first.node, *(via for _, via in message.sent)})

    def _has_outlived_its_session(self, session: Session, message: Message, first: Got, got: Got) -> bool:
        """The session expired between the two deliveries, while its node could not reach one that it had left with the message."""
        for last, new in zip(session.visits, session.visits[1:]):
            expires = last.left + session.expiry
            if new.present or not first.time < new.came <= got.time or new.came < expires - LOG_SECONDS:
                continue
            gone = new.came if last.by == "forgotten" else min(new.came, expires + EXPIRED_SECONDS)
            if any(node != last.node and not self.facts.can_reach(last.node, node, expires - LOG_SECONDS, gone)
                   for node in self._left_with(session, message, first, last.came)):
                return True
        return False

    def _left_with(self, session: Session, message: Message, first: Got, time: float) -> set[int]:
        """The nodes that the client has left until this time, and that may still have the message or get it later. Such a node could
        not hear that the session had arrived, or the publisher's node could not hear that it had left; and it has had no peace
        since in which to pass the message on."""
        sent, done, nodes = message.sent[0][0], max(message.ends, first.time) + DONE_SECONDS, set()
        for old, new in session.moves:
            if new.came > time or old.left > done:
                break
            others = {new.node} | {via for _, via in message.sent if old.connection != first.connection}
            start, end = max(new.asked, sent - TOLD_SECONDS), max(done, new.came + DONE_SECONDS)
            if any(not self.facts.can_reach(other, old.node, start, end) and
                   not self.facts.had_peace(other, {old.node}, new.came, sent, TOLD_SECONDS) for other in others - {old.node}) and \
                    not self.facts.had_peace(old.node, self.facts.nodes | others, end, time, KEPT_SECONDS):
                nodes.add(old.node)
        return nodes

    def _is_unknown_to_its_node(self, message: Message) -> bool:
        """It was sent again to another node, which could not reach the first one."""
        return any(b != a and not self.facts.can_reach(b, a, start, end)
                   for (start, a), (end, b) in zip(message.sent, message.sent[1:]))

    def _has_lost_its_session(self, message: Message, time: float) -> bool:
        """The publisher's session may have moved to a node that gave it no connection. Until this time it sent the message again, to a
        node that could not reach that one."""
        return any(message.sent[0][0] <= attempt.asked and self._may_have_moved(old.node, attempt) and
                   any(new.came <= again <= min(new.left, time) for again, _ in message.sent[1:]) and
                   self.facts.is_out_of_reach(new.node, attempt.node, new.asked, new.came)
                   for old, attempt, new in self.facts.sessions[message.publisher].detours)

    def _has_lost_its_answer(self, message: Message, time: float) -> bool:
        """Its node could not store it, or ended, and the publisher sent it again."""
        return any(self._could_not_store(node, sent, time) for sent, node in message.sent)

    def _is_repeated(self, start: float, end: float) -> bool:
        """QoS 1 is at least once: whoever has had no answer from a node that died or could not store, sends again, and so does a
        node that keeps messages for one with a full disk. A broken link is no reason, nor that a node was taken for dead."""
        return self.facts.store_failed(start, end)

    def _was_on_both_sides(self, session: Session, message: Message, first: Got, got: Got) -> bool:
        """Before the message came again the client got a new session while its old one could not be reached. Or since it had the
        message it was at a node without a link to that one, or changed its node while packets were lost. A message that was
        done with before is on neither side, unless a node that the client has left may have it."""
        if any(message.sent[0][0] < new.came <= got.time and self._has_crossed(old, new) and
               self._left_with(session, message, first, new.came) for old, new in session.moves):
            return True
        if self._was_done_with(session, message, first):
            return False
        if any(self._is_partition(s) for s in session.splits if message.sent[0][0] < s.time <= got.time):
            return True
        return any(first.time < new.came <= got.time and new.node != first.node and
                   not self.facts.restarting[first.node].ever(first.time, new.came) and
                   any(i.ever(new.came - CLAIM_SECONDS, new.came) for i in
                       (self.facts.unlinked[first.node, new.node], self.facts.unlinked[new.node, first.node], self.facts.lossy))
                   for _, new in session.moves)

    def _has_crossed(self, old: Visit, new: Visit) -> bool:
        """It went to the other side of a link that did not work, from a node that was not down."""
        return self.facts.are_apart(old.node, new.node, new.asked, new.came) and \
            not self.facts.restarting[old.node].ever(new.asked, new.came)

    def _was_done_with(self, session: Session, message: Message, first: Got) -> bool:
        """The publisher had its answer, the subscriber stayed to finish the exchange, and its node could store that. Nothing was in
        the way of a node that may have had the message. So no session has it any more, and no node keeps it for another one."""
        sent, done = message.sent[0][0], max(message.ends, first.time) + DONE_SECONDS
        stayed = any(visit.connection == first.connection and visit.left > first.time + DONE_SECONDS for visit in session.visits)
        if not message.is_accepted or not stayed or self._could_not_store(first.node, first.time, first.time + STORE_SECONDS):
            return False
        if self._may_have_two(session, done) and \
                not all(self.facts.can_reach(node, first.node, sent - KEPT_SECONDS, done) for node in self.facts.nodes):
            return False    # another session may have it too, until the two are merged
        vias, homes = {node for _, node in message.sent}, self._places(session, sent, done) | {first.node}
        return all(self.facts.can_reach(node, home, sent, done) for node in vias | homes for home in homes)

    def _were_together_again(self, session: Session, start: float, end: float) -> bool:
        """Between these times the sessions were merged and all that was kept had come: the run was at rest, or the client stayed
        long enough at a node that reached all others."""
        if start < self.rested < end:
            return True
        return any(self.facts.had_peace(visit.node, self.facts.nodes, max(start, visit.came), min(end, visit.left), KEPT_SECONDS)
                   for visit in session.visits)

    def _was_kept_twice(self, session: Session, message: Message, first: Got, got: Got) -> bool:
        """It was sent while there was no link between two nodes that the client had a session on. The client changed between them
        in that partition, or in one so near that the sessions may not have been merged, and before the message was done with."""
        sent, end = message.sent[0][0], min(got.time, max(message.ends, first.time) + DONE_SECONDS)
        return any(came <= end and node != before and
                   not self.facts.had_peace(before, {node}, min(came, sent), max(came, sent), KEPT_SECONDS) and
                   self.facts.are_apart(before, node, came - CLAIM_SECONDS, came) and self.facts.are_apart(before, node, sent, sent)
                   for (_, before), (came, node) in zip(session.places, session.places[1:]))

    def _has_reached_a_left_node(self, session: Session, message: Message, first: Got, got: Got) -> bool:
        """The publisher's node kept it for a node on the other side, where the client has not had it. In that same partition the client
        left a session at that node and crossed over, and the message came again only when the partition was over."""
        return not session.clean and any(
            old.node not in (first.node, via) and self._has_crossed(old, new) and
            sent < new.asked < self.facts.apart_until(via, old.node, sent) <= got.time + LOG_SECONDS
            for old, new in session.moves if new.came <= got.time for sent, via in message.sent)

    def _is_partition(self, split: Split) -> bool:
        """Both nodes ran, and one took the other for dead, or had no link to it or a bad one; or the old one had started again,
        and the network was cut."""
        return any(self._is_parted(split, node) for node in split.old)

    def _is_parted(self, split: Split, node: int) -> bool:
        cut, pairs = self.facts.cut[frozenset((node, split.node))], ((node, split.node), (split.node, node))
        if self.facts.restarting[node].ever(split.left, split.time):
            start = split.time - CLAIM_SECONDS
            return cut.ever(start, split.time) and not self.facts.restarting[node].ever(start, split.time)
        end = self.facts.stalled[node].over(split.time) + LOG_SECONDS       # one that stands still is taken for dead only later
        return cut.ever(split.left, split.time) or any(self.facts.dead[pair].ever(split.left, end) or
                                                       self.facts.unlinked[pair].ever(split.left, split.time) for pair in pairs)

    def _out_of_order(self, client: str, session: Session, message: Message, before: Got, got: Got) -> None:
        if message.given_up is not None or not message.is_accepted:
            return      # the publisher has gone on without it: nothing is said of its place
        sent = message.sent[0][0]
        if any(split.time < got.time and (sent < split.time or self._is_merged_later(split, sent)) for split in session.splits):
            self._excuse("merged-order")
            return
        if not self._is_subscribed(session, message.topic, sent, before.time):
            return      # it was for an earlier session, and this one got a repetition
        if self._was_refused(session, message):
            self._excuse("refused-order")
            return
        other = self.facts.messages[before.topic, before.number]
        if self._has_publisher_moved(session, message, other):
            self._excuse("publisher-moved")
            return
        if self._has_left_old_home(session, message, got.time) or self._has_left_unheard(session, message) or \
                self._has_left_without_connack(session, message, got.time):
            self._excuse("old-home")
            return
        if self._has_new_home_died(session, message, got):
            self._excuse("new-home-died")
            return
        if self._has_link_failed(session, message, before):
            self._excuse("link-failed")
            return
        if self._has_gone_back(session, other, before) or self._has_gone_back_from_attempt(session, other, before):
            self._excuse("link-failed-back")
            return
        kind = "order" if message.via == other.via else "order-moved"
        self._breach(kind, got.time, client, f"got it, by node {message.via}, after {before.number}, by node {other.via} "
                     f"({before.time:.2f} s)", got.topic, got.number)

    def _was_refused(self, session: Session, message: Message) -> bool:
        """The publisher sent it again after a node with a full disk may have refused it: its own, or the subscriber's if such a
        message is not kept for that one."""
        for (sent, via), (again, _) in zip(message.sent, message.sent[1:]):
            nodes = {via} if self._is_kept_when_full(message) else {via} | self._places(session, sent, again)
            if any(self.facts.full[node].ever(sent - STORE_SECONDS, again) for node in nodes):
                return True
        return False

    def _was_kept_for(self, message: Message, node: int, end: float) -> bool:
        """A node that the message was sent to may have kept it for another one until then, or behind what it kept."""
        return any(not self.facts.can_reach(via, node, message.sent[0][0] - KEPT_SECONDS, end) for _, via in message.sent)

    def _has_publisher_moved(self, session: Session, message: Message, other: Message) -> bool:
        """The other message was sent after the publisher's change, before which something was in the way of this one."""
        sent, places = message.sent[0][0], self.facts.sessions[message.publisher].places
        changes = [time for (_, before), (time, node) in zip(places, places[1:]) if before != node and sent < time <= other.sent[-1][0]]
        return any(self._was_kept_for(message, node, changes[-1])
                   for node in (self._places(session, sent - KEPT_SECONDS, changes[-1]) if changes else ()))

    def _has_left_old_home(self, session: Session, message: Message, end: float) -> bool:
        """The subscriber has left a node since that the message was kept for."""
        return any(old != new and message.sent[0][0] < time <= end and self._was_kept_for(message, old, time)
                   for (_, old), (time, new) in zip(session.places, session.places[1:]))

    def _has_left_unheard(self, session: Session, message: Message) -> bool:
        """The subscriber had left before the message was sent, but the publisher's node has had no link to the old node or the new
        one since: it still sends to the old one."""
        return any(new.came <= sent and all(self.facts.stays_apart(via, node, new.came, sent) for node in (old.node, new.node))
                   for old, new in session.moves for sent, via in message.sent)

    def _has_left_without_connack(self, session: Session, message: Message, end: float) -> bool:
        """A session moves before the CONNACK. So a node that gave none is the old one too, until the client's next connection, unless
        it stood still all that time."""
        for asked, node in session.unanswered:
            new = next((visit for visit in session.visits if visit.came > asked), None)
            if new and new.node != node and asked < message.ends and message.sent[0][0] < new.came <= end and \
                    self.facts.stalled[node].over(asked) < new.came and self._was_kept_for(message, node, new.came):
                return True
        return False

    def _has_new_home_died(self, session: Session, message: Message, got: Got) -> bool:
        """A node that the session went to, with or without a CONNACK, died before the old node and the publisher's had had peace to
        finish the move. The message was sent before the others could know, or before the client had a session again."""
        moves = [(old.node, new.node, new.asked, new.came) for old, new in session.moves]
        for asked, node in session.unanswered:
            homes = [visit.node for visit in session.visits if visit.came <= asked]
            moves += [(home, node, asked, asked) for home in homes[-1:] if home != node]
        sent, via = message.sent[0]
        for old_node, node, asked, came in moves:
            death = min(self.facts.deaths(node, asked, got.time), default=None)
            if death is None or all(self.facts.had_peace(source, {old_node, node}, came, death, TOLD_SECONDS)
                                    for source in (via, old_node)):
                continue
            back = next((visit.came for visit in session.visits if visit.came > death), FOREVER)
            if sent < max(death + TOLD_SECONDS, back):
                return True
        return False

    def _has_link_failed(self, session: Session, message: Message, before: Got) -> bool:
        """The link of a move failed before the newer message came, and before the old node and the publisher's had had peace to finish
        the move."""
        return any(self._is_stranded(message, old, new, before.time) for old, new in session.moves)

    def _has_gone_back(self, session: Session, newer: Message, before: Got) -> bool:
        """The newer message may have been at the old node only when the link of a move failed. It came when the session was back there."""
        return any(back.node == old.node and self._has_waited_for(back, newer, before) and self._is_stranded(newer, old, new, back.came)
                   for (old, new), (_, back) in zip(session.moves, session.moves[1:]))

    def _has_gone_back_from_attempt(self, session: Session, newer: Message, before: Got) -> bool:
        """The same, where the new node gave the client no connection. So nothing says that any node has stopped sending to the old one.
        What waited in the session has moved with it, unless the link failed before the attempt was over."""
        return any((attempt.asked <= newer.ends or failure <= attempt.ended) and
                   not self._is_move_over(newer, old.node, attempt.node, attempt.ended, failure)
                   for old, attempt, back in session.detours
                   if back.node == old.node and self._has_waited_for(back, newer, before) and self._may_have_moved(old.node, attempt)
                   for failure in self.facts.link_failures(old.node, attempt.node, attempt.asked, back.came))

    def _has_waited_for(self, visit: Visit, message: Message, got: Got) -> bool:
        """It was sent before the session was at this node, and came only then."""
        return visit.present and message.sent[0][0] < visit.came <= got.time

    def _is_stranded(self, message: Message, old: Visit, new: Visit, end: float) -> bool:
        """Until then the link failed before the move was over, and the message may have reached the old node only."""
        is_cut = self.facts.cut[frozenset((old.node, new.node))].ever(new.asked, new.asked)
        if not new.present or is_cut and not self.facts.lossy.ever(new.asked, new.asked):
            return False    # the session did not move: the client has a new one, or an older one
        return any(self._is_at_old_node_only(message, old, new, failure) and
                   not self._is_move_over(message, old.node, new.node, new.came, failure)
                   for failure in self.facts.link_failures(old.node, new.node, new.asked, end))

    def _is_move_over(self, message: Message, old: int, new: int, start: float, end: float) -> bool:
        """Between these times the old node and the publisher's have had peace to finish it."""
        return all(self.facts.had_peace(source, {old, new}, start, end, TOLD_SECONDS) for source in (message.sent[0][1], old))

    def _is_at_old_node_only(self, message: Message, old: Visit, new: Visit, failure: float) -> bool:
        """It may be: it has not come along with the session, and was sent before the publisher's node knew the way to the new one."""
        sent, via = message.sent[0]
        if message.ends < new.asked and new.came < failure:
            return False    # what waits in a session moves before the CONNACK
        if via == new.node:
            return sent < new.came
        if via == old.node:
            return sent < failure + TOLD_SECONDS
        return not self.facts.had_peace(via, {new.node}, new.came, sent, TOLD_SECONDS)

    def _is_merged_later(self, split: Split, time: float) -> bool:
        """Until then something was in the way between the two sessions."""
        return any(not self.facts.can_reach(node, split.node, time - CLAIM_SECONDS, time) for node in split.old)
