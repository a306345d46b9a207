# SPDX-License-Identifier: Apache-2.0
"""Which files CI lints: those that the first release did not have under any name. clang-tidy reads a new header through a
source that includes it."""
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


def of_first_release(root: str, commit: str = FIRST_RELEASE) -> set[str]:
    """Today's names of the files of that commit. Empty in a clone that lacks it.

    Renames are followed commit by commit: after many edits, git no longer recognises a file by its first content."""
    def git(*words: str) -> list[str]:
        return subprocess.run(["git", "-C", root, *words], capture_output=True, text=True, check=False).stdout.splitlines()
    names = set(git("ls-tree", "-r", "--name-only", commit))
    options = ("--find-renames", "-l0", "--diff-filter=DR", "--name-status")
    for line in git("log", "--reverse", "--topo-order", "--format=", *options, f"{commit}..HEAD") + git("diff", *options, "HEAD"):
        paths = line.split("\t")[1:]    # a deleted file has no second path
        if paths and paths[0] in names:
            names.remove(paths[0])
            names.update(paths[1:])
    # A file may also have moved in steps, of which none is a rename.
    return names | set(git("diff", "--find-renames", "-l0", "--diff-filter=R", "--name-only", commit))
