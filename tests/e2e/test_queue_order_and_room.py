# SPDX-License-Identifier: Apache-2.0
"""A key's jobs move with it in order, lost dead letters are reported, and expired messages make room. On one node and on three."""
import re
import time
import unittest
from collections.abc import Callable

from harness import Node, Raw, until, wire
from partitions import STORED, PartitionCase
from workers import GROUP, Worker, Workers, connect, jobs_have, never, work

WAIT = 60
TOPICS = 8
QUEUE_MAX = 80      # more than a session with a Receive Maximum of 1 keeps in memory
SETTINGS = {"mqtt.shared_subscription_strategy": "hash_topic", "mqtt.max_mqueue_len": QUEUE_MAX, "limits.user.max_queued_bytes": "100KB",
            **jobs_have(max_dead_letters=10), "shared_groups.told.max_dead_letters": 0, "shared_groups.told.dead_letter_topic": "dead",
            "shared_groups.small.max_backlog_len": 10}


def counted(nodes: list[Node], name: str) -> int:
    return sum(int(re.findall(rf"^{name} *: (\d+)$", node.ask("broker", "metrics"), re.M)[0]) for node in set(nodes))


def send_all(publisher: Raw, packets: Callable[[int, int], bytes], numbers: range) -> list[int]:
    """packets(number, packet id) makes a PUBLISH. Returns the reason codes."""
    codes = []
    for at in range(0, len(numbers), 20):
        some = numbers[at:at + 20]
        publisher.send(*(packets(number, pid) for pid, number in enumerate(some, 1)))
        acks = [publisher.recv(timeout=WAIT) for _ in some]
        for ack in acks:
            if ack.type == wire.PUBREC and ack.reason < 0x80:
                publisher.send(wire.ack(wire.PUBREL, ack.pid))
        for ack in acks:
            if ack.type == wire.PUBREC and ack.reason < 0x80:
                publisher.recv(timeout=WAIT)
        codes += [ack.reason for ack in acks]
    return codes


