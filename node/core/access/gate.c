/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate_i.h"
#include "node/core/access/client_attrs.h"
#include "node/core/access/tenant.h"
#include "node/core/clock/own_time.h"

#include "node/core/history/reader_filter.h"
#include "node/core/mount.h"
#include "node/core/note.h"
#include "node/core/partition/acl_digests.h"
#include "node/core/publication.h"
#include "node/core/retain/delayed_topic.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/hash.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { TOPIC_KEPT_MAX = 512 };

/* A subscription's pass: in its high bits the round of rules that it was held against, in the low ones the
 * answer. */
enum {
    PASS_WHOLE = 1,
    PASS_BY_TOPIC = 2,
    PASS_BITS = 3,
    ROUND_SHIFT = 2,
    ROUND_MAX = UINT8_MAX >> ROUND_SHIFT
};

/* There is nothing but clients' own rules, and the server. */
static void stand_in_set(struct gate *g)
{
    struct acl_fault fault;
    g->acl = acl_parse(bytes_of("", 0), ACL_ALLOW, &fault);
    g->is_stand_in = true;
}

static void how_mask_set(struct gate *g)
{
    const bool is_asked_how = g->asks.ops && g->asks.ops->tells_how;
    g->how_mask = is_asked_how || g->has_own_conditions || acl_has_conditions(g->acl) ? UINT8_MAX : 0;
}

void gate_init(struct gate *g, struct acl *acl, uint32_t slots, const struct ask_ops *asks)
{
    uint32_t n = slots ? 1 : 0;
    while (n && n < slots)
        n *= 2;
    *g = (struct gate){.acl = acl_ref(acl), .slots_n = n};
    asks_init(&g->asks, asks);
    how_mask_set(g);
    if (asks && !acl)
        stand_in_set(g);
    if (g->acl)
        g->pass = 1 << ROUND_SHIFT | PASS_WHOLE;
}

static void slots_drop(struct gate *g)
{
    for (uint32_t i = 0; g->slots && i < g->slots_n; i++)
        free(g->slots[i].topic);
    free(g->slots);
    g->slots = NULL;
    g->hit = NULL;
}

void gate_fini(struct gate *g)
{
    slots_drop(g);
    asks_fini(&g->asks);
    acl_unref(g->acl);
}

void gate_forget(struct shard *sh)
{
    slots_drop(&sh->gate);
    asks_forget(&sh->gate.asks);
}

/* The rounds begin anew: no subscription may still have a pass of an earlier one. */
static void passes_drop(struct shard *sh)
{
    uint32_t at = 0;
    struct session *s;
    while ((s = ptrtab_next(&sh->sessions, &at)))
        for (uint32_t i = 0; i < s->subs_n; i++)
            sub_pass_reset(s->subs[i]);
}

void gate_set(struct shard *sh, struct acl *acl)
{
    struct gate *g = &sh->gate;
    slots_drop(g);
    acl_unref(g->acl);
    g->acl = acl_ref(acl);
    g->is_stand_in = false;
    how_mask_set(g);
    if (!acl && (g->has_owners || g->asks.ops || g->asks_reach || sh->settings->hides_sys ||
                 sh->settings->tenant_roots_n))
        stand_in_set(g);
    uint32_t round = (uint32_t)(g->pass >> ROUND_SHIFT) + 1;
    if (round > ROUND_MAX) {
        round = 1;
        passes_drop(sh);
    }
    g->pass = (uint8_t)(round << ROUND_SHIFT | PASS_WHOLE);
}

const struct ask_ops *gate_ask_set(struct shard *sh, const struct ask_ops *ops)
{
    struct gate *g = &sh->gate;
    const struct ask_ops *before = g->asks.ops;
    struct acl *file = g->is_stand_in ? NULL : acl_ref(g->acl);
    asks_set(sh, ops);
    gate_set(sh, file);
    acl_unref(file);
    return before;
}

void gate_renew(struct shard *sh)
{
    struct acl *file = sh->gate.is_stand_in ? NULL : acl_ref(sh->gate.acl);
    gate_set(sh, file);
    acl_unref(file);
}

