/* SPDX-License-Identifier: Apache-2.0 */
#include "proto/record/record.h"

#include "proto/base/mem.h"
#include "proto/record/record.pb-c.h"

#include <stdlib.h>

static ProtobufCBinaryData data_of(struct bytes b)
{
    return (ProtobufCBinaryData){.len = b.n, .data = (uint8_t *)(uintptr_t)b.p};
}

static struct bytes bytes_from(ProtobufCBinaryData d)
{
    return bytes_of(d.data, d.len);
}

/* The buffers that a session's protobuf message points to. */
struct session_parts {
    uint8_t *will; /* the caller's to free */
    Covey__Record__Identity identity;
    Covey__Record__History history;
};

static void identity_message(Covey__Record__Identity *m, const struct record_identity *r)
{
    covey__record__identity__init(m);
    m->address = data_of(r->address);
    m->cert_name = data_of(r->cert_name);
    m->listener = data_of(r->listener);
    m->is_superuser = r->is_superuser;
    m->has_acl = r->has_acl;
    m->is_acl_whole = r->is_acl_whole;
    m->acl = data_of(r->acl);
    m->edge = r->edge;
    m->credential = r->credential;
    m->login_name = data_of(r->login_name);
    m->attrs = data_of(r->attrs);
    m->mount_attrs = data_of(r->mount_attrs);
    m->attrs_digest = r->attrs_digest;
    m->tenant_access = r->tenant_access;
    m->verifier = data_of(r->verifier);
    m->is_user_recreated = r->is_user_recreated;
    m->is_user_deleted = r->is_user_deleted;
}

static struct record_identity identity_from(const Covey__Record__Identity *m)
{
    if (!m)
        return (struct record_identity){0};
    return (struct record_identity){.is_known = true,
                                    .is_superuser = m->is_superuser,
                                    .has_acl = m->has_acl,
                                    .is_acl_whole = m->is_acl_whole,
                                    .address = bytes_from(m->address),
                                    .cert_name = bytes_from(m->cert_name),
                                    .listener = bytes_from(m->listener),
                                    .acl = bytes_from(m->acl),
                                    .edge = m->edge,
                                    .credential = m->credential,
                                    .login_name = bytes_from(m->login_name),
                                    .attrs = bytes_from(m->attrs),
                                    .mount_attrs = bytes_from(m->mount_attrs),
                                    .attrs_digest = m->attrs_digest,
                                    .tenant_access = m->tenant_access,
                                    .verifier = bytes_from(m->verifier),
                                    .is_user_recreated = m->is_user_recreated,
                                    .is_user_deleted = m->is_user_deleted};
}

static void history_message(Covey__Record__History *m, const struct record_history *r)
{
    covey__record__history__init(m);
    m->age_ms_max = r->age_ms_max;
    m->bytes_max = r->bytes_max;
    m->dropped = r->dropped;
    m->holes = data_of(r->holes);
    m->may_lack_newest = r->may_lack_newest;
}

static struct record_history history_from(const Covey__Record__History *m)
{
    return m ? (struct record_history){m->age_ms_max, m->bytes_max, m->dropped, bytes_from(m->holes),
                                       m->may_lack_newest}
             : (struct record_history){0};
}

static Covey__Record__Session session_message(const struct record_session *r, struct session_parts *parts)
{
    Covey__Record__Session m = COVEY__RECORD__SESSION__INIT;
    m.client_id = data_of(r->client_id);
    m.username = data_of(r->username);
    m.expiry_s = r->expiry_s;
    m.version = r->version;
    m.created_ms = r->created_ms;
    m.offline_since_ms = r->offline_since_ms;
    m.will_delay_s = r->will_delay_s;
    m.mountpoint = data_of(r->mountpoint);
    m.stamp = r->stamp;
    m.connection = r->connection;
    m.reports_loss = r->reports_loss;
    m.owner_proof = r->owner_proof;
    m.cert_name = data_of(r->cert_name);
    m.is_will_granted = r->will_grantors != 0;
    m.sole_will_grantor = grantors_sole(r->will_grantors);
    m.is_fresh = r->is_fresh;
    m.may_lack_subs = r->may_lack_subs;
    m.is_dormant = r->is_dormant;
    m.is_orphaned = r->is_orphaned;
    m.connected_ms = r->connected_ms;
    if (r->identity.is_known)
        identity_message(m.identity = &parts->identity, &r->identity);
    if (r->history.bytes_max)
        history_message(m.history = &parts->history, &r->history);
    parts->will = r->will ? mem_alloc(msg_record_size(r->will)) : NULL;
    if (r->will)
        m.will = data_of(bytes_of(parts->will, (size_t)(msg_record_put(parts->will, r->will) - parts->will)));
    return m;
}

uint32_t record_session_size(const struct record_session *r)
{
    struct session_parts parts;
    Covey__Record__Session m = session_message(r, &parts);
    uint32_t n = (uint32_t)covey__record__session__get_packed_size(&m);
    free(parts.will);
    return n;
}

void record_session_put(uint8_t *p, const struct record_session *r)
{
    struct session_parts parts;
    Covey__Record__Session m = session_message(r, &parts);
    covey__record__session__pack(&m, p);
    free(parts.will);
}

