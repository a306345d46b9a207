/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the tables of keys: how values resolve, and which level each mistake has. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <stdlib.h>
#include <cmocka.h>

#include "node/schema/schema_check.h"
#include "proto/base/check.h"

#include <string.h>

static const char *const modes[] = {"fast", "safe", NULL};
static const struct schema_key keys[] = {
    SCHEMA_KEY("server", STRING, "", .flags = SCHEMA_REQUIRED),
    SCHEMA_KEY("password", TEXT, ""),
    SCHEMA_KEY("enable", SWITCH, "", .def = "true"),
    SCHEMA_KEY("mode", CHOICE, "", .def = "safe", .choices = modes),
    SCHEMA_KEY("pool", INT, "", .def = "8", .min = 1, .max = 64),
    SCHEMA_KEY("qos", INT, "", .flags = SCHEMA_TEMPLATE, .min = 0, .max = 2),
    SCHEMA_KEY("buffer", SIZE, "", .def = "1MB", .flags = SCHEMA_NO_LIMIT),
    SCHEMA_KEY("wait", DURATION, "", .def = "15s", .flags = SCHEMA_LAX, .min = 1, .max = 3600000),
    SCHEMA_KEY("retry", DURATION, "", .flags = SCHEMA_SECONDS | SCHEMA_OR_FALSE, .min = 1, .max = 3600000),
    SCHEMA_KEY("headers", MAP, ""),
    SCHEMA_KEY("ssl", SECTION, ""),
    SCHEMA_KEY("ssl.verify", SWITCH, "", .def = "on"),
    SCHEMA_KEY("login", SECTION, "", .flags = SCHEMA_OPTIONAL),
    SCHEMA_KEY("login.user", TEXT, "", .def = "root"),
    SCHEMA_KEY("steps", SECTION, "", .flags = SCHEMA_LIST),
    SCHEMA_KEY("steps.topic", TEXT, ""),
    {0},
};
static const struct schema lenient = {.shared = keys, .is_lenient = true}, strict = {.shared = keys};

/* Builds a record from JSON members that are written with single quotes. */
static json_t *record_of(const char *members)
{
    char text[400];
    snprintf(text, sizeof text, "{'server':'a',%s}", members);
    for (char *quote = text; (quote = strchr(quote, '\'')); quote++)
        *quote = '"';
    json_t *record = json_loads(text, 0, NULL);
    assert_non_null(record);
    return record;
}

static void values_resolve(void **state)
{
    static const char *const rows[][3] = {
        /* the key, its given value, and its resolved value */
        {"wait", "'10 s'", "10000"},
        {"wait", "'1m30s'", "90000"},
        {"wait", "30", "30"},
        {"wait", "'30'", "30"},
        {"wait", "'.5s'", "500"},
        {"wait", "'1e3ms'", "1000"},
        {"wait", "'1.2345s'", "1234"},
        {"wait", "'banana'", "15000"},
        {"wait", "'nan'", "15000"},
        {"wait", "'1e999'", "15000"},
        {"wait", "0", "15000"},
        {"wait", "null", "15000"},
        {"retry", "30", "30000"},
        {"retry", "0.5", "500"},
        {"retry", "'0.5'", "500"},
        {"retry", "1", "1000"},
        {"retry", "'off'", "0"},
        {"buffer", "'1.5KB'", "1536"},
        {"buffer", "-1", "0"},
        {"buffer", "'-1'", "0"},
        {"buffer", "'infinity'", "0"},
        {"buffer", "9223372036854775807", "9223372036854775807"},
        {"buffer", "'99999999999GB'", "1048576"},
        {"buffer", "1.5", "1048576"},
        {"pool", "'12'", "12"},
        {"pool", "'${x}'", "8"},
        {"qos", "'${qos}'", "'${qos}'"},
        {"qos", "'2'", "2"},
        {"enable", "'No'", "false"},
        {"enable", "0", "false"},
        {"mode", "'FAST'", "'safe'"},
        {"password", "123456", "'123456'"},
        {"headers", "{'a':1}", "{'a':'1'}"},
        {"ssl", "null", "{'verify':true}"},
        {"login", "{}", "{'user':'root'}"},
        {"login", "'none'", "null"},
        {"other", "1", "null"},
    };
    char members[200];
    (void)state;
    for (size_t i = 0; i < array_len(rows); i++) {
        snprintf(members, sizeof members, "'%s':%s,'expected':%s", rows[i][0], rows[i][1], rows[i][2]);
        json_t *record = record_of(members), *resolved = schema_resolve(&lenient, record);
        const json_t *found = json_object_get(resolved, rows[i][0]);
        if (!json_equal(found ? found : json_null(), json_object_get(record, "expected")))
            fail_msg("%s: %s", members, json_dumps(resolved, 0));
        json_decref(resolved);
        json_decref(record);
    }
}

