# SPDX-License-Identifier: Apache-2.0
"""The choice of files for clang-tidy, tested: code that it takes for old is not linted."""
from collections.abc import Iterator

import changed

TREE = {"a/a.c": '#include "a/a.h"\nint a(void) { return LIMIT; }\n', "a/a.h": '#include "a/deep.h"\n', "a/deep.h": "enum { LIMIT, OTHER };\n",
        "b/b.c": "int b;\n", "b/CMakeLists.txt": "add_library(b b.c)\n", "cmake/Options.cmake": "add_compile_options(-Wall)\n",
        "CMakeLists.txt": "", ".clang-tidy": "Checks: a\n"}
ALL = ["a/a.c", "b/b.c"]
# (file, what is appended to it, the sources that have to be read)
EDITS = [
    ("a/a.c", "", []), ("a/a.c", "/* a comment */", ["a/a.c"]), ("c/new.c", TREE["b/b.c"], ["c/new.c"]), ("a/deep.h", "int x;", ["a/a.c"]),
    ("b/CMakeLists.txt", "add_test(NAME b)", []), ("b/CMakeLists.txt", "target_compile_definitions(b PRIVATE X)", ["b/b.c"]),
    ("cmake/Options.cmake", "add_compile_options(-funsigned-char)", ALL), ("CMakeLists.txt", "add_compile_definitions(X)", ALL),
    (".clang-tidy", "Checks: b", ALL),
]


def problems() -> Iterator[str]:
    for name, more, expected in EDITS:
        found = changed.to_lint(TREE, {**TREE, name: TREE.get(name, "") + more})
        if found != expected:
            yield f"{more!r} is added to {name}: {found} are read"
    if changed.to_lint({}, TREE) != ALL:
        yield "without a base, not all files are read"
