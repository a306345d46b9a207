/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/hello.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/access/enhanced.h"
#include "node/core/access/vet.h"
#include "node/core/partition/proto_bytes.h"
#include "node/core/partition/tunnel.pb-c.h"
#include "node/core/shard_i.h"
#include "node/rights/acl.h"
#include "node/rights/identity.h"
#include "proto/base/mem.h"
#include "proto/topic/attrs.h"

/* The settings of a listener that count at the leader. New ones go at the end. */
#define LISTENER_VALUES(X)      \
    X(port)                     \
    X(vet.n)                    \
    X(packet_size_max)          \
    X(topic_levels_max)         \
    X(qos_max)                  \
    X(topic_alias_max)          \
    X(topic_alias_out_max)      \
    X(retain_available)         \
    X(wildcard_available)       \
    X(shared_available)         \
    X(exclusive_available)      \
    X(messages_rate_max)        \
    X(bytes_rate_max)           \
    X(inflight_max)             \
    X(receive_max)              \
    X(awaiting_rel_max)         \
    X(await_rel_timeout_s)      \
    X(session_expiry_default_s) \
    X(session_expiry_max_s)     \
    X(subscriptions_max)        \
    X(keep_alive_percent)       \
    X(server_keep_alive_s)      \
    X(outbuf_bytes_max)

/* The settings of a listener of some node, which all tunnels from that listener share. */
struct listener_copy {
    struct list link;
    uint32_t refs;
    struct settings settings;
    Covey__Tunnel__Listener *texts;
    uint32_t encoded_n;
    uint8_t encoded[];
};

static char *text_of(const char *text)
{
    return (char *)(uintptr_t)(text ? text : "");
}

/* ---- at the edge ---- */

static struct bytes listener_pack(const struct settings *set, const char *node)
{
#define X(field) set->field,
    uint64_t values[] = {LISTENER_VALUES(X)};
#undef X
    Covey__Tunnel__Listener m = COVEY__TUNNEL__LISTENER__INIT;
    m.name = text_of(set->listener);
    m.node = text_of(node);
    m.mountpoint = text_of(set->mountpoint);
    m.response_info = text_of(set->response_info);
    m.client_attrs = (char *)(uintptr_t)set->client_attrs;
    m.publisher_properties = (char *)(uintptr_t)set->publisher_properties;
    m.has_port = set->port != 0;
    m.port = set->port;
    m.has_is_receive_max_soft = m.is_receive_max_soft = set->is_receive_max_soft;
    m.has_tenant_access = set->tenant_access != TENANT_ACCESS_UNKNOWN;
    m.tenant_access = set->tenant_access;
    m.n_values = array_len(values);
    m.values = values;
    return proto_pack(&m.base);
}

static void rights_put(Covey__Tunnel__Hello *m, const struct conn *c)
{
    const struct acl *acl = conn_extra(c)->acl;
    m->has_is_superuser = m->is_superuser = c->is_superuser;
    m->has_acl = m->has_acl_is_whole = acl != NULL;
    m->acl = data_of(acl_text(acl));
    m->acl_is_whole = acl && acl_decides(acl, acl_rules(acl));
    m->credential = credential_pack(c->credential);
    m->has_credential = m->credential != 0;
}

static void login_put(Covey__Tunnel__Hello *m, Covey__Tunnel__Identity *identity, const struct conn *c)
{
    const struct conn_extra *x = conn_extra(c);
    m->username = c->username;
    m->attrs = x->attrs;
    m->verifier = verification_of(c)->verifier;
    m->has_is_address_counted = m->is_address_counted = c->is_address_counted;
    m->has_will_asked = c->will_asked != 0;
    m->will_asked = c->will_asked;
    m->will_asked_of = grantors_sole(c->will_asked_of);
    m->has_will_asked_of = m->will_asked_of != 0;
    if (!x->identity)
        return;
    identity->cert_name = data_of(x->identity->cert_name);
    identity->user = data_of(x->identity->user);
    identity->certificate = data_of(x->identity->certificate);
    identity->is_psk = x->identity->is_psk;
    m->identity = identity;
}

