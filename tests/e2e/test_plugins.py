# SPDX-License-Identifier: Apache-2.0
"""Plugins made for Mosquitto, each in a process of its own: small ones of these tests (tests/e2e/plugins) and
Debian's dynamic-security."""
import glob
import json
import os
import signal
import subprocess
import time

import wire
from harness import HERE, ROOT, Case, Node, Stopwatch, one_node, program, scratch, until

DYNSEC = next(iter(glob.glob("/usr/lib/*/mosquitto_dynamic_security.so")), "")
USER_PROPERTY = 0x26
_built: dict[str, str] = {}


def library(name: str) -> str:
    """The plugin from tests/e2e/plugins/NAME.c."""
    if name not in _built:
        folder = scratch("covey-plugins-")
        _built[name] = os.path.join(folder, name + ".so")
        subprocess.run(["cc", "-shared", "-fPIC", "-I", ROOT, "-o", _built[name],
                        os.path.join(HERE, "plugins", name + ".c"), "-Wl,--as-needed", "-lcrypto"], check=True)
        os.chmod(_built[name], 0o755)
    return _built[name]


def probe(events: str = "m", **more: object) -> dict[str, object]:
    return {"file": library("probe"), "options": [f"events {events}"], **more}


class PluginCase(Case):
    def setUp(self) -> None:
        self.needs_covey()

    def with_plugins(self, plugins: dict[str, object], **settings: object) -> Node:
        return self.node({"plugins.mosquitto": plugins, **{k.replace("__", "."): v for k, v in settings.items()}})

    def shown(self, node: Node, name: str = "probe") -> dict[str, str]:
        lines = node.ask("plugins", "show", name).splitlines()[1:]
        return {k.strip(): v.strip() for k, _, v in (line.partition(":") for line in lines)}

    def state(self, node: Node, name: str = "probe") -> str:
        return self.shown(node, name).get("state", "")


class TestMessages(PluginCase):
    def test_plugin_changes_messages(self) -> None:
        node = self.with_plugins({"probe": probe()})
        sub, pub = self.connected(node), self.connected(node, "me")
        sub.subscribe("#", qos=1)
        for topic, seen, payload in (("upper/x", "upper/x", b"TEXT"), ("moved/x", "new", b"text"),
                                     ("longer/x", "much/longer/than/it/was/before", b"text"),
                                     ("other/x", "other/x", b"something else"), ("empty/x", "empty/x", b""),
                                     ("plain", "plain", b"text")):
            pub.publish(topic, b"text", qos=1)
            got = sub.recv_publish()
            self.assertEqual((got.topic, got.payload), (seen, payload))
            self.assertIn((USER_PROPERTY, ("probe", "me")), got.props)
        pub.publish("keep/x", b"text", qos=1)
        late = self.connected(node)
        late.subscribe("keep/#", qos=1)
        self.assertEqual(late.recv_publish().retain, 1)

    def test_plugin_keeps_other_properties(self) -> None:
        node = self.with_plugins({"probe": probe()})
        sub, pub = self.connected(node), self.connected(node, "me")
        sub.subscribe("#", qos=2)
        props = [(0x01, 1), (0x02, 100), (0x03, "text/plain"), (0x08, "answer"), (0x09, b"\0\1"), (0x26, ("a", "b"))]
        pub.publish("plain", b"text", qos=2, props=props)
        got = sub.recv_publish().props
        for prop in [(0x01, 1), (0x03, "text/plain"), (0x08, "answer"), (0x09, b"\0\1"), (0x26, ("a", "b")),
                     (0x26, ("probe", "me"))]:
            self.assertIn(prop, got)

    def test_plugin_refuses_messages(self) -> None:
        node = self.with_plugins({"probe": probe()})
        sub, pub = self.connected(node), self.connected(node)
        sub.subscribe("#", qos=1)
        for topic, code in (("no/x", 0x87), ("quota/x", 0x97), ("wild/x", 0x83)):
            pub.publish(topic, b"text", qos=1, expect=(code,))
        pub.publish("plain", b"text", qos=1)
        self.assertEqual(sub.recv_publish().topic, "plain")
        pub.send(wire.publish("cut/x", b"text", 1, 99))
        pub.expect_closed()

    @one_node("QoS 0 does not wait at the leader for room in the window of a client that reads late")
    def test_plugin_sees_what_each_client_gets(self) -> None:
        """Live and retained, of every QoS, in order; changed for one client and not for another; left out."""
        node = self.with_plugins({"probe": probe("g")})
        pub, boss, other = self.connected(node), self.connected(node, "boss"), self.connected(node, "other")
        pub.publish("kept/x", b"0", qos=1, retain=True)
        for client in (boss, other):
            client.subscribe("#", qos=2)
            got = client.recv_publish()
            self.assertEqual((got.payload, got.retain), (b"0 for %s" % client.id.encode(), 1))
        for i in range(100):
            pub.publish("secret/x", b"%d" % i, qos=i % 3)
            pub.publish("plain/x" if i % 2 else "moved/x", b"%d" % i, qos=i % 3)
        for i in range(100):
            self.assertEqual(boss.recv_publish().payload, b"%d for boss" % i)
            for client, name in ((boss, b"boss"), (other, b"other")):
                got = client.recv_publish()
                self.assertEqual((got.topic, got.payload, got.qos),
                                 ("plain/x", b"%d" % i, i % 3) if i % 2 else ("new", b"%d for %s" % (i, name), i % 3))

    def test_plugin_sees_what_is_sent_again(self) -> None:
        node = self.with_plugins({"probe": probe("g")})
        pub = self.connected(node)
        away = self.connected(node, "away", props=[(0x11, 60)], clean=False)
        away.subscribe("x", qos=1)
        pub.publish("x", b"1", qos=1)
        self.assertEqual(away.recv_publish(ack=False).payload, b"1 for away")
        away.close()
        pub.publish("x", b"2", qos=1)
        back = self.connected(node, "away", props=[(0x11, 60)], clean=False)
        self.assertEqual([back.recv_publish().payload for _ in range(2)], [b"1 for away", b"2 for away"])

    @one_node("the plugin of each node ticks")
    def test_plugin_that_ticks_publishes(self) -> None:
        node = self.with_plugins({"probe": probe("t")})
        sub = self.connected(node)
        sub.subscribe("probe/tick")
        first, second = (int(sub.recv_publish().payload) for _ in range(2))
        self.assertEqual(second, first + 1)

    def test_plugin_hears_of_a_reload(self) -> None:
        node = self.with_plugins({"probe": probe("r")})
        watch = self.connected(node)
        watch.subscribe("probe/reload")
        node.cli("ctl", "plugins", "reload", "probe")
        self.assertEqual(watch.recv_publish().payload, b"r")

    def test_plugin_hears_of_clients(self) -> None:
        node = self.with_plugins({"probe": probe("ndo")})
        watch = self.connected(node, "watch")
        watch.subscribe("probe/event/#")
        client = self.connected(node, "coming", props=[(0x11, 60)])
        self.assertEqual(watch.recv_publish().topic, "probe/event/11/coming")
        client.disconnect()
        self.assertEqual(watch.recv_publish().topic, "probe/event/10/coming")
        self.assertEqual(watch.recv_publish().topic, "probe/event/28/coming")


