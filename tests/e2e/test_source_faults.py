# SPDX-License-Identifier: Apache-2.0
"""User sources whose queries fail, and whose connections go bad, with real PostgreSQL, MariaDB, Redis and OpenLDAP servers."""
import concurrent.futures
from typing import Callable

from harness import Node, Port, until
from servers import Redis, TcpProxy
from user_sources import BAD_PASSWORD, UNAVAILABLE, Directory, Keys, MySql, Postgres, SourceCase, sha256

USER = "SELECT username, password_hash, salt FROM mqtt_user"


def await_state(node: Node, text: str) -> None:
    """Waits until `auth sources` has the text, and the alarm agrees."""
    until(lambda: text in node.ask("auth", "sources") and ("user_source" in node.ask("alarms", "list")) == (text != "db ok"),
          30, lambda: node.ask("auth", "sources") + node.log())


def broken_query_check(self: SourceCase, node: Node, name: str, spoil: Callable[[], object], mend: Callable[[], object], error: str) -> None:
    """An error of the database is an outage, and ends without a further login."""
    client = self.login(node, name)
    spoil()
    try:
        self.assertEqual(self.code(node, name), UNAVAILABLE)
        node.ask("auth", "refresh")
        await_state(node, error)
        self.logged(node, error)
        self.assertTrue(self.may(client, "t"))
    finally:
        mend()
    await_state(node, "db ok")
    self.assertTrue(self.may(client, "t"))


def odd_names_check(self: SourceCase, node: Node, *names: str) -> None:
    """A stranger raises no alarm, and does not open the breaker."""
    for name in names * 6:
        self.assertEqual(self.code(node, name), BAD_PASSWORD, name)
        self.assertRegex(node.ask("auth", "sources"), "^db ok", name)


def connections_check(self: SourceCase) -> None:
    """Connections have keepalives, a login survives one that a firewall has dropped, and old ones are replaced."""
    self.store.add("fay")
    proxy = TcpProxy(self, int(self.store.at["server"].split(":")[1]))
    node = self.node_with(server=proxy.address, request_timeout="3s", connection_max_age="4s")
    self.login(node, "fay")
    until(proxy.has_keepalives, 20, "keepalives")
    proxy.forget()
    self.assertEqual([self.code(node, "fay") for _ in range(3)], [0] * 3)
    before = proxy.accepted
    until(lambda: proxy.accepted > before, 30, node.log)


