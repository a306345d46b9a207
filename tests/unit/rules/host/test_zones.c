/* SPDX-License-Identifier: Apache-2.0 */
/* Named time zones: the reader of TZif files against the C library, and the SQL functions that take a zone.
 */
#include "node/rules/host/host.h"
#include "node/rules/host/zone_files.h"
#include "node/rules/sql/case.h"
#include "tests/unit/series.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>
#include <cmocka.h>

static void local_zone_set(const char *name)
{
    assert_int_equal(setenv("TZ", name, 1), 0);
    tzset();
}

static int32_t offset_in(const char *name, int64_t unix_s)
{
    int32_t offset_s = 0;
    if (!zone_files_offset(bytes_str(name), unix_s, &offset_s))
        fail_msg("there is no zone %s", name);
    return offset_s;
}

static void expect_as_libc(const char *name, int64_t unix_s)
{
    if (offset_in(name, unix_s) != offset_in("local", unix_s))
        fail_msg("%s differs at %lld", name, (long long)unix_s);
}

/* From 1900 to 2060, which is past the tables of the files, with both sides of each change that is found.
 * Only the long series has every zone; the usual run has every fifth. */
static void test_every_zone_agrees_with_the_c_library(void **state)
{
    enum { STEP_S = 170 * 86400 };
    char line[512], name[100];
    unsigned zones = 0;
    FILE *list = fopen(ZONE_FOLDER "zone1970.tab", "re");
    (void)state;
    assert_non_null(list);
    while (fgets(line, sizeof line, list)) {
        if (line[0] == '#' || sscanf(line, "%*s %*s %99s", name) != 1)
            continue;
        if (zones++ % series_size(5, 1))
            continue;
        local_zone_set(name);
        for (int64_t t = -2208988800; t < 2840140800; t += STEP_S) {
            int64_t before = t, after = t + STEP_S;
            while (after - before > 1 && offset_in(name, before) != offset_in(name, after)) {
                const int64_t middle = before + (after - before) / 2;
                *(offset_in(name, middle) == offset_in(name, before) ? &before : &after) = middle;
            }
            expect_as_libc(name, before);
            expect_as_libc(name, after);
        }
    }
    fclose(list);
    assert_true(zones > 300);
}

static void test_a_name_is_no_path(void **state)
{
    static const char *const names[] = {"",          "Europe",          "Europe/", "Europe//Berlin",
                                        "/UTC",      "../zoneinfo/UTC", "./UTC",   "leapseconds",
                                        "right/UTC", "Mars/Olympus"};
    int32_t offset_s;
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof *names; i++)
        assert_false(zone_files_offset(bytes_str(names[i]), 0, &offset_s));
}

static void expect(const char *expression, const char *value)
{
    struct rule_env env = {.now_ns = 1800000000000000000, .random = 7, .host = &rule_host_system};
    struct arena a = {0};
    char line[400], got[400];
    snprintf(line, sizeof line, "{\"sql\": \"SELECT %s AS x FROM t\", \"input\": {\"topic\": \"t\"}}",
             expression);
    const struct bytes answer = case_run(&a, bytes_str(line), &env);
    snprintf(got, sizeof got, "%.*s", (int)answer.n, (const char *)answer.p);
    arena_fini(&a);
    if (!strstr(got, value))
        fail_msg("%s gives %s, not %s", expression, got, value);
}

static void test_functions_take_a_zone(void **state)
{
    (void)state;
    expect("format_date('second', 'Europe/Berlin', '%H:%M%:z', 1700000000)", "\"23:13+01:00\"");
    expect("format_date('second', 'Europe/Berlin', '%H:%M%:z', 1720000000)", "\"11:46+02:00\"");
    expect("timezone_to_offset_seconds('Asia/Kathmandu')", ":20700}");
    expect("timezone_to_offset_seconds('Australia/Sydney')", ":39600}"); /* January 2027 */
    expect("format_date('second', 'Europe/Berlim', '%H', 0)", "there is no time zone Europe/Berlim");
    expect("format_date('second', 'Europe/Berlin', '%H', 9000000000000000000)", "after 9999");
}

static void test_local_times_around_a_change(void **state)
{
    (void)state;
    expect("date_to_unix_ts('second', 'Europe/Berlin', '%Y-%m-%d %H:%M', '2024-07-03 11:46')",
           ":1719999960}");
    /* 02:30 occurs twice in October: the first counts. In March it does not occur, and means 03:30. */
    expect("date_to_unix_ts('second', 'Europe/Berlin', '%Y-%m-%d %H:%M', '2024-10-27 02:30')",
           ":1729989000}");
    expect("date_to_unix_ts('second', 'Europe/Berlin', '%Y-%m-%d %H:%M', '2024-10-27 03:30')",
           ":1729996200}");
    expect("date_to_unix_ts('second', 'Europe/Berlin', '%Y-%m-%d %H:%M', '2024-03-31 02:30')",
           ":1711848600}");
    expect("date_to_unix_ts('second', 'Europe/Berlin', '%Y-%m-%d %H:%M%z', '2024-07-03 09:46+0000')",
           ":1719999960}");
}

static void test_the_local_zone_follows_summer_time(void **state)
{
    (void)state;
    local_zone_set("Europe/Berlin");
    expect("unix_ts_to_rfc3339(1700000000)", "2023-11-14T23:13:20+01:00");
    expect("unix_ts_to_rfc3339(1720000000)", "2024-07-03T11:46:40+02:00");
    expect("format_date('second', 'local', '%z', 1720000000)", "+0200");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_zone_agrees_with_the_c_library),
        cmocka_unit_test(test_a_name_is_no_path),
        cmocka_unit_test(test_functions_take_a_zone),
        cmocka_unit_test(test_local_times_around_a_change),
        cmocka_unit_test(test_the_local_zone_follows_summer_time),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
