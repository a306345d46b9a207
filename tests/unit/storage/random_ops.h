/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_STORAGE_RANDOM_OPS_H
#define COVEY_TESTS_STORAGE_RANDOM_OPS_H

/* Random operations on the tables of format 1, and snapshots that are held against the model. */

#include "tests/unit/storage/model.h"

/* Keys of few letters, so that many share prefixes and many meet again; some as long as a key may be. */
static inline struct bytes random_key(struct random *r, uint8_t buf[STORE_KEY_MAX])
{
    static const uint8_t letters[] = {0x00, 'a', 'b', '/', 0xff};
    uint32_t n = 1 + random_below(r, random_below(r, 12) ? 5 : STORE_KEY_MAX);
    for (uint32_t i = 0; i < n; i++)
        buf[i] = letters[random_below(r, sizeof(letters))];
    return bytes_of(buf, n);
}

/* Few values, so that they often meet their like; some too short to have a rank. */
static inline void random_condition(struct random *r, struct store_batch *b, enum store_table t,
                                    struct bytes key)
{
    uint8_t value[STORE_RANK_N + 2] = {0};
    value[random_below(r, 2) * (STORE_RANK_N - 1)] = (uint8_t)random_below(r, 3);
    value[STORE_RANK_N] = (uint8_t)random_below(r, 3);
    if (random_below(r, 3))
        store_batch_if_newer(b, t, key, bytes_of(value, STORE_RANK_N + random_below(r, 3)));
    else
        store_batch_if_starts(b, t, key, bytes_of(value, random_below(r, STORE_RANK_N)));
}

static inline void random_op(struct random *r, struct store_batch *b)
{
    enum { VALUE_MAX = 30000 };
    static uint8_t value[VALUE_MAX];
    uint8_t key_buf[STORE_KEY_MAX];
    struct bytes key = random_key(r, key_buf);
    enum store_table t = (enum store_table)(1 + random_below(r, STORE_BLOBS - 1));
    uint32_t what = random_below(r, 100);
    if (!b->is_open && random_below(r, 4) == 0)
        random_condition(r, b, t, key);
    else if (what < 70) {
        uint32_t n = random_below(r, random_below(r, 8) ? 40 : VALUE_MAX);
        random_fill(r, value, n);
        if (what & 1)
            bytes_put(store_batch_reserve(b, t, key, n), bytes_of(value, n));
        else
            store_batch_put(b, t, key, bytes_of(value, n));
    } else if (what < 90) {
        store_batch_del(b, t, key);
    } else {
        store_batch_del_prefix(b, t, bytes_of(key.p, what == 99 ? 0 : key.n));
    }
}

static inline void check_counts(const struct model *m, struct store *s)
{
    for (int t = STORE_META + 1; t < STORE_BLOBS; t++)
        assert_int_equal(store_count(s, (enum store_table)t), m->n[t]);
}

static inline void model_begin(struct model *m)
{
    *m = (struct model){0};
    uint8_t format[4] = {0, 0, 0, 1};
    model_put(m, STORE_META, bytes_str("format"), bytes_of(format, 4));
}

/* A snapshot that is kept while others commit, and what it must show. */
struct pinned {
    struct store_reader *reader;
    struct model model;
};

static inline void pinned_renew(struct pinned *p, const struct model *m)
{
    model_check(&p->model, p->reader);
    store_read_end(p->reader);
    model_fini(&p->model);
    model_copy(&p->model, m);
    assert_int_equal(store_read_begin(p->reader), OK);
}

static inline void pinned_begin(struct pinned *p, struct store *s, const struct model *m)
{
    p->reader = reader_of(s);
    assert_int_equal(store_read_begin(p->reader), OK);
    model_copy(&p->model, m);
}

static inline void pinned_end(struct pinned *p)
{
    model_check(&p->model, p->reader);
    store_reader_free(p->reader);
    model_fini(&p->model);
}

#endif
