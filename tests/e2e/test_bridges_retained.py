# SPDX-License-Identifier: Apache-2.0
"""Bridges over a line that breaks: no message is lost or doubled, and both brokers end with the same retained values."""
import random
import unittest
from typing import Any

import wire
from bridging import WAIT, BridgeCase
from harness import until
from line import Line
from servers import Mosquitto


class BrokenLine(BridgeCase):
    def await_equal(self, site: Any, hub: Any) -> dict[str, bytes]:
        until(lambda: self.retained(site, "both/#") == self.retained(hub, "both/#"), WAIT,
              lambda: f"{self.retained(site, 'both/#')} != {self.retained(hub, 'both/#')}")
        return self.retained(site, "both/#")

    def test_old_values_do_not_return(self) -> None:
        """Mosquitto's own bridge ends these steps with `old` here and `new` there."""
        for version in ("v5", "v4"):
            with self.subTest(version):
                hub, site = Mosquitto(self), self.node()
                line = Line(self, hub.port)
                for name in ("door", "set", "gone", "set0", "gone0", "theirs0"):
                    self.peer(hub).publish(f"both/{name}", b"old", qos=1, retain=True)
                for topic in ("both/early", "out/early"):
                    self.peer(site).publish(topic, b"old", qos=1, retain=True)
                self.reload(site, self.settings(line.port, proto_ver=version, both=["both/#"], out=["out/#"]))
                self.await_state(site)
                self.assertEqual(len(self.await_equal(site, hub)), 7)
                self.assertEqual(self.retained(hub, "out/#"), {"out/early": b"old"})
                line.cut()
                self.await_state(site, "up disconnected")
                changes = [("both/set", b"new"), ("both/gone", b""), ("both/set0", b"new"), ("both/gone0", b"")]
                sender, far, here = self.peer(site), self.peer(hub), self.peer(site, "#")
                for topic, payload in changes:
                    sender.publish(topic, payload, qos=0 if topic.endswith("0") else 1, retain=True)
                self.assertEqual([(p.topic, p.payload) for p in (self.take(here) for _ in changes)], changes)
                far.publish("both/theirs0", b"new", retain=True)
                far.barrier()
                there = self.peer(hub, "#")
                line.restore()
                self.await_state(site)
                far.publish("both/end", b"x", qos=1)
                self.assertEqual(self.before(here, "both/end"), [("both/theirs0", b"new")])
                self.assertEqual(sorted(self.before(there, "both/end")), sorted(changes))
                self.assertEqual(self.await_equal(site, hub), {"both/door": b"old", "both/early": b"old", "both/set": b"new",
                                                               "both/set0": b"new", "both/theirs0": b"new"})

    def test_a_restart_replays_nothing_and_a_broker_that_forgot_gets_all(self) -> None:
        hub = Mosquitto(self)
        site = self.site(hub.port, both=["both/#"], out=["out/#"])
        self.peer(hub).publish("both/theirs", b"1", qos=0, retain=True)
        for topic in ("both/ours", "out/ours"):
            self.peer(site).publish(topic, b"1", qos=0, retain=True)
        until(lambda: len(self.retained(site, "#")) == len(self.retained(hub, "#")) == 3, WAIT, "three values")
        site.stop()
        site.start()
        self.await_state(site)
        self.assertIn("out=1 in=0", self.status(site))      # the bridge cannot read out/ours there
        hub.kill()
        hub.start()
        until(lambda: len(self.retained(hub, "#")) == 3, WAIT, "all values again")

    def test_a_pause_sends_no_retained_value_again(self) -> None:
        hub, site = self.node(), self.node()
        watcher, publisher = self.peer(hub, "out/#"), self.peer(site)
        publisher.publish("out/old", b"1", qos=1, retain=True)
        self.reload(site, self.settings(hub.port, out=["out/#"]))
        self.await_state(site)      # the value has crossed, and the hub has confirmed it
        self.reload(site, self.settings(hub.port, out=["out/#"], paused=True))
        self.await_state(site, "up paused")
        publisher.publish("out/new", b"2", qos=1, retain=True)
        self.reload(site, self.settings(hub.port, out=["out/#"]))
        self.await_state(site)
        publisher.publish("out/last", b"", qos=1)
        got = self.before(watcher, "out/last")
        self.assertEqual((got.count(("out/old", b"1")), got[-1]), (1, ("out/new", b"2")))

    def test_a_line_that_keeps_breaking(self) -> None:
        """Both sides change the same retained topics and ask each other, while the line breaks amid packets."""
        for hub in (Mosquitto(self, "max_queued_messages 0"), self.node()):
            with self.subTest(type(hub).__name__):
                line, dice = Line(self, hub.port), random.Random(1)
                site = self.site(line.port, both=["both/#", "ask/#", "reply/#"])
                brokers = (site, hub)
                senders = [self.peer(broker) for broker in brokers]
                servers = [self.peer(broker, f"ask/{1 - i}") for i, broker in enumerate(brokers)]
                askers = [self.peer(broker, f"reply/{i}") for i, broker in enumerate(brokers)]
                for n in range(8):
                    line.bytes_left = dice.randrange(50, 600)
                    for k in range(10):
                        for i, sender in enumerate(senders):
                            value = b"" if dice.random() < 0.1 else b"%d/%d/%d" % (i, n, k)
                            sender.publish(f"both/{dice.randrange(6)}", value, qos=dice.randrange(3), retain=True)
                    self.ask(b"%d" % n, senders, servers, askers)
                line.bytes_left = None
                self.assertGreater(len(line.connects), 4)
                self.await_state(site)
                self.assertTrue(self.await_equal(site, hub))
                self.ask(b"last", senders, servers, askers)

    def ask(self, mark: bytes, senders: list[Any], servers: list[Any], askers: list[Any]) -> None:
        """One request from each side with QoS 2. A lost or doubled message would put a mark out of turn."""
        for i in (0, 1):
            senders[i].publish(f"ask/{i}", b"?", qos=2, props=[(wire.RESPONSE_TOPIC, f"reply/{i}"), (wire.CORRELATION, mark)])
        for i in (0, 1):
            request = self.take(servers[i])
            senders[i].publish(request.prop(wire.RESPONSE_TOPIC), b"!", qos=2,
                               props=[(wire.CORRELATION, request.prop(wire.CORRELATION))])
        self.assertEqual([self.take(asker).prop(wire.CORRELATION) for asker in askers], [mark, mark])

    def test_a_lower_qos_does_not_overtake_qos_2(self) -> None:
        """Mosquitto retains a message with QoS 2 only at its PUBREL."""
        hub = Mosquitto(self)
        site = self.site(hub.port, out=["out/#"])
        there = self.peer(hub, "out/#")
        self.peer(site).send(wire.publish("out/a", b"old", 2, 1, True), wire.publish("out/a", b"new", 1, 2, True))
        self.assertEqual([self.take(there).payload for _ in range(2)], [b"old", b"new"])

    def test_changes_that_pass_each_other_behind_a_backlog(self) -> None:
        hub = Mosquitto(self, "max_queued_messages 0")
        line = Line(self, hub.port)
        site = self.site(line.port, both=["both/#"], proto_ver="v4")
        line.cut()
        self.await_state(site, "up disconnected")
        far = self.peer(hub)
        for _ in range(300):
            far.publish("both/filler", b"x", qos=1)
        far.publish("both/set", b"theirs", qos=1, retain=True)
        self.peer(site).publish("both/set", b"ours", qos=1, retain=True)
        line.restore()
        self.await_state(site)
        self.assertEqual(list(self.await_equal(site, hub)), ["both/set"])


if __name__ == "__main__":
    unittest.main()
