# SPDX-License-Identifier: Apache-2.0
"""What follows from a history before anybody judges it: the life of each message, where each session was and when it was
certainly subscribed, and which nodes could see each other. No I/O."""
import bisect
from collections import Counter, defaultdict
from dataclasses import dataclass, field

from history import (Answered, Connected, Connecting, Ended, Event, Fault, GivenUp, Got, Sent, Subscribed, Subscribing,
                     Unread, Verdict)

LOG_SECONDS = 0.3       # a line in a log is read so much later at most
NOTICE_SECONDS = 0.5    # within which a busy node notices that a connection is gone
WAITED_SECONDS = 0.45   # cluster.claim_timeout, by the clock of a client
STEP_SECONDS = 0.05     # in which a history is searched for a time without trouble
FOREVER = float("inf")
STOPS_PROCESS = {"kill", "kill2", "killall", "power", "wipe"}     # all of its nodes at once
NETWORK = {"cut", "oneway", "isolate", "loss"}            # between its nodes, or between its only one and the others


@dataclass
class Message:
    topic: str
    number: int
    publisher: str
    qos: int
    retain: bool
    sent: list[tuple[float, int]] = field(default_factory=list)     # when and to which node
    answered: Answered | None = None
    given_up: float | None = None

    @property
    def is_accepted(self) -> bool:
        return self.answered is not None and self.answered.reason < 0x80

    @property
    def via(self) -> str:
        """The nodes that it was sent to, in their order."""
        return ", ".join(str(node) for node in dict.fromkeys(node for _, node in self.sent))

    @property
    def ends(self) -> float:
        """When the publisher knew, or stopped asking."""
        return self.answered.time if self.answered else self.given_up if self.given_up is not None else FOREVER


@dataclass
class Span:
    """From start to end a session with this subscription was on one of the nodes."""
    start: float
    end: float
    nodes: frozenset[int]


@dataclass
class Split:
    """A client got a new session although it had one, at `old`, that it had left at `left`."""
    time: float
    node: int
    old: frozenset[int]
    left: float
    noticed: float      # the old node may have sent to the connection until then


@dataclass
class Grant:
    """A subscription with a SUBACK: asked for at `asked`, granted at `came`."""
    topic_filter: str
    qos: int
    asked: float
    came: float


@dataclass
class Visit:
    """A connection with a CONNACK: asked for at `asked`, there from `came` until `left`."""
    node: int
    connection: int
    asked: float
    came: float
    present: bool
    left: float = FOREVER
    by: str = ""
    grants: list[Grant] = field(default_factory=list)

    @property
    def noticed(self) -> float:
        """When its node knew of the end, unless the client has only forgotten the connection."""
        return self.left if self.by == "server" else self.left + NOTICE_SECONDS


@dataclass
class Attempt:
    """A CONNECT at `asked` that was refused at `ended`, or had no CONNACK until then."""
    node: int
    asked: float
    ended: float


@dataclass
class Session:
    """All that a client was told of its sessions."""
    client: str
    clean: bool
    expiry: float
    spans: dict[str, list[Span]] = field(default_factory=lambda: defaultdict(list))
    asked: dict[str, float] = field(default_factory=dict)       # filter -> the first SUBSCRIBE
    qos: dict[str, int] = field(default_factory=dict)
    lapses: list[float] = field(default_factory=list)           # what waited may be gone with the session
    splits: list[Split] = field(default_factory=list)
    visits: list[Visit] = field(default_factory=list)
    # When and where it had no CONNACK for a CONNECT, which may have made a session there, or moved its own.
    unanswered: list[tuple[float, int]] = field(default_factory=list)
    attempts: list[Attempt] = field(default_factory=list)       # these, and the refused ones

    @property
    def places(self) -> list[tuple[float, int]]:
        """When and where it had each CONNACK."""
        return [(visit.came, visit.node) for visit in self.visits]

    @property
    def moves(self) -> list[tuple[Visit, Visit]]:
        """Each change of its node: the last connection before, and the first one after."""
        return [(old, new) for old, new in zip(self.visits, self.visits[1:]) if old.node != new.node]

    @property
    def detours(self) -> list[tuple[Visit, Attempt, Visit]]:
        """Each attempt at another node than those of the connections before and after it, with these two."""
        return [(old, attempt, new) for old, new in zip(self.visits, self.visits[1:]) for attempt in self.attempts
                if old.came <= attempt.asked <= new.asked and attempt.node not in (old.node, new.node)]


def matches(topic_filter: str, topic: str) -> bool:
    wanted, levels = topic_filter.split("/"), topic.split("/")
    if wanted[-1] == "#":
        return len(levels) >= len(wanted) - 1 and all(w in ("+", level) for w, level in zip(wanted[:-1], levels))
    return len(wanted) == len(levels) and all(w in ("+", level) for w, level in zip(wanted, levels))


