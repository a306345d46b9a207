# SPDX-License-Identifier: Apache-2.0
"""The choice of files for clang-tidy, tested: code that it takes for old is not linted."""
import os
import subprocess
import tempfile
from collections.abc import Iterator

import new_files

TREE = {"a/a.c": '#include "a/a.h"\n', "a/a.h": '#include "a/deep.h"\n', "a/deep.h": "", "b/b.c": "", "c/c.c": '#include "a/deep.h"\n'}
# (the files that are new, the sources that have to be read)
CASES = [(set(), []), ({"b/b.c"}, ["b/b.c"]), ({"a/deep.h"}, ["a/a.c"]), ({"a/deep.h", "c/c.c"}, ["c/c.c"]),
         (set(TREE), ["a/a.c", "b/b.c", "c/c.c"])]
HISTORY = """
commit() { git add -A; git -c user.name=test -c user.email=test@example.com commit -qm change; }
git init -q; for name in kept moved deleted copied staged; do echo $name >$name; done; commit; git tag first
mv moved once; rm deleted; cp copied copy; commit
echo rewritten >once; echo 1 >moved; echo 2 >deleted; echo 3 >new; commit
mv once twice; mv new newer; rm copied; commit
git mv staged uncommitted
"""


def problems() -> Iterator[str]:
    with tempfile.TemporaryDirectory() as root:
        subprocess.run(["sh", "-ec", HISTORY], cwd=root, env={"PATH": os.environ["PATH"]}, check=True)
        if (old := new_files.of_first_release(root, "first")) != {"kept", "twice", "copy", "uncommitted"}:
            yield f"after renames, {sorted(old)} count as old"
    for new, expected in CASES:
        found = new_files.to_lint(set(TREE) - new, TREE)
        if found != expected:
            yield f"{sorted(new)} are new: {found} are read"
