# SPDX-License-Identifier: Apache-2.0
"""Programs that were written for EMQX: /api/v4, the calls of EMQX 5 that set a broker up, the emqx_* series, and emqx_ctl."""
import calendar
import json
import os
import re
import subprocess
import time
from typing import Any

from api import PASSWORD, Answer, Api, ApiCase, ApiClusterCase, part
from harness import broker, environment, scratch, until
from wire import PINGRESP, SESSION_EXPIRY, pingreq

OK = {"code": 0}
PERSISTENT = [(SESSION_EXPIRY, 600)]
SOURCE = "/authorization/sources/built_in_database"
CLIENT_FIELDS = """clientid username node connected created_at connected_at ip_address port keepalive recv_pkt recv_oct send_pkt send_oct
    proto_name proto_ver clean_start expiry_interval mountpoint subscriptions_cnt mqueue_len mqueue_dropped inflight awaiting_rel
    max_subscriptions max_inflight max_awaiting_rel max_mqueue""".split()


class BackEnd:
    """Calls /api/v4 with a new API key, and without a Content-Type."""

    def __init__(self, admin: Api, port: int, role: str = "administrator") -> None:
        key = admin.post("/api_key", {"name": f"app-{role}", "role": role}).data
        self.api = Api(port, key=(key["api_key"], key["api_secret"]))

    def raw(self, call: str, body: Any = None) -> Answer:
        method, path = call.split()
        return self.api.raw(method, "/api/v4" + path, None if body is None else json.dumps(body))

    def __call__(self, call: str, body: Any = None) -> Any:
        answer = self.raw(call, body)
        assert answer.status == 200, answer
        return answer.data

    def column(self, path: str, name: str) -> list[Any]:
        return sorted(row[name] for row in self(f"GET {path}")["data"])


def series(api: Api, path: str) -> dict[str, int]:
    return {name: int(value) for name, value in re.findall(r"^emqx_(\w+) (\d+)$", api.raw("GET", path).bytes.decode(), re.M)}


