# SPDX-License-Identifier: Apache-2.0
"""covey import brings databases and tokens along, and says when the result will not work."""
import base64
import hashlib
import hmac
import json
import os
import re
import time
from pathlib import Path
from typing import Any

import yaml
from harness import scratch
from hook_server import Server
from test_import_closed import Written
from test_user_sources import go_auth_hash
from user_sources import BAD_PASSWORD, DENIED, Postgres, SourceCase, sha256

BROKEN, ADVICE = "WILL NOT WORK", "Next: stop the other broker"
PORTS = 'listeners.tcp.default.bind = "127.0.0.1:{port}"\nlisteners.ws.default.bind = "127.0.0.1:{other}"\n'
PORTS_4 = "listener.tcp.external = 127.0.0.1:{port}\nlistener.ws.external = 127.0.0.1:{other}\n"
TWO = "listener {port} 127.0.0.1\nlistener {other} 127.0.0.1\n"
SECRET = "0123456789abcdef0123456789abcdef"


def who(name: str, password: str = "secret") -> dict[str, Any]:
    return {"username": name, "password": password.encode()}


def token(**claims: str) -> str:
    def part(data: bytes) -> str:
        return base64.urlsafe_b64encode(data).decode().rstrip("=")
    text = part(b'{"alg":"HS256"}') + "." + part(json.dumps({"exp": int(time.time()) + 3600, **claims}).encode())
    return text + "." + part(hmac.digest(SECRET.encode(), text.encode(), hashlib.sha256))


class AgainstADatabase(SourceCase, Written):
    kind = Postgres

    def setUp(self) -> None:
        Written.setUp(self)
        self.at = self.store.at["server"]

    def switch(self) -> None:
        self.assertNotIn(BROKEN, self.said)
        self.assertIn(ADVICE, self.said)
        self.start_covey()

    def test_emqx_5_with_tokens_and_the_file_first(self) -> None:
        self.store.add("anna")
        for name in ("anna", "app"):
            self.store.allow(name, "t/#")
        at = f'server = "{self.at}", database = postgres, username = postgres, pool_size = 8, ssl.enable = false'
        self.run_import("emqx", {"etc/emqx.conf": PORTS, "data/configs/cluster.hocon": f'''
            authentication = [
              {{mechanism = password_based, backend = postgresql, {at}, password_hash_algorithm {{name = sha256, salt_position = prefix}}
                query = "SELECT password_hash, salt FROM mqtt_user WHERE username = ${{username}} LIMIT 1"}}
              {{mechanism = jwt, algorithm = hmac-based, secret = "{SECRET}", from = password, verify_claims {{sub = "${{username}}"}}}}]
            authorization {{no_match = deny, sources = [
              {{type = file, path = "${{EMQX_ETC_DIR}}/acl.conf"}}
              {{type = postgresql, {at}, query = "SELECT permission, action, topic FROM mqtt_acl WHERE username = ${{username}}"}}]}}
            '''}, {"etc/acl.conf": '{deny, all, publish, ["t/closed"]}.\n'})
        self.switch()
        for login in (who("anna"), who("app", token(sub="app"))):
            client = self.client(login)
            self.assertEqual([self.may(client, topic) for topic in ("t/open", "t/closed", "u")], [True, False, False])
        for login in (who("anna", "other"), who("anna", token(sub="anna"))):
            self.client(login, expect=BAD_PASSWORD)
        self.client(who("app", token(sub="other")), expect=BAD_PASSWORD)
        self.client({}, expect=DENIED)

    def test_a_plugin_of_emqx_4(self) -> None:
        listeners = ("listener.tcp.external = 127.0.0.1:{port}\nlistener.tcp.internal = 127.0.0.1:{other}\nlistener.tcp.internal.zone = in\n"
                     "zone.in.allow_anonymous = true\nzone.in.enable_acl = off\nzone.in.bypass_auth_plugins = true\n")
        self.store.ask(f"INSERT INTO mqtt_user VALUES ('four', '{sha256('secret')}', NULL, false), ('$four', '{sha256('secret')}', NULL, false);"
                       "CREATE TABLE acl4 AS SELECT 0 AS allow, NULL AS ipaddr, '$all' AS username, NULL AS clientid, 2 AS access, 'no' AS topic "
                       "UNION SELECT 1, NULL, '$all', NULL, 2, 'yes'")
        self.run_import("emqx", {"emqx.conf": listeners + "acl_nomatch = allow\n", "emqx_auth_pgsql.conf": (
            f"auth.pgsql.server = {self.at}\nauth.pgsql.pool = 8\nauth.pgsql.username = postgres\nauth.pgsql.database = postgres\n"
            "auth.pgsql.encoding = utf8\nauth.pgsql.ssl = off\nauth.pgsql.password_hash = sha256\n"
            "auth.pgsql.auth_query = select password_hash from mqtt_user where username = '%u' limit 1\n"
            "auth.pgsql.acl_query = select allow, ipaddr, username, clientid, access, topic from acl4 where username = '%u' or username = '$all'\n")},
            {"acl.conf": '{deny, all, publish, ["yes"]}.\n{allow, all}.\n'})
        self.switch()
        client = self.client(who("$four"))
        self.assertEqual([self.may(client, "yes"), self.may(client, "no")], [False, True], "acl.conf alone decides")
        client = self.client(who("four"))
        self.assertEqual([self.may(client, "yes"), self.may(client, "no")], [True, False])
        self.client(who("four", "other"), expect=BAD_PASSWORD)
        self.assertTrue(self.may(self.client({}, other=True), "no"))

    def test_go_auth_at_all_listeners_and_at_one(self) -> None:
        self.store.ask(f"CREATE TABLE account AS SELECT 'gina' AS name, '{go_auth_hash('secret')}' AS hash;"
                       "CREATE TABLE acls AS SELECT 'gina' AS name, 'up/%u' AS topic, 2 AS rw UNION SELECT 'gina', '+/broker/#', 4")
        host, port = self.at.split(":")
        plugin = (f"auth_plugin /mosquitto/go-auth.so\nauth_opt_backends postgres\nauth_opt_cache true\nauth_opt_pg_host {host}\nauth_opt_pg_port {port}\n"
                  "auth_opt_pg_dbname postgres\nauth_opt_pg_user postgres\nauth_opt_pg_password x\nauth_opt_pg_sslmode require\n"
                  "auth_opt_pg_userquery SELECT hash FROM account WHERE name = $1 LIMIT 1\n"
                  "auth_opt_pg_aclquery SELECT topic FROM acls WHERE name = $1 AND rw = $2\n")
        apart = "per_listener_settings true\nlistener {other} 127.0.0.1\nallow_anonymous true\nlistener {port} 127.0.0.1\n"
        for start, is_other_open in ((TWO, False), (apart, True)):
            self.run_import("mosquitto", {"m.conf": start + plugin})
            self.assertNotIn(BROKEN, self.said)
            process = self.start_covey()
            gina = self.client(who("gina"))
            self.assertEqual([self.may(gina, "up/gina"), self.may(gina, "up/other")], [True, False])
            gina.subscribe("#", expect=[DENIED])
            gina.subscribe("$SYS/broker/uptime", expect=[0])
            self.client(who("gina", "other"), expect=BAD_PASSWORD)
            self.client({}, other=True, expect=0 if is_other_open else DENIED)
            process.kill()
            process.wait()


