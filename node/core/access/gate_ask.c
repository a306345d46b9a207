/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate_ask.h"
#include "node/core/access/client_attrs.h"
#include "node/core/clock/own_time.h"

#include "node/core/conn_i.h"
#include "node/core/access/enhanced.h"
#include "node/core/access/gate_i.h"
#include "node/core/retain/delayed_topic.h"
#include "node/core/session/session.h"
#include "node/rights/identity.h"
#include "node/core/mount.h"
#include "node/core/access/late.h"
#include "node/core/access/parked.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/tenant_id.h"

#include <stdlib.h>

/* Of one connection at one time: a long SUBSCRIBE does not take all the threads that ask. */
enum { UNDER_WAY_MAX = 4 };

struct item {
    struct bytes topic; /* owned */
    uint64_t hash;
    uint64_t until_ms; /* how long the answer is remembered; 0: it is not */
    uint8_t kind;
    uint8_t qos;
    bool retain;
    uint8_t said; /* enum hook_outcome */
};

/* The verdicts that one packet waits for. */
struct asked {
    struct late late;
    uint64_t ident;
    uint32_t round;        /* see struct asks */
    struct list under_way; /* struct gate_question */
    uint32_t under_way_n;
    struct item *items;
    uint32_t n, cap;
    uint32_t next; /* to be asked */
    uint32_t left; /* not answered yet */
    uint32_t at;   /* where the last one was found: they are looked for in their order */
};

/* ---- life ----------------------------------------------------------------------------------------- */

static void asked_free(struct asked *a)
{
    struct list *l;
    if (!a)
        return;
    while ((l = list_pop(&a->under_way))) {
        struct gate_question *q = container_of(l, struct gate_question, link);
        q->asked = NULL;
        __atomic_store_n(&q->is_gone, 1, __ATOMIC_RELAXED);
    }
    for (uint32_t i = 0; i < a->n; i++)
        free((void *)(uintptr_t)a->items[i].topic.p);
    free(a->items);
    free(a);
}

void asks_init(struct asks *a, const struct ask_ops *ops)
{
    *a = (struct asks){.ops = ops, .next = 1};
    recall_init(&a->recall, ops && ops->recall_ms ? ops->recalled_max : 0);
    list_init(&a->parked);
}

void asks_fini(struct asks *a)
{
    recall_fini(&a->recall);
    asked_free(a->ready);
    parked_free_all(&a->parked);
}

void asks_forget(struct asks *a)
{
    recall_reset(&a->recall);
}

static bool is_of_server(struct late *l, const void *arg)
{
    (void)arg;
    return l->is_of_server;
}

void asks_set(struct shard *sh, const struct ask_ops *ops)
{
    struct asks *a = &sh->gate.asks;
    recall_fini(&a->recall);
    recall_init(&a->recall, ops && ops->recall_ms ? ops->recalled_max : 0);
    asked_free(a->ready);
    a->ready = NULL;
    a->ops = ops;
    a->round++;
    if (!ops)
        late_release(sh, is_of_server, NULL);
}

static void on_drop(struct late *l)
{
    asked_free(container_of(l, struct asked, late));
}

/* ---- questions ------------------------------------------------------------------------------------ */

static void count(struct shard *sh, enum hook_outcome o)
{
    _Static_assert(C_ACL_HTTP_RECALLED - C_ACL_HTTP_ALLOW == HOOK_RECALLED - HOOK_SAID_ALLOW, "in order");
    if (o != HOOK_NOT_ASKED)
        sh->counters.v[C_ACL_HTTP_ALLOW + o - HOOK_SAID_ALLOW]++;
}

static struct gate_question *ask_new(const struct conn *c, struct bytes client_id, struct bytes username,
                                     const struct mount *mount, const struct item *i)
{
    static const char *const qos_names[] = {"0", "1", "2"};
    struct bytes peerhost = bytes_str(c->peer.address);
    struct bytes cert_name = conn_extra(c)->identity ? conn_extra(c)->identity->cert_name : bytes_of(NULL, 0);
    size_t n = (size_t)client_id.n + username.n + peerhost.n + cert_name.n + i->topic.n +
               mount_prefix(mount).n + conn_attrs(c).n;
    struct gate_question *q = mem_alloc(sizeof *q + n);
    uint8_t *at = q->data;
    *q = (struct gate_question){.shard = c->shard->number, .peerport = c->peer.port, .version = c->version};
    list_init(&q->link);
    q->values = (struct hook_values){
        .client_id = bytes_keep(&at, client_id),
        .username = bytes_keep(&at, username),
        .peerhost = bytes_keep(&at, peerhost),
        .cert_common_name = bytes_keep(&at, cert_name),
        .topic = bytes_keep(&at, i->topic),
        .mountpoint = bytes_keep(&at, mount_prefix(mount)),
        .attrs = bytes_keep(&at, conn_attrs(c)),
        .action = bytes_str(gate_kind_action(i->kind) == ACL_PUBLISH ? "publish" : "subscribe"),
        .qos = bytes_str(qos_names[i->qos]),
        .retain = bytes_str(i->retain ? "true" : "false"),
    };
    return q;
}

