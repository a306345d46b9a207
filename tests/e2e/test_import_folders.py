# SPDX-License-Identifier: Apache-2.0
"""covey import with whole folders, Helm values and Mosquitto's Compose files. Each "Do not switch yet" has an answer."""
import json
import os
import re
import shutil
import subprocess
import unittest
from pathlib import Path
from typing import Any

import yaml
from harness import scratch
from test_import import FILES, NOBODY
from test_import_closed import ANNA, BOB, DATABASE, PASSWORDS, Written
from test_import_logins import ADVICE

STOP = "Do not switch yet"
HTTP = 'authentication = [{mechanism = password_based, backend = http, method = post, url = "http://127.0.0.1:1/", body {u = "${username}"}}]\n'
ALLOW_ALL = "{allow, all}.\n"
ETC_5 = {"etc/emqx.conf": "## Changeable settings belong in etc/base.hocon\nnode.data_dir = data\n", "etc/acl.conf": ALLOW_ALL}
CONF_4 = ("allow_anonymous = true\nacl_nomatch = allow\nacl_file = etc/acl.conf\nlistener.tcp.external = 1883\nlistener.ssl.external = 8883\n"
          "listener.ssl.external.certfile = etc/certs/cert.pem\nlistener.ssl.external.keyfile = etc/certs/key.pem\n")
# Runs the command of "docker compose -f FILE exec -T SERVICE" in a folder that stands for the container's /opt/emqx.
DOCKER = '''#!/bin/bash
shift 6
exec "${@//\\/opt\\/emqx/$CONTAINER}"
'''


def write(folder: str, files: dict[str, str]) -> str:
    for name, text in files.items():
        Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
        Path(folder, name).write_text(text, encoding="utf-8")
    return folder


def compose(**service: Any) -> str:
    return yaml.safe_dump({"services": {"mqtt": service}})


class Folders(Written):
    def given(self, files: dict[str, str], *names: str, kind: str = "emqx", expect: int = 0) -> str:
        """Imports `names` of a new folder with the files. --strict makes the status say whether one can switch."""
        self.folder = write(scratch(), {name: text.replace("{port}", str(self.port)).replace("{other}", str(self.ws_port)) for name, text in files.items()})
        return self.again(*names, kind=kind, expect=expect)

    def again(self, *names: str, kind: str = "emqx", expect: int = 0, accept: str = "") -> str:
        flags = ["--strict", "--accept-losses", accept] if accept else ["--strict"]
        self.said = self.bring(kind, *(os.path.join(self.folder, name) for name in names), *flags, expect=expect)
        self.assertEqual((ADVICE in self.said, STOP in self.said), (expect == 0, expect == 3), self.said)
        return self.said


