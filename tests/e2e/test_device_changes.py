# SPDX-License-Identifier: Apache-2.0
"""Each way to change device users, ACLs and switches has a dry run, the old value in the timeline, and an undo."""
import json
import pathlib
from collections.abc import Callable
from typing import Any

from api import PASSWORD, Api, cheap_hash, set_password
from harness import released, scratch, until
from test_clock_set import Clock
from test_devices import CHEAP, ON, RULES, USERS, DevicesCase
from wire import SESSION_EXPIRY

RELEASE_0_4_0 = "42e3c245"
HASH = cheap_hash().decode()
UNDO = "/device_changes/latest/undo"
ANNA = f"{USERS}/users/anna"
Way = Callable[[bool], Any]     # makes a change, or with True its dry run


def allowing(topic: str) -> dict[str, Any]:
    return {"rules": [{"permission": "allow", "action": "all", "topic": topic}]}


def get(node: Any, path: str, *query: str) -> Any:
    return json.loads(node.ask("api", path, *query).splitlines()[0])


def written(text: str) -> str:
    path = pathlib.Path(scratch(), "users.csv")
    path.write_text(text, encoding="utf-8")
    return str(path)


class OneNode(DevicesCase):
    def setUp(self) -> None:
        self.needs_covey()
        self.broker = self.with_http(CHEAP)
        set_password(self.broker)
        self.api = Api(self.broker.http).logged_in("admin", PASSWORD)
        for line in (f"devices add anna {HASH}", "acl add allow user anna all sensors/#",
                     "devices switch authentication on", "devices switch authorization on"):
            self.assertRegex(self.broker.ask(*line.split()), "^ok")

    def anna(self) -> Any:
        return self.connected(self.broker, "backend", [(SESSION_EXPIRY, 600)], clean=False, connect={"username": "anna", "password": PASSWORD.encode()})

    def state(self) -> list[Any]:
        self.comes_in(self.broker, "anna", PASSWORD).close()
        return [self.broker.ask("devices", "list"), *(self.api.get(f"{RULES}/{of}").data for of in ("users", "clients", "all")),
                [row["in_force"] for row in self.api.get("/device_switches").data]]

    def ways(self) -> list[tuple[Way, str]]:
        """Each with what the timeline says of it."""
        def v5(method: str, path: str, body: Any = None) -> Way:
            return lambda dry: self.api.call(method, path, body, dry_run=dry).data

        def raw(method: str, target: str, body: str | None, kind: str = "application/json") -> Way:
            return lambda dry: self.api.raw(method, target + "?dry_run=true" * dry, body, {"Content-Type": kind}).data

        def ctl(line: str) -> Way:
            return lambda dry: self.ctl(self.broker, *line.split(), *["--dry-run"] * dry)

        csv, acl = "user_id,password\nanna,halle-7\nbob,halle-8\n", "acl_of_user.anna: allow all sensors/# -> "
        password, deleted = "user.anna: user -> user with another password", "user.anna: user -> (not there)"
        twice = [{"user_id": "anna", "password_hash": HASH, "is_superuser": flag} for flag in (True, False, True)]
        return [(v5("POST", f"{USERS}/users", {"user_id": "bob", "password": "halle-7"}), ""), (ctl("devices add bob halle-7"), ""),
                (raw("POST", "/api/v4/auth_username", '[{"username": "bob", "password": "halle-7"}]'), ""),
                (v5("PUT", ANNA, {"password": "halle-7"}), password), (ctl("devices passwd anna halle-7"), password),
                (raw("PUT", "/api/v4/auth_username/anna", '{"password": "halle-7"}'), password),
                (v5("DELETE", ANNA), deleted), (ctl("devices del anna"), deleted), (raw("DELETE", "/api/v4/auth_username/anna", None), deleted),
                (v5("POST", f"{USERS}/import_users", twice), "user.anna: user -> superuser"),
                (raw("POST", f"/api/v5{USERS}/import_users", csv, "text/csv"), password), (ctl(f"devices import {written(csv)}"), password),
                (v5("PUT", f"{RULES}/users/anna", allowing("a")), acl + "allow all a"), (v5("DELETE", RULES), acl + "(not there)"),
                (v5("POST", f"{RULES}/clients", [{"clientid": "c", **allowing("a")}]), "acl_of_client.c: (not there) -> allow all a"),
                (ctl("acl add deny all publish a"), "acl_of_all: (not there) -> deny publish a"),
                (ctl("acl del allow user anna all sensors/#"), acl + "(not there)"),
                (v5("PUT", "/device_switches/authorization", {"enable": False}), "switch.authorization: on -> off"),
                (ctl("devices switch authentication off"), "switch.authentication: on -> off")]

    def test_each_way_has_a_dry_run_an_event_and_an_undo(self) -> None:
        def events() -> list[dict[str, str]]:
            return list(self.api.get("/events", kind="change").data["data"])

        before = self.state()
        for number, (change, event) in enumerate(self.ways()):
            with self.subTest(number=number, event=event):
                earlier = events()
                self.assertRegex(str(change(True)), "'dry_run': True|^Would change:")
                self.assertEqual((self.state(), events()), (before, earlier))
                change(False)
                self.assertIn(event, events()[len(earlier)].get("text", ""))
                self.assertEqual(self.api.post(UNDO, dry_run=True).data["changes"], self.api.post(UNDO).data["changes"])
                self.assertEqual(self.state(), before)
        self.assertNotRegex(f"{events()} {self.api.get('/device_changes').data} {self.broker.log()}", r"halle|\$argon2")

    def test_the_cost_names_queued_messages_and_an_undo_saves_them(self) -> None:
        backend, sensor = self.anna(), self.comes_in(self.broker, "anna", PASSWORD)
        backend.subscribe("sensors/#", 1)
        backend.disconnect()
        until(lambda: not self.api.get("/clients/backend").data["connected"], 20, "the back end is offline")
        for i in range(20):
            sensor.publish("sensors/1", b"%d" % i, qos=1)
        cost = self.api.call("PUT", f"{RULES}/users/anna", allowing("commands/#"), dry_run=True).data["cost"]
        self.assertLessEqual({("topics_lost", 1), ("queued_messages_denied", 20)}, {(row["kind"], row["count"]) for row in cost}, cost)
        self.api.put(f"{RULES}/users/anna", allowing("commands/#"))
        self.api.delete(ANNA)
        self.broker.stop()
        self.broker.start()
        for change in get(self.broker, "/device_changes", "limit=2"):
            self.assertRegex(self.broker.ask("devices", "undo", change["id"]), "^ok")
        backend = self.anna()
        self.assertEqual([int(backend.recv_publish().payload) for _ in range(20)], list(range(20)))

    def test_the_undo_of_an_import_leaves_later_changes_alone(self) -> None:
        export = str(pathlib.Path(scratch(), "export"))
        for line in (f"devices add bob {HASH}", f"export {export}", "devices del bob", "acl add deny user anna all a", "devices switch authorization off",
                     "acl del allow user anna all sensors/#"):
            self.broker.ask(*line.split())
        before = self.state()
        self.broker.ask("import", export)
        imported = get(self.broker, "/device_changes")[0]
        self.assertCountEqual([edit["key"] for edit in imported["changes"]], ["user.bob", "acl_of_user.anna", "switch.authorization"])
        self.api = Api(self.broker.http).logged_in("admin", PASSWORD)
        self.api.put(f"{USERS}/users/bob", {"is_superuser": True})
        undo = f"/device_changes/{imported['id']}/undo"
        viewer = Api(self.broker.http, key=self.broker.ask("api_keys", "add", "k", "viewer").strip().split(":"))
        self.assertEqual([viewer.get("/device_changes").status, viewer.post(undo, dry_run=True).status, viewer.post(undo).status], [403] * 3)
        self.assertEqual(self.api.post(undo).data["skipped"], 1)
        self.assertEqual(self.state(), ["anna\nbob superuser=true\n", *before[1:]])
        self.assertEqual([self.api.post(path).status for path in (undo, "/device_changes/x/undo", f"/device_changes/{'f' * 20}/undo")], [409, 404, 404])

    def test_a_stale_version_is_refused(self) -> None:
        def listed(path: str, field: str, name: str) -> Callable[[], str]:
            return lambda: next((row["version"] for row in self.api.get(path).data if row[field] == name), "0")

        key, listener = "mqtt.max_inflight", "listeners.tcp.lab"
        for path, body, version in ((ANNA, {"password": "x"}, lambda: self.api.get(ANNA, with_version=True).data["version"]),
                                    ("/device_switches/authorization", {"enable": False}, listed("/device_switches", "name", "authorization")),
                                    (f"/cluster_settings/{key}", {"value": "7"}, listed("/configs/keys", "key", key)),
                                    (f"/cluster_settings/{listener}", {"value": {"bind": f"127.0.0.1:{self.http_port()}"}},
                                     listed("/configs/sections", "key", listener))):
            first = version()
            self.assertLess(self.api.call("PUT", path, body, version=first).status, 300, path)
            self.assertEqual(self.api.call("PUT", path, body, version=first).code, "CONFLICT", path)
            if "switches" not in path:
                self.assertEqual(self.api.delete(path, version=first).code, "CONFLICT", path)
            self.assertLess(self.api.call("PUT", path, body, version=version()).status, 300, path)


