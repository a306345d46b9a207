/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PROTO_SHARD_FIELDS_H
#define COVEY_PROTO_SHARD_FIELDS_H

/* The fields that codecs are made of. One codec serves three passes: it measures, writes or reads its struct.
 * The pass is a constant after inlining, so each costs what a function of its own would.
 *
 *     u8 kind | u8 code | be64 id | be64 number | be32 length | body
 *
 * A codec may put a field into `code` and one into `number`. Its other fields follow each other in the body.
 * A reader ignores bytes behind the last field that it knows, so a later release may append fields. */

#include "proto/shard/messages.h"

#define CODEC static inline __attribute__((always_inline)) void

enum { MESSAGE_HEAD_BYTES = 22, HEAD_CODE_AT = 1, HEAD_ID_AT = 2, HEAD_NUMBER_AT = 10, HEAD_LENGTH_AT = 18 };

struct codec {
    enum { CODEC_MEASURE, CODEC_WRITE, CODEC_READ } pass;
    uint8_t code;
    uint64_t number;
    size_t size;      /* CODEC_MEASURE: of the body */
    uint8_t *out;     /* CODEC_WRITE */
    struct cursor in; /* CODEC_READ */
    bool is_malformed;
};

CODEC code_u8(struct codec *c, uint8_t *v)
{
    if (c->pass == CODEC_READ)
        *v = c->code;
    else
        c->code = *v;
}

CODEC code_flag(struct codec *c, uint8_t bit, bool *v)
{
    if (c->pass == CODEC_READ)
        *v = c->code & bit;
    else if (*v)
        c->code |= bit;
}

CODEC code_partition(struct codec *c, uint32_t *v)
{
    if (c->pass == CODEC_READ)
        *v = c->code;
    else
        c->code = (uint8_t)*v;
    c->is_malformed |= *v >= PARTITIONS_MAX;
}

CODEC number_u64(struct codec *c, uint64_t *v)
{
    if (c->pass == CODEC_READ)
        *v = c->number;
    else
        c->number = *v;
}

CODEC body_u8(struct codec *c, uint8_t *v)
{
    c->size += 1;
    if (c->pass == CODEC_WRITE)
        *c->out++ = *v;
    if (c->pass == CODEC_READ)
        c->is_malformed |= !cursor_u8(&c->in, v);
}

CODEC body_u32(struct codec *c, uint32_t *v)
{
    c->size += 4;
    if (c->pass == CODEC_WRITE)
        c->out = be32_put(c->out, *v);
    if (c->pass == CODEC_READ)
        c->is_malformed |= !cursor_u32(&c->in, v);
}

CODEC body_u64(struct codec *c, uint64_t *v)
{
    c->size += 8;
    if (c->pass == CODEC_WRITE)
        c->out = be64_put(c->out, *v);
    if (c->pass == CODEC_READ)
        c->is_malformed |= !cursor_u64(&c->in, v);
}

/* A last field that is left out when it is 0. */
CODEC body_optional_u64(struct codec *c, uint64_t *v)
{
    if (c->pass == CODEC_READ ? cursor_left(&c->in) >= 8 : *v != 0)
        body_u64(c, v);
}

/* Bytes without a length of their own. read_n: how many a reader takes. */
CODEC body_raw(struct codec *c, struct bytes *v, uint64_t read_n)
{
    c->size += v->n;
    if (c->pass == CODEC_WRITE)
        c->out = v->p ? bytes_put(c->out, *v) : c->out + v->n;
    if (c->pass == CODEC_READ)
        c->is_malformed |= read_n > UINT32_MAX || !cursor_bytes(&c->in, (uint32_t)read_n, v);
}

/* The bytes up to the end of the body. */
CODEC body_rest(struct codec *c, struct bytes *v)
{
    body_raw(c, v, c->pass == CODEC_READ ? cursor_left(&c->in) : 0);
}

/* be16 length | bytes */
CODEC body_string(struct codec *c, struct bytes *v)
{
    c->size += 2 + (size_t)v->n;
    if (c->pass == CODEC_WRITE)
        c->out = bytes_put(be16_put(c->out, (uint16_t)v->n), *v);
    if (c->pass == CODEC_READ)
        c->is_malformed |= !cursor_lenbytes(&c->in, v);
}

/* be32 count | items */
CODEC body_array(struct codec *c, struct bytes *v, uint32_t item_bytes)
{
    uint32_t count = v->n / item_bytes;
    body_u32(c, &count);
    body_raw(c, v, (uint64_t)count * item_bytes);
}

/* u8 partition | be64 group id | be64 epoch */
CODEC body_leadership(struct codec *c, struct leadership *v)
{
    uint8_t partition = (uint8_t)v->partition;
    body_u8(c, &partition);
    if (c->pass == CODEC_READ)
        v->partition = partition;
    c->is_malformed |= partition >= PARTITIONS_MAX;
    body_u64(c, &v->group_id);
    body_u64(c, &v->epoch);
}

CODEC body_envelope(struct codec *c, struct publish_entry *v)
{
    if (c->pass == CODEC_MEASURE)
        c->size += publish_entry_size(v);
    if (c->pass == CODEC_WRITE)
        c->out = publish_entry_put(c->out, v);
    if (c->pass != CODEC_READ)
        return;
    struct cursor in = c->in; /* the codec's address must not escape, or `pass` is no constant */
    if (publish_entry_take(&in, v))
        c->in = in;
    else
        c->is_malformed = true;
}

#endif
