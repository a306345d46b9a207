# SPDX-License-Identifier: Apache-2.0
"""A message is discarded only when it alone is at fault. A wrong setup waits, and a corrected action sends what waited."""
import json
import threading
import time
from typing import Any

from actions import ActionCase
from harness import Port, certs, until
from hook_server import Server
from line import Line
from servers import Database, InfluxDb, Kafka, MariaDb, Mosquitto, Redis
from test_rules import Receiver


class Http(ActionCase):
    kind = "http"

    def node_at(self, server: Any, **parameters: Any) -> Any:
        return self.node_to({"url": f"http://127.0.0.1:{server.port}"}, out={"body": "${payload.v}", **parameters})

    def served(self, answer: Any) -> Any:
        server = Server(answer)
        self.addCleanup(server.stop)
        return server

    def test_a_corrected_path_and_body_apply_to_what_waits(self) -> None:
        """The server answers 400 to all, and the node is restarted meanwhile."""
        server = Receiver(self)
        server.status = lambda body: 200 if b"value" in body else 400
        node = self.node_at(server, path="/inn/${clientid}", body='{"valeu": ${payload.v}}')
        self.send(self.connected(node, "a"), "out", range(5))
        self.shows(node, "out", "waits queuing=5 success=0 failed=0 .*status 400")
        node.kill()
        node.start()
        self.correct(node, '/inn/${clientid}', '/in/${clientid}')
        self.correct(node, "valeu", "value")
        self.shows(node, "out", "on queuing=0 success=5 failed=0")
        self.assertEqual([(path, json.loads(body)) for path, _, body in server.taken], [("/in/a", {"value": n}) for n in range(5)])

    def test_more_bad_messages_than_the_sender_holds_block_no_good_one(self) -> None:
        server = self.served(lambda _path, _headers, body: (400 if body == b"bad" else 200, b""))
        node = self.node_at(server)
        sender = self.connected(node, "a")
        for value in ["bad"] * 257 + [1]:
            sender.publish("out", json.dumps({"v": value}).encode())
        self.shows(node, "out", "success=1 failed=256")
        self.send(sender, "out", [2])
        self.shows(node, "out", "on queuing=0 success=2 failed=257")
        self.assertEqual([body for *_, body in server.asked if body != b"bad"], [b"1", b"2"])

    def test_no_message_is_sent_past_a_forbidden_one_of_its_path(self) -> None:
        """The permission comes right after a retry of the first message, while the second one waits."""
        is_second_queued, is_permitted = threading.Event(), threading.Event()
        taken: list[bytes] = []

        def answer(path: str, _headers: Any, body: bytes) -> tuple[int, bytes]:
            if path == "/open" or (path == "/later" and is_permitted.is_set()):
                taken.append(body)
                return 200, b""
            if is_second_queued.is_set():
                is_permitted.set()
            return 403, b""

        node = self.node_at(self.served(answer), path="/${payload.to}")
        sender = self.connected(node, "a")
        self.send(sender, "out", [b'{"to": "later", "v": 0}', b'{"to": "later", "v": 1}'])
        is_second_queued.set()
        self.shows(node, "out", "queuing=0 success=2 failed=0")
        self.assertEqual(taken, [b"0", b"1"])
        with self.subTest("another path decides about one that stays forbidden"):
            self.send(sender, "out", [b'{"to": "never", "v": 2}'] * 3 + [b'{"to": "open", "v": 3}'])
            self.shows(node, "out", "queuing=0 success=3 failed=3")

    def test_a_key_stands_for_one_body(self) -> None:
        """The server stores the first request and answers 504, after more messages have come. It drops what has a known key."""
        stored: dict[str, bytes] = {}
        published = threading.Event()
        self.addCleanup(published.set)

        def answer(_path: str, headers: Any, body: bytes) -> tuple[int, bytes]:
            is_first = not stored
            stored.setdefault(headers["Idempotency-Key"], body)
            published.wait()
            return 504 if is_first else 200, b""

        node = self.node_at(self.served(answer), body='{"v": ${payload.v}}', batch_size=10)
        sender = self.connected(node, "a")
        self.send(sender, "out", [1])
        until(lambda: stored, 20, node.log)
        self.send(sender, "out", [2, 3, 4])
        published.set()
        self.shows(node, "out", "queuing=0 success=4 failed=0")
        self.assertEqual([one for body in stored.values() for one in json.loads(body)], [{"v": n} for n in (1, 2, 3, 4)])

    def test_a_key_outlives_a_restart_but_not_a_changed_body(self) -> None:
        server = self.served(lambda *_: (503, b""))
        node = self.node_at(server, body="old ${payload.v}")
        self.send(self.connected(node, "a"), "out", [1])
        until(lambda: server.asked, 20, node.log)
        node.kill()
        before = len(server.asked)
        node.start()
        until(lambda: len(server.asked) > before, 20, node.log)
        self.correct(node, "old $", "new $")
        until(lambda: server.asked[-1][3] == b"new 1", 20, node.log)
        pairs = {(headers["Idempotency-Key"], body) for _, _, headers, body in server.asked}
        self.assertEqual((len(pairs), len(dict(pairs))), (2, 2))

    def test_retry_after_is_obeyed(self) -> None:
        times: list[float] = []

        def answer(*_: Any) -> tuple[Any, ...]:
            times.append(time.monotonic())
            return (429, b"", ("Retry-After", "2")) if len(times) == 1 else (200, b"")

        node = self.node_at(self.served(answer))
        self.send(self.connected(node, "a"), "out", [1])
        self.shows(node, "out", "success=1")
        self.assertGreater(times[1] - times[0], 1.9)

    def test_the_queue_of_a_deleted_action_is_shown_and_can_be_discarded(self) -> None:
        server = self.served(lambda *_: (503, b""))
        node = self.node_at(server)
        settings = node.settings
        self.send(self.connected(node, "a"), "out", range(3))
        self.assertNotEqual(node.cli("ctl", "rules", "discard", "http:out").returncode, 0)
        node.kill()
        node.configure({})
        node.start()
        self.shows(node, "out", "deleted queuing=3")
        until(lambda: "action_deleted/http:out" in node.ask("alarms"), 30, node.log)
        self.assertEqual(node.cli("ctl", "rules", "discard", "http:out").stdout, "discarded=3\n")
        self.assertEqual(node.cli("ctl", "rules", "actions").stdout, "")
        node.kill()
        node.configure(settings)
        node.start()
        self.shows(node, "out", "queuing=0 success=0")