void gate_closed_set(struct shard *sh, enum gate_closer by, bool is_closed)
{
    sh->gate.closed_by = (uint8_t)(is_closed ? sh->gate.closed_by | by : sh->gate.closed_by & ~by);
}

void gate_reach_set(struct shard *sh, bool is_asked)
{
    if (sh->gate.asks_reach == is_asked)
        return;
    sh->gate.asks_reach = is_asked;
    gate_renew(sh);
}

void gate_owner_note(struct shard *sh, const struct acl *own)
{
    sh->gate.has_owners = true;
    sh->gate.has_own_conditions |= acl_has_conditions(own);
    how_mask_set(&sh->gate);
    if (!sh->gate.acl)
        gate_set(sh, NULL);
}

/* ---- what is remembered --------------------------------------------------------------------------- */

static uint32_t slot_at(const struct gate *g, const struct gate_ident *i, uint8_t kind, uint64_t hash)
{
    return (uint32_t)hash_u64(i->number, hash + kind) & (g->slots_n - 1);
}

static void slot_fill(struct gate_slot *slot, const struct gate_slot *as, struct bytes topic)
{
    char *kept = topic.n <= TOPIC_KEPT_MAX ? mem_dup(topic.p, topic.n) : NULL;
    free(slot->topic);
    *slot = (struct gate_slot){0};
    if (!kept)
        return;
    *slot = *as;
    slot->topic = kept;
    slot->topic_n = topic.n;
}

static inline const struct gate_slot *slot_find(const struct shard *sh, const struct session *s, uint8_t kind,
                                                uint64_t hash, struct bytes topic)
{
    const struct gate *g = &sh->gate;
    if (unlikely(!g->slots || !s->ident))
        return NULL;
    const struct gate_slot *slot = &g->slots[slot_at(g, s->ident, kind, hash)];
    return likely(slot->ident == s->ident->number && slot->hash == hash && slot->kind == kind &&
                  sh->now_ms < slot->until_ms && bytes_eq(bytes_of(slot->topic, slot->topic_n), topic))
               ? slot
               : NULL;
}

bool gate_remembers(struct shard *sh, const struct session *s, uint8_t kind, uint64_t match_hash,
                    struct bytes topic)
{
    sh->gate.hit = slot_find(sh, s, kind, match_hash, topic);
    return sh->gate.hit != NULL;
}

struct verdict gate_peek(struct shard *sh, struct session *s, uint8_t kind, uint64_t match_hash,
                         struct bytes topic)
{
    return gate_remembers(sh, s, kind, match_hash, topic) ? sh->gate.hit->verdict
                                                          : gate_judge_topic(sh, s, kind, topic);
}

/* The topic is not compared once more: of this hash it was the one that was just found. */
static inline const struct gate_slot *hit_take(struct gate *g, const struct session *s, uint8_t kind,
                                               uint64_t hash)
{
    const struct gate_slot *hit = g->hit;
    g->hit = NULL;
    return hit && hit->ident == s->ident->number && hit->hash == hash && hit->kind == kind ? hit : NULL;
}

/* A verdict that was not remembered. */
static struct verdict verdict_find(struct shard *sh, struct session *s, uint8_t kind, uint64_t hash,
                                   struct bytes topic)
{
    struct gate *g = &sh->gate;
    uint64_t until_ms = sh->now_ms + sh->settings->acl_ttl_ms;
    struct verdict verdict = gate_judge_topic(sh, s, kind, topic);
    if (unlikely(g->asks.ops != NULL) && verdict.is_open && gate_kind_action(kind) == ACL_PUBLISH)
        verdict = gate_asked_verdict(sh, s, kind, topic, verdict, &until_ms);
    COUNT(sh, ACL_CACHE_MISS);
    if (!g->slots_n)
        return verdict;
    if (!g->slots)
        g->slots = mem_zalloc(g->slots_n * sizeof *g->slots);
    struct gate_slot as = {
        .ident = s->ident->number, .hash = hash, .until_ms = until_ms, .verdict = verdict, .kind = kind};
    slot_fill(&g->slots[slot_at(g, s->ident, kind, hash)], &as, topic);
    return verdict;
}

