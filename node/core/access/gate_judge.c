/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/verifier.h"
#include "node/core/conn.h"
#include "node/core/access/client_attrs.h"
#include "node/core/access/mount_attrs.h"
#include "node/core/access/tenant.h"
#include "node/core/clock/own_time.h"
#include "node/core/access/gate_i.h"
#include "node/core/partition/acl_digests.h"
#include "node/core/retain/delayed_topic.h"
#include "node/core/session/session.h"
#include "node/rights/identity.h"
#include "node/core/mount.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/tenant_id.h"
#include "proto/topic/presence_topic.h"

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

/* Takes the reference to `own`, which may be NULL. */
static void ident_set(struct session *s, const struct record_identity *r, struct acl *own)
{
    const size_t attrs_n = r->attrs_digest ? (size_t)r->attrs.n + 1 : 0;
    const size_t mount_attrs_n = r->mount_attrs.n ? (size_t)r->mount_attrs.n + 1 : 0;
    struct gate_ident *i =
        mem_alloc(sizeof *i + r->cert_name.n + r->listener.n + 1 + r->login_name.n + attrs_n + mount_attrs_n);
    *i = (struct gate_ident){.number = ++s->shard->gate.ident_next,
                             .edge = r->edge,
                             .has_address = r->address.n == ACL_ADDRESS_N,
                             .is_superuser = r->is_superuser,
                             .cert_name_n = (uint16_t)r->cert_name.n,
                             .listener_n = (uint16_t)r->listener.n,
                             .login_name_n = (uint16_t)r->login_name.n,
                             .attrs_digest = r->attrs_digest,
                             .tenant_access = tenant_access_of(r->tenant_access) & 3,
                             .has_mount_attrs = mount_attrs_n != 0,
                             .is_partial = !r->is_known,
                             .is_user_deleted = r->is_user_deleted,
                             .is_user_recreated = r->is_user_recreated,
                             .credential = credential_unpack(r->credential),
                             .own = own};
    if (i->is_user_deleted)
        i->deleted_s = (uint32_t)(s->shard->wall_ms / 1000);
    if (i->has_address)
        bytes_put(i->address, r->address);
    uint8_t *end = bytes_put(bytes_put(i->text, r->cert_name), r->listener);
    *end = 0;
    end = bytes_put(end + 1, r->login_name);
    if (attrs_n)
        *bytes_put(end, r->attrs) = 0;
    if (mount_attrs_n)
        *bytes_put(end + attrs_n, r->mount_attrs) = 0;
    if (r->verifier.n)
        i = gate_ident_with_verifier(i, r->verifier);
    gate_ident_free(s->ident);
    s->ident = i;
}

static void ident_set_of_conn(struct session *s, const struct conn *c, uint64_t edge)
{
    uint8_t address[ACL_ADDRESS_N];
    const bool is_stored = session_is_persistent(s) && !s->is_proxy;
    char *mount_attrs = is_stored ? mount_attrs_new(s, c) : NULL;
    const struct record_identity r = {
        .is_known = true,
        .is_superuser = c->is_superuser,
        .address = bytes_of(address, acl_address(c->peer.address, address) ? sizeof address : 0),
        .cert_name = cert_name_of(c),
        .listener = listener_of(c),
        .attrs = conn_attrs(c),
        .mount_attrs = bytes_str(mount_attrs),
        .verifier = bytes_str(is_stored ? verification_of(c)->verifier : NULL),
        .attrs_digest = attr_templates_digest(c->settings),
        .tenant_access = c->settings->tenant_access,
        .edge = edge,
        .credential = credential_pack(c->credential),
        .login_name = bytes_str(conn_extra(c)->login_name)};
    ident_set(s, &r, acl_ref(conn_extra(c)->acl));
    free(mount_attrs);
}

/* A persistent session needs its identity also without an ACL: there may be one before its client is back. */
void gate_on_attach(struct session *s, const struct conn *c, uint64_t edge)
{
    struct shard *sh = s->shard;
    if (conn_extra(c)->acl || s->has_tenant) /* the gate hides $SYS from tenants, also without an ACL */
        gate_owner_note(sh, conn_extra(c)->acl);
    if (!sh->gate.acl && !c->settings->client_attrs && (!session_is_persistent(s) || s->is_proxy)) {
        gate_ident_free(s->ident);
        s->ident = NULL;
        return;
    }
    ident_set_of_conn(s, c, edge);
    for (uint32_t i = 0; sh->gate.acl && i < s->subs_n; i++)
        s->subs[i]->pass = 0;
}

/* A will is judged by its client's identity, also if the ACL or the tenants have come after the login. */
void gate_on_detach(struct session *s)
{
    if (s->will && !s->ident && s->shard->gate.acl)
        ident_set_of_conn(s, s->conn, 0);
}

