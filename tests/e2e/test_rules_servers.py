# SPDX-License-Identifier: Apache-2.0
"""Rules that write to databases, queues and brokers: real servers that are away, slow, full, refuse and start again."""
import json

from api import ApiCase
from harness import until
from servers import Database, InfluxDb, Kafka, MariaDb, Mosquitto, Redis
from test_rules import Receiver

EVIL = "x'); DROP TABLE heat; --"


class ToServer(ApiCase):
    def rule(self, kind, connector, parameters, sql='SELECT payload.n AS n, payload.t AS t, clientid FROM "t"'):
        return self.node({"rule_engine.connectors": {kind: {"srv": connector}},
                          "rule_engine.actions": {kind: {"out": {"connector": "srv", "parameters": parameters}}},
                          "rule_engine.rules": {"all": {"sql": sql, "actions": [f"{kind}:out"]}}})

    def publish(self, client, numbers, **more):
        for n in numbers:
            client.publish("t", json.dumps({"n": n, **more}).encode(), qos=1, expect=(0,))

    def counts(self, node, text):
        until(lambda: text in node.ask("rules", "actions"), 60, lambda: node.ask("rules", "actions") + node.log())

    def away(self, node, server, sender, numbers):
        """The server is killed, messages come, the node is killed, and both come back."""
        server.kill()
        self.publish(sender, numbers)
        node.kill()
        node.start()
        server.start()

    def waits(self, node, sender, numbers, why):
        """The server takes none of these for a reason that passes: the publisher does not notice, an operator does."""
        self.publish(sender, numbers)
        self.counts(node, f"out waits queuing={len(numbers)} ")
        self.counts(node, why)

    def slow(self, node, server, came):
        """The server says nothing for longer than it may."""
        sender = self.connected(node, "a")
        self.publish(sender, range(5))
        self.counts(node, "out on queuing=0 success=5")
        server.freeze()
        self.waits(node, sender, range(5, 20), "why=")
        server.thaw()
        self.counts(node, "out on queuing=0 success=20")
        self.in_order(came(), 20)

    def in_order(self, numbers, total):
        """Each came, in order; what came twice did so behind its first time."""
        self.assertEqual(list(dict.fromkeys(numbers)), list(range(total)))


class Guarded(Receiver):
    """One page, for those who have the token."""

    def answer(self, path, headers, body):
        if path != "/in":
            return 404, b"no such page"
        return super().answer(path, headers, body) if headers["Authorization"] == "Bearer right" else (403, b"no such token")


class ToHttp(ToServer):
    def test_a_wrong_path_and_a_wrong_token_are_waited_for(self):
        """Until somebody mends them, in the action."""
        server = Guarded(self)
        parameters = {"path": "/out", "headers": {"Authorization": "Bearer wrong"}, "body": "${n}"}
        node = self.rule("http", {"url": f"http://127.0.0.1:{server.port}"}, parameters)
        self.waits(node, self.connected(node, "a"), range(5), "404: no such page")
        for wrong, right, then in (("/out", "/in", "403: no such token"), ("Bearer wrong", "Bearer right", "queuing=0 success=5 failed=0")):
            settings = json.loads(json.dumps(node.settings).replace(wrong, right))
            node.configure(settings)
            self.assertEqual(node.cli("ctl", "reload").returncode, 0)
            self.counts(node, then)
        self.assertEqual(server.bodies(), list(range(5)))

    def test_a_long_header(self):
        """As tokens are that name many rights."""
        server, token = Receiver(self), "Bearer " + "x" * 6000
        node = self.rule("http", {"url": f"http://127.0.0.1:{server.port}", "headers": {"Authorization": token}}, {"path": "/in", "body": "${n}"})
        self.publish(self.connected(node, "a"), [1])
        until(lambda: server.bodies() == [1], 20, node.log)
        self.assertEqual(server.server.asked[0][2]["Authorization"], token)

    def test_one_that_is_not_found_is_given_up(self):
        """The server takes what comes behind it: so it is to blame, and not the path."""
        server = Receiver(self)
        server.status = lambda body: 404 if int(body) % 5 == 3 else 200
        node = self.rule("http", {"url": f"http://127.0.0.1:{server.port}"}, {"path": "/in", "body": "${n}"})
        self.publish(self.connected(node, "a"), range(20))
        self.counts(node, "queuing=0 success=16 failed=4")
        self.assertEqual(server.bodies(), [n for n in range(20) if n % 5 != 3])
        until(lambda: "action gives up action=http:out messages=" in node.log(), 20, node.log)

    def test_a_server_that_takes_nothing_is_an_alarm(self):
        server = Receiver(self)
        node = self.rule("http", {"url": f"http://127.0.0.1:{server.port}"}, {"path": "/in", "body": "${n}"})
        alarms = lambda: node.cli("ctl", "alarms").stdout     # noqa: E731
        server.status = lambda body: 503
        self.publish(self.connected(node, "a"), [1])
        until(lambda: "Alarm(action_waits/http:out, message=Messages wait on disk" in alarms(), 90, node.log)
        server.status = lambda body: 200
        until(lambda: "action_waits" not in alarms(), 60, node.log)
        self.assertEqual(server.bodies(), [1])


