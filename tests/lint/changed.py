# SPDX-License-Identifier: Apache-2.0
"""Which C files clang-tidy has to read: those that a change since the last release can give a finding.

- a source that has changed in any way
- for a header that has changed, a source that includes it
- the sources below a CMake file whose definitions or compiler flags have changed; for the top one and cmake/, all
- all, when the checks have changed"""
import os
import re
import subprocess

INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.M)
FLAGS = re.compile(r"\b(?:(?:add|target)_compile_(?:definitions|options)|(?:target_)?include_directories)\([^)]*\)")
CHECKS = (".clang-tidy", "tests/lint/asserts.h")
BASE = "tests/lint/base"


def is_cmake(name: str) -> bool:
    return name.endswith((".cmake", "CMakeLists.txt"))


def is_input(name: str) -> bool:
    return name.endswith((".c", ".h")) or name in CHECKS or is_cmake(name)


def flags(text: str) -> set[str]:
    return set(FLAGS.findall(" ".join(re.sub(r"#.*", "", text).split())))


def reached(name: str, now: dict[str, str]) -> set[str]:
    """The files that a source includes, directly or not."""
    names = [name]
    for known in names:
        names += [path for path in INCLUDE.findall(now[known]) if path in now and path not in names]
    return set(names)


def to_lint(before: dict[str, str], now: dict[str, str]) -> list[str]:
    """Both map the names of files to their texts."""
    sources = sorted(name for name in now if name.endswith(".c"))
    changed = {name for name, text in now.items() if before.get(name) != text}
    folders = tuple("" if name in CHECKS or name.startswith("cmake/") else name.removesuffix("CMakeLists.txt") for name in changed
                    if name in CHECKS or is_cmake(name) and flags(before.get(name, "")) != flags(now[name]))
    chosen = {name for name in sources if name in changed or name.startswith(folders)}
    unread = {name for name in changed if name.endswith(".h")}.difference(*(reached(name, now) for name in chosen))
    for name in sources:
        if unread and (headers := unread & reached(name, now)):
            chosen.add(name)
            unread -= headers
    return sorted(chosen)


def inputs_at(root: str, commit: str) -> dict[str, str]:
    """The files of a commit that clang-tidy depends on; none in a clone that lacks the commit."""
    listing = subprocess.run(["git", "-C", root, "ls-tree", "-r", "--name-only", commit], capture_output=True, text=True, check=False)
    names = list(filter(is_input, listing.stdout.splitlines()))
    rest = memoryview(subprocess.run(["git", "-C", root, "cat-file", "--batch=%(objectsize)"], capture_output=True, check=True,
                                     input="".join(f"{commit}:{name}\n" for name in names).encode()).stdout)
    found = {}
    for name in names:
        size = bytes(rest[:20]).partition(b"\n")[0]
        end = len(size) + 1 + int(size)
        found[name], rest = str(rest[len(size) + 1:end], "utf-8", "replace"), rest[end + 1:]
    return found


def since_release(root: str, names: list[str]) -> list[str]:
    """Of the named files of the working tree, the sources to read."""
    now = {}
    for name in [*filter(is_input, names), BASE]:
        with open(os.path.join(root, name), encoding="utf-8", errors="replace") as file:
            now[name] = file.read()
    return to_lint(inputs_at(root, now.pop(BASE).strip()), now)
