/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/reader_filter.h"

#include "node/core/session/session.h"

struct reader_filter reader_filter_split(struct bytes filter)
{
    struct reader_filter f = {0};
    uint32_t at = sizeof HISTORY_PREFIX - 1;
    topic_level_next(filter, &at, &f.from);
    f.inner = at < filter.n ? bytes_of(filter.p + at, filter.n - at) : bytes_str("");
    return f;
}

bool session_may_read_histories(const struct session *s)
{
    return !session_is_persistent(s) && !s->is_proxy;
}

/* A subscription from the time without histories stays an ordinary one. */
bool history_filter_is_reader(struct session *s, struct bytes filter)
{
    struct topic_filter f;
    return unlikely(s->shard->settings->histories_n) && topic_filter_parse(filter, 0, &f) == TOPIC_OK &&
           client_id_is_history(f.filter) && !session_sub_of(s, &f);
}

struct bytes subscribe_filter_resolve(struct session *s, struct bytes filter)
{
    const bool has_inner =
        client_id_is_history(filter) && session_may_read_histories(s) && history_filter_is_reader(s, filter);
    return session_filter(s, has_inner ? reader_filter_split(filter).inner : filter);
}
