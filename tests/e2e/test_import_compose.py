# SPDX-License-Identifier: Apache-2.0
"""covey import, on installations in containers and in the forms of older and newer releases of EMQX 5."""
import json
import unittest

import yaml
from test_import import NOBODY
from test_import_closed import ANNA, BOB, DATABASE
from test_import_rules import TWO, WithServer

DENIED = 0x87
SERVICE = "services:\n  mqtt:\n    image: emqx/emqx:5.8.6\n"
SOURCE = '{type = http, method = post, url = "URL/acl", body {t = "${topic}", a = "${action}"}, pool_size = 2, ssl.enable = false}'


class Volumes(WithServer):
    def compose(self, rest: str, files: dict[str, str]) -> str:
        return self.run_import("emqx", {"compose.yaml": SERVICE + rest}, files)

    def test_the_mounted_files_are_read(self) -> None:
        said = self.compose("    volumes:\n      - $PWD/conf/main:/opt/emqx/etc/emqx.conf:ro\n      - ./state/:/opt/emqx/data/\n"
                            "      - {type: bind, source: ./conf/rights, target: /opt/emqx/data/authz/acl.conf}\n      - logs:/opt/emqx/log\n", {
                                "conf/main": TWO + 'node.name = "broker"\nmqtt.max_inflight = 7\n',
                                "conf/rights": '{allow, {username, "anna"}, publish, ["a"]}.\n',
                                "state/users.csv": "user_id,password\nanna,one\n",
                                "state/configs/cluster.hocon":
                                    'mqtt.max_inflight = 9\nauthentication = [{mechanism = password_based, backend = built_in_database, '
                                    'bootstrap_file = "/opt/emqx/data/users.csv"}]\n'
                                    'authorization {no_match = deny, sources = [{type = file, path = "data/authz/acl.conf"}]}\n'})
        self.assertNotIn("is not read", said)
        self.assertIn("node.name is left out", said)
        self.assertEqual((self.setting("mqtt.max_inflight"), self.acl()), (7, ["allow user anna publish a"]))
        self.start_covey()
        self.assertEqual([self.comes_in(who) for who in (ANNA, BOB, NOBODY)], [True, False, False])

    def test_settings_that_cannot_be_read_close(self) -> None:
        mount = "    volumes:\n      - ./c:/opt/emqx/data/configs/cluster.hocon\n"
        self.compose(mount, {"c": TWO})
        self.assertTrue(self.setting("mqtt.allow_anonymous"))
        for more in ("      - etc:/opt/emqx/etc\n", "      - ${CONF}/x:/opt/emqx/etc/emqx.conf\n", "    build: .\n"):
            with self.subTest(more):
                self.compose(mount + more, {"c": TWO})
                self.assert_closed()
                self.assertIn("etc/emqx.conf is not read", self.widenings())

    def test_a_variable_in_what_is_left_out_closes_nothing(self) -> None:
        said = self.compose("    environment:\n      EMQX_AUTHENTICATION: '[]'\n      EMQX_CONNECTORS__MQTT__UP__SERVER: ${UP}\n"
                            "      EMQX_CONNECTORS__REDIS__R__SERVER: 127.0.0.1:1\n      EMQX_CONNECTORS__REDIS__R__SSL__ENABLE: ${TLS}\n", {})
        self.assertNotIn("does not understand", said)
        self.assertIsNone(self.setting("rule_engine.connectors"))

    def test_mosquitto_finds_a_folder_beside_its_configuration(self) -> None:
        self.run_import("mosquitto", {"m.conf": "listener {port} 127.0.0.1\nacl_file /nowhere/config/rights/acl\n"},
                        {"rights/acl": "topic read a\n", "acl": "topic readwrite #\n"})
        self.assertEqual(self.acl(), ["allow anonymous subscribe a"])


