# SPDX-License-Identifier: Apache-2.0
"""Shared subscriptions as work queues: workers that hang, crash and stay away, on one node and on three."""
import shutil
import unittest
import urllib.parse
import urllib.request

from api import ApiCase
from harness import Node, until, wire
from partitions import PartitionCase
from workers import GROUP, Workers, connect, done, jobs_have, never, submit, work


class Rules(Workers):
    """What holds on a single node and in a cluster. A subclass says which nodes the clients use."""

    def nodes(self, settings: dict[str, object] | None = None) -> list[Node]:
        raise NotImplementedError

    def test_jobs_pass_a_worker_that_hangs_and_its_own_follow_when_it_leaves(self) -> None:
        nodes = self.nodes()
        for is_persistent in (False, True):
            with self.subTest(is_persistent=is_persistent):
                hung = self.worker(nodes[0], f"hung{is_persistent}", is_persistent=is_persistent, takes=never)
                good = self.worker(nodes[1], f"good{is_persistent}", is_persistent=is_persistent)
                jobs = submit(self.publisher(nodes[2]), range(2400), workers=[hung, good])
                self.assertEqual(jobs, list(range(2400)))
                work([hung, good], lambda: len(good.done) >= 2400 - 8)
                self.assertEqual(len(hung.got), 8)
                hung.client.close()
                work([good], lambda: len(good.done) >= 2400)
                self.assertEqual(done(good), jobs)
                good.client.disconnect()

    def test_a_new_worker_gets_the_whole_backlog_of_those_that_are_away(self) -> None:
        nodes = self.nodes()
        for n in range(2):
            self.worker(nodes[n], f"away{n}", is_persistent=True, qos=2).client.disconnect()
        publisher = self.publisher(nodes[2], is_persistent=True)
        jobs = submit(publisher, range(1200)) + submit(publisher, range(1200, 1300), qos=2)
        new = self.worker(nodes[1], "new", qos=2)
        work([new], lambda: len(new.done) >= 1300)
        self.assertEqual((jobs, new.done), (list(range(1300)), list(range(1300))))

    def test_qos_2_in_flight_stays_with_its_member(self) -> None:
        nodes = self.nodes()
        first = self.worker(nodes[0], "first", is_persistent=True, qos=2, window=2, takes=never)
        submit(self.publisher(nodes[2]), range(10), qos=2)
        work([first], lambda: len(first.got) == 2)
        first.client.close()
        other = self.worker(nodes[1], "other", qos=2)
        work([other], lambda: len(other.done) == 8)
        first.takes = lambda job: True
        first.reconnect(nodes[2])
        work([first, other], lambda: len(first.done) == 2)
        self.assertEqual((first.done, other.done), ([0, 1], list(range(2, 10))))

    def test_a_job_that_is_held_too_long_is_tried_again_and_then_is_a_dead_letter(self) -> None:
        nodes = self.nodes(jobs_have(ack_timeout="1s", max_attempts=2, dead_letter_topic="dead"))
        workers = [self.worker(nodes[n], f"w{n}", takes=lambda job: job != 7) for n in range(2)]
        undertaker = self.worker(nodes[2], "undertaker", subscription="dead/#")
        submit(self.publisher(nodes[2]), range(20), workers=workers)
        work(workers + [undertaker], lambda: undertaker.done)
        self.assertEqual((undertaker.done, undertaker.topics), ([7], {"dead/orders/1"}))
        self.assertEqual([w.got.count(7) for w in workers], [1, 1])
        self.assertEqual(set(done(*workers)), set(range(20)) - {7})
        until(lambda: [(r["backlog"], r["inflight"]) for r in self.rows(nodes[0], "list")] == [(0, 0)], 20, "an empty backlog")

    def test_a_job_is_not_passed_among_workers_that_hang(self) -> None:
        nodes = self.nodes(jobs_have(ack_timeout="1s"))
        hung = [self.worker(nodes[n], f"hung{n}", takes=never) for n in range(2)]
        good, publisher = self.worker(nodes[2], "good"), self.publisher(nodes[2])
        jobs: list[int] = []
        while not all(worker.got for worker in hung):
            jobs += submit(publisher, [len(jobs)])
            work([*hung, good], lambda: set(good.done) == set(jobs))
        for job in (100, 101):
            submit(publisher, [job])
            work([*hung, good], lambda: job in good.done)
            self.assertLessEqual(sum(worker.got.count(job) for worker in hung), 1)

    def test_an_operator_sees_a_full_backlog_and_purges_it(self) -> None:
        nodes = self.nodes(jobs_have(max_backlog_len=30))
        hung = self.worker(nodes[0], "hung", window=2, takes=never)
        publisher = self.publisher(nodes[1])
        submit(publisher, range(2))
        work([hung], lambda: len(hung.got) == 2)
        self.assertEqual(submit(publisher, range(2, 40)), list(range(2, 32)))
        row, = self.rows(nodes[2], "list")
        self.assertEqual([row[k] for k in ("topic", "members", "backlog", "inflight", "backlog_percent")], [GROUP, 1, 30, 2, 100])
        self.assertEqual([(r["clientid"], r["deliveries"], r["inflight"]) for r in self.rows(nodes[2], "members", GROUP)], [("hung", 2, 2)])
        self.assertEqual([r["inflight"] for r in self.rows(nodes[2], "peek", GROUP)], [True] * 2 + [False] * 30)
        until(lambda: f"backlog_full/{GROUP}" in nodes[2].cli("ctl", "alarms", "--json").stdout, 30, "the alarm")
        self.assertNotIn("$backlog", nodes[2].cli("ctl", "sessions", "list").stdout)
        self.assertEqual(nodes[2].cli("ctl", "shared_groups", "purge", GROUP).stdout, "32 deleted\n")
        hung.client.close()
        good = self.worker(nodes[0], "good")
        submit(publisher, [99])
        work([good], lambda: good.done)
        self.assertEqual(good.got, [99])


