/* SPDX-License-Identifier: Apache-2.0 */
/* json_find() must return the same values as the full parser, and json_outline() must never accept invalid
 * JSON. */
#include "node/rules/sql/eval.h"
#include "node/rules/sql/json_find.h"
#include "node/rules/sql/json_read.h"
#include "proto/base/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

static const char *const texts[] = {
    ("{\"t\":21.5,\"ok\":true,\"in\":{\"a\":{\"b\":[1,{\"c\":-7}]},\"e\":{}},\"s\":\"a "
     "\\\"word\\\"\",\"n\":null,\"l\":[],\"big\":9007199254740993}"),
    " { \"t\" : 1 , \"t\" : { \"u\" : 2 } , \"t\" : \"last\" } \n",
    "{\"in\":{\"a\":1},\"in\":{\"e\":2}}",
    "{\"in\":{\"a\":{\"b\":1}},\"in\":5}",
    "[1,2]",
    "\"{\\\"t\\\":1}\"",
    "{}",
    "",
    "{\"t\":1}x",
    "{\"t\":01}",
    "{\"t\":1.}",
    "{\"t\":1e400,\"s\":2}",
    "{\"t\":1,}",
    "{\"t\":1 \"s\":2}",
    "{\"s\":\"\\x\",\"t\":1}",
    "{\"s\":\"\\u00e4\",\"t\":1}",
    "{\"\\u0074\":2,\"t\":1}",
    "{\"s\":\"\xc3\xa4\",\"t\":1}",
    "{\"s\":\"\xc3\",\"t\":1}",
    "{\"t\":tru}",
    "{\"t\":[1,2}",
    "{\"s\":\"open",
};
static const char *const paths[] = {"t", "ok", "in.a", "in.a.b", "in.e", "in.a.b.c", "s",
                                    "n", "l",  "big",  "t.u",    "none", "none.a"};

static void expect_same_value(struct arena *a, struct bytes text, const char *name)
{
    const struct step *path = path_of_text(a, bytes_str(name)), *left = NULL;
    struct eval e = {.arena = a};
    struct value all, found, wanted;
    struct json_outline outline = {0};
    if (!json_outline(a, text, &outline))
        return;
    enum json_found how = json_find(a, &outline, path, &left, &found);
    assert_int_not_equal(how, JSON_FALLBACK);
    if (!json_read(a, text, &all))
        fail_msg("%s in %.*s is no JSON", name, (int)text.n, (const char *)text.p);
    assert_true(path_get(&e, NULL, all, path, &wanted));
    if (how == JSON_FOUND)
        assert_true(path_get(&e, NULL, found, left, &found));
    else
        found = value_undefined();
    struct writer w = {.arena = a}, other = {.arena = a};
    write_json(&w, &found);
    write_json(&other, &wanted);
    if (found.kind != wanted.kind || !bytes_eq(writer_bytes(&w), writer_bytes(&other)))
        fail_msg("%s in %.*s: %.*s, not %.*s", name, (int)text.n, (const char *)text.p, (int)w.n,
                 (const char *)w.p, (int)other.n, (const char *)other.p);
}

static void texts_are_found(void **state)
{
    struct arena a = {0};
    (void)state;
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++) {
        for (size_t k = 0; k < sizeof paths / sizeof paths[0]; k++)
            expect_same_value(&a, bytes_str(texts[i]), paths[k]);
        arena_reset(&a);
    }
    arena_fini(&a);
}

/* The value of a path does not depend on the paths that were looked up before it. */
static void paths_do_not_mix(void **state)
{
    static const char *const asked[] = {"payload.a",      "payload.a.b", "payload.a.c",
                                        "payload.a",      "payload.l",   "payload.a.none",
                                        "payload.none.b", "payload.b",   "payload.b"};
    static const char *const answers[] = {
        "{\"b\":1,\"c\":2}", "1", "2", "{\"b\":1,\"c\":2}", "[3]", "undefined", "undefined", "4", "4"};
    struct arena a = {0};
    const struct field payload = {bytes_str("payload"),
                                  value_text(bytes_str("{\"a\":{\"b\":1,\"c\":2},\"l\":[3],\"b\":4}"))};
    const struct rule_event event = {"message.publish", &payload, 1, &payload.value};
    struct rule_env env = {.random = 1};
    struct eval e;
    struct value v;
    (void)state;
    eval_begin(&e, &a, &event, &env);
    for (size_t i = 0; i < array_len(asked); i++) {
        struct writer w = {.arena = &a};
        assert_true(path_eval(&e, path_of_text(&a, bytes_str(asked[i])), &v));
        write_value(&w, &v);
        if (!bytes_eq(writer_bytes(&w), bytes_str(answers[i])))
            fail_msg("%s: %.*s, not %s", asked[i], (int)w.n, (const char *)w.p, answers[i]);
    }
    arena_fini(&a);
}

