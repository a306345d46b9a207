/* SPDX-License-Identifier: Apache-2.0 */
/* A message in a page: be64 position | be64 time | a publish entry. */
#include "node/core/history/page.h"

#include "node/core/envelope.h"
#include "proto/base/buffer.h"
#include "proto/mqtt/props.h"

void history_message_put(struct buffer *messages, const struct history_message *m)
{
    const struct publish_entry e = envelope_of(&m->m, 0, 0, 0);
    uint8_t *at = buffer_add(messages, 16 + (size_t)publish_entry_size(&e));
    publish_entry_put(be64_put(be64_put(at, m->position), m->time_ms), &e);
}

bool history_message_take(struct cursor *messages, struct history_message *out)
{
    struct publish_entry e;
    if (!cursor_u64(messages, &out->position) || !cursor_u64(messages, &out->time_ms) ||
        !publish_entry_take(messages, &e))
        return false;
    out->m = publish_entry_message(&e);
    return topic_name_check(e.topic, 0) == TOPIC_OK && props_is_message(e.props);
}
