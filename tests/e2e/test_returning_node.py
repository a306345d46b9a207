# SPDX-License-Identifier: Apache-2.0
"""A node that comes back admits no client by the settings that it had when it stopped."""
import contextlib
import json
import time
from concurrent.futures import ThreadPoolExecutor

import wire
from cluster import ClusterCase
from harness import Node, until
from test_jwt import JwtCase

WAIT = 30
BAD_PASSWORD = 0x86
OLD, NEW = b"the secret that was withdrawn", b"the secret that replaces it"


class ReturningNode(ClusterCase, JwtCase):
    def secret_set(self, node: Node, secret: bytes) -> None:
        self.assertEqual(node.ask("config", "set", "authentication.jwt", json.dumps({"secret": secret.decode()})), "ok\n")

    def first_code(self, node: Node, secret: bytes) -> int:
        """Keeps trying, as a device does, until the node answers."""
        token, deadline = self.token({"exp": int(time.time()) + 600}, key=secret), time.monotonic() + 2 * WAIT
        while time.monotonic() < deadline:
            with contextlib.suppress(ConnectionRefusedError), node.client(wire.V5, timeout=WAIT) as client:
                return int(client.connect(expect=None, username="anna", password=token).reason)
            time.sleep(0.005)
        raise AssertionError(node.log()[-3000:])

    def test_it_holds_clients_until_it_has_the_settings_and_serves_alone(self) -> None:
        nodes = self.cluster(3)
        self.secret_set(nodes[0], OLD)
        self.assertEqual(self.first_code(nodes[2], OLD), 0)
        nodes[2].stop()
        self.secret_set(nodes[0], NEW)
        with ThreadPoolExecutor(4) as pool:
            nodes[0].freeze()       # the others answer only after the clients have come
            nodes[1].freeze()
            codes = [pool.submit(self.first_code, nodes[2], secret) for secret in (OLD, OLD, OLD, NEW)]
            nodes[2].start()
            health = until(lambda: nodes[2].ask("health"), WAIT, nodes.log)
            nodes[0].thaw()
            nodes[1].thaw()
            self.assertEqual([code.result() for code in codes], [BAD_PASSWORD] * 3 + [0])
        self.assertIn("waits for the first answers", health)

        for node in nodes:
            node.kill()
        nodes[2].start()
        self.assertEqual([self.first_code(nodes[2], secret) for secret in (OLD, NEW)], [BAD_PASSWORD, 0])
