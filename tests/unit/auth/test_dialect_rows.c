/* SPDX-License-Identifier: Apache-2.0 */
/* Rows that Covey cannot use, in each dialect, and the order of the lines that usable ones give. */

#include "tests/unit/auth/fake_database.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define COLUMNS_5 "permission|action|topic|qos|ipaddr|username_re|zone\n"
#define COLUMNS_4 "allow|ipaddr|username|clientid|access|topic\n"
#define SEARCH    "dn|attribute|value\n"

static struct fake_database acl_assert(enum dialect_kind kind, enum database_type type, const char *table,
                                       enum lookup_result result, const char *expected)
{
    const struct dialect dialect = fake_dialect(kind, type);
    struct fake_database d = fake_database_of(&dialect, "anna", table);
    struct acl_lines lines = {0};
    acl_lines_put(&lines, "");
    assert_int_equal(dialect_acl(&d.lookup, &lines), result);
    assert_string_equal(lines.p, expected);
    assert_int_equal(d.refusing_n > 0, result == LOOKUP_BAD_ROW);
    free(lines.p);
    return d;
}

static void a_row_of_emqx_5_is_left_out_only_if_it_allows(void **state)
{
    static const char *const faults[] = {"all|$share/g/jobs/#|~|~|~|~",
                                         "all|$queue/jobs|~|~|~|~",
                                         "all|x/#/y|~|~|~|~",
                                         "all|dev+/x|~|~|~|~",
                                         "all||~|~|~|~",
                                         "all|~|~|~|~|~",
                                         "pubsub|t|~|~|~|~",
                                         "all|t/%c/#|~|~|~|~",
                                         "all|t|7|~|~|~",
                                         "all|t|~|nowhere|~|~",
                                         "all|t|~|~|(|~",
                                         "all|t|~|~|~|eu",
                                         "all|\xff|~|~|~|~"};
    static const char usable[] = "allow all all \"z\"\ndeny all publish \"a\"\n";
    char table[200];
    (void)state;
    for (size_t i = 0; i < 2 * array_len(faults); i++) {
        const bool allows = i % 2;
        snprintf(table, sizeof table, COLUMNS_5 "allow|all|z|~|~|~|~\n%s|%s\ndeny|publish|a|~|~|~|~\n",
                 allows ? "allow" : "deny", faults[i / 2]);
        const struct fake_database d =
            acl_assert(DIALECT_EMQX5, DATABASE_PGSQL, table, allows ? LOOKUP_OK : LOOKUP_BAD_ROW, usable);
        assert_int_equal(d.left_out_n, allows);
    }
    acl_assert(DIALECT_EMQX5, DATABASE_MYSQL, COLUMNS_5 "Allow|all|t|~|~|~|~\n", LOOKUP_OK, "");
    acl_assert(DIALECT_EMQX5, DATABASE_MYSQL, COLUMNS_5 "Deny|all|t|~|~|~|~\n", LOOKUP_BAD_ROW, "");
    acl_assert(DIALECT_EMQX5, DATABASE_MYSQL, COLUMNS_5 "~|all|t|~|~|~|~\n", LOOKUP_BAD_ROW, "");
}

static void a_denial_also_fills_the_placeholder_of_another_dialect(void **state)
{
    (void)state;
    acl_assert(DIALECT_EMQX5, DATABASE_PGSQL,
               "permission|action|topic\ndeny|all|t/%u\nallow|all|t/%c\ndeny|all|eq t/%u\ndeny|all|%u/5%c\n",
               LOOKUP_OK,
               "deny all all eq \"t/%u\"\ndeny all all \"t/%u\"\nallow all all eq \"t/%c\"\n"
               "deny all all eq \"t/%u\"\ndeny all all eq \"%u/5%c\"\ndeny all all \"%u/5%c\"\n");
    acl_assert(DIALECT_EMQX5, DATABASE_MYSQL, "permission|action|topic\ndeny|all|u-{username}/$clientid\n",
               LOOKUP_OK,
               "deny all all eq \"u-{username}/$clientid\"\ndeny all all \"u-${username}/${clientid}\"\n");
    acl_assert(DIALECT_EMQX4, DATABASE_MYSQL, COLUMNS_4 "0|~|anna|~|2|${clientid}/x\n", LOOKUP_OK,
               "deny all publish eq \"${clientid}/x\"\ndeny all publish \"${clientid}/x\"\n");
}

static void the_reason_names_the_first_row_that_refuses(void **state)
{
    const struct fake_database d =
        acl_assert(DIALECT_EMQX5, DATABASE_PGSQL,
                   "permission|action|topic\ndeny|all|a/#/b\ndeny|all|c+\nallow|sub|~\n", LOOKUP_BAD_ROW, "");
    (void)state;
    assert_string_equal(d.lookup.why,
                        "the row (deny, all, a/#/b) refuses logins: the topic is no topic filter");
    assert_string_equal(d.last_why,
                        "the row (allow, sub, NULL) is left out: the topic is empty, or not UTF-8");
}

static void an_answer_that_is_unusable_as_a_whole_says_nothing(void **state)
{
    (void)state;
    acl_assert(DIALECT_EMQX5, DATABASE_PGSQL, "permission|action|filter\nallow|all|t\n", LOOKUP_BAD_ROW,
               "# unknown\n");
    acl_assert(DIALECT_EMQX4, DATABASE_PGSQL, "allow|topic\n1|t\n", LOOKUP_BAD_ROW, "# unknown\n");
    acl_assert(DIALECT_GO_AUTH, DATABASE_REDIS, NULL, LOOKUP_BAD_ROW, "# unknown\n");
    acl_assert(DIALECT_EMQX5, DATABASE_LDAP, SEARCH "cn=a|~|~\ncn=b|~|~\n", LOOKUP_BAD_ROW, "# unknown\n");
}

