# SPDX-License-Identifier: Apache-2.0
"""Zones are listed, and a cluster that depends on one is not healthy."""
import json

from cluster import ClusterCase
from harness import until

WAIT = 60


class Zones(ClusterCase):
    def test_two_zones_raise_an_alarm_and_a_third_one_ends_it(self) -> None:
        nodes = self.cluster(4, each={i: {"cluster.zone": zone} for i, zone in enumerate(["a", "a", "b ", "b"])})

        def at_risk() -> dict[str, int]:
            return {row["zone"]: row["partitions_at_risk"] for row in json.loads(nodes[0].ask("api", "/cluster/zones"))}
        until(lambda: "zone_quorum/" in nodes[0].cli("ctl", "health").stdout, WAIT, nodes.log)
        self.assertEqual(nodes[0].cli("ctl", "health").returncode, 1)
        until(lambda: sum(at_risk().values()) == 16, WAIT, at_risk)

        nodes[3].stop()
        self.assertRegex(nodes[0].cli("ctl", "cluster", "zones").stdout, rf"(?m)^b .*{nodes.name(2)}.*{nodes.name(3)}")
        nodes[3].configure({**nodes[3].settings, "cluster.zone": "c"})
        nodes.start([3])
        until(lambda: at_risk() == {"a": 0, "b": 0, "c": 0}, WAIT, at_risk)
        until(lambda: "zone_" not in nodes[0].cli("ctl", "health").stdout, WAIT, nodes.log)

        nodes.await_state("safe")
        for node in nodes.nodes[:2]:
            node.kill()
        until(lambda: sum(nodes.leads(2).get(nodes.name(i), 0) for i in (2, 3)) == 16, WAIT, nodes.log)