static inline struct verdict verdict_on(struct shard *sh, struct session *s, uint8_t kind, uint64_t hash,
                                        struct bytes topic)
{
    const struct gate_slot *slot = slot_find(sh, s, kind, hash, topic);
    if (unlikely(!slot))
        return verdict_find(sh, s, kind, hash, topic);
    COUNT(sh, ACL_CACHE_HIT);
    return slot->verdict;
}

struct gate_standing gate_stands(struct shard *sh, struct session *s, enum acl_action action, unsigned qos,
                                 bool retain, struct bytes topic)
{
    uint64_t until_ms;
    if (!sh->gate.acl)
        return (struct gate_standing){.is_open = true, .allows = true};
    struct verdict v =
        gate_judge_topic(sh, s, action == ACL_PUBLISH ? acl_request(action, qos, retain) : action, topic);
    if (sh->gate.asks.ops && v.is_open && action == ACL_PUBLISH)
        v = gate_asked_verdict(sh, s, gate_kind(&sh->gate, action, qos, retain), topic, v, &until_ms);
    return (struct gate_standing){v.is_open, v.allows};
}

struct gate_standing gate_stands_filter(struct shard *sh, struct session *s, unsigned qos,
                                        const struct resolved_filter *f)
{
    uint64_t until_ms;
    bool is_whole;
    if (!sh->gate.acl)
        return (struct gate_standing){.is_open = true, .allows = true};
    struct verdict v = gate_judge_filter(sh, s, acl_request(ACL_SUBSCRIBE, qos, false), f, &is_whole);
    if (sh->gate.asks.ops && v.is_open)
        v = gate_asked_verdict(sh, s, gate_kind(&sh->gate, ACL_SUBSCRIBE, qos, false), f->topics, v,
                               &until_ms);
    return (struct gate_standing){v.is_open, v.allows};
}

/* ---- requests ------------------------------------------------------------------------------------- */

uint64_t gate_topic_hash(const struct shard *sh, struct bytes topic)
{
    return hash_bytes(topic.p, topic.n, sh->node->conf.seed);
}

struct bytes gate_topic(struct shard *sh, const struct session *s, struct bytes topic, uint64_t *hash)
{
    struct bytes own = mount_off(s->mount, topic);
    if (own.p != topic.p)
        *hash = gate_topic_hash(sh, own);
    return own;
}

/* ---- questions ------------------------------------------------------------------------------------ */

const char *gate_publish(struct shard *sh, struct session *s, const struct match *match, unsigned qos,
                         bool retain)
{
    struct bytes topic = bytes_of(match->topic, match->topic_n);
    uint64_t hash = match->hash;
    if (unlikely(s->mount != NULL))
        topic = gate_topic(sh, s, topic, &hash);
    uint8_t kind = gate_kind(&sh->gate, ACL_PUBLISH, qos, retain);
    const struct gate_slot *hit = sh->gate.hit ? hit_take(&sh->gate, s, kind, hash) : NULL;
    struct verdict verdict = hit ? hit->verdict : verdict_on(sh, s, kind, hash, topic);
    sh->counters.v[C_ACL_CACHE_HIT] += hit != NULL;
    if (likely(verdict.allows))
        return NULL;
    COUNT(sh, ACL_DENIED_PUBLISH);
    const char *why = gate_refusal_why(sh, s->ident->own, verdict);
    /* A client that is denied all the time costs no more than another. */
    if (unlikely(gate_refusal_log_is_due(sh))) {
        struct acl_client c = gate_client(sh, s);
        gate_refusal_log(sh, &c, "publish", topic, why);
    }
    return why;
}

