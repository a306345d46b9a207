/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/stored_hash.h"
#include "node/auth/pwdigest.h"
#include "node/auth/pwhash.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

/* All of "secret", made by Python's hashlib and crypt. */
static const char *const hashes[] = {
    "$7$101$MDEyMzQ1Njc4OWFi$EO/"
    "lLlkeUgIiBaS8G8UK0ZMP1u508TA7Tl+AdJ1cEsmlbGyEPAERErpfq84j1kepISs0UzmcdL4ucgZ2uodxfQ==",
    "$pbkdf2-sha256$1000$MDEyMzQ1Njc4OWFi$rTxGBtjq5II2cJ/DCFK+LSUOdHqJSN8ny3wt4ln+A/s=",
    "$pbkdf2-sha512$1000$MDEyMzQ1Njc4OWFi$ZJEeM8haE9d5XdQRkROfY+VNm95TyLII2wMF7gvAreqXSheCQReksJ+"
    "3flNZrfPrV1dYquIBGQmTU89cHgTqUg==",
    "$scram-sha-256$4096$MDEyMzQ1Njc4OWFi$bYK/"
    "nA2Lw17JpvFo7Xz+64KAvksJi35PWUI0Nlws+tE=$onD7JCIEsXfFHvhrhUQVXk6l+TLDHrZuJdZLULvPDX0=",
    "$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW",
    "$6$MDEyMzQ1Njc4OWFi$qEXipeLbgxRlwd06QHfY5WITkUZg0jLg9SZbXzq3"
    "ifXjfj+v3GbJGrSfC5PAg3UNCS+UFfbhUIZX4bmIAs330w==",
};

static void hashes_of_others_are_checked(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof hashes / sizeof hashes[0]; i++) {
        assert_null(pwhash_judge(hashes[i]));
        assert_true(pwhash_verify(hashes[i], bytes_str("secret")));
        assert_false(pwhash_verify(hashes[i], bytes_str("secre")));
        assert_false(pwhash_verify(hashes[i], bytes_str("secrets")));
        assert_false(pwhash_verify(hashes[i], bytes_of("secret\0x", 8)));
        assert_false(pwhash_verify(hashes[i], bytes_of(NULL, 0)));
        assert_false(pwhash_verify(hashes[i], bytes_of("secret\0", 7)));
    }
}

static void own_hashes_are_checked(void **state)
{
    char hash[crypto_pwhash_STRBYTES];
    (void)state;
    assert_int_equal(crypto_pwhash_str(hash, "secret", 6, 1, 8192), 0);
    assert_null(pwhash_judge(hash));
    assert_true(pwhash_verify(hash, bytes_str("secret")));
    assert_false(pwhash_verify(hash, bytes_str("Secret")));
    hash[strlen(hash) - 1] ^= 1;
    assert_false(pwhash_verify(hash, bytes_str("secret")));
}

/* EMQX keeps hex(SHA-256(password + salt)); what stands in Covey's file is worth no more than a new hash. */
static void digests_are_hardened(void **state)
{
    char hash[PWHASH_TEXT_MAX + 1];
    struct pwdigest d = {.name = "sha256", .salt = "c0ffee01", .salt_n = 8, .digest_n = 32};
    (void)state;
    for (int first = 0; first < 2; first++) {
        const char *both = first ? "c0ffee01halle-7" : "halle-7c0ffee01";
        crypto_hash_sha256(d.digest, (const uint8_t *)both, strlen(both));
        d.is_salt_first = first;
        assert_true(pwdigest_harden(hash, &d, 1, 8192));
        assert_null(pwhash_judge(hash));
        assert_true(pwhash_verify(hash, bytes_str("halle-7")));
        assert_false(pwhash_verify(hash, bytes_str("halle-8")));
        assert_false(pwhash_verify(hash, bytes_of(d.digest, 32)));
    }
    hash[strlen(hash) - 30] = 0;
    assert_non_null(pwhash_judge(hash));
}

