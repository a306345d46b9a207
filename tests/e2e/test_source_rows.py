# SPDX-License-Identifier: Apache-2.0
"""Rows of real databases that Covey cannot use, the names that they give clients, and locked accounts."""
import pathlib

from api import ApiCase
from harness import Node, scratch, until
from servers import Slapd
from test_user_sources import go_auth_hash
from user_sources import BAD_PASSWORD, DENIED, Directory, Keys, MySql, Postgres, SourceCase

ALARM, BANNED = "user_source_row/db", 0x8A


def await_health(node: Node, text: str) -> None:
    until(lambda: text in node.ask("health"), 30, lambda: node.ask("health"))


def await_no_alarm(node: Node) -> None:
    until(lambda: ALARM not in node.ask("health"), 30, lambda: node.ask("health"))


def left_out_check(self: SourceCase) -> None:
    """The alarm ends although no client is left that would read the row again."""
    topic = "$share/g/jobs/#"
    self.store.add("anna")
    self.store.allow("anna", "open")
    node = self.node_with()
    connected = self.login(node, "anna")
    self.store.allow("anna", topic)
    node.ask("auth", "refresh")
    await_health(node, ALARM)
    self.assertRegex(node.ask("health"), r"for the user anna, the row \(.*\$share/g/jobs/#\) is left out")
    self.assertRegex(node.ask("auth", "sources"), r"^db unusable_row .*\$share/g/jobs/#")
    self.assertRegex(node.ask("auth", "test", "anna"), r"Warning: in db, the row \(.*jobs/#\) is left out: .*\nFound")
    for client in (connected, self.login(node, "anna")):
        self.assertTrue(self.may(client, "open"))
        client.subscribe([topic, "jobs/#"], expect=[DENIED, DENIED])
        client.disconnect()
    self.store.revoke("anna", topic)
    await_no_alarm(node)
    self.assertTrue(node.ask("auth", "sources").startswith("db ok"))


def refusing_check(self: SourceCase) -> None:
    """A denial becomes unusable. The connected client keeps it, loses a right, and gains none."""
    self.store.add("bert")
    self.store.deny("bert", "kept/secret")
    for topic in ("kept/#", "lost"):
        self.store.allow("bert", topic)
    node = self.node_with()
    bert = self.login(node, "bert")
    self.store.ask("UPDATE mqtt_acl SET topic = 'kept/#/secret' WHERE topic = 'kept/secret'")
    self.store.allow("bert", "gained")
    self.store.revoke("bert", "lost")
    node.ask("auth", "refresh")
    until(lambda: not self.may(bert, "lost"), 30, node.log)
    self.assertEqual([self.may(bert, topic) for topic in ("kept/x", "kept/secret", "gained")], [True, False, False])
    self.assertEqual(self.code(node, "bert"), DENIED)
    await_health(node, "the row (deny, all, kept/#/secret) refuses logins")
    self.store.revoke("bert", "kept/#/secret")
    node.ask("auth", "refresh")
    until(lambda: self.may(bert, "gained"), 30, node.log)
    await_no_alarm(node)


class InPostgres(SourceCase):
    kind = Postgres
    test_left_out, test_refusing = left_out_check, refusing_check

    def test_too_many_rows_change_nothing_for_a_connected_client(self) -> None:
        self.store.add("carl")
        self.store.allow("carl", "open")
        node = self.node_with()
        carl = self.login(node, "carl")
        self.store.ask("INSERT INTO mqtt_acl (username, permission, action, topic) SELECT 'carl', 'allow', 'all', 't' FROM generate_series(1, 10001)")
        node.ask("auth", "refresh")
        await_health(node, "more than 10,000 rows")
        self.assertEqual([self.may(carl, "open"), self.may(carl, "t"), self.code(node, "carl")], [True, False, DENIED])