class OfEmqx(Folders):
    def test_the_order_of_emqx_5(self) -> None:
        keys = ("max_inflight", "max_mqueue_len", "max_topic_alias", "max_topic_levels")

        def layer(number: int) -> str:
            return "".join(f"mqtt.{key} = {number + 10}\n" for key in keys[number:])

        files = {**ETC_5, "etc/base.hocon": layer(0), "data/configs/cluster.hocon": layer(1), "etc/emqx.conf": layer(2),
                 "env": "EMQX_MQTT__MAX_TOPIC_LEVELS=13\n"}
        for names in (("env", "."), ("data", "env", "etc/")):
            self.given(files, *names)
            self.assertEqual([self.setting(f"mqtt.{key}") for key in keys], [10, 11, 12, 13])
        self.given({**files, "data/configs/cluster-override.conf": layer(2).replace("12", "20"),
                    "data/configs/local-override.conf": layer(3).replace("13", "21")}, ".", "env")
        self.assertEqual([self.setting(f"mqtt.{key}") for key in keys], [None, None, 20, 21])

    def test_the_paths_of_the_package(self) -> None:
        self.given({"etc/emqx/emqx.conf": 'node.data_dir = "/var/lib/emqx"\n', "var/lib/emqx/authz/acl.conf": '{allow, all, publish, ["a"]}.\n',
                    "var/lib/emqx/configs/cluster.hocon": 'authorization.sources = [{type = file, path = "/var/lib/emqx/authz/acl.conf"}]\n'},
                   "etc/emqx", "var/lib/emqx")
        self.assertEqual(self.acl(), ["allow all publish a"])

    def test_base_hocon_is_read_beside_emqx_conf(self) -> None:
        files = {**ETC_5, "data/configs/cluster.hocon": "mqtt.max_inflight = 40\n"}
        self.given({**files, "etc/base.hocon": HTTP}, "etc/emqx.conf", "data/configs/cluster.hocon")
        self.assertEqual(self.setting("authentication.http.url"), "http://127.0.0.1:1/")
        self.assert_closed()

    def test_what_is_not_read_opens_nothing(self) -> None:
        files = {**ETC_5, "data/configs/cluster.hocon": "mqtt.max_inflight = 40\n", "etc/plain/emqx.conf": "node.data_dir = data\n",
                 "c.yaml": compose(image="emqx:5.8.6", volumes=["etc:/opt/emqx/etc"])}
        for names, unread in ((("etc",), "cluster.hocon"), (("data",), "emqx.conf"), (("data/configs/cluster.hocon",), "base.hocon"),
                              (("etc/emqx.conf", "data"), "base.hocon"), (("c.yaml", "etc/plain/emqx.conf", "etc/acl.conf", "data"), "base.hocon")):
            with self.subTest(names):
                self.given(files, *names, expect=3)
                self.assertIn(f"{unread} is not read", self.widenings())
                self.assert_closed()
        self.again("c.yaml", "etc", "data")
        self.assertTrue(self.setting("mqtt.allow_anonymous"))
        Path(self.folder, "etc/base.hocon").symlink_to("gone")
        self.assertIn("its link leads nowhere", self.again("etc", "data", expect=3))
        self.assert_closed()

    def test_a_folder_without_its_acl_is_no_container(self) -> None:
        self.given({"etc/emqx.conf": ETC_5["etc/emqx.conf"], "data/configs/cluster.hocon": ""}, "etc", "data", expect=3)
        self.assertIn("the ACL in a missing file is left out; give EMQX's acl.conf too", self.said)
        self.assertNotIn("container", self.said)

    def test_the_status_changes_only_with_the_flag(self) -> None:
        self.given({"cluster.hocon": "mqtt.max_inflight = 40\n"}, "cluster.hocon", expect=3)
        self.assertIn(STOP, self.bring("emqx", f"{self.folder}/cluster.hocon"))

    def test_variables_of_the_machine_have_an_answer(self) -> None:
        said = self.given({"c.yaml": compose(image="emqx:4.4.19", environment={"EMQX_ALLOW_ANONYMOUS": "${OPEN}"})}, "c.yaml", expect=3)
        self.assertIn("/c.yaml config > resolved.yaml\n", said)

    def test_another_folder_is_refused(self) -> None:
        self.assertIn("is no folder of EMQX", self.given({"log/a": ""}, "log", expect=1))

    def test_the_printed_commands_end_the_wait(self) -> None:
        container = write(scratch(), {**ETC_5, "etc/base.hocon": f"authentication = [{DATABASE}]\nauthentication.1.password_hash_algorithm.name = md5\n",
                                      "data/backup/emqx-export-old.tar.gz": "", "emqx-export-new/META.hocon": 'edition = ce\nversion = "5.8.6"\n',
                                      "emqx-export-new/cluster.hocon": "", "bin/docker": DOCKER,
                                      "bin/emqx_ctl": '#!/bin/sh\necho Exporting\ncd "$CONTAINER"\n'
                                                      'tar -czf data/backup/emqx-export-new.tar.gz emqx-export-new\n'})
        os.utime(f"{container}/data/backup/emqx-export-old.tar.gz", (0, 0))
        shutil.copytree(f"{FILES}/mnesia", f"{container}/emqx-export-new/mnesia", ignore=shutil.ignore_patterns("emqx_acl", "emqx_banned"))
        for name in ("docker", "emqx_ctl"):
            os.chmod(f"{container}/bin/{name}", 0o755)
        names = ["it's mine.yaml"]
        self.given({names[0]: compose(image="emqx/emqx:5.8.6", build=".", volumes=["data:/opt/emqx/data"])}, *names, expect=3)
        for _ in range(2):
            (name, command), = re.findall(r"import again with (\S+) too:\n  (.*)", self.said)
            subprocess.run(["sh", "-c", command], cwd=self.folder, check=True, capture_output=True,
                           env={"PATH": f"{container}/bin:{os.environ['PATH']}", "CONTAINER": container})
            names.append(name)
            self.again(*names, expect=3)
        self.assertEqual(re.findall("(?:WILL NOT WORK|MORE MAY COME IN): (.*?) is left out", self.said), ["each user of stomp:global"])
        self.assertNotRegex(self.said, "is not read|import again with|cannot log in")
        self.assertIn("META.hocon: this file is left out", self.again(*names[:2], "emqx-export/META.hocon", expect=3))

    def test_emqx_4_with_its_own_files(self) -> None:
        files = {"etc/emqx.conf": CONF_4, "etc/acl.conf": ALLOW_ALL, "etc/plugins/emqx_dashboard.conf": "dashboard.default_user.password = public\n",
                 "etc/plugins/emqx_management.conf": "management.default_application.secret = public\n", "etc/certs/key.pem": "", "data/mnesia/a": "",
                 "etc/plugins/emqx_auth_http.conf": "auth.http.auth_req.url = http://127.0.0.1:1/\nauth.http.ssl.cacertfile = etc/certs/ca.pem\n",
                 "built.yaml": compose(image="emqx:4.4.19", build=".", ports=["1883:1883"]), "tls.yaml": compose(image="emqx", ports=["8883:8883"]),
                 "export.json": json.dumps({"version": "4.4", "apps": [{"id": "admin", "secret": "public", "status": True}]})}
        self.given(files, "built.yaml", "etc/emqx.conf", "etc/acl.conf")
        self.assertIs(self.setting("listeners.ssl.default.enable"), False)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-out", "cert.pem", "-keyout", "key.pem",
                        "-subj", "/C=CN/ST=hangzhou/O=EMQ/CN=RootCA"], cwd=f"{self.folder}/etc/certs", check=True, capture_output=True)
        self.assertIn("it has EMQX's trial certificate", self.again(".", "export.json"))
        self.assertEqual((self.setting("listeners.ssl.default.enable"), self.setting("mqtt.allow_anonymous")), (False, True))
        self.assertIn("the published port 8883 keeps EMQX's trial certificate", self.again("tls.yaml", "."))
        self.assertIn("cert.pem from this folder; keep it", self.said)
        write(self.folder, {"volume.yaml": compose(image="emqx:4.4.19", volumes=["data:/opt/emqx/data"])})
        for name in ("etc", "volume.yaml"):
            self.again(name, expect=3)
            self.assert_closed()
        self.again("volume.yaml", ".")
        write(self.folder, {"data/loaded_plugins": "{emqx_auth_http, true}.\n"})
        self.again(".")
        self.assertEqual(self.setting("authentication.http.url"), "http://127.0.0.1:1/")


