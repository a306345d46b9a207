# SPDX-License-Identifier: Apache-2.0
"""The checks. Each is a function of what was observed, and returns its findings."""
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any

from facts import matches
from ledger import Ledger

ADMITTED = "connect"
NAMED_CLIENTS_MAX = 50      # in a row of a dry run
Rights = frozenset[str]     # what is allowed, such as "connect" and "publish p/a"; empty: the login is refused
Tables = Mapping[str, Mapping[str, list[str]]]      # node -> table -> rows


@dataclass(frozen=True)
class Finding:
    check: int
    text: str
    client: str = ""        # its kind: clean or persistent


@dataclass(frozen=True)
class Seen:
    """One client after a change."""
    name: str
    kind: str
    is_connected: bool
    rights: Rights | None                   # of its connection; None: it has no answer
    fresh: Mapping[str, Rights | None]      # of a new connection with its credentials, at each ready node
    before: Rights                          # of a new connection before the change
    ends: tuple[str, ...] = ()              # how the connections have ended that the step's cost does not name
    learns_of_denials: bool = True          # MQTT 3 does not tell a publisher


def nodes_run(ended: Mapping[str, int], reports: list[str]) -> Iterator[Finding]:
    """ended: the exit status of each node that has ended by itself, or has not stopped cleanly."""
    for report in reports:
        summary = re.search(r"SUMMARY: .*|.*runtime error.*", report)
        yield Finding(1, f"{summary[0] if summary else 'a sanitizer has reported'}\n{report}")
    for node, status in ended.items():
        yield Finding(1, f"{node} has ended with status {status}")


def rights_are_fresh(client: Seen) -> Iterator[Finding]:
    if not client.is_connected:
        return
    for node, fresh in client.fresh.items():
        if client.rights is None or fresh is None:
            yield Finding(2, f"{client.name} gets no verdicts" if fresh is not None else f"a new {client.name} gets no verdicts at {node}")
        elif not fresh:
            yield Finding(2, f"{client.name} is still connected, and its login is refused at {node}", client.kind)
        elif differing := sorted(r for r in client.rights ^ fresh if client.learns_of_denials or not r.startswith("publish")):
            has = ", ".join(f"{'has' if r in client.rights else 'lacks'} {r}" for r in differing)
            yield Finding(2, f"{client.name} {has}, unlike a new connection at {node}", client.kind)


def stays_connected(client: Seen) -> Iterator[Finding]:
    """Only a client that loses a right may notice a change."""
    answers = [fresh for fresh in client.fresh.values() if fresh is not None]
    if client.ends and all(fresh and client.before <= fresh for fresh in answers):
        yield Finding(3, f"{client.name} has lost no right, and was disconnected: {client.ends[0]}", client.kind)


def nothing_is_missing(ledger: Ledger, acknowledged: Mapping[str, int], offline: Collection[str]) -> Iterator[Finding]:
    """acknowledged: how many messages of each topic are due."""
    for (destination, topic), flow in ledger.flows.items():
        if flow.complete < acknowledged.get(topic, 0) and destination not in offline:
            yield Finding(4, f"{destination} lacks message {flow.complete} of {topic}")


def _differences(ours: Mapping[str, list[str]], theirs: Mapping[str, list[str]]) -> Iterator[str]:
    for table, rows in ours.items():
        if rows != theirs[table]:
            yield f"{table}: {[r for r in rows if r not in theirs[table]][:3]} and {[r for r in theirs[table] if r not in rows][:3]}"


def is_unchanged(before: Tables, after: Tables, cause: str) -> Iterator[Finding]:
    for node in after:
        for difference in _differences(before[node], after[node]):
            yield Finding(5, f"{cause} has changed {node}, in {difference}")


def nodes_agree(tables: Tables) -> Iterator[Finding]:
    first, *others = tables
    for node in others:
        for difference in _differences(tables[first], tables[node]):
            yield Finding(5, f"{first} and {node} differ in {difference}")


def holds_everywhere(before: Tables, after: Tables, call: str) -> Iterator[Finding]:
    for node in after:
        if after[node] == before[node]:
            yield Finding(5, f"{call} has succeeded, and has changed nothing on {node}")
    yield from nodes_agree(after)


def health_is_true(is_healthy: bool, logins: Mapping[str, bool], replicas: list[list[str]], running: Collection[str]) -> Iterator[Finding]:
    """logins: whether valid devices get in at each node. replicas: the nodes of each partition."""
    if not is_healthy:
        return
    for node in (node for node, is_admitted in logins.items() if not is_admitted):
        yield Finding(6, f"the cluster is called healthy, and a valid device cannot log in at {node}")
    for number, nodes in enumerate(replicas):
        if sum(node in running for node in nodes) - 1 <= len(nodes) // 2:
            yield Finding(6, f"the cluster is called healthy, and partition {number} on {nodes} would not survive the loss of a node")


