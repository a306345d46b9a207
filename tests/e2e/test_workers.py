# SPDX-License-Identifier: Apache-2.0
"""A cluster serves every kind of client with any number of workers, also with more workers than partitions."""
import subprocess

from harness import wire
from partitions import STORED, PartitionCase

CLIENTS = 60    # the kernel spreads them over the workers that accept


class Workers(PartitionCase):
    def test_clients_without_an_id(self) -> None:
        nodes = self.cluster(3, each={0: {"node.workers": 20}, 1: {"node.workers": 64}, 2: {"node.workers": 1}})
        subscriber = self.stored(nodes[2], "subscriber")
        subscriber.subscribe("t", qos=1)
        kinds = [{"version": wire.V311}, {"version": wire.V5}, {"version": wire.V5, "props": STORED}, {"version": wire.V5, "ws": True}]
        for n in range(CLIENTS * len(kinds)):
            client = self.connected(nodes[n // len(kinds) % 2], "", timeout=30, **kinds[n % len(kinds)])
            client.publish("t", b"%d" % n, qos=1)
            self.assertEqual(subscriber.recv_publish(timeout=30).payload, b"%d" % n)
            client.disconnect()
        subprocess.run(["mosquitto_pub", "-p", str(nodes[1].port), "-q", "1", "-t", "t", "-m", "last"], check=True, timeout=30)
        self.assertEqual(subscriber.recv_publish(timeout=30).payload, b"last")

    def test_an_assigned_id_finds_its_session_again(self) -> None:
        nodes = self.replicated({"node.workers": 20})
        for n in range(CLIENTS):
            first = self.connected(nodes[0], "", STORED, timeout=30)
            assigned = first.connack.prop(wire.ASSIGNED_ID)
            self.assertTrue(self.stored(nodes[n % 3], assigned).connack.session_present)
            first.expect_disconnect(0x8E, timeout=30)
