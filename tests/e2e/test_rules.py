# SPDX-License-Identifier: Apache-2.0
"""Rules in a running node: written in the configuration or made by the API, on messages of real clients."""
import concurrent.futures
import json
import socket
import threading

from api import PASSWORD, ApiCase, ApiClusterCase
from harness import Port, until
from hook_server import Server

HOT = {"sql": "SELECT payload.t AS t, clientid FROM \"plant/#\" WHERE payload.t > 30",
       "actions": [{"function": "republish", "args": {"topic": "alert/${clientid}", "payload": "${t}"}},
                   {"function": "console"}]}


class Rules(ApiCase):
    def listener(self, node, topic="alert/#"):
        client = self.connected(node, "listener")
        client.subscribe(topic, qos=1)
        return client

    def test_a_rule_of_the_configuration(self):
        node = self.node({"rule_engine.rules": {"hot": HOT}})
        listener, sender = self.listener(node), self.connected(node, "s1")
        sender.publish("plant/a", b'{"t": 31}')
        message = listener.recv_publish()
        self.assertEqual((message.topic, message.payload), ("alert/s1", b"31"))
        until(lambda: 'rule console {"rule":"hot","result":{"t":31,"clientid":"s1"}' in node.log(), 20, node.log)

    def test_a_rule_of_the_api(self):
        node = self.api_node()
        api = node.api
        made = api.post("/rules", {"id": "hot", **HOT})
        self.assertEqual((made.status, made.data["id"], made.data["from"]), (201, "hot", ["plant/#"]))
        listener, sender = self.listener(node), self.connected(node, "s1")
        sender.publish("plant/a", b'{"t": 31}')
        self.assertEqual(listener.recv_publish().payload, b"31")
        sender.publish("plant/a", b'{"t": 3}')
        sender.barrier()
        metrics = api.get("/rules/hot/metrics").data["metrics"]
        self.assertEqual((metrics["matched"], metrics["passed"], metrics["failed"], metrics["actions.success"]),
                         (2, 1, 1, 2))
        tried = api.post("/rules/hot/test", {"context": {"event_type": "message_publish", "topic": "plant/x",
                                                         "qos": 0, "clientid": "c", "payload": '{"t": 40}'}}).data
        self.assertEqual(tried["result"], {"t": 40, "clientid": "c"})
        self.assertEqual(tried["actions"][0]["message"], {"topic": "alert/c", "payload": "40", "qos": 0, "retain": False})
        self.assertEqual([(step["is_true"], step["values"]) for step in tried["conditions"]], [(True, [{"value": 40}, {"value": 30}])])
        for context, why in (({"topic": "plant/x", "payload": '{"t": 28.1}'}, "payload.t > 30 is not true (28.1, 30)"),
                             ({"topic": "plant/x", "payload": "{}"}, "payload.t > 30 is not true (missing, 30)"),
                             ({"topic": "other", "payload": '{"t": 40}'}, "The rule is not about this")):
            self.refused(api.post("/rules/hot/test", {"context": context}), 412, "NOT_MATCH", why)
        self.assertEqual(api.put("/rules/hot", {"enable": False}).status, 200)
        sender.publish("plant/a", b'{"t": 32}')
        sender.barrier()
        self.assertEqual(api.put("/rules/hot", {"enable": True}).status, 200)
        sender.publish("plant/a", b'{"t": 33}')
        self.assertEqual(listener.recv_publish().payload, b"33")
        node.kill()
        node.start()
        listener, sender = self.listener(node), self.connected(node, "s1")
        sender.publish("plant/a", b'{"t": 34}')
        self.assertEqual(listener.recv_publish().payload, b"34")

    def test_what_was_refused_is_an_event(self):
        node = self.node({"rule_engine.rules": {"denied": {
            "sql": "SELECT * FROM \"$events/client_check_authz_complete\" WHERE result = 'deny'",
            "actions": [{"function": "republish", "args": {"topic": "denied/${clientid}", "payload": "${action} ${topic}"}}]}}},
            start=False)
        rules = node.dir + "/acl"
        with open(rules, "w", encoding="utf-8") as file:
            file.write("deny all publish secret\nallow all all #\n")
        node.configure({**node.settings, "authorization.file": rules})
        node.start()
        listener, sender = self.listener(node, "denied/#"), self.connected(node, "s1")
        sender.publish("open", b"1", qos=1)
        sender.publish("secret", b"1", qos=1, expect=(0x87,))
        message = listener.recv_publish()
        self.assertEqual((message.topic, message.payload), ("denied/s1", b"publish secret"))

    def test_rules_from_the_shell(self):
        node, other = self.api_node(), self.api_node()

        def ctl(*words, on=node, status=0):
            done = on.cli("ctl", *words)
            self.assertEqual(done.returncode, status, done.stdout + done.stderr)
            return done.stdout + done.stderr

        sql = "SELECT payload FROM \"t\""
        self.assertIn("ok", ctl("rules", "create", "r1", sql, '[{"function": "republish", "args": {"topic": "u"}}]'))
        self.assertIn("sql: line 1", ctl("rules", "create", "r2", "SELECT", status=1))
        listener, sender = self.listener(node, "u"), self.connected(node, "s1")
        sender.publish("t", b"1")
        self.assertEqual(listener.recv_publish().payload, b"1")
        self.assertIn("r1 on matched=1 passed=1", ctl("rules", "list"))
        ctl("rules", "disable", "r1")
        self.assertIn("r1 off", ctl("rules", "list"))
        dump = node.dir + "/dump"
        self.assertIn("1 rules, 0 connectors, 0 actions", ctl("export", dump))
        self.assertIn("1 rules", ctl("import", dump, on=other))
        ctl("rules", "enable", "r1", on=other)
        listener, sender = self.listener(other, "u"), self.connected(other, "s1")
        sender.publish("t", b"2")
        self.assertEqual(listener.recv_publish().payload, b"2")
        ctl("rules", "delete", "r1")
        self.assertNotIn("r1", ctl("rules", "list"))

    def test_what_is_no_rule(self):
        api = self.api_node().api
        self.refused(api.post("/rules", {"id": "x", "sql": "SELECT * FRM \"a\""}), 400, "BAD_REQUEST")
        self.refused(api.get("/rules/x"), 404, "NOT_FOUND")
        self.assertEqual(api.post("/rules", {"id": "x", "sql": "SELECT * FROM \"a\""}).status, 201)
        self.refused(api.post("/rules", {"id": "x", "sql": "SELECT * FROM \"a\""}), 400, "BAD_REQUEST")
        self.assertEqual([rule["id"] for rule in api.get("/rules").data["data"]], ["x"])
        self.assertEqual(api.delete("/rules/x").status, 204)
        self.assertEqual(api.get("/rules").data["data"], [])


