/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/conn_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* Topics that a client has numbered [MQTT-3.3.2-12]. Aliases are granted up to a number, and their topics up
 * to a total of bytes, so that a client cannot make the server remember 65,535 long topics. */
struct alias_in {
    uint32_t n;
    uint32_t bytes;
    struct bytes *v; /* by alias - 1; owned */
};

enum { ALIAS_BYTES_MAX = 256 << 10 };

void alias_in_free(struct alias_in *a)
{
    if (!a)
        return;
    for (uint32_t i = 0; i < a->n; i++)
        free((void *)(uintptr_t)a->v[i].p);
    free(a->v);
    free(a);
}

static bool alias_learn(struct conn *c, uint16_t alias, struct bytes topic)
{
    if (!c->alias_in)
        c->alias_in = mem_zalloc(sizeof *c->alias_in);
    struct alias_in *a = c->alias_in;
    if (alias > a->n) {
        uint32_t n = a->n ? a->n : 8;
        while (n < alias)
            n *= 2;
        a->v = mem_realloc(a->v, sizeof *a->v * n);
        memset(a->v + a->n, 0, sizeof *a->v * (n - a->n));
        a->n = n;
    }
    struct bytes *slot = &a->v[alias - 1];
    if (bytes_eq(*slot, topic))
        return true;
    if (a->bytes - slot->n + topic.n > ALIAS_BYTES_MAX)
        return conn_fail(c, RC_QUOTA_EXCEEDED, "The topics behind Topic Aliases take too much memory");
    a->bytes = a->bytes - slot->n + topic.n;
    free((void *)(uintptr_t)slot->p);
    *slot = bytes_of(mem_dup(topic.p, topic.n), topic.n);
    return true;
}

bool alias_resolve(struct conn *c, struct publish *p)
{
    if (p->alias > c->settings->topic_alias_max) /* [MQTT-3.2.2-17, MQTT-3.3.2-9] */
        return conn_fail(c, RC_TOPIC_ALIAS_INVALID, "The Topic Alias is above the Topic Alias Maximum");
    if (p->m.topic.n)
        return alias_learn(c, p->alias, p->m.topic);
    if (!c->alias_in || p->alias > c->alias_in->n || !c->alias_in->v[p->alias - 1].p)
        return conn_fail(c, RC_PROTOCOL_ERROR, "The Topic Alias stands for no topic yet");
    p->m.topic = c->alias_in->v[p->alias - 1];
    return true;
}