bool record_session_read(struct record_session *r, struct bytes b)
{
    Covey__Record__Session *m = covey__record__session__unpack(NULL, b.n, b.p);
    if (!m)
        return false;
    *r = (struct record_session){
        .client_id = bytes_from(m->client_id),
        .username = bytes_from(m->username),
        .expiry_s = m->expiry_s,
        .version = m->version,
        .created_ms = m->created_ms,
        .offline_since_ms = m->offline_since_ms,
        .will_delay_s = m->will_delay_s,
        .mountpoint = bytes_from(m->mountpoint),
        .stamp = m->stamp,
        .connection = m->connection,
        .reports_loss = m->reports_loss,
        .owner_proof = m->owner_proof,
        .cert_name = bytes_from(m->cert_name),
        .will_grantors = grantors_read(m->is_will_granted, m->sole_will_grantor),
        .is_fresh = m->is_fresh,
        .may_lack_subs = m->may_lack_subs,
        .is_dormant = m->is_dormant,
        .is_orphaned = m->is_orphaned,
        .history = history_from(m->history),
        .connected_ms = m->connected_ms,
        .identity = identity_from(m->identity),
        .held = m,
    };
    struct cursor c = cursor_of(bytes_from(m->will));
    bool good = r->client_id.n > 0 && r->client_id.n <= UINT16_MAX;
    if (good && m->will.len) {
        r->will = msg_record_take(&c);
        good = r->will != NULL;
    }
    if (!good)
        record_session_fini(r);
    return good;
}

void record_session_fini(struct record_session *r)
{
    covey__record__session__free_unpacked(r->held, NULL);
    msg_unref(r->will);
    r->held = NULL;
    r->will = NULL;
}

void record_session_shift(struct record_session *r, uint64_t by_ms)
{
    r->created_ms -= by_ms;
    r->offline_since_ms -= r->offline_since_ms ? by_ms : 0;
    r->connected_ms -= r->connected_ms ? by_ms : 0;
    if (r->will)
        msg_shift(r->will, by_ms);
}

static void replay_message(Covey__Record__Replay *m, const struct record_replay *r)
{
    covey__record__replay__init(m);
    m->place = data_of(r->place);
    m->stop = data_of(r->stop);
    m->will_wrap = r->will_wrap;
    m->seed = r->seed;
    m->early = data_of(r->early);
}

static struct record_replay replay_from(const Covey__Record__Replay *m)
{
    if (!m)
        return (struct record_replay){0};
    return (struct record_replay){.is_due = true,
                                  .will_wrap = m->will_wrap,
                                  .place = bytes_from(m->place),
                                  .stop = bytes_from(m->stop),
                                  .early = bytes_from(m->early),
                                  .seed = m->seed};
}

static void reader_message(Covey__Record__Reader *m, const struct record_reader *r)
{
    covey__record__reader__init(m);
    m->history = data_of(r->history);
    m->filter = data_of(r->filter);
    m->from_kind = r->from_kind;
    m->from = r->from;
    m->since_ms = r->since_ms;
    m->last_match = r->last_match;
    m->has_gap = r->has_gap;
}

static struct record_reader reader_from(const Covey__Record__Reader *m)
{
    if (!m)
        return (struct record_reader){0};
    return (struct record_reader){.history = bytes_from(m->history),
                                  .filter = bytes_from(m->filter),
                                  .from_kind = m->from_kind,
                                  .from = m->from,
                                  .since_ms = m->since_ms,
                                  .last_match = m->last_match,
                                  .has_gap = m->has_gap};
}

struct sub_parts {
    Covey__Record__Replay replay;
    Covey__Record__Reader reader;
};

static Covey__Record__Subscription sub_message(const struct record_sub *r, struct sub_parts *parts)
{
    Covey__Record__Subscription m = COVEY__RECORD__SUBSCRIPTION__INIT;
    m.filter = data_of(r->filter);
    m.group = data_of(r->group);
    m.id = r->id;
    m.options = (uint32_t)(r->qos | r->no_local << 2 | r->retain_as_published << 3 | r->retain_handling << 4 |
                           (r->grantors != 0) << 6);
    m.sole_grantor = grantors_sole(r->grantors);
    if (r->replay.is_due)
        replay_message(m.replay = &parts->replay, &r->replay);
    if (r->reader.history.n)
        reader_message(m.reader = &parts->reader, &r->reader);
    return m;
}

uint32_t record_sub_size(const struct record_sub *r)
{
    struct sub_parts parts;
    Covey__Record__Subscription m = sub_message(r, &parts);
    return (uint32_t)covey__record__subscription__get_packed_size(&m);
}

void record_sub_put(uint8_t *p, const struct record_sub *r)
{
    struct sub_parts parts;
    Covey__Record__Subscription m = sub_message(r, &parts);
    covey__record__subscription__pack(&m, p);
}

bool record_sub_read(struct record_sub *r, struct bytes b)
{
    Covey__Record__Subscription *m = covey__record__subscription__unpack(NULL, b.n, b.p);
    if (!m)
        return false;
    *r = (struct record_sub){
        .filter = bytes_from(m->filter),
        .group = bytes_from(m->group),
        .id = m->id,
        .qos = m->options & 3,
        .no_local = m->options >> 2 & 1,
        .retain_as_published = m->options >> 3 & 1,
        .retain_handling = m->options >> 4 & 3,
        .grantors = grantors_read(m->options >> 6 & 1, m->sole_grantor),
        .replay = replay_from(m->replay),
        .reader = reader_from(m->reader),
        .held = m,
    };
    if (r->qos < 3 && r->filter.n && (size_t)r->filter.n + r->group.n <= UINT16_MAX)
        return true;
    record_sub_fini(r);
    return false;
}

void record_sub_fini(struct record_sub *r)
{
    covey__record__subscription__free_unpacked(r->held, NULL);
    r->held = NULL;
}
