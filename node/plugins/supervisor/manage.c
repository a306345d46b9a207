/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/supervisor/supervisor_i.h"

#include "node/mail/latch.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <string.h>

/* ---- start, stop, restart and reload by the operator ------------------------------------------------ */

static struct plugin *plugin_find(struct supervisor *sup, const char *name)
{
    struct plugin *p = sup->plugins;
    while (p && (p->is_removed || strcmp(p->conf.name, name) != 0))
        p = p->next;
    return p;
}

enum err supervisor_apply(struct supervisor *sup, const char *name, enum supervisor_action action)
{
    enum err e = OK;
    pthread_mutex_lock(&sup->lock);
    struct plugin *p = plugin_find(sup, name);
    if (!p)
        e = ERR_NOTFOUND;
    else if (action != SUPERVISOR_STOP && !p->conf.is_enabled)
        e = ERR_DENIED;
    if (e == OK && action == SUPERVISOR_RELOAD && p->state == PLUGIN_RUNNING) {
        reload_put(p);
        registration_publish(sup); /* clears the read caches of the shards */
    } else if (e == OK) {
        p->should_restart = action == SUPERVISOR_RESTART && p->state == PLUGIN_RUNNING;
        p->should_run = action != SUPERVISOR_STOP;
        p->restart_at_ms = 0;
        p->failures = 0;
        p->error[0] = 0;
        if (p->state == PLUGIN_FAILED) /* the caller waits for the outcome of a new attempt */
            plugin_state_set(sup, p, PLUGIN_STOPPED);
        if (action != SUPERVISOR_STOP && p->last_events >> PLUGIN_EVT_CONTROL & 1 &&
            sup->commands_applied != sup->commands_announced) {
            /* The operator who starts the plugin has brought its state file up to date. */
            sup->commands_applied = sup->commands_announced;
            state_commands_save(sup);
        }
        state_stopped_save(sup, p, action == SUPERVISOR_STOP);
    }
    pthread_mutex_unlock(&sup->lock);
    supervisor_wake(sup);
    return e;
}

/* ---- loading and reloading the configuration -------------------------------------------------------- */

struct plugin *plugin_new(const struct supervisor *sup, struct plugin_conf *c, bool should_run)
{
    struct plugin *p = mem_zalloc(sizeof *p);
    p->conf = *c;
    *c = (struct plugin_conf){0};
    p->primary.fd = p->output = -1;
    list_init(&p->primary.pending);
    list_init(&p->parked);
    list_init(&p->deliveries);
    p->channels = mem_zalloc(sup->conf.shards * sizeof *p->channels);
    for (uint32_t i = 0; i < sup->conf.shards; i++) {
        p->channels[i].fd = -1;
        list_init(&p->channels[i].pending);
    }
    p->since_ms = wall_ms();
    state_events_read(sup, p);
    p->should_run = should_run && p->conf.is_enabled && !state_is_stopped(sup, p);
    return p;
}

/* A plugin that fails closed starts as soon as a reload adds or enables it: it denies until it runs. */
static bool starts_on_reload(const struct plugin_conf *c)
{
    return !c->is_fail_open;
}

static void conf_take(const struct supervisor *sup, struct plugin *p, struct plugin_conf *c)
{
    bool is_added = !p->conf.is_enabled && starts_on_reload(c) && !state_is_stopped(sup, p);
    bool is_same = strcmp(p->conf.text, c->text) == 0 && strcmp(p->conf.file, c->file) == 0;
    if (is_same && p->state == PLUGIN_RUNNING)
        reload_put(p);
    if (!is_same) {
        plugin_conf_fini(&p->conf);
        p->conf = *c;
        *c = (struct plugin_conf){0};
        state_events_read(sup, p);
        p->should_restart = (p->should_run || is_added) && p->conf.is_enabled;
        p->should_run = p->should_restart;
        p->restart_at_ms = 0;
    }
}

static void latch_drop(void *latch)
{
    latch_done(latch);
}

static void latch_reach(struct shard *sh, void *latch)
{
    (void)sh;
    latch_done(latch);
}

/* Publishes the registration, releases the lock, and returns when every shard has the registration. */
static void registration_await(struct supervisor *sup)
{
    struct latch latch;
    latch_init(&latch, sup->conf.shards);
    registration_publish(sup);
    for (uint32_t i = 0; i < sup->conf.shards; i++)
        mailbag_push(
            &sup->bags[i], UINT32_MAX,
            &(struct mail){.kind = MAIL_CALL, .u.fn = latch_reach, .drop = latch_drop, .arg = &latch});
    pthread_mutex_unlock(&sup->lock);
    supervisor_wake(sup);
    latch_wait(&latch);
}

void supervisor_reconfigure(struct supervisor *sup, struct plugin_confs *confs)
{
    struct plugin *first = NULL, **end = &first;
    pthread_mutex_lock(&sup->lock);
    for (size_t i = 0; i < confs->n; i++) {
        struct plugin **at = &sup->plugins;
        while (*at && ((*at)->is_removed || strcmp((*at)->conf.name, confs->v[i].name) != 0))
            at = &(*at)->next;
        struct plugin *p = *at;
        if (p) {
            *at = p->next;
            conf_take(sup, p, &confs->v[i]);
        } else {
            p = plugin_new(sup, &confs->v[i], starts_on_reload(&confs->v[i]));
        }
        p->number = (uint32_t)i + 1;
        p->next = NULL;
        *end = p;
        end = &p->next;
    }
    uint32_t number = (uint32_t)confs->n;
    for (struct plugin *p = sup->plugins; p; p = p->next) {
        p->is_unlisted = true;
        p->number = p->is_removed ? UINT32_MAX : ++number;
    }
    *end = sup->plugins;
    sup->plugins = first;
    plugin_confs_free(confs);
    registration_await(sup);
}

void supervisor_prune(struct supervisor *sup)
{
    pthread_mutex_lock(&sup->lock);
    for (struct plugin *p = sup->plugins; p; p = p->next) {
        if (!p->is_unlisted)
            continue;
        p->is_removed = true;
        p->should_run = false;
        p->number = UINT32_MAX; /* stays at the end of the chain until its process has exited */
    }
    registration_await(sup);
}
