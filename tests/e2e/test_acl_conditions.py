# SPDX-License-Identifier: Apache-2.0
"""ACL entries that depend on QoS and retain, and those that tell subscribing from receiving."""
import wire
from test_acl import NOT_AUTHORIZED, Acl


class Conditions(Acl):
    def test_a_verdict_on_one_qos_and_retain_flag_is_not_used_for_another(self) -> None:
        client = self.connected(self.guarded("deny all publish t retain=true\nallow all publish t qos=0,1\n"))
        for _ in range(2):
            client.publish("t", qos=1)
            self.assertEqual(self.why(client.publish("t", qos=1, retain=True, expect=(NOT_AUTHORIZED,))),
                             "Denied by line 1 of the ACL")
            self.assertEqual(self.why(client.publish("t", qos=2, expect=(NOT_AUTHORIZED,))),
                             "Denied: no entry of the ACL allows it")

    def test_a_will_is_held_against_its_own_qos_and_retain_flag(self) -> None:
        node = self.guarded("deny all publish w retain=true\nallow all publish w qos=1\nallow all subscribe w\n")
        watcher = self.connected(node)
        watcher.subscribe("w")
        for qos, retain, code in ((1, True, NOT_AUTHORIZED), (2, False, NOT_AUTHORIZED), (1, False, 0)):
            client = node.client()
            client.connect(will=wire.Will("w", b"gone", qos=qos, retain=retain), expect=code)
            client.close()
        self.assertEqual(watcher.recv_publish().payload, b"gone")

    def test_a_subscription_is_held_against_its_qos(self) -> None:
        node = self.guarded("deny all subscribe t qos=2\nallow all all t\n")
        client = self.connected(node)
        client.subscribe("t", qos=2, expect=[NOT_AUTHORIZED])
        client.subscribe("t", qos=1)
        self.connected(node).publish("t", b"yes", qos=2)
        self.assertEqual(client.recv_publish().payload, b"yes")

    def test_subscribing_and_receiving_are_allowed_apart(self) -> None:
        node = self.guarded("allow all subscribe_only t/#\nallow all receive t/open\nallow all receive u\nallow all publish\n")
        client, publisher = self.connected(node), self.connected(node)
        client.subscribe(["t/#", "u"], qos=1, expect=[1, NOT_AUTHORIZED])
        publisher.publish("t/closed", b"no", qos=1)
        publisher.publish("t/open", b"yes", qos=1)
        self.assertEqual(client.recv_publish().payload, b"yes")

    def test_a_condition_that_is_not_understood_refuses_the_file(self) -> None:
        node = self.guarded("allow all all t\n")
        for entry in ("publish t qos=3", "publish t qos=0,", "publish t qos=", "publish t retain=yes", "subscribe t retain=true",
                      "receive t qos=1"):
            self.rules(node, f"allow all {entry}\n")
            self.assertIn(f"Line 1: {entry.split()[-1]}: ", node.cli("ctl", "acl", "reload").stdout)