class AgainstAnHttpServer(Written):
    def test_the_plugin_of_emqx_4(self) -> None:
        """The server knows anna, makes boss a superuser, and ignores the topic "open", which acl.conf allowed."""
        def respond(path: str, *_: object) -> tuple[int, bytes]:
            asked = path + server.asked[-1][3].decode()
            if path.startswith("/acl"):
                return (200, b"ignore") if "t=open" in asked else (200 if "a=2&t=yes" in asked else 403, b"")
            return (200 if ('"u":"boss"' if path == "/super" else '"p":"secret"') in asked else 403), b""
        server = Server(respond)
        self.addCleanup(server.stop)
        url = f"http://127.0.0.1:{server.port}"
        self.run_import("emqx", {"emqx.conf": PORTS_4 + "allow_anonymous = true\nacl_nomatch = allow\n", "emqx_auth_http.conf": (
            f"auth.http.auth_req.url = {url}/auth\nauth.http.auth_req.headers.content_type = application/json\n"
            f"auth.http.auth_req.params = u=%u,p=%P\nauth.http.super_req = {url}/super\nauth.http.super_req.content_type = json\n"
            f"auth.http.super_req.params = u=%u\nauth.http.acl_req = {url}/acl\nauth.http.acl_req.method = get\n"
            "auth.http.acl_req.params = a=%A,t=%t\nauth.http.pool_size = 32\n")}, {"acl.conf": "{allow, all}.\n"})
        self.assertNotIn(BROKEN, self.said)
        self.start_covey()
        for name, allowed in (("anna", [True, False, False]), ("boss", [True] * 3), ("$anna", [False] * 3)):
            client = self.client(who(name))
            self.assertEqual([client.publish(t, qos=1, expect=(0x10, DENIED)).reason != DENIED for t in ("yes", "no", "open")], allowed)
        for login in (who("anna", "other"), {}):
            self.client(login, expect=DENIED)

    def test_a_request_that_covey_cannot_make_closes_the_listeners(self) -> None:
        for line in ("auth_req.params = subject=%d", "auth_req.method = put", "auth_req.headers.token = x"):
            self.run_import("emqx", {"emqx.conf": f"{PORTS_4}allow_anonymous = true\nauth.http.auth_req = http://127.0.0.1:1/\nauth.http.{line}\n"})
            self.assertIn("the plugin emqx_auth_http is left out", self.said)
            self.assertIn(f"{BROKEN}: nobody can log in", self.said)


