# SPDX-License-Identifier: Apache-2.0
"""One cluster meets a bad sector, an old snapshot, a wrong clock and a full disk, and nobody repairs anything."""
import pathlib

import store_pages
from bad_sectors import BadDisk
from cluster import Cluster
from harness import Node, until, wire
from loop_disk import LoopDisk
from partitions import PartitionCase
from test_clock_set import Clock
from test_full_disk import restart
from test_old_disk import snapshot_restore, snapshot_take
from test_takeover import figure

WAIT, DEVICES, HOUR = 90, [f"device-{n}" for n in range(16)], 3600


class FailingMachines(PartitionCase):
    def setUp(self) -> None:
        super().setUp()
        self.needs_covey()
        self.sent: list[bytes] = []
        self.nodes: Cluster = self.cluster(3, {"cluster.without_majority": "refuse", "node.workers": 4}, start=False)

    def publish(self, node: Node, payload: bytes) -> None:
        """One message is queued for each device, and one is delayed beyond the end of the test."""
        publisher = self.connected(node, timeout=WAIT)
        for topic in ("news", f"$delayed/{HOUR}/later"):
            until(lambda: publisher.publish(topic, payload, 1, expect=range(256)).reason < 0x80, WAIT, self.nodes.log)
        publisher.disconnect()
        self.sent.append(payload)

    def is_ban_told(self, node: Node) -> bool:
        """A node that is not ready may refuse the banned client in another way, but never admits it."""
        try:
            with node.client(timeout=WAIT) as client:
                reason = client.send(wire.connect("banned")).recv().reason
        except (OSError, AssertionError):
            return False
        self.assertNotEqual(reason, 0)
        return bool(reason == 0x8A)

    def await_cause(self, node: Node, cause: str) -> None:
        until(lambda: self.is_ban_told(node) and cause in node.cli("ctl", "health").stdout, WAIT, lambda: f"{node.cli('ctl', 'health')}\n{node.log()}")

    def test_nothing_is_lost_the_ban_holds_and_health_names_each_cause(self) -> None:
        first, second, third = nodes = self.nodes
        bad, small = BadDisk(self), LoopDisk(self)
        bad.give(first)
        third.data = f"{small.folder}/data"
        third.configure(third.settings)
        nodes.start()
        for name in DEVICES:
            device = self.stored(first, name)
            device.subscribe(["news", "later"], qos=1)
            device.disconnect()
        snapshot = snapshot_take(second)
        self.assertEqual(first.ask("ban", "add", "clientid", "banned", "--for", "1h"), "ok\n")
        until(lambda: all("banned" in node.ask("ban", "list") for node in nodes), WAIT, nodes.log)

        self.publish(first, b"before the bad sector")
        first.stop()
        store = pathlib.Path(first.data, "replicated", "store")
        bad.spoil(store, store_pages.tables(str(store))["state"][-1])
        self.await_cause(first.spawn(), "disk_read_error")
        nodes.start([])

        self.publish(second, b"before the restore")
        second.kill()
        snapshot_restore(second, snapshot)
        self.await_cause(second.spawn(), "store_outdated")
        nodes.start([])

        self.publish(second, b"before the wrong clock")
        second.kill()
        clock = Clock(second.dir, 2 * HOUR)
        second.env.update(clock.env)
        clock.reboot(second)
        self.await_cause(second.spawn(), f"clock_differs/{nodes.name(1)}")
        nodes.start([])

        self.publish(third, b"before the full disk")
        with small.kept_full():
            third.kill()
            restart(third)
            self.await_cause(third, "store_nearly_full")
            self.publish(first, b"the last one")
            for name in DEVICES:
                device, got = self.stored(third, name), dict[bytes, str]()
                while self.sent[-1] not in got:
                    message = device.recv_publish(timeout=WAIT)
                    self.assertEqual(message.topic, "news")
                    got[message.payload] = message.topic
                self.assertEqual(list(got), self.sent, name)
        small.free()
        until(lambda: third.has_ctl() and figure(nodes, "storage", "records.delayed") >= len(self.sent), WAIT, nodes.log)
