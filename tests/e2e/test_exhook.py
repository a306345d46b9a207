# SPDX-License-Identifier: Apache-2.0
"""Servers of hooks made for EMQX (ExHook), over gRPC."""
import os
import threading
import time
from typing import Any

import hook_server
import wire
from broker import leaders_still
from cluster import ClusterCase
from exhook_server import Answer, Server
from harness import Case, Node, Port, certs, one_node, until


class ExhookCase(Case):
    def setUp(self) -> None:
        self.needs_covey()

    def server(self, answers: dict[str, Answer], **how: Any) -> Server:
        server = Server(answers, **how)
        self.addCleanup(server.end)
        return server

    def asking(self, server: Server, settings: dict[str, object] | None = None, **more: object) -> Node:
        return self.node({"plugins.exhook": {"mine": {"url": server.url, **more}}, **(settings or {})})

    def shown(self, node: Node, name: str = "mine") -> dict[str, str]:
        lines = node.ask("plugins", "show", name).splitlines()[1:]
        return {k.strip(): v.strip() for k, _, v in (line.partition(":") for line in lines)}


class TestMessages(ExhookCase, ClusterCase):
    def test_server_changes_and_refuses_messages(self) -> None:
        def on_publish(request: Any) -> Any:
            m = request.message
            if m.topic == "no/x":
                m.headers["allow_publish"] = "false"
            elif m.topic == "same/x":
                return server.nothing()
            else:
                m.topic, m.payload = m.topic.replace("old", "new"), m.payload.upper()
            return server.says(m)

        server = self.server({"message.publish": on_publish})
        node = self.asking(server)
        sub, pub = self.connected(node), self.connected(node, "me")
        sub.subscribe("#", qos=1)
        for topic, seen, payload in (("x", "x", b"TEXT"), ("old/x", "new/x", b"TEXT"), ("same/x", "same/x", b"text")):
            pub.publish(topic, b"text", qos=1)
            got = sub.recv_publish()
            self.assertEqual((got.topic, got.payload), (seen, payload))
        pub.publish("no/x", b"text", qos=1, expect=(0x87,))
        asked = server.wait("OnMessagePublish", 4)[0]
        self.assertEqual((asked.message.topic, asked.message.payload, asked.message.qos), ("x", b"text", 1))
        self.assertEqual(getattr(asked.message, "from"), "me")
        self.assertEqual(asked.message.headers["peerhost"], "127.0.0.1")

    @leaders_still("a new leader calls message.publish again, with another id")
    def test_a_message_has_one_id_in_all_calls(self) -> None:
        port = Port()
        self.addCleanup(port.free)
        for settings in ({}, {"cluster.enable": True, "cluster.bind": f"127.0.0.1:{port.number}"}):
            server = self.server({f"message.{hook}": lambda r: None for hook in ("publish", "delivered", "acked", "dropped")})
            node = self.asking(server, settings)
            lasting = [(wire.SESSION_EXPIRY, 3600)]
            away = self.connected(node, "away", lasting)
            subs = [self.connected(node, f"sub{i}") for i in range(3)]      # on both workers
            for sub in (away, *subs):
                sub.subscribe("t", qos=1)
            away.disconnect()
            pub = self.connected(node, connect={"will": wire.Will("t", b"same", 1)})
            for topic in ("t", "nobody", "t"):
                pub.publish(topic, b"same", qos=1)
            pub.close()
            for sub in subs:
                [sub.recv_publish("t") for _ in range(3)]
            back = self.connected(node, "away", lasting, clean=False)
            [back.recv_publish("t") for _ in range(3)]
            first, unheard, *rest = ids = [r.message.id for r in server.wait("OnMessagePublish", 4, 30)]
            self.assertEqual((len(set(ids)), len(first)), (4, 32))
            self.assertEqual([r.message.id for r in server.wait("OnMessageDropped", 1, 30)], [unheard])
            for method in ("OnMessageDelivered", "OnMessageAcked"):
                self.assertCountEqual([r.message.id for r in server.wait(method, 12, 30)], [first, *rest] * 4)

    def test_a_message_has_the_same_id_on_another_node(self) -> None:
        server = self.server({f"message.{hook}": lambda r: None for hook in ("publish", "delivered", "acked")})
        nodes = self.cluster(2, {"plugins.exhook": {"mine": {"url": server.url}}})
        subs = [self.connected(nodes[1], f"sub{i}") for i in range(3)]
        for sub, topic in zip(subs, ("t", "#", "$share/g/t")):
            sub.subscribe(topic, qos=1)
        until(lambda: nodes.links(0)[nodes.name(1)]["routes"] == 3, 30, nodes.told)
        pub = self.connected(nodes[0])
        for qos in (0, 1, 2):
            pub.publish("t", b"same", qos=qos)
            for sub in subs:
                sub.recv_publish("t")
        ids = [r.message.id for r in server.wait("OnMessagePublish", 3, 30)]
        self.assertEqual(len(set(ids)), 3)
        self.assertCountEqual([r.message.id for r in server.wait("OnMessageDelivered", 9, 30)], ids * 3)
        self.assertCountEqual([r.message.id for r in server.wait("OnMessageAcked", 6, 30)], ids[1:] * 3)

    @one_node("it counts the calls of one node, and message.publish is called by the leader")
    def test_server_sees_topics_that_it_wants(self) -> None:
        server = self.server({"message.publish": lambda r: server.says(server.pb.Message(topic="seen", payload=b"1"))},
                             topics=("a/+", "b/#"))
        node = self.asking(server)
        sub, pub = self.connected(node), self.connected(node)
        sub.subscribe("#", qos=1)
        for topic, seen in (("a/x", "seen"), ("a/x/y", "a/x/y"), ("b", "seen"), ("c", "c")):
            pub.publish(topic, b"1", qos=1)
            self.assertEqual(sub.recv_publish().topic, seen)
        self.assertEqual([r.message.topic for r in server.wait("OnMessagePublish", 2)], ["a/x", "b"])
        self.assertEqual(self.shown(node)["asked"], "2")    # others did not wait for anybody

    def test_answer_that_is_no_message_of_mqtt(self) -> None:
        server = self.server({"message.publish": lambda r: server.says(server.pb.Message(topic=r.message.payload.decode()))})
        pub = self.connected(self.asking(server))
        for topic in (b"a/#", b"$SYS/x", b"x" * 70000):
            pub.publish("x", topic, qos=1, expect=(0x83,))
        pub.publish("x", b"good", qos=1)

    @leaders_still("a handover waits half a second for a slow server, and QoS 0 is lost after that")
    def test_messages_keep_their_order(self) -> None:
        def on_publish(r: Any) -> Any:
            time.sleep(0.02 if int(r.message.payload) % 2 else 0)
            return server.says(r.message)

        server = self.server({"message.publish": on_publish})
        node = self.asking(server)
        sub, pub = self.connected(node), self.connected(node)
        sub.subscribe("#", qos=1)
        pub.send(b"".join(wire.publish("x", b"%d" % i, 0) for i in range(100)))
        self.assertEqual([int(sub.recv_publish().payload) for _ in range(100)], list(range(100)))


