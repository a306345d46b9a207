/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/cluster_text.h"

#include "node/admin/kit/replication_view.h"

#include <stdio.h>

enum { STATE_TEXT_MAX = 32, NUMBER_TEXT_MAX = 48 };

/* Members know the monotonic clock, people the other one. */
static const char *since_text(char out[TEXT_TIME_N], const struct cluster_report *r, uint64_t mono_ms)
{
    uint64_t ago = r->mono_ms > mono_ms ? r->mono_ms - mono_ms : 0;
    return text_time(out, r->wall_ms > ago ? r->wall_ms - ago : 0);
}

static bool is_running(const struct member *m)
{
    return m->state == MEMBER_ALIVE || m->state == MEMBER_SUSPECT;
}

static const struct member *member_at(const struct mesh_info *info, uint32_t i)
{
    return i == 0 ? &info->self : &info->peers[i - 1].member;
}

static const char *yes_no(bool yes)
{
    return yes ? "yes" : "no";
}

/* ---- for people ----------------------------------------------------------------------------------- */

static void name_put(struct text *out, const char **comma, const char *name)
{
    text_printf(out, "%s'", *comma);
    text_escaped(out, bytes_str(name), "'");
    text_add(out, "'");
    *comma = ",";
}

static void names_put(struct text *out, const struct cluster_report *r, bool running)
{
    const struct mesh_info *info = r->info;
    const char *comma = "";
    if (!info && running)
        name_put(out, &comma, r->node);
    for (uint32_t i = 0; info && i <= info->peers_n; i++)
        if (is_running(member_at(info, i)) == running)
            name_put(out, &comma, member_at(info, i)->name);
}

/* "alive", "alive, draining" */
static const char *state_text(char out[STATE_TEXT_MAX], const struct member *m)
{
    snprintf(out, STATE_TEXT_MAX, "%s%s", member_state_name(m->state), m->is_draining ? ", draining" : "");
    return out;
}

static void overview_put(struct text *out, const struct cluster_report *r)
{
    const struct mesh_info *info = r->info;
    char addr[NET_ADDR_TEXT_N], id[NODE_ID_TEXT_N], state[STATE_TEXT_MAX];
    text_printf(out, "cluster     : ");
    text_escaped(out, bytes_str(r->cluster), "");
    text_add(out, "\nthis node   : ");
    text_escaped(out, bytes_str(info->self.name), "");
    text_printf(out, ", %s, address %s, id %s\n", state_text(state, &info->self),
                net_addr_text(addr, &info->self.addr), node_id_text(id, &info->self.id));
    text_printf(out, "ready       : %s\n", yes_no(info->is_ready));
    if (info->tag.id)
        text_printf(out, "cluster id  : %016llx\n", (unsigned long long)info->tag.id);
    replication_text_put(out, r->replication);
    text_printf(out, "health      : %u (0 is good; else this node is slow and waits longer for others)\n",
                info->health);
    text_printf(out, "routes      : %llu, last change %llu\n", (unsigned long long)info->routes,
                (unsigned long long)info->route_seq);
    text_printf(out, "client ids  : %llu looked after\n", (unsigned long long)info->ids_arbitrated);
    if (info->is_draining)
        text_printf(out, "draining    : %llu left\n", (unsigned long long)info->drain_left);
    text_printf(out, "partitions  : %llu, sessions merged %llu", (unsigned long long)info->partitions,
                (unsigned long long)info->merges);
    if (info->last_partition[0]) {
        text_add(out, ", last: ");
        text_escaped(out, bytes_str(info->last_partition), "");
    }
    text_add(out, "\n");
}

/* As wide as the escaped name needs, and the heading. */
static int name_width(const struct mesh_info *info)
{
    struct text t = {0};
    size_t most = 4;
    for (uint32_t i = 0; i < info->peers_n; i++) {
        t.n = 0;
        text_escaped(&t, bytes_str(info->peers[i].member.name), " ");
        if (t.n > most)
            most = t.n;
    }
    text_fini(&t);
    return (int)most;
}

