/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/accounts/account_new.h"

#include "node/admin/accounts/account_table.h"
#include "proto/base/clock.h"

#include <sodium.h>

bool account_name_is_good(const char *name)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._@-";
    return *name && strlen(name) <= ACCOUNT_NAME_MAX && name[strspn(name, letters)] == 0;
}

json_t *account_user_new(const char *hash, const char *role, const char *description)
{
    json_t *record = json_object();
    json_put(record, "hash", json_of_str(hash));
    json_put(record, "role", json_of_str(role));
    json_put(record, "description", json_of_str(description));
    json_put(record, "must_change", json_false());
    json_put(record, "created_at", json_of_u64(wall_ms()));
    return record;
}

bool account_hash(char out[ACCOUNT_HASH_MAX], const char *password)
{
    static_assert(ACCOUNT_HASH_MAX >= crypto_pwhash_STRBYTES, "a hash has room");
    return crypto_pwhash_str(out, password, strlen(password), crypto_pwhash_OPSLIMIT_INTERACTIVE,
                             crypto_pwhash_MEMLIMIT_INTERACTIVE) == 0;
}

bool account_verify(const char *hash, const char *password)
{
    char unused[ACCOUNT_HASH_MAX];
    if (hash)
        return crypto_pwhash_str_verify(hash, password, strlen(password)) == 0;
    bool is_made = account_hash(unused, password);
    (void)is_made;
    return false;
}

void account_secret_hash(char out[65], const char *secret)
{
    uint8_t hash[32];
    crypto_generichash(hash, sizeof hash, (const uint8_t *)secret, strlen(secret), NULL, 0);
    sodium_bin2hex(out, 65, hash, sizeof hash);
}
