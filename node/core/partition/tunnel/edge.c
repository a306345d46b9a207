/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/edge.h"

#include <sodium.h>
#include <stdlib.h>

#include "node/core/access/client_attrs.h"
#include "node/core/access/enhanced.h"
#include "node/core/access/gate.h"
#include "node/core/access/login_order.h"
#include "node/core/access/reserved_id.h"
#include "node/core/conn_i.h"
#include "node/core/partition/tunnel/edge_set.h"
#include "node/core/partition/tunnel/hello.h"
#include "node/core/partition/import/import_out.h"
#include "node/core/publish_out.h"
#include "node/core/roam/claim_tell.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/rpc/version.h"

static const char no_leader[] = "The nodes that store this session do not answer";

/* The effect that a CONNECT is to have on the stored session. */
enum connect_intent { INTENT_OPEN, INTENT_RESUME_ONLY, INTENT_DISCARD };

static enum connect_intent intent_of(const struct conn *c, const struct connect *k)
{
    if (connect_expiry_s(c->settings, k) > 0 || c->shard->node->conf.partitions.takes_clean)
        return INTENT_OPEN;
    return k->clean_start ? INTENT_DISCARD : INTENT_RESUME_ONLY;
}

static struct connect connect_of(struct edge *e)
{
    return connect_again(e->shard, e->connect, e->connect_n);
}

static void connect_forget(struct edge *e)
{
    if (e->connect)
        sodium_memzero(e->connect, e->connect_n);
    free(e->connect);
    e->connect = NULL;
    e->shard->connecting = bytes_of(NULL, 0);
}

/* Returns the connection, which the edge no longer knows. */
static struct conn *conn_release(struct edge *e)
{
    struct conn *c = e->conn;
    e->conn = NULL;
    if (!c)
        return NULL;
    c->session = NULL;
    e->proxy->conn = NULL;
    gate_ident_free(e->proxy->ident); /* no plugin's answer finds the proxy any more */
    e->proxy->ident = NULL;
    c->extra->edge = NULL;
    c->is_edge_full = false;
    conn_extra_trim(c);
    return c;
}

void edge_free(struct edge *e)
{
    endpoint_close(&e->shard->partitions->edges, &e->end);
    list_del(&e->wait_link);
    list_del(&e->set_link);
    edge_window_leave(e);
    edge_relay_fini(e);
    connect_forget(e);
    free((void *)(uintptr_t)e->hello.p);
    ptrtab_del(&e->shard->proxies, e->proxy);
    slotmap_del(&e->shard->proxy_slots, e->proxy->slot);
    session_free(e->proxy);
    free(e);
}

/* ---- opening a tunnel ---- */

static void end_send(struct edge *e)
{
    edge_parts_flush(e);
    SEND(e->shard, &e->end, end, .conn_end = e->conn_end, .drops_will = e->drops_will,
         .is_drained = peers_get(&e->shard->node->peers.has_drain));
}

/* A local session would not be read yet (awaits_routes). So its DISCONNECT would lose to the client's next
 * CONNECT, and its will would be published. The wait does not count as one for the leader. */
static bool waits_for_routes(struct edge *e)
{
    struct shard *sh = e->shard;
    if (!sh->partitions->awaits_routes || e->state != EDGE_ASKING || !e->conn)
        return false;
    const struct connect k = connect_of(e);
    const uint64_t deadline_ms = sh->now_ms + sh->node->conf.partitions.claim_ms;
    if (intent_of(e->conn, &k) == INTENT_OPEN)
        return false;
    e->deadline_ms = deadline_ms > e->deadline_ms ? deadline_ms : e->deadline_ms;
    return true;
}

/* A leader before 0.4.0 would ignore the attributes, and pass on a forged property. */
static bool leader_is_too_old(const struct edge *e, uint32_t peer)
{
    const uint64_t features = e->shard->partitions->links[peer].features;
    return peer != LINK_SELF && ((e->needs_attrs && !(features & RPC_FEATURE_CLIENT_ATTRS)) ||
                                 (e->has_prefix && rpc_features_trust_prefixes(features)));
}

