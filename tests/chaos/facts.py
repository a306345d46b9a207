# SPDX-License-Identifier: Apache-2.0
"""What follows from a transcript before anybody judges it: the life of each message, the connections and subscriptions
of each client, and which nodes could see each other. No I/O."""
import bisect
from collections import Counter, defaultdict
from dataclasses import dataclass, field

from transcript import Answered, Connected, Connecting, Ended, Event, Fault, GivenUp, Got, Sent, Subscribed, Subscribing, Verdict

LOG_SECONDS = 0.3       # a line in a log is read so much later at most
STEP_SECONDS = 0.05     # in which a transcript is searched for a time without trouble
FOREVER = float("inf")
STOPS_PROCESS = {"kill", "kill2", "killall", "power", "wipe", "olddisk", "wrongclock"}     # all of its nodes at once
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
    def ends(self) -> float:
        """When the publisher knew, or stopped asking."""
        return self.answered.time if self.answered else self.given_up if self.given_up is not None else FOREVER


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
    asked: dict[str, float] = field(default_factory=dict)       # filter -> the first SUBSCRIBE
    visits: list[Visit] = field(default_factory=list)
    attempts: list[Attempt] = field(default_factory=list)       # CONNECTs that were refused, or had no CONNACK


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

    def always(self, start: float, end: float) -> bool:
        return self.over(start) > end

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
        self.hurt: dict[int, Intervals] = defaultdict(Intervals)        # the node itself does not run as it should
        self.nodes = {e.node for e in self.events if isinstance(e, Verdict)}
        self._at_work: Counter[int] = Counter()     # how many are, while the events are read: one may end before the other
        self.restarting: dict[int, Intervals] = defaultdict(Intervals)  # its process is ended by the test
        self.stalled: dict[int, Intervals] = defaultdict(Intervals)
        self.full: dict[int, Intervals] = defaultdict(Intervals)
        self.ends = {(e.client, e.connection): e for e in self.events if isinstance(e, Ended)}
        by_client: dict[str, list[Event]] = defaultdict(list)
        for event in self.events:
            if isinstance(event, (Sent, Answered, GivenUp)):
                self._message(event)
            elif isinstance(event, Got):
                self.got[event.client].append(event)
            elif isinstance(event, (Verdict, Fault)):
                self._trouble(event)
            elif isinstance(event, (Connecting, Connected, Ended, Subscribing, Subscribed)):
                by_client[event.client].append(event)
        for client, events_of_client in by_client.items():
            self.sessions[client] = session_of(client, events_of_client)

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
            for node in event.nodes:
                self._at_work[node] += -1 if event.over else 1
                self.troubled[node].set(event.time, self._at_work[node] > 0)
                if event.kind in NETWORK:
                    for other in (self.nodes if event.kind == "isolate" else set(event.nodes)) - {node}:
                        self.cut[frozenset((node, other))].set(event.time, not event.over)
                elif event.kind not in ("clock", "full", "slow"):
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

    def had_majority(self, with_nodes: set[int], start: float, end: float, seconds: float) -> bool:
        """As were_together(), but one node that is not among `with_nodes` may be down or stand still for that time. Every partition
        has two of its three copies then."""
        while start + seconds <= end:
            away = [node for node in self.nodes - with_nodes if self.hurt[node].always(start, start + seconds)]
            if self.were_together(self.nodes - set(away[:1]), start, start + seconds, seconds):
                return True
            start += STEP_SECONDS
        return False

    def _is_open(self, source: int, target: int, start: float, end: float) -> bool:
        """Both nodes ran and had their link for this time, in deed and in their own eyes."""
        if self.hurt[source].ever(start, end) or self.hurt[target].ever(start, end):
            return False
        return source == target or not (
            self.cut[frozenset((source, target))].ever(start, end) or
            self.unlinked[source, target].ever(start, end) or self.unlinked[target, source].ever(start, end))

    def deaths(self, node: int, start: float, end: float) -> list[float]:
        """When its process was killed or told to stop in this time. A log tells of a stop a little later."""
        return sorted([time for time in self.kills[node] if start <= time <= end] +
                      [time for time in self.stops[node] if start <= time <= end + LOG_SECONDS])

    def ran(self, node: int, start: float, end: float) -> bool:
        """Its process did nothing but its work."""
        return not self.restarting[node].ever(start, end) and not self.stalled[node].ever(start, end)


def session_of(client: str, events: list[Event]) -> Session:
    """Follows one client through its events."""
    first = next(e for e in events if isinstance(e, Connecting))
    session, is_there, asked = Session(client, first.clean, first.expiry), False, 0.0
    subscribing: dict[str, float] = {}      # filter -> the last SUBSCRIBE
    for event in events:
        if isinstance(event, Connecting):
            asked = event.time
        elif isinstance(event, Connected):
            if is_there:        # it came again before it had noted that its connection was lost
                session.visits[-1].left, session.visits[-1].by = asked, "server"
            session.visits.append(Visit(event.node, event.connection, asked, event.time, event.present))
            is_there = True
        elif isinstance(event, Ended) and is_there:
            session.visits[-1].left, session.visits[-1].by, is_there = event.time, event.by, False
        elif isinstance(event, Ended):
            session.attempts.append(Attempt(event.node, asked, event.time))
        elif isinstance(event, Subscribing):
            session.asked.setdefault(event.topic_filter, event.time)
            subscribing[event.topic_filter] = event.time
        elif isinstance(event, Subscribed) and is_there:
            session.visits[-1].grants.append(Grant(event.topic_filter, event.qos, subscribing.get(event.topic_filter, event.time), event.time))
    return session
