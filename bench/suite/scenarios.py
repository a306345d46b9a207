# SPDX-License-Identifier: Apache-2.0
"""The scenarios of bench/scenarios: what covey-bench is told, and which of its figures count."""
import os
import shlex
from dataclasses import dataclass, replace
from typing import Any

from suite import HERE, Problem, toml_files

# What a scenario of covey-bench asks of a broker beside clean sessions at QoS 0 with exact topics.
NEEDS = {"filters": {"wildcards"}, "subs": {"wildcards"}, "retained": {"retained", "qos1"}, "fleet": {"sessions", "qos1"},
         "dashboards": {"retained", "qos1", "wildcards"}, "queue": {"sessions", "qos1"}}
OPTIONS_NEED = {("--qos", "1"): "qos1", ("--qos", "2"): "qos2", ("-V", "5"): "mqtt5"}
FLAGS_NEED = {"--tls": "tls", "--ws": "ws", "--persistent": "sessions"}


@dataclass(frozen=True)
class Case:
    """One line of the report or more: what is run, and what of it is shown."""
    scenario: str
    title: str
    loads: tuple[tuple[str, ...], ...]      # words for covey-bench; several run at the same time
    quick: tuple[str, ...] | None           # further words for a quick run; None: not in one
    figures: dict[str, str]                 # {title: name in covey-bench's report}
    aim: float | None                       # of the first figure
    nodes: int
    rounds: int                             # at most; 0: as many as there are
    workers: int                            # 0: as many as the run has
    settings: dict[str, str]                # of Covey, by key
    brokers: tuple[str, ...]                # only these take part; (): all
    config: str = ""                        # a further section of covey.yaml

    @property
    def name(self) -> str:
        return f"{self.scenario}/{self.title}" if self.title else self.scenario

    @property
    def is_timed(self) -> bool:
        """Its figures are times that messages take, so nothing else may have the processor meanwhile."""
        return any(figure.endswith("_us") for figure in self.figures.values())

    @property
    def needs(self) -> set[str]:
        found = {"cluster"} if self.nodes > 1 else set()
        for load in self.loads:
            found |= NEEDS.get(load[0], set()) | {FLAGS_NEED[word] for word in load if word in FLAGS_NEED}
            found |= {OPTIONS_NEED[pair] for pair in zip(load, load[1:]) if pair in OPTIONS_NEED}
        return found


@dataclass(frozen=True)
class Scenario:
    name: str
    place: int      # in the report
    title: str
    purpose: str
    cases: tuple[Case, ...]


def split(where: str, text: str) -> tuple[str, ...]:
    try:
        return tuple(shlex.split(text))
    except ValueError as error:
        raise Problem(f"{where}: {text!r}: {error}") from None


def read_case(name: str, title: str, table: dict[str, Any], load: str | list[str], more: str) -> Case:
    """more: words behind those of the load."""
    where = f"bench/scenarios/{name}.toml"
    loads = tuple(split(where, text + " " + more) for text in ([load] if isinstance(load, str) else load))
    if not loads or not all(loads):
        raise Problem(f"{where}: `load` is missing")
    quick = toml_files.take(where, table, "quick", (str, bool), "")
    case = Case(name, title, loads, None if quick is False else split(where, quick or ""),
                toml_files.texts(where, table, "figures") or {"": "rate_cpu"}, table.pop("aim", None),
                toml_files.take(where, table, "nodes", int, 1), toml_files.take(where, table, "rounds", int, 0),
                toml_files.take(where, table, "workers", int, 0), toml_files.texts(where, table, "settings"),
                tuple(toml_files.words(where, table, "brokers", [])), toml_files.take(where, table, "config", str, ""))
    toml_files.nothing_left(where, table)
    return case


def read_scenario(name: str, table: dict[str, Any]) -> Scenario:
    """Keys of a case stand before those of its scenario; a case that is a string is further words for the load."""
    where = f"bench/scenarios/{name}.toml"
    title, purpose = toml_files.take(where, table, "title", str), toml_files.take(where, table, "purpose", str)
    place = toml_files.take(where, table, "place", int, 1000)
    cases = toml_files.take(where, table, "cases", dict, {}) or {"": ""}
    made = []
    for case, own in cases.items():
        both = {**table, **(own if isinstance(own, dict) else {})}
        load = toml_files.take(where, both, "load", (str, list), "")
        made.append(read_case(name, case, both, load, own if isinstance(own, str) else ""))
    return Scenario(name, place, title, purpose, tuple(made))


def known() -> dict[str, Scenario]:
    found = [read_scenario(name, table) for name, table in toml_files.read_all(os.path.join(HERE, "scenarios")).items()]
    return {scenario.name: scenario for scenario in sorted(found, key=lambda s: (s.place, s.name))}


def chosen(words: list[str]) -> list[Scenario]:
    """All, or those that are named: a scenario, or SCENARIO/CASE with the beginning of the case's title."""
    everything = known()
    if not words:
        return list(everything.values())
    found: dict[str, Scenario] = {}
    for word in words:
        name, _, case = word.partition("/")
        if name not in everything:
            raise Problem(f"no scenario `{name}`; there are {', '.join(everything)}")
        scenario = everything[name]
        cases = tuple(c for c in scenario.cases if c.title.lower().startswith(case.lower()))
        if not cases:
            raise Problem(f"no case `{case}` in {name}; there are {', '.join(c.title for c in scenario.cases)}")
        before = found[name].cases if name in found else ()
        found[name] = replace(scenario, cases=before + tuple(c for c in cases if c not in before))
    return list(found.values())