static void why_put(struct text *out, const struct mesh_peer_info *p)
{
    const struct member *m = &p->member;
    char addr[NET_ADDR_TEXT_N], id[NODE_ID_TEXT_N];
    text_printf(out, "  address %s, id %s, %s", net_addr_text(addr, &m->addr), node_id_text(id, &m->id),
                member_state_name(m->state));
    text_printf(out, ": %s%s", m->why ? m->why : "", node_id_is_zero(&m->source) ? "" : " (others say)");
    if (p->link_why[0]) {
        text_add(out, ", link ended: ");
        text_escaped(out, bytes_str(p->link_why), "");
    }
    if (p->resent || p->dropped)
        text_printf(out, ", resent %llu, dropped %llu", (unsigned long long)p->resent,
                    (unsigned long long)p->dropped);
    if (p->owed)
        text_printf(out, ", owed %llu messages, %llu bytes", (unsigned long long)p->owed,
                    (unsigned long long)p->owed_bytes);
    text_add(out, "\n");
}

static void peer_put(struct text *out, const struct cluster_report *r, const struct mesh_peer_info *p,
                     int width)
{
    char since[TEXT_TIME_N], link_since[TEXT_TIME_N] = "-", state[STATE_TEXT_MAX], acked[NUMBER_TEXT_MAX];
    struct text name = {0};
    text_escaped(&name, bytes_str(p->member.name), " ");
    if (p->linked_since_ms)
        text_time(link_since, p->linked_since_ms);
    snprintf(acked, sizeof acked, "%llu/%llu", (unsigned long long)p->routes_acked,
             (unsigned long long)r->info->route_seq);
    text_printf(out, "%-*.*s  %-15s  %-20s  %-4s  %-20s  %2u", width, (int)name.n, name.n ? name.p : "",
                state_text(state, &p->member), since_text(since, r, p->member.since_ms),
                p->is_linked ? "up" : "down", link_since, p->version);
    text_printf(out, "  %8llu  %-8s  %9s  %9llu  %9llu  %9llu\n", (unsigned long long)p->routes,
                p->routes_complete ? "yes" : "no", acked, (unsigned long long)p->ring_bytes,
                (unsigned long long)p->forwarded, (unsigned long long)p->received);
    why_put(out, p);
    text_fini(&name);
}

static const char *const seed_states[] = {[SEED_NEW] = "being called",
                                          [SEED_MEMBER] = "member",
                                          [SEED_SELF] = "this node",
                                          [SEED_SILENT] = "no answer",
                                          [SEED_REFUSING] = "has another secret, or is no Covey node",
                                          [SEED_FOREIGN] = "belongs to another cluster"};

static void seeds_put(struct text *out, const struct mesh_info *info)
{
    char text[NET_ADDR_TEXT_N];
    for (uint32_t i = 0; i < info->seeds_n && i < MESH_SEEDS_SHOWN_MAX; i++)
        if (info->seeds[i].state >= SEED_SILENT)
            text_printf(out, "seed        : %s; %s\n", net_addr_text(text, &info->seeds[i].addr),
                        seed_states[info->seeds[i].state]);
}

void cluster_text_put(struct text *out, const struct cluster_report *r)
{
    const struct mesh_info *info = r->info;
    text_add(out, "Cluster status: #{running_nodes => [");
    names_put(out, r, true);
    text_add(out, "], stopped_nodes => [");
    names_put(out, r, false);
    text_add(out, "]}\n");
    if (!info)
        return;
    overview_put(out, r);
    seeds_put(out, info);
    if (!info->peers_n)
        return;
    int width = name_width(info);
    text_printf(out, "\n%-*s  %-15s  %-20s  %-4s  %-20s  %2s", width, "node", "state", "since", "link",
                "since", "v");
    text_printf(out, "  %8s  %-8s  %9s  %9s  %9s  %9s\n", "routes", "complete", "acked", "ring", "forwarded",
                "received");
    for (uint32_t i = 0; i < info->peers_n; i++)
        peer_put(out, r, &info->peers[i], width);
}

/* ---- for programs --------------------------------------------------------------------------------- */

static json_t *names_json(const struct cluster_report *r, bool running)
{
    const struct mesh_info *info = r->info;
    json_t *names = json_array();
    if (!info && running)
        json_push(names, json_of_str(r->node));
    for (uint32_t i = 0; info && i <= info->peers_n; i++)
        if (is_running(member_at(info, i)) == running)
            json_push(names, json_of_str(member_at(info, i)->name));
    return names;
}

