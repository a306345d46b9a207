# SPDX-License-Identifier: Apache-2.0
"""The will of a clean session comes when it is due, and only then. A device's last state is true. No I/O."""
from collections.abc import Callable

from facts import FOREVER, LOG_SECONDS, Session
from transcript import Connecting, Ended, Event, Got, LastState, Serving, Willing
from rules import KEPT_SECONDS, STORE_SECONDS, Rules

WILL_SECONDS = 1.5          # within which a will comes when nothing is in its way
START_SECONDS = 3.0         # for which a node that has started keeps the wills on its disk
SILENT_SECONDS = 1.0        # within which a node notices that it does not hear another one
MOMENT_SECONDS = 0.2        # within which a node stores that a will is over
RETRY_SECONDS = 0.4         # within which it tries again when its disk was full


def client_of(will: tuple[str, int]) -> tuple[str, int]:
    """The connection that a will belongs to."""
    topic, number = will
    return topic.removeprefix("w/"), number


def untrue_states(events: list[Event]) -> list[LastState]:
    """A subscriber that may have had a local session may get messages out of order, so then only retained states count."""
    had_local_sessions = any(isinstance(e, Serving) for e in events)
    return [e for e in events if isinstance(e, LastState) and e.shows_online != e.is_connected and (e.node or not had_local_sessions)]


class Wills(Rules):
    def judge_states(self) -> None:
        for state in untrue_states(self.facts.events):
            where = f"in the retained messages of node {state.node}" if state.node else "at a persistent subscriber"
            self._breach("state", state.time, state.device, f"wrongly shows as {'online' if state.shows_online else 'offline'} {where}")

    def judge(self, was_local: Callable[[str, float, float], bool]) -> None:
        """was_local: whether a client had a local session at some time from a start to an end, and so may miss a will."""
        due: dict[tuple[str, int], Ended] = {}
        tried = {(f"w/{e.client}", e.connection) for e in self.facts.events if isinstance(e, Connecting)}
        willing = {(e.client, e.connection): e for e in self.facts.events if isinstance(e, Willing)}
        ends = self.facts.ends
        for key, will in willing.items():
            if key in ends and ends[key].by != "client" and self.facts.sessions[will.client].clean:
                due[will.topic, will.number] = ends[key]
        # A node that stood still may find the next CONNECT before the DISCONNECT that lies in another socket.
        said_goodbye = {(f"w/{e.client}", e.connection) for e in ends.values()
                        if e.by == "client" and self.facts.ran(e.node, e.time - 0.1, e.time + 0.5)}
        for client, session in self.facts.sessions.items():
            if "w/#" not in session.asked:
                continue
            got = {(g.topic, g.number): g for g in self.facts.got[client] if g.topic.startswith("w/") and
                   self.facts.sessions[g.topic.removeprefix("w/")].clean}
            for key, found in got.items():
                if key in said_goodbye and self._is_goodbye_unheard(ends[client_of(key)], found):
                    self._excuse("will-unheard")
                elif key in said_goodbye and self._is_goodbye_unstored(session, ends[client_of(key)], key):
                    self._excuse("will-unstored")
                elif key not in tried - said_goodbye:
                    self._breach("will", found.time, client, "got a will that is not due", *key)
            for key, end in due.items():
                if key not in got and not was_local(client, end.time, FOREVER) and end.time + WILL_SECONDS < self.facts.end and \
                        self._is_will_owed(end):
                    self._breach("will", end.time, client, f"did not get the will of {end.client}", *key)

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

    def _is_will_owed(self, end: Ended) -> bool:
        """When nothing is in the way it comes soon."""
        if any(full.ever(end.time - STORE_SECONDS, end.time + STORE_SECONDS) for full in self.facts.full.values()):
            return False    # there is nobody to be told that it could not be stored
        return self._is_calm(end.time - 0.5, end.time + WILL_SECONDS)
