/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/accounts.h"
#include "node/admin/api_parts.h"
#include "node/admin/command.h"
#include "node/admin/command/transfer.h"
#include "node/admin/kit/act.h"
#include "node/admin/replica/left_out.h"
#include "node/admin/rules/export_secrets.h"
#include "node/admin/switches/switch_table.h"
#include "node/core/retain/state.h"
#include "node/io/devices/registry.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"
#include "proto/mqtt/msg.h"
#include "storage/walk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

/* `covey ctl export` and `import`: what takes a node's data to another machine. Both work in pieces on the
 * admin thread, which alone touches the file. */

enum { PIECE_BYTES = 1 << 20, PIECE_ENTRIES = 1000, PROGRESS_MS = 10000 };
enum phase {
    EXPORT_RETAINED,
    EXPORT_DELAYED,
    EXPORT_BANS,
    EXPORT_USERS,
    EXPORT_DEVICES = EXPORT_USERS + ACCOUNT_KINDS,
    EXPORT_SWITCHES,
    EXPORT_END
};

struct transfer {
    struct dump_writer out;
    struct dump_reader in;
    struct transfer_batch batch;
    struct transfer_counts counts; /* written, or found by the check */
    struct export_secrets secrets;
    char *path;
    enum phase phase;
    size_t piece_bytes;
    bool is_out; /* the file is being written: it goes when it is not finished */
    bool is_checked;
};

void transfer_free(struct transfer *t)
{
    if (!t)
        return;
    dump_abandon(&t->out);
    dump_close(&t->in);
    if (t->is_out)
        unlink(t->path);
    text_fini(&t->batch.kept);
    export_secrets_fini(&t->secrets);
    free(t->path);
    free(t);
}

static struct transfer *transfer_new(struct call *c)
{
    struct transfer *t = mem_zalloc(sizeof *t);
    t->path = mem_dup(c->args[0], strlen(c->args[0]));
    c->transfer = t;
    return t;
}

/* The second word of the call, if there is one. False: said what is wrong with it. */
static bool passphrase_read(struct call *c)
{
    struct file_fault fault = {""};
    if (c->args_n < 2 || export_secrets_load(&c->transfer->secrets, c->args[1], &fault))
        return true;
    c->status = 1;
    text_escaped(&c->out, bytes_str(fault.text), "");
    text_add(&c->out, ".\n");
    return false;
}

static void fail(struct call *c, const char *what)
{
    c->status = 1;
    text_escaped(&c->out, bytes_str(c->transfer->path), "");
    text_printf(&c->out, ": %s.\n", what);
}

static void counts_put(struct text *out, const char *verb, const struct transfer_counts *n)
{
    text_printf(out,
                "%s: %llu retained messages, %llu delayed messages, %llu bans, %llu users, %llu API keys",
                verb, (unsigned long long)n->of[DUMP_RETAINED], (unsigned long long)n->of[DUMP_DELAYED],
                (unsigned long long)n->of[DUMP_BANS], (unsigned long long)n->of[DUMP_USER],
                (unsigned long long)n->of[DUMP_KEY]);
    if (n->of[DUMP_RULE] + n->of[DUMP_CONNECTOR] + n->of[DUMP_ACTION])
        text_printf(out, ", %llu rules, %llu connectors, %llu actions", (unsigned long long)n->of[DUMP_RULE],
                    (unsigned long long)n->of[DUMP_CONNECTOR], (unsigned long long)n->of[DUMP_ACTION]);
    if (n->of[DUMP_DEVICE])
        text_printf(out, ", %llu users and rules of devices", (unsigned long long)n->of[DUMP_DEVICE]);
    if (n->of[DUMP_SOURCE])
        text_printf(out, ", %llu sources", (unsigned long long)n->of[DUMP_SOURCE]);
    if (n->of[DUMP_SWITCH])
        text_printf(out, ", %llu switches that are on", (unsigned long long)n->of[DUMP_SWITCH]);
    text_add(out, "\n");
}

/* Who waits for a large file sees that it goes on. */
static void progress_put(struct call *c, const char *verb, uint64_t messages)
{
    uint64_t now = mono_ms();
    if (!c->waiting.told_ms)
        c->waiting.told_ms = now;
    if (now - c->waiting.told_ms < PROGRESS_MS)
        return;
    c->waiting.told_ms = now;
    text_printf(&c->out, "%s %llu retained messages so far\n", verb, (unsigned long long)messages);
}

/* ---- export --------------------------------------------------------------------------------------- */

