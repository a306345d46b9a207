# SPDX-License-Identifier: Apache-2.0
"""Messages that cost a rule its whole budget do not keep the other clients of the worker waiting."""
import unittest
from typing import Any

import wire
from partitions import PartitionCase

COSTLY = 8
SETTINGS = {"node.workers": 1, "rule_engine.rules": {"count": {"sql": """SELECT jq('[range(.n)] | length', payload) AS x FROM "j" """}}}


class Turns(PartitionCase):
    def check_turns(self, sender: Any, other: Any) -> None:
        """The other client's message, sent after the first costly one has arrived, is not the last."""
        other.subscribe("j")
        sender.send(*[wire.publish("j", b'{"n":1e9}')] * COSTLY)
        payloads = [other.wait(wire.PUBLISH).payload]
        other.publish("j", b'{"n":1}')
        payloads += [other.wait(wire.PUBLISH).payload for _ in range(COSTLY)]
        self.assertLess(payloads.index(b'{"n":1}'), COSTLY)

    def test_on_one_node(self) -> None:
        node = self.node(SETTINGS)
        self.check_turns(self.connected(node, "sender", timeout=60), self.connected(node, "other", timeout=60))

    def test_a_persistent_client_of_a_cluster(self) -> None:
        """Rules run on the node that leads the sender's partition, so that node has the other client."""
        nodes = self.replicated(SETTINGS)
        self.stored(nodes[0], "sender").close()
        leader = next(i for i in range(3) if nodes.sessions(i, "sender"))
        sender = self.connected(nodes[(leader + 1) % 3], "sender", [(wire.SESSION_EXPIRY, 3600)], clean=False, timeout=60)
        self.check_turns(sender, self.connected(nodes[leader], "other", timeout=60))


if __name__ == "__main__":
    unittest.main()
