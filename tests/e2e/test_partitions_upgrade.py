# SPDX-License-Identifier: Apache-2.0
"""Clusters of the releases upgrade node by node. The sessions of 0.1.0 are imported into the partitions."""
import collections
import contextlib
import shutil
import signal
import threading
from collections.abc import Callable

import replicated_format_1
from cluster import Cluster
from harness import LAST_RELEASE, RELEASE, RELEASE_0_2_0, RELEASE_0_3_0, released, until
from partitions import Device, local_sessions, run
from test_partitions_verdicts import DENIED, acl_file
from test_replicated_format import FilledCase
from wire import CONNACK, PUBACK, SESSION_EXPIRY, SUBACK, ack, connect, publish, subscribe

BACKLOG = 300
OUT_OF_SERVICE_SECONDS_MAX = 60


class Intruder(threading.Thread):
    """Persistent clients that ask each node in turn for what the ACL denies."""

    def __init__(self, nodes: Cluster) -> None:
        super().__init__()
        self.nodes, self.is_over = nodes, threading.Event()
        self.answers = collections.Counter[int]()

    def run(self) -> None:
        for n in range(1_000_000):
            if self.is_over.wait(0.01):
                return
            with contextlib.suppress(OSError, AssertionError), self.nodes[n % 3].client() as client:     # the node may be down
                client.connect(f"intruder{n % 25}", [(SESSION_EXPIRY, 3600)], clean=False)
                client.send(publish("closed/x", b"", 1, 1), subscribe(2, [("closed/#", 1)]))
                for _ in range(2):
                    answer = client.recv()
                    if answer.type in (PUBACK, SUBACK):
                        self.answers[answer.reason if answer.type == PUBACK else answer.reasons[0]] += 1

    def stop(self) -> None:
        self.is_over.set()
        self.join()