class Version4(ApiCase):
    def started(self, settings: dict[str, Any] | None = None) -> tuple[Any, BackEnd]:
        port = self.http_port()
        node = self.api_node({"api_v4.bind": f"127.0.0.1:{port}", **(settings or {})}, env={"TZ": "CST-8"})
        return node, BackEnd(node.api, port)

    def test_publish(self) -> None:
        node, v4 = self.started()
        client = self.connected(node)
        client.subscribe("a/#", 2)
        for fields, payload in (({"payload": "x\0y", "clientid": None, "unknown": 1}, b"x\0y"), ({}, b""), ({"payload": True}, b"true"),
                                ({"payload": {"t": 21.3, "u": "°"}}, '{"t":21.3,"u":"°"}'.encode()),
                                ({"payload": 0.1 + 0.2}, b"0.30000000000000004"), ({"payload": "/wA=", "encoding": "base64"}, b"\xff\0")):
            self.assertEqual(v4("POST /mqtt/publish/", {"topic": "a/1", **fields}), OK)
            self.assertEqual(client.recv_publish("a/1").payload, payload)
        self.assertEqual(v4("POST /mqtt/publish?topic=a/kept&payload=p&qos=1&retain=true"), OK)
        self.assertEqual(client.recv_publish("a/kept").qos, 1)
        self.assertEqual(node.api.get("/mqtt/retainer/message/a%2Fkept").status, 200)
        self.assertEqual(len(set(v4("POST /mqtt/publish", {"topics": "a/2,#,nobody", "return": "id"})["data"]["msgids"])), 2)
        batch = [{"topic": "a/3,a/4"}, {"topic": "a/#"}, {"topic": "a/0", "qos": 3}, {"topic": "$SYS/x"}, {"topic": "a/5"}]
        self.assertEqual([row["code"] for row in v4("POST /mqtt/publish_batch", batch)["data"]], [0, 115, 116, 102, 0])
        self.assertEqual([client.recv_publish().topic for _ in range(4)], ["a/2", "a/3", "a/4", "a/5"])

        self.assertEqual(v4("POST /mqtt/publish", {"topic": "a/+", "return": 1}), {"code": 115, "message": "bad_topic"})
        self.refused(v4.raw("POST /mqtt/publish", {"topic": "a", "retain": "perhaps"}), 200, 108)
        self.refused(v4.api.raw("POST", "/api/v4/mqtt/publish", "{\n'"), 400, 109, "The body is no JSON: line 2")
        for body in ([], {"topic": "a," * 10001}, {"topic": "a," * 1000, "payload": "x" * 70000}):
            self.refused(v4.raw("POST /mqtt/publish", body), 400, 108)
        client.expect_nothing()

    def test_clients_and_subscriptions(self) -> None:
        node, v4 = self.started()
        name = "a/b {}%"
        client = self.connected(node, name, connect={"username": "bob"})
        self.connected(node, "other").subscribe("$share/g/jobs")
        row, = v4("GET /clients/other")["data"]
        self.assertCountEqual(row, CLIENT_FIELDS)
        self.assertEqual((row["username"], row["connected"]), ("undefined", True))
        since = calendar.timegm(time.strptime(node.api.get("/clients/other").data["connected_at"][:19], "%Y-%m-%dT%H:%M:%S"))
        self.assertEqual(row["connected_at"], time.strftime("%Y-%m-%d %H:%M:%S", time.gmtime(since + 8 * 3600)))
        self.assertEqual(v4("GET /clients")["meta"], {"page": 1, "limit": 10000, "count": 2, "hasnext": False})
        for query, found in (("/username/bob", [name]), ("?_like_clientid=oth&_=1", ["other"]), ("?_limit=99999", [name, "other"]),
                             (f"?_gte_connected_at={since + 1}", []), (f"?_lte_connected_at={since + 1}", [name, "other"]),
                             ("?_gte_mqueue_len=1", []), ("?proto_name=CoAP", []), ("/nobody", [])):
            self.assertEqual(v4.column("/clients" + query, "clientid"), found, query)
        self.refused(v4.raw("GET /clients?zone=internal"), 200, 108, "zone")

        batch = [{"clientid": name, "topics": "t/1,t/2,u", "qos": 1}, {"topic": "t"}, {"clientid": "", "topic": "t"}, {"clientid": name}]
        self.assertEqual([row["code"] for row in v4("POST /mqtt/subscribe_batch", batch)["data"]], [0, 108, 112, 115])
        self.assertEqual(v4.column("/subscriptions?_match_topic=t/%23", "topic"), ["t/1", "t/2"])
        self.assertEqual(v4.column("/subscriptions?share=g", "topic"), ["$share/g/jobs"])
        self.assertEqual(v4.column("/routes", "topic"), ["jobs", "t/1", "t/2", "u"])
        self.assertEqual(v4("GET /routes/t%2F1")["data"], [{"topic": "t/1", "node": row["node"]}])
        self.assertEqual(v4("POST /mqtt/unsubscribe", {"clientid": name, "topic": "t/1"}), OK)
        self.assertEqual(v4("POST /mqtt/unsubscribe_batch", [{"clientid": name, "topic": "u"}])["data"], [{"clientid": name, "topic": "u", **OK}])
        self.assertEqual(v4(f"GET /subscriptions/{part(name)}")["data"], [{"node": row["node"], "clientid": name, "topic": "t/2", "qos": 1}])
        for _ in range(2):
            self.assertEqual(v4(f"DELETE /clients/{part(name)}?clientid=other"), OK)
        client.expect_disconnect(0x98)

    def test_bans_and_users(self) -> None:
        node, v4 = self.started({"authentication.built_in_database": True})
        self.assertEqual(v4("POST /auth_username", {"username": "u", "password": "first", "is_superuser": True}), OK)
        self.assertEqual(v4("POST /auth_username", {"username": "u", "password": "p"}), {"message": "existed"})
        self.assertEqual(v4("POST /auth_username", [{"username": name, "password": "p"} for name in ("u2", "u")])["data"],
                         {"u2": "ok", "u": "{error,existed}"})
        self.assertEqual(v4("PUT /auth_username/u", {"password": "second"}), OK)
        self.assertEqual(v4("PUT /auth_username/x", {"password": "p"}), {"message": "noexisted"})
        self.assertEqual(v4("GET /auth_username?username=u")["data"], [{"username": "u"}])
        self.assertEqual(v4("DELETE /auth_username/u2"), OK)
        self.assertEqual([v4(f"GET /auth_username/{name}")["data"] for name in ("u", "u2")], [{"username": "u"}, {}])
        client = self.connected(node, "c/1", connect={"username": "u", "password": b"second"})
        self.assertFalse(node.api.get("/clients/c%2F1").data["is_superuser"])

        ban = {"who": "c/1", "as": "clientid", "reason": "stolen"}
        self.assertEqual(v4("POST /banned", ban), {**OK, "data": ban})
        client.expect_closed()
        row, = v4("GET /banned")["data"]
        self.assertEqual(round((row["until"] - row["at"]) / 60), 5)
        self.assertEqual([v4("POST /banned", {"who": "c"})["code"], v4("DELETE /banned/colour/c")["code"]], [107, 108])
        self.assertEqual(v4("DELETE /banned/clientid/c%2F1"), OK)
        self.assertEqual(v4("GET /banned")["data"], [])
        self.logged(node, 'api call method=DELETE path="/banned/clientid/c%2F1" user="app-administrator" key=yes')

    def test_who_may_call_what(self) -> None:
        node, v4 = self.started()
        viewer = BackEnd(node.api, node.http_port, "viewer")
        for route in v4("GET /")["data"]:
            method, path = route["method"], re.sub(r"{\w+}", "x", route["path"].replace("{node}", "covey@127.0.0.1"))
            self.assertEqual(viewer.raw(f"{method} {path}").status, 200 if method == "GET" else 403, route)
            for stranger in (Api(v4.api.port), Api(node.http_port, key=("admin", PASSWORD))):
                self.assertIn("Basic", self.refused(stranger.raw(method, "/api/v4" + path), 401, 103).headers["WWW-Authenticate"])
        self.assertEqual(v4.api.raw("POST", "/api/v4/mqtt/publish?topic=a", headers={"Origin": "http://example.com"}).status, 403)
        self.assertEqual([v4.api.raw("GET", path).status for path in ("/status", "/", "/metrics", "/api/v5/nodes", "/mqtt", "/api/v4x")],
                         [200] + [404] * 5)
        for path, nearest in (("/resources/1", "GET /api/v5/connectors"), ("/client", "GET /api/v4/clients"),
                              ("/mqtt/publish", "POST /api/v4/mqtt/publish")):
            self.refused(v4.raw(f"GET {path}"), 404, 102, f"This call is not supported. The nearest route is {nearest}")

    def test_metrics(self) -> None:
        node, v4 = self.started()
        client, leaver = self.connected(node), self.connected(node, "leaver")
        client.subscribe("own", no_local=True)
        leaver.subscribe("own")
        for topic in ("own", "nobody", "nobody"):
            client.publish(topic, qos=1)
        self.assertEqual(v4("GET /stats")["data"][0]["stats"]["connections.count"], 2)
        v4("DELETE /clients/leaver")
        old, new = series(Api(v4.api.port), "/api/v4/emqx_prometheus?type=prometheus"), series(node.open, "/api/v5/prometheus/stats")
        wanted = {"connections_count": 1, "connections_max": 2, "packets_connect": 2, "messages_qos1_received": 3, "messages_dropped": 2,
                  "delivery_dropped": 1, "delivery_dropped_no_local": 1, "cluster_nodes_running": 1, "packets_puback_sent": 3}
        for found in (old, new):
            self.assertEqual({name: found.get(name) for name in wanted}, wanted)
        self.assertEqual([("session_takeovered" in found, "session_takenover" in found) for found in (old, new)], [(True, False), (False, True)])
        self.assertEqual(v4("GET /emqx_prometheus")["data"]["messages"]["emqx_messages_dropped"], 2)
        self.assertEqual(v4("GET /nodes/covey@127.0.0.1/metrics")["data"]["messages.dropped"], 2)
        self.assertRegex(v4("GET /nodes")["data"][0]["load1"], r"^\d+\.\d\d$")
        self.assertRegex(v4("GET /brokers/covey@127.0.0.1")["data"]["uptime"], r"\d+ seconds$")


