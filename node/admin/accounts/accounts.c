/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/accounts/accounts.h"

#include "node/admin/accounts/first_user.h"
#include "node/admin/accounts/account_store.h"
#include "node/kit/hlc.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <stdlib.h>

struct accounts {
    struct admin_env *env;
    struct offload *offload;
    struct account_table table;
    struct changes changes;
    void (*watch)(void *ctx, const struct account_table *t); /* NULL: nobody */
    void *watch_ctx;
};

static void settle(struct accounts *a)
{
    char before[ACCOUNT_NAME_MAX + 1];
    memcpy(before, a->table.saved, sizeof before);
    account_table_settle(&a->table);
    if (*a->table.saved && strcmp(before, a->table.saved) != 0)
        LOG(a->env->conf.log, LOG_WARNING, "api last administrator taken back name=%s", a->table.saved);
    if (a->watch)
        a->watch(a->watch_ctx, &a->table);
}

/* ---- reading the store ---------------------------------------------------------------------------- */

/* A record of a version that kept them per node: as old as it is. One whose password is still that of the
 * first start can only be the first user. */
static void stamp_complete(enum account_kind kind, json_t *record)
{
    int64_t made_ms = json_int(record, "created_at", 0);
    uint64_t stamp = made_ms > 0 ? (uint64_t)made_ms << HLC_SHIFT : 1;
    if (json_object_get(record, "stamp"))
        return;
    json_put(record, "stamp", json_of_u64(stamp < HLC_STAMP_MAX ? stamp : 1));
    json_put(record, "node", json_integer(0));
    if (kind != ACCOUNT_USER)
        return;
    json_put(record, "since", json_incref(json_object_get(record, "stamp")));
    if (json_bool(record, "must_change", false))
        json_put(record, "first", json_true());
}

struct loading {
    struct store_reader *reader;
    json_t *news;            /* items for the other nodes */
    struct change *imported; /* takes the lineages of imported records; NULL: the start of the node */
};

static void version_load(struct accounts *a, enum account_kind kind, const char *name, json_t *record,
                         struct loading *l)
{
    struct account_version v = {.record = json_incref(record)};
    if (l->imported) {
        v.lineage = account_lineage_make(account_table_version(&a->table, kind, name), record);
        account_lineage_store(&l->imported->batch, kind, name, v);
    } else {
        v.lineage = account_lineage_load(l->reader, kind, name, record);
    }
    json_push(l->news, account_item(kind, name, v));
    account_table_put(&a->table, kind, name, v);
}

static void record_load(struct accounts *a, enum account_kind kind, struct bytes name, struct bytes value,
                        struct loading *l)
{
    char text[ACCOUNT_NAME_MAX + 1] = "";
    json_t *record = value.n ? json_loadb((const char *)value.p, value.n, 0, NULL) : NULL;
    if (json_is_object(record))
        stamp_complete(kind, record);
    if (name.n && name.n <= ACCOUNT_NAME_MAX && account_is_whole(kind, record)) {
        memcpy(text, name.p, name.n);
        node_stamp_see(a->env->conf.node, (uint64_t)json_int(record, "stamp", 1));
        if (account_table_is_behind(&a->table, kind, text, record))
            version_load(a, kind, text, record, l);
    } else {
        LOG(a->env->conf.log, LOG_ERROR, "api account damaged kind=%s", account_kind_name(kind));
    }
    json_decref(record);
}

static void kind_load(struct accounts *a, enum account_kind kind, const char *prefix, struct loading *l)
{
    struct store_walk w = {.reader = l->reader, .table = STORE_META, .prefix = bytes_str(prefix)};
    while (store_walk_next(&w))
        record_load(a, kind, bytes_of(w.key.p + w.prefix.n, w.key.n - w.prefix.n), w.value, l);
}

/* The others are told of what is new. */
static bool all_load(struct accounts *a, struct change *imported)
{
    struct loading l = {.imported = imported};
    if (store_look_begin(&l.reader, a->env->conf.store) != OK)
        return false;
    l.news = json_array();
    for (int k = 0; k < ACCOUNT_KINDS; k++) {
        kind_load(a, (enum account_kind)k, account_prefix((enum account_kind)k), &l);
        kind_load(a, (enum account_kind)k, account_gone_prefix((enum account_kind)k), &l);
    }
    store_look_end(l.reader);
    settle(a);
    if (a->changes.tell)
        a->changes.tell(a->changes.tell_ctx, l.news, NULL, NULL);
    else
        json_decref(l.news);
    return true;
}

/* NULL: somebody has chosen a password. */
static const json_t *first_user(const struct accounts *a)
{
    return account_table_first(&a->table);
}

