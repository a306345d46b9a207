# SPDX-License-Identifier: Apache-2.0
"""Checks of the documentation: what a machine can see of whether somebody can read it and rely on it."""
import functools
import os
import re
from collections.abc import Iterator

import yaml

from tree import Tree

# Prose has lines that a review can show; where a link leads to does not count. What is typed or printed may need more.
# A row of a table cannot be broken: one that is longer wants a paragraph instead.
# A page holds one topic. Rows do not count for its length, since nobody reads a table from top to bottom. A decision is
# one page.
LINE_MAX, CODE_MAX, ROW_MAX = 120, 160, 300
PAGE_LINES_MAX, DECISION_LINES_MAX = 200, 80

HELP_LINKS = "node/admin/dashboard/src/manual/help.json"
KEYS_PAGE = "deploy/covey.yaml"
COMMANDS, PROGRAM = "node/app/cli/cli_command.c", "node/app/cli/main.c"
NO_KEY = re.compile(r"\.(c|h|py|js|md|json|sock|log|pid|com|org|local)$")     # files and hosts
CTL_TABLES = re.compile(r"node/(\w+/)+command_\w+\.c$")
INDEX_PAGE, DECISIONS = "docs/README.md", "docs/internals/decisions/"
# tests/e2e/references.py writes these pages. They are for look-up, and as long as the program's tables.
GENERATED = tuple(f"docs/reference/{name}.md" for name in ("settings", "cli", "http-api", "sql-functions", "alarms"))
SOURCE_PATH = re.compile(r"(?<![\w./$-])(?:bench|cluster|cmake|deploy|docs|node|proto|sdk|storage|tests)/[\w./*-]*")
SOURCE_FILE = re.compile(r"[\w/*-]+\.(?:c|h|py|ts|proto)")
MADE_AT_RUN_TIME = re.compile(r"bench/results\b|.*/cluster-secret$")


def _lines(tree: Tree, name: str) -> Iterator[tuple[int, str, str | None]]:
    """(number, line, language of the code block that it is in, or None), without what programs write into a page."""
    language, is_made = None, False
    for number, line in enumerate(tree.text(name).split("\n"), 1):
        if line.startswith("<!--"):
            is_made = line != "<!-- end -->"
        elif line.lstrip().startswith("```"):
            language = None if language is not None else line.strip().strip("`")
        elif not is_made:
            yield number, line, language


def pages_fit_a_reader(tree: Tree) -> Iterator[str]:
    for name in tree.named(".md"):
        count = 0
        for number, line, language in _lines(tree, name):
            is_row = language is None and line.startswith("|")
            count += not is_row
            most = ROW_MAX if is_row else LINE_MAX if language is None else CODE_MAX
            length = len(re.sub(r"\]\([^)]*\)", "]", line))
            if length > most:
                yield f"{name}:{number}: {length} characters, at most {most}; tests/tidy/wrap breaks lines"
        most = DECISION_LINES_MAX if name.startswith(DECISIONS) else PAGE_LINES_MAX
        if count > most and name not in GENERATED:
            yield f"{name}: {count} lines without those of tables, at most {most}; make a page of each topic"


def _anchors(tree: Tree, name: str) -> set[str]:
    """What GitHub calls the headings of a page."""
    found: set[str] = set()
    for _, line, language in _lines(tree, name):
        heading = re.match(r"#+ +(.*?) *$", line)
        if heading and language is None:
            text = re.sub(r"\]\([^)]*\)", "", heading[1]).lower()
            anchor = re.sub(r"[^\w\- ]", "", text).replace(" ", "-")
            number = 0
            while anchor + (f"-{number}" if number else "") in found:
                number += 1
            found.add(anchor + (f"-{number}" if number else ""))
    return found


