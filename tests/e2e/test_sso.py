# SPDX-License-Identifier: Apache-2.0
"""Logins to the dashboard by OpenID Connect and by a trusted proxy. tests/browser/sso.js has the page's part."""
import concurrent.futures
import http.client
import http.server
import json
import os
import ssl
import threading
import time
import unittest
import urllib.parse
from collections.abc import Sequence

import harness
from api import PASSWORD, Answer, Api, ApiCase, ApiClusterCase, cluster_password, set_password
from harness import Node, until
from sso import CLIENT_SECRET, PROXY_SECRET, Provider, oidc_settings, proxy_settings, query_of, secret_file
from test_jwt import JwtCase, b64, openssl

WAIT = 30
DASHBOARD_URL = "https://mqtt.example.com/broker/"      # only ever a text in a redirect
BAN = {"as": "clientid", "who": "x"}
Headers = Sequence[tuple[str, str | bytes]]


def finish(api: Api, started: dict[str, str], code: str) -> Answer:
    return api.post("/login/oidc", {"code": code, "nonce": started["nonce"], "code_verifier": started["code_verifier"]})


def by_proxy(port: int, user: str | bytes | None, groups: str = "ops", secret: str | None = PROXY_SECRET, more: Headers = ()) -> Answer:
    conn = http.client.HTTPConnection("127.0.0.1", port, timeout=WAIT)
    conn.putrequest("POST", "/api/v5/login/proxy")
    for name, value in (("X-Forwarded-User", user), ("X-Forwarded-Groups", groups), ("Covey-Proxy-Secret", secret), ("Content-Length", "0"), *more):
        if value is not None:
            conn.putheader(name, value)
    conn.endheaders()
    answer = Answer(conn.getresponse())
    conn.close()
    Api(port).check("POST", "/login/proxy", answer)
    return answer


class SsoCase(ApiCase):
    def admitted(self, answer: Answer, port: int, role: str = "administrator") -> Api:
        self.assertEqual((answer.status, answer.data.get("role")), (200, role), answer)
        return Api(port, answer.data["token"])

    def says(self, answer: Answer, status: int, code: str, text: str) -> None:
        self.assertIn(text, self.refused(answer, status, code).message)

    def change(self, node: Node, settings: dict[str, object]) -> None:
        node.configure({**node.settings, **settings})
        self.assertIn("changed, 0 need a restart", node.ask("reload"))


