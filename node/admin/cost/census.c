/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/cost/census.h"

#include "node/admin/cost/mounts.h"
#include "node/admin/cost/strangers.h"
#include "node/admin/cost/topics.h"
#include "node/admin/kit/ask.h"
#include "node/core/access/client_attrs.h"
#include "node/core/access/own_acl.h"
#include "node/core/clock/own_time.h"
#include "node/core/history/reader.h"
#include "node/core/mount.h"
#include "node/core/partition/noted_leads.h"
#include "node/core/retain/delayed_topic.h"
#include "node/core/session/session_tenant.h"
#include "node/rights/identity.h"
#include "proto/mqtt/msg.h"

#include <stdlib.h>

enum {
    CENSUS_MS = 1300,
    SLICE_US = 2000,
    PLACES_MIN = 128,          /* of each worker are judged however late it is */
    PLACES_STRIDE = INT32_MAX, /* a prime, so that a walk that ends early has taken an even sample */
    CACHE_SLICE = 8192,
    CACHE_SLOTS_MAX = 1 << 18,
    STARVED_SUBSCRIPTIONS_MAX = 5000, /* that are tried of one session */
};

/* One worker's part. Its places are the slots of its sessions, and then those of its proxies. */
struct census {
    struct trial *trial;
    uint32_t sessions_n, places_n, at;
    uint64_t judged;
    uint32_t cache_at, cache_n;
    struct gate_slot *publishes; /* copies of cached verdicts, by identity */
    uint32_t publishes_n, publishes_cap;
    struct noted_leads leads;
};

struct known_client {
    const struct session *session;
    struct trial_client client;
    uint8_t address[ACL_ADDRESS_N];
    struct trial_login logins[SIDES];
    bool is_connected; /* to this node */
    bool is_remote;    /* another worker has its connection */
    bool was_refused, is_refused, is_disconnected;
};

/* ---- what is known ---- */

static void publishes_copy(struct shard *sh, void *census)
{
    struct census *w = census;
    const struct gate *g = &sh->gate;
    w->sessions_n = sh->session_slots.n;
    w->places_n = w->sessions_n + sh->proxy_slots.n;
    w->cache_n = g->slots ? g->slots_n : 0;
    for (uint32_t n = 0; n < CACHE_SLICE && w->cache_at < w->cache_n; n++) {
        struct gate_slot slot = g->slots[w->cache_at++];
        if (!slot.ident || !slot.verdict.allows || gate_kind_action(slot.kind) != ACL_PUBLISH)
            continue;
        slot.topic = mem_dup(slot.topic, slot.topic_n);
        w->publishes = mem_room(w->publishes, w->publishes_n, &w->publishes_cap, sizeof slot);
        w->publishes[w->publishes_n++] = slot;
    }
}

static int publish_cmp(const void *x, const void *y)
{
    const struct gate_slot *a = x, *b = y;
    return (a->ident > b->ident) - (a->ident < b->ident);
}

static void client_describe(struct known_client *k, struct trial *t)
{
    const struct session *s = k->session;
    const struct own_rights rights = own_rights_of_session(s);
    struct trial_client *c = &k->client;
    *c = (struct trial_client){.shard = s->shard,
                               .own = rights.acl,
                               .mount = s->mount,
                               .credential = rights.credential,
                               .is_superuser = rights.is_superuser,
                               .attrs_digest = s->ident ? s->ident->attrs_digest : 0};
    c->who = s->conn ? gate_client_of_connect(s->conn, session_id(s), bytes_str(s->username), k->address)
                     : gate_client_stored(s);
    c->who.has_tenant = s->has_tenant;
    for (struct trial_listener *l = t->listeners; l < t->listeners + t->listeners_n && !c->listener; l++)
        if (bytes_eq(bytes_str(l->conf[l->conf[BEFORE] ? BEFORE : AFTER]->name), c->who.listener))
            c->listener = l;
    const struct io_listener_conf *l = c->listener ? c->listener->conf[BEFORE] : NULL;
    c->has_login = s->username || s->owner_proof == OWNER_USER ||
                   (l && l->settings->vet.n && !l->settings->anonymous_allowed);
    if (s->conn && k->is_connected) {
        c->identity = conn_extra(s->conn)->identity;
        c->is_relayed = s->conn->is_relayed;
        c->has_psk = c->identity && c->identity->is_psk;
    } else {
        c->has_psk = l && s->username && !c->who.cert_name.n && c->credential.kind == CREDENTIAL_OTHER &&
                     memchr(l->settings->vet.step, VET_PSK, l->settings->vet.n);
    }
    c->has_certificate = c->who.cert_name.n || (c->identity && !c->has_psk);
}