static void leaving_out_keeps_the_denials_of_emqx_4(void **state)
{
    (void)state;
    acl_assert(DIALECT_EMQX4, DATABASE_MYSQL,
               COLUMNS_4 "1|~|$all|~|3|t/#\n0|~|anna|~|2|t/x\n1|~|anna|~|9|t/x\n1|~|~|~|3|t/x\n", LOOKUP_OK,
               "deny all publish \"t/x\"\nallow all all \"t/#\"\n");
    acl_assert(DIALECT_EMQX4, DATABASE_MYSQL, COLUMNS_4 "1|~|$all|~|3|t/#\n0|~|anna|~|9|t/x\n",
               LOOKUP_BAD_ROW, "allow all all \"t/#\"\n");
    acl_assert(DIALECT_EMQX4, DATABASE_MYSQL, COLUMNS_4 "2|~|anna|~|3|t\n", LOOKUP_BAD_ROW, "");
    acl_assert(DIALECT_EMQX4, DATABASE_MYSQL, COLUMNS_4 "0|~|bert|~|3|t/#/x\n", LOOKUP_OK, "");
    acl_assert(DIALECT_EMQX4, DATABASE_REDIS, "|\na/#/b|3\nt|0\n", LOOKUP_OK, "deny all all\n");
}

static void a_shared_subscription_of_go_auth_allows_only_subscribing(void **state)
{
    static const char *const cases[][2] = {
        {"$share/g/jobs/#", "jobs/#"}, {"$share/+/%u", "%u"}, {"$share/#", "#"}};
    char table[80], line[80];
    (void)state;
    for (size_t i = 0; i < array_len(cases); i++) {
        snprintf(table, sizeof table, "topic\n%s\n", cases[i][0]);
        snprintf(line, sizeof line, "allow all subscribe_only \"%s\"\n", cases[i][1]);
        assert_int_equal(acl_assert(DIALECT_GO_AUTH, DATABASE_PGSQL, table, LOOKUP_OK, line).left_out_n, 0);
    }
    assert_int_equal(acl_assert(DIALECT_GO_AUTH, DATABASE_PGSQL,
                                "topic\n$share/g\n$share//a\n$share/#/a\n$share/g/$share/h/a\n", LOOKUP_OK,
                                "")
                         .left_out_n,
                     4);
}

static void values_of_a_directory(void **state)
{
    (void)state;
    acl_assert(DIALECT_EMQX5, DATABASE_LDAP,
               SEARCH "cn=a|~|~\n~|pub|a+\n~|pub|b\n"
                      "~|rule|{\"permission\":\"allow\",\"action\":\"all\",\"topics\":[\"c+\",\"d\"]}\n",
               LOOKUP_OK, "allow all all \"d\"\nallow all publish \"b\"\n");
    acl_assert(DIALECT_EMQX5, DATABASE_LDAP, SEARCH "cn=a|~|~\n~|rule|deny all\n~|pub|b\n", LOOKUP_BAD_ROW,
               "allow all publish \"b\"\n");
    acl_assert(DIALECT_GO_AUTH, DATABASE_LDAP,
               SEARCH "cn=a|~|~\n~|acc|rw\n~|topic|a\ncn=b|~|~\n~|acc|2\n~|topic|b\n", LOOKUP_OK,
               "allow all publish \"b\"\n");
}

static void unordered_rows_give_one_text(void **state)
{
    static const char sorted[] = "allow all all \"a\"\nallow all all \"b\"\n";
    (void)state;
    acl_assert(DIALECT_EMQX5, DATABASE_REDIS, "|\nb|all\nc|{\na|all\n", LOOKUP_OK, sorted);
    acl_assert(DIALECT_EMQX5, DATABASE_REDIS, "|\na|all\nb|all\n", LOOKUP_OK, sorted);
    acl_assert(DIALECT_EMQX5, DATABASE_REDIS, "|\n#|all\nb|{\"permission\":\"deny\",\"action\":\"all\"}\n",
               LOOKUP_OK, "deny all all \"b\"\nallow all all \"#\"\n");
    acl_assert(DIALECT_EMQX5, DATABASE_LDAP,
               SEARCH "cn=a|~|~\n~|all|b\n~|all|a\n"
                      "~|rule|{\"permission\":\"deny\",\"action\":\"all\",\"topic\":\"0\"}\n"
                      "~|rule|{\"permission\":\"allow\",\"action\":\"all\",\"topic\":\"0\"}\n",
               LOOKUP_OK,
               "allow all all \"a\"\nallow all all \"b\"\ndeny all all \"0\"\nallow all all \"0\"\n");
}

static void the_topic_eq_is_no_keyword(void **state)
{
    (void)state;
    acl_assert(DIALECT_EMQX5, DATABASE_PGSQL, COLUMNS_5 "deny|publish|eq|1|~|~|~\n", LOOKUP_OK,
               "deny all publish eq \"eq\" qos=1\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_row_of_emqx_5_is_left_out_only_if_it_allows),
        cmocka_unit_test(a_denial_also_fills_the_placeholder_of_another_dialect),
        cmocka_unit_test(the_reason_names_the_first_row_that_refuses),
        cmocka_unit_test(an_answer_that_is_unusable_as_a_whole_says_nothing),
        cmocka_unit_test(leaving_out_keeps_the_denials_of_emqx_4),
        cmocka_unit_test(a_shared_subscription_of_go_auth_allows_only_subscribing),
        cmocka_unit_test(values_of_a_directory),
        cmocka_unit_test(unordered_rows_give_one_text),
        cmocka_unit_test(the_topic_eq_is_no_keyword),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