static void on_problem(void *said, const struct schema_problem *p)
{
    static const char *const levels[] = {"advice", "unknown", "bad", "fatal"};
    size_t n = strlen(said);
    snprintf((char *)said + n, 1000 - n, "%s%s %s: %s", n ? "\n" : "", levels[p->level], p->path, p->message);
}

static void expect_problems(const struct schema *s, const char *members, const char *previous,
                            const char *expected)
{
    char said[1000] = "";
    json_t *record = record_of(members), *before = previous ? record_of(previous) : NULL;
    struct schema_report report = {.previous = before, .on_problem = on_problem, .ctx = said};
    bool is_usable = schema_check(s, record, &report);
    assert_string_equal(said, expected);
    assert_int_equal(is_usable, strstr(expected, "fatal") == NULL);
    json_decref(before);
    json_decref(record);
}

static void mistakes_have_levels(void **state)
{
    static const char *const rows[][2] = {
        {"'wait':5000,'retry':30,'pool':'','mode':null,'ssl':[],'login':'none','headers':{'pasword':1}", ""},
        {"'wait':30", "advice wait: 30 has no unit and counts as 30ms: write that, or 30s"},
        {"'wait':'banana'", "bad wait: \"banana\" is not a duration from 1ms to 1h"},
        {"'wait':0", "bad wait: \"0\" is not a duration from 1ms to 1h"},
        {"'pool':'many'", "bad pool: \"many\" is not a number from 1 to 64"},
        {"'pool':65", "fatal pool: \"65\" is not a number from 1 to 64"},
        {"'pool':'65'", "fatal pool: \"65\" is not a number from 1 to 64"},
        {"'pool':'1K'", "bad pool: \"1K\" is not a number from 1 to 64"},
        {"'qos':'7'", "bad qos: \"7\" is not a number from 0 to 2, or a template"},
        {"'qos':7", "fatal qos: \"7\" is not a number from 0 to 2, or a template"},
        {"'mode':'slow'", "fatal mode: \"slow\" is not one of fast, safe"},
        {"'ssl':{'verify':'maybe'}", "fatal ssl.verify: \"maybe\" is not true or false"},
        {"'ssl':true", "bad ssl: must be a map of keys"},
        {"'password':['hush']", "bad password: must be a text"},
        {"'headers':'Authorization: hush'", "fatal headers: must be a map of texts"},
        {"'server':''", "fatal server: is missing"},
        {"'tags':[]", "unknown tags: unknown key"},
        {"'enabled':false", "fatal enabled: unknown key; did you mean enable?"},
        {"'passwrod2':1", "unknown passwrod2: unknown key; did you mean password?"},
        {"'verify':false", "unknown verify: unknown key; did you mean ssl.verify?"},
        {"'ssl':{'pool':1}", "unknown ssl.pool: unknown key; did you mean pool, at the top level?"},
        {"'ssl.verify':false", "unknown ssl.verify: unknown key; write a.b here as a: {b: ..}"},
        {"'steps':['x',{'topik':1}]", "fatal steps[2].topik: unknown key; did you mean topic?"},
        {"'x':1,'y':2", "unknown x: unknown key\nunknown y: unknown key"},
    };
    (void)state;
    for (size_t i = 0; i < array_len(rows); i++)
        expect_problems(&lenient, rows[i][0], NULL, rows[i][1]);
}

static void strict_schema_tolerates_nothing(void **state)
{
    (void)state;
    expect_problems(&strict, "'tags':[]", NULL, "fatal tags: unknown key");
    expect_problems(&strict, "'pool':null", NULL, "fatal pool: must be a number from 1 to 64");
}

static void stored_mistake_does_not_block_a_change(void **state)
{
    (void)state;
    expect_problems(&lenient, "'pool':'many','enable':false", "'pool':'many'", "");
    expect_problems(&lenient, "'pool':'few'", "'pool':'many'",
                    "bad pool: \"few\" is not a number from 1 to 64");
    expect_problems(&lenient, "'pool':0", "'pool':0", "fatal pool: \"0\" is not a number from 1 to 64");
}

static void refusal_is_the_first_problem_of_its_level(void **state)
{
    struct schema_report report = {.refuses_from = SCHEMA_BAD_VALUE, .prefix = "a.b"};
    json_t *record = record_of("'tags':1,'ssl':1,'pool':0");
    (void)state;
    schema_check(&lenient, record, &report);
    assert_string_equal(report.refusal, "a.b.ssl: must be a map of keys");
    json_decref(record);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(values_resolve),
        cmocka_unit_test(mistakes_have_levels),
        cmocka_unit_test(strict_schema_tolerates_nothing),
        cmocka_unit_test(stored_mistake_does_not_block_a_change),
        cmocka_unit_test(refusal_is_the_first_problem_of_its_level),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