/* ---- logins ---- */

static bool is_newly_banned(const struct trial *t, const struct shard *sh, const struct acl_client *who)
{
    char address[IP_TEXT_N] = "";
    if (!t->bans.all.n)
        return false;
    if (who->address)
        ip_text(address, who->address);
    const struct ban_subject subject = {
        .who = client_identity_of(who->client_id, who->username, who->has_tenant), .address = address};
    return bans_find(&t->bans, &subject, 0) && !bans_find(&sh->bans, &subject, sh->wall_ms);
}

static bool is_open_on(const struct trial_listener *l, enum side side)
{
    return l && l->conf[side] && io_listener_opens(l->conf[side]);
}

/* A connection ends where a review (core/access/review.h) would end it. */
static void logins_judge(struct trial *t, struct known_client *k)
{
    const struct trial_client *c = &k->client;
    struct trial_login *old = &k->logins[BEFORE], *next = &k->logins[AFTER];
    *old = trial_login_judge(t, c, BEFORE);
    *next = trial_login_judge(t, c, AFTER);
    const bool has_other_hash = next->hash.n && !bytes_eq(old->hash, next->hash);
    const bool has_new_password = has_other_hash && old->hash.n;
    const bool is_banned = is_newly_banned(t, c->shard, &c->who);
    const bool is_deleted = t->records_n && c->credential.kind == CREDENTIAL_BUILT_IN &&
                            !trial_user(t, AFTER, c->who.username) && trial_user(t, BEFORE, c->who.username);
    next->is_unsure |= has_other_hash && !old->hash.n && !next->is_refused && !old->is_refused;
    k->was_refused = old->is_refused || !is_open_on(c->listener, BEFORE);
    k->is_refused = next->is_refused || !is_open_on(c->listener, AFTER) || has_new_password || is_banned;
    k->is_disconnected =
        (c->listener && c->listener->disconnects) || is_deleted || is_banned || trial_loses_source(t, c) ||
        (has_new_password && t->conf->sides[AFTER].authn.password_change == PASSWORD_CHANGE_ENDS_ALL);
    if (!c->listener && (is_deleted || is_banned)) /* the listener is another node's */
        k->was_refused = false;
}

static bool exceeds_capacity(const struct trial_listener *l)
{
    const uint32_t max = l->conf[AFTER]->connections_max;
    return max && l->conf[BEFORE] && max != l->conf[BEFORE]->connections_max && l->unaffected >= max;
}

static bool is_left_behind(const struct known_client *k)
{
    const struct trial_login *old = &k->logins[BEFORE], *next = &k->logins[AFTER];
    const struct session *s = k->session;
    if (!s->expiry_s || s->has_tenant != old->settings->has_tenants)
        return false;
    if (s->has_tenant != next->settings->has_tenants ||
        (s->has_tenant && k->client.listener->mount_filter[BEFORE]))
        return true;
    if (old->has_unknown_attrs || next->has_unknown_attrs)
        return false;
    return !bytes_eq(old->who.client_id, next->who.client_id) ||
           (!k->client.listener->mount_filter[BEFORE] &&
            !bytes_eq(mount_prefix(old->mount), mount_prefix(next->mount)));
}