class ToMySql(ToServer):
    def test_rows_come_though_the_database_was_away(self):
        server = MariaDb(self)
        server.ask("CREATE DATABASE plant; CREATE TABLE plant.heat (id INT AUTO_INCREMENT PRIMARY KEY, client TEXT, n INT CHECK (n < 1000), t DOUBLE)")
        node = self.rule("mysql", {"server": f"127.0.0.1:{server.port}", "database": "plant", "username": "root"},
                         {"sql": "INSERT INTO heat (client, n, t) VALUES (${clientid}, ${n}, ${t})"})
        sender = self.connected(node, EVIL)
        self.publish(sender, [*range(29), 5000, 29], t=2.5)
        until(lambda: server.ask("SELECT count(*) FROM plant.heat") == ["30"], 20, node.log)
        self.counts(node, "failed=1")
        self.away(node, server, sender, range(30, 60))
        until(lambda: "59" in server.ask("SELECT n FROM plant.heat"), 60, node.log)
        self.in_order([int(n) for n in server.ask("SELECT n FROM plant.heat ORDER BY id")], 60)
        self.assertEqual(server.ask("SELECT DISTINCT client, t IS NULL FROM plant.heat ORDER BY 2"), [f"{EVIL}\t0", f"{EVIL}\t1"])

    def test_a_lock_is_waited_for(self):
        server = MariaDb(self, "--innodb-lock-wait-timeout=1")
        server.ask("CREATE DATABASE plant; CREATE TABLE plant.last (client VARCHAR(50) PRIMARY KEY, n INT); INSERT INTO plant.last VALUES ('a', 0)")
        node = self.rule("mysql", {"server": f"127.0.0.1:{server.port}", "database": "plant", "username": "root"},
                         {"sql": "REPLACE INTO last VALUES (${clientid}, ${n})"})
        lock = server.begin("BEGIN; UPDATE plant.last SET n = 1 WHERE client = 'a'; SELECT SLEEP(4); ROLLBACK")
        until(lambda: "SLEEP" in " ".join(server.ask("SHOW FULL PROCESSLIST")), 20, "the lock")
        self.publish(self.connected(node, "a"), [7])
        self.publish(self.connected(node, "b"), [8])
        until(lambda: server.ask("SELECT n FROM plant.last ORDER BY client") == ["7", "8"], 30, node.log)
        lock.wait()
        self.counts(node, "failed=0")

    def to_plant(self, server, sql):
        server.ask("CREATE USER plant; GRANT INSERT ON plant.heat TO plant")
        return self.rule("mysql", {"server": f"127.0.0.1:{server.port}", "database": "plant", "username": "plant"}, {"sql": sql})

    def test_a_full_table_is_waited_for(self):
        """As it is of InnoDB when its disk is full: the same error, of a table that may have 16 KB."""
        server = MariaDb(self, "--max-heap-table-size=16K")
        server.ask("CREATE DATABASE plant; CREATE TABLE plant.heat (n INT, note CHAR(200)) ENGINE=MEMORY")
        while server.client("INSERT INTO plant.heat VALUES (-1, '')").returncode == 0:
            pass
        node = self.to_plant(server, "INSERT INTO heat VALUES (${n}, '')")
        self.waits(node, self.connected(node, "a"), range(3), "is full")
        server.ask("DELETE FROM plant.heat")
        until(lambda: server.ask("SELECT n FROM plant.heat") == ["0", "1", "2"], 60, node.log)

    def test_what_an_operator_can_mend_is_waited_for(self):
        """A copy that only reads, a right and a table that are missing; but not a value that never fits."""
        server = MariaDb(self, "--max-allowed-packet=16K")
        server.ask("CREATE DATABASE plant; CREATE TABLE plant.heat (id INT AUTO_INCREMENT PRIMARY KEY, n INT, note TEXT)")
        node = self.to_plant(server, "INSERT INTO heat (n, note) VALUES (${n}, ${t})")
        sender = self.connected(node, "a")
        for i, (harm, mend, why) in enumerate((
                ("SET GLOBAL read_only = 1", "SET GLOBAL read_only = 0", "--read-only"),
                ("REVOKE INSERT ON plant.heat FROM plant", "GRANT INSERT ON plant.heat TO plant", "denied"),
                ("RENAME TABLE plant.heat TO plant.cold", "RENAME TABLE plant.cold TO plant.heat", "doesn't exist"))):
            with self.subTest(harm):
                server.ask(harm)
                self.waits(node, sender, (2 * i, 2 * i + 1), why)
                server.ask(mend)
                self.counts(node, f"queuing=0 success={2 * i + 2} failed=0")
        self.in_order([int(n) for n in server.ask("SELECT n FROM plant.heat ORDER BY id")], 6)
        self.publish(sender, [6], t="x" * 20000)
        self.publish(sender, [7])
        self.counts(node, "success=7 failed=1")


