# SPDX-License-Identifier: Apache-2.0
"""The compilation database of a build, with an entry for each source, also where a unity build compiles them in batches."""
import json
import os
import re
from collections.abc import Iterator


def entries(root: str, folder: str) -> Iterator[dict[str, str]]:
    """The entry of a source from a batch has the command that compiles it alone, and the key "batch"."""
    with open(os.path.join(folder, "compile_commands.json"), encoding="utf-8") as file:
        database = json.load(file)
    for entry in database:
        batch = entry["file"]
        if not os.path.realpath(batch).startswith(os.path.join(os.path.realpath(folder), "unity", "")):
            yield entry
            continue
        with open(batch, encoding="utf-8") as file:
            sources = [os.path.join(root, name) for name in re.findall(r'#include "(.*)"', file.read())]
        for source in sources:
            yield {**entry, "file": source, "batch": batch, "command": entry["command"].replace(" -Wno-shadow", "").replace(batch, source)}