void edge_try(struct edge *e)
{
    struct shard *sh = e->shard;
    uint32_t peer = leader_link(sh, e->partition);
    edge_drop_stale(e);
    if (e->end.id || edge_is_verifying(e) || waits_for_routes(e) || peer == LINKS ||
        leader_is_too_old(e, peer) ||
        (e->state == EDGE_ASKING && importer_holds_back(sh, session_id(e->proxy))))
        return;
    e->decides = link_has_verdicts(sh->partitions, peer);
    endpoint_connect(sh, &sh->partitions->edges, &e->end, peer, e->partition);
    e->generation = sh->partitions->links[peer].generation;
    e->leader_changes = edge_set_of(e)->leader_changes;
    e->credit = TUNNEL_WINDOW_BYTES;
    e->consumed = 0;
    if (e->state == EDGE_ASKING) {
        SEND(sh, &e->end, ask, .to = leadership_known(sh, e->partition), .client_id = session_id(e->proxy));
        return;
    }
    if (e->conn) { /* a leader of 0.2.0 gives topic aliases of its own */
        alias_out_free(e->conn->alias_out);
        e->conn->alias_out = NULL;
    }
    edge_hand_over(e);
    if (!e->conn)
        end_send(e);
}

static void refuse(struct edge *e)
{
    connect_of(e);
    connect_refuse(e->conn, RC_SERVER_UNAVAILABLE, no_leader);
}

static void go_local(struct edge *e, bool has_leader_answered)
{
    struct conn *c = conn_release(e);
    c->has_bypassed_leader = !has_leader_answered;
    conn_pace(c);
    connect_local(c, e->connect, e->connect_n, e->stamp);
    edge_free(e);
}

static void tunnel_lose(struct edge *e)
{
    endpoint_close(&e->shard->partitions->edges, &e->end);
    edge_window_leave(e);
    if (e->state != EDGE_OPEN && e->conn) {
        e->state = EDGE_ASKING;
    } else if (e->conn) {
        if (e->pings && !edge_awaits_client(e))
            edge_on_progress(e);
        for (; e->pings; e->pings--)
            conn_pingresp(e->conn);
        if (!e->deadline_ms)
            e->deadline_ms = tunnel_grace_end(e->shard->partitions, e->end.peer, e->shard->now_ms);
        edge_pace(e);
    }
    edge_wait(e);
}

void edge_drop_stale(struct edge *e)
{
    if (e->end.id && !edge_has_tunnel(e))
        tunnel_lose(e);
}

/* Whether a client of a partition gets a local session now, without a leader's answer. */
static bool is_served_here(struct shard *sh, uint32_t partition, enum connect_intent intent)
{
    const struct partition_outage *o = &sh->partitions->outage;
    return o->is_local >> partition & 1 || (o->has_no_groups && intent == INTENT_DISCARD);
}

bool edge_admits(struct conn *c, const struct connect *k)
{
    return !c->shard->partitions->outage.is_upgrading || intent_of(c, k) == INTENT_DISCARD ||
           connect_refuse(c, RC_USE_ANOTHER_SERVER,
                          "The cluster is being upgraded: use another node, or try again");
}