class ThreeNodes(ApiClusterCase):
    def test_acknowledgements_count_once_at_the_node_of_the_client(self) -> None:
        nodes, api = self.api_cluster(with_http=(0,))
        nodes.await_state("safe")
        v4 = BackEnd(api, api.port)
        clients = [self.connected(nodes[0], f"device-{i}", PERSISTENT if i else []) for i in range(7)]
        for i, client in enumerate(clients):
            client.subscribe([f"own/{i}", "$share/g/a", "$share/g/b"], 2)
            client.subscribe(["fine", "$exclusive/off"], expect=[0, 0x8F])
            client.unsubscribe("$share/g/b")
            client.publish("$SYS/x", qos=1, expect=(0x87, 0x90))
            for qos in (1, 2):
                client.publish(f"own/{i}", qos=qos)
                client.recv_publish(timeout=30)
            client.send(pingreq())
            client.wait(PINGRESP)
        each = {f"{ack}.{way}": 1 for ack in ("puback", "pubrec", "pubrel", "pubcomp") for way in ("sent", "received")}
        each |= {"puback.sent": 2, "suback.sent": 2, "unsuback.sent": 1, "pingresp.sent": 1, "publish.error": 1, "subscribe.error": 1, "unsubscribe.error": 0}
        rows = {row["node"]: row["metrics"] for row in v4("GET /metrics")["data"]}
        self.assertEqual({name: [rows[nodes.name(i)][f"packets.{name}"] for i in range(3)] for name in each},
                         {name: [n * len(clients), 0, 0] for name, n in each.items()})
        stats = {row["node"]: row["stats"] for row in v4("GET /stats")["data"]}
        for name in ("connections.count", "connections.max"):
            self.assertEqual([stats[nodes.name(i)][name] for i in range(3)], [len(clients), 0, 0])

        def shared() -> int:
            return sum(row["stats"]["subscriptions.shared.count"] for row in v4("GET /stats")["data"])
        self.assertEqual(shared(), len(clients))
        nodes[2].kill()
        for client in clients:
            client.timeout = 60
            client.subscribe("$share/g/c")
        until(lambda: shared() == 2 * len(clients), 60, nodes.log)

    def test_rules_see_the_end_of_a_session_and_the_publisher_of_a_call(self) -> None:
        nodes, api = self.api_cluster(with_http=(0,))
        nodes.await_state("safe")
        watcher = self.connected(nodes[0], "watcher")
        watcher.subscribe("seen")
        for sql in ('SELECT clientid, reason FROM "$events/session_terminated"', 'SELECT clientid, api_clientid() AS caller FROM "t"'):
            api.post("/rules", {"sql": sql, "actions": [{"function": "republish", "args": {"topic": "seen", "payload": "${.}", "qos": 0}}]})

        def seen() -> Any:
            return json.loads(watcher.recv_publish(timeout=30).payload)
        BackEnd(api, api.port)("POST /mqtt/publish", {"topic": "t", "payload": "on", "clientid": "shop"})
        self.assertEqual(seen(), {"clientid": None, "caller": "shop"})
        self.connected(nodes[1], "brief", [(SESSION_EXPIRY, 1)]).disconnect()
        self.assertEqual(seen(), {"clientid": "brief", "reason": "expired"})
        self.connected(nodes[1], "c", PERSISTENT).disconnect()
        client = self.connected(nodes[2], "c", PERSISTENT)
        self.assertEqual(seen(), {"clientid": "c", "reason": "discarded"})
        client.disconnect(0, [(SESSION_EXPIRY, 0)])
        self.assertEqual(seen(), {"clientid": "c", "reason": "normal"})

    def test_a_back_end_reaches_persistent_clients_across_a_failover(self) -> None:
        nodes, api = self.api_cluster(with_http=(0,))
        nodes.await_state("safe")
        v4, names = BackEnd(api, api.port), [f"device-{i}" for i in range(6)]
        watcher = self.connected(nodes[0], "watcher")
        watcher.subscribe("$SYS/brokers/+/clients/+/connected")
        clients = [self.connected(nodes[1], name, PERSISTENT) for name in names]
        self.assertEqual({json.loads(watcher.recv_publish().payload)["sockport"] for _ in names}, {nodes[1].port})
        v4("POST /mqtt/subscribe_batch", [{"clientid": name, "topics": "down,a,b", "qos": 1} for name in names])
        self.assertEqual(v4.column(f"/nodes/{nodes.name(1)}/clients", "clientid"), names)
        self.assertEqual(v4(f"GET /nodes/{nodes.name(0)}/clients/device-0")["data"], [])
        self.assertEqual(v4("GET /subscriptions?_page=2&_limit=1")["meta"], {"page": 2, "limit": 1, "count": 19, "hasnext": True})
        self.assertEqual(v4.column("/metrics", "node"), [nodes.name(i) for i in range(3)])
        self.assertEqual(api.raw("GET", "/api/v5/prometheus/stats?mode=all_nodes_aggregated").status, 400)
        for client in clients:
            client.subscribe("stored")      # its SUBACK follows the commit of the earlier subscriptions

        nodes[2].kill()
        until(lambda: v4.column("/nodes", "node_status") == ["Running", "Running", "Stopped"], 60, nodes.log)
        self.assertEqual(series(api, "/api/v5/prometheus/stats")["cluster_nodes_stopped"], 1)
        self.assertEqual(v4("POST /mqtt/publish", {"topic": "down", "payload": "on", "qos": 1}), OK)
        for name, client in zip(names, clients):
            self.assertEqual(client.recv_publish("down", timeout=30).payload, b"on")
            self.assertEqual(v4(f"DELETE /clients/{name}"), OK)
            client.expect_disconnect(0x98)
        self.assertEqual(v4("GET /clients/nobody")["data"], [])


