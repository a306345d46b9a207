/* SPDX-License-Identifier: Apache-2.0 */
/* How a tunnel begins at the leader: for a CONNECT, or for the connection of an earlier tunnel. */
#include <stdlib.h>

#include "node/core/access/login_order.h"
#include "node/core/conn_i.h"
#include "node/core/deliver.h"
#include "node/core/history/reader_store.h"
#include "node/core/memory/pressure.h"
#include "node/core/access/filter_resolve.h"
#include "node/core/partition/lead_check.h"
#include "node/core/partition/slices.h"
#include "node/core/partition/tunnel/hello.h"
#include "node/core/partition/tunnel/tunnel.h"
#include "node/core/publish_out.h"
#include "node/core/retain/retained.h"
#include "node/core/session/persist.h"
#include "node/core/session/queue_disk.h"
#include "node/core/memory/queue_memory.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/rpc/version.h"

/* ---- going on with a connection ---- */

/* Takes the message at q->sent, which the client has got, as in flight or as finished. */
static void slot_hand_over(struct session *s, bool is_open)
{
    struct sendq *q = s->q;
    uint64_t seq = q->sent++;
    struct slot *slot = ring_at(&q->win, seq);
    q->inflight++;
    if (slot->state == SLOT_READY)
        sendq_count_out(q, slot);
    if (!is_open) {
        session_acked(s, seq);
        return;
    }
    if (slot->state == SLOT_DONE) /* it was never stored, which happens to QoS 1 only */
        slot->qos = 1;
    if (slot->state != SLOT_RELEASED)
        slot->state = SLOT_SENT;
    queue_unload(s, seq, seq + 1);
}

static void queue_hand_over(struct session *s, const struct message_reopen *h)
{
    struct sendq *q = s->q;
    struct pidset *open = pidset_new();
    for (uint32_t at = 0; at < h->open_ids.n; at += 2)
        if (be16_get(h->open_ids.p + at))
            pidset_add(open, be16_get(h->open_ids.p + at), 0);
    while (q->sent <= h->passed && sendq_is_waiting(q) && queue_fetch(s, q->sent))
        slot_hand_over(s, h->passed - q->sent < UINT16_MAX && pidset_has(open, sendq_packet_id(q->sent)));
    pidset_free(open);
}

/* A message that the edge has withheld is not open either. While one of a reader is in flight here, it would
 * count as acknowledged, although the reader may have to keep its position (history/reader_hold.h). */
static void readers_hand_over(struct session *s, const struct hello *hello, const struct message_reopen *h)
{
    const bool has_withheld = s->q && sendq_seq(s->q, hello->withheld_id);
    history_readers_rewind(s, has_withheld ? 0 : h->passed);
}

static void filter_replay(struct conn *c, const struct subscribe_item *item)
{
    struct session *s = c->session;
    const struct resolved_filter r = filter_resolve(s, FILTER_OF_CLIENT, item->filter);
    struct topic_filter f;
    if (r.is_reader || topic_filter_parse(filter_mounted(s, &r), 0, &f) != TOPIC_OK)
        return;
    struct subscription *sub = session_sub_of(s, &f);
    if (sub && item->retain_handling != 2 && (!f.group.n || topic_group_is_exclusive(f.group)))
        replay_add(c, sub);
}

static void retained_hand_over(struct conn *c, struct bytes packets)
{
    struct cursor at = cursor_of(packets);
    struct subscribe_item item;
    struct subscribe sub;
    struct bytes packet;
    struct fault fault;
    struct frame f;
    while (c->settings->retain_available && frame_peek(at.p, cursor_left(&at), &f) == FRAME_OK &&
           cursor_bytes(&at, f.header_n + f.body_n, &packet) &&
           decode_subscribe(packet.p + f.header_n, f.body_n, c->version, &sub, &fault))
        while (subscribe_next(&sub, c->version, &item))
            filter_replay(c, &item);
}

static void reopen(struct tunnel *t, struct session *s, const struct hello *hello,
                   const struct message_reopen *h)
{
    struct conn *c = &t->conn;
    t->partition->reopened_ms = c->shard->now_ms;
    if (!s || s->connection != hello->connection || (!s->conn && !s->awaits_edge)) {
        bool is_taken_over = s && s->connection != hello->connection;
        conn_suspend(c);
        c->end = is_taken_over ? CONN_END_TAKEN_OVER : CONN_END_LOST;
        t->close_code = is_taken_over ? RC_SESSION_TAKEN_OVER : RC_UNSPECIFIED_ERROR;
        tunnel_finish(t);
        return;
    }
    if (s->conn)
        tunnel_drop(tunnel_of(s->conn));
    char id[LOG_ESCAPED_MAX];
    COUNT(c->shard, TUNNELS_REOPENED);
    LOG(c->shard->node->conf.log, LOG_DEBUG, "partition tunnel reopened client_id=\"%s\" passed=%llu",
        log_escape(id, session_id(s)), (unsigned long long)h->passed);
    if (hello->waited_ms) /* an edge of 0.3.0 does not say */
        login_order_note(s, hello->waited_ms);
    readers_hand_over(s, hello, h);
    connect_reopen(c, &hello->connect, s);
    if (s->q)
        queue_hand_over(s, h);
    retained_hand_over(c, h->subscribes);
    conn_on_writable(c);
    /* The states of more than a slice of sessions do not gather, because one turn seals them all. */
    t->partition->persist.urgent |= t->partition->persist.touched >= (uint32_t)slice_size(c->shard);
    c->out_waits = 1; /* the edge hears at once that the tunnel is open */
    conn_mark_dirty(c);
}