class TestRights(PluginCase):
    def test_plugin_checks_passwords(self) -> None:
        node = self.with_plugins({"probe": probe("a")}, mqtt__allow_anonymous="false")
        for name, password, code in (("bob", "right", 0), ("bob", "wrong", 0x87), ("unknown", "right", 0x86),
                                     ("unsure", "right", 0x86)):
            client = node.client()
            self.addCleanup(client.close)
            client.connect(username=name, password=password.encode(), expect=code)

    def test_plugin_has_a_method_of_authentication(self) -> None:
        node = self.with_plugins({"probe": probe("e")}, mqtt__allow_anonymous="false")

        def with_data(data: bytes, method: str = "ECHO") -> list[tuple[int, object]]:
            return [(wire.AUTH_METHOD, method), (wire.AUTH_DATA, data)]

        def begin(name: str) -> object:
            client = node.client()
            self.addCleanup(client.close)
            client.send(wire.connect(name, props_=with_data(b"hello")))
            self.assertEqual(client.recv(wire.AUTH).prop(wire.AUTH_DATA), b"go on")
            return client

        client = begin("in")
        connack = client.send(wire.auth(0x18, with_data(b"right"))).recv(wire.CONNACK)
        self.assertEqual((connack.reason, connack.prop(wire.AUTH_METHOD), connack.prop(wire.AUTH_DATA)), (0, "ECHO", b"welcome"))
        self.assertIn("username=echo", node.cli("ctl", "clients", "show", "in").stdout)
        for word, code in ((b"right", 0), (b"wrong", None)):
            self.assertEqual(client.send(wire.auth(0x19, with_data(b"again"))).recv(wire.AUTH).reason, 0x18)
            client.send(wire.auth(0x18, with_data(word)))
            if code is not None:
                self.assertEqual(client.recv(wire.AUTH).reason, code)
        client.expect_closed(allow=(wire.DISCONNECT,))
        begin("out").send(wire.auth(0x18, with_data(b"wrong"))).expect_refused(0x87)
        other = node.client()
        self.addCleanup(other.close)
        other.send(wire.connect("other", props_=with_data(b"hello", "UNKNOWN"))).expect_refused(0x8c)

    def test_plugin_checks_topics(self) -> None:
        node = self.with_plugins({"probe": probe("c", cache_ttl=0)})
        client = self.connected(node)
        for topic, code in (("w/x", 0x10), ("r/x", 0x87), ("s/x", 0x87), ("i/x", 0x10)):
            client.publish(topic, b"1", qos=1, expect=(code,))
        client.subscribe(["s/#", "w/#", "i/#"], expect=[0, 0x87, 0])

    def test_plugin_checks_wills(self) -> None:
        node = self.with_plugins({"probe": probe("c")})
        for topic, code in (("w/x", 0), ("i/x", 0), ("r/x", 0x87)):
            client = node.client()
            self.addCleanup(client.close)
            client.connect(will=wire.Will(topic, b"bye", 1), expect=code)
        watch = self.connected(node)
        watch.subscribe("i/#", qos=1)
        client = self.connected(node, connect={"will": wire.Will("i/y", b"bye", 1)})
        client.close()
        self.assertEqual(watch.recv_publish().topic, "i/y")

    def test_plugin_narrows_what_is_read(self) -> None:
        """Behind # a client sees what it may read, in order, of every QoS, retained messages too."""
        for ttl in (0, "10s"):
            node = self.with_plugins({"probe": probe("c", cache_ttl=ttl)})
            pub, sub = self.connected(node), self.connected(node)
            pub.publish("w/kept", b"0", qos=1, retain=True)
            pub.publish("i/kept", b"0", qos=1, retain=True)
            sub.subscribe("#", qos=2)
            self.assertEqual(sub.recv_publish().topic, "i/kept")
            for i in range(30):
                pub.publish("w/x", b"%d" % i, qos=i % 3)
                pub.publish("i/x", b"%d" % i, qos=i % 3)
            self.assertEqual([sub.recv_publish().payload for _ in range(30)], [b"%d" % i for i in range(30)])

    def test_a_verdict_on_one_delivery_allows_no_other(self) -> None:
        """The denied message is queued unchecked behind a full window, which opens while a later message is checked."""
        node = self.with_plugins({"probe": probe("c", cache_ttl=0)})
        client = self.connected(node, props=[(wire.RECEIVE_MAX, 1)])
        client.subscribe("#", qos=1)
        for n in range(10):
            client.send(wire.publish("i/first", b"", 1, 3 * n + 1), wire.publish("w/denied", b"", 1, 3 * n + 2))
            first = client.wait(wire.PUBLISH)
            client.send(wire.publish("i/last", b"", 1, 3 * n + 3), wire.ack(wire.PUBACK, first.pid))
            last = client.wait(wire.PUBLISH)
            self.assertEqual((first.topic, last.topic), ("i/first", "i/last"))
            client.accept(last)

    def test_plugin_lowers_qos_of_subscriptions(self) -> None:
        node = self.with_plugins({"probe": probe("s")})
        client = self.connected(node)
        client.subscribe(["qos0/x", "qos2/x"], qos=2, expect=[0, 2])
        self.assertRegex(node.cli("ctl", "broker", "metrics").stdout, r"packets\.subscribe\.received *: 1\n")

    def test_plugin_is_asked_who_may_leave(self) -> None:
        node = self.with_plugins({"probe": probe("u")})
        pub, client = self.connected(node), self.connected(node)
        client.subscribe(["stay/#", "real/#", "x"])
        self.assertEqual(client.unsubscribe(["stay/#", "gone/#", "x"]).reasons, [0x87, 0, 0])
        for topic in ("x", "real/x", "stay/x"):
            pub.publish(topic, b"1", qos=1, expect=range(256))
        self.assertEqual(client.recv_publish().topic, "stay/x")

    def test_what_an_acl_file_leaves_open_and_a_plugin_allows_is_delivered(self) -> None:
        acl = os.path.join(scratch(), "acl.conf")
        with open(acl, "w", encoding="utf-8") as file:
            file.write("deny all subscribe mine/secret\n")
        node = self.with_plugins({"token": {"file": library("token")}}, authorization__file=acl)
        client = self.connected(node, connect={"username": "u", "password": b"mine/"})
        client.subscribe(["mine/#", "other"], qos=1, expect=[1, 0x87])
        for topic in ("mine/secret", "mine/x"):
            client.publish(topic, b"1", qos=1)
        self.assertEqual(client.recv_publish().topic, "mine/x")

    def test_filters_fit_as_in_mosquitto(self) -> None:
        node = self.with_plugins({"filters": {"file": library("filters")}})
        self.assertEqual(self.state(node, "filters"), "running", node.log())

    def test_functions_of_later_versions(self) -> None:
        node = self.with_plugins({"newer": {"file": library("newer")}})
        self.assertEqual(self.state(node, "newer"), "running", node.log())
        for name in ("mosquitto_persist_client_add", "mosquitto_persist_retain_msg_set", "mosquitto_subscription_delete"):
            self.assertEqual(node.log().count(f"it has called {name}(), which is not supported"), 1, node.log())
        watch, dying = self.connected(node, "watch"), self.connected(node, "dying")
        watch.subscribe(["said/#", "last/words", "$CONTROL/newer/v1/response"])
        watch.publish("will/nobody", b"")
        self.assertEqual(watch.recv_publish().payload, b"6")
        watch.publish("will/dying", b"")
        self.assertEqual(watch.recv_publish().payload, b"0")
        watch.publish("hash", b"")
        self.assertEqual(watch.recv_publish().payload, b"5fb7b228")
        dying.close()
        will = watch.recv_publish()
        self.assertEqual((will.topic, will.payload), ("last/words", b"bye"))
        for asked, said in (({"commands": [{"command": "greet", "correlationData": "7"}, {"command": "sing"}, 5]},
                             [{"command": "greet", "correlationData": "7"}, {"command": "sing", "error": "unheard of"},
                              {"command": "Unknown command", "error": 'It has no text "command"'}]),
                            ([], [{"command": "Unknown command", "error": 'There is no list "commands"'}])):
            watch.publish("$CONTROL/newer/v1", json.dumps(asked).encode(), qos=1)
            self.assertEqual(json.loads(watch.recv_publish().payload), {"responses": said})

    def test_plugin_of_version_4(self) -> None:
        node = self.with_plugins({"old": {"file": library("old")}}, mqtt__allow_anonymous="false")
        refused = node.client()
        self.addCleanup(refused.close)
        refused.connect(username="bob", password=b"wrong", expect=0x87)
        client = node.client()
        self.addCleanup(client.close)
        client.connect("bobs", username="bob", password=b"right")
        client.publish("own/x", b"1", qos=1)
        client.publish("else/x", b"1", qos=1, expect=(0x87,))
        self.assertEqual(self.shown(node, "old")["interface"], "4")


