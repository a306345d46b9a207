# SPDX-License-Identifier: Apache-2.0
"""Pieces of transcripts for the tests of the checker."""
from transcript import Connected, Connecting, Event, Fault


def came(time: float, client: str, node: int, connection: int, present: bool, clean: bool = False) -> list[Event]:
    return [Connecting(time, client, node, connection, 5, clean, 3600), Connected(time + 0.01, client, node, connection, present)]


def fault(kind: str, nodes: tuple[int, ...], start: float, end: float) -> list[Event]:
    return [Fault(start, kind, nodes, False, ""), Fault(end, kind, nodes, True, "")]
