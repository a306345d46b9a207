/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/device_import.h"

#include "node/admin/api_parts.h"
#include "node/admin/kit/heap.h"
#include "node/core/node.h"
#include "node/users/devices.h"
#include "node/users/import_prepare.h"
#include "node/users/module.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>

enum {
    PIECE_USERS = TABLES_ITEMS_MAX, /* the other nodes get a piece at once, and in the order of the names */
    IMPORTS_MAX = 16,
};

struct device_import {
    struct list link; /* in users_state.imports; the first one runs */
    struct api *api;
    struct device_import_conf conf; /* file NULL: there is only a spool from before */
    struct device_import_state state;
    char *file, *hash;
    uint8_t *text;
    struct import_prepare prepare; /* the thread beside the loop has it while it works */
    bool is_resuming;              /* prepare.spool is that of an earlier import */
    uint32_t stored, piece_n;      /* users of the spool */
    struct spooled_user piece[PIECE_USERS];
    struct registry_record records[PIECE_USERS];
};

static void begin(struct device_import *m);

static void import_free(struct device_import *m)
{
    text_fini(&m->state.why);
    device_change_fini(&m->state.change);
    if (m->text)
        sodium_memzero(m->text, m->prepare.text.n);
    free(m->text);
    free(m->file);
    free(m->hash);
    free(m);
}

static void finish(struct device_import *m)
{
    struct users_state *users = users_state_of(m->api->env);
    heap_trim();
    m->state.why = m->prepare.why;
    m->state.is_refused = m->prepare.is_refused;
    m->state.is_done = true;
    if (m->state.why.n && !m->state.users)
        text_add(&m->state.why, "\nNothing was imported.");
    list_del(&m->link);
    users->imports_n--;
    if (users->imports_n)
        begin(container_of(users->imports.next, struct device_import, link));
    if (m->prepare.is_abandoned)
        import_free(m);
    else if (m->conf.done)
        m->conf.done(m->conf.arg);
}

/* ---- from the spool to the store ------------------------------------------------------------------ */

static void prepare_begin(struct device_import *m);
static void piece_put(struct device_import *m);
static void spool_end(struct device_import *m);

/* Ends the storing before the spool's end. can_resume: the spool stays for another try. */
static void spool_fail(struct device_import *m, const char *what, bool can_resume)
{
    const struct admin_conf *conf = &m->api->env->conf;
    struct user_spool *spool = &m->prepare.spool;
    if (m->state.change.candidate) {
        text_add(&m->prepare.why, "The import was stopped.");
        spool_end(m);
        return;
    }
    LOG(conf->log, LOG_WARNING, "devices import incomplete users=%u stored=%u why=\"%s\"", spool->users,
        m->stored, what);
    text_printf(&m->prepare.why, "%s has stored %u of %u users: %s. %s",
                m->is_resuming ? "An earlier import" : "The import", m->stored, spool->users, what,
                can_resume ? "The node stores the rest when it starts, or before the next import."
                           : "Import its file again.");
    user_spool_close(spool, conf->data_dir);
    if (!can_resume)
        user_spool_delete(conf->data_dir);
    finish(m);
}

static void spool_end(struct device_import *m)
{
    const struct admin_conf *conf = &m->api->env->conf;
    user_spool_close(&m->prepare.spool, conf->data_dir);
    user_spool_delete(conf->data_dir);
    if (m->is_resuming)
        LOG(conf->log, LOG_NOTICE, "devices import completed users=%u", m->stored);
    if (m->is_resuming && m->file)
        prepare_begin(m);
    else
        finish(m);
}

static void on_stored(void *arg, enum err result)
{
    struct device_import *m = arg;
    m->stored += result == OK ? m->piece_n : 0;
    m->state.stored = m->is_resuming ? 0 : m->stored;
    if (result != OK)
        spool_fail(m, err_name(result), true);
    else if (m->stored == m->prepare.spool.users)
        spool_end(m);
    else
        piece_put(m);
}

/* A user who was changed after the import began stays so: by this import before a restart, or by somebody who
 * revokes. Returns the number of records, or -1 if the spool is damaged. */
static int piece_read(struct device_import *m)
{
    const struct registry *r = devices_registry(m->api->devices);
    struct user_spool *spool = &m->prepare.spool;
    int n = 0;
    m->piece_n = spool->users - m->stored < PIECE_USERS ? spool->users - m->stored : PIECE_USERS;
    for (struct spooled_user *u = m->piece; u < m->piece + m->piece_n; u++) {
        if (!user_spool_next(spool, u))
            return -1;
        const struct bytes name = bytes_of(u->name, u->name_n);
        const struct registry_record *before = registry_known(r, REGISTRY_USER, name);
        const bool keeps = u->flags & SPOOLED_KEEPS_SUPERUSER && before && !before->is_gone;
        m->records[n] = (struct registry_record){.kind = REGISTRY_USER,
                                                 .name = name,
                                                 .value = bytes_of(u->hash, u->hash_n),
                                                 .is_superuser = keeps ? before->is_superuser
                                                                       : u->flags & SPOOLED_SUPERUSER,
                                                 .stamp = spool->stamp};
        if (m->is_resuming && registry_judge(&m->records[n]))
            return -1;
        n += !before || before->stamp < spool->stamp;
    }
    return n;
}