class Postgres(ActionCase):
    kind = "pgsql"

    def setUp(self) -> None:
        super().setUp()
        self.db = Database(self)
        self.server = {"server": f"127.0.0.1:{self.db.lock.number}", "database": "postgres"}

    def test_a_misspelled_table_is_corrected_by_the_api(self) -> None:
        """Then the columns are in the wrong order, and a placeholder is misspelled."""
        self.db.ask("CREATE TABLE heat (id serial, client text, t int NOT NULL)")
        node = self.api_node()
        api = node.api
        action = {"type": "pgsql", "name": "row", "connector": "srv", "parameters": {"sql": "INSERT INTO haet (t, client) VALUES (${clientid}, ${tmp})"}}
        self.assertEqual(api.post("/connectors", {"type": "pgsql", "name": "srv", **self.server}).status, 201)
        self.assertEqual(api.post("/actions", action).status, 201)
        self.assertEqual(api.post("/rules", {"id": "rows", "sql": 'SELECT payload.v AS t FROM "row"', "actions": ["pgsql:row"]}).status, 201)
        self.send(self.connected(node, "s1"), "row", range(3))
        for why, sql in (('relation "haet" does not exist', "INSERT INTO heat (t, client) VALUES (${clientid}, ${tmp})"),
                         ("invalid input syntax for type integer", "INSERT INTO heat (t, client) VALUES (${tmp}, ${clientid})"),
                         ("violates not-null constraint", "INSERT INTO heat (t, client) VALUES (${t}, ${clientid})")):
            self.shows(node, "row", "waits queuing=3 success=0 failed=0 .*" + why.replace('"', '.*'))
            status = api.get("/actions/pgsql:row").data
            self.assertEqual(status["status"], "disconnected")
            self.assertIn(why, status["status_reason"])
            self.assertEqual(api.put("/actions/pgsql:row", {**action, "parameters": {"sql": sql}}).status, 200)
        self.shows(node, "row", "on queuing=0 success=3 failed=0")
        self.assertEqual(self.db.ask("SELECT client, t FROM heat ORDER BY id"), ["s1|0", "s1|1", "s1|2"])

    def test_other_rows_decide_about_partitions_and_row_security(self) -> None:
        self.db.ask("CREATE TABLE parted (n int) PARTITION BY RANGE (n); CREATE TABLE guarded (n int); CREATE USER plant;"
                    "GRANT ALL ON parted, guarded TO plant; ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;"
                    "CREATE POLICY small ON guarded WITH CHECK (n < 10)")
        node = self.node_to({**self.server, "username": "plant"},
                            **{name: {"sql": f"INSERT INTO {name} VALUES (${{payload.v}})"} for name in ("parted", "guarded")})
        sender = self.connected(node, "a")
        with self.subTest("a missing partition"):
            self.send(sender, "parted", range(3))
            self.shows(node, "parted", "waits queuing=3 success=0 failed=0 .*no partition")
            self.db.ask("CREATE TABLE part PARTITION OF parted DEFAULT")
            self.shows(node, "parted", "queuing=0 success=3 failed=0")
        with self.subTest("row security"):
            self.send(sender, "guarded", [1, 99, 2])
            self.shows(node, "guarded", "queuing=0 success=2 failed=1")

    def test_a_statement_that_timed_out_is_cancelled(self) -> None:
        self.db.ask("CREATE TABLE heat (n int)")
        lock = self.db.begin("BEGIN; LOCK TABLE heat; SELECT pg_sleep(600)")
        self.addCleanup(lock.wait)
        self.addCleanup(lock.kill)
        until(lambda: self.db.ask("SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'"), 20, "the lock")
        node = self.node_to({**self.server, "request_timeout": "1s"}, row={"sql": "INSERT INTO heat VALUES (${payload.v})"})
        self.send(self.connected(node, "a"), "row", [1])
        self.shows(node, "row", "retried=[1-9].*no answer")
        until(lambda: not self.db.ask("SELECT pid FROM pg_stat_activity WHERE wait_event_type = 'Lock'"), self.patience_s, "a statement is left")
        self.correct(node, '"1s"', '"60s"')
        self.db.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
        self.shows(node, "row", "queuing=0 success=1")


