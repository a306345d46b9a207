/* SPDX-License-Identifier: Apache-2.0 */
#include "node/limits/limits_i.h"

#include "node/core/note.h"
#include "node/core/refusals.h"
#include "node/core/session/session.h"
#include "node/kit/ip_net.h"
#include "node/limits/owners.h"
#include "node/limits/sessions.h"
#include "node/limits/unowned.h"
#include "proto/base/client_identity.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Each new connection may send one packet before it is paused. Clients that reconnect to send faster than
 * their rate are therefore refused once they are so far ahead of it. */
enum { AHEAD_MS_MAX = 10000 };

/* ---- naming the limit ----------------------------------------------------------------------------- */

#define REACHED(WHO, LIMIT, text) [LIMIT_##WHO][LIMIT_##LIMIT] = {C_LIMIT_##WHO##_##LIMIT, text}
#define SCOPE_REACHED(WHO, who)                                                                             \
    REACHED(WHO, CONNECTIONS, "The " who " has too many connections (limits." who ".max_connections)"),     \
        REACHED(WHO, SUBSCRIPTIONS,                                                                         \
                "The " who " has too many subscriptions (limits." who ".max_subscriptions)"),               \
        REACHED(WHO, RETAINED_BYTES,                                                                        \
                "The " who " has retained too much (limits." who ".max_retained_bytes)"),                   \
        REACHED(WHO, QUEUED_BYTES, "The queues of the " who " are full (limits." who ".max_queued_bytes)"), \
        REACHED(WHO, CONN_RATE, "The " who " connects too often (limits." who ".max_conn_rate)"),           \
        REACHED(WHO, MESSAGES_RATE, "The " who " publishes too fast (limits." who ".messages_rate)"),       \
        REACHED(WHO, BYTES_RATE, "The " who " sends too many bytes a second (limits." who ".bytes_rate)")
static const struct {
    enum counter counter;
    const char *text;
} limit_refusals[LIMIT_SCOPES][LIMITS] = {
    SCOPE_REACHED(USER, "user"),
    SCOPE_REACHED(ADDRESS, "address"),
    SCOPE_REACHED(TENANT, "tenant"),
    REACHED(USER, BACKLOG_BYTES, "The backlogs of the user are full (limits.user.max_backlog_bytes)"),
    REACHED(TENANT, SESSIONS, "The tenant has too many sessions (limits.tenant.max_sessions)"),
    REACHED(TENANT, WILL_BYTES, "The wills of the tenant are too large (limits.tenant.max_will_bytes)"),
    REACHED(TENANT, DELIVERIES_RATE,
            "The tenant gets too many messages a second (limits.tenant.deliveries_rate)"),
    REACHED(TENANT, BACKLOG_BYTES, "The backlogs of the tenant are full (limits.tenant.max_backlog_bytes)")};

const char *limits_reached(struct shard *sh, struct usage *u, enum limit limit, struct bytes who)
{
    char escaped[LOG_ESCAPED_MAX];
    const char *text = limit_refusals[u->scope][limit].text;
    __atomic_add_fetch(&u->refused[limit], 1, __ATOMIC_RELAXED);
    if (refusal_is_told(++sh->counters.v[limit_refusals[u->scope][limit].counter]))
        LOG(sh->node->conf.log, LOG_NOTICE, "limit reached by=\"%s\" what=\"%s\"", log_escape(escaped, who),
            text);
    return text;
}

const char *limits_reached_by(struct session *s, struct usage *u, enum limit limit)
{
    const char *text = limits_reached(s->shard, u, limit, session_id(s));
    note_session(s, JOURNAL_LIMIT_REACHED, bytes_of(NULL, 0), 0, text);
    return text;
}

/* ---- users, tenants and addresses ----------------------------------------------------------------- */

static bool name_is_limited(const struct shard *sh, enum limit_scope scope, struct bytes tenant,
                            struct bytes name)
{
    const struct limit_settings *set = &sh->settings->limits[scope];
    for (uint32_t i = 0; i < set->except_n; i++)
        if (client_name_matches(client_name_parse(bytes_str(set->except.names[i])), tenant, name))
            return false;
    return set->is_on && name.n;
}

struct usage *limits_user_open_uncached(struct shard *sh, struct bytes name, struct user_slot *slot)
{
    if (!name_is_limited(sh, LIMIT_USER, bytes_str(""), name))
        return NULL;
    struct usage *u = usage_open(&limits_of(sh)->usage, LIMIT_USER, usage_key_of_name(name));
    usage_name_set(u, bytes_str(""), name);
    user_slot_set(slot, name, u);
    return u;
}

struct payers limits_tenant_open(struct shard *sh, struct bytes tenant, struct bytes username)
{
    struct usage_table *table = &limits_of(sh)->usage;
    struct payers p = {0};
    if (name_is_limited(sh, LIMIT_TENANT, bytes_str(""), tenant)) {
        p.of[LIMIT_TENANT] = usage_open(table, LIMIT_TENANT, usage_key_of_name(tenant));
        usage_name_set(p.of[LIMIT_TENANT], bytes_str(""), tenant);
    }
    if (name_is_limited(sh, LIMIT_USER, tenant, username)) {
        p.of[LIMIT_USER] = usage_open(table, LIMIT_USER, usage_key_of_tenant_user(tenant, username));
        usage_name_set(p.of[LIMIT_USER], tenant, username);
    }
    return p;
}

static inline __attribute__((always_inline)) struct usage *ip_open(struct shard *sh, const uint8_t ip[16])
{
    const struct limit_settings *set = &sh->settings->limits[LIMIT_ADDRESS];
    if (!set->is_on)
        return NULL;
    for (uint32_t i = 0; unlikely(i < set->except_n); i++)
        if (ip_net_has(&set->except.nets[i], ip))
            return NULL;
    return usage_open(&limits_of(sh)->usage, LIMIT_ADDRESS, usage_key_of_ip(ip));
}

