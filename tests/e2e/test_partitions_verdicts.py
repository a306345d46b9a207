# SPDX-License-Identifier: Apache-2.0
"""The node that a persistent client is connected to decides what it may do, and a change of leader changes no verdict."""
import pathlib
import signal
import time

from api import ApiClusterCase
from cluster import Cluster
from harness import Raw, scratch, until, wire
from hostile import cpu_seconds
from partitions import STORED, PartitionCase
from test_bans import metric
from test_plugins import library

DENIED, BANNED, QUOTA = 0x87, 0x8A, 0x97
IDS = [f"dev{n}" for n in range(24)]        # so many that each node leads some of their sessions
BY_ADDRESS = "allow address 127.0.0.0/8 all\ndeny all all\n"


def acl_file(text: str) -> pathlib.Path:
    path = pathlib.Path(scratch(), "acl.conf")
    path.write_text(text, encoding="utf-8")
    return path


class VerdictCase(PartitionCase):
    def spread(self, settings: dict[str, object] | None = None, each: dict[int, dict[str, object]] | None = None) -> Cluster:
        """Three nodes, each of which leads partitions."""
        self.needs_covey()
        nodes: Cluster = self.cluster(3, {"cluster.without_majority": "refuse", **(settings or {})}, each=each)
        self.await_spread(nodes)
        return nodes


class Edge(VerdictCase):
    def test_an_acl_of_one_node_holds_for_all_its_clients_and_no_others(self) -> None:
        strict = acl_file("deny all all closed/#\nallow all all\n")
        nodes = self.spread(each={0: {"authorization.file": str(strict)}})
        for name in IDS:
            for node, is_denied in zip(nodes, (True, False)):
                client = self.stored(node, name)
                client.subscribe("closed/x", qos=1, no_local=True, expect=[DENIED if is_denied else 1])
                client.publish("closed/y", qos=1, expect=(DENIED if is_denied else 0x10,))
                client.disconnect()
        self.assertEqual([[metric(node, f"authorization.deny.{what}") for what in ("publish", "subscribe")] for node in nodes],
                         [[len(IDS)] * 2, [0, 0], [0, 0]])

    def test_a_reload_of_one_node_stops_publishes_deliveries_and_wills_there(self) -> None:
        acl = acl_file("allow all all\n")
        nodes = self.spread(each={0: {"authorization.file": str(acl)}})
        clients = [self.stored(nodes[0], name, will=wire.Will("closed/will", qos=1)) for name in IDS]
        for client in clients:
            client.subscribe(["closed/down", "open"], qos=1)
        other = self.connected(nodes[1])
        other.subscribe(["closed/will", "closed/up"], qos=1)
        acl.write_text("deny all all closed/#\nallow all all\n", encoding="utf-8")
        self.assertEqual(nodes[0].cli("ctl", "acl", "reload").returncode, 0)
        other.publish("closed/down", qos=1)
        other.publish("open", qos=1)
        for client in clients:
            self.assertEqual(client.recv_publish().topic, "open")
            client.publish("closed/up", qos=1, expect=(DENIED,))
            client.reset()
        other.expect_nothing(1000)

    def test_a_plugin_that_remembers_the_login(self) -> None:
        nodes = self.spread({"plugins.mosquitto": {"p": {"file": library("token")}}})
        for node in nodes:
            until(lambda: "running" in node.ask("plugins", "list"), 20, node.log)
        clients = [self.stored(nodes[0], name, username="u", password=f"{name}/".encode()) for name in IDS]

        def check() -> None:
            for name, client in zip(IDS, clients):
                client.subscribe([f"{name}/x", "other"], qos=1, expect=[1, DENIED])
                client.publish("other", qos=2, expect=(DENIED,))
                client.publish(f"{name}/x", qos=1)
                client.recv_publish(f"{name}/x")

        check()
        nodes[1].kill()
        check()

    def test_flapping_is_banned(self) -> None:
        nodes = self.spread({"flapping_detect.enable": True, "flapping_detect.max_count": 4})
        for name in IDS[:8] * 4:
            self.stored(nodes[0], name).disconnect()
        until(lambda: metric(nodes[0], "client.flapping") == 8, 20, nodes[0].log)
        for name in IDS[:8]:
            self.stored(nodes[0], name, expect=BANNED)

    def test_a_client_that_a_rate_slows_down_is_not_cut_off_for_its_keep_alive(self) -> None:
        nodes = self.spread({"listeners.tcp.default.messages_rate": "50/s"})
        clients = []
        for name in IDS[:6]:        # a client that waited for the others' CONNACKs could exceed its keep alive
            clients.append(self.stored(nodes[0], name, keep_alive=1))
            started = time.monotonic()
            clients[-1].send(*[wire.publish("x", b"")] * 200, wire.pingreq())
        self.assertEqual([client.recv(timeout=60).type for client in clients], [wire.PINGRESP] * len(clients))
        self.assertGreater(time.monotonic() - started, 2)
        self.assertEqual([metric(node, "client.paced.messages_rate") > 0 for node in nodes], [True, False, False])

    def test_a_plugin_that_has_had_no_command_causes_no_traffic(self) -> None:
        nodes = self.spread({"plugins.mosquitto": {"p": {"file": library("newer")}}})
        for node in nodes:
            until(lambda: "running" in node.ask("plugins", "list"), 20, node.log)
        nodes[2].kill()
        nodes.start([2])
        for node in nodes:
            self.stored(node, "lamp").publish("x", qos=1)
        before = cpu_seconds(nodes[0])
        time.sleep(1)
        self.assertLess(cpu_seconds(nodes[0]) - before, 0.2)


