# SPDX-License-Identifier: Apache-2.0
"""At the end all nodes have the last retained message of each topic. No I/O."""
from collections import defaultdict

from facts import Message
from transcript import Connecting, Retained
from rules import Rules


class RetainedMessages(Rules):
    def judge(self) -> None:
        found: dict[str, dict[int, int]] = defaultdict(dict)
        nodes = {e.node for e in self.facts.events if isinstance(e, Connecting)}
        for event in self.facts.events:
            if isinstance(event, Retained):
                found[event.topic][event.node] = event.number
        sent: dict[str, list[Message]] = defaultdict(list)
        for message in self.facts.messages.values():
            if message.retain:
                sent[message.topic].append(message)
        for topic, messages in sent.items() if found else ():
            last = max((m.number for m in messages if m.is_accepted), default=0)
            uncertain = {m.number for m in messages if not m.is_accepted}
            values = {node: found[topic].get(node, 0) for node in nodes}
            if len(set(values.values())) > 1 or not set(values.values()) <= {last} | uncertain:
                self._breach("retained", self.facts.end, "", f"the last one is {last}, the nodes have {values}", topic, last)
