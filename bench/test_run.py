#!/usr/bin/python3 -B
# SPDX-License-Identifier: Apache-2.0
"""Keeps bench/run alive: a tiny run against real brokers, files that are misspelt, texts that look like something else.

usage: test_run.py FOLDER-WITH-THE-PROGRAMS [TEST ...]"""
import glob
import json
import os
import shutil
import subprocess
import sys
import tempfile
import unittest

sys.path[:0] = [os.path.dirname(os.path.abspath(__file__))]
from suite import HERE, Problem, brokers, charts, page, results, runs, scenarios, text, toml_files  # noqa: E402

BUILD = os.path.abspath(sys.argv.pop(1)) if len(sys.argv) > 1 else ""
MOSQUITTO = shutil.which("mosquitto", path=os.environ.get("PATH", "") + ":/usr/sbin")


def bench(*words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([os.path.join(HERE, "run"), "--build", BUILD, *words], capture_output=True, text=True, check=False)


class Run(unittest.TestCase):
    def setUp(self) -> None:
        self.folder = tempfile.mkdtemp(prefix="covey-bench-test-")
        self.addCleanup(shutil.rmtree, self.folder)

    def test_tiny_run_makes_all_three_reports(self) -> None:
        names = ["covey", "floor"] + ["mosquitto"] * bool(MOSQUITTO)
        done = bench("--quick", "--ms", "20", "--brokers", ",".join(names), "--output", self.folder, "pairs/64 B", "acknowledged/QoS 1")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        with open(glob.glob(self.folder + "/*.json")[0], encoding="utf-8") as file:
            document = json.load(file)
        plain, acknowledged = (s["cases"][0]["runs"] for s in document["scenarios"])
        self.assertEqual(set(plain), set(names))
        self.assertEqual(set(acknowledged), set(names))
        for run in results.all_runs(document):
            self.assertTrue(run["ok"], run)
            self.assertGreater(run["figures"]["checked"], 0)
            self.assertTrue(run["seconds"]["all"] > run["seconds"]["measured"] > 0.02, run["seconds"])
        self.assertRegex(done.stdout, r"One to one: 64 B +\| +16 \|")       # messages per write
        self.assertRegex(done.stdout, r"The runs took \d+\.\d minutes; \d+ % of it was measured\.")
        with open(glob.glob(self.folder + "/*.html")[0], encoding="utf-8") as file:
            html = file.read()
        for key in names:
            self.assertIn(results.label(document, key), done.stdout)
            self.assertIn(results.label(document, key), html)
        self.assertEqual(html.count('class="bars"'), 2)                 # one for each case
        self.assertNotRegex(html, r"<script|<link|src=|url\(")          # one file that needs no network

    def test_what_hardly_varies_is_measured_once(self) -> None:
        done = bench("--rounds", "2", "--ms", "20", "--brokers", "floor", "--output", self.folder, "pairs/64 B", "memory/idle connection")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        with open(glob.glob(self.folder + "/*.json")[0], encoding="utf-8") as file:
            cases = [case for scenario in json.load(file)["scenarios"] for case in scenario["cases"]]
        self.assertEqual([len(case["runs"].get("floor", [])) for case in cases], [2, 1, 1, 0])     # it has no sessions

    def test_a_case_has_its_own_brokers_and_settings(self) -> None:
        done = bench("--rounds", "1", "--ms", "20", "--brokers", "covey,floor", "--output", self.folder, "latency/20,000 a second, no")
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
        self.assertRegex(done.stdout, r"no gathering, p50 +\| +1 \| +[\d.,]+ [µm]s \| +– \|")
        case = scenarios.read_scenario("x", {"title": "T", "purpose": "P", "load": "pairs", "settings": {"node.gather_interval": "soon"}}).cases[0]
        setting = brokers.Setting(BUILD, *brokers.make_certificate(self.folder))
        self.assertIn("gather_interval", runs.run(brokers.known()["covey"], setting, case, (), 0)["error"].lower())

    def test_a_case_adds_a_section_to_the_file(self) -> None:
        case = scenarios.read_scenario("x", {"title": "T", "purpose": "P", "load": "pairs", "config": "no_such_section: {a: 1}"}).cases[0]
        setting = brokers.Setting(BUILD, *brokers.make_certificate(self.folder))
        self.assertIn("no_such_section", runs.run(brokers.known()["covey"], setting, case, (), 0)["error"])

    def test_few_publishers_store_into_all_queues(self) -> None:
        case = scenarios.read_scenario("x", {"title": "T", "purpose": "P", "load": "queue --pubs 2 --subs 7 --count 400"}).cases[0]
        done = runs.run(brokers.known()["covey"], brokers.Setting(BUILD, *brokers.make_certificate(self.folder)), case, (), 0)
        self.assertTrue(done["ok"], done)
        self.assertEqual(done["figures"]["queues"], 7)

    def test_a_scenario_that_is_not_there_is_said_in_a_line(self) -> None:
        done = bench("nothing")
        self.assertEqual(done.returncode, 1)
        self.assertRegex(done.stderr, r"^bench/run: no scenario `nothing`; there are devices, pairs, .*\n$")


class Files(unittest.TestCase):
    def test_all_scenarios_and_brokers_can_be_read(self) -> None:
        self.assertIn("covey", brokers.known())
        for scenario in scenarios.known().values():
            self.assertTrue(scenario.cases, scenario.name)

    def test_a_misspelt_key_is_an_error_with_its_file(self) -> None:
        good = {"title": "T", "purpose": "P", "load": "pairs"}
        self.assertEqual(scenarios.read_scenario("x", dict(good)).cases[0].loads, (("pairs",),))
        with self.assertRaisesRegex(Problem, "x.toml: nobody knows `figure`"):
            scenarios.read_scenario("x", {**good, "figure": {}})
        with self.assertRaisesRegex(Problem, "x.toml: `load` is missing"):
            scenarios.read_scenario("x", {"title": "T", "purpose": "P"})
        kind = brokers.read_kind("x", {"name": "X", "program": "x", "command": ["x", "$prot"]})
        with self.assertRaisesRegex(Problem, r"x.toml: `\$prot` is no name"):
            brokers.fill(kind, kind.command[1], {"port": "1"})

    def test_files_of_other_editors_are_the_same(self) -> None:
        with tempfile.TemporaryDirectory() as folder:
            for name, content in {"clean": b'a = "1"\nb = 2\n', "other": b'\xef\xbb\xbfa = "1"\r\nb = 2\r\n'}.items():
                with open(f"{folder}/{name}.toml", "wb") as file:
                    file.write(content)
            found = toml_files.read_all(folder)
            self.assertEqual(found["clean"], found["other"])
            with open(f"{folder}/broken.toml", "w", encoding="utf-8") as text_file:
                text_file.write("a = \n")
            with self.assertRaisesRegex(Problem, "broken.toml: .*line 1"):
                toml_files.read_all(folder)


def report(rate: float, **more: object) -> runs.Report:
    return {"ok": True, "broken": {}, "error": "", "others_busy": 0.0, "stolen": 0.0, "figures": {"rate_cpu": rate, "rss_bytes_each": rate}, **more}


def document(ours: list[runs.Report], theirs: list[runs.Report], figure: str = "rate_cpu", name: str = "Other") -> results.Document:
    case = {"title": "", "loads": [["pairs"]], "nodes": 1, "figures": {"": figure}, "aim": None, "runs": {"covey": ours, "other": theirs}}
    return {"machine": dict.fromkeys(("when", "commit", "processor", "cores", "memory", "system", "kernel"), "x"),
            "options": {"rounds": 3, "ms": 1, "workers": 1}, "absent": [], "left_out": [],
            "brokers": {"covey": {"name": "Covey", "version": "1"}, "other": {"name": name, "version": "2"}},
            "scenarios": [{"name": "s", "title": "S", "purpose": "P", "cases": [case]}]}


class Reports(unittest.TestCase):
    def test_median_and_how_many_times_as_good(self) -> None:
        of_rates = document([report(x) for x in (100.0, 300.0, 900.0)], [report(150.0)])
        line = results.lines(of_rates["scenarios"][0])[0]
        self.assertEqual((line.cells["covey"].median, line.times("other")), (300.0, 2.0))
        of_bytes = document([report(300.0)], [report(150.0)], "rss_bytes_each")
        self.assertEqual(results.lines(of_bytes["scenarios"][0])[0].times("other"), 0.5)

    def test_a_run_that_lost_messages_does_not_count_and_is_told(self) -> None:
        bad = report(9e9, ok=False, broken={"missing": 7})
        cell = results.lines(document([report(100.0), bad], [])["scenarios"][0])[0].cells["covey"]
        self.assertEqual((cell.median, cell.lost, cell.fault), (100.0, 7, "missing 7"))
        self.assertIn("missing 7", page.page(document([report(100.0), bad], [])))
        both = text.report(document([report(100.0), bad], [report(1.0, ok=False, error="Other does not start:\n[notice] a log\n")]))
        self.assertRegex(both, r"\| +100 \(!\) \| +failed \|")
        self.assertIn("- S, Covey: missing 7.\n- S, Other: Other does not start.", both)

    def test_what_was_left_out_is_told_in_a_sentence_and_has_no_row(self) -> None:
        short = document([report(100.0)], [report(50.0)])
        short["scenarios"].append({**short["scenarios"][0], "name": "late", "title": "Later",
                                   "cases": [{**short["scenarios"][0]["cases"][0], "runs": {}}]})
        short["left_out"] = ["late/one of Covey", "late/one of Other", "last of Covey"]
        for made in (text.report(short), page.page(short)):
            self.assertIn("Left out, the time was over: runs of late, last.", made)
            self.assertNotIn("Later", made)

    def test_several_runs_make_one_report(self) -> None:
        first, second = document([report(100.0)], [report(50.0)]), document([report(300.0), report(900.0)], [report(50.0)])
        both = results.merged([first, second])
        self.assertEqual(results.lines(both["scenarios"][0])[0].cells["covey"].values, (100.0, 300.0, 900.0))
        self.assertIn("2 to 3 rounds", text.report(both))
        later = {**second, "machine": {**second["machine"], "commit": "later"}}
        self.assertIn(f"commit {first['machine']['commit']} and later.", text.report(results.merged([first, second, later])))
        second["options"]["workers"] = 2
        with self.assertRaisesRegex(Problem, "different options"):
            results.merged([first, second])

    def test_names_stay_text(self) -> None:
        named = document([report(1.0)], [report(1.0)], name="<b>|x</b>")
        html = page.page(named)
        self.assertNotIn("<b>|x", html)
        self.assertIn("&lt;b&gt;|x&lt;/b&gt;", html)
        self.assertIn("<b>\\|x</b>", text.report(named))
        self.assertNotIn("<b>", charts.chart(named, [("t", results.lines(named["scenarios"][0])[0])], "h"))


if __name__ == "__main__":
    unittest.main()
