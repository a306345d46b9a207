# SPDX-License-Identifier: Apache-2.0
"""The replicated store with real processes, LMDB files and links: covey-raft-node, which is built beside the broker."""
import glob
import os
import shutil
import signal
import socket
import subprocess
import sys
import unittest

import harness

sys.path.append(os.path.join(harness.ROOT, "bench"))
from raft_nodes import GROUPS, Cluster  # noqa: E402

PROGRAM = os.path.join(os.path.dirname(harness.program()), "covey-raft-node")
PAUSE_MS = 100


class Replication(unittest.TestCase):
    def cluster(self, count, *options):
        cluster = self.enterContext(Cluster(PROGRAM, count, "-l", "1000", *options))
        cluster.start()
        cluster.write(200, PAUSE_MS)
        cluster.await_commits()
        return cluster

    def step(self, cluster, what):
        cluster.await_commits()
        print(f"    {what}: all {GROUPS} groups commit, {len(cluster.applied)} batches so far")

    def verify(self, cluster):
        """Every batch that was reported as committed is on every copy, and the copies are equal."""
        cluster.write(0)
        copies = {}

        def are_level():
            for group in range(GROUPS):
                copies[group] = [node.ask(f"rows {group} numbered") for node in cluster.holders(group)]
                if len(copies[group]) != min(3, len(cluster.nodes)) or len({copy["applied"] for copy in copies[group]}) != 1:
                    return False
            return True
        cluster.until(lambda: not any(times["pending"] for times in cluster.tell_all("times")), "batches are still under way")
        cluster.until(lambda: cluster.is_settled() and are_level(), "the copies do not reach one index")
        for group in range(GROUPS):
            committed = {(batch.epoch, batch.number) for batch in cluster.applied if batch.group == group}
            self.assertTrue(committed)
            for copy in copies[group]:
                self.assertEqual(copy, copies[group][0])
                self.assertFalse(copy["is_damaged"])
                self.assertEqual(committed - set(map(tuple, copy["numbered"])), set())
        print(f"    {len(cluster.applied)} committed batches are on all {sum(map(len, copies.values()))} copies, which are equal")

    def test_nodes_are_killed_wiped_added_and_removed(self):
        cluster = self.cluster(3)
        n1, n2, n3 = cluster.nodes
        n1.end()
        self.step(cluster, "n1 is killed")
        n1.start()
        n2.wipe()
        self.step(cluster, "n1 is back, n2 is killed and wiped")
        n2.start()
        cluster.settle()
        self.step(cluster, "n2 is back empty at its old address, and is filled")
        n4, _ = cluster.add(), cluster.add()
        cluster.until(lambda: all(any(g["is_serving"] for g in s["groups"]) for s in cluster.tell_all("status")[3:]),
                      "the new nodes get no leads")
        cluster.settle()
        self.step(cluster, "n4 and n5 are added")
        n3.ask("mode leaving")
        cluster.until(lambda: n3.ask("status")["is_handed_over"], "n3 keeps copies")
        self.assertEqual(n3.end(None), 0)
        cluster.forget(n3)
        cluster.settle()
        self.step(cluster, "n3 has left")
        cluster.forget(n4)
        cluster.settle()
        self.step(cluster, "n4 is killed and forgotten")
        for node in cluster.nodes:
            node.end()
        for node in cluster.nodes:
            node.start()
        self.step(cluster, "all are killed and started")
        self.verify(cluster)

    def test_a_silent_node_is_passed_over_and_catches_up(self):
        cluster = self.cluster(3)
        leader = cluster.leader(0)
        os.kill(leader.pid, signal.SIGSTOP)
        try:
            cluster.await_commits()
            cluster.await_commits()
        finally:
            os.kill(leader.pid, signal.SIGCONT)
        self.verify(cluster)

    def test_damaged_and_restored_files_are_set_aside(self):
        cluster = self.cluster(3)
        damaged, restored = cluster.nodes[:2]
        restored.end()
        shutil.copytree(restored.dir, f"{restored.dir}.backup")
        restored.start()
        damaged.end()
        os.truncate(os.path.join(damaged.dir, "store"), 8192)
        damaged.start()
        cluster.settle()
        cluster.await_commits()
        self.assertEqual(len(glob.glob(f"{damaged.dir}.aside-*/store")), 1)

        old_id = restored.ask("status")["id"]
        restored.wipe()
        os.rename(f"{restored.dir}.backup", restored.dir)
        restored.start()
        cluster.until(lambda: glob.glob(f"{restored.dir}.aside-*/store"), "the backup stays in use")
        cluster.settle()
        self.assertNotEqual(restored.ask("status")["id"], old_id)
        self.verify(cluster)

    def test_a_lost_majority_waits_for_the_forced_recovery(self):
        cluster = self.cluster(3)
        self.verify(cluster)
        survivor, *lost = cluster.nodes
        for node in lost:
            node.wipe()
        for node in lost:
            node.start()
        cluster.write(200, PAUSE_MS)
        cluster.until(lambda: all(group["is_lost"] for group in lost[0].ask("status")["groups"]), "no loss is reported")
        old_ids = {group["id"] for group in survivor.ask("status")["groups"]}
        cluster.until(lambda: lost[0].ask("recover") == {} and cluster.is_settled(), "the groups are not recovered")
        cluster.await_commits()
        self.assertFalse(old_ids & {group["id"] for group in survivor.ask("status")["groups"]})
        self.verify(cluster)

    def test_of_two_nodes_one_stops_and_the_other_goes_on(self):
        cluster = self.cluster(2)
        stopping = cluster.leader(0)
        stopping.ask("mode stopping")
        cluster.until(lambda: stopping.ask("status")["is_handed_over"], "the node keeps its votes")
        self.assertEqual(stopping.end(None), 0)
        cluster.await_commits()
        stopping.start()
        self.verify(cluster)

    def test_full_stores_take_deletions_and_go_on(self):
        cluster = self.cluster(3, "-m", "16")
        cluster.write(20000)

        def are_refusing():
            """One full voter stops the leaders of its groups, so the other stores may stay just below their limit."""
            return not any(group["has_room"] for status in cluster.tell_all("status") for group in status["groups"])

        def logged(word):
            return {node.name for node in cluster.nodes if word in open_text(node.log)}
        cluster.until(lambda: cluster.is_settled() and logged("room_low") and are_refusing(), "the stores do not fill up")
        cluster.write(0)

        def is_cleared():
            cluster.tell_all("clear")
            return not any(node.ask(f"rows {group} numbered")["numbered"] for node in cluster.nodes for group in range(GROUPS))
        cluster.until(is_cleared, "the rows are not deleted")
        cluster.until(lambda: logged("room_again") == logged("room_low"), "a store gets no room back")
        cluster.applied.clear()
        cluster.write(200, PAUSE_MS)
        cluster.await_commits()
        self.verify(cluster)
        for node in cluster.nodes:
            self.assertNotIn("commit_failed", open_text(node.log))

    def test_the_largest_batch_is_replicated_and_filled(self):
        cluster = self.cluster(3)
        self.verify(cluster)
        before = len(cluster.applied)
        cluster.write((16 << 20) - 100, 60000, groups=1)
        cluster.until(lambda: len(cluster.applied) > before, "the batch is not committed")
        self.verify(cluster)
        cluster.nodes[0].wipe()
        cluster.nodes[0].start()
        self.verify(cluster)

    def test_strangers_get_no_link(self):
        with Cluster(PROGRAM, 2) as cluster:
            cluster.nodes[1].options = [*cluster.options, "-c", "another cluster"]
            for node in cluster.nodes:
                node.start()
            cluster.until(lambda: "is the cluster's secret the same?" in cluster.logs(), "no handshake fails")
            with socket.create_connection(("127.0.0.1", cluster.nodes[0].port.number), 20) as stranger:
                stranger.sendall(bytes(200))
                self.assertEqual(stranger.recv(1), b"")
            self.assertFalse(any(group["id"] for status in cluster.tell_all("status") for group in status["groups"]))


