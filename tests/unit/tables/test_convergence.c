/* SPDX-License-Identifier: Apache-2.0 */
/* Random sequences of changes, lost messages and partitions, among nodes with and without HTTP, and with the
 * messages of this and of the last release. */
#include "tests/unit/series.h"
#include "tests/unit/tables/world.h"

#include <setjmp.h>
#include <stdarg.h>
#include <cmocka.h>

enum { NAMES = 6, STEPS = 300 };
enum access { GRANTED, DISABLED, DELETED };
enum deed { DEED_TOUCH, DEED_DISABLE, DEED_DELETE, DEED_MAKE };

static unsigned seed;
static uint64_t rng;
static enum access strictest[WORLD_TABLES][NAMES];         /* that any node has made */
static enum access seen[WORLD_NODES][WORLD_TABLES][NAMES]; /* on each node so far */

static int below(int n)
{
    rng = rng * 6364136223846793005u + 1442695040888963407u;
    return (int)((rng >> 33) % (uint64_t)n);
}

static const json_t *record_of(int i, int table, int name)
{
    const struct world_table *t = &world.nodes[i].tables[table];
    return account_table_get(&t->records, t->kind, (char[]){(char)('a' + name), 0});
}

static enum access access_of(const json_t *record)
{
    return account_is_gone(record) ? DELETED : json_bool(record, "enable", true) ? GRANTED : DISABLED;
}

/* No deed grants a right again, so a right that comes back is an undone revocation. */
static void change(int i, int table, int name, enum deed deed)
{
    struct world_table *t = &world.nodes[i].tables[table];
    const char text[] = {(char)('a' + name), 0};
    const struct account_version before = account_table_version(&t->records, t->kind, text);
    if (deed != DEED_MAKE && (!before.record || account_is_gone(before.record)))
        return;
    world.stamp += 1000;
    json_t *record =
        deed == DEED_DELETE
            ? account_tombstone(world.stamp, (uint64_t)i)
            : json_pack("{ss ss ss ss sb sI sI si}", "hash", "h", "role", "viewer", "api_key", "k", "sql",
                        "s", "enable", deed != DEED_DISABLE && json_bool(before.record, "enable", true),
                        "desc", (json_int_t)world.stamp, "stamp", (json_int_t)world.stamp, "node", i);
    const struct account_version now = {record, account_lineage_make(before, record)};
    json_t *items = json_pack("[o]", account_item(t->kind, text, now));
    account_table_put(&t->records, t->kind, text, now);
    if (access_of(record) > strictest[table][name])
        strictest[table][name] = access_of(record);
    tables_tell(world_see(i), items, NULL, NULL);
    json_decref(items);
}

static void revocations_check(void)
{
    for (int i = 0; i < WORLD_NODES; i++)
        for (int at = 0; at < WORLD_TABLES * NAMES; at++) {
            const enum access now = access_of(record_of(i, at / NAMES, at % NAMES));
            if (now < seen[i][at / NAMES][at % NAMES])
                fail_msg("seed %u: node %d has undone the revocation of record %d", seed, i, at);
            seen[i][at / NAMES][at % NAMES] = now;
        }
}

static void time_pass(uint64_t ms)
{
    world.now_ms += ms;
    for (int i = 0; i < WORLD_NODES; i++)
        tables_poll(world_see(i));
}

static void network_step(void)
{
    const int i = below(WORLD_NODES), k = (i + 1 + below(WORLD_NODES - 1)) % WORLD_NODES, what = below(20);
    if (what < 2)
        world_link_set(i, k, what == 0);
    else if (what == 2 && world.nodes[i].calls[k].peer)
        world_answer(i, k, NULL);
    else if (what == 3)
        time_pass((uint64_t)below(2000));
    else
        world_deliver(i, k);
}

static bool are_equal(void)
{
    char first[TABLE_DIGEST_N], other[TABLE_DIGEST_N];
    for (int k = 0; k < WORLD_TABLES; k++) {
        world_digest(&world.nodes[0].tables[k], first);
        for (int i = 0; i < WORLD_NODES; i++) {
            world_digest(&world.nodes[i].tables[k], other);
            if (strcmp(first, other) != 0 || !world.nodes[i].is_current)
                return false;
        }
    }
    return true;
}

static void heal(void)
{
    for (int at = 0; at < WORLD_NODES * WORLD_NODES; at++)
        if (at / WORLD_NODES != at % WORLD_NODES && !world.links[at / WORLD_NODES][at % WORLD_NODES])
            world_link_set(at / WORLD_NODES, at % WORLD_NODES, true);
    for (int round = 0; !are_equal(); round++) {
        if (round == 60)
            fail_msg("seed %u: the tables differ, or a node is not current", seed);
        for (int at = 0; at < 2 * WORLD_NODES * WORLD_NODES; at++)
            world_deliver(at / WORLD_NODES % WORLD_NODES, at % WORLD_NODES);
        revocations_check();
        if (round % 4 == 3)
            time_pass(TABLES_COMPARE_MS);
    }
}

