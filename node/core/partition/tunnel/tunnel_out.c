/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/tunnel/tunnel_out.h"

#include <stdlib.h>
#include <sys/uio.h>

#include "node/core/partition/tunnel/tunnel_unread.h"
#include "node/core/partition/tunnel/transfer.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

enum { IOV_COUNT = 16 };

/* A PUBLISH in the output whose payload goes as a reference. */
struct shared_publish {
    struct list link;
    struct transfer_ref ref;
    uint64_t before_n;              /* bytes of other packets since the previous one */
    uint64_t passed_before, passed; /* see struct message_packets: without and with this PUBLISH */
    uint32_t head_n;
    uint8_t grantors;
};

bool tunnel_is_broken(const struct tunnel *t)
{
    return t->generation != t->conn.shard->partitions->links[t->end.peer].generation ||
           t->partition->failure != OK;
}

struct tunnel_payloads *tunnel_payloads_get(struct tunnel *t)
{
    if (!t->payloads) {
        t->payloads = mem_zalloc(sizeof *t->payloads);
        t->payloads->tunnel = t;
        list_init(&t->payloads->publishes);
        list_init(&t->payloads->wait_link);
        list_init(&t->payloads->unread_link);
    }
    return t->payloads;
}

static void shared_publish_free(struct shared_publish *p)
{
    transfer_ref_fini(&p->ref);
    list_del(&p->link);
    free(p);
}

void tunnel_payloads_free(struct tunnel *t)
{
    if (!t->payloads)
        return;
    list_each_safe (l, &t->payloads->publishes)
        shared_publish_free(container_of(l, struct shared_publish, link));
    tunnel_unread_forget(t);
    free(t->payloads);
    t->payloads = NULL;
}

/* The next leader gives new messages the numbers from `reserved` on, so none of these may count as passed.
 * left_out: how many of the last messages do not count either. */
static uint64_t queue_passed(const struct sendq *q, unsigned left_out)
{
    uint64_t end = !q ? 0 : q->sent - left_out < q->reserved ? q->sent - left_out : q->reserved;
    return end ? end - 1 : 0;
}

bool tunnel_shares(const struct tunnel *t, uint32_t payload_n)
{
    const struct shard *sh = t->conn.shard;
    const uint32_t min = sh->node->conf.partitions.payloads.shared_bytes_min;
    return min && payload_n >= min && t->conn.is_delegated &&
           sh->partitions->links[t->end.peer].features & RPC_FEATURE_SHARED_PAYLOADS;
}

void tunnel_share(struct tunnel *t, struct msg *m, uint32_t packet_n, unsigned qos)
{
    struct tunnel_payloads *all = tunnel_payloads_get(t);
    const struct session *s = t->conn.session;
    struct shared_publish *p = mem_alloc(sizeof *p);
    *p = (struct shared_publish){.ref.conn = &t->conn,
                                 .before_n = outbuf_bytes(&t->conn.out) - packet_n - all->listed_bytes,
                                 .passed_before = queue_passed(s->q, qos != 0),
                                 .passed = queue_passed(s->q, 0),
                                 .head_n = packet_n - m->payload_n,
                                 .grantors = s->grantors};
    transfer_ref_init(&p->ref, &t->end, m, qos);
    list_push(&all->publishes, &p->link);
    all->listed_bytes = outbuf_bytes(&t->conn.out);
    all->exempt_bytes += m->payload_n;
    all->has_turn = false;
}

bool tunnel_delays(const struct tunnel *t, uint64_t seq)
{
    return t->payloads && t->payloads->listed_bytes && t->credit > 0 &&
           seq > container_of(t->payloads->publishes.next, struct shared_publish, link)->passed_before;
}

/* Moves the first n bytes of the output into the end of a message. */
static void out_move(struct tunnel *t, uint64_t n, uint8_t *message_end)
{
    struct conn *c = &t->conn;
    struct iovec iov[IOV_COUNT];
    t->credit -= (int64_t)n;
    t->has_sent = true;
    for (uint8_t *at = message_end - n; at < message_end;) {
        const uint8_t *begin = at;
        const int count = outbuf_iov(&c->out, iov, IOV_COUNT);
        CHECK(count > 0);
        for (int i = 0; i < count; i++) {
            const size_t left = (size_t)(message_end - at);
            at = bytes_put(at, bytes_of(iov[i].iov_base, iov[i].iov_len < left ? iov[i].iov_len : left));
        }
        outbuf_consume(&c->out, &c->shard->outpool, (size_t)(at - begin));
    }
}

/* The packets before the PUBLISH do not wait for its transfer: the edge has deadlines for a CONNACK, and for
 * the first message of a reopened tunnel. The rest of the output may have retained messages. */
static bool shared_publish_send(struct tunnel *t, struct shared_publish *p)
{
    struct shard *sh = t->conn.shard;
    struct transfer *x = p->ref.transfer;
    const uint32_t payload_n = x->msg->payload_n;
    struct message_packets m = {true, p->grantors, p->passed_before, bytes_of(NULL, p->before_n)};
    if (p->before_n || !t->has_sent)
        out_move(t, p->before_n, message_packets_put(endpoint_frame(sh, &t->end), t->end.id, &m));
    t->payloads->listed_bytes -= p->before_n;
    p->before_n = 0;
    /* A leader that hands over has no time for the window, and QoS 0 in its output would be lost. */
    if (!transfer_send(sh, x, t->is_closing || t->partition->handover.stage == HANDOVER_DRAINING))
        return false;
    m.passed = p->passed;
    m.packets.n = x->end.id ? p->head_n : p->head_n + payload_n;
    if (x->end.id) {
        out_move(t, m.packets.n, SEND(sh, &t->end, shared_publish, .head = m, .payload = x->end.id));
        outbuf_consume(&t->conn.out, &sh->outpool, payload_n);
        t->credit -= payload_n;
        x->refs_sent++;
    } else {
        out_move(t, m.packets.n, message_packets_put(endpoint_frame(sh, &t->end), t->end.id, &m));
    }
    t->payloads->listed_bytes -= p->head_n + payload_n;
    shared_publish_free(p);
    return true;
}

static bool shared_publishes_send(struct tunnel *t)
{
    list_each_safe (l, &t->payloads->publishes)
        if (!shared_publish_send(t, container_of(l, struct shared_publish, link)))
            return false;
    return true;
}

bool tunnel_out_send(struct tunnel *t)
{
    const struct conn *c = &t->conn;
    if (unlikely(t->payloads != NULL) && !shared_publishes_send(t))
        return false;
    const uint64_t n = outbuf_bytes(&c->out);
    t->told_retained = c->replay != NULL;
    out_move(t, n,
             SEND(c->shard, &t->end, packets, .has_more_retained = t->told_retained,
                  .grantors = c->is_delegated ? c->session->grantors : 0,
                  .passed = queue_passed(c->session->q, 0), .packets = bytes_of(NULL, n)));
    return true;
}

/* No payload is transferred for a client that has left its edge. */
void tunnel_out_close(struct tunnel *t)
{
    const bool has_shared = t->payloads && t->payloads->listed_bytes;
    if (has_shared && !t->conn_end)
        shared_publishes_send(t);
    const uint64_t n = has_shared && t->conn_end ? 0 : outbuf_bytes(&t->conn.out);
    out_move(t, n,
             SEND(t->conn.shard, &t->end, close, .reason = t->close_code, .conn_end = t->conn.end,
                  .packets = bytes_of(NULL, n)));
}
