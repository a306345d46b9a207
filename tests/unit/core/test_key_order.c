/* SPDX-License-Identifier: Apache-2.0 */
/* The jobs of a key are done in order, and by one worker at a time, while workers come and go. */
#include "tests/unit/core/broker.h"

#include <stdio.h>

#include "tests/unit/core/random.h"

enum { WORKERS = 4, KEYS = 6, JOBS = 300, WINDOW = 4, HELD_MAX = 64, SEEDS = 36, STEPS = 2500 };
enum { AWAY_MS_MAX = 5000 }; /* the keys of a worker with QoS 2 wait for twice as long */

struct worker {
    struct client client;
    bool is_online;
    uint64_t left_ms;
    struct {
        uint32_t job;
        uint16_t packet_id;
        uint8_t qos;
    } held[HELD_MAX];
    uint32_t held_n, done_n;
};

struct run {
    struct broker *b;
    struct random random;
    struct worker workers[WORKERS];
    struct client publishers[KEYS];
    uint32_t seed, workers_n, jobs_n, done_n;
    uint8_t qos; /* of the subscriptions */
    bool has_mixed_qos, has_unable_worker;
    bool has_own_topics; /* each publisher has one topic, so a key is the same under both hashes */
    uint8_t key_of[JOBS];
    bool is_done[JOBS];
};

static struct run run;

static const char *name_of(char out[16], const char *kind, uint32_t number)
{
    snprintf(out, 16, "%s%u", kind, number);
    return out;
}

static void publishers_open(void)
{
    char id[16];
    for (uint32_t i = 0; i < KEYS; i++)
        open_sender(run.b, &run.publishers[i],
                    &(struct connect_how){.id = name_of(id, "publisher", i), .version = V5, .clean = true});
}

static void run_begin(uint32_t seed, enum share_strategy strategy, uint8_t qos, uint32_t workers_n)
{
    static const struct group_settings named = {.name = "g", .dead_letter_topic = ""};
    run = (struct run){
        .b = broker_new(), .random = {seed * 7919 + 1}, .seed = seed, .workers_n = workers_n, .qos = qos};
    run.b->settings.share_strategy = strategy;
    run.b->settings.inflight_max = WINDOW;
    run.b->settings.backlogs.groups = &named;
    run.b->settings.backlogs.groups_n = 1;
    publishers_open();
}

static void turn(uint64_t ms)
{
    broker_turn_end(run.b->sh);
    broker_wait(run.b, ms);
}

static void job_publish(void)
{
    char topic[16], payload[16];
    const uint32_t from = random_below(&run.random, KEYS);
    const uint32_t to = run.has_own_topics ? from : random_below(&run.random, KEYS);
    const uint32_t job = run.jobs_n++;
    const enum share_strategy strategy = run.b->settings.share_strategy;
    const bool is_qos2 = run.qos == 2 && (!run.has_mixed_qos || random_below(&run.random, 2));
    run.key_of[job] = (uint8_t)(strategy == SHARE_STICKY ? 0 : strategy == SHARE_HASH_TOPIC ? to : from);
    client_publish(&run.publishers[from], is_qos2 ? QOS2 : QOS1, (uint16_t)(job + 1),
                   name_of(topic, "t/", to), name_of(payload, "", job));
}

/* ---- workers ---- */

static void worker_join(uint32_t number)
{
    struct worker *w = &run.workers[number];
    char id[16];
    const bool is_clean = run.qos == 1 && number % 2;
    client_open(
        run.b, &w->client,
        &(struct connect_how){.id = name_of(id, "worker", number), .version = V311, .clean = is_clean});
    if (run.has_unable_worker && number == WORKERS - 1)
        w->client.conn.packet_size_max = 6;
    client_subscribe(&w->client, 1, "$share/g/t/#", run.qos);
    w->is_online = true;
}

static void worker_leave(struct worker *w)
{
    client_lose(&w->client);
    w->is_online = false;
    w->left_ms = run.b->wall_ms;
    w->held_n = 0;
}