class Failover(VerdictCase, ApiClusterCase):
    def test_an_acl_by_address_lets_messages_and_wills_through_at_the_new_leader(self) -> None:
        nodes = self.spread({"authorization.file": str(acl_file(BY_ADDRESS))})
        online = [self.stored(nodes[0], f"on-{name}") for name in IDS]
        for client in online + (offline := [self.stored(nodes[0], name) for name in IDS]):
            client.subscribe("news", qos=1)
        for client in offline:
            client.disconnect()
        for name in IDS:
            self.stored(nodes[1], f"dying-{name}", will=wire.Will("will", name.encode(), qos=1))
        watcher, writer = self.stored(nodes[2], "watcher"), self.connected(nodes[2], timeout=30)
        watcher.subscribe("will", qos=1)
        writer.publish("news", b"before", qos=1)
        nodes[1].kill()
        writer.publish("news", b"after", qos=1)
        for client in online + [self.stored(nodes[2], name) for name in IDS]:
            self.assertEqual(distinct(client, 2), [b"before", b"after"])
        self.assertEqual(sorted(distinct(watcher, len(IDS))), sorted(name.encode() for name in IDS))

    def test_connections_still_count_for_their_user(self) -> None:
        nodes, _ = self.api_cluster(settings={"limits.user.max_connections": 1})
        self.await_spread(nodes)
        clients = [self.stored(nodes[0], name, username=name) for name in IDS]
        self.assertEqual(nodes[1].stop(), 0)
        for client in clients:
            client.timeout = 30
            client.publish("x", qos=1)

        def admitted() -> list[str]:
            found = []
            for name in IDS:
                with nodes[2].client() as second:
                    second.send(wire.connect(f"second-{name}", username=name))
                    found += [name] if second.recv().reason != QUOTA else []
            return found

        until(lambda: not admitted(), 20, admitted)     # nodes tell each other their counts twice a second

    def test_no_connect_is_refused_while_leaders_change(self) -> None:
        nodes = self.spread()
        for victim, number in ((1, signal.SIGTERM), (2, signal.SIGKILL)):
            nodes[victim].process.send_signal(number)
            for name in IDS * 4:
                self.connected(nodes[0], name, STORED, False, timeout=30).disconnect()
            nodes[victim].process.wait(30)
            nodes.start([victim])


def distinct(client: Raw, count: int) -> list[bytes]:
    """The payloads of the next messages; with QoS 1 one may come again."""
    found: dict[bytes, None] = {}
    for _ in range(3 * count):
        found[client.recv_publish(timeout=45).payload] = None
        if len(found) == count:
            break
    return list(found)