class Slips(SourceCase):
    kind = Postgres

    def test_a_salt_that_is_gone_raises_the_alarm(self) -> None:
        self.store.add("dora")
        self.store.allow("dora", "open")
        node = self.node_with(user_query="SELECT * FROM mqtt_user WHERE username = ${username}")
        dora = self.login(node, "dora")
        self.store.ask("ALTER TABLE mqtt_user RENAME salt TO spice")
        node.ask("auth", "refresh")
        await_health(node, "for the user dora, the password no longer matches the same stored hash")
        self.assertEqual([self.may(dora, "open"), self.code(node, "dora")], [True, BAD_PASSWORD])
        self.store.ask("ALTER TABLE mqtt_user RENAME spice TO salt")
        await_no_alarm(node)
        self.assertEqual(self.code(node, "dora"), 0)

    def test_a_new_query_that_finds_nobody_raises_an_alarm(self) -> None:
        self.store.add("emil")
        node = self.node_with()
        emil = self.login(node, "emil", client_id="lamp")
        conf = pathlib.Path(node.conf)
        conf.write_text(conf.read_text().replace("mqtt_user WHERE username = ${username}", "mqtt_user WHERE username = ${clientid}"))
        node.ask("reload")
        emil.expect_disconnect(DENIED, timeout=30)
        await_health(node, "users_deleted")

    def test_a_new_query_that_finds_no_entries_raises_an_alarm(self) -> None:
        self.store.add("fritz")
        self.store.allow("fritz", "open")
        node = self.node_with()
        fritz = self.login(node, "fritz", client_id="lamp")
        conf = pathlib.Path(node.conf)
        conf.write_text(conf.read_text().replace("mqtt_acl WHERE username = ${username}", "mqtt_acl WHERE username = ${clientid}"))
        node.ask("reload")
        await_health(node, "acl_entries_deleted")
        self.assertFalse(self.may(fritz, "open"))

    def test_a_second_row_with_another_hash_raises_the_alarm(self) -> None:
        self.store.add("gert")
        self.store.ask("CREATE TABLE twice AS SELECT * FROM mqtt_user WHERE username = 'gert'")
        self.store.ask("INSERT INTO twice (username, password_hash) VALUES ('gert', 'new'); GRANT SELECT ON twice TO PUBLIC")
        node = self.node_with(user_query="SELECT * FROM twice WHERE username = ${username}")
        self.assertEqual(self.code(node, "gert"), 0)
        await_health(node, "for the user gert, there are rows with different password hashes")
        self.store.ask("DELETE FROM twice WHERE password_hash = 'new'")
        await_no_alarm(node)

    def test_rights_are_lost_and_none_gained_while_the_user_cannot_be_read(self) -> None:
        self.store.add("hans")
        for topic in ("kept", "lost"):
            self.store.allow("hans", topic)
        self.store.ask("CREATE VIEW logins AS SELECT * FROM mqtt_user; GRANT SELECT ON logins TO PUBLIC")
        node = self.node_with(user_query="SELECT * FROM logins WHERE username = ${username}")
        hans = self.login(node, "hans")
        self.store.ask("ALTER VIEW logins RENAME TO away")
        self.store.allow("hans", "gained")
        self.store.revoke("hans", "lost")
        node.ask("auth", "refresh")
        until(lambda: not self.may(hans, "lost"), 30, node.log)
        self.assertEqual([self.may(hans, "kept"), self.may(hans, "gained")], [True, False])
        self.store.ask("ALTER VIEW away RENAME TO logins")
        until(lambda: self.may(hans, "gained"), 30, node.log)


class InMySql(SourceCase):
    kind = MySql
    test_left_out, test_refusing = left_out_check, refusing_check


class InRedis(SourceCase, ApiCase):
    kind = Keys
    test_left_out = left_out_check

    def test_a_hash_of_emqx_4_denies_the_rest_although_its_row_is_left_out(self) -> None:
        self.store.add("four")
        self.store.ask("HSET", "a4:four", "a/#/b", "3")
        node = self.api_node({"authorization.no_match": "allow", "user_sources": {"db": {
            **self.store.at, "request_timeout": "30s", "dialect": "emqx4", "password_hash": "salt,sha256",
            "user_query": "HMGET mqtt_user:%u password_hash salt", "acl_query": "HGETALL a4:%u"}}})
        self.assertFalse(self.may(self.login(node, "four"), "other"))
        self.assertEqual([row["status"] for row in node.api.get("/user_sources").data], ["unusable_row"])
        self.assertEqual(node.api.post("/user_sources/test", {"username": "four"}).data["left_out"],
                         [{"source": "db", "reason": "the row (3, a/#/b) is left out: the topic is no topic filter"}])

    def test_a_shared_subscription_of_go_auth(self) -> None:
        for words in (("SET", "gina", go_auth_hash("secret")), ("SADD", "gina:sacls", "$share/g/jobs/#"),
                      ("SADD", "gina:racls", "jobs/seen"), ("SADD", "gina:wacls", "jobs/#")):
            self.store.ask(*words)
        node = self.node_with(self.store.at, dialect="go-auth")
        gina = self.login(node, "gina")
        gina.subscribe(["$share/g/jobs/#", "$share/g/other"], expect=[0, DENIED])
        for topic in ("jobs/hidden", "jobs/seen"):
            gina.publish(topic)
        self.assertEqual(gina.recv_publish().topic, "jobs/seen")
        self.assertTrue(node.ask("auth", "sources").startswith("db ok"))