class ToPostgres(ToServer):
    def to_plant(self, database, sql, **more):
        database.ask("CREATE USER plant")
        return self.rule("pgsql", {"server": f"127.0.0.1:{database.lock.number}", "database": "postgres", "username": "plant", **more}, {"sql": sql})

    def test_rows_come_though_the_database_was_away(self):
        database = Database(self)
        database.ask("CREATE TABLE heat (id serial, client text, n int CHECK (n < 1000), t float8)")
        node = self.to_plant(database, "INSERT INTO heat (client, n, t) VALUES (${clientid}, ${n}, ${t})")
        database.ask("GRANT ALL ON heat, heat_id_seq TO plant")
        sender = self.connected(node, EVIL)
        self.publish(sender, [*range(29), 5000, 29], t=2.5)
        self.counts(node, "success=30 failed=1")
        self.away(node, database, sender, range(30, 60))
        self.counts(node, "queuing=0 success=30 failed=0")
        self.in_order([int(n) for n in database.ask("SELECT n FROM heat ORDER BY id")], 60)
        self.assertEqual(database.ask("SELECT DISTINCT t FROM heat WHERE client LIKE '%DROP TABLE%' ORDER BY t"), ["2.5"])

    def test_a_full_disk_is_waited_for(self):
        database = Database(self, has_small_disk=True)
        database.ask(f"CREATE TABLESPACE small LOCATION '{database.small}'")
        for name in ("heat", "rest"):
            database.ask(f"CREATE TABLE {name} (n int, note text) TABLESPACE small")
            database.ask(f"ALTER TABLE {name} ALTER note SET STORAGE EXTERNAL")
        database.ask("DO $$ BEGIN LOOP BEGIN INSERT INTO rest VALUES (0, repeat('x', 100000)); EXCEPTION WHEN disk_full THEN EXIT; END; END LOOP; END $$")
        node = self.to_plant(database, "INSERT INTO heat VALUES (${n}, repeat('x', 300000))")
        database.ask("GRANT INSERT ON heat TO plant")
        self.waits(node, self.connected(node, "a"), range(3), "No space left on device")
        database.ask("DROP TABLE rest")
        until(lambda: database.ask("SELECT n FROM heat") == ["0", "1", "2"], 60, node.log)

    def test_what_an_operator_can_mend_is_waited_for(self):
        """A table and a right that are missing, a copy that only reads, a lock that is held for longer than an answer may take."""
        database = Database(self)
        node = self.to_plant(database, "INSERT INTO heat (n) VALUES (${n})", request_timeout="1s")
        sender = self.connected(node, "a")
        self.waits(node, sender, (0, 1), "does not exist")
        database.ask("CREATE TABLE heat (id serial, n int)")
        self.counts(node, "permission denied")
        database.ask("GRANT ALL ON heat, heat_id_seq TO plant")
        until(lambda: database.ask("SELECT n FROM heat ORDER BY id") == ["0", "1"], 60, node.log)
        database.ask("ALTER USER plant SET default_transaction_read_only = on")
        database.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE usename = 'plant'")
        self.waits(node, sender, (2, 3), "read-only transaction")
        database.ask("ALTER USER plant RESET default_transaction_read_only")
        self.counts(node, "queuing=0 success=4 failed=0")
        lock = database.begin("BEGIN; LOCK TABLE heat; SELECT pg_sleep(600)")
        until(lambda: "pg_sleep" in " ".join(database.ask("SELECT query FROM pg_stat_activity WHERE wait_event = 'PgSleep'")), 20, "the lock")
        self.waits(node, sender, (4, 5), "no answer")
        database.ask("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE wait_event = 'PgSleep'")
        lock.wait()
        self.counts(node, "queuing=0 success=6 failed=0")
        self.in_order([int(n) for n in database.ask("SELECT n FROM heat ORDER BY id")], 6)


