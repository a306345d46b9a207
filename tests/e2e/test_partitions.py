# SPDX-License-Identifier: Apache-2.0
"""Replicated sessions on real nodes, when nodes end."""
import ctypes
import hashlib
import itertools
import shutil
import signal

from cluster import Cluster
from harness import until, wire
from partitions import QUICK_DEATHS, STORED, Device, PartitionCase, local_sessions, run

MESSAGES = 40   # of each publisher, in each round


def in_one_partition(count: int) -> list[str]:
    """Client ids, by the hash of node_partition() in a cluster with the default name."""
    sodium, digest = ctypes.CDLL("libsodium.so.23"), ctypes.create_string_buffer(8)
    key, names = hashlib.blake2b(b"covey", digest_size=16).digest(), []
    for name in (b"away%d" % n for n in range(100 * count)):
        sodium.crypto_shorthash(digest, name, ctypes.c_ulonglong(len(name)), key)
        names += [name.decode()] * (digest.raw[3] % 16 == 0)
    return names[:count]


class TrafficCase(PartitionCase):
    def devices(self, nodes: Cluster) -> tuple[list[Device], list[Device]]:
        """Publishers with QoS 1 and 2 and subscribers, on all nodes."""
        publishers = [Device(f"pub{n}", 1 + n % 2) for n in range(6)]
        subscribers = [Device(f"sub{n}", 0) for n in range(6)]
        for n, device in enumerate(publishers + subscribers):
            self.addCleanup(device.leave)
            device.connect(nodes[n % 3])
        for device in subscribers:
            assert device.client
            device.client.subscribe("t/#", qos=2)
        return publishers, subscribers

    @staticmethod
    def begin_round(publishers: list[Device], everybody: list[Device]) -> None:
        """Returns amid the traffic."""
        for device in publishers:
            device.to_publish += MESSAGES
        run(everybody, lambda: any(d.to_publish - d.published < MESSAGES // 2 for d in publishers))

    def assert_all_arrives(self, publishers: list[Device], subscribers: list[Device]) -> None:
        def is_done() -> bool:
            return all(not p.flights and len(set(s.got[f"t/{p.name}"])) == p.to_publish for p in publishers for s in subscribers)
        run(publishers + subscribers, is_done)
        for publisher in publishers:
            for subscriber in subscribers:
                got = subscriber.got[f"t/{publisher.name}"]
                first = got if publisher.qos == 2 else list(dict.fromkeys(got))
                self.assertEqual(first, list(range(publisher.to_publish)), f"{publisher.name} to {subscriber.name}")


class TestLosses(TrafficCase):
    def test_two_nodes_lose_their_disks_one_after_the_other(self) -> None:
        nodes = self.replicated()
        publishers, subscribers = self.devices(nodes)
        away, everybody = subscribers[4:], publishers + subscribers
        for device in away:
            device.leave()
        for lost in (2, 0):
            self.begin_round(publishers, everybody)
            stayed = [d for d in publishers if d.node is not nodes[lost]]
            moved = [d for d in everybody if d.node is nodes[lost]]
            nodes[lost].kill()
            shutil.rmtree(nodes[lost].data)
            run(everybody, lambda: all(not d.flights and d.published == d.to_publish for d in stayed), may_end=[nodes[lost]])
            print(f"    n{lost + 1} is killed and wiped; the longest pause of the other nodes' clients: "
                  f"{max(d.longest_pause for d in stayed):.2f} s")
            for device in moved:
                device.leave()
                device.connect(nodes[1], after_fault=True)
            nodes.start([lost])
            nodes.await_state("safe")
            self.assert_all_arrives(publishers, subscribers[:4])
        for device in away:
            device.connect(nodes[0])
        self.assert_all_arrives(publishers, subscribers)
        print(f"    {sum(p.published for p in publishers)} messages have reached all {len(subscribers)} subscribers")

    def test_clients_behind_a_mountpoint_go_on_at_a_leader_that_has_had_no_connect(self) -> None:
        nodes = self.replicated({"listeners.tcp.default.mountpoint": "tenant/"})
        publisher, subscriber = (Device(name, 2) for name in in_one_partition(2))
        for lost in range(3):       # one of them is the leader
            for device in (publisher, subscriber):
                self.addCleanup(device.leave)
                device.leave()
                device.connect(nodes[lost - 1])
            assert subscriber.client
            if not lost:
                subscriber.client.subscribe("t/#", qos=2)
            self.begin_round([publisher], [publisher, subscriber])
            nodes[lost].stop()
            self.assert_all_arrives([publisher], [subscriber])
            nodes.start([lost])
            nodes.await_state("safe")

    def test_a_new_leader_counts_only_the_qos_2_ids_of_the_present_connection(self) -> None:
        nodes = self.replicated({"mqtt.receive_maximum": 5})
        for lost, name in enumerate(in_one_partition(3)):       # one of the nodes is the leader
            client = self.connected(nodes[lost - 1], name, STORED)
            for pid in range(1, 6):
                client.send(wire.publish("t", b"x", 2, pid)).expect_ack(wire.PUBREC, pid)
            client.close()
            client = self.connected(nodes[lost - 1], name, STORED, clean=False)
            nodes[lost].kill()
            for pid in range(11, 16):
                client.send(wire.publish("t", b"x", 2, pid)).expect_ack(wire.PUBREC, pid)
            client.send(wire.publish("t", b"x", 2, 16)).expect_disconnect(0x93)
            nodes.start([lost])

    def test_a_rolling_restart_closes_only_the_clients_of_the_node_that_stops(self) -> None:
        nodes = self.replicated()
        publishers, subscribers = self.devices(nodes)
        everybody = publishers + subscribers
        for n, node in enumerate(nodes):
            self.begin_round(publishers, everybody)
            node.process.send_signal(signal.SIGTERM)
            run(everybody, lambda: not node.is_alive() and all(d.node is not node for d in everybody), may_end=[node])
            self.assertEqual(node.process.returncode, 0, node.log())
            nodes.start([n])
            for device in everybody:
                if not device.client:
                    device.connect(node)
            self.assert_all_arrives(publishers, subscribers)


class TestNames(PartitionCase):
    def test_sessions_outlive_a_new_cluster_name_also_at_a_node_that_joins_empty(self) -> None:
        nodes = self.replicated({"node.workers": 2})
        for n in range(48):
            client = self.stored(nodes[n % 3], f"device{n}")
            client.subscribe("news", qos=1)
            client.disconnect()
        self.stored(nodes[0], "publisher").publish("news", b"kept", qos=1)
        for node in nodes:
            node.kill()
            node.configure({**node.settings, "cluster.name": "plant"})
        shutil.rmtree(nodes[2].data)
        nodes.start([0, 1])
        nodes[2].spawn()
        until(lambda: "boot=2" in nodes[2].log(), 30, nodes[2].log)
        nodes.await_state("safe")
        for n in range(48):
            self.assertEqual(self.stored(nodes[n % 3], f"device{n}").recv().payload, b"kept")


class TestLargeBatches(PartitionCase):
    def test_a_large_message_for_several_sessions_of_one_partition(self) -> None:
        nodes = self.replicated({"mqtt.max_packet_size": "20MB"}, count=2)
        names, payload = in_one_partition(6), bytes(3 << 20)
        for name in names:
            client = self.stored(nodes[0], name)
            client.subscribe("firmware", qos=1)
            client.disconnect()
        publisher = self.stored(nodes[1], "publisher")
        publisher.send(wire.publish("firmware", payload, 1, 1))
        self.assertEqual(publisher.recv(wire.PUBACK, timeout=60).reason, 0)
        for name in names:
            self.assertEqual(self.stored(nodes[1], name).recv_publish("firmware", timeout=60).payload, payload)

    def test_a_partition_of_several_slices_outlives_each_node(self) -> None:
        """Each session has 4,096 filters that match the topic. Restarted nodes fetch these in pages."""
        nodes = self.replicated()
        names, topic = in_one_partition(3), "/".join("a" * 12)
        for name in names:
            client = self.stored(nodes[0], name)
            client.subscribe(["/".join(levels) for levels in itertools.product("a+", repeat=12)], qos=1)
            client.disconnect()
        for n in range(3):
            nodes[n].kill()
            nodes.start([n])
            nodes.await_state("safe")
            publisher = self.stored(nodes[n], f"publisher{n}")
            publisher.send(wire.publish(topic, b"%d" % n, 2, 1))
            self.assertEqual(publisher.recv(wire.PUBREC, timeout=60).reason, 0)
            publisher.disconnect()
        for name in names:
            client = self.stored(nodes[0], name)
            self.assertCountEqual([client.recv_publish(topic, timeout=60).payload for _ in range(3)], [b"0", b"1", b"2"])


class TestFullStores(PartitionCase):
    def test_clients_that_take_their_messages_free_the_stores(self) -> None:
        nodes = self.replicated({"storage.map_size": "32MB", "mqtt.max_mqueue_len": 0, "mqtt.max_mqueue_bytes": 0,
                                 "cluster.forward_timeout": "1s"})
        readers = [Device(f"reader{n}", 0) for n in range(8)]
        for n, reader in enumerate(readers):
            self.addCleanup(reader.leave)
            reader.connect(nodes[n % 3])
            assert reader.client
            reader.client.subscribe("big", 1)
            reader.leave()
        publisher = self.connected(nodes[0], timeout=60)

        def is_taken(number: int) -> bool:
            return bool(publisher.publish("big", b"%-50000d" % number, 1, expect=range(256)).reason == 0)
        count = next(number for number in range(2000) if not is_taken(number))
        self.assertGreater(count, 20)
        for n, reader in enumerate(readers):
            reader.connect(nodes[(n + 1) % 3], after_fault=True)
        run(readers, lambda: all(set(range(count)) <= set(reader.got["big"]) for reader in readers))
        until(lambda: is_taken(2000), 60, nodes.log)
        run(readers, lambda: all(2000 in reader.got["big"] for reader in readers))
        nodes.await_state("safe")


class TestRepeats(PartitionCase):
    def test_a_message_that_looks_like_a_repeat_reaches_a_node_that_was_cut_off(self) -> None:
        nodes = self.replicated(QUICK_DEATHS)
        subscriber = self.connected(nodes[2], timeout=60)
        others = [self.connected(node, timeout=60) for node in (nodes[0], nodes[1])]
        for client in (subscriber, *others):
            client.subscribe("t", qos=1)
        nodes[2].freeze()
        until(lambda: all(nodes.links(i)[nodes.name(2)]["state"] == "dead" and nodes.state(i) == "degraded" for i in (0, 1)), 60, nodes.told)
        publisher = self.stored(nodes[0], "repeats")

        def publish(number: int, dup: bool) -> None:
            publisher.send(wire.publish("t", b"%d" % number, 1, number, dup=dup))
            publisher.recv(wire.PUBACK, timeout=60)
        publish(1, False)
        nodes[2].thaw()
        nodes.await_linked()
        publish(2, False)
        self.assertEqual(subscriber.recv_publish().payload, b"2")
        publisher.close()
        publisher = self.stored(nodes[1], "repeats")
        publish(1, True)
        publish(3, True)    # its original was lost with the connection
        self.assertEqual([subscriber.recv_publish().payload for _ in range(2)], [b"1", b"3"])
        for client in others:   # they missed nothing, and the second "1" could have been a new message
            self.assertEqual([client.recv_publish().payload for _ in range(4)], [b"1", b"2", b"1", b"3"])


class TestWithoutMajority(PartitionCase):
    def test_persistent_clients_are_refused_and_clean_ones_are_served(self) -> None:
        nodes = self.replicated()
        nodes[1].kill()
        nodes[2].kill()
        persistent = nodes[0].client(timeout=30)
        self.addCleanup(persistent.close)
        persistent.send(wire.connect("keeper", props_=STORED))
        clean = self.connected(nodes[0], "visitor", timeout=30)
        clean.subscribe("news", qos=1)
        clean.publish("news", b"still here", qos=1)
        self.assertEqual(clean.recv_publish("news").payload, b"still here")
        persistent.expect_refused(0x88)
        nodes.start([1])
        device = Device("keeper", 1)
        self.addCleanup(device.leave)
        device.connect(nodes[0], after_fault=True)
        until(lambda: nodes.sessions(0, "keeper") + nodes.sessions(1, "keeper") == 1, 20, nodes.log)

    def test_the_survivor_of_two_serves_and_its_sessions_are_imported(self) -> None:
        nodes = self.replicated({"cluster.without_majority": "serve", **QUICK_DEATHS}, count=2)
        away, both = self.stored(nodes[0], "away"), self.stored(nodes[0], "both")
        away.subscribe("news", qos=2)
        both.subscribe("before", qos=1)
        away.disconnect()
        both.disconnect()
        nodes[1].kill()
        until(lambda: "partitions local sessions begin" in nodes[0].log(), 60, nodes.log)
        both, new = self.stored(nodes[0], "both"), self.stored(nodes[0], "new")
        self.assertFalse(both.connack.session_present)
        both.subscribe("during", qos=1)
        both.disconnect()
        new.subscribe("news", qos=1)
        new.publish("during", b"for the local session", qos=1)
        self.connected(nodes[0]).publish("news", b"kept on one disk", qos=2)
        unacknowledged = new.recv(timeout=10)
        nodes[0].kill()
        nodes.start()
        nodes.await_state("degraded")
        until(lambda: not local_sessions(nodes[0]), 30, nodes.log)
        away, both, new = (self.stored(nodes[1], name) for name in ("away", "both", "new"))
        self.assertEqual(away.recv_publish("news").payload, b"kept on one disk")
        self.assertEqual(both.recv_publish("during").payload, b"for the local session")
        again = new.recv_publish("news")
        self.assertEqual((again.pid, again.payload), (unacknowledged.pid, b"kept on one disk"))
        for topic in ("before", "during"):
            new.publish(topic, b"after", qos=1)
            self.assertEqual(both.recv_publish(topic).payload, b"after")
        away.expect_nothing()

    def test_an_operator_goes_on_from_the_last_copy(self) -> None:
        nodes = self.replicated(QUICK_DEATHS)
        self.assertIn("sessions    : safe; the loss of any one node would be survived\n", nodes.told([0]))
        away = self.stored(nodes[0], "away")
        away.subscribe("news", qos=1)
        away.disconnect()
        self.connected(nodes[0]).publish("news", b"on three disks", qos=1)
        self.assertIn("No partition is lost", nodes[0].cli("ctl", "cluster", "recover").stdout)
        nodes[1].stop()
        nodes.await_state("degraded")
        until(lambda: "session_copies" in nodes[0].cli("ctl", "alarms").stdout, 20, nodes.log)
        self.stored(nodes[0], "witness").disconnect()
        nodes[2].kill()
        nodes.await_state("unavailable")
        for i in (1, 2):
            until(lambda: nodes[0].cli("ctl", "cluster", "forget", nodes.name(i)).returncode == 0, 30, nodes.log)
        nodes.await_state("lost")
        until(lambda: "16 partitions would go on from their longest copy" in nodes[0].cli("ctl", "cluster", "recover").stdout, 20,
              nodes.log)
        self.assertEqual(nodes.state(0), "lost")
        self.assertEqual(nodes[0].cli("ctl", "cluster", "recover", "--accept-loss").returncode, 0)
        self.assertEqual(self.stored(nodes[0], "away").recv_publish("news").payload, b"on three disks")