class RealProvider(SsoCase, ApiClusterCase):
    def setUp(self) -> None:
        super().setUp()
        self.provider = Provider(self, DASHBOARD_URL)

    def code(self, api: Api, login: str, groups: str) -> tuple[dict[str, str], str]:
        started = api.post("/login/oidc/start").data
        back = self.provider.authorize(started["url"], login, groups)
        self.assertEqual(back["state"], started["state"])
        return started, back["code"]

    def test_roles_come_from_userinfo_and_a_code_works_once(self) -> None:
        node = self.api_node(self.provider.settings)
        api, port = node.open, node.http_port
        self.assertEqual(api.get("/login/methods").data, {"password": True, "oidc": True, "proxy": False, "dashboard_url": DASHBOARD_URL})
        started, code = self.code(api, "anna", "staff,ops")
        anna = self.admitted(finish(api, started, code), port)
        self.assertEqual(anna.get("/current_user").data,
                         {"username": "oidc:id-anna", "display_name": "anna@example.com", "role": "administrator", "must_change_password": False})
        self.assertEqual(anna.post("/banned", BAN).status, 200)
        self.assertEqual([user["username"] for user in anna.get("/users").data], ["admin"])
        self.says(finish(api, started, code), 401, "SSO_REFUSED", "invalid_grant")
        started, code = self.code(api, "anna", "ops")
        self.says(finish(api, {**started, "code_verifier": "v" * 43}, code), 401, "SSO_REFUSED", "invalid_grant")
        started, code = self.code(api, "anna", "ops")
        self.says(finish(api, {**started, "nonce": "n" * 43}, code), 401, "SSO_REFUSED", "(nonce)")

        viewer = self.admitted(finish(api, *self.code(api, "ben", "staff")), port, "viewer")
        self.assertEqual(viewer.get("/clients").status, 200)
        self.refused(viewer.post("/banned", BAN), 403, "FORBIDDEN")
        self.admitted(finish(api, *self.code(api, "root", "")), port)
        self.says(finish(api, *self.code(api, "eve", "sales,user:root@example.com")), 403, "NO_ROLE", "[sales, user:root@example.com]")
        events = {(event["event"], event.get("by")) for event in anna.get("/events").data["data"]}
        self.assertLessEqual({("login", "anna@example.com (oidc:id-anna)"), ("api", "anna@example.com (oidc:id-anna)"),
                              ("login_failed", "eve@example.com (oidc:id-eve)")}, events)

        self.change(node, {"dashboard.oidc.client_secret_file": secret_file(b"wrong")})
        self.says(finish(api, *self.code(api, "anna", "ops")), 401, "SSO_REFUSED", "invalid_client")
        self.change(node, {"dashboard.oidc.client_id": "covey-public", "dashboard.oidc.client_secret_file": None})
        self.admitted(finish(api, *self.code(api, "anna", "ops")), port)
        for secret in (CLIENT_SECRET, code, anna.token):
            self.assertNotIn(secret, node.log())

    def test_any_node_finishes_a_login_which_outlives_that_node(self) -> None:
        ports = [self.http_port() for _ in range(3)]
        nodes = self.cluster(3, {**self.provider.settings, "dashboard.listeners.http.enable": True},
                             each={i: {"dashboard.listeners.http.bind": f"127.0.0.1:{port}"} for i, port in enumerate(ports)})
        apis = [Api(port) for port in ports]
        token = self.admitted(finish(apis[1], *self.code(apis[0], "anna", "ops")), ports[1]).token

        def name_at(i: int) -> object:
            answer = Api(ports[i], token).get("/current_user")
            return answer.data.get("display_name", answer.status)

        until(lambda: name_at(0) == name_at(2) == "anna@example.com", WAIT, "the other nodes know the login")
        nodes[1].kill()
        self.assertEqual(Api(ports[2], token).get("/users").status, 200)
        nodes[1].start()
        until(lambda: name_at(1) == "anna@example.com", WAIT, "the restarted node knows the login")
        self.admitted(finish(apis[2], *self.code(apis[2], "anna", "staff")), ports[2], "viewer")
        until(lambda: [name_at(i) for i in range(3)] == [401] * 3, WAIT, "the login as an administrator has ended on all nodes")


class FakeProvider(http.server.ThreadingHTTPServer):
    """Answers each path with what `answers` has for it, once `is_open` is set: a status, bytes, or a value for JSON. Its issuer ends with
    a slash."""

    def __init__(self, is_tls: bool) -> None:
        super().__init__(("127.0.0.1", 0), FakeHandler)
        self.issuer = f"{'https' if is_tls else 'http'}://127.0.0.1:{self.server_port}/realm/"
        self.discovery: dict[str, object] = {"issuer": self.issuer, "authorization_endpoint": f"{self.issuer}auth?tenant=1",
                                             **{name: self.issuer + name for name in ("token_endpoint", "jwks_uri", "userinfo_endpoint")}}
        self.answers: dict[str, object] = {".well-known/openid-configuration": self.discovery}
        self.requests: list[tuple[str, str | None, dict[str, str]]] = []
        self.is_open = threading.Event()
        self.is_open.set()
        if is_tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(os.path.join(harness.certs(), "server.pem"), os.path.join(harness.certs(), "server.key"))
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def handle_error(self, *_: object) -> None:
        """The node hangs up on an answer that is too late."""

    def stop(self) -> None:
        self.is_open.set()
        self.shutdown()
        self.server_close()


class FakeHandler(http.server.BaseHTTPRequestHandler):
    server: FakeProvider

    def do_GET(self) -> None:
        name = self.path.removeprefix("/realm/")
        form = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.requests.append((name, self.headers.get("Authorization"), dict(urllib.parse.parse_qsl(form))))
        self.server.is_open.wait(2 * WAIT)
        answer = self.server.answers.get(name, 404)
        body = answer if isinstance(answer, bytes) else json.dumps(answer).encode()
        self.send_response(answer if isinstance(answer, int) else 200)
        self.send_header("Content-Type", "application/jwk-set+json" if name == "jwks_uri" else "application/json")
        self.send_header("Cache-Control", "max-age=0")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_POST = do_GET

    def log_message(self, *_: object) -> None:
        pass


