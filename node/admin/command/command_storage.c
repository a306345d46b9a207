/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl storage compact`. A thread of its own does the work, so that the admin thread goes on answering.
 */
#include "node/admin/command.h"

#include "node/core/partition/status.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <pthread.h>
#include <stdlib.h>

enum { LOOK_MS = 20, PROGRESS_MS = 5000 };

struct compaction {
    const struct admin_conf *conf;
    struct store_compaction progress;
    pthread_t thread;
    atomic_bool is_done;
    struct text report; /* the thread's, until it is done */
    bool has_failed;
};

static void compaction_free(void *state)
{
    struct compaction *k = state;
    atomic_store(&k->progress.is_cancelled, true);
    pthread_join(k->thread, NULL);
    text_fini(&k->report);
    free(k);
}

static const char *err_text(enum err e)
{
    switch ((int)e) {
    case ERR_NOSPC:
        return "the disk has no room for a copy of its records";
    case ERR_CORRUPT:
        return "it is damaged";
    case ERR_AGAIN:
        return "it was being read all the time";
    default:
        return err_name(e);
    }
}

static void file_compact(struct compaction *k, const char *name, struct store *store)
{
    const uint64_t before = store ? store_file_bytes(store) : 0;
    const enum err e = store ? store_compact(store, &k->progress) : ERR_CLOSED;
    k->has_failed |= e != OK;
    if (e == OK)
        text_printf(&k->report, "%s: %.1f MB -> %.1f MB\n", name, (double)before / 1e6,
                    (double)store_file_bytes(store) / 1e6);
    else
        text_printf(&k->report, "%s: not compacted: %s.\n", name, err_text(e));
    if (e == ERR_CORRUPT && store == k->conf->store)
        text_add(&k->report, "Run covey ctl storage damage, and then covey ctl storage drop-damaged.\n");
}

static void *thread_main(void *arg)
{
    struct compaction *k = arg;
    const struct replication_ops *ops = k->conf->replication;
    file_compact(k, "store", k->conf->store);
    if (ops) {
        file_compact(k, "replicated/store", ops->file_begin(ops->ctx));
        ops->file_end(ops->ctx);
    }
    atomic_store(&k->is_done, true);
    return NULL;
}

static bool produce(struct call *c)
{
    struct compaction *k = c->state;
    if (atomic_load(&k->is_done)) {
        text_append(&c->out, bytes_of(k->report.p, k->report.n));
        c->status = k->has_failed;
        return false;
    }
    if (mono_ms() - c->waiting.told_ms >= PROGRESS_MS) {
        c->waiting.told_ms = mono_ms();
        text_printf(&c->out, "Copied %.1f MB so far\n", (double)atomic_load(&k->progress.copied_bytes) / 1e6);
    }
    c->wait_ms = LOOK_MS;
    return true;
}

void command_storage_compact(struct call *c)
{
    struct compaction *k = mem_zalloc(sizeof *k);
    k->conf = &c->env->conf;
    if (pthread_create(&k->thread, NULL, thread_main, k) != 0) {
        free(k);
        call_fail(c, "No thread can be started.");
        return;
    }
    c->state = k;
    c->state_free = compaction_free;
    c->waiting.told_ms = mono_ms();
    c->produce = produce;
}