bool edge_begin(struct conn *c, const struct connect *k, struct bytes body, uint64_t stamp)
{
    struct shard *sh = c->shard;
    const enum connect_intent intent = intent_of(c, k);
    char assigned[CONNECT_ASSIGNED_MAX];
    if (!k->client_id.n && intent != INTENT_OPEN)
        return false;
    struct bytes assigned_id = k->client_id.n ? bytes_of(NULL, 0) : connect_id_assign(sh, assigned);
    struct bytes id = k->client_id.n ? k->client_id : assigned_id;
    const bool has_prefix = !c->settings->has_tenants && client_id_is_reservable(id);
    const uint32_t partition = (has_prefix ? node_former_partition : node_partition)(sh->node, id);
    c->has_bypassed_leader = is_served_here(sh, partition, intent);
    if (c->has_bypassed_leader)
        return false;
    struct hello_decided decided = {.connection = (shard_random(sh) ^ sh->node->tag) | 1,
                                    .edge = sh->partitions->links[LINK_SELF].member,
                                    .assigned_id = c->is_id_assigned ? id : assigned_id};
    struct connect own = *k;
    if (intent != INTENT_DISCARD && !connect_mount_check(c, k, id))
        return true;
    if (k->has_will && intent != INTENT_DISCARD &&
        !connect_will_decide(c, &own, id, &decided.is_will_granted))
        return true;
    struct edge *e = mem_alloc(sizeof *e);
    uint32_t wait_ms = intent == INTENT_DISCARD ? sh->node->conf.partitions.claim_ms : CONNACK_WAIT_MS;
    *e = (struct edge){.shard = sh,
                       .conn = c,
                       .hello = hello_new(c, &own, body, &decided),
                       .proxy = session_new_apart(sh, id),
                       .connection = decided.connection,
                       .connect = mem_dup(body.p, body.n),
                       .connect_n = body.n,
                       .needs_attrs = listener_needs_attrs(c->settings),
                       .has_prefix = has_prefix,
                       .stamp = stamp,
                       .arrived_ms = sh->now_ms - login_waited_ms(c),
                       .deadline_ms = sh->now_ms + wait_ms,
                       .partition = (uint8_t)partition};
    e->proxy->has_tenant = c->settings->has_tenants;
    e->proxy->is_proxy = 1;
    e->proxy->will_grantors = decided.is_will_granted ? c->will_asked_of : 0;
    ptrtab_add(&sh->proxies, e->proxy);
    e->proxy->slot = slotmap_add(&sh->proxy_slots, e->proxy);
    list_init(&e->wait_link);
    list_push(&edge_set_of(e)->visited, &e->set_link);
    list_init(&e->kept);
    conn_extra_get(c)->edge = e;
    wheel_stop(&c->timer);
    edge_pace(e);
    edge_wait(e);
    edge_try(e);
    return true;
}

/* A leader of an earlier release takes rights only when a tunnel opens, so it gets a new tunnel. */
void edge_on_rights(struct edge *e, bool is_user_deleted)
{
    const struct bytes old = e->hello;
    e->hello = hello_with_rights(old, e->conn, is_user_deleted);
    free((void *)(uintptr_t)old.p);
    edge_drop_stale(e);
    if (e->end.id && e->shard->partitions->links[e->end.peer].features & RPC_FEATURE_RIGHTS) {
        SEND(e->shard, &e->end, rights, .hello = e->hello);
    } else if (e->end.id && !is_user_deleted) {
        tunnel_lose(e);
        edges_try(e->shard);
    }
}

/* The ACL may have changed since the CONNECT. */
static bool is_will_denied(struct edge *e)
{
    struct hello h;
    if (!e->shard->gate.acl || e->has_disconnect || !hello_read(&h, e->hello))
        return false;
    if (h.connect.has_will && e->conn->is_mounted)
        publish_mount(e->conn, &h.connect.will);
    const bool is_denied = h.connect.has_will && !gate_lets_will(e->shard, e->proxy, &h.connect.will);
    hello_fini(&h);
    return is_denied;
}

void edge_on_end(struct conn *c, enum conn_end end)
{
    struct edge *e = c->extra->edge;
    e->drops_will |= e->state == EDGE_OPEN && e->decides && is_will_denied(e);
    if (c->session)
        TELL(c->shard, disconnected, .session = e->proxy, .conn = c, .connected_ms = e->proxy->since_ms);
    conn_release(e);
    e->conn_end = (uint8_t)end;
    e->deadline_ms = 0;
    if (e->state == EDGE_CLOSED || !e->was_opened) {
        edge_free(e);
    } else if (e->state < EDGE_OPENING) { /* the next tunnel ends what an earlier one may have begun */
        e->state = EDGE_OPENING;
        tunnel_lose(e);
    } else {
        if (edge_has_tunnel(e))
            end_send(e);
        edge_hurry(e);
    }
}

/* ---- from the leader ---- */

/* Whether a CONNECT may be sent once more. A leader of 0.2.0 would take it for a new one, and a connection
 * that has come in between is newer. */
static bool may_repeat(const struct edge *e, const struct message_named *m)
{
    return m->last_connection == e->connection ? e->decides
                                               : m->last_connection == e->replaced || !m->last_connection;
}

