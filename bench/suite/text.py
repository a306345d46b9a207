# SPDX-License-Identifier: Apache-2.0
"""The report as Markdown, with columns that stand in line in a terminal too."""
import unicodedata

from suite import results
from suite.results import Cell, Document, Line


def width(text: str) -> int:
    return sum(2 if unicodedata.east_asian_width(c) in "WF" else 1 for c in text)


def escaped(text: str) -> str:
    return text.replace("|", "\\|").replace("\n", " ")


def table(rows: list[list[str]]) -> str:
    """The first row is the head; the first column stands left, the others right."""
    rows = [[escaped(text) for text in row] for row in rows]
    widths = [max(3, *(width(row[i]) for row in rows)) for i in range(len(rows[0]))]
    found = []
    for number, row in enumerate(rows):
        pads = [" " * (w - width(text)) for text, w in zip(row, widths)]
        found.append("| " + " | ".join(text + pad if i == 0 else pad + text for i, (text, pad) in enumerate(zip(row, pads))) + " |")
        if number == 0:
            found.append("|" + "|".join("-" * (w + 2) if i == 0 else "-" * (w + 1) + ":" for i, w in enumerate(widths)) + "|")
    return "\n".join(found)


def cell_text(cell: Cell | None, figure: str) -> str:
    if cell is None:
        return "–"
    if cell.median is None:
        return "failed" if cell.fault else "–"
    return results.show(cell.median, figure) + (" (!)" if cell.fault else "")


def times_text(line: Line, other: str) -> str:
    times = line.times(other)
    return "–" if times is None else f"{times:.2g}" if times < 10 else f"{times:.0f}"


def batch_text(line: Line) -> str:
    return str(line.batch or "–")


def rows_of(document: Document, lines: list[Line], with_aims: bool = True) -> list[list[str]]:
    """All brokers beside each other, and how many times as good Covey is. The first row is the head."""
    keys, others = list(document["brokers"]), results.others(document)
    has_aim = with_aims and any(line.aim for line in lines)
    is_rate = all(results.is_rate(line.figure) for line in lines)
    head = ["", results.BATCH_HEAD, *(results.label(document, key) for key in keys),
            *(f"Covey : {document['brokers'][key]['name']}" if is_rate else f"{document['brokers'][key]['name']} : Covey" for key in others)]
    rows = [head + ["aim"] * has_aim]
    for line in lines:
        row = [": ".join(filter(None, (line.scenario, line.name))), batch_text(line),
               *(cell_text(line.cells.get(key), line.figure) for key in keys), *(times_text(line, key) for key in others)]
        rows.append(row + ([results.show(line.aim, line.figure) if line.aim else ""] if has_aim else []))
    return rows


def report(document: Document, with_aims: bool = True) -> str:
    parts = [f"{heading}:\n\n{table(rows_of(document, lines, with_aims))}" for heading, lines in results.tables(document)]
    failures = results.failures(document)
    if failures:
        parts.append("\n".join(["Runs that failed, or lost, repeated or reordered a message:", "", *(f"- {text}" for text in map(escaped, failures))]))
    return "\n\n".join(parts + ["\n".join(results.conditions(document))])
