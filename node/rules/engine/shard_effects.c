/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/publication_route.h"
#include "node/core/access/tenant.h"
#include "node/core/session/persist.h"
#include "node/rules/engine/shard_rules_i.h"

#include "node/core/access/gate_i.h"
#include "node/core/partition/mirror/mirror.h"
#include "node/core/mount.h"
#include "node/core/clock/own_time.h"
#include "node/core/publication_tenant.h"
#include "node/core/refusals.h"
#include "node/core/retain/delayed_topic.h"
#include "node/core/roam/missed_will.h"
#include "node/core/shard_i.h"
#include "node/rules/engine/action.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

/* Carries out effects on a shard: logs to the console, republishes, and stores requests for connectors. */

/* Keeps the reason why an effect has failed, and returns false. */
static bool __attribute__((cold, noinline))
effect_fail(struct shard *sh, const struct publication *trigger, const struct effect *f, const char *reason)
{
    const struct failure_origin origin = {own_time_clock(sh), rule_action_name(f->action), trigger->m.topic,
                                          trigger->by ? session_id(trigger->by) : bytes_of(NULL, 0)};
    rule_failures_add(&f->rule->counters->failures, &origin, reason);
    return false;
}

static void __attribute__((cold, noinline)) loop_log(struct shard *sh, const struct effect *f)
{
    uint64_t n = rule_counter_sum(f->rule, RULE_COUNT_DISCARDED);
    if (refusal_is_told(n))
        LOG(sh->node->conf.log, LOG_WARNING,
            "rule loop ended rule=\"%.*s\" hops=%u messages=%llu what=\"it is fed by what it publishes\"",
            (int)f->rule->id.n, (const char *)f->rule->id.p, ENGINE_HOPS_MAX, (unsigned long long)n);
}

static bool is_allowed(const struct shard *sh, const struct message_in *m, const struct match *match,
                       enum topic_verdict verdict, const char **error)
{
    const struct settings *set = sh->settings;
    return publication_judge(set, m, publication_topic(set, match, verdict), error) == RC_SUCCESS &&
           match->special != TOPIC_RESERVED;
}

/* True if the client whose message triggered the rule may publish the effect's message. An effect cannot
 * wait, so the result is false where the authorization server or a plugin would have to decide. */
static bool __attribute__((noinline))
publisher_may(struct shard *sh, const struct publication *trigger, const struct effect *f)
{
    struct session *s = f->hops == 1 ? trigger->by : NULL;
    if (!s)
        return false;
    struct bytes whole = delayed_topic(f->m.topic, own_time_clock(sh)), topic = mount_off(s->mount, whole);
    if (s->mount && (topic.n == whole.n || topic.p[0] == '$'))
        return false;
    struct verdict v = {.allows = true, .is_open = true};
    if (sh->gate.acl)
        v = gate_judge_topic(sh, s, acl_request(ACL_PUBLISH, f->m.qos, f->m.retain), topic);
    return v.allows && !(v.is_open && (sh->gate.asks.ops || sh->gate.asks.wills));
}

static bool effect_lacks_tenant(const struct effect *f)
{
    return bytes_eq(f->tenant_mount, bytes_str(MOUNT_OF_UNKNOWN_TENANT));
}

static bool __attribute__((noinline)) effect_leaves_tenant(struct shard *sh, const struct effect *f)
{
    const struct bytes topic = delayed_topic(f->m.topic, own_time_clock(sh));
    return effect_lacks_tenant(f) ? topic_tenant(sh->settings, topic).n > 0
                                  : !bytes_starts(topic, f->tenant_mount);
}

/* The publisher of the message that started the chain also waits for the republished message. */
static bool republish(struct shard *sh, struct publication *trigger, const struct effect *f)
{
    if (unlikely(f->action->republish.is_authorized) && !publisher_may(sh, trigger, f))
        return effect_fail(sh, trigger, f, "authorize: the publisher may not publish to this topic");
    if (unlikely(f->tenant_mount.n) && effect_leaves_tenant(sh, f))
        return effect_fail(sh, trigger, f,
                           "the topic is outside the tenant's mountpoint, and cross_tenant is not set");
    struct publication p;
    publication_clear(&p);
    p.m = f->m;
    publication_bind(&p, trigger);
    p.pending = publication_wait(trigger);
    p.origin = origin_in_tenant(publication_origin(f->hops),
                                effect_lacks_tenant(f) ? bytes_of(NULL, 0) : f->tenant_mount);
    p.client_hash = trigger->client_hash;
    enum topic_verdict verdict = TOPIC_OK;
    const struct match *match = subs_match(&sh->subs, p.m.topic, &verdict);
    const char *error = NULL;
    bool ok = is_allowed(sh, &p.m, match, verdict, &error);
    if (unlikely(!ok))
        effect_fail(sh, trigger, f, error && *error ? error : "the topic is reserved for the broker");
    if (ok && f->action->republish.is_direct)
        publication_deliver(sh, &p, match);
    else if (ok)
        publication_route(sh, &p, match);
    if (unlikely(f->gone_client.n) && ok)
        missed_will_keep(sh, f->gone_client, &p);
    /* An outage passes, so the trigger is refused, and its publisher sends it again. */
    if (unlikely(p.failed == RC_UNSPECIFIED_ERROR) && p.pending) {
        trigger->failed = p.failed;
        ok = effect_fail(sh, trigger, f, "The partition of a subscriber has no leader, or a slow one");
    }
    if (unlikely(ok && (p.failed || (!publication_keepers(&p) && p.refused))))
        ok = effect_fail(sh, trigger, f, "there was no room to queue or to store the message");
    p.refused = p.failed = 0; /* the rule counts the failure */
    publication_fini(sh, &p);
    return ok;
}