/* Common payloads take the fast path. */
static void plain_json_needs_no_fallback(void **state)
{
    static const char *const plain[] = {
        "{\"t\":21.5}",
        " { \"t\" : 21.5 , \"l\" : [ 1 , { } ] } \r\n",
        "{\"t\":2.15e1,\"s\":\"a long text with a line end\\n\"}",
        "{\"s\":\"K\\u00fcche, caf\xc3\xa9, \xe6\xb8\xa9\xe5\xba\xa6\",\"t\":21.5}",
        "{\"in\":{\"t\":1,\"in\":{\"t\":2}},\"t\":21.5,\"none\":null,\"on\":true}",
    };
    struct arena a = {0};
    const struct step *left, *t = path_of_text(&a, bytes_str("t"));
    struct value v;
    (void)state;
    for (size_t i = 0; i < sizeof plain / sizeof plain[0]; i++) {
        struct json_outline o = {0};
        assert_true(json_outline(&a, bytes_str(plain[i]), &o));
        assert_int_equal(json_find(&a, &o, t, &left, &v), JSON_FOUND);
        assert_true(v.kind == VALUE_FLOAT && v.f == 21.5);
        assert_int_equal(json_find(&a, &o, path_of_text(&a, bytes_str("in.x")), &left, &v), JSON_MISSING);
    }
    arena_fini(&a);
}

/* The outline grows beyond its initial capacity. */
static void many_members_are_found(void **state)
{
    enum { MANY = 1000 };
    struct arena a = {0};
    struct writer w = {.arena = &a};
    struct json_outline o = {0};
    const struct step *left;
    struct value v;
    char text[40];
    (void)state;
    for (int i = 0; i < MANY; i++) {
        snprintf(text, sizeof text, "%c\"k%d\":%d", i ? ',' : '{', i, i);
        write_str(&w, text);
    }
    write_str(&w, "}");
    assert_true(json_outline(&a, writer_bytes(&w), &o));
    for (int i = 0; i < MANY; i += 111) {
        snprintf(text, sizeof text, "k%d", i);
        assert_int_equal(json_find(&a, &o, path_of_text(&a, bytes_str(text)), &left, &v), JSON_FOUND);
        assert_true(v.kind == VALUE_INT && v.i == i);
    }
    arena_fini(&a);
}

/* Changes, deletes and doubles bytes at random, from a fixed seed. */
static void mutated_json_matches_the_parser(void **state)
{
    static const char bytes[] = "{}[]\",:0123456789.-eE\\ntu \n\x01\xc3";
    struct arena a = {0};
    uint32_t random = 7;
    uint8_t text[256];
    (void)state;
    for (int round = 0; round < 20000; round++) {
        size_t n = strlen(texts[round % 4]);
        memcpy(text, texts[round % 4], n);
        for (int i = 0; i < 2; i++) {
            random = random * 1664525 + 1013904223;
            text[(random >> 8) % n] = (uint8_t)bytes[(random >> 20) % (sizeof bytes - 1)];
        }
        expect_same_value(&a, bytes_of(text, n - (random >> 28 == 0)),
                          paths[round % (sizeof paths / sizeof paths[0])]);
        arena_reset(&a);
    }
    arena_fini(&a);
}

/* Long strings are scanned in blocks. */
static void each_byte_of_a_long_string_is_checked(void **state)
{
    uint8_t text[300];
    (void)state;
    for (uint32_t at = 6; at < sizeof text - 2; at++) {
        for (uint32_t c = 0; c < 256; c++) {
            struct arena a = {0};
            struct json_outline outline = {0};
            memset(text, 'x', sizeof text);
            bytes_put(text, bytes_str("{\"s\":\""));
            bytes_put(text + sizeof text - 2, bytes_str("\"}"));
            text[at] = (uint8_t)c;
            assert_int_equal(json_outline(&a, bytes_of(text, sizeof text), &outline),
                             c >= ' ' && c < 0x80 && c != '"' && c != '\\');
            arena_fini(&a);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(texts_are_found),
        cmocka_unit_test(paths_do_not_mix),
        cmocka_unit_test(plain_json_needs_no_fallback),
        cmocka_unit_test(many_members_are_found),
        cmocka_unit_test(each_byte_of_a_long_string_is_checked),
        cmocka_unit_test(mutated_json_matches_the_parser),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
