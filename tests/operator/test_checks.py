# SPDX-License-Identifier: Apache-2.0
"""Each check passes what is right and finds what is wrong, in observations that are made up."""
import asyncio
import dataclasses
import unittest
from collections.abc import Iterable
from typing import Any

import checks
import inventory
import plan
import tenancy
from checks import Finding, Outcome, Seen
from expected import Expected, entry_of
from fleet import AT_REST, Fleet
from ledger import Flow, Ledger
from transcript import Got

LITTLE, MORE = frozenset({"connect", "subscribe a"}), frozenset({"connect", "subscribe a", "publish a"})
REFUSED: checks.Rights = frozenset()
NODES = ["n1", "n2", "n3"]


def client(**changes: Any) -> Seen:
    return dataclasses.replace(Seen("c", "clean", True, LITTLE, {"n1": LITTLE, "n2": LITTLE}, LITTLE), **changes)


class Checks(unittest.TestCase):
    def finds(self, findings: Iterable[Finding], check: int, text: str) -> None:
        self.assertEqual([(finding.check, text in finding.text) for finding in findings], [(check, True)])

    def passes(self, findings: Iterable[Finding]) -> None:
        self.assertEqual(list(findings), [])

    def test_1_an_ended_node_or_a_report(self) -> None:
        self.passes(checks.nodes_run({}, []))
        self.finds(checks.nodes_run({"n2": -6}, []), 1, "n2 has ended")
        self.finds(checks.nodes_run({}, ["==1==ERROR\nSUMMARY: AddressSanitizer: 8 byte(s) leaked"]), 1, "leaked")

    def test_2_other_rights_than_a_new_connection(self) -> None:
        self.passes(checks.rights_are_fresh(client()))
        self.passes(checks.rights_are_fresh(client(fresh={"n1": MORE}, learns_of_denials=False)))
        self.passes(checks.rights_are_fresh(client(fresh={"n1": REFUSED}, is_connected=False)))
        self.finds(checks.rights_are_fresh(client(fresh={"n1": LITTLE, "n2": MORE})), 2, "lacks publish a, unlike a new connection at n2")
        self.finds(checks.rights_are_fresh(client(fresh={"n1": MORE, "n2": LITTLE}, rights=MORE)), 2, "has publish a")
        self.finds(checks.rights_are_fresh(client(fresh={"n1": REFUSED})), 2, "still connected")
        self.finds(checks.rights_are_fresh(client(fresh={"n1": None})), 2, "no verdicts")

    def test_3_a_disconnection_without_a_loss(self) -> None:
        self.passes(checks.stays_connected(client()))
        self.passes(checks.stays_connected(client(ends=("0x98",), before=MORE)))
        self.passes(checks.stays_connected(client(ends=("0x87",), before=REFUSED, fresh={"n1": REFUSED})))
        self.finds(checks.stays_connected(client(ends=("0x98",))), 3, "0x98")
        self.finds(checks.stays_connected(client(ends=("0x98",), fresh={"n1": MORE})), 3, "0x98")

    def test_4_a_missing_message(self) -> None:
        ledger = Ledger()
        ledger.flows["s", "t"] = Flow(is_ordered=False, is_exactly_once=False)
        for number in [ledger.next_number("t") for _ in range(3)][::2]:
            ledger.arrive("s", "t", number)
        self.passes(checks.nothing_is_missing(ledger, {"t": 1}, ()))
        self.passes(checks.nothing_is_missing(ledger, {"t": 3}, ["s"]))
        self.finds(checks.nothing_is_missing(ledger, {"t": 3}, ()), 4, "s lacks message 1")

    def test_5_a_refusal_that_changes_and_a_success_that_does_not(self) -> None:
        old, new = {"bans": ["x"]}, {"bans": ["x", "y"]}
        before = {"n1": old, "n2": old}
        self.passes(checks.is_unchanged(before, before, "a refusal"))
        self.finds(checks.is_unchanged(before, {"n1": old, "n2": new}, "a refusal"), 5, "has changed n2")
        self.passes(checks.holds_everywhere(before, {"n1": new, "n2": new}, "ban"))
        self.finds(checks.holds_everywhere({"n1": old}, {"n1": old}, "ban"), 5, "nothing on n1")
        self.finds(checks.holds_everywhere(before, {"n1": new, "n2": {"bans": []}}, "ban"), 5, "n1 and n2 differ")

    def test_6_health_that_is_not_true(self) -> None:
        self.passes(checks.health_is_true(True, {"n1": True}, [NODES], NODES))
        self.passes(checks.health_is_true(False, {"n1": False}, [NODES], NODES[:1]))
        self.finds(checks.health_is_true(True, {"n1": True, "n2": False}, [NODES], NODES), 6, "cannot log in at n2")
        self.finds(checks.health_is_true(True, {}, [NODES, NODES[:2]], NODES), 6, "partition 1")
        self.finds(checks.health_is_true(True, {}, [NODES], NODES[:2]), 6, "partition 0")

    def test_7_rights_that_a_step_has_left_behind(self) -> None:
        self.passes(checks.is_closed({"u": {"n1": LITTLE}}, LITTLE, ()))
        self.finds(checks.is_closed({"u": {"n1": LITTLE, "n2": MORE}}, LITTLE, ()), 7, "at n2")
        self.finds(checks.is_closed({}, LITTLE, ["tcp:lab"]), 7, "admits anybody")

    def test_7_a_forbidden_message(self) -> None:
        async def forbidden(name: str, *topics: str) -> list[str]:
            device = next(d for d in Fleet(tenancy.clients).everyone() if d.destination == name)
            device.probes[0] = AT_REST
            for topic in topics:
                device.record(Got(0, name, 1, 1, topic, 0, 1, False, False))
            return device.forbidden
        self.assertEqual(asyncio.run(forbidden("solo", "w/x", "o/x", "p/a/in", "p/b/in")), ["o/x", "p/b/in"])
        self.assertEqual(asyncio.run(forbidden("screen of gate@north", "o/north", "o/south")), ["o/south"])
        self.assertEqual(asyncio.run(forbidden("outsider-0 of greta", "tenants/north/o/north")), ["tenants/north/o/north"])

    def test_8_a_dry_run_that_says_too_little_or_too_much(self) -> None:
        def judged(outcome: Outcome, *kinds: str) -> Iterable[Finding]:
            rows = [{"kind": kind, "name": "a/#", "action": "publish", "clients": ["c"], "text": kind} for kind in kinds]
            return checks.client_was_foretold({"cost": rows}, outcome, ["a"])
        for kind, outcome in {"rights_lost": Outcome("c", MORE, LITTLE, False), "topics_gained": Outcome("c", LITTLE, MORE, False),
                              "clients_refused": Outcome("c", MORE, REFUSED, False), "clients_disconnected": Outcome("c", MORE, MORE, True)}.items():
            self.passes(judged(outcome, kind))
            self.finds(judged(outcome), 8, "dry run")
            self.finds(judged(Outcome("c", MORE, MORE, False), kind, "login_unknown"), 8, "dry run")
        for count, findings in ((50, 1), (51, 0)):
            row = {"kind": "topics_gained", "name": "a/#", "action": "publish", "clients": [f"d{i}" for i in range(50)], "count": count}
            self.assertEqual(len(list(checks.client_was_foretold({"cost": [row]}, Outcome("c", LITTLE, MORE, False), ["a"]))), findings)
            self.passes(checks.client_was_foretold({"cost": [row]}, Outcome("c", MORE, MORE, False), ["a"]))
        handed_over = Outcome("c", frozenset({"connect"}), MORE, False, True)
        no_leader, no_node = {"cost": [], "unknown": [{"kind": "sessions_unknown"}]}, {"cost": [], "not_counted": ["n3"]}
        self.finds(checks.client_was_foretold(no_leader | no_node, handed_over, ["a"]), 8, "gains publish")
        for dry_run, findings in ((no_leader | no_node, 1), (no_leader, 2), (no_node, 2)):
            self.assertEqual(len(list(checks.client_was_foretold(dry_run, handed_over, ["a"]))), findings)
        opens = {"cost": [{"name": "lab", "stranger": "anonymous"}]}
        self.passes(checks.strangers_were_foretold(opens, ["lab"], ["lab"]))
        self.finds(checks.strangers_were_foretold(opens, ["lab"], []), 8, "admits no strangers")
        self.finds(checks.strangers_were_foretold({"cost": []}, ["lab"], ["lab"]), 8, "admits strangers")


