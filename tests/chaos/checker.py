# SPDX-License-Identifier: Apache-2.0
"""Judges a transcript: what Covey's documents promise, and the exceptions that they name. No I/O.

rules.py has the breaches and the exceptions, each rules_*.py one part of the promises.
"""
from facts import Facts
from transcript import BanIgnored, Event, Unrest
from rules import BREACHES, EXCEPTIONS, UNJUDGED, Breach, Judgement
from rules_clean import CleanSessions
from rules_history import Histories
from rules_progress import Progress
from rules_retained import RetainedMessages
from rules_sessions import Sessions
from rules_stored import StoredMessages
from rules_wills import Wills

__all__ = ["BREACHES", "EXCEPTIONS", "UNJUDGED", "Breach", "Judgement", "judge"]


def judge(events: list[Event]) -> Judgement:
    facts, result = Facts(events), Judgement()
    sessions = Sessions(facts, result)
    sessions.judge()
    StoredMessages(facts, result, sessions.was_local).judge()
    Histories(facts, result, sessions.was_local).judge()
    CleanSessions(facts, result).judge()
    RetainedMessages(facts, result).judge()
    Progress(facts, result).judge()
    Wills(facts, result).judge(sessions.was_local)
    Wills(facts, result).judge_states()
    result.breaches += [Breach("unrest", e.time, f"node{e.node}" if e.node else "", e.text) for e in facts.events if isinstance(e, Unrest)]
    result.breaches += [Breach("ban", e.time, f"node{e.node}", "admitted it") for e in facts.events if isinstance(e, BanIgnored)]
    result.breaches.sort(key=lambda b: b.time)
    return result
