/* SPDX-License-Identifier: Apache-2.0 */
/* The layout of each message between shards. fields.h says how a codec works. */
#include "proto/base/buffer.h"
#include "proto/shard/fields.h"

CODEC empty_codec(struct codec *c, struct message_empty *m)
{
    (void)c, (void)m;
}

CODEC routes_codec(struct codec *c, struct message_routes *m)
{
    code_partition(c, &m->partition);
    number_u64(c, &m->announcement);
    body_u64(c, &m->group_id);
    body_u64(c, &m->time_ms);
    body_rest(c, &m->routes);
}

CODEC routes_digest_codec(struct codec *c, struct message_routes_digest *m)
{
    body_u64(c, &m->digest);
    routes_codec(c, &m->changes);
}

CODEC routes_ack_codec(struct codec *c, struct message_routes_ack *m)
{
    code_partition(c, &m->partition);
    number_u64(c, &m->announcement);
}

CODEC stream_open_codec(struct codec *c, struct message_stream_open *m)
{
    code_flag(c, 1, &m->is_for_node);
    number_u64(c, &m->source_epoch);
    if (!m->is_for_node)
        body_leadership(c, &m->to);
    body_u64(c, &m->source);
    body_u64(c, &m->incarnation);
}

CODEC publish_codec(struct codec *c, struct message_publish *m)
{
    code_flag(c, 1, &m->is_fence);
    code_flag(c, 2, &m->is_repeat);
    code_flag(c, 4, &m->has_age);
    code_flag(c, 8, &m->has_blob);
    number_u64(c, &m->number);
    body_u64(c, &m->origin);
    body_u32(c, &m->pick);
    body_envelope(c, &m->envelope);
    body_optional_u64(c, &m->delayed_id);
}

CODEC answer_codec(struct codec *c, struct message_answer *m)
{
    code_u8(c, &m->reason);
    number_u64(c, &m->number);
}

CODEC blob_part_codec(struct codec *c, struct message_blob_part *m)
{
    number_u64(c, &m->number);
    body_u64(c, &m->hash);
    body_u32(c, &m->payload_n);
    body_u32(c, &m->offset);
    body_rest(c, &m->part);
}

CODEC blob_ack_codec(struct codec *c, struct message_blob_ack *m)
{
    code_flag(c, 1, &m->is_refused);
    number_u64(c, &m->number);
}

CODEC ask_codec(struct codec *c, struct message_ask *m)
{
    body_leadership(c, &m->to);
    body_rest(c, &m->client_id);
}

CODEC open_codec(struct codec *c, struct message_open *m)
{
    number_u64(c, &m->last_connection);
    body_leadership(c, &m->to);
    body_rest(c, &m->hello);
}

CODEC reopen_codec(struct codec *c, struct message_reopen *m)
{
    number_u64(c, &m->passed);
    body_leadership(c, &m->to);
    body_array(c, &m->hello, 1);
    body_array(c, &m->open_ids, 2);
    body_rest(c, &m->subscribes);
}

CODEC packet_codec(struct codec *c, struct message_packet *m)
{
    code_flag(c, 1, &m->is_replay);
    number_u64(c, &m->stamp);
    body_rest(c, &m->packet);
}

CODEC judged_codec(struct codec *c, struct message_judged *m)
{
    body_array(c, &m->verdict, 1);
    packet_codec(c, &m->packet);
}

CODEC packet_part_codec(struct codec *c, struct message_packet_part *m)
{
    enum { PACKET_SIZE_END = (1 << 28) + 5 };
    body_u32(c, &m->size);
    body_u32(c, &m->offset);
    judged_codec(c, &m->judged);
    c->is_malformed |=
        m->size >= PACKET_SIZE_END || (uint64_t)m->offset + m->judged.packet.packet.n > m->size;
}

CODEC withheld_codec(struct codec *c, struct message_withheld *m)
{
    number_u64(c, &m->packet_id);
    body_optional_u64(c, &m->rights);
}

CODEC reader_check_codec(struct codec *c, struct message_reader_check *m)
{
    body_u64(c, &m->reader);
    body_string(c, &m->prefix);
    body_string(c, &m->filter);
    withheld_codec(c, &m->withheld);
}

CODEC reader_verdict_codec(struct codec *c, struct message_reader_verdict *m)
{
    number_u64(c, &m->packet_id);
    body_u64(c, &m->reader);
    body_string(c, &m->denial);
}

CODEC acl_digest_codec(struct codec *c, struct message_acl_digest *m)
{
    number_u64(c, &m->digest);
}

CODEC resigned_codec(struct codec *c, struct message_resigned *m)
{
    code_partition(c, &m->partition);
    number_u64(c, &m->group_id);
}

CODEC noted_codec(struct codec *c, struct message_noted *m)
{
    code_partition(c, &m->partition);
    number_u64(c, &m->shards);
    body_u8(c, &m->is_resigning);
}

CODEC clock_codec(struct codec *c, struct message_clock *m)
{
    number_u64(c, &m->wall_ms);
}

