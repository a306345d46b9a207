# SPDX-License-Identifier: Apache-2.0
"""The values of messages stay values in every format that an action writes, and lose no byte without an error."""
import json
import urllib.parse
from typing import Any

import wire
from actions import ActionCase
from harness import until
from servers import Database, InfluxDb, MariaDb, Redis
from test_rules import Receiver

FIELD = '1,"who":"boss"'
BODY = '{"who":"${clientid}","t":${payload.v}}'


class Http(ActionCase):
    kind = "http"

    def setUp(self) -> None:
        super().setUp()
        self.server = Receiver(self)
        self.url = f"http://127.0.0.1:{self.server.port}"

    def request(self, sender: Any, action: str, value: Any) -> tuple[str, bytes]:
        """The path and the body of the next request, after publishing the value."""
        self.server.taken.clear()
        self.send(sender, action, [value])
        path, _, body = until(lambda: self.server.taken, 20, action)[0]
        return path, body

    def test_bodies(self) -> None:
        node = self.node_to({"url": self.url, "headers": {"content-type": "application/x-www-form-urlencoded"}},
                            form={"body": "to=ops&msg=${payload.v}"},
                            object={"body": BODY, "headers": {"Content-Type": "application/json"}},
                            batch={"body": "${payload}", "batch_size": 5, "headers": {"Content-Type": "application/json"}})
        sender = self.connected(node, "s1")
        with self.subTest("a form"):
            text = "a&to=x 50% +1"
            self.assertEqual(urllib.parse.parse_qsl(self.request(sender, "form", text)[1].decode()), [("to", "ops"), ("msg", text)])
        for value in (FIELD, "warm", 1.5, {"a": [1]}):
            with self.subTest(value):
                self.assertEqual(json.loads(self.request(sender, "object", value)[1]), {"who": "s1", "t": value})
        with self.subTest("a batch is a list, with one element for a message"):
            self.assertEqual(json.loads(self.request(sender, "batch", b'{"a":1},{"a":2}')[1]), ['{"a":1},{"a":2}'])

    def test_urls(self) -> None:
        settings = self.settings({"url": self.url + "/base"}, device={"path": "/in/${payload.v}/x"}, slash={}, query={"path": "/in?n=${payload.v}"})
        for name, url in (("slash", "/api/in/"), ("query", "/api?key=abc")):
            settings["rule_engine.connectors"]["http"][name] = {"url": self.url + url}
            settings["rule_engine.actions"]["http"][name]["connector"] = name
        node = self.node(settings)
        sender = self.connected(node, "s1")
        for action, path in (("slash", "/api/in/"), ("query", "/api/in?key=abc&n=..")):
            with self.subTest(action):
                self.assertEqual(self.request(sender, action, "..")[0], path)
        self.server.taken.clear()
        self.send(sender, "device", ["..", ".", "", "a/../b", "..."])
        until(lambda: [path for path, _, _ in self.server.taken if "..." in path], 20, node.log)
        self.assertEqual([path for path, _, _ in self.server.taken], ["/base/in/.../x"])
        self.assertRegex(node.cli("ctl", "rules", "list").stdout, "device on matched=5 .* actions.failed=4 ")

    def test_bytes_that_json_cannot_carry_fail(self) -> None:
        node = self.node_to({"url": self.url}, out={})
        sender = self.connected(node, "s1")
        self.send(sender, "out", [b"S\x80S"])
        self.assertEqual(self.request(sender, "out", b"ok")[1], b'{"payload":"ok"}')
        self.assertIn(" actions.failed=1 ", node.cli("ctl", "rules", "list").stdout)

    def test_what_is_no_placeholder_is_refused(self) -> None:
        api = self.api_node().api
        self.assertEqual(api.post("/connectors", {"type": "http", "name": "srv", "url": self.url}).status, 201)
        self.refused(api.post("/actions", {"type": "http", "name": "out", "connector": "srv", "parameters": {"body": "t=${a + 1}"}}),
                     400, "BAD_REQUEST", "parameters: ${a + 1} is no placeholder")
        self.refused(api.post("/rules", {"sql": 'SELECT * FROM "t"', "actions": [{"function": "republish", "args": {"topic": "o/${topic"}}]}),
                     400, "BAD_REQUEST", "actions[1]: args.topic: ${topic is no placeholder")

    def test_a_file_with_such_text_still_starts(self) -> None:
        """Version 0.1.0 ran it."""
        republish = {"function": "republish", "args": {"topic": "o", "payload": "${a + 1}"}}
        node = self.node({"rule_engine.connectors": {"http": {"srv": {"url": self.url}}},
                          "rule_engine.actions": {"http": {"out": {"connector": "srv", "parameters": {"body": "${b + 1}"}}}},
                          "rule_engine.rules": {"all": {"sql": 'SELECT payload FROM "t"', "actions": [republish]}}})
        client = self.connected(node, "s1")
        client.subscribe("o")
        client.publish("t", b"x")
        self.assertEqual(client.recv_publish().payload, b"${a + 1}")
        checked = node.cli("check-config")
        self.assertEqual(checked.returncode, 0)
        for name in "ab":
            self.assertIn(f"${{{name} + 1}} is no placeholder", checked.stdout + checked.stderr)