class AuthorizationServer(WithServer):
    def test_the_file_and_then_the_server_decide(self) -> None:
        self.of(f'authorization.sources = [{{type = file, path = "acl.conf"}}, {SOURCE}]\nauthorization.cache.enable = false\n',
                acl_conf='{deny, all, publish, ["bob/secret"]}.\n')
        self.start_covey()
        client = self.client(NOBODY, "c")
        for topic, codes in (("bob/secret", (DENIED,)), ("bob/a", (0, 0x10)), ("bob/a", (0, 0x10)), ("anna/a", (DENIED,))):
            client.publish(topic, qos=1, expect=codes)
        self.assertEqual([json.loads(self.requests.get(timeout=20)[3]) for _ in range(3)],
                         [{"t": topic, "a": "publish"} for topic in ("bob/a", "bob/a", "anna/a")])

    def test_a_later_file_does_not_overrule_the_server(self) -> None:
        said = self.of(f'authorization.sources = [{SOURCE}, {{type = file, path = "acl.conf"}}]\n', acl_conf="{allow, all}.\n")
        self.assertIn("a source behind the authorization server is left out", said)
        self.assertEqual((self.acl(), self.setting("authorization.no_match")), ([], "deny"))
        self.assertEqual(self.setting("authorization.http.url"), self.url + "/acl")

    def test_another_question_is_not_asked(self) -> None:
        source = SOURCE.replace("${action}", "${client_attrs.team}")
        self.assertIn("cannot fill a placeholder of body.a", self.of(f"authentication = [{DATABASE}]\nauthorization.sources = [{source}]\n"))
        self.assertEqual((self.setting("authorization.http.url"), self.acl()), (None, ["deny all all"]))


class OtherReleases(WithServer):
    def test_an_old_webhook_is_called_for_an_event_with_a_new_name(self) -> None:
        self.of('bridges.webhook.w {url = "URL/on/${event}?c=${clientid}", method = post, body = "${clientid}", max_retries = 2}\n'
                'rule_engine.rules.r {sql = "SELECT * FROM \\"$events/client/connected\\"", actions = ["webhook:w"]}\n')
        text = self.made("covey.yaml").replace('"enable": false', '"enable": true', 1)
        with open(f"{self.new}/covey.yaml", "w", encoding="utf-8") as file:
            file.write(text)
        self.start_covey()
        self.client(NOBODY, "s1")
        self.assertIn(("POST", "/on/client.connected?c=s1", "", "s1"), iter(lambda: self.requests.get(timeout=20), None))

    def test_old_bridges_become_connectors_and_actions(self) -> None:
        said = self.of('bridges {\nkafka.k {bootstrap_hosts = "127.0.0.1:1", kafka {topic = t, message.key = "${.clientid}"}}\n'
                       'influxdb_api_v2.i {server = "127.0.0.1:1", org = o, bucket = b, token = t, write_syntax = "m v=${v}"}\n'
                       'pgsql.p {server = "127.0.0.1:1", database = d, username = u, sql = "INSERT INTO t VALUES (${v})"}\n'
                       'mysql.m {server = "127.0.0.1:1", database = d, username = u, sql = "INSERT INTO t VALUES (${v})"}\n'
                       'redis_single.r {server = "127.0.0.1:1", command_template = [LPUSH, l, "${v}"], local_topic = "a/#"}\n'
                       'mqtt.q.server = "127.0.0.1:1"\n}\n'
                       'rule_engine.rules.r {sql = "SELECT * FROM \\"t\\"", actions = ["kafka:k", "influxdb_api_v2:i", "pgsql:p", '
                       '"mysql:m", "redis_single:r", "mqtt:q"]}\n')
        made = yaml.safe_load(self.made("covey.yaml"))["rule_engine"]
        self.assertEqual(made["rules"]["r"]["actions"], ["kafka:k", "influxdb:i", "pgsql:p", "mysql:m", "redis:r"], said)
        self.assertEqual(made["actions"]["kafka"]["k"], {"connector": "k", "parameters": {"topic": "t", "message": {"key": "${.clientid}"}}})
        for text in ("does without the action mqtt:q", "local_topic"):
            self.assertIn(text, said)


if __name__ == "__main__":
    unittest.main()
