/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/supervisor/supervisor_i.h"

#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/wait.h>
#include <unistd.h>

enum {
    CLEANUP_MS = 5000, /* time that a plugin has to clean up */
    STABLE_MS = 60000, /* a plugin that has run this long starts its backoff anew */
    TURN_MS = 1000,
    POLLED_MAX = 2 * 64 + 1,
};

#define AUTH_EVENTS                                                                           \
    (PLUGIN_BIT(PLUGIN_EVT_AUTH) | PLUGIN_BIT(PLUGIN_EVT_ACL) | PLUGIN_BIT(PLUGIN_EVT_READ) | \
     PLUGIN_BIT(PLUGIN_EVT_EXT_AUTH_START) | PLUGIN_BIT(PLUGIN_EVT_EXT_AUTH_CONTINUE))
#define REQUEST_EVENTS                                                               \
    (AUTH_EVENTS | PLUGIN_BIT(PLUGIN_EVT_CONTROL) | PLUGIN_BIT(PLUGIN_EVT_MESSAGE) | \
     PLUGIN_BIT(PLUGIN_EVT_MESSAGE_OUT) | PLUGIN_BIT(PLUGIN_EVT_SUBSCRIBE))
#define EXHOOK_EVENTS \
    (PLUGIN_BIT(PLUGIN_EVT_AUTH) | PLUGIN_BIT(PLUGIN_EVT_ACL) | PLUGIN_BIT(PLUGIN_EVT_MESSAGE))

/* ---- states ---------------------------------------------------------------------------------------- */

const char *plugin_state_name(enum plugin_state s)
{
    static const char *const names[] = {"stopped", "starting", "running", "stopping", "failed"};
    return names[s];
}

void supervisor_wake(struct supervisor *sup)
{
    uint64_t one = 1;
    while (write(sup->wake_fd, &one, sizeof one) < 0 && errno == EINTR)
        ;
}

void plugin_state_set(struct supervisor *sup, struct plugin *p, enum plugin_state state)
{
    if (p->state == state)
        return;
    p->state = state;
    p->since_ms = wall_ms();
    p->until_ms = 0;
    if (state == PLUGIN_RUNNING) {
        p->running_since_ms = mono_ms();
        p->timeouts = 0;
        LOG(sup->conf.log, LOG_NOTICE, "plugin running name=%s pid=%d interface=%d", p->conf.name,
            (int)p->pid, p->interface);
    }
    pthread_cond_broadcast(&sup->state_changed);
}

/* A plugin that the operator has stopped still fails closed for authentication and authorization. One that
 * has crashed does so for messages, subscriptions and commands, too. A plugin that has never run may want
 * any event of its kind. */
uint32_t plugin_fail_closed_events(const struct plugin *p)
{
    if (p->conf.is_fail_open || !p->conf.is_enabled || p->is_removed)
        return 0;
    uint32_t possible = p->conf.kind == PLUGIN_EXHOOK ? EXHOOK_EVENTS : REQUEST_EVENTS;
    return (p->has_last_events ? p->last_events : possible) & (p->should_run ? REQUEST_EVENTS : AUTH_EVENTS);
}

static uint32_t events_of(const struct plugin *p)
{
    return p->state == PLUGIN_RUNNING ? p->events : plugin_fail_closed_events(p);
}

/* Concatenates the filters of all plugins that have registered for messages. The result is empty if one of
 * them wants every topic. */
static struct bytes topics_join(const struct supervisor *sup, uint8_t *out)
{
    uint8_t *end = out;
    for (const struct plugin *p = sup->plugins; p; p = p->next) {
        if (!(events_of(p) >> PLUGIN_EVT_MESSAGE & 1))
            continue;
        if (!p->topics.n || !p->has_last_events)
            return bytes_of(out, 0);
        end = bytes_put(end, p->topics);
    }
    return bytes_of(out, (size_t)(end - out));
}