class ToMqtt(ToServer):
    """Mosquitto as the other broker."""

    def to(self, server, payload="${n}", **more):
        return self.rule("mqtt", {"server": f"127.0.0.1:{server.port}", "request_timeout": "1s", **more}, {"topic": "up", "payload": payload})

    def listener(self, server):
        """Its answer: what has come so far."""
        listener = self.connected(server, "listener")
        listener.subscribe("up")
        return lambda: [int(packet.payload) for packet in listener.barrier()]

    def test_a_slow_broker(self):
        server = Mosquitto(self)
        came = self.listener(server)
        self.slow(self.to(server), server, came)

    def test_a_full_broker_is_waited_for(self):
        """It has no memory for more, and ends connections."""
        server = Mosquitto(self, "memory_limit 400000")
        filler = self.connected(server, "filler")
        filler.publish("rest/1", b"x" * 90000, qos=1, retain=True)
        filler.publish("rest/2", b"x" * 90000, qos=1, retain=True)
        node = self.to(server, "${t}")
        self.publish(self.connected(node, "a"), [1], t="x" * 90000)
        self.counts(node, "out waits queuing=1 ")
        for topic in ("rest/1", "rest/2"):
            filler.publish(topic, b"", qos=1, retain=True)
        self.counts(node, "queuing=0 success=1 failed=0")

    def test_a_right_is_waited_for(self):
        server = Mosquitto(self)
        rights = server.folder + "/acl"
        with open(rights, "w", encoding="utf-8") as file:
            file.write("topic read up/#\n")
        server.configure(f"acl_file {rights}")
        came = self.listener(server)
        node = self.to(server, proto_ver="v5")
        self.waits(node, self.connected(node, "a"), (0, 1), "Not authorized")
        with open(rights, "w", encoding="utf-8") as file:
            file.write("topic up/#\n")
        server.configure(f"acl_file {rights}")
        self.counts(node, "queuing=0 success=2 failed=0")
        self.in_order(came(), 2)

    def test_one_that_ends_the_connection_holds_up_no_others(self):
        """Before MQTT 5 a broker has no other word for a message that it does not take."""
        server = Mosquitto(self, "max_packet_size 2000")
        node = self.to(server, "${t}", proto_ver="v4")
        server.kill()
        self.publish(self.connected(node, "a"), [0], t="x" * 5000)
        for name in "bcd":
            self.publish(self.connected(node, name), range(5), t="")
        server.start()
        self.counts(node, "queuing=1 success=15 failed=0")

    def test_one_that_always_ends_the_connection_is_given_up(self):
        """After a minute, when the broker takes the next message of the same client."""
        server = Mosquitto(self, "max_packet_size 2000")
        came, node = self.listener(server), self.to(server, "${t}", proto_ver="v4")
        sender = self.connected(node, "a")
        self.publish(sender, [0], t="x" * 5000)
        for n in range(5):
            self.publish(sender, [n], t=n)
        figures = lambda: node.cli("ctl", "rules", "actions").stdout     # noqa: E731
        until(lambda: "queuing=0 success=5 failed=1" in figures(), 150, lambda: figures() + node.log())
        self.in_order(came(), 5)
        until(lambda: "action gives up action=mqtt:out messages=1 " in node.log(), 20, node.log)


