/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/job_owners.h"

#include "node/admin/api_parts.h"
#include "node/admin/kit/json.h"
#include "node/admin/peers.h"
#include "node/mesh/mesh.h"
#include "proto/base/check.h"
#include "proto/base/list.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* Another node, and its latest answer. */
struct job_peer {
    struct list link;
    char *name;
    json_t *answer;        /* NULL: none has come yet */
    json_t *own_at_answer; /* the jobs that this node had when it asked for `answer` */
    json_t *own_at_ask;    /* the same for the request in flight; NULL: there is none */
    bool is_alive, is_draining, has_lower_name;
};

struct job_owners {
    struct list peers;
    json_t *own;
    bool is_draining, has_left;
};

static struct job_peer *job_peer_get(struct job_owners *o, const char *name)
{
    list_each (l, &o->peers) {
        struct job_peer *p = container_of(l, struct job_peer, link);
        if (strcmp(p->name, name) == 0)
            return p;
    }
    struct job_peer *p = mem_zalloc(sizeof *p);
    p->name = mem_text(name);
    list_push(&o->peers, &p->link);
    return p;
}

/* Takes both values. */
static void job_peer_answer_set(struct job_peer *p, json_t *answer, json_t *own)
{
    json_decref(p->answer);
    json_decref(p->own_at_answer);
    p->answer = answer;
    p->own_at_answer = own;
}

static void job_peer_free(struct job_peer *p)
{
    list_del(&p->link);
    job_peer_answer_set(p, NULL, NULL);
    free(p->name);
    free(p);
}

/* A request that is lost or meets a busy node changes nothing, so that a short disturbance moves no job. */
static void on_jobs_answer(void *arg, enum err e, struct bytes text)
{
    enum { STATUS_BUSY = 503 };
    struct job_peer *p = arg;
    json_t *answer = e == OK && text.n ? json_loadb((const char *)text.p, text.n, 0, NULL) : NULL;
    if (e == OK && json_int(answer, "status", 0) != STATUS_BUSY)
        job_peer_answer_set(p, answer ? json_incref(answer) : json_object(), json_incref(p->own_at_ask));
    json_decref(answer);
    json_decref(p->own_at_ask);
    p->own_at_ask = NULL;
}

static void job_peers_update(struct job_owners *o, const struct mesh_info *info)
{
    list_each (l, &o->peers)
        container_of(l, struct job_peer, link)->is_alive = false;
    for (uint32_t i = 0; i < info->peers_n; i++) {
        const struct member *m = &info->peers[i].member;
        if (m->state > MEMBER_SUSPECT)
            continue;
        struct job_peer *p = job_peer_get(o, m->name);
        p->is_alive = true;
        p->is_draining = m->is_draining;
        p->has_lower_name = strcmp(m->name, info->self.name) < 0;
    }
    o->is_draining = info->is_draining;
    o->has_left = info->self.state == MEMBER_LEFT;
}

static bool has_jobs(json_t *own)
{
    const char *kind;
    json_t *names;
    json_object_foreach (own, kind, names)
        if (json_object_size(names))
            return true;
    return false;
}

void job_owners_poll(struct job_owners *o, struct admin_env *env, json_t *own, const json_t *request)
{
    struct mesh_info info;
    size_t n;
    char *text = has_jobs(own) ? json_text(request, &n) : NULL;
    json_decref(o->own);
    o->own = json_incref(own);
    (void)cluster_view_info(env->conf.cluster, &info); /* a single node has no peers */
    job_peers_update(o, &info);
    list_each_safe (l, &o->peers) {
        struct job_peer *p = container_of(l, struct job_peer, link);
        if (p->own_at_ask)
            continue;
        if (!p->is_alive) {
            job_peer_free(p);
        } else if (!text) { /* the answer would be stale when this node has jobs again */
            job_peer_answer_set(p, NULL, NULL);
        } else {
            p->own_at_ask = json_incref(own);
            peers_ask(env->api->peers, p->name, bytes_of(text, n), PEERS_REPEATABLE, on_jobs_answer, p);
        }
    }
    free(info.peers);
    free(text);
}

static bool comes_before(const struct job_peer *p, const struct job_kind *kind)
{
    return p->is_alive && p->has_lower_name && !(kind->is_moved_by_drain && p->is_draining);
}

/* Returns the node that comes before all others, or NULL if none comes before this node. */
static const struct job_peer *job_peer_first(const struct job_owners *o, const struct job_kind *kind)
{
    const struct job_peer *first = NULL;
    list_each (l, &o->peers) {
        const struct job_peer *p = container_of(l, struct job_peer, link);
        if (comes_before(p, kind) && (!first || strcmp(p->name, first->name) < 0))
            first = p;
    }
    return first;
}

void job_owners_assign(const struct job_owners *o, const struct job_kind *kind, struct job_assignment *a)
{
    const struct job_peer *first = job_peer_first(o, kind);
    const bool runs_none = o->has_left || (kind->is_moved_by_drain && o->is_draining) ||
                           (first && first->answer && !json_object_get(first->answer, kind->key));
    struct job_assignment next = {.is_first = !first && !runs_none, .decided = json_object()};
    const char *name;
    json_t *value;
    json_object_foreach (json_object_get(o->own, kind->key), name, value) {
        bool is_elsewhere = runs_none, is_pending = false;
        list_each (l, &o->peers) {
            const struct job_peer *p = container_of(l, struct job_peer, link);
            if (!comes_before(p, kind))
                continue;
            is_elsewhere |= json_bool(json_object_get(p->answer, kind->key), name, false);
            is_pending |= !json_bool(json_object_get(p->own_at_answer, kind->key), name, false);
        }
        if (is_elsewhere || !is_pending || job_runs_here(a, name))
            json_put(next.decided, name, json_boolean(!is_elsewhere));
    }
    job_assignment_fini(a);
    *a = next;
}

json_t *job_owners_answers(const struct job_owners *o)
{
    json_t *all = json_array();
    list_each (l, &o->peers) {
        json_t *answer = container_of(l, struct job_peer, link)->answer;
        if (answer)
            json_push(all, json_incref(answer));
    }
    return all;
}

struct job_owners *job_owners_new(void)
{
    struct job_owners *o = mem_zalloc(sizeof *o);
    list_init(&o->peers);
    return o;
}

void job_owners_free(struct job_owners *o)
{
    list_each_safe (l, &o->peers)
        job_peer_free(container_of(l, struct job_peer, link));
    json_decref(o->own);
    free(o);
}
