# SPDX-License-Identifier: Apache-2.0
"""A login to the dashboard that has ended stays ended: after a change of the settings, and after an administrator has ended it."""
import json
import unittest
from collections.abc import Callable
from typing import TypeVar

from api import PASSWORD, Api, ApiClusterCase, cluster_password, part, set_password
from harness import until
from netns import Bridge, inside
from sso import proxy_settings
from test_sso import SsoCase, by_proxy

WAIT = 40
SUBNET, PORT = "10.79.58", 18083
ADMINISTRATORS = "dashboard.sso.administrators"
T = TypeVar("T")


def statuses(*logins: Api) -> list[int]:
    return [api.get("/current_user").status for api in logins]


class OneNode(SsoCase):
    def test_a_setting_that_comes_back_brings_no_login_back(self) -> None:
        node = self.api_node(proxy_settings())
        port, first = node.http_port, dict(node.settings)
        for away, expected in (({ADMINISTRATORS: ["other"]}, [401, 200, 200]), ({"dashboard.proxy_login.from": None}, [401, 401, 200]),
                               ({"dashboard.sso.only": True}, [200, 200, 401]),
                               ({ADMINISTRATORS: None, "dashboard.sso.viewers": ["staff", "ops"]}, [200, 200, 200])):
            logins = (self.admitted(by_proxy(port, "anna"), port), self.admitted(by_proxy(port, "ben", "staff"), port, "viewer"),
                      node.open.logged_in("admin", PASSWORD))
            with self.subTest(away):
                self.change(node, away)
                node.configure(first)
                node.ask("reload")
                self.assertEqual(statuses(*logins), expected)

        anna, ben = logins[:2]
        with self.subTest("changed by a restart, and killed at once"):
            for settings in ({**first, ADMINISTRATORS: ["other"]}, first):
                node.kill()
                node.configure(settings)
                node.start()
            self.assertEqual(statuses(anna, ben, self.admitted(by_proxy(port, "anna"), port)), [401, 200, 200])

    def test_an_administrator_ends_the_logins_of_one_person(self) -> None:
        node = self.api_node(proxy_settings())
        port, name = node.http_port, "proxy:a/n na"
        annas = [self.admitted(by_proxy(port, "a/n na"), port) for _ in range(2)]
        ben = self.admitted(by_proxy(port, "ben", "staff"), port, "viewer")
        key, _, secret = node.ask("api_keys", "add", "script", "administrator").strip().partition(":")
        for api in (ben, Api(port, key=(key, secret))):
            self.refused(api.get("/dashboard_logins"), 403, "FORBIDDEN")
            self.refused(api.delete("/dashboard_logins/admin"), 403, "FORBIDDEN")
        self.assertEqual({(row["username"], row.get("display_name"), row["method"], row["role"], row["logins"])
                          for row in node.api.get("/dashboard_logins").data},
                         {("admin", None, "password", "administrator", 1), (name, "a/n na", "proxy", "administrator", 2),
                          ("proxy:ben", "ben", "proxy", "viewer", 1)})
        self.assertEqual(node.api.delete(f"/dashboard_logins/{part(name)}").data, {"ended": 2})
        self.assertEqual(node.api.delete("/dashboard_logins/ben").data, {"ended": 0})
        self.refused(node.api.delete(f"/dashboard_logins/{'n' * 65}"), 400, "BAD_REQUEST", "username")
        self.assertIn(f"DELETE /dashboard_logins/{name}", [event.get("subject") for event in node.api.get("/events").data["data"]])
        self.assertEqual(node.cli("ctl", "admins", "logout", "admin").stdout, "1 ended\n")
        listed = node.cli("ctl", "admins", "logins", "--json").stdout
        self.assertEqual([json.loads(line)["username"] for line in listed.splitlines()], ["proxy:ben"])
        again = self.admitted(by_proxy(port, "a/n na"), port)
        node.kill()
        node.start()
        self.assertEqual(statuses(*annas, node.api, ben, again), [401, 401, 401, 200, 200])
        node.open.logged_in("admin", PASSWORD)
        node.ask("admins", "passwd", "admin", "$argon2id$another")
        self.assertEqual({row["username"] for row in again.get("/dashboard_logins").data}, {name, "proxy:ben"})


class ThreeNodes(SsoCase, ApiClusterCase):
    def at(self, i: int, call: Callable[[], T]) -> T:
        result: T = inside(self.nodes[i].space, call)
        return result

    def login(self, i: int, name: str, group: str) -> Api:
        return self.admitted(self.at(i, lambda: by_proxy(PORT, name, group)), PORT)

    def comes(self, logins: list[Api], expected: list[int]) -> None:
        def seen() -> list[list[int]]:
            return [self.at(i, lambda: statuses(*logins)) for i in range(3)]
        until(lambda: seen() == [expected] * 3, WAIT, lambda: f"{seen()} is not {expected} at each node")

    def test_nodes_that_were_cut_off_or_down(self) -> None:
        bridge = Bridge(SUBNET)
        self.addCleanup(bridge.remove)
        nodes = self.nodes = self.cluster(3, {**proxy_settings(), ADMINISTRATORS: None, "cluster.probe_interval": "500ms",
                                              "dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{PORT}"},
                                          bridge=bridge)
        cluster_password(nodes)
        set_password(nodes[0])
        self.assertEqual(nodes[0].ask("config", "set", ADMINISTRATORS, "[ops, dev]"), "ok\n")
        anna, ben = self.login(0, "anna", "ops"), self.login(1, "ben", "dev")
        self.comes([anna, ben], [200, 200])

        nodes[1].kill()
        nodes.cut(2)
        until(lambda: nodes.links(0)[nodes.name(2)]["link"] == nodes.links(2)[nodes.name(0)]["link"] == "down", WAIT, nodes.told)
        carl, dora, emil = self.login(2, "carl", "ops"), self.login(2, "dora", "dev"), self.login(2, "emil", "dev")
        nodes[0].ask("config", "set", ADMINISTRATORS, "[dev]")
        nodes[0].ask("config", "undo", ADMINISTRATORS)
        nodes[0].ask("admins", "logout", "proxy:dora")
        nodes[0].kill()
        nodes.mend(2)
        nodes.start([0, 1])
        self.comes([anna, carl, dora, ben, emil, self.login(0, "anna", "ops"), self.login(0, "dora", "dev")], [401, 401, 401, 200, 200, 200, 200])

        # An entry that only one node has so far ends no login at the others. Its removal by a restart does.
        first = dict(nodes[1].settings)
        self.change(nodes[1], {ADMINISTRATORS: ["ops", "dev", "new"]})
        fred = self.login(1, "fred", "new")
        nodes[0].ask("reload")
        self.assertEqual(self.at(0, lambda: statuses(fred)), [401])
        self.assertEqual(nodes[0].ask("config", "set", ADMINISTRATORS, "[ops, dev, new]").split()[0], "stored")
        self.comes([fred], [200])
        nodes[1].stop()
        nodes[1].configure({**first, ADMINISTRATORS: ["ops", "dev"]})
        nodes.start([1])
        self.comes([fred, ben], [401, 200])


if __name__ == "__main__":
    unittest.main()