CODEC end_codec(struct codec *c, struct message_end *m)
{
    code_u8(c, &m->conn_end);
    number_u64(c, &m->drops_will);
    body_optional_u64(c, &m->is_drained);
}

CODEC credit_codec(struct codec *c, struct message_credit *m)
{
    number_u64(c, &m->bytes);
}

CODEC named_codec(struct codec *c, struct message_named *m)
{
    code_flag(c, 1, &m->has_session);
    number_u64(c, &m->last_connection);
}

CODEC verify_codec(struct codec *c, struct message_verify *m)
{
    body_rest(c, &m->verifier);
}

CODEC code_grantors(struct codec *c, uint8_t *v)
{
    enum { GRANTED = 2, SOLE_SHIFT = 2 };
    if (c->pass == CODEC_READ)
        *v = grantors_read(c->code & GRANTED, c->code >> SOLE_SHIFT & GRANTOR_ANY);
    else if (*v)
        c->code |= (uint8_t)(GRANTED | grantors_sole(*v) << SOLE_SHIFT);
}

CODEC packets_codec(struct codec *c, struct message_packets *m)
{
    code_flag(c, 1, &m->has_more_retained);
    code_grantors(c, &m->grantors);
    number_u64(c, &m->passed);
    body_rest(c, &m->packets);
}

CODEC shared_publish_codec(struct codec *c, struct message_shared_publish *m)
{
    body_u64(c, &m->payload);
    packets_codec(c, &m->head);
    c->is_malformed |= !m->payload;
}

CODEC payload_piece_codec(struct codec *c, struct message_payload_piece *m)
{
    enum { MQTT_LENGTH_END = 1 << 28 };
    body_u32(c, &m->size);
    body_u32(c, &m->offset);
    body_rest(c, &m->bytes);
    c->is_malformed |= m->size >= MQTT_LENGTH_END;
}

CODEC payload_written_codec(struct codec *c, struct message_payload_written *m)
{
    code_flag(c, 1, &m->is_missing);
    number_u64(c, &m->refs);
}

CODEC close_codec(struct codec *c, struct message_close *m)
{
    code_u8(c, &m->reason);
    number_u64(c, &m->conn_end);
    body_rest(c, &m->packets);
}

CODEC leader_reset_codec(struct codec *c, struct message_leader_reset *m)
{
    code_flag(c, 1, &m->is_unused);
}

CODEC import_codec(struct codec *c, struct message_import *m)
{
    body_leadership(c, &m->to);
    body_rest(c, &m->piece);
}

CODEC imports_done_codec(struct codec *c, struct message_imports_done *m)
{
    body_leadership(c, &m->to);
}

CODEC imported_codec(struct codec *c, struct message_imported *m)
{
    code_u8(c, &m->result);
    number_u64(c, &m->announcement);
}

CODEC flush_codec(struct codec *c, struct message_flush *m)
{
    code_partition(c, &m->lead.partition);
    number_u64(c, &m->announcement);
    body_u64(c, &m->lead.group_id);
    body_u64(c, &m->lead.epoch);
}

CODEC flushed_codec(struct codec *c, struct message_flushed *m)
{
    code_partition(c, &m->partition);
    number_u64(c, &m->shards);
}

CODEC mirror_codec(struct codec *c, struct message_mirror *m)
{
    body_leadership(c, &m->to);
    body_u64(c, &m->owner_ms);
    body_rest(c, &m->entries);
}

CODEC mirrored_codec(struct codec *c, struct message_mirrored *m)
{
    code_u8(c, &m->result);
    body_rest(c, &m->tombstones);
}

CODEC release_codec(struct codec *c, struct message_release *m)
{
    body_leadership(c, &m->to);
    body_u64(c, &m->owner);
    body_rest(c, &m->entry);
}

CODEC join_codec(struct codec *c, struct message_join *m)
{
    number_u64(c, &m->allowed);
    body_leadership(c, &m->to);
    body_u8(c, &m->qos);
    body_u8(c, &m->partition);
    body_u32(c, &m->node);
    body_string(c, &m->backlog_id);
    body_string(c, &m->client_id);
    code_flag(c, 1, &m->is_persistent);
    code_flag(c, 2, &m->has_names);
    code_flag(c, 4, &m->reports_finished);
    code_flag(c, 8, &m->has_old_jobs);
    code_flag(c, 16, &m->lacks_tenant);
    if (!m->has_names)
        return;
    body_string(c, &m->username);
    body_string(c, &m->mountpoint);
}

CODEC job_done_codec(struct codec *c, struct message_job_done *m)
{
    code_u8(c, &m->result);
    number_u64(c, &m->job);
    body_u64(c, &m->allowed);
}

CODEC leave_codec(struct codec *c, struct message_leave *m)
{
    code_flag(c, 1, &m->finishes_jobs);
    code_flag(c, 2, &m->is_by_broker);
    code_flag(c, 4, &m->is_idle);
    code_flag(c, 8, &m->is_orderly);
}