class TestFailures(PluginCase):
    def test_slow_check_delays_one_client(self) -> None:
        node = self.with_plugins({"probe": probe("a")})
        pub, sub, slow = self.connected(node), self.connected(node), node.client()
        self.addCleanup(slow.close)
        sub.subscribe("#", qos=1)
        begin = time.monotonic()
        slow.send(wire.connect("slow", username="slow", password=b"right"))
        longest = 0.0
        while time.monotonic() - begin < 3:
            stopwatch = Stopwatch(node)
            pub.publish("x", b"1", qos=1)
            sub.recv_publish()
            longest = max(longest, stopwatch.seconds())
            time.sleep(0.01)
        self.assertLess(longest, 1)
        self.assertEqual(slow.recv().reason, 0)
        self.assertGreater(time.monotonic() - begin, 3.9)

    def test_killed_plugin_comes_again(self) -> None:
        """kill -9 and kill -STOP of its process under traffic: publishers are told no for a while, and go on."""
        for number in (signal.SIGKILL, signal.SIGSTOP):
            node = self.with_plugins({"probe": probe(timeout="500ms")})
            pub = self.connected(node)
            pub.publish("x", b"1", qos=1)
            os.kill(int(self.shown(node)["pid"]), number)
            codes = set()

            def goes_again() -> bool:
                codes.add(pub.publish("x", b"1", qos=1, expect=range(256)).reason)
                return codes > {0x83} and self.state(node) == "running"

            until(goes_again, 20, lambda: f"{codes} {node.log()[-2000:]}")
            self.assertTrue(codes <= {0, 0x10, 0x83}, codes)
            self.logged(node, "plugin failed name=probe")

    def test_plugin_that_hangs_unasked_comes_again(self) -> None:
        """Nobody waits for an answer of it: it only does something each second."""
        node = self.with_plugins({"probe": probe("h", timeout="300ms")})
        until(lambda: self.shown(node)["restarts"] == "1" and self.state(node) == "running", 20, node.log)
        self.logged(node, 'plugin failed name=probe what="it hangs, and was ended"')

    def test_plugin_that_ends_itself_is_ignored(self) -> None:
        for topic in ("crash/x", "exit/x"):
            node = self.with_plugins({"probe": probe(on_failure="ignore")})
            pub = self.connected(node)
            pub.publish(topic, b"1", qos=1)
            pub.publish("x", b"1", qos=1)
            until(lambda n=node: self.state(n) == "running", 20, node.log)

    def test_last_words_are_kept(self) -> None:
        """What a plugin prints just before it ends, much and without an end of line."""
        node = self.with_plugins({"probe": probe(on_failure="ignore")})
        self.connected(node).publish("exit/x", (b"m" * 3000 + b"\n") * 3 + b"last words", qos=1)
        until(lambda: "last words" in node.ask("plugins", "show", "probe"), 20, node.log)

    def test_plugin_that_cannot_be_loaded(self) -> None:
        node = self.with_plugins({"none": {"file": "/nowhere/none.so", "on_failure": "ignore"},
                                  "bad": {**probe(on_failure="ignore"), "options": ["fail yes"]}})
        self.connected(node).publish("x", b"1", qos=1)
        self.assertIn("/nowhere/none.so", self.shown(node, "none")["error"])
        self.assertIn("mosquitto_plugin_init answered 13", self.shown(node, "bad")["error"])
        until(lambda: "plugin/none" in node.ask("alarms", "list"), 20, node.log)

    def test_no_process_outlives_the_node(self) -> None:
        node = self.with_plugins({"probe": probe()})
        pid = int(self.shown(node)["pid"])
        node.kill()

        def has_ended() -> bool:
            try:
                with open(f"/proc/{pid}/stat", encoding="utf-8") as file:
                    return "(exe) Z" in file.read()
            except (FileNotFoundError, ProcessLookupError):
                return True
        until(has_ended, 20, f"{pid} lives")