class MySql(ActionCase):
    kind = "mysql"

    def test_a_partition_a_misspelled_table_and_an_idle_connection(self) -> None:
        db = MariaDb(self, "--wait-timeout=1")
        db.ask("CREATE DATABASE plant; CREATE TABLE plant.heat (n INT) PARTITION BY RANGE (n) (PARTITION old VALUES LESS THAN (0))")
        node = self.node_to({"server": f"127.0.0.1:{db.port}", "database": "plant"}, row={"sql": "INSERT INTO haet VALUES (${payload.v})"})
        sender = self.connected(node, "a")
        self.send(sender, "row", range(3))
        self.shows(node, "row", "waits queuing=3 .*doesn't exist")
        self.correct(node, "haet", "heat")
        self.shows(node, "row", "waits queuing=3 success=0 failed=0 .*no partition")
        db.ask("ALTER TABLE plant.heat ADD PARTITION (PARTITION new VALUES LESS THAN (100))")
        self.shows(node, "row", "queuing=0 success=3 failed=0")
        until(lambda: not db.ask("SELECT id FROM information_schema.processlist WHERE db = 'plant'"), 30, "the idle timeout")
        self.send(sender, "row", range(3, 6))
        self.shows(node, "row", "queuing=0 success=6 failed=0")
        self.assertEqual(db.ask("SELECT n FROM plant.heat ORDER BY n"), [str(n) for n in range(6)])

    def test_the_error_with_which_mysql_8_ends_an_idle_connection(self) -> None:
        """MariaDB ends such a connection without a word, so the line sends MySQL's error 4031."""
        db = MariaDb(self)
        db.ask("CREATE DATABASE plant; CREATE TABLE plant.heat (n INT)")
        line = Line(self, db.port)
        node = self.node({**self.settings({"server": f"127.0.0.1:{line.port}", "database": "plant"}, row={"sql": "INSERT INTO heat VALUES (${item})"}),
                          "rule_engine.rules": {"row": {"sql": 'FOREACH payload.v FROM "row"', "actions": ["mysql:row"]}}})
        sender = self.connected(node, "a")
        self.send(sender, "row", [[0]])
        self.shows(node, "row", "queuing=0 success=1 failed=0")
        error = b"\xff" + (4031).to_bytes(2, "little") + b"#HY000The client was disconnected by the server because of inactivity."
        line.say(len(error).to_bytes(3, "little") + b"\x01" + error)
        line.cut()
        line.restore()
        self.send(sender, "row", [[1, 2, 3]])
        self.shows(node, "row", "queuing=0 success=4 failed=0")
        self.assertEqual(db.ask("SELECT n FROM plant.heat ORDER BY n"), ["0", "1", "2", "3"])