/* A connection that loses its listener or its user source counts only as disconnected. */
static void login_count(struct trial *t, const struct known_client *k)
{
    const struct trial_client *c = &k->client;
    const struct bytes name = c->who.listener;
    if (k->is_connected && k->is_disconnected)
        trial_count(t, ROW_DISCONNECTED, name);
    if (k->is_connected && (!k->logins[AFTER].settings || trial_loses_source(t, c)))
        return;
    if (k->logins[AFTER].is_unsure && !k->logins[BEFORE].has_unknown_attrs)
        trial_count(t, ROW_LOGIN_UNKNOWN, name);
    if (k->is_refused != k->was_refused)
        trial_count(t, k->is_refused ? ROW_REFUSED : ROW_ADMITTED, name);
    if (k->is_refused || k->was_refused || !c->listener)
        return;
    if (is_left_behind(k))
        trial_count(t, ROW_LEFT_BEHIND, bytes_str("client_attrs"));
    if (c->listener->mount_filter[BEFORE])
        trial_count(t, ROW_REMOUNTED, name);
    if (k->is_connected && exceeds_capacity(c->listener))
        trial_count(t, ROW_REFUSED, name);
    else
        c->listener->unaffected += k->is_connected && !k->is_disconnected;
}

/* ---- topics ---- */

/* A client that cannot log in on both sides keeps its identity, and a built-in user follows its record. */
static void rights_describe(struct topic_trial *p, const struct known_client *k)
{
    const struct trial_client *c = &k->client;
    const bool logs_in =
        !k->logins[BEFORE].is_refused && !k->logins[AFTER].is_refused && !k->logins[BEFORE].has_unknown_attrs;
    for (enum side side = 0; side < SIDES; side++) {
        const struct trial_login *l = &k->logins[side];
        const struct registry_record *user = !logs_in && c->credential.kind == CREDENTIAL_BUILT_IN
                                                 ? trial_user(p->trial, side, c->who.username)
                                                 : NULL;
        p->sides[side] = logs_in ? (struct trial_rights){l->who, l->settings, l->mount, l->is_superuser}
                                 : (struct trial_rights){c->who, l->settings, c->mount,
                                                         user ? user->is_superuser : c->is_superuser};
    }
    if (p->sides[BEFORE].is_superuser ==
        p->sides[AFTER].is_superuser) /* a user source may have made it one */
        p->sides[BEFORE].is_superuser = p->sides[AFTER].is_superuser = c->is_superuser;
}

static void publishes_judge(const struct census *w, struct topic_trial *p, const struct session *s)
{
    const struct gate_slot key = {.ident = s->ident ? s->ident->number : 0};
    const struct gate_slot *at =
        w->publishes_n ? bsearch(&key, w->publishes, w->publishes_n, sizeof key, publish_cmp) : NULL;
    while (at && at > w->publishes && at[-1].ident == key.ident)
        at--;
    p->is_granted = true;
    for (; at && at < w->publishes + w->publishes_n && at->ident == key.ident && p->tries_left; at++)
        topic_trial_use(p, "publish", at->kind, bytes_of(at->topic, at->topic_n));
    topic_trial_entries(p, ACL_PUBLISH);
}

static void subscriptions_judge(struct topic_trial *p, const struct session *s)
{
    bool has_lost = false;
    for (uint32_t i = 0; i < s->subs_n && p->tries_left; i++) {
        p->is_granted = gate_honours(&s->shard->gate, s->subs[i]->grantors);
        const struct resolved_filter f =
            filter_resolve_stored(s, bytes_str(""), route_filter(s->subs[i]->route));
        has_lost |= topic_trial_subscription(p, s->subs[i]->qos, &f);
    }
    for (const struct history_reader *r = history_readers_of(s); r && p->tries_left; r = r->next) {
        const struct resolved_filter f =
            filter_resolve_stored(s, bytes_of(r->subscribed.p, r->prefix_n), r->query.filter);
        p->is_granted = gate_honours(&s->shard->gate, r->grantors);
        topic_trial_subscription(p, r->qos, &f);
    }
    if (has_lost && s->q && !s->conn)
        trial_rows_add(&p->trial->rows,
                       (struct row_key){.kind = ROW_QUEUED_DENIED, .name = p->client->who.listener},
                       sendq_unfinished(s->q));
    topic_trial_entries(p, ACL_SUBSCRIBE);
}

