/* SPDX-License-Identifier: Apache-2.0 */
/* `covey restore` and `covey verify-backup`. A restore builds its store in a folder of its own, in one pass,
 * and moves it into the data directory when the whole file has proved sound. */
#include "node/app/cli/cli_command.h"

#include "node/admin/settings/setting_file.h"
#include "node/app/cli/progress.h"
#include "node/app/cli/terminal.h"
#include "node/app/config/folder.h"
#include "node/app/migration.h"
#include "node/backup/missing_access.h"
#include "node/backup/origin.h"
#include "node/backup/restore.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

struct run {
    const char *name; /* of the file, for messages */
    bool has_passphrase;
    struct dump_reader in;
    struct export_secrets secrets;
    struct restore restore;
    struct progress progress;
    struct text origin; /* a line about it; empty for an export */
    struct text notes;  /* for standard error */
    json_t *missing_access;
};

static bool fail(const char *subject, const char *why)
{
    fprintf(stderr, "%s: %s.\n", subject, why);
    return false;
}

/* ---- reading ---- */

static bool input_open(struct run *r, const struct cli *cli)
{
    struct file_fault fault = {""};
    struct stat st;
    if (!cli->args_n)
        return fail("covey", "name the file of the backup, or - for standard input");
    CHECK(sodium_init() >= 0);
    r->has_passphrase = cli->args_n > 1;
    if (r->has_passphrase && !export_secrets_load(&r->secrets, cli->args[1], &fault))
        return fail("covey", fault.text);
    const bool is_stdin = strcmp(cli->args[0], "-") == 0;
    r->name = is_stdin ? "standard input" : cli->args[0];
    FILE *file = is_stdin ? stdin : fopen(r->name, "re");
    if (!file)
        return fail(r->name, strerror(errno));
    const bool has_size = fstat(fileno(file), &st) == 0 && S_ISREG(st.st_mode);
    const enum err e = dump_open(&r->in, file, has_size ? (uint64_t)st.st_size : UINT64_MAX);
    if (e == ERR_VERSION)
        return fail(r->name, "it was written by a version of Covey that this one does not read");
    if (e == OK && cli->pauses_expiry && r->in.version == DUMP_EXPORT)
        return fail(r->name, "--pause-expiry needs a backup: an export does not say when it was made");
    r->restore.pauses_expiry = cli->pauses_expiry;
    return e == OK || fail(r->name, e == ERR_IO ? strerror(errno) : "this is no backup or export of Covey");
}

static void origin_note(struct run *r, struct bytes entry)
{
    char time[TEXT_TIME_N];
    struct backup_origin o;
    CHECK(backup_origin_read(&o, entry));
    migration_restore(&r->restore.batch, &o);
    json_decref(o.defaults);
    r->origin.n = r->notes.n = 0;
    json_object_del(o.lacks, "missing_secrets"); /* the records show that, also in older files */
    backup_lacks_put(&r->notes, o.lacks);
    json_decref(r->missing_access);
    r->missing_access = json_incref(json_object_get(o.lacks, "missing_access"));
    json_decref(o.lacks);
    text_add(&r->origin, o.nodes_n > 1 ? "Backup of the cluster " : "Backup of the node ");
    text_escaped(&r->origin, o.name, "");
    if (o.nodes_n > 1)
        text_printf(&r->origin, " with %u nodes", o.nodes_n);
    text_printf(&r->origin, ", begun at %s\n", text_time(time, o.started_ms));
}

/* is_at_end: all entries were sound, and the checksum was compared. */
static bool read_fail(struct run *r, enum err e, bool is_at_end)
{
    char why[160];
    if (ferror(r->in.file))
        return fail(r->name, strerror(errno));
    if (e == ERR_DENIED)
        return fail(r->name, r->has_passphrase ? "its passwords are sealed with another passphrase"
                                               : "its passwords are sealed: name the passphrase file too");
    if (e != ERR_CORRUPT)
        return fail("The new store cannot be written",
                    e == ERR_NOSPC ? "the disk is full, or storage.map_size is too small" : err_name(e));
    if (is_at_end && !r->in.is_cut)
        return fail(r->name, "it is damaged: its checksum is wrong, or bytes follow its end");
    snprintf(why, sizeof why, "it is %s the record at byte %llu", r->in.is_cut ? "cut off in" : "damaged in",
             (unsigned long long)r->in.offset);
    return fail(r->name, why);
}

static bool entries_take(struct run *r)
{
    enum dump_type type = DUMP_TYPES;
    struct bytes entry;
    enum err e;
    progress_init(&r->progress);
    while ((e = dump_next(&r->in, &type, &entry)) == OK &&
           (e = restore_put(&r->restore, type, entry)) == OK) {
        if (type == DUMP_ORIGIN)
            origin_note(r, entry);
        progress_show(&r->progress, r->in.taken, &r->restore.counts, "");
    }
    progress_end(&r->progress);
    if (e == ERR_NOTFOUND)
        e = restore_finish(&r->restore);
    return e == OK || read_fail(r, e, type == DUMP_END);
}