class Version5(ApiCase):
    def test_a_script_sets_up_rules_and_users(self) -> None:
        node = self.api_node()
        rule = {"id": "new", "sql": 'SELECT * FROM "t"', "actions": [{"function": "console"}]}
        self.refused(node.api.put("/rules/new", {"enable": False}), 404, "NOT_FOUND")
        self.refused(node.api.put("/rules/" + "x" * 300, rule), 400, "BAD_REQUEST")
        self.assertEqual(node.api.put("/rules/new", rule).status, 200)
        self.assertEqual(node.api.get("/rules/new").data["sql"], rule["sql"])

        database = {"mechanism": "password_based", "backend": "built_in_database", "password_hash_algorithm": {"name": "sha256"}}
        self.refused(node.api.post("/authentication", {**database, "user_id_type": "clientid"}), 400, "BAD_REQUEST", "user_id_type")
        self.assertTrue(node.api.post("/authentication", database).data["enable"])
        self.refused(node.api.post("/authentication", database), 409, "ALREADY_EXISTS")
        self.connected(node, connect={"username": "nobody", "password": b"p", "expect": 0x86})

    def test_a_script_replaces_the_acl(self) -> None:
        node = self.api_node()
        api = node.api
        rules = [{"permission": "allow", "action": "all", "topic": "t"}]
        self.assertEqual(api.post(f"{SOURCE}/rules/clients", [{"clientid": f"c{i}", "rules": rules} for i in range(10000)]).status, 204)
        for path in ("users/u", "all"):
            self.assertEqual(api.put(f"{SOURCE}/rules/{path}", {"rules": rules}).status, 204)
        self.assertEqual(api.delete(f"{SOURCE}/rules").status, 204)
        self.assertEqual([api.get(f"{SOURCE}/rules/{kind}").data["data"] for kind in ("clients", "users")], [[], []])
        self.assertEqual(api.get(f"{SOURCE}/rules/all").data, {"rules": []})
        for enable in (False, True, True):
            source = {"type": "built_in_database", "enable": enable}
            self.assertEqual(api.put(SOURCE, source).status, 204)
            self.assertEqual(api.get(SOURCE).data, source)
        for call, path in ((api.put, SOURCE), (api.post, "/authorization/sources")):
            self.refused(call(path, {**source, "enable": False}), 400, "UPDATE_FAILED", "The built-in ACL stays on")
        self.connected(node).subscribe("t", expect=[0x87])
        self.assertEqual(api.put("/device_switches/authorization", {"enable": False}).status, 204)
        self.connected(node).subscribe("t", expect=[0])

    def test_a_subscription_that_the_acl_does_not_allow(self) -> None:
        path = os.path.join(scratch(), "acl.conf")
        with open(path, "w", encoding="utf-8") as file:
            file.write("allow all receive down/#\n")
        node = self.api_node({"authorization.file": path})
        client, topics = self.connected(node, "c"), [{"topic": "secret/#"}, {"topic": "down/+"}]
        client.subscribe("down/+", expect=[0x87])
        self.assertEqual(["withheld" in row for row in node.api.post("/clients/c/subscribe/bulk", topics).data], [True, False])
        self.logged(node, 'acl withholds messages of a new subscription client_id="c" filter="secret/#"')
        node.api.post("/publish/bulk", [{"topic": topic, "payload": ""} for topic in ("secret/1", "down/1")])
        self.assertEqual(client.recv_publish().topic, "down/1")
        self.assertEqual(node.api.post("/clients/c/unsubscribe/bulk", [{"topic": "none"}, *topics]).status, 204)
        self.assertEqual(node.api.get("/clients/c/subscriptions").data, [])
        self.refused(node.api.put(SOURCE, {"type": "built_in_database", "enable": False}), 400, "UPDATE_FAILED")

    def test_a_link_named_emqx_ctl(self) -> None:
        node, link = self.node(), os.path.join(scratch(), "emqx_ctl")
        os.symlink(os.path.abspath(broker.program()), link)
        self.connected(node).subscribe("t")
        for words in (["status"], ["routes", "list"]):
            printed = subprocess.run([link, *words], env=environment({"COVEY_CONFIG": node.conf}), capture_output=True, text=True,
                                     timeout=30, check=True).stdout
            self.assertEqual(printed, node.ask(*words))