class TestRights(ExhookCase):
    def test_server_authenticates(self) -> None:
        server = self.server({"client.authenticate": lambda r: server.says(r.clientinfo.password == "right")})
        node = self.asking(server, {"mqtt.allow_anonymous": "false"})
        for password, code in ((b"right", 0), (b"wrong", 0x87), (b"\xff\xfe", 0x87)):
            client = node.client()
            self.addCleanup(client.close)
            client.connect("me", username="bob", password=password, expect=code)
        asked = server.wait("OnClientAuthenticate", 2)[0]
        self.assertEqual((asked.clientinfo.clientid, asked.clientinfo.username, asked.clientinfo.protocol), ("me", "bob", "mqtt"))
        self.assertEqual((asked.meta.node, asked.clientinfo.sockport), ("covey@127.0.0.1", node.port))

    def test_server_authorizes(self) -> None:
        """Where it has nothing to say, what holds without it."""
        def on_authorize(r: Any) -> Any:
            what = server.pb.ClientAuthorizeRequest.AuthorizeReqType.Name(r.type)
            return server.nothing() if r.topic.startswith("free") else server.says(r.topic.startswith(what.lower()), "CONTINUE")

        server = self.server({"client.authorize": on_authorize})
        node = self.asking(server)
        client = self.connected(node)
        for topic, code in (("publish/x", 0x10), ("subscribe/x", 0x87), ("free/x", 0x10)):
            client.publish(topic, b"1", qos=1, expect=(code,))
        client.subscribe(["subscribe/#", "publish/#", "free/#"], expect=[0, 0x87, 0])
        self.connected(node).publish("free/x", b"1", qos=1)
        self.assertEqual(client.recv_publish().topic, "free/x")
        self.assertTrue(server.wait("OnClientAuthorize", 1)[0].result)
        client.unsubscribe("free/#")    # needs no right
        self.assertEqual(len(server.wait("OnClientAuthorize")), 7)

    def test_topic_that_is_denied_is_no_message(self) -> None:
        server = self.server({"client.authorize": lambda r: server.says(r.topic != "no"),
                              "message.publish": lambda r: server.says(r.message)})
        client = self.connected(self.asking(server))
        client.publish("no", b"1", qos=1, expect=(0x87,))
        client.publish("yes", b"1", qos=1)
        self.assertEqual([r.message.topic for r in server.wait("OnMessagePublish")], ["yes"])