class ToRedis(ToServer):
    def test_a_slow_server(self):
        server = Redis(self)
        self.slow(self.rule("redis", {"server": f"127.0.0.1:{server.port}", "request_timeout": "1s"}, {"command_template": "RPUSH list ${n}"}),
                  server, lambda: [int(n) for n in server.ask("LRANGE", "list", "0", "-1")])

    def test_commands_come_though_the_server_was_away(self):
        server = Redis(self, "--requirepass", "hush")
        ask = lambda *words: server.ask(*words, options=("-a", "hush", "--no-auth-warning"))     # noqa: E731
        node = self.rule("redis", {"server": f"127.0.0.1:{server.port}", "password": "hush", "database": 2},
                         {"command_template": ["RPUSH", "from ${clientid}", "${n}"]})
        sender = self.connected(node, "a b")
        ask("-n", "2", "SET", "from odd", "no list")
        self.publish(self.connected(node, "odd"), [1])
        self.counts(node, "WRONGTYPE")
        self.publish(sender, range(30))
        until(lambda: len(ask("-n", "2", "LRANGE", "from a b", "0", "-1")) == 30, 20, node.log)
        self.counts(node, "failed=1")
        self.away(node, server, sender, range(30, 60))
        until(lambda: "59" in ask("-n", "2", "LRANGE", "from a b", "0", "-1"), 60, node.log)
        self.in_order([int(n) for n in ask("-n", "2", "LRANGE", "from a b", "0", "-1")], 60)
        self.assertNotIn("hush", node.log())

    def test_a_password_of_digits(self):
        """Nothing in the file says that it is a text."""
        server = Redis(self, "--requirepass", "271828")
        node = self.rule("redis", {"server": f"127.0.0.1:{server.port}", "password": 271828}, {"command_template": ["SETEX", "last", 600, "${n}"]})
        self.publish(self.connected(node, "a"), [7])
        self.counts(node, "queuing=0 success=1 failed=0")
        self.assertEqual(server.ask("GET", "last", options=("-a", "271828", "--no-auth-warning")), ["7"])

    def test_a_full_server_is_waited_for(self):
        server = Redis(self, "--maxmemory", "1")
        node = self.rule("redis", {"server": f"127.0.0.1:{server.port}"}, {"command_template": "RPUSH list ${n}"})
        self.publish(self.connected(node, "a"), range(5))
        until(lambda: "OOM" in node.log(), 20, node.log)
        self.assertEqual(server.ask("LLEN", "list"), ["0"])
        server.ask("CONFIG", "SET", "maxmemory", "0")
        until(lambda: server.ask("LRANGE", "list", "0", "-1") == [str(n) for n in range(5)], 40, node.log)


