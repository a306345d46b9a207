/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/credentials.h"

#include "node/auth/dialect/dialect.h"
#include "node/kit/merge.h"
#include "proto/base/mem.h"

static uint32_t password_of(const char *hash)
{
    return hash ? (uint32_t)merge_hash(bytes_str(hash)) : 0;
}

struct credential credential_of_file(const char *hash)
{
    return (struct credential){.kind = CREDENTIAL_FILE, .password = password_of(hash)};
}

struct credential credential_of_built_in(const char *hash, uint64_t created)
{
    uint8_t stamp[8];
    be64_put(stamp, created);
    const uint64_t origin = created ? merge_hash(bytes_of(stamp, sizeof stamp)) : 0;
    return (struct credential){.kind = CREDENTIAL_BUILT_IN,
                               .password = password_of(hash),
                               .origin = origin & CREDENTIAL_ORIGIN_MASK};
}

uint32_t credential_origin_of(const char *source)
{
    return merge_hash(bytes_str(source)) & CREDENTIAL_ORIGIN_MASK;
}

struct credential credential_of_source(const char *source, const struct source_user *user)
{
    return (struct credential){.kind = CREDENTIAL_SOURCE,
                               .password = password_of(user->revision),
                               .origin = credential_origin_of(source) & CREDENTIAL_ORIGIN_MASK};
}

char *verifier_of_source(const struct source_user *user)
{
    if (user->hash)
        return stored_hash_verifier(user->hash);
    return user->revision && !user->has_unusable_hash ? mem_text(user->revision) : NULL;
}
