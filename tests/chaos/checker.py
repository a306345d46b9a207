# SPDX-License-Identifier: Apache-2.0
"""Judges a history: what Covey's documents promise, and the exceptions that they name. No I/O.

rules.py has the breaches and the exceptions, each rules_*.py one part of the promises.
"""
from facts import Facts
from history import Event, Unrest
from rules import BREACHES, EXCEPTIONS, Breach, Judgement
from rules_clean import CleanSessions
from rules_connections import Connections
from rules_deliveries import Deliveries
from rules_retained import RetainedMessages
from rules_wills import Wills

__all__ = ["BREACHES", "EXCEPTIONS", "Breach", "Judgement", "judge"]


def judge(events: list[Event]) -> Judgement:
    facts, result = Facts(events), Judgement()
    deliveries, connections = Deliveries(facts, result), Connections(facts, result)
    for client, session in facts.sessions.items():
        deliveries.judge(client, session)
        connections.judge(client, session)
    connections.judge_silences()
    CleanSessions(facts, result).judge()
    Wills(facts, result).judge()
    RetainedMessages(facts, result).judge()
    result.breaches += [Breach("unrest", e.time, f"node{e.node}" if e.node else "", e.text) for e in facts.events if isinstance(e, Unrest)]
    result.breaches.sort(key=lambda b: b.time)
    return result