static void entry_write(struct transfer *t, enum dump_type type, struct bytes a, struct bytes b)
{
    dump_put(&t->out, type, a, b);
    t->counts.of[type] += type != DUMP_BANS;
    t->piece_bytes += a.n + b.n;
}

/* What the node itself publishes is not taken along. */
static bool retained_write(void *arg, struct bytes topic, struct bytes record)
{
    struct transfer *t = arg;
    if (!bytes_starts(topic, bytes_str("$SYS/")))
        entry_write(t, DUMP_RETAINED, record, bytes_of(NULL, 0));
    return t->piece_bytes < PIECE_BYTES;
}

/* Records of a table whose keys begin so, from behind the last one on. True: there are more. */
static bool records_write(struct call *c, enum store_table table, struct bytes prefix,
                          void (*fn)(struct transfer *t, struct bytes key, struct bytes value))
{
    struct retained_walk *w = &c->listing.retained;
    struct transfer *t = c->transfer;
    struct store_walk at = {
        .reader = w->reader, .table = table, .prefix = prefix, .behind = bytes_of(w->key, w->key_n)};
    bool more = false;
    if (store_read_begin(w->reader) != OK) {
        t->out.failed = ERR_IO;
        return false;
    }
    for (unsigned entries = 0; store_walk_next(&at); entries++) {
        more = entries == PIECE_ENTRIES || t->piece_bytes >= PIECE_BYTES;
        if (more)
            break;
        memcpy(w->key, at.key.p, at.key.n);
        w->key_n = at.key.n;
        if (at.result == OK)
            fn(t, at.key, at.value);
    }
    store_read_end(w->reader);
    return more;
}

static void delayed_write(struct transfer *t, struct bytes key, struct bytes value)
{
    if (key.n == DELAYED_KEY_N)
        entry_write(t, DUMP_DELAYED, key, value);
}

/* From EXPORT_USERS on the phases are in the order of enum account_kind. */
static enum account_kind phase_kind(const struct transfer *t)
{
    return (enum account_kind)(t->phase - EXPORT_USERS);
}

static void account_write(struct transfer *t, struct bytes key, struct bytes value)
{
    enum account_kind kind = phase_kind(t);
    uint32_t n = (uint32_t)strlen(account_prefix(kind));
    struct text entry = {0};
    text_append(&entry, bytes_of(key.p + n, key.n - n));
    text_append(&entry, bytes_of("", 1));
    if (kind == ACCOUNT_CONNECTOR || kind == ACCOUNT_ACTION)
        export_secrets_seal(&t->secrets, value, &entry);
    else
        text_append(&entry, value);
    entry_write(t, (enum dump_type)(DUMP_USER + kind), bytes_of(entry.p, entry.n), bytes_of(NULL, 0));
    text_fini(&entry);
}

static void device_write(struct transfer *t, struct bytes key, struct bytes value)
{
    struct text entry = {0};
    uint32_t n = registry_prefix().n;
    text_append(&entry, bytes_of(key.p + n, key.n - n));
    text_append(&entry, bytes_of("", 1));
    if (!registry_entry_is_gone(value))
        entry_write(t, DUMP_DEVICE, bytes_of(entry.p, entry.n), value);
    text_fini(&entry);
}

static bool bans_write(struct call *c)
{
    struct transfer *t = c->transfer;
    struct rpc_buf buf = {0};
    bool more = act_bans_list(c->env->conf.io, &c->listing.place, &buf);
    if (buf.n && transfer_check(DUMP_BANS, rpc_buf_bytes(&buf), &t->counts))
        entry_write(t, DUMP_BANS, rpc_buf_bytes(&buf), bytes_of(NULL, 0));
    rpc_buf_fini(&buf);
    return more;
}

/* A piece of the phase; false: it is over. */
static bool phase_run(struct call *c)
{
    static const uint8_t first = 0;
    switch ((int)c->transfer->phase) {
    case EXPORT_RETAINED:
        return retained_walk_piece(&c->listing.retained, bytes_of(NULL, 0), retained_write, c->transfer);
    case EXPORT_DELAYED:
        return records_write(c, STORE_DELAYED, bytes_of(&first, 1), delayed_write);
    case EXPORT_BANS:
        return bans_write(c);
    case EXPORT_DEVICES:
        return records_write(c, STORE_META, registry_prefix(), device_write);
    case EXPORT_SWITCHES:
        for (enum device_switch s = 0; s < SWITCHES; s++)
            if (switch_is_on(c->env, s))
                entry_write(c->transfer, DUMP_SWITCH, bytes_str(switch_name(s)), bytes_of(NULL, 0));
        return false;
    default:
        return records_write(c, STORE_META, bytes_str(account_prefix(phase_kind(c->transfer))),
                             account_write);
    }
}