class TestTold(ExhookCase):
    """What the server only hears of."""

    def names(self, server: Server, client: str) -> list[str]:
        """The calls about a client."""
        found = []
        for method, r in list(server.calls):
            who = r.conninfo if method in ("OnClientConnect", "OnClientConnack") else getattr(r, "clientinfo", None)
            if who and who.clientid == client:
                found.append(method)
        return found

    def test_life_of_a_client_in_order(self) -> None:
        names = ("client.connect", "client.connack", "client.connected", "client.disconnected", "client.subscribe",
                 "client.unsubscribe", "session.created", "session.subscribed", "session.unsubscribed", "session.resumed",
                 "session.discarded", "session.takenover", "session.terminated", "message.delivered", "message.acked")
        server = self.server({**{name: lambda _: None for name in names}, "client.authenticate": lambda _: server.says(True)})
        node = self.asking(server)
        client = self.connected(node, "me", connect={"username": "bob", "password": b"x"})
        client.subscribe("a/+", qos=1)
        self.connected(node, "other").publish("a/b", b"text", qos=1)
        client.recv_publish()
        client.unsubscribe("a/+")
        client.disconnect()
        server.wait("OnSessionTerminated")
        self.assertEqual(self.names(server, "me"), [
            "OnClientConnect", "OnClientAuthenticate", "OnSessionCreated", "OnClientConnack", "OnClientConnected",
            "OnClientSubscribe", "OnSessionSubscribed", "OnMessageDelivered", "OnMessageAcked", "OnClientUnsubscribe",
            "OnSessionUnsubscribed", "OnClientDisconnected", "OnSessionTerminated"])
        connect, subscribe = server.wait("OnClientConnect")[0].conninfo, server.wait("OnClientSubscribe")[0]
        self.assertEqual((connect.username, connect.proto_name, connect.proto_ver), ("bob", "MQTT", "5"))
        self.assertEqual([(f.name, f.qos, f.subopts.qos) for f in subscribe.topic_filters], [("a/+", 1, 1)])
        self.assertEqual(server.wait("OnClientConnack")[0].result_code, "success")
        self.assertEqual(server.wait("OnClientDisconnected")[0].reason, "normal")
        message = server.wait("OnMessageDelivered")[0].message
        self.assertEqual((message.topic, message.payload, message.qos), ("a/b", b"text", 1))

    def test_sessions_and_refusals(self) -> None:
        names = ("client.connack", "session.resumed", "session.discarded", "session.takenover")
        server = self.server({**{name: lambda _: None for name in names}, "client.authenticate": lambda r: server.says(r.clientinfo.username != "bad")})
        node = self.asking(server)
        kept = {"props": [(0x11, 60)], "clean": False}
        first = self.connected(node, "me", **kept)
        self.connected(node, "me", **kept)
        first.expect_closed()
        self.connected(node, "me")
        refused = node.client()
        self.addCleanup(refused.close)
        refused.connect("you", username="bad", password=b"x", expect=0x87)
        self.assertEqual([r.clientinfo.clientid for r in server.wait("OnSessionTakenover", 2)], ["me", "me"])
        self.assertEqual(len(server.wait("OnSessionResumed")), 1)
        self.assertEqual(len(server.wait("OnSessionDiscarded")), 1)
        results = [(r.conninfo.clientid, r.result_code) for r in server.wait("OnClientConnack", 4)]
        self.assertEqual(sorted(results), [("me", "success")] * 3 + [("you", "not_authorized")])

    def test_dropped_messages_of_topics_that_it_wants(self) -> None:
        server = self.server({"message.dropped": lambda _: None}, topics=("a/#",))
        client = self.connected(self.asking(server), "me")
        for topic in ("b/x", "a/x"):
            client.publish(topic, b"1", qos=1)
        dropped = server.wait("OnMessageDropped")
        self.assertEqual([(r.message.topic, r.reason, getattr(r.message, "from")) for r in dropped], [("a/x", "no_subscribers", "me")])

    def test_slow_server_holds_up_nobody(self) -> None:
        """What is only told waits for the server, and no client does."""
        server = self.server({"message.delivered": lambda _: time.sleep(0.5)})
        node = self.asking(server)
        sub, pub = self.connected(node), self.connected(node)
        sub.subscribe("#", qos=1)
        begin = time.monotonic()
        for i in range(100):
            pub.publish("x", b"%d" % i, qos=1)
            self.assertEqual(sub.recv_publish().payload, b"%d" % i)
        self.assertLess(time.monotonic() - begin, 20)
        self.assertLess(len(server.wait("OnMessageDelivered")), 60)