void registration_publish(struct supervisor *sup)
{
    size_t topics_n = 0;
    uint32_t events = 0, hooks = 0, read_cache_ms = UINT32_MAX;
    bool sees_wills = false;
    for (const struct plugin *p = sup->plugins; p; p = p->next) {
        uint32_t its_events = events_of(p);
        topics_n += p->topics.n;
        events |= its_events;
        sees_wills |= p->conf.kind == PLUGIN_EXHOOK && its_events >> PLUGIN_EVT_MESSAGE & 1;
        hooks |= p->state == PLUGIN_RUNNING ? p->hooks : 0;
        if (its_events >> PLUGIN_EVT_READ & 1 && p->conf.cache_ms < read_cache_ms)
            read_cache_ms = p->conf.cache_ms;
    }
    sup->registrations++;
    __atomic_store_n(&sup->active_events, events, __ATOMIC_RELAXED);
    for (uint32_t i = 0; i < sup->conf.shards; i++) {
        struct plugin_registration *registration = mem_alloc(sizeof *registration + topics_n);
        *registration = (struct plugin_registration){.ops = events || hooks ? &sup->ops : NULL,
                                                     .number = sup->registrations,
                                                     .events = events,
                                                     .hooks = hooks,
                                                     .read_cache_ms = read_cache_ms,
                                                     .sees_wills = sees_wills};
        registration->topics_n = topics_join(sup, registration->topics).n;
        mailbag_push(
            &sup->bags[i], UINT32_MAX,
            &(struct mail){.kind = MAIL_CALL, .u.fn = plugins_set, .drop = free, .arg = registration});
    }
}

bool plugin_has_pending(const struct supervisor *sup, struct plugin *p)
{
    uint32_t i = 0;
    while (i <= sup->conf.shards && list_is_empty(&channel_at(sup, p, i)->pending))
        i++;
    return i <= sup->conf.shards;
}

/* Kills and reaps the plugin's process if there is one, logs its last output, and closes its descriptors. */
static void plugin_reap(struct supervisor *sup, struct plugin *p)
{
    if (p->pid) {
        kill(p->pid, SIGKILL);
        while (waitpid(p->pid, NULL, 0) < 0 && errno == EINTR)
            ;
    }
    p->pid = 0;
    output_drain(sup, p);
    spawn_close(sup, p);
}

void plugin_fail(struct supervisor *sup, struct plugin *p, const char *error)
{
    char shown[LOG_ESCAPED_MAX];
    uint64_t now = mono_ms();
    bool was_stable = p->state == PLUGIN_RUNNING && now - p->running_since_ms > STABLE_MS;
    plugin_reap(sup, p);
    if (error)
        snprintf(p->error, sizeof p->error, "%s", error);
    p->failures = was_stable ? 0 : p->failures;
    uint64_t wait = 1000ull << (p->failures < 5 ? p->failures : 5);
    p->failures++;
    wait = wait < p->conf.backoff_ms_max ? wait : p->conf.backoff_ms_max;
    p->restart_at_ms = !p->should_run ? 0 : wait ? now + wait : UINT64_MAX;
    LOG(sup->conf.log, LOG_ERROR, "plugin failed name=%s what=\"%s\" again_in_ms=%llu", p->conf.name,
        log_escape(shown, bytes_str(p->error)), (unsigned long long)(p->restart_at_ms ? wait : 0));
    plugin_state_set(sup, p, PLUGIN_FAILED);
    chain_return_deliveries(sup, p);
    chain_expire(sup, p, 0);
    registration_publish(sup);
}

static void plugin_start(struct supervisor *sup, struct plugin *p)
{
    char error[PLUGIN_TEXT_MAX];
    p->restart_at_ms = 0;
    p->has_reported_error = false;
    p->warning[0] = 0;
    p->n_restarts += p->running_since_ms != 0;
    if (!spawn(sup, p, error, sizeof error)) {
        plugin_fail(sup, p, error);
        return;
    }
    plugin_state_set(sup, p, PLUGIN_STARTING);
    p->until_ms = mono_ms() + p->conf.start_timeout_ms;
    load_put(p);
}

