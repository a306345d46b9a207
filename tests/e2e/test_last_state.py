# SPDX-License-Identifier: Apache-2.0
"""Devices leave a node that stalls or is cut off. When it is back, the last will, "online" and event of each device are true."""
import json
import time

import netns
from cluster import Cluster
from harness import LAST_RELEASE, Node, Raw, mqttlib, released, until, wire
from partitions import STORED, PartitionCase
from test_rules_presence import PRESENCE

SUBNET = "10.82.1"
SETTINGS = {**PRESENCE, "node.workers": 4}
MOVED = [f"dev-{kind}{n}" for kind, count in (("clean", 6), ("stored", 16)) for n in range(count)]     # each node leads some
GONE = [f"dev-clean-gone{n}" for n in range(4)]
REPORTED_GONE = 0x83
FILTERS = ["state/+", "presence/+"]
TRUTH = {f"{kind}/{name}": name in MOVED for kind in ("state", "presence") for name in MOVED + GONE}


class View:
    """What a subscriber has last heard of each device."""

    def __init__(self, client: Raw) -> None:
        self.client = client
        self.is_online: dict[str, bool] = {}
        self.heard: list[tuple[str, bytes]] = []
        client.send(wire.subscribe(1, [(name, 1) for name in FILTERS]))

    def wrong(self) -> list[str]:
        while packets := self.client.poll(0.05):
            for p in (p for p in packets if p.type == wire.PUBLISH):
                self.client.send(wire.ack(wire.PUBACK, p.pid))
                self.heard.append((p.topic, p.payload))
                self.is_online[p.topic] = p.payload == b"online" if p.topic.startswith("state/") else \
                    json.loads(p.payload)["event"] == "client.connected"
        return [topic for topic, truth in TRUTH.items() if self.is_online.get(topic) != truth]

    def history(self, topic: str) -> list[bytes]:
        return [payload for name, payload in self.heard if name == topic]


class LastState(PartitionCase):
    def announced(self, node: Node, name: str) -> Raw:
        is_clean = "clean" in name
        client: Raw = self.connected(node, name, [] if is_clean else STORED, is_clean,
                                     {"will": wire.Will(f"state/{name}", b"offline", 1, True)}, timeout=30)
        try:
            client.publish(f"state/{name}", b"online", qos=1, retain=True)
        except mqttlib.Closed:      # it has connected before the late will reached the last node
            self.assertEqual([(p.type, p.reason) for p in client.inbox], [(wire.DISCONNECT, REPORTED_GONE)])
        return client

    def begin(self, nodes: Cluster) -> list[Raw]:
        self.await_spread(nodes)
        self.views = [View(self.stored(nodes[0], "watcher")), View(self.connected(nodes[1]))]
        return [self.announced(nodes[2], name) for name in MOVED + GONE]

    def move(self, nodes: Cluster) -> None:
        until(lambda: not any(nodes.name(2) in nodes.leads(i) or "" in nodes.leads(i) for i in (0, 1)), 30, nodes.told)
        self.devices = {name: self.announced(nodes[n % 2], name) for n, name in enumerate(MOVED)}
        self.announced(nodes[0], GONE[0]).close()

    def judge(self, nodes: Cluster) -> None:
        """A device that is closed announces itself again."""
        def wrong(views: list[View]) -> list[str]:
            for name, device in self.devices.items():
                if device.poll(0.001) or device.eof:
                    self.devices[name] = self.announced(nodes[0], name)
            closed = [name for name, device in self.devices.items() if device.eof]
            return closed + [topic for view in views for topic in view.wrong()]

        def histories(views: list[View]) -> str:
            return "".join(f"\nsubscriber {n} is wrong about {topic}: {view.history(topic)}"
                           for n, view in enumerate(views) for topic in view.wrong())

        def has_caught_up() -> bool:
            return not any("" in nodes.leads(i) for i in range(3)) and self.is_retained(nodes[0], "back")

        self.connected(nodes[2], timeout=30).publish("back", b"x", retain=True)
        until(has_caught_up, 60, nodes.told)
        until(lambda: not wrong(self.views), 30, lambda: histories(self.views))
        until(lambda: not wrong(self.views + self.retained(nodes)), 30, lambda: histories(self.views + self.retained(nodes)))

    def is_retained(self, node: Node, topic: str) -> bool:
        with self.connected(node) as client:
            client.subscribe(topic)
            return bool(client.poll(0.2))

    def retained(self, nodes: Cluster) -> list[View]:
        return [View(self.connected(node)) for node in nodes]

    def test_after_a_stall(self) -> None:
        nodes = self.replicated(SETTINGS)
        old = self.begin(nodes)
        nodes[2].freeze()
        self.addCleanup(nodes[2].thaw)
        wakes_at = time.monotonic() + 6
        for client in old:
            client.close()
        self.move(nodes)
        time.sleep(max(0, wakes_at - time.monotonic()))
        nodes[2].thaw()
        self.judge(nodes)

    def test_after_a_cut(self) -> None:
        self.needs_covey()
        bridge = netns.Bridge(SUBNET)
        self.addCleanup(bridge.remove)
        nodes = self.cluster(3, {**SETTINGS, "cluster.without_majority": "refuse"}, bridge=bridge)
        old = self.begin(nodes)
        alone = View(self.connected(nodes[2]))
        nodes.cut(2)
        self.move(nodes)
        for client in old:
            client.close()
        until(lambda: not {f"state/{name}" for name in GONE} & set(alone.wrong()), 20, "the node that is alone publishes its wills")
        nodes.mend(2)
        self.judge(nodes)

    def test_a_node_of_the_last_release_gets_no_frame_that_it_does_not_know(self) -> None:
        self.needs_covey()
        nodes = self.cluster(3, start=False)
        nodes[0].program = released(LAST_RELEASE)
        nodes.start()
        watcher = self.connected(nodes[0], timeout=30)
        devices = [self.announced(nodes[1], name) for name in GONE]
        watcher.subscribe("state/+")
        self.assertEqual([watcher.recv_publish().payload for _ in GONE], [b"online"] * len(GONE))
        self.assertEqual(nodes[2].stop(), 0)        # after a change of a link, a node asks before each will
        for device in devices:
            device.close()
            self.assertEqual(watcher.recv_publish().payload, b"offline")
        self.assertNotIn("malformed", nodes[0].log())