class Influx(ActionCase):
    kind = "influxdb"

    def test_a_tls_port_a_wrong_type_and_an_error_that_repeats_the_point(self) -> None:
        db = InfluxDb(self, tls=certs() + "/server")
        db.ask("CREATE DATABASE plant")
        node = self.node_to({"server": f"127.0.0.1:{db.port}", "influxdb_type": "influxdb_api_v1", "database": "plant",
                             "ssl": {"enable": False, "verify": "verify_none"}},
                            heat={"write_syntax": "heat t=${payload.v}i"}, speed={"write_syntax": 'speed note="speed limit exceeded",n=${payload.v}i'})
        sender = self.connected(node, "a")
        with self.subTest("plain HTTP to the port of TLS, and an integer field for fractions"):
            self.send(sender, "heat", [0.5, 1.5])
            self.shows(node, "heat", "waits queuing=2 success=0 failed=0 .*no integer")
            self.correct(node, "heat t=${payload.v}i", "heat t=${payload.v}")
            self.shows(node, "heat", "waits queuing=2 success=0 failed=0 .*(status 400|peer|Empty reply|HTTP/0.9|nsupported protocol)")
        self.correct(node, '"enable": false', '"enable": true')
        with self.subTest("what waited arrives"):
            self.shows(node, "heat", "queuing=0 success=2 failed=0")
        with self.subTest("a point that speaks of a limit"):
            self.send(sender, "speed", [1, "9" * 30, 2])
            self.shows(node, "speed", "queuing=0 success=2 failed=1")


class ToMqtt(ActionCase):
    kind = "mqtt"

    def test_no_message_is_sent_past_a_denied_one_of_its_topic(self) -> None:
        """Such a message would overtake if the permission came just then. Another topic decides about those in the window."""
        server = Mosquitto(self)
        with open(server.folder + "/acl", "w", encoding="utf-8") as file:
            file.write("topic open\n")
        server.kill()
        server.configure(f"acl_file {server.folder}/acl")
        server.start()
        node = self.node_to({"server": f"127.0.0.1:{server.port}", "proto_ver": "v5"}, out={"topic": "${payload.to}", "payload": "${payload.v}"})
        sender = self.connected(node, "a")
        self.send(sender, "out", [b'{"to": "closed", "v": "x"}'])
        self.shows(node, "out", "waits queuing=1 .*Not authorized")
        self.send(sender, "out", [b'{"to": "closed", "v": "xx"}'] * 300)       # more than the sender holds of one client
        denials = server.log().count("(1 bytes)")
        until(lambda: server.log().count("(1 bytes)") >= denials + 2, self.patience_s, server.log)
        self.assertNotIn("(2 bytes)", server.log())
        self.send(sender, "out", [b'{"to": "open", "v": "xxx"}'])
        self.shows(node, "out", "queuing=45 success=1 failed=256")


