/* SPDX-License-Identifier: Apache-2.0 */
/* The budget of work (node/rules/sql/budget.h). The tests look at counted work, never at the clock. */
#include "node/rules/sql/budget.h"
#include "node/rules/sql/run.h"
#include "node/rules/sql/sql.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <cmocka.h>

static const char too_much[] = "the rule needs too much work for this message";

static struct arena texts;

/* Returns `before`, n times `what`, and `after`. Each # in `what` becomes the number of the repetition,
 * from 1, and each @ the number before it. */
static const char *repeated(const char *before, const char *what, int n, const char *after)
{
    struct writer w = {.arena = &texts};
    write_str(&w, before);
    for (int i = 1; i <= n; i++) {
        for (const char *c = what; *c; c++) {
            const struct value number = value_int(i - (*c == '@'));
            if (*c == '#' || *c == '@')
                write_value(&w, &number);
            else
                write_bytes(&w, bytes_of(c, 1));
        }
    }
    write_bytes(&w, bytes_of(after, strlen(after) + 1));
    return (const char *)w.p;
}

struct outcome {
    char text[200]; /* the start of the result as JSON, or the error */
    uint64_t work;
};

static struct outcome run(const char *statement, const char *payload)
{
    struct outcome o = {.text = "filtered"};
    struct sql_error error;
    struct rule_sql *sql = sql_read(bytes_str(statement), &error);
    if (!sql) {
        snprintf(o.text, sizeof o.text, "%s", error.text);
        return o;
    }
    const struct field fields[] = {{bytes_str("topic"), value_text(bytes_str("t"))},
                                   {bytes_str("payload"), value_text(bytes_str(payload))}};
    const struct rule_event event = {"message.publish", fields, 2, NULL};
    struct rule_env env = {.random = 7};
    struct arena arena = {0};
    struct eval e = {.arena = &arena, .event = &event, .env = &env};
    struct value result;
    const enum rule_outcome outcome = rule_run(&e, sql, &result);
    o.work = arena_work(&arena);
    if (outcome == RULE_FAILED)
        snprintf(o.text, sizeof o.text, "%s", e.error);
    if (outcome == RULE_MATCHED) {
        const struct bytes json = value_as_text(&arena, &result);
        snprintf(o.text, sizeof o.text, "%.*s", (int)json.n, (const char *)json.p);
    }
    arena_fini(&arena);
    sql_free(sql);
    return o;
}

static void expect(const char *statement, const char *payload, const char *text)
{
    const struct outcome o = run(statement, payload);
    assert_string_equal(o.text, text);
}

/* Ten times the payload takes no more than twenty times the work, and gives the same result. */
static void expect_linear(const char *statement, const char *small, const char *large, const char *text)
{
    const struct outcome a = run(statement, small), b = run(statement, large);
    assert_string_equal(a.text, text);
    assert_string_equal(b.text, text);
    assert_in_range(b.work, a.work, a.work * 20);
}

static void test_regular_expressions_count_what_they_scan(void **state)
{
    (void)state;
    expect("SELECT regex_extract(payload, '(\\w+)=(\\d+)') AS x FROM t", repeated("", "a", 40000, "=x"),
           too_much);
    expect("SELECT regex_match(payload, '[a-z]+[0-9]+;') AS x FROM t", repeated("", "a", 40000, ";"),
           too_much);
    expect("SELECT regex_match(payload, '[ab]{30000}') AS x FROM t",
           repeated(repeated("", "a", 29999, "-"), "a", 29999, "-"), too_much);
    expect("SELECT regex_extract(payload, '(\\w+)=(\\d+)') AS x FROM t", repeated("", "a ", 40000, "k=7"),
           "{\"x\":[\"k\",\"7\"]}");
}

static void test_replacing_many_matches_is_linear(void **state)
{
    (void)state;
    expect_linear("SELECT regex_replace(payload, '\\d+,', '') AS x FROM t", repeated("", "#,", 5000, "é"),
                  repeated("", "#,", 50000, "é"), "{\"x\":\"é\"}");
    expect("SELECT regex_replace(payload, 'x*', '-') AS x FROM t", "éa", "{\"x\":\"-é-a-\"}");
    expect("SELECT strlen(regex_replace(payload, '.+', replace(payload, 'a', '&'))) AS x FROM t",
           repeated("", "a", 200000, ""), "the text is too long");
}

static const char *list_and_keys(int n)
{
    return repeated(repeated("{\"l\":[", "1,", n, "9],"), "\"k#\":0,", n, "\"limit\":5}");
}

static void test_foreach_evaluates_invariants_once(void **state)
{
    const char *small = list_and_keys(1000), *large = list_and_keys(10000);
    (void)state;
    expect_linear("FOREACH payload.l AS e DO e AS x INCASE sha256(payload) = 'a' FROM t", small, large, "[]");
    expect_linear("FOREACH payload.l AS e DO e AS x INCASE e > payload.limit FROM t", small, large,
                  "[{\"x\":9}]");
    expect("FOREACH payload.l AS e DO e AS x INCASE sha256(payload + e) = 'a' FROM t", large, too_much);
}