/* Begins a graceful stop: the plugin gets no new requests, and its pending ones may complete. */
static void plugin_stop(struct supervisor *sup, struct plugin *p)
{
    plugin_state_set(sup, p, PLUGIN_STOPPING);
    p->until_ms = mono_ms() + p->conf.timeout_ms + CLEANUP_MS;
    registration_publish(sup);
    if (!plugin_has_pending(sup, p))
        stop_put(p);
}

/* ---- the supervisor thread -------------------------------------------------------------------------- */

static void exit_text(char out[PLUGIN_TEXT_MAX], int status)
{
    if (WIFSIGNALED(status))
        snprintf(out, PLUGIN_TEXT_MAX, "its process was ended by signal %d (%s)", WTERMSIG(status),
                 strsignal(WTERMSIG(status)));
    else
        snprintf(out, PLUGIN_TEXT_MAX, "its process has ended with status %d", WEXITSTATUS(status));
}

/* Called when the plugin's socket is closed, or its process has exited or is overdue to. */
static void plugin_on_exit(struct supervisor *sup, struct plugin *p)
{
    char error[PLUGIN_TEXT_MAX];
    int status = 0;
    kill(p->pid, SIGKILL); /* a plugin may close the socket and keep running */
    while (waitpid(p->pid, &status, 0) < 0 && errno == EINTR)
        ;
    p->pid = 0;
    exit_text(error, status);
    if (p->state == PLUGIN_STOPPING) {
        plugin_reap(sup, p);
        chain_expire(sup, p, 0);
        plugin_state_set(sup, p, PLUGIN_STOPPED);
        LOG(sup->conf.log, LOG_NOTICE, "plugin stopped name=%s", p->conf.name);
        registration_publish(sup);
    } else {
        plugin_fail(sup, p, p->has_reported_error ? NULL : error);
    }
}

/* Handles the plugin's timeouts, starts or stops it as required, and writes its channels. */
static void plugin_poll(struct supervisor *sup, struct plugin *p, uint64_t now)
{
    if (p->state == PLUGIN_RUNNING) {
        p->timeouts += chain_expire(sup, p, now) != 0;
        if (p->timeouts >= TIMEOUTS_MAX)
            plugin_fail(sup, p, "it does not answer any more, and was ended");
    }
    if (p->state == PLUGIN_STOPPING && !plugin_has_pending(sup, p) && p->until_ms > now + CLEANUP_MS) {
        p->until_ms = now + CLEANUP_MS;
        stop_put(p);
    }
    if (p->until_ms && now >= p->until_ms && p->state == PLUGIN_STARTING)
        plugin_fail(sup, p, "it was not ready within its start_timeout");
    if (p->until_ms && now >= p->until_ms && p->state == PLUGIN_STOPPING)
        plugin_on_exit(sup, p);
    bool is_idle = p->state == PLUGIN_STOPPED || p->state == PLUGIN_FAILED;
    if (is_idle && p->should_run && now >= p->restart_at_ms)
        plugin_start(sup, p);
    else if (p->state == PLUGIN_FAILED && !p->should_run)
        plugin_state_set(sup, p, PLUGIN_STOPPED);
    else if ((p->state == PLUGIN_RUNNING || p->state == PLUGIN_STARTING) &&
             (!p->should_run || p->should_restart))
        plugin_stop(sup, p);
    p->should_restart = false;
    chain_resume(sup, p);
    bool is_broken = false;
    for (uint32_t i = 0; i <= sup->conf.shards; i++)
        is_broken |= channel_at(sup, p, i)->fd >= 0 && !channel_write(channel_at(sup, p, i));
    if (is_broken)
        plugin_on_exit(sup, p);
}