class Lists(unittest.TestCase):
    def test_an_expected_failure_matches_narrowly(self) -> None:
        entries = [Expected(3, "ban", "clean", "0x98", "a fault")]
        self.assertEqual(entry_of(Finding(3, "0x98", "clean"), "ban", entries), entries[0])
        for finding, kind in ((Finding(2, "0x98", "clean"), "ban"), (Finding(3, "0x98", "persistent"), "ban"),
                              (Finding(3, "0x87", "clean"), "ban"), (Finding(3, "0x98", "clean"), "kick")):
            self.assertIsNone(entry_of(finding, kind, entries))
        self.assertRaises(ValueError, Expected, 1, "ban", "", "", "a crash")

    def test_what_changes_something_is_a_step_or_exempt(self) -> None:
        openapi = {"paths": {"/banned/{who}": {"get": {}, "delete": {}}}}
        help_text = "ban list  # List the bans\nban add <who>  # Ban a client\nban del <who>  # Lift a ban\nban lift <who>  # Same as ban del\n"
        there, done = inventory.offered(openapi, help_text, ["a.b"]), inventory.used(openapi, help_text, ["DELETE /banned/x", "ban add x"], [])
        self.assertEqual(list(inventory.problems(there, done, {"command ban del": "", "key a.*": ""})), [])
        self.assertEqual(list(inventory.problems(there, done, {"key a.*": "", "command ban add": "", "key gone": ""})),
                         ["command ban del is no step, and is not exempt", "the exemption of command ban add is stale", "the exemption of key gone is stale"])

    def test_the_seeds_of_a_round_take_each_kind_once(self) -> None:
        for first in (1, 1 + plan.SEEDS_PER_ROUND):
            self.assertCountEqual([step.kind for seed in range(first, first + plan.SEEDS_PER_ROUND) for step in plan.of_seed(seed)], plan.KINDS)
        self.assertEqual([plan.parse(str(step)) for step in plan.of_seed(2)], plan.of_seed(2, 99)[:len(plan.of_seed(2))])

    def test_shortening_keeps_the_steps_that_matter(self) -> None:
        steps = plan.of_seed(1, 12)
        self.assertEqual(plan.shortened(steps, lambda fewer: steps[4] in fewer), [steps[4], steps[-1]])