static void piece_put(struct device_import *m)
{
    if (m->api->is_stopping) {
        spool_fail(m, "the node is stopping", true);
        return;
    }
    const int n = piece_read(m);
    if (n < 0)
        spool_fail(m, "the file devices-import is damaged", false);
    else if (!devices_have_room(m->api->devices, m->records, (uint32_t)n))
        spool_fail(m, "others have been added meanwhile, up to the limit", false);
    else
        devices_put(m->api->devices, &m->state.change, m->records, (uint32_t)n, on_stored, m);
}

/* The spool's stamp gives the change its id, so an import is one change also across a restart. */
static void spool_begin(struct device_import *m, enum device_change_mode mode)
{
    device_change_fini(&m->state.change);
    device_change_init(&m->state.change, m->api->env->conf.node, m->prepare.spool.stamp, mode);
    piece_put(m);
}

/* ---- from the file to the spool ------------------------------------------------------------------- */

static void prepare_run(void *arg)
{
    import_prepare(&((struct device_import *)arg)->prepare);
}

static void on_prepared(void *arg)
{
    struct device_import *m = arg;
    if (m->prepare.why.n) {
        finish(m);
        return;
    }
    m->state.users = m->prepare.spool.users;
    spool_begin(m, m->conf.mode);
}

static void prepare_begin(struct device_import *m)
{
    struct api *api = m->api;
    struct users_state *users = users_state_of(api->env);
    if (api->is_stopping) {
        text_add(&m->prepare.why, "The import was stopped.");
        finish(m);
        return;
    }
    m->is_resuming = false;
    m->stored = 0;
    m->prepare.places = registry_places(devices_registry(api->devices), REGISTRY_USER);
    m->prepare.spool.stamp = node_stamp(api->env->conf.node, own_now_ms());
    if (!users->import_thread)
        users->import_thread = offload_new(api->env->base);
    CHECK(offload_run(users->import_thread, prepare_run, on_prepared, m)); /* one import runs at a time */
}

/* The spool of an earlier import comes first, since the next one takes its place. */
static void begin(struct device_import *m)
{
    const struct admin_conf *conf = &m->api->env->conf;
    const int error = user_spool_open(&m->prepare.spool, conf->data_dir);
    if (!error) {
        m->is_resuming = true;
        spool_begin(m, DEVICE_CHANGE_REAL);
        return;
    }
    user_spool_close(&m->prepare.spool, conf->data_dir);
    if (error != ENOENT)
        LOG(conf->log, LOG_ERROR, "devices import not resumed error=\"%s\"", strerror(error));
    if (m->file)
        prepare_begin(m);
    else
        finish(m);
}

static void on_started(void *arg)
{
    begin(arg);
}

static struct device_import *import_add(struct api *api)
{
    struct users_state *users = users_state_of(api->env);
    struct device_import *m = mem_zalloc(sizeof *m);
    m->api = api;
    list_push(&users->imports, &m->link);
    users->imports_n++;
    return m;
}

struct device_import *device_import_start(struct api *api, const struct device_import_conf *conf)
{
    const struct users_state *users = users_state_of(api->env);
    if (api->is_stopping || users->imports_n == IMPORTS_MAX)
        return NULL;
    struct device_import *m = import_add(api);
    m->file = mem_text(conf->file);
    m->hash = conf->hash ? mem_text(conf->hash) : NULL;
    m->text = conf->text.p ? mem_dup(conf->text.p, conf->text.n) : NULL;
    m->prepare = (struct import_prepare){.conf = &api->env->conf,
                                         .file = m->file,
                                         .hash = m->hash,
                                         .text = bytes_of(m->text, conf->text.n),
                                         .keeps_superusers = conf->keeps_superusers,
                                         .is_dry_run = conf->mode == DEVICE_CHANGE_DRY_RUN,
                                         .cost = api->env->conf.password_cost,
                                         .is_node_stopping = &api->is_stopping};
    m->conf = *conf;
    if (users->imports_n == 1) { /* in a later turn, since it may fail at once */
        offload_expect(api->offload);
        offload_post(api->offload, on_started, m);
    }
    return m;
}

void device_import_resume(struct api *api)
{
    struct device_import *m = import_add(api);
    m->prepare.is_abandoned = true; /* nobody waits for it */
    begin(m);
}

uint32_t device_import_read(const struct device_import *m)
{
    return __atomic_load_n(&m->prepare.read, __ATOMIC_RELAXED);
}

const struct device_import_state *device_import_state(const struct device_import *m)
{
    return &m->state;
}

void device_import_free(struct device_import *m)
{
    if (m && m->state.is_done)
        import_free(m);
    else if (m)
        __atomic_store_n(&m->prepare.is_abandoned, true, __ATOMIC_RELAXED);
}
