# SPDX-License-Identifier: Apache-2.0
"""One run: a fresh broker, covey-bench against it, and what else the machine did meanwhile."""
import contextlib
import json
import os
import subprocess
import time
from dataclasses import replace
from typing import Any

from suite import Problem, brokers, machine
from suite.scenarios import Case

RUN_SECONDS_MAX = 180
Report = dict[str, Any]     # of covey-bench: ok, broken, figures; here also error, others_busy, stolen, seconds


def load_command(setting: brokers.Setting, nodes: list[brokers.Node], load: tuple[str, ...], core: int) -> list[str]:
    """Publishers on the first node, subscribers on the second if there is one."""
    first, second = nodes[0], nodes[1 if len(nodes) > 1 else 0]
    kind = "ws_port" if "--ws" in load else "tls_port" if "--tls" in load else "port"
    pids = [str(node.pid) for node in nodes]
    return [os.path.join(setting.build, "covey-bench"), *load, *first.kind.login, "--json", "--cpu", str(core),
            "--port", first.names[kind], "--sub-port", second.names[kind],
            "--pid", pids[0], *(["--pids", ",".join(pids[1:])] if pids[1:] else [])]


def finish(process: subprocess.Popen[str]) -> Report:
    try:
        out, err = process.communicate(timeout=RUN_SECONDS_MAX)
    except subprocess.TimeoutExpired:
        process.kill()
        process.communicate()
        return {"ok": False, "error": f"no end within {RUN_SECONDS_MAX} s", "broken": {}, "figures": {}}
    try:
        report: Report = json.loads(out.splitlines()[-1])
    except (ValueError, IndexError):
        return {"ok": False, "error": err.strip()[-500:] or f"exit {process.returncode}", "broken": {}, "figures": {}}
    return {**report, "error": err.strip()[-500:]}


def joined(reports: list[Report]) -> Report:
    """Loads that ran at the same time: the first one's latency, everybody's messages and breaches."""
    first = reports[0]
    if len(reports) == 1:
        return first
    broken: dict[str, int] = {}
    for report in reports:
        for kind, count in report["broken"].items():
            broken[kind] = broken.get(kind, 0) + count
    figures = dict(first["figures"])
    if figures.get("cpu_busy"):
        figures["rate_wall"] = sum(r["figures"].get("rate_wall", 0) for r in reports)
        figures["rate_cpu"] = figures["rate_wall"] / figures["cpu_busy"]
    return {**first, "ok": all(r["ok"] for r in reports), "broken": broken, "figures": figures,
            "error": "\n".join(filter(None, (r["error"] for r in reports)))}


def load(setting: brokers.Setting, nodes: list[brokers.Node], case: Case, more: tuple[str, ...], core: int) -> list[Report]:
    """All loads of a case at the same time. more: further words for covey-bench, which override those of the case."""
    processes: list[subprocess.Popen[str]] = []
    try:
        for number, words in enumerate(case.loads):
            apart = ("--prefix", f"load{number}-") if len(case.loads) > 1 else ()
            command = load_command(setting, nodes, words + apart + more, core)
            ahead = () if number else setting.realtime      # the first one's times count
            processes.append(subprocess.Popen([*ahead, *command], stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True))
        return [finish(process) for process in processes]
    finally:
        for process in processes:
            with contextlib.suppress(ProcessLookupError):
                process.kill()


def with_settings(kind: brokers.Kind, settings: dict[str, str], config: str) -> brokers.Kind:
    variables = {"COVEY_" + key.upper().replace(".", "__"): value for key, value in settings.items()}
    files = {name: f"{text}\n{config}\n" if name == "covey.yaml" else text for name, text in kind.files.items()}
    return replace(kind, files=files, environment={**kind.environment, **variables})


def run(kind: brokers.Kind, setting: brokers.Setting, case: Case, more: tuple[str, ...], core: int) -> Report:
    """A broker of its own, and the case against it. seconds: from start to stop, and those of them that were measured."""
    began = time.monotonic()
    setting = replace(setting, pin=setting.realtime + setting.pin) if case.is_timed else replace(setting, realtime=())
    kind = with_settings(kind, case.settings, case.config)
    report = run_load(kind, replace(setting, workers=case.workers or setting.workers), case, more, core)
    measured = sum(value for name, value in report["figures"].items() if name.endswith("wall_s"))
    return {**report, "seconds": {"all": time.monotonic() - began, "measured": measured}}


def run_load(kind: brokers.Kind, setting: brokers.Setting, case: Case, more: tuple[str, ...], core: int) -> Report:
    try:
        with brokers.started(kind, setting, case.nodes) as nodes:
            pids, usage, before = [node.pid for node in nodes], os.times(), machine.Busy.now()
            own = machine.used_by(pids)
            report = joined(load(setting, nodes, case, more, core))
            after, now = machine.Busy.now(), os.times()
            used = machine.used_by(pids) - own + sum(now[:4]) - sum(usage[:4])
            wall = after.wall - before.wall
            return {**report, "others_busy": max(0.0, (after.used - before.used - used) / wall),
                    "stolen": (after.stolen - before.stolen) / wall}
    except (Problem, OSError, RuntimeError) as error:
        return {"ok": False, "error": str(error), "broken": {}, "figures": {}, "others_busy": 0.0, "stolen": 0.0}
