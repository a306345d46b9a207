/* SPDX-License-Identifier: Apache-2.0 */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/admin/list/order.h"
#include "node/admin/list/top_k.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { ITEMS = 3000 };
enum arrival { ASCENDING, DESCENDING, RANDOM, FEW_VALUES, ARRIVALS };

static int number_compare(const void *a, const void *b, void *count)
{
    const uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;
    ++*(uint64_t *)count;
    return (x > y) - (x < y);
}

static uint64_t item_at(enum arrival arrival, uint64_t i)
{
    const uint64_t values[] = {i, ITEMS - i, hash_u64(i, 1), hash_u64(i, 1) % 3};
    return values[arrival];
}

/* Returns the number of comparisons before the sort. */
static uint64_t top_k_check(enum arrival arrival, uint32_t n, uint32_t k, uint32_t from)
{
    static uint64_t all[ITEMS];
    uint64_t count = 0;
    struct top_k t;
    top_k_init(&t, k, number_compare, &count, n + k);
    for (uint32_t i = 0; i < n; i++) {
        all[i] = item_at(arrival, i);
        if (top_k_admits(&t, &all[i]))
            top_k_add(&t, mem_dup(&all[i], sizeof all[i]));
    }
    const uint64_t selecting = count;
    top_k_sort(&t, from);
    qsort_r(all, n, sizeof *all, number_compare, &count);
    assert_int_equal(t.n, n < k ? n : k);
    for (uint32_t i = from; i < t.n; i++)
        assert_int_equal(*(const uint64_t *)t.v[i], all[i]);
    top_k_fini(&t);
    return selecting;
}

static void the_first_are_those_of_a_whole_sort(void **state)
{
    (void)state;
    for (enum arrival a = 0; a < ARRIVALS; a++)
        for (uint32_t n = 0; n < 40; n++)
            for (uint32_t k = 1; k < 12; k++)
                top_k_check(a, n, k, n % (k + 1));
}

static void an_item_takes_few_comparisons_in_any_order(void **state)
{
    (void)state;
    for (enum arrival a = 0; a < ARRIVALS; a++)
        for (uint32_t k = 5; k < ITEMS; k *= 10)
            assert_in_range(top_k_check(a, ITEMS, k, k / 2), 1, 10 * ITEMS);
}

static int keys_compare(struct sort_key a, struct sort_key b, enum order_direction d)
{
    struct text x = {0}, y = {0};
    order_key_add(&x, &a, d);
    order_key_add(&y, &b, d);
    const int by = memcmp(x.p, y.p, x.n < y.n ? x.n : y.n);
    assert_true(by || x.n == y.n); /* neither begins with the other */
    text_fini(&x);
    text_fini(&y);
    return (by > 0) - (by < 0);
}

static void ascending_check(const struct sort_key *keys, int n)
{
    for (int i = 0; i < n; i++) {
        for (int j = 0; j < n; j++) {
            assert_int_equal(keys_compare(keys[i], keys[j], ORDER_ASCENDING), (i > j) - (i < j));
            assert_int_equal(keys_compare(keys[i], keys[j], ORDER_DESCENDING), (i < j) - (i > j));
        }
        assert_int_equal(keys_compare(keys[i], (struct sort_key){0}, ORDER_ASCENDING), -1);
        assert_int_equal(keys_compare(keys[i], (struct sort_key){0}, ORDER_DESCENDING), -1);
    }
}

#define TEXT(literal) sort_text(bytes_of(literal, sizeof literal - 1))

static void texts_are_in_natural_order(void **state)
{
    char digits[300];
    (void)state;
    memset(digits, '1', sizeof digits);
    const struct sort_key keys[] = {TEXT(""),
                                    TEXT("\0"),
                                    TEXT("\0\0"),
                                    TEXT("\1"),
                                    TEXT("\2"),
                                    TEXT("-"),
                                    TEXT("0"),
                                    TEXT("00"),
                                    TEXT("0a"),
                                    TEXT("02"),
                                    TEXT("2"),
                                    TEXT("2a1"),
                                    TEXT("10"),
                                    sort_text(bytes_of(digits, 254)),
                                    sort_text(bytes_of(digits, 255)),
                                    sort_text(bytes_of(digits, 256)),
                                    TEXT("_"),
                                    TEXT("A"),
                                    TEXT("a"),
                                    TEXT("a\0"),
                                    TEXT("Sensor-2"),
                                    TEXT("sensor-2"),
                                    TEXT("SENSOR-2a"),
                                    TEXT("sensor-10"),
                                    TEXT("Z"),
                                    TEXT("\xff")};
    ascending_check(keys, array_len(keys));
}

static void numbers_are_in_order(void **state)
{
    const double numbers[] = {-1e300, -2, -0.5, 0, 0.5, 1, 255, 256, 1e300};
    struct sort_key keys[array_len(numbers)];
    (void)state;
    for (size_t i = 0; i < array_len(numbers); i++)
        keys[i] = (struct sort_key){.kind = SORT_NUMBER, .number = numbers[i]};
    ascending_check(keys, array_len(keys));
    assert_int_equal(
        keys_compare(keys[3], (struct sort_key){.kind = SORT_NUMBER, .number = -0.0}, ORDER_ASCENDING), 0);
}

static void merge_check(const char *lists, size_t rank, size_t n, enum order_direction d, const char *wanted)
{
    json_t *in = json_loads(lists, 0, NULL), *out = order_merge(in, rank, n, d);
    char *text = json_dumps(out, JSON_COMPACT);
    assert_string_equal(text, wanted);
    free(text);
    json_decref(out);
    json_decref(in);
}

static void lists_are_merged_from_a_rank_on(void **state)
{
    const char *by_id = "[{\"ids\": [\"a2\", \"a10\"]}, null, {\"ids\": [\"A3\", \"b\"]}]";
    const char *by_key = "[{\"ids\": [\"a\", \"b\", \"c\"], \"keys\": [7, 2, null]},"
                         " {\"ids\": [\"d\", \"e\"], \"keys\": [7, 1]}]";
    (void)state;
    merge_check(by_id, 1, 2, ORDER_ASCENDING, "[\"A3\",\"a10\"]");
    merge_check(by_id, 4, 2, ORDER_ASCENDING, "[]");
    merge_check(by_key, 0, 9, ORDER_DESCENDING, "[\"a\",\"d\",\"b\",\"e\",\"c\"]");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_first_are_those_of_a_whole_sort),
        cmocka_unit_test(an_item_takes_few_comparisons_in_any_order),
        cmocka_unit_test(texts_are_in_natural_order),
        cmocka_unit_test(numbers_are_in_order),
        cmocka_unit_test(lists_are_merged_from_a_rank_on),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