class OddProviders(SsoCase, JwtCase):
    NONCE = "n" * 43

    def begin(self, settings: dict[str, object] | None = None, is_tls: bool = False) -> None:
        self.folder = harness.scratch()
        self.provider = FakeProvider(is_tls)
        self.addCleanup(self.provider.stop)
        point = openssl("pkey", "-pubin", "-in", self.make_key("ES256", "key"), "-outform", "DER")[-64:]
        self.provider.answers["jwks_uri"] = {"keys": [{"kty": "EC", "crv": "P-256", "x": b64(point[:32]), "y": b64(point[32:])}]}
        self.target = self.api_node({**oidc_settings(self.provider.issuer, DASHBOARD_URL), **(settings or {})}, change=False)

    def login(self, alg: str = "ES256", key: str | bytes = "key", access_token: str = "opaque", **claims: object) -> Answer:
        """A claim that is None is left out."""
        usual = {"iss": self.provider.issuer, "aud": "covey", "sub": "anna", "nonce": self.NONCE, "exp": time.time() + 600, "groups": ["ops"]}
        token = self.token({name: value for name, value in {**usual, **claims}.items() if value is not None}, alg, key)
        self.provider.answers["token_endpoint"] = {"id_token": token.decode(), "access_token": access_token}
        return finish(self.target.open, {"nonce": self.NONCE, "code_verifier": "v" * 43}, "a code&more=1")

    def test_each_check_of_the_id_token(self) -> None:
        self.begin()
        self.admitted(self.login(aud=["other", "covey"], azp="covey"), 0)
        for claims, said in (({"iss": self.provider.issuer[:-1]}, "(iss)"), ({"aud": "other"}, "(aud)"), ({"aud": None}, "(aud)"),
                             ({"aud": ["covey", "other"]}, "(azp)"), ({"azp": "other"}, "(azp)"), ({"nonce": None}, "(nonce)"),
                             ({"exp": time.time() - 600}, "expired"), ({"exp": None}, "(exp)"), ({"sub": ""}, "(sub)")):
            self.says(self.login(**claims), 401, "SSO_REFUSED", said)
        self.make_key("ES256", "other")
        self.says(self.login(key="other"), 401, "SSO_REFUSED", "signature is wrong")
        self.says(self.login("none"), 401, "SSO_REFUSED", "Bad token")
        self.says(self.login("HS256", CLIENT_SECRET.encode()), 401, "SSO_REFUSED", "HMAC")

    def test_names_and_groups_as_providers_send_them(self) -> None:
        self.begin({"dashboard.oidc.groups_claim": "realm.roles"})
        answers = self.provider.answers
        for roles in (["x", "ops"], "ops", {"ops": {"org": 1}}):
            self.admitted(self.login(realm={"roles": roles}), 0)
        self.admitted(self.login(realm={"roles": []}, email="root@example.com", email_verified="true"), 0)
        self.says(self.login(realm={"roles": []}, email="root@example.com"), 403, "NO_ROLE", "[]")
        long = [self.login(realm={"roles": "ops"}, sub="s" * 254 + end, name="é" * 40).data for end in "ab"]
        self.assertEqual((len({one["username"] for one in long}), long[0]["display_name"]), (2, "é" * 32))
        self.says(self.login(), 503, "PROVIDER_UNAVAILABLE", "userinfo_endpoint has failed: HTTP 404")
        answers["userinfo_endpoint"] = {"sub": "ben", "realm": {"roles": ["ops"]}}
        self.says(self.login(), 401, "SSO_REFUSED", "UserInfo")
        answers["userinfo_endpoint"] = {"sub": "anna", "realm": {"roles": ["staff"]}, "email": "root@example.com"}
        self.admitted(self.login(email_verified=True), 0, "viewer")
        self.assertEqual(self.provider.requests[-1][:2], ("userinfo_endpoint", "Bearer opaque"))
        self.refused(self.login(access_token="a\r\nX-More: 1"), 403, "NO_ROLE")
        self.assertEqual(self.provider.requests[-1][0], "jwks_uri")

    def test_usual_answers_admit_or_name_the_cause(self) -> None:
        self.begin()
        answers = self.provider.answers
        root = {"groups": None, "email": "root@example.com"}
        answers["userinfo_endpoint"] = {"sub": "anna"}
        for verified in (None, False):
            with self.subTest("an address that is not verified", verified=verified):
                self.says(self.login(**root, email_verified=verified), 403, "NO_ROLE", "root@example.com does not count because")
        with self.subTest("linked groups"):
            self.says(self.login(groups=None, _claim_names={"groups": "src1"}), 403, "NO_ROLE", "only a link to the groups")
        with self.subTest("a large ID token"):
            self.admitted(self.login(groups=[f"/company/department-{i}/team-of-the-late-shift" for i in range(400)] + ["ops"]), 0)
        with self.subTest("signed UserInfo"):
            answers["userinfo_endpoint"] = self.token({"sub": "anna", "groups": ["ops"]}, "ES256", "key")
            self.admitted(self.login(), 0)
            self.says(self.login(groups=None), 401, "SSO_REFUSED", "signed")
            self.says(self.login(groups=["sales"]), 403, "NO_ROLE", "[sales]; The UserInfo response is not JSON")
        with self.subTest("refused UserInfo"):
            answers["userinfo_endpoint"] = 401
            self.admitted(self.login(**root, email_verified=True), 0)
            self.says(self.login(**root), 503, "PROVIDER_UNAVAILABLE", "HTTP 401")
        with self.subTest("UserInfo of another person"):
            answers["userinfo_endpoint"] = {"sub": "ben"}
            self.says(self.login(), 401, "SSO_REFUSED", "subject of the ID token")
        with self.subTest("no signing key"):
            answers["jwks_uri"] = {}
            self.says(self.login("HS256", CLIENT_SECRET.encode()), 401, "SSO_REFUSED", "signed with a secret (HMAC)")
            self.says(self.login(), 503, "PROVIDER_UNAVAILABLE", "jwks_uri")

    def test_a_login_ends_with_its_issuer_and_by_its_name(self) -> None:
        self.begin()
        port = self.target.http_port
        anna = self.admitted(self.login(), port)
        self.change(self.target, {"dashboard.oidc.scope": "openid"})
        self.assertEqual(anna.get("/current_user").status, 200)
        for issuer in (f"{self.provider.issuer}other", self.provider.issuer):
            self.change(self.target, {"dashboard.oidc.issuer": issuer})
            self.refused(anna.get("/current_user"), 401, "BAD_TOKEN")
        anna, ben = (self.admitted(self.login(sub=name), port) for name in ("anna", "ben"))
        self.assertEqual(ben.delete("/dashboard_logins/oidc:anna").data, {"ended": 1})
        self.refused(anna.get("/current_user"), 401, "BAD_TOKEN")
        self.assertEqual([(row["username"], row["method"]) for row in ben.get("/dashboard_logins").data], [("oidc:ben", "oidc")])

    def test_tls_and_the_discovery_document(self) -> None:
        self.begin(is_tls=True)
        api, discovery = self.target.open, self.provider.discovery
        self.says(api.post("/login/oidc/start"), 503, "PROVIDER_UNAVAILABLE", "certificate")
        self.change(self.target, {"dashboard.oidc.cacertfile": os.path.join(harness.certs(), "ca.pem")})
        query = query_of(api.post("/login/oidc/start").data["url"])
        self.assertEqual((query["tenant"], query["redirect_uri"], query["code_challenge_method"]), ("1", DASHBOARD_URL, "S256"))
        discovery["token_endpoint_auth_methods_supported"] = ["client_secret_post"]
        self.admitted(self.login(), 0)
        _, header, form = next(request for request in self.provider.requests if request[0] == "token_endpoint")
        self.assertEqual((header, form["client_secret"], form["code"]), (None, CLIENT_SECRET, "a code&more=1"))
        for name, value, said in (("issuer", self.provider.issuer[:-1], "calls itself"), ("jwks_uri", None, "lacks"),
                                  ("authorization_endpoint", "javascript:alert(1)", "no HTTPS URL"),
                                  ("token_endpoint", self.provider.issuer.replace("https", "http"), "no HTTPS URL")):
            self.provider.answers[".well-known/openid-configuration"] = {**discovery, name: value}
            self.says(api.post("/login/oidc/start"), 503, "PROVIDER_UNAVAILABLE", said)

    def test_a_provider_that_hangs_holds_up_nothing_else(self) -> None:
        self.begin(proxy_settings())
        self.provider.is_open.clear()
        with concurrent.futures.ThreadPoolExecutor(20) as pool:
            calls = [pool.submit(self.target.open.raw, "POST", "/api/v5/login/oidc/start") for _ in range(20)]
            until(lambda: any(call.done() and call.result().code == "BUSY" for call in calls), WAIT, "the queue is full")
            self.admitted(by_proxy(self.target.http_port, "anna"), 0)
            self.target.stop()
        self.assertEqual(self.target.process.returncode, 0)
        self.target.start()
        self.provider.is_open.set()
        self.admitted(self.login(), 0)