class Library(unittest.TestCase):
    def configure(self, header):
        """Runs cmake/CoveyRaft.cmake against a libraft with this header."""
        folder = harness.scratch()
        for name, text in (("raft.h", header), ("libraft.a", ""), ("CMakeLists.txt", f"""cmake_minimum_required(VERSION 4.4)
project(probe C)
set(RAFT_INCLUDE ${{CMAKE_SOURCE_DIR}})
set(RAFT_ARCHIVE ${{CMAKE_SOURCE_DIR}}/libraft.a)
include("{harness.ROOT}/cmake/CoveyRaft.cmake")
""")):
            with open(os.path.join(folder, name), "w", encoding="ascii") as file:
                file.write(text)
        done = subprocess.run(["cmake", "-G", "Ninja", "-S", folder, "-B", f"{folder}/build"], capture_output=True, text=True, check=False)
        return done.returncode, " ".join(done.stderr.split())

    def test_unsafe_versions_are_refused_with_what_to_do(self):
        def header(minor, release):
            return f"#define RAFT_VERSION_MAJOR 0\n#define RAFT_VERSION_MINOR {minor}\n#define RAFT_VERSION_RELEASE {release}\n"
        step = "int raft_step(struct raft *r);\n"
        status, said = self.configure(header(22, 1) + step)     # its archive is empty
        self.assertEqual((status, "does not behave like release 0.22.1" in said), (1, True), said)
        for text in ("", header(15, 0), header(22, 0) + step, header(23, 0)):
            status, said = self.configure(text)
            self.assertEqual(status, 1)
            self.assertIn("deploy/packages/install raft", said)


def open_text(path):
    with open(path, encoding="utf-8") as file:
        return file.read()