class Receiver:
    """An HTTP server that notes what it takes; it can be away, and come back at the same port."""

    def __init__(self, case):
        self.taken, self.lock, self.status = [], threading.Lock(), lambda item: 200
        port = Port()   # the kernel would give a port of its own choice to other sockets while the server is away
        case.addCleanup(port.free)
        self.port = port.number
        self.server = Server(self.answer, self.port)
        case.addCleanup(lambda: self.server and self.server.stop())

    def answer(self, path, headers, body):
        with self.lock:
            status = self.status(body)
            if status == 200:
                self.taken.append((path, headers["Idempotency-Key"], body))
        return status, b"because"

    def bodies(self):
        with self.lock:
            return [json.loads(body) for _, _, body in self.taken]

    def leave(self):
        self.server.stop()
        self.server = None

    def come_back(self):
        self.server = Server(self.answer, self.port)


class ToServers(ApiCase):
    def settings(self, port, **parameters):
        return {"rule_engine.connectors": {"http": {"srv": {"url": f"http://127.0.0.1:{port}/base/"}}},
                "rule_engine.actions": {"http": {"hook": {"connector": "srv", "parameters": {
                    "path": "in/${clientid}", "body": '{"n": ${n}, "who": "${clientid}"}', **parameters}}}},
                "rule_engine.rules": {"all": {"sql": "SELECT payload.n AS n, clientid FROM \"t/#\"", "actions": ["http:hook"]}}}

    def publish(self, client, numbers, qos=1):
        for n in numbers:
            client.publish("t/1", json.dumps({"n": n}).encode(), qos=qos, expect=(0,))

    def received(self, receiver, numbers, seconds=30):
        until(lambda: {b["n"] for b in receiver.bodies()} >= set(numbers), seconds, receiver.bodies)

    def test_a_server_gets_what_is_published(self):
        receiver = Receiver(self)
        node = self.node(self.settings(receiver.port, headers={"X-Who": "${clientid}"}))
        self.publish(self.connected(node, "a/b c"), range(20))
        self.received(receiver, range(20))
        self.assertEqual([b["n"] for b in receiver.bodies()], list(range(20)))
        self.assertEqual(receiver.taken[0][0], "/base/in/a%2Fb%20c")
        self.assertEqual(receiver.server.asked[0][2]["X-Who"], "a/b c")

    def test_what_was_acknowledged_comes_when_the_server_is_back(self):
        """The server is away, and the node is killed meanwhile."""
        receiver = Receiver(self)
        node = self.node(self.settings(receiver.port))
        receiver.leave()
        self.publish(self.connected(node, "a"), range(30))
        node.kill()
        node.start()
        self.publish(self.connected(node, "a"), range(30, 60))
        receiver.come_back()
        self.received(receiver, range(60))
        numbers = [b["n"] for b in receiver.bodies()]
        self.assertEqual(sorted(set(numbers), key=numbers.index), list(range(60)))

    def test_an_action_is_done_when_the_server_has_it(self):
        """Not when the request is on disk; also of what was published before the node was killed."""
        receiver = Receiver(self)
        receiver.status = lambda body: 400 if json.loads(body)["n"] == 2 else 200
        node = self.node(self.settings(receiver.port))
        figures = lambda: node.cli("ctl", "rules", "list").stdout + node.cli("ctl", "rules", "actions").stdout     # noqa: E731
        receiver.leave()
        self.publish(self.connected(node, "a"), range(5))
        self.assertIn("all on matched=5 passed=5 failed.exception=0 actions.success=0 actions.failed=0 ", figures())
        self.assertIn("queuing=5 success=0 failed=0 ", figures())
        node.kill()
        node.start()
        receiver.come_back()
        until(lambda: "actions.success=4 actions.failed=1 " in figures(), 60, figures)
        until(lambda: "queuing=0 success=4 failed=1 " in figures(), 60, figures)

    def test_what_passes_by_itself_is_tried_again(self):
        receiver, refusals = Receiver(self), {3: [500, 429], 5: [503, 401]}

        def status(body):
            n = json.loads(body)["n"]
            return refusals[n].pop(0) if refusals.get(n) else 400 if n == 7 else 200

        receiver.status = status
        node = self.node(self.settings(receiver.port))
        self.publish(self.connected(node, "a"), range(10))
        self.received(receiver, set(range(10)) - {7})
        self.assertEqual([b["n"] for b in receiver.bodies()], [n for n in range(10) if n != 7])

    def test_many_messages_in_one_request(self):
        """One that the server refuses costs none of the others."""
        receiver = Receiver(self)
        receiver.status = lambda body: 400 if b'"n": 7,' in body else 200
        node = self.node(self.settings(receiver.port, path="in", batch_size=20))
        receiver.leave()
        self.publish(self.connected(node, "a"), range(50))
        self.publish(self.connected(node, "b"), range(50))
        receiver.come_back()

        def of(client):
            taken = [one for body in receiver.bodies() for one in (body if isinstance(body, list) else [body])]
            return list(dict.fromkeys(one["n"] for one in taken if one["who"] == client))

        wanted = [n for n in range(50) if n != 7]
        until(lambda: (of("a"), of("b")) == (wanted, wanted), 60, lambda: (of("a"), of("b")))
        self.assertLess(len(receiver.taken), 60)

    def test_other_actions_get_what_is_refused(self):
        """All that are named do; what one of them refuses itself is given up."""
        receiver, other, third = Receiver(self), Receiver(self), Receiver(self)
        receiver.status = lambda body: 400 if json.loads(body)["n"] % 10 == 3 else 200
        third.status = lambda body: 400 if json.loads(body)["n"] == 13 else 200
        settings = self.settings(receiver.port)
        settings["rule_engine.connectors"]["http"].update({
            "second": {"url": f"http://127.0.0.1:{other.port}"}, "third": {"url": f"http://127.0.0.1:{third.port}"}})
        actions, last = settings["rule_engine.actions"]["http"], {"kind": "reference", "type": "http", "name": "last"}
        actions["hook"]["fallback_actions"] = ["http:refused", last]
        actions["refused"] = {"connector": "second", "parameters": {"body": '{"n": ${n}}'}}
        actions["last"] = {"connector": "third", "parameters": {"body": '{"n": ${n}}'}, "fallback_actions": ["http:hook"]}
        node = self.node(settings)
        other.leave()
        self.publish(self.connected(node, "a"), range(40))
        self.received(receiver, {n for n in range(40) if n % 10 != 3})
        until(lambda: "failed=4" in node.ask("rules", "actions"), 20, node.log)
        self.received(third, {3, 23, 33})
        node.kill()
        node.start()
        other.come_back()
        self.received(other, {3, 13, 23, 33})
        self.assertEqual(list(dict.fromkeys(b["n"] for b in other.bodies())), [3, 13, 23, 33])
        self.assertEqual({b["n"] for b in third.bodies()}, {3, 23, 33})

    def test_others_do_not_wait_for_a_client_of_which_much_waits(self):
        receiver, bad = Receiver(self), {"a"}
        receiver.status = lambda body: 503 if json.loads(body)["who"] in bad else 200
        node = self.node(self.settings(receiver.port))
        self.publish(self.connected(node, "a"), range(600), qos=0)
        self.publish(self.connected(node, "b"), range(20))
        self.received(receiver, range(20))
        self.assertEqual([b["n"] for b in receiver.bodies()], list(range(20)))
        bad.clear()
        self.received(receiver, range(600), 90)
        self.assertEqual(list(dict.fromkeys(b["n"] for b in receiver.bodies() if b["who"] == "a")), list(range(600)))

    def test_a_slow_probe_is_answered(self):
        """A server that says nothing is given 20 s. Who asks about it hears that, and who logs in does not wait for it."""
        node, answers = self.api_node(), []
        with socket.create_server(("127.0.0.1", 0)) as silent:
            connector = {"type": "mqtt", "name": "mute", "server": f"127.0.0.1:{silent.getsockname()[1]}", "request_timeout": "20s"}
            probe = threading.Thread(target=lambda: answers.append(node.api.post("/connectors_probe", connector)))
            probe.start()
            with silent.accept()[0] as mute:
                mute.recv(1)
                self.assertEqual(node.open.login("admin", PASSWORD).status, 200)
                self.assertEqual(answers, [])
                probe.join()
        self.refused(answers[0], 400, "TEST_FAILED", "the server does not answer")

    def test_a_connector_and_an_action(self):
        receiver, node = Receiver(self), self.api_node()
        api = node.api
        connector = {"type": "http", "name": "srv", "url": f"http://127.0.0.1:{receiver.port}",
                     "headers": {"Authorization": "Bearer hush"}}
        self.assertEqual(api.post("/connectors_probe", connector).status, 204)
        self.assertEqual(api.post("/connectors", connector).data["headers"], {"Authorization": "******"})
        self.assertEqual(api.post("/connectors", {**connector, "name": "digits", "headers": {"token": 4711}}).data["headers"], {"token": "******"})
        self.refused(api.post("/connectors", connector), 400, "ALREADY_EXISTS")
        self.refused(api.post("/rules", {"sql": "SELECT * FROM \"t\"", "action": ["console"]}), 400, "BAD_REQUEST", "action: ")
        until(lambda: api.get("/connectors/http:srv").data["status"] == "connected", 20, "connected")
        self.refused(api.post("/actions", {"type": "http", "name": "hook", "connector": "none"}), 400, "BAD_REQUEST", "connector: ")
        hook = api.post("/actions", {"type": "http", "name": "hook", "connector": "srv", "parameters": {"path": "/x"}})
        self.assertEqual((hook.status, hook.data["id"]), (201, "http:hook"))
        self.assertEqual(api.post("/rules", {"id": "all", "sql": "SELECT payload FROM \"t\"", "actions": ["http:hook"]}).status, 201)
        sender = self.connected(node, "a")
        sender.publish("t", b"1", qos=1, expect=(0,))
        until(lambda: receiver.taken, 20, "a request")
        self.assertEqual(json.loads(receiver.taken[0][2]), {"payload": "1"})
        self.assertEqual(receiver.server.asked[-1][2]["Authorization"], "Bearer hush")
        # what comes back masked stays
        self.assertEqual(api.put("/connectors/http:srv", {**connector, "headers": {"Authorization": "******"}, "pool_size": 2}).status, 200)
        sender.publish("t", b"2", qos=1, expect=(0,))
        until(lambda: len(receiver.taken) == 2, 20, "another request")
        self.assertEqual(receiver.server.asked[-1][2]["Authorization"], "Bearer hush")
        until(lambda: api.get("/actions/http:hook/metrics").data["metrics"]["queuing"] == 0, 20, "nothing waits")
        metrics = api.get("/actions/http:hook/metrics").data["metrics"]
        self.assertEqual((metrics["matched"], metrics["success"]), (2, 2))
        self.refused(api.delete("/connectors/http:srv"), 400, "BAD_REQUEST", "The action http:hook uses it")
        # off: not taken
        self.assertEqual(api.put("/actions/http:hook/enable/false").status, 204)
        sender.publish("t", b"3", qos=1, expect=(0x10,))
        self.assertEqual(api.get("/rules/all/metrics").data["metrics"]["actions.failed.out_of_service"], 1)
        self.assertNotIn("hush", node.log())
        self.assertEqual([api.delete("/actions/http:hook").status, api.delete("/connectors/http:srv").status], [204, 204])
        self.assertEqual(api.get("/actions").data, [])
        self.assertEqual(api.get("/action_types").data, ["http", "influxdb", "kafka", "mqtt", "mysql", "pgsql", "redis"])

    def test_a_server_that_is_not_there(self):
        receiver, api = Receiver(self), self.api_node().api
        receiver.leave()
        away = {"type": "http", "name": "srv", "url": f"http://127.0.0.1:{receiver.port}"}
        self.refused(api.post("/connectors_probe", away), 400, "TEST_FAILED")
        api.post("/connectors", away)
        until(lambda: api.get("/connectors/http:srv").data["status"] == "disconnected", 20, "disconnected")

    def test_a_node_ends_while_a_server_is_tried(self):
        """It takes the connection and says nothing."""
        node = self.api_node()
        with socket.create_server(("127.0.0.1", 0)) as silent, concurrent.futures.ThreadPoolExecutor() as others:
            silent.settimeout(20)
            url = f"https://127.0.0.1:{silent.getsockname()[1]}"
            others.submit(node.api.post, "/connectors_probe", {"type": "http", "name": "srv", "url": url, "connect_timeout": "10m"})
            with silent.accept()[0]:
                self.assertEqual(node.stop(), 0)


