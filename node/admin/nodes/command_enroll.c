/* SPDX-License-Identifier: Apache-2.0 */
/* `cluster init`, `cluster token`, and `cluster join` with a token. Both init and join end by restarting the
 * node, which closes the call's connection: node/app/cli/cli_cluster.c goes on from there. */
#include "cluster/io/join_client.h"
#include "node/admin/accounts/accounts.h"
#include "node/admin/command/api_request.h"
#include "node/admin/nodes/command_cluster.h"
#include "node/admin/nodes/enroll_plan.h"
#include "node/backup/left_out.h"
#include "node/core/retain/retained_count.h"
#include "proto/base/mem.h"
#include "proto/record/record.h"
#include "storage/walk.h"

#include <errno.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdlib.h>

enum { POLL_MS = 10, RESTART_POLL_MS = 1000, FETCH_MS = 10000, SECRET_BYTES = 32, COUNTED_MAX = 1000 };

struct enrollment {
    struct join_token token;
    struct join_client *client;
    struct enroll_plan plan;
};

static void enrollment_free(void *state)
{
    struct enrollment *e = state;
    join_client_free(e->client);
    sodium_memzero(e, sizeof *e);
    free(e);
}

static struct enroll_options enroll_options_of(const struct call *c)
{
    return (struct enroll_options){.name = call_option(c, "--name"),
                                   .address = call_option(c, "--address"),
                                   .merges = call_has(c, JOIN_MERGE_WORD)};
}

/* Whether the node knows other members, or has replicas. `self` gets its address; port 0: it has none. */
static bool has_cluster(const struct call *c, struct net_addr *self)
{
    struct mesh_info info;
    bool is_found = false;
    *self = (struct net_addr){0};
    if (cluster_view_info(c->env->conf.cluster, &info)) {
        *self = info.self.addr;
        is_found = info.tag.id != 0;
        for (uint32_t i = 0; i < info.peers_n; i++)
            is_found |= !node_id_is_zero(&info.peers[i].member.id);
    }
    free(info.peers);
    return is_found;
}

/* ---- becoming a member ---- */

static bool restart_wait(struct call *c)
{
    c->wait_ms = RESTART_POLL_MS;
    return true;
}

/* Takes `values`, which has the keys that differ between init and join. */
static void membership_set(struct call *c, const struct enroll_plan *plan, json_t *values,
                           struct bytes secret)
{
    const struct admin_conf *conf = &c->env->conf;
    char bind[NET_ADDR_TEXT_N];
    json_put(values, "node.name", json_of_str(plan->name));
    json_put(values, "cluster.bind", json_of_str(net_addr_text(bind, &plan->bind)));
    char *fault = conf->membership_set(conf->reload_ctx, values, secret);
    if (fault)
        call_failf(c, "%sThe node has not become a member of a cluster.", fault);
    else
        c->produce = restart_wait;
    free(fault);
    json_decref(values);
}

static bool has_own_secret(const struct call *c)
{
    return enroll_given(c->env, "cluster.secret_file") && *c->env->conf.secret_file;
}

/* ---- init ---- */

static void cluster_found(struct call *c, const struct enroll_plan *plan)
{
    uint8_t random[SECRET_BYTES];
    char secret[2 * sizeof random + 1];
    randombytes_buf(random, sizeof random);
    sodium_bin2hex(secret, sizeof secret, random, sizeof random);
    secret[sizeof secret - 1] = '\n';
    membership_set(c, plan, json_pack("{ss}", "cluster.without_majority", "auto"),
                   bytes_of(secret, has_own_secret(c) ? 0 : sizeof secret));
    sodium_memzero(random, sizeof random);
    sodium_memzero(secret, sizeof secret);
}

static bool setting_has(const struct call *c, const char *key, const char *value)
{
    const struct admin_setting *m = admin_setting_find(c->env, key);
    return m && strcmp(m->value, value) == 0;
}

static bool is_of_membership(const struct call *c, const char *key)
{
    const struct admin_setting *m = admin_setting_find(c->env, key);
    return m && strcmp(m->from, MEMBERSHIP_ORIGIN) == 0;
}

/* Whether an earlier init has carried out this plan. Its repetition must keep the secret, and so the tokens.
 * Only a join gives the membership seeds. */
static bool is_founded(const struct call *c, const struct enroll_plan *plan)
{
    char bind[NET_ADDR_TEXT_N];
    return is_of_membership(c, "cluster.without_majority") && !is_of_membership(c, "cluster.static.seeds") &&
           setting_has(c, "node.name", plan->name) &&
           setting_has(c, "cluster.bind", net_addr_text(bind, &plan->bind));
}

