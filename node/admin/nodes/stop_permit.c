/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/stop_permit.h"

#include "node/admin/api_parts.h"
#include "node/admin/module.h"
#include "node/admin/nodes/quorum.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <sodium.h>
#include <stdlib.h>

extern const struct admin_module stop_permit_module;

enum { PERMIT_PAUSE_MS_MIN = 100, PERMIT_PAUSE_MS_MAX = 300 };
enum permit_state { PERMIT_NONE, PERMIT_CLAIMED, PERMIT_HELD }; /* other nodes get these numbers */

struct stop_permit {
    struct admin_env *env;
    struct event *timer;
    enum permit_state state;
    uint32_t asked;   /* answers that the round still lacks */
    json_t *leaving;  /* {NAME: true} of the nodes that cannot be counted on, by the last round */
    json_t *gathered; /* the same, of the round in flight */
};

struct permit_question {
    struct stop_permit *permit;
    struct member peer;
};

static bool replicas_are_needed(const struct admin_env *env, const json_t *leaving, json_t *awaited)
{
    const struct replication_ops *ops = env->conf.replication;
    struct replication_status s = {0};
    if (ops)
        ops->status(ops->ctx, &s);
    return quorum_needs_node(&s, leaving, awaited);
}

static void permit_round_plan(const struct stop_permit *p)
{
    const uint32_t ms = PERMIT_PAUSE_MS_MIN + randombytes_uniform(PERMIT_PAUSE_MS_MAX - PERMIT_PAUSE_MS_MIN);
    CHECK(evtimer_add(p->timer, &(struct timeval){.tv_usec = (long)ms * 1000}) == 0);
}

static void permit_answer_count(struct stop_permit *p)
{
    if (--p->asked)
        return;
    json_decref(p->leaving);
    p->leaving = p->gathered;
    p->gathered = json_object();
    if (p->state == PERMIT_CLAIMED)
        p->state = replicas_are_needed(p->env, p->leaving, NULL) ? PERMIT_NONE : PERMIT_HELD;
    permit_round_plan(p);
}

/* A node of an earlier release has no permits, and may stop as soon as it drains. A holder ignores claims,
 * because the claiming node sees its permit. */
static void on_permit_answer(void *arg, enum err e, struct bytes answer)
{
    struct permit_question *q = arg;
    struct stop_permit *p = q->permit;
    json_t *o = e == OK && answer.n ? json_loadb((const char *)answer.p, answer.n, 0, NULL) : NULL;
    const int64_t state = json_int(o, "permit", e != OK || q->peer.is_draining ? PERMIT_HELD : PERMIT_NONE);
    if (state != PERMIT_NONE && (state != PERMIT_CLAIMED || p->state != PERMIT_HELD))
        json_put(p->gathered, q->peer.name, json_true());
    json_decref(o);
    free(q);
    permit_answer_count(p);
}

static void permit_round_begin(struct stop_permit *p, const struct mesh_info *info)
{
    if (p->state == PERMIT_NONE && !info->drain_left && !replicas_are_needed(p->env, p->leaving, NULL))
        p->state = PERMIT_CLAIMED;
    p->asked = 1;
    for (const struct mesh_peer_info *peer = info->peers; peer < info->peers + info->peers_n; peer++) {
        if (!peer->member.name[0])
            continue;
        p->asked++;
        peers_ask(p->env->api->peers, peer->member.name, bytes_str("{\"stop_permit\":true}"),
                  PEERS_REPEATABLE, on_permit_answer,
                  mem_dup(&(struct permit_question){p, peer->member}, sizeof(struct permit_question)));
    }
    permit_answer_count(p);
}

static void on_permit_timer(evutil_socket_t fd, short what, void *arg)
{
    struct stop_permit *p = arg;
    struct mesh_info info;
    (void)fd, (void)what;
    if (cluster_view_info(p->env->conf.cluster, &info) && info.is_draining && !p->asked)
        permit_round_begin(p, &info);
    free(info.peers);
}

void stop_permit_on_drain(struct admin_env *env, uint32_t clients_per_s)
{
    struct stop_permit *p = module_state(env, &stop_permit_module);
    if (!p)
        return;
    if (clients_per_s) {
        permit_round_plan(p);
    } else {
        p->state = PERMIT_NONE;
        json_object_clear(p->leaving);
    }
}

/* A node without a vote needs no permit. */
bool stop_permit_is_valid(const struct admin_env *env, json_t *awaited)
{
    const struct stop_permit *p = module_state(env, &stop_permit_module);
    if (!replicas_are_needed(env, NULL, NULL))
        return true;
    return p && !replicas_are_needed(env, p->leaving, awaited) && p->state == PERMIT_HELD;
}

/* ---- the module ---- */

static bool permit_serve(struct admin_env *env, const struct peer_request *r)
{
    const struct stop_permit *p = module_state(env, &stop_permit_module);
    char answer[32];
    if (!json_object_get(r->json, "stop_permit"))
        return false;
    snprintf(answer, sizeof answer, "{\"permit\":%d}", (int)p->state);
    r->done(r->arg, bytes_str(answer));
    return true;
}

static void *permit_start(struct admin_env *env)
{
    struct stop_permit *p = mem_alloc(sizeof *p);
    *p = (struct stop_permit){.env = env, .leaving = json_object(), .gathered = json_object()};
    p->timer = evtimer_new(env->base, on_permit_timer, p);
    CHECK(p->timer);
    return p;
}

static void permit_free(struct admin_env *env)
{
    struct stop_permit *p = module_state(env, &stop_permit_module);
    event_free(p->timer);
    json_decref(p->leaving);
    json_decref(p->gathered);
    free(p);
}

const struct admin_module stop_permit_module = {
    .serve = permit_serve,
    .start = permit_start,
    .free = permit_free,
};
