# SPDX-License-Identifier: Apache-2.0
"""`covey ctl backup`, `covey verify-backup` and `covey restore`; `covey ctl storage compact`."""
import json
import os
import pty
import signal
import stat
import subprocess
import time
import unittest

import backups
import harness
from api import PASSWORD, Api, ApiCase
from cluster import Cluster
from harness import Node, Raw, until, wire
from partitions import Device, PartitionCase, local_sessions, run
from test_rules import Receiver
from workers import Worker, submit, work

UNBOUNDED: dict[str, object] = {"mqtt.max_mqueue_len": 0}
STAMP, CONNECTION = 10, 13      # fields of a session's record


def http_at(port: int) -> dict[str, object]:
    return {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{port}"}


def figures(node: Node) -> dict[str, int]:
    return {name.strip(): int(value) for name, value in (line.split(":") for line in node.ask("storage").splitlines())}


class BackupCase(PartitionCase, ApiCase):
    def setUp(self) -> None:
        self.needs_covey()
        self.folder = harness.scratch()
        self.path = os.path.join(self.folder, "covey.backup")

    def ok(self, node: Node, *words: str) -> str:
        done = node.cli(*words, timeout=120)
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        return str(done.stdout)

    def denied(self, node: Node, *words: str) -> str:
        done = node.cli(*words, timeout=120)
        self.assertEqual(done.returncode, 1, done.stdout + done.stderr)
        return str(done.stderr)

    def spawned(self, node: Node, *words: str, stdout: int = subprocess.PIPE, stderr: int = subprocess.PIPE) -> "subprocess.Popen[bytes]":
        process = subprocess.Popen([harness.program(), "--config", node.conf, *words], env=harness.environment(),
                                   stdin=subprocess.PIPE, stdout=stdout, stderr=stderr, bufsize=0)
        self.addCleanup(process.__exit__, None, None, None)
        self.addCleanup(process.kill)
        return process

    def read(self) -> bytes:
        with open(self.path, "rb") as file:
            return file.read()

    def write(self, content: bytes) -> None:
        with open(self.path, "wb") as file:
            file.write(content)

    def restored(self, settings: dict[str, object] | None = None) -> Node:
        node: Node = self.node({**UNBOUNDED, **(settings or {})}, start=False)
        self.ok(node, "restore", self.path)
        return node

    def restored_cluster(self, count: int) -> Cluster:
        nodes: Cluster = self.cluster(count, {**UNBOUNDED, "cluster.without_majority": "refuse"}, start=False)
        self.ok(nodes[-1], "restore", self.path)
        nodes.start()
        until(lambda: local_sessions(nodes[-1]) == 0, 90, nodes.log)
        return nodes

    def away(self, node: Node, client_id: str, filters: str | list[str], qos: int = 2) -> None:
        client = self.stored(node, client_id)
        client.subscribe(filters, qos)
        client.disconnect()

    def flood(self, node: Node, topic: str, numbers: range, size: int = 50_000) -> None:
        client = self.connected(node, timeout=30)
        for first in numbers[::20]:
            some = range(first, min(first + 20, numbers.stop))
            client.send(*(wire.publish(topic, b"%-*d" % (size, n), 1, client.pid()) for n in some))
            self.assertEqual([client.recv(wire.PUBACK).reason for _ in some], [0] * len(some))

    def backlog(self, node: Node, client_id: str, last_job: bytes | None = None) -> list[wire.Packet]:
        """All that the session has: its messages up to one that is published now, and its group's jobs up to last_job."""
        device = Device(client_id, 0)
        self.addCleanup(device.leave)
        device.has_session = True
        device.connect(node)
        client, found = device.client, []
        assert client
        publisher = self.connected(node, timeout=30)
        until(lambda: publisher.publish(f"t/{client_id}/end", b"end", 1, expect=range(256)).reason == 0, 30, node.log)
        while not {b"end", last_job or b"end"} <= {packet.payload for packet in found}:
            packet = client.recv(timeout=30)
            found += [packet] if packet.type == wire.PUBLISH else []
            answer = wire.PUBCOMP if packet.type == wire.PUBREL else wire.PUBREC if packet.qos == 2 else wire.PUBACK
            client.send(wire.ack(answer, packet.pid))
        return [packet for packet in found if packet.payload != b"end"]

    def fill_sessions(self, nodes: list[Node]) -> Raw:
        """Sessions in each state that is stored. The client that is returned stays connected, with a will."""
        for n in range(12):
            self.away(nodes[n % len(nodes)], f"away{n}", ["t/#", f"$share/g/jobs/{n}"], 1 + n % 2)
        slow = self.stored(nodes[0], "slow", will=wire.Will("t/will", b"gone", 1))
        slow.subscribe("t/#", 2)
        publisher = self.stored(nodes[-1], "publisher")
        for n in range(5):
            publisher.publish("t/x", b"%d" % n, 2, props=[(wire.MESSAGE_EXPIRY, 3600), (wire.USER_PROPERTY, ("a", "b"))])
        flights = [slow.recv_publish(ack=False, timeout=30) for _ in range(5)]
        slow.send(wire.ack(wire.PUBREC, flights[0].pid))
        slow.recv(wire.PUBREL, timeout=30)
        publisher.send(wire.publish("jobs/3", b"unreleased", 2, 77))
        publisher.recv(wire.PUBREC, timeout=30)
        publisher.disconnect()
        for n, node in enumerate(nodes):
            client = self.connected(node, timeout=30)
            client.publish(f"kept/{n}", b"retained", 1, retain=True)
            client.publish(f"$delayed/3600/later/{n}", b"delayed", 1)
        return slow

    def check_sessions(self, node: Node) -> None:
        """The clients of fill_sessions() go on where they were."""
        slow = self.stored(node, "slow")
        self.assertTrue(slow.connack.session_present)
        again = [slow.recv(timeout=30) for _ in range(6)]
        self.assertEqual([p.pid for p in again if p.type == wire.PUBREL], [1])
        self.assertEqual([(p.pid, p.dup) for p in again if p.topic == "t/x"], [(n, True) for n in range(2, 6)])
        publisher = self.stored(node, "publisher")
        publisher.publish("jobs/3", b"unreleased", 2, pid=77, dup=True)
        publisher.publish("jobs/3", b"last", 2)
        found = self.backlog(node, "away3", b"last")
        self.assertEqual([p.payload for p in found if p.topic != "jobs/3"], [b"0", b"1", b"2", b"3", b"4", b"gone"])
        self.assertEqual([p.payload for p in found if p.topic == "jobs/3"], [b"unreleased", b"last"])


class TestNode(BackupCase):
    def connector(self, receiver: Receiver) -> dict[str, object]:
        return {"url": f"http://127.0.0.1:{receiver.port}", "headers": {"Authorization": "Bearer hush-hush"}}

    def hooked(self, receiver: Receiver) -> Node:
        """A node whose rule sends the messages of t/x to the receiver."""
        node = self.api_node()
        node.api.post("/connectors", {"type": "http", "name": "srv", **self.connector(receiver)})
        node.api.post("/actions", {"type": "http", "name": "hook", "connector": "srv"})
        node.api.post("/rules", {"id": "all", "sql": 'SELECT payload FROM "t/x"', "actions": ["http:hook"]})
        return node

    def test_a_restore_equals_its_source_record_by_record(self) -> None:
        receiver = Receiver(self)
        receiver.leave()
        node = self.hooked(receiver)
        self.ok(node, "ctl", "ban", "add", "clientid", "bad", "--reason", "a reason")
        self.ok(node, "ctl", "devices", "add", "sensor", "its password")
        self.fill_sessions([node])
        self.connected(node, "clean", connect={"will": wire.Will("last/words", b"bye", 1, retain=True)})
        passphrase = os.path.join(self.folder, "passphrase")
        with open(passphrase, "w", encoding="utf-8", opener=lambda p, f: os.open(p, f, 0o600)) as file:
            file.write("correct horse battery\n")
        said = self.ok(node, "ctl", "backup", self.path, passphrase)
        node.kill()
        self.assertIn("15 sessions, 25 subscriptions, 65 queued messages", said)
        self.assertIn("5 waiting requests", said)
        self.assertEqual(stat.S_IMODE(os.stat(self.path).st_mode), 0o600)
        self.assertNotIn(b"hush", self.read())
        self.assertIn(said.partition(":")[2], self.ok(node, "verify-backup", self.path))

        port = self.http_port()
        other = self.node(http_at(port), start=False)
        self.assertIn("its passwords are sealed", self.denied(other, "restore", self.path))
        self.ok(other, "restore", self.path, passphrase)
        source, copy = (backups.records(os.path.join(n.data, "store")) for n in (node, other))
        self.assertEqual(backups.sessions(copy), backups.sessions(source))
        source["retained"] = {key: value for key, value in source["retained"].items() if not key.startswith(b"$SYS/")}
        for table in ("retained", "delayed", "requests", "bans"):
            self.assertTrue(source[table], table)
            self.assertEqual(copy[table], source[table], table)
        accounts = [key for key, value in copy["meta"].items() if value.startswith(b"{")]
        self.assertEqual(len(accounts), 4)
        renewed = {"stamp": 0, "node": 0, "since": 0}
        for key in accounts:
            self.assertEqual(json.loads(copy["meta"][key]) | renewed, json.loads(source["meta"][key]) | renewed)

        receiver.come_back()
        other.start()
        self.check_sessions(other)
        self.assertIn("sensor", self.ok(other, "ctl", "devices", "list"))
        self.assertEqual(Api(port).post("/login", {"username": "admin", "password": PASSWORD}).status, 200)
        until(lambda: len(receiver.taken) == 5, 30, other.log)
        self.assertEqual(receiver.server.asked[-1][2]["Authorization"], "Bearer hush-hush")
        listener = self.connected(other)
        listener.subscribe("last/words")
        self.assertEqual(listener.recv_publish(timeout=30).payload, b"bye")

    def test_a_queue_goes_on_while_a_slow_pipe_takes_it(self) -> None:
        node = self.node(UNBOUNDED)
        self.away(node, "reader", "t/#", 1)
        self.flood(node, "t/x", range(120))
        backup = self.spawned(node, "ctl", "backup", "-")
        assert backup.stdout
        taken = b""
        while len(taken) < 60_000:
            taken += backup.stdout.read(4096)
        reader = self.stored(node, "reader")
        for _ in range(80):
            reader.recv_publish(timeout=30)
        reader.barrier()
        reader.close()
        self.flood(node, "t/x", range(120, 130))
        taken += backup.communicate(timeout=60)[0]
        self.assertEqual(backup.returncode, 0)

        other = self.node(UNBOUNDED, start=False)
        restore = self.spawned(other, "restore", "-")
        self.assertIn(b"Restored", restore.communicate(taken, 60)[0])
        other.start()
        numbers = [int(p.payload) for p in self.backlog(other, "reader")]
        self.assertEqual(numbers, sorted(set(numbers)))
        self.assertLessEqual(set(range(80, 120)), set(numbers))
        self.assertNotIn(60, numbers, "the backup had not waited for its reader")
        self.assertIn("enqueued_msgs=0,", other.ask("clients", "show", "reader"))

    def test_a_damaged_or_cut_file_changes_nothing(self) -> None:
        node = self.node()
        self.fill_sessions([node])
        self.ok(node, "ctl", "backup", self.path)
        good = self.read()
        entries = backups.entries(good)
        first = next(n for n, (kind, _) in enumerate(entries) if kind == backups.SESSION)
        text = good.index(b"unreleased")
        other = self.node(start=False)
        for content, why in ((good[:len(good) // 2], "cut off in the record at byte"), (good[:-1], "cut off"),
                             (good[:text] + b"U" + good[text + 1:], "its checksum is wrong"), (good + b"\0", "bytes follow its end"),
                             (b"", "no backup"), (good[:11] + b"\x09" + good[12:], "a version of Covey"),
                             (backups.backup_of(entries[first + 1:]), "damaged in the record at byte 12"),
                             (backups.backup_of([(k, e[:-1] if k == backups.QUEUE_CHUNK else e) for k, e in entries]), "damaged in")):
            with self.subTest(why):
                self.write(content)
                self.assertIn(why, self.denied(other, "verify-backup", self.path))
                restore = self.spawned(other, "restore", "-")
                self.assertIn(why, restore.communicate(content, 60)[1].decode())
                self.assertEqual((restore.returncode, os.listdir(other.data)), (1, []))
        self.write(good)
        self.assertIn("it has a store", self.denied(node, "restore", self.path))
        self.assertIn("File exists", self.denied(node, "ctl", "backup", self.path))
        self.assertEqual(self.read(), good)
        self.assertIn("No space left", self.denied(node, "ctl", "backup", "/dev/full"))
        self.assertEqual(os.listdir(self.folder), ["covey.backup"])

    def test_a_backup_that_breaks_off_leaves_no_file(self) -> None:
        node = self.node()
        node.freeze()
        backup = self.spawned(node, "ctl", "backup", self.path)
        until(lambda: os.listdir(self.folder), 30, "no file is begun")
        self.assertFalse(os.path.exists(self.path))
        node.kill()
        self.assertEqual((backup.wait(60), os.listdir(self.folder)), (1, []))
        node.start().freeze()
        backup = self.spawned(node, "ctl", "backup", self.path)
        until(lambda: os.listdir(self.folder), 30, "no file is begun")
        backup.terminate()
        self.assertEqual((backup.wait(60), os.listdir(self.folder)), (-signal.SIGTERM, []))

    def test_a_backup_goes_on_after_ctrl_z(self) -> None:
        node = self.node()
        node.freeze()
        backup = self.spawned(node, "ctl", "backup", self.path)

        def waits_for_the_node() -> bool:
            with open(f"/proc/{backup.pid}/stat", encoding="ascii") as file:
                return bool(os.listdir(self.folder)) and file.read().rpartition(") ")[2].startswith("S")
        until(waits_for_the_node, 30, "no file is begun")
        backup.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, backup.pid, os.WSTOPPED)
        backup.send_signal(signal.SIGCONT)
        node.thaw()
        self.assertEqual(backup.wait(60), 0)
        self.ok(node, "verify-backup", self.path)

    def test_progress_at_a_terminal_and_no_data(self) -> None:
        node = self.node()
        ours, theirs = pty.openpty()
        self.addCleanup(os.close, ours)
        self.addCleanup(os.close, theirs)
        self.assertEqual(self.spawned(node, "ctl", "backup", self.path, stderr=theirs).wait(60), 0)
        shown = b""
        os.write(theirs, b"END")
        while not shown.endswith(b"END"):
            shown += os.read(ours, 4096)
        self.assertIn(b"0.0 MB, 0 sessions, 0 messages", shown)
        self.assertIn(b"not written to a terminal", self.spawned(node, "ctl", "backup", "-", stdout=theirs).communicate(timeout=60)[1])

    def test_requests_wait_until_the_missing_passwords_are_entered(self) -> None:
        receiver = Receiver(self)
        receiver.leave()
        node = self.hooked(receiver)
        self.connected(node).publish("t/x", b"waiting", 1)
        self.assertIn("Left out: 1 passwords", node.cli("ctl", "backup", self.path).stderr)
        node.kill()
        receiver.come_back()
        port = self.http_port()
        other = self.node(http_at(port), start=False)
        self.assertIn("switch these on again\n  connector http:srv\n", self.ok(other, "restore", self.path))
        other.start()
        api = Api(port).logged_in("admin", PASSWORD)
        self.assertFalse(api.get("/connectors/http:srv").data["enable"])
        api.put("/connectors/http:srv", {**self.connector(receiver), "enable": True})
        until(lambda: receiver.taken, 30, other.log)
        self.assertEqual([asked[2]["Authorization"] for asked in receiver.server.asked], ["Bearer hush-hush"])

    def test_exports_and_backups_are_one_format(self) -> None:
        old = self.node(start=False)
        old.program = harness.released()
        old.start()
        self.connected(old).publish("kept", b"by the last release", 1, retain=True)
        self.ok(old, "ctl", "export", self.path)
        node = self.restored().start()
        self.away(node, "reader", "t/#")
        os.unlink(self.path)
        self.ok(node, "ctl", "backup", self.path)
        self.assertIn("a version of Covey", old.cli("ctl", "import", self.path).stdout)
        running = self.node()
        self.assertIn("Left out: 1 sessions", self.ok(running, "ctl", "import", self.path))
        client = self.connected(running)
        client.subscribe("kept")
        self.assertEqual(client.recv_publish().payload, b"by the last release")

    def test_root_restores_for_the_owner_of_the_directory(self) -> None:
        if os.geteuid() != 0:
            self.skipTest("needs root")
        self.ok(self.node(), "ctl", "backup", self.path)
        other = self.node(start=False)
        os.chmod(other.dir, 0o755)
        os.mkdir(other.data)
        os.chown(other.data, 65534, 65534)
        self.ok(other, "restore", self.path)
        made = os.stat(os.path.join(other.data, "store"))
        self.assertEqual((made.st_uid, stat.S_IMODE(made.st_mode)), (65534, 0o600))


class TestCluster(BackupCase):
    def test_a_restore_equals_its_source_record_by_record(self) -> None:
        nodes = self.replicated()
        self.fill_sessions(list(nodes))
        self.assertIn("14 sessions, 25 subscriptions, 65 queued messages, 3 retained messages, 3 delayed",
                      self.ok(nodes[1], "ctl", "backup", self.path))
        other = self.restored()
        copy = backups.records(os.path.join(other.data, "store"))
        restored = backups.sessions(copy, (STAMP,))

        def stored_sessions() -> object:
            for node in nodes:
                node.thaw()
            time.sleep(0.1)
            for node in nodes:
                node.freeze()
            return backups.sessions(backups.partition_records(os.path.join(nodes[0].data, "replicated", "store")), (CONNECTION,))
        until(lambda: stored_sessions() == restored, 60, lambda: (stored_sessions(), restored))     # the file has the last rows a little later
        own = [backups.records(os.path.join(node.data, "store")) for node in nodes]
        self.assertEqual(copy["delayed"], own[0]["delayed"] | own[1]["delayed"] | own[2]["delayed"])
        self.assertEqual(copy["retained"], {key: value for key, value in own[1]["retained"].items() if key.startswith(b"kept/")})
        self.check_sessions(other.start())

    def test_a_new_worker_of_a_restored_cluster_gets_the_whole_backlog(self) -> None:
        node = self.node()
        Worker(node, "old", is_persistent=True).client.disconnect()
        self.assertEqual(submit(self.connected(node), range(200)), list(range(200)))
        self.assertIn("1 sessions, 1 subscriptions, 200 queued messages", self.ok(node, "ctl", "backup", self.path))
        nodes = self.restored_cluster(3)
        worker = Worker(nodes[0], "new")
        self.addCleanup(worker.client.close)
        submit(self.connected(nodes[1], timeout=30), [200])
        work([worker], lambda: 200 in worker.done)
        self.assertEqual(worker.done, list(range(201)))

    def test_a_restored_cluster_that_says_safe_survives_the_loss_of_the_restored_node(self) -> None:
        node, names = self.node(UNBOUNDED), [f"away{n}" for n in range(200)]
        for name in names:
            self.away(node, name, "t", 1)
        self.flood(node, "t", range(20))
        self.ok(node, "ctl", "backup", self.path)
        node.stop()
        nodes = self.cluster(3, {**UNBOUNDED, "cluster.without_majority": "refuse"}, start=False)
        self.ok(nodes[0], "restore", self.path)
        for member in nodes:
            member.spawn()
        for member in nodes:
            member.wait_ready()
        until(lambda: nodes.state(1) == "safe", 90, nodes.log)
        self.assertEqual(local_sessions(nodes[0]), 0)
        nodes[0].kill()
        nodes.await_state("degraded")
        for name in names[::20]:
            self.assertEqual(int(self.stored(nodes[1], name).recv_publish("t", timeout=30).payload), 0)

    def test_all_that_was_acknowledged_before_is_in_a_cluster_of_another_size(self) -> None:
        nodes = self.replicated(UNBOUNDED)
        readers = [f"reader{n}" for n in range(8)]
        for n, name in enumerate(readers):
            self.away(nodes[n % 3], name, "t/#")
        publishers = [Device(f"pub{n}", 1 + n % 2) for n in range(6)]
        for n, device in enumerate(publishers):
            self.addCleanup(device.leave)
            device.connect(nodes[n % 3])
            device.to_publish = 10**6
        run(publishers, lambda: all(device.published >= 20 for device in publishers))
        acknowledged = {d.name: min([n for n in d.flights.values() if n is not None], default=d.published) for d in publishers}
        backup = self.spawned(nodes[0], "ctl", "backup", self.path)
        run(publishers, lambda: backup.poll() is not None)
        self.assertEqual(backup.returncode, 0, backup.communicate()[1])
        self.assertIn("with 3 nodes", self.ok(nodes[0], "verify-backup", self.path))

        nodes[2].stop()
        self.assertIn("node covey@n3 cannot be copied", self.denied(nodes[0], "ctl", "backup", self.path + "2"))
        self.assertEqual(os.listdir(self.folder), ["covey.backup"])
        for node in nodes:
            node.kill()

        fresh = self.restored_cluster(2)
        for name in readers[:harness.series_size(3, 8)]:
            packets = self.backlog(fresh[0], name)
            for device in publishers:
                numbers = [int(p.payload) for p in packets if p.topic == f"t/{device.name}"]
                in_order = numbers if device.qos == 2 else list(dict.fromkeys(numbers))
                self.assertEqual(in_order, list(range(max(len(in_order), acknowledged[device.name]))), (name, device.name))

    def test_a_backup_of_0_2_0_reaches_every_node(self) -> None:
        ports = [self.http_port() for _ in range(harness.series_size(1, 3))]
        nodes = self.cluster(len(ports), each={i: http_at(port) for i, port in enumerate(ports)}, start=False)
        self.assertIn("1 sessions, 1 subscriptions, 3 queued messages, 1 retained messages, 1 delayed messages, 1 bans, "
                      "1 users, 0 API keys, 1 rules, 1 connectors, 1 actions, 3 waiting requests, 1 users and rules of devices",
                      self.ok(nodes[-1], "restore", os.path.join(harness.ROOT, "tests", "e2e", "files", "0.2.0.backup")))
        nodes.start()

        def lacking() -> list[tuple[int, str]]:
            return [(i, name) for i, node in enumerate(nodes)
                    for name, words in (("kept", ("retainer", "topics")), ("sensor", ("devices", "list")), ("bad", ("ban", "list")))
                    if name not in node.ask(*words)]
        until(lambda: not lacking(), 60, lacking)
        for port in ports:
            until(lambda port=port: Api(port).login("admin", PASSWORD).status == 200, 60, nodes.log)
            api = Api(port).logged_in("admin", PASSWORD)
            until(lambda api=api: api.get("/rules/all").status == 200, 60, nodes.log)
        self.assertEqual([p.payload for p in self.backlog(nodes[0], "reader") if p.topic == "t/x"], [b"0", b"1", b"2"])


class TestCompaction(BackupCase):
    def peak(self, node: Node) -> None:
        """The store has held 20 MB, and has 50 messages now."""
        self.away(node, "gone", "big", 1)
        self.away(node, "reader", "t/#", 1)
        self.flood(node, "big", range(400))
        self.flood(node, "t/x", range(50), 100)
        self.connected(node, "gone").disconnect()

    def test_a_node_gives_unused_room_back(self) -> None:
        node = self.node({**UNBOUNDED, "storage.sync": "interval"})
        self.peak(node)
        self.assertGreater(figures(node)["bytes.file"], 20e6)
        self.assertRegex(self.ok(node, "ctl", "storage", "compact"), r"^store: \d+\.\d MB -> \d\.\d MB\n")
        self.assertEqual(figures(node)["bytes.file"], os.stat(os.path.join(node.data, "store")).st_blocks * 512)
        self.assertLess(figures(node)["bytes.file"], 5e6)
        self.flood(node, "t/x", range(50, 60), 100)
        node.kill()
        self.assertEqual([int(p.payload) for p in self.backlog(node.start(), "reader")], list(range(60)))

    @unittest.skipUnless(harness.series_size(0, 1), "only in tests/run long")
    def test_the_replicated_store_too(self) -> None:
        nodes = self.replicated(UNBOUNDED, 2)
        self.peak(nodes[0])
        for node in nodes:
            until(lambda node=node: figures(node)["replicated.bytes.used"] < 2e6, 60, lambda node=node: figures(node))
            self.assertGreater(figures(node)["replicated.bytes.file"], 20e6)
            self.assertIn("replicated/store: ", self.ok(node, "ctl", "storage", "compact"))
            self.assertLess(figures(node)["replicated.bytes.file"], 8e6)
        self.assertEqual([int(p.payload) for p in self.backlog(nodes[1], "reader")], list(range(50)))