void command_init(struct call *c)
{
    const struct enroll_options options = enroll_options_of(c);
    const bool asks_for_token = c->env->conf.cluster && !options.name && !options.address;
    struct enroll_plan plan;
    struct net_addr self;
    if (!asks_for_token && has_cluster(c, &self))
        call_fail(c, "This node is a member of a cluster, and keeps its name and address. For a new token, "
                     "leave out the options.");
    else if (!asks_for_token && !enroll_plan_make(c, &options, NULL, &plan))
        return;
    else if (asks_for_token || is_founded(c, &plan))
        text_add(&c->out, "This node is a member of a cluster already.\n");
    else
        cluster_found(c, &plan);
}

/* ---- token ---- */

static void token_put(struct call *c, const json_t *answer)
{
    if (call_has(c, "--json"))
        json_line_put(&c->out, json_deep_copy(answer));
    else
        text_printf(&c->out, "%s\n", json_str(answer, "command"));
}

void command_token(struct call *c)
{
    uint64_t ttl_ms = 0;
    if (c->args_n && !join_ttl_read(c->args[0], &ttl_ms)) {
        call_fail(c, JOIN_TTL_TEXT);
        return;
    }
    api_request_named(c, API_POST, "/cluster/tokens",
                      json_pack("{so*}", "ttl", ttl_ms ? json_of_u64(ttl_ms / 1000) : NULL), token_put);
}

bool join_ttl_read(const char *text, uint64_t *out_ms)
{
    return duration_read(text, out_ms) && *out_ms <= JOIN_TOKEN_TTL_MAX_S * UINT64_C(1000);
}

/* ---- local sessions ---- */

/* At most COUNTED_MAX. The table also has the wills of clean clients. */
static uint32_t local_sessions_count(struct store *store)
{
    struct store_walk w = {.table = STORE_SESSIONS};
    struct record_session r;
    uint32_t n = 0;
    if (store_look_begin(&w.reader, store) != OK)
        return COUNTED_MAX;
    while (n < COUNTED_MAX && store_walk_next(&w))
        if (record_session_read(&r, w.value)) {
            n += r.expiry_s != 0;
            record_session_fini(&r);
        }
    store_look_end(w.reader);
    return n;
}

void command_local_sessions(struct call *c)
{
    const uint32_t n = local_sessions_count(c->env->conf.store);
    if (call_has(c, "--json"))
        call_row_put(c, json_pack("{si}", "sessions", (int)n));
    else
        text_printf(&c->out, "%u%s\n", n, n == COUNTED_MAX ? " or more" : "");
}

/* ---- join ---- */

static void count_put(struct text *out, const char *what, uint64_t n)
{
    if (n)
        text_printf(out, "  %s (%" PRIu64 ")\n", what, n);
}

/* left_out_describe() skips the accounts of a node whose first user is unchanged. */
static uint64_t skipped_accounts_count(const struct accounts *accounts)
{
    uint64_t n = 0;
    if (!account_table_first(accounts_table(accounts)))
        return 0;
    for (int k = 0; k < ACCOUNT_KINDS; k++)
        n += json_object_size(accounts_all(accounts, (enum account_kind)k));
    return n - 1;
}

/* The records of a new node could displace those of the cluster (node/tables/identity.c). */
static bool is_empty_check(struct call *c)
{
    struct text own = {0};
    const uint32_t sessions = local_sessions_count(c->env->conf.store);
    count_put(&own, sessions < COUNTED_MAX ? "persistent sessions" : "persistent sessions, at least",
              sessions);
    count_put(&own, "retained messages", retained_users_count(c->env->conf.node));
    count_put(&own, "API keys, rules and connectors", skipped_accounts_count(c->env->accounts));
    left_out_describe(c->env, &own);
    if (own.n)
        call_failf(c,
                   "This node has data of its own:\n%.*s"
                   "To join without it, stop the node, empty %s, and start it again.\n"
                   "To join with it, add --merge. The sessions and retained messages of both sides are then "
                   "kept.\nOne side gives up its users, rules and settings: this node, unless only here "
                   "somebody has chosen a dashboard password.",
                   (int)own.n, own.p, c->env->conf.data_dir);
    text_fini(&own);
    return !c->status;
}

static bool is_own_token(const struct call *c, const struct join_token *token)
{
    const struct admin_conf *conf = &c->env->conf;
    struct secret own;
    const bool is_own = secret_of_node(&own, conf->secret_file, conf->cluster_name, conf->log) == OK &&
                        join_token_is_of(token, &own);
    secret_fini(&own);
    return is_own;
}

