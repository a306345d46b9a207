# SPDX-License-Identifier: Apache-2.0
"""Token keys from authentication.jwt.jwks_url, against a server of the test on loopback."""
import concurrent.futures
import http.server
import json
import os
import ssl
import threading
import unittest

import harness
from api import Api
from harness import Node, until
from test_jwt import SECRET, JwtCase, b64, openssl

WAIT = 30
TRY_AGAIN = 0x88


class Issuer(http.server.ThreadingHTTPServer):
    """Answers each GET with `status` and `body`, once `is_open` is set."""

    def __init__(self, is_tls: bool) -> None:
        super().__init__(("127.0.0.1", 0), Handler)
        self.status, self.body, self.requests = 200, b"", 0
        self.is_open = threading.Event()
        self.is_open.set()
        self.url = f"{'https' if is_tls else 'http'}://127.0.0.1:{self.server_port}/keys"
        if is_tls:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(os.path.join(harness.certs(), "server.pem"), os.path.join(harness.certs(), "server.key"))
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def publish(self, *keys: dict[str, object]) -> None:
        self.status, self.body = 200, json.dumps({"keys": keys}).encode()

    def handle_error(self, *_: object) -> None:
        """The node hangs up on an answer that is too large or too late."""

    def stop(self) -> None:
        self.is_open.set()
        self.shutdown()
        self.server_close()


class Handler(http.server.BaseHTTPRequestHandler):
    server: Issuer

    def do_GET(self) -> None:
        self.server.requests += 1
        self.server.is_open.wait(2 * WAIT)
        status, body = self.server.status, self.server.body
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