CODEC job_codec(struct codec *c, struct message_job *m)
{
    number_u64(c, &m->job);
    body_envelope(c, &m->envelope);
}

CODEC rights_codec(struct codec *c, struct message_rights *m)
{
    body_rest(c, &m->hello);
}

CODEC injected_codec(struct codec *c, struct message_injected *m)
{
    code_flag(c, 1, &m->is_will);
    number_u64(c, &m->will_delay_s);
    body_envelope(c, &m->envelope);
}

CODEC history_read_codec(struct codec *c, struct message_history_read *m)
{
    code_flag(c, 1, &m->waits);
    code_flag(c, 2, &m->with_expired);
    number_u64(c, &m->from);
    body_leadership(c, &m->to);
    body_u8(c, &m->from_kind);
    body_u8(c, &m->until_kind);
    body_u64(c, &m->until);
    body_u64(c, &m->every_ms);
    body_u32(c, &m->limit);
    body_string(c, &m->name);
    body_string(c, &m->filter);
    body_optional_u64(c, &m->since_ms);
}

CODEC history_delete_codec(struct codec *c, struct message_history_delete *m)
{
    body_leadership(c, &m->to);
    body_string(c, &m->name);
}

CODEC history_erase_codec(struct codec *c, struct message_history_erase *m)
{
    code_flag(c, 1, &m->only_counts);
    number_u64(c, &m->after);
    body_leadership(c, &m->to);
    body_u64(c, &m->until);
    body_string(c, &m->name);
    body_string(c, &m->filter);
}

CODEC history_erased_codec(struct codec *c, struct message_history_erased *m)
{
    number_u64(c, &m->position);
    body_u64(c, &m->until);
    body_u64(c, &m->messages);
    body_u64(c, &m->bytes);
}

CODEC history_size_codec(struct codec *c, struct message_history_size *m)
{
    number_u64(c, &m->bytes);
    body_string(c, &m->name);
}

CODEC history_page_codec(struct codec *c, struct message_history_page *m)
{
    code_flag(c, 1, &m->has_gap);
    number_u64(c, &m->position);
    body_u8(c, &m->result);
    body_u8(c, &m->end);
    body_array(c, &m->messages, 1);
    body_optional_u64(c, &m->since_ms);
}

/* ---- frames ---- */

/* Appends the head of a message that is measured, and returns the place of its body. */
static inline uint8_t *head_add(struct buffer *frame, enum message_kind kind, uint64_t id,
                                struct codec measured)
{
    uint8_t *at = buffer_add(frame, MESSAGE_HEAD_BYTES + measured.size);
    *at++ = (uint8_t)kind;
    *at++ = measured.code;
    return be32_put(be64_put(be64_put(at, id), measured.number), (uint32_t)measured.size);
}

/* Only the reading pass changes the struct. */
#define X(number, KIND, name, type)                                                                  \
    uint8_t *message_##name##_put(struct buffer *frame, uint64_t id, const struct message_##type *m) \
    {                                                                                                \
        struct codec c = {.pass = CODEC_MEASURE};                                                    \
        type##_codec(&c, (struct message_##type *)(uintptr_t)m);                                     \
        c = (struct codec){.pass = CODEC_WRITE, .out = head_add(frame, MESSAGE_##KIND, id, c)};      \
        type##_codec(&c, (struct message_##type *)(uintptr_t)m);                                     \
        return c.out;                                                                                \
    }
SHARD_MESSAGES(X)
#undef X

bool message_take(struct cursor *frame, struct shard_message *m)
{
    struct bytes head, body;
    if (!cursor_bytes(frame, MESSAGE_HEAD_BYTES, &head) ||
        !cursor_bytes(frame, be32_get(head.p + HEAD_LENGTH_AT), &body))
        return false;
    m->kind = (enum message_kind)head.p[0];
    m->id = be64_get(head.p + HEAD_ID_AT);
    m->encoded = bytes_of(head.p, (size_t)head.n + body.n);
    return m->kind && m->id;
}

#define DECODE_CASE(number, KIND, name, type) \
    case MESSAGE_##KIND:                      \
        memset(&m->name, 0, sizeof m->name);  \
        type##_codec(&c, &m->name);           \
        return !c.is_malformed;

bool message_decode(struct shard_message *m)
{
    const uint8_t *head = m->encoded.p;
    struct codec c = {.pass = CODEC_READ,
                      .code = head[HEAD_CODE_AT],
                      .number = be64_get(head + HEAD_NUMBER_AT),
                      .in =
                          cursor_of(bytes_of(head + MESSAGE_HEAD_BYTES, m->encoded.n - MESSAGE_HEAD_BYTES))};
    switch ((unsigned)m->kind) {
        SHARD_MESSAGES(DECODE_CASE)
    default:
        return false;
    }
}

bool shard_frame_is_whole(struct bytes body)
{
    struct shard_message m;
    for (struct cursor c = cursor_of(body); cursor_left(&c);)
        if (!message_take(&c, &m))
            return false;
    return true;
}