struct bytes hello_new(const struct conn *c, const struct connect *k, struct bytes body,
                       const struct hello_decided *d)
{
    Covey__Tunnel__Hello m = COVEY__TUNNEL__HELLO__INIT;
    Covey__Tunnel__Identity identity = COVEY__TUNNEL__IDENTITY__INIT;
    struct connack a = {0};
    uint32_t n = body.n - (k->has_password ? k->password.n : 0); /* the password is the last field */
    uint8_t *connect = mem_dup(body.p, n);
    if (k->has_password)
        be16_put(connect + n - 2, 0);
    enhanced_connack(c, &a);
    m.connection = d->connection;
    m.has_edge = d->edge != 0;
    m.edge = d->edge;
    m.has_will_topic = k->has_will;
    m.will_topic = data_of(k->will.topic);
    m.has_is_will_granted = m.is_will_granted = d->is_will_granted;
    m.connect = data_of(bytes_of(connect, n));
    m.listener = data_of(listener_pack(c->settings, c->shard->node->conf.name));
    m.address = text_of(c->peer.address);
    m.port = c->peer.port;
    m.has_assigned_id = d->assigned_id.n > 0;
    m.assigned_id = data_of(d->assigned_id);
    m.has_auth_method = a.auth_method.p != NULL;
    m.auth_method = data_of(a.auth_method);
    m.has_auth_data = a.auth_data.p != NULL;
    m.auth_data = data_of(a.auth_data);
    login_put(&m, &identity, c);
    rights_put(&m, c);
    struct bytes encoded = proto_pack(&m.base);
    free(m.listener.data);
    free(connect);
    return encoded;
}

struct bytes hello_of_now(const struct edge *e)
{
    Covey__Tunnel__Hello *m = covey__tunnel__hello__unpack(NULL, e->hello.n, e->hello.p);
    CHECK(m != NULL); /* hello_new() has made it */
    m->has_waited_ms = true;
    m->waited_ms = (uint32_t)(e->shard->now_ms - e->arrived_ms);
    m->has_withheld_id = e->withheld_id != 0;
    m->withheld_id = e->withheld_id;
    const struct bytes out = proto_pack(&m->base);
    covey__tunnel__hello__free_unpacked(m, NULL);
    return out;
}

struct bytes hello_with_rights(struct bytes encoded, const struct conn *c, bool is_user_deleted)
{
    Covey__Tunnel__Hello *old = covey__tunnel__hello__unpack(NULL, encoded.n, encoded.p);
    CHECK(old != NULL); /* hello_new() has made it */
    Covey__Tunnel__Hello m = *old;
    rights_put(&m, c);
    m.has_is_user_deleted = m.is_user_deleted = is_user_deleted;
    const struct bytes out = proto_pack(&m.base);
    covey__tunnel__hello__free_unpacked(old, NULL);
    return out;
}

struct bytes hello_with_verification(struct bytes encoded, const struct verification *v)
{
    Covey__Tunnel__Hello *old = covey__tunnel__hello__unpack(NULL, encoded.n, encoded.p);
    CHECK(old != NULL); /* hello_new() has made it */
    Covey__Tunnel__Hello m = *old;
    m.verifier = v->verifier;
    m.checked_verifier = v->checked;
    m.has_password_fits = m.password_fits = v->password_fits;
    const struct bytes out = proto_pack(&m.base);
    covey__tunnel__hello__free_unpacked(old, NULL);
    return out;
}

/* ---- at the leader ---- */

static struct bytes optional_bytes(protobuf_c_boolean is_there, ProtobufCBinaryData d)
{
    return is_there && !d.len ? bytes_str("") : bytes_from(d);
}

bool hello_read(struct hello *h, struct bytes encoded)
{
    Covey__Tunnel__Hello *m = covey__tunnel__hello__unpack(NULL, encoded.n, encoded.p);
    struct fault fault;
    if (!m)
        return false;
    *h = (struct hello){.connection = m->connection,
                        .waited_ms = m->waited_ms,
                        .withheld_id = (uint16_t)m->withheld_id,
                        .connack = {.assigned_client_id = bytes_from(m->assigned_id),
                                    .auth_method = optional_bytes(m->has_auth_method, m->auth_method),
                                    .auth_data = optional_bytes(m->has_auth_data, m->auth_data)},
                        .verifier = m->verifier,
                        .held = m};
    if (m->connect.len && decode_connect(m->connect.data, (uint32_t)m->connect.len, &h->connect, &fault))
        h->client_id = h->connect.client_id.n ? h->connect.client_id : h->connack.assigned_client_id;
    if (m->edge && h->connect.has_will)
        h->connect.will.topic = bytes_from(m->will_topic);
    const bool has_good_will = !h->connect.has_will || topic_name_check(h->connect.will.topic, 0) == TOPIC_OK;
    if (h->connection && h->client_id.n && h->client_id.n <= UINT16_MAX && has_good_will)
        return true;
    hello_fini(h);
    return false;
}

void hello_fini(struct hello *h)
{
    covey__tunnel__hello__free_unpacked(h->held, NULL);
}