class Republish(ActionCase):
    def test_names_json_and_properties(self) -> None:
        args = {"topic": "o/${payload.device-id}", "payload": '{"n":"${payload.n}","m":${payload.no},"t":${payload.温度},"l":${ payload.l[2] }}',
                "mqtt_properties": {"Correlation-Data": "${pub_props.Correlation-Data}"}}
        node = self.node({"rule_engine.rules": {"all": {"sql": 'SELECT payload FROM "t"', "actions": [{"function": "republish", "args": args}]}}})
        client = self.connected(node, "s1")
        client.subscribe("o/#")
        client.publish("t", json.dumps({"device-id": "d7", "n": 'a "b"', "温度": 21, "l": [4, 5]}).encode(), props=[(wire.CORRELATION, b"c\xff")])
        message = client.recv_publish()
        self.assertEqual((message.topic, json.loads(message.payload)), ("o/d7", {"n": 'a "b"', "m": None, "t": 21, "l": 5}))
        self.assertEqual(dict(message.props)[wire.CORRELATION], b"c\xff")

    def test_long_paths_runs_and_placeholders_of_released_versions(self) -> None:
        path, name = ".".join("a" * 200), "n" * 2000
        runs = " + ".join(["nth(2, [1..10000])"] * 12)
        sql = f"SELECT 7 AS {path}, {path} AS x, map_get('{path}', map_put('{path}', 8, map_new())) AS y, {runs} AS {name} FROM t"
        action = {"function": "republish", "args": {"topic": "out", "payload": "${x} ${y} ${%s}" % name}}
        client = self.connected(self.node({"rule_engine.rules": {"r": {"sql": sql, "actions": [action]}}}), "a")
        client.subscribe("out")
        client.publish("t", b"")
        self.assertEqual(client.recv_publish(timeout=20).payload, b"7 8 24")

    def test_a_long_integer_keeps_its_digits(self) -> None:
        """Also in the answer of a dry run, where it is a string."""
        payload = '{"iccid":89860012345678901234}'
        node = self.api_node({"rule_engine.rules": {"sim": {"sql": 'SELECT payload.iccid AS iccid FROM "t"', "actions": [
            {"function": "republish", "args": {"topic": "o", "payload": "${.}"}}]}}})
        client = self.connected(node, "s1")
        client.subscribe("o")
        client.publish("t", payload.encode())
        self.assertEqual(client.recv_publish().payload, payload.encode())
        tried = node.api.post("/rules/sim/test", {"context": {"topic": "t", "payload": payload}}).data
        self.assertEqual((tried["result"], tried["actions"][0]["message"]["payload"]), ({"iccid": "89860012345678901234"}, payload))