static void job_receive(struct worker *w, struct cursor body, uint8_t flags)
{
    struct bytes topic;
    uint16_t packet_id = 0;
    uint32_t job = 0;
    assert_true(cursor_lenbytes(&body, &topic) && cursor_u16(&body, &packet_id) && w->held_n < HELD_MAX);
    for (uint8_t digit; cursor_u8(&body, &digit);)
        job = job * 10 + (uint32_t)(digit - '0');
    for (const struct worker *other = run.workers; other < run.workers + WORKERS; other++)
        for (uint32_t i = 0; other != w && i < other->held_n; i++)
            if (run.key_of[other->held[i].job] == run.key_of[job])
                fail_msg("seed %u: two workers hold the jobs %u and %u", run.seed, other->held[i].job, job);
    w->held[w->held_n].job = job;
    w->held[w->held_n].packet_id = packet_id;
    w->held[w->held_n++].qos = flags >> 1 & 3;
}

static void worker_read(struct worker *w)
{
    while (w->is_online && client_has_packet(&w->client)) {
        uint8_t flags = 0;
        const uint8_t type = w->client.out[w->client.at] >> 4;
        const struct cursor body = expect_packet(&w->client, type, &flags);
        if (type == PUBREL)
            client_ack(&w->client, PUBCOMP << 4, be16_get(body.p));
        else if (type == 3)
            job_receive(w, body, flags);
    }
}

/* The worker does its oldest job. */
static void worker_work(struct worker *w)
{
    worker_read(w);
    if (!w->held_n)
        return;
    const uint32_t job = w->held[0].job;
    for (uint32_t older = 0; older < job; older++)
        if (run.key_of[older] == run.key_of[job] && !run.is_done[older])
            fail_msg("seed %u: job %u is done before job %u", run.seed, job, older);
    run.done_n += !run.is_done[job];
    run.is_done[job] = true;
    w->done_n++;
    client_ack(&w->client, (w->held[0].qos == 2 ? PUBREC : PUBACK) << 4, w->held[0].packet_id);
    memmove(w->held, w->held + 1, --w->held_n * sizeof *w->held);
}

/* ---- runs ---- */

static void settle(void)
{
    for (int i = 0; i < 8; i++) {
        broker_commit(run.b);
        turn(1);
    }
}

static void clients_lose(void)
{
    for (uint32_t i = 0; i < KEYS; i++)
        client_lose(&run.publishers[i]);
    for (struct worker *w = run.workers; w < run.workers + WORKERS; w++)
        if (w->is_online)
            worker_leave(w);
}

/* All workers connect, and do the rest. */
static void run_end(void)
{
    for (uint32_t i = 0; i < run.workers_n; i++)
        if (!run.workers[i].is_online)
            worker_join(i);
    for (int round = 0; run.done_n < run.jobs_n; round++) {
        if (round == 5000)
            fail_msg("seed %u: only %u of %u jobs are done", run.seed, run.done_n, run.jobs_n);
        broker_commit(run.b);
        turn(10);
        for (uint32_t i = 0; i < run.workers_n; i++)
            worker_work(&run.workers[i]);
    }
    clients_lose();
    broker_free(run.b);
}

static void random_step(void)
{
    const uint32_t number = random_below(&run.random, run.workers_n), what = random_below(&run.random, 100);
    struct worker *w = &run.workers[number];
    if (!w->is_online && (what < 3 || run.b->wall_ms > w->left_ms + AWAY_MS_MAX))
        worker_join(number);
    else if (w->is_online && what < 2)
        worker_leave(w);
    else if (what < 18 && run.jobs_n < JOBS)
        job_publish();
    else if (what < 45)
        worker_work(w);
    else if (what < 55)
        worker_read(w);
    else if (what < 70)
        broker_commit(run.b);
    else
        turn(1 + random_below(&run.random, 60));
}