def is_closed(fresh: Mapping[str, Mapping[str, Rights | None]], at_rest: Rights, open_listeners: Collection[str]) -> Iterator[Finding]:
    """Between two steps, the rights are known without asking the cluster. fresh: of each user's new connections, at each node."""
    for user, nodes in fresh.items():
        for node in (node for node, rights in nodes.items() if rights != at_rest):
            yield Finding(7, f"after the step, {user} has {sorted(nodes[node] or ())} at {node}")
    for listener in open_listeners:
        yield Finding(7, f"after the step, {listener} admits anybody")


@dataclass(frozen=True)
class Outcome:
    """What a change has done to a client that was connected."""
    name: str
    before: Rights
    after: Rights | None    # of a new connection; None: its listener does not answer
    is_disconnected: bool
    is_persistent: bool = False


def _is_about(row: Mapping[str, Any], right: str) -> bool:
    action, area = right.split()
    return row["action"] == action and matches(row["name"], f"{area}/{'in' if action == 'subscribe' else 'out'}")


def _names(row: Mapping[str, Any], client: str) -> bool:
    return client in row.get("clients", ())


def _may_count(row: Mapping[str, Any], client: str) -> bool:
    """A row names only its first clients."""
    return _names(row, client) or len(row.get("clients", ())) == NAMED_CLIENTS_MAX < row["count"]


def _rights_were_foretold(client: str, verb: str, rows: list[Mapping[str, Any]], changed: Rights, areas: Collection[str],
                          known: tuple[str, ...]) -> Iterator[Finding]:
    """A row with a wider filter, such as #, is about the topics that no narrower entry names. So it need not apply to any area."""
    for right in sorted(changed):
        if right.startswith(known) and not any(_is_about(row, right) for row in rows):
            yield Finding(8, f"{client} {verb} {right}, and the dry run has not said so")
    for row in (row for row in rows if _names(row, client)):
        if (row["kind"] == "topics_lost" or row["name"].startswith(tuple(areas))) and not any(_is_about(row, right) for right in changed):
            yield Finding(8, f"the dry run has said of {client}, wrongly: {row['text']}")


def _judged_actions(dry_run: Mapping[str, Any], client: Outcome) -> tuple[str, ...]:
    """A session's leader judges its subscriptions. Only a node that gave no counts excuses a partition without a leader."""
    lacks_leader = dry_run.get("not_counted") and any(row["kind"] == "sessions_unknown" for row in dry_run.get("unknown", ()))
    return ("publish",) if client.is_persistent and lacks_leader else ("publish", "subscribe")


def client_was_foretold(dry_run: Mapping[str, Any], client: Outcome, areas: Collection[str]) -> Iterator[Finding]:
    """What the dry run says has to happen. What happens has to be said, unless the dry run says that it does not know."""
    def rows(*kinds: str) -> list[Mapping[str, Any]]:
        return [row for row in (*dry_run["cost"], *dry_run.get("unknown", ())) if row["kind"] in kinds and _may_count(row, client.name)]
    is_known = not rows("login_unknown", "rights_unknown")
    facts = {"disconnected": client.is_disconnected, **({} if client.after is None else {"refused": not client.after})}
    for word, has_happened in facts.items():
        found = rows(f"clients_{word}")
        if (is_known and not found) if has_happened else any(_names(row, client.name) for row in found):
            yield Finding(8, f"{client.name} is {'' if has_happened else 'not '}{word}, unlike in the dry run")
    known = _judged_actions(dry_run, client) if is_known else ()
    if client.after:
        yield from _rights_were_foretold(client.name, "loses", rows("topics_lost", "rights_lost"), client.before - client.after, areas, known)
        yield from _rights_were_foretold(client.name, "gains", rows("topics_gained"), client.after - client.before, areas, known)


def strangers_were_foretold(dry_run: Mapping[str, Any], listeners: Collection[str], opened: Collection[str]) -> Iterator[Finding]:
    """opened: those of the listeners that admit a client without a user name since the change."""
    named = {row["name"] for row in dry_run["cost"] if row.get("stranger") == "anonymous" and row["name"] in listeners}
    for listener in sorted(named ^ set(opened)):
        yield Finding(8, f"{listener} admits {'' if listener in opened else 'no '}strangers, unlike in the dry run")