/* A CONNECT whose will is denied is refused. */
static void will_judge(struct topic_trial *p, const struct known_client *k)
{
    const struct session *s = k->session;
    const struct msg *m = s->will->msg;
    const struct bytes topic = mount_off(s->mount, delayed_topic(msg_topic(m), own_time_clock(s->shard)));
    p->is_granted = gate_honours(&s->shard->gate, s->will_grantors);
    if (topic_trial_use(p, "will", acl_request(ACL_PUBLISH, m->qos, m->retain), topic) && !k->is_refused)
        trial_count(p->trial, ROW_REFUSED, k->client.who.listener);
}

static void topics_judge(const struct census *w, const struct known_client *k)
{
    const struct session *s = k->session;
    struct topic_trial p; /* large, so it is not cleared */
    p.trial = w->trial;
    p.client = &k->client;
    p.counts_unknown = !k->is_remote;
    rights_describe(&p, k);
    if (!topic_trial_begin(&p))
        return;
    if (!s->is_proxy && s->will)
        will_judge(&p, k);
    if (!s->is_proxy)
        subscriptions_judge(&p, s);
    if (!k->is_remote)
        publishes_judge(w, &p, s);
}

static void traffic_judge(struct trial *t, const struct session *s, const struct settings *listener)
{
    const size_t prefix_n = sizeof BRIDGE_ID_PREFIX - 1;
    for (uint32_t i = 0; t->moves_topics && i < s->subs_n && i < STARVED_SUBSCRIPTIONS_MAX; i++) {
        const struct bytes filter = route_filter(s->subs[i]->route);
        if (!mounts_starve(t, filter, listener))
            continue;
        if (client_id_is_bridge(session_id(s)))
            trial_rows_add(
                &t->rows,
                (struct row_key){ROW_BRIDGE_TRAFFIC, bytes_of(s->id + prefix_n, s->id_n - prefix_n), filter},
                1);
        else if (client_id_is_backlog(session_id(s)))
            trial_rows_add(&t->rows,
                           (struct row_key){ROW_GROUP_TRAFFIC, route_group(s->subs[i]->route), filter}, 1);
        else
            trial_count(t, ROW_SUBSCRIPTION_TRAFFIC, filter);
    }
}

/* ---- the walk ---- */

static void session_judge(const struct census *w, const struct session *s)
{
    struct trial *t = w->trial;
    struct known_client k = {.session = s,
                             .is_connected = s->conn && !s->conn->is_tunnel,
                             .is_remote = s->conn ? s->conn->is_tunnel : s->awaits_edge};
    trial_rows_turn(&t->rows, session_id(s));
    client_describe(&k, t);
    const struct trial_listener *l = k.client.listener;
    if (!l || !l->mount_filter[BEFORE])
        traffic_judge(t, s, l && l->conf[AFTER] ? l->conf[AFTER]->settings : NULL);
    if (client_id_is_bridge(session_id(s)) ||
        (l && l->conf[BEFORE] && l->conf[BEFORE]->settings->is_internal))
        return;
    logins_judge(t, &k);
    if (!k.is_remote)
        login_count(t, &k);
    if (!(k.is_refused && k.is_disconnected) && !(s->ident && gate_ident_lacks_user(s->ident)) &&
        (!k.logins[AFTER].has_unknown_attrs || k.logins[BEFORE].has_unknown_attrs))
        topics_judge(w, &k);
    trial_login_fini(&k.logins[BEFORE]);
    trial_login_fini(&k.logins[AFTER]);
}

