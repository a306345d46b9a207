/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/handshake.h"
#include "cluster/io/join_grant.h"
#include "cluster/io/join_token.h"
#include "cluster/io/sockaddr.h"
#include "tests/unit/hex.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <sodium.h>
#include <cmocka.h>

#define OLD_KEY "the first of the keys\n"
#define NEW_KEY "the second of the keys\n"

static struct secret secret_of(const char *text)
{
    struct secret s;
    unsigned line;
    assert_int_equal(secret_parse(&s, bytes_str(text), &line), OK);
    return s;
}

static struct join_token token_of(const char *address)
{
    const struct secret s = secret_of(OLD_KEY);
    struct join_token t;
    struct net_addr addr;
    assert_true(net_addr_parse(&addr, address, 0));
    join_token_make(&t, &s, &addr, 1800000000, 7);
    return t;
}

static void assert_reads_as(const char *text, const struct join_token *wanted)
{
    struct join_token t;
    assert_int_equal(join_token_parse(&t, bytes_str(text)), OK);
    assert_memory_equal(t.id, wanted->id, sizeof t.id);
    assert_memory_equal(t.key, wanted->key, sizeof t.key);
    assert_true(net_addr_eq(&t.addr, &wanted->addr));
}

static void a_pasted_token_is_read(void **state)
{
    static const char *const noises[] = {"",   " ",      "\r\n",   "\t",     " \\\n  ",
                                         "\"", "\u00a0", "\u200b", "\u201d", "\ufeff"};
    const struct join_token tokens[] = {token_of("10.0.0.1:7946"), token_of("[fd00::1]:65535")};
    char text[JOIN_TOKEN_TEXT_N], pasted[200];
    (void)state;
    for (const struct join_token *t = tokens; t < tokens + 2; t++) {
        join_token_text(text, t);
        for (size_t i = 0; i < sizeof noises / sizeof *noises; i++)
            for (int at = 0; at <= (int)strlen(text); at++) {
                snprintf(pasted, sizeof pasted, "covey cluster join %.*s%s%s", at, text, noises[i],
                         text + at);
                assert_reads_as(pasted, t);
            }
    }
}

static void every_typo_and_truncation_is_noticed(void **state)
{
    const struct join_token good = token_of("[fd00::1]:7946");
    const size_t prefix_n = strlen(JOIN_TOKEN_PREFIX);
    char text[JOIN_TOKEN_TEXT_N], large[JOIN_TOKEN_INPUT_MAX + 1] = "";
    struct join_token t;
    (void)state;
    for (size_t at = 0; at < strlen(join_token_text(text, &good)); at++) {
        const enum err wanted = at < prefix_n ? ERR_NOTFOUND : ERR_CORRUPT;
        const char right = text[at];
        assert_int_equal(join_token_parse(&t, bytes_of(text, at)), wanted);
        for (text[at] = '!'; text[at] <= '~'; text[at]++)
            assert_int_equal(join_token_parse(&t, bytes_str(text)), text[at] == right ? OK : wanted);
    }
    assert_int_equal(join_token_parse(&t, bytes_of(large, sizeof large)), ERR_LIMIT);
}

static void a_token_lasts_while_its_key_is_in_the_secret(void **state)
{
    const struct join_token t = token_of("10.0.0.1:7946");
    const struct secret during = secret_of(NEW_KEY OLD_KEY), after = secret_of(NEW_KEY);
    (void)state;
    assert_true(join_token_is_of(&t, &during));
    assert_false(join_token_is_of(&t, &after));
}

/* The verdict of a member with this secret on the token's HELLO. */
static enum handshake_result hello_judge(const struct join_token *t, const char *secret)
{
    uint8_t random[HANDSHAKE_RANDOM_N] = {1}, hello[HANDSHAKE_HELLO_N], reply[HANDSHAKE_MESSAGE_MAX];
    const struct secret cluster = secret_of(secret);
    struct secret dialled, derived;
    struct handshake dialler, acceptor;
    uint32_t n;
    join_secret_of_token(&dialled, t);
    handshake_dial(&dialler, &dialled, random, hello);
    handshake_accept(&acceptor, random);
    assert_int_equal(handshake_on_message(&acceptor, &cluster, hello, reply, &n), HANDSHAKE_KEY);
    join_secret_of_id(&derived, &cluster.keys[0], handshake_key_id(hello));
    const enum handshake_result r = handshake_on_message(&acceptor, &derived, hello, reply, &n);
    assert_int_equal(n, r == HANDSHAKE_OK ? HANDSHAKE_REPLY_N : 0);
    return r;
}

static void only_the_unchanged_token_of_this_cluster_gets_an_answer(void **state)
{
    struct join_token t = token_of("10.0.0.1:7946");
    (void)state;
    assert_int_equal(hello_judge(&t, OLD_KEY), HANDSHAKE_OK);
    assert_int_equal(hello_judge(&t, NEW_KEY), HANDSHAKE_FORGED);
    t.id[0]++; /* a later expiry */
    assert_int_equal(hello_judge(&t, OLD_KEY), HANDSHAKE_FORGED);
}

/* Nodes of earlier releases make and take these tokens and grants, so the values never change. */
static void a_token_and_its_link_key_are_as_released(void **state)
{
    const struct join_token v4 = token_of("10.0.0.1:7946"), v6 = token_of("[fd00::1]:65535");
    char text[JOIN_TOKEN_TEXT_N];
    struct secret dialled;
    (void)state;
    assert_string_equal(join_token_text(text, &v4), "covey1_a0nSAAAAAAdVzZiibEHyrJv2irzujG2mCgAAAR8KpgyO");
    assert_string_equal(join_token_text(text, &v6),
                        "covey1_a0nSAAAAAAdVzZiibEHyrJv2irzujG2m_QAAAAAAAAAAAAAAAAAAAf__Ntse");
    join_secret_of_token(&dialled, &v4);
    assert_hex(bytes_of(dialled.keys[0].link, SECRET_KEY_N),
               "2747be1ae48d44d18d567a660d06c5792c574c7e11d4e30f3d25ff3c21c00395");
}

static void a_grant_is_as_released(void **state)
{
    const struct member member = {.addr = net_addr_v4(10, 0, 0, 1, 7946), .name = "n"};
    uint8_t members[JOIN_MEMBER_MAX], out[JOIN_GRANT_MAX];
    const struct join_grant grant = {
        .cluster = bytes_str("c"),
        .without_majority = bytes_str("w"),
        .secret = bytes_str("s"),
        .members = bytes_of(members, (size_t)(join_member_put(members, &member) - members))};
    (void)state;
    assert_hex(bytes_of(out, join_grant_put(out, &grant)),
               "01000163000177000173001500000000000000000000ffff0a0000011f0a00016e");
    assert_hex(bytes_of(out, join_grant_put(out, &(struct join_grant){.is_expired = true})), "00");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pasted_token_is_read),
        cmocka_unit_test(every_typo_and_truncation_is_noticed),
        cmocka_unit_test(a_token_lasts_while_its_key_is_in_the_secret),
        cmocka_unit_test(only_the_unchanged_token_of_this_cluster_gets_an_answer),
        cmocka_unit_test(a_token_and_its_link_key_are_as_released),
        cmocka_unit_test(a_grant_is_as_released),
    };
    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