/* Returns the earlier of `due` and the plugin's next deadline. */
static uint64_t plugin_deadline(const struct supervisor *sup, struct plugin *p, uint64_t due)
{
    if (p->until_ms && p->until_ms < due)
        due = p->until_ms;
    if (p->should_run && p->restart_at_ms && p->restart_at_ms < due)
        due = p->restart_at_ms;
    for (uint32_t i = 0; i <= sup->conf.shards; i++) {
        const struct list *pending = &channel_at(sup, p, i)->pending;
        if (list_is_empty(pending))
            continue;
        const struct plugin_call *first = container_of(pending->next, struct plugin_call, link);
        due = first->until_ms < due ? first->until_ms : due;
    }
    return due;
}

static void removed_free(struct supervisor *sup)
{
    for (struct plugin **at = &sup->plugins; *at;) {
        struct plugin *p = *at;
        if (!p->is_removed || p->pid || plugin_has_pending(sup, p)) {
            at = &p->next;
            continue;
        }
        *at = p->next;
        spawn_close(sup, p);
        plugin_conf_fini(&p->conf);
        free((void *)(uintptr_t)p->topics.p);
        free(p->channels);
        free(p);
    }
}

/* Polls every plugin, then fills in the descriptors and the timeout for poll(). Returns the number of
 * descriptors. */
static nfds_t poll_prepare(struct supervisor *sup, struct pollfd *v, struct plugin **owners, int *wait_ms)
{
    uint64_t now = mono_ms(), due = sup->plugins ? now + TURN_MS : UINT64_MAX;
    nfds_t n = 1;
    v[0] = (struct pollfd){.fd = sup->wake_fd, .events = POLLIN};
    for (struct plugin *p = sup->plugins; p; p = p->next)
        plugin_poll(sup, p, now);
    removed_free(sup);
    for (struct plugin *p = sup->plugins; p && n + 2 <= POLLED_MAX; p = p->next) {
        due = plugin_deadline(sup, p, due);
        owners[n] = p;
        v[n++] = (struct pollfd){.fd = p->primary.fd,
                                 .events = (short)(POLLIN | (p->primary.out.n ? POLLOUT : 0))};
        owners[n] = p;
        v[n++] = (struct pollfd){.fd = p->output, .events = POLLIN};
    }
    for (struct plugin *p = sup->plugins; p; p = p->next)
        /* A shard's channel is polled only while its socket is full. */
        for (uint32_t i = 0; i < sup->conf.shards && n < POLLED_MAX; i++)
            if (p->channels[i].out.n)
                v[n++] = (struct pollfd){.fd = p->channels[i].fd, .events = POLLOUT};
    *wait_ms = due == UINT64_MAX ? -1 : due > now ? (int)(due - now) : 0;
    return n;
}

static void *run(void *arg)
{
    struct supervisor *sup = arg;
    struct pollfd v[POLLED_MAX];
    struct plugin *owners[POLLED_MAX];
    uint64_t wakes;
    int wait_ms;
    pthread_mutex_lock(&sup->lock);
    while (!sup->is_ending) {
        nfds_t n = poll_prepare(sup, v, owners, &wait_ms);
        pthread_mutex_unlock(&sup->lock);
        chain_deliver(sup);
        state_files_flush(sup);
        int ready = poll(v, n, wait_ms);
        pthread_mutex_lock(&sup->lock);
        if (ready > 0 && v[0].revents && read(sup->wake_fd, &wakes, sizeof wakes) < 0)
            CHECK(errno == EAGAIN || errno == EINTR);
        for (nfds_t i = 1; ready > 0 && i < n; i++) {
            struct plugin *p = owners[i];
            if (v[i].events == POLLOUT)
                continue; /* plugin_poll() writes */
            if (v[i].revents && v[i].fd == p->output)
                output_read(sup, p);
            else if (v[i].revents & ~POLLOUT && v[i].fd == p->primary.fd &&
                     !channel_read(sup, p, &p->primary))
                plugin_on_exit(sup, p);
        }
    }
    pthread_mutex_unlock(&sup->lock);
    return NULL;
}

