/* SPDX-License-Identifier: Apache-2.0 */

/* Pages that are damaged while the store is open. */

#include "tests/unit/storage/page_rig.h"

#include "storage/walk.h"

static struct {
    const struct image *image;
    size_t at;
    uint8_t byte;
} late;

/* Damages a page of the open store, and then changes all records. Returns 0 if a commit was refused. */
static int queue_change_after_damage(struct store *s)
{
    char name[32];
    enum err e = OK;
    file_patch(late.image, late.at, &late.byte, 1);
    for (unsigned i = 0; e == OK && i < RECORDS; i++)
        e = i % 2 ? put_one(s, STORE_QUEUE, key_of(name, i), bytes_str("new"))
                  : del_prefix_one(s, STORE_QUEUE, key_of(name, i));
    return e != ERR_CORRUPT;
}

static void test_writer_does_not_change_a_page_that_was_damaged_since_the_start(void **state)
{
    struct rig *g = *state;
    late.image = &g->image;
    for (unsigned i = 0; i < 6; i++) { /* the high bytes of `lower`, of `upper` and of the first offsets */
        image_save(&g->image, g->image.n);
        late.at = queue_leaf(&g->image, 1) * PAGE + offsetof(struct lmdb_page_head, lower) + 1 + 2 * i;
        late.byte = g->image.p[late.at] ^ 0x20;
        assert_int_equal(in_child(&g->place, queue_change_after_damage), 0);
    }
}

static void test_a_page_that_hides_records_since_the_start_is_noticed(void **state)
{
    struct rig *g = *state;
    const struct image *f = &g->image;
    const size_t at = queue_leaf(f, 1) * PAGE + offsetof(struct lmdb_page_head, lower);
    for (int is_walk = 0; is_walk < 2; is_walk++) {
        struct store_walk w = {.table = STORE_QUEUE};
        struct bytes value;
        char name[32];
        uint16_t lower;
        image_save(f, f->n);
        struct store *s = place_open(&g->place);
        memcpy(&lower, f->p + at, sizeof lower);
        lower -= 2;
        file_patch(f, at, &lower, sizeof lower);
        assert_int_equal(store_look_begin(&w.reader, s), OK);
        while (is_walk && store_walk_next(&w))
            continue;
        for (unsigned i = 0; !is_walk && w.result == OK && i < RECORDS; i++)
            w.result = store_get(w.reader, STORE_QUEUE, key_of(name, i), &value);
        assert_int_equal(w.result, ERR_CORRUPT);
        store_look_end(w.reader);
        store_close(s);
    }
}

static void test_a_walk_fails_if_the_meta_pages_are_zeroed(void **state)
{
    static const uint8_t zeros[2 * PAGE];
    struct rig *g = *state;
    struct store_walk w = {.table = STORE_QUEUE};
    image_save(&g->image, g->image.n);
    struct store *s = place_open(&g->place);
    file_patch(&g->image, 0, zeros, sizeof zeros);
    assert_int_equal(store_look_begin(&w.reader, s), OK);
    store_walk_next(&w);
    assert_int_equal(w.result, ERR_CORRUPT);
    store_look_end(w.reader);
    store_close(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_writer_does_not_change_a_page_that_was_damaged_since_the_start,
                                        setup, teardown),
        cmocka_unit_test_setup_teardown(test_a_page_that_hides_records_since_the_start_is_noticed, setup,
                                        teardown),
        cmocka_unit_test_setup_teardown(test_a_walk_fails_if_the_meta_pages_are_zeroed, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
