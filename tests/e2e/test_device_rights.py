# SPDX-License-Identifier: Apache-2.0
"""The calls with which the dashboard changes and shows ACLs."""
import pathlib
from typing import Any

from harness import scratch
from test_devices import CHEAP, ON, RULES, USERS, DevicesCase

ALLOW = {"permission": "allow", "action": "all", "topic": "pump/#"}
DENY = {"permission": "deny", "action": "publish", "topic": 'eq pump/"1" a'}
TOPICS_BY_FILE = {"allow user other all": "none",
                  "deny all all #\nallow all all": "none",
                  "allow all publish a/${clientid}": "allowed",
                  "allow all subscribe_only #\nallow all receive a": "allowed",
                  "deny all all a/#\nallow all all": "not_denied",
                  "deny all all ${clientid}/#\nallow all all": "not_denied",
                  "deny all all # qos=2\nallow all all": "not_denied",
                  "deny all all $SYS/#\ndeny all all eq #\nallow all all": "all",
                  "deny address 10.0.0.0/8 all\ndeny all on ws:default all\nallow all all": "all",
                  "allow user_re ^pu subscribe eq #": "all",
                  "allow all on tcp:default publish +/#": "all"}


class Rights(DevicesCase):
    def test_a_change_of_an_acl_that_has_changed_meanwhile_is_refused(self) -> None:
        self.needs_covey()
        api = self.admin(self.with_http(ON))
        for path in (f"{RULES}/users/pump", f"{RULES}/clients/pump", f"{RULES}/all"):
            self.assertEqual(api.call("PUT", path, {"rules": [ALLOW]}, version="0").status, 204)
            first = api.get(path, with_version=True).data["version"]
            self.assertEqual(api.put(path, {"rules": [DENY, ALLOW]}).status, 204)
            for stale in ("0", first):
                for refusal in (api.call("PUT", path, {"rules": [ALLOW]}, version=stale), api.delete(path, version=stale)):
                    self.assertEqual((refusal.status, refusal.data["code"]), (409, "CONFLICT"))
            second = api.get(path, with_version=True).data["version"]
            self.assertEqual(api.call("PUT", path, {"rules": [DENY]}, version=second).status, 204)
            last = api.get(path, with_version=True).data
            self.assertEqual(last["rules"], [DENY])
            self.assertEqual(api.delete(path).status, 204)
            self.assertEqual(api.call("PUT", path, {"rules": [ALLOW]}, version=last["version"]).status, 409)

    def test_the_list_of_users_says_what_the_acl_in_force_allows(self) -> None:
        def acl() -> dict[str, Any]:
            return dict(api.get(f"{USERS}/users", with_acl="true").data["data"][0]["acl"])

        def with_file(text: str, no_match: str = "deny") -> dict[str, Any]:
            file.write_text(text + "\n")
            node.configure({**node.settings, "authorization.file": str(file), "authorization.no_match": no_match})
            self.ctl(node, "reload")
            return acl()

        self.needs_covey()
        node, file = self.with_http(CHEAP), pathlib.Path(scratch(), "acl")
        api = self.admin(node)
        api.post(f"{USERS}/users", {"user_id": "pump", "password": "secret"})
        api.put(f"{RULES}/users/pump", {"rules": [ALLOW]})
        self.assertEqual(api.get(f"{USERS}/users").data["data"], [{"user_id": "pump", "is_superuser": False}])
        self.assertEqual(acl(), {"topics": "no_acl", "entries": [], "has_more": False})
        self.assertEqual(with_file("allow user other all\nallow all subscribe news"),
                         {"topics": "allowed", "entries": ["allow user pump all pump/#", "allow all subscribe news"], "has_more": False})
        self.assertEqual(with_file("#", no_match="allow")["topics"], "all")
        api.delete(RULES)
        self.assertEqual({text: with_file(text)["topics"] for text in TOPICS_BY_FILE}, TOPICS_BY_FILE)
        lines = [f"allow all all {n}" for n in range(20)]
        self.assertEqual(with_file("\n".join([*lines, "allow all all"])), {"topics": "all", "entries": lines, "has_more": True})
