/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn.h"
#include "node/core/own_time.h"
#include "node/core/access/gate_i.h"
#include "node/core/retain/delayed_topic.h"
#include "node/core/session/session.h"
#include "node/rights/identity.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Whom rules are about, and what they say; nothing of it is remembered here. */

/* ---- who ------------------------------------------------------------------------------------------ */

static struct bytes cert_name_of(const struct conn *c)
{
    const struct identity *identity = c ? conn_extra(c)->identity : NULL;
    return identity ? identity->cert_name : bytes_of(NULL, 0);
}

static struct bytes listener_of(const struct conn *c)
{
    const char *name = c ? c->settings->listener : NULL;
    return name ? bytes_str(name) : bytes_of("", 0);
}

static void ident_set(struct shard *sh, struct session *s)
{
    struct bytes cert_name = cert_name_of(s->conn), listener = listener_of(s->conn);
    gate_ident_free(s->ident);
    s->ident = mem_zalloc(sizeof *s->ident + cert_name.n + listener.n);
    s->ident->number = ++sh->gate.ident_next;
    s->ident->is_partial = !s->conn;
    s->ident->cert_name_n = (uint16_t)cert_name.n;
    s->ident->listener_n = (uint16_t)listener.n;
    bytes_put(bytes_put(s->ident->text, cert_name), listener);
    s->ident->is_superuser = client_id_is_bridge(session_id(s)); /* also while it is offline */
    if (s->conn) {
        s->ident->is_superuser = s->conn->is_superuser;
        s->ident->has_address = acl_address(s->conn->peer.address, s->ident->address);
        s->ident->own = acl_ref(conn_extra(s->conn)->acl);
    }
}

void gate_ident_free(struct gate_ident *i)
{
    if (i)
        acl_unref(i->own);
    free(i);
}

void gate_on_attach(struct shard *sh, struct session *s)
{
    if (conn_extra(s->conn)->acl)
        gate_owner_note(sh, conn_extra(s->conn)->acl);
    if (!sh->gate.acl) { /* what the connection before was does not count when there are rules again */
        gate_ident_free(s->ident);
        s->ident = NULL;
        return;
    }
    ident_set(sh, s);
    for (uint32_t i = 0; i < s->subs_n; i++)
        s->subs[i]->pass = 0;
}

struct acl_client gate_client(struct shard *sh, struct session *s)
{
    if (!s->ident)
        ident_set(sh, s);
    return (struct acl_client){
        .client_id = session_id(s),
        .username = bytes_str(s->username),
        .address = s->ident->has_address ? s->ident->address : NULL,
        .cert_name = bytes_of(s->ident->text, s->ident->cert_name_n),
        .listener = bytes_of(s->ident->text + s->ident->cert_name_n, s->ident->listener_n),
        .is_partial = s->ident->is_partial,
    };
}

/* ---- whose rules ---------------------------------------------------------------------------------- */

/* rule: of the file, or of what stands in for it; own: the client's, of which none fits. */
static struct verdict verdict_of_file(const struct shard *sh, const struct acl *own, uint32_t rule)
{
    const struct gate *g = &sh->gate;
    bool follows_settings = g->is_stand_in && (own || g->asks.ops);
    return (struct verdict){.rule = rule,
                            .by = VERDICT_FILE,
                            .allows = follows_settings ? sh->settings->acl_lets_unmatched
                                                       : acl_allows(g->acl, rule),
                            .is_open = rule == acl_rules(g->acl)};
}

static struct verdict verdict_of_own(const struct acl *own, uint32_t rule)
{
    return (struct verdict){.rule = rule, .by = VERDICT_OWN, .allows = acl_allows(own, rule)};
}

static const struct verdict of_superuser = {.by = VERDICT_SUPERUSER, .allows = true};

/* Returns true if the verdict of a client's own rules is final without a look at the file. */
static bool own_comes_first(const struct acl *own, uint32_t rule)
{
    return own && acl_decides(own, rule) && !acl_yields_to_file(own, rule);
}

static struct verdict verdict_after_file(const struct shard *sh, const struct acl *own, uint32_t own_rule,
                                         uint32_t file_rule)
{
    const struct verdict v = verdict_of_file(sh, own, file_rule);
    return v.is_open && own && acl_decides(own, own_rule) ? verdict_of_own(own, own_rule) : v;
}

static struct verdict judge_topic(const struct shard *sh, const struct acl_client *c, const struct acl *own,
                                  unsigned request, struct bytes topic)
{
    const uint32_t rule = unlikely(own != NULL) ? acl_on_topic(own, c, request, topic) : 0;
    if (own_comes_first(own, rule))
        return verdict_of_own(own, rule);
    return verdict_after_file(sh, own, rule, acl_on_topic(sh->gate.acl, c, request, topic));
}

/* *is_whole as of acl_on_filter(). */
static struct verdict judge_filter(const struct shard *sh, const struct acl_client *c, const struct acl *own,
                                   unsigned request, struct bytes filter, bool *is_whole)
{
    bool is_whole_of_file;
    const uint32_t rule = own ? acl_on_subscribe(own, c, request, filter, is_whole) : 0;
    if (own_comes_first(own, rule))
        return verdict_of_own(own, rule);
    const uint32_t file_rule = acl_on_subscribe(sh->gate.acl, c, request, filter, &is_whole_of_file);
    *is_whole &= is_whole_of_file;
    return verdict_after_file(sh, own, rule, file_rule);
}

struct verdict gate_judge_topic(struct shard *sh, struct session *s, unsigned request, struct bytes topic)
{
    struct acl_client c = gate_client(sh, s);
    return s->ident->is_superuser ? of_superuser : judge_topic(sh, &c, s->ident->own, request, topic);
}

struct verdict gate_judge_filter(struct shard *sh, struct session *s, unsigned request, struct bytes filter,
                                 bool *is_whole)
{
    struct acl_client c = gate_client(sh, s);
    *is_whole = true;
    return s->ident->is_superuser ? of_superuser
                                  : judge_filter(sh, &c, s->ident->own, request, filter, is_whole);
}

/* A client that is not there yet may have been allowed by rules of its own, which are not known. What waits
 * for it is looked at when it is there. */
bool gate_is_undecided(const struct shard *sh, const struct session *s)
{
    return s->ident->is_partial && sh->settings->acl_by_client;
}

/* ---- of wills ------------------------------------------------------------------------------------- */

struct acl_client gate_client_of_connect(const struct conn *c, struct bytes client_id, struct bytes username,
                                         uint8_t address[ACL_ADDRESS_N])
{
    return (struct acl_client){.client_id = client_id,
                               .username = username,
                               .cert_name = cert_name_of(c),
                               .listener = listener_of(c),
                               .address = acl_address(c->peer.address, address) ? address : NULL};
}

struct verdict gate_judge_will(const struct conn *c, struct bytes client_id, struct bytes username,
                               unsigned request, struct bytes topic)
{
    struct shard *sh = c->shard;
    uint8_t address[ACL_ADDRESS_N];
    if (conn_extra(c)->acl)
        gate_owner_note(sh, conn_extra(c)->acl);
    if (!sh->gate.acl || c->is_superuser)
        return of_superuser;
    struct acl_client who = gate_client_of_connect(c, client_id, username, address);
    return judge_topic(sh, &who, conn_extra(c)->acl, request, delayed_topic(topic, own_time_clock(sh)));
}
