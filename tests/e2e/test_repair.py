# SPDX-License-Identifier: Apache-2.0
"""Bits are flipped in the replicated stores of real nodes. What has a good copy is repaired, and the rest is named."""
import os
import random
import re
import shutil
import struct

import store_pages
from cluster import Cluster
from harness import RELEASE_0_3_0, Node, Raw, released, series_size, until, wire
from partitions import STORED, PartitionCase, admitted

IDS = [f"device-{n:02}" for n in range(32)]
NO_SCRUB: dict[str, object] = {"storage.scrub_rate": 0}
PAGE_BYTES = 4096


def payload_of(client_id: str) -> bytes:
    return f"<message for {client_id}>".encode() * 8


def store_of(node: Node) -> str:
    return os.path.join(node.data, "replicated", "store")


def content_of(node: Node) -> bytes:
    with open(store_of(node), "rb") as file:
        return file.read()


def flip(node: Node, offsets: list[int], bit: int = 0) -> None:
    with open(store_of(node), "r+b") as file:
        for offset in offsets:
            file.seek(offset)
            byte = file.read(1)[0]
            file.seek(offset)
            file.write(bytes([byte ^ 1 << bit]))


def places_with(node: Node, text: bytes) -> list[int]:
    """Where the file has the text. Pages that are free by now have it too."""
    places = [found.start() for found in re.finditer(re.escape(text), content_of(node))]
    assert places, f"the store does not have {text!r}"
    return places


def places_of(node: Node, client_id: str) -> list[int]:
    return places_with(node, payload_of(client_id))


def flip_message(node: Node, client_id: str) -> None:
    flip(node, places_of(node, client_id))


def flip_page(node: Node, client_id: str) -> None:
    """Damages the head of the page with the client's message. Other tables may have its bytes in their free space."""
    pages = {place - place % PAGE_BYTES for place in places_of(node, client_id)}
    flip(node, sorted(pages & set(store_pages.tables(store_of(node))["state"])))


def losses_of(node: Node) -> list[tuple[str, str]]:
    """The kind and the client id of each record that the node has reported as lost."""
    return re.findall(r'partition record lost partition=\d+ kind="(\w+)" client_id="(.*)"', node.log())


def wipe(node: Node) -> None:
    shutil.rmtree(os.path.join(node.data, "replicated"))


class RepairCase(PartitionCase):
    def stopped_cluster(self, settings: dict[str, object] | None = None) -> Cluster:
        """Three nodes that are down, with one queued message for each of IDS in all copies."""
        nodes = self.replicated(settings)
        publisher = self.connected(nodes[0])
        for client_id in ("loses-its-session", "keeps-its-session"):
            client = self.stored(nodes[0], client_id)
            client.subscribe(f"filter/{client_id[:5]}", qos=1)
            client.disconnect()
        for client_id in IDS:
            client = self.stored(nodes[0], client_id)
            client.subscribe(f"to/{client_id}", qos=1)
            client.disconnect()
        for client_id in IDS:
            publisher.publish(f"to/{client_id}", payload_of(client_id), qos=1)
        until(lambda: all(payload_of(i) in content for content in map(content_of, nodes) for i in IDS), 30, nodes.log)
        for node in reversed(nodes.nodes):
            self.assertEqual(node.stop(), 0)
        return nodes

    def fetch(self, node: Node, client_id: str) -> tuple[bool, list[bytes]]:
        """Whether the client has its session, and the messages that were queued for it."""
        def attempt() -> Raw | None:
            client: Raw = node.client(timeout=30)
            self.addCleanup(client.close)
            client.send(wire.connect(client_id, clean=False, props_=STORED))
            client.connack = client.recv(timeout=30)
            return client if client.connack and not client.connack.reason else None
        client = admitted(attempt, node, after_fault=True)
        client.subscribe(f"end/{client_id}", qos=1)
        client.send(wire.publish(f"end/{client_id}", b"end", 1, 999))
        got: list[bytes] = []
        while b"end" not in got:
            packet = client.recv(timeout=30)
            if packet.type == wire.PUBLISH:
                got.append(packet.payload)
        client.close()
        return bool(client.connack.session_present), got[:got.index(b"end")]

    def assert_all_kept(self, nodes: Cluster, but: str = "") -> None:
        got = {client_id: self.fetch(nodes[0], client_id) for client_id in IDS}
        self.assertEqual(got, {i: (True, [] if i == but else [payload_of(i)]) for i in IDS})
        self.assertNotIn("store_set_aside", "".join(node.log() for node in nodes))

    def total(self, nodes: Cluster, name: str) -> int:
        return sum(node.counted(name) for node in nodes if node.is_alive())