const char *gate_subscribe(struct shard *sh, struct session *s, const struct resolved_filter *f, unsigned qos,
                           uint8_t *grantors)
{
    bool is_whole;
    uint64_t until_ms;
    *grantors = 0;
    if (!sh->gate.acl || !f->topics.n) /* refused for its form */
        return NULL;
    struct verdict verdict = gate_judge_filter(sh, s, acl_request(ACL_SUBSCRIBE, qos, false), f, &is_whole);
    if (unlikely(sh->gate.asks.ops != NULL) && verdict.is_open) {
        uint8_t kind = gate_kind(&sh->gate, ACL_SUBSCRIBE, qos, false);
        verdict = gate_asked_verdict(sh, s, kind, f->topics, verdict, &until_ms);
        *grantors = verdict.by == VERDICT_SERVER && verdict.allows ? GRANTOR_SERVER : 0;
    }
    bool is_by_rules = verdict.by == VERDICT_FILE || verdict.by == VERDICT_OWN;
    if (verdict.allows || (is_by_rules && sh->settings->acl_lets_subscribe))
        return NULL;
    COUNT(sh, ACL_DENIED_SUBSCRIBE);
    struct acl_client c = gate_client(sh, s);
    return gate_refuse(sh, &c, s->ident->own, "subscribe", f->past.n ? f->past : f->text, verdict);
}

const char *gate_will(const struct conn *c, struct bytes client_id, struct bytes username,
                      const struct message_in *will, bool *is_granted)
{
    const struct bytes topic = will->topic;
    struct shard *sh = c->shard;
    uint8_t address[ACL_ADDRESS_N];
    struct verdict verdict =
        gate_judge_will(c, client_id, username, acl_request(ACL_PUBLISH, will->qos, will->retain), topic);
    if (gate_asks_others(&sh->gate))
        verdict = gate_asked_will(sh, (enum hook_outcome)c->will_asked, verdict);
    *is_granted = verdict.by == VERDICT_SERVER && verdict.allows;
    if (verdict.allows)
        return NULL;
    COUNT(sh, ACL_DENIED_WILL);
    struct acl_client who = gate_client_of_connect(c, client_id, username, address);
    return gate_refuse(sh, &who, conn_extra(c)->acl, "will", topic, verdict);
}

bool gate_lets_will(struct shard *sh, struct session *s, const struct message_in *will)
{
    const bool has_lapsed = gate_grant_has_lapsed(&sh->gate, s->will_grantors);
    if (!sh->gate.acl && !has_lapsed)
        return true;
    const struct acl_client c = gate_client(sh, s);
    const struct bytes topic = mount_off(s->mount, delayed_topic(will->topic, own_time_clock(sh)));
    struct verdict verdict = {.is_open = true};
    if (sh->gate.acl)
        verdict = gate_judge_topic(sh, s, acl_request(ACL_PUBLISH, will->qos, will->retain), topic);
    if (verdict.is_open && has_lapsed) /* the present grantor is asked only at a CONNECT */
        verdict = (struct verdict){.by = VERDICT_NO_GRANTOR};
    /* The will was allowed at its CONNECT, perhaps by entries that this node does not have. */
    const bool has_other_acl =
        (s->partition && s->ident->edge && acl_config_differs_on(sh, s->ident->edge)) ||
        (s->ident->is_partial && sh->settings->acl_by_client);
    if (verdict.allows || (has_other_acl && verdict.by != VERDICT_TENANT) ||
        (verdict.is_open && gate_honours(&sh->gate, s->will_grantors)))
        return true;
    COUNT(sh, ACL_DENIED_WILL);
    gate_refuse(sh, &c, s->ident->own, "will", topic, verdict);
    return false;
}

/* Returns true if a denied delivery is judged again later. Otherwise it counts the denial. */
static bool denial_is_deferred(struct shard *sh, struct session *s, struct bytes topic,
                               struct verdict verdict)
{
    if (gate_defers_denial(sh, s, verdict))
        return true;
    COUNT(sh, ACL_DENIED_DELIVERY); /* not logged: nobody did wrong */
    const char *why = gate_refusal_why(sh, s->ident->own, verdict);
    note_session(s, JOURNAL_DELIVERY_DENIED, topic, 0, why);
    return false;
}

