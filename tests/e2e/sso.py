# SPDX-License-Identifier: Apache-2.0
"""Single sign-on for tests: a real OpenID Connect provider (oidc/provider.js), and the settings for it and for a proxy."""
import http.client
import http.cookies
import os
import unittest
import urllib.parse

import harness

CLIENT_SECRET = "s3cret with+signs:%&="
PROXY_SECRET = "the secret of the proxy"
ROLES = {"dashboard.sso.administrators": ["ops", "user:root@example.com"], "dashboard.sso.viewers": ["staff"]}


def secret_file(data: bytes) -> str:
    path = os.path.join(harness.scratch(), "secret")
    with open(path, "wb", opener=lambda name, flags: os.open(name, flags, 0o600)) as file:
        file.write(data)
    return path


def oidc_settings(issuer: str, dashboard_url: str) -> dict[str, object]:
    return {**ROLES, "dashboard.oidc.issuer": issuer, "dashboard.oidc.client_id": "covey", "dashboard.oidc.dashboard_url": dashboard_url,
            "dashboard.oidc.client_secret_file": secret_file(f"\ufeff{CLIENT_SECRET}\r\n".encode())}


def proxy_settings() -> dict[str, object]:
    return {**ROLES, "dashboard.proxy_login.from": ["127.0.0.1"], "dashboard.proxy_login.secret_file": secret_file(f"{PROXY_SECRET}\n".encode())}


def query_of(url: str) -> dict[str, str]:
    return dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(url).query))


class Provider:
    def __init__(self, cleanups: unittest.TestCase, dashboard_url: str) -> None:
        lock = harness.Port()
        cleanups.addCleanup(lock.free)
        self.port, self.dashboard_url = lock.number, dashboard_url
        self.settings = oidc_settings(f"http://127.0.0.1:{self.port}", dashboard_url)
        script = os.path.join(os.path.dirname(os.path.abspath(__file__)), "oidc", "provider.js")
        self.output = harness.Output(["node", script, str(self.port), CLIENT_SECRET, dashboard_url], preexec_fn=harness.die_with_parent)
        cleanups.addCleanup(self.output.end)
        self.output.wait_for_line("listening", 60)

    def authorize(self, url: str, login: str, groups: str) -> dict[str, str]:
        """Does what a browser does from `url` on, and returns the query with which it comes back to the dashboard."""
        jar = http.cookies.SimpleCookie()
        for _ in range(5):
            if url.startswith(self.dashboard_url):
                return query_of(url)
            parts = urllib.parse.urlsplit(url)
            form = urllib.parse.urlencode({"login": login, "groups": groups}) if parts.path.startswith("/interaction/") else None
            conn = http.client.HTTPConnection("127.0.0.1", self.port, timeout=30)
            conn.request("POST" if form else "GET", f"{parts.path}?{parts.query}", form,
                         {"Cookie": "; ".join(f"{name}={cookie.value}" for name, cookie in jar.items())})
            response = conn.getresponse()
            assert response.status == 303, response.read()
            for cookie in response.headers.get_all("Set-Cookie", []):
                jar.load(cookie.partition(";")[0])
            url = response.headers["Location"]
            conn.close()
        raise AssertionError(f"the provider does not return to the dashboard: {url}")