/* Asks for as many as may be under way. */
static void asked_go_on(struct asked *a)
{
    struct conn *c = a->late.conn;
    struct shard *sh = c->shard;
    const struct ask_ops *ops = sh->gate.asks.ops;
    const struct session *s = c->session;
    struct bytes username = bytes_str(s->username);
    for (; a->next < a->n && a->under_way_n < UNDER_WAY_MAX; a->next++) {
        struct item *i = &a->items[a->next];
        struct gate_question *q = ask_new(c, session_id(s), username, s->mount, i);
        q->asked = a;
        q->item = a->next;
        list_push(&a->under_way, &q->link);
        a->under_way_n++;
        if (ops->ask(ops->ctx, q))
            continue;
        list_del(&q->link);
        a->under_way_n--;
        a->left--;
        i->said = HOOK_QUEUE_FULL;
        count(sh, HOOK_QUEUE_FULL);
        free(q);
    }
}

static void asked_add(struct asked **a, struct conn *c, const struct item *like)
{
    if (!*a) {
        *a = mem_zalloc(sizeof **a);
        (*a)->late = (struct late){.conn = c, .drop = on_drop, .is_of_server = true};
        (*a)->ident = c->session->ident->number;
        (*a)->round = c->shard->gate.asks.round;
        list_init(&(*a)->under_way);
    }
    (*a)->items = mem_room((*a)->items, (*a)->n, &(*a)->cap, sizeof *(*a)->items);
    struct item *i = &(*a)->items[(*a)->n++];
    *i = *like;
    i->topic = bytes_of(mem_dup(like->topic.p, like->topic.n), like->topic.n);
    (*a)->left++;
}

/* True: the packet waits. */
static bool asked_begin(struct conn *c, struct asked *a)
{
    if (!a)
        return false;
    asked_go_on(a);
    if (!a->left) { /* nothing could be asked */
        asked_free(c->shard->gate.asks.ready);
        c->shard->gate.asks.ready = a;
        return false;
    }
    late_hold(c, &a->late);
    return true;
}

/* Answers for an earlier packet go, those for this one, if any, take their place. */
static void ready_take(struct conn *c)
{
    struct asks *asks = &c->shard->gate.asks;
    struct late *l = late_take(c);
    asked_free(asks->ready);
    asks->ready = l ? container_of(l, struct asked, late) : NULL;
}

/* ---- answers -------------------------------------------------------------------------------------- */

static const struct item *ready_find(struct asked *a, uint64_t ident, uint8_t kind, uint64_t hash,
                                     struct bytes topic)
{
    if (!a || a->ident != ident)
        return NULL;
    for (uint32_t n = 0; n < a->n; n++, a->at++) {
        a->at = a->at < a->n ? a->at : 0;
        const struct item *i = &a->items[a->at];
        if (i->hash == hash && i->kind == kind && bytes_eq(i->topic, topic))
            return i;
    }
    return NULL;
}

static bool is_answered(struct shard *sh, const struct session *s, uint8_t kind, uint64_t hash,
                        struct bytes topic)
{
    struct asks *asks = &sh->gate.asks;
    return ready_find(asks->ready, s->ident->number, kind, hash, topic) ||
           recall_find(&asks->recall, s->ident->number, kind, hash, topic, sh->now_ms);
}

/* ops NULL: a reload has removed the server since its failure was found to count. */
static struct verdict verdict_of(const struct ask_ops *ops, enum hook_outcome said, struct verdict v)
{
    switch (said) {
    case HOOK_SAID_ALLOW:
        return (struct verdict){.by = VERDICT_SERVER, .allows = true};
    case HOOK_SAID_DENY:
        return (struct verdict){.by = VERDICT_SERVER};
    case HOOK_FAILED:
    case HOOK_LEFT_ALONE:
    case HOOK_QUEUE_FULL:
        if (!ops || !ops->failure_ignores)
            return (struct verdict){.by = VERDICT_NO_SERVER};
        break;
    case HOOK_NOT_ASKED:
    case HOOK_SAID_IGNORE:
    case HOOK_SAID_NOTHING:
    case HOOK_RECALLED:
        break;
    }
    return v;
}