class Intervals:
    """Times at which something was so, from changes in their order."""

    def __init__(self) -> None:
        self.changes: list[tuple[float, bool]] = [(-1.0, False)]

    def set(self, time: float, value: bool) -> None:
        if self.changes[-1][1] != value:
            self.changes.append((time, value))

    def ever(self, start: float, end: float) -> bool:
        """Was it so at any time from start to end?"""
        first = bisect.bisect_right(self.changes, (start, True)) - 1
        return any(value for time, value in self.changes[max(first, 0):] if time <= end)

    def beginnings(self, start: float, end: float) -> list[float]:
        """When it came to be so, from start to end."""
        return [time for time, value in self.changes if value and start <= time <= end]

    def over(self, time: float) -> float:
        """When it was so no more; the time itself if it was not so then."""
        at = bisect.bisect_right(self.changes, (time, True)) - 1
        return time if at < 0 or not self.changes[at][1] else self.changes[at + 1][0] if at + 1 < len(self.changes) else float("inf")


class Facts:
    def __init__(self, events: list[Event]) -> None:
        self.events = sorted(events, key=lambda e: e.time)
        self.end = self.events[-1].time if self.events else 0.0
        self.messages: dict[tuple[str, int], Message] = {}
        self.got: dict[str, list[Got]] = defaultdict(list)
        self.sessions: dict[str, Session] = {}
        self.starts: dict[int, list[float]] = defaultdict(list)     # of each node, as its log has them
        self.kills: dict[int, list[float]] = defaultdict(list)
        self.stops: dict[int, list[float]] = defaultdict(list)      # by SIGTERM, as its log has them
        self.dead: dict[tuple[int, int], Intervals] = defaultdict(Intervals)        # by (who says so, of whom)
        self.unlinked: dict[tuple[int, int], Intervals] = defaultdict(Intervals)
        self.troubled: dict[int, Intervals] = defaultdict(Intervals)    # a fault is at work on the node, or on its links
        self.cut: dict[frozenset[int], Intervals] = defaultdict(Intervals)      # the way between two nodes is not as it should be
        self.lossy = Intervals()        # packets between all nodes are lost at random
        self.hurt: dict[int, Intervals] = defaultdict(Intervals)        # the node itself does not run as it should
        self.nodes = {e.node for e in self.events if isinstance(e, Verdict)}
        self._at_work: Counter[int] = Counter()     # how many are, while the events are read: one may end before the other
        self.restarting: dict[int, Intervals] = defaultdict(Intervals)  # its process is ended by the test
        self.stalled: dict[int, Intervals] = defaultdict(Intervals)
        self.full: dict[int, Intervals] = defaultdict(Intervals)
        self.connected: set[tuple[str, int]] = {(e.client, e.connection) for e in self.events if isinstance(e, Connected)}
        self.ends = {(e.client, e.connection): e for e in self.events if isinstance(e, Ended)}
        self.unread: dict[tuple[str, str, int], list[Unread]] = defaultdict(list)   # by client, topic and number
        by_client: dict[str, list[Event]] = defaultdict(list)
        for event in self.events:
            if isinstance(event, (Sent, Answered, GivenUp)):
                self._message(event)
            elif isinstance(event, Got):
                self.got[event.client].append(event)
            elif isinstance(event, Unread):
                self.unread[event.client, event.topic, event.number].append(event)
            elif isinstance(event, (Verdict, Fault)):
                self._trouble(event)
            elif isinstance(event, (Connecting, Connected, Ended, Subscribing, Subscribed)):
                by_client[event.client].append(event)
        for client, events_of_client in by_client.items():
            self.sessions[client] = Follower(client, self.end).follow(events_of_client)

    def _message(self, event: Sent | Answered | GivenUp) -> None:
        key = event.topic, event.number
        if isinstance(event, Sent):
            message = self.messages.setdefault(key, Message(*key, event.client, event.qos, event.retain))
            message.sent.append((event.time, event.node))
        elif isinstance(event, Answered):
            self.messages[key].answered = event
        else:
            self.messages[key].given_up = event.time

    def _trouble(self, event: Verdict | Fault) -> None:
        if isinstance(event, Fault):
            if event.kind == "loss":
                self.lossy.set(event.time, not event.over)
            for node in event.nodes:
                self._at_work[node] += -1 if event.over else 1
                self.troubled[node].set(event.time, self._at_work[node] > 0)
                if event.kind in NETWORK:
                    for other in (self.nodes if event.kind == "isolate" else set(event.nodes)) - {node}:
                        self.cut[frozenset((node, other))].set(event.time, not event.over)
                elif event.kind not in ("clock", "full"):
                    self.hurt[node].set(event.time, not event.over)
                if event.kind in STOPS_PROCESS:
                    self.restarting[node].set(event.time, not event.over)
                    if not event.over:
                        self.kills[node].append(event.time)
                        self._unlink(node, event.time)
                elif event.kind in ("stall", "full"):
                    {"stall": self.stalled, "full": self.full}[event.kind][node].set(event.time, not event.over)
        elif event.state == "stopping":
            self.stops[event.node].append(event.time)
            self.restarting[event.node].set(event.time - LOG_SECONDS, True)
            self._unlink(event.node, event.time)
        elif event.node == event.other:     # it has started and knows nobody
            self.restarting[event.node].set(event.time, False)
            self.starts[event.node].append(event.time)
            for node in {b for a, b in self.unlinked if a == event.node}:
                self.dead[event.node, node].set(event.time, False)
        elif event.state in ("linked", "unlinked"):
            self.unlinked[event.node, event.other].set(event.time - LOG_SECONDS * (event.state == "unlinked"),
                                                       event.state == "unlinked")
        else:
            self.dead[event.node, event.other].set(event.time - LOG_SECONDS * (event.state != "up"), event.state == "dead")

    def _unlink(self, node: int, time: float) -> None:
        """Its process ends; the next one says when it has links."""
        for other in self.nodes - {node}:
            self.unlinked[node, other].set(time, True)

    # ------------------------------------------------------------ questions

    def can_reach(self, source: int, target: int, start: float, end: float) -> bool:
        """Nothing was in the way of messages between two nodes for this time, not even a full disk."""
        return self._is_open(source, target, start, end) and not any(self.full[node].ever(start, end) for node in (source, target))

    def had_peace(self, source: int, targets: set[int], start: float, end: float, seconds: float) -> bool:
        """Somewhere between start and end a node could reach all these nodes for so long without a break."""
        while start + seconds <= end:
            if targets and all(self.can_reach(source, target, start, start + seconds) for target in targets):
                return True
            start += STEP_SECONDS
        return False

    def were_together(self, nodes: set[int], start: float, end: float, seconds: float) -> bool:
        """Somewhere between start and end all these nodes could reach each other for so long without a break."""
        while start + seconds <= end:
            if all(self.can_reach(one, other, start, start + seconds) for one in nodes for other in nodes if one <= other):
                return True
            start += STEP_SECONDS
        return False

    def is_out_of_reach(self, source: int, target: int, asked: float, came: float) -> bool:
        """For a client's session, from its CONNECT to its CONNACK. A node with a full disk is, only if the client had to wait."""
        if came >= asked + WAITED_SECONDS:
            return not self.can_reach(source, target, asked, came)
        return not self._is_open(source, target, asked, came)

    def has_no_answer(self, source: int, target: int, start: float, end: float) -> bool:
        """At some time another node may not have answered. One with a full disk does."""
        return source != target and not self._is_open(source, target, start, end)

    def _is_open(self, source: int, target: int, start: float, end: float) -> bool:
        """Both nodes ran and had their link for this time, in deed and in their own eyes."""
        if self.hurt[source].ever(start, end) or self.hurt[target].ever(start, end):
            return False
        return source == target or not (
            self.cut[frozenset((source, target))].ever(start, end) or
            self.unlinked[source, target].ever(start, end) or self.unlinked[target, source].ever(start, end))

    def are_apart(self, one: int, other: int, start: float, end: float) -> bool:
        """At some time their link was cut, lost packets, or was away. A log tells of a cut late, and of a short one never."""
        return one != other and any(i.ever(start, end) for i in (self.cut[frozenset((one, other))], self.unlinked[one, other],
                                                                 self.unlinked[other, one]))

    def link_failures(self, one: int, other: int, start: float, end: float) -> list[float]:
        """When in this time their link was cut, or broke without the end of a process. One that loses packets and holds has not
        failed."""
        cuts = [time for time in self.cut[frozenset((one, other))].beginnings(start, end) if not self.lossy.ever(time, time)]
        breaks = [time for pair in ((one, other), (other, one)) for time in self.unlinked[pair].beginnings(start - LOG_SECONDS, end)
                  if not any(self.restarting[node].ever(time, time + LOG_SECONDS) for node in pair)]
        return sorted(cuts + [max(start, time) for time in breaks])

    def deaths(self, node: int, start: float, end: float) -> list[float]:
        """When its process was killed or told to stop in this time. A log tells of a stop a little later."""
        return sorted([time for time in self.kills[node] if start <= time <= end] +
                      [time for time in self.stops[node] if start <= time <= end + LOG_SECONDS])

    def stays_apart(self, source: int, target: int, start: float, end: float) -> bool:
        """Two nodes had no link at start, and none since until end."""
        return any(self.unlinked[pair].over(start) > max(start, end) for pair in ((source, target), (target, source)))

    def apart_until(self, one: int, other: int, time: float) -> float:
        """When two nodes that were apart at this time had a link again, which may be long after the end of a cut. The time itself
        if they were not apart."""
        obstacles = (self.cut[frozenset((one, other))], self.unlinked[one, other], self.unlinked[other, one])
        while (later := max(i.over(time) for i in obstacles)) > time:
            time = later
        return time

    def ran(self, node: int, start: float, end: float) -> bool:
        """Its process did nothing but its work."""
        return not self.restarting[node].ever(start, end) and not self.stalled[node].ever(start, end)

    def died(self, start: float, end: float) -> bool:
        return any(i.ever(start, end) for i in self.restarting.values())

    def store_failed(self, start: float, end: float) -> bool:
        return self.died(start, end) or any(i.ever(start, end) for i in self.full.values())