class FaultsOfPostgres(SourceCase):
    kind = Postgres
    test_connections = connections_check

    def test_a_setting_that_cannot_be_cast(self) -> None:
        self.store.add("anna")
        self.store.allow("anna", "t")
        self.store.ask("CREATE TABLE setting AS SELECT '1 day' AS ttl")
        query = "SELECT username, password_hash, salt, (SELECT ttl FROM setting)::interval FROM mqtt_user WHERE username = ${username}"
        node = self.node_with(user_query=query)
        broken_query_check(self, node, "anna", lambda: self.store.ask("UPDATE setting SET ttl = 'hidden'"),
                           lambda: self.store.ask("UPDATE setting SET ttl = '1 day'"), "for type interval (SQLSTATE 22007)")
        self.assertNotIn("hidden", node.log())

    def test_the_success_of_others_does_not_end_the_alarm(self) -> None:
        for name in ("bert", "carl"):
            self.store.add(name)
        self.store.ask("CREATE TABLE quota AS SELECT 'bert' AS name, 'many' AS n")
        node = self.node_with(user_query="SELECT password_hash, salt, n::int FROM mqtt_user LEFT JOIN quota ON name = username WHERE username = ${username}")
        self.assertEqual([self.code(node, name) for name in ("bert", "carl", "bert", "carl")], [UNAVAILABLE, 0] * 2)
        await_state(node, "22P02")
        self.store.ask("UPDATE quota SET n = '7'")
        await_state(node, "db ok")

    def test_names_that_a_column_cannot_hold(self) -> None:
        self.store.ask(f"CREATE TABLE numbered AS SELECT 7 AS id, '\\xab'::bytea AS mac, '{sha256('secret')}' AS password_hash;"
                       "CREATE FUNCTION hash_of(name text) RETURNS text LANGUAGE plpgsql AS"
                       " 'DECLARE n int := name; BEGIN RETURN (SELECT password_hash FROM numbered WHERE id = n); END'")
        queries = ["SELECT password_hash FROM numbered WHERE id = ${username}", "SELECT hash_of(${username}) AS password_hash WHERE hash_of(${username}) > ''",
                   "SELECT password_hash FROM numbered WHERE mac = decode(${username}, 'hex')"]
        node = self.node({"user_sources": {f"db{n or ''}": {**self.store.at, "request_timeout": "30s", "user_query": q} for n, q in enumerate(queries)}})
        odd_names_check(self, node, "stranger", "99999999999")
        self.assertEqual([self.code(node, "7"), self.code(node, "ab")], [0, 0])
        odd_names_check(self, node, "stranger")
        self.assertNotIn("failing", node.ask("auth", "sources"))

    def test_more_logins_than_the_role_has_connections(self) -> None:
        self.store.add("dora")
        self.store.ask("CREATE ROLE narrow LOGIN CONNECTION LIMIT 2; GRANT SELECT ON mqtt_user, mqtt_acl TO narrow")
        node = self.node_with(username="narrow", user_query=USER + ", pg_sleep(0.05) WHERE username = ${username}")
        with concurrent.futures.ThreadPoolExecutor(12) as threads:
            self.assertEqual(list(threads.map(lambda _: self.code(node, "dora"), range(36))), [0] * 36)

    def test_padding_and_notices(self) -> None:
        self.store.ask(f"CREATE TABLE padded AS SELECT 'emil'::char(32) AS username, '{sha256('secret')}'::char(80) AS password_hash;"
                       "CREATE FUNCTION chat() RETURNS bool LANGUAGE plpgsql AS 'BEGIN RAISE NOTICE ''chatter''; RETURN true; END'")
        self.store.allow("emil", "t")
        node = self.node_with(user_query="SELECT * FROM padded WHERE username = ${username} AND chat()")
        self.assertTrue(self.may(self.login(node, "emil"), "t"))
        self.assertNotIn("chatter", node.log())


class FaultsOfMySql(SourceCase):
    kind = MySql
    test_connections = connections_check

    def test_a_join_of_two_collations(self) -> None:
        self.store.add("jürgen")
        self.store.allow("jürgen", "t")
        self.store.ask("CREATE TABLE owner (name VARCHAR(100)); INSERT INTO owner VALUES ('jürgen')")
        node = self.node_with(user_query=USER + " JOIN owner ON name = username WHERE username = ${username}")
        convert = "ALTER TABLE owner CONVERT TO CHARACTER SET utf8mb4 COLLATE "
        broken_query_check(self, node, "jürgen", lambda: self.store.ask(convert + "utf8mb4_unicode_ci"),
                           lambda: self.store.ask(convert + "utf8mb4_general_ci"), "Illegal mix of collations")

    def test_names_that_a_column_cannot_hold(self) -> None:
        self.store.ask("CREATE TABLE latin (username VARCHAR(20), password_hash TEXT) CHARACTER SET latin1")
        odd_names_check(self, self.node_with(user_query="SELECT * FROM latin WHERE username IN (${username}, 'a') OR username = ${username}"), "名字")

    def test_a_server_without_autocommit(self) -> None:
        self.store.add("gina")
        self.store.ask("SET GLOBAL autocommit = 0")
        self.addCleanup(self.store.ask, "SET GLOBAL autocommit = 1")
        node = self.node_with(pool_size=1)
        self.assertEqual(self.code(node, "gina"), 0)
        self.store.ask("DELETE FROM mqtt_user WHERE username = 'gina'; COMMIT")
        self.assertEqual(self.code(node, "gina"), BAD_PASSWORD)


