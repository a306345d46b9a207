# SPDX-License-Identifier: Apache-2.0
"""What 0.3.0 stored opens whole, with its journals, blobs and pieces, and all of it is delivered."""
import json
import os
import tarfile

import store_format_1
import store_format_2 as old
import test_store_format as format_1
from harness import Node, scratch, until, wire
from test_devices import DENIED
from test_replicated_format import FilledCase
from test_shared_tables import TablesCase


class StoreFormat2(FilledCase, TablesCase):
    node_archive, cluster_archive = old.NODE_ARCHIVE, old.CLUSTER_ARCHIVE
    resumed, received, queue = format_1.StoreFormat1.resumed, format_1.StoreFormat1.received, format_1.StoreFormat1.queue

    def unpack(self, path: str) -> str:
        folder: str = scratch("covey-released-")
        with tarfile.open(path) as archive:
            archive.extractall(folder)
        with open(os.path.join(folder, "facts.json"), encoding="utf-8") as file:
            self.facts = json.load(file)
        return folder

    def target_set(self, node: Node) -> None:
        """The node, which has not started yet, gets the listeners that the checks of format 1 use."""
        self.target, self.http, self.tenant = node, self.http_port(), self.http_port()
        node.configure({**node.settings, **store_format_1.settings(self.http, self.tenant)})

    def assert_large_and_load(self, node: Node, load: list[tuple[str, bytes]]) -> None:
        busy = self.resumed_at(node, "busy")
        self.assertTrue(busy.recv_publish("large").payload == old.LARGE)
        self.assertEqual([(p.topic, p.payload) for p in self.received(busy, len(load))], load)
        newcomer = self.connected(node)
        newcomer.subscribe("load/#")
        self.assertCountEqual([(p.topic, p.payload) for p in self.received(newcomer, len(load))], load)

    def assert_shared_tables(self, nodes: list[Node]) -> None:
        for node in nodes:
            client = self.connected(node)
            self.assertEqual(client.connack.prop(wire.MAX_PACKET), old.PACKET_BYTES_MAX)
            client.publish("secret", qos=1, expect=(DENIED,))
            client.subscribe("out")
            client.publish("in", b"by the rule")
            self.assertEqual(client.recv_publish("out").payload, b"by the rule")
        self.ctl(nodes[0], "devices", "switch", "authentication", "on")
        for node in nodes:
            until(lambda: self.code(node) == DENIED, 20, node.log)
            self.comes_in(node, old.USER, old.USER_PASSWORD)

    def assert_all(self, nodes: list[Node], load: list[tuple[str, bytes]]) -> None:
        format_1.StoreFormat1.test_the_queue_comes_in_order_then_what_was_due(self)
        format_1.StoreFormat1.test_flows_go_on_where_they_were(self)
        format_1.StoreFormat1.test_a_mount_point_stays(self)
        format_1.StoreFormat1.test_retained_messages(self)
        format_1.StoreFormat1.test_bans_users_and_keys(self)
        self.assert_whole((nodes * 3)[:3])
        self.assert_large_and_load(nodes[0], load)
        self.assert_shared_tables(nodes)
        self.assertNotRegex("".join(node.log() for node in nodes), "damaged|store_set_aside")

    def single_node(self) -> Node:
        self.target_set(self.node(data=os.path.join(self.unpack(self.node_archive), "single"), start=False))
        return self.target.start()

    def test_the_data_directory_of_a_single_node(self) -> None:
        self.assert_all([self.single_node()], old.LOAD)

    def test_subscriptions_keep_their_options(self) -> None:
        self.single_node()
        format_1.StoreFormat1.test_subscriptions_keep_their_options(self)

    def test_the_data_directories_of_three_nodes(self) -> None:
        nodes = self.cluster_from(self.unpack(self.cluster_archive))
        self.target_set(nodes[1])
        self.await_spread(nodes.start())     # only a leader reads its rows
        self.assert_all(list(nodes), old.LOAD)

    def test_a_backup(self) -> None:
        self.target_set(self.node(start=False))
        self.target.cli("restore", os.path.join(self.unpack(self.cluster_archive), "backup")).check_returncode()
        self.assert_all([self.target.start()], load=[])     # the backup is from before the load