static void expired_note(struct run *r)
{
    const struct backup_expired *x = &r->restore.counts.tally.expired;
    if (!x->sessions && !x->queued && !x->retained)
        return;
    text_printf(
        &r->notes,
        "Expired: %llu sessions with %llu messages, %llu other queued messages, %llu retained messages. "
        "The node drops them.\n",
        (unsigned long long)x->sessions, (unsigned long long)x->their_messages, (unsigned long long)x->queued,
        (unsigned long long)x->retained);
    if (r->origin.n && !r->restore.pauses_expiry)
        text_add(&r->notes, "To leave out the time since the backup, restore it into an empty data directory "
                            "with --pause-expiry.\n");
}

static void report(struct run *r, const char *verb)
{
    expired_note(r);
    if (r->origin.n)
        fwrite(r->origin.p, 1, r->origin.n, stdout);
    progress_summary(stdout, verb, r->in.taken, &r->restore.counts);
    struct text lacking = {0};
    export_secrets_report_lacking(&r->secrets, r->secrets.skips_sealed ? &r->notes : &lacking);
    if (r->secrets.skips_sealed && r->secrets.has_sealed)
        text_add(&r->notes,
                 "Its secrets are encrypted, and were not checked. A restore needs the passphrase file.\n");
    terminal_counts_write(stdout, terminal_is_output(), bytes_of(lacking.p, lacking.n));
    text_fini(&lacking);
    fflush(stdout);
    terminal_counts_write(stderr, isatty(STDERR_FILENO), bytes_of(r->notes.p, r->notes.n));
}

static void run_fini(struct run *r)
{
    dump_close(&r->in);
    restore_fini(&r->restore);
    export_secrets_fini(&r->secrets);
    text_fini(&r->origin);
    text_fini(&r->notes);
    json_decref(r->missing_access);
}

int cli_verify_backup(const struct cli *cli)
{
    struct run r = {0};
    r.restore.secrets = &r.secrets;
    r.secrets.skips_sealed = cli->args_n < 2;
    r.restore.now_ms = wall_ms();
    const bool is_sound = input_open(&r, cli) && entries_take(&r);
    if (is_sound)
        report(&r, "Verified");
    run_fini(&r);
    return !is_sound;
}

/* ---- the data directory ---- */

/* The descriptor holds a lock against a second restore until the process ends. */
static bool folder_take(const char *dir, int *fd)
{
    struct stat st;
    char replicated[PATH_MAX];
    if (folder_make(dir) != OK || (*fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC)) < 0 ||
        fstat(*fd, &st) != 0)
        return fail(dir, strerror(errno));
    if (!folder_owner_become(&st))
        return fail(dir, "its owner cannot be taken on: run the command as that user");
    if (flock(*fd, LOCK_EX | LOCK_NB) != 0)
        return fail(dir, errno == EWOULDBLOCK ? "another restore is under way" : strerror(errno));
    snprintf(replicated, sizeof replicated, "%s/replicated", dir);
    if (store_lmdb_exists(dir) || store_lmdb_exists(replicated))
        return fail(dir, "it has a store. Stop the node, and move the contents of this directory elsewhere");
    return true;
}

static bool store_build(struct run *r, const struct config *conf, const char *dir)
{
    const struct store_conf sc = {
        .dir = dir, .sync = STORE_SYNC_OFF, .map_bytes_max = conf->storage.map_size};
    /* Without passwords, servers would refuse the waiting requests, and those would be dropped. */
    r->secrets.disables = true;
    r->restore.secrets = &r->secrets;
    r->restore.now_ms = wall_ms();
    enum err e = store_open_lmdb(&r->restore.store, &sc);
    if (e != OK)
        return fail(dir, err_name(e));
    const bool is_whole = entries_take(r);
    e = is_whole ? store_sync_now(r->restore.store) : OK;
    store_close(r->restore.store);
    return e == OK ? is_whole : fail(dir, err_name(e));
}

/* The marks come first, so that no crash leaves the store without them. */
static bool store_install(const struct run *r, const char *scratch, const char *dir)
{
    return (missing_access_mark(dir, r->missing_access) && settings_await_begin(dir) &&
            store_lmdb_move(scratch, dir)) ||
           fail(dir, strerror(errno));
}

static bool folder_fill(struct run *r, const struct config *conf)
{
    const char *dir = conf->node.data_dir;
    char scratch[PATH_MAX];
    snprintf(scratch, sizeof scratch, "%s/restoring", dir);
    store_lmdb_remove(scratch); /* of a restore that was killed */
    const bool is_done = store_build(r, conf, scratch) && store_install(r, scratch, dir);
    store_lmdb_remove(scratch);
    return is_done;
}

int cli_restore(const struct cli *cli)
{
    struct run r = {0};
    struct config *conf = cli_config_load_for_restore(cli);
    int folder = -1;
    signal(SIGXFSZ, SIG_IGN);
    const bool is_done =
        conf && input_open(&r, cli) && folder_take(conf->node.data_dir, &folder) && folder_fill(&r, conf);
    if (is_done)
        report(&r, "Restored");
    else
        fprintf(stderr, "Nothing was restored.\n");
    if (folder >= 0)
        close(folder);
    run_fini(&r);
    config_free(conf);
    return !is_done;
}