/* ---- writing it ----------------------------------------------------------------------------------- */

/* Stores what the table has of the name now. */
static void version_store(const struct accounts *a, struct store_batch *batch, enum account_kind kind,
                          const char *name)
{
    struct account_version v = account_table_version(&a->table, kind, name);
    account_record_store(batch, kind, name, v.record);
    account_lineage_store(batch, kind, name, v);
}

static void name_forget(struct accounts *a, struct store_batch *batch, enum account_kind kind,
                        const char *name)
{
    account_table_put(&a->table, kind, name, (struct account_version){0});
    version_store(a, batch, kind, name);
}

/* It could not be stored, and nothing has come since. */
static void on_revert(void *ctx, const json_t *now, const json_t *before)
{
    struct accounts *a = ctx;
    const char *name = json_str(now, "name");
    struct account_version past = account_item_version(before);
    enum account_kind kind;
    if (!account_kind_parse(&kind, json_str(now, "kind")) ||
        account_table_get(&a->table, kind, name) != json_object_get(now, "record"))
        return;
    account_table_put(&a->table, kind, name,
                      (struct account_version){json_incref(past.record), json_incref(past.lineage)});
    settle(a);
}

static bool has_hash_of(const json_t *record, const json_t *other)
{
    const char *hash = json_str(record, "hash"), *theirs = json_str(other, "hash");
    return hash && theirs && strcmp(hash, theirs) == 0;
}

/* The password of the first start goes when another one is stored. */
static void on_stored(void *ctx, const json_t *now, const json_t *before)
{
    const struct accounts *a = ctx;
    bool is_admin = strcmp(json_str(now, "kind"), account_kind_name(ACCOUNT_USER)) == 0 &&
                    strcmp(json_str(now, "name"), "admin") == 0;
    if (is_admin && !has_hash_of(json_object_get(now, "record"), json_object_get(before, "record")) &&
        !first_user(a))
        first_user_file_remove(&a->env->conf);
}

static void submit(struct accounts *a, struct change *c, void (*done)(void *arg, enum err result), void *arg)
{
    char oldest[ACCOUNT_NAME_MAX + 1];
    for (int k = 0; k < ACCOUNT_KINDS; k++)
        while (account_table_trim(&a->table, (enum account_kind)k, oldest))
            version_store(a, &c->batch, (enum account_kind)k, oldest);
    change_submit(c, done, arg);
}

static void put(struct accounts *a, enum account_kind kind, const char *name, json_t *record,
                void (*done)(void *arg, enum err result), void *arg)
{
    struct change *c = change_new(&a->changes);
    struct account_version before = account_table_version(&a->table, kind, name), now = {.record = record};
    if (!json_bool(record, "first", false)) /* the user of a first start gives way as a whole */
        now.lineage = account_lineage_make(before, record);
    change_add(c, account_item(kind, name, now), before.record ? account_item(kind, name, before) : NULL);
    account_table_put(&a->table, kind, name, now);
    version_store(a, &c->batch, kind, name);
    settle(a);
    submit(a, c, done, arg);
}

/* ---- the first user ------------------------------------------------------------------------------- */

struct first_job {
    struct accounts *a;
    char *salt, *hash;
    bool is_written;
};

static void first_work(void *arg)
{
    struct first_job *j = arg;
    j->is_written = first_user_file_write(&j->a->env->conf, j->salt, j->hash);
}

static void first_done(void *arg)
{
    struct first_job *j = arg;
    const json_t *user = first_user(j->a);
    if (!user) /* a password has been chosen meanwhile */
        first_user_file_remove(&j->a->env->conf);
    else if (!account_configured_name(user))
        LOG(j->a->env->conf.log, LOG_NOTICE, "api first user is of another node password_file_%s",
            j->is_written ? "written" : "there");
    free(j->salt);
    free(j->hash);
    free(j);
}

/* The file says what the table says: before is the hash that it was made for, "" : none. */
static void first_user_follow(struct accounts *a, const char *before)
{
    const json_t *user = first_user(a);
    const char *salt = json_str(user, "salt"), *hash = json_str(user, "hash");
    if (!admin_has_http(&a->env->conf) && user) /* nobody logs in here */
        return;
    if (!user) { /* an import may have brought back the same password */
        const char *now = json_str(account_find(a, ACCOUNT_USER, "admin"), "hash");
        if (*before && (!now || strcmp(now, before) != 0))
            first_user_file_remove(&a->env->conf);
        return;
    }
    if (strcmp(hash, before) == 0)
        return;
    struct first_job *j = mem_zalloc(sizeof *j);
    *j = (struct first_job){
        .a = a, .salt = mem_dup(salt ? salt : "", salt ? strlen(salt) : 0), .hash = mem_text(hash)};
    if (!offload_run(a->offload, first_work, first_done, j))
        first_work(j), first_done(j);
}

