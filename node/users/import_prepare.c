/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/import_prepare.h"

#include "node/users/device_padding.h"
#include "proto/base/textfile.h"

#include <errno.h>
#include <sodium.h>

/* The bytes of a stored user besides its name and hash, the same in the undo log, and the factor for
 * half-empty pages. */
enum { STORED_OVERHEAD_BYTES = 48, UNDO_OVERHEAD_BYTES = 36, STORED_FACTOR = 2 };

/* A dry run has this hash in place of a new one. No password fits it. */
#define DRY_RUN_HASH \
    "$argon2id$v=19$m=8,t=1,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

/* One reading of the file. The first leaves out what is slow to hash, so that a bad file is refused soon. */
struct pass {
    struct import_prepare *of;
    struct user_sort *sort;
    bool hashes;     /* passwords and digests are hashed */
    bool lacks_hash; /* a user needs another pass */
    int error;       /* an errno */
    struct spooled_user last;
    uint32_t users, new_users;
    uint64_t stored_bytes;
};

static bool is_stopped(const struct import_prepare *p)
{
    return __atomic_load_n(&p->is_abandoned, __ATOMIC_RELAXED) ||
           __atomic_load_n(p->is_node_stopping, __ATOMIC_RELAXED);
}

/* False: there is no memory for Argon2id. */
static bool hash_make(struct pass *pass, const struct exported_user *u, char out[REGISTRY_HASH_MAX])
{
    const struct password_cost cost = pass->of->cost;
    if (u->hash || !pass->hashes) {
        pass->lacks_hash |= !u->hash && !pass->of->is_dry_run;
        snprintf(out, REGISTRY_HASH_MAX, "%s", u->hash ? u->hash : pass->of->is_dry_run ? DRY_RUN_HASH : "");
        return true;
    }
    if (u->digest.digest_n)
        return pwdigest_harden(out, &u->digest, cost.passes, cost.memory);
    return crypto_pwhash_str_alg(out, (const char *)u->password.p, u->password.n, cost.passes, cost.memory,
                                 crypto_pwhash_ALG_ARGON2ID13) == 0;
}

static const char *user_take(void *ctx, const struct exported_user *u)
{
    struct pass *pass = ctx;
    struct import_prepare *p = pass->of;
    struct spooled_user spooled = {.line = u->line, .name_n = (uint16_t)u->name.n};
    if (u->hash && strlen(u->hash) >= REGISTRY_HASH_MAX)
        return "too long for a hash";
    if (has_padding(u->name) && !registry_has_user_place(p->conf->registry, u->name))
        return DEVICE_NAME_PADDED;
    spooled.flags = (uint8_t)((u->is_superuser ? SPOOLED_SUPERUSER : 0) |
                              (p->keeps_superusers && !u->has_superuser ? SPOOLED_KEEPS_SUPERUSER : 0));
    bytes_put(spooled.name, u->name);
    pass->error = is_stopped(p) ? ECANCELED : hash_make(pass, u, spooled.hash) ? 0 : ENOMEM;
    spooled.hash_n = (uint8_t)strnlen(spooled.hash, sizeof spooled.hash - 1);
    if (!pass->error)
        pass->error = user_sort_add(pass->sort, &spooled);
    __atomic_store_n(&p->read, ++pass->users, __ATOMIC_RELAXED);
    return pass->error ? "failed" : NULL;
}

static int sorted_take(void *arg, const struct spooled_user *u)
{
    struct pass *pass = arg;
    struct import_prepare *p = pass->of;
    const struct bytes name = bytes_of(u->name, u->name_n);
    if (bytes_eq(name, bytes_of(pass->last.name, pass->last.name_n))) {
        struct file_fault fault;
        file_fault_set(&fault, p->file, u->line > pass->last.line ? u->line : pass->last.line, "the user");
        text_printf(&p->why, "%s \"%.*s\" stands in the file already", fault.text, (int)name.n,
                    (const char *)name.p);
        return EEXIST;
    }
    pass->last = *u;
    const bool is_new = !registry_has_user_place(p->conf->registry, name);
    pass->new_users += is_new;
    /* A user who is there already grows by a lineage. */
    pass->stored_bytes +=
        STORED_FACTOR * (uint64_t)(STORED_OVERHEAD_BYTES + u->name_n + (is_new ? u->hash_n : 0));
    pass->stored_bytes += (uint64_t)(UNDO_OVERHEAD_BYTES + u->name_n + (is_new ? 0 : u->hash_n));
    return is_stopped(p) ? ECANCELED : pass->lacks_hash ? 0 : user_spool_put(&p->spool, u);
}

/* Returns 0, or an errno with the reason in why. */
static int room_check(const struct pass *pass)
{
    struct import_prepare *p = pass->of;
    uint64_t used, max;
    store_usage(p->conf->store, &used, &max);
    if (p->places + pass->new_users > REGISTRY_RECORDS_MAX) {
        text_printf(&p->why, "%s: with these there would be %u users, deleted ones included; the limit is %d",
                    p->file, p->places + pass->new_users, (int)REGISTRY_RECORDS_MAX);
        return E2BIG;
    }
    if (used + pass->stored_bytes <= max)
        return 0;
    text_printf(&p->why,
                "The store has no room for these users: they may need %llu kB, and %llu kB are free.",
                (unsigned long long)pass->stored_bytes >> 10,
                (unsigned long long)(max > used ? max - used : 0) >> 10);
    return ENOSPC;
}

/* Returns 0 or an errno. */
static int pass_run(struct pass *pass)
{
    struct import_prepare *p = pass->of;
    const struct user_list list = {p->file, p->text, p->hash, p->conf->read_user_export, user_take, pass};
    if (!user_list_read(&list, &p->why)) {
        if (pass->error) /* the row is not at fault */
            p->why.n = 0;
        return pass->error ? pass->error : EINVAL;
    }
    p->spool.users = pass->users;
    int error = pass->lacks_hash ? 0 : user_spool_create(&p->spool, p->conf->data_dir);
    if (!error)
        error = user_sort_each(pass->sort, sorted_take, pass);
    return error ? error : room_check(pass);
}

void import_prepare(struct import_prepare *p)
{
    const char *dir = p->conf->data_dir;
    struct pass pass = {0};
    int error = 0;
    do {
        pass = (struct pass){.of = p, .sort = user_sort_new(dir), .hashes = pass.lacks_hash};
        error = pass_run(&pass);
        user_sort_free(pass.sort);
    } while (!error && pass.lacks_hash);
    if (!error)
        error = is_stopped(p)   ? ECANCELED
                : p->is_dry_run ? user_spool_rewind(&p->spool)
                                : user_spool_commit(&p->spool, dir);
    if (!error)
        return;
    user_spool_close(&p->spool, dir);
    p->is_refused = p->why.n && error != ENOSPC;
    if (error == ECANCELED)
        text_add(&p->why, "The import was stopped.");
    else if (!p->why.n)
        text_printf(&p->why, "The users could not be prepared in %s: %s.", dir, strerror(error));
}