class Follower:
    """Follows one client through its events."""

    def __init__(self, client: str, end: float) -> None:
        self.client, self.end = client, end
        self.home: frozenset[int] = frozenset()     # where its session may be
        self.open: dict[str, Span] = {}
        self.is_there = False
        self.left = 0.0
        self.asked = 0.0
        self.subscribing: dict[str, float] = {}     # filter -> the last SUBSCRIBE

    def follow(self, events: list[Event]) -> Session:
        first = next(e for e in events if isinstance(e, Connecting))
        self.session = Session(self.client, first.clean, first.expiry)
        for event in events:
            if isinstance(event, Connecting):
                self.asked = event.time
                self._move(event.time, self.home | {event.node})
            elif isinstance(event, Connected):
                self._connected(event)
            elif isinstance(event, Ended):
                self._ended(event)
            elif isinstance(event, Subscribing):
                self.session.asked.setdefault(event.topic_filter, event.time)
                self.subscribing[event.topic_filter] = event.time
            elif isinstance(event, Subscribed):
                if self.is_there:
                    asked = self.subscribing.get(event.topic_filter, event.time)
                    self.session.visits[-1].grants.append(Grant(event.topic_filter, event.qos, asked, event.time))
                self._close(event.topic_filter, event.time)
                self.open[event.topic_filter] = Span(event.time, FOREVER, self.home)
                self.session.qos[event.topic_filter] = event.qos
        for name in list(self.open):
            self._close(name, FOREVER)
        if not self.is_there:
            self._lapse(self.end)
        return self.session

    def _move(self, time: float, home: frozenset[int]) -> None:
        if home != self.home:
            self.home = home
            for name in list(self.open):
                self._close(name, time)
                self.open[name] = Span(time, FOREVER, home)

    def _close(self, name: str, time: float) -> None:
        if span := self.open.pop(name, None):
            span.end = time
            self.session.spans[name].append(span)

    def _lapse(self, time: float) -> None:
        """The session was left long enough to be gone."""
        if self.session.clean or time > self.left + self.session.expiry - LOG_SECONDS:
            self.session.lapses.append(time)
            for name in list(self.open):
                self._close(name, self.left)

    def _connected(self, event: Connected) -> None:
        if self.is_there:       # it came again before it had noted that its connection was lost
            self.session.visits[-1].left, self.session.visits[-1].by = self.asked, "server"
        self._lapse(event.time)
        here = frozenset({event.node})
        if event.present or not self.session.visits:
            self._move(event.time, here)
        elif not self.session.clean:
            last = self.session.visits[-1]
            self.session.splits.append(Split(event.time, event.node, self.home - here or here, self.left,
                                             event.time if last.by == "forgotten" else last.noticed))
            if self.session.expiry < 60:    # the old one may expire before the two are merged
                self.session.lapses.append(event.time)
                for name in list(self.open):
                    self._close(name, event.time)
            else:                           # the old one stays subscribed, and the client will have the messages of both
                self._move(event.time, here)
        self.home = here
        self.session.visits.append(Visit(event.node, event.connection, self.asked, event.time, event.present))
        self.is_there = True

    def _ended(self, event: Ended) -> None:
        if self.is_there:
            self.left, self.is_there = event.time, False
            self.session.visits[-1].left, self.session.visits[-1].by = event.time, event.by
        else:
            self.session.attempts.append(Attempt(event.node, self.asked, event.time))
            if event.by != "refused":
                self.session.unanswered.append((self.asked, event.node))