def links_lead_somewhere(tree: Tree) -> Iterator[str]:
    anchors = functools.lru_cache(maxsize=None)(functools.partial(_anchors, tree))
    for name in tree.named(".md"):
        for number, line, language in _lines(tree, name):
            if language is not None:
                continue
            for target in re.findall(r"\]\(([^)\s]+)\)", re.sub(r"`[^`]*`", "", line)):
                if re.match(r"[a-z]+:", target):
                    continue
                path, _, anchor = target.partition("#")
                to = os.path.normpath(os.path.join(os.path.dirname(name), path)) if path else name
                if not os.path.exists(tree.path(to)):
                    yield f"{name}:{number}: there is no {target}"
                elif anchor and to.endswith(".md") and anchor not in anchors(to):
                    yield f"{name}:{number}: {to} has no heading #{anchor}"


def help_links_lead_somewhere(tree: Tree) -> Iterator[str]:
    """The dashboard's help links name pages below docs/, and their headings."""
    for number, line in enumerate(tree.text(HELP_LINKS).split("\n") if HELP_LINKS in tree.files else [], 1):
        for page, anchor in re.findall(r'": "([^"#]*)#?([^"]*)"', line):
            if f"docs/{page}" not in tree.files:
                yield f"{HELP_LINKS}:{number}: there is no docs/{page}"
            elif anchor and anchor not in _anchors(tree, f"docs/{page}"):
                yield f"{HELP_LINKS}:{number}: docs/{page} has no heading #{anchor}"


