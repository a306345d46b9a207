# SPDX-License-Identifier: Apache-2.0
"""Which C files clang-tidy reads in CI: every source that the first release did not have, and for each such header a source that
includes it."""
import re
import subprocess

FIRST_RELEASE = "bf3a977"
INCLUDE = re.compile(r'^\s*#\s*include\s+"([^"]+)"', re.M)


def reached(name: str, texts: dict[str, str]) -> set[str]:
    """The files that a source includes, directly or not."""
    names = [name]
    for known in names:
        names += [path for path in INCLUDE.findall(texts[known]) if path in texts and path not in names]
    return set(names)


def to_lint(old: set[str], texts: dict[str, str]) -> list[str]:
    """texts: of today's sources and headers, by their names."""
    sources = sorted(name for name in texts if name.endswith(".c"))
    chosen = set(sources) - old
    unread = (set(texts) - old).difference(*(reached(name, texts) for name in chosen))
    for name in sources:
        if unread and (headers := unread & reached(name, texts)):
            chosen.add(name)
            unread -= headers
    return sorted(chosen)


def of_first_release(root: str) -> set[str]:
    """Empty in a clone that lacks the commit."""
    listing = subprocess.run(["git", "-C", root, "ls-tree", "-r", "--name-only", FIRST_RELEASE], capture_output=True, text=True, check=False)
    return set(listing.stdout.splitlines())