/* Node 0 has all records. The ages of the processes and of their first users are random. */
static void cluster_form(void)
{
    rng = seed;
    memset(strictest, 0, sizeof strictest);
    memset(seen, 0, sizeof seen);
    world_begin();
    for (int i = 0; i < WORLD_NODES; i++) {
        const bool has_http = below(4) != 0;
        world_node_start(i, has_http ? (uint64_t)(1 + below(100) * WORLD_NODES + i) : 0,
                         world.now_ms - (uint64_t)below(5000));
        world.nodes[i].is_legacy = below(4) == 0;
    }
    for (int at = below(2) * NAMES; at < WORLD_TABLES * NAMES; at++)
        change(0, at / NAMES, at % NAMES, DEED_MAKE);
    for (int step = 0; step < STEPS; step++)
        network_step();
    heal();
}

static void owner_check(void)
{
    cluster_form();
    if (world_count(&world.nodes[0].tables[BULK]) != NAMES || world.nodes[0].saves)
        fail_msg("seed %u: node 0 has given up its records", seed);
    world_end();
}

static void nodes_without_records_never_win(void **state)
{
    (void)state;
    for (seed = 1; seed <= series_size(80, 3000); seed++)
        owner_check();
}

static void nodes_that_shared_records_without_an_id_stay_one_cluster(void **state)
{
    (void)state;
    seed = 953;
    owner_check();
}

static void tables_converge_and_no_revocation_is_undone(void **state)
{
    (void)state;
    for (seed = 1; seed <= series_size(40, 1000); seed++) {
        cluster_form();
        for (int step = 0; step < STEPS; step++) {
            const int what = below(60);
            if (what < 10)
                change(below(WORLD_NODES), below(WORLD_TABLES), below(NAMES),
                       what == 0   ? DEED_DELETE
                       : what == 1 ? DEED_DISABLE
                                   : DEED_TOUCH);
            else
                network_step();
            revocations_check();
        }
        heal();
        for (int at = 0; at < WORLD_TABLES * NAMES; at++)
            if (access_of(record_of(0, at / NAMES, at % NAMES)) != strictest[at / NAMES][at % NAMES])
                fail_msg("seed %u: record %d is not as strict as its strictest change", seed, at);
        world_end();
    }
}

static bool has_calls(void)
{
    for (int at = 0; at < WORLD_NODES * WORLD_NODES; at++)
        if (world.nodes[at / WORLD_NODES].calls[at % WORLD_NODES].peer)
            return true;
    return false;
}

/* Delivers calls in random order until none is left. No time passes. */
static void calls_drain(void)
{
    for (int step = 0; has_calls(); step++) {
        if (step == 100 * STEPS)
            fail_msg("seed %u: the nodes never stop asking each other", seed);
        world_deliver(below(WORLD_NODES), below(WORLD_NODES));
    }
}

static void current_check(void)
{
    for (int i = 0; i < WORLD_NODES; i++)
        if (!world.nodes[i].is_current)
            fail_msg("seed %u: node %d waits for records, and none are coming", seed, i);
}

static void new_cluster_start(void)
{
    rng = seed;
    world_begin();
    world.needs_records = true;
    for (int i = 0; i < WORLD_NODES; i++)
        world_node_start(i, 1, world.now_ms);
}

static void links_raise(void)
{
    for (int i = 0; i < WORLD_NODES; i++)
        for (int k = 0; k < i; k++)
            world_link_set(i, k, true);
}

/* Each peer describes the same records, and the node has fetched them from the one that answered first. */
static void a_node_that_has_fetched_all_records_serves_at_once(void **state)
{
    (void)state;
    for (seed = 1; seed <= series_size(10, 200); seed++) {
        new_cluster_start();
        for (int i = 1; i < WORLD_NODES; i++)
            for (int k = 1; k < i; k++)
                world_link_set(i, k, true);
        for (int name = 0; name < NAMES; name++)
            change(1, BULK, name, DEED_MAKE);
        calls_drain();
        for (int k = 1; k < WORLD_NODES; k++)
            world_link_set(0, k, true);
        calls_drain();
        assert_int_equal(world_count(&world.nodes[0].tables[BULK]), NAMES);
        current_check();
        world_end();
    }
}

/* The first records are made while the nodes of a new cluster still ask each other. */
static void the_first_records_keep_no_node_waiting(void **state)
{
    (void)state;
    for (seed = 1; seed <= series_size(50, 1000); seed++) {
        new_cluster_start();
        links_raise();
        for (int step = 0, name = 0; step < STEPS; step++) {
            const int what = below(60), i = below(WORLD_NODES);
            if (what == 0 && name < NAMES)
                change(i, BULK, name++, DEED_MAKE);
            else if (what == 1)
                time_pass(300);
            else
                world_deliver(i, below(WORLD_NODES));
        }
        calls_drain();
        current_check();
        world_end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_without_records_never_win),
        cmocka_unit_test(nodes_that_shared_records_without_an_id_stay_one_cluster),
        cmocka_unit_test(tables_converge_and_no_revocation_is_undone),
        cmocka_unit_test(a_node_that_has_fetched_all_records_serves_at_once),
        cmocka_unit_test(the_first_records_keep_no_node_waiting),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
