# SPDX-License-Identifier: Apache-2.0
"""The calls with which the dashboard changes and shows ACLs."""
from test_devices import ON, RULES, DevicesCase

ALLOW = {"permission": "allow", "action": "all", "topic": "pump/#"}
DENY = {"permission": "deny", "action": "publish", "topic": 'eq pump/"1" a'}


class Rights(DevicesCase):
    def test_a_change_of_an_acl_that_has_changed_meanwhile_is_refused(self) -> None:
        self.needs_covey()
        api = self.admin(self.with_http(ON))
        for path in (f"{RULES}/users/pump", f"{RULES}/clients/pump", f"{RULES}/all"):
            self.assertEqual(api.put(path, {"rules": [ALLOW], "previous_rules": []}).status, 204)
            self.assertEqual(api.put(path, {"rules": [DENY, ALLOW]}).status, 204)
            for stale in ([], [ALLOW], [ALLOW, DENY]):
                refusal = api.put(path, {"rules": [ALLOW], "previous_rules": stale})
                self.assertEqual((refusal.status, refusal.data["code"]), (409, "CONFLICT"))
            self.assertEqual(api.put(path, {"rules": [DENY], "previous_rules": [DENY, ALLOW]}).status, 204)
            self.assertEqual(api.get(path).data["rules"], [DENY])
            self.assertEqual(api.delete(path).status, 204)
            self.assertEqual(api.put(path, {"rules": [ALLOW], "previous_rules": [DENY]}).status, 409)
