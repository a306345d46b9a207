# SPDX-License-Identifier: Apache-2.0
"""Puts the figures of a run into the documentation: the picture, and each table that stands between
`<!-- bench/run --docs: NAME -->` and `<!-- end -->`."""
import os
import re

from suite import ROOT, Problem, charts, results, text
from suite.results import Document, Line

PICTURE = "docs/images/speed.svg"
PAGES = ["README.md", "bench/README.md"]
BLOCK = re.compile(r"(<!-- bench/run --docs: (\w+) -->\n).*?(<!-- end -->)", re.S)
# (scenario, beginning of the case, of the figure's title): what the README says of it
HEADLINES = {
    ("devices", "QoS 0", ""): "10,000 devices, 20,000 messages a second, QoS 0",
    ("devices", "QoS 1", ""): "10,000 devices, 20,000 messages a second, QoS 1",
    ("pairs", "64 B", ""): "One publisher to one subscriber, QoS 0, 64 B",
    ("fanout", "1 KB", ""): "One publisher to 1,000 subscribers, 1 KB",
    ("forward", "", "stored"): "Queued for an offline client, QoS 1",
}


def headlines(document: Document) -> list[tuple[str, Line]]:
    found = {(scenario["name"], line.case, line.title): line for scenario in document["scenarios"] for line in results.lines(scenario)}
    missing = [words for key, words in HEADLINES.items() if key not in found or not found[key].cells.get(results.OURS)]
    if missing:
        raise Problem(f"--docs needs a run of everything; there is nothing about: {missing[0]}")
    return [(words, found[key]) for key, words in HEADLINES.items()]


def headline_table(document: Document) -> str:
    """Without the floor, which wants an explanation."""
    keys = [key for key in document["brokers"] if key != results.FLOOR]
    rows = [["Messages per second of broker CPU", results.BATCH_HEAD] + [results.label(document, key) for key in keys]]
    rows += [[words, text.batch_text(line)] + [text.cell_text(line.cells.get(key), line.figure) for key in keys]
             for words, line in headlines(document)]
    return text.table(rows)


def write(document: Document) -> list[str]:
    """The files that have changed."""
    without_floor = {**document, "brokers": {key: broker for key, broker in document["brokers"].items() if key != results.FLOOR}}
    groups = [(f"{words}; {line.batch} a write", line) for words, line in headlines(document)]
    new = {PICTURE: charts.chart(without_floor, groups, "Messages per second of broker CPU")}
    scenarios = text.table([["Scenario", "What it is for"]] + [[f"`{s['name']}`", s["purpose"]] for s in document["scenarios"]])
    blocks = {"headlines": headline_table(document), "scenarios": scenarios, "all": text.report(document, with_aims=False)}
    for page in PAGES:
        with open(os.path.join(ROOT, page), encoding="utf-8") as file:
            new[page] = BLOCK.sub(lambda m: f"{m[1]}{blocks[m[2]]}\n{m[3]}" if m[2] in blocks else m[0], file.read())
    changed = []
    for name, content in new.items():
        path = os.path.join(ROOT, name)
        if os.path.exists(path):
            with open(path, encoding="utf-8") as file:
                if file.read() == content:
                    continue
        with open(path, "w", encoding="utf-8") as file:
            file.write(content)
        changed.append(name)
    return changed
