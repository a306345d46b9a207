# SPDX-License-Identifier: Apache-2.0
"""What a plugin or the authorization server has allowed counts only while the node has that kind of grantor."""
from typing import Iterable

from harness import Node, Raw, until, wire
from hook_server import Asked
from partitions import STORED, PartitionCase
from test_plugins_closed import witness

RULES = "allow all publish yes/news\nallow all all open\nallow all subscribe yes/will\n"
WORKERS = {"node.workers": 4}


class Grants(Asked, PartitionCase):
    def setUp(self) -> None:
        self.needs_covey()
        self.policy()
        keys = self.keys(RULES)
        self.common = {**WORKERS, "authorization.file": keys.pop("authorization.file")}
        self.grantors = {"server": keys, "plugin": {"plugins.mosquitto": {"p": witness()}}}

    def switch(self, nodes: Iterable[Node], *names: str) -> None:
        """Leaves the nodes with these grantors."""
        others = {key for keys in self.grantors.values() for key in keys}
        for node in nodes:
            node.configure({**{key: value for key, value in node.settings.items() if key not in others},
                            **{key: value for name in names for key, value in self.grantors[name].items()}})
            self.assertEqual(node.cli("ctl", "reload").returncode, 0, node.log())
            until(lambda: ("running" in node.cli("ctl", "plugins", "list").stdout) == ("plugin" in names), 20, node.log)

    def gets(self, node: Node, clients: list[Raw], topic: str = "yes/news") -> list[bool]:
        """Whether each client gets a message of the topic. One that the ACL allows comes behind it."""
        publisher = self.connected(node)
        for each in (topic, "open"):
            publisher.publish(each, b"", 1, expect=(0, 0x10))

        def has_got(client: Raw) -> bool:
            topics = [client.recv_publish().topic]
            topics += [client.recv_publish().topic] if topics != ["open"] else []
            return topic in topics
        return list(map(has_got, clients))

    def subscribed(self, node: Node, client_id: str) -> Raw:
        client = self.stored(node, client_id)
        client.subscribe(["yes/news", "open"], qos=1)
        return client

    def check_subscriptions(self, nodes: list[Node], first: str, second: str) -> None:
        self.switch(nodes, first)
        clients = [self.subscribed(node, f"lamp{n}{suffix}") for n, node in enumerate(nodes) for suffix in "abc"]
        for grantors, is_delivered in (([first], True), ([], False), ([second], False), ([first, second], True), ([second], False)):
            self.switch(nodes, *grantors)
            self.assertEqual(self.gets(nodes[0], clients), [is_delivered] * len(clients), grantors)
        for client in clients:
            client.disconnect()
        nodes[-1].stop()
        nodes[-1].start()
        self.switch(nodes, second)
        clients = [self.stored(node, f"lamp{n}{suffix}") for n, node in enumerate(nodes) for suffix in "abc"]
        self.assertEqual(self.gets(nodes[0], clients), [False] * len(clients))
        clients[0].subscribe("yes/news", qos=1)
        self.assertEqual(self.gets(nodes[0], clients), [True] + [False] * (len(clients) - 1))

    def test_a_plugins_subscription_is_not_the_servers(self) -> None:
        self.check_subscriptions([self.node(self.common)], "plugin", "server")

    def test_a_servers_subscription_is_not_a_plugins(self) -> None:
        self.check_subscriptions([self.node(self.common)], "server", "plugin")

    def test_replicated_sessions_keep_their_grantor(self) -> None:
        self.check_subscriptions(list(self.replicated(self.common)), "plugin", "server")

    def test_a_queued_message_is_judged_by_its_grantor(self) -> None:
        nodes = self.replicated(self.common)
        for n, node in enumerate(nodes):
            self.switch(nodes, "plugin")
            self.subscribed(node, "lamp").disconnect()
            self.gets(node, [])
            self.switch(nodes, "server")
            lamp = self.stored(node, "lamp")
            self.assertEqual(lamp.recv_publish().topic, "open", n)
            lamp.barrier()
            lamp.disconnect()

    def test_a_will_is_published_only_under_its_grantor(self) -> None:
        nodes = self.replicated(self.common)
        watcher = self.connected(nodes[0])
        watcher.subscribe("yes/will")
        published = denied = 0
        for first, second in (("plugin", "server"), ("server", "plugin"), ("plugin", "plugin"), ("server", "server")):
            self.switch(nodes, first)
            clients = [self.connected(node, f"{first}-{second}-{n}-{i}", props, not props, {"will": wire.Will("yes/will", b"gone", 1)})
                       for n, node in enumerate(nodes) for i, props in enumerate(([], STORED, STORED))]
            self.switch(nodes, second)
            for client in clients:
                client.close()
            published, denied = (published + len(clients), denied) if first == second else (published, denied + len(clients))

            def counts() -> list[int]:
                return [sum(node.counted(name) for node in nodes) for name in ("messages.will.published", "authorization.deny.will")]
            until(lambda: sum(counts()) == published + denied, 30, nodes.log)
            self.assertEqual(counts(), [published, denied], (first, second))

    def test_a_servers_will_ends_with_it_also_without_an_acl(self) -> None:
        node = self.node(WORKERS)
        self.switch([node], "server")
        client = self.connected(node, connect={"will": wire.Will("yes/will", b"gone", 1)})
        self.switch([node], "plugin")
        client.close()
        until(lambda: node.counted("authorization.deny.will") + node.counted("messages.will.published"), 20, node.log)
        self.assertEqual(node.counted("messages.will.published"), 0)

    def test_why_names_the_grantor_that_is_gone(self) -> None:
        node = self.node(self.common)
        self.switch([node], "plugin")
        self.subscribed(node, "lamp")
        self.switch([node], "server")
        self.assertIn("the server or plugin that had allowed it is gone", node.cli("ctl", "why", "client", "lamp", "topic", "yes/news").stdout)

    def test_a_leader_with_another_grantor_leaves_the_verdict_to_the_clients_node(self) -> None:
        nodes = self.replicated(self.common)
        self.switch(nodes, "server")
        self.switch([nodes[0]], "plugin")
        clients = [self.subscribed(nodes[0], f"lamp{n}") for n in range(12)]
        until(lambda: all(self.gets(nodes[1], clients)), 10, nodes.log)     # the digest of the ACL goes out with the next tick