/* ---- a CONNECT ---- */

static void discard(struct tunnel *t, struct hello *hello)
{
    if (!connect_discard(&t->conn, &hello->connect))
        return;
    conn_suspend(&t->conn);
    tunnel_finish_discard(t, hello->client_id);
}

/* Only the edge has the password. One of an earlier release cannot check it, so the session waits for a login
 * at another node. */
static void verify_ask(struct tunnel *t, struct bytes verifier)
{
    struct shard *sh = t->conn.shard;
    if (t->end.peer != LINK_SELF && !(sh->partitions->links[t->end.peer].features & RPC_FEATURE_VERIFIERS)) {
        connect_refuse(&t->conn, RC_USE_ANOTHER_SERVER,
                       "The cluster is being upgraded: use another node, or try again");
        return;
    }
    SEND(sh, &t->end, verify, .verifier = verifier);
    tunnel_drop(t);
}

static void connect(struct tunnel *t, const struct session *s, struct hello *hello)
{
    const struct bytes verifier = verifier_to_check(s, &t->conn, &hello->connect);
    if (verifier.n) {
        verify_ask(t, verifier);
        return;
    }
    if (s && s->conn &&
        s->connection == hello->connection) /* the edge has lost this tunnel, and asks again */
        tunnel_drop(tunnel_of(s->conn));
    if (!s && !t->partition->has_room)
        connect_refuse(&t->conn, RC_QUOTA_EXCEEDED, "The cluster has no room for another session");
    else
        connect_accept(&t->conn, &hello->connect, &hello->connack, hello->connection);
}

/* Whether the session's last CONNECT came after this one. The client has then given this one up. */
static bool is_superseded(const struct session *s, const struct hello *hello)
{
    return s && s->connection != hello->connection &&
           login_is_superseded(s, hello->waited_ms, CONNECTS_APART_MS);
}

static struct tunnel *tunnel_new(struct partition *p, const struct hello *hello,
                                 const struct shard_message *m)
{
    struct tunnel *t = mem_alloc(sizeof *t);
    *t = (struct tunnel){.partition = p, .credit = TUNNEL_WINDOW_BYTES};
    list_init(&t->input);
    if (!hello_conn_init(p->shard, hello, t)) {
        free(t);
        return NULL;
    }
    t->conn.rx_ms -= hello->waited_ms; /* when the CONNECT came to the edge */
    p->source.tunnels++;
    t->generation = p->shard->partitions->links[m->peer].generation;
    list_push(&p->tunnels[m->peer], &t->link);
    list_push(&p->tunnels_busy, &t->busy_link);
    endpoint_accept(&p->shard->partitions->tunnels, &t->end, m);
    p->shard->connecting = hello->client_id;
    p->shard->connecting_user = hello->connect.username;
    TELL(p->shard, tunnel_opened, .conn = &t->conn, .client_id = hello->client_id);
    return t;
}

void tunnel_on_open(struct shard *sh, const struct shard_message *m)
{
    const bool is_reopen = m->kind == MESSAGE_REOPEN;
    struct hello hello;
    struct partition *p = partition_led(sh->partitions, is_reopen ? &m->reopen.to : &m->open.to);
    if (!p) {
        REPLY(sh, m, leader_reset, .is_unused = true);
        return;
    }
    if (endpoint_find(&sh->partitions->tunnels, m) ||
        !hello_read(&hello, is_reopen ? m->reopen.hello : m->open.hello))
        return;
    struct session *s = session_find_in(sh, p, hello.client_id);
    /* A request that is late must not end a newer connection. */
    bool is_late = !is_reopen && m->open.last_connection != (s ? s->connection : 0);
    is_late |= !is_reopen && s && session_has_end_to_report(s) && !partition_lead_check(p);
    struct tunnel *t = partition_has_id(p, hello.client_id) && !is_late ? tunnel_new(p, &hello, m) : NULL;
    if (!t)
        REPLY(sh, m, leader_reset, .is_unused = true);
    else if (is_reopen)
        reopen(t, s, &hello, &m->reopen);
    else if (is_superseded(s, &hello))
        login_refuse_superseded(&t->conn);
    else if (m->kind == MESSAGE_DISCARD)
        discard(t, &hello);
    else if (!memory_admits_connect(sh, m->open.hello.n))
        connect_refuse(&t->conn, RC_SERVER_BUSY, "The node has no memory for this packet");
    else
        connect(t, s, &hello);
    sh->connecting = bytes_of(NULL, 0);
    hello_fini(&hello);
}
