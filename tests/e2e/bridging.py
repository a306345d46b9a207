# SPDX-License-Identifier: Apache-2.0
"""Helpers for the tests of bridges, and of the MQTT actions and sources that share their client."""
import itertools
from typing import Any

import wire
from harness import Case, Node, Raw, until

WAIT = 30
_numbers = itertools.count()


class BridgeCase(Case):
    def settings(self, port: int, **keys: Any) -> dict[str, Any]:
        """One bridge named `up`. The key `in` is written `into`."""
        named = {"in" if key == "into" else key: value for key, value in keys.items()}
        return {"bridges": {"up": {"server": f"127.0.0.1:{port}", "max_reconnect_interval": "200ms", **named}}}

    def site(self, port: int, **keys: Any) -> Node:
        node: Node = self.node(self.settings(port, **keys))
        self.await_state(node)
        return node

    def status(self, node: Node) -> str:
        return str(node.ask("bridges", "list"))

    def await_state(self, node: Node, text: str = "up connected") -> None:
        until(lambda: text in self.status(node), WAIT, lambda: f"{text!r} is not in {self.status(node)!r}")

    def reload(self, node: Node, settings: dict[str, Any]) -> None:
        node.configure(settings)
        done = node.cli("ctl", "reload")
        self.assertEqual(done.returncode, 0, done.stderr)

    def peer(self, broker: Any, *filters: str, **options: Any) -> Raw:
        """A client of a Covey or a Mosquitto, subscribed with QoS 2 and Retain As Published."""
        client = Raw(port=broker.port, timeout=WAIT)
        self.addCleanup(client.close)
        client.connect(f"peer{next(_numbers)}", [(wire.RECEIVE_MAX, 10000)], **options)
        for one in filters:
            client.subscribe(one, qos=2, rap=True, retain_handling=2)
        return client

    def take(self, client: Raw) -> Any:
        """The next message. A QoS 2 flow is finished before, while other messages wait in the inbox."""
        packet = client.wait(wire.PUBLISH)
        if packet.qos == 1:
            client.send(wire.ack(wire.PUBACK, packet.pid))
        elif packet.qos == 2:
            client.send(wire.ack(wire.PUBREC, packet.pid))
            client.wait(wire.PUBREL)
            client.send(wire.ack(wire.PUBCOMP, packet.pid))
        return packet

    def before(self, client: Raw, last: str) -> list[tuple[str, bytes]]:
        """The messages that arrive before one with the topic `last`."""
        found = []
        while (packet := self.take(client)).topic != last:
            found.append((packet.topic, packet.payload))
        return found

    def retained(self, broker: Any, topics: str) -> dict[str, bytes]:
        client = self.peer(broker)
        client.subscribe(topics, qos=0)
        found = {p.topic: p.payload for p in client.barrier() if p.type == wire.PUBLISH and p.retain}
        client.close()
        return found
