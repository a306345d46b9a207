# SPDX-License-Identifier: Apache-2.0
"""A node that has not fetched the users of its cluster yet tells devices to try again."""
import pathlib
import time

import wire
from cluster import Cluster
from harness import Node, until
from test_devices import DENIED, ON, REFUSED, DevicesCase
from test_jwt import SECRET, JwtCase
from test_passwords import BCRYPT_HASH, passwd

UNAVAILABLE = 0x88


def seeds_set(node: Node, seeds: list[str]) -> None:
    node.configure({**node.settings, "cluster.static.seeds": ",".join(seeds)})


class TestJoining(JwtCase, DevicesCase):
    def login(self, node: Node, name: str | None, password: bytes | None = b"right") -> int:
        with node.client() as client:
            code: int = client.connect(username=name, password=password, expect=None).reason
            if code == 0:    # the ACL entry must be there as soon as the user is
                client.publish("secret", qos=1, expect=(DENIED,))
            return code

    def test_try_again_until_the_users_are_there(self) -> None:
        each = {i: {"dashboard.listeners.http.enable": True, "dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}"}
                for i in range(3)}
        nodes = self.cluster(3, {**ON, "authorization.no_match": "allow"}, each=each, start=False)
        for first in (nodes[0], nodes[1]):
            seeds_set(first, nodes.addresses[:2])
        nodes.start([0, 1])
        file = pathlib.Path(nodes[0].dir, "users")
        passwd("--config", nodes[0].conf, "create", "--file", str(file), "u", given="right\n")
        digest = file.read_text(encoding="utf-8").splitlines()[-1].partition(":")[2]
        file.write_text("".join(f"u{i}:{digest}\n" for i in range(6000)), encoding="utf-8")
        self.ctl(nodes[0], "devices", "import", str(file))
        self.ctl(nodes[0], "acl", "add", "deny", "all", "publish", "secret")
        until(lambda: all(self.login(nodes[1], f"u{i}") == 0 for i in range(0, 6000, 600)), 30, nodes.log)

        nodes[0].freeze()
        nodes[1].freeze()
        nodes[2].start()
        self.assertEqual(self.login(nodes[2], "u1"), UNAVAILABLE)
        self.connected(nodes[2], version=wire.V311, connect={"username": "u1", "password": b"right", "expect": 3})
        nodes[0].thaw()
        nodes[1].thaw()
        seen: set[int] = set()

        def all_come_in() -> bool:
            codes = {self.login(nodes[2], f"u{i}") for i in range(0, 6000, 600)}
            seen.update(codes)
            return codes == {0}

        until(all_come_in, 30, nodes.log)
        self.assertLessEqual(seen, {0, UNAVAILABLE})
        until(lambda: self.login(nodes[2], "u1", b"wrong") == REFUSED, 30, nodes.log)
        self.assertEqual(self.login(nodes[2], "nobody"), REFUSED)

    def test_no_method_lets_a_client_in_before_the_acl(self) -> None:
        folder = pathlib.Path(self.folder)
        users, secret = folder / "users", folder / "secret"
        users.write_text(f"filed:{BCRYPT_HASH}\n", encoding="utf-8")
        secret.write_bytes(SECRET)
        each = {i: {"dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}"} for i in range(2)}
        nodes = self.cluster(2, {"dashboard.listeners.http.enable": True, "authorization.built_in_database": True,
                                 "authorization.no_match": "allow", "authentication.built_in_database": False,
                                 "authentication.password_file": str(users), "authentication.jwt.secret_file": str(secret),
                                 "mqtt.allow_anonymous": True}, each=each, start=False)
        logins = (("filed", b"secret"), ("bearer", self.token({"exp": int(time.time()) + 3600})), (None, None))
        nodes.start([0])
        self.ctl(nodes[0], "acl", "add", "deny", "all", "publish", "secret")
        nodes[0].freeze()
        nodes[1].start()
        for name, password in reversed(logins):
            self.assertEqual(self.login(nodes[1], name, password), UNAVAILABLE)
        nodes[0].thaw()
        until(lambda: "secret" in self.ctl(nodes[1], "acl", "list"), 30, nodes.log)
        until(lambda: [self.login(nodes[1], *login) for login in logins] == [0] * 3, 30, nodes.log)

    def closed_cluster(self, count: int) -> Cluster:
        each = {i: {"dashboard.listeners.http.bind": f"127.0.0.1:{self.http_port()}"} for i in range(count)}
        nodes: Cluster = self.cluster(count, {"dashboard.listeners.http.enable": True, "authorization.built_in_database": True,
                                              "authorization.no_match": "allow"}, each=each, start=False)
        return nodes

    def test_new_nodes_stay_closed_while_their_cluster_is_away(self) -> None:
        nodes = self.closed_cluster(3)
        seeds_set(nodes[0], [])
        nodes.start([0])
        self.ctl(nodes[0], "acl", "add", "deny", "all", "publish", "secret")
        until(lambda: self.login(nodes[0], None, None) == 0, 30, nodes.log)     # a first node has no seeds
        nodes[0].stop()
        nodes.start([1, 2])
        nodes[2].stop()
        nodes.start([2])        # it remembers a member now, and is as new as before
        others = self.closed_cluster(2)
        seeds_set(others[0], ["no-address.invalid:7946"])
        others[0].configure({**others[0].settings, "cluster.dns.servers": f"127.0.0.1:{self.http_port()}"})
        others[1].configure({**others[1].settings, "authorization.built_in_database": False})
        seeds_set(others[1], [f"127.0.0.1:{self.http_port()}"])
        for node in others:
            node.start()
        for node in (nodes[1], nodes[2], others[0]):
            until(lambda: "cluster records missing" in node.log(), 60, node.log)
            self.assertEqual(self.login(node, None, None), UNAVAILABLE)
        self.connected(others[1]).publish("secret", qos=1)      # a node of an open cluster serves alone
        nodes.start([0])        # the younger process keeps its records
        until(lambda: [self.login(node, None, None) for node in nodes] == [0] * 3, 30, nodes.log)

    def test_a_node_without_http_follows_the_acl(self) -> None:
        nodes = self.closed_cluster(2)
        first, plain = nodes
        seeds_set(first, [])
        plain.configure({**plain.settings, "dashboard.listeners.http.enable": False})
        first.start()
        self.ctl(first, "acl", "add", "deny", "all", "publish", "secret")
        first.stop()
        for _ in range(2):      # a restart does not end the wait
            plain.start()
            self.assertEqual(self.login(plain, None, None), UNAVAILABLE)
            plain.stop()
        nodes.start()
        self.assertEqual(self.login(plain, None, None), 0)
        self.assertEqual(self.ctl(first, "cluster", "pending"), "")
        self.ctl(first, "acl", "add", "deny", "all", "publish", "later")
        client = self.connected(plain)
        until(lambda: client.publish("later", qos=1, expect=range(256)).reason == DENIED, 30, nodes.log)
        for node in nodes:
            node.stop()
        plain.start()       # alone, it serves with its copy after 10 s
        until(lambda: self.login(plain, None, None) == 0, 60, plain.log)
        self.connected(plain).publish("later", qos=1, expect=(DENIED,))

    def test_a_new_cluster_serves_once_all_seeds_have_answered(self) -> None:
        nodes = self.closed_cluster(3)
        nodes.start([0])
        self.ctl(nodes[0], "acl", "add", "deny", "all", "publish", "secret")
        nodes.start([1])
        self.assertEqual([self.login(nodes[i], None, None) for i in (0, 1)], [UNAVAILABLE] * 2)
        nodes.start([2])
        until(lambda: [self.login(node, None, None) for node in nodes] == [0] * 3, 30, nodes.log)
