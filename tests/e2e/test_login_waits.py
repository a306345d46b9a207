# SPDX-License-Identifier: Apache-2.0
"""CONNECTs that wait for their login: clients that leave meanwhile, more logins than a source can take, and two CONNECTs with one client id."""
import asyncio
import itertools
import json
import socket
import threading
import time
from collections import defaultdict
from collections.abc import Callable
from typing import Any

import websocket
from harness import Case, Node, Raw, tls_context, until, wire
from hook_server import Server, says
from partitions import STORED
from test_partitions_verdicts import IDS, VerdictCase
from user_sources import UNAVAILABLE, Postgres, SourceCase

ALARM = "logins_waiting"
PROXY_HEADER = b"PROXY TCP4 192.0.2.1 192.0.2.2 1000 1883\r\n"
NUMBERS = itertools.count()
GIVE_UP_SECONDS = 1     # a client that sends packets and leaves sooner after its CONNECT is served all the same


class Logins:
    """An authentication server that holds the logins whose password begins with "slow" until release(). It denies "wrong"."""

    def __init__(self, case: Case) -> None:
        self.releases: dict[str, threading.Event] = defaultdict(threading.Event)
        self.passwords: list[str] = []
        self.server = Server(self.answer)
        case.addCleanup(self.server.stop)
        case.addCleanup(lambda: [event.set() for event in self.releases.values()])

    def answer(self, _path: str, _headers: object, body: bytes) -> Any:
        password = json.loads(body)["password"]
        event = self.releases[password]
        self.passwords.append(password)
        if password.startswith("slow"):
            event.wait(90)
        return says("deny" if password == "wrong" else "allow")()

    def settings(self, pool_size: int) -> dict[str, object]:
        keys = {"url": f"http://127.0.0.1:{self.server.port}/", "pool_size": pool_size, "request_timeout": "60s"}
        return {"mqtt.idle_timeout": "90s", **{f"authentication.http.{key}": value for key, value in keys.items()}}

    def begin(self, client: Raw, client_id: str, **connect: Any) -> Callable[[], None]:
        """Sends a CONNECT, and returns when the server has its login. The result lets the server answer."""
        password = f"slow{next(NUMBERS)}"
        client.send(wire.connect(client_id, username="u", password=password.encode(), **connect))
        until(lambda: password in self.passwords, 30, "the login at the server")
        return self.releases[password].set


def opened(case: Case, node: Node) -> Raw:
    client: Raw = node.client(timeout=30)
    case.addCleanup(client.close)
    return client


def login(case: Case, node: Node, client_id: str, password: bytes = b"quick", **connect: Any) -> Raw:
    client = opened(case, node)
    client.connect(client_id, connect.pop("props_", ()), username="u", password=password, **connect)
    return client


class WebSocketOver(websocket.WebSocket):
    def __init__(self, sock: socket.socket) -> None:
        self.sock, self.buffer, self.close_code, self.frames = sock, b"", None, []
        self._upgrade("localhost", 0, "/mqtt", ("mqtt",), ())


