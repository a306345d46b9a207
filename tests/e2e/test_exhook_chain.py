# SPDX-License-Identifier: Apache-2.0
"""ExHook servers in a chain, servers that were never reached, and wills."""
from typing import Any

import wire
from exhook_server import Server
from harness import Port, one_node
from test_exhook import ExhookCase

# What the first and the second server answer, and whether that allows. "+" is CONTINUE, "." STOP_AND_RETURN.
CHAINS = {"yes+ no.": False, "no+ yes.": True, "yes+ ignore": True, "no+ ignore": False, "yes+ no+": False,
          "yes. no.": True, "no. yes.": False}


def answer(server: Server, word: str) -> Any:
    if word == "ignore":
        return server.nothing()
    return server.says(word[:-1] == "yes", "CONTINUE" if word[-1] == "+" else "STOP_AND_RETURN")


class TestChain(ExhookCase):
    def link(self, at: int) -> Server:
        server: Server = self.server({"client.authenticate": lambda r: answer(server, r.clientinfo.username.split()[at]),
                                      "client.authorize": lambda r: answer(server, r.topic.replace("~", "+").split()[at])})
        return server

    def test_continue_goes_on_to_the_next_server(self) -> None:
        first, second = self.link(0), self.link(1)
        node = self.node({"plugins.exhook": {"first": {"url": first.url}, "second": {"url": second.url}}})
        client = self.connected(node, connect={"username": "yes. yes."})
        for words, allows in CHAINS.items():
            with self.subTest(words):
                topic = words.replace("+", "~")
                self.connected(node, connect={"username": words, "expect": 0 if allows else 0x87})
                client.publish(topic, qos=1, expect=(0x10 if allows else 0x87,))
                client.subscribe(f"$share/group/{topic}", expect=[0 if allows else 0x87])
        self.assertEqual([r.result for r in second.wait("OnClientAuthenticate", 5)], [True, False, True, False, True])
        self.assertEqual([r.result for r in second.wait("OnClientAuthorize", 10)[::2]], [True, False, True, False, True])

    def test_server_that_was_never_reached(self) -> None:
        nobody = Port()
        self.addCleanup(nobody.free)
        for action, code in (("deny", 0x88), ("ignore", 0)):
            node = self.node({"plugins.exhook": {"mine": {"url": f"http://127.0.0.1:{nobody.number}", "failed_action": action}}})
            self.connected(node, connect={"expect": code})


class TestWills(ExhookCase):
    def filtering(self) -> Server:
        def on_publish(request: Any) -> Any:
            m = request.message
            m.headers["allow_publish"] = "false" if m.topic == "no" else "true"
            m.payload = m.payload.upper()
            return server.nothing() if m.topic == "same" else server.says(m)

        server = self.server({"message.publish": on_publish})
        return server

    @one_node("each node says OnProviderLoaded")
    def test_server_refuses_and_changes_wills_when_they_are_due(self) -> None:
        server = self.filtering()
        node = self.asking(server, {"listeners.tcp.default.mountpoint": "site/"})
        watch = self.connected(node)
        watch.subscribe("#", qos=1)
        clients = [self.connected(node, topic, connect={"will": wire.Will(topic, b"bye", 1)}) for topic in ("no", "yes", "same")]
        self.assertEqual([method for method, _ in server.calls], ["OnProviderLoaded"])
        clients[0].close()
        self.assertEqual(getattr(server.wait("OnMessagePublish")[0].message, "from"), "no")
        self.logged(node, 'plugin will refused client_id="no"')
        for client, expected in zip(clients[1:], (("yes", b"BYE"), ("same", b"bye"))):
            client.close()
            got = watch.recv_publish()
            self.assertEqual((got.topic, got.payload), expected)

    def test_stopping_node_waits_for_the_answer_about_a_will(self) -> None:
        node = self.asking(self.filtering())
        self.connected(node, connect={"will": wire.Will("yes", b"bye", 1, retain=True)})
        self.assertEqual(node.stop(), 0)
        node.start()
        watch = self.connected(node)
        watch.subscribe("yes", qos=1)
        self.assertEqual(watch.recv_publish().payload, b"BYE")