class ToRedis(ActionCase):
    kind = "redis"
    PUSH = {"command_template": "RPUSH list ${payload.v}"}

    def test_a_user_who_may_only_write(self) -> None:
        """Such a user may not SELECT, nor MULTI. Then another one loses the permission for MULTI while connected."""
        server = Redis(self)
        server.ask("ACL", "SETUSER", "writer", "on", ">hush", "~*", "+@write")
        server.ask("ACL", "SETUSER", "admin", "on", ">hush", "~*", "+@all")
        node = self.node_to({"server": f"127.0.0.1:{server.port}", "username": "writer", "password": "hush"}, out=self.PUSH)
        sender = self.connected(node, "a")
        self.send(sender, "out", range(3))
        self.shows(node, "out", "on queuing=0 success=3 failed=0")
        self.correct(node, "writer", "admin")
        self.send(sender, "out", [3])
        self.shows(node, "out", "on queuing=0 success=4 failed=0")
        server.ask("ACL", "SETUSER", "admin", "-@transaction")
        self.send(sender, "out", range(4, 8))
        self.shows(node, "out", "on queuing=0 success=8 failed=0")
        self.assertEqual(server.ask("LRANGE", "list", "0", "-1"), [str(n) for n in range(8)])

    def test_another_key_decides_about_a_denied_one(self) -> None:
        server = Redis(self)
        server.ask("ACL", "SETUSER", "writer", "on", ">hush", "~open", "+@all")
        node = self.node_to({"server": f"127.0.0.1:{server.port}", "username": "writer", "password": "hush"},
                            out={"command_template": "RPUSH ${payload.v} x"})
        sender = self.connected(node, "a")
        self.send(sender, "out", ["closed"] * 3)
        self.shows(node, "out", "waits queuing=3 success=0 failed=0")
        self.send(sender, "out", ["open"])
        self.shows(node, "out", "on queuing=0 success=1 failed=3")

    def test_a_key_on_another_node_of_a_cluster_waits(self) -> None:
        buses = [Port(), Port()]
        for bus in buses:
            self.addCleanup(bus.free)
        first, second = (Redis(self, "--cluster-enabled", "yes", "--cluster-port", str(bus.number)) for bus in buses)
        second.ask("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
        first.ask("CLUSTER", "MEET", "127.0.0.1", str(second.port), str(buses[1].number))
        until(lambda: "MOVED" in first.ask("GET", "list")[0] and "cluster_state:ok" in second.ask("CLUSTER", "INFO"), 30, first.log)
        node = self.node_to({"server": f"127.0.0.1:{first.port}"}, out=self.PUSH)
        self.send(self.connected(node, "a"), "out", range(3))
        self.shows(node, "out", "waits queuing=3 success=0 failed=0 .*Redis Cluster")
        self.correct(node, f":{first.port}", f":{second.port}")
        self.shows(node, "out", "queuing=0 success=3 failed=0")


class ToKafka(ActionCase):
    kind = "kafka"

    def test_a_batch_that_is_too_large_is_split(self) -> None:
        """The messages wait for the server, which refuses their first batch."""
        server = Kafka(self)
        server.topic("heat")
        server.go_away()
        node = self.node_to({"bootstrap_hosts": server.hosts}, out={"topic": "heat", "value": "${payload.v}"})
        self.send(self.connected(node, "a"), "out", range(20))
        node.kill()
        server.refuse(10)
        server.come_back()
        node.start()
        self.shows(node, "out", "queuing=0 success=20 failed=0")

    def test_messages_stay_in_order_while_their_topic_is_denied(self) -> None:
        """The permission comes after one, two or three refusals, so once right after a retry of the first message."""
        topic_authorization_failed = 29
        server = Kafka(self)
        server.topic("heat")
        node = self.node_to({"bootstrap_hosts": server.hosts}, out={"topic": "${payload.to}", "value": "${payload.v}"})
        sender = self.connected(node, "a")
        for refusals in (1, 2, 3):
            server.refuse(*[topic_authorization_failed] * refusals)
            self.send(sender, "out", [b'{"to": "heat", "v": %d}' % (2 * refusals - 2)])
            self.shows(node, "out", f"(waits queuing=1 .*uthorization failed|success={2 * refusals - 1} )")
            self.send(sender, "out", [b'{"to": "heat", "v": %d}' % (2 * refusals - 1)])
            self.shows(node, "out", f"queuing=0 success={2 * refusals} failed=0")
        self.assertEqual([value for _, value in server.messages("heat")], [b"%d" % n for n in range(6)])
