# SPDX-License-Identifier: Apache-2.0
"""What a node does for a client, when the client's session is at the leader of its partition.

Each test has a client at every node in turn, so the edge is the leader's node for one of them and another for two."""
import pathlib
import socket

from harness import Node, scratch, until, wire
from partitions import STORED, PartitionCase
from test_passwords import passwd
from test_plugins_closed import witness

DENIED = 0x87


class TestAccess(PartitionCase):
    def test_passwords_acl_mountpoint_owner_and_rules(self) -> None:
        users, acl = pathlib.Path(scratch(), "users"), pathlib.Path(scratch(), "acl.conf")
        passwd("create", "--file", str(users), "--scram", "--iterations", "4096", "--batch", given="anna:secret\nbert:other\n")
        acl.write_text("deny user anna all closed\nallow address 127.0.0.1 on tcp:default all\ndeny all all\n", encoding="utf-8")
        rule = {"sql": 'SELECT clientid, username FROM "home/+/ask"',
                "actions": [{"function": "republish", "args": {"topic": "home/anna/told", "payload": "${clientid} ${username}", "qos": 1}}]}
        nodes = self.replicated({"authentication.password_file": str(users), "authorization.file": str(acl),
                                 "listeners.tcp.default.mountpoint": "home/${username}/", "rule_engine.rules": {"echo": rule}})
        for n, node in enumerate(nodes):
            self.stored(node, "lamp", username="anna", password=b"wrong", expect=0x86)
            lamp = self.stored(node, "lamp", username="anna", password=b"secret")
            self.assertEqual(lamp.connack.session_present, n > 0)
            for clean, props in ((False, STORED), (True, [])):
                self.connected(node, "lamp", props, clean, {"username": "bert", "password": b"other", "expect": 0x85})
            lamp.subscribe(["told", "closed"], qos=1, expect=[1, DENIED])
            lamp.publish("closed", qos=1, expect=(DENIED,))
            lamp.publish("ask", qos=2)
            self.assertEqual(lamp.recv_publish("told").payload, b"lamp anna")
            lamp.disconnect()

    def test_the_edge_counts_the_connections_of_an_address(self) -> None:
        nodes = self.replicated({"limits.address.max_connections": 2})

        def sock(node: Node) -> socket.socket:
            """From an address that the harness's probes do not have, and the clients of other nodes neither: nodes add up their counts."""
            return socket.create_connection(("127.0.0.1", node.port), 10, (f"127.0.0.{2 + nodes.nodes.index(node)}", 0))
        for n, node in enumerate(nodes):
            for suffix in "ab":
                self.connected(node, f"lamp{n}{suffix}", STORED, clean=False, sock=sock(node)).publish("x", qos=1)
            node.client(sock=sock(node)).expect_closed()

    def test_answers_keep_their_order_while_a_plugin_decides(self) -> None:
        rights = pathlib.Path(scratch(), "rights")
        rights.touch()
        nodes = self.replicated({"plugins.mosquitto": {"p": witness(f"rights {rights}")}})
        for node in nodes:
            until(lambda: "running" in node.cli("ctl", "plugins", "list").stdout, 20, node.log)
        for node in nodes:
            client = self.stored(node, "lamp")
            client.send(wire.publish("secret/x", b"", 1, 1), wire.publish("x", b"", 1, 2), wire.publish("secret/y", b"", 2, 3))
            self.assertEqual([(p.pid, p.reason) for p in (client.recv() for _ in range(3))], [(1, DENIED), (2, 0x10), (3, DENIED)])
            client.disconnect()


class TestOperator(PartitionCase):
    def test_trace_why_lists_kick_and_ban(self) -> None:
        nodes = self.replicated()
        self.stored(nodes[0], "lamp").disconnect()
        leader = next(nodes[i] for i in range(3) if nodes.sessions(i, "lamp"))
        for n, node in enumerate(nodes):
            self.assertEqual(node.cli("ctl", "trace", "start", "client", "lamp", "--to", "t").returncode, 0)
            lamp = self.stored(node, "lamp")
            lamp.subscribe("room/+", qos=1)
            lamp.publish(f"room/{n}", b"on", qos=1)
            lamp.recv_publish(f"room/{n}")
            self.assertIn("lamp -> topic:room/+", node.cli("ctl", "subscriptions", "list").stdout)
            self.assertRegex(leader.cli("ctl", "why", "client", "lamp", "topic", f"room/{n}").stdout,
                             rf"^Yes: .* to room/{n} .* sent to lamp")
            self.assertEqual(leader.cli("ctl", "clients", "kick", "lamp").stdout, "ok\n")
            lamp.expect_disconnect(0x98)
        for n, node in enumerate(nodes):
            self.assertEqual(node.cli("ctl", "trace", "stop", "t").stdout, "ok\n")
            trace = pathlib.Path(node.data, "trace", "t.log").read_text(encoding="utf-8")
            self.assertIn(f'received PUBLISH topic="room/{n}"', trace)
            self.assertIn(f'sent PUBLISH topic="room/{n}"', trace)
        edge = next(node for node in nodes if node is not leader)
        lamp = self.stored(edge, "lamp")
        self.assertEqual(edge.cli("ctl", "ban", "add", "clientid", "lamp").returncode, 0)
        lamp.expect_disconnect(0x98)


class TestWindows(PartitionCase):
    def test_large_messages_wait_for_a_reader_that_is_behind(self) -> None:
        """Far more than the windows of a stream and of a tunnel, in both directions."""
        nodes = self.replicated()
        payloads = [bytes([n]) * (600_000 if n % 4 else 10) for n in range(24)]
        reader = self.stored(nodes[0], "reader")
        reader.subscribe("big", qos=1)
        for n, node in enumerate(nodes):
            writer = self.stored(node, "writer")
            writer.timeout = reader.timeout = 60
            for payload in payloads[8 * n:8 * n + 8]:
                writer.send(wire.publish("big", payload, 1, writer.pid()))
            self.assertEqual([writer.recv(wire.PUBACK).reason for _ in range(8)], [0] * 8)
        self.assertTrue([reader.recv_publish("big").payload for _ in payloads] == payloads)
