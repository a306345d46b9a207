/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/reader_filter.h"

#include "node/core/history/state.h"
#include "node/core/session/session.h"

struct reader_filter reader_filter_split(struct bytes filter)
{
    struct reader_filter f = {0};
    uint32_t at = sizeof HISTORY_PREFIX - 1;
    topic_level_next(filter, &at, &f.from);
    f.inner = at < filter.n ? bytes_of(filter.p + at, filter.n - at) : bytes_str("");
    return f;
}

/* A node that is joining has yet to say what it runs. It does not count, or each join would refuse readers.
 */
bool session_may_read_histories(const struct session *s)
{
    const struct peers *p = &s->shard->node->peers;
    const uint64_t joining = peers_get(&p->never_linked);
    return (!session_is_persistent(s) && !s->is_proxy) ||
           (!peers_get(&p->maybe_before_0_4) && !(peers_get(&p->trusting_prefixes) & ~joining));
}

struct bytes reader_topic_join(struct shard *sh, struct bytes prefix, struct bytes topic)
{
    struct buffer *out = &histories_get(sh)->topic;
    buffer_reset(out);
    buffer_put(out, prefix);
    buffer_put(out, topic);
    out->p[0] = '$'; /* at an edge the prefix begins with READER_TUNNEL_MARK */
    return buffer_bytes(out);
}
