# SPDX-License-Identifier: Apache-2.0
"""One script of clients gives the same results on one worker, on four workers, and on three nodes."""
import itertools
from collections.abc import Sequence

from harness import Node, Raw, wire
from partitions import PartitionCase

QUEUE = 2
SETTINGS = {"mqtt.max_mqueue_len": QUEUE}
ROUNDS = 4      # with other client ids, and so with other workers and partitions


def reason_of(publisher: Raw, topic: str, qos: int, props: Sequence[object] = ()) -> int:
    publisher.send(wire.publish(topic, b"m", qos, 1, props_=props))
    reason: int = publisher.wait(wire.PUBACK if qos == 1 else wire.PUBREC).reason
    if qos == 2 and reason < 0x80:
        publisher.send(wire.ack(wire.PUBREL, 1))
        publisher.wait(wire.PUBCOMP)
    return reason


class TestSameResults(PartitionCase):
    def script(self, nodes: Sequence[Node]) -> None:
        places = itertools.cycle(nodes)
        for n, qos, connect in itertools.product(range(ROUNDS), (1, 2), (self.stored, self.connected)):
            topic = f"{connect.__name__}-{qos}-{n}"
            publisher = connect(next(places), f"publisher-{topic}")
            seen: dict[str, object] = {"nobody": reason_of(publisher, topic, qos)}
            offline = self.stored(next(places), f"offline-{topic}")
            offline.subscribe(topic, qos=qos)
            offline.disconnect()
            seen["until full"] = [reason_of(publisher, topic, qos) for _ in range(QUEUE + 2)]
            online = self.connected(next(places), f"online-{topic}")
            online.subscribe(topic, qos=qos)
            seen["one of two"] = reason_of(publisher, topic, qos), online.recv_publish().payload
            seen["expiry 0"] = reason_of(publisher, topic, qos, [(wire.MESSAGE_EXPIRY, 0)]), online.recv_publish().payload
            self.assertEqual(seen, {"nobody": 0x10, "until full": [0, 0, 0x97, 0x97], "one of two": (0, b"m"), "expiry 0": (0, b"m")}, topic)

    def test_one_worker(self) -> None:
        self.needs_covey()
        self.script([self.node({**SETTINGS, "node.workers": 1})])

    def test_four_workers(self) -> None:
        self.needs_covey()
        self.script([self.node({**SETTINGS, "node.workers": 4})])

    def test_three_nodes(self) -> None:
        self.script(self.replicated(SETTINGS).nodes)
