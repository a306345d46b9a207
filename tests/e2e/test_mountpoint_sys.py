# SPDX-License-Identifier: Apache-2.0
"""sys_topics.hide_behind_mountpoint: tenants do not read each other's ids and addresses."""
import unittest

import wire
from harness import Node, Raw, until
from partitions import PartitionCase
from test_mountpoint import MountCase

HIDE = "sys_topics.hide_behind_mountpoint"
EVENTS = "$SYS/brokers/+/clients/+/connected"
NOT_AUTHORIZED = 0x87


def suback(client: Raw, topic_filter: str) -> wire.Packet:
    client.send(wire.subscribe(999, [(topic_filter, 1)]))
    packet: wire.Packet = client.take(lambda p: p.type == wire.SUBACK)
    return packet


def next_topic(client: Raw) -> str:
    return str(client.take(lambda p: p.type == wire.PUBLISH).topic)


def await_event(client: Raw, client_id: str) -> None:
    client.take(lambda p: p.type == wire.PUBLISH and p.topic.endswith(f"/{client_id}/connected"))


def hide(node: Node, is_hidden: bool = True) -> None:
    node.configure({**node.settings, HIDE: is_hidden})
    node.ask("reload")


class OneNode(MountCase):
    def test_no_form_of_subscription_is_granted(self) -> None:
        node = self.mounted("tenant/", **{HIDE: True, "mqtt.exclusive_subscription": True, "authorization.subscriptions": "all"})
        tenant, operator = self.inside(node, "tenant"), self.connected(node, "operator")
        for topic_filter in ("$SYS", "$SYS/#", EVENTS, "$share/g/$SYS/#", "$exclusive/$SYS/brokers"):
            refusal = suback(tenant, topic_filter)
            self.assertEqual(list(refusal.reasons), [NOT_AUTHORIZED], topic_filter)
            self.assertIn("$SYS is hidden", refusal.prop(wire.REASON_STRING))
        self.assertEqual(list(suback(tenant, "#").reasons), [1])
        operator.subscribe(EVENTS)
        self.inside(node, "other")
        await_event(operator, "other")

    def test_subscriptions_from_before_a_reload_and_automatic_ones_get_nothing(self) -> None:
        node = self.mounted("tenant/", **{"node.workers": 1, "auto_subscribe.topics": EVENTS})
        before = self.inside(node, "before")
        operator = self.connected(node, "operator")
        await_event(before, "operator")
        hide(node)
        after = self.inside(node, "after")
        for client in (before, after):
            client.subscribe("mark")
        self.inside(node, "secret")
        await_event(operator, "secret")
        operator.send(wire.publish("tenant/mark", b""))
        for client in (before, after):
            client.take(lambda p: p.type == wire.PUBLISH and p.topic == "mark")
        hide(node, False)
        self.inside(node, "public")
        self.assertRegex(next_topic(after), "/public/connected$")
        while not (topic := next_topic(before)).endswith("/public/connected"):
            self.assertIn("/before/", topic)


class ThreeNodes(PartitionCase):
    def test_a_persistent_tenant_gets_nothing_at_any_leader(self) -> None:
        nodes = self.replicated({"listeners.tcp.default.mountpoint": "tenant/"})
        tenant = self.stored(nodes[0], "tenant")
        tenant.subscribe(EVENTS, qos=1)
        tenant.subscribe("mark", qos=1)
        self.connected(nodes[1], "seen")
        await_event(tenant, "seen")
        tenant.close()
        for node in nodes:
            hide(node)
        for lost in range(3):       # one of them is the leader
            edge, other = nodes[lost - 1], nodes[lost - 2]
            self.connected(other, f"while-offline{lost}")
            tenant = self.stored(edge, "tenant")
            nodes[lost].stop()
            publisher = self.connected(other, f"after-failover{lost}")
            self.assertEqual(list(suback(tenant, "$SYS/#").reasons), [NOT_AUTHORIZED])
            publisher.send(wire.publish("mark", b"", 1, 1))
            mark = tenant.take(lambda p: p.type == wire.PUBLISH)
            self.assertEqual(mark.topic, "mark")
            tenant.send(wire.ack(wire.PUBACK, mark.pid))
            tenant.barrier()
            tenant.close()
            nodes.start([lost])
            nodes.await_state("safe")
        until(lambda: EVENTS in nodes[0].ask("subscriptions", "show", "tenant"), 30, "the subscription is still there")


if __name__ == "__main__":
    unittest.main()
