#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""clang-tidy over C files, with the checks of .clang-tidy. Findings that were looked at and are wrong stand in known.txt.
The findings of each file are cached, so a file is read again only if it fails, or if it, its headers or the checks have
changed. Ends with `N checked, M failed`."""
import argparse
import concurrent.futures
import hashlib
import itertools
import json
import os
import re
import subprocess
import sys
import threading

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
sys.path.append(os.path.join(ROOT, "tests", "tidy"))

import compile_commands  # noqa: E402
import new_files  # noqa: E402
import passed as cache  # noqa: E402

BUILDS = [os.path.join(ROOT, "build", preset) for preset in ("asan", "dev")]
BUILD = os.environ.get("COVEY_BUILD") or next((b for b in BUILDS if os.path.exists(os.path.join(b, "compile_commands.json"))), "")
FOLDERS = ("proto", "storage", "cluster", "node", "bench", "tests")
WRONG = os.path.join(ROOT, "tests", "lint", "known.txt")
ASSERTS = os.path.join(ROOT, "tests", "lint", "asserts.h")
BATCHES = os.path.join(ROOT, "build", "lint")
CACHE = cache.path_of("clang-tidy")
CACHE_LOCK = threading.Lock()
# An entry of the cache is DIGEST,FILE:CHECK,FILE:CHECK...
CACHED = {mark: {tuple(pair.split(":")) for pair in pairs} for mark, *pairs in (entry.split(",") for entry in cache.read(CACHE))}
PROGRAM = "clang-tidy-22"
VERSION = subprocess.run([PROGRAM, "--version"], capture_output=True, check=True).stdout
GCC_OPTIONS_IGNORED = ["--extra-arg=-Qunused-arguments", "--extra-arg=-Wno-error"]      # the commands of the build are those of gcc
UNKNOWN_TO_CLANG = " -fzero-init-padding-bits=unions"
# The analyzer does not know the builtin behind C23's va_start, and would take every va_list for uninitialized.
OLD_VA_START = "--extra-arg=-D__builtin_c23_va_start(list,...)=__builtin_va_start(list,0)"
WITHOUT_ANALYZER = "--checks=-clang-analyzer-*"     # the path analyzer takes nearly all of the time
HUGE_PAGES = {"GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}  # the analyzer's graph is large, and read at random
Entry = dict[str, str]      # of a compilation database


def read_wrong():
    """{(file, check)} of the findings that do not count."""
    with open(WRONG, encoding="utf-8") as file:
        return {tuple(line.split()[:2]) for line in file if line.strip() and not line.startswith("#")}


def findings(output):
    """(file, check) of each error that clang-tidy reports."""
    found = re.findall(r"^(/\S+?):\d+:\d+: error: .*\[([^\]]+)\]$", output, re.M)
    return {(os.path.relpath(path, ROOT), check) for path, checks in found for check in checks.split(",")
            if check != "-warnings-as-errors"}


def digest(entry):
    """Of all that the result depends on: the preprocessed text, line markers and the clone's path left out, the command and the checks."""
    command = re.sub(r" -o \S+| -c(?= )", "", entry["command"]).split()
    if os.path.basename(command[0]) == "ccache":
        command = command[1:]
    text = subprocess.run([*(c.replace("\\", "") for c in command), "-E", "-C", "-P"], cwd=entry["directory"],
                          capture_output=True, check=False).stdout
    for path in (os.path.join(ROOT, ".clang-tidy"), ASSERTS, __file__):
        with open(path, "rb") as file:
            text += file.read()
    return hashlib.sha256((VERSION + entry["command"].encode() + text).replace(ROOT.encode(), b"")).hexdigest()


def is_accepted(found: set[tuple[str, ...]], exempt: set[str]) -> bool:
    return all(name in exempt and check != "clang-diagnostic-error" for name, check in found - read_wrong())


