/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/quorum.h"

#include "node/admin/fan.h"
#include "node/admin/kit/replication_view.h"

static bool voter_stays(const struct replication_status *s, const struct partition_voter *v,
                        const json_t *leaving)
{
    return v->is_current && v->node != 0 && v->node < s->nodes_n && leaving &&
           !json_object_get(leaving, s->nodes[v->node].name);
}

/* Only a leader knows which replicas are up to date, so without one each replica is needed. */
static bool partition_needs_node(const struct replication_status *s, const struct partition_status *p,
                                 const json_t *leaving)
{
    uint32_t staying = 0;
    bool is_voter = false;
    for (const struct partition_voter *v = p->voters; v < p->voters + p->voters_n; v++) {
        is_voter |= v->node == 0;
        staying += voter_stays(s, v, leaving);
    }
    return is_voter && (2 * staying <= p->voters_n || p->leader == s->nodes_n);
}

bool quorum_needs_node(const struct replication_status *s, const json_t *leaving, json_t *awaited)
{
    bool is_needed = s->is_giving;
    for (const struct partition_status *p = s->partitions; p < s->partitions + s->partitions_n; p++) {
        if (!partition_needs_node(s, p, leaving))
            continue;
        is_needed = true;
        for (const struct partition_voter *v = p->voters; awaited && v < p->voters + p->voters_n; v++)
            if (v->node != 0 && v->node < s->nodes_n && !voter_stays(s, v, leaving))
                fan_name_put(awaited, s->nodes[v->node].name);
    }
    return is_needed;
}

/* ---- zones ---- */

static bool node_is_in_zone(const char *node, const json_t *zones, const char *zone)
{
    const char *own = json_str(zones, node);
    return own && strcmp(own, zone) == 0;
}

/* Returns NULL if there is none. The loss of a single node is the subject of quorum_verdict(). */
static const char *zone_problem(const struct replication_status *s, const json_t *zones, const char *zone,
                                size_t nodes_n, int at_risk)
{
    const bool is_only_known = nodes_n == json_object_size(zones);
    if (!*zone)
        return is_only_known ? NULL : "zone_missing";
    if (!at_risk || nodes_n < 2)
        return NULL;
    if (!is_only_known)
        return "zone_quorum";
    return nodes_n >= s->nodes_n ? "zone_single" : NULL;
}

static json_t *zone_row(const struct replication_status *s, json_t *zones, const char *zone)
{
    json_t *nodes = json_array(), *value;
    const char *node;
    int replicas = 0, at_risk = 0;
    json_object_foreach (zones, node, value)
        if (node_is_in_zone(node, zones, zone))
            fan_name_put(nodes, node);
    for (const struct partition_status *p = s->partitions; p < s->partitions + s->partitions_n; p++) {
        int inside = 0;
        for (const struct partition_voter *v = p->voters; v < p->voters + p->voters_n; v++)
            inside += v->node < s->nodes_n && node_is_in_zone(s->nodes[v->node].name, zones, zone);
        replicas += inside;
        at_risk += inside && 2 * inside >= p->voters_n;
    }
    return json_pack("{ss so si si ss*}", "zone", zone, "nodes", nodes, "replicas", replicas,
                     "partitions_at_risk", at_risk, "problem",
                     zone_problem(s, zones, zone, json_array_size(nodes), at_risk));
}

json_t *quorum_zones(const struct replication_status *s, json_t *zones)
{
    json_t *names = json_array(), *rows = json_array(), *zone;
    const char *node;
    size_t i;
    json_object_foreach (zones, node, zone)
        fan_name_put(names, json_string_value(zone));
    json_array_foreach (names, i, zone)
        json_push(rows, zone_row(s, zones, json_string_value(zone)));
    json_decref(names);
    return rows;
}

/* ---- the verdict ---- */

/* Adds the nodes that are down and have a vote in an endangered partition, or else those whose replica of one
 * is behind. Returns whether they are down. */
static bool culprits_find(const struct replication_status *s, json_t *names)
{
    json_t *behind = json_array();
    for (const struct partition_status *p = s->partitions; p < s->partitions + s->partitions_n; p++)
        for (const struct partition_voter *v = p->voters; v < p->voters + p->voters_n; v++)
            if (p->state != REPLICATION_SAFE && !v->is_current && v->node < s->nodes_n)
                fan_name_put(s->nodes[v->node].is_up ? behind : names, s->nodes[v->node].name);
    const bool are_down = json_array_size(names) != 0;
    if (!are_down)
        json_array_extend(names, behind);
    json_decref(behind);
    return are_down;
}

static const char *reason_find(const struct replication_status *s, json_t *nodes)
{
    const bool are_down = culprits_find(s, nodes);
    switch (s->state) {
    case REPLICATION_SAFE:
        return "safe";
    case REPLICATION_DEGRADED:
        break;
    case REPLICATION_UNAVAILABLE:
        return "no_quorum";
    case REPLICATION_LOST:
        return "lost";
    case REPLICATION_UNFOUNDED:
        return s->nodes_n <= 1 && s->expect <= 1 ? "single_node" : "waiting";
    case REPLICATION_UPGRADING:
        return "upgrading";
    }
    if (are_down)
        return "node_down";
    return s->nodes_n >= REPLICATION_COPIES ? "catching_up" : s->nodes_n == 2 ? "two_nodes" : "single_node";
}

json_t *quorum_verdict(const struct replication_status *s)
{
    char sentence[ALARM_MESSAGE_MAX];
    json_t *nodes = json_array();
    const char *reason = s ? reason_find(s, nodes) : "single_node";
    return json_pack("{sb ss so si si ss}", "survives", s && s->state == REPLICATION_SAFE, "reason", reason,
                     "nodes", nodes, "partitions", s ? (int)s->partitions_n : 0, "partitions_at_risk",
                     s ? (int)replication_count(s, REPLICATION_DEGRADED) : 0, "message",
                     s ? replication_sentence(sentence, s) : "not replicated, because this node is alone");
}
