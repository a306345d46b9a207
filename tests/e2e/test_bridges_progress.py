# SPDX-License-Identifier: Apache-2.0
"""A bridge makes progress or raises an alarm, whatever the other broker does with a message."""
import json
import os
import unittest
from typing import Any

import wire
from bridging import WAIT, BridgeCase
from cloud import Cloud
from cluster import ClusterCase
from harness import Node, Port, scratch, until
from servers import Mosquitto

QUICK: dict[str, Any] = {"min_reconnect_interval": "100ms", "out": ["out/#"]}
REPLICATED = {"cluster.without_majority": "refuse"}
TAB = "out/a\tb"        # Mosquitto ends the connection at a control character


class ProgressCase(BridgeCase):
    def send(self, node: Node, messages: list[tuple[str, int]], qos: int = 1) -> None:
        """Publishes (topic, number) in one burst."""
        client = self.peer(node)
        for at in range(0, len(messages), 20):
            some = list(enumerate(messages[at:at + 20], 1))
            client.send(*(wire.publish(topic, b"%d" % n, qos, pid) for pid, (topic, n) in some))
            for _ in some:
                ack = client.wait(wire.PUBACK if qos == 1 else wire.PUBREC)
                self.assertEqual(ack.reason, 0)
                if qos == 2:
                    client.send(wire.ack(wire.PUBREL, ack.pid))
            client.barrier()

    def numbers(self, listener: Any, count: int) -> list[int]:
        """The first `count` different payloads: QoS 1 may arrive twice."""
        found: dict[int, None] = {}
        while len(found) < count:
            found[int(self.take(listener).payload)] = None
        return list(found)

    def await_all(self, cloud: Cloud, site: Node, count: int) -> list[int]:
        until(lambda: len(cloud.numbers("out/1")) == count, 2 * WAIT, lambda: f"{len(cloud.numbers('out/1'))}: {self.status(site)}")
        return cloud.numbers("out/1")


def series(start: int, stop: int, topic: str = "out/1") -> list[tuple[str, int]]:
    return [(topic, n) for n in range(start, stop)]


class Poison(ProgressCase):
    def test_mosquitto_disconnects_at_a_topic(self) -> None:
        for version, qos in (("v5", 1), ("v5", 2), ("v4", 1)):
            with self.subTest(version=version, qos=qos):
                hub = Mosquitto(self)
                site, listener = self.site(hub.port, proto_ver=version, **QUICK), self.peer(hub, "out/#")
                self.send(site, [("out/1", 0), (TAB, 99), *series(1, 21)], qos)
                got = self.numbers(listener, 21) if qos == 1 else [int(self.take(listener).payload) for _ in range(21)]
                self.assertEqual(got, list(range(21)))
                self.await_state(site, 'dropped=1 last_drop="out out/a')

    def test_a_device_that_keeps_sending_such_topics_costs_no_more_connections(self) -> None:
        hub = Mosquitto(self)
        site, listener = self.site(hub.port, **QUICK), self.peer(hub, "out/#")
        self.send(site, [message for n in range(100) for message in ((f"{TAB}/{n}", 999), ("out/1", n))])
        self.assertEqual(self.numbers(listener, 100), list(range(100)))
        self.await_state(site, " dropped=100 ")
        self.assertLess(site.log().count("bridge connected"), 10)

    def test_a_retained_message_does_not_end_each_connection(self) -> None:
        """It has QoS 0, and so comes only with the comparison of retained messages."""
        hub, site = Mosquitto(self), self.node()
        sender = self.peer(site)
        for topic in ("out/0", TAB, "out/z"):
            sender.publish(topic, b"1", retain=True)
        sender.barrier()
        self.reload(site, self.settings(hub.port, **QUICK))
        self.await_state(site)
        self.assertEqual(sorted(self.retained(hub, "out/#")), ["out/0", "out/z"])
        self.assertIn(" dropped=1 ", self.status(site))

    def test_a_broker_that_disconnects_after_a_denial(self) -> None:
        for version in ("v5", "v4"):
            with self.subTest(version):
                cloud = Cloud(self)
                site = self.site(cloud.port, proto_ver=version, **QUICK)
                self.send(site, [("out/1", 0), *series(0, 3, "out/denied"), *series(1, 21)])
                self.assertEqual(self.await_all(cloud, site, 21), list(range(21)))
                self.await_state(site, ' dropped=3 last_drop="out out/denied')

    def test_a_message_that_is_never_acknowledged(self) -> None:
        cloud = Cloud(self)
        site = self.site(cloud.port, request_timeout="400ms", **QUICK)
        self.send(site, [("out/mute", 0), *series(0, 5)])

        def is_dropped() -> bool:
            self.send(site, [("out/1", 5)])
            return " dropped=1 " in self.status(site)
        until(is_dropped, 2 * WAIT, lambda: self.status(site))
        self.assertEqual(cloud.numbers("out/1"), list(range(6)))
        self.assertIn('last_drop="out out/mute: the server has not acknowledged', self.status(site))

    def test_the_alarm_of_a_bridge_that_connects_and_passes_nothing(self) -> None:
        """Nothing is dropped while the broker accepts nothing, and all arrives once it does."""
        cloud = Cloud(self, rate=0, excess="ignore")
        site = self.site(cloud.port, proto_ver="v4", request_timeout="2s", **QUICK)
        self.send(site, series(0, 5))
        until(lambda: "bridge_stalled/up" in site.ask("alarms"), 3 * WAIT, lambda: self.status(site))
        self.assertIn("the server has not acknowledged within request_timeout", site.ask("alarms"))
        cloud.rate = None
        self.assertEqual(sorted(self.await_all(cloud, site, 5)), list(range(5)))
        self.assertIn(" dropped=0", self.status(site))
        until(lambda: "bridge_stalled/up" not in site.ask("alarms"), WAIT, lambda: site.ask("alarms"))