static json_t *member_json(const struct cluster_report *r, const struct member *m)
{
    char addr[NET_ADDR_TEXT_N], since[TEXT_TIME_N], id[NODE_ID_TEXT_N];
    json_t *o = json_object();
    json_put(o, "name", json_of_str(m->name));
    json_put(o, "id", json_of_str(node_id_text(id, &m->id)));
    json_put(o, "epoch", json_of_u64(m->epoch));
    json_put(o, "address", json_of_str(net_addr_text(addr, &m->addr)));
    json_put(o, "state", json_of_str(member_state_name(m->state)));
    json_put(o, "since", json_of_str(since_text(since, r, m->since_ms)));
    json_put(o, "why", json_of_str(m->why ? m->why : ""));
    json_put(o, "draining", json_boolean(m->is_draining));
    json_put(o, "self", json_boolean(m == &r->info->self));
    return o;
}

static json_t *peer_json(const struct cluster_report *r, const struct mesh_peer_info *p)
{
    char since[TEXT_TIME_N];
    json_t *o = member_json(r, &p->member);
    json_put(o, "link", json_of_str(p->is_linked ? "up" : "down"));
    json_put(o, "link_since", json_of_str(p->linked_since_ms ? text_time(since, p->linked_since_ms) : ""));
    json_put(o, "link_ended", json_of_str(p->link_why));
    json_put(o, "version", json_of_u64(p->version));
    json_put(o, "routes", json_of_u64(p->routes));
    json_put(o, "routes_complete", json_boolean(p->routes_complete));
    json_put(o, "routes_acked", json_of_u64(p->routes_acked));
    json_put(o, "ring_bytes", json_of_u64(p->ring_bytes));
    json_put(o, "forwarded", json_of_u64(p->forwarded));
    json_put(o, "received", json_of_u64(p->received));
    json_put(o, "resent", json_of_u64(p->resent));
    json_put(o, "dropped", json_of_u64(p->dropped));
    json_put(o, "owed", json_of_u64(p->owed));
    json_put(o, "owed_bytes", json_of_u64(p->owed_bytes));
    return o;
}

static void overview_json(json_t *o, const struct cluster_report *r)
{
    const struct mesh_info *info = r->info;
    char id[NUMBER_TEXT_MAX] = "";
    if (info->tag.id)
        snprintf(id, sizeof id, "%016llx", (unsigned long long)info->tag.id);
    json_put(o, "cluster", json_of_str(r->cluster));
    json_put(o, "cluster_id", json_of_str(id));
    json_put(o, "has_sessions", json_boolean(info->tag.has_sessions));
    json_put(o, "ready", json_boolean(info->is_ready));
    json_put(o, "health", json_of_u64(info->health));
    json_put(o, "routes", json_of_u64(info->routes));
    json_put(o, "route_seq", json_of_u64(info->route_seq));
    json_put(o, "clients_arbitrated", json_of_u64(info->ids_arbitrated));
    json_put(o, "draining", json_boolean(info->is_draining));
    json_put(o, "drain_left", json_of_u64(info->is_draining ? info->drain_left : 0));
    json_put(o, "partitions", json_of_u64(info->partitions));
    json_put(o, "sessions_merged", json_of_u64(info->merges));
    json_put(o, "last_partition", json_of_str(info->last_partition));
}

json_t *cluster_json(const struct cluster_report *r)
{
    json_t *o = json_object();
    json_put(o, "stopped_nodes", names_json(r, false));
    json_put(o, "running_nodes", names_json(r, true));
    if (!r->info)
        return o;
    overview_json(o, r);
    replication_json_put(o, r->replication);
    json_t *members = json_array();
    json_push(members, member_json(r, &r->info->self));
    for (uint32_t i = 0; i < r->info->peers_n; i++)
        json_push(members, peer_json(r, &r->info->peers[i]));
    json_put(o, "members", members);
    json_t *seeds = json_array();
    char text[NET_ADDR_TEXT_N];
    for (uint32_t i = 0; i < r->info->seeds_n && i < MESH_SEEDS_SHOWN_MAX; i++)
        json_push(seeds, json_pack("{ssss}", "address", net_addr_text(text, &r->info->seeds[i].addr), "state",
                                   seed_states[r->info->seeds[i].state]));
    json_put(o, "seed_states", seeds);
    return o;
}