/* An identity that is not understood is as good as none: its messages wait until its client is there. */
void gate_ident_restore(struct session *s, const struct record_identity *r)
{
    struct acl_fault fault;
    struct acl *own =
        r->has_acl ? acl_parse_own(r->acl.n ? r->acl : bytes_str(""), r->is_acl_whole, &fault) : NULL;
    if (!r->is_known || (r->has_acl && !own) ||
        (r->cert_name.n | r->listener.n | r->login_name.n) > UINT16_MAX) {
        acl_unref(own);
        return;
    }
    ident_set(s, r, own);
    s->shard->exclusives.is_release_due |= r->is_user_deleted;
    if (own || r->is_user_deleted || s->has_tenant)
        gate_owner_note(s->shard, own);
}

struct session *gate_find_reached(struct shard *sh, struct bytes client_id, const void *reached)
{
    const struct ptrtab *tables[] = {&sh->sessions, &sh->proxies};
    const uint32_t hash = session_id_hash(sh, client_id);
    for (unsigned i = 0; i < array_len(tables); i++) {
        struct session *s;
        for (uint32_t at = 0; (s = ptrslots_probe(ptrtab_slots(tables[i]), hash, &at));)
            if (s->ident && s->ident->reached == reached)
                return s;
    }
    return NULL;
}

struct acl_client gate_client(struct shard *sh, struct session *s)
{
    (void)sh;
    if (!s->ident && s->conn)
        ident_set_of_conn(s, s->conn, 0);
    else if (!s->ident)
        ident_set(
            s, &(struct record_identity){.is_superuser = s->is_history || client_id_is_bridge(session_id(s))},
            NULL);
    return gate_client_stored(s);
}

struct acl_client gate_client_stored(const struct session *s)
{
    if (!s->ident)
        return (struct acl_client){.client_id = session_id(s),
                                   .username = bytes_str(s->username),
                                   .is_partial = true,
                                   .has_tenant = s->has_tenant};
    return (struct acl_client){
        .client_id = session_id(s),
        .username = bytes_str(s->username),
        .address = s->ident->has_address ? s->ident->address : NULL,
        .cert_name = bytes_of(s->ident->text, s->ident->cert_name_n),
        .listener = bytes_of(s->ident->text + s->ident->cert_name_n, s->ident->listener_n),
        .attrs = gate_ident_attrs(s->ident),
        .is_partial = s->ident->is_partial,
        .has_tenant = s->has_tenant,
    };
}

/* ---- whose rules ---------------------------------------------------------------------------------- */

static struct gate_rules rules_in_force(const struct shard *sh)
{
    const struct gate *g = &sh->gate;
    return (struct gate_rules){g->acl, g->is_stand_in, g->asks.ops != NULL, sh->settings->acl_lets_unmatched,
                               sh->guards_presence};
}

/* rule: of the file, or of what stands in for it; own: the client's, of which none fits. */
static struct verdict verdict_of_file(struct gate_rules rules, const struct acl *own, uint32_t rule)
{
    bool follows_settings = rules.is_stand_in && (own || rules.has_server);
    return (struct verdict){.rule = rule,
                            .by = VERDICT_FILE,
                            .allows = follows_settings ? rules.lets_unmatched : acl_allows(rules.acl, rule),
                            .is_open = rule == acl_rules(rules.acl)};
}

static struct verdict verdict_of_own(const struct acl *own, uint32_t rule)
{
    return (struct verdict){.rule = rule, .by = VERDICT_OWN, .allows = acl_allows(own, rule)};
}

static const struct verdict of_superuser = {.by = VERDICT_SUPERUSER, .allows = true};

/* No default applies to the past, since a reader needs the right to its inner filter anyway. */
static bool own_decides(const struct acl *own, unsigned request, uint32_t rule)
{
    return own && (request & ACL_OF_PAST ? rule < acl_rules(own) : acl_decides(own, rule));
}

/* Returns true if the verdict of a client's own rules is final without a look at the file. */
static bool own_comes_first(const struct acl *own, unsigned request, uint32_t rule)
{
    return own_decides(own, request, rule) && !acl_yields_to_file(own, rule);
}

static struct verdict verdict_after_file(struct gate_rules rules, const struct acl *own, unsigned request,
                                         uint32_t own_rule, uint32_t file_rule)
{
    const struct verdict v = verdict_of_file(rules, own, file_rule);
    if (v.is_open && own_decides(own, request, own_rule))
        return verdict_of_own(own, own_rule);
    return v.is_open && request & ACL_OF_PAST
               ? (struct verdict){.rule = v.rule, .by = VERDICT_FILE, .allows = true}
               : v;
}

