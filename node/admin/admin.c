/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/admin.h"

#include "node/admin/api.h"
#include "node/admin/herald.h"
#include "node/admin/http.h"
#include "node/admin/kit/heap_trimmer.h"
#include "node/admin/module.h"
#include "node/admin/module_check.h"
#include "node/admin/reload.h"
#include "node/admin/ctl_server.h"
#include "node/admin/timeline/timeline.h"
#include "node/admin/watch.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

struct admin {
    struct admin_env env;
    struct event *stop_event;
    int stop_fd; /* written to when the loop is to end */
    struct event *reload_event;
    int reload_fd; /* written to when the configuration is to be read again */
    struct server *server;
    struct http *http; /* NULL: not wanted */
    struct watch *watch;
    struct heap_trimmer *heap_trimmer;
    pthread_t thread;
    bool has_thread;
};

static void *admin_main(void *arg)
{
    struct admin *a = arg;
    event_base_dispatch(a->env.base);
    return NULL;
}

static void on_stop(evutil_socket_t fd, short what, void *arg)
{
    struct admin *a = arg;
    (void)fd;
    (void)what;
    event_base_loopbreak(a->env.base);
}

static void on_reload(evutil_socket_t fd, short what, void *arg)
{
    struct admin *a = arg;
    uint64_t times;
    (void)what;
    if (read(fd, &times, sizeof times) == sizeof times)
        admin_reload(&a->env);
}

void admin_reload_soon(struct admin *a)
{
    uint64_t one = 1;
    ssize_t n = write(a->reload_fd, &one, sizeof one);
    (void)n; /* full: it is on its way already */
}

static struct event_base *base_new(void)
{
    struct event_config *conf = event_config_new();
    CHECK(conf);
    /* Everything of this loop happens on one thread. */
    event_config_set_flag(conf, EVENT_BASE_FLAG_NOLOCK);
    /* By the cached time, a timeout that is set at the end of a long call would be over already. */
    event_config_set_flag(conf, EVENT_BASE_FLAG_NO_CACHE_TIME);
    struct event_base *base = event_base_new_with_config(conf);
    event_config_free(conf);
    return base;
}

static enum err admin_open(struct admin *a)
{
    a->env.base = base_new();
    a->stop_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    a->reload_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    if (!a->env.base || a->stop_fd < 0 || a->reload_fd < 0)
        return ERR_LIMIT;
    a->stop_event = event_new(a->env.base, a->stop_fd, EV_READ, on_stop, a);
    CHECK(a->stop_event && event_add(a->stop_event, NULL) == 0);
    a->reload_event = event_new(a->env.base, a->reload_fd, EV_READ | EV_PERSIST, on_reload, a);
    CHECK(a->reload_event && event_add(a->reload_event, NULL) == 0);
    modules_prepare(&a->env);
    enum err e = OK;
    if (admin_has_http(&a->env.conf) || a->env.conf.http[ADMIN_API_V4].addr_n)
        e = http_new(&a->http, &a->env);
    else
        api_new(&a->env);
    if (e == OK) /* The last to listen: who finds it open finds all else open. */
        e = server_new(&a->server, &a->env);
    if (e != OK)
        return e;
    const struct node_conf *node = node_conf(a->env.conf.node);
    a->env.timeline = timeline_new(a->env.conf.data_dir, node->name, node->version, a->env.conf.log);
    a->env.herald = herald_new(&a->env);
    a->watch = watch_new(&a->env);
    a->heap_trimmer = heap_trimmer_new(a->env.base, node_memory(a->env.conf.node));
    modules_ready(&a->env);
    if (a->env.conf.is_conf_stale)
        admin_reload(&a->env);
    if (!a->env.conf.awaits_contact)
        io_accept_begin(a->env.conf.io);
    a->has_thread = pthread_create(&a->thread, NULL, admin_main, a) == 0;
    return a->has_thread ? OK : ERR_LIMIT;
}

enum err admin_new(struct admin **out, const struct admin_conf *conf)
{
    struct text why = {0};
    if (!modules_check(&why)) {
        LOG(conf->log, LOG_ERROR, "admin not started error=\"%.*s\"", (int)why.n, why.p);
        text_fini(&why);
        return ERR_INVALID;
    }
    struct admin *a = mem_zalloc(sizeof *a);
    a->stop_fd = a->reload_fd = -1;
    a->env.conf = *conf;
    a->env.figures = (struct figures){.io = conf->io,
                                      .writer = conf->writer,
                                      .store = conf->store,
                                      .cluster = conf->cluster,
                                      .replication = conf->replication,
                                      .data_dir = conf->data_dir};
    a->env.started_ms = conf->started_ms;
    enum err e = admin_open(a);
    if (e != OK) {
        LOG(conf->log, LOG_ERROR, "admin not started error=\"%s\"", err_name(e));
        admin_free(a);
        return e;
    }
    *out = a;
    return OK;
}

void admin_free(struct admin *a)
{
    uint64_t one = 1;
    if (!a)
        return;
    if (a->has_thread) {
        CHECK(write(a->stop_fd, &one, sizeof one) == sizeof one);
        pthread_join(a->thread, NULL);
    }
    modules_finish(&a->env);
    heap_trimmer_free(a->heap_trimmer);
    watch_free(a->watch);
    herald_free(a->env.herald);
    http_free(a->http);
    api_free(a->env.api); /* that of a node without HTTP */
    server_free(a->server);
    timeline_free(a->env.timeline);
    if (a->stop_event)
        event_free(a->stop_event);
    if (a->reload_event)
        event_free(a->reload_event);
    if (a->stop_fd >= 0)
        close(a->stop_fd);
    if (a->reload_fd >= 0)
        close(a->reload_fd);
    if (a->env.base)
        event_base_free(a->env.base);
    free(a);
}