static void slice_judge(struct shard *sh, void *census)
{
    struct census *w = census;
    const uint64_t end_us = clock_us(CLOCK_MONOTONIC) + SLICE_US;
    do {
        const uint32_t place = (uint32_t)((uint64_t)w->at++ * PLACES_STRIDE % w->places_n);
        const struct session *s = place < w->sessions_n ? slotmap_at(&sh->session_slots, place)
                                                        : slotmap_at(&sh->proxy_slots, place - w->sessions_n);
        if (s && client_id_is_backlog(session_id(s)) && !session_is_inactive(s)) {
            trial_rows_turn(&w->trial->rows, bytes_of(NULL, 0));
            traffic_judge(w->trial, s, NULL);
        }
        if (!s || session_is_hidden(s) || session_is_inactive(s) || (s->is_proxy && !s->conn))
            continue;
        session_judge(w, s);
        w->judged += !s->is_proxy;
    } while (w->at < w->places_n && clock_us(CLOCK_MONOTONIC) < end_us);
}

static void leads_note(struct shard *sh, void *census)
{
    struct census *w = census;
    noted_leads_add(&w->leads, sh);
}

static void leads_confirm(struct shard *sh, void *census)
{
    struct census *w = census;
    w->trial->partitions |= w->leads.partitions;
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        if (noted_leads_kept(&w->leads, sh, i))
            w->trial->partitions_led |= 1ull << i;
        if (noted_leads_have_moved(&w->leads, sh, i))
            w->trial->partitions_moved |= 1ull << i;
    }
}

static void census_begin(struct census *w, struct trial *t, uint32_t worker)
{
    *w = (struct census){.trial = t};
    shard_ask(t->env->conf.io, worker, leads_note, w);
    do
        shard_ask(t->env->conf.io, worker, publishes_copy, w);
    while (w->cache_at < w->cache_n && w->cache_at < CACHE_SLOTS_MAX);
    if (w->publishes_n)
        qsort(w->publishes, w->publishes_n, sizeof *w->publishes, publish_cmp);
}

static void census_end(struct census *w, uint32_t worker)
{
    shard_ask(w->trial->env->conf.io, worker, leads_confirm, w);
    w->trial->judged += w->judged;
    w->trial->known += w->at ? w->judged * w->places_n / w->at + (w->at < w->places_n) : 0;
    for (uint32_t i = 0; i < w->publishes_n; i++)
        free(w->publishes[i].topic);
    free(w->publishes);
}

static void workers_walk(struct trial *t)
{
    const uint32_t n = io_workers(t->env->conf.io);
    struct census *all = mem_alloc(n * sizeof *all);
    for (uint32_t i = 0; i < n; i++)
        census_begin(&all[i], t, i);
    for (bool has_more = true; has_more;) {
        has_more = false;
        for (uint32_t i = 0; i < n; i++) {
            if (all[i].at == all[i].places_n || (all[i].at >= PLACES_MIN && mono_ms() >= t->deadline_ms))
                continue;
            shard_ask(t->env->conf.io, i, slice_judge, &all[i]);
            has_more = true;
        }
    }
    for (uint32_t i = 0; i < n; i++)
        census_end(&all[i], i);
    free(all);
}

static json_t *census_result(const struct trial *t)
{
    json_t *unaffected = json_object();
    for (const struct trial_listener *l = t->listeners; l < t->listeners + t->listeners_n; l++)
        if (l->conf[BEFORE])
            json_put(unaffected, l->conf[BEFORE]->name, json_of_u64(l->unaffected));
    return json_pack("{so so so so sI sI sI}", "rows", trial_rows_json(&t->rows, 0, ROW_KINDS), "judged",
                     json_of_u64(t->judged), "known", json_of_u64(t->known), "unaffected", unaffected,
                     "partitions", (json_int_t)t->partitions, "partitions_led", (json_int_t)t->partitions_led,
                     "partitions_moved", (json_int_t)t->partitions_moved);
}

json_t *census_run(const struct admin_env *env, const struct trial_conf *conf)
{
    const uint64_t deadline_ms = mono_ms() + CENSUS_MS;
    struct trial t;
    json_t *result = NULL;
    if (trial_init(&t, env, conf)) {
        t.deadline_ms = deadline_ms;
        shard_ask(env->conf.io, 0, strangers_judge, &t);
        mounts_judge(&t);
        workers_walk(&t);
        mounts_retained_count(&t);
        result = census_result(&t);
    }
    trial_fini(&t);
    return result;
}
