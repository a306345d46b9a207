# SPDX-License-Identifier: Apache-2.0
"""A will comes when it is due, and only then. No I/O."""
from facts import LOG_SECONDS, Session
from history import Connected, Connecting, Ended, Got, Willing
from rules import CLAIM_SECONDS, STORE_SECONDS, Rules

WILL_SECONDS = 1.5          # within which a will comes when nothing is in its way
START_SECONDS = 3.0         # for which a node that has started keeps the wills on its disk
SILENT_SECONDS = 1.0        # within which a node notices that it does not hear another one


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
                elif key not in tried - said_goodbye:
                    self._breach("will", found.time, client, "got a will that is not due", *key)
            for key, end in due.items():
                if key not in got and end.time + WILL_SECONDS < self.facts.end and self._is_will_owed(session, end) and \
                        not self._went_elsewhere(end):
                    self._breach("will", end.time, client, f"did not get the will of {end.client}", *key)

    def _went_elsewhere(self, end: Ended) -> bool:
        """The client's next connection was to another node, while its own was down, stood still, was out of reach or had just started."""
        came = next((e for e in self.facts.events if isinstance(e, Connected) and e.client == end.client and e.time > end.time), None)
        if came is None or came.node == end.node:
            return False
        start = next((time for time in self.facts.starts[end.node] if time > end.time - LOG_SECONDS), None)
        if not came.present and start is not None and start < came.time < start + START_SECONDS and \
                self.facts.restarting[end.node].ever(end.time - LOG_SECONDS, end.time):
            return self._excuse("will-at-start")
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