class ToInflux(ToServer):
    def to_plant(self, server, **more):
        server.ask("CREATE DATABASE plant")
        return self.rule("influxdb", {"server": f"127.0.0.1:{server.port}", "influxdb_type": "influxdb_api_v1", "database": "plant", **more},
                         {"write_syntax": "heat,client=${clientid} n=${n}i"})

    def test_a_slow_server(self):
        server = InfluxDb(self)
        self.slow(self.to_plant(server, request_timeout="1s"), server, lambda: [row[1] for row in server.ask("SELECT n FROM heat")])

    def test_a_full_server_is_waited_for(self):
        """It may have no more series; those that it has go on."""
        server = InfluxDb(self, series_max=2)
        node = self.to_plant(server)
        first, second, third = (self.connected(node, name) for name in "abc")
        self.publish(first, [1])
        self.publish(second, [1])
        self.counts(node, "success=2")
        self.waits(node, third, [1], "limit exceeded")
        self.publish(first, [2])
        self.counts(node, "queuing=1 success=3 failed=0")
        server.ask("DROP SERIES FROM heat WHERE client = 'b'")
        self.counts(node, "queuing=0 success=4 failed=0")

    def test_points_come_though_the_server_was_away(self):
        server = InfluxDb(self)
        server.ask("CREATE DATABASE plant")
        node = self.rule("influxdb", {"server": f"127.0.0.1:{server.port}", "influxdb_type": "influxdb_api_v1", "database": "plant"},
                         {"write_syntax": 'heat,client=${clientid},room=${room} n=${n}i,t=${t},what="n is ${n}",word=${clientid}'})
        sender = self.connected(node, 'a, "b"=c')
        self.publish(sender, range(30), t=21.5)
        until(lambda: len(server.ask("SELECT n FROM heat")) == 30, 20, node.log)
        self.assertEqual(server.ask("SELECT client, n, t, what, word FROM heat")[3][1:], ['a, "b"=c', 3, 21.5, "n is 3", 'a, "b"=c'])
        self.publish(sender, ["no number", 30])
        self.counts(node, "queuing=0 success=31 failed=1")
        self.away(node, server, sender, range(31, 60))
        until(lambda: len(server.ask("SELECT n FROM heat")) == 60, 60, node.log)
        self.in_order([row[1] for row in server.ask("SELECT n FROM heat")], 60)


class ToKafka(ToServer):
    def test_messages_come_though_the_server_was_away(self):
        server = Kafka(self)
        server.topic("heat")
        node = self.rule("kafka", {"bootstrap_hosts": server.hosts}, {"topic": "heat", "value": "${n}", "headers": {"from": "${clientid}"}})
        sender = self.connected(node, "a")
        self.publish(sender, range(30))
        self.counts(node, "success=30")
        self.assertEqual(server.messages("heat"), [(b"a", str(n).encode()) for n in range(30)])
        server.go_away()
        self.publish(sender, range(30, 60))
        node.kill()
        node.start()
        server.come_back()
        self.counts(node, "success=30")
        self.in_order([int(value) for _, value in server.messages("heat")], 60)

    def test_a_slow_server_that_refuses(self):
        server = Kafka(self)
        server.topic("heat", 4)
        node = self.rule("kafka", {"bootstrap_hosts": server.hosts, "request_timeout": "3s"}, {"topic": "heat", "value": "${n}"})
        server.slow(300)
        server.refuse(6, 6, 7)      # no leader, twice; a time-out
        self.publish(self.connected(node, "a"), range(20))
        self.publish(self.connected(node, "b"), range(20))
        self.counts(node, "success=40")
        server.slow(0)
        got = server.messages("heat", partitions=4)
        for client in (b"a", b"b"):
            self.in_order([int(value) for key, value in got if key == client], 20)
        server.refuse(10)           # too large, once
        self.publish(self.connected(node, "a"), [20])
        self.counts(node, "queuing=0 success=41 failed=0")
        server.refuse(29, 56)       # no right to the topic yet; a full disk
        self.publish(self.connected(node, "a"), [21])
        self.counts(node, "queuing=0 success=42 failed=0")