static void request_send(struct edge *e, enum connect_intent intent, uint64_t last_connection)
{
    const bool is_late = e->shard->now_ms - e->arrived_ms >= CONNECTS_APART_MS;
    const struct message_open request = {leadership_known(e->shard, e->partition), last_connection,
                                         is_late ? hello_of_now(e) : e->hello};
    (intent == INTENT_DISCARD ? message_discard_put : message_open_put)(endpoint_frame(e->shard, &e->end),
                                                                        e->end.id, &request);
    if (is_late)
        free((void *)(uintptr_t)request.hello.p);
}

/* The id's former partition has no session. Returns true if the edge asks today's partition instead. It
 * stays while some member would look only in the former one. */
static bool former_partition_leave(struct edge *e)
{
    const uint32_t partition = node_partition(e->shard->node, session_id(e->proxy));
    if (partition == e->partition || e->was_opened || peers_get(&e->shard->node->peers.seen_before_0_4))
        return false;
    tunnel_lose(e);
    e->partition = (uint8_t)partition;
    list_del(&e->set_link);
    list_push(&edge_set_of(e)->visited, &e->set_link);
    edge_try(e);
    return true;
}

static void on_named(struct edge *e, const struct shard_message *m)
{
    if (e->has_prefix && !m->named.has_session && former_partition_leave(e))
        return;
    if (e->was_opened && !may_repeat(e, &m->named)) {
        refuse(e);
        return;
    }
    struct connect k = connect_of(e);
    enum connect_intent intent = intent_of(e->conn, &k);
    if (intent != INTENT_OPEN && !m->named.has_session) {
        go_local(e, true);
        return;
    }
    const struct session *local = session_find(e->shard, session_id(e->proxy));
    const bool is_importing = local && session_is_persistent(local) && !k.clean_start;
    if (intent != INTENT_DISCARD && !is_importing && !connect_end_local(e->conn, &k))
        return;
    if (intent != INTENT_DISCARD && !e->was_opened) {
        claim_tell_unused(e->shard, session_id(e->proxy), e->stamp);
        e->replaced = m->named.last_connection;
        e->was_opened = true;
    }
    e->state = intent == INTENT_DISCARD ? EDGE_DISCARDING : EDGE_OPENING;
    if (intent == INTENT_DISCARD) /* the leader has answered, so the commit is worth waiting for */
        e->deadline_ms = e->shard->now_ms + CONNACK_WAIT_MS;
    request_send(e, intent, m->named.last_connection);
}

/* The first packet of a tunnel that was asked to open is a CONNACK. */
static bool is_accepted(struct bytes packets)
{
    struct frame f;
    return frame_peek(packets.p, packets.n, &f) == FRAME_OK && f.first >> 4 == PACKET_CONNACK &&
           packets.n >= f.header_n + 2u && packets.p[f.header_n + 1] == RC_SUCCESS;
}

static void packets_take(struct edge *e, const struct message_packets *m)
{
    struct conn *c = e->conn;
    const bool opens = e->state == EDGE_OPENING && c && is_accepted(m->packets);
    if (opens) {
        struct connect k = connect_of(e);
        connect_open_edge(c, &k, e->proxy);
        enhanced_end(c);
        e->state = EDGE_OPEN;
        e->shard->counters.v[C_CLIENT_CONNECTED] += e->decides;
        TELL(e->shard, edge_opened, .client_id = session_id(e->proxy));
        TELL(e->shard, connected, .conn = c);
    }
    if (opens || !c)
        connect_forget(e);
    edge_deliver(e, m);
}

static void on_packets(struct edge *e, const struct shard_message *m)
{
    if (e->conn && e->state == EDGE_OPENING && !is_accepted(m->packets.packets))
        return;
    e->deadline_ms = 0;
    if (!e->has_disconnect && !e->drops_will && (e->conn || e->state == EDGE_OPEN))
        list_del(&e->wait_link);                       /* it is not urgent, or no longer with this CONNACK */
    if (e->conn && !e->decides && edge_has_waiting(e)) /* its messages would overtake those that wait */
        conn_close(e->conn, RC_SERVER_BUSY, no_leader, CONN_END_CUT_OFF);
    else
        packets_take(e, &m->packets);
}