struct verdict gate_asked_verdict(struct shard *sh, const struct session *s, uint8_t kind, struct bytes topic,
                                  struct verdict v, uint64_t *until_ms)
{
    struct asks *asks = &sh->gate.asks;
    uint64_t hash = gate_topic_hash(sh, topic);
    const struct item *i = ready_find(asks->ready, s->ident->number, kind, hash, topic);
    if (i) {
        *until_ms = i->until_ms;
        return verdict_of(asks->ops, (enum hook_outcome)i->said, v);
    }
    const struct recalled *r = recall_find(&asks->recall, s->ident->number, kind, hash, topic, sh->now_ms);
    if (!r)
        return v;
    count(sh, HOOK_RECALLED);
    *until_ms = r->until_ms;
    return verdict_of(asks->ops, (enum hook_outcome)r->answer, v);
}

struct verdict gate_asked_will(const struct shard *sh, enum hook_outcome said, struct verdict v)
{
    return v.is_open ? verdict_of(sh->gate.asks.ops, said, v) : v;
}

const char *gate_explain(struct shard *sh, struct session *s, unsigned action, struct bytes topic)
{
    if (!sh->gate.acl)
        return NULL;
    struct verdict verdict = gate_judge_topic(sh, s, action, mount_off(s->mount, topic));
    if (verdict.allows || (action & ACL_SUBSCRIBE && verdict.by != VERDICT_TENANT &&
                           (s->ident->is_partial || session_attrs_are_outdated(s))))
        return NULL;
    if (verdict.is_open && gate_honours(&sh->gate, action == ACL_PUBLISH ? GRANTOR_ANY : s->grantors))
        return NULL; /* a server or a plugin decides, or has decided */
    if (verdict.is_open && gate_grant_has_lapsed(&sh->gate, s->grantors))
        verdict.by = VERDICT_NO_GRANTOR;
    return gate_why(sh, s->ident->own, verdict);
}

static void answer_take(struct shard *sh, struct asked *a, const struct gate_question *q)
{
    const struct ask_ops *ops = sh->gate.asks.ops;
    struct item *i = &a->items[q->item];
    i->said = (uint8_t)q->outcome;
    bool is_kept =
        q->outcome == HOOK_SAID_ALLOW || q->outcome == HOOK_SAID_DENY || q->outcome == HOOK_SAID_IGNORE;
    if (is_kept && ops && ops->recall_ms && a->round == sh->gate.asks.round) {
        i->until_ms = sh->now_ms + ops->recall_ms;
        recall_put(&sh->gate.asks.recall, a->ident, i->kind, i->hash, i->topic, i->said, i->until_ms);
    }
    a->under_way_n--;
    a->left--;
    asked_go_on(a);
    if (!a->left)
        late_ready(&a->late);
}

static void will_answer_take(struct shard *sh, const struct gate_question *q)
{
    struct parked *p = parked_take(&sh->gate.asks.parked, q->token);
    if (p && p->conn) {
        struct connect k = connect_again(sh, p->body, p->n);
        p->conn->will_asked = (uint8_t)q->outcome;
        p->conn->will_asked_of = q->is_of_feature ? GRANTOR_PLUGIN : GRANTOR_SERVER;
        if (q->is_of_feature)
            connect_asked(p->conn, &k, p->body, p->n);
        else
            connect_will_asked(p->conn, &k, p->body, p->n);
        if (p->conn->state != CONN_NEW) /* else it waits for the cluster */
            enhanced_end(p->conn);
    }
    parked_free(p);
}

void gate_on_answer(struct shard *sh, void *arg)
{
    struct gate_question *q = arg;
    struct asked *a = q->asked;
    if (!q->is_of_feature)
        count(sh, q->outcome);
    list_del(&q->link);
    if (a)
        answer_take(sh, a, q);
    else if (q->token)
        will_answer_take(sh, q);
    free(q);
}

void gate_ask_drop(void *arg)
{
    struct gate_question *q = arg;
    list_del(&q->link);
    free(q);
}

/* ---- packets -------------------------------------------------------------------------------------- */

static bool publish_is_open(struct shard *sh, struct session *s, uint8_t kind, uint64_t match_hash,
                            struct bytes topic)
{
    return !gate_remembers(sh, s, kind, match_hash, topic) && gate_judge_topic(sh, s, kind, topic).is_open &&
           !is_answered(sh, s, kind, gate_topic_hash(sh, topic), topic);
}