class GoAuth(Written):
    PLUGIN = "auth_plugin /go-auth.so\nauth_opt_backends "
    HTTP = "auth_opt_http_host 127.0.0.1\nauth_opt_http_getuser_uri /user\nauth_opt_http_superuser_uri /super\nauth_opt_http_aclcheck_uri /acl\n"

    def test_the_server_decides_only_at_its_listener(self) -> None:
        def respond(path: str, *_: object) -> tuple[int, bytes]:
            wanted = {"/user": b"password=secret", "/super": b"username=boss", "/acl": b"topic=yes"}[path]
            return 200, b"ok" if wanted in server.asked[-1][3] else b"no"
        server = Server(respond)
        self.addCleanup(server.stop)
        self.run_import("mosquitto", {"m.conf": (
            "per_listener_settings true\nlistener {other} 127.0.0.1\nallow_anonymous true\nacl_file acl\nlistener {port} 127.0.0.1\n"
            f"{self.PLUGIN}http\n{self.HTTP}auth_opt_http_port {server.port}\nauth_opt_http_params_mode form\nauth_opt_http_response_mode text\n")},
            {"acl": "topic read a\n"})
        self.assertNotIn(ADVICE, self.said)
        process = self.start_covey()
        self.client(who("anna")).subscribe("yes", expect=[DENIED])
        process.kill()
        process.wait()
        denial, = re.findall(f'{BROKEN}: .*each delivery.*delete the line "(.*?)"', self.said)
        Path(self.new, "acl.conf").write_text(self.made("acl.conf").replace(f"{denial}\n", ""), encoding="utf-8")
        self.start_covey()
        self.client(who("anna")).subscribe(["yes", "no"], expect=[0, DENIED])
        self.assertEqual([self.may_publish(who(name), topic) for name in ("anna", "boss") for topic in ("yes", "no")], [True, False, True, True])
        self.assertEqual([self.comes_in(who("anna", "other")), self.comes_in({}), self.may_publish(who("boss"), "yes", other=True)], [False] * 3)

    def test_the_two_files(self) -> None:
        self.run_import("mosquitto", {"m.conf": f"{TWO}{self.PLUGIN}files\nauth_opt_files_password_path /auth/pw\nauth_opt_files_acl_path /auth/acl\n"}, {
            "auth/pw": f"anna:{go_auth_hash('secret')}\nwarden:{go_auth_hash('key-1')}\n",
            "auth/acl": "topic write up/%u\nuser anna\ntopic read #\ntopic write a/#\nuser warden\ntopic write #\ntopic subscribe s\n"
                        "user ghost\ntopic #\npattern deny a/%u\n"})
        self.assertIn(ADVICE, self.said)
        self.assertNotIn("ghost", self.made("acl.conf"))
        self.start_covey()
        self.assertFalse(self.comes_in(who("anna", "other")))
        self.assertEqual([self.may_publish(who("anna"), topic) for topic in ("up/anna", "up/bob", "a/b", "a/anna")], [True, False, True, False])
        self.assertEqual([self.sees(who("anna"), topic, ["a/b", "a/anna"]) for topic in ("#", "a/#", "$SYS/x")], [(False, []), (True, ["a/b"]), (True, [])])
        self.assertEqual(self.sees(who("warden", "key-1"), "s", ["s"]), (True, []))

    def test_a_superuser_with_a_certificate_is_named(self) -> None:
        self.run_import("mosquitto", {"m.conf": "listener 8883\ncertfile {certs}/server.pem\nkeyfile {certs}/server.key\ncafile {certs}/ca.pem\n"
                                                f"require_certificate true\nuse_identity_as_username true\n{self.PLUGIN}redis\n"})
        self.assertIn(f"m.conf:6: {BROKEN}: at the listener ssl:default, a superuser of go-auth is an ordinary client", self.said)


