# SPDX-License-Identifier: Apache-2.0
"""A large message for many connected persistent clients crosses a link once for each worker, and not for each client."""
import random
import re
import subprocess

from cluster import Cluster
from harness import Raw, released
from partitions import STORED, PartitionCase

DEVICES, IMAGE_BYTES = 96, 300_000
WITHOUT_SHARING = "42e3c245"


def link_bytes(nodes: Cluster) -> int:
    ends = " or ".join(f"src {address} or dst {address}" for address in nodes.addresses)
    return sum(map(int, re.findall(r"bytes_received:(\d+)", subprocess.check_output(["ss", "-tinH", ends], text=True))))


class SharedPayloads(PartitionCase):
    def fleet(self, count: int, last_program: str | None = None) -> tuple[Cluster, list[Raw]]:
        """The devices use TCP, TLS and WebSocket."""
        self.needs_covey()
        nodes: Cluster = self.cluster(3, {"cluster.without_majority": "refuse", "node.workers": 2}, start=False, disk=self.quiet_disk())
        for node in nodes:
            node.tls = True
            node.configure(node.settings)
        nodes[2].program = last_program or nodes[2].program
        nodes.start().await_state("safe")
        self.await_spread(nodes)
        devices = [self.connected(nodes[n % 3], f"device{n}", STORED, clean=False, tls=n % 8 == 1, ws=n % 16 in (1, 2), timeout=60)
                   for n in range(count)]
        for device in devices:
            device.subscribe("fleet", qos=1)
        return nodes, devices

    def expect(self, devices: list[Raw], *payloads: bytes) -> None:
        for n, device in enumerate(devices):
            self.assertTrue([device.recv_publish(timeout=60).payload for _ in payloads] == list(payloads), n)

    def test_an_image_is_not_sent_for_each_device(self) -> None:
        """With QoS 0 no partition stores the image, so the links carry little else."""
        nodes, devices = self.fleet(DEVICES)
        image, publisher = random.Random(1).randbytes(IMAGE_BYTES), self.connected(nodes[0], timeout=60)
        before = link_bytes(nodes)
        publisher.publish("fleet", image)
        self.expect(devices, image)
        copies = (link_bytes(nodes) - before) // IMAGE_BYTES
        print(f"    {copies} copies on the links")
        self.assertIn(copies, range(2, DEVICES // 2))

    def test_nodes_of_the_release_before_get_whole_packets(self) -> None:
        nodes, devices = self.fleet(24, released(WITHOUT_SHARING))
        payloads = [b"before", random.Random(2).randbytes(20_000), b"after"]
        publisher = self.stored(nodes[0], "publisher")
        for payload in payloads:
            publisher.publish("fleet", payload, qos=2)
        self.expect(devices, *payloads)