class RateLimits(ProgressCase):
    def queued(self, cloud: Cloud, count: int, **keys: Any) -> Node:
        """A node whose bridge finds so many messages in its queue when it connects."""
        password, cloud.password = cloud.password, b"not yet"
        site: Node = self.node(self.settings(cloud.port, **QUICK, **keys))
        self.send(site, series(0, count))
        cloud.password = password
        return site

    def test_a_quota_slows_the_bridge_and_keeps_the_order(self) -> None:
        cloud = Cloud(self, rate=100)
        site = self.queued(cloud, 600)
        self.assertEqual(self.await_all(cloud, site, 600), list(range(600)))
        self.assertRegex(self.status(site), r" dropped=0.* throttled=true")
        self.assertLess(cloud.publishes, 900)
        self.assertTrue(json.loads(site.ask("api", "/bridges"))["data"][0]["throttled"])

    def test_max_rate_stays_below_the_limit(self) -> None:
        cloud = Cloud(self, rate=150)
        site = self.queued(cloud, 200, max_rate=40)
        self.assertEqual(self.await_all(cloud, site, 200), list(range(200)))
        self.assertEqual((cloud.publishes, cloud.connects), (200, 1))

    def test_a_broker_that_ignores_or_disconnects_beyond_its_rate(self) -> None:
        for version, excess in (("v4", "ignore"), ("v5", "disconnect")):
            with self.subTest(excess):
                cloud = Cloud(self, rate=100, excess=excess)
                site = self.queued(cloud, 350, proto_ver=version, request_timeout="2s")
                self.assertEqual(self.await_all(cloud, site, 350), list(range(350)))
                self.assertRegex(self.status(site), r" dropped=0.* throttled=true")


class CloudBrokers(ProgressCase):
    def test_a_reconnect_keeps_a_newer_retained_value(self) -> None:
        cloud = Cloud(self)
        site = self.site(cloud.port, proto_ver="v4", bridge_mode=False, both=["s/#"], min_reconnect_interval="100ms")
        here = self.peer(site, "s/t")
        self.peer(site).publish("s/t", b"20", qos=1, retain=True)
        until(lambda: cloud.retained and cloud.pings, WAIT, site.log)
        self.peer(site).publish("s/later", b"1", qos=1, retain=True)
        until(lambda: len(cloud.retained) == 2 and cloud.pings >= 2, WAIT, "the bridge finds no backlog behind its write")
        cloud.publish("s/t", b"25", retain=True)
        self.assertEqual([self.take(here).payload for _ in range(2)], [b"20", b"25"])
        cloud.hang_up()
        until(lambda: site.log().count("bridge connected") == 2, WAIT, site.log)
        self.await_state(site)
        self.assertEqual((cloud.retained["s/t"], cloud.accepted.count(("s/t", b"20"))), (b"25", 1))

    def test_resend_retained_covers_a_restart_too(self) -> None:
        cloud = Cloud(self)
        site = self.site(cloud.port, both=["s/#"], no_local=False, resend_retained=False)
        self.peer(site).publish("s/t", b"20", qos=1, retain=True)
        self.await_state(site, " out=1 ")
        site.stop()
        cloud.retained["s/t"] = b"25"
        site.start()
        self.await_state(site)
        self.assertEqual(cloud.retained, {"s/t": b"25"})

    def test_the_echo_filter_with_mqtt_5(self) -> None:
        """One broker ignores No Local, and the other one would obey it."""
        cloud, hub = Cloud(self), Mosquitto(self)
        for port, publish in ((cloud.port, cloud.publish), (hub.port, self.peer(hub).publish)):
            site = self.site(port, both=["s/#"], no_local=False)
            here = self.peer(site, "s/#")
            self.send(site, series(0, 10, "s/1"))
            self.await_state(site, " out=10 ")
            publish("s/1", b"9")
            publish("s/end", b"x")
            self.assertEqual([int(payload) for _, payload in self.before(here, "s/end")], [*range(10), 9])