struct usage *limits_address_open(struct shard *sh, const char *address)
{
    uint8_t ip[16];
    /* A Unix socket has no address. */
    return sh->settings->limits[LIMIT_ADDRESS].is_on && ip_parse(ip, bytes_str(address)) ? ip_open(sh, ip)
                                                                                         : NULL;
}

enum limit limits_rate_overdrawn(const struct shard *sh, const struct usage *u)
{
    for (enum limit rate = LIMIT_MESSAGES_RATE; rate <= LIMIT_BYTES_RATE; rate++)
        if (limits_max(sh, u, rate) && usage_wait_ms(u, rate, sh->now_ms) > AHEAD_MS_MAX)
            return rate;
    return LIMITS;
}

/* No client id is known yet: the journal has the refusal under the address. */
static __attribute__((noinline, cold)) void address_refuse(struct shard *sh, struct usage *u,
                                                           const char *address, enum limit limit)
{
    const char *text = limits_reached(sh, u, limit, bytes_str(address));
    TELL(sh, noted, .what = JOURNAL_REFUSED, .client = bytes_str(address), .text = text,
         .detail = RC_QUOTA_EXCEEDED);
}

bool limits_address_enter(struct shard *sh, const char *address, const uint8_t ip[16], struct usage **out)
{
    struct usage *u = *out = likely(ip) ? ip_open(sh, ip) : limits_address_open(sh, address);
    const enum limit limit = u ? limits_connection_add(sh, LIMIT_ADDRESS, u, false) : LIMITS;
    if (likely(limit == LIMITS))
        return true;
    address_refuse(sh, u, address, limit);
    usage_unref(u);
    *out = NULL;
    return false;
}

void limits_address_leave(struct usage *u)
{
    usage_add(u, LIMIT_CONNECTIONS, -1);
    usage_unref(u);
}

enum limit_scope payers_try_add(const struct shard *sh, const struct payers *p, enum limit gauge,
                                const uint64_t n[LIMIT_SCOPES])
{
    for (enum limit_scope scope = 0; scope < LIMIT_SCOPES; scope++) {
        if (!p->of[scope] || !n[scope] ||
            usage_try_add(p->of[scope], gauge, n[scope], limits_gauge_max(sh, p->of[scope], gauge)))
            continue;
        for (enum limit_scope before = 0; before < scope; before++)
            usage_add(p->of[before], gauge, -(int64_t)n[before]);
        return scope;
    }
    return LIMIT_SCOPES;
}

/* ---- life ----------------------------------------------------------------------------------------- */

struct limits *limits_new(uint64_t seed)
{
    struct limits *l = aligned_alloc(alignof(struct limits), sizeof *l);
    CHECK(l);
    usage_table_init(&l->usage, seed);
    owners_init(l);
    l->address_of = NULL;
    return l;
}

void limits_address_source_set(struct limits *l, struct usage *(*fn)(const struct conn *c))
{
    l->address_of = fn;
}

void limits_free(struct limits *l)
{
    if (!l)
        return;
    owners_fini(l);
    usage_table_fini(&l->usage);
    free(l);
}

enum err limits_load(struct node *n)
{
    for (uint32_t i = 0; i < n->conf.shards; i++)
        limits_sessions_load(n->shards[i]);
    const enum err e = owners_load(n->shards[0]);
    if (e == OK)
        unowned_load(n->shards[0]);
    return e;
}

static void on_tick(struct shard *sh, const struct told_tick *t)
{
    struct limits_shard *ls = limits_shard_of(sh);
    (void)t;
    if (ls->was_on)
        limits_sessions_sweep(sh);
    if (sh->number != 0)
        return;
    owners_sweep(sh);
    unowned_tick(sh);
    for (unsigned i = 0; ls->was_on && i < LIMITS_STRIPES_A_TICK; i++)
        usage_table_sweep(&limits_of(sh)->usage, ls->usage_at++ % USAGE_STRIPES, sh->now_ms);
}

static void on_settings(struct shard *sh, const struct told_settings *t)
{
    struct limits_shard *ls = limits_shard_of(sh);
    ls->generation++;
    ls->was_on |= limits_are_on(sh->settings->limits);
    user_cache_clear(ls->cache); /* the exceptions may have changed */
    if (sh->settings->limits[LIMIT_USER].is_on && !ls->cache) {
        ls->cache = mem_zalloc(sizeof *ls->cache);
        ls->cache->seed = hash_u64(sh->number, limits_of(sh)->usage.seed);
    }
    limits_rates_listen(sh);
    limits_sessions_listen(sh);
    owners_listen(sh);
    if (t && ls->was_on)
        limits_sessions_sweep(sh);
}

static void on_end(struct shard *sh, const struct told_end *t)
{
    struct limits_shard *ls = limits_shard_of(sh);
    (void)t;
    limits_sessions_fini(sh);
    unowned_fini(sh);
    payers_unref(&ls->due_payers);
    user_cache_clear(ls->cache);
    free(ls->cache);
    free(ls);
}

void limits_attach(struct shard *sh)
{
    if (!limits_of(sh))
        return;
    sh->points.state[FEATURE_LIMITS] = mem_zalloc(sizeof(struct limits_shard));
    points_on_tick(sh, FEATURE_LIMITS, on_tick);
    points_on_settings(sh, FEATURE_LIMITS, on_settings);
    points_on_end(sh, FEATURE_LIMITS, on_end);
    on_settings(sh, NULL);
}
