# SPDX-License-Identifier: Apache-2.0
"""covey import converts those client attributes of EMQX that keep their values, with their uses, and names the others."""
import test_import_closed
from test_import_closed import DATABASE, Written

DOMAIN = "nth(2, tokens(username, '@'))"
USERS = "user_id,password,is_superuser\n" + "".join(f"{name},one,false\n" for name in ("anna@acme", "bob", "eve@evil@acme", "@acme"))
REDIS = '{mechanism = password_based, backend = redis, server = db, cmd = "HGET u:${username} password"}'


class Attributes(Written):
    def of(self, attrs: list[tuple[str, str]], more: str = "", authenticator: str = DATABASE, acl: str = "{deny, all}.") -> str:
        init = ", ".join(f'{{expression = "{expression}", set_as_attr = "{name}"}}' for name, expression in attrs)
        return self.run_import("emqx", {"users.csv": USERS, "acl.conf": acl, "emqx.conf": test_import_closed.OfEmqx.TWO +
                                        f"authentication = [{authenticator}]\nmqtt.client_attrs_init = [{init}]\n{more}\n"})

    def test_acl_and_mountpoint_use_them(self) -> None:
        self.of([("tenant", DOMAIN), ("who", "username"), ("site", "'berlin'"), ("own", "clientid")],
                'listeners.tcp.inner.mountpoint = "${client_attrs.tenant}/"',
                acl='{allow, all, publish, ["t/${client_attrs.tenant}/#", "${client_attrs.site}/${client_attrs.who}"]}.\n'
                    '{allow, all, publish, ["own/${client_attrs.own}"]}.\n{deny, all}.\n')
        self.assertEqual(self.setting("mqtt.client_attrs"), {"emqx_tenant": "${username_domain}", "who": "${username}", "site": "berlin"})
        self.assertIn("the client attribute own", self.said)
        self.assertIn("eve@evil@acme", self.said)
        self.start_covey()
        anna, bob, *ambiguous = ({"username": line.split(",")[0], "password": b"one"} for line in USERS.splitlines()[1:])
        topics = ("t/acme/x", "t/beta/x", "berlin/bob", "own/bob")
        self.assertEqual([[t for t in topics if self.may_publish(who, t, who["username"])] for who in (anna, bob)], [["t/acme/x"], ["berlin/bob"]])
        self.assertEqual([self.comes_in(who) for who in ambiguous], [False, False])
        self.assertEqual([self.comes_in(who, other=True) for who in (anna, bob)], [True, False])

    def test_one_that_could_get_another_value_is_left_out_and_its_denial_stays(self) -> None:
        for attrs, more, authenticator, why in (
                ([("a", "nth(1, tokens(username, '-'))")], "", DATABASE, "no expressions"),
                ([("a", "user_property.a")], "", DATABASE, "no expressions"),
                ([("a", "username"), ("a", "clientid")], "", DATABASE, "another expression"),
                ([("a", "username")], "zones.z.mqtt.client_attrs_init = []", DATABASE, "a zone"),
                ([("a", "username")], "", '{mechanism = jwt, secret = "a secret that is long enough"}', "a token"),
                ([("a", DOMAIN)], "", REDIS, "second @"),
                ([("a b", "username")], "", DATABASE, "the client attribute a b")):
            with self.subTest(why):
                self.assertIn(why, self.of(attrs, more, authenticator, '{deny, all, all, ["x/${client_attrs.a}"]}.\n{allow, all}.\n'))
                self.assertIsNone(self.setting("mqtt.client_attrs"))
                self.assertRegex(self.acl()[0], "^deny all all[^$]*$")

    def test_servers_are_asked_only_with_converted_ones(self) -> None:
        for source in ('{type = http, method = post, url = "http://127.0.0.1:1/", body {a = "${client_attrs.a}"}}',
                       '{type = redis, server = db, cmd = "HGETALL acl:${client_attrs.a}"}'):
            for expression, is_taken in (("username", True), ("clientid", False)):
                self.of([("a", expression)], f"authorization.sources = [{source}]")
                self.assertEqual("${client_attrs.a}" in self.made("covey.yaml"), is_taken, self.said)
