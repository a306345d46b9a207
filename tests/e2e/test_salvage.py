# SPDX-License-Identifier: Apache-2.0
"""A node whose own store does not open: `covey salvage`, a cluster's node that heals itself, and the folders that are set aside."""
import glob
import hashlib
import os
import pathlib
import random
import re
import shutil
import struct
import subprocess

import backups
import harness
import journal_file
import store_pages
from cluster import Cluster
from harness import Node, series_size, until, wire
from partitions import PartitionCase
from store_pages import PAGE

SESSIONS = [f"away{i}" for i in range(6)]
ACCEPT = "--accept-access-loss"


def values(path: pathlib.Path, table: str) -> list[range]:
    """Where the values of a table are in the file, in the order of their keys."""
    data, found = path.read_bytes(), []
    for page in store_pages.tables(str(path)).get(table, []):
        flags, lower = struct.unpack_from("=HH", data, page + 10)
        for (offset,) in struct.iter_unpack("=H", data[page + 16:page + lower] if flags == 2 else b""):
            size, is_large, key_bytes = struct.unpack_from("=IHH", data, page + offset)
            start = page + offset + 8 + key_bytes
            start = struct.unpack_from("=Q", data, start)[0] * PAGE + 16 if is_large else start
            found.append(range(start, start + size))
    return found


def commits(path: pathlib.Path, text: bytes = b"") -> list[journal_file.Record]:
    """The records in the file of the journal that have the text. Those with messages have no ban."""
    anchors = [value for value in backups.raw_records(str(path))["journal"].values() if value.startswith(journal_file.ANCHOR)]
    return [r for anchor in anchors for r in journal_file.records(path, anchor) if text in r.data and (text != b"<away" or b"banned" not in r.data)]


def flip(path: pathlib.Path, offset: int, bit: int = 0) -> None:
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), bytes([os.pread(file.fileno(), 1, offset)[0] ^ 1 << bit]), offset)


def flip_in_commits(path: pathlib.Path, chance: random.Random) -> None:
    """Flips three bits in each commit, and one in the anchor."""
    for record in commits(path):
        for _ in range(3):
            flip(record.path, record.offset(chance.randrange(len(record.data))), chance.randrange(8))
    flip(path, chance.choice(values(path, "journal")[-1]), chance.randrange(8))


def flip_everywhere(path: pathlib.Path, text: bytes) -> None:
    for match in re.finditer(re.escape(text), path.read_bytes()):
        flip(path, match.start())


def meta_pages(path: pathlib.Path) -> list[int]:
    """The offsets of the older and of the newer one."""
    with path.open("rb") as file:
        return sorted((0, PAGE), key=lambda start: struct.unpack("=Q", os.pread(file.fileno(), 8, start + 144)))


def used_bytes(path: pathlib.Path) -> int:
    with path.open("rb") as file:
        return int(struct.unpack("=Q", os.pread(file.fileno(), 8, meta_pages(path)[1] + 136))[0] + 1) * PAGE


def zero(path: pathlib.Path, offset: int) -> None:
    with path.open("r+b") as file:
        os.pwrite(file.fileno(), bytes(PAGE), offset)


def digest(path: pathlib.Path) -> bytes:
    return hashlib.sha256(path.read_bytes() + journal_file.path_of(path).read_bytes()).digest()


def payload(session: str, number: int) -> bytes:
    return b"<%s %d>" % (session.encode(), number) + random.Random(f"{session} {number}").randbytes(60)


class SalvageCase(PartitionCase):
    def ctl(self, node: Node, *words: str) -> None:
        done = node.cli("ctl", *words)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def restrict(self, node: Node) -> None:
        self.ctl(node, "acl", "add", "deny", "all", "subscribe", "payroll/#")
        self.ctl(node, "acl", "add", "allow", "all", "all", "#")
        self.ctl(node, "devices", "switch", "authorization", "on")
        self.ctl(node, "ban", "add", "clientid", "thief")

    def assert_restricted(self, node: Node) -> None:
        self.connected(node).subscribe("payroll/#", expect=[0x87])
        self.connected(node, "thief", connect={"expect": 0x8A})


