/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/replication_view.h"

#include <stdio.h>

static const char *const state_names[] = {
    [REPLICATION_SAFE] = "safe",
    [REPLICATION_DEGRADED] = "degraded",
    [REPLICATION_UNAVAILABLE] = "unavailable",
    [REPLICATION_LOST] = "lost",
    [REPLICATION_UNFOUNDED] = "waiting",
    [REPLICATION_UPGRADING] = "upgrading",
};

uint32_t replication_count(const struct replication_status *s, enum replication_state at_least)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < s->partitions_n; i++)
        n += s->partitions[i].state >= at_least;
    return n;
}

static const struct replication_node *transferring_node(const struct replication_status *s)
{
    for (const struct replication_node *n = s->nodes; n < s->nodes + s->nodes_n; n++)
        if (n->imports_sessions || n->fetches_retained)
            return n;
    return NULL;
}

const char *replication_sentence(char out[ALARM_MESSAGE_MAX], const struct replication_status *s)
{
    static const char *const rests[] = {
        [REPLICATION_DEGRADED] = "have too few copies: the loss of another node might not be survived",
        [REPLICATION_UNAVAILABLE] = "have no leader: start the nodes that are down",
        [REPLICATION_LOST] = "have lost most of their copies: see covey ctl cluster recover",
    };
    if (s->state == REPLICATION_SAFE)
        return "the loss of any one node would be survived";
    if (s->state == REPLICATION_UPGRADING)
        return "not replicated until all nodes run this release";
    const struct replication_node *busy = transferring_node(s);
    if (busy && busy->imports_sessions)
        snprintf(out, ALARM_MESSAGE_MAX, "%s has sessions that are not replicated yet", busy->name);
    else if (busy)
        snprintf(out, ALARM_MESSAGE_MAX, "%s is still fetching the retained messages", busy->name);
    else if (s->state == REPLICATION_UNFOUNDED)
        snprintf(out, ALARM_MESSAGE_MAX, "not replicated until %u nodes have met",
                 s->expect < 2 ? 2 : s->expect / 2 + 1);
    else
        snprintf(out, ALARM_MESSAGE_MAX, "%u of %u partitions %s", replication_count(s, s->state),
                 s->partitions_n, rests[s->state]);
    return out;
}

void replication_text_put(struct text *out, const struct replication_ops *ops)
{
    struct replication_status s;
    char sentence[ALARM_MESSAGE_MAX];
    if (!ops)
        return;
    ops->status(ops->ctx, &s);
    text_printf(out, "sessions    : %s; %s\n", state_names[s.state], replication_sentence(sentence, &s));
    for (uint32_t i = 0; s.partitions_n && i < s.nodes_n; i++) {
        text_add(out, "              ");
        text_escaped(out, bytes_str(s.nodes[i].name), " ");
        text_printf(out, " leads %u and has copies of %u of %u partitions\n", s.nodes[i].leads,
                    s.nodes[i].copies, s.partitions_n);
    }
}

static json_t *partition_json(const struct replication_status *s, const struct partition_status *p)
{
    json_t *o = json_object(), *copies = json_array();
    json_put(o, "state", json_of_str(state_names[p->state]));
    json_put(o, "leader", p->leader < s->nodes_n ? json_of_str(s->nodes[p->leader].name) : json_null());
    for (uint32_t i = 0; i < p->copies_n; i++)
        json_push(copies, json_of_str(s->nodes[p->copies[i]].name));
    json_put(o, "copies", copies);
    return o;
}

void replication_json_put(json_t *o, const struct replication_ops *ops)
{
    struct replication_status s;
    char sentence[ALARM_MESSAGE_MAX];
    if (!ops)
        return;
    ops->status(ops->ctx, &s);
    json_t *all = json_object(), *partitions = json_array();
    json_put(all, "state", json_of_str(state_names[s.state]));
    json_put(all, "message", json_of_str(replication_sentence(sentence, &s)));
    for (uint32_t i = 0; i < s.partitions_n; i++)
        json_push(partitions, partition_json(&s, &s.partitions[i]));
    json_put(all, "without_majority", json_of_str(s.refuses ? "refuse" : "serve"));
    json_put(all, "partitions", partitions);
    json_put(o, "replication", all);
}