class WhatWillNotWork(Written):
    def sources(self) -> dict[str, Any]:
        return dict(yaml.safe_load(self.made("covey.yaml")).get("user_sources", {}))

    def assert_broken(self, text: str) -> None:
        self.assertIn(f"{BROKEN}: {text}", self.said)
        self.assertNotIn(ADVICE, self.said)
        self.assertIn("\nDo not switch yet", self.said)

    def test_an_authenticator_that_is_left_out(self) -> None:
        redis = 'mechanism = password_based, backend = redis, server = db, cmd = "HGET u:${username} password"'
        for keys, why in (("mechanism = password_based, backend = mongodb", ""), ("mechanism = jwt, secret = short", "at least 16 bytes"),
                          (redis + ", redis_type = cluster", "a single Redis"), (redis + ", lock = yes", "does not understand lock"),
                          (redis.replace("username", "client_attrs.team"), "unknown placeholder")):
            self.run_import("emqx", {"emqx.conf": f"authentication = [{{{keys}}}]\n"})
            self.assertIn(why, self.said)
            self.assert_broken("clients of the authentication by ")
            self.assert_broken("nobody can log in at any listener")
            self.assertEqual(self.sources(), {})

    def test_an_acl_does_not_overrule_one_that_is_left_out(self) -> None:
        self.run_import("emqx", {"cluster.hocon": 'authorization.sources = [{type = mongodb}, {type = redis, server = db, cmd = "HGETALL a:${username}"}]\n'})
        self.assert_broken("acl.conf denies everything in the place of the ACL in mongodb")
        self.assertEqual(self.sources()["redis-acl"]["acl_after_file"], "true")

    def test_a_bind_makes_no_superuser_unless_it_names_the_attribute(self) -> None:
        ldap = 'mechanism = password_based, backend = ldap, server = db, base_dn = "uid=${username},dc=test", method.type = '
        for method, superusers in (("bind", "false"), ("bind, method.is_superuser_attribute = admin", None), ("hash", None)):
            self.run_import("emqx", {"emqx.conf": f"authentication = [{{{ldap}{method}}}]\n"})
            self.assertEqual(self.sources()["ldap"].get("superusers"), superusers)

    def test_variables_of_a_chart_change_the_shipped_file_of_a_plugin(self) -> None:
        self.run_import("emqx", {"values.yaml": "replicaCount: 3\nimage: {tag: 4.4.19}\nemqxConfig:\n  EMQX_LOADED_PLUGINS: emqx_recon,emqx_auth_mysql\n"
                                                "  EMQX_AUTH__MYSQL__SERVER: db:3306\n  EMQX_ALLOW_ANONYMOUS: false\n"})
        self.assertNotIn(BROKEN, self.said)
        self.assertEqual([(name, made["server"], made["database"]) for name, made in self.sources().items()],
                         [("mysql", "db:3306", "mqtt"), ("mysql-acl", "db:3306", "mqtt")])

    def test_backends_and_options_of_go_auth(self) -> None:
        plugin = TWO + "auth_plugin /go-auth.so\nauth_opt_backends redis, mongo\nauth_opt_redis_host db\nauth_opt_disable_superuser true\n"
        self.run_import("mosquitto", {"m.conf": TWO + "auth_plugin /go-auth.so\nauth_opt_backends postgres\nauth_opt_pg_max_life_time 300\n"
                                                      "auth_opt_pg_userquery SELECT hash FROM account WHERE name = $1\n"})
        self.assertEqual(self.sources()["pgsql"]["connection_max_age"], "300s")
        self.run_import("mosquitto", {"m.conf": plugin})
        self.assert_broken("the backend mongo of go-auth is left out")
        self.assertEqual((self.sources()["redis"]["database"], self.sources()["redis"]["superusers"]), ("1", "false"))
        self.run_import("mosquitto", {"m.conf": plugin + "auth_opt_check_prefix true\n"})
        self.assert_broken("clients of the plugin /go-auth.so cannot log in")
        self.assertEqual((self.sources(), self.acl()), ({}, ["deny all all"]))

    def test_an_included_folder_of_this_machine_without_settings(self) -> None:
        os.mkdir(empty := os.path.join(scratch(), "conf.d"))
        self.run_import("mosquitto", {"m.conf": f"{TWO}allow_anonymous true\ninclude_dir {empty}\n"}, {"conf.d/go-auth.conf": "auth_plugin /go-auth.so\n"})
        self.assertIn(f"m.conf:4: the folder {empty} of this machine has no .conf file", self.said)
        self.assert_broken("the settings in conf.d beside this file are not read")
        self.assert_closed()

    def test_vernemq_is_named(self) -> None:
        for kind in ("mosquitto", "emqx"):
            self.run_import(kind, {"broker.conf": "allow_anonymous = off\nplugins.vmq_passwd = on\n"}, expect=1)
            self.assertIn("is a file of VerneMQ", self.said)

    def test_timescale_is_postgresql(self) -> None:
        self.run_import("emqx", {"cluster.hocon": 'bridges.timescale.t {server = db, database = d, username = u, sql = "INSERT INTO t VALUES (${v})"}\n'
                                                  'rule_engine.rules.r {sql = "SELECT * FROM \\"t\\"", actions = ["timescale:t"]}\n'})
        self.assertEqual(self.setting("rule_engine.rules")["r"]["actions"], ["pgsql:t"])
