# SPDX-License-Identifier: Apache-2.0
"""mqtt.publisher_properties: subscribers learn who has published a message, and no client can forge that."""
from typing import Any

import wire
from harness import Raw
from test_client_attrs import ADMINISTRATIVE, login_server, user
from test_partitions_verdicts import VerdictCase

KEY = "mqtt.publisher_properties"
SETTINGS = {"mqtt.client_attrs": {"site": "${login.site}"}, KEY: {"from": "${username}", "site": "${client_attrs.site}", "via": "${clientid}@${peerhost}"},
            "rewrite.rules": "publish old ^old$ t/rewritten"}
FORGED = [(wire.USER_PROPERTY, ("from", "boss")), (wire.USER_PROPERTY, ("own", "1")), (wire.MESSAGE_EXPIRY, 600),
          (wire.USER_PROPERTY, ("site", "hq")), (wire.USER_PROPERTY, ("from", "boss"))]


def next_properties(subscriber: Raw, topic: str) -> list[Any]:
    return list(subscriber.recv_publish(topic).prop_all(wire.USER_PROPERTY))


def of_anna(client_id: str) -> list[Any]:
    """Anna has no site, so her own property of that name only goes."""
    return [("own", "1"), ("from", "anna"), ("via", f"{client_id}@127.0.0.1")]


class Properties(VerdictCase):
    def each_form_check(self, publisher: Raw, client_id: str, subscriber: Raw) -> None:
        for sent, seen, qos, more in (("t/0", "t/0", 0, []), ("t/1", "t/1", 1, [(wire.ALIAS, 1)]), ("", "t/1", 2, [(wire.ALIAS, 1)]),
                                      ("old", "t/rewritten", 1, [])):
            publisher.publish(sent, b"x" * (200_000 if qos == 2 else 1), qos=qos, props=FORGED + more)
            self.assertEqual(next_properties(subscriber, seen), of_anna(client_id))

    def test_every_kind_of_message(self) -> None:
        self.needs_covey()
        node = self.node({**login_server(self), **SETTINGS})
        subscriber = self.connected(node, connect=user("reader"))
        anna = self.connected(node, "a", connect={**user("anna"), "will": wire.Will("t/will", props=FORGED)})
        anna.publish("t/retained", b"x", qos=1, retain=True, props=FORGED)
        subscriber.subscribe("t/#", qos=1)
        self.assertEqual(next_properties(subscriber, "t/retained"), of_anna("a"))
        self.each_form_check(anna, "a", subscriber)
        anna.publish("$delayed/1/t/delayed", qos=1, props=FORGED)
        self.assertEqual(next_properties(subscriber, "t/delayed"), of_anna("a"))
        anna.reset()
        self.assertEqual(next_properties(subscriber, "t/will"), of_anna("a"))
        old = self.connected(node, "b", version=wire.V311, connect=user("bert", site="rome"))
        old.subscribe("t/3")
        old.publish("t/3", b"plain")
        self.assertEqual(old.recv_publish("t/3").payload, b"plain")
        self.assertEqual(next_properties(subscriber, "t/3"), [("from", "bert"), ("site", "rome"), ("via", "b@127.0.0.1")])

    def test_neither_an_earlier_connection_nor_an_unchecked_name_gets_through(self) -> None:
        self.needs_covey()
        node = self.node({"listeners.ws.default.publisher_properties": "{}"})
        subscriber = self.connected(node, ws=True)
        subscriber.subscribe("t/#")
        earlier = self.connected(node, connect={"will": wire.Will("t/will", props=FORGED)})
        node.ask("config", "set", KEY, '{from: "${username}", site: north}')
        earlier.expect_disconnect(ADMINISTRATIVE)
        self.connected(node, connect={"username": "boss"}).publish("t/x", props=FORGED)
        self.assertEqual(next_properties(subscriber, "t/x"), [("own", "1"), ("site", "north")])

    def test_a_bridge_brings_in_no_forged_property(self) -> None:
        self.needs_covey()
        remote = self.node()
        self.connected(remote).publish("t/x", b"x", qos=1, retain=True, props=FORGED)
        node = self.node({KEY: {"from": "${username}", "site": "${clientid}"}, "bridges": {"far": {"server": f"127.0.0.1:{remote.port}", "in": ["t/#"]}}})
        subscriber = self.connected(node, timeout=30)
        subscriber.subscribe("t/#")
        self.assertEqual([pair for pair in next_properties(subscriber, "t/x") if pair[0] in ("from", "site")], [("site", "$bridge/far")])

    def test_leaders_without_the_setting_apply_it_also_after_a_failover(self) -> None:
        nodes = self.spread(login_server(self), each={0: dict(SETTINGS)})
        subscriber = self.connected(nodes[0], connect=user("reader"))
        subscriber.subscribe("t/#", qos=1)
        clients = {f"dev{n}": self.stored(nodes[0], f"dev{n}", **user("anna"), will=wire.Will("t/will", qos=1, props=FORGED)) for n in range(8)}
        nodes[1].kill()
        nodes.await_state("degraded")
        for name, client in clients.items():
            client.publish("tunnel/is/open", qos=1)
            self.each_form_check(client, name, subscriber)
            client.reset()
            self.assertEqual(next_properties(subscriber, "t/will"), of_anna(name))
