/* SPDX-License-Identifier: Apache-2.0 */

/* Preloaded into the brokers of tests/e2e: a password that would be hashed at Covey's default cost, 64 MB and
 * two passes, is hashed by the same Argon2id at 64 KB and one pass. A hash names its cost, so checking it is
 * cheap too. Any other cost, which a test has configured, stays as it is. */

#include <dlfcn.h>
#include <sodium.h>

typedef int str_alg_fn(char *, const char *, unsigned long long, unsigned long long, size_t, int);

int crypto_pwhash_str_alg(char out[crypto_pwhash_STRBYTES], const char *const passwd,
                          unsigned long long passwdlen, unsigned long long opslimit, size_t memlimit, int alg)
{
    str_alg_fn *real = (str_alg_fn *)dlsym(RTLD_NEXT, "crypto_pwhash_str_alg");
    if (opslimit == crypto_pwhash_OPSLIMIT_INTERACTIVE && memlimit == crypto_pwhash_MEMLIMIT_INTERACTIVE)
        return real(out, passwd, passwdlen, 1, (size_t)64 * 1024, alg);
    return real(out, passwd, passwdlen, opslimit, memlimit, alg);
}

int crypto_pwhash_str(char out[crypto_pwhash_STRBYTES], const char *const passwd,
                      unsigned long long passwdlen, unsigned long long opslimit, size_t memlimit)
{
    return crypto_pwhash_str_alg(out, passwd, passwdlen, opslimit, memlimit, crypto_pwhash_ALG_DEFAULT);
}
