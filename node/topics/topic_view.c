/* SPDX-License-Identifier: Apache-2.0 */
#include "node/topics/topic_view.h"

#include "node/admin/kit/ask.h"
#include "node/topics/module.h"
#include "node/topics/topic_tree.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <sodium.h>
#include <stdlib.h>

static void view_unlink(struct topic_view *v)
{
    struct topic_view **at = &topics_state_of(v->env)->views;
    while (*at != v)
        at = &(*at)->next;
    *at = v->next;
}

static void view_end(struct topic_view *v)
{
    struct io *io = v->env->conf.io;
    view_unlink(v);
    for (uint32_t i = 0; i < io_workers(io); i++) {
        shard_ask(io, i, topic_watch_detach, &v->watches[i]);
        recent_messages_fini(&v->watches[i].recent);
    }
    recent_messages_fini(&v->recent);
    event_free(v->idle);
    free(v);
}

static void on_idle(evutil_socket_t fd, short what, void *view)
{
    (void)fd;
    (void)what;
    view_end(view);
}

static void message_add(struct topic_view *v, struct seen_message *m)
{
    m->number = v->recent.pushed + 1;
    recent_messages_push(&v->recent, m);
}

/* A topic that is opened from the tree begins with the value that the tree shows. A retained value is left
 * out: every node has it, and it may have been deleted since. */
static void tree_value_add(struct topic_view *v)
{
    const struct topic_level *l =
        topics_state_of(v->env)->tree ? topic_tree_find(topics_state_of(v->env)->tree, v->topic) : NULL;
    const struct topic_value *last = l ? l->value : NULL;
    if (last && !last->retain)
        message_add(
            v, seen_message_new(&(struct seen_message){.at_ms = last->at_ms,
                                                       .payload_size = last->payload_size,
                                                       .payload = bytes_of(last->payload, last->payload_n),
                                                       .qos = last->qos}));
}

static struct topic_view *view_new(struct admin_env *env, struct bytes topic)
{
    const uint32_t workers = io_workers(env->conf.io);
    struct topic_view *v = mem_zalloc(sizeof *v + workers * sizeof v->watches[0] + topic.n);
    uint8_t *name = (uint8_t *)&v->watches[workers];
    bytes_put(name, topic);
    v->env = env;
    v->topic = bytes_of(name, topic.n);
    randombytes_buf(&v->id, sizeof v->id);
    v->idle = evtimer_new(env->base, on_idle, v);
    CHECK(v->idle);
    tree_value_add(v);
    for (uint32_t i = 0; i < workers; i++) {
        v->watches[i].topic = v->topic;
        shard_ask(env->conf.io, i, topic_watch_attach, &v->watches[i]);
    }
    return v;
}

struct taking {
    struct topic_watch *watch;
    struct recent_messages recent;
};

static void take_call(struct shard *sh, void *arg)
{
    struct taking *t = arg;
    (void)sh;
    t->recent = t->watch->recent;
    t->watch->recent = (struct recent_messages){0};
}

/* Merges the workers' messages by their time. Those that a worker has dropped count, and take a number. */
static void collect(struct topic_view *v)
{
    const uint32_t workers = io_workers(v->env->conf.io);
    struct taking *taken = mem_zalloc(workers * sizeof *taken);
    for (uint32_t i = 0; i < workers; i++) {
        taken[i].watch = &v->watches[i];
        shard_ask(v->env->conf.io, i, take_call, &taken[i]);
        v->recent.pushed += taken[i].recent.pushed - taken[i].recent.n;
    }
    for (;;) {
        struct recent_messages *oldest = NULL;
        for (uint32_t i = 0; i < workers; i++) {
            struct recent_messages *h = &taken[i].recent;
            if (h->first && (!oldest || h->first->at_ms < oldest->first->at_ms))
                oldest = h;
        }
        if (!oldest)
            break;
        message_add(v, recent_messages_pop(oldest));
    }
    free(taken);
}

const struct topic_view *topic_view_look(struct admin_env *env, struct bytes topic)
{
    static const struct timeval idle = {TOPIC_VIEW_IDLE_MS / 1000, 0};
    struct topic_view *v = topics_state_of(env)->views;
    for (uint32_t n = 1; v && n < TOPIC_VIEWS_MAX && !bytes_eq(v->topic, topic); n++)
        v = v->next;
    if (v && bytes_eq(v->topic, topic)) {
        view_unlink(v);
        collect(v);
    } else {
        if (v)
            view_end(v);
        v = view_new(env, topic);
    }
    v->next = topics_state_of(env)->views;
    topics_state_of(env)->views = v;
    CHECK(event_add(v->idle, &idle) == 0);
    return v;
}

void topic_views_stop(struct admin_env *env)
{
    for (struct topic_view *v = topics_state_of(env)->views, *next; v; v = next) {
        next = v->next;
        view_end(v);
    }
}