static struct verdict entries_on_topic(struct gate_rules rules, const struct acl_client *c,
                                       const struct acl *own, unsigned request, struct bytes topic)
{
    const uint32_t rule = unlikely(own != NULL) ? acl_on_topic(own, c, request, topic) : 0;
    if (own_comes_first(own, request, rule))
        return verdict_of_own(own, rule);
    return verdict_after_file(rules, own, request, rule, acl_on_topic(rules.acl, c, request, topic));
}

static struct verdict entries_on_filter(struct gate_rules rules, const struct acl_client *c,
                                        const struct acl *own, unsigned request, struct bytes filter,
                                        bool *is_whole)
{
    bool is_whole_of_file;
    const uint32_t rule = own ? acl_on_subscribe(own, c, request, filter, is_whole) : 0;
    if (own_comes_first(own, request, rule))
        return verdict_of_own(own, rule);
    const uint32_t file_rule = acl_on_subscribe(rules.acl, c, request, filter, &is_whole_of_file);
    *is_whole &= is_whole_of_file;
    return verdict_after_file(rules, own, request, rule, file_rule);
}

static bool reads_presence(struct gate_rules rules, unsigned request, struct bytes topic)
{
    return rules.guards_presence && request & ACL_SUBSCRIBE && topic_is_presence(topic);
}

/* Allows only if the client may subscribe to the filter, and gets all its topics. */
static struct verdict entries_on_whole_filter(struct gate_rules rules, const struct acl_client *c,
                                              const struct acl *own, struct bytes filter)
{
    bool is_whole = true;
    const struct verdict v = entries_on_filter(rules, c, own, ACL_SUBSCRIBE, filter, &is_whole);
    if (!v.allows || is_whole)
        return v;
    const uint32_t own_rule = own ? acl_first_denial(own, c, filter) : 0;
    if (own && own_rule < acl_rules(own))
        return verdict_of_own(own, own_rule);
    const uint32_t rule = acl_first_denial(rules.acl, c, filter);
    return rule < acl_rules(rules.acl) ? verdict_of_file(rules, own, rule)
                                       : entries_on_topic(rules, c, own, ACL_SUBSCRIBE, filter);
}

/* An entry that names presence records decides about them. Without one, the right to client events does. */
static struct verdict presence_verdict(struct gate_rules rules, const struct acl_client *c,
                                       const struct acl *own, struct verdict v)
{
    if (acl_rule_has_filter(v.by == VERDICT_OWN ? own : rules.acl, v.rule))
        return v;
    v = entries_on_whole_filter(rules, c, own, bytes_str("$SYS/brokers/+/clients/+/connected"));
    return v.allows
               ? entries_on_whole_filter(rules, c, own, bytes_str("$SYS/brokers/+/clients/+/disconnected"))
               : v;
}

struct verdict gate_rules_on_topic(struct gate_rules rules, const struct acl_client *c, const struct acl *own,
                                   unsigned request, struct bytes topic)
{
    uint8_t room[PRESENCE_TOPIC_MAX];
    if (likely(!reads_presence(rules, request, topic)))
        return entries_on_topic(rules, c, own, request, topic);
    topic = c->has_tenant ? presence_topic_in_tenant(room, topic) : topic;
    return presence_verdict(rules, c, own, entries_on_topic(rules, c, own, request, topic));
}

struct verdict gate_rules_on_filter(struct gate_rules rules, const struct acl_client *c,
                                    const struct acl *own, unsigned request, struct bytes filter,
                                    bool *is_whole)
{
    uint8_t room[PRESENCE_TOPIC_MAX];
    if (likely(!reads_presence(rules, request, filter)))
        return entries_on_filter(rules, c, own, request, filter, is_whole);
    filter = c->has_tenant ? presence_topic_in_tenant(room, filter) : filter;
    const struct verdict v = entries_on_filter(rules, c, own, request, filter, is_whole);
    *is_whole = false;
    return presence_verdict(rules, c, own, v);
}

struct verdict gate_rules_on_subscribe(struct gate_rules rules, const struct acl_client *c,
                                       const struct acl *own, unsigned request,
                                       const struct resolved_filter *f, bool *is_whole)
{
    bool is_past_whole = true;
    const struct verdict v = gate_rules_on_filter(rules, c, own, request, f->topics, is_whole);
    if (likely(!f->past.n))
        return v;
    const struct verdict past =
        gate_rules_on_filter(rules, c, own, request | ACL_OF_PAST, f->past, &is_past_whole);
    *is_whole &= is_past_whole;
    return past.allows ? v : past;
}

/* It goes by the session's mountpoint, so it also holds while the client is offline, and at a new leader. */
static bool is_hidden(const struct shard *sh, const struct session *s, struct bytes topic)
{
    return mount_hides(s->mount, sh->settings, s->has_tenant, topic);
}

