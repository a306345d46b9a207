# SPDX-License-Identifier: Apache-2.0
"""What a module defines is in use. The compiler and the linker accept a module, a table or an alarm that nothing refers to."""
import re
from collections.abc import Iterator

from tree import Tree

LIST = "node/app/modules.c"
MODULE = re.compile(r"^const struct admin_module (\w+)_module = (\{.*?\};)$", re.M | re.S)
TABLE = re.compile(r"^const struct (?:api_route|command|alarm_help|ctl_listing) (\w+)\[\] =", re.M)
ALARM_ROW = re.compile(r"\[(ALARM_\w+)\] =")
ENUM = re.compile(r"\benum\b[\w\s]*\{[^}]*\}")


def sources(tree: Tree) -> dict[str, str]:
    return {name: tree.code(name) for name in tree.c_files if name.startswith("node/")}


def found(pattern: re.Pattern[str], texts: dict[str, str]) -> Iterator[tuple[str, re.Match[str]]]:
    """Yields each match with its file and line."""
    for name, text in texts.items():
        for match in pattern.finditer(text):
            line = text.count("\n", 0, match.start()) + 1
            yield f"{name}:{line}", match


def rows_are_listed(tree: Tree) -> Iterator[str]:
    texts, listed = sources(tree), set()
    for place, module in found(MODULE, texts):
        listed.update(re.findall(r"\w+", module[2]))
        if f"X({module[1]})" not in texts.get(LIST, ""):
            yield f"{place}: X({module[1]}) is not in {LIST}"
    for place, table in found(TABLE, texts):
        if table[1] not in listed:
            yield f"{place}: no module lists {table[1]}"


def alarms_are_raised(tree: Tree) -> Iterator[str]:
    texts = sources(tree)
    used = {word for text in texts.values() if "ALARM_" in text for word in re.findall(r"\bALARM_\w+", ALARM_ROW.sub("", ENUM.sub("", text)))}
    for place, row in found(ALARM_ROW, texts):
        if row[1] not in used:
            yield f"{place}: nothing raises {row[1]}"
