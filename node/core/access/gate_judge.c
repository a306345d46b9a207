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
        gate_owner_note(sh);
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

static struct verdict judge_topic(const struct shard *sh, const struct acl_client *c, const struct acl *own,
                                  enum acl_action action, struct bytes topic)
{
    if (unlikely(own != NULL)) {
        uint32_t rule = acl_on_topic(own, c, action, topic);
        if (acl_decides(own, rule))
            return verdict_of_own(own, rule);
    }
    return verdict_of_file(sh, own, acl_on_topic(sh->gate.acl, c, action, topic));
}

/* *is_whole as of acl_on_filter(). */
static struct verdict judge_filter(const struct shard *sh, const struct acl_client *c, const struct acl *own,
                                   struct bytes filter, bool *is_whole)
{
    bool is_whole_of_own = true;
    if (own) {
        uint32_t rule = acl_on_filter(own, c, filter, &is_whole_of_own);
        *is_whole = is_whole_of_own;
        if (acl_decides(own, rule))
            return verdict_of_own(own, rule);
    }
    uint32_t rule = acl_on_filter(sh->gate.acl, c, filter, is_whole);
    *is_whole &= is_whole_of_own;
    return verdict_of_file(sh, own, rule);
}

struct verdict gate_judge_topic(struct shard *sh, struct session *s, enum acl_action action,
                                struct bytes topic)
{
    struct acl_client c = gate_client(sh, s);
    return s->ident->is_superuser ? of_superuser : judge_topic(sh, &c, s->ident->own, action, topic);
}

struct verdict gate_judge_filter(struct shard *sh, struct session *s, struct bytes filter, bool *is_whole)
{
    struct acl_client c = gate_client(sh, s);
    *is_whole = true;
    return s->ident->is_superuser ? of_superuser : judge_filter(sh, &c, s->ident->own, filter, is_whole);
}

/* A client that is not there yet may have been allowed by rules of its own, which are not known. What waits
 * for it is looked at when it is there. */
bool gate_is_undecided(const struct shard *sh, const struct session *s)
{
    return s->ident->is_partial && sh->settings->acl_by_client;
}

/* ---- of dead letters ------------------------------------------------------------------------------ */

bool gate_has_dead_letters(const struct shard *sh)
{
    const struct backlog_settings *set = &sh->settings->backlogs;
    for (uint32_t i = 0; i < set->groups_n; i++)
        if (*set->groups[i].dead_letter_topic)
            return true;
    return false;
}

static bool denies_before(struct verdict a, struct verdict b)
{
    return !a.allows && !a.is_open && (a.by == b.by ? a.rule < b.rule : a.by == VERDICT_OWN);
}

/* The verdict on the topic without n bytes from `at` on. */
static struct verdict judge_without(struct shard *sh, struct session *s, struct bytes topic, uint32_t at,
                                    uint32_t n)
{
    uint8_t *rest = mem_alloc(topic.n);
    bytes_put(bytes_put(rest, bytes_of(topic.p, at)), bytes_of(topic.p + at + n, topic.n - at - n));
    const struct verdict verdict = gate_judge_topic(sh, s, ACL_SUBSCRIBE, bytes_of(rest, topic.n - n));
    free(rest);
    return verdict;
}

/* A client without a mountpoint sees the prefix behind the mountpoint of a tenant, so at any level. */
struct verdict gate_judge_dead_letter(struct shard *sh, struct session *s, struct bytes topic,
                                      struct verdict of_topic)
{
    const struct backlog_settings *set = &sh->settings->backlogs;
    for (uint32_t i = 0; i < set->groups_n; i++) {
        const struct bytes prefix = bytes_str(set->groups[i].dead_letter_topic);
        for (uint32_t at = 0; prefix.n && at + prefix.n + 1 < topic.n; at++) {
            if ((at && topic.p[at - 1] != '/') || topic.p[at + prefix.n] != '/' ||
                memcmp(topic.p + at, prefix.p, prefix.n) != 0)
                continue;
            const struct verdict of_job = judge_without(sh, s, topic, at, prefix.n + 1);
            if (denies_before(of_job, of_topic))
                return of_job;
        }
    }
    return of_topic;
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
                               struct bytes topic)
{
    struct shard *sh = c->shard;
    uint8_t address[ACL_ADDRESS_N];
    if (conn_extra(c)->acl)
        gate_owner_note(sh);
    if (!sh->gate.acl || c->is_superuser)
        return of_superuser;
    struct acl_client who = gate_client_of_connect(c, client_id, username, address);
    return judge_topic(sh, &who, conn_extra(c)->acl, ACL_PUBLISH, delayed_topic(topic, own_time_clock(sh)));
}