class TestOneNode(Rules):
    def nodes(self, settings: dict[str, object] | None = None) -> list[Node]:
        self.needs_covey()
        return [self.node({"node.workers": 3, **(settings or {})})] * 3

    def test_qos_2_is_done_once_across_crashes(self) -> None:
        node = self.nodes()[0]
        workers = [self.worker(node, f"w{n}", is_persistent=True, qos=2) for n in range(4)]
        jobs = []
        for at in range(0, 300, 100):
            jobs += submit(self.publisher(node), range(at, at + 100), qos=2, workers=workers)
            node.kill()
            node.start()
            for worker in workers:
                worker.reconnect(node)
        work(workers, lambda: len(set(done(*workers))) == 300)
        self.assertEqual((jobs, done(*workers)), (list(range(300)), list(range(300))))

    def test_the_backlog_ends_with_the_last_member(self) -> None:
        node = self.nodes()[0]
        self.worker(node, "only", is_persistent=True).client.disconnect()
        submit(self.publisher(node), range(5))
        self.assertEqual([r["backlog"] for r in self.rows(node, "list")], [5])
        connect(node, "only", [], clean=True).disconnect()
        until(lambda: not self.rows(node, "list"), 40, "the end of the backlog")
        self.logged(node, 'backlog deleted backlog="$backlog/jobs/orders/#" jobs=5 why="its last subscription has ended')
        self.assertRegex(node.cli("ctl", "broker", "metrics").stdout, r"messages.shared.ended.abandoned *: 5\n")

    def test_no_client_has_the_id_of_a_backlog(self) -> None:
        with self.nodes()[0].client() as client:
            client.send(wire.connect("$backlog/jobs/orders/#"))
            self.assertEqual(client.recv().reason, 0x85)

    def test_mistakes_in_the_settings_are_named(self) -> None:
        for settings, named in ((jobs_have(ack_timout="1s"), "ack_timeout"), ({"shared_groups.a/b.max_attempts": 1}, "without /"),
                                ({"shared_groups": "jobs"}, "must be a map"),
                                (jobs_have(max_attempts=1, dead_letter_topic="dead/#"), "shared_groups.jobs.dead_letter_topic")):
            ran = self.node(settings, start=False).cli("check-config")
            self.assertTrue(ran.returncode and named in ran.stdout + ran.stderr, ran)