class RulesOfACluster(ApiClusterCase):
    def test_a_rule_is_on_all_nodes(self):
        nodes, api = self.api_cluster()
        self.assertEqual(api.post("/rules", {"id": "hot", **HOT}).status, 201)
        listener, sender = self.connected(nodes[2], "listener"), self.connected(nodes[1], "s1")
        listener.subscribe("alert/#", qos=1)
        sender.publish("plant/a", b'{"t": 31}', qos=1)
        self.assertEqual(listener.recv_publish().payload, b"31")
        metrics = api.get("/rules/hot/metrics").data
        self.assertEqual((metrics["metrics"]["passed"], len(metrics["node_metrics"])), (1, 3))


class ToAnotherBroker(ApiCase):
    def forwarding(self, port, topic="up/${topic}", source="t/#", **connector):
        return {"rule_engine.connectors": {"mqtt": {"head": {"server": f"127.0.0.1:{port}", "proto_ver": "v5", **connector}}},
                "rule_engine.actions": {"mqtt": {"up": {"connector": "head", "parameters": {"topic": topic, "payload": "${payload}"}}}},
                "rule_engine.rules": {"up": {"sql": f'SELECT payload, topic FROM "{source}"', "actions": ["mqtt:up"]}}}

    def test_messages_reach_another_broker(self):
        for version in ("v4", "v5"):
            with self.subTest(version=version):
                head = self.node()
                plant = self.node(self.forwarding(head.port, proto_ver=version))
                listener, sender = self.connected(head, "listener"), self.connected(plant, "s")
                listener.subscribe("up/#", qos=2)
                for n in range(50):
                    sender.publish("t/1", str(n).encode(), qos=1, expect=(0,))
                self.assertEqual([int(listener.recv_publish("up/t/1").payload) for _ in range(50)], list(range(50)))
                head.kill()
                for n in range(50, 60):
                    sender.publish("t/1", str(n).encode(), qos=1, expect=(0,))
                head.start()
                listener = self.connected(head, "listener")
                listener.subscribe("up/#", qos=2)
                sender.publish("t/1", b"60", qos=1, expect=(0,))
                seen = set()
                while 60 not in seen:       # what came before the subscription was for nobody
                    seen.add(int(listener.recv_publish("up/t/1", timeout=40).payload))

    def test_a_loop_between_brokers_ends(self):
        """Two brokers that send each other what they get."""
        second = self.node(start=False)
        first = self.node(self.forwarding(second.port, topic="t/1"))
        second.configure(self.forwarding(first.port, topic="t/1"))
        second.start()
        listener, sender = self.connected(first, "listener"), self.connected(first, "s")
        listener.subscribe("t/#")
        sender.publish("t/1", b"x", qos=1)
        until(lambda: "failed=1" in self.actions(first) + self.actions(second), 20, lambda: first.log() + second.log())
        self.assertLess(sum(1 for packet in listener.poll(1) if packet.topic == "t/1"), 10)

    def actions(self, node):
        return node.cli("ctl", "rules", "actions").stdout