static void export_report(struct call *c)
{
    const struct transfer *t = c->transfer;
    counts_put(&c->out, "Exported", &t->counts);
    if (t->secrets.lost)
        text_printf(&c->out,
                    "Left out: %u passwords of connectors and actions. A file with a passphrase takes them "
                    "along: export <file> <passphrase file>\n",
                    t->secrets.lost);
}

static bool export_produce(struct call *c)
{
    struct transfer *t = c->transfer;
    t->piece_bytes = 0;
    if (!phase_run(c)) {
        c->listing.retained.key_n = 0;
        t->phase++;
    }
    progress_put(c, "Exported", t->counts.of[DUMP_RETAINED]);
    if (t->phase != EXPORT_END && !t->out.failed)
        return true;
    enum err e = dump_finish(&t->out);
    t->is_out = e != OK;
    if (e != OK)
        fail(c, errno ? strerror(errno) : "The store cannot be read");
    else
        export_report(c);
    return false;
}

static void export(struct call *c)
{
    struct transfer *t = transfer_new(c);
    if (!passphrase_read(c))
        return;
    enum err e = dump_create(&t->out, t->path);
    t->is_out = e == OK;
    if (e == ERR_EXISTS)
        fail(c, "There is such a file already");
    else if (e != OK)
        fail(c, strerror(errno));
    else if (retained_walk_begin(&c->listing.retained, c->env->conf.store) != OK)
        fail(c, "The store cannot be read");
    else
        c->produce = export_produce;
}

/* ---- import --------------------------------------------------------------------------------------- */

static const char *err_text(enum err e)
{
    switch (e) {
    case ERR_INVALID:
        return "This is no file that covey ctl export has written";
    case ERR_VERSION:
        return "It was written by a version of Covey that this one does not read";
    case ERR_CORRUPT:
        return "It is damaged; nothing was imported";
    case ERR_NOMEM:
        return "There is not enough memory";
    default:
        return strerror(errno);
    }
}

static bool file_open(struct call *c)
{
    struct transfer *t = c->transfer;
    struct stat st;
    int fd = open(t->path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        fail(c, strerror(errno));
        if (fd >= 0)
            close(fd);
        return false;
    }
    FILE *file = S_ISREG(st.st_mode) ? fdopen(fd, "r") : NULL;
    if (!file) {
        close(fd);
        fail(c, "This is no file that covey ctl export has written");
        return false;
    }
    enum err e = dump_open(&t->in, file, (uint64_t)st.st_size);
    if (e != OK)
        fail(c, err_text(e));
    return e == OK;
}

/* The entry as this node keeps it, in *out. False: its secrets cannot be opened. */
static bool secrets_open(struct call *c, enum dump_type type, struct bytes entry, struct text *out)
{
    const uint8_t *end = memchr(entry.p, 0, entry.n); /* transfer_check() has seen it */
    uint32_t n = (uint32_t)(end - entry.p) + 1;
    enum account_kind kind = type == DUMP_CONNECTOR ? ACCOUNT_CONNECTOR : ACCOUNT_ACTION;
    const json_t *here = c->env->accounts ? accounts_all(c->env->accounts, kind) : NULL;
    text_append(out, bytes_of(entry.p, n));
    return export_secrets_unseal(&c->transfer->secrets, bytes_of(entry.p + n, entry.n - n),
                                 json_object_get(here, (const char *)entry.p), out);
}

static bool has_secrets(enum dump_type type)
{
    return type == DUMP_CONNECTOR || type == DUMP_ACTION;
}

static bool secrets_check(struct call *c, enum dump_type type, struct bytes entry)
{
    struct text unused = {0};
    bool is_good = secrets_open(c, type, entry, &unused);
    text_fini(&unused);
    return is_good;
}

/* OK: there is more. */
static enum err check_piece(struct call *c)
{
    struct transfer *t = c->transfer;
    enum dump_type type;
    struct bytes entry;
    size_t bytes = 0;
    for (unsigned i = 0; i < PIECE_ENTRIES && bytes < PIECE_BYTES; i++) {
        enum err e = dump_next(&t->in, &type, &entry);
        if (e != OK)
            return e;
        if (!transfer_check(type, entry, &t->counts))
            return ERR_CORRUPT;
        if (has_secrets(type) && !secrets_check(c, type, entry))
            return ERR_DENIED;
        bytes += entry.n;
    }
    return OK;
}