class Queues(Workers):
    def keys_move(self, nodes: list[Node], qos: int, meanwhile: Callable[[], object] = lambda: None) -> None:
        """A worker holds the first jobs of a backlog, a second one joins, and more jobs come."""
        order: list[int] = []
        subscription = f"$share/keys/q{qos}/#"

        def publish(jobs: range) -> None:
            codes = send_all(publisher, lambda job, pid: wire.publish(f"q{qos}/{job % TOPICS}", b"%d" % job, qos, pid), jobs)
            self.assertEqual(set(codes), {0})

        def takes(job: int) -> bool:
            order.extend([job] * (job not in order))
            return True
        old = self.worker(nodes[0], f"old{qos}", is_persistent=True, qos=qos, window=TOPICS, takes=never, subscription=subscription)
        publisher = self.publisher(nodes[1])
        publish(range(80))
        work([old], lambda: len(old.got) == TOPICS)
        new = self.worker(nodes[1], f"new{qos}", is_persistent=True, qos=qos, takes=takes, subscription=subscription)
        until(lambda: len(self.rows(nodes[0], "members", subscription)) == 2, WAIT, "two members")
        publish(range(80, 96))
        meanwhile()
        quiet_until = time.monotonic() + 0.5
        work([new], lambda: time.monotonic() > quiet_until)
        self.assertEqual(new.got, [], "the old worker holds a job of each key")
        old.takes = takes
        for pkt in old.packets:
            takes(int(pkt.payload))
            old.client.send(wire.ack(wire.PUBREC if qos == 2 else wire.PUBACK, pkt.pid))
        work([old, new], lambda: len(order) == 96)
        for key in range(TOPICS):
            self.assertEqual([job for job in order if job % TOPICS == key], list(range(key, 96, TOPICS)))
        self.assertGreater(len([job for job in new.done if job < 80]), 0)

    def letters_are_lost(self, nodes: list[Node]) -> None:
        def rejects(job: int) -> bool:
            worker.client.send(wire.ack(wire.PUBACK, worker.packets[-1].pid, 0x80))
            return False

        def alarms() -> str:
            return "".join(node.cli("ctl", "alarms", "--json").stdout for node in set(nodes))
        publisher = self.publisher(nodes[1])
        worker: Worker = self.worker(nodes[0], "rejecting", takes=rejects)
        send_all(publisher, lambda job, pid: wire.publish("orders/1", b"%d" % job, 1, pid), range(40))
        work([worker], lambda: len(worker.got) == 40)
        worker = self.worker(nodes[0], "unheard", takes=rejects, subscription="$share/told/told/#")
        publisher.publish("told/1", b"1", qos=1)
        work([worker], lambda: worker.got)
        wanted = (f"dead_letters_full/{GROUP}", f"dead_letters_lost/{GROUP}", "dead_letters_lost/$share/told/told/#")
        until(lambda: all(name in alarms() for name in wanted), WAIT, alarms)
        until(lambda: counted(nodes, "messages.shared.dead_letters_lost.max_dead_letters") == 30, WAIT, "30 lost dead letters")
        self.assertEqual(counted(nodes, "messages.shared.dead_letters_lost.not_delivered"), 1)
        log = "".join(node.log() for node in set(nodes))
        self.assertEqual(log.count("job dead-lettered"), 4, "the 1st, 2nd, 4th and 8th of ten")
        self.assertIn('dead letter lost backlog="$backlog/jobs/orders/#" topic="orders/1" attempts=1 reason=rejected why=max_dead_letters', log)
        self.assertEqual(nodes[2].cli("ctl", "dead_letters", "del", GROUP).stdout, "10 deleted\n")
        until(lambda: GROUP not in alarms(), WAIT, alarms)

    def offline(self, node: Node, name: str, username: str | None = None) -> None:
        device = connect(node, name, [*STORED, (wire.RECEIVE_MAX, 1)], clean=False, username=username)
        device.subscribe(f"to/{name}", qos=1)
        device.disconnect()

    def expired_messages_make_room(self, nodes: list[Node]) -> None:
        """The first message of the queue does not expire. Another session fills the limit of its user."""
        def send(name: str, numbers: range, expiry_s: int | None, padding: int = 0) -> list[int]:
            props = [(wire.MESSAGE_EXPIRY, expiry_s)] if expiry_s else []
            return send_all(publisher, lambda n, pid: wire.publish(f"to/{name}", b"%d" % n + b" " * padding, 1, pid, props_=props), numbers)
        self.offline(nodes[0], "device")
        self.offline(nodes[0], "hoarder", "bob")
        self.offline(nodes[0], "sibling", "bob")
        publisher = self.publisher(nodes[1])
        self.assertEqual(send("device", range(1), None) + send("device", range(1, QUEUE_MAX), 2), [0] * QUEUE_MAX)
        self.assertEqual(send("hoarder", range(5), 2, 19000), [0] * 5)
        time.sleep(2.1)     # the messages expire
        self.assertEqual(send("device", range(100, 100 + QUEUE_MAX), None), [0] * (QUEUE_MAX - 1) + [0x97])
        until(lambda: counted(nodes, "messages.dropped.expired") == QUEUE_MAX - 1 + 5, WAIT, "the expired messages of both")
        until(lambda: send("sibling", range(1), None, 19000) == [0], WAIT, "room in the user's limit")
        device = self.worker(nodes[2], "device", is_persistent=True, subscription="other")
        work([device], lambda: len(device.done) == QUEUE_MAX)
        self.assertEqual(device.done, [0, *range(100, 99 + QUEUE_MAX)])

    def expired_jobs_make_room(self, nodes: list[Node]) -> None:
        """The oldest job does not expire, and no worker is connected."""
        def send(numbers: range, props: list[tuple[int, int]]) -> list[int]:
            return send_all(publisher, lambda job, pid: wire.publish("small/1", b"%d" % job, 1, pid, props_=props), numbers)
        subscription, publisher = "$share/small/small/#", self.publisher(nodes[1])
        self.worker(nodes[0], "seldom", is_persistent=True, subscription=subscription).client.disconnect()
        until(lambda: not self.rows(nodes[0], "members", subscription), WAIT, "the worker has left")
        self.assertEqual(send(range(1), []) + send(range(1, 10), [(wire.MESSAGE_EXPIRY, 2)]), [0] * 10)
        time.sleep(2.1)     # the jobs expire
        self.assertEqual(send(range(100, 109), []), [0] * 9)
        worker = self.worker(nodes[0], "seldom", is_persistent=True, subscription=subscription)
        work([worker], lambda: len(worker.done) == 10)
        self.assertEqual(worker.done, [0, *range(100, 109)])
        self.assertEqual(counted(nodes, "messages.shared.ended.expired"), 9)

    def full_backlogs_refuse_qos2(self, nodes: list[Node]) -> None:
        """Of so many backlogs, some are in another worker thread than the persistent publisher."""
        publisher = connect(nodes[1], "exact", STORED, clean=False)
        self.addCleanup(publisher.close)
        for topic in (f"full/{n}" for n in range(6)):
            subscription = f"$share/small/{topic}"
            self.worker(nodes[0], topic, is_persistent=True, qos=2, subscription=subscription).client.disconnect()
            until(lambda: not self.rows(nodes[0], "members", subscription), WAIT, "the worker has left")
            codes = send_all(publisher, lambda job, pid: wire.publish(topic, b"%d" % job, 2, pid), range(12))
            self.assertEqual(codes, [0] * 10 + [0x97] * 2, topic)

    def check_all(self, nodes: list[Node]) -> None:
        for qos in (1, 2):
            with self.subTest("keys move", qos=qos):
                self.keys_move(nodes, qos)
        with self.subTest("dead letters are lost"):
            self.letters_are_lost(nodes)
        with self.subTest("expired messages make room"):
            self.expired_messages_make_room(nodes)
        with self.subTest("expired jobs make room"):
            self.expired_jobs_make_room(nodes)
        with self.subTest("full backlogs refuse QoS 2"):
            self.full_backlogs_refuse_qos2(nodes)


class TestOneNode(Queues):
    def test_order_dead_letters_and_room(self) -> None:
        self.needs_covey()
        self.check_all([self.node({**SETTINGS, "node.workers": 3})] * 3)


class TestCluster(Queues, PartitionCase):
    def test_order_dead_letters_and_room(self) -> None:
        self.check_all(list(self.replicated(SETTINGS, disk=self.quiet_disk())))

    def test_a_key_waits_for_its_old_worker_when_the_backlogs_leader_changes(self) -> None:
        cluster = self.replicated({**SETTINGS, "mqtt.backlog_alarm_age": "1s"}, disk=self.quiet_disk())
        self.await_spread(cluster)
        probe = self.worker(cluster[0], "probe", is_persistent=True, takes=never, subscription="$share/keys/q2/#")
        self.publisher(cluster[0]).publish("q2/0", b"0", qos=1)
        lost = until(lambda: [node for node in cluster if "backlog_old/" in node.log()], WAIT, "the backlog's node")[0]
        probe.client.disconnect()
        lost.cli("ctl", "shared_groups", "purge", "$share/keys/q2/#")

        def change_leader() -> None:
            lost.stop()
            time.sleep(3)       # longer than a new leader waits for members
        self.keys_move([node for node in cluster if node is not lost], 2, change_leader)


if __name__ == "__main__":
    unittest.main()
