# SPDX-License-Identifier: Apache-2.0
"""Each check of a fleet's day accepts what is right, and finds what is wrong."""
import os
import unittest

import day
import verdicts
from commander import disconnections
from devices import FORGED, refusals
from ledger import Flow, Ledger
from world import ROOT


def ledger_of(published: int, acknowledged: int, arrived: list[int]) -> Ledger:
    ledger = Ledger()
    ledger.flows["back-end", "t"] = Flow(is_ordered=False, is_exactly_once=False)
    ledger.published["t"], ledger.acknowledged["t"] = published, acknowledged
    for number in arrived:
        ledger.arrive("back-end", "t", number)
    return ledger


class Verdicts(unittest.TestCase):
    def finds(self, findings: list[str], text: str) -> None:
        self.assertEqual(len(findings), 1, findings)
        self.assertIn(text, findings[0])

    def test_a_changed_limit_or_timeout(self) -> None:
        rows = [{"key": "node.workers", "from": "covey.yaml:1"}, {"key": "mqtt.max_inflight", "from": "default"}]
        self.assertEqual(verdicts.changed_defaults("n1", rows), [])
        for key in ("mqtt.max_mqueue_len", "cluster.silence", "listeners.ssl.default.proxy_protocol_timeout"):
            self.finds(verdicts.changed_defaults("n1", [*rows, {"key": key, "from": "cluster"}]), key)
        self.finds(verdicts.changed_defaults("n1", []), "no settings")

    def test_a_duplicate_hides_no_loss(self) -> None:
        self.assertEqual(verdicts.missing_messages(ledger_of(3, 3, [0, 2, 1, 2])), [])
        for arrived in ([0, 2, 2], [0, 1, 1]):
            self.finds(verdicts.missing_messages(ledger_of(3, 3, arrived)), "1 messages have not arrived, and 0 are not")

    def test_a_missing_acknowledgement(self) -> None:
        self.finds(verdicts.missing_messages(ledger_of(2, 1, [0, 1])), "1 are not acknowledged")

    def test_a_loss_counts_in_its_own_step_only(self) -> None:
        ledger = ledger_of(3, 3, [1])
        self.finds(verdicts.missing_messages(ledger), "2 messages")
        self.assertEqual(verdicts.missing_messages(ledger), [])
        ledger.next_number("t")
        self.finds(verdicts.missing_messages(ledger), "1 messages")

    def test_a_forbidden_message(self) -> None:
        ledger = ledger_of(1, 1, [0])
        self.assertEqual(verdicts.harmed_clients(ledger), [])
        for destination, number in (("device-1", 0), ("back-end", FORGED)):
            ledger.arrive(destination, "t", number)
            self.finds(verdicts.harmed_clients(ledger), f"{destination} got message {number}")

    def test_a_limit_that_a_client_meets(self) -> None:
        ledger = Ledger()
        for name in (refusals(0x97), disconnections(0x93)):
            ledger.count(name)
            self.finds(verdicts.harmed_clients(ledger), name)

    def test_a_wrong_state(self) -> None:
        truth = {"a": True, "b": False}
        self.assertEqual(verdicts.wrong_states("here", truth, truth), [])
        self.finds(verdicts.wrong_states("here", {"a": False, "b": False}, truth), "1 online devices are offline: a")
        self.finds(verdicts.wrong_states("here", {"a": True, "b": True}, truth), "1 offline devices are online: b")
        self.finds(verdicts.wrong_states("here", {"a": True}, truth), "1 offline devices are missing: b")

    def test_a_large_or_unknown_heap(self) -> None:
        self.finds(verdicts.large_heaps({"n1": 151_000_000, "n2": 152_000_000}, 100), "n2 had a heap of 152 MB")
        self.finds(verdicts.large_heaps({"n1": 0}, 100), "not reported")

    def test_the_planned_heap_is_that_of_the_manual(self) -> None:
        with open(os.path.join(ROOT, "docs", "operations", "planning.md"), encoding="utf-8") as file:
            self.assertRegex(file.read(), rf"\| memory \| {verdicts.NODE_MB} MB .* {verdicts.SESSION_KB} KB .* {verdicts.CONNECTION_KB} KB ")

    def test_health_that_hides_a_failure(self) -> None:
        self.assertEqual(verdicts.unreported_failure("n2", 1, "n1: healthy\nn2: no answer\n"), [])
        for status, output in ((0, "n2: no answer\n"), (1, ""), (1, "n1: slow disk\nn2: healthy\n")):
            self.finds(verdicts.unreported_failure("n2", status, output), "does not report")

    def test_each_round_has_every_fault_and_one_absence(self) -> None:
        for seed in range(20):
            steps = day.steps_of(seed, 2)
            self.assertEqual(steps, day.steps_of(seed, 2))
            self.assertCountEqual([step.fault for step in steps], 2 * list(day.FAULT_SECONDS))
            self.assertEqual(sum(step.is_back_end_away for step in steps), 2)