class TestServers(ExhookCase):
    def test_tls_with_certificates(self) -> None:
        server = self.server({"message.publish": lambda r: server.says(r.message)}, tls=True)
        ssl = {name: os.path.join(certs(), file)
               for name, file in (("cacertfile", "ca.pem"), ("certfile", "alice.pem"), ("keyfile", "alice.key"))}
        self.connected(self.asking(server, ssl=ssl)).publish("x", b"1", qos=1)
        server.wait("OnMessagePublish")
        node = self.asking(server)      # an authority that nobody here knows
        self.assertIn("certificate", self.shown(node)["error"])

    def test_server_of_the_later_version(self) -> None:
        server = self.server({"message.publish": lambda r: server.says(r.message)}, version=3)
        node = self.asking(server)
        self.connected(node).publish("x", b"1", qos=1)
        server.wait("OnMessagePublish")
        self.assertEqual(self.shown(node)["version"], "v3")

    @one_node("it counts the calls of one node, and message.publish is called by the leader")
    def test_plugins_show_it_and_let_go_of_it(self) -> None:
        server = self.server({"message.publish": lambda r: server.says(r.message)})
        node = self.asking(server)
        self.connected(node).publish("x", b"1", qos=1)
        shown = self.shown(node)
        self.assertEqual((shown["state"], shown["file"], shown["events"], shown["asked"]), ("running", server.url, "[message]", "1"))
        self.assertEqual(node.cli("ctl", "plugins", "stop", "mine").stdout, "Plugin mine unloaded successfully.\n")
        server.wait("OnProviderUnloaded")
        self.connected(node).publish("x", b"1", qos=1)
        self.assertEqual(len(server.wait("OnMessagePublish")), 1)

    def test_configuration_says_what_is_wrong(self) -> None:
        for conf, why in (({"enable": True}, "url: is missing"), ({"url": "127.0.0.1:9000"}, "url: must be http://HOST:PORT"),
                          ({"url": "http://a:b@c:1"}, "url: must be"), ({"url": "http://a:1/b"}, "url: must be"),
                          ({"url": "http://a:1", "failed_action": "maybe"}, 'failed_action: "maybe" is not one of deny, ignore'),
                          ({"url": "http://a:1", "ssl": {"ca": "x"}}, "ssl.ca: unknown key"),
                          ({"url": "http://a:1", "auto_reconnect": True}, 'auto_reconnect: "true" is not a duration')):
            node = self.node({"plugins.exhook": {"mine": conf}}, start=False)
            checked = node.cli("check-config")
            self.assertIn(f"plugins.exhook.mine.{why}", checked.stdout + checked.stderr)


