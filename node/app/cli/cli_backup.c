/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl backup`: takes the entries that the node sends (node/backup/backup.h), checks each as a
 * restore would, and writes the file. The file gets its name, and its end, only when the node has said that
 * it is whole. */
#include "node/app/cli/cli_command.h"

#include "node/admin/command/arguments.h"
#include "node/app/cli/ctl.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/progress.h"
#include "node/backup/backup.h"
#include "node/backup/backup_writer.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sched.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

enum { NICENESS = 10, SLICE_NS = 20 * 1000 * 1000 };

/* The name of the file while it is written; empty for a pipe. The signal handler reads it. */
static char partial[PATH_MAX];

struct run {
    struct backup_writer writer;
    const char *path, *passphrase_file;
    bool is_quiet, skips_down_nodes, skips_history;
    FILE *answer;
    struct progress progress;
    uint8_t *entry;
    size_t entry_size;
    char doing[200];
};

static bool fail(struct run *r, const char *subject, struct bytes why)
{
    progress_end(&r->progress);
    fprintf(stderr, "The backup has failed: %s%s%.*s.\n", subject, *subject ? ": " : "", (int)why.n, why.p);
    return false;
}

static bool file_fail(struct run *r)
{
    return fail(r, strcmp(r->path, "-") == 0 ? "standard output" : r->path, bytes_str(strerror(errno)));
}

/* ---- the file ---- */

static void on_signal(int number)
{
    unlink(partial);
    signal(number, SIG_DFL);
    raise(number);
}

/* Signals wait until their handler is set: one that came as soon as the file is there would leave it. */
static int partial_open(const char *path)
{
    if (snprintf(partial, sizeof partial, "%s.partial-XXXXXX", path) >= (int)sizeof partial) {
        partial[0] = 0;
        errno = ENAMETOOLONG;
        return -1;
    }
    sigset_t all, before;
    sigfillset(&all);
    sigprocmask(SIG_BLOCK, &all, &before);
    const int fd = mkostemp(partial, O_CLOEXEC); /* mode 0600 */
    if (fd < 0)
        partial[0] = 0;
    static const int ending[] = {SIGINT, SIGTERM, SIGHUP};
    for (size_t i = 0; i < array_len(ending); i++)
        if (signal(ending[i], on_signal) == SIG_IGN)
            signal(ending[i], SIG_IGN);
    sigprocmask(SIG_SETMASK, &before, NULL);
    return fd;
}

/* A file that the shell has opened is made private too. Returns -1 with errno. */
static int output_open(const char *path)
{
    struct stat st;
    if (strcmp(path, "-") == 0) {
        const bool is_file = fstat(STDOUT_FILENO, &st) == 0 && S_ISREG(st.st_mode);
        return is_file && st.st_mode & 077 && fchmod(STDOUT_FILENO, 0600) != 0 ? -1 : dup(STDOUT_FILENO);
    }
    if (lstat(path, &st) != 0)
        return partial_open(path);
    if (stat(path, &st) == 0 && (S_ISFIFO(st.st_mode) || S_ISCHR(st.st_mode)))
        return open(path, O_WRONLY | O_NOCTTY | O_CLOEXEC);
    errno = EEXIST;
    return -1;
}

static bool output_begin(struct run *r)
{
    const int fd = output_open(r->path);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");
    if (!file)
        return file_fail(r);
    if (isatty(fd)) {
        fclose(file);
        return fail(r, "", bytes_str("it is not written to a terminal; name a file, or use a pipe"));
    }
    r->writer.out.file = file;
    return true;
}

/* ---- the node's answer ---- */

static bool entry_read(struct run *r, uint8_t *type, struct bytes *entry)
{
    uint8_t head[DUMP_ENTRY_HEAD_N];
    if (fread(head, 1, sizeof head, r->answer) != sizeof head || be32_get(head + 1) > DUMP_ENTRY_MAX)
        return false;
    const uint32_t n = be32_get(head + 1);
    if (n >= r->entry_size)
        r->entry = mem_realloc(r->entry, r->entry_size = (size_t)n + 1);
    *type = head[0];
    *entry = bytes_of(r->entry, n);
    return fread(r->entry, 1, n, r->answer) == n;
}

static bool entry_write(struct run *r, uint8_t type, struct bytes entry)
{
    const enum err e = backup_writer_put(&r->writer, type, entry);
    if (e == ERR_CORRUPT)
        return fail(r, r->doing, bytes_str("a record is malformed"));
    return e == OK || file_fail(r);
}

static bool whole_report(struct run *r, struct bytes warnings)
{
    if (!backup_writer_finish(&r->writer, partial, r->path))
        return file_fail(r);
    progress_end(&r->progress);
    if (r->is_quiet)
        return true;
    progress_summary(partial[0] ? stdout : stderr, "Backed up", r->writer.bytes, &r->writer.counts);
    fflush(stdout);
    fwrite(warnings.p, 1, warnings.n, stderr);
    return true;
}

static bool entries_copy(struct run *r)
{
    struct bytes entry;
    for (uint8_t type; entry_read(r, &type, &entry);) {
        if (type == BACKUP_WHOLE)
            return whole_report(r, entry);
        if (type == BACKUP_FAILED)
            return fail(r, "", entry);
        if (type == BACKUP_PROGRESS)
            snprintf(r->doing, sizeof r->doing, "%.*s", (int)entry.n, entry.p);
        else if (!entry_write(r, type, entry))
            return false;
        progress_show(&r->progress, r->writer.bytes, &r->writer.counts, r->doing);
    }
    return fail(r, "", bytes_str("the node broke off its answer"));
}

/* A refusal is a text, as for any command. */
static bool status_read(struct run *r)
{
    char line[8] = "";
    if (!fgets(line, sizeof line, r->answer))
        return fail(r, "", bytes_str("the node broke off its answer"));
    if (strcmp(line, "0\n") == 0 || strcmp(line, "00\n") == 0)
        return true;
    for (int c; (c = fgetc(r->answer)) > 0;)
        fputc(c, stderr);
    return false;
}

static bool node_ask(struct run *r, const struct config *conf)
{
    char absolute[PATH_MAX];
    const char *words[5] = {"backup", BACKUP_STREAM_WORD};
    size_t n = 2;
    if (r->passphrase_file && !realpath(r->passphrase_file, absolute))
        return fail(r, r->passphrase_file, bytes_str(strerror(errno)));
    if (r->passphrase_file)
        words[n++] = absolute;
    if (r->skips_down_nodes)
        words[n++] = BACKUP_SKIP_WORD;
    if (r->skips_history)
        words[n++] = BACKUP_NO_HISTORY_WORD;
    const enum err e = ctl_open(conf->node.ctl_socket, words, n, CTL_SILENCE_MAX_MS, &r->answer);
    if (e != OK)
        cli_ctl_fail(conf, e);
    return e == OK && status_read(r);
}

/* The node's clients go first. Since Linux 6.12 a thread that wakes up preempts one with a longer time slice;
 * niceness alone would let this process finish its slice. Earlier kernels ignore the slice. */
static void priority_lower(void)
{
    struct { /* struct sched_attr, which glibc lacks before 2.41 */
        uint32_t size, policy;
        uint64_t flags;
        int32_t nice;
        uint32_t priority;
        uint64_t runtime_ns, deadline_ns, period_ns;
    } attr = {.size = sizeof attr, .policy = SCHED_OTHER, .runtime_ns = SLICE_NS};
    if (getpriority(PRIO_PROCESS, 0) < NICENESS)
        setpriority(PRIO_PROCESS, 0, NICENESS);
    attr.nice = getpriority(PRIO_PROCESS, 0);
    if (sched_getscheduler(0) == SCHED_OTHER)
        syscall(SYS_sched_setattr, 0, &attr, 0);
}

static int backup_run(struct run *r, const struct config *conf)
{
    CHECK(sodium_init() >= 0);
    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    progress_init(&r->progress);
    priority_lower();
    const bool is_whole = output_begin(r) && node_ask(r, conf) && entries_copy(r);
    backup_writer_fini(&r->writer);
    if (!is_whole && partial[0])
        unlink(partial);
    if (r->answer)
        fclose(r->answer);
    free(r->entry);
    return !is_whole;
}

int cli_backup(const struct config *conf, const struct arguments *args)
{
    struct run r = {.path = args->values[0],
                    .passphrase_file = args->values_n > 1 ? args->values[1] : NULL,
                    .skips_down_nodes = arguments_option(args, BACKUP_SKIP_WORD) != NULL,
                    .skips_history = arguments_option(args, BACKUP_NO_HISTORY_WORD) != NULL};
    return backup_run(&r, conf);
}

int cli_backup_sessions(const struct config *conf, const char *path)
{
    struct run r = {.path = path, .is_quiet = true};
    return backup_run(&r, conf);
}