class OfHelm(Folders):
    def test_the_files_in_the_values_of_emqx_4(self) -> None:
        values = {"image": {"tag": "4.4.19"}, "emqxAclConfig": '{allow, all, pubsub, ["dev/%u/#"]}. {deny, all}.',
                  "emqxLoadedModules": "{emqx_mod_acl_internal, true}.",
                  "emqxLoadedPlugins": "{emqx_auth_redis, true}. {emqx_auth_jwt, false}.",
                  "emqxConfig": {"EMQX_ALLOW_ANONYMOUS": "false", "auth.redis.server": "db:6379", "EMQX_AUTH__JWT__SECRET": "s"}}
        for document in (values, {"emqx": values}, {"spec": {"values": values}}):
            self.given({"values.yaml": yaml.safe_dump(document)}, "values.yaml")
            self.assertEqual((self.acl(), self.setting("user_sources.redis")["server"]), (["allow all all dev/${username}/#", "deny all all"], "db:6379"))
        self.given({"values.yaml": yaml.safe_dump({**values, "emqxLoadedModules": "{emqx_mod_acl_internal, false}."})}, "values.yaml")
        self.assertIn("emqx_mod_acl_internal is not loaded", self.said)

    def test_emqx_5_without_logins(self) -> None:
        values = {"persistence": {"enabled": True}, "emqxConfig": {"EMQX_MQTT": {"max_inflight": 7}}}
        files = {**ETC_5, "data/mnesia/a": "", "values.yaml": yaml.safe_dump(values), "secret.yaml": yaml.safe_dump({**values, "envFromSecret": "s"}),
                 "env": "EMQX_MQTT__MAX_MQUEUE_LEN=5\n"}
        self.assertIn("kubectl exec POD -- tar", self.given(files, "values.yaml", expect=3))
        self.again("values.yaml", ".")
        self.assertEqual((self.setting("mqtt.allow_anonymous"), self.setting("mqtt.max_inflight")), (True, 7))
        self.again("secret.yaml", ".", expect=3)
        self.assert_closed()
        self.again("secret.yaml", ".", "env")