class FaultsOfLdap(SourceCase):
    kind = Directory
    test_connections = connections_check

    def test_a_base_that_is_missing(self) -> None:
        def rename(old: str, new: str) -> None:
            self.store.server.change(f"ou={old},dc=test", "modrdn", ("newrdn", f"ou={new}"), ("deleteoldrdn", "1"))
        self.store.server.add("ou=fleet,dc=test", objectClass="organizationalUnit", ou="fleet")
        self.store.server.add("cn=hugo,ou=fleet,dc=test", objectClass="device", cn="hugo", uid="hugo", userPassword="secret", mqttPubSubTopic="t")
        node = self.node_with(base_dn="ou=fleet,dc=test")
        broken_query_check(self, node, "hugo", lambda: rename("fleet", "away"), lambda: rename("away", "fleet"), "No such object")

    def test_names_in_the_base(self) -> None:
        odd_names_check(self, self.node_with(base_dn="dc=${username},dc=test"), "stranger", "名字")

    def test_a_very_long_name(self) -> None:
        """The search is anonymous, for which the server takes only small requests."""
        node = self.node_with(username="", password="", base_dn="dc=${clientid},dc=test", filter="(|" + "(uid=${username})" * 5 + ")")
        odd_names_check(self, node, "(" * 60000)


class FaultsOfRedis(SourceCase):
    kind = Keys
    test_connections = connections_check

    def test_keys_of_another_type(self) -> None:
        self.store.add("ida")
        self.store.allow("ida", "t")
        self.store.ask("SADD", "mqtt_user:all", "ida")
        node = self.node_with()
        odd_names_check(self, node, "all")

        def mend() -> None:
            self.store.ask("RENAME", "kept", "mqtt_user:ida")

        def spoil() -> None:
            self.store.ask("EVAL", "redis.call('RENAME', KEYS[1], 'kept'); redis.call('SET', KEYS[1], 'x')", "1", "mqtt_user:ida")
        broken_query_check(self, node, "ida", spoil, mend, "WRONGTYPE")

    def test_a_failover_behind_a_proxy(self) -> None:
        """The old primary stays up: first with outdated rows, and then as a replica without a link."""
        self.store.add("jan")
        old = Redis(self, "--requirepass", "hush", "--replica-serve-stale-data", "no")
        proxy = TcpProxy(self, old.port)
        aging = self.node_with(server=proxy.address, connection_max_age="1s")
        lasting = self.node_with(server=proxy.address, connection_max_age="infinity")
        self.assertEqual([self.code(aging, "jan"), self.code(lasting, "jan")], [BAD_PASSWORD] * 2)
        proxy.target = self.store.server.port
        self.await_login(aging, "jan")
        self.assertEqual(self.code(lasting, "jan"), BAD_PASSWORD)
        closed = Port()
        self.addCleanup(closed.free)
        self.assertEqual(old.ask("REPLICAOF", "127.0.0.1", str(closed.number), options=("-a", "hush")), ["OK"])
        self.assertEqual(self.code(lasting, "jan"), 0)

    def test_servers_that_refuse_and_a_user_without_a_password(self) -> None:
        self.store.add("kai")
        self.store.ask("ACL", "SETUSER", "open", "on", "nopass", "~*", "+@read", "+select")
        self.assertEqual(self.code(self.node_with(username="open", password=""), "kai"), 0)
        await_state(self.node_with(password="", database=0), "NOAUTH")

    def test_a_redis_cluster(self) -> None:
        """The slot of the key `a` is 15495, and that of `b` is 3300."""
        buses = [Port(), Port()]
        for bus in buses:
            self.addCleanup(bus.free)
        first, second = (Redis(self, "--cluster-enabled", "yes", "--cluster-port", str(bus.number)) for bus in buses)
        first.ask("CLUSTER", "ADDSLOTSRANGE", "0", "8191")
        second.ask("CLUSTER", "ADDSLOTSRANGE", "8192", "16383")
        first.ask("CLUSTER", "MEET", "127.0.0.1", str(second.port), str(buses[1].number))
        until(lambda: "cluster_state:ok" in first.ask("CLUSTER", "INFO"), 30, first.log)
        node = self.node_with({"type": "redis", "server": f"127.0.0.1:{first.port}", "user_query": "HMGET ${username} password"})
        self.assertEqual([self.code(node, "a"), self.code(node, "b")], [UNAVAILABLE, BAD_PASSWORD])
        await_state(node, "MOVED")