class Leaving(Case):
    def transports(self, node: Node, header: bytes) -> dict[str, Callable[[], Raw]]:
        def make(port: int, is_tls: bool, is_ws: bool) -> Raw:
            sock: Any = socket.create_connection(("127.0.0.1", port), 30)
            sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            sock.sendall(header)
            sock = tls_context().wrap_socket(sock, server_hostname="localhost") if is_tls else sock
            client = Raw(sock=WebSocketOver(sock) if is_ws else sock, timeout=30)
            self.addCleanup(client.close)
            return client
        return {"tcp": lambda: make(node.port, False, False), "ssl": lambda: make(node.tls_port, True, False),
                "ws": lambda: make(node.ws_port, False, True), "wss": lambda: make(node.wss_port, True, True)}

    def started(self, has_proxy: bool, settings: dict[str, object] | None = None) -> tuple[Node, Logins, dict[str, Callable[[], Raw]]]:
        """A node whose server takes one login at a time."""
        self.needs_covey()
        logins = Logins(self)
        proxy = {f"listeners.{kind}.default.{key}": value for kind in ("tcp", "ssl", "ws", "wss") if has_proxy
                 for key, value in (("proxy_protocol", True), ("proxy_protocol_trusted", ["127.0.0.1"]))}
        node = self.node({**logins.settings(1), **proxy, **(settings or {})}, tls=True)
        return node, logins, self.transports(node, PROXY_HEADER if has_proxy else b"")

    @staticmethod
    def ends(kind: str) -> list[Callable[[Raw], object]]:
        def close_frame(client: Raw) -> None:
            client.sock.send_frame(websocket.CLOSE, b"\x03\xe8")
        return [Raw.close, Raw.close_for_writing, *([close_frame] if kind.startswith("ws") else [])]

    def test_a_client_that_has_left_costs_the_server_nothing(self) -> None:
        for has_proxy in (False, True):
            node, logins, transports = self.started(has_proxy)
            first = transports["tcp"]()
            release = logins.begin(first, "first")
            cases = [(make(), end, last) for kind, make in transports.items() for end in (*self.ends(kind), Raw.reset)
                     for last in (b"", wire.pingreq() + wire.disconnect())]
            for n, (client, _, _) in enumerate(cases):
                client.send(wire.connect(f"gone{n}", username="u", password=b"gone"))
            until(lambda: node.counted("packets.connect.received") == 1 + len(cases), 30, node.log)
            time.sleep(GIVE_UP_SECONDS + 0.1)       # the alarm goes by the first login, which is older than these
            until(lambda: "Logins wait for authentication.http" in node.ask("health"), 30, lambda: node.ask("health"))
            for client, end, last in cases:
                end(client.send(last) if last else client)
            until(lambda: node.counted("client.lost") == len(cases), 20, lambda: f"{node.counted('client.lost')} of {len(cases)} ends were seen")
            release()
            self.assertEqual(first.recv(wire.CONNACK).reason, 0)
            until(lambda: ALARM not in node.ask("health"), 30, lambda: node.ask("health"))
            self.assertNotIn("gone", logins.passwords)

    def test_a_client_that_does_not_wait_for_its_connack_is_served(self) -> None:
        node, logins, transports = self.started(False)
        watcher = login(self, node, "watcher")
        watcher.subscribe("#")
        for kind, make in transports.items():
            for end, is_one_write in itertools.product(self.ends(kind), (False, True)):
                with self.subTest(kind=kind, end=end.__name__, is_one_write=is_one_write):
                    client, name = make(), f"slow{next(NUMBERS)}"
                    connect = wire.connect(name, username="u", password=name.encode(), will=wire.Will("will", b""))
                    rest = wire.publish("data", name.encode()) + wire.disconnect()
                    client.send(connect + rest if is_one_write else connect)
                    until(lambda: name in logins.passwords, 30, "the login at the server")
                    end(client if is_one_write else client.send(rest))
                    watcher.barrier()
                    logins.releases[name].set()
                    self.assertEqual(watcher.recv_publish("data").payload, name.encode())
        watcher.expect_nothing()

    def test_early_packets_count_when_the_login_ends_in_the_turn_that_reads_them(self) -> None:
        """The worker finds the end of the connection in its next turn. Other clients make the first turn a long one."""
        node, logins, transports = self.started(False, {"node.workers": 1})
        watcher, *others = (login(self, node, f"other{n}") for n in range(20))
        watcher.subscribe("seen/#")
        for kind, make in transports.items():
            with self.subTest(kind):
                client = make()
                release = logins.begin(client, kind, will=wire.Will("seen/will", b""))
                node.freeze()
                client.send(wire.publish("seen/data", kind.encode()), wire.disconnect())
                client.close_for_writing()
                for other in others:
                    other.send(wire.publish("x", b"") * 5000)
                release()
                node.thaw()
                self.assertEqual(watcher.recv_publish("seen/data").payload, kind.encode())
        watcher.expect_nothing()


class Storm(SourceCase):
    kind = Postgres
    DEVICES, PATIENCE_S = 200, 4

    async def device(self, node: Node, n: int) -> asyncio.StreamWriter:
        """Every other device has an address of its own."""
        await asyncio.sleep(n * self.PATIENCE_S / self.DEVICES)
        while True:
            reader, writer = await asyncio.open_connection("127.0.0.1", node.port, local_addr=(f"127.0.1.{n}" if n % 2 else "127.0.0.1", 0))
            writer.write(wire.connect(f"device{n}", version=wire.V311, username="storm", password=b"secret"))
            try:
                self.assertEqual(await asyncio.wait_for(reader.readexactly(4), self.PATIENCE_S), b"\x20\x02\0\0")
                return writer
            except asyncio.TimeoutError:
                writer.close()

    async def storm(self, node: Node) -> None:
        devices = [asyncio.create_task(self.device(node, n)) for n in range(self.DEVICES)]
        health, deadline = "", time.monotonic() + 60
        while (await asyncio.wait(devices, timeout=0.5))[1] and time.monotonic() < deadline:
            health += await asyncio.to_thread(node.ask, "health")
        writers = [device.result() for device in devices if device.done()]
        for writer in writers:
            writer.close()
        self.assertEqual(len(writers), self.DEVICES)
        self.assertRegex(health, f"{ALARM}.*Logins wait for user_sources")

    def test_devices_that_give_up_and_try_again_all_get_in(self) -> None:
        self.store.add("storm")
        self.store.ask("CREATE SEQUENCE asked")
        query = self.store.record["user_query"].replace("FROM mqtt_user", "FROM mqtt_user, pg_sleep(0.5), nextval('asked')")
        node = self.node_with(user_query=query, pool_size=8)
        asyncio.run(self.storm(node))
        asked = int(self.store.server.ask("SELECT last_value FROM asked")[0])
        self.assertLess(asked, 1.5 * self.DEVICES)
        until(lambda: ALARM not in node.ask("health"), 30, lambda: node.ask("health"))


