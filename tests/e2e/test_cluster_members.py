# SPDX-License-Identifier: Apache-2.0
"""A node that joins is a full member or admits nobody, and the cluster says what only one node can do."""
import json
import os
import socket
import urllib.error
import urllib.request
from typing import Any

import netns
from api import PASSWORD, cheap_hash
from harness import RELEASE_0_3_0, Node, certs, released, scratch, tls_context, until
from machines import Machines
from test_cluster_settings import write
from test_cluster_token import SERVER_UNAVAILABLE, TokenCase
from test_ctl_listings import at_terminal

WAIT = 60
DENIED = 0x87
ACL = "deny all all secret/#\nallow all all open/#\n"
LOGIN = {"username": "anna", "password": PASSWORD.encode()}


def readiness(machines: Machines, i: int) -> tuple[int, str]:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"{machines.url(i)}/readyz", timeout=WAIT) as page:
            return page.status, page.read().decode()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read().decode()


def health(node: Node, field: str) -> list[str]:
    return [row["name"] for row in json.loads(node.ask("api", "/health").splitlines()[0])[0][field]]


class Access(TokenCase):
    def code(self, node: Node, **login: Any) -> int:
        with node.client(timeout=WAIT) as client:
            return int(client.connect(expect=None, **login).reason)

    def test_a_join_brings_the_acl_and_the_passwords(self) -> None:
        folder = scratch()
        users = [write(os.path.join(folder, name), f"{name}:{cheap_hash().decode()}\n") for name in ("ben", "anna")]
        machines = self.machines(2, each={0: {"authorization.file": write(os.path.join(folder, "acl"), ACL), "authorization.no_match": "allow",
                                              "authentication.password_file": users}})
        new = machines[1]

        def check() -> None:
            device = self.admitted(new, "device", login=LOGIN)
            self.assertEqual([device.publish(topic, b"", 1, expect=(0, 0x10, DENIED)).reason == DENIED for topic in ("secret/x", "open/x", "other")],
                             [True, False, False])
            self.assertEqual(self.code(new), DENIED)
        said = machines.join(1, machines.init())
        self.assertIn(f"authorization.file: {new.data}/cluster_access/acl.conf\n", said)
        self.assertNotIn("Warning", said)
        self.assertEqual(self.ctl(new, "config", "diff"), "")
        self.assertEqual(os.stat(f"{new.data}/cluster_access/users.2").st_mode & 0o777, 0o600)
        check()
        new.kill()
        new.start()
        check()

        self.ctl(new, "config", "set", "authorization.no_match", "deny")
        self.assertEqual(self.ctl(new, "config", "get", "authorization.no_match"), "authorization.no_match: deny  # cluster\n")
        new.kill()
        write(f"{new.data}/cluster_access/keys.json", '{"authorization.file": [')
        self.assertIn("keys.json: is damaged", new.cli("foreground").stderr)

    def test_a_node_admits_nobody_until_it_has_what_cannot_be_copied(self) -> None:
        folder = scratch()
        members = {"authorization.file": write(os.path.join(folder, "acl"), ACL), "authentication.jwt.secret": "s" * 32}
        machines = self.machines(2, settings={"mqtt.allow_anonymous": True},
                                 each={0: members, 1: {"authorization.file": write(os.path.join(folder, "own"), "allow all all #\n")}})
        first, new = machines.nodes
        said = machines.join(1, machines.init())
        self.assertIn("agrees with the members in authentication.jwt.secret, authorization.file.", said)
        self.assertIn("It admits no client yet", said)
        self.assertEqual(self.code(new), SERVER_UNAVAILABLE)
        self.assertIn("access_missing", health(new, "problems"))
        self.admitted(first, "kept", is_kept=True)

        new.kill()
        new.start()
        self.assertEqual(self.code(new), SERVER_UNAVAILABLE)
        status, text = readiness(machines, 1)
        self.assertEqual((status, "it lacks the access control of its cluster" in text), (503, True), text)

        new.configure({**new.settings, **members})
        self.ctl(new, "reload")
        self.admitted(new, "device").publish("secret/x", b"", 1, expect=(DENIED,))
        until(lambda: readiness(machines, 1)[0] == 200, WAIT, machines.log)

        # It is a member now, and a later difference is only drift.
        new.kill()
        new.configure({**new.settings, "authorization.file": None})
        new.start()
        self.admitted(new, "device")
        self.assertIn("authorization.file", new.ask("config", "diff"))

    def test_the_readers_of_a_history_are_access_control(self) -> None:
        restricted = {"histories": {"door": {"topic": "door", "readers": ["anna"]}}}
        machines = self.machines(2, each={0: restricted})
        first, new = machines.nodes
        backup, restored = os.path.join(first.dir, "backup"), self.node(start=False)
        self.assertEqual(first.cli("ctl", "backup", backup).returncode, 0)
        self.assertEqual(restored.cli("restore", backup).returncode, 0)
        self.assertEqual(self.code(restored.start()), SERVER_UNAVAILABLE)
        restored.configure({**restored.settings, **restricted})
        self.ctl(restored, "reload")
        self.admitted(restored, "device")

        self.assertIn("agrees with the members in histories.", machines.join(1, machines.init()))
        self.assertEqual(self.code(new), SERVER_UNAVAILABLE)
        first.configure({**first.settings, "histories": {"door": {"topic": "door"}}})
        self.ctl(first, "reload")
        self.admitted(new, "device")

    def test_a_member_of_0_3_0_gives_no_copy(self) -> None:
        machines = self.machines(2, each={0: {"authorization.file": write(os.path.join(scratch(), "acl"), ACL)}})
        old, new = machines.nodes
        old.kill()
        old.program = released(RELEASE_0_3_0)
        old.configure({**old.settings, "node.data_dir": os.path.join(old.dir, "released"), "node.ctl_socket": f"{old.data}/ctl.sock"})
        old.start()
        self.assertIn("agrees with the members in authorization.file.", machines.join(1, machines.init()))
        self.assertEqual(self.code(new), SERVER_UNAVAILABLE)
        os.unlink(f"{new.data}/cluster_access_awaited")
        self.admitted(new, "device")


