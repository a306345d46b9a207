/* SPDX-License-Identifier: Apache-2.0 */

/* Values in pieces read like whole ones, and leave nothing behind. */

#include "tests/unit/series.h"
#include "tests/unit/storage/random_ops.h"

#include "storage/pieces.h"

static const struct pieces_conf conf = {.whole_max = 20, .piece_bytes = 900, .key_max = STORE_KEY_MAX};

static uint64_t pieces_expected(const struct model *m)
{
    uint64_t n = 0;
    for (int t = 0; t < STORE_TABLES; t++)
        for (const struct model_record *r = m->records[t]; r && r < m->records[t] + m->n[t]; r++)
            if (r->value.n > conf.whole_max && r->key.n + PIECES_KEY_EXTRA <= conf.key_max)
                n += (r->value.n + conf.piece_bytes - 1) / conf.piece_bytes;
    return n;
}

static void batch_draw(struct store_batch *b, struct random *r)
{
    struct store_batch drawn = {0};
    struct store_op op;
    for (uint32_t n = 1 + random_below(r, 30); n; n--)
        random_op(r, &drawn);
    for (size_t at = 0; store_batch_next(&drawn, &at, &op);) {
        op.table = STORE_SESSIONS + op.table % 2; /* so that keys meet within a batch too */
        if (op.kind <= STORE_DEL_PREFIX)
            store_batch_add(b, &op);
    }
    store_batch_fini(&drawn);
}

static void random_batches(void **state)
{
    struct random r = random_of(1);
    struct store *s = store_new_mem();
    struct store_reader *reader = reader_of(s);
    struct model m;
    uint64_t most = 0;
    (void)state;
    model_begin(&m);
    assert_int_equal(store_read_begin(reader), OK);
    for (unsigned round = 0; round < series_size(300, 20000); round++) {
        struct store_batch b = {0};
        batch_draw(&b, &r);
        model_apply(&m, &b);
        assert_int_equal(pieces_split(&b, reader, &conf), OK);
        store_read_end(reader);
        assert_int_equal(commit_one(s, &b), OK);
        store_batch_fini(&b);
        assert_int_equal(store_read_begin(reader), OK);
        model_check(&m, reader);
        assert_int_equal(store_count(s, STORE_PIECES), pieces_expected(&m));
        most = most > store_count(s, STORE_PIECES) ? most : store_count(s, STORE_PIECES);
    }
    assert_true(most > 50);
    store_reader_free(reader);
    store_close(s);
    model_fini(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(random_batches)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
