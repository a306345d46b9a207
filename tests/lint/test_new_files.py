# SPDX-License-Identifier: Apache-2.0
"""The choice of files for clang-tidy, tested: code that it takes for old is not linted."""
from collections.abc import Iterator

import new_files

TREE = {"a/a.c": '#include "a/a.h"\n', "a/a.h": '#include "a/deep.h"\n', "a/deep.h": "", "b/b.c": "", "c/c.c": '#include "a/deep.h"\n'}
# (the files that are new, the sources that have to be read)
CASES = [(set(), []), ({"b/b.c"}, ["b/b.c"]), ({"a/deep.h"}, ["a/a.c"]), ({"a/deep.h", "c/c.c"}, ["c/c.c"]),
         (set(TREE), ["a/a.c", "b/b.c", "c/c.c"])]


def problems() -> Iterator[str]:
    for new, expected in CASES:
        found = new_files.to_lint(set(TREE) - new, TREE)
        if found != expected:
            yield f"{sorted(new)} are new: {found} are read"