class Versions(Folders):
    LEFT_OVER = {"emqxConfig": {"EMQX_ALLOW_ANONYMOUS": "true"}, "emqxAclConfig": '{allow, all, pubsub, ["old/#"]}.'}

    def test_a_guess_withholds_the_advice(self) -> None:
        closed = {"EMQX_ALLOW_ANONYMOUS": "false"}
        for text in (yaml.safe_dump(self.LEFT_OVER), yaml.safe_dump({"emqxAclConfig": ALLOW_ALL}),
                     yaml.safe_dump({"emqxConfig": {**closed, "EMQX_LISTENERS__TCP__DEFAULT__BIND": "1883"}}),
                     compose(image="emqx:${TAG}", environment={"EMQX_ALLOW_ANONYMOUS": "true"}), compose(image="emqx", environment=closed)):
            with self.subTest(text):
                self.given({"a.yaml": text}, "a.yaml", expect=3)
                self.assertRegex(self.widenings(), "only guessed.*tag, or give EMQX's folders")
        self.given({"a.yaml": yaml.safe_dump({**self.LEFT_OVER, "image": {"tag": "5.8.8"}})}, "a.yaml", expect=3)
        self.assertNotIn("only guessed", self.said)
        self.assertIn("deny all subscribe $SYS/#", self.acl())

    def test_folders_count_more_than_variables(self) -> None:
        files = {**ETC_5, "etc/acl.conf": '{allow, all, publish, ["new"]}.\n', "data/mnesia/a": "", "values.yaml": yaml.safe_dump(self.LEFT_OVER),
                 "c.yaml": compose(image="emqx:${TAG}", environment=self.LEFT_OVER["emqxConfig"]), "env": "EMQX_ALLOW_ANONYMOUS=true\n"}
        for name in ("values.yaml", "c.yaml", "env"):
            self.given(files, name, ".")
            self.assertEqual((self.acl(), self.setting("listeners.tcp.default.enable")), (["allow all publish new"], True))
        values = {**self.LEFT_OVER, "emqxConfig": {"EMQX_CLUSTER__DISCOVERY_STRATEGY": "dns"}}
        self.given({**files, "etc/emqx.conf": CONF_4, "values.yaml": yaml.safe_dump(values)}, "values.yaml", ".")
        self.assertEqual(self.acl(), ["allow all all old/#"])


