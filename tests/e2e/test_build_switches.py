# SPDX-License-Identifier: Apache-2.0
"""The build switches of the connectors and of ExHook: what CMake says, and what a node without these features does."""
import glob
import json
import os
import re
import shutil
import subprocess
import unittest
from typing import Any

from api import PASSWORD, Api, ApiClusterCase, cluster_password
from harness import ROOT, Node, environment, program, scratch, until, variant
from hook_server import Server

TYPES = {"http": "HTTP", "influxdb": "InfluxDB", "kafka": "Kafka", "mqtt": "MQTT", "mysql": "MySQL", "pgsql": "PostgreSQL",
         "redis": "Redis"}
# The features that have a library of their own: switch -> (title, Debian package).
LIBRARIES = {"PGSQL": ("the PostgreSQL connector", "libpq-dev"), "MYSQL": ("the MySQL connector", "libmariadb-dev"),
             "REDIS": ("the Redis connector", "libhiredis-dev"), "KAFKA": ("the Kafka connector", "librdkafka-dev"),
             "EXHOOK": ("ExHook", "libnghttp2-dev"), "LDAP": ("users from LDAP", "libldap-dev")}
NO_EXHOOK = "this build of Covey has no ExHook; build it with -DCOVEY_EXHOOK=ON"
EXHOOK = {"url": "http://127.0.0.1:1"}


def missing(kind: str) -> str:
    return f"type: this build of Covey has no {TYPES[kind]} connector; build it with -DCOVEY_{kind.upper()}=ON"