def _keys(tree: Tree) -> set[str]:
    """All keys of the configuration, and the sections that they are in, as paths: from the file that has them all. Maps are
    values of some, as of rules: what is below these is `key.*`."""
    found: set[str] = set()
    sections: list[str] = []
    has_maps = False
    for line in tree.text(KEYS_PAGE).split("\n"):
        match = re.match(r"( *)(#?)([\w-]+):", line)
        if match:
            sections[len(match[1]) // 2:] = [match[3]]
            found |= {".".join(sections)} | ({".".join(sections) + ".*"} if has_maps else set())
        has_maps = line.lstrip().startswith("# Value: maps") or has_maps and not match
    return found


def _is_key(keys: set[str], path: str) -> bool:
    """With any name of a listener, * and words in capitals stand for anything."""
    parts = [re.escape(p) if re.fullmatch(r"[a-z0-9_]+", p) else r"[\w.-]+" for p in path.split(".")]
    if parts[0] == "listeners" and len(parts) > 2:
        parts[2] = "default"
    return any(re.fullmatch(r"\.".join(parts), key) or key.endswith(".*") and path.startswith(key[:-1]) for key in keys)


def _paths(value: object, before: str = "") -> Iterator[str]:
    """The paths of the keys in a piece of YAML."""
    for key, below in value.items() if isinstance(value, dict) else ():
        path = f"{before}{key}"
        yield path
        yield from _paths(below, path + ".")


def _code(line: str, language: str | None) -> list[str]:
    return [line] if language is not None else re.findall(r"`([^`]+)`", line)


def keys_exist(tree: Tree) -> Iterator[str]:
    """Keys that pages name are keys; a name with dots may also be a counter, which is a text in the sources."""
    if KEYS_PAGE not in tree.files:
        return
    keys = _keys(tree)
    tops = "|".join(sorted({k.split(".")[0] for k in keys}))
    dotted = re.compile(rf"(?<![\w./@$-])(?:{tops})(?:\.[a-zA-Z0-9_*]+)+(?![\w/(-])")
    texts = "\n".join(tree.text(name) for name in tree.c_files if name.startswith("node/"))
    for name in tree.named(".md"):
        block: list[str] = []
        for number, line, language in [*_lines(tree, name), (0, "", None)]:
            for code in _code(line, language) if language != "yaml" else ():
                found = dotted.findall(code)
                found += [e.lower().replace("__", ".") for e in re.findall(r"\bCOVEY_([A-Z0-9_]+?__[A-Z0-9_]+)", code)]
                for path in found:
                    plain = path.rstrip(".*")
                    if not (_is_key(keys, plain) or f'"{plain}' in texts or NO_KEY.search(plain)):
                        yield f"{name}:{number}: there is no key {path}"
            if language == "yaml":
                block.append(line)
            elif block:
                yield from (f"{name}:{number}: there is no key {p}" for p in _unknown(keys, block, tops))
                block = []


def _unknown(keys: set[str], block: list[str], tops: str) -> list[str]:
    try:
        value = yaml.safe_load("\n".join(block))
    except yaml.YAMLError as error:
        return [f"in YAML that cannot be read: {error}"]
    if not isinstance(value, dict) or not all(re.match(rf"({tops})\b", str(k)) for k in value):
        return []   # the configuration of another program
    return [p for p in _paths(value) if not _is_key(keys, p)]


def commands_exist(tree: Tree) -> Iterator[str]:
    if COMMANDS not in tree.files:
        return
    commands = set(re.findall(r'^    \{"([\w-]+)",', tree.text(COMMANDS), re.M)) | {"check_config", "check_conf"}
    if PROGRAM in tree.files:
        commands |= set(re.findall(r'strcmp\(argv\[1\], "([\w-]+)"\)', tree.text(PROGRAM)))   # not for people
    verbs: dict[str, set[str]] = {}
    for name in tree.c_files:
        for group, verb in re.findall(r'\{"([\w-]+)",\s*(NULL|"[\w-]+"),\s*"', tree.text(name)) if CTL_TABLES.match(name) else ():
            verbs.setdefault(group, set()).add(verb.strip('"'))
    typed = re.compile(r"(?:^|[|&;({]|--|until|\$)\s*covey(?: --config \S+)?((?: [a-z][\w-]*)+)")
    for name in tree.named(".md"):
        for number, line, language in _lines(tree, name):
            for words in (w.split() for code in _code(line, language) for w in typed.findall(code)):
                if words[0] not in commands:
                    yield f"{name}:{number}: there is no command covey {words[0]}"
                elif words[0] == "ctl" and words[1:] and words[1] not in {*verbs, "help"}:
                    yield f"{name}:{number}: there is no command covey ctl {words[1]}"
                elif words[0] == "ctl" and words[2:] and "NULL" not in verbs.get(words[1], {"NULL"}) and words[2] not in verbs[words[1]]:
                    yield f"{name}:{number}: there is no command covey ctl {words[1]} {words[2]}"


def pages_are_listed(tree: Tree) -> Iterator[str]:
    """The index of the manual links to every page, and the index of the decisions to every decision."""
    for name in tree.named(".md"):
        index = DECISIONS + "README.md" if re.match(DECISIONS + r"\d", name) else INDEX_PAGE
        if name.startswith("docs/") and name != index and index in tree.files:
            if f"]({os.path.relpath(name, os.path.dirname(index))})" not in tree.text(index):
                yield f"{index}: {name} is not in the list"


def source_paths_exist(tree: Tree) -> Iterator[str]:
    """Pages name only sources that exist: by a path from the top, or by the end of a path, as `roam/claim.c`. A * stands for
    anything, and a word in capitals for a name that the reader chooses."""
    paths = "".join(f"\n/{name}" for name in tree.files)
    for name in tree.named(".md"):
        for number, line, language in _lines(tree, name):
            for code in _code(line, language):
                named = [("\n", path.rstrip("./")) for path in SOURCE_PATH.findall(code) if not MADE_AT_RUN_TIME.match(path)]
                if not named and language is None and SOURCE_FILE.fullmatch(code):
                    named = [("", code)]
                for start, path in named:
                    pattern = re.sub(r"\\\*|AREA|NAME", "[^/\n]*", re.escape(path))
                    if not re.search(f"{start}/{pattern}(/|$)", paths, re.M):
                        yield f"{name}:{number}: there is no {path}"


def hostile_inputs_are_tested(tree: Tree) -> Iterator[str]:
    """Each input of docs/reference/hostile-input.md has tests named after its number, and each such test an input."""
    page = "docs/reference/hostile-input.md"
    if page not in tree.files:
        return
    inputs = {int(number) for number in re.findall(r"^\| (\d+) \|", tree.text(page), re.M)}
    tests = {name: int(name[9:11]) for file in tree.files if re.match(r"tests/\w+/test_\w+\.py$", file)
             for name in re.findall(r"def (test_row_\d\d_\w+)", tree.text(file))}
    for number in sorted(inputs - set(tests.values())):
        yield f"{page}: no test of input {number}"
    for name in sorted(name for name, number in tests.items() if number not in inputs):
        yield f"{page}: there is no input of {name}"