bool gate_ask_publish(struct conn *c, const struct publish *p, const struct match **match)
{
    struct shard *sh = c->shard;
    const struct match *m = *match;
    struct asked *a = NULL;
    enum topic_verdict verdict;
    if (unlikely(conn_extra(c)->late || sh->gate.asks.ready))
        ready_take(c);
    struct bytes topic = p->m.topic;
    if (unlikely(m->special == TOPIC_DELAYED)) {
        topic = delayed_topic(topic, own_time_clock(sh));
        if (topic.p == p->m.topic.p)
            return false; /* refused for its form */
        m = subs_match(&sh->subs, topic, &verdict);
        *match = NULL;
    }
    uint8_t kind = gate_kind(&sh->gate, ACL_PUBLISH, p->m.qos, p->m.retain);
    uint64_t hash = m ? m->hash : 0;
    topic = gate_topic(sh, c->session, topic, &hash);
    if (m && m->special != TOPIC_DELAYED && !match_is_reserved(m, c) &&
        publish_is_open(sh, c->session, kind, hash, topic))
        asked_add(&a, c,
                  &(struct item){.topic = topic,
                                 .hash = gate_topic_hash(sh, topic),
                                 .kind = kind,
                                 .qos = (uint8_t)p->m.qos,
                                 .retain = p->m.retain});
    if (!*match)
        *match = subs_match(&sh->subs, p->m.topic, &verdict);
    return asked_begin(c, a);
}

bool gate_ask_subscribe(struct conn *c, const struct subscribe *sub)
{
    struct shard *sh = c->shard;
    struct subscribe at = *sub;
    struct subscribe_item item;
    struct asked *a = NULL;
    bool is_whole;
    ready_take(c);
    while (subscribe_next(&at, c->version, &item)) {
        const struct resolved_filter f = filter_resolve(c->session, FILTER_OF_CLIENT, item.filter);
        if (!f.topics.n)
            continue;
        uint8_t kind = gate_kind(&sh->gate, ACL_SUBSCRIBE, item.qos, false);
        uint64_t hash = gate_topic_hash(sh, f.topics);
        if (gate_judge_filter(sh, c->session, kind, &f, &is_whole).is_open &&
            !is_answered(sh, c->session, kind, hash, f.topics))
            asked_add(&a, c, &(struct item){.topic = f.topics, .hash = hash, .kind = kind, .qos = item.qos});
    }
    return asked_begin(c, a);
}

bool gate_will_is_open(const struct conn *c)
{
    const struct ask_ops *ops = c->shard->gate.asks.ops;
    switch ((enum hook_outcome)c->will_asked) {
    case HOOK_SAID_ALLOW:
    case HOOK_SAID_DENY:
        return false;
    case HOOK_FAILED:
    case HOOK_LEFT_ALONE:
    case HOOK_QUEUE_FULL:
        return !ops || ops->failure_ignores;
    case HOOK_NOT_ASKED:
    case HOOK_SAID_IGNORE:
    case HOOK_SAID_NOTHING:
    case HOOK_RECALLED:
        break;
    }
    return true;
}

bool gate_ask_will(struct conn *c, const struct ask_ops *ops, const struct connect *k, struct bytes username,
                   const uint8_t *body, uint32_t n)
{
    struct shard *sh = c->shard;
    struct asks *asks = &sh->gate.asks;
    struct bytes topic = points_topic(
        sh, (struct told_topic){.topic = k->will.topic,
                                .client_id = client_id_own(k->client_id, c->settings->has_tenants),
                                .username = username});
    struct item i = {.topic = delayed_topic(topic, own_time_clock(sh)),
                     .kind = gate_kind(&sh->gate, ACL_PUBLISH, k->will.qos, k->will.retain),
                     .qos = (uint8_t)k->will.qos,
                     .retain = k->will.retain};
    if (!gate_judge_will(c, k->client_id, username, acl_request(ACL_PUBLISH, k->will.qos, k->will.retain),
                         topic)
             .is_open)
        return false;
    enum reason code; /* names that make no mountpoint are refused later */
    const char *why;
    struct mount *mount = mount_new(sh, c->settings->mountpoint, c, k->client_id, username, &code, &why);
    struct gate_question *q = ask_new(c, k->client_id, username, mount, &i);
    free(mount);
    q->token = asks->next++;
    q->is_of_feature = ops != asks->ops;
    q->conn = c;
    q->connect = k;
    uint64_t token = q->token;
    uint32_t *is_gone = &q->is_gone;
    if (!ops->ask(ops->ctx, q)) {
        count(sh, HOOK_QUEUE_FULL);
        c->will_asked = HOOK_QUEUE_FULL;
        free(q);
        return false;
    }
    parked_new(&asks->parked, c, token, body, n)->is_gone = is_gone;
    return true;
}