class Passwords(BridgeCase):
    def test_a_file_is_read_at_each_connect(self) -> None:
        cloud, path = Cloud(self, password="sécret ".encode()), os.path.join(scratch(), "password")
        site = self.node(self.settings(cloud.port, username="plant", password_file=path, **QUICK))
        checked = site.cli("check-config")
        self.assertEqual(checked.returncode, 0)
        self.assertIn(f"cannot connect without its password_file: {path}", checked.stderr)
        self.await_state(site, f'why="password_file: {path}')
        for content, said in ((b"a\nb\n", "must hold one line"), (b"wrong\n", "Bad User Name or Password"), (b"", "password_file: "),
                              ("\ufeffsécret \r\n".encode(), "up connected")):
            with open(path, "wb") as file:
                file.write(content)
            self.await_state(site, said)
        self.assertNotIn("cret", site.log())

    def test_a_variable(self) -> None:
        cloud = Cloud(self, password=b"secret")
        settings = self.settings(cloud.port, username="plant", password_env="OFFICE_PASSWORD", **QUICK)
        self.await_state(self.node(settings), "the variable OFFICE_PASSWORD is not set")
        self.await_state(self.node(settings, env={"OFFICE_PASSWORD": "secret"}))


class Explanations(ProgressCase):
    def test_why_and_bulk_deletion_know_a_bridge(self) -> None:
        nobody = Port()
        self.addCleanup(nobody.free)
        site = self.node({**self.settings(nobody.number, out=["out/#"]), "mqtt.max_mqueue_len": 10})
        self.await_state(site, "up disconnected")
        self.send(site, series(0, 16))
        said = site.cli("ctl", "why", "client", "$bridge/up").stdout
        self.assertRegex(said.splitlines()[0], "offline since .*connect to server")
        self.assertNotIn("is full", said + site.cli("ctl", "why", "topic", "out/1").stdout)
        for name, topic in (("worker", "$share/g/jobs"), ("device", "cmd")):
            client = self.connected(site, name, [(wire.SESSION_EXPIRY, 3600)])
            client.subscribe(topic, qos=1)
            client.close()
        until(lambda: "Session(device," in site.ask("sessions", "discard", "--away", "1s"), WAIT, site.log)
        kept = json.loads(site.ask("api", "/clients", "holds_queue=true"))["data"]
        self.assertEqual(sorted((row["clientid"], row["mqueue_len"]) for row in kept), [("$bridge/up", 16), ("worker", 0)])


class InACluster(ProgressCase, ClusterCase):
    def test_a_poison_message_and_a_quota_over_a_failover(self) -> None:
        cloud = Cloud(self, rate=100)
        nodes = self.cluster(3, {**REPLICATED, **self.settings(cloud.port, **QUICK)})
        self.await_state(nodes[0])
        self.send(nodes[2], [*series(0, 10), ("out/denied", 0), *series(10, 600), ("out/denied", 1), *series(600, 620)])
        until(lambda: " dropped=0" not in self.status(nodes[0]), WAIT, nodes.log)
        nodes[0].kill()
        self.assertEqual(sorted(self.await_all(cloud, nodes[1], 620)), list(range(620)))

    def test_lazy_bridges_and_a_bridge_that_the_first_node_lacks(self) -> None:
        """The sessions of eight bridges have their leaders on several nodes."""
        hub = Mosquitto(self)
        server = {"server": f"127.0.0.1:{hub.port}"}
        lazy = {f"lazy{n}": {**server, "out": [f"lazy/{n}"], "start_type": "lazy", "threshold": 3} for n in range(8)}
        nodes = self.cluster(3, {**REPLICATED, "bridges": lazy})
        listener = self.peer(hub, "lazy/#", "out/#")
        until(lambda: self.status(nodes[0]).count(" idle ") == 8, WAIT, nodes.log)
        until(lambda: nodes[1].ask("api", "/subscriptions").count('"$bridge/lazy') == 8, WAIT, nodes.log)
        self.send(nodes[1], [(f"lazy/{n % 8}", n) for n in range(24)])
        self.assertEqual(sorted(self.numbers(listener, 24)), list(range(24)))

        def add_to(i: int) -> None:
            self.reload(nodes[i], {**nodes[i].settings, "bridges": {**lazy, "up": {**server, "out": ["out/#"]}}})
            self.await_state(nodes[i])
            self.send(nodes[0], [("out/1", i)])
            self.assertEqual(self.numbers(listener, 1), [i])
        add_to(2)
        add_to(1)
        self.await_state(nodes[2], "up standby")
        self.assertEqual(self.status(nodes[1]).count(" standby "), 8)


if __name__ == "__main__":
    unittest.main()
