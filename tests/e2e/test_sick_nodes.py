# SPDX-License-Identifier: Apache-2.0
"""One node of three is full, slow, cut off or has a wrong clock. Clients of the others go on, and `covey ctl health` says what it is."""
import os
import pathlib
import re
import time
import urllib.error
import urllib.request
from typing import Any

import harness
import netns
from cluster import Cluster
from harness import Port, Raw, until, wire
from partitions import STORED, Device, PartitionCase, run
from test_clock_set import Clock
from test_history_admin import payloads, recorded, shown

SUBNET = "10.81.0"
IDS = [f"dev{n}" for n in range(24)]
REFUSE = {"cluster.without_majority": "refuse"}
HOUR = 3600


class SickCase(PartitionCase):
    def unstarted(self, settings: dict[str, object] | None = None, **options: Any) -> Cluster:
        """Three nodes with HTTP."""
        self.needs_covey()
        locks = [Port() for _ in range(3)]
        for lock in locks:
            self.addCleanup(lock.free)
        self.http = [lock.number for lock in locks]
        each = {i: {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port}"} for i, port in enumerate(self.http)}
        nodes: Cluster = self.cluster(3, {**REFUSE, **(settings or {})}, each=each, start=False, **options)
        return nodes

    def get(self, nodes: Cluster, i: int, path: str) -> tuple[int, str]:
        def ask() -> tuple[int, str]:
            try:
                with urllib.request.urlopen(f"http://127.0.0.1:{self.http[i]}{path}", timeout=20) as answer:
                    return answer.status, answer.read().decode()
            except urllib.error.HTTPError as error:
                return error.code, error.read().decode()
        found: tuple[int, str] = netns.inside(nodes[i].space, ask) if nodes[i].space else ask()
        return found

    def await_health(self, nodes: Cluster, status: int, *texts: str, at: int = 0) -> None:
        def says() -> bool:
            done = nodes[at].cli("ctl", "health")
            return done.returncode == status and all(text in done.stdout + done.stderr for text in texts)
        until(says, 90, lambda: nodes[at].cli("ctl", "health"))

    def devices(self, nodes: Cluster) -> list[Device]:
        """At the first two nodes, each subscribed to its own topic."""
        devices = [Device(name, 1 + n % 2) for n, name in enumerate(IDS)]
        for n, device in enumerate(devices):
            device.connect(nodes[n % 2])
            assert device.client
            device.client.subscribe(f"t/{device.name}", qos=2)
            self.addCleanup(device.leave)
        return devices

    def exchange(self, devices: list[Device], count: int = 10) -> None:
        """Each gets its next messages, and keeps its connection."""
        for device in devices:
            device.to_publish += count
        run(devices, lambda: all(not d.flights and set(d.got[f"t/{d.name}"]) == set(range(d.to_publish)) for d in devices))

    def fill_third_disk(self, nodes: Cluster, folder: str) -> pathlib.Path:
        """Queues 10 MB, and takes the rest of the disk by a file; that file."""
        absent = self.stored(nodes[0], "absent")
        absent.subscribe("big", qos=1)
        absent.disconnect()
        for _ in range(20):
            self.connected(nodes[0]).publish("big", bytes(500_000), qos=1)
        nodes[2].freeze()       # it may still be writing those messages
        ballast, room = pathlib.Path(folder, "ballast"), os.statvfs(folder)
        with ballast.open("wb") as file:
            os.posix_fallocate(file.fileno(), 0, room.f_bavail * room.f_frsize - (1 << 20))
        nodes[2].thaw()
        publisher = self.connected(nodes[0], timeout=30)
        until(lambda: publisher.publish("big", bytes(50_000), qos=1) and "raft room_low" in nodes[2].log(), 60, nodes[2].log)
        return ballast

    def await_no_leads(self, nodes: Cluster, i: int, devices: list[Device]) -> None:
        def has_none() -> bool:
            self.exchange(devices, 1)
            return nodes.leads(0).get(nodes.name(i), 0) == 0
        until(has_none, 60, nodes.told)


class Disks(SickCase):
    def test_a_full_node_steps_aside_and_comes_back(self) -> None:
        nodes, folder = self.unstarted(), self.mounted("96m")
        nodes[2].data = os.path.join(folder, "data")
        nodes[2].configure(nodes[2].settings)
        self.await_spread(nodes.start())
        devices = self.devices(nodes)
        self.await_health(nodes, 0, *(f"covey@n{n}: healthy" for n in (1, 2, 3)))
        ballast = self.fill_third_disk(nodes, folder)
        self.await_no_leads(nodes, 2, devices)
        self.await_health(nodes, 1, "covey@n3: store_full: ", "covey@n1: ", "Enlarge the disk")
        self.assertEqual([self.get(nodes, i, "/readyz")[0] for i in range(3)], [200, 200, 503])
        self.assertRegex(self.get(nodes, 2, "/metrics")[1], r"(?m)^covey_disk_free_bytes\S* \d{1,7}$")
        self.exchange(devices, 100)
        self.stored(nodes[0], "newcomer").publish("x", qos=1)
        ballast.unlink()
        self.await_health(nodes, 0)
        self.exchange(devices)

    def test_one_full_node_and_an_absent_one_cost_a_history_nothing(self) -> None:
        nodes, folder = self.unstarted(), self.mounted("96m")
        nodes[2].data = os.path.join(folder, "data")
        nodes[2].configure(nodes[2].settings)
        self.await_spread(nodes.start())
        ballast = self.fill_third_disk(nodes, folder)
        until(lambda: not nodes.leads(0).get(nodes.name(2)), 60, nodes.told)
        self.assertEqual(nodes[0].ask("history", "create", "plant", "t/#"), "ok\n")
        publisher = self.connected(nodes[0], timeout=40)
        for number in range(20):
            publisher.publish("t/x", b"%d" % number, qos=2)
        leader, other = nodes.nodes[:2] if shown(nodes[0])["node"] == nodes.name(0) else nodes.nodes[1::-1]
        other.kill()
        until(lambda: "node_down" in leader.ask("alarms", "list"), 60, leader.log)
        other.start()
        ballast.unlink()
        nodes.await_state("safe")
        self.assertEqual(until(lambda: payloads(recorded(leader)), 30, nodes.log), list(map(str, range(20))))

    def test_a_node_that_a_fill_does_not_fit_says_so_until_it_fits(self) -> None:
        nodes = self.unstarted({"storage.map_size": "32MB"})
        nodes[2].configure({**nodes[2].settings, "storage.map_size": "8MB"})
        nodes.start().await_state("safe")
        away = self.stored(nodes[0], "away")
        away.subscribe("big", qos=1)
        away.disconnect()
        nodes[2].stop()
        nodes.await_state("degraded")
        publisher = self.connected(nodes[0], timeout=40)
        for number in range(100):
            publisher.publish("big", b"%-100000d" % number, qos=1)
        nodes[2].start()
        self.await_health(nodes, 1, "covey@n3: store_full: The replica of a partition does not fit")
        until(lambda: "does not fit" in nodes[2].ask("alarms", "list"), 60, nodes.log)

        def pauses_long() -> bool:
            self.assertIn("store_full", nodes[2].ask("alarms", "list"))
            return any(int(ms) >= 2000 for ms in re.findall(r"fill_too_large .* pause_ms=(\d+)", nodes[2].log()))
        until(pauses_long, 60, nodes.log)
        self.connected(nodes[0], "away", timeout=40)        # a clean start deletes the queue
        self.await_health(nodes, 0)

    def test_a_slow_node_steps_aside_and_comes_back(self) -> None:
        nodes = self.unstarted()
        control = pathlib.Path(nodes[2].dir, "fault")
        nodes[2].env.update(LD_PRELOAD=harness.preloadable("tests/io/failing_disk.c"), COVEY_TEST_DISK_DIR=nodes[2].data,
                            COVEY_TEST_DISK_FAULT=str(control))
        self.await_spread(nodes.start())
        devices = self.devices(nodes)
        control.write_text("slow sync", encoding="ascii")
        self.await_no_leads(nodes, 2, devices)
        self.await_health(nodes, 1, "covey@n3: disk_slow: ")
        self.exchange(devices, 100)
        control.unlink()
        self.await_health(nodes, 0)
        self.exchange(devices)

    def test_a_drain_does_not_succeed_on_a_replica_that_is_needed(self) -> None:
        nodes = self.unstarted().start()
        self.stored(nodes[0], "lamp").disconnect()
        nodes[2].kill()
        nodes.await_state("degraded")
        self.assertEqual(nodes[0].cli("ctl", "cluster", "drain", "--wait", "3").returncode, 1)
        nodes[2].start()
        self.assertEqual(nodes[0].cli("ctl", "cluster", "drain", "--wait", "60", timeout=90).returncode, 0)


class Links(SickCase):
    def parted(self) -> Cluster:
        bridge = netns.Bridge(SUBNET)
        self.addCleanup(bridge.remove)
        nodes = self.unstarted(bridge=bridge)
        self.await_spread(nodes.start())
        return nodes

    def test_a_node_that_is_cut_off_is_not_ready_and_closes_all_persistent_connections(self) -> None:
        nodes = self.parted()
        clients = [self.stored(nodes[2], name) for name in IDS]
        nodes.cut(2)
        for client in clients:
            client.expect_closed(timeout=40)
        self.assertEqual(self.get(nodes, 2, "/readyz"), (503, "not ready: it reaches no majority of the copies of sessions\n"))
        self.assertEqual(self.get(nodes, 2, "/readyz?exclude=sessions"), (200, "ok\n"))
        self.await_health(nodes, 1, "covey@n3: no_quorum: ", at=2)
        self.await_health(nodes, 1, "covey@n1: session_copies: ", "node_down/covey@n3")
        nodes.mend(2)
        self.await_health(nodes, 0)

    def test_with_one_broken_link_the_node_that_all_reach_leads(self) -> None:
        nodes = self.parted()
        for i, other in ((0, 2), (2, 0)):
            netns.ip("-n", nodes[i].space, "route", "add", "blackhole", nodes.addresses[other].partition(":")[0])
        until(lambda: nodes.leads(1) == {nodes.name(1): 16}, 60, nodes.told)
        for name in IDS:
            for i in (0, 2):
                client: Raw = self.connected(nodes[i], name, STORED, False, timeout=30)
                client.publish("x", qos=1)
                client.disconnect()
        self.await_health(nodes, 1)


class Clocks(SickCase):
    def test_one_clock_that_is_ahead_after_a_power_cut_ends_no_session(self) -> None:
        nodes = self.unstarted().start()
        for name in IDS:
            self.stored(nodes[0], name).disconnect()
        for node in nodes:
            node.kill()
        nodes[2].env.update(Clock(nodes[2].dir, 8 * HOUR).env)
        self.await_spread(nodes.start())
        time.sleep(2)       # expired sessions are looked for once a second
        for name in IDS:
            self.assertTrue(self.stored(nodes[0], name).connack.session_present, name)


class Slips(SickCase):
    def filled(self) -> Cluster:
        nodes = self.unstarted().start()
        for name in IDS:
            client = self.stored(nodes[0], name)
            client.subscribe("news", qos=1)
            client.disconnect()
        self.connected(nodes[0]).publish("news", b"kept", qos=1)
        for node in nodes:
            node.kill()
        return nodes

    def test_all_nodes_get_new_names(self) -> None:
        nodes = self.filled()
        for i, node in enumerate(nodes):
            node.configure({**node.settings, "node.name": f"renamed@m{i}"})
        nodes.start()
        for name in IDS:
            self.assertEqual(self.stored(nodes[1], name).recv_publish("news").payload, b"kept")

    def test_a_node_with_replicated_sessions_does_not_start_without_its_cluster(self) -> None:
        node = self.filled()[0]
        node.configure({})
        self.assertNotEqual(node.spawn().process.wait(30), 0)
        self.assertIn("store has sessions of a cluster", node.log())

    def test_a_wrong_seed_is_named(self) -> None:
        own, nobody = Port(), Port()
        for lock in (own, nobody):
            self.addCleanup(lock.free)
        node = self.node({"cluster.bind": f"127.0.0.1:{own.number}", "cluster.static.seeds": f"127.0.0.1:{nobody.number}"})
        until(lambda: f"seed: The seed 127.0.0.1:{nobody.number} does not answer" in node.ask("health"), 40, lambda: node.ask("health"))
        self.assertIn(f"127.0.0.1:{nobody.number}; no answer", node.ask("cluster", "status"))

    def test_a_node_whose_only_seed_is_itself_serves(self) -> None:
        self.stored(self.cluster(1, REFUSE)[0], "lamp").publish("x", qos=1)


class Refusals(SickCase):
    def test_a_drain_fails_readiness_first_and_then_closes_without_a_refusal(self) -> None:
        nodes = self.unstarted({"cluster.drain_delay": "4s", "mqtt.temporary_refusal": "close"}).start()
        until(lambda: self.get(nodes, 0, "/readyz")[0] == 200, 30, nodes.told)
        clients = [self.stored(nodes[0], "lamp"), self.connected(nodes[0])]
        started = time.monotonic()
        self.assertIn("serves on for 4 s", nodes[0].ask("cluster", "drain"))
        self.assertEqual(self.get(nodes, 0, "/readyz"), (503, "not ready: its clients are being moved to other nodes\n"))
        clients.append(self.stored(nodes[0], "late"))
        for client in clients:
            client.expect_closed(timeout=30, allow=())
        self.assertGreater(time.monotonic() - started, 3.9)
        for version in (wire.V311, wire.V5):
            with nodes[0].client(version) as client:
                client.send(wire.connect("again", version))
                client.expect_closed(allow=())
