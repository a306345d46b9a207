# SPDX-License-Identifier: Apache-2.0
"""What an older program stored opens whole, and all of it is delivered."""
import json
import tarfile
import unittest

import harness
import store_format_1 as old
from api import PASSWORD, Api, ApiCase
from cluster import Cluster
from harness import Raw
from partitions import local_sessions
from wire import *  # noqa: F403
from wire import ack


class StoreFormat1(ApiCase):
    """Starts today's program with the store; each test has a copy of its own."""

    archive = old.ARCHIVE

    def setUp(self):
        super().setUp()
        folder = harness.scratch("covey-format-1-")
        with tarfile.open(self.archive) as archive:
            self.facts = json.load(archive.extractfile("facts.json"))
            archive.extract("store", folder)
        self.http, self.tenant = self.http_port(), self.http_port()
        self.target = self.node(old.settings(self.http, self.tenant), data=folder)

    def resumed(self, client_id, version=V5, port=None, **options):
        client = Raw(port=port or self.target.port, version=version)
        self.addCleanup(client.close)
        props = old.ENDLESS if version == V5 else ()
        self.assertTrue(client.connect(client_id, props, clean=False, **options).session_present, client_id)
        return client

    def received(self, client, count):
        return [client.recv_publish(timeout=10) for _ in range(count)]

    def test_nothing_is_damaged(self):
        self.logged(self.target, "store loaded sessions=4")
        self.assertNotIn("damaged", self.target.log())

    def queue(self):
        """The client that was away, and what waited for it: first what was queued, then what fell due meanwhile."""
        away = self.resumed("away", username="anna")
        found = self.received(away, len(old.QUEUED) + 1 + len(old.DELAYED) + 1)
        return away, found[:len(old.QUEUED) + 1], found[len(old.QUEUED) + 1:]

    def test_the_queue_comes_in_order_then_what_was_due(self):
        _, queue, due = self.queue()
        self.assertEqual([(p.topic, p.payload, p.qos) for p in queue], old.QUEUED + [old.OPEN])
        self.assertEqual([p.prop(SUBSCRIPTION_ID) for p in queue], [7] * len(queue))
        for ident, value in old.PROPS:
            self.assertEqual([p.prop(ident) for p in queue[:-1]], [value] * len(old.QUEUED))
        self.assertEqual(sorted((p.topic, p.payload) for p in due),
                         sorted([(t, m) for t, m, _ in old.DELAYED] + [("will/reader", b"gone")]))

    def test_subscriptions_keep_their_options(self):
        away, other = self.queue()[0], self.connected(self.target)
        other.publish("kept/1", b"as published", 1, retain=True)
        self.assertTrue(away.recv_publish("kept/1").retain)
        other.publish("plain/1", b"not", 1, retain=True)
        packet = away.recv_publish("plain/1")
        self.assertEqual((packet.qos, packet.retain), (0, False))
        away.publish("own/1", b"mine", 1)
        other.publish("own/1", b"of another", 1)
        self.assertEqual(away.recv_publish("own/1").payload, b"of another")
        other.publish("s/1", b"for the group", 1)
        self.assertEqual(away.recv_publish("s/1").payload, b"for the group")
        other.subscribe("$exclusive/x", expect=[0x97])

    def test_flows_go_on_where_they_were(self):
        reader = self.resumed("reader", V311)
        seen = [reader.recv(), reader.recv()]
        again, release = sorted(seen, key=lambda p: p.type)
        self.assertEqual((again.payload, again.pid), (old.UNACKED, self.facts["unacked"]))
        self.assertEqual((release.type, release.pid), (PUBREL, self.facts["released"]))
        reader.send(ack(PUBACK, again.pid), ack(PUBCOMP, release.pid))
        writer = self.resumed("writer")
        writer.send(ack(PUBREL, old.OPEN_PID))
        writer.expect_ack(PUBCOMP, old.OPEN_PID, 0)
        writer.publish("live/3", b"on it goes", 1)
        reader.recv_publish("live/3")

    def test_a_mount_point_stays(self):
        tenant = self.resumed("tenant", port=self.tenant, username="bob")
        self.assertEqual(tenant.recv_publish("door").payload, b"open")

    def test_retained_messages(self):
        client = self.connected(self.target)
        client.subscribe("r/#", 1)
        found = {p.topic: p.payload for p in self.received(client, len(old.RETAINED))}
        self.assertEqual(found, old.RETAINED)
        client.expect_nothing()

    def test_bans_users_and_keys(self):
        for client_id, username in (("eve", None), ("c", "guest-1")):
            with self.target.client() as client:
                client.connect(client_id, username=username, expect=0x8A)
        api = Api(self.http).logged_in("admin", PASSWORD)
        self.assertEqual({u["username"]: u["role"] for u in api.get("/users").data}, {"admin": "administrator", "vera": "viewer"})
        Api(self.http).logged_in("vera", PASSWORD)
        self.assertEqual(Api(self.http, key=self.facts["key"]).get("/clients").status, 200)


class SecondRelease(StoreFormat1):
    archive = old.SECOND_ARCHIVE


class ImportedIntoPartitions(ApiCase):
    """One of two nodes starts with the store, and its clients come to the other one."""

    archive = old.ARCHIVE
    resumed, received = StoreFormat1.resumed, StoreFormat1.received

    def test_sessions_go_on_at_another_node(self):
        folder, self.tenant = harness.scratch("covey-format-1-"), self.http_port()
        with tarfile.open(self.archive) as archive:
            self.facts = json.load(archive.extractfile("facts.json"))
            archive.extract("store", folder)
        nodes = Cluster(2, {"cluster.without_majority": "refuse"}, start=False,
                        each={0: {"node.data_dir": folder}, 1: old.settings(self.http_port(), self.tenant)})
        self.addCleanup(nodes.remove)
        nodes[0].data = folder
        self.target = nodes.start()[1]
        harness.until(lambda: not local_sessions(nodes[0]), 60, nodes.log)
        away = self.resumed("away", username="anna")
        queue = self.received(away, len(old.QUEUED) + 1)
        self.assertEqual([(p.topic, p.payload, p.qos, p.prop(SUBSCRIPTION_ID)) for p in queue], [(*m, 7) for m in old.QUEUED + [old.OPEN]])
        StoreFormat1.test_flows_go_on_where_they_were(self)
        StoreFormat1.test_a_mount_point_stays(self)
        self.connected(self.target).publish("s/1", b"for the group", 1)
        due = {(topic, payload) for topic, payload, _ in old.DELAYED} | {("s/1", b"for the group")}
        while due:
            packet = away.recv_publish(timeout=30)
            due.discard((packet.topic, packet.payload))


class SecondReleaseImportedIntoPartitions(ImportedIntoPartitions):
    archive = old.SECOND_ARCHIVE


if __name__ == "__main__":
    unittest.main()
