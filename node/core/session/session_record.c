/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/session_record.h"

#include "node/core/access/gate_ident.h"
#include "node/core/history/state.h"
#include "node/core/mount.h"
#include "node/core/retain/replay_find.h"
#include "node/core/session/session.h"
#include "proto/base/mem.h"

struct record_session session_record(const struct session *s)
{
    const bool is_online = s->conn || s->awaits_edge || !s->since_ms;
    const uint64_t since_ms = (s->since_ms ? s->since_ms : s->shard->wall_ms) + session_time_offset(s);
    return (struct record_session){
        .client_id = session_id(s),
        .username = bytes_str(s->username),
        .expiry_s = s->expiry_s,
        .version = s->version,
        .created_ms = s->created_ms + session_time_offset(s),
        .offline_since_ms = is_online ? 0 : since_ms,
        .connected_ms = is_online && s->partition ? since_ms : 0,
        .will = s->will ? s->will->msg : NULL,
        .will_delay_s = s->will ? s->will->delay_s : 0,
        .mountpoint = mount_prefix(s->mount),
        .stamp = s->partition ? 0 : s->stamp,
        .connection = s->partition ? s->connection : 0,
        .reports_loss = s->reports_loss,
        .owner_proof = s->owner_proof,
        .cert_name = bytes_str(s->cert_name),
        .will_grantors = s->will_grantors,
        .is_fresh = s->is_fresh,
        .may_lack_subs = s->may_lack_subs,
        .is_dormant = s->is_dormant && !is_online,
        .is_orphaned = s->is_orphaned,
        .history = s->is_history ? history_of(s)->stored : (struct record_history){0},
        .identity = gate_ident_record(s->ident),
    };
}

struct record_sub subscription_record(const struct subscription *sub)
{
    const struct replay_item *it = replay_item_of(sub);
    return (struct record_sub){
        .filter = route_filter(sub->route),
        .group = route_group(sub->route),
        .id = sub->id,
        .qos = sub->qos,
        .retain_handling = sub->retain_handling,
        .no_local = sub->no_local,
        .retain_as_published = sub->retain_as_published,
        .grantors = sub->grantors,
        .replay = it && it->is_stored ? replay_item_record(it) : (struct record_replay){0},
    };
}

void subscription_restore(struct subscription *sub, const struct record_sub *r)
{
    sub->id = r->id;
    sub->qos = r->qos;
    sub->retain_handling = r->retain_handling;
    sub->no_local = r->no_local;
    sub->retain_as_published = r->retain_as_published;
    subscription_grant(sub, r->grantors);
}
