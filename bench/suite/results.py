# SPDX-License-Identifier: Apache-2.0
"""What a run of bench/run found, as it stands in its JSON file, and the lines that reports make of it.

    {"machine": {...}, "options": {...}, "brokers": {KEY: {"name", "version"}}, "absent": [NAME], "left_out": [TEXT],
     "scenarios": [{"name", "place", "title", "purpose", "cases": [{"title", "loads", "figures", "aim", "runs": {KEY: [REPORT]}}]}]}

REPORT is what covey-bench prints with --json; bench/README.md says what its figures mean."""
import re
import statistics
from dataclasses import dataclass
from typing import Any

from suite import Problem

Document = dict[str, Any]
OURS, FLOOR = "covey", "floor"
BATCH_HEAD = "Messages per write"


@dataclass(frozen=True)
class Cell:
    """Of the runs of one broker that went well; values is empty when there was none."""
    values: tuple[float, ...] = ()
    p50: float | None = None        # microseconds
    p99: float | None = None
    lost: int = 0                   # messages, in all runs
    fault: str = ""                 # of the first run that did not go well

    @property
    def median(self) -> float | None:
        return statistics.median(self.values) if self.values else None


@dataclass(frozen=True)
class Line:
    """One figure of one case, of all brokers."""
    scenario: str
    case: str
    title: str          # of the figure; "" when a case has only one
    figure: str         # its name in the reports
    aim: float | None
    cells: dict[str, Cell]
    batch: int | None = None    # messages in each write of a publisher; None: nothing is published

    @property
    def name(self) -> str:
        return ", ".join(filter(None, (self.case, self.title)))

    def times(self, other: str) -> float | None:
        """How many times as good Covey is: more of a rate, less of anything else."""
        ours, theirs = (self.cells.get(key, Cell()).median for key in (OURS, other))
        if not ours or not theirs:
            return None
        return ours / theirs if is_rate(self.figure) else theirs / ours


def is_rate(figure: str) -> bool:
    return "rate_" in figure


def three(value: float) -> str:
    """So many digits, or all that stand before the point."""
    return f"{value:,.{2 if value < 10 else 1 if value < 100 else 0}f}"


def show(value: float | None, figure: str) -> str:
    """With its unit; rates have none."""
    if value is None:
        return "–"
    if figure.endswith("bytes_each"):
        return f"{value:,.0f} B"
    if figure.endswith("syncs_each"):
        return f"{value:.2g}"
    if figure == "cpu_busy":
        return f"{value * 100:.1f} %"
    if figure.endswith(("_us", "_us_each")):
        return three(value) + " µs" if value < 1000 else three(value / 1000) + " ms"
    if value >= 1e6:
        return three(value / 1e6) + " M"
    return three(value / 1e3) + " k" if value >= 1e3 else f"{value:.0f}"


def why(report: dict[str, Any]) -> str:
    """A line; one that ends with a colon has a broker's log behind it."""
    broken = ", ".join(f"{kind} {count}" for kind, count in report["broken"].items())
    lines = report["error"].splitlines() or ["failed"]
    return broken or (lines[0][:-1] if lines[0].endswith(":") else lines[-1])


def cell(runs: list[dict[str, Any]], figure: str) -> Cell:
    good = [run["figures"] for run in runs if run["ok"] and figure in run["figures"]]
    bad = [run for run in runs if not run["ok"]]
    p50, p99 = ([figures[p] for figures in good if figures.get("latency_samples")] for p in ("p50_us", "p99_us"))
    return Cell(tuple(figures[figure] for figures in good), statistics.median(p50) if p50 else None, statistics.median(p99) if p99 else None,
                lost=sum(run["broken"].get("missing", 0) for run in runs), fault=why(bad[0]) if bad else "")


def batch_of(case: dict[str, Any], figure: str) -> int | None:
    """A figure of one phase of a load, such as store_rate_cpu, has the batch of that phase."""
    name = figure.partition("rate_")[0] + "batch" if is_rate(figure) else "batch"
    return next((int(run["figures"][name]) for runs in case["runs"].values() for run in runs if name in run["figures"]), None)


def lines(scenario: dict[str, Any]) -> list[Line]:
    """Without cases that no broker has run."""
    found = []
    for case in filter(lambda case: case["runs"], scenario["cases"]):
        for number, (title, figure) in enumerate(case["figures"].items()):
            found.append(Line(scenario["title"], case["title"], title, figure, None if number else case["aim"],
                              {key: cell(runs, figure) for key, runs in case["runs"].items()}, batch_of(case, figure)))
    return found


def tables(document: Document) -> list[tuple[str, list[Line]]]:
    """(heading, lines): rates, and what is better when it is less. Without those that have no lines."""
    everything = [line for scenario in document["scenarios"] for line in lines(scenario)]
    found = [("Messages, or connections, for each second of the broker's processor time", [x for x in everything if x.figure.endswith("rate_cpu")]),
             ("Messages for each second on the clock", [x for x in everything if x.figure.endswith("rate_wall")]),
             ("Time, memory and disk: less is better", [x for x in everything if not is_rate(x.figure)])]
    return [(heading, some) for heading, some in found if some]