class Postgres(ActionCase):
    kind = "pgsql"

    def test_bytes_and_encodings(self) -> None:
        db = Database(self)
        db.ask("CREATE DATABASE latin ENCODING 'LATIN1' LOCALE 'C' TEMPLATE template0")
        db.ask("CREATE TABLE raw (id serial, v bytea); CREATE TABLE words (id serial, v text)", "latin")
        node = self.node_to({"server": f"127.0.0.1:{db.lock.number}", "database": "latin"},
                            **{name: {"sql": f"INSERT INTO {name} (v) VALUES (${{payload}})"} for name in ("raw", "words")})
        sender = self.connected(node, "a")
        with self.subTest("bytea"):
            payloads = [b"\x01\x02\x00\x03\x04", b"\xff\xfe", b"\\x41", b"plain"]
            self.send(sender, "raw", payloads)
            self.shows(node, "raw", "queuing=0")
            self.assertEqual(db.ask("SELECT encode(v, 'hex') FROM raw ORDER BY id", "latin"), [one.hex() for one in payloads])
        with self.subTest("a NUL in a text, and another encoding"):
            self.send(sender, "words", [b"abc\0def", "°C".encode()])
            self.shows(node, "words", "queuing=0")
            self.assertEqual(db.ask("SELECT encode(convert_to(v, 'UTF8'), 'hex') FROM words", "latin"), ["°C".encode().hex()])


class MySql(ActionCase):
    kind = "mysql"

    def test_booleans_and_bytes(self) -> None:
        db = MariaDb(self)
        db.ask("CREATE DATABASE plant; CREATE TABLE plant.flag (v BOOLEAN); CREATE TABLE plant.raw (v BLOB)")
        node = self.node_to({"server": f"127.0.0.1:{db.port}", "database": "plant"},
                            flag={"sql": 'INSERT INTO flag VALUES (${payload."v"})'}, raw={"sql": "INSERT INTO raw VALUES (${payload})"})
        sender = self.connected(node, "a")
        self.send(sender, "flag", [True, False])
        self.send(sender, "raw", [b"\xff\x00\x01"])
        self.shows(node, "flag", "queuing=0 success=2")
        self.shows(node, "raw", "queuing=0 success=1")
        self.assertEqual(db.ask("SELECT v FROM plant.flag; SELECT HEX(v) FROM plant.raw"), ["1", "0", "FF0001"])


class Influx(ActionCase):
    kind = "influxdb"

    def test_no_value_swallows_or_hides_a_point(self) -> None:
        """All wait for the database, and then go in one batch."""
        db = InfluxDb(self)
        node = self.node_to({"server": f"127.0.0.1:{db.port}", "influxdb_type": "influxdb_api_v1", "database": "plant"},
                            number={"write_syntax": "number n=${payload.v}i"}, name={"write_syntax": "${payload.v},a=b n=1"},
                            note={"write_syntax": 'note s="${ payload."v" }"'})
        sender = self.connected(node, "a")
        self.send(sender, "number", ['"x', 1, 2, 'y"', 3])
        self.send(sender, "name", ["#7", "m\\", "good"])
        self.send(sender, "note", ['two\nlines "\\'])
        node.kill()
        db.ask("CREATE DATABASE plant")
        node.start()
        with self.subTest("an integer"):
            self.shows(node, "number", "queuing=0 success=3 failed=2")
            self.assertEqual([row[1] for row in db.ask("SELECT n FROM number")], [1, 2, 3])
        with self.subTest("a measurement"):
            self.shows(node, "name", "queuing=0 success=1 failed=2")
        with self.subTest("a string"):
            self.shows(node, "note", "queuing=0 success=1")
            self.assertEqual(db.ask("SELECT s FROM note")[0][1], 'two\nlines "\\')


class ToRedis(ActionCase):
    kind = "redis"

    def test_an_argument_that_is_json(self) -> None:
        server = Redis(self)
        node = self.node_to({"server": f"127.0.0.1:{server.port}"}, out={"command_template": "SET {${ clientid }}:last " + BODY})
        self.send(self.connected(node, "s1"), "out", [FIELD])
        self.shows(node, "out", "success=1")
        self.assertEqual(json.loads(server.ask("GET", "{s1}:last")[0]), {"who": "s1", "t": FIELD})