class TestRollingUpgrade(FilledCase):
    def old_cluster(self, release: str = RELEASE, **settings: object) -> Cluster:
        self.needs_covey()
        nodes: Cluster = self.cluster(3, {"mqtt.max_mqueue_len": 0, **settings}, start=False)
        for node in nodes:
            node.program = released(release)
        return nodes.start()

    @staticmethod
    def reconnect(nodes: Cluster, devices: list[Device]) -> None:
        """Each device without a connection tries one node, as behind a load balancer."""
        for device in devices:
            if not device.client:
                device.tries += 1
                device.try_connect(nodes[device.tries % 3])

    def work(self, nodes: Cluster, devices: list[Device], is_done: Callable[[], bool]) -> None:
        def step() -> bool:
            self.reconnect(nodes, devices)
            for device in devices:
                device.to_publish += bool(device.qos) and device.published == device.to_publish and self.is_publishing
            return is_done()
        run(devices, step, may_end=nodes)

    def upgrade(self, nodes: Cluster, n: int, devices: list[Device]) -> None:
        node = nodes[n]
        if n < 2:       # the last node has no old one to give its sessions to
            self.assertEqual(node.cli("ctl", "cluster", "drain").returncode, 0)
            self.work(nodes, devices, lambda: nodes.status(n)["drain_left"] == 0)
        node.process.send_signal(signal.SIGTERM)
        self.work(nodes, devices, lambda: not node.is_alive())
        node.program = None
        node.spawn()
        self.work(nodes, devices, lambda: node.has_ctl() and all(nodes.is_linked(i) for i in range(3)))

    def test_a_client_comes_before_its_node_has_met_the_old_ones(self) -> None:
        nodes, props = self.old_cluster(), [(SESSION_EXPIRY, 3600)]
        device = self.connected(nodes[1], "early", props)
        device.subscribe("t", qos=1)
        device.disconnect()
        self.connected(nodes[1]).publish("t", b"kept", qos=1)
        nodes[0].stop()
        nodes[0].program = None
        nodes[0].env["COVEY_CLUSTER__WITHOUT_MAJORITY"] = "refuse"
        for n in (1, 2):
            nodes[n].freeze()
        with nodes[0].start().client() as client:
            client.send(connect("early", version=client.version, props_=props, clean=False))
            for n in (1, 2):
                nodes[n].thaw()
            self.assertEqual(client.recv(CONNACK).reason, 0x9C)
        self.assertEqual(self.connected(nodes[1], "early", props, clean=False).recv_publish().payload, b"kept")

    def test_an_import_after_a_crash_repeats_no_packet_id_that_the_client_may_have_open(self) -> None:
        self.needs_covey()
        single, props = self.node({"storage.commit_interval": "1s"}), [(SESSION_EXPIRY, 3600)]
        devices = [self.connected(single, name, props, clean=False) for name in ("idle", "busy")]
        for device in devices:
            device.subscribe("t", qos=2)
        publisher = self.connected(single)
        publisher.send(publish("t", b"stored", 1, 1))
        pids = [device.recv_publish(ack=False).pid for device in devices]
        devices[0].send(ack(PUBACK, pids[0]))
        publisher.wait(PUBACK)
        publisher.send(publish("t", b"only sent", 2, 2))
        pids = [device.recv_publish(ack=False).pid for device in devices]
        single.kill()
        nodes: Cluster = self.cluster(3, start=False)
        shutil.copytree(single.data, nodes[0].data, ignore=shutil.ignore_patterns("*.sock"), dirs_exist_ok=True)
        nodes.start().await_state("safe")
        until(lambda: not local_sessions(nodes[0]), 60, nodes.log)
        self.connected(nodes[1]).publish("t", b"new", qos=2)
        for name, pid in zip(("idle", "busy"), pids):
            device = self.connected(nodes[2], name, props, clean=False)
            new = next(packet for packet in (device.recv_publish() for _ in range(3)) if packet.payload == b"new")
            self.assertGreater(new.pid, pid)

    def test_node_by_node_from_0_1_0(self) -> None:
        self.upgrade_under_traffic(self.old_cluster(), "upgrading")

    def test_node_by_node_from_0_2_0(self) -> None:
        self.upgrade_with_acl(RELEASE_0_2_0)

    def test_node_by_node_from_0_3_0(self) -> None:
        self.upgrade_with_acl(RELEASE_0_3_0)

    def test_node_by_node_from_the_last_release(self) -> None:
        self.upgrade_with_acl(LAST_RELEASE)

    def test_a_node_of_0_3_0_shares_settings_blobs_and_backups(self) -> None:
        nodes: Cluster = self.cluster(3, replicated_format_1.SETTINGS, start=False)
        nodes[0].program = released(RELEASE_0_3_0)
        self.await_spread(nodes.start())
        nodes.await_state("safe")
        for setter, reader, value in ((nodes[0], nodes[1], "7"), (nodes[1], nodes[0], "8")):
            setter.cli("ctl", "config", "set", "mqtt.max_inflight", value).check_returncode()
            until(lambda: f": {value}  # cluster" in reader.ask("config", "get", "mqtt.max_inflight"), 30, nodes.log)
        replicated_format_1.fill(nodes)
        self.assertGreater(sum(node.counted("partitions.blobs.stored") for node in nodes[1:]), 0)
        for node in nodes[:2]:
            self.assertIn(f"{len(replicated_format_1.READERS) + 3} sessions", node.cli("ctl", "backup", f"{node.dir}/backup").stdout)
            nodes[0].cli("verify-backup", f"{node.dir}/backup").check_returncode()     # each member can restore it
        self.assert_whole(nodes)

    def upgrade_with_acl(self, release: str) -> None:
        """The ACL at no moment lets through what it denies."""
        acl = acl_file("deny all all closed/#\nallow all all\n")
        nodes = self.old_cluster(release, **{"cluster.without_majority": "refuse", "authorization.file": str(acl)})
        nodes.await_state("safe")
        intruder = Intruder(nodes)
        intruder.start()
        self.addCleanup(intruder.stop)
        self.upgrade_under_traffic(nodes, "safe")
        intruder.stop()
        self.assertEqual(set(intruder.answers), {DENIED}, intruder.answers)
        print(f"    {intruder.answers[DENIED]} requests were denied, and none was allowed")

    def upgrade_under_traffic(self, nodes: Cluster, mixed_state: str) -> None:
        publishers = [Device(f"pub{n}", 1 + n % 2) for n in range(4)]
        subscribers = [Device(f"sub{n}", 0) for n in range(6)]
        for n, device in enumerate(publishers + subscribers):
            self.addCleanup(device.leave)
            device.tries = n
            device.connect(nodes[n % 3])
            if not device.qos:
                device.client.subscribe("t/#", qos=2)
        away, working = subscribers[3:], publishers + subscribers[:3]
        for device in away:
            device.leave()
        self.is_publishing = True
        self.work(nodes, working, lambda: sum(p.published for p in publishers) > BACKLOG)
        for n in range(3):
            self.upgrade(nodes, n, working)
            if n < 2:
                self.work(nodes, working, lambda: nodes.state(0) == mixed_state)
        self.work(nodes, working, lambda: all(d.client for d in working) and nodes.state(0) == "safe")
        longest = max(d.longest_outage for d in working)
        self.is_publishing = False
        self.work(nodes, working + away, lambda: all(not p.flights and p.published == p.to_publish and
                                                     len(set(s.got[f"t/{p.name}"])) == p.published for p in publishers for s in subscribers))
        for publisher in publishers:
            for subscriber in subscribers:
                got = subscriber.got[f"t/{publisher.name}"]
                self.assertEqual(got if publisher.qos == 2 else list(dict.fromkeys(got)), list(range(publisher.published)))
        self.assertLess(longest, OUT_OF_SERVICE_SECONDS_MAX)
        for node in nodes:
            until(lambda: not local_sessions(node), 20, nodes.log)
        print(f"    {sum(p.published for p in publishers)} messages have reached all {len(subscribers)} subscribers; "
              f"the longest time without a connection: {longest:.1f} s")