/* False: it is time for transfer_apply(). */
static bool entry_take(struct call *c, enum dump_type type, struct bytes entry)
{
    struct text whole = {0};
    if (!has_secrets(type))
        return transfer_add(&c->transfer->batch, type, entry);
    (void)secrets_open(c, type, entry, &whole);
    bool is_small = transfer_add(&c->transfer->batch, type, bytes_of(whole.p, whole.n));
    text_fini(&whole);
    return is_small;
}

static enum err apply_piece(struct call *c)
{
    struct transfer *t = c->transfer;
    enum dump_type type;
    struct bytes entry;
    enum err e;
    struct transfer_counts unused = {0};
    do {
        e = dump_next(&t->in, &type, &entry);
        /* The file may have changed since the check. */
        if (e == OK && !transfer_check(type, entry, &unused))
            e = ERR_CORRUPT;
    } while (e == OK && entry_take(c, type, entry));
    if (e != OK && e != ERR_NOTFOUND)
        return e;
    return transfer_apply(&t->batch, c->env->conf.io) == RC_SUCCESS ? e : ERR_NOSPC;
}

static void import_report(struct call *c, enum err e)
{
    const struct transfer_counts *n = &c->transfer->batch.counts;
    if (c->env->accounts)
        accounts_read_again(c->env->accounts);
    if (n->of[DUMP_DEVICE] && c->env->api)
        devices_load_imported(c->env->api->devices, c->env->conf.store);
    else if (n->of[DUMP_DEVICE] && registry_load(c->env->conf.registry, c->env->conf.store) == OK)
        registry_rules_set(c->env->conf.registry, c->env->conf.acl_file, c->env->conf.log);
    if (n->of[DUMP_SWITCH] && c->env->switches)
        switch_table_load_imported(c->env->switches);
    if (c->env->api)
        replica_compare(c->env->api->replica);
    counts_put(&c->out, "Imported", n);
    if (n->over)
        text_printf(&c->out, "Left out: %llu whose time is over\n", (unsigned long long)n->over);
    if (c->transfer->secrets.lost)
        text_printf(&c->out,
                    "Lacking: %u passwords of connectors and actions, which are not in the file: enter them "
                    "in the dashboard\n",
                    c->transfer->secrets.lost);
    if (n->refused) {
        c->status = 1;
        text_printf(&c->out, "Refused by the limits of this node: %llu\n", (unsigned long long)n->refused);
    }
    if (n->of[DUMP_SWITCH] && !c->env->switches)
        call_fail(
            c, "The switches need the HTTP API, which is off on this node: set built_in_database instead.");
    if (e == ERR_NOSPC)
        call_fail(c, "That is not all: the store cannot be written.");
    else if (e != ERR_NOTFOUND)
        call_fail(c, "That is not all: the file has changed while it was read.");
}

static bool import_produce(struct call *c)
{
    struct transfer *t = c->transfer;
    enum err e = t->is_checked ? apply_piece(c) : check_piece(c);
    progress_put(c, t->is_checked ? "Imported" : "Checked",
                 t->is_checked ? t->batch.counts.of[DUMP_RETAINED] : t->counts.of[DUMP_RETAINED]);
    if (e == OK)
        return true;
    if (t->is_checked) {
        import_report(c, e);
        return false;
    }
    if (e != ERR_NOTFOUND) {
        fail(c, e != ERR_DENIED ? err_text(e)
                : c->args_n < 2 ? "Its passwords are sealed: import <file> <passphrase file>"
                                : "Its passwords are sealed with another passphrase");
        return false;
    }
    t->is_checked = true;
    t->secrets.lost = 0;
    dump_close(&t->in);
    return file_open(c);
}

static void import(struct call *c)
{
    transfer_new(c);
    if (c->args_n < 2)
        (void)left_out_passphrase_load(&c->env->conf, &c->transfer->secrets);
    if (passphrase_read(c) && file_open(c))
        c->produce = import_produce;
}

const struct command commands_transfer[] = {
    {"export", NULL, "<file> [<passphrase file>]",
     "Back up retained and delayed messages, bans, users, API keys and rules to a new file", 1, 2,
     COMMAND_CHANGES, export},
    {"import", NULL, "<file> [<passphrase file>]", "Restore such a backup; a damaged file changes nothing", 1,
     2, COMMAND_CHANGES | COMMAND_REPLICATES, import},
    {"data", "export", "<file> [<passphrase file>]", "Same as export", 1, 2, COMMAND_CHANGES, export},
    {"data", "import", "<file> [<passphrase file>]", "Same as import", 1, 2,
     COMMAND_CHANGES | COMMAND_REPLICATES, import},
    {0},
};
