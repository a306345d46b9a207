# SPDX-License-Identifier: Apache-2.0
"""A large message for many connected persistent clients crosses a link once for each worker, and not for each client.
Clients that do not read take no memory from others."""
import random
import re
import select
import subprocess

from cluster import Cluster
from harness import Node, Raw, released, until, wire
from partitions import STORED, PartitionCase

DEVICES, IMAGE_BYTES = 96, 300_000
WITHOUT_SHARING = "42e3c245"
SETTINGS = {"cluster.without_majority": "refuse", "node.workers": 2, "mqtt.max_packet_size": "10MB", "histories.h.topic": "past"}


def link_bytes(nodes: Cluster) -> int:
    ends = " or ".join(f"src {address} or dst {address}" for address in nodes.addresses)
    return sum(map(int, re.findall(r"bytes_received:(\d+)", subprocess.check_output(["ss", "-tinH", ends], text=True))))


def spool_files(node: Node) -> int:
    with open(f"/proc/{node.process.pid}/maps", encoding="utf-8") as file:
        return file.read().count("/spool.")


class SharedPayloads(PartitionCase):
    def fleet(self, count: int, last_program: str | None = None) -> tuple[Cluster, list[Raw]]:
        """The devices use TCP, TLS and WebSocket."""
        self.needs_covey()
        nodes: Cluster = self.cluster(3, SETTINGS, start=False, disk=self.quiet_disk())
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

    def test_stalled_devices_read_their_images_from_the_spool(self) -> None:
        """Six of the sixteen images share a link, whose budget they fill. The edge then needs no other node for them."""
        nodes, _ = self.fleet(0)
        image, devices = random.Random(3).randbytes(7_000_000), []
        for n in range(16):
            devices.append(self.connected(nodes[0], f"device{n}", STORED, clean=False, tls=n % 2 == 1, ws=n % 4 > 1, timeout=60))
            devices[n].subscribe(f"image/{n}")
        publisher = self.connected(nodes[0], timeout=60)
        for n, device in enumerate(devices):
            publisher.publish(f"image/{n}", image[n:])
            self.assertTrue(select.select([getattr(device.sock, "sock", device.sock)], [], [], 60)[0], n)
        until(lambda: spool_files(nodes[0]), 30, "a file in the spool")
        nodes[1].kill()
        for n, device in enumerate(devices):
            self.expect([device], image[n:])
        until(lambda: not spool_files(nodes[0]), 30, "an empty spool")

    def test_readers_of_a_history_share_its_pages(self) -> None:
        nodes, _ = self.fleet(0)
        readers = [self.connected(nodes[n % 3], timeout=60) for n in range(DEVICES)]
        for reader in readers:
            reader.subscribe("$history/all/past", qos=1)
        image, publisher = random.Random(4).randbytes(IMAGE_BYTES), self.connected(nodes[0], timeout=60)
        publisher.publish("past", b"first", 1)
        self.expect(readers, b"first")
        before = link_bytes(nodes)
        publisher.publish("past", image, 1)
        self.expect(readers, image)
        self.assertLess((link_bytes(nodes) - before) // IMAGE_BYTES, DEVICES // 2)

    def test_large_jobs_beyond_the_budget_stay_in_their_backlog(self) -> None:
        """Each of 16 workers has 4 MiB for leased jobs, which the fifth job exceeds."""
        self.needs_covey()
        node = self.node({"node.workers": 16, "node.memory_limit": "4GB"})
        member = self.stored(node, "member")
        member.subscribe("$share/g/jobs", qos=1)
        member.disconnect()
        publisher, jobs = self.connected(node, timeout=60), [bytes([n]) * 900_000 for n in range(7)]
        for job in jobs:
            publisher.publish("jobs", job, 1)
        member = self.stored(node, "member")
        held = [member.recv(wire.PUBLISH) for _ in range(5)]
        member.send(wire.pingreq()).recv(wire.PINGRESP)
        self.assertEqual(len(member.poll(0.2)), 0)
        member.send(*(wire.ack(wire.PUBACK, job.pid) for job in held))
        self.expect([member], *jobs[5:])

    def test_nodes_of_the_release_before_get_whole_packets(self) -> None:
        nodes, devices = self.fleet(24, released(WITHOUT_SHARING))
        payloads = [b"before", random.Random(2).randbytes(20_000), b"after"]
        publisher = self.stored(nodes[0], "publisher")
        for payload in payloads:
            publisher.publish("fleet", payload, qos=2)
        self.expect(devices, *payloads)