static void test_what_depends_on_the_element_is_not_invariant(void **state)
{
    (void)state;
    expect("FOREACH payload AS e DO abs(e) AS a, abs(a) AS b FROM t", "[-1,2]",
           "[{\"a\":1,\"b\":1},{\"a\":2,\"b\":2}]");
    expect("FOREACH ['p','q'] AS l, payload AS e DO l[e] AS x FROM t", "[2,1]",
           "[{\"x\":\"q\"},{\"x\":\"p\"}]");
    const struct outcome o = run("FOREACH payload DO uuid_v4() AS u FROM t", "[1,2]");
    assert_memory_not_equal(o.text + strlen("[{\"u\":\""), strrchr(o.text, ':') + 2, 36);
}

static void test_aliases_cannot_double_a_value_without_end(void **state)
{
    const char *doubled = repeated("SELECT 1 AS a0", ", [a@, a@] AS a#", 60, "");
    (void)state;
    expect(repeated(doubled, "", 0, " FROM t"), "", too_much);
    expect(repeated(doubled, "", 0, ", a60 = a60 AS x FROM t"), "", too_much);
    expect(repeated(doubled, "", 0, ", str(a60) AS x FROM t"), "", too_much);
    expect(repeated("SELECT payload AS a0", ", [a@, a@] AS a#", 14, " FROM t"), repeated("", "a", 100000, ""),
           too_much);
    expect(repeated("SELECT 1 AS a0", ", [a@] AS a#", 1100, " FROM t"), "",
           "a value is nested deeper than 1000 levels");
}

static void test_large_arguments(void **state)
{
    const char *same = repeated("", "a", 400000, "");
    (void)state;
    expect("SELECT strlen(find(payload, substr(payload, 200000), 'trailing')) AS x FROM t", same,
           "{\"x\":200000}");
    expect("SELECT tokens(payload, replace(payload, 'a', 'b') + 'a') AS x FROM t", same, "{\"x\":[]}");
    expect("SELECT pad('', 4611686018427387904, 'leading', 'abc') AS x FROM t", "", "pad(): too long");
    expect("SELECT map_put(payload, 1, map_new()) AS x FROM t", repeated("", "a.", 400000, "a"),
           "the rule needs too much memory");
    expect("SELECT map_put(payload, 1, map_new()) AS x FROM t", repeated("", "a.", 40000, "a"),
           "a value is nested deeper than 1000 levels");
    expect("SELECT map_get(payload, map_put(payload, 1, map_new())) AS x FROM t",
           repeated("", "a.", 40000, "a"), "{\"x\":1}");
    expect("SELECT payload.a = payload.b AS x FROM t",
           repeated(repeated("{\"a\":{\"z\":0", ",\"k#\":#", 20000, "},\"b\":{"), "\"k#\":#,", 20000,
                    "\"z\":0}}"),
           "{\"x\":true}");
    expect("FOREACH payload.l AS e INCASE contains(e + 1, payload.l) FROM t", list_and_keys(20000), too_much);
}

static void test_the_budget_grows_with_the_payload(void **state)
{
    (void)state;
    const struct outcome o = run("SELECT length(payload.l) AS n, strlen(gzip(payload)) > 0 AS z FROM t",
                                 repeated("{\"l\":[1],\"s\":\"", "aaaaaaaaaaaaaaaa", 250000, "\"}"));
    assert_string_equal(o.text, "{\"n\":1,\"z\":true}");
    assert_true(o.work > RULE_WORK_MAX);
}

static void test_long_statements(void **state)
{
    (void)state;
    expect(repeated("SELECT 1", "+1", 30000, " AS x FROM t"), "", "{\"x\":30001}");
    expect(repeated("SELECT strlen(''", "+'a'", 15000, ") AS x FROM t"), "", "{\"x\":15000}");
    expect(repeated("SELECT 2 IN (1", ",1", 30000, ",2) AS x FROM t"), "", "{\"x\":true}");
    expect(repeated("SELECT 1 AS x FROM u", ",u", 30000, ",t"), "", "{\"x\":1}");
    expect(repeated("SELECT 1", ",1", 30000, " FROM t"), "", too_much);
    expect(repeated("SELECT is_null(a", ".a", 30000, ") AS x FROM t"), "", "{\"x\":true}");
    expect(repeated("SELECT a", ".a", 30000, " FROM t"), "", "a value is nested deeper than 1000 levels");
    expect(repeated("SELECT 0", "+nth(2,[1..9999])", 30, " AS x FROM t"), "", "{\"x\":60}");
    expect(repeated("SELECT 1", ",[1..9999]", 6000, " FROM t"), "", "the rule needs too much memory");
    expect("SELECT [-9223372036854775807..9223372036854775807] AS x FROM t", "",
           "a run has 1 to 10000 numbers, the smaller one first");
}

static int texts_free(void **state)
{
    (void)state;
    arena_fini(&texts);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_regular_expressions_count_what_they_scan),
        cmocka_unit_test(test_replacing_many_matches_is_linear),
        cmocka_unit_test(test_foreach_evaluates_invariants_once),
        cmocka_unit_test(test_what_depends_on_the_element_is_not_invariant),
        cmocka_unit_test(test_aliases_cannot_double_a_value_without_end),
        cmocka_unit_test(test_large_arguments),
        cmocka_unit_test(test_the_budget_grows_with_the_payload),
        cmocka_unit_test(test_long_statements),
    };
    return cmocka_run_group_tests(tests, NULL, texts_free);
}