class JwksUrl(JwtCase):
    def issuer(self, *keys: dict[str, object], is_tls: bool = False) -> Issuer:
        issuer = Issuer(is_tls)
        self.addCleanup(issuer.stop)
        issuer.publish(*keys)
        return issuer

    def jwk(self, kid: str, **more: object) -> dict[str, object]:
        point = openssl("pkey", "-pubin", "-in", self.make_key("ES256", kid), "-outform", "DER")[-64:]
        return {"kty": "EC", "crv": "P-256", "kid": kid, "x": b64(point[:32]), "y": b64(point[32:]), **more}

    def signed(self, key: str, kid: str = "") -> bytes:
        return self.token({}, "ES256", key, kid=kid or key)

    def await_log(self, node: Node, text: str, times: int = 1) -> None:
        until(lambda: node.log().count(text) >= times, WAIT, text)

    def test_a_node_is_not_ready_until_it_has_keys(self) -> None:
        issuer, lock = self.issuer(), harness.Port()
        self.addCleanup(lock.free)
        issuer.status = 500
        node = self.jwt_node(jwks_url=issuer.url, settings={"dashboard.listeners.http.enable": True,
                                                            "dashboard.listeners.http.bind": f"127.0.0.1:{lock.number}"})

        def readiness() -> int:
            return int(Api(lock.number).raw("GET", "/readyz").status)
        until(lambda: readiness() == 503, WAIT, node.log)
        issuer.publish(self.jwk("first"))
        until(lambda: readiness() == 200, 3 * WAIT, node.log)

    def test_an_unknown_key_is_fetched_once_in_a_while(self) -> None:
        first = self.jwk("first")
        issuer = self.issuer(first)
        node = self.jwt_node(jwks_url=issuer.url)
        self.await_log(node, "jwks fetched keys=1")
        self.comes_in(node, self.signed("first")).barrier()
        issuer.publish(first, self.jwk("second"))
        strangers = [self.signed("first", kid=f"stranger{i}") for i in range(5)]
        self.comes_in(node, self.signed("second")).barrier()
        self.assertEqual(issuer.requests, 2)
        for token in strangers:
            self.is_refused(node, token, reason=TRY_AGAIN, said="try again")
        self.is_refused(node, self.signed("second", kid="first"), said="its signature is wrong")
        self.assertEqual(issuer.requests, 2)

    def test_a_new_key_under_the_old_kid(self) -> None:
        issuer = self.issuer(self.jwk("first"))
        node = self.jwt_node(jwks_url=issuer.url)
        self.await_log(node, "jwks fetched keys=1")
        issuer.publish({**self.jwk("second"), "kid": "first"})
        self.comes_in(node, self.signed("second", kid="first")).barrier()

    def test_a_warning_and_an_alarm_until_iss_or_aud_is_fixed_or_that_is_waived(self) -> None:
        node = self.jwt_node(jwks_url=self.issuer().url)
        first = dict(node.settings)
        cases: list[tuple[dict[str, object], bool]] = [({"verify_claims": ["aud=covey"]}, False), ({"verify_claims": ["aud=${username}"]}, True),
                                                       ({"verify_claims": ["scope=mqtt", "iss=https://login.example.com"]}, False),
                                                       ({"verify_claims": ["scope=mqtt", "issuer=x", "app.aud=covey"]}, True),
                                                       ({"allow_any_audience": True}, False)]
        for keys, is_open in [({}, True), *cases]:
            node.configure({**first, **{f"authentication.jwt.{k}": v for k, v in keys.items()}})
            done = node.cli("check-config")
            self.assertEqual((done.returncode, "another service or tenant" in done.stdout + done.stderr), (0, is_open), keys)
            node.ask("reload")
            until(lambda wanted=is_open: ("jwt_claims" in node.ask("alarms")) == wanted, WAIT, f"the alarm with {keys}")

    def test_through_a_proxy(self) -> None:
        proxy, direct = self.issuer(self.jwk("first")), self.issuer()     # an Issuer answers for any URL
        node = self.jwt_node(jwks_url=direct.url, jwks_proxy=f"http://127.0.0.1:{proxy.server_port}")
        self.comes_in(node, self.signed("first")).barrier()
        self.assertEqual(direct.requests, 0)

    def test_a_withdrawn_key_stops_counting(self) -> None:
        issuer = self.issuer(self.jwk("first"))
        node = self.jwt_node(jwks_url=issuer.url, jwks_refresh_interval="1s")
        self.comes_in(node, self.signed("first")).barrier()
        issuer.publish()
        self.await_log(node, "jwks fetched keys=0")
        self.is_refused(node, self.signed("first"), said="Bad token")

    def test_the_last_keys_outlast_bad_answers_and_a_restart_but_not_another_url(self) -> None:
        key = self.jwk("first")
        issuer = self.issuer(key)
        node = self.jwt_node(jwks_url=issuer.url)
        self.await_log(node, "jwks fetched keys=1")
        too_large = json.dumps({"keys": [], "padding": "x" * 2**20}).encode()
        for status, body, error in ((200, b"<html>", "no JSON"), (200, too_large, "the answer is larger than 1 MB"),
                                    (404, b'{"keys": []}', "status 404")):
            node.stop()
            issuer.status, issuer.body = status, body
            node.start()
            self.await_log(node, f'jwks not fetched keys_in_force=1 error="{error}"')
            self.comes_in(node, self.signed("first")).barrier()
        until(lambda: "jwks_server" in node.ask("alarms"), WAIT, "the alarm")
        node.configure({**node.settings, "authentication.jwt.jwks_url": issuer.url + "/other"})
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.is_refused(node, self.signed("first"), reason=TRY_AGAIN)
        issuer.publish(key)
        until(lambda: "answers again" in node.log() and "jwks_server" not in node.ask("alarms"), 2 * WAIT, "no alarm")
        self.comes_in(node, self.signed("first")).barrier()

    def test_a_silent_server_holds_up_only_tokens_with_unknown_keys(self) -> None:
        issuer = self.issuer(self.jwk("first"))
        node = self.jwt_node(jwks_url=issuer.url, settings={"node.workers": 1, "authentication.threads": 1})
        self.await_log(node, "jwks fetched keys=1")
        known = self.signed("first")
        issuer.is_open.clear()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            waiting = pool.submit(self.is_refused, node, self.signed("first", kid="stranger"), reason=TRY_AGAIN)
            until(lambda: issuer.requests == 2, WAIT, "the second request")
            self.comes_in(node, known, client_id="known").barrier()
            self.assertFalse(waiting.done())
            waiting.result()

    def test_the_certificate_is_verified(self) -> None:
        issuer = self.issuer(self.jwk("first"), is_tls=True)
        node = self.jwt_node(jwks_url=issuer.url)
        self.is_refused(node, self.signed("first"), reason=TRY_AGAIN, said="try again")
        self.await_log(node, "certificate")
        self.assertEqual(issuer.requests, 0)
        node.configure({**node.settings, "authentication.jwt.jwks_cacertfile": os.path.join(harness.certs(), "ca.pem")})
        self.assertEqual(node.cli("ctl", "reload").returncode, 0)
        self.await_log(node, "jwks fetched keys=1")
        self.comes_in(node, self.signed("first")).barrier()

    def test_only_public_keys_for_signatures_count(self) -> None:
        issuer = self.issuer({"kty": "oct", "k": b64(SECRET)}, {"kty": "unknown"}, self.jwk("private", d=b64(bytes(32))),
                             self.jwk("encrypts", key_ops=["encrypt"]), self.jwk("good", key_ops=["verify"]))
        node = self.jwt_node(jwks_url=issuer.url)
        self.await_log(node, "jwks fetched keys=1")
        self.comes_in(node, self.signed("good")).barrier()
        self.is_refused(node, self.token({}), said="Bad token")

    def test_check_config_refuses_an_unprotected_url_and_a_second_source(self) -> None:
        for keys, said in (({"jwks_url": "http://issuer.invalid/keys"}, "must be a URL with https://"),
                           ({"jwks_url": "https://127.0.0.1/keys", "secret_file": self.write("secret", SECRET)}, "together with a file")):
            done = self.jwt_node(start=False, **keys).cli("check-config")
            self.assertNotEqual(done.returncode, 0)
            self.assertIn(said, done.stdout + done.stderr)


if __name__ == "__main__":
    unittest.main()
