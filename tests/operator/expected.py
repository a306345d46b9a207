# SPDX-License-Identifier: Apache-2.0
"""The known faults that are still open. Delete an entry with the fix of its fault. At a release, the list is empty."""
import re
from collections import Counter
from dataclasses import dataclass

from checks import Finding


@dataclass(frozen=True)
class Expected:
    check: int
    step: str       # its kind
    client: str     # clean, persistent, or "" for a finding that is about no client
    symptom: str    # a regular expression for the finding's text
    fault: str

    def __post_init__(self) -> None:
        if self.check == 1:
            raise ValueError("a node that ends, or a sanitizer's report, is never expected")

    def __str__(self) -> str:
        return f"check {self.check}, {self.step}{self.client and f', {self.client} clients'}: {self.fault}"


def _both(check: int, step: str, symptom: str, fault: str) -> list[Expected]:
    return [Expected(check, step, client, symptom, fault) for client in ("clean", "persistent")]


EXPECTED = [
    Expected(4, "undone_bridge", "", "^the bridge lacks", "a bridge's queue is deleted with its setting, so undo does not bring it back"),
    Expected(4, "dropped_group", "", "^the group lacks", "a group's jobs are deleted with its setting, so undo does not bring them back"),
    *_both(2, "member_without_acl", "^fritz-", "a new member admits clients although it lacks the ACL file"),
]


def entry_of(finding: Finding, step: str, entries: list[Expected] = EXPECTED) -> Expected | None:
    return next((e for e in entries if (e.check, e.step, e.client) == (finding.check, step, finding.client) and re.search(e.symptom, finding.text)), None)


def counted(met: Counter[str]) -> list[str]:
    """met: in how many steps each entry has matched."""
    return [f"expected, met in {met[str(entry)]} steps: {entry}" for entry in EXPECTED]
