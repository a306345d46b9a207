# SPDX-License-Identifier: Apache-2.0
"""Checks of how the sources are laid out and explained. Each takes a Tree and gives the problems that it finds."""
import collections
import os
import re

FOLDER_FILES_MAX, CIRCLE_MAX = 60, 6
RATCHET = "tests/tidy/rooms.txt"
COMMENT = re.compile(r"/\*.*?\*/", re.S)


def _allowed(tree, what):
    """{name: number} of the lines `WHAT NAME NUMBER`: what is too large today, and may only get smaller."""
    lines = tree.text(RATCHET).split("\n") if RATCHET in tree.files else []
    rows = [line.split() for line in lines if line and not line.startswith("#")]
    return {name: int(number) for kind, name, number in rows if kind == what}


def _ratchet(tree, what, found, limit, advice):
    allowed = _allowed(tree, what)
    for name, number in sorted(found.items()):
        most = max(limit, allowed.get(name, 0))
        if number > most:
            yield f"{name}: {advice.format(number)}, at most {most}"
        elif name in allowed and number < allowed[name]:
            yield f"{RATCHET}: write {number} for {what} {name}" if number > limit else f"{RATCHET}: take out {what} {name}"
    for name in sorted(set(allowed) - set(found)):
        yield f"{RATCHET}: take out {what} {name}"


def folder_sizes(tree):
    found = collections.Counter(os.path.dirname(name) for name in tree.c_files if name.startswith("node/"))
    yield from _ratchet(tree, "files", found, FOLDER_FILES_MAX, "{} sources and headers; give it rooms")


def _part(name):
    """A source, its header and its inner header are one part."""
    return re.sub(r"(_i)?\.[ch]$", "", name)


def _circles(edges):
    """The sets of parts that reach each other (Tarjan), without those of one."""
    index, low, stack, found = {}, {}, [], []

    def visit(part):
        index[part] = low[part] = len(index)
        stack.append(part)
        for other in edges[part]:
            if other not in index:
                visit(other)
                low[part] = min(low[part], low[other])
            elif other in stack:
                low[part] = min(low[part], index[other])
        if low[part] == index[part]:
            at = stack.index(part)
            found.append(stack[at:])
            del stack[at:]

    for part in edges:
        if part not in index:
            visit(part)
    return [circle for circle in found if len(circle) > 1]


def file_circles(tree):
    edges = collections.defaultdict(set)
    for name in tree.c_files:
        if name.startswith("node/"):
            edges[_part(name)] |= {_part(path) for _, path in tree.includes(name) if path.startswith("node/")} - {_part(name)}
    for targets in list(edges.values()):
        targets &= set(edges)
    largest = collections.defaultdict(int)
    for circle in _circles(edges):
        folder = tree.folder(min(circle) + ".c") or os.path.dirname(min(circle))
        largest[folder] = max(largest[folder], len(circle))
    yield from _ratchet(tree, "circle", largest, CIRCLE_MAX, "{} files that use each other in a circle")


def comments_stand_alone(tree):
    """What a comment calls name() is there; and of two comments over one declaration the first has lost its own."""
    known = {word for name in tree.c_files for word in re.findall(r"\w+", tree.code(name))}
    for name in tree.c_files:
        text = tree.text(name)
        for comment in COMMENT.finditer(text):
            line = text.count("\n", 0, comment.start()) + 1
            for called in re.findall(r"\b([a-z]\w*_\w+)\(\)", comment.group()) if "()" in comment.group() else ():
                if called not in known:
                    yield f"{name}:{line}: there is no {called}()"
            if "clang-format o" in comment.group():
                continue
            is_heading = comment.group().startswith("/* ---") or line == 1 or text[comment.start() - 1] != "\n"
            if not is_heading and re.match(r"\n/\*(?! ---| clang-format)", text[comment.end():]):
                yield f"{name}:{line}: two comments in a row: which declaration is this one about?"