static void grant_take(struct call *c, const struct enrollment *e, const struct join_grant *g)
{
    const struct admin_setting *name = enroll_given(c->env, "cluster.name");
    char text[NET_ADDR_TEXT_N], when[TEXT_TIME_N];
    if (g->is_expired)
        call_failf(c, "The token has expired at %s. For a new one, run covey cluster init on a member.",
                   text_time(when, join_token_expiry_ms(e->token.id)));
    else if (join_grant_has_name(g, e->plan.name, &e->plan.addr))
        call_failf(c, "The cluster has a node named %s already. Give this one another name, with %s.",
                   e->plan.name, enroll_given(c->env, "node.name") ? "node.name" : "--name");
    else if (name && !bytes_eq(bytes_str(name->value), g->cluster))
        call_failf(c, "%s sets cluster.name, and the cluster has another name. Remove the key.", name->from);
    else if (has_own_secret(c) && !is_own_token(c, &e->token))
        call_failf(c, "%s sets cluster.secret_file, and the cluster has another secret. Remove the key.",
                   enroll_given(c->env, "cluster.secret_file")->from);
    else
        membership_set(c, &e->plan,
                       json_pack("{so so so}", "cluster.name", json_of_bytes(g->cluster),
                                 "cluster.without_majority", json_of_bytes(g->without_majority),
                                 "cluster.static.seeds",
                                 json_sprintf("[\"%s\"]", net_addr_text(text, &e->token.addr))),
                       has_own_secret(c) ? bytes_of(NULL, 0) : g->secret);
}

static void unreachable_fail(struct call *c, const struct net_addr *seed, int error)
{
    char text[NET_ADDR_TEXT_N];
    call_failf(
        c, "Cannot reach %s: %s.\n%s", net_addr_text(text, seed), strerror(error),
        net_addr_is_loopback(seed)
            ? "The token names a loopback address, so it works only on the machine that made it, while "
              "its node runs."
            : "Check that the node there runs, and that firewalls let TCP and UDP pass on this port.");
}

static bool fetch_step(struct call *c)
{
    const struct enrollment *e = c->state;
    const enum join_progress progress = join_client_step(e->client);
    char seed[NET_ADDR_TEXT_N];
    net_addr_text(seed, &e->token.addr);
    c->wait_ms = POLL_MS;
    switch (progress) {
    case JOIN_CONNECTING:
    case JOIN_TALKING:
        if (mono_ms() >= c->waiting.until_ms)
            unreachable_fail(c, &e->token.addr, ETIMEDOUT);
        break;
    case JOIN_UNREACHABLE:
        unreachable_fail(c, &e->token.addr, join_client_errno(e->client));
        break;
    case JOIN_REFUSED:
        call_failf(c,
                   "What answers at %s does not know this token. The token is of another cluster, or the "
                   "cluster's secret has changed since.\nFor a new one, run covey cluster init on a member.",
                   seed);
        break;
    case JOIN_NO_GRANT:
        call_failf(c, "The node at %s has accepted the token, and then has broken off. See its log.", seed);
        break;
    case JOIN_ANSWERED:
        grant_take(c, e, join_client_grant(e->client));
        if (!c->status)
            accounts_first_user_renew(c->env->accounts);
        break;
    }
    if (c->status)
        c->wait_ms = 0;
    return !c->status;
}

void command_join_by_token(struct call *c)
{
    struct enrollment *e = c->state = mem_zalloc(sizeof *e);
    c->state_free = enrollment_free;
    const struct enroll_options options = enroll_options_of(c);
    struct net_addr self;
    const enum err parsed = join_token_parse(&e->token, bytes_str(c->args[0]));
    const bool is_member = has_cluster(c, &self);
    if (c->args_n > 1 || call_is_dry_run(c)) {
        call_fail(c, JOIN_TOKEN_USAGE);
    } else if (parsed != OK) {
        call_fail(c, join_token_why(parsed));
    } else if (c->env->conf.cluster && is_own_token(c, &e->token)) {
        if (net_addr_eq(&self, &e->token.addr))
            call_fail(c, "This node has made the token. Run the command on the machine that is to join.");
        else
            text_add(&c->out, "This node is a member of that cluster already.\n");
    } else if (is_member) {
        call_fail(c, "The token is of another cluster than the one that this node is a member of.\nTo move "
                     "this node, take it out of its cluster, and empty its data directory.");
    } else if ((options.merges || is_empty_check(c)) &&
               enroll_plan_make(c, &options, &e->token.addr, &e->plan)) {
        e->client = join_client_new(&e->token);
        c->waiting.until_ms = mono_ms() + FETCH_MS;
        c->produce = fetch_step;
    }
}