static void what_is_no_hash_is_refused(void **state)
{
    static const char *const wrong[] = {
        "",
        "secret",
        "$",
        "$7$",
        "$6$",
        "$6$MDEyMzQ1Njc4OWFi$EO8=",
        "$6$rounds=5000$abc$abc",
        "$sha256-suffix$c2FsdA==$plain",
        "$7$0$MDEyMzQ1Njc4OWFi$EO==",
        "$7$101$MDEyMzQ1Njc4OWFi$EO8=",
        "$7$99999999999$MDEyMzQ1Njc4OWFi$EO/lLlkeUgIiBaS8G8UK0ZMP1u508TA7Tl+AdJ1cEsmlbGyE",
        "$pbkdf2-sha256$1000$!!$rTxGBtjq5II2cJ/DCFK+LSUOdHqJSN8ny3wt4ln+A/s=",
        "$pbkdf2-md5$1000$MDEyMzQ1Njc4OWFi$rTxGBtjq5II2cJ/DCFK+LSUOdHqJSN8ny3wt4ln+A/s=",
        "$2b$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIr",
        "$2b$31$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW",
        "$2x$04$abcdefghijklmnopqrstuu2r9OfJnfCsdneAXAGHnS4UpFFP8WIrW",
        "$argon2id$v=19$m=65536,t=2,p=1$c2FsdA$aGFzaA",
        "$argon2id$v=19$m=9999999,t=2,p=1$MDEyMzQ1Njc4OTAxMjM0NQ$MDEyMzQ1Njc4OTAxMjM0NQ",
        "$argon2id$v=19$m=65536,t=2,p=17$MDEyMzQ1Njc4OTAxMjM0NQ$MDEyMzQ1Njc4OTAxMjM0NQ",
        "$argon2i$v=19$m=65536,t=2,p=1$MDEyMzQ1Njc4OTAxMjM0NQ$MDEyMzQ1Njc4OTAxMjM0NQ",
    };
    char longer[2 * PWHASH_TEXT_MAX];
    (void)state;
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        if (!pwhash_judge(wrong[i]))
            fail_msg("taken: %s", wrong[i]);
    memset(longer, 'a', sizeof longer);
    memcpy(longer, "$7$101$", 7);
    longer[sizeof longer - 1] = 0;
    assert_non_null(pwhash_judge(longer));
}

/* `expected` may be NULL. */
static void verifier_check(const char *hash, const char *expected)
{
    char *verifier = stored_hash_verifier(hash);
    assert_true(stored_hash_verify(hash, bytes_str("secret")));
    assert_true(stored_hash_verifier_is_valid(verifier));
    assert_true(stored_hash_verify(verifier, bytes_str("secret")));
    assert_false(stored_hash_verify(verifier, bytes_str("secrets")));
    assert_false(stored_hash_verify(verifier, bytes_of("secret\0", 7)));
    assert_false(stored_hash_verify(verifier, bytes_of(NULL, 0)));
    if (expected)
        assert_string_equal(verifier, expected);
    free(verifier);
}

/* Sessions store these texts. */
static void a_verifier_fits_the_password_of_its_hash(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof hashes / sizeof hashes[0]; i++)
        verifier_check(hashes[i], NULL);
    verifier_check(hashes[3], "scram$sha256$4096$303132333435363738396162$6d82bf9c");
    verifier_check(hashes[5], "short$sha512$$303132333435363738396162$a845e2a5");
    verifier_check("digest$plain$$$736563726574", "short$sha256$$$2bb80d53");
    verifier_check("digest$md5$61$$ca0592699869b673cb281e4966372494", "short$md5$61$$ca059269");
    verifier_check("pbkdf2$sha$2$61$4dd8d600c3f3a41399ae2c582c394e489ee4f442",
                   "pbkdf2$sha$2$61$4dd8d600c3f3a413");
}

static void a_damaged_verifier_is_not_valid(void **state)
{
    static const char *const damaged[] = {"",
                                          "$",
                                          "0123abcd",
                                          "short$sha256$$$",
                                          "short$plain$$$2bb80d53",
                                          "pbkdf2$sha$2$61$",
                                          "pbkdf2$sha$0$61$0011223344556677",
                                          "scram$sha256$99999999999$61$00112233"};
    (void)state;
    for (size_t i = 0; i < sizeof damaged / sizeof *damaged; i++)
        assert_false(stored_hash_verifier_is_valid(damaged[i]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(hashes_of_others_are_checked),
        cmocka_unit_test(own_hashes_are_checked),
        cmocka_unit_test(digests_are_hardened),
        cmocka_unit_test(what_is_no_hash_is_refused),
        cmocka_unit_test(a_verifier_fits_the_password_of_its_hash),
        cmocka_unit_test(a_damaged_verifier_is_not_valid),
    };
    return sodium_init() < 0 || cmocka_run_group_tests(tests, NULL, NULL);
}
