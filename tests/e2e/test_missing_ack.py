# SPDX-License-Identifier: Apache-2.0
"""A subscriber that leaves one message unacknowledged is not left silent when that packet id is due again."""
import unittest

from harness import Raw, until, wire
from mqttlib import V311
from partitions import PartitionCase

IDS, AT_ONCE = 65535, 3855


class MissingAck(PartitionCase):
    def receive(self, client: Raw, count: int) -> None:
        pids = [client.wait(wire.PUBLISH, 30).pid for _ in range(count)]
        client.send(*(wire.ack(wire.PUBACK, pid) for pid in pids if pid != 1))

    def test_on_three_nodes(self) -> None:
        nodes = self.replicated({"node.workers": 4, "mqtt.max_inflight": 2 * AT_ONCE}, disk=self.quiet_disk())
        self.await_spread(nodes)
        stored, clean = self.stored(nodes[0], "backend", keep_alive=0), self.connected(nodes[1], connect={"keep_alive": 0})
        publisher = self.connected(nodes[1], version=V311, timeout=60)
        for client in (stored, clean):
            client.subscribe("t", 1)
        batch = b"".join(wire.publish("t", b"", 1, n + 1, version=V311) for n in range(AT_ONCE))
        for _ in range(IDS // AT_ONCE):
            publisher.send(batch)
            for client in (stored, clean):
                self.receive(client, AT_ONCE)
            for _ in range(AT_ONCE):
                publisher.recv(wire.PUBACK)
        clean.barrier()
        publisher.publish("t", b"last", 1)
        last = clean.recv_publish(timeout=30)
        self.assertEqual((last.payload, last.pid), (b"last", 2))
        stored.expect_disconnect(0x82, timeout=60)
        until(lambda: "never acknowledged Packet Identifier 1, a message to t" in nodes[2].ask("why", "client", "backend"), 30,
              lambda: nodes[2].ask("why", "client", "backend"))
        back = self.stored(nodes[2], "backend")
        self.assertEqual([back.recv_publish(timeout=30).payload for _ in range(2)], [b"", b"last"])


if __name__ == "__main__":
    unittest.main()