class TestCluster(Rules, PartitionCase):
    def nodes(self, settings: dict[str, object] | None = None) -> list[Node]:
        return list(self.replicated(settings))

    def test_a_stuck_replicated_worker_is_disconnected_for_one_at_another_node(self) -> None:
        nodes = self.replicated(jobs_have(ack_timeout="1s"))
        hung = self.worker(nodes[0], "hung", is_persistent=True, takes=never)
        submit(self.publisher(nodes[2]), [1])
        work([hung], lambda: hung.got)
        good = self.worker(nodes[1], "good")
        work([good], lambda: 1 in good.done)
        hung.client.wait(wire.DISCONNECT, timeout=30)

    def test_no_job_is_lost_with_a_worker_that_hangs_one_that_crashes_and_the_backlogs_node(self) -> None:
        nodes = self.replicated({**jobs_have(ack_timeout="2s"), "mqtt.backlog_alarm_age": "1s"})
        hung = self.worker(nodes[0], "hung", is_persistent=True, takes=never)
        crashing = self.worker(nodes[1], "crashing", takes=never)
        living = [self.worker(nodes[n], f"w{n}", is_persistent=True, takes=lambda job: job < 100) for n in range(3)]
        jobs = submit(self.publisher(nodes[0], is_persistent=True), range(300), workers=[hung, crashing] + living)
        work([hung, crashing] + living, lambda: hung.got and crashing.got)
        crashing.client.reset()
        lost = until(lambda: [n + 1 for n in range(3) if f"backlog_old/{GROUP}" in nodes[n].log()], 30, "the backlog's node")[0] - 1
        nodes[lost].kill()
        shutil.rmtree(nodes[lost].data)
        for worker in living:
            worker.takes = lambda job: True
            worker.reconnect(nodes[lost - 1], after_fault=True)
        work(living, lambda: set(done(*living)) == set(range(300)))
        self.assertEqual(jobs, list(range(300)))


class TestHttp(ApiCase, Workers):
    def test_api_and_metrics(self) -> None:
        node = self.api_node({"mqtt.backlog_alarm_age": "1s"})
        api = node.api
        hung = self.worker(node, 'hu"ng', is_persistent=True, window=1, takes=never)
        submit(self.publisher(node), range(3))
        work([hung], lambda: hung.got)
        path = "/shared_groups/" + urllib.parse.quote(GROUP, safe="")
        until(lambda: f"backlog_old/{GROUP}" in [a["name"] for a in api.get("/alarms").data["data"]], 30, "the alarm")
        row, = api.get("/shared_groups").data["data"]
        self.assertEqual((row["backlog"], row["inflight"], row["oldest_age"] >= 1), (2, 1, True))
        self.assertEqual([job["payload"] for job in api.get(path + "/backlog").data], ["MA==", "MQ==", "Mg=="])
        self.assertEqual([m["deliveries"] for m in api.get(path + "/members").data], [1])
        until(lambda: api.get(path + "/members").data[0]["stalled"], 30, "the member counts as stalled")
        with urllib.request.urlopen(f"http://127.0.0.1:{api.port}/metrics") as answer:
            metrics = answer.read().decode()
        self.assertIn(f'covey_backlog_waiting_messages{{subscription="{GROUP}"}} 2\n', metrics)
        self.assertIn(f'covey_shared_member_deliveries_total{{subscription="{GROUP}",client="hu\\"ng"}} 1\n', metrics)
        self.assertEqual(api.get("/stats", aggregate="true").data["sessions.count"], 2)
        self.assertEqual(api.delete("/clients/" + urllib.parse.quote("$backlog/jobs/orders/#", safe="")).status, 404)
        self.assertEqual(api.post("/clients/hu%22ng/disconnect").status, 204)
        self.refused(api.post("/clients/hu%22ng/disconnect"), 404, "CLIENTID_NOT_FOUND")
        until(lambda: api.get("/shared_groups").data["data"][0]["backlog"] == 3, 30, "the worker's job is back")
        self.assertEqual(api.get("/clients/hu%22ng").data["connected"], False)
        second = api.get(path + "/backlog").data[1]["id"]
        self.assertEqual(api.delete(f"{path}/backlog/{second}").data, {"deleted": 1})
        self.refused(api.delete(f"{path}/backlog/{second}"), 404, "NOT_FOUND")
        self.refused(api.delete(f"{path}/backlog/1e3"), 400, "BAD_REQUEST")
        self.refused(api.post(f"{path}/dead_letters/retry"), 404, "NOT_FOUND")
        self.assertEqual([job["payload"] for job in api.get(path + "/backlog").data], ["MA==", "Mg=="])
        with urllib.request.urlopen(f"http://127.0.0.1:{api.port}/metrics") as answer:
            metrics = answer.read().decode()
        self.assertIn(f'covey_backlog_received_total{{subscription="{GROUP}"}} 3\n', metrics)
        self.assertIn(f'covey_backlog_ended_total{{subscription="{GROUP}",reason="purged"}} 1\n', metrics)
        self.assertEqual(api.delete(path + "/backlog").data, {"deleted": 2})
        self.refused(api.get("/shared_groups/orders/backlog"), 400, "BAD_REQUEST")
        self.refused(api.delete("/shared_groups/%24share%2Fother%2Fx/backlog"), 404, "NOT_FOUND")


del Rules

if __name__ == "__main__":
    unittest.main()
