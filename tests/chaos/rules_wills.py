# SPDX-License-Identifier: Apache-2.0
"""A will comes when it is due, and only then. No I/O."""
from facts import FOREVER, LOG_SECONDS, Session
from history import Connected, Connecting, Ended, Got, Willing
from rules import CLAIM_SECONDS, KEPT_SECONDS, STORE_SECONDS, Rules

WILL_SECONDS = 1.5          # within which a will comes when nothing is in its way
START_SECONDS = 3.0         # for which a node that has started keeps the wills on its disk
SILENT_SECONDS = 1.0        # within which a node notices that it does not hear another one
MOMENT_SECONDS = 0.2        # within which a node stores that a will is over
RETRY_SECONDS = 0.4         # within which it tries again when its disk was full


def client_of(will: tuple[str, int]) -> tuple[str, int]:
    """The connection that a will belongs to."""
    topic, number = will
    return topic.removeprefix("w/"), number


class Wills(Rules):
    def judge(self) -> None:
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
                elif key in said_goodbye and self._is_goodbye_unstored(session, ends[client_of(key)], key):
                    self._excuse("will-unstored")
                elif key not in tried - said_goodbye:
                    self._breach("will", found.time, client, "got a will that is not due", *key)
            for key, end in due.items():
                if key not in got and self._is_due_in_time(end) and self._is_will_owed(session, end) and not self._went_elsewhere(end):
                    self._breach("will", end.time, client, f"did not get the will of {end.client}", *key)

    def _went_elsewhere(self, end: Ended) -> bool:
        """The client's next connection was to another node, while its own was down, stood still, was out of reach or had just started."""
        came = next((e for e in self.facts.events if isinstance(e, Connected) and e.client == end.client and e.time > end.time), None)
        if came is None or came.node == end.node or self._was_due_from_its_copy(end, came.time):
            return False
        if self._was_dropped_at_start(end, came):
            return self._excuse("will-at-start")
        is_away = not self.facts.ran(end.node, came.time - CLAIM_SECONDS, came.time) or any(
            self.facts.unlinked[pair].ever(came.time - CLAIM_SECONDS, came.time) for pair in
            ((came.node, end.node), (end.node, came.node)))
        return is_away and self._excuse("will-elsewhere")

    def _was_dropped_at_start(self, end: Ended, came: Connected) -> bool:
        """The client got a new session while its node kept the will. A session is there before its CONNACK."""
        kept = self._kept_at_start(end)
        asked = next(v.asked for v in self.facts.sessions[end.client].visits if v.connection == came.connection)
        return kept is not None and not came.present and kept[0] < came.time and asked < kept[1]

    def _kept_at_start(self, end: Ended) -> tuple[float, float] | None:
        """From when to when the will waits at its node, if the process that had the connection ended with it. A node that dies
        again meanwhile keeps it again."""
        visit = next(v for v in self.facts.sessions[end.client].visits if v.connection == end.connection)
        down = min(self.facts.deaths(end.node, visit.asked, end.time), default=FOREVER)
        starts = [time for time in self.facts.starts[end.node] if time >= down]
        if not starts:
            return None
        last = starts[0]
        for start in starts[1:]:
            last = start if self.facts.deaths(end.node, last, last + START_SECONDS) else last
        return starts[0], last + START_SECONDS

    def _is_due_in_time(self, end: Ended) -> bool:
        """The history goes on for long enough to see the will."""
        kept = self._kept_at_start(end)
        return (kept[1] if kept else end.time) + WILL_SECONDS < self.facts.end

    def _was_due_from_its_copy(self, end: Ended, time: float) -> bool:
        """Well before this time all other nodes took the client's node for dead, and they had run together since the connection
        began. One of them had the copy of the will."""
        others, due = self.facts.nodes - {end.node}, time - CLAIM_SECONDS - WILL_SECONDS
        began = next(v.asked for v in self.facts.sessions[end.client].visits if v.connection == end.connection)
        return bool(others) and due > end.time and all(
            self.facts.dead[node, end.node].over(due) > due + WILL_SECONDS and
            self.facts.can_reach(node, end.node, began, began + CLAIM_SECONDS) and
            all(self.facts.can_reach(node, other, began, time) for other in others) for node in others)

    def _is_goodbye_unheard(self, end: Ended, found: Got) -> bool:
        """Somebody had lost sight of the client's node before, and took it for dead."""
        return any(self.facts.unlinked[by, node].ever(end.time, end.time + SILENT_SECONDS) and dead.ever(end.time, found.time)
                   for (by, node), dead in list(self.facts.dead.items()) if node == end.node)

    def _is_goodbye_unstored(self, session: Session, end: Ended, will: tuple[str, int]) -> bool:
        """The client's node died before it could store the goodbye. The will came after its next start, and not later than the
        subscriber had to have it."""
        came = min(got.time for got in self.facts.got[session.client] if (got.topic, got.number) == will)
        death = min(self.facts.deaths(end.node, end.time, self._stored_by(end)), default=FOREVER)
        start = min((time for time in self.facts.starts[end.node] if time >= death), default=FOREVER)
        return start - LOG_SECONDS <= came and death < came and not any(
            self.facts.had_peace(visit.node, self.facts.nodes, max(start + START_SECONDS, visit.came), min(came, visit.left), KEPT_SECONDS)
            for visit in session.visits)

    def _stored_by(self, end: Ended) -> float:
        """When a node that goes on running has stored the end of a connection. Its disk may be full again before the next try."""
        full, stored = self.facts.full[end.node], end.time + MOMENT_SECONDS
        for since in full.beginnings(0, FOREVER):
            if since <= stored:
                stored = max(stored, full.over(since) + RETRY_SECONDS + MOMENT_SECONDS)
        return stored

    def _is_will_owed(self, session: Session, end: Ended) -> bool:
        """When nothing is in the way it comes soon. With a session it is stored, and comes late if its node was away; only
        a subscriber that was taken for dead may miss it."""
        if any(full.ever(end.time - STORE_SECONDS, end.time + STORE_SECONDS) for full in self.facts.full.values()):
            return False    # there is nobody to be told that it could not be stored
        if self.facts.sessions[end.client].clean:
            return self._is_calm(end.time - 0.5, end.time + WILL_SECONDS)
        return not any(dead.ever(end.time - 0.5, self.facts.end) for (_, node), dead in self.facts.dead.items()
                       if node in self._places(session, end.time, self.facts.end))
