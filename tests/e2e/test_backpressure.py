# SPDX-License-Identifier: Apache-2.0
"""Clients that send more than the Receive Maximum, and clients that do not read."""
import contextlib
import itertools
import os
import socket
import subprocess
import threading
from collections.abc import Callable, Iterator

from harness import HERE, Node, Raw, series_size, wire
from partitions import STORED, PartitionCase

RECEIVE_MAX = 100


class TestReceiveMaximum(PartitionCase):
    def loops(self, node: Node) -> None:
        """5,000 is beyond the 4,096 waiting acknowledgements at which the node stops reading."""
        cases = itertools.product([series_size(300, 30000)], (1, 2), ("clean", "persistent"))
        for count, qos, session in (*cases, (5000, 2, "persistent")):
            with self.subTest(count=count, qos=qos, session=session):
                command = ["node", os.path.join(HERE, "mqttjs", "loop.js"), f"mqtt://127.0.0.1:{node.port}", str(qos), str(count), session]
                done = subprocess.run(command, capture_output=True, text=True, timeout=240, check=False)
                self.assertEqual(done.stdout, f"{count} arrived\n", done.stderr)

    def is_enforced(self, node: Node) -> bool:
        client = self.connected(node, None, STORED)
        self.assertEqual(client.connack.prop(wire.RECEIVE_MAX), RECEIVE_MAX)
        client.send(*(wire.publish("t", b"", 2, n + 1) for n in range(RECEIVE_MAX)))
        for n in range(RECEIVE_MAX):
            client.expect_ack(wire.PUBREC, n + 1)
        answer = client.send(wire.publish("t", b"", 2, RECEIVE_MAX + 1)).recv()
        self.assertIn((answer.name, answer.reason), (("DISCONNECT", 0x93), ("PUBREC", 0), ("PUBREC", 0x10)))
        return bool(answer.type == wire.DISCONNECT)

    def test_mqttjs_publishes_in_a_loop(self) -> None:
        self.needs_covey()
        self.loops(self.node())

    def test_mqttjs_publishes_in_a_loop_through_an_edge(self) -> None:
        nodes = self.replicated()
        self.await_spread(nodes)
        self.loops(nodes[0])
        nodes[0].ask("config", "set", "mqtt.receive_maximum", str(RECEIVE_MAX))
        self.assertTrue(self.is_enforced(nodes[0]))

    def test_only_a_limit_that_is_set_is_enforced(self) -> None:
        self.needs_covey()
        node = self.node()
        for key in ("mqtt.receive_maximum", "mqtt.max_awaiting_rel"):
            for settings in ({key: RECEIVE_MAX}, {}):
                node.configure(settings)
                node.ask("reload")
                self.assertEqual(self.is_enforced(node), bool(settings), settings)
            node.ask("config", "set", key, str(RECEIVE_MAX))
            self.assertTrue(self.is_enforced(node), key)
            node.ask("config", "unset", key)
            self.assertFalse(self.is_enforced(node), key)
        node.ask("config", "set", "mqtt.max_awaiting_rel", "infinity")
        self.assertFalse(self.is_enforced(node))
        self.assertTrue(self.is_enforced(self.node(env={"COVEY_MQTT__RECEIVE_MAXIMUM": str(RECEIVE_MAX)})))


@contextlib.contextmanager
def repeated(seconds: float, step: Callable[[], object]) -> Iterator[None]:
    """Runs the step in another thread, at this interval, until the block ends."""
    is_over = threading.Event()

    def run() -> None:
        while not is_over.wait(seconds):
            step()
    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield
    finally:
        is_over.set()
        thread.join()


class TestKeepAlive(PartitionCase):
    def device(self, node: Node, name: str) -> Raw:
        sock = socket.socket()
        self.addCleanup(sock.close)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
        sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 536)     # keeps the node's send buffer small
        sock.connect(("127.0.0.1", node.port))
        client = Raw(sock=sock)
        client.connect(name, STORED, keep_alive=6, will=wire.Will("wills", name.encode(), 1))
        client.subscribe("image")
        client.subscribe(f"image/{name}")
        return client

    def test_a_client_that_holds_up_its_answers_is_lost_unless_it_reads(self) -> None:
        """The edge waits with the answers of all three clients, and stops reading the two that upload."""
        node = self.replicated({"mqtt.max_packet_size": "20MB"})[0]
        watcher = self.connected(node)
        watcher.subscribe("wills", qos=1)
        devices: list[Raw] = []
        # The devices stay alive however long the images take. A message of QoS 0 needs no answer.
        with repeated(0.5, lambda: [client.send(wire.publish("alive", b"")) for client in devices]):
            # Far more than the sockets hold: about 0.5 MB, and 3 MB once the client reads.
            for name, size in (("reads", 12_000_000), ("pings", 2_000_000), ("uploads", 2_000_000)):
                devices.append(self.device(node, name))
                watcher.publish(f"image/{name}", b"x" * size)
                devices[-1].sock.recv(1, socket.MSG_PEEK)
            watcher.publish("image", b"x" * 300_000, qos=1)     # uses up the credit of the tunnels
        reads, pings, uploads = devices
        pings.send(wire.pingreq())
        for client in (uploads, reads):
            client.send(wire.publish("log", b"x" * 300_000, 1, 1))
        with reads.sock.makefile("rb") as stream, repeated(0.1, lambda: stream.read(65536)):
            self.assertEqual({watcher.recv_publish(timeout=20).payload for _ in range(2)}, {b"pings", b"uploads"})
            watcher.expect_nothing(1000)