class Answers(Folders):
    INNER = ("allow_anonymous = false\nacl_nomatch = allow\nlistener.tcp.external = 1883\nlistener.tcp.internal = %s\n"
             "listener.tcp.internal.zone = internal\nzone.internal.allow_anonymous = true\n")

    def of_5(self, lines: str, expect: int = 0) -> str:
        return self.given({**ETC_5, "data/configs/cluster.hocon": lines}, ".", expect=expect)

    def test_an_inner_listener_is_no_way_in(self) -> None:
        for bind, names, text in (("127.0.0.1:11883", (".",), "other machines reach"), ("11883", ("c.yaml", "."), "has a published port")):
            self.given({"etc/emqx.conf": self.INNER % bind, "etc/acl.conf": ALLOW_ALL, "data/mnesia/a": "",
                        "c.yaml": compose(image="emqx:4.3.22", ports=["1883:1883"])}, *names, expect=3)
            self.assertIn(f"nobody can log in at any listener that {text}", self.said)
        self.again(".")

    def test_a_plugin_that_the_command_loads_is_kept(self) -> None:
        service = {"image": "emqx:4.3.22", "volumes": ["./http.conf:/opt/emqx/etc/plugins/emqx_auth_http.conf"]}
        files = {"etc/emqx.conf": CONF_4, "etc/acl.conf": ALLOW_ALL, "data/mnesia/a": "", "http.conf": "auth.http.auth_req.url = http://127.0.0.1:1/\n",
                 "text.yaml": compose(**service, command="sh -c 'emqx start; emqx_ctl plugins load emqx_auth_http; sleep 1d'"),
                 "list.yaml": compose(**service, entrypoint=["run", "emqx_ctl", "plugins", "load", "emqx_auth_http"]), "none.yaml": compose(**service),
                 "named.yaml": compose(**service, environment={"EMQX_LOADED_PLUGINS": "emqx_auth_http"})}
        for name in ("text.yaml", "list.yaml"):
            self.given(files, name, ".", expect=3)
            self.assertRegex(self.widenings(), "loads the plugin emqx_auth_http; .*EMQX_LOADED_PLUGINS")
        self.assertIn("CHECK: the file of emqx_auth_http is mounted, but", self.again("none.yaml", "."))
        self.assertNotIn("is not loaded", self.again("named.yaml", "."))
        self.assertEqual(self.setting("authentication.http.url"), "http://127.0.0.1:1/")
        write(self.folder, {"http.conf": files["http.conf"] + "auth.http.acl_req.url = http://127.0.0.1:1/\n"})
        self.again("named.yaml", ".")
        for text in ("user names that begin with $", "CHECK: if rules, applications or bans were made"):
            self.assertIn(text, self.said)

    def test_only_the_losses_that_were_shown_are_accepted(self) -> None:
        loss = 'connectors.mongodb.m.server = "127.0.0.1:1"\n'
        code, = re.findall(r"--accept-losses (\w+)\n", self.of_5(loss, expect=3))
        self.assertIn("WILL NOT WORK: the connector mongodb:m", self.again(".", accept=code))
        for more in ("prometheus.push_gateway.enable = true\n", "zones.a.mqtt.retain_available = false\n"):
            write(self.folder, {"data/configs/cluster.hocon": loss + more})
            self.assertIn("edit a copy of the files", self.again(".", accept=code, expect=3))
        self.assertIn("does not accept that more may come in", self.said)

    def test_a_pushgateway_without_an_address_is_no_loss(self) -> None:
        self.of_5('prometheus {enable = true, push_gateway_server = ""}\n')
        self.of_5('prometheus.push_gateway {enable = true, url = ""}\n')

    def test_no_limit_becomes_the_largest_value(self) -> None:
        self.of_5("mqtt {max_topic_levels = 0, max_inflight = 0, idle_timeout = infinity}\n")
        self.assertEqual([self.setting(f"mqtt.{key}") for key in ("max_topic_levels", "max_inflight", "idle_timeout")], [65535, 65535, "1h"])

    def test_the_health_check_of_the_image_is_named(self) -> None:
        said = self.given({"c.yaml": compose(image="emqx:4.4.19", healthcheck={"test": "emqx ping"})}, "c.yaml")
        self.assertIn("can still wait for service_healthy", said)


