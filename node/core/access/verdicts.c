/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/verdicts.h"

#include <string.h>

#include "proto/record/grantors.h"

enum {
    FILTER_GRANTED = 1,
    FILTER_NO_LOCAL = 2,
    FILTER_READER = 4,
    FILTER_SOLE_SHIFT = 3,
    TEXT_BYTES_MAX = 1024
};

static const char not_understood[] = "Denied: the verdict of the client's node is not understood";

static void text_put(struct buffer *out, const char *text)
{
    const size_t n = strnlen(text, TEXT_BYTES_MAX);
    *bytes_put(buffer_add(out, n + 1), bytes_of(text, n)) = 0;
}

static const char *text_of(struct bytes b)
{
    return !b.n ? NULL : b.p[b.n - 1] ? not_understood : (const char *)b.p;
}

bool publish_put_whole(struct buffer *out, enum mqtt_version version, const struct publish *p)
{
    const struct publish_out o = {.topic = p->m.topic,
                                  .props = p->m.props,
                                  .payload = p->m.payload,
                                  .expiry_s = p->m.expiry_s,
                                  .has_expiry = p->m.has_expiry,
                                  .packet_id = p->packet_id,
                                  .qos = p->m.qos,
                                  .dup = p->dup,
                                  .retain = p->m.retain};
    const uint32_t n = publish_size(version, &o);
    if (n)
        bytes_put(encode_publish_head(buffer_add(out, n), version, &o), o.payload);
    return n != 0;
}

void verdict_put_denied(struct buffer *out, const struct gate_ruling *why)
{
    uint8_t *at = buffer_add(out, 2);
    at[0] = VERDICT_DENIED;
    at[1] = (uint8_t)why->code;
    if (why->text)
        text_put(out, why->text);
}

bool verdict_put_changed(struct buffer *out, const struct publish *p)
{
    *buffer_add(out, 1) = VERDICT_CHANGED;
    return publish_put_whole(out, MQTT_V5, p);
}

void verdict_split(struct bytes *verdict, struct bytes *packet)
{
    if (!verdict->n || verdict->p[0] != VERDICT_CHANGED)
        return;
    *packet = bytes_of(verdict->p + 1, verdict->n - 1);
    verdict->n = 1;
}

enum publish_verdict verdict_read(struct bytes verdict, struct gate_ruling *why)
{
    if (!verdict.n)
        return VERDICT_ALLOWED;
    if (verdict.p[0] == VERDICT_TAKEN || verdict.p[0] == VERDICT_CHANGED)
        return (enum publish_verdict)verdict.p[0];
    *why = (struct gate_ruling){RC_NOT_AUTHORIZED, not_understood};
    if (verdict.p[0] == VERDICT_DENIED && verdict.n >= 2 && verdict.p[1] >= RC_UNSPECIFIED_ERROR)
        *why =
            (struct gate_ruling){(enum reason)verdict.p[1], text_of(bytes_of(verdict.p + 2, verdict.n - 2))};
    return VERDICT_DENIED;
}

void verdict_put_filter(struct buffer *out, const struct subscribe_item *item, struct filter_verdict v)
{
    const bool fits = item->filter.n <= UINT16_MAX;
    const struct bytes filter = fits ? item->filter : bytes_str("");
    const char *denied = fits ? v.denied : "The filter is too long";
    uint8_t *at = buffer_add(out, 2 + 2 + (size_t)filter.n + 2);
    *at++ = (uint8_t)((v.grantors ? FILTER_GRANTED : 0) | grantors_sole(v.grantors) << FILTER_SOLE_SHIFT |
                      (item->no_local ? FILTER_NO_LOCAL : 0) | (v.is_reader ? FILTER_READER : 0));
    *at++ = item->qos;
    at = bytes_put(be16_put(at, (uint16_t)filter.n), filter);
    be16_put(at, denied ? (uint16_t)(strnlen(denied, TEXT_BYTES_MAX) + 1) : 0);
    if (denied)
        text_put(out, denied);
}

struct filter_verdict verdict_take_filter(struct cursor *verdicts, struct subscribe_item *item)
{
    uint8_t flags, qos;
    struct bytes filter, denied;
    if (!cursor_u8(verdicts, &flags) || !cursor_u8(verdicts, &qos) || qos > 2 ||
        !cursor_lenbytes(verdicts, &filter) || !cursor_lenbytes(verdicts, &denied))
        return (struct filter_verdict){.denied = not_understood};
    item->filter = filter;
    item->qos = qos;
    item->no_local = flags & FILTER_NO_LOCAL;
    const uint8_t grantors = grantors_read(flags & FILTER_GRANTED, flags >> FILTER_SOLE_SHIFT & GRANTOR_ANY);
    return (struct filter_verdict){text_of(denied), grantors, flags & FILTER_READER};
}