/* ---- requests to servers -------------------------------------------------------------------------- */

enum { REQUEST_KEY_N = 17 };

/* A request that is in a store batch and not yet committed. */
struct unstored_request {
    struct backlog *backlog;
    struct rule *rule; /* NULL: the request was taken over, and its copy stays until it is stored */
    uint32_t bytes;
};

static void unstored_request_free(void *arg)
{
    struct unstored_request *t = arg;
    backlog_unref(t->backlog);
    if (t->rule)
        rule_unref(t->rule);
    free(t);
}

static void on_request_stored(struct shard *sh, void *arg, enum reason code)
{
    struct unstored_request *t = arg;
    struct backlog *b = t->backlog;
    if (code >= RC_UNSPECIFIED_ERROR && !t->rule) {
        backlog_release(b, 1, t->bytes);
    } else if (code >= RC_UNSPECIFIED_ERROR) {
        rule_count(t->rule, sh->number, RULE_COUNT_FAILED, 1);
        rule_failures_add(&t->rule->counters->failures, &(struct failure_origin){.at_ms = own_time_clock(sh)},
                          "the request of an action could not be written to disk");
        backlog_release(b, 1, t->bytes);
        backlog_count(b, ACTION_STORE_FAILED, 1);
    } else if (b->wake) {
        b->wake(b->wake_ctx);
    }
    unstored_request_free(t);
}

static void __attribute__((cold, noinline))
queue_full_report(struct shard *sh, struct publication *trigger, const struct effect *f)
{
    const struct action *o = f->target;
    struct engine *e = rules_engine(sh);
    snprintf(e->full_text, sizeof e->full_text, "The queue of the action %.*s is full", (int)o->id.n,
             (const char *)o->id.p);
    trigger->full = e->full_text;
    uint64_t n = __atomic_load_n(&o->backlog->counts[ACTION_QUEUE_FULL], __ATOMIC_RELAXED);
    if (refusal_is_told(n))
        LOG(sh->node->conf.log, LOG_WARNING,
            "action queue full action=%.*s dropped=%llu what=\"new ones are dropped\"", (int)o->id.n,
            (const char *)o->id.p, (unsigned long long)n);
}

/* The request has its room in the queue. The publisher of `trigger` waits for it. */
static void request_put(struct shard *sh, struct publication *trigger, const struct action *o,
                        struct rule *rule, struct bytes request)
{
    uint8_t key[REQUEST_KEY_N];
    be64_put(key, o->backlog->key);
    key[8] = (uint8_t)sh->number;
    be64_put(key + 9, node_stamp(sh->node, sh->wall_ms));
    struct unstored_request *t = mem_alloc(sizeof *t);
    *t = (struct unstored_request){backlog_ref(o->backlog), rule ? rule_ref(rule) : NULL, request.n};
    persist_await(sh, pending_new_call(on_request_stored, unstored_request_free, t));
    mirror_put(sh, trigger, STORE_REQUESTS, bytes_of(key, REQUEST_KEY_N), request);
}

enum answer rules_on_request(struct shard *sh, struct told_request *t)
{
    const struct ruleset *set = rules_engine(sh)->set;
    struct action *o = set ? ruleset_action(set, t->action) : NULL;
    struct publication nobody = {0};
    if (!o || !action_reserve(o, t->record.n))
        return ANSWER_GO_ON;
    backlog_count(o->backlog, ACTION_MATCHED, 1);
    request_put(sh, &nobody, o, NULL, t->record);
    return ANSWER_CHANGED;
}

/* Queues a request in the store. The action counts as a persistent subscriber: the publisher is
 * acknowledged only after the commit. */
static bool request_store(struct shard *sh, struct publication *trigger, const struct effect *f)
{
    struct action *o = f->target;
    backlog_count(o->backlog, ACTION_MATCHED, 1);
    if (!action_reserve(o, f->text.n)) {
        backlog_count(o->backlog, ACTION_QUEUE_FULL, 1);
        queue_full_report(sh, trigger, f);
        trigger->refused++;
        return effect_fail(sh, trigger, f, "the queue of the action is full");
    }
    request_put(sh, trigger, o, f->rule, f->text);
    trigger->receivers++;
    return true;
}

void rules_effect_run(struct shard *sh, struct publication *trigger, const struct effect *f)
{
    bool ok = true;
    if (f->hops > ENGINE_HOPS_MAX) {
        rule_count(f->rule, sh->number, RULE_COUNT_DISCARDED, 1);
        loop_log(sh, f);
        effect_fail(sh, trigger, f, "rules have triggered each other more than 8 times");
        return;
    }
    switch (f->action->kind) {
    case RULE_ACTION_CONSOLE:
        LOG(sh->node->conf.log, LOG_NOTICE, "rule console %.*s", (int)f->text.n, (const char *)f->text.p);
        break;
    case RULE_ACTION_REPUBLISH:
        ok = republish(sh, trigger, f);
        break;
    case RULE_ACTION_CONNECTOR:
        ok = f->target && sh->reader && request_store(sh, trigger, f);
        if (!f->target) {
            rule_count(f->rule, sh->number, RULE_COUNT_OUT_OF_SERVICE, 1);
            effect_fail(sh, trigger, f, "the action is off or does not exist");
        }
        break;
    }
    /* A stored request is counted later, when the server has answered. */
    if (f->action->kind != RULE_ACTION_CONNECTOR || !ok)
        effect_done(rules_engine(sh), f, ok);
}