class TestFailures(ExhookCase):
    def test_slow_answer_delays_one_client(self) -> None:
        def on_authenticate(r: Any) -> Any:
            time.sleep(4 if r.clientinfo.clientid == "slow" else 0)
            return server.says(True)

        server = self.server({"client.authenticate": on_authenticate})
        node = self.asking(server)
        pub, sub, slow = self.connected(node), self.connected(node), node.client()
        self.addCleanup(slow.close)
        sub.subscribe("#", qos=1)
        begin, longest = time.monotonic(), 0.0
        slow.send(wire.connect("slow", username="slow", password=b"right"))
        while time.monotonic() - begin < 2.5:
            sent = time.monotonic()
            pub.publish("x", b"1", qos=1)
            sub.recv_publish()
            self.connected(node).close()
            longest = max(longest, time.monotonic() - sent)
        self.assertLess(longest, 2)
        self.assertEqual(slow.recv(timeout=10).reason, 0)
        self.assertGreater(time.monotonic() - begin, 3.9)

    def test_no_answer_is_as_configured(self) -> None:
        for action, code in (("deny", 0x83), ("ignore", 0x10)):
            hangs = threading.Event()
            self.addCleanup(hangs.set)
            server = self.server({"message.publish": lambda r, h=hangs: h.wait(20) and None}, topics=("slow",))
            pub = self.connected(self.asking(server, failed_action=action, request_timeout="300ms"))
            pub.publish("slow", b"1", qos=1, expect=(code,))
            pub.publish("x", b"1", qos=1)
            hangs.set()

    @one_node("it counts the calls of one node, and message.publish is called by the leader")
    def test_error_of_the_server_is_no_answer(self) -> None:
        def on_publish(_: Any) -> Any:
            raise ValueError("a bug")

        for action, code in (("deny", 0x83), ("ignore", 0x10)):
            node = self.asking(self.server({"message.publish": on_publish}), failed_action=action)
            self.connected(node).publish("x", b"1", qos=1, expect=(code,))
            self.assertIn("OnMessagePublish", self.shown(node)["last_lines"])
            self.assertEqual(self.shown(node)["failed"], "1")

    @leaders_still("a new leader calls message.publish again")
    def test_server_is_started_again(self) -> None:
        """Who asks while it is away for a moment waits."""
        server = self.server({"message.publish": lambda r: server.says(r.message)})
        node = self.asking(server)
        pub = self.connected(node)
        pub.publish("x", b"1", qos=1)
        server.stop()
        again = threading.Timer(1, server.start)
        again.start()
        self.addCleanup(again.join)
        pub.publish("x", b"2", qos=1)
        self.assertEqual([r.message.payload for r in server.wait("OnMessagePublish", 2)], [b"1", b"2"])
        server.wait("OnProviderLoaded", 2)
        self.assertEqual(self.shown(node)["state"], "running")

    def test_server_that_is_none(self) -> None:
        """One that speaks HTTP, as before version 2; it is looked for once."""
        server = hook_server.Server(lambda *_: (200, b"hello"))
        self.addCleanup(server.stop)
        node = self.node({"plugins.exhook": {"mine": {"url": f"http://127.0.0.1:{server.port}", "auto_reconnect": False}}})
        self.assertIn("OnProviderLoaded", self.shown(node)["error"])
        self.connected(node, connect={"expect": 0x88})      # it might have checked clients
        time.sleep(1.5)
        self.assertEqual((self.shown(node)["state"], node.log().count("plugin failed name=mine")), ("failed", 1))

    def test_server_that_is_away(self) -> None:
        """Denied, as configured, until it is there."""
        server = self.server({"message.publish": lambda r: server.says(r.message)})
        node = self.asking(server, request_timeout="500ms")
        pub = self.connected(node)
        pub.publish("x", b"1", qos=1)
        server.stop()
        pub.publish("x", b"2", qos=1, expect=(0x83,))
        until(lambda: self.shown(node)["state"] == "failed", 20, node.log)
        self.assertIn("Connection refused", self.shown(node)["error"])
        pub.publish("x", b"3", qos=1, expect=(0x83,))
        server.start()
        until(lambda: all(self.shown(each)["state"] == "running" for each in node.all_nodes()), 20, node.log)
        pub.publish("x", b"4", qos=1)