def lint(entry, is_without_analyzer, exempt):
    full_mark = digest(entry)
    mark = full_mark + ".without-analyzer" if is_without_analyzer else full_mark
    if any(key in CACHED and is_accepted(CACHED[key], exempt) for key in (full_mark, mark)):
        return ""
    is_unit_test = re.match(r"tests/(unit|io)/(.*/)?test_", os.path.relpath(entry["file"], ROOT))
    more = ["--extra-arg=-include" + ASSERTS] if is_unit_test else []
    more += [WITHOUT_ANALYZER] if is_without_analyzer else []
    result = subprocess.run([PROGRAM, "-p", BATCHES, "--quiet", *GCC_OPTIONS_IGNORED, OLD_VA_START, *more, entry["file"]],
                            capture_output=True, text=True, check=False, env={**os.environ, **HUGE_PAGES})
    found = findings(result.stdout)
    if result.returncode not in (0, 1) or bool(result.returncode) != bool(found):    # clang-tidy itself has failed
        return result.stdout + result.stderr or f"{PROGRAM} ended with the status {result.returncode}"
    with CACHE_LOCK:
        cache.add(CACHE, [",".join([mark, *sorted(f"{name}:{check}" for name, check in found)])])
    return "" if is_accepted(found, exempt) else result.stdout


def batches(entries: list[Entry]) -> list[list[Entry]]:
    """Groups the sources as the unity build does."""
    groups: dict[str, list[Entry]] = {}
    for entry in entries:
        groups.setdefault(entry.get("batch", entry["file"]), []).append(entry)
    return list(groups.values())


def batch_entry(group: list[Entry]) -> Entry:
    """Writes a file that includes these sources and no others of their batch. Most of clang-tidy's time goes into the headers."""
    first, names = group[0], {f'#include "{os.path.relpath(entry["file"], ROOT)}"\n' for entry in group}
    path = os.path.join(BATCHES, "batch-" + os.path.relpath(first["file"], ROOT).replace("/", "-"))
    with open(first["batch"], encoding="utf-8") as batch, open(path, "w", encoding="utf-8") as file:
        file.writelines(line for line in batch if line in names or not line.startswith("#include"))
    return {**first, "file": path, "command": first["command"].replace(first["file"], path)}


def lint_group(group: list[Entry], batch: Entry | None, is_without_analyzer: bool, exempt: set[str]) -> list[str]:
    """The problems of each source. Those of a batch that has a finding are read again, one by one."""
    if batch and not lint(batch, is_without_analyzer, exempt):
        return [""] * len(group)
    return [lint(entry, is_without_analyzer, exempt) for entry in group]


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("-k", metavar="NAME", default="", help="only files whose path contains NAME")
    parser.add_argument("--files-from", metavar="FILE", help="only those named in FILE, a line each; -: standard input")
    parser.add_argument("--without-analyzer", action="store_true", help="leave out the path analyzer")
    parser.add_argument("--only-new", action="store_true", help="findings in the files of the first release do not count")
    args = parser.parse_args()
    exempt = new_files.of_first_release(ROOT) if args.only_new else set()
    only = None
    if args.files_from:
        with (sys.stdin if args.files_from == "-" else open(args.files_from, encoding="utf-8")) as file:
            only = set(file.read().split("\n"))
    if not BUILD:
        sys.exit("clang-tidy needs a build: cmake --preset dev")
    os.makedirs(BATCHES, exist_ok=True)
    entries = {e["file"]: e for e in compile_commands.entries(ROOT, BUILD)}   # a file that is built twice is looked at once
    entries = [e for path, e in sorted(entries.items()) if args.k in os.path.relpath(path, ROOT)
               and os.path.relpath(path, ROOT).split("/")[0] in FOLDERS
               and (only is None or os.path.relpath(path, ROOT) in only)]
    groups = [[entry] for entry in entries] if not args.without_analyzer else batches(entries)   # the analyzer skips included sources
    together = [batch_entry(group) if len(group) > 1 else None for group in groups]
    with open(os.path.join(BATCHES, "compile_commands.json"), "w", encoding="utf-8") as file:
        json.dump([{"file": e["file"], "directory": e["directory"], "command": e["command"].replace(UNKNOWN_TO_CLANG, "")}
                   for e in entries + together if e], file)
    passed = failed = 0
    with concurrent.futures.ThreadPoolExecutor(os.cpu_count() or 1) as pool:
        results = pool.map(lambda group, batch: lint_group(group, batch, args.without_analyzer, exempt), groups, together)
        for entry, problems in zip(itertools.chain(*groups), itertools.chain.from_iterable(results)):
            passed, failed = (passed, failed + 1) if problems else (passed + 1, failed)
            if problems:
                print(f"FAIL {os.path.relpath(entry['file'], ROOT)}\n{problems}", flush=True)
    print(f"{passed} checked, {failed} failed")
    return 1 if failed or not passed else 0


if __name__ == "__main__":
    sys.exit(main())