class Order(VerdictCase):
    KINDS: tuple[dict[str, Any], ...] = ({"clean": True}, {"clean": False, "props_": STORED})

    def later_wins(self, logins: Logins, early_node: Node, late_node: Node, names: list[str]) -> None:
        """Each pair of a clean and a persistent CONNECT, with the first socket open and closed."""
        watcher = login(self, late_node, f"watcher{next(NUMBERS)}")
        watcher.subscribe("state", qos=1)
        for name, (early, late, closes) in zip(names, itertools.product(self.KINDS, self.KINDS, (False, True))):
            with self.subTest(early=early, late=late, closes=closes):
                first = opened(self, early_node)
                release = logins.begin(first, name, will=wire.Will("state", b"offline", qos=1), **early)
                if closes:
                    first.close()
                time.sleep(0.3)     # nodes can tell the order of CONNECTs that are apart by more than the delay between them
                second = login(self, late_node, name, **late)
                second.subscribe(name, qos=1)
                release()
                if not closes:
                    self.assertEqual(first.recv(wire.CONNACK).reason, UNAVAILABLE)
                watcher.publish(name, b"still there", qos=1)
                second.recv_publish(name)
                login(self, early_node, name, **late)
                self.assertEqual(second.expect_closed()[0].reason, 0x8E)
        watcher.expect_nothing(300)

    def session_outlasts(self, logins: Logins, early_node: Node, late_node: Node) -> None:
        """The earlier CONNECT does not discard the session of a later one that has ended."""
        first = opened(self, early_node)
        release = logins.begin(first, "left", clean=True)
        time.sleep(0.3)
        login(self, late_node, "left", clean=False, props_=STORED).disconnect()
        release()
        self.assertEqual(first.recv(wire.CONNACK).reason, UNAVAILABLE)
        self.assertTrue(login(self, early_node, "left", clean=False, props_=STORED).connack.session_present)

    def refused_costs_nothing(self, logins: Logins, early_node: Node, late_node: Node) -> None:
        for n, kind in enumerate(self.KINDS):
            first = opened(self, early_node)
            release = logins.begin(first, f"kept{n}", **kind)
            login(self, late_node, f"kept{n}", b"wrong", expect=0x87)
            release()
            self.assertEqual(first.recv(wire.CONNACK).reason, 0)
            first.barrier()

    def test_on_one_node(self) -> None:
        self.needs_covey()
        logins = Logins(self)
        node = self.node(logins.settings(16))
        self.later_wins(logins, node, node, IDS)
        self.session_outlasts(logins, node, node)
        self.refused_costs_nothing(logins, node, node)

    def test_on_three_nodes_and_over_a_failover(self) -> None:
        logins = Logins(self)
        nodes = self.spread(logins.settings(16))
        self.later_wins(logins, nodes[0], nodes[1], IDS)
        self.later_wins(logins, nodes[2], nodes[2], IDS[8:])
        self.session_outlasts(logins, nodes[0], nodes[1])
        self.refused_costs_nothing(logins, nodes[0], nodes[1])

        names = [f"over{n}" for n in range(12)]
        firsts = [opened(self, nodes[0]) for _ in names]
        releases = [logins.begin(first, name, clean=False, props_=STORED) for first, name in zip(firsts, names)]
        time.sleep(0.3)
        seconds = [login(self, nodes[1], name, clean=False, props_=STORED) for name in names]
        nodes[2].kill()
        for second in seconds:
            second.publish("x", qos=1)
        for first, release, second in zip(firsts, releases, seconds):
            release()
            self.assertEqual(first.recv(wire.CONNACK).reason, UNAVAILABLE)
            second.publish("x", qos=1)