/* ---- lifecycle -------------------------------------------------------------------------------------- */

struct supervisor *supervisor_new(const struct supervisor_conf *conf, struct plugin_confs *confs)
{
    struct supervisor *sup = mem_zalloc(sizeof *sup);
    struct plugin **end = &sup->plugins;
    sup->conf = *conf;
    sup->conf.folder = mem_text(conf->folder);
    sup->ops = supervisor_ops_of(sup);
    sup->commands_applied = sup->commands_announced = state_commands_read(sup);
    sup->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    CHECK(sup->wake_fd >= 0);
    pthread_mutex_init(&sup->lock, NULL);
    pthread_cond_init(&sup->state_changed, NULL);
    list_init(&sup->done);
    for (uint32_t i = 0; i < conf->shards; i++)
        list_init(&sup->completed[i]);
    for (size_t i = 0; i < confs->n; i++, end = &(*end)->next) {
        *end = plugin_new(sup, &confs->v[i], true);
        (*end)->number = (uint32_t)i + 1;
    }
    plugin_confs_free(confs);
    return sup;
}

/* The start is not complete, and no client is accepted, until it is on disk which plugins authenticate
 * clients. */
static bool is_starting(const struct supervisor *sup)
{
    const struct plugin *p = sup->plugins;
    while (p && !(p->state == PLUGIN_STARTING || (p->state == PLUGIN_STOPPED && p->should_run)))
        p = p->next;
    return p || sup->state_writes || sup->is_writing_state;
}

enum err supervisor_start(struct supervisor *sup, const struct supervisor_loops *loops)
{
    sup->loops = *loops;
    if (pthread_create(&sup->thread, NULL, run, sup) != 0)
        return ERR_LIMIT;
    sup->has_thread = true;
    pthread_mutex_lock(&sup->lock);
    while (is_starting(sup))
        pthread_cond_wait(&sup->state_changed, &sup->lock);
    if (sup->plugins)
        registration_publish(sup);
    pthread_mutex_unlock(&sup->lock);
    chain_deliver(sup);
    return OK;
}

void supervisor_stop(struct supervisor *sup)
{
    if (!sup || !sup->has_thread)
        return;
    pthread_mutex_lock(&sup->lock);
    sup->is_ending = true;
    pthread_mutex_unlock(&sup->lock);
    supervisor_wake(sup);
    pthread_join(sup->thread, NULL);
    sup->has_thread = false;
    uint64_t until = mono_ms() + CLEANUP_MS;
    for (struct plugin *p = sup->plugins; p; p = p->next) {
        if (p->primary.fd < 0)
            continue;
        stop_put(p);
        channel_write(&p->primary);
    }
    for (struct plugin *p = sup->plugins; p; p = p->next) {
        while (p->pid && mono_ms() < until && waitpid(p->pid, NULL, WNOHANG) == 0)
            poll(NULL, 0, 2);
        plugin_reap(sup, p);
        p->conf.is_fail_open = false;
        list_splice(&p->primary.pending, &p->parked);
        list_splice(&p->primary.pending, &p->deliveries);
        chain_expire(sup, p, 0);
    }
    chain_deliver(sup);
}

void supervisor_free(struct supervisor *sup)
{
    if (!sup)
        return;
    state_files_flush(sup);
    for (struct plugin *p = sup->plugins; p; p = p->next)
        p->is_removed = true;
    removed_free(sup);
    close(sup->wake_fd);
    pthread_mutex_destroy(&sup->lock);
    pthread_cond_destroy(&sup->state_changed);
    free((void *)(uintptr_t)sup->conf.folder);
    free(sup);
}
