# SPDX-License-Identifier: Apache-2.0
"""The report as one HTML page that needs no network and no scripts."""
import shlex
from html import escape
from typing import Any

from suite import charts, results, text
from suite.results import Cell, Document, Line

STYLE = """
:root{color-scheme:light dark;--line:#d5dbe3;--soft:#5b6775;--bad:#b3261e}
@media(prefers-color-scheme:dark){:root{--line:#343c47;--soft:#9aa5b3;--bad:#ff8a80}}
body{font:15px/1.5 system-ui,sans-serif;max-width:860px;margin:2rem auto;padding:0 1rem}
h1{font-size:1.6rem;margin:0 0 .5rem}h2{margin:2.5rem 0 .2rem;font-size:1.2rem}h3{margin:1rem 0 .2rem;font-size:.95rem}p{margin:.3rem 0 1rem}
nav{margin:1rem 0}nav a{margin-right:1rem;white-space:nowrap}a{color:inherit}.soft{color:var(--soft)}.bad{color:var(--bad)}
.bars{display:grid;grid-template-columns:7rem 1fr;gap:.15rem .7rem;align-items:center;font-variant-numeric:tabular-nums}
.bars span{text-align:right}.bars div{display:flex;align-items:center;gap:.5rem;white-space:nowrap}
.bars i{height:.9rem;border-radius:2px;width:max(2px,calc((100% - 5rem)*var(--part)))}
table{border-collapse:collapse;font-size:13px;font-variant-numeric:tabular-nums}
td,th{border-bottom:1px solid var(--line);padding:.25rem .7rem;text-align:right;vertical-align:top;white-space:nowrap}
td:first-child,th:first-child{text-align:left;padding-left:0;white-space:normal}
code{font-size:12px;overflow-wrap:anywhere}summary{cursor:pointer;margin:.7rem 0}
@media(max-width:700px){table,tbody{display:block}
tr{display:grid;grid-template-columns:repeat(var(--columns),1fr);border-bottom:1px solid var(--line)}
td,th{border:0;padding:.15rem .3rem .15rem 0;white-space:normal}td:first-child{grid-column:1/-1;font-weight:600}th:first-child{display:none}}
"""


def html_table(rows: list[list[str]]) -> str:
    """Of HTML; the first row is the head. On a narrow screen the first cell of a row stands above the others."""
    head, *body = rows
    lines = ["<tr>" + "".join(f"<th>{cell}</th>" for cell in head) + "</tr>"]
    lines += ["<tr>" + "".join(f"<td>{cell}</td>" for cell in row) + "</tr>" for row in body]
    return f'<table style="--columns:{len(head) - 1}">' + "\n".join(lines) + "</table>"


def bars(document: Document, line: Line) -> str:
    """The longest is the greatest of this figure; HTML, so that a narrow screen has them in readable letters."""
    values = charts.values(document, line)
    better = "" if results.is_rate(line.figure) else ' <span class="soft">(less is better)</span>'
    rows = "".join(f'<span>{escape(document["brokers"][key]["name"])}</span><div><i style="--part:{value / max(values.values()):.3f};'
                   f'background:{charts.colour(document, key)}"></i>{escape(results.show(value, line.figure))}</div>' for key, value in values.items())
    batch = f' <span class="soft">{line.batch} a write</span>' if line.batch else ""
    heading = f"<h3>{escape(line.name)}{batch}{better}</h3>" if line.name or batch or better else ""
    return f'{heading}<div class="bars">{rows}</div>'


def details(document: Document, lines: list[Line]) -> str:
    rows = [["", "broker", "median", "least", "greatest", "p50", "p99", "lost"]]
    for line in lines:
        for key in document["brokers"]:
            cell = line.cells.get(key, Cell())
            if not cell.values and not cell.fault:
                continue
            figures = [results.show(v, line.figure) for v in (cell.median, min(cell.values, default=None), max(cell.values, default=None))]
            late = [results.show(p, "p_us") for p in (cell.p50, cell.p99)]
            fault = f'<br><span class="bad">{escape(cell.fault)}</span>' if cell.fault else ""
            rows.append([escape(line.name or line.scenario), escape(document["brokers"][key]["name"]) + fault, *figures, *late, f"{cell.lost:,}"])
    return html_table(rows)


def commands(scenario: dict[str, Any]) -> str:
    loads = dict.fromkeys("covey-bench " + shlex.join(load) for case in scenario["cases"] for load in case["loads"])
    return "<br>".join(f"<code>{escape(load)}</code>" for load in loads)


def section(document: Document, scenario: dict[str, Any]) -> str:
    lines = results.lines(scenario)
    return (f'<h2 id="{escape(scenario["name"])}">{escape(scenario["title"])}</h2><p class="soft">{escape(scenario["purpose"])}</p>'
            + "".join(bars(document, line) for line in lines)
            + f"<details><summary>Ranges, latency, losses, commands</summary>{details(document, lines)}<p>{commands(scenario)}</p></details>")


def page(document: Document) -> str:
    """What the figures are, the bars of each scenario, all figures in a table, and how they were measured."""
    scenarios = [scenario for scenario in document["scenarios"] if results.lines(scenario)]
    links = " ".join(f'<a href="#{escape(scenario["name"])}">{escape(scenario["title"])}</a>' for scenario in scenarios)
    tables = "".join(f"<h2>{escape(heading)}</h2>" + html_table([[escape(cell) for cell in row] for row in text.rows_of(document, lines)])
                     for heading, lines in results.tables(document))
    failures, conditions = ("<br>".join(map(escape, sentences)) for sentences in (results.failures(document), results.conditions(document)))
    return ('<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width">'
            f"<title>Covey beside other brokers</title><style>{STYLE}</style><h1>Covey beside other brokers</h1>"
            f'<p>{escape(" ".join(results.explained(document)))}</p>' + (f'<p class="bad">{failures}</p>' if failures else "")
            + f"<nav>{links}</nav>" + "".join(section(document, scenario) for scenario in scenarios) + tables
            + f"<h2>How it was measured</h2><p>{conditions}</p></html>\n")
