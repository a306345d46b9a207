# SPDX-License-Identifier: Apache-2.0
"""Judges a history: what Covey's documents promise, and the exceptions that they name. No I/O.

An exception is as narrow as its sentence; test_checker.py looks whether the sentence still stands in the document.
"""
from collections import Counter, defaultdict
from dataclasses import dataclass, field

from facts import FOREVER, LOG_SECONDS, NOTICE_SECONDS, Facts, Message, Session, Split
from history import Answered, Connected, Connecting, Ended, Event, Got, Retained, Rested, Subscribed, Unrest, Willing

CLUSTER = "docs/FAILURES.md"
WILL_SECONDS = 1.5          # within which a will comes when nothing is in its way
EXPIRED_SECONDS = 1.5       # after this and its expiry a session is gone for certain
FORGOTTEN_SECONDS = 5.0     # by then a connection that its client has forgotten is over
EXPECTED_ENDS = {-1, 0x8B, 0x8E, 0x97, 0x9C}    # reasons for a server to end a connection under these faults
STORE_SECONDS = 1.0         # a full disk is noticed and forgotten so much later
CLAIM_SECONDS = 0.5         # cluster.claim_timeout
CONNACK_SECONDS = 3.0       # a client waits no longer
SILENT_SECONDS = 1.0        # within which a node notices that it does not hear another one
RESEND_SECONDS = 0.7        # after packets were lost TCP may wait so long before it sends again, and the link stays up
KEPT_SECONDS = 5.0          # within which a node that is back has got what was kept for it
ANSWER_SECONDS = 5.0        # cluster.forward_timeout of the runs, and patience for a busy machine