def run(*command: str, env: dict[str, str] | None = None, cwd: str | None = None) -> tuple[int, str]:
    """The exit status and all output of a command."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, stdin=subprocess.DEVNULL, text=True,
                          env=env, cwd=cwd, timeout=300, check=False)
    return done.returncode, done.stdout


def minimal() -> str:
    """This program without any connector and without ExHook. Only the files that differ are compiled."""
    return variant("covey-minimal")


class Configure(unittest.TestCase):
    """CMake on a machine that seems to lack the optional libraries. Nothing is compiled."""
    folder: str
    env: dict[str, str]

    @classmethod
    def setUpClass(cls) -> None:
        if not shutil.which("cmake"):
            raise unittest.SkipTest("there is no cmake")
        cls.folder, modules = scratch(), scratch()
        for place in run("pkg-config", "--variable=pc_path", "pkg-config")[1].strip().split(":"):
            for path in glob.glob(os.path.join(place, "*.pc")):
                link = os.path.join(modules, os.path.basename(path))
                if os.path.basename(path) not in ("libpq.pc", "libnghttp2.pc") and not os.path.lexists(link):
                    os.symlink(path, link)
        cls.env = {**os.environ, "PKG_CONFIG_LIBDIR": modules, "PKG_CONFIG_PATH": ""}
        # The required headers are in CMake's cache after this run, so that later runs can hide the folders of all headers.
        status, output = run("cmake", "-S", ROOT, "-B", cls.folder, "-GNinja", "-DCOVEY_DASHBOARD=OFF", "-DCOVEY_BENCH=OFF", env=cls.env)
        if status:
            raise AssertionError(output)

    def configure(self, *switches: str) -> tuple[int, str]:
        """The build folder is reused, and every switch that is not given has its default."""
        reset = [f"-UCOVEY_{name.upper()}" for name in (*TYPES, "EXHOOK", "LDAP", "RAFT", "REQUIRE_FEATURES")]
        return run("cmake", self.folder, "-DCMAKE_IGNORE_PATH=/usr/include;/include;/usr/local/include", *reset, *switches, env=self.env)

    def sources(self) -> set[str]:
        with open(os.path.join(self.folder, "compile_commands.json"), encoding="utf-8") as file:
            return {os.path.relpath(entry["file"], ROOT) for entry in json.load(file) if "covey-minimal" not in entry["command"]}

    def refuses(self, text: str, *switches: str) -> None:
        status, output = self.configure(*switches)
        self.assertNotEqual(status, 0, output)
        self.assertIn(text, " ".join(output.split()))

    def test_a_missing_library_turns_its_feature_off_with_one_line(self) -> None:
        status, output = self.configure()
        self.assertEqual(status, 0, output)
        self.assertEqual([line for line in output.splitlines() if re.search("Leaving out|libpq|nghttp2|hiredis|mariadb|kafka", line)],
                         [f"-- Leaving out {title}: its library was not found (apt-get install {package})"
                          for title, package in LIBRARIES.values()])
        sources = self.sources()
        self.assertEqual({kind for kind in TYPES if f"node/rules/connectors/{'mqtt/' * (kind == 'mqtt')}{kind}.c" in sources}, {"http", "influxdb", "mqtt"})
        self.assertEqual({os.path.basename(s) for s in sources if "plugins/exhook/" in s}, {"url.c", "exhook_none.c"})
        self.assertIn("tests/unit/rules/connectors/test_http.c", sources)
        status, output = run("cpack", cwd=self.folder)
        self.assertNotEqual(status, 0, output)
        self.assertIn("The package would lack features", output)
        self.assertIn(" ".join(f"-DCOVEY_{name}=OFF" for name in (*LIBRARIES, "RAFT")), " ".join(output.split()))

    def test_off_leaves_out_the_sources_and_the_unit_tests(self) -> None:
        status, output = self.configure(*(f"-DCOVEY_{name.upper()}=OFF" for name in (*TYPES, "EXHOOK", "LDAP", "RAFT")))
        self.assertEqual(status, 0, output)
        self.assertEqual(len(re.findall(r"^-- Leaving out .*: COVEY_\w+ is OFF$", output, re.M)), len(TYPES) + 2, output)
        of_bridges = {f"node/rules/connectors/mqtt/mqtt_{name}.c" for name in ("client", "filters", "packets")}
        self.assertEqual({s for s in self.sources() if re.search(r"connectors/(test_)?(http|influx|kafka|mqtt|mysql|pgsql|redis)", s)},
                         {"node/rules/connectors/mqtt/mqtt_source_none.c", *of_bridges})
        with open(os.path.join(self.folder, "CPackConfig.cmake"), encoding="utf-8") as file:
            package = file.read()
        self.assertIn("This package was built without\nthe HTTP connector,", package)
        self.assertIn('set(CPACK_COVEY_NOT_FOUND "")', package)

    def test_on_says_what_to_install(self) -> None:
        for name, (title, package) in LIBRARIES.items():
            self.refuses(f"Cannot build {title}: its library was not found. Install {package},", f"-DCOVEY_{name}=ON")
        self.refuses("Install libpq-dev,", "-DCOVEY_REQUIRE_FEATURES=ON")
        self.refuses('COVEY_HTTP must be ON, OFF or AUTO, not "OF"', "-DCOVEY_HTTP=OF")


class Minimal(ApiClusterCase):
    def command(self, node: Node, *words: str) -> tuple[int, str]:
        return run(minimal(), "--config", node.conf, *words, env=environment(), cwd=node.dir)

    def refuses(self, settings: dict[str, Any], *texts: str) -> None:
        """Neither check-config nor a start accepts the configuration."""
        node = self.node(settings, start=False)
        for word in ("check-config", "foreground"):
            status, output = self.command(node, word)
            self.assertNotEqual(status, 0, output)
            for text in (node.conf, *texts):
                self.assertIn(text, output)

    def restart(self, node: Any, executable: str) -> Api:
        self.assertEqual(node.stop(), 0)
        node.program = executable
        node.start()
        api: Api = node.open.logged_in("admin", PASSWORD)
        return api

    def http_rule(self, api: Api, port: int) -> None:
        connector = {"type": "http", "name": "srv", "url": f"http://127.0.0.1:{port}", "headers": {"Authorization": "hush"}}
        for path, body in (("/connectors", connector),
                           ("/actions", {"type": "http", "name": "hook", "connector": "srv", "parameters": {"body": "${payload}"}}),
                           ("/rules", {"id": "all", "sql": 'SELECT payload FROM "t"', "actions": ["http:hook"]})):
            self.assertEqual(api.post(path, body).status, 201)

    def is_reported(self, api: Api, path: str, kind: str) -> None:
        until(lambda: [s["status"] for s in api.get(path).data["node_status"] if s["status_reason"] == missing(kind)] == ["disconnected"],
              20, lambda: api.get(path).data)

    def test_it_links_without_the_optional_libraries(self) -> None:
        def needed(path: str) -> set[str]:
            return set(re.findall(r"Shared library: \[(libpq|libnghttp2|libcurl)\.", run("readelf", "-d", path)[1]))
        self.assertEqual(needed(program()), {"libnghttp2"}, "libcurl and libpq would double the time of each command")
        self.assertEqual(needed(minimal()), set())

    def test_a_node_does_not_start_without_libcurl(self) -> None:
        node = self.node(start=False)
        with open(os.path.join(node.dir, "libcurl.so.4"), "wb") as file:
            file.write(b"no library")
        env = environment({"LD_LIBRARY_PATH": node.dir})
        status, output = run(program(), "--config", node.conf, "foreground", env=env)
        self.assertEqual(status, 1, output)
        self.assertRegex(output, "libcurl cannot be loaded.*libcurl.so.4")
        self.assertEqual(run(program(), "--config", node.conf, "check-config", env=env)[0], 0)

    def test_the_configuration_names_a_connector(self) -> None:
        for kind in TYPES:
            self.refuses({"rule_engine.connectors": {kind: {"c": {"server": "127.0.0.1:1"}}}}, f"connectors.{kind}.c.{missing(kind)}")
        self.refuses({"rule_engine.actions": {"kafka": {"a": {"connector": "c"}}}}, f"actions.kafka.a.{missing('kafka')}")
        self.refuses({"rule_engine.sources": {"mqtt": {"s": {"connector": "c"}}}}, f"sources.mqtt.s.{missing('mqtt')}")

    def test_no_node_runs_without_its_exhook_server(self) -> None:
        for failed_action in ("deny", "ignore"):
            self.refuses({"plugins.exhook": {"auth": {**EXHOOK, "failed_action": failed_action}}}, f"auth: {NO_EXHOOK}")
        node = self.node({"plugins.exhook": {"auth": {**EXHOOK, "enable": False}}}, start=False)
        node.program = minimal()
        node.start()
        self.assertIn("it is disabled by the configuration", node.cli("ctl", "plugins", "start", "auth").stdout)
        node.configure({"plugins.exhook": {"auth": EXHOOK}})
        done = node.cli("ctl", "reload")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(NO_EXHOOK, done.stdout + done.stderr)
        self.assertIn("state=disabled", node.cli("ctl", "plugins", "list").stdout)

    def test_the_api_refuses_new_ones_and_the_store_keeps_old_ones(self) -> None:
        status, taken = [503], set()

        def answer(_path: str, _headers: object, body: bytes) -> tuple[int, bytes]:
            now = status[0]
            if now == 200:
                taken.add(body)
            return now, b""

        server, head, node = Server(answer), self.node(), self.api_node()
        self.addCleanup(server.stop)
        self.http_rule(node.api, server.port)
        source = {"type": "mqtt", "name": "in", "connector": "head", "parameters": {"topic": "cmd/#"}}
        for path, body in (("/connectors", {"type": "mqtt", "name": "head", "server": f"127.0.0.1:{head.port}",
                                            "username": "me", "password": "hush"}),
                           ("/sources", source)):
            self.assertEqual(node.api.post(path, body).status, 201)
        publisher = self.connected(node)
        for payload in (b"1", b"2", b"3"):
            publisher.publish("t", payload, qos=1, expect=(0,))

        api = self.restart(node, minimal())
        self.assertEqual(api.get("/action_types").data, [])
        for kind in TYPES:
            for path in ("/connectors", "/connectors_probe", "/actions", "/actions_probe"):
                self.refused(api.post(path, {"type": kind, "name": "new", "connector": "srv"}), 400, "BAD_REQUEST", missing(kind))
        for path in ("/sources", "/sources_probe"):
            self.refused(api.post(path, {**source, "name": "new"}), 400, "BAD_REQUEST", missing("mqtt"))
        for path, kind in (("/connectors/http:srv", "http"), ("/actions/http:hook", "http"), ("/sources/mqtt:in", "mqtt")):
            self.assertEqual(api.post(path + "/start").status, 204)
            self.is_reported(api, path, kind)
        self.assertNotIn(b"hush", api.get("/connectors").bytes)
        self.logged(node, f'action not started action=http:hook why="{missing("http")}"')
        self.logged(node, f'source not started source=mqtt:in why="{missing("mqtt")}"')
        until(lambda: "connector_unsupported/http:srv" in node.ask("alarms", "list"), 20, node.log)
        self.connected(node).publish("t", b"no request", qos=1)
        self.assertEqual(api.get("/rules/all/metrics").data["metrics"]["actions.failed"], 1)
        self.assertEqual(api.get("/actions/http:hook/metrics").data["metrics"]["queuing"], 3)

        status[0] = 200
        api = self.restart(node, program())
        until(lambda: taken >= {b"1", b"2", b"3"}, 30, lambda: taken)
        until(lambda: api.get("/sources/mqtt:in").data["status"] == "connected", 20, node.log)

    def test_another_node_has_the_connector(self) -> None:
        server, ports = Server(lambda *_: (200, b"")), [self.http_port(), self.http_port()]
        self.addCleanup(server.stop)
        nodes = self.cluster(2, start=False, each={i: {"dashboard.listeners.http.enable": True,
                                                       "dashboard.listeners.http.bind": f"127.0.0.1:{port}"} for i, port in enumerate(ports)})
        nodes[1].program = minimal()
        nodes.start()
        password = cluster_password(nodes)
        Api(ports[0]).logged_in("admin", password).post("/users/admin/change_pwd", {"old_pwd": password, "new_pwd": PASSWORD})
        api = Api(ports[0]).logged_in("admin", PASSWORD)
        self.http_rule(api, server.port)
        self.is_reported(api, "/connectors/http:srv", "http")
        self.is_reported(api, "/actions/http:hook", "http")
        until(lambda: "connector_unsupported/http:srv" in nodes[1].ask("alarms", "list"), 20, nodes[1].log)
        self.assertNotIn("connector_unsupported", nodes[0].cli("ctl", "alarms", "list").stdout)
        self.connected(nodes[0]).publish("t", b"1", qos=1, expect=(0,))
        until(lambda: b"1" in [body for *_, body in server.asked], 20, nodes[0].log)
