# SPDX-License-Identifier: Apache-2.0
"""The shortest story of a failure: of each kind of breach the first one, with what happened to the message and to the client,
and the faults around it."""
from checker import BREACHES, Breach, Judgement
from transcript import Answered, Connected, Ended, Event, Fault, GivenUp, Sent, Verdict

AROUND_SECONDS = 2.0
LINES_MAX = 16


def tell(events: list[Event], judgement: Judgement) -> list[str]:
    lines, told = [], set()
    for breach in judgement.breaches:
        if breach.kind not in told:
            told.add(breach.kind)
            count = sum(b.kind == breach.kind for b in judgement.breaches)
            lines.append(f"{breach.kind} ({count}): {BREACHES[breach.kind]}")
            lines += [f"  {line}" for line in _of(events, breach)]
    return lines


def _of(events: list[Event], breach: Breach) -> list[str]:
    what = f"{breach.topic} number {breach.number}: " if breach.topic else ""
    lines = [f"{breach.time:.2f} s: {what}{breach.client} {breach.text}"]
    of_message = [e for e in events if isinstance(e, (Sent, Answered, GivenUp)) and
                  (e.topic, e.number) == (breach.topic, breach.number)]
    start = min([breach.time, *(e.time for e in of_message)]) - AROUND_SECONDS
    told = [(e.time, text) for e in of_message if (text := _text(e))]
    who = {breach.client, breach.topic[2:] if breach.topic.startswith("w/") else ""}
    connections = [e for e in events if isinstance(e, (Connected, Ended)) and e.client in who and e.time <= breach.time]
    told += [(e.time, _text(e)) for e in connections if e.time >= start or e is connections[-1]]
    first_fault = next((e.time for e in events if isinstance(e, Fault)), 0)
    told += [(e.time, _text(e)) for e in events if isinstance(e, (Fault, Verdict)) and
             max(start, first_fault) <= e.time <= breach.time and getattr(e, "state", "") not in ("linked", "unlinked")]
    told.sort()
    if len(told) > LINES_MAX:
        told = told[:LINES_MAX // 2] + [(told[LINES_MAX // 2][0], "...")] + told[-LINES_MAX // 2:]
    return lines + [f"  {time:6.2f} {text}" for time, text in told]


def _text(event: Event) -> str:
    if isinstance(event, Sent):
        return f"{event.client} sent it to node {event.node} with QoS {event.qos}{', again' if event.again else ''}"
    if isinstance(event, Answered):
        return f"{event.client} had the answer 0x{event.reason:02x} from node {event.node}"
    if isinstance(event, GivenUp):
        return f"{event.client} had to give it up: its session was gone"
    if isinstance(event, Connected):
        return f"{event.client} came to node {event.node}, session present: {event.present:d}"
    if isinstance(event, Ended):
        return f"{event.client} lost or left node {event.node} ({event.by}{f', 0x{event.reason:02x}' if event.reason > 0 else ''})"
    if isinstance(event, Verdict):
        if event.node == event.other:
            return f"node {event.node} {'is stopping' if event.state == 'stopping' else 'started'}"
        return f"node {event.node} says that {event.other} is {event.state}"
    if isinstance(event, Fault):
        return f"end of {event.kind}({'+'.join(str(n) for n in event.nodes)})" if event.over else event.text
    return ""