static void on_close(struct edge *e, const struct shard_message *m)
{
    packets_take(e, &(struct message_packets){.packets = m->close.packets});
    struct conn *c = e->conn;
    enum conn_end end =
        m->close.conn_end && m->close.conn_end < CONN_ENDS ? (enum conn_end)m->close.conn_end : CONN_END_LOST;
    if (!c) {
        edge_free(e);
        return;
    }
    e->state = EDGE_CLOSED;
    c->is_edge = 1;
    /* The I/O layer writes nothing more to a connection that it is told was lost. */
    end = end == CONN_END_LOST || end == CONN_END_TRANSPORT ? CONN_END_CUT_OFF : end;
    if (m->close.reason && e->has_disconnect) /* the last leader has stored that, and has not told of it */
        conn_on_lost(c, CONN_END_CLIENT);
    else if (m->close.reason)
        conn_close(c, (enum reason)m->close.reason, NULL, end);
    else
        conn_on_lost(c, end);
}

void edge_on_message(struct shard *sh, const struct shard_message *m)
{
    struct endpoint *end = endpoint_find(&sh->partitions->edges, m);
    struct edge *e = end ? container_of(end, struct edge, end) : NULL;
    if (e && e->is_reopening && edge_has_tunnel(e) && m->kind != MESSAGE_LEADER_RESET)
        edge_on_reopened(e);
    if (!e || !edge_has_tunnel(e)) {
        if (m->kind == MESSAGE_PACKETS)
            REPLY(sh, m, edge_reset, 0);
    } else if (m->kind == MESSAGE_LEADER_RESET) {
        tunnel_lose(e);
    } else if (m->kind == MESSAGE_NAMED && e->state == EDGE_ASKING) {
        on_named(e, m);
    } else if (m->kind == MESSAGE_VERIFY && e->state == EDGE_OPENING) {
        tunnel_lose(e);
        edge_verify(e, m->verify.verifier);
    } else if (m->kind == MESSAGE_DISCARDED && e->state == EDGE_DISCARDING) {
        go_local(e, true);
    } else if (m->kind == MESSAGE_PACKETS && e->state >= EDGE_OPENING) {
        on_packets(e, m);
    } else if (m->kind == MESSAGE_CLOSE && e->state != EDGE_ASKING) {
        on_close(e, m);
    } else if (m->kind == MESSAGE_LEADER_CREDIT) {
        edge_on_credit(e, (uint32_t)m->leader_credit.bytes);
    }
}

/* ---- deadlines ---- */

/* Slow disks extend every wait but one: a clean start does not wait for a leader to be elected. */
static bool is_overdue(struct edge *e)
{
    const struct shard *sh = e->shard;
    if (!e->deadline_ms || sh->now_ms < e->deadline_ms || sh->now_ms < sh->patience_ms ||
        (e->state == EDGE_OPEN && sh->now_ms < edge_set_of(e)->patience_ms))
        return false;
    if (sh->now_ms >= e->deadline_ms + peers_disk_wait_ms(&sh->node->peers))
        return true;
    if (e->state != EDGE_ASKING)
        return false;
    const struct connect k = connect_of(e);
    return intent_of(e->conn, &k) == INTENT_DISCARD;
}

static void on_deadline(struct edge *e)
{
    CHECK(e->conn); /* an edge without a connection has no deadline */
    if (e->state == EDGE_OPEN) {
        COUNT(e->shard, TUNNELS_GIVEN_UP);
        conn_close(e->conn, RC_SERVER_BUSY, no_leader, CONN_END_CUT_OFF);
        return;
    }
    struct connect k = connect_of(e);
    if (intent_of(e->conn, &k) != INTENT_DISCARD) {
        refuse(e);
        return;
    }
    COUNT(e->shard, CLEAN_START_TIMEOUTS);
    go_local(e, false);
}

/* Treats a CONNECT that waits for a leader like one that comes now. False: the edge is gone. */
static bool outage_apply(struct edge *e)
{
    const struct connect k = connect_of(e);
    if (!edge_admits(e->conn, &k))
        return false;
    if (!is_served_here(e->shard, e->partition, intent_of(e->conn, &k)))
        return true;
    go_local(e, false);
    return false;
}

void edge_tick(struct edge *e)
{
    if (!edge_is_verifying(e) && (e->state != EDGE_ASKING || outage_apply(e)) && is_overdue(e))
        on_deadline(e);
}