class TestLoading(PluginCase):
    def test_load_and_unload_under_traffic(self) -> None:
        """Each message is either as it was or wholly changed, and none is lost."""
        node = self.with_plugins({"probe": probe()})
        pub, sub = self.connected(node, "me"), self.connected(node)
        sub.subscribe("#", qos=1)
        sent, changed = 0, set()
        for verb in ("stop", "start") * 5:
            asking = subprocess.Popen([program(), "--config", node.conf, "ctl",
                                       "plugins", verb, "probe"], stdout=subprocess.PIPE, text=True)
            while asking.poll() is None:
                pub.publish("upper/x", b"text %d" % sent, qos=1)
                got = sub.recv_publish()
                is_changed = (USER_PROPERTY, ("probe", "me")) in got.props
                self.assertEqual(got.payload, b"TEXT %d" % sent if is_changed else b"text %d" % sent)
                changed.add(is_changed)
                sent += 1
            out = asking.communicate()[0]
            self.assertIn("successfully", out)
        self.assertEqual(changed, {True, False})

    def test_stopped_plugin_stays_so(self) -> None:
        node = self.with_plugins({"probe": probe()})
        self.assertEqual(node.cli("ctl", "plugins", "unload", "probe").stdout, "Plugin probe unloaded successfully.\n")
        node.stop()
        node.start()
        self.assertEqual(self.state(node), "stopped")
        node.cli("ctl", "plugins", "load", "probe")
        self.assertEqual(self.state(node), "running")

    def test_plugin_that_runs_and_complains(self) -> None:
        """Dynamic-security without its file loads, and denies everything: whoever starts it is told."""
        node = self.with_plugins({"dynsec": {"file": DYNSEC, "options": ["config_file /nowhere/dynsec.json"]}})
        self.assertEqual(self.state(node, "dynsec"), "running")
        self.assertIn("Error loading Dynamic security plugin config", self.shown(node, "dynsec")["warning"])
        self.assertIn("warning=Error loading", node.cli("ctl", "plugins", "list").stdout)
        said = node.cli("ctl", "plugins", "restart", "dynsec").stdout
        self.assertRegex(said, r"^Plugin dynsec loaded successfully\.\nIt runs, but has said: Error loading .*\n$")
        self.assertEqual(node.cli("ctl", "plugins", "stop", "dynsec").stdout, "Plugin dynsec unloaded successfully.\n")

    def test_reload_names_a_new_plugin(self) -> None:
        node = self.with_plugins({"probe": probe()})
        pid = self.shown(node)["pid"]
        node.configure({"plugins.mosquitto": {"new": probe("t", on_failure="ignore"), "probe": probe()}})
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.assertEqual((self.state(node, "new"), self.shown(node)["pid"]), ("stopped", pid))
        node.cli("ctl", "plugins", "start", "new")
        self.assertEqual(self.state(node, "new"), "running")