class SingleNode(SalvageCase):
    """All tests damage copies of one data directory, of a node that was killed under load."""
    image = journal = b""
    kept = ""
    count = 0       # acknowledged messages of each session

    def crash(self) -> None:
        node = self.node()
        self.restrict(node)
        for name in SESSIONS:
            client = self.stored(node, name)
            client.subscribe(f"q/{name}", qos=1)
            client.disconnect()
        publisher, path, count = self.connected(node), pathlib.Path(node.data, "store"), 0
        publisher.publish("kept", b"retained", qos=1, retain=True)
        while not count or not commits(path, b"<away")[8:] or not commits(path, b"banned late"):
            self.assertLess(count, 3000, "the journal is not used")
            node.thaw()
            for count in range(count + 1, count + 31):
                publisher.send(b"".join(wire.publish(f"q/{name}", payload(name, count), 1, 1 + i) for i, name in enumerate(SESSIONS)))
                for _ in SESSIONS:
                    self.assertEqual(publisher.wait(wire.PUBACK).reason, 0)
                if count % 30 == 20:
                    node.ask("ban", "add", "clientid", f"banned late {count}")
            node.freeze()
        node.kill()
        SingleNode.count, SingleNode.image = count, path.read_bytes()[:used_bytes(path)]
        SingleNode.journal = journal_file.path_of(path).read_bytes()
        SingleNode.kept = shutil.copy(os.path.join(node.data, "device_switches"), harness.scratch())

    def setUp(self) -> None:
        self.needs_covey()
        if not self.image:
            self.crash()
        self.it = self.node(start=False)
        self.path = pathlib.Path(self.it.data, "store")
        self.reset()

    def files_write(self) -> None:
        self.path.write_bytes(self.image)
        journal_file.path_of(self.path).write_bytes(self.journal)

    def reset(self) -> None:
        self.it.kill()
        shutil.rmtree(self.it.data, ignore_errors=True)
        os.mkdir(self.it.data)
        self.files_write()
        shutil.copy(self.kept, self.it.data)

    def assert_start_fails(self) -> None:
        said = len(self.it.log())
        self.assertEqual(self.it.spawn().process.wait(60), os.EX_DATAERR, self.it.log())
        self.assertIn(f"run: covey --config {self.it.conf} salvage", self.it.log()[said:])

    def salvage(self, *words: str, status: int = 0) -> str:
        done = self.it.cli("salvage", *words)
        self.assertEqual(done.returncode, status, done.stdout + done.stderr)
        return str(done.stdout + done.stderr)

    def missing(self) -> dict[str, list[int]]:
        """Starts the node, and returns the messages that each session lacks. All others are its own, intact and in order."""
        self.it.start()
        publisher, missing = self.connected(self.it), {}
        self.present = set()
        for name in SESSIONS:
            client, got = self.stored(self.it, name), []
            self.present |= {name} if client.connack.session_present else set()
            if name not in self.present:
                client.subscribe(f"q/{name}", qos=1)
            publisher.publish(f"q/{name}", b"end", qos=1, expect=(0,))
            while (pkt := client.recv_publish(timeout=30)).payload != b"end":
                got.append(int(pkt.payload.split(b">")[0].split()[1]))
                self.assertEqual((pkt.topic, pkt.payload), (f"q/{name}", payload(name, got[-1])))
            self.assertEqual(got, sorted(set(got)))
            missing[name] = sorted(set(range(1, self.count + 1)) - set(got))
        return {name: numbers for name, numbers in missing.items() if numbers}

    def spoil_in_journal(self, record: int) -> None:
        """Spoils the first payload in that record."""
        commit = commits(self.path, b"<away")[record]
        commit.spoil(commit.data.index(b"<away") + 20)

    def test_wrong_bits_in_each_commit_are_corrected(self) -> None:
        flip_in_commits(self.path, random.Random(1))
        self.assertEqual(self.missing(), {})
        self.assert_restricted(self.it)
        self.assertIn("storage journal_corrected", self.it.log())
        until(lambda: "store damage repaired" in self.it.log() and ": healthy" in self.it.ask("health"), 30, self.it.log)

    def test_a_damaged_commit_costs_its_messages_and_the_report_counts_them(self) -> None:
        self.spoil_in_journal(1)
        self.assert_start_fails()
        damaged = digest(self.path)
        planned = self.salvage("--dry-run")
        self.assertEqual((digest(self.path), glob.glob(f"{self.path}.aside-*")), (damaged, []))
        report = self.salvage()
        self.assertIn("Journal: 1 commit is lost.", report)
        self.assertEqual(planned.split("The new store needs")[0], report.split("The new store needs")[0])
        self.assertIn("has no damage", self.salvage())
        (folder,) = pathlib.Path(self.it.data).glob("store.aside-*")
        self.assertEqual(digest(folder / "store"), damaged)
        self.assertIn((folder / "report.txt").read_text(), report)
        reported = {name: int(n) for name, n in re.findall(r'Session "(\w+)": (\d+) queued', report)}
        self.assertTrue(reported, report)
        self.assertEqual({name: len(numbers) for name, numbers in self.missing().items()}, reported)
        self.assertEqual(self.present, set(SESSIONS))
        self.assert_restricted(self.it)
        self.assertIn("stop the node first", self.salvage(status=1))
        until(lambda: f"store_set_aside/{folder.name}: The node's own store was damaged" in self.it.ask("health"), 30, self.it.log)
        shutil.rmtree(folder)
        until(lambda: ": healthy" in self.it.ask("health"), 30, lambda: self.it.ask("health"))

    def test_the_last_commit_names_its_sessions(self) -> None:
        self.spoil_in_journal(-1)
        self.assert_start_fails()
        named = re.findall(r'Session "(\w+)": its latest messages may be lost', self.salvage())
        self.assertEqual(self.missing(), {name: [self.count] for name in named})
        self.assertTrue(named)

    def test_a_commit_of_unknown_contents_needs_consent(self) -> None:
        commits(self.path)[2].spoil(2, 7)     # the length of a key
        self.assert_start_fails()
        self.assertIn(ACCEPT, self.salvage(status=1))
        self.assertEqual(glob.glob(f"{self.path}.aside-*"), [])
        self.assertIn("all clients have to subscribe again", self.salvage(ACCEPT))
        self.assertLessEqual(sum(map(len, self.missing().values())), len(SESSIONS))
        self.assertEqual(self.present, set())

    def test_a_commit_with_a_ban_needs_consent_wherever_the_wrong_bit_is(self) -> None:
        record = commits(self.path, b"banned late")[0]
        ban = record.data.index(bytes([11, 1, 0, 16]))     # table, put, the length of the key
        for offset, bit in ((ban, 3), (ban + 4, 6), (record.data.index(b"banned late", ban), 0)):
            self.reset()
            record.spoil(offset, bit)
            self.assertIn(ACCEPT, self.salvage(status=1))

    def test_the_older_meta_page_prevents_no_start_and_the_newer_one_costs_nothing(self) -> None:
        flip(self.path, meta_pages(self.path)[0] + 16)
        self.assertEqual(self.missing(), {})
        self.reset()
        flip(self.path, meta_pages(self.path)[1] + 16)
        self.assert_start_fails()
        self.assertIn("Nothing is lost.", self.salvage())
        self.assertEqual(self.missing(), {})

    def test_a_store_without_the_file_of_its_journal_does_not_start(self) -> None:
        journal_file.path_of(self.path).unlink()
        self.assert_start_fails()
        self.assertIn(ACCEPT, self.salvage(status=1))
        self.assert_reported(self.salvage(ACCEPT), self.missing())

    def test_a_cut_file(self) -> None:
        os.truncate(self.path, len(self.image) - 2 * PAGE)
        self.assert_start_fails()
        report = self.salvage(ACCEPT)
        self.assert_reported(report, self.missing())

    def test_a_lost_page_of_a_table_that_a_start_needs(self) -> None:
        for table, needs_consent in (("sessions", False), ("subs", False), ("bans", True), ("meta", True)):
            with self.subTest(table=table):
                self.reset()
                zero(self.path, store_pages.tables(str(self.path))[table][-1])
                self.assert_start_fails()
                report = self.salvage(status=needs_consent)
                self.assertRegex(report, rf"Table {table} .*: unreadable records: [1-9]")
                if needs_consent:
                    report = self.salvage(ACCEPT)
                missing = self.missing() if table != "meta" else {}
                self.assertEqual(len(missing), len(re.findall("Session number .* is lost", report)))
                self.assertEqual(len(missing), len(SESSIONS) * (table == "sessions"))
        self.assertIn("The switch authorization stays on.", report)
        self.connected(self.it.start()).subscribe("payroll/#", expect=[0x87])

    def test_one_wrong_bit_in_an_acl_entry_is_corrected(self) -> None:
        flip_everywhere(self.path, b"payroll")
        self.assertNotIn("lost: ", self.salvage())
        self.connected(self.it.start()).subscribe("payroll/#", expect=[0x87])

    def test_the_first_answer_of_health_names_the_old_store(self) -> None:
        flip_everywhere(self.path, b"payroll")
        self.salvage()
        self.assertIn("store_set_aside", self.it.start().ask("health"))

    def test_a_damaged_acl_entry_needs_consent(self) -> None:
        for text in (b"payroll", b"ayroll"):
            flip_everywhere(self.path, text)
        self.assertRegex(self.salvage(status=1), r'(?s)lost: "devices/.*' + ACCEPT)

    def test_it_checks_for_room_and_keeps_the_owner(self) -> None:
        self.it.data = self.mounted("6m")
        self.it.configure({})
        self.path = pathlib.Path(self.it.data, "store")
        self.files_write()
        self.spoil_in_journal(1)
        for path in (self.it.data, self.path, journal_file.path_of(self.path)):
            os.chown(path, 4711, 4711)
        self.assertIn("too little free space", self.salvage(status=1))
        subprocess.run(["mount", "-o", "remount,size=64m", self.it.data], check=True)
        self.it.env["ASAN_OPTIONS"] = os.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"    # that needs ptrace, which setuid() ends
        self.salvage()
        self.assertEqual({path.stat().st_uid for path in pathlib.Path(self.it.data).rglob("*")}, {4711})

    def assert_reported(self, report: str, missing: dict[str, list[int]]) -> None:
        for name in missing:
            self.assertRegex(report, rf'Session "{name}": .*lost|Session number|contents are unknown', missing)

    def test_random_damage(self) -> None:
        pages = store_pages.tables(str(self.path))
        places = [range(page, page + PAGE) for table in pages.values() for page in table] + values(self.path, "journal")
        for seed in range(series_size(3, 300)):
            with self.subTest(seed=seed):
                chance = random.Random(seed)
                self.reset()
                for _ in range(chance.choice((1, 4, 20))):
                    flip(self.path, chance.choice(chance.choice(places)), chance.randrange(8))
                    flip(journal_file.path_of(self.path), chance.randrange(len(self.journal)), chance.randrange(8))
                if seed % 3 == 0:
                    os.truncate(self.path, len(self.image) - chance.randrange(len(self.image) // 4))
                report = self.salvage(ACCEPT)
                pathlib.Path(self.it.data, "device_switches").unlink()
                self.it.configure({"authorization.built_in_database": False})       # the entry that allows may be lost
                self.assert_reported(report, self.missing())


class Clusters(SalvageCase):
    def test_a_node_heals_itself_and_admits_nobody_before_it_has_the_shared_tables(self) -> None:
        nodes = self.replicated()
        self.ctl(nodes[0], "ban", "add", "clientid", "thief")       # and no ACL, for which any node would wait
        client = self.stored(nodes[2], "away")
        client.subscribe("q", qos=1)
        client.disconnect()
        self.connected(nodes[2]).publish("q", b"queued", qos=1)
        until(lambda: "thief" in nodes[2].ask("ban", "list"), 20, nodes.log)
        self.assertEqual(nodes[2].stop(), 0)        # after a kill, the ban may be in the journal or not yet stored, and have no page
        for node in nodes.nodes[:2]:
            node.kill()
        path = pathlib.Path(nodes[2].data, "store")
        for page in store_pages.tables(str(path))["meta"] + store_pages.tables(str(path))["bans"]:
            zero(path, page)
        os.truncate(path, used_bytes(path) - PAGE)
        nodes[2].start()
        self.assertIn("store salvaged", nodes[2].log())
        thief = nodes[2].client()
        self.addCleanup(thief.close)
        thief.send(wire.connect("thief"))
        until(lambda: "cluster records missing" in nodes[2].log(), 60, nodes[2].log)     # an ordinary start has ceased to wait by then
        self.assertIn("not ready", nodes[2].ask("health"))
        self.assertEqual(thief.poll(0.2), [])
        nodes.start([0, 1])
        self.assertEqual(thief.recv(timeout=30).reason, 0x8A)
        self.assertEqual(self.stored(nodes[2], "away").recv_publish(timeout=30).payload, b"queued")
        self.assertIn("store_set_aside/store.aside-", nodes[0].ask("health"))

    def stopped_with_denial_damaged(self, damaged: list[int]) -> Cluster:
        """The key of the ACL entries has two wrong bits on these nodes, which put its page out of order. A salvage would correct one."""
        nodes = self.replicated()
        self.restrict(nodes[0])
        for node in reversed(nodes.nodes):
            self.assertEqual(node.stop(), 0)
        for i in damaged:
            path = pathlib.Path(nodes[i].data, "store")
            for match in re.finditer(b"devices/2/", path.read_bytes()):
                flip(path, match.start(), 4)
                flip(path, match.start() + 1)
        return nodes

    def assert_closed(self, node: Node) -> None:
        until(lambda: "cluster records missing" in node.log() or "tables current" in node.log().rpartition("store salvaged")[2], 60, node.log)
        client = node.client()
        self.addCleanup(client.close)
        client.send(wire.connect("early"))
        self.assertLessEqual({connack.reason for connack in client.poll(3)}, {0x88})
        self.assertIn("kind=lost_in_salvage", node.ask("storage", "damage"))

    def test_an_empty_peer_does_not_make_up_for_a_lost_denial(self) -> None:
        nodes = self.stopped_with_denial_damaged([0])
        shutil.rmtree(nodes[2].data)
        for node in (nodes[2], nodes[0]):
            node.spawn().wait_ctl()
        self.assert_closed(nodes[0])
        nodes.start([1])
        until(lambda: "No damage" in nodes[0].ask("storage", "damage"), 60, nodes.log)
        self.assert_restricted(nodes[0])

    def test_a_denial_that_all_nodes_have_lost_keeps_them_closed_until_it_is_given_up(self) -> None:
        nodes = self.stopped_with_denial_damaged([0, 1, 2])
        for node in nodes:
            node.spawn().wait_ctl()
        self.assert_closed(nodes[0])
        for node in nodes:
            self.ctl(node, "storage", "drop-damaged")
        until(lambda: all("not ready" not in node.ask("health") for node in nodes), 60, nodes.log)
        self.connected(nodes[0], "thief", connect={"expect": 0x8A})

    def test_a_node_with_a_damaged_page_heals_itself(self) -> None:
        nodes = self.replicated()
        for name in ("kept/a", "kept/b", "kept/c"):
            self.connected(nodes[2]).publish(name, b"value", qos=1, retain=True)
        self.assertEqual(nodes[2].stop(), 0)
        flip_everywhere(pathlib.Path(nodes[2].data, "store"), b"kept/b")
        nodes.start([2])
        self.assertIn("store salvaged", nodes[2].log())
        until(lambda: "retained messages complete" in nodes[2].log().rpartition("store salvaged")[2], 30, nodes.log)
        reader = self.connected(nodes[2])
        reader.publish("kept/d", b"value", qos=1, retain=True)
        reader.subscribe("kept/#")
        self.assertCountEqual([reader.recv_publish(timeout=30).topic for _ in range(4)], [f"kept/{c}" for c in "abcd"])

    def test_a_node_gets_retained_and_delayed_messages_back(self) -> None:
        nodes = self.replicated({"cluster.takeover_delay": "1s"})
        publisher = self.connected(nodes[2])
        publisher.publish("kept", b"retained value", qos=1, retain=True)
        publisher.publish("$delayed/3600/later", b"delayed value", qos=1)
        self.assertEqual(nodes[2].stop(), 0)        # after a kill, the journal may still have the messages
        path = pathlib.Path(nodes[2].data, "store")
        flip(path, meta_pages(path)[1] + 16)
        flip_everywhere(path, b"retained value")
        flip_everywhere(path, b"delayed value")
        nodes.start([2])
        self.assertRegex(nodes[2].log(), r"(?s)Table retained .*lost: .*kept.*Table delayed .*new id")
        until(lambda: "retained messages complete" in nodes[2].log().rpartition("store salvaged")[2], 30, nodes.log)
        reader = self.connected(nodes[2])
        reader.subscribe("kept")
        self.assertEqual(reader.recv_publish(timeout=30).payload, b"retained value")
        until(lambda: any("later" in node.ask("delayed", "list") for node in nodes), 60, nodes.log)
        until(lambda: len(re.findall(r"(?m)^covey@n\d: (?!healthy|store_set_aside)", nodes[0].ask("health"))) == 0, 60,
              lambda: nodes[0].ask("health"))

    def test_a_node_that_is_alone_in_its_cluster_is_a_single_node(self) -> None:
        node = self.cluster(1)[0]
        node.stop()
        path = pathlib.Path(node.data, "store")
        flip(path, meta_pages(path)[1] + 16)
        self.assertEqual(node.spawn().process.wait(60), os.EX_DATAERR)
        self.assertEqual(node.cli("salvage").returncode, 0)
        self.connected(node.start())

    def test_a_damaged_replicated_store_goes_when_its_room_is_needed_and_a_majority_has_the_data(self) -> None:
        nodes: Cluster = self.cluster(3, {"cluster.without_majority": "refuse"}, start=False)
        nodes[2].data = os.path.join(self.mounted("64m"), "data")
        nodes[2].configure(nodes[2].settings)
        self.stored(nodes.start()[0], "away").disconnect()
        for node in nodes:
            node.kill()
        path = pathlib.Path(nodes[2].data, "replicated", "store")
        flip(path, meta_pages(path)[1] + 16)
        disk = os.statvfs(path)
        with path.open("ab") as file:       # as a large store, it leaves 1 MB of the disk
            file.write(bytes(disk.f_bavail * disk.f_frsize - (1 << 20)))
        nodes[2].start()
        (folder,) = pathlib.Path(nodes[2].data).glob("replicated.aside-*")
        until(lambda: f"store_set_aside/{folder.name}: This store of sessions was damaged" in nodes[2].ask("health"), 30, nodes[2].log)
        self.assertTrue(folder.exists())
        for node in nodes[:2]:
            node.start()
        until(lambda: not folder.exists(), 30, nodes.log)
        nodes.await_state("safe")
        self.assertTrue(self.stored(nodes[2], "away").connack.session_present)