class Log(DevicesCase):
    def test_old_values_go_after_seven_days(self) -> None:
        clock = Clock(scratch())
        node = self.node(ON, env=clock.env)
        for name, days in (("anna", 2), ("bob", 8)):
            node.ask("devices", "add", name, HASH)
            node.ask("devices", "del", name)
            node.stop()
            clock.set(days * 86400)
            node.start()
        until(lambda: [row["changes"][0]["key"] for row in get(node, "/device_changes")] == ["user.bob"] * 2, 20, lambda: node.ask("devices", "changes"))

    def test_any_node_undoes_a_change(self) -> None:
        def await_users(n: int, *running: Any) -> None:
            until(lambda: all(len(node.ask("devices", "list").split()) == n for node in running), 60, nodes.log)

        nodes = self.cluster(3, CHEAP, start=False)
        first, second, old = nodes
        old.program = released(RELEASE_0_4_0)
        nodes.start()
        until(lambda: not any(node.ask("cluster", "pending") for node in nodes), 60, nodes.log)
        for line in (f"devices add anna {HASH}", "devices del anna", "devices switch authentication on"):
            self.assertRegex(first.ask(*line.split()), "^ok")
        first.stop()
        self.assertIn("covey@n1 does not answer, and may have a newer change", second.ask("devices", "undo"))
        for change in get(second, "/device_changes", "limit=2"):
            self.assertRegex(second.ask("devices", "undo", change["id"]), "^ok")
        await_users(1, second, old)
        self.assertEqual({row["enable"] for row in get(second, "/device_switches")}, {False})

        second.ask("devices", "import", written("".join(f"press-{i}:{HASH}\n" for i in range(1010))))      # two pieces, which `first` misses
        first.start()
        await_users(1011, first)
        until(lambda: get(first, "/device_changes")[0]["changed"] == 1010, 60, nodes.log)
        self.assertIn("and 990 more", first.ask("devices", "undo"))
        await_users(1, *nodes)

        export = str(pathlib.Path(scratch(), "export"))
        for line in ("devices switch authorization on", f"export {export}", "devices switch authorization off", "devices del anna"):
            first.ask(*line.split())
        for _ in range(2):      # `second` fetches an import's records only after the import has returned
            first.ask("import", export)
            self.assertEqual(second.ask("devices", "undo"), "ok\n  switch.authorization: on -> off\n  user.anna: user -> (not there)\n")
            await_users(0, first, second)