class OfMosquitto(Folders):
    TWO = "listener {port} 127.0.0.1\nlistener {other} 127.0.0.1\n"

    def test_paths_lead_through_the_mounts(self) -> None:
        broker = {"image": "eclipse-mosquitto:2", "command": "mosquitto -c /conf/main.conf", "secrets": ["users"],
                  "volumes": ["./config:/conf", "./rights.conf:/conf/conf.d/B.conf", "./rights:/mosquitto/acl:ro", "data:/mosquitto/data"]}
        services = {"watch": {"image": "eclipse-mosquitto:2", "command": ["mosquitto_sub", "-t", "#"]}, "mqtt": broker}
        self.given({"compose.yaml": yaml.safe_dump({"services": services, "secrets": {"users": {"file": "passwords"}}}, sort_keys=False),
                    "config/main.conf": "password_file /run/secrets/users\ninclude_dir /conf/conf.d\n", "passwords": PASSWORDS,
                    "config/conf.d/a.conf": self.TWO + "acl_file /conf/acl\n", "config/acl": "topic readwrite #\n", "rights.conf": "acl_file mosquitto/acl\n",
                    "config/conf.d/c.conf": "connection up\naddress 127.0.0.1:1\ntopic a out\n", "rights": "user anna\ntopic write a\n"}, ".", kind="mosquitto")
        self.assertIn("docker compose up -d mqtt\n", self.said)
        self.assertTrue(self.setting("bridges.up")["enable"])
        self.start_covey()
        self.assertEqual([self.comes_in(NOBODY), self.may_publish(ANNA, "a"), self.may_publish(BOB, "a")], [False, True, False])

    def test_files_in_a_volume_are_copied_out(self) -> None:
        said = self.given({"compose.yaml": compose(image="eclipse-mosquitto", volumes=["./m.conf:/mosquitto/config/mosquitto.conf", "data:/mosquitto/data"]),
                           "m.conf": self.TWO + "password_file /mosquitto/data/users\n", "users": PASSWORDS, "mosquitto-copy/config/mosquitto.conf": "",
                           "mosquitto-copy/data/users": PASSWORDS.split("\n")[0]}, "compose.yaml", kind="mosquitto", expect=1)
        self.assertIn("cp -L mqtt:/mosquitto mosquitto-copy\n", said)
        self.again("compose.yaml", "mosquitto-copy", kind="mosquitto")
        self.assertEqual(re.findall("(?m)^(\\w+):", self.made("users")), ["anna"])
        shutil.copy(f"{self.folder}/m.conf", f"{self.folder}/mosquitto-copy/config/mosquitto.conf")
        self.again("mosquitto-copy", kind="mosquitto")

    def test_what_the_image_and_the_compose_file_bring(self) -> None:
        inline = {"services": {"mqtt": {"image": "eclipse-mosquitto", "configs": [{"source": "c", "target": "/mosquitto/config/mosquitto.conf"}]}},
                  "configs": {"c": {"content": "listener 1883\nallow_anonymous true\n"}}}
        volumes = ["./m.conf:/mosquitto/config/mosquitto.conf"]
        for text, expect in ((yaml.safe_dump(inline), 0), (compose(image="eclipse-mosquitto", command=["mosquitto", "-c", "/mosquitto-no-auth.conf"]), 0),
                             (compose(image="eclipse-mosquitto:1.6", volumes=volumes), 0), (compose(image="eclipse-mosquitto:2", volumes=volumes), 3),
                             (compose(image="eclipse-mosquitto:1.6", volumes=volumes, entrypoint="/start.sh"), 1), (compose(image="eclipse-mosquitto"), 1)):
            with self.subTest(text):
                self.given({"compose.yaml": text, "m.conf": "listener 1883\n"}, "compose.yaml", kind="mosquitto", expect=expect)
                if expect != 1:
                    self.assertIs(self.setting("mqtt.allow_anonymous"), expect == 0)

    def test_a_password_file_closes_version_1(self) -> None:
        self.given({"compose.yaml": compose(image="eclipse-mosquitto:1.6", volumes=["./config:/mosquitto/config"]), "config/passwd": PASSWORDS,
                    "config/mosquitto.conf": "listener 1883\npassword_file /mosquitto/config/passwd\n"}, "compose.yaml", kind="mosquitto")
        self.assertIs(self.setting("mqtt.allow_anonymous"), False)


if __name__ == "__main__":
    unittest.main()
