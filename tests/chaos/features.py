# SPDX-License-Identifier: Apache-2.0
"""Everything that decides about a client, switched on at once: client certificates, a mountpoint by their name, an ACL by address,
a plugin that remembers a token, and limits. All clients are allowed what they do, so the checker expects the same as without."""
import functools
import os
import ssl
import subprocess
from typing import Any

from world import FAKETIME, MQTT_PORT, ROOT, SUBNET

TENANT = "tenant"
MOUNTPOINT = f"{TENANT}/"
LOGIN = {"username": "device", "password": b"c/"}      # the plugin allows the topics that begin with the password
ACL = "".join(f"allow address {SUBNET}.1 all {first}/#\n" for first in "rwdqp")


class Features:
    def __init__(self, folder: str) -> None:
        self.folder = folder
        os.chmod(folder, 0o755)     # the plugin runs as another user
        # The certificates are older than any clock that a fault sets back.
        earlier = {"LD_PRELOAD": FAKETIME.format(os.uname().machine + "-linux-gnu"), "FAKETIME": "-2d"}
        subprocess.run([os.path.join(ROOT, "deploy", "make-certs"), "--client", TENANT, self.path("certs")], check=True,
                       capture_output=True, env={**os.environ, **earlier})
        subprocess.run(["cc", "-shared", "-fPIC", "-I", ROOT, "-o", self.path("token.so"),
                        os.path.join(ROOT, "tests", "e2e", "plugins", "token.c")], check=True)
        with open(self.path("acl.conf"), "w", encoding="utf-8") as file:
            file.write(ACL)

    def path(self, *names: str) -> str:
        return os.path.join(self.folder, *names)

    def settings(self, address: str) -> dict[str, Any]:
        """Of the node with this address."""
        return {"listeners.tcp.default.enable": False, "listeners.tcp.default.bind": f"{address}:{MQTT_PORT + 1}",
                "listeners.ssl.default": {
                    "bind": f"{address}:{MQTT_PORT}", "mountpoint": "${cert_common_name}/", "messages_rate": "2000/s",
                    "ssl_options": {"certfile": self.path("certs", "server.pem"), "keyfile": self.path("certs", "server.key"),
                                    "cacertfile": self.path("certs", "ca.pem"), "verify": "verify_peer", "fail_if_no_peer_cert": True}},
                "authorization.file": self.path("acl.conf"), "plugins.mosquitto": {"token": {"file": self.path("token.so")}},
                "limits.user": {"max_connections": 500, "max_subscriptions": 500, "messages_rate": "20000/s", "max_queued_bytes": "4GB",
                                "max_backlog_bytes": "4GB"}}

    @functools.cached_property
    def tls(self) -> ssl.SSLContext:
        """Of the clients."""
        context = ssl.create_default_context(cafile=self.path("certs", "ca.pem"))
        context.load_cert_chain(self.path("certs", f"{TENANT}.pem"), self.path("certs", f"{TENANT}.key"))
        return context