/* is_granted: a server or a plugin has allowed the subscription by which it comes. */
static bool lets_reach(struct shard *sh, struct session *s, struct bytes topic, bool is_granted,
                       bool is_shared)
{
    struct bytes seen = mount_off(s->mount, topic);
    struct verdict verdict = verdict_on(sh, s, ACL_SUBSCRIBE, gate_topic_hash(sh, seen), seen);
    if (unlikely(verdict.by == VERDICT_NO_USER) && !is_shared && gate_queues_without_user(sh, s))
        verdict = gate_judge_by_last_rights(sh, s, seen);
    if (unlikely(sh->settings->backlogs.groups_n) && verdict.by != VERDICT_NO_USER)
        verdict = gate_judge_dead_letter(sh, s, seen, verdict);
    if (unlikely(s->mount != NULL) && topic_crosses_tenants(s, topic))
        verdict = (struct verdict){.by = VERDICT_TENANT};
    if (likely(verdict.allows) || (verdict.is_open && is_granted))
        return true;
    return denial_is_deferred(sh, s, topic, verdict);
}

bool gate_denies_past(struct shard *sh, struct session *s, struct bytes prefix, struct bytes topic)
{
    if (likely(!acl_names_past(sh->gate.acl) && !(s->ident && acl_names_past(s->ident->own))))
        return false;
    const struct bytes seen =
        reader_topic_join(sh, prefix, mount_off(s->mount, mount_presence_off(s, topic)));
    const struct verdict v = verdict_on(sh, s, ACL_SUBSCRIBE | ACL_OF_PAST, gate_topic_hash(sh, seen), seen);
    return !v.allows && !denial_is_deferred(sh, s, topic, v);
}

const char *gate_reader_denial(struct session *s, struct bytes prefix, struct bytes filter, uint8_t grantors)
{
    struct shard *sh = s->shard;
    bool is_whole;
    if (likely(!sh->gate.acl))
        return NULL;
    const struct resolved_filter f = filter_resolve_stored(s, prefix, filter);
    const struct verdict v = gate_judge_filter(sh, s, ACL_SUBSCRIBE | ACL_ANY_TOPIC, &f, &is_whole);
    if (v.allows || (v.is_open && gate_honours(&sh->gate, grantors)) || gate_defers_denial(sh, s, v))
        return NULL;
    return gate_why(sh, s->ident->own, v);
}

bool gate_lets_reach_granted(struct shard *sh, struct session *s, struct bytes topic, uint8_t grantors)
{
    return likely(!sh->gate.acl) || lets_reach(sh, s, topic, gate_honours(&sh->gate, grantors), false);
}

bool gate_lets_reach(struct shard *sh, struct session *s, struct bytes topic)
{
    return gate_lets_reach_granted(sh, s, topic, s->grantors);
}

bool gate_lets_pass(struct shard *sh, const struct publication *p, struct subscription *sub)
{
    if (unlikely(sub->pass == SUBS_PASS_NEVER))
        return false;
    struct gate *g = &sh->gate;
    if (!g->acl) /* there was one when this subscription was made */
        return true;
    bool is_granted = gate_honours(g, sub->grantors);
    if (sub->pass >> ROUND_SHIFT != g->pass >> ROUND_SHIFT) {
        bool is_whole;
        const struct resolved_filter f =
            filter_resolve_stored(sub->session, bytes_str(""), route_filter(sub->route));
        struct verdict verdict = gate_judge_filter(sh, sub->session, ACL_SUBSCRIBE, &f, &is_whole);
        is_whole = is_whole && !gate_has_dead_letters(sh) &&
                   !filter_may_cross_tenants(sub->session, route_filter(sub->route));
        bool all = !g->asks_reach && is_whole && (verdict.allows || (verdict.is_open && is_granted));
        sub->pass = (uint8_t)((g->pass & ~PASS_BITS) | (all ? PASS_WHOLE : PASS_BY_TOPIC));
    }
    return sub->pass == g->pass ||
           lets_reach(sh, sub->session, p->m.topic, is_granted, route_is_shared(sub->route));
}
