/* SPDX-License-Identifier: Apache-2.0 */
/* When a store counts as restored from a snapshot, and what it drops then. */
#include "tests/unit/core/broker.h"

#include "node/core/retain/delayed.h"
#include "node/core/retain/retained_meta.h"
#include "node/core/roam/outdated.h"
#include "proto/record/record.h"
#include "storage/walk.h"

enum { RESTORED_MS = 5000 };

static void commit(struct store *s, struct store_batch *b)
{
    assert_int_equal(store_commit(s, &(const struct store_batch *){b}, 1), OK);
    store_batch_fini(b);
}

/* Returns the new run as a witness hears it. Its id is its time. */
static struct node_run boot(struct store *s, struct node_runs *runs, uint64_t epoch, uint64_t at_ms)
{
    struct store_batch b = {0};
    struct store_reader *r;
    assert_int_equal(store_look_begin(&r, s), OK);
    node_runs_begin(runs, r, &b, &(struct node_run){at_ms, epoch, at_ms, at_ms, store_position(s)},
                    epoch - 1);
    store_look_end(r);
    commit(s, &b);
    runs->v[runs->n - 1].position = store_position(s);
    return runs->v[runs->n - 1];
}

static void restarts_never_make_a_store_outdated(void **state)
{
    struct store *s = store_new_mem();
    struct node_runs runs;
    const struct node_run heard = boot(s, &runs, 1, 1);
    (void)state;
    for (uint64_t epoch = 2; epoch < NODE_RUNS_MAX + 4; epoch++) {
        boot(s, &runs, epoch, epoch);
        assert_false(node_runs_lack(&runs, &heard));
    }
    store_close(s);
}

static void a_snapshot_does_not_catch_up_by_running_alone(void **state)
{
    struct store *s = store_new_mem();
    struct node_runs runs;
    struct node_run same_run = boot(s, &runs, 1, 10);
    struct store *snapshot = store_mem_clone(s);
    (void)state;
    same_run.position++;
    assert_true(node_runs_lack(&runs, &same_run));
    assert_int_equal(node_runs_restored_epoch(&runs, &same_run), UINT64_MAX); /* a snapshot with memory */
    const struct node_run later_run = boot(s, &runs, 2, 20);
    for (uint64_t epoch = 2; epoch < 8; epoch++) {
        boot(snapshot, &runs, epoch, 100 * epoch);
        assert_true(node_runs_lack(&runs, &same_run) && node_runs_lack(&runs, &later_run));
        assert_int_equal(node_runs_restored_epoch(&runs, &same_run), 2);
        assert_int_equal(node_runs_restored_epoch(&runs, &later_run), 2);
    }
    store_close(s);
    store_close(snapshot);
}

/* The time is also the epoch of the run. */
static void rows_put(struct store_batch *b, const char *name, uint64_t at_ms)
{
    uint8_t request[13] = {1}, due[16] = {0}, room[RETAINED_META_KEY_MAX];
    const struct bytes key = bytes_str(name);
    struct msg *m = msg_new(&(struct message_in){.topic = key, .payload = key}, at_ms, 0);
    const struct record_session session = {.client_id = key, .version = 5, .will = m};
    be64_put(request + 1, at_ms);
    be64_put(due + 8, delayed_id_base(node_tag_of(&(struct node_id){0}, at_ms)) + 7);
    msg_record_put(
        store_batch_reserve(b, STORE_DELAYED, bytes_of(due, sizeof due), (uint32_t)msg_record_size(m)), m);
    msg_record_put(store_batch_reserve(b, STORE_RETAINED, key, (uint32_t)msg_record_size(m)), m);
    record_session_put(store_batch_reserve(b, STORE_SESSIONS, key, record_session_size(&session)), &session);
    store_batch_put(b, STORE_RETAINED_META, retained_meta_key(room, key), key);
    store_batch_put(b, STORE_REQUESTS, key, bytes_of(request, sizeof request));
    store_batch_put(b, STORE_BANS, key, key);
    msg_unref(m);
}

static uint64_t wills_count(struct store *s)
{
    struct store_walk w = {.table = STORE_SESSIONS};
    struct record_session session;
    uint64_t n = 0;
    assert_int_equal(store_look_begin(&w.reader, s), OK);
    for (; store_walk_next(&w); record_session_fini(&session)) {
        assert_true(record_session_read(&session, w.value));
        n += session.will != NULL;
    }
    store_look_end(w.reader);
    return n;
}

/* Each table has two rows from the snapshot, and one from after the restore. */
static void only_what_the_cluster_has_is_dropped(void **state)
{
    static const struct {
        struct outdated o;
        uint64_t mirrored, retained, sessions, wills, bans;
    } cases[] = {
        {{.is_by_peer = true, .is_replicated = true, .is_unused = true}, 0, 0, 0, 0, 0},
        {{.is_by_peer = true, .is_unused = true}, 3, 0, 3, 0, 0},
        {{.is_by_peer = true, .is_replicated = true}, 1, 1, 3, 1, 3},
        {{.is_replicated = true}, 1, 3, 3, 1, 3},
    };
    (void)state;
    for (size_t i = 0; i < array_len(cases); i++) {
        struct store *s = store_new_mem();
        struct store_batch rows = {0}, changes = {0};
        struct outdated o = cases[i].o;
        o.restored_ms = o.clock_ms = o.epochs[o.epochs_n++] = RESTORED_MS;
        rows_put(&rows, "older", 1);
        rows_put(&rows, "old", RESTORED_MS - 1);
        rows_put(&rows, "new", RESTORED_MS);
        commit(s, &rows);
        assert_int_equal(outdated_rows_drop(&changes, s, &o), OK);
        commit(s, &changes);
        assert_int_equal(store_count(s, STORE_DELAYED), cases[i].mirrored);
        assert_int_equal(store_count(s, STORE_REQUESTS), cases[i].mirrored);
        assert_int_equal(store_count(s, STORE_RETAINED), cases[i].retained);
        assert_int_equal(store_count(s, STORE_RETAINED_META), cases[i].retained);
        assert_int_equal(store_count(s, STORE_SESSIONS), cases[i].sessions);
        assert_int_equal(wills_count(s), cases[i].wills);
        assert_int_equal(store_count(s, STORE_BANS), cases[i].bans);
        store_close(s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(restarts_never_make_a_store_outdated),
        cmocka_unit_test(a_snapshot_does_not_catch_up_by_running_alone),
        cmocka_unit_test(only_what_the_cluster_has_is_dropped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
