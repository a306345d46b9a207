# SPDX-License-Identifier: Apache-2.0
"""Three nodes are killed under load, and their replicated stores are damaged: in the journal, or so that they do not open."""
import pathlib
import random
import re
import shutil

import store_pages
from cluster import Cluster
from harness import Node, until, wire
from test_salvage import SESSIONS, SalvageCase, commits, flip, flip_in_commits, meta_pages, payload


class ReplicaCase(SalvageCase):
    def crashed_under_load(self, late_filter: str = "", disk: str | None = None) -> tuple[Cluster, int]:
        """Three killed nodes whose replicated stores have messages in their journals, and how many each session has. The first
        session's subscription of late_filter is only in the journals too."""
        nodes, count = self.replicated(disk=disk), 0
        for name in SESSIONS:
            client = self.stored(nodes[0], name)
            client.subscribe(f"q/{name}", qos=1)
            client.disconnect()
        for node in reversed(nodes.nodes):      # a stop flushes the journal, so the tables have the sessions
            self.assertEqual(node.stop(), 0)
        nodes.start().await_state("safe")
        publisher = self.connected(nodes[0])
        paths = [pathlib.Path(node.data, "replicated", "store") for node in nodes]
        while not count or not all(commits(path, b"<away")[16:] and commits(path, late_filter.encode())[1:] for path in paths):
            self.assertLess(count, 3000, "the journal is not used")
            for node in nodes:
                node.thaw()
            for count in range(count + 1, count + 61):
                publisher.send(b"".join(wire.publish(f"q/{name}", payload(name, count), 1, 1 + i) for i, name in enumerate(SESSIONS)))
                for _ in SESSIONS:
                    self.assertEqual(publisher.wait(wire.PUBACK, timeout=30).reason, 0)
                if late_filter and count % 60 == 30:
                    client = self.stored(nodes[0], SESSIONS[0])
                    client.send(wire.subscribe(1, [(f"{late_filter}/{count}", 1)]))
                    client.wait(wire.SUBACK, timeout=30)
                    client.disconnect()
            for node in nodes:
                node.freeze()
        for node in nodes:
            node.kill()
        return nodes, count

    def journal_damage(self, node: Node, number: int) -> None:
        path = pathlib.Path(node.data, "replicated", "store")
        commit = commits(path, b"<away")[number]
        commit.spoil(commit.data.index(b"<away"))

    def missing(self, node: Node, count: int) -> int:
        """How many acknowledged messages the sessions lack. They have no other message."""
        lacking = 0
        for name in SESSIONS:
            client = self.stored(node, name)
            self.assertTrue(client.connack.session_present)
            self.connected(node).publish(f"q/{name}", b"end", qos=1)
            got: set[bytes] = set()
            while (packet := client.wait(wire.PUBLISH, timeout=30)).payload != b"end":
                got.add(packet.payload)
                client.send(wire.ack(wire.PUBACK, packet.pid))
            sent = {payload(name, number) for number in range(1, count + 1)}
            self.assertLessEqual(got, sent)
            lacking += len(sent - got)
        return lacking


class Replicas(ReplicaCase):
    def test_bits_in_journals_and_pages_and_a_lost_disk_cost_no_vote_and_no_message(self) -> None:
        nodes, count = self.crashed_under_load()
        chance = random.Random(1)
        paths = [pathlib.Path(node.data, "replicated", "store") for node in nodes]
        for path in paths:
            flip_in_commits(path, chance)
        flip(paths[0], store_pages.tables(str(paths[0]))["state"][-1] + 12, 1)      # the page's count of records
        shutil.rmtree(paths[2].parent)
        nodes.start()
        nodes.await_state("safe")
        self.assertEqual(self.missing(nodes[0], count), 0)
        self.assertNotIn("store_set_aside", nodes[0].log() + nodes[1].log())
        self.assertIn("keeps_votes=true", nodes[0].log())
        self.assertGreater(nodes[1].counted("replication.damage.repaired"), 0)

    def test_replicas_whose_salvage_has_lost_nothing_keep_their_votes(self) -> None:
        nodes, count = self.crashed_under_load()
        paths = [pathlib.Path(node.data, "replicated", "store") for node in nodes]
        flip(paths[0], store_pages.tables(str(paths[0]))["meta"][-1])       # the page's own number
        flip(paths[1], meta_pages(paths[1])[1] + 16)
        shutil.rmtree(paths[2].parent)
        nodes.start().await_state("safe")
        self.assertEqual(self.missing(nodes[0], count), 0)
        for node in nodes[:2]:
            self.assertRegex(node.log(), r"raft store_salvaged .* whole=true")

    def test_a_salvaged_replica_gives_way_to_a_majority(self) -> None:
        nodes, count = self.crashed_under_load()
        self.journal_damage(nodes[0], 4)
        nodes.start()
        nodes.await_state("safe")
        self.assertRegex(nodes[0].log(), r"raft store_salvaged records=\d+ commits_lost=1")
        nodes[1].kill()
        nodes[2].stop()
        nodes.start([2])
        self.assertEqual(self.missing(nodes[0], count), 0)

    def test_a_forced_recovery_names_a_subscription_that_the_journals_have_lost(self) -> None:
        nodes, _ = self.crashed_under_load(late_filter="late/filter")
        for node in nodes:
            path = pathlib.Path(node.data, "replicated", "store")
            for commit in commits(path, b"late/filter"):
                for match in re.finditer(b"late/filter", commit.data):
                    commit.spoil(match.start())
            node.spawn()
        until(lambda: "16 partitions would go on" in nodes[0].ask("cluster", "recover"), 60, nodes.log)
        self.ctl(nodes[0], "cluster", "recover", "--accept-loss")
        nodes.await_state("safe")
        self.assertIn('kind="subscription" client_id="away0"', "".join(node.log() for node in nodes))
        self.assertEqual([bool(self.stored(nodes[0], name).connack.session_present) for name in SESSIONS[:2]], [False, True])

    def test_damaged_journals_on_all_nodes_cost_a_commit_after_a_forced_recovery(self) -> None:
        nodes, count = self.crashed_under_load()
        for i, node in enumerate(nodes):
            self.journal_damage(node, 4 * i + 2)
        for node in nodes:
            node.spawn()
        until(lambda: "16 partitions would go on" in nodes[0].ask("cluster", "recover"), 60, nodes.log)
        self.ctl(nodes[0], "cluster", "recover", "--accept-loss")
        nodes.await_state("safe")
        missing = self.missing(nodes[0], count)
        self.assertLessEqual(missing, 3 * 2 * len(SESSIONS))
        self.assertEqual(sum(node.counted("messages.dropped.store_damaged") for node in nodes), missing)
        named = re.findall(r'partition record lost .* kind="queued_messages" client_id="away', "".join(node.log() for node in nodes))
        self.assertEqual(bool(named), bool(missing))