class Proxy(SsoCase, ApiClusterCase):
    def test_the_headers_count_only_from_the_proxy(self) -> None:
        node = self.api_node(proxy_settings())
        port = node.http_port
        anna = self.admitted(by_proxy(port, "anna", "a b , ops,", more=[("Origin", f"http://127.0.0.1:{port}")]), port)
        self.assertEqual(anna.get("/current_user").data["username"], "proxy:anna")
        for more in (("X-Forwarded-Host", "mqtt.example.com"), ("Sec-Fetch-Site", "same-origin")):
            self.admitted(by_proxy(port, "anna", more=[("Origin", "https://mqtt.example.com"), more]), port)
        self.refused(by_proxy(port, "anna", secret=None), 401, "NO_PROXY")
        for secret in ("", PROXY_SECRET[:-1], PROXY_SECRET.upper()):
            self.says(by_proxy(port, "anna", secret=secret), 401, "SSO_REFUSED", "secret is wrong")
        for user in (None, "", b"\xff"):
            self.says(by_proxy(port, user), 401, "SSO_REFUSED", "no user name")
        for name in ("x-forwarded-user", "X-Forwarded-Groups", "Covey-Proxy-Secret"):
            self.says(by_proxy(port, "anna", more=[(name, "ops")]), 401, "SSO_REFUSED", "twice")
        for origin in ("https://other.example.com", "null"):
            self.says(by_proxy(port, "anna", more=[("Origin", origin)]), 401, "SSO_REFUSED", "another origin")
        headers = {"X-Forwarded-User": "anna", "X-Forwarded-Groups": "ops", "Covey-Proxy-Secret": PROXY_SECRET}
        self.refused(node.open.raw("GET", "/api/v5/clients", headers=headers), 401, "UNAUTHORIZED")
        self.refused(node.open.post("/login/oidc/start"), 404, "NOT_CONFIGURED")
        self.change(node, {"dashboard.proxy_login.from": ["127.0.0.2/31"]})
        self.says(by_proxy(port, "anna", more=[("X-Forwarded-For", "127.0.0.2")]), 401, "SSO_REFUSED", "address")
        self.change(node, {"dashboard.proxy_login.from": None})
        self.refused(by_proxy(port, "anna"), 404, "NOT_CONFIGURED")
        self.refused(anna.get("/clients"), 401, "BAD_TOKEN")

    def test_a_login_follows_the_settings_and_is_no_local_user(self) -> None:
        node = self.api_node({**proxy_settings(), "dashboard.proxy_login.groups_separator": "|"})
        port = node.http_port
        namesake = self.admitted(by_proxy(port, "admin", "x,ops|staff"), port, "viewer")
        self.refused(namesake.post("/users/admin/change_pwd", {"old_pwd": PASSWORD, "new_pwd": "another password"}), 403, "FORBIDDEN")
        anna, ben = (self.admitted(by_proxy(port, name), port) for name in ("anna", "ben"))
        self.refused(by_proxy(port, "ben", "sales"), 403, "NO_ROLE")
        node.stop()
        node.start()
        self.assertEqual([api.get("/users").status for api in (anna, ben, namesake)], [200, 401, 403])
        self.change(node, {"dashboard.sso.administrators": None, "dashboard.sso.viewers": ["ops"]})
        self.assertEqual([api.get("/users").status for api in (anna, namesake)], [403, 401])
        self.assertEqual(anna.post("/logout", {"username": "proxy:anna"}).status, 204)
        self.refused(anna.get("/clients"), 401, "BAD_TOKEN")

    def test_a_node_of_the_last_release_refuses_the_token(self) -> None:
        ports = [self.http_port() for _ in range(2)]
        each = {i: {"dashboard.listeners.http.bind": f"127.0.0.1:{port}"} for i, port in enumerate(ports)}
        nodes = self.cluster(2, {"dashboard.listeners.http.enable": True}, each=each, start=False)
        nodes[1].program = harness.released()
        nodes.start()
        cluster_password(nodes)
        set_password(nodes[0])
        self.change(nodes[0], proxy_settings())
        namesake = self.admitted(by_proxy(ports[0], "admin"), ports[0])
        later = Api(ports[0]).logged_in("admin", PASSWORD).token
        until(lambda: Api(ports[1], later).get("/current_user").status == 200, WAIT, "the older node has the logins")
        self.refused(Api(ports[1], namesake.token).get("/current_user"), 401, "BAD_TOKEN")
        self.assertEqual({row["node"] for row in namesake.get("/built_in_features").data}, {"covey@n1"})
        self.assertEqual(namesake.delete("/dashboard_logins/admin").data, {"ended": 1})
        self.refused(Api(ports[1], later).get("/current_user"), 401, "BAD_TOKEN")
        again = Api(ports[1]).raw("POST", "/api/v5/login", json.dumps({"username": "admin", "password": PASSWORD}),
                                  {"Content-Type": "application/json"}).data["token"]
        until(lambda: Api(ports[0], again).get("/current_user").status == 200, WAIT, "a later login at the older node is valid")

    def test_sso_only_leaves_api_keys_and_ctl(self) -> None:
        node = self.api_node(proxy_settings())
        key = node.api.post("/api_key", {"name": "script", "role": "viewer"}).data
        self.change(node, {"dashboard.sso.only": True})
        self.assertFalse(node.open.get("/login/methods").data["password"])
        self.refused(node.open.login("admin", PASSWORD), 403, "SSO_ONLY")
        self.refused(node.api.get("/clients"), 401, "BAD_TOKEN")
        self.assertEqual(Api(node.http_port, key=(key["api_key"], key["api_secret"])).get("/clients").status, 200)
        self.assertIn("admin", node.ask("admins", "list"))

    def test_check_config_names_each_mistake(self) -> None:
        node = self.node(start=False)
        good = {**oidc_settings("https://login.example.com", DASHBOARD_URL), **proxy_settings()}
        for key, value, said in (
                ("oidc.issuer", "http://login.example.com", "https://"), ("oidc.issuer", "https://a.example/.well-known/openid-configuration", "itself"),
                ("oidc.client_id", None, "must be given"), ("oidc.dashboard_url", f"{DASHBOARD_URL}#/login", "fragment"),
                ("oidc.scope", "openid,email", "openid"), ("oidc.client_secret_file", secret_file(b"a\nb\n"), "one line"),
                ("proxy_login.secret_file", None, "must be given"), ("proxy_login.secret_file", secret_file(b"short\n"), "too short"),
                ("proxy_login.secret_file", secret_file(PROXY_SECRET.encode("utf-16")), "UTF-16"), ("proxy_login.from", ["proxy"], "no address"),
                ("proxy_login.user_header", "X-User:", "header"), ("sso.viewers", ["user:"], "user:NAME")):
            node.configure({**good, f"dashboard.{key}": value})
            self.assertRegex(harness.covey("check-config", "--config", node.conf).stderr, f"dashboard.{key}.*{said}")
        for settings, is_good in ((good, True), ({"dashboard.sso.only": True}, False)):
            node.configure(settings)
            self.assertEqual(harness.covey("check-config", "--config", node.conf).returncode == 0, is_good)


if __name__ == "__main__":
    unittest.main()
