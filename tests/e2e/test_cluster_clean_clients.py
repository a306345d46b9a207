# SPDX-License-Identifier: Apache-2.0
# SPDX-License-Identifier: Apache-2.0
"""Clients with clean sessions have the same rules on three nodes as on one."""
import pathlib
import shutil

from api import ApiClusterCase
from harness import Raw, scratch, until, wire
from partitions import STORED, PartitionCase
from test_passwords import passwd

IDS = [f"dev{n}" for n in range(12)]        # so many that each node is the arbiter of some
NOT_VALID, TAKEN_OVER, QUOTA = 0x85, 0x8E, 0x97
ANNA, BERT = {"username": "anna", "password": b"secret"}, {"username": "bert", "password": b"other"}


class Connecting(PartitionCase, ApiClusterCase):
    def test_another_user_cannot_take_a_client_id_on_another_node(self) -> None:
        users = pathlib.Path(scratch(), "users")
        passwd("create", "--file", str(users), "--scram", "--iterations", "4096", "--batch", given="anna:secret\nbert:other\n")
        nodes = self.replicated({"authentication.password_file": str(users)})
        for name in IDS:
            owner = self.connected(nodes[0], name, connect=ANNA)
            self.connected(nodes[1], name, connect={**BERT, "expect": NOT_VALID})
            self.connected(nodes[2], name, STORED, False, {**BERT, "expect": NOT_VALID})
            at_once: list[Raw] = [nodes[1 + n % 2].client() for n in range(4)]
            for client in at_once:
                self.addCleanup(client.close)
                client.send(wire.connect(name, **BERT))
            for client in at_once:
                self.assertEqual([p.reason for p in client.poll(20) if p.reason != NOT_VALID], [])
            owner.publish("x", qos=1)
            self.connected(nodes[1], name, connect=ANNA)
            owner.expect_disconnect(TAKEN_OVER)

    def test_at_its_limit_a_user_takes_over_its_own_connection(self) -> None:
        nodes, _ = self.api_cluster(settings={"limits.user.max_connections": 1})
        old = self.connected(nodes[0], "lamp", connect={"username": "anna"})

        def is_counted() -> bool:
            with nodes[1].client() as second:
                second.send(wire.connect("second", username="anna"))
                return bool(second.recv().reason == QUOTA)

        until(is_counted, 20, nodes.log)
        self.connected(nodes[1], "lamp", connect={"username": "anna"})
        old.expect_disconnect(TAKEN_OVER)

    def test_an_automatic_subscription_is_in_force_with_the_connack(self) -> None:
        nodes = self.replicated({"auto_subscribe.topics": "to/${clientid} qos=1"})
        writer = self.connected(nodes[1])
        for n in range(120):
            client = self.connected(nodes[0], f"dev{n}", STORED if n % 2 else [], connect={"will": wire.Will("gone") if n % 4 > 1 else None})
            writer.publish(f"to/dev{n}", qos=1, expect=(0,))
            client.recv_publish(f"to/dev{n}")


class Presence(PartitionCase):
    def test_wills_and_events_come_before_a_stop_ends_and_not_again(self) -> None:
        nodes = self.replicated()
        watcher, events = self.stored(nodes[0], "watcher"), self.connected(nodes[0])
        watcher.subscribe("state/+", qos=1)
        events.subscribe("$SYS/brokers/+/clients/+/disconnected")
        for name in IDS:
            self.connected(nodes[2], name, connect={"will": wire.Will(f"state/{name}", b"off", 1, True)})
        self.assertEqual(nodes[2].stop(), 0)
        self.assertEqual(sorted(events.recv_publish().topic.split("/")[4] for _ in IDS), sorted(IDS))
        for name in IDS:
            self.connected(nodes[1], name).publish(f"state/{name}", b"on", qos=1, retain=True)
        nodes.start([2])
        self.connected(nodes[2]).publish("state/end", b"end", qos=1)
        self.assertEqual([watcher.recv_publish().payload for _ in range(2 * len(IDS) + 1)], [b"off"] * len(IDS) + [b"on"] * len(IDS) + [b"end"])
        watcher.expect_nothing(1500)

    def test_wills_come_when_a_node_returns_at_once_with_an_empty_disk(self) -> None:
        nodes = self.replicated()
        names = [f"dev{n}" for n in range(40)]
        watcher = self.connected(nodes[0], timeout=60)
        watcher.subscribe("gone/+", qos=1)
        for name in names:
            self.connected(nodes[2], name, connect={"will": wire.Will(f"gone/{name}", qos=1)})
        self.connected(nodes[2]).subscribe("barrier")       # the other nodes have all that was sent before
        nodes[2].kill()
        shutil.rmtree(nodes[2].data)
        nodes[2].start()
        self.assertEqual(sorted(watcher.recv_publish().topic for _ in names), sorted(f"gone/{name}" for name in names))


class Losses(PartitionCase):
    def test_messages_that_waited_for_a_dead_node_are_counted(self) -> None:
        """Those of a clean publisher wait in the link, and those of persistent ones at their leaders, if these are alive."""
        nodes, count = self.replicated({"cluster.subscribe_barrier_timeout": "5s"}), 50
        self.await_spread(nodes)
        clean, persistent = self.connected(nodes[0]), [self.stored(nodes[0], name) for name in IDS]
        self.connected(nodes[2]).subscribe("t", qos=1)
        nodes[2].freeze()
        self.addCleanup(nodes[2].thaw)
        clean.send(*(wire.publish("t", b"", 1, n + 1) for n in range(count)))
        for client in persistent:
            client.send(wire.publish("t", b"", 1, 1))
        until(lambda: count < sum(nodes[i].counted("messages.dropped.node_away") for i in (0, 1)) <= count + len(IDS), 60, nodes.log)
