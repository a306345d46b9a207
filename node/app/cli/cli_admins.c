/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_admins.h"

#include "node/admin/accounts/account_new.h"
#include "node/app/cli/ctl_line.h"
#include "node/app/cli/prompt.h"

#include <sodium.h>
#include <string.h>

/* Devices have the passwords that they have; people choose theirs. */
static const char *hash_make(struct cli_admins *a, const char *password, size_t n)
{
    if (a->memory && !n)
        return "the password must not be empty";
    if (a->memory)
        return crypto_pwhash_str_alg(a->hash, password, n, a->passes, a->memory,
                                     crypto_pwhash_ALG_ARGON2ID13) == 0
                   ? NULL
                   : "there is no memory to hash the password, see authentication.argon2.memory";
    _Static_assert(sizeof a->hash >= ACCOUNT_HASH_MAX, "a hash has room");
    if (n < ACCOUNT_PASSWORD_MIN || n > ACCOUNT_PASSWORD_MAX)
        return "a password has 8 to 128 characters";
    return account_hash(a->hash, password) ? NULL : "there is no memory to hash the password";
}

static const char *password_asked(struct cli_admins *a)
{
    static char password[PROMPT_PASSWORD_MAX + 2];
    size_t n;
    const char *fault = prompt_password(password, &n);
    if (!fault)
        fault = hash_make(a, password, n);
    sodium_memzero(password, sizeof password);
    return fault;
}

/* What main() was given is what others see of this process. */
static const char *password_taken(struct cli_admins *a, const char *word)
{
    size_t n = strlen(word);
    const char *fault = hash_make(a, word, n);
    memset((char *)(uintptr_t)word, '*', n);
    return fault;
}

const char *cli_admins_read(struct cli_admins *a, const struct config *conf, struct ctl_line *line)
{
    struct arguments *args = &line->args;
    const char *typed = args->values_n > 1 ? args->values[1] : "-";
    char unused[ACCOUNT_PASSWORD_MIN * 4 + 1] = "";
    a->memory = line->command->flags & COMMAND_DEVICE_PASSWORD ? conf->auth.argon2_memory : 0;
    a->passes = conf->auth.argon2_passes;
    if (sodium_init() < 0)
        return "no random numbers from the system";
    args->values[1] = a->hash;
    args->values_n += args->values_n == 1;
    for (size_t i = 2; i < args->values_n; i++)
        args->values[i] = *args->values[i] ? args->values[i] : "-"; /* an empty description */
    if (strcmp(typed, "-") != 0)
        return password_taken(a, typed);
    if (!args->is_dry_run)
        return password_asked(a);
    randombytes_buf(unused, sizeof unused - 1); /* a dry run asks for no password */
    return hash_make(a, unused, sizeof unused - 1);
}