static void keys_keep_their_order_while_workers_come_and_go(void **state)
{
    static const enum share_strategy strategies[] = {SHARE_HASH_TOPIC, SHARE_HASH_CLIENTID, SHARE_STICKY};
    (void)state;
    for (uint32_t seed = 0; seed < SEEDS; seed++) {
        run_begin(seed, strategies[seed % 3], seed / 3 % 3 ? 2 : 1, WORKERS);
        run.has_mixed_qos = seed / 3 % 3 == 2;
        run.has_unable_worker = seed / 9 % 2;
        worker_join(0);
        settle();
        for (uint32_t step = 0; step < STEPS; step++)
            random_step();
        run_end();
    }
}

static void keys_keep_their_order_while_the_strategy_changes(void **state)
{
    (void)state;
    for (uint32_t seed = 0; seed < 8; seed++) {
        run_begin(seed, SHARE_HASH_TOPIC, 1 + seed % 2, WORKERS);
        run.has_own_topics = true;
        worker_join(0);
        settle();
        for (uint32_t step = 1; step < STEPS; step++) {
            random_step();
            if (step % (STEPS / 4) == 0)
                run.b->settings.share_strategy =
                    step / (STEPS / 4) % 2 ? SHARE_HASH_CLIENTID : SHARE_HASH_TOPIC;
        }
        run_end();
    }
}

static void a_new_worker_takes_the_waiting_jobs_of_its_keys(void **state)
{
    (void)state;
    for (uint8_t qos = 1; qos <= 2; qos++) {
        run_begin(qos, SHARE_HASH_TOPIC, qos, WORKERS);
        worker_join(0);
        settle();
        while (run.jobs_n < JOBS)
            job_publish();
        settle();
        worker_read(&run.workers[0]);
        assert_int_equal(run.workers[0].held_n, WINDOW);
        run_end();
        assert_in_range(run.workers[0].done_n, WINDOW, JOBS * 2 / 3);
    }
}

static void crash(void)
{
    struct store *committed = store_mem_clone(run.b->store);
    clients_lose();
    broker_power_cycle(run.b, committed);
    publishers_open();
}

/* The power fails while QoS 2 jobs are on their way from the backlog to the worker's session. */
static void jobs_on_their_way_keep_their_place_over_a_crash(void **state)
{
    (void)state;
    for (uint32_t turns = 0; turns < 12; turns++) {
        run_begin(turns, SHARE_STICKY, 2, 1);
        worker_join(0);
        settle();
        while (run.jobs_n < 20)
            job_publish();
        broker_commit(run.b);
        for (uint32_t i = 0; i < turns; i++) {
            turn(1);
            broker_commit(run.b);
            worker_work(&run.workers[0]);
        }
        crash();
        run_end();
    }
}

/* After a restart or a failover, the backlog has no lease for a job that has moved to its worker. */
static void a_moved_job_leaves_no_chunk_after_a_crash(void **state)
{
    (void)state;
    run_begin(1, SHARE_HASH_TOPIC, 2, 1);
    worker_join(0);
    settle();
    job_publish();
    settle();
    assert_int_equal(store_count(run.b->store, STORE_QUEUE), 2);
    crash();
    worker_join(0);
    for (int seconds = 0; seconds < 60; seconds++) {
        worker_work(&run.workers[0]);
        settle();
        turn(1000);
    }
    assert_int_equal(run.done_n, 1);
    assert_int_equal(store_count(run.b->store, STORE_QUEUE), 0);
    run_end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_keep_their_order_while_workers_come_and_go),
        cmocka_unit_test(keys_keep_their_order_while_the_strategy_changes),
        cmocka_unit_test(a_new_worker_takes_the_waiting_jobs_of_its_keys),
        cmocka_unit_test(jobs_on_their_way_keep_their_place_over_a_crash),
        cmocka_unit_test(a_moved_job_leaves_no_chunk_after_a_crash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
