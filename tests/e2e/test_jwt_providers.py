# SPDX-License-Identifier: Apache-2.0
"""Tokens as identity providers issue them: their algorithms, their claims, and the reason of each refusal."""
import hmac
import json
import unittest

import wire
from harness import until
from test_jwt import SECRET, JwtCase, b64, openssl

COORDINATE_BYTES = {"P-256": 32, "P-384": 48, "P-521": 66, "Ed25519": 32, "Ed448": 57}
KEYS = {"RSA": ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512"], "P-256": ["ES256"], "P-384": ["ES384"], "P-521": ["ES512"],
        "Ed25519": ["EdDSA", "Ed25519"], "Ed448": ["EdDSA", "Ed448"], "oct": ["HS256", "HS384", "HS512"]}


def side_by_side(der: bytes, size: int) -> bytes:
    """r and s of an ECDSA signature."""
    rest, out = der[3 if der[1] & 0x80 else 2:], b""
    while rest:
        out += int.from_bytes(rest[2:2 + rest[1]], "big").to_bytes(size, "big")
        rest = rest[2 + rest[1]:]
    return out


class Algorithms(JwtCase):
    def jwk(self, kind: str) -> dict[str, str]:
        """Makes a key in the file `kind`, and its public key in `kind`.pub."""
        if kind == "oct":
            return {"kty": "oct", "kid": kind, "k": b64(SECRET)}
        words = ["EC", "-pkeyopt", f"ec_paramgen_curve:{kind}"] if kind.startswith("P-") else [kind]
        openssl("genpkey", "-algorithm", *words, "-out", self.path(kind))
        openssl("pkey", "-in", self.path(kind), "-pubout", "-out", self.path(f"{kind}.pub"))
        der = openssl("pkey", "-in", self.path(kind), "-pubout", "-outform", "DER")
        if kind == "RSA":
            return {"kty": "RSA", "kid": kind, "n": b64(der[-261:-5]), "e": "AQAB"}
        n = COORDINATE_BYTES[kind]
        if kind.startswith("Ed"):
            return {"kty": "OKP", "kid": kind, "crv": kind, "x": b64(der[-n:])}
        return {"kty": "EC", "kid": kind, "crv": kind, "x": b64(der[-2 * n:-n].lstrip(b"\0")), "y": b64(der[-n:])}

    def signed(self, kind: str, alg: str) -> bytes:
        text = (b64(json.dumps({"alg": alg, "kid": kind}).encode()) + "." + b64(b"{}")).encode()
        if kind == "oct":
            signature = hmac.digest(SECRET, text, f"sha{alg[2:]}")
        elif alg.startswith("Ed"):
            signature = openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.path(kind), "-in", self.write("text", text))
        else:
            pss = ["-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest"] * alg.startswith("PS")
            signature = openssl("dgst", f"-sha{alg[2:]}", "-sign", self.path(kind), *pss, data=text)
        return text + b"." + b64(side_by_side(signature, COORDINATE_BYTES[kind]) if alg.startswith("ES") else signature).encode()

    def test_each_algorithm_with_a_key_set_and_with_pem(self) -> None:
        node = self.jwt_node(jwks_file=self.write("jwks", json.dumps({"keys": [self.jwk(kind) for kind in KEYS]})))
        for kind, algs in KEYS.items():
            for alg in algs:
                with self.subTest(kind=kind, alg=alg):
                    token = self.signed(kind, alg)
                    self.comes_in(node, token)
                    self.is_refused(node, token.replace(b".e30.", b".eyB9."), said="its signature is wrong")
        self.is_refused(node, self.signed("P-256", "ES384"), said="no key has its algorithm")
        for kind in ("RSA", "P-521", "Ed25519"):
            self.comes_in(self.jwt_node(public_key_file=self.path(f"{kind}.pub")), self.signed(kind, KEYS[kind][-1]))

    def test_a_key_with_alg_verifies_only_that_and_an_unusable_one_is_logged(self) -> None:
        key = self.jwk("RSA")
        node = self.jwt_node(jwks_file=self.write("jwks", json.dumps({"keys": [{**key, "alg": "PS256"}, {**key, "kid": "odd", "alg": "RS1"}]})))
        self.comes_in(node, self.signed("RSA", "PS256"))
        self.is_refused(node, self.signed("RSA", "RS256"), said="no key has its algorithm")
        self.logged(node, "its alg is no signature algorithm")


class Claims(JwtCase):
    def test_nested_claims_scopes_and_booleans(self) -> None:
        node = self.secret_node(username_claim="https://example.com/app.user.name", acl_claim="mqtt.acl", verify_claims=[
            "realm_access.roles=mqtt", "scope=mqtt", "email_verified=true", "team=ops", "iss=us", "aud=covey"])
        good = {"realm_access": {"roles": ["offline_access", "mqtt"]}, "scope": "openid mqtt email", "email_verified": True, "team": "ops",
                "iss": "us", "aud": "covey", "nbf": 0, "https://example.com/app": {"user": {"name": "berta"}}, "mqtt": {"acl": {"sub": ["mine"]}}}
        client = self.comes_in(node, self.token(good))
        client.send(wire.subscribe(1, [("mine", 0), ("other", 0)]))
        self.assertEqual(list(client.take(lambda p: p.type == wire.SUBACK).reasons), [0, 0x87])
        self.assertIn("berta", node.ask("clients", "list"))
        for name, value, said in (("realm_access", {"roles": ["mqtt-x"]}, "claim"), ("realm_access", "mqtt", "claim"),
                                  ("scope", "openid mqtt:read", "lacks a scope"), ("email_verified", False, "claim"), ("team", "not ops", "claim"),
                                  ("iss", "them", "another issuer"), ("aud", "other", "another audience"), ("nbf", -1, "no Unix time")):
            self.is_refused(node, self.token({**good, name: value}), said=said)

    def test_the_log_has_the_reason(self) -> None:
        node = self.secret_node()
        self.is_refused(node, self.token({}, "none"), said="(alg) is not supported")
        until(lambda: "(alg) is not supported" in node.log(), 30, node.log)
        self.is_refused(node, self.token({}, crit=["x"]), said="critical extension")
        self.is_refused(node, self.token([]), said="no valid JSON object")


if __name__ == "__main__":
    unittest.main()