def all_runs(document: Document) -> list[dict[str, Any]]:
    return [run for scenario in document["scenarios"] for case in scenario["cases"] for runs in case["runs"].values() for run in runs]


def merged(documents: list[Document]) -> Document:
    """One document with the runs of all. It has the date of the first, and names the commits of all."""
    first = documents[0]
    scenarios: dict[str, dict[str, Any]] = {}
    for document in documents:
        if {**document["options"], "rounds": 0} != {**first["options"], "rounds": 0}:
            raise Problem(f"runs with different options make no common report: {first['options']} and {document['options']}")
        for scenario in document["scenarios"]:
            cases = scenarios.setdefault(scenario["name"], {**scenario, "cases": []})["cases"]
            for case in scenario["cases"]:
                known = next((c for c in cases if c["title"] == case["title"]), None)
                if not known:
                    cases.append(known := {**case, "runs": {}})
                for key, runs in case["runs"].items():
                    known["runs"].setdefault(key, []).extend(runs)
    commits = " and ".join(dict.fromkeys(d["machine"]["commit"] for d in documents))
    return {**first, "machine": {**first["machine"], "commit": commits},
            "scenarios": sorted(scenarios.values(), key=lambda s: s.get("place", 0)),
            "brokers": {key: broker for d in documents for key, broker in d["brokers"].items()},
            "left_out": [text for d in documents for text in d["left_out"]]}


def failures(document: Document) -> list[str]:
    """Of each case and broker the first run that did not go well, a sentence each."""
    found = []
    for scenario in document["scenarios"]:
        for case in scenario["cases"]:
            where = ": ".join(filter(None, (scenario["title"], case["title"])))
            for key, runs in case["runs"].items():
                bad = [run for run in runs if not run["ok"]]
                found += [f"{where}, {document['brokers'][key]['name']}: {why(bad[0])}."] if bad else []
    return found


def label(document: Document, key: str) -> str:
    broker = document["brokers"][key]
    return f"{broker['name']} {broker['version']}".strip()


def others(document: Document) -> list[str]:
    """The brokers that Covey is held against; the floor is none."""
    return [key for key in document["brokers"] if key not in (OURS, FLOOR) and OURS in document["brokers"]]


def explained(document: Document) -> list[str]:
    """What the figures are, a sentence each, for somebody who has never seen them."""
    found = ["A rate is how many messages, or connections, a broker handles in one second of its processor time."]
    found.append(f"\"{BATCH_HEAD}\" says how many messages a publisher hands to its socket at once. Devices send one.")
    if others(document):
        found.append("A ratio above 1 means that Covey is better: it has the higher rate, or needs less time or memory.")
    if FLOOR in document["brokers"]:
        found.append(f"The {document['brokers'][FLOOR]['name']} is no broker: it only passes bytes on, and shows what the operating system alone costs.")
    return found


def conditions(document: Document) -> list[str]:
    """Machine and method, a sentence each."""
    machine, options, runs = document["machine"], document["options"], all_runs(document)
    counts = {len(each) for scenario in document["scenarios"] for case in scenario["cases"] for each in case["runs"].values()} or {0}
    rounds = f"{min(counts)} to {max(counts)}" if len(counts) > 1 else str(max(counts))
    found = [f"{machine['when']}, commit {machine['commit'] or 'unknown'}.",
             f"{machine['processor']}, {machine['cores']} cores, {machine['memory']}; {machine['system']}, Linux {machine['kernel']}.",
             f"{rounds} round{'' if rounds == '1' else 's'} of {options['ms']} ms, median; broker with "
             f"{options['workers']} worker{'s' if options['workers'] > 1 else ''} on one core, generator on another."]
    if options["workers"] > 1:
        found[-1] = found[-1].replace("on one core, generator on another", "on the cores of the machine, generator on one of them")
    kinds = sorted({run["tls"] for run in runs if run.get("tls")})
    if kinds:
        found.append(f"TLS: {'; '.join(kinds)}.")
    busy = [run["others_busy"] for run in runs]
    if busy:
        noise = f"Other programs used {statistics.median(busy):.2f} cores during a run (median; at most {max(busy):.2f})"
        is_realtime = options.get("realtime", False)
        found.append(noise + (": too much to believe latencies." if statistics.median(busy) > 0.1 and not is_realtime else "."))
        found += ["Where times were measured, broker and generator had the processors first (real-time priority)."] * is_realtime
    seconds = [run["seconds"] for run in runs if "seconds" in run]
    if seconds:
        whole, measured = (sum(each[key] for each in seconds) for key in ("all", "measured"))
        found.append(f"The runs took {whole / 60:.1f} minutes; {measured / whole * 100:.0f} % of it was measured.")
    if document["absent"]:
        found.append(f"Not installed here: {', '.join(document['absent'])}.")
    if document["left_out"]:
        names = dict.fromkeys(re.split(r"/| of ", text)[0] for text in document["left_out"])
        found.append(f"Left out, the time was over: runs of {', '.join(names)}.")
    return found
