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

    def test_queues_of_slow_readers_leave_room_for_others(self) -> None:
        node = self.limited()
        publisher, *readers = (self.connected(node, timeout=WAIT) for _ in range(17))
        for reader in readers:
            reader.subscribe(reader.id, 1)
        reasons: set[int] = set()
        for reader in readers * 20:
            reasons |= {publisher.publish(reader.id, bytes(32_000), 1, expect=(0, 0x97)).reason for _ in range(26)}
            reader.recv_publish()       # a reader that took nothing would be disconnected
        self.assertEqual(reasons, {0, 0x97})
        newcomer = self.connected(node, timeout=WAIT)
        newcomer.subscribe("report", 1)
        publisher.publish("report", b"small", 1)
        newcomer.recv_publish("report")

        def refuses_with_an_alarm() -> bool:
            with node.client() as client:
                client.connect(will=wire.Will("gone", bytes(65_000)), expect=0x89)
            return ALARM in node.ask("alarms")

        until(refuses_with_an_alarm, WAIT, node.log)
        for reader in readers:
            reader.close()
        until(lambda: ALARM not in node.ask("alarms"), WAIT, node.log)

    def test_an_image_for_each_slow_device_is_dropped_or_waits_on_disk(self) -> None:
        node, image = self.limited(), bytes(8 * MB)
        publisher = self.connected(node, timeout=WAIT)

        def device_with_image(qos: int, expiry: int) -> Raw:
            device = self.connected(node, props=[(wire.SESSION_EXPIRY, expiry)], timeout=WAIT)
            device.subscribe(device.id, qos)
            publisher.publish(device.id, image, 1, expect=(0,) if expiry else (0, 0x97))
            return device

        clean = [device_with_image(number % 2, 0) for number in range(40)]
        persistent = [device_with_image(1, 3600) for _ in range(6)]
        for device in clean:
            device.close()
        self.assertTrue(all(device.recv_publish().payload == image for device in persistent))

    def test_an_image_for_each_offline_device_waits_on_disk(self) -> None:
        node = self.limited()
        publisher, names = self.connected(node, timeout=WAIT), [f"{number:04}" for number in range(64)]

        def device(name: str) -> Raw:
            return self.connected(node, client_id=name, clean=False, props=[(wire.SESSION_EXPIRY, 3600)], timeout=WAIT)

        for name in names:
            client = device(name)
            client.subscribe(name, 1)
            client.disconnect()
            publisher.publish(name, name.encode() * MB, 1)
        devices = [device(name) for name in names]
        with ThreadPoolExecutor(len(devices)) as pool:
            self.assertTrue(all(pool.map(lambda client: client.recv_publish().payload == client.id.encode() * MB, devices)))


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