class Drift(TokenCase):
    def test_every_key_is_compared_unless_it_may_differ(self) -> None:
        def source(port: int) -> dict[str, Any]:
            return {"db": {"type": "redis", "enable": False, "server": f"127.0.0.1:{port}", "user_query": "HMGET user:${username} password_hash"}}
        hides = {"sys_topics.sys_event_messages.client_subscribed": True}
        nodes = self.cluster(3, start=False, each={0: {"user_sources": source(1), "journal.enable": False, **hides},
                                                   1: {"user_sources": source(2), **hides}})
        nodes[2].program = released(RELEASE_0_3_0)
        nodes.start()
        self.assertEqual([self.ctl(node, "config", "diff") for node in nodes], [""] * 3)
        nodes[1].configure({**nodes[1].settings, "user_sources": None, **dict.fromkeys(hides)})
        self.ctl(nodes[1], "reload")
        keys = [row["key"] for row in json.loads(nodes[0].ask("api", "/configs/diff"))]
        self.assertEqual(keys, [*hides, "user_sources"])
        self.assertEqual(self.ctl(nodes[2], "config", "diff"), "")


class SinglePoints(TokenCase):
    def test_health_says_when_the_only_listening_node_is_gone(self) -> None:
        bridge = netns.Bridge("10.88.3")
        self.addCleanup(bridge.remove)
        first, other = self.machines(2, bridge=bridge, each={0: {"listeners.tcp.own.bind": "10.88.3.10:1883"}}).form().nodes
        self.ctl(first, "cluster", "drain")
        self.assertIn("no_listener", other.ask("api", "/cluster/single_points"))
        self.ctl(first, "cluster", "drain", "--stop")
        self.assertNotIn("no_listener", other.ask("api", "/cluster/single_points"))
        first.stop()
        until(lambda: "no_listener" in health(other, "problems"), WAIT, other.log)

    def test_a_bridge_that_would_leave_its_session_behind_is_named(self) -> None:
        incoming = {"server": "127.0.0.1:1", "in": ["down/#"]}
        bridges = {"office": incoming, "named": {**incoming, "clientid": "plant"}, "outgoing": {"server": "127.0.0.1:1", "out": ["up/#"]}}
        machines = self.machines(1, each={0: {"bridges": bridges}})
        advice = f"first:\n  bridges.office: clientid: {socket.gethostname()}.office\n"
        status, seen = at_terminal(machines.nodes[0], "cluster init", "n\n")
        self.assertEqual((status, f"{advice}Go on" in seen, "restarts" in seen), (1, True, False), seen)
        scripted = machines.typed(0, "covey cluster init")
        self.assertEqual((scripted.returncode, f"{advice}The node restarts" in scripted.stderr), (0, True), scripted.stderr)
        self.assertNotIn("clientid", machines.typed(0, "covey cluster init").stderr)

    def test_the_first_nodes_listeners_and_bridges_are_named_and_shared(self) -> None:
        bridge = netns.Bridge("10.88.3")
        self.addCleanup(bridge.remove)
        tls = "listeners.ssl.devices"
        machines = self.machines(2, bridge=bridge, each={0: {
            f"{tls}.bind": "0.0.0.0:8883", f"{tls}.allow_anonymous": True, f"{tls}.access_rules": ["allow all"], f"{tls}.max_connections": 50,
            f"{tls}.ssl_options.certfile": os.path.join(certs(), "server.pem"), f"{tls}.ssl_options.keyfile": os.path.join(certs(), "server.key"),
            "listeners.tcp.own.bind": "10.88.3.10:1883",
            "bridges": {"cloud": {"server": "127.0.0.1:1", "username": "plant", "password": "its own word", "out": ["up/#"]}}}})
        first, new = machines.nodes
        status, seen = at_terminal(first, "cluster init", "n\n")
        self.assertEqual((status, f"  {tls}\n" in seen, "  bridges.cloud\nMake them cluster settings" in seen), (0, True, True), seen)
        scripted = machines.typed(0, "covey cluster init")
        self.assertIn("run: covey cluster init --share", scripted.stderr)
        said = machines.join(1, scripted.stdout.strip())
        self.assertIn(f"Only {machines.name(0)} listens for devices", said)
        self.assertIn(f"Only {machines.name(0)} can run the bridge cloud", said)
        until(lambda: "single_listener" in health(first, "problems") and health(first, "notices") == ["single_bridge/cloud"], WAIT, first.log)

        shared = machines.typed(0, "covey cluster init --share")
        self.assertEqual(shared.returncode, 1, shared.stderr)
        self.assertIn("listeners.tcp.own: The other nodes cannot listen on 10.88.3.10:1883", shared.stderr)
        self.assertEqual(self.ctl(first, "cluster", "local-settings"), "listeners.tcp.own\n")
        self.assertIn('"key":"listeners.tcp.own"', self.ctl(first, "cluster", "local-settings", "--json"))
        until(lambda: first.ask("api", "/cluster/single_points") == "[]\n", WAIT, machines.log)
        self.assertEqual(self.ctl(first, "config", "diff"), "")
        with tls_context().wrap_socket(new.connect(8883), server_hostname="localhost") as sock:
            self.assertTrue(sock.version())
        self.assertNotIn("its own word", self.ctl(new, "api", "/configs/sections") + machines.log())

        # The first node's file now restricts the cluster's listener on that node alone.
        first.configure({**first.settings, f"{tls}.mountpoint": "plant/"})
        self.ctl(first, "reload")
        self.assertIn(f"{tls}.mountpoint", first.ask("config", "diff"))