class SlapdWithPolicy(Slapd):
    """Two wrong passwords lock an account."""

    def words(self) -> list[str]:
        conf = pathlib.Path(self.folder, "conf")
        text = conf.read_text(encoding="utf-8")
        if "ppolicy" not in text:
            conf.write_text(text.replace("moduleload", "moduleload ppolicy\nmoduleload", 1) + "overlay ppolicy\nppolicy_default ou=policy,dc=test\n",
                            encoding="utf-8")
        return super().words()


class DirectoryWithPolicy(Directory):
    program = SlapdWithPolicy


class InLdap(SourceCase):
    kind = DirectoryWithPolicy
    test_left_out = left_out_check

    def test_a_lock_ends_the_connection_unless_wrong_passwords_have_caused_it(self) -> None:
        self.store.server.add("ou=policy,dc=test", objectClass=["organizationalUnit", "pwdPolicy"], ou="policy", pwdAttribute="userPassword",
                              pwdLockout="TRUE", pwdMaxFailure="2")
        for name in ("locked", "guessed"):
            self.store.add(name)
        node = self.node_with()
        locked, guessed = self.login(node, "locked"), self.login(node, "guessed")
        self.assertEqual([self.code(node, "guessed", password) for password in (b"a", b"b", b"secret")], [BAD_PASSWORD] * 3)
        self.store.server.change(self.store.dn("locked"), "modify", ("add", "pwdAccountLockedTime"), ("pwdAccountLockedTime", "000001010000Z"))
        self.store.allow("guessed", "read-again")
        node.ask("auth", "refresh")
        locked.expect_disconnect(DENIED, timeout=30)
        until(lambda: self.may(guessed, "read-again"), 30, node.log)

    def test_another_attribute_gives_no_name(self) -> None:
        acl = pathlib.Path(scratch(), "acl.conf")
        acl.write_text("allow all all home/${username}\n", encoding="utf-8")
        self.store.add("dave", mail="boss")
        node = self.node_with(None, {"authorization.file": str(acl)}, filter="(|(mail=${username})(uid=${username}))", authorize=False)
        dave = self.login(node, "DAVE")
        self.assertEqual([self.may(dave, "home/dave"), self.may(dave, "home/boss")], [True, False])
        done = node.cli("check-config")
        self.assertEqual(done.returncode, 0)
        self.assertIn("set username_attribute", done.stdout + done.stderr)

    def test_a_ban_holds_with_an_alias_of_the_attribute(self) -> None:
        self.store.add("emil")
        node = self.node_with(filter="(userid=${username})")
        node.ask("ban", "add", "username", "emil")
        self.assertEqual(self.code(node, "EMIL"), BANNED)

    def test_the_key_names_the_attribute(self) -> None:
        self.store.add("f1", mail="fred@example.com", mqttPubSubTopic="own/${username}")
        self.store.add("other", mail="f1@example.com", mqttPubSubTopic="others")
        self.store.add("twin", mail="twin1@example.com")
        self.store.add("twin2", mail="twin2@example.com", uid="twin")
        node = self.node_with(filter="(mail=${username}@example.com)", username_attribute="uid")
        fred = self.login(node, "FRED")
        self.assertEqual([self.may(fred, "own/f1"), self.may(fred, "others")], [True, False])
        node.ask("ban", "add", "username", "f1")
        self.assertEqual([self.code(node, "Fred"), self.code(node, "twin2")], [BANNED, DENIED])
        await_health(node, ALARM)