EXCEPTIONS = {
    "merged-order": (CLUSTER, "the messages of both, each once as far as their order allows"),
    "merged-inflight": (CLUSTER, "A QoS 2 message that was in flight from the old node is not sent again."),
    "both-sides": (CLUSTER, "A client was on both sides of a partition, or of a link that was cut or lost many packets. Or a node "
                            "dies while it handles QoS 2 messages of a clean session. Then the publisher gets an error, or the "
                            "subscriber may get a message twice."),
    "newest-down": (CLUSTER, "The node of a client's newest session is down. What the client has received may come again from a "
                             "node that has kept it for an older session."),
    "will-elsewhere": (CLUSTER, "the other node publishes the will after its Will Delay, unless the client has connected elsewhere."),
    "will-unheard": (CLUSTER, "if a client says goodbye to a node that is cut off, the others cannot know, and publish its will."),
    "no-answer": (CLUSTER, "A publisher changes its node, and its session cannot be reached. Messages that had no answer may arrive "
                           "twice."),
    "store-failed": (CLUSTER, "The subscriber has a clean session, and the store of the publisher's node fails between the delivery "
                              "of a message and its PUBREC to the publisher."),
    "publisher-moved": (CLUSTER, "A publisher changes its node while another one is down, cut off, or has a full disk. What is kept for "
                                 "that node may arrive after newer messages."),
    "old-home": (CLUSTER, "A subscriber changes its node while a publisher's node cannot reach its old one, or the disk there is full. "
                          "What is still on its way to the old node may arrive after newer messages."),
    "empty": (CLUSTER, "A new session for which nothing has been acknowledged yet may be gone when its node dies right after the "
                       "CONNACK."),
    "refused-order": (CLUSTER, "The disk of a node is full. A message that the node has refused may arrive after newer ones when its "
                               "publisher sends it again."),
    "unreachable": (CLUSTER, "**If the old node cannot be reached** within 500 ms (`cluster.claim_timeout`), the client gets a new "
                             "session."),
}
BREACHES = {
    "lost": "an acknowledged message did not come",
    "double": "a QoS 2 message came twice",
    "double1": "a QoS 1 message came twice on one connection, and nobody had to repeat it",
    "again": "what a client had acknowledged came again after a restart",
    "order": "messages of one publisher on one topic came in another order",
    "order-moved": "the same, where the publisher had sent them to different nodes",
    "alien": "a message came that nobody sent, or that was not subscribed",
    "nobody": "a publisher was told that nobody subscribes, and somebody did",
    "absent": "a session was there, and CONNACK said that it was not",
    "present": "CONNACK told of a session that could not be there",
    "taken": "the only connection of a client was ended as taken over",
    "retained": "nodes have another retained message than the last one",
    "will": "a will did not come, or came although it was not due",
    "refused": "a message was refused, or a connection ended, although nothing was wrong",
    "silence": "a node that ran did not answer in time",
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


def matches(topic_filter: str, topic: str) -> bool:
    wanted, levels = topic_filter.split("/"), topic.split("/")
    if wanted[-1] == "#":
        return len(levels) >= len(wanted) - 1 and all(w in ("+", level) for w, level in zip(wanted[:-1], levels))
    return len(wanted) == len(levels) and all(w in ("+", level) for w, level in zip(wanted, levels))


def client_of(will: tuple[str, int]) -> tuple[str, int]:
    """The connection that a will belongs to."""
    topic, number = will
    return topic.removeprefix("w/"), number


def judge(events: list[Event]) -> Judgement:
    return Judge(events).run()


class Judge:
    def __init__(self, events: list[Event]) -> None:
        self.facts, self.result = Facts(events), Judgement()
        self.rested = next((e.time for e in events if isinstance(e, Rested)), FOREVER)

    def run(self) -> Judgement:
        for client, session in self.facts.sessions.items():
            self._deliveries(client, session)
            self._connections(client, session)
        self._silences()
        self._wills()
        self._retained()
        for event in self.facts.events:
            if isinstance(event, Unrest):
                self._breach("unrest", event.time, f"node{event.node}" if event.node else "", event.text)
        self.result.breaches.sort(key=lambda b: b.time)
        return self.result

    def _breach(self, kind: str, time: float, client: str, text: str, topic: str = "", number: int = 0) -> None:
        self.result.breaches.append(Breach(kind, time, client, text, topic, number))

    def _excuse(self, name: str) -> bool:
        assert name in EXCEPTIONS
        self.result.excused[name] += 1
        return True

    # ------------------------------------------------------------ what a client got

    def _deliveries(self, client: str, session: Session) -> None:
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
        for key, message in self.facts.messages.items():
            if key not in first and key not in retained and message.is_accepted:
                self._missing(client, session, message)
            if message.answered and message.answered.reason == 0x10 and not session.clean and self._is_owed(session, message):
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
        """The client left a node just then, for one that could not reach it and had an older session."""
        ends = [end for end in self.facts.ends.values() if end.client == session.client and
                message.sent[0][0] - NOTICE_SECONDS < end.time < message.ends + 1]
        return any(node != end.node and not self.facts.can_reach(node, end.node, came, came)
                   for end in ends for came, node in [place for place in session.places if place[0] > end.time][:1])

    def _has_only_come(self, split: Split, message: Message) -> bool:
        """The old node could not be reached, and got what was kept for it a moment before the client left."""
        return any(not self.facts.can_reach(via, node, max(message.ends, split.left - 1), split.left)
                   for _, via in message.sent for node in split.old)

    def _went_to_a_dead_connection(self, session: Session, message: Message) -> bool:
        """It was seen on a connection that the client had forgotten, for one to a node that this node could not hear."""
        for unread in self.facts.unread[session.client, message.topic, message.number]:
            end = self.facts.ends[session.client, unread.connection].time
            if any(end < came <= max(end, unread.time) + CONNACK_SECONDS and node != unread.node and
                   not self.facts.can_reach(node, unread.node, end, max(came, unread.time)) for came, node in session.places):
                return True
        return False

    def _places(self, session: Session, start: float, end: float) -> set[int]:
        return {node for spans in session.spans.values() for span in spans if span.start <= end and span.end >= start
                for node in span.nodes}

    def _again(self, client: str, session: Session, message: Message, first: Got, got: Got) -> None:
        if got.qos == 2:
            if self._is_unknown_to_its_node(message):
                self._excuse("no-answer")
            elif session.clean and self._has_lost_its_answer(message, got.time):
                self._excuse("store-failed")
            elif self._was_on_both_sides(session, message, first, got) or self._was_kept_twice(session, message, got):
                self._excuse("both-sides")
            elif self._is_newest_down(session, first, got):
                self._excuse("newest-down")
            else:
                self._breach("double", got.time, client, f"got it at {first.time:.2f} s and again", got.topic, got.number)
        elif self.rested < got.time and first.time < self.rested and not session.clean:
            self._breach("again", got.time, client, f"got it at {first.time:.2f} s and again", got.topic, got.number)
        elif got.qos == 1 and got.connection == first.connection and not got.dup and len(message.sent) == 1 and \
                not self._is_repeated(message.sent[0][0] - 2, got.time) and \
                not self._was_on_both_sides(session, message, first, got):
            self._breach("double1", got.time, client, f"got it at {first.time:.2f} s and again", got.topic, got.number)

    def _is_newest_down(self, session: Session, first: Got, got: Got) -> bool:
        """The node where it had the message, or one where it has been since, was down when it came to another one."""
        later = [(time, node) for time, node in session.places if first.time < time <= got.time]
        return any(time > since and node != home and self.facts.restarting[home].ever(max(since, time - CLAIM_SECONDS), time)
                   for since, home in [(first.time, first.node), *later] for time, node in later)

    def _is_unknown_to_its_node(self, message: Message) -> bool:
        """It was sent again to another node, which could not reach the first one."""
        return any(b != a and not self.facts.can_reach(b, a, start, end)
                   for (start, a), (end, b) in zip(message.sent, message.sent[1:]))

    def _has_lost_its_answer(self, message: Message, time: float) -> bool:
        """Its node could not store it, or ended, and the publisher sent it again."""
        return any(self.facts.full[node].ever(sent - STORE_SECONDS, time) or self.facts.restarting[node].ever(sent, time)
                   for sent, node in message.sent)

    def _is_repeated(self, start: float, end: float) -> bool:
        """QoS 1 is at least once: whoever has had no answer from a node that died or could not store, sends again. A broken
        link is no reason, nor that a node was taken for dead."""
        return self.facts.store_failed(start, end)

    def _was_on_both_sides(self, session: Session, message: Message, first: Got, got: Got) -> bool:
        """It got a new session while its old one could not be reached, or was since at a node that could not reach the one
        where it had the message."""
        if any(self._is_partition(s) for s in session.splits if s.time > message.sent[0][0]):
            return True
        return any(first.time < came <= got.time and node != first.node and
                   not self.facts.restarting[first.node].ever(first.time, came) and
                   any(i.ever(came - CLAIM_SECONDS, came) for i in
                       (self.facts.unlinked[first.node, node], self.facts.unlinked[node, first.node], self.facts.lossy))
                   for came, node in session.places)

    def _was_kept_twice(self, session: Session, message: Message, got: Got) -> bool:
        """It was sent while there was no link between two nodes that the client had a session on."""
        sent = message.sent[0][0]
        return any(came <= got.time and node != before and
                   any(self.facts.unlinked[pair].ever(came - CLAIM_SECONDS, came) and self.facts.unlinked[pair].ever(sent, sent)
                       for pair in ((before, node), (node, before)))
                   for (_, before), (came, node) in zip(session.places, session.places[1:]))

    def _is_partition(self, split: Split) -> bool:
        """Both nodes ran, and one took the other for dead, or had no link to it or a bad one; or the old one had started again,
        and the network was cut."""
        return any(self._is_parted(split, node) for node in split.old)

    def _is_parted(self, split: Split, node: int) -> bool:
        cut, pairs = self.facts.cut[frozenset((node, split.node))], ((node, split.node), (split.node, node))
        if self.facts.restarting[node].ever(split.left, split.time):
            start = split.time - CLAIM_SECONDS
            return cut.ever(start, split.time) and not self.facts.restarting[node].ever(start, split.time)
        return cut.ever(split.left, split.time) or any(self.facts.dead[pair].ever(split.left, self.facts.end) or
                                                       self.facts.unlinked[pair].ever(split.left, split.time) for pair in pairs)

    def _out_of_order(self, client: str, session: Session, message: Message, before: Got, got: Got) -> None:
        if message.given_up is not None or not message.is_accepted:
            return      # the publisher has gone on without it: nothing is said of its place
        sent, again = message.sent[0][0], message.sent[-1][0]
        if any(split.time < got.time and (sent < split.time or self._is_merged_later(split, sent)) for split in session.splits):
            self._excuse("merged-order")
            return
        if not self._is_subscribed(session, message.topic, sent, before.time):
            return      # it was for an earlier session, and this one got a repetition
        again = message.sent[-1][0]
        nodes = {node for _, node in message.sent} | self._places(session, sent, again)     # who may have refused it
        if again > sent and any(self.facts.full[node].ever(sent - STORE_SECONDS, again) for node in nodes):
            self._excuse("refused-order")
            return
        other = self.facts.messages[before.topic, before.number]
        if self._has_publisher_moved(session, message, other):
            self._excuse("publisher-moved")
            return
        if self._has_left_old_home(session, message, got.time):
            self._excuse("old-home")
            return
        kind = "order" if message.via == other.via else "order-moved"
        self._breach(kind, got.time, client, f"got it, by node {message.via}, after {before.number}, by node {other.via} "
                     f"({before.time:.2f} s)", got.topic, got.number)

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

    def _is_merged_later(self, split: Split, time: float) -> bool:
        """Until then something was in the way between the two sessions."""
        return any(not self.facts.can_reach(node, split.node, time - CLAIM_SECONDS, time) for node in split.old)

    # ------------------------------------------------------------ what a client was told

    def _connections(self, client: str, session: Session) -> None:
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
                elif event.by == "server" and (event.reason not in EXPECTED_ENDS or self._is_calm(event.time - 3, event.time)):
                    self._breach("refused", event.time, client,
                                 f"lost its connection to node {event.node} with reason 0x{max(event.reason, 0):02x}")

    def _is_there(self, session: Session, node: int, first: float, last: float, time: float) -> bool:
        """May the node still have the session, whose connection ended between first and last? One that was online when its
        node died counts as offline from the start of the node, also if the client has had another one elsewhere since. If the
        node dies again before the session has expired, it counts from the next start. A node that stands still hears of the
        end when it goes on."""
        last = self.facts.stalled[node].over(last)
        restarting = self.facts.restarting[node]
        if restarting.ever(first - LOG_SECONDS, last + LOG_SECONDS):
            starts = [start for start in self.facts.starts[node] if start > first]
            last = starts[0] if starts else last
            for start in starts[1:]:
                last = start if restarting.ever(last, last + session.expiry) else last
        return time <= last + session.expiry + EXPIRED_SECONDS

    def _absent(self, client: str, session: Session, split: Split, asked: Connecting) -> None:
        if any(lapse == split.time for lapse in session.lapses) and split.time > split.left + session.expiry - 0.3:
            return
        if self._was_empty(session, split):
            self._excuse("empty")
            return
        if any(not self.facts.can_reach(split.node, node, asked.time, split.time) for node in split.old) or \
                split.old != {split.node} and self.facts.lossy.ever(asked.time - RESEND_SECONDS, asked.time):
            self._excuse("unreachable")
            return
        old = "+".join(str(n) for n in sorted(split.old))
        self._breach("absent", split.time, client, f"had a session on node {old}, and node {split.node} said that it had none")

    def _was_empty(self, session: Session, split: Split) -> bool:
        """It was new, and its node died before it had acknowledged anything for it."""
        came = max(time for time, _ in session.places if time < split.time)
        is_new = came == session.places[0][0] or any(other.time == came for other in session.splits)
        return is_new and any(self.facts.restarting[node].ever(came, came + LOG_SECONDS) for node in split.old) and \
            not any(isinstance(e, (Subscribed, Answered)) and e.client == session.client and came <= e.time < split.time
                    for e in self.facts.events)

    def _silences(self) -> None:
        """CONNECT and PUBLISH have an answer within a time, or the connection ends."""
        ends: dict[str, list[Ended]] = defaultdict(list)
        for event in self.facts.events:
            if isinstance(event, Ended):
                ends[event.client].append(event)
                if event.by == "silent" and (event.client, event.connection) not in self.facts.connected and \
                        self.facts.ran(event.node, event.time - 3, event.time):
                    self._breach("silence", event.time, event.client, f"waited for a CONNACK of node {event.node} in vain")
        for message in self.facts.messages.values():
            if message.answered and not message.is_accepted and self._is_calm(message.sent[0][0] - 3, message.ends):
                self._breach("refused", message.ends, message.publisher,
                             f"had the answer 0x{message.answered.reason:02x}", message.topic, message.number)
            for time, node in message.sent:
                end = min([self.facts.end, message.ends, *(e.time for e in ends[message.publisher] if e.time > time)])
                if end > time + ANSWER_SECONDS and self.facts.ran(node, time, end):
                    self._breach("silence", end, message.publisher, f"had no answer of node {node} for {end - time:.1f} s",
                                 message.topic, message.number)

    # ------------------------------------------------------------ wills, retained messages

    def _wills(self) -> None:
        due: dict[tuple[str, int], Ended] = {}
        tried = {(f"w/{e.client}", e.connection) for e in self.facts.events if isinstance(e, Connecting)}
        willing = {(e.client, e.connection): e for e in self.facts.events if isinstance(e, Willing)}
        ends = self.facts.ends
        for key, will in willing.items():
            if key in ends and ends[key].by != "client":
                due[will.topic, will.number] = ends[key]
        # A node that stood still may find the next CONNECT before the DISCONNECT that lies in another socket.
        said_goodbye = {(f"w/{e.client}", e.connection) for e in ends.values()
                        if e.by == "client" and self.facts.ran(e.node, e.time - 0.1, e.time + 0.5)}
        for client, session in self.facts.sessions.items():
            if "w/#" not in session.asked:
                continue
            got = {(g.topic, g.number): g for g in self.facts.got[client] if g.topic.startswith("w/")}
            for key, found in got.items():
                if key in said_goodbye and self._is_goodbye_unheard(ends[client_of(key)], found):
                    self._excuse("will-unheard")
                elif key not in tried - said_goodbye:
                    self._breach("will", found.time, client, "got a will that is not due", *key)
            for key, end in due.items():
                if key not in got and end.time + WILL_SECONDS < self.facts.end and self._is_will_owed(session, end) and \
                        not self._went_elsewhere(end):
                    self._breach("will", end.time, client, f"did not get the will of {end.client}", *key)

    def _went_elsewhere(self, end: Ended) -> bool:
        """The client's next connection was to another node, while its own was down, stood still or was out of reach."""
        came = next((e for e in self.facts.events if isinstance(e, Connected) and e.client == end.client and e.time > end.time), None)
        if came is None or came.node == end.node:
            return False
        is_away = not self.facts.ran(end.node, came.time - CLAIM_SECONDS, came.time) or any(
            self.facts.unlinked[pair].ever(came.time - CLAIM_SECONDS, came.time) for pair in
            ((came.node, end.node), (end.node, came.node)))
        return is_away and self._excuse("will-elsewhere")

    def _is_goodbye_unheard(self, end: Ended, found: Got) -> bool:
        """Somebody had lost sight of the client's node before, and took it for dead."""
        return any(self.facts.unlinked[by, node].ever(end.time, end.time + SILENT_SECONDS) and dead.ever(end.time, found.time)
                   for (by, node), dead in list(self.facts.dead.items()) if node == end.node)

    def _is_will_owed(self, session: Session, end: Ended) -> bool:
        """When nothing is in the way it comes soon. With a session it is stored, and comes late if its node was away; only
        a subscriber that was taken for dead may miss it."""
        if any(full.ever(end.time - STORE_SECONDS, end.time + STORE_SECONDS) for full in self.facts.full.values()):
            return False    # there is nobody to be told that it could not be stored
        if self.facts.sessions[end.client].clean:
            return self._is_calm(end.time - 0.5, end.time + WILL_SECONDS)
        return not any(dead.ever(end.time - 0.5, self.facts.end) for (_, node), dead in self.facts.dead.items()
                       if node in self._places(session, end.time, self.facts.end))

    def _is_calm(self, start: float, end: float) -> bool:
        return not any(i.ever(start, end) for i in [*self.facts.troubled.values(), *self.facts.unlinked.values(),
                                                    *self.facts.dead.values()])

    def _retained(self) -> None:
        found: dict[str, dict[int, int]] = defaultdict(dict)
        nodes = {e.node for e in self.facts.events if isinstance(e, Connecting)}
        for event in self.facts.events:
            if isinstance(event, Retained):
                found[event.topic][event.node] = event.number
        sent: dict[str, list[Message]] = defaultdict(list)
        for message in self.facts.messages.values():
            if message.retain:
                sent[message.topic].append(message)
        for topic, messages in sent.items() if found else ():
            last = max((m.number for m in messages if m.is_accepted), default=0)
            uncertain = {m.number for m in messages if not m.is_accepted}
            values = {node: found[topic].get(node, 0) for node in nodes}
            if len(set(values.values())) > 1 or not set(values.values()) <= {last} | uncertain:
                self._breach("retained", self.facts.end, "", f"the last one is {last}, the nodes have {values}", topic, last)