class RepairTest(RepairCase):
    def test_bits_on_all_disks_and_then_a_lost_disk_lose_nothing(self) -> None:
        """Without a scrub, it is the fills of the empty node that meet the damage."""
        nodes = self.stopped_cluster(NO_SCRUB)
        for i in (0, 1):
            for client_id in IDS[i::2]:
                flip_message(nodes[i], client_id)
        wipe(nodes[2])
        nodes.start()
        self.assert_all_kept(nodes)
        self.assertGreater(self.total(nodes, "replication.damage.repaired"), 0)
        self.assertEqual(self.total(nodes, "replication.damage.lost"), 0)

    def test_a_backup_and_clients_wait_for_the_repair_of_three_damaged_copies(self) -> None:
        nodes = self.stopped_cluster(NO_SCRUB)
        for i, node in enumerate(nodes):
            for client_id in IDS[i::3]:
                flip_message(node, client_id)
        nodes.start()
        self.assertEqual([self.fetch(nodes[0], i) for i in IDS[:3]], [(True, [payload_of(i)]) for i in IDS[:3]])
        path = os.path.join(nodes[0].dir, "backup")
        done = nodes[0].cli("ctl", "backup", path, timeout=120)
        self.assertEqual(done.returncode, 0, done.stderr)
        restored = self.node(start=False)
        self.assertEqual(restored.cli("restore", path).returncode, 0)
        restored.start()
        self.assertEqual([self.fetch(restored, i) for i in IDS[3:]], [(True, [payload_of(i)]) for i in IDS[3:]])
        self.assertNotIn("store_set_aside", "".join(node.log() for node in nodes))

    def test_the_last_copy_loses_only_its_damaged_records_and_names_them(self) -> None:
        nodes = self.stopped_cluster()
        flip_message(nodes[0], IDS[5])
        flip(nodes[0], places_with(nodes[0], b"loses-its-session") + places_with(nodes[0], b"filter/keeps"))
        wipe(nodes[1])
        wipe(nodes[2])
        for node in nodes:
            node.spawn()
        until(lambda: "16 partitions would go on" in nodes[0].ask("cluster", "recover"), 60, nodes.log)
        self.assertEqual(nodes[0].cli("ctl", "cluster", "recover", "--accept-loss").returncode, 0)
        nodes.await_state("safe")
        self.assert_all_kept(nodes, but=IDS[5])
        self.assertIn("partition_data_lost: 3 damaged records", nodes[0].ask("health"))
        self.assertCountEqual(losses_of(nodes[0]), [("queued_messages", IDS[5]), ("session", "moses-its-session"), ("subscription", "keeps-its-session")])
        self.assertEqual(self.total(nodes, "messages.dropped.store_damaged"), 1)
        self.assertEqual([self.fetch(nodes[0], i) for i in ("loses-its-session", "keeps-its-session")], [(False, [])] * 2)
        nodes[0].stop()
        nodes.start([0])
        self.assertEqual(self.fetch(nodes[0], "keeps-its-session"), (True, []))

    def test_every_node_reports_a_record_that_had_no_good_copy(self) -> None:
        """So the report outlives the loss of a disk."""
        nodes = self.stopped_cluster()
        for node in nodes:
            flip_message(node, IDS[5])
            flip(node, places_with(node, b"loses-its-session"))
        nodes.start()
        until(lambda: all(node.counted("replication.damage.lost") == 2 for node in nodes), 60, nodes.log)
        for node in nodes:
            self.assertCountEqual(losses_of(node), [("queued_messages", IDS[5]), ("session", "moses-its-session")])
        self.assert_all_kept(nodes, but=IDS[5])

    def test_pages_that_are_damaged_in_all_copies_cost_only_their_damaged_records(self) -> None:
        nodes = self.stopped_cluster()
        for node in nodes[:2]:
            flip_page(node, IDS[5])
            flip_message(node, IDS[5])
            flip(node, places_with(node, b"filter/keeps"))
        wipe(nodes[2])
        nodes.start().await_state("safe")
        self.assert_all_kept(nodes, but=IDS[5])
        self.assertEqual({loss for node in nodes for loss in losses_of(node)}, {("queued_messages", IDS[5]), ("subscription", "keeps-its-session")})
        self.assertEqual(self.total(nodes, "messages.dropped.store_damaged"), 1)
        self.assertEqual(self.fetch(nodes[0], "keeps-its-session"), (False, []))

    def test_stores_that_do_not_open_and_lack_rows_keep_their_votes(self) -> None:
        nodes = self.stopped_cluster()
        for i in (0, 1):
            flip(nodes[i], store_pages.tables(store_of(nodes[i]))["meta"][-1:])
            for client_id in IDS[i::2]:
                flip_message(nodes[i], client_id)
        wipe(nodes[2])
        nodes.start().await_state("safe")
        self.assertEqual({i: self.fetch(nodes[0], i) for i in IDS}, {i: (True, [payload_of(i)]) for i in IDS})
        self.assertEqual(self.total(nodes, "replication.damage.lost"), 0)
        for node in nodes[:2]:
            self.assertRegex(node.log(), r"(?s)store_set_aside.* whole=false keeps_votes=true")

    def test_running_nodes_that_cannot_read_their_own_records_keep_their_rows(self) -> None:
        """A new disk makes the others look up its record."""
        nodes = self.stopped_cluster()
        for node in nodes:
            node.configure({**node.settings, "storage.scrub_rate": 0})
        nodes.start().await_state("safe")
        nodes[2].kill()
        wipe(nodes[2])
        for node in nodes[:2]:
            flip(node, store_pages.tables(store_of(node))["meta"])
        nodes.start([2]).await_state("safe")
        self.assertEqual({i: self.fetch(nodes[0], i) for i in IDS}, {i: (True, [payload_of(i)]) for i in IDS})

    def test_one_wrong_bit_in_a_vote_and_in_its_duplicate_is_corrected(self) -> None:
        self.damage_vote(1, "keeps_votes=true")

    def test_a_store_that_has_lost_a_vote_with_its_duplicate_gives_up_its_votes(self) -> None:
        self.damage_vote(2, "keeps_votes=false")

    def damage_vote(self, bits: int, logged: str) -> None:
        nodes = self.stopped_cluster()
        for key in (b"g\x03", b"G\x03"):
            head = b"\0\0\2\0" + key       # a record's flags, the length of its key, and the key
            flip(nodes[0], [place + len(head) + i for place in places_with(nodes[0], head) for i in range(bits)])
        nodes.start().await_state("safe")
        self.assertIn(logged, nodes[0].log())
        self.assertEqual({i: self.fetch(nodes[0], i) for i in IDS}, {i: (True, [payload_of(i)]) for i in IDS})

    def test_a_message_waits_for_the_node_that_is_down_and_the_scrub_mends_a_page(self) -> None:
        nodes = self.stopped_cluster()
        flip_message(nodes[0], IDS[5])
        flip_message(nodes[1], IDS[5])
        flip_page(nodes[2], IDS[20])
        nodes.start([0, 1])
        until(lambda: nodes[0].ask("health").count("partition_damaged") == 2, 60, nodes.log)
        waiting = self.stored(nodes[0], IDS[5])
        others = [i for i in IDS if i != IDS[5]]
        self.assertEqual([self.fetch(nodes[0], i) for i in others], [(True, [payload_of(i)]) for i in others])
        self.assertEqual(self.total(nodes, "replication.damage.lost"), 0)
        nodes.start([2])
        self.assertEqual(waiting.recv(timeout=60).payload, payload_of(IDS[5]))
        until(lambda: "keeps_votes=true" in nodes[2].log() and nodes[0].ask("health").count(": healthy") == 3, 60, nodes.log)
        self.assertNotIn("store_set_aside", nodes[2].log())

    def test_a_page_that_hides_a_message_of_a_running_node_is_repaired(self) -> None:
        nodes = self.stopped_cluster(NO_SCRUB)
        nodes.start()
        nodes.await_state("safe")
        for node in nodes:
            node.freeze()
        with open(store_of(nodes[0]), "r+b") as file:
            for page in store_pages.tables(store_of(nodes[0]))["state"]:
                flags, lower = struct.unpack("=HH", os.pread(file.fileno(), 4, page + 10))
                if flags == 2:      # a leaf loses its last record
                    os.pwrite(file.fileno(), struct.pack("=H", lower - 2), page + 12)
        for node in nodes:
            node.thaw()
        self.assertEqual({i: self.fetch(nodes[0], i) for i in IDS}, {i: (True, [payload_of(i)]) for i in IDS})
        self.assertIn('raft store_failed error="corrupt"', nodes[0].log())

    def test_nodes_of_0_3_0_lead_in_the_place_of_a_damaged_copy(self) -> None:
        """They cannot answer a repair, so it ends when they are upgraded."""
        nodes = self.stopped_cluster()
        for client_id in IDS:
            flip_message(nodes[0], client_id)
        nodes[1].program = nodes[2].program = released(RELEASE_0_3_0)
        nodes.start()
        until(lambda: "partition_damaged" in nodes[0].ask("alarms"), 60, nodes.log)
        self.assertIn(nodes.state(0), ("degraded", "unavailable"))
        self.assertEqual([self.fetch(nodes[0], i) for i in IDS[:16]], [(True, [payload_of(i)]) for i in IDS[:16]])
        nodes[1].stop()
        nodes[1].program = None
        nodes.start([1])
        nodes.await_state("safe")
        self.assertEqual(nodes[0].counted("replication.damage.lost"), 0)
        self.assertNotIn("store_set_aside", "".join(node.log() for node in nodes))

    def test_random_bits_give_no_wrong_payload_and_no_silent_loss(self) -> None:
        for seed in range(series_size(1, 30)):
            with self.subTest(seed=seed):
                self.random_bits_check(random.Random(seed))

    def random_bits_check(self, rng: random.Random) -> None:
        nodes = self.stopped_cluster()
        for node in nodes:
            # The messages are found first: a flipped bit may be in the next one.
            for places in [places_of(node, client_id) for client_id in rng.sample(IDS, 3)]:
                # The same place near a message, in the page that is in use and in its older versions: a value, a key or a head.
                distance = rng.randrange(-400, 400)
                flip(node, sorted({p + distance for p in places if (p + distance) // PAGE_BYTES == p // PAGE_BYTES}), rng.randrange(8))
        nodes.start()
        got = {client_id: self.fetch(nodes[0], client_id) for client_id in IDS}
        for client_id, (_, payloads) in got.items():
            self.assertLessEqual(set(payloads), {payload_of(client_id)})
        if any(not has_session or not payloads for has_session, payloads in got.values()):
            self.assertIn("partition_data_lost", nodes[0].ask("health"), got)
        for node in nodes:
            self.assertTrue(node.is_alive())
            node.stop()