bool hello_rights(const struct hello *h, struct own_rights *out)
{
    const Covey__Tunnel__Hello *m = h->held;
    struct acl_fault fault;
    *out = (struct own_rights){
        .acl = m->has_acl ? acl_parse_own(optional_bytes(true, m->acl), m->acl_is_whole, &fault) : NULL,
        .credential = credential_unpack(m->credential),
        .is_superuser = m->is_superuser != 0,
        .is_user_deleted = m->is_user_deleted != 0};
    return out->acl || !m->has_acl;
}

static bool settings_read(struct settings *set, const Covey__Tunnel__Listener *m)
{
    size_t at = 0;
    *set = (struct settings){.listener = m->name,
                             .edge = m->node,
                             .mountpoint = m->mountpoint,
                             .client_attrs = m->client_attrs,
                             .has_tenants = attrs_tenant(bytes_str(m->client_attrs)).n != 0,
                             .tenant_access = tenant_access_of(m->tenant_access),
                             .publisher_properties = m->publisher_properties,
                             .response_info = m->response_info,
                             .is_receive_max_soft = m->is_receive_max_soft != 0,
                             .port = (uint16_t)m->port};
#define X(field)           \
    if (at == m->n_values) \
        return false;      \
    set->field = (typeof(set->field))m->values[at++];
    LISTENER_VALUES(X)
#undef X
    return set->keep_alive_percent > 0 && set->qos_max <= 2;
}

static struct listener_copy *listener_copy_get(struct shard *sh, struct bytes encoded)
{
    list_each (at, &sh->partitions->listeners) {
        struct listener_copy *l = container_of(at, struct listener_copy, link);
        if (bytes_eq(bytes_of(l->encoded, l->encoded_n), encoded)) {
            l->refs++;
            return l;
        }
    }
    struct listener_copy *l = mem_alloc(sizeof *l + encoded.n);
    l->refs = 1;
    l->texts = covey__tunnel__listener__unpack(NULL, encoded.n, encoded.p);
    l->encoded_n = encoded.n;
    bytes_put(l->encoded, encoded);
    list_push(&sh->partitions->listeners, &l->link);
    if (l->texts && settings_read(&l->settings, l->texts))
        return l;
    listener_copy_release(l);
    return NULL;
}

void listener_copy_release(struct listener_copy *l)
{
    if (--l->refs)
        return;
    list_del(&l->link);
    if (l->texts)
        covey__tunnel__listener__free_unpacked(l->texts, NULL);
    free(l);
}

static struct identity *identity_of(const Covey__Tunnel__Identity *m)
{
    const struct identity names = {
        .cert_name = bytes_from(m->cert_name), .user = bytes_from(m->user), .is_psk = m->is_psk};
    return identity_copy(&names, bytes_from(m->certificate));
}

bool hello_conn_init(struct shard *sh, const struct hello *h, struct tunnel *t)
{
    const Covey__Tunnel__Hello *m = h->held;
    struct conn_peer peer = {.port = (uint16_t)m->port};
    struct own_rights rights;
    struct listener_copy *l =
        hello_rights(h, &rights) ? listener_copy_get(sh, bytes_from(m->listener)) : NULL;
    if (!l) {
        acl_unref(rights.acl);
        return false;
    }
    struct conn *c = &t->conn;
    t->listener = l;
    snprintf(peer.address, sizeof peer.address, "%s", m->address);
    conn_init_tunnel(c, sh, &l->settings, &peer);
    t->edge = m->edge;
    t->is_will_granted = m->is_will_granted;
    c->is_delegated = m->edge != 0;
    c->version = (uint8_t)h->connect.version;
    c->packet_size_max = h->connect.packet_size_max;
    c->username = m->username ? mem_text(m->username) : NULL;
    c->is_superuser = rights.is_superuser;
    c->credential = rights.credential;
    vet_login_name_keep(c, &h->connect);
    c->is_address_counted = m->is_address_counted != 0;
    c->will_asked = (uint8_t)m->will_asked;
    c->will_asked_of = grantors_read(true, m->will_asked_of) & GRANTOR_ANY;
    conn_set_identity(c, m->identity ? identity_of(m->identity) : NULL);
    if (m->attrs)
        conn_extra_get(c)->attrs = mem_text(m->attrs);
    if (m->verifier || m->checked_verifier)
        *verification_get(c) =
            (struct verification){.verifier = m->verifier ? mem_text(m->verifier) : NULL,
                                  .checked = m->checked_verifier ? mem_text(m->checked_verifier) : NULL,
                                  .password_fits = m->password_fits != 0};
    if (rights.acl)
        conn_extra_get(c)->acl = rights.acl;
    return true;
}