static char *first_hash(const struct accounts *a)
{
    const char *hash = json_str(first_user(a), "hash");
    return mem_dup(hash ? hash : "", hash ? strlen(hash) : 0);
}

/* Any other user ends the first one. One with a configured password is in use, so it becomes an ordinary user
 * instead. It keeps its stamp, and so ranks below a change that another node has made to it meanwhile. */
static void configured_user_keep(struct accounts *a)
{
    json_t *first = json_incref(account_table_first(&a->table));
    const char *name = account_configured_name(first);
    if (name) {
        struct change *c = change_new(&a->changes);
        name_forget(a, &c->batch, ACCOUNT_USER, "admin");
        if (!account_table_get(&a->table, ACCOUNT_USER, name)) {
            const struct account_version kept = {.record = json_copy(first)};
            account_first_fields_del(kept.record);
            /* A failure of the store does not revert it. */
            change_add(c, account_item(ACCOUNT_USER, name, kept), account_item(ACCOUNT_USER, name, kept));
            account_table_put(&a->table, ACCOUNT_USER, name, kept);
            version_store(a, &c->batch, ACCOUNT_USER, name);
        }
        settle(a);
        submit(a, c, NULL, NULL);
    }
    json_decref(first);
}

static void first_user_begin(struct accounts *a)
{
    struct node *node = a->env->conf.node;
    const json_t *users = a->table.all[ACCOUNT_USER];
    bool was_there = json_object_size(users) + json_object_size(a->table.gone[ACCOUNT_USER]) > 0;
    if (was_there) {
        if (account_table_first_is_over(&a->table)) /* the node has stopped during an import */
            configured_user_keep(a);
        if (json_str(first_user(a), "salt") && !first_user_file_exists(&a->env->conf))
            first_user_follow(a, "");
        return;
    }
    json_t *user = first_user_make(&a->env->conf, node_stamp(node, own_now_ms()), node_tag(node) >> 1);
    if (user)
        put(a, ACCOUNT_USER, "admin", user, NULL, NULL);
}

void accounts_first_user_renew(struct accounts *a)
{
    json_t *user = json_deep_copy(first_user(a));
    if (!user)
        return;
    json_put(user, "stamp", json_of_u64(node_stamp(a->env->conf.node, own_now_ms())));
    put(a, ACCOUNT_USER, "admin", user, NULL, NULL);
}

/* ---- changes -------------------------------------------------------------------------------------- */

/* Somebody goes on with the users as they are: who was taken back stays, whoever comes. */
static void saved_keep(struct accounts *a, const char *changed)
{
    char name[ACCOUNT_NAME_MAX + 1];
    memcpy(name, a->table.saved, sizeof name);
    if (*name && strcmp(name, changed) != 0)
        account_put(a, ACCOUNT_USER, name,
                    json_copy((json_t *)(uintptr_t)account_find(a, ACCOUNT_USER, name)), NULL, NULL);
}

void account_put(struct accounts *a, enum account_kind kind, const char *name, json_t *record,
                 void (*done)(void *arg, enum err result), void *arg)
{
    struct node *node = a->env->conf.node;
    if (kind == ACCOUNT_USER) {
        configured_user_keep(a);
        saved_keep(a, name);
        account_first_fields_del(record);
    }
    uint64_t stamp = node_stamp(node, own_now_ms()), tag = node_tag(node) >> 1;
    const json_t *now = account_find(a, kind, name);
    const char *hash = json_str(now, "hash"), *next = json_str(record, "hash");
    if (record) {
        json_put(record, "stamp", json_of_u64(stamp));
        json_put(record, "node", json_of_u64(tag));
        if (kind == ACCOUNT_USER && (!hash || strcmp(hash, next) != 0))
            json_put(record, "since", json_of_u64(stamp));
    } else {
        record = account_tombstone(stamp, tag);
    }
    if (kind == ACCOUNT_USER)
        account_past_keep(record, now ? now : account_table_get(&a->table, kind, name));
    put(a, kind, name, record, done, arg);
}

bool accounts_last_admin_is(const struct accounts *a, const json_t *user)
{
    unsigned n = 0;
    const char *name;
    json_t *other;
    json_object_foreach ((json_t *)(uintptr_t)accounts_all(a, ACCOUNT_USER), name, other)
        n += account_is_admin(other);
    return account_is_admin(user) && n == 1;
}

