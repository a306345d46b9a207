/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/login/logins.h"

#include "node/admin/kit/offload.h"
#include "node/file/file_replace.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { PATH_BYTES_MAX = 4096 };

/* Who waits for a writing. */
struct waiter {
    struct waiter *next;
    void (*done)(void *arg);
    void *arg;
};

struct logins {
    struct log_sink *log;
    struct tokens *tokens;
    struct offload *offload; /* of its own: others hash passwords for seconds */
    char path[PATH_BYTES_MAX];
    char *text;             /* that is being written; NULL: nothing is */
    struct waiter *of_this; /* they wait for it */
    struct waiter *of_next; /* for the one after it */
    bool keeps_only_ended;
    bool is_wanted; /* there is to be one after it */
};

static bool is_kept(const struct logins *l, const json_t *item)
{
    return !l->keeps_only_ended || json_bool(json_object_get(item, "record"), "gone", false);
}

/* ---- reading -------------------------------------------------------------------------------------- */

/* The time that the node was away counts as time without use. */
static void older_make(json_t *record, int64_t away_ms)
{
    json_put(record, "age", json_integer(json_int(record, "age", -1) + away_ms));
    json_put(record, "idle", json_integer(json_int(record, "idle", -1) + away_ms));
}

static void file_read(struct logins *l)
{
    size_t i;
    json_t *item, *all = json_load_file(l->path, 0, NULL);
    int64_t at_ms = json_int(all, "at", INT64_MAX), now_ms = (int64_t)wall_ms();
    /* After a clock that was set back nobody can tell how old they are. */
    bool is_known = at_ms <= now_ms && now_ms - at_ms < TOKEN_LIFE_MS;
    json_array_foreach (is_known ? json_object_get(all, "items") : NULL, i, item) {
        older_make(json_object_get(item, "record"), now_ms - at_ms);
        if (is_kept(l, item))
            token_merge(l->tokens, item, mono_ms());
    }
    json_decref(all);
}

/* ---- writing -------------------------------------------------------------------------------------- */

static char *text_make(const struct logins *l)
{
    json_t *all = json_object(), *items = json_array();
    tokens_items(l->tokens, mono_ms(), items);
    for (size_t i = json_array_size(items); i > 0; i--)
        if (!is_kept(l, json_array_get(items, i - 1)))
            json_array_remove(items, i - 1);
    json_put(all, "at", json_of_u64(wall_ms()));
    json_put(all, "items", items);
    char *text = json_dumps(all, JSON_COMPACT);
    json_decref(all);
    return text;
}

/* On the thread beside the loop. */
static void work(void *arg)
{
    struct logins *l = arg;
    if (file_replace(l->path, bytes_str(l->text), 0600))
        return;
    LOG(l->log, LOG_WARNING, "api logins not kept path=\"%s\" system=\"%s\"", l->path, strerror(errno));
    unlink(l->path); /* it may have one that has ended */
    file_folder_sync(l->path);
}

static void waiters_call(struct logins *l)
{
    struct waiter *w = l->of_this;
    l->of_this = NULL;
    while (w) {
        struct waiter *next = w->next;
        w->done(w->arg);
        free(w);
        w = next;
    }
}

static void done(void *arg);

/* One at a time. False: it is written already, for the thread ends. */
static bool begin(struct logins *l)
{
    l->text = text_make(l);
    l->is_wanted = false;
    l->of_this = l->of_next;
    l->of_next = NULL;
    if (offload_run(l->offload, work, done, l))
        return true;
    work(l);
    free(l->text);
    l->text = NULL;
    waiters_call(l);
    return false;
}

static void done(void *arg)
{
    struct logins *l = arg;
    free(l->text);
    l->text = NULL;
    waiters_call(l); /* one of them may begin the next */
    if (l->is_wanted && !l->text)
        begin(l);
}

static void waiter_add(struct waiter **all, void (*fn)(void *arg), void *arg)
{
    struct waiter *w = fn ? mem_alloc(sizeof *w) : NULL;
    if (!w)
        return;
    *w = (struct waiter){*all, fn, arg};
    *all = w;
}

bool logins_write(struct logins *l, void (*fn)(void *arg), void *arg)
{
    if (!l)
        return false;
    bool is_first = !l->text;
    if (is_first && !begin(l))
        return false;
    l->is_wanted = !is_first;
    waiter_add(is_first ? &l->of_this : &l->of_next, fn, arg);
    return fn != NULL;
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct logins *logins_new(const struct admin_conf *conf, struct tokens *t, struct event_base *base)
{
    struct logins *l = mem_zalloc(sizeof *l);
    l->log = conf->log;
    l->tokens = t;
    l->keeps_only_ended = conf->cluster != NULL;
    l->offload = offload_new(base);
    snprintf(l->path, sizeof l->path, "%s/logins", conf->data_dir);
    file_read(l);
    return l;
}

void logins_free(struct logins *l)
{
    if (l)
        offload_free(l->offload);
    free(l);
}