struct verdict gate_judge_topic(struct shard *sh, struct session *s, unsigned request, struct bytes topic)
{
    struct acl_client c = gate_client(sh, s);
    if (is_hidden(sh, s, topic))
        return (struct verdict){.by = VERDICT_HIDDEN};
    if (session_is_barred_from(s, topic))
        return (struct verdict){.by = VERDICT_TENANT};
    if (gate_ident_lacks_user(s->ident))
        return (struct verdict){.by = VERDICT_NO_USER};
    return s->ident->is_superuser
               ? of_superuser
               : gate_rules_on_topic(rules_in_force(sh), &c, s->ident->own, request, topic);
}

struct verdict gate_judge_by_last_rights(struct shard *sh, struct session *s, struct bytes topic)
{
    const struct acl_client c = gate_client(sh, s);
    if (is_hidden(sh, s, topic))
        return (struct verdict){.by = VERDICT_HIDDEN};
    if (session_is_barred_from(s, topic))
        return (struct verdict){.by = VERDICT_TENANT};
    return s->ident->is_superuser
               ? of_superuser
               : gate_rules_on_topic(rules_in_force(sh), &c, s->ident->own, ACL_SUBSCRIBE, topic);
}

/* A tunnel may outlast the deletion for a moment, but its edge has closed the connection. */
bool gate_queues_without_user(const struct shard *sh, const struct session *s)
{
    const uint64_t grace_s = sh->settings->deleted_user_grace_s;
    if (s->is_proxy || (s->conn && !s->conn->is_tunnel) || s->ident->credential.has_old_attrs)
        return false;
    return (grace_s && sh->wall_ms / 1000 <= s->ident->deleted_s + grace_s) ||
           sh->reviews.finds_user_again(s);
}

bool session_is_unreachable(const struct session *s)
{
    return !s->conn && s->ident && gate_ident_lacks_user(s->ident) && !gate_queues_without_user(s->shard, s);
}

struct verdict gate_judge_filter(struct shard *sh, struct session *s, unsigned request,
                                 const struct resolved_filter *f, bool *is_whole)
{
    struct acl_client c = gate_client(sh, s);
    *is_whole = true;
    if (is_hidden(sh, s, f->topics))
        return (struct verdict){.by = VERDICT_HIDDEN};
    if (session_is_barred_from(s, f->topics))
        return (struct verdict){.by = VERDICT_TENANT};
    if (gate_ident_lacks_user(s->ident))
        return (struct verdict){.by = VERDICT_NO_USER};
    return s->ident->is_superuser
               ? of_superuser
               : gate_rules_on_subscribe(rules_in_force(sh), &c, s->ident->own, request, f, is_whole);
}

struct verdict gate_judge_unmatched(struct shard *sh, struct session *s)
{
    gate_client(sh, s);
    const struct acl *own = s->ident->own;
    if (gate_ident_lacks_user(s->ident))
        return (struct verdict){.by = VERDICT_NO_USER};
    return s->ident->is_superuser ? of_superuser
                                  : verdict_after_file(rules_in_force(sh), own, ACL_PUBLISH,
                                                       own ? acl_rules(own) : 0, acl_rules(sh->gate.acl));
}

bool gate_is_foreign(const struct shard *sh, const struct session *s)
{
    return s->partition && s->ident->edge && !acl_is_shared_with(sh, s->ident->edge);
}

bool gate_defers_denial(const struct shard *sh, const struct session *s, struct verdict verdict)
{
    return verdict.by != VERDICT_HIDDEN && verdict.by != VERDICT_TENANT && verdict.by != VERDICT_NO_USER &&
           (s->ident->is_partial || gate_is_foreign(sh, s) || session_attrs_are_outdated(s));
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
    const struct verdict verdict = gate_judge_by_last_rights(sh, s, bytes_of(rest, topic.n - n));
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
            if (of_job.by == VERDICT_TENANT || denies_before(of_job, of_topic))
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
                               .has_tenant = c->settings->has_tenants,
                               .username = username,
                               .cert_name = cert_name_of(c),
                               .attrs = conn_attrs(c),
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
    topic = delayed_topic(topic, own_time_clock(sh));
    /* The client has no mountpoint yet. A will that gets one is judged when it is published. */
    if (!bytes_str(c->settings->mountpoint).n &&
        listener_is_barred_from(sh->settings, c->settings, bytes_of(NULL, 0), topic))
        return (struct verdict){.by = VERDICT_TENANT};
    if (!sh->gate.acl || c->is_superuser)
        return of_superuser;
    struct acl_client who = gate_client_of_connect(c, client_id, username, address);
    return gate_rules_on_topic(rules_in_force(sh), &who, conn_extra(c)->acl, request, topic);
}