static void item_merge(struct accounts *a, const json_t *item, struct change *c)
{
    const char *name = json_str(item, "name");
    json_t *record = json_object_get(item, "record");
    enum account_kind kind;
    if (!account_kind_parse(&kind, json_str(item, "kind")) || !name || !*name ||
        strlen(name) > ACCOUNT_NAME_MAX || !account_is_whole(kind, record))
        return;
    node_stamp_see(a->env->conf.node, (uint64_t)json_int(record, "stamp", 1));
    struct merge_effect merged = account_table_merge(&a->table, kind, name, account_item_version(item));
    if (merged.is_changed)
        version_store(a, &c->batch, kind, name);
    if (merged.is_conflict)
        conflicts_add(&a->env->conflicts, a->env->conf.log, account_kind_name(kind), bytes_str(name));
    if (merged.is_combined) { /* the other nodes get it; a failure of the store does not revert it */
        struct account_version now = account_table_version(&a->table, kind, name);
        node_stamp_see(a->env->conf.node, (uint64_t)json_int(now.record, "stamp", 1));
        change_add(c, account_item(kind, name, now), account_item(kind, name, now));
    }
}

void accounts_merge(struct accounts *a, const json_t *items)
{
    struct change *c = change_new(&a->changes);
    char *first = first_hash(a);
    size_t i;
    json_t *item;
    json_array_foreach ((json_t *)(uintptr_t)items, i, item)
        item_merge(a, item, c);
    settle(a);
    if (account_table_first_is_over(&a->table)) {
        name_forget(a, &c->batch, ACCOUNT_USER, "admin");
        settle(a);
    }
    submit(a, c, NULL, NULL);
    first_user_follow(a, first);
    free(first);
}

void accounts_forget(struct accounts *a)
{
    struct change *c = change_new(&a->changes);
    char *first = first_hash(a), text[LOG_ESCAPED_MAX];
    json_t *items = json_array(), *item;
    size_t i;
    account_table_items(&a->table, items);
    json_array_foreach (items, i, item) {
        const json_t *record = json_object_get(item, "record");
        const char *name = json_str(item, "name");
        enum account_kind kind = ACCOUNT_USER;
        account_kind_parse(&kind, json_str(item, "kind"));
        if (!account_is_gone(record))
            LOG(a->env->conf.log, LOG_NOTICE,
                "api left out kind=%s name=\"%s\" why=\"made before the node joined\"",
                account_kind_name(kind), log_escape(text, bytes_str(name)));
        name_forget(a, &c->batch, kind, name);
    }
    json_decref(items);
    settle(a);
    submit(a, c, NULL, NULL);
    first_user_follow(a, first);
    free(first);
}

/* ---- import --------------------------------------------------------------------------------------- */

void accounts_read_again(struct accounts *a)
{
    char *first = first_hash(a);
    struct change *imported = change_new(&a->changes);
    if (!all_load(a, imported))
        LOG(a->env->conf.log, LOG_ERROR, "api accounts not read");
    change_submit(imported, NULL, NULL);
    if (account_table_first_is_over(&a->table))
        configured_user_keep(a);
    first_user_follow(a, first);
    free(first);
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct accounts *accounts_new(struct admin_env *env, struct offload *offload)
{
    struct accounts *a = mem_zalloc(sizeof *a);
    a->env = env;
    a->offload = offload;
    a->changes = (struct changes){.name = "api account",
                                  .log = env->conf.log,
                                  .writer = env->conf.writer,
                                  .offload = offload,
                                  .revert = on_revert,
                                  .stored = on_stored,
                                  .ctx = a};
    account_table_init(&a->table);
    /* The first user must not take the place of a damaged one. */
    if (all_load(a, NULL) && admin_has_http(&env->conf) && !(env->closes & CLOSES_API))
        first_user_begin(a);
    return a;
}

void accounts_free(struct accounts *a)
{
    if (!a)
        return;
    account_table_fini(&a->table);
    free(a);
}

void accounts_teller_set(struct accounts *a, change_teller_fn *tell, void *ctx)
{
    a->changes.tell = tell;
    a->changes.tell_ctx = ctx;
}

void accounts_watch(struct accounts *a, void (*fn)(void *ctx, const struct account_table *t), void *ctx)
{
    a->watch = fn;
    a->watch_ctx = ctx;
    fn(ctx, &a->table);
}

const struct account_table *accounts_table(const struct accounts *a)
{
    return &a->table;
}

const json_t *accounts_all(const struct accounts *a, enum account_kind kind)
{
    return account_table_now(&a->table, kind);
}

const json_t *account_find(const struct accounts *a, enum account_kind kind, const char *name)
{
    return json_object_get(account_table_now(&a->table, kind), name);
}
