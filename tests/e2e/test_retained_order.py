# SPDX-License-Identifier: Apache-2.0
"""What a client sees last of a topic is its newest value, also when it subscribes while the value changes."""
from cluster import ClusterCase
from harness import Case, until
from mqttlib import PUBLISH, unique
from streams import WAIT
from wire import *  # noqa: F403

TRIES = 30
END = "that/was/all"
LONG = [(SESSION_EXPIRY, 3600)]


def has_retained(node, topic):
    with node.client() as client:
        client.connect()
        client.subscribe(topic, 0)
        return any(p.type == PUBLISH for p in client.barrier())


def change_amid_subscribe(case, pub, sub, node, qos):
    """v1 is on its way to the disk when somebody subscribes, and v2 follows at once; what the subscriber saw."""
    def change(value):
        pub.send(publish(topic, value, qos, pub.pid() if qos else None, retain=True))
    topic = unique()
    pub.publish(topic, b"v0", 1, retain=True)
    until(lambda: has_retained(node, topic), WAIT, lambda: topic)
    change(b"v1")
    sub.send(subscribe(sub.pid(), [(topic, qos)]))
    change(b"v2")
    pub.publish(f"{topic}/stored", b"x", 1, retain=True)        # on the disk behind all of these
    until(lambda: has_retained(node, f"{topic}/stored"), WAIT, lambda: topic)
    sub.take(lambda p: p.type == SUBACK)        # until then, a message of another topic may come first
    pub.publish(END, topic, 1)
    seen = []
    while not seen or seen[-1].topic != END:
        seen.append(sub.take(lambda p: p.type == PUBLISH))
        sub.accept(seen[-1])
    seen = [p.payload for p in seen[:-1]]
    case.assertEqual(seen[-1:], [b"v2"], seen)
    case.assertEqual(seen, sorted(seen))


def subscriber(case, node, **session):
    sub = case.connected(node, unique("s"), **session)
    sub.subscribe(END, 1)
    return sub


class Order(Case):
    def check(self, qos, **session):
        node = self.node()
        pub, sub = self.connected(node), subscriber(self, node, **session)
        for _ in range(TRIES):
            change_amid_subscribe(self, pub, sub, node, qos)

    def test_qos_0(self):
        self.check(0)

    def test_qos_1(self):
        self.check(1)

    def test_persistent(self):
        self.check(1, props=LONG)


class ClusterOrder(ClusterCase):
    def test_three_nodes(self):
        nodes = self.cluster(3)
        pub, sub = self.connected(nodes[0]), subscriber(self, nodes[2])
        for i in range(TRIES):
            change_amid_subscribe(self, pub, sub, nodes[2], i % 2)

    def test_no_topic_overtakes_one_that_is_subscribed_again(self) -> None:
        nodes = self.cluster(3)
        client = subscriber(self, nodes[0], props=LONG)
        client.subscribe(["a", "b"], 1)
        payloads = [b"%d" % n for n in range(10)]
        pub = self.connected(nodes[1])
        for _ in range(TRIES):
            client.send(subscribe(client.pid(), [("a", 1)]))
            pub.send(*(publish("ab"[n % 2], payload, 1, pub.pid()) for n, payload in enumerate(payloads)))
            seen = []
            for _ in payloads:
                seen.append(client.take(lambda p: p.type == PUBLISH))
                client.accept(seen[-1])
                pub.take(lambda p: p.type == PUBACK)
            client.take(lambda p: p.type == SUBACK)
            self.assertEqual([p.payload for p in seen], payloads)
