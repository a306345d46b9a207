# SPDX-License-Identifier: Apache-2.0
"""The six checks. Each is a function of what was observed, and returns its findings."""
import re
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from ledger import Ledger

ADMITTED = "connect"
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
