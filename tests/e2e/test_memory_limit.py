# SPDX-License-Identifier: Apache-2.0
"""A node with little memory: large uploads take turns, and near its limit it refuses work and recovers."""
import contextlib
import resource
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import Case, Node, Raw, release_build, until
from hostile import memory_kb
import wire

WAIT, MB = 60, 1 << 20
ALARM = "memory_nearly_full"


class LimitedNode(Node):
    def _prepare(self) -> None:
        super()._prepare()
        resource.setrlimit(resource.RLIMIT_STACK, (2 * MB, 2 * MB))     # the stacks of threads count as data
        resource.setrlimit(resource.RLIMIT_DATA, (256 * MB, 256 * MB))


def upload_together(cameras: list[Raw], image: bytes) -> None:
    """Each camera keeps its last byte back until all have sent the rest, or for a second."""
    start, together = wire.publish("images", image, 1, 1)[:-1], threading.Barrier(len(cameras))

    def upload(camera: Raw) -> None:
        camera.send(start)
        with contextlib.suppress(threading.BrokenBarrierError):
            together.wait(1)
        camera.send(image[-1:]).expect_ack(wire.PUBACK, 1, 0, 0x10)

    with ThreadPoolExecutor(len(cameras)) as pool:
        list(pool.map(upload, cameras))


@release_build
class DataLimit(Case):
    def limited(self) -> Node:
        self.needs_covey()
        node = LimitedNode({"mqtt.max_packet_size": "10MB"})
        self.addCleanup(node.remove)
        return node

    def test_uploads_that_exceed_the_memory_take_turns(self) -> None:
        node = self.limited()
        upload_together([self.connected(node, timeout=WAIT) for _ in range(40)], bytes(8 * MB))
        self.assertLess(memory_kb(node, "VmHWM") << 10, 128 * MB)

    def test_a_full_node_refuses_and_recovers(self) -> None:
        node = self.limited()
        publisher, bystander, *readers = (self.connected(node, timeout=WAIT) for _ in range(10))
        for reader in readers:
            reader.subscribe(reader.id, 1)

        def fill() -> None:
            for number in range(80):
                publisher.publish(readers[number % len(readers)].id, bytes(4 * MB), 1)

        with ThreadPoolExecutor(1) as pool:
            filling = pool.submit(fill)
            until(lambda: filling.done() or ALARM in node.ask("alarms"), WAIT, node.log)
            self.assertFalse(filling.done(), node.log())
            with node.client() as client:
                client.expect_closed(timeout=WAIT)
            bystander.publish("report", b"small", 1)
            for reader in readers:
                reader.close()
            filling.result()
        until(lambda: ALARM not in node.ask("alarms"), WAIT, node.log)
        self.connected(node)


class Turns(Case):
    def test_stalled_uploads_give_way(self) -> None:
        """The stalled packets announce so much that a sanitizer's memory fits within the limit."""
        self.needs_covey()
        node = self.node({"node.workers": 1, "node.memory_limit": "2GB", "mqtt.max_packet_size": "200MB"}, tls=True)
        reader, *stalled = (self.connected(node, timeout=WAIT) for _ in range(3))
        reader.subscribe("images")
        for client in stalled:
            client.send(wire.pingreq(), wire.packet(wire.PUBLISH, 0, bytes(10_000), length=150 * MB)).recv(wire.PINGRESP)
        image = bytes(range(256)) * 1200
        with node.client() as leaver:
            leaver.connect()
            leaver.send(wire.publish("images", image)[:10_000])
        cameras = [self.connected(node, timeout=WAIT, **transport) for transport in ({}, {"tls": True}, {"ws": True})]
        cameras.append(self.connected(node, timeout=WAIT, connect={"keep_alive": 2}))
        upload_together(cameras, image)
        self.assertEqual([reader.recv_publish().payload == image for _ in cameras], [True] * len(cameras))
        stalled[0].expect_disconnect(0x89)


if __name__ == "__main__":
    unittest.main()
