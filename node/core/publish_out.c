/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/publish_out.h"

#include "node/core/conn_i.h"
#include "node/core/history/reader_filter.h"
#include "node/core/memory/pressure.h"
#include "node/core/partition/tunnel/tunnel_unread.h"
#include "node/core/partition/tunnel/tunnel_out.h"
#include "node/core/mount.h"
#include "node/core/note.h"
#include "node/core/publication.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/kit/memory_budget.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    ALIAS_SLOTS_MAX = 32,
    ALIAS_TOPIC_MIN = 8,       /* shorter topics gain nothing */
    OUT_BUDGET = 256 << 20,    /* of one shard; beyond it a blocked reader may keep only OUT_FLOOR */
    OUT_LARGE = 4,             /* messages that may wait for a blocked reader whatever their size */
    SHARED_MAX = 256 << 10,    /* a larger payload is referenced where it is */
    SHARED_PAYLOAD_MIN = 512,  /* a smaller one is copied behind a header that is the receiver's own */
    OUT_UNBLOCKED_FACTOR = 16, /* a turn's worth before the socket has even been asked */
};

static bool out_is_over_budget(const struct conn *c)
{
    return c->shard->outpool.bytes > memory_budget_of_worker(OUT_BUDGET);
}

bool conn_has_room_beyond(const struct conn *c)
{
    uint64_t n = outbuf_bytes(&c->out);
    uint64_t max = c->settings->outbuf_bytes_max;
    if (!memory_admits(c->shard, n))
        return false;
    if (!c->write_blocked)
        return n < max * OUT_UNBLOCKED_FACTOR;
    return !out_is_over_budget(c) && n < max;
}

bool conn_has_room_for(const struct conn *c, uint32_t payload_n)
{
    const uint64_t n = outbuf_bytes(&c->out);
    if (out_is_over_budget(c) || !memory_admits(c->shard, n))
        return false;
    /* A blocked reader has copies of the small payloads, and references to the large ones. */
    if (payload_n < OUTBUF_REF_MIN)
        return c->write_blocked && n - c->out.seg_bytes < c->settings->outbuf_bytes_max;
    return n < (uint64_t)OUT_LARGE * payload_n;
}

/* ---- topic aliases towards the client ------------------------------------------------------------- */

/* Direct-mapped: a topic has one place, the newest wins it, and the place's number is the alias. */
struct alias_out {
    uint32_t n;
    struct {
        uint64_t hash;
        uint32_t topic_n;
        char *topic;
    } v[];
};

void alias_out_free(struct alias_out *a)
{
    for (uint32_t i = 0; a && i < a->n; i++)
        free(a->v[i].topic);
    free(a);
}

/* Sets o->alias, and empties o->topic when the client knows it already. */
static void alias_use(struct shard *sh, struct conn *c, struct publish_out *o)
{
    if (o->topic.n < ALIAS_TOPIC_MIN)
        return;
    if (!c->alias_out) {
        uint32_t n = c->alias_out_max < ALIAS_SLOTS_MAX ? c->alias_out_max : ALIAS_SLOTS_MAX;
        c->alias_out = mem_zalloc(sizeof *c->alias_out + n * sizeof c->alias_out->v[0]);
        c->alias_out->n = n;
    }
    struct alias_out *a = c->alias_out;
    uint64_t h = routes_hash(sh->node->routes, o->topic);
    uint32_t at = (uint32_t)(h % a->n);
    o->alias = (uint16_t)(at + 1); /* [MQTT-3.3.2-8, MQTT-3.3.2-11] */
    if (a->v[at].hash == h && a->v[at].topic_n == o->topic.n &&
        memcmp(a->v[at].topic, o->topic.p, o->topic.n) == 0) {
        o->topic.n = 0;
        return;
    }
    free(a->v[at].topic);
    a->v[at].hash = h;
    a->v[at].topic_n = o->topic.n;
    a->v[at].topic = mem_dup(o->topic.p, o->topic.n);
}

/* ---- forms ---------------------------------------------------------------------------------------- */

static struct publish_out out_of(const struct publication *p)
{
    struct publish_out o = {.topic = p->m.topic, .props = p->m.props, .payload = p->m.payload};
    o.has_expiry = p->m.has_expiry;
    o.expiry_s = p->m.expiry_s;
    return o;
}

/* The bytes of a form; encodes it when it is the first time. */
static const uint8_t *form_encode(struct shard *sh, struct publication *p, unsigned form, uint32_t *n)
{
    struct encoder *e = &sh->encoder;
    if (!(p->encoded >> form & 1)) {
        struct publish_out o = out_of(p);
        enum mqtt_version v = form & FORM_V5 ? MQTT_V5 : MQTT_V311;
        o.qos = form & FORM_QOS ? 1 : 0;
        o.packet_id = o.qos; /* each receiver's is put over it */
        uint32_t size = publish_size(v, &o);
        if (!size)
            return NULL;
        if (e->cap[form] < size) {
            free(e->buf[form]);
            e->cap[form] = size * 2;
            e->buf[form] = mem_alloc(e->cap[form]);
        }
        bytes_put(encode_publish_head(e->buf[form], v, &o), o.payload);
        e->n[form] = size;
        p->encoded |= (uint8_t)(1u << form);
    }
    *n = e->n[form];
    return e->buf[form];
}

static inline const uint8_t *form_get(struct shard *sh, struct publication *p, unsigned form, uint32_t *n)
{
    if (p->raw_form != form || !p->raw.n)
        return form_encode(sh, p, form, n);
    *n = p->raw.n;
    return p->raw.p;
}

static inline void count_for_conn(struct shard *sh, struct conn *c, const struct publication *p, uint32_t n,
                                  const struct publish_how *how)
{
    TELL(sh, delivered, .conn = c, .message = p, .qos = how->qos, .packet_id = how->packet_id);
    c->send_packets++;
    c->send_bytes += n;
    if (list_is_empty(&c->dirty_link)) {
        list_push(&sh->dirty, &c->dirty_link);
        traffic_advance(&c->traffic, sh->now_ms);
    }
    c->traffic.current[TRAFFIC_OUT]++;
}

static inline void count_out(struct shard *sh, struct conn *c, const struct publication *p, uint32_t n,
                             const struct publish_how *how)
{
    count_for_conn(sh, c, p, n, how);
    sh->counters.v[C_BYTES_SENT] += n;
    COUNT(sh, PACKETS_SENT);
    COUNT(sh, PUBLISH_SENT);
    COUNT(sh, MESSAGES_SENT);
    sh->counters.v[C_MESSAGES_QOS0_SENT + how->qos]++;
}

static void __attribute__((cold, noinline))
drop_too_large(struct shard *sh, struct conn *c, const struct publication *p)
{
    COUNT(sh, DROPPED_TOO_LARGE);
    note_drop(c->session, p, JOURNAL_TOO_LARGE);
}

static inline bool is_too_large(const struct conn *c, uint32_t n)
{
    return !n || (c->packet_size_max && n > c->packet_size_max);
}

/* Can it be sent from where the worker has read it? Who is behind has a copy: the place is needed again. */
static inline bool is_in_input(const struct shard *sh, const struct conn *c, const struct publication *p)
{
    const struct outshare *in = sh->outpool.input;
    return in && p->m.payload.n >= OUTBUF_INPUT_MIN && !p->is_for_many &&
           ((!c->write_blocked && !c->out_held) || (in->is_lasting && p->m.payload.n >= OUTBUF_REF_MIN)) &&
           outshare_has(in, p->m.payload);
}

static inline struct publish_out out_for(struct shard *sh, const struct conn *c, const struct publication *p,
                                         const struct publish_how *how)
{
    struct publish_out o = out_of(p);
    o.qos = how->qos;
    o.packet_id = how->packet_id;
    o.dup = how->dup;
    o.retain = how->retain;
    o.subscription_ids = how->ids;
    o.subscription_ids_n = how->ids_n;
    if (unlikely(c->is_mounted)) {
        o.topic = mount_off(c->session->mount, mount_presence_off(c->session, o.topic));
        o.props = mount_props_off(sh, c->session->mount, o.props);
    }
    return o;
}

bool conn_takes_size(const struct conn *c, const struct publication *p, const struct publish_how *how)
{
    const struct publish_out o = out_for(c->shard, c, p, how);
    return !is_too_large(c, publish_size(c->version, &o));
}

static void __attribute__((cold, noinline)) reader_mark_put(uint8_t *head, const uint8_t *end)
{
    struct frame f;
    CHECK(frame_peek(head, (size_t)(end - head), &f) == FRAME_OK);
    head[f.header_n + 2] = READER_TUNNEL_MARK;
}

/* For this receiver alone. */
static bool publish_own(struct shard *sh, struct conn *c, struct publication *p,
                        const struct publish_how *how)
{
    struct publish_out o = out_for(sh, c, p, how);
    uint32_t size = publish_size(c->version, &o);
    if (unlikely(is_too_large(c, size))) {
        drop_too_large(sh, c, p);
        return false;
    }
    /* The alias costs three bytes before it saves any. */
    if (c->version == MQTT_V5 && c->alias_out_max &&
        (!c->packet_size_max || size + 3 <= c->packet_size_max)) {
        alias_use(sh, c, &o);
        size = publish_size(c->version, &o);
    }
    const bool is_shared =
        unlikely(o.payload.n >= OUTBUF_REF_MIN) && c->is_tunnel && tunnel_shares(tunnel_of(c), o.payload.n);
    bool is_there = !is_shared && is_in_input(sh, c, p);
    struct msg *m = !is_there && o.payload.n >= OUTBUF_REF_MIN ? publication_msg(sh, p) : NULL;
    uint8_t *head = outbuf_reserve(&c->out, &sh->outpool, is_there || m ? size - o.payload.n : size);
    uint8_t *b = encode_publish_head(head, c->version, &o);
    if (unlikely(how->is_of_history) && c->is_delegated)
        reader_mark_put(head, b);
    outbuf_commit(&c->out, is_there || m ? b : bytes_put(b, o.payload));
    if (is_there)
        outbuf_push_input(&c->out, &sh->outpool, o.payload);
    else if (m)
        outbuf_push_payload(&c->out, m);
    if (likely(!c->is_delegated)) {
        count_out(sh, c, p, size, how);
        return true;
    }
    if (is_shared && m)
        tunnel_share(tunnel_of(c), m, size, how->qos);
    if (tunnel_unread_bytes(tunnel_of(c)) >= EDGE_CREDIT_BYTES)
        tunnel_unread_charge(tunnel_of(c));
    count_for_conn(sh, c, p, size, how);
    plain_counter_add(&sh->partitions->traffic[tunnel_of(c)->end.peer].sent, 1);
    return true;
}

/* Its own flags and packet id stand in the packet at b. */
static void stamp(uint8_t *b, uint32_t n, const struct publication *p, const struct publish_how *how)
{
    b[0] = (uint8_t)(PACKET_PUBLISH << 4 | how->dup << 3 | how->qos << 1 | how->retain);
    if (how->qos) {
        struct frame f;
        CHECK(frame_peek(b, n, &f) == FRAME_OK);
        be16_put(b + f.header_n + 2 + p->m.topic.n, how->packet_id);
    }
}

/* All of the packet that stands before its payload, with the receiver's own flags and id. How many bytes. */
static uint32_t head_put(struct shard *sh, struct conn *c, const struct publication *p,
                         const struct publish_how *how, struct bytes packet)
{
    uint32_t head_n = packet.n - p->m.payload.n;
    uint8_t *b = outbuf_reserve(&c->out, &sh->outpool, head_n);
    memcpy(b, packet.p, head_n);
    stamp(b, packet.n, p, how);
    outbuf_commit(&c->out, b + head_n);
    return head_n;
}

/* The packet goes out as it came, from where it was read. */
static bool publish_input(struct shard *sh, struct conn *c, struct publication *p,
                          const struct publish_how *how)
{
    struct bytes raw = p->raw;
    if (unlikely(is_too_large(c, raw.n))) {
        drop_too_large(sh, c, p);
        return false;
    }
    if (how->qos | how->retain | how->dup || raw.p[0] != PACKET_PUBLISH << 4) {
        uint32_t head_n = head_put(sh, c, p, how, raw);
        raw = bytes_of(raw.p + head_n, raw.n - head_n);
    }
    outbuf_push_input(&c->out, &sh->outpool, raw);
    count_out(sh, c, p, p->raw.n, how);
    return true;
}

/* The form is written once for all who get it. A packet with nothing of the receiver's own is shared whole,
 * else its payload. */
static bool publish_shared(struct shard *sh, struct conn *c, struct publication *p,
                           const struct publish_how *how, unsigned form)
{
    struct encoder *e = &sh->encoder;
    uint32_t n;
    if (!(p->shared >> form & 1)) {
        const uint8_t *b = form_get(sh, p, form, &n);
        if (unlikely(!b || is_too_large(c, n))) {
            drop_too_large(sh, c, p);
            return false;
        }
        e->shared[form].in = outpool_share(&sh->outpool, bytes_of(b, n), &e->shared[form].at);
        e->shared[form].in->b[e->shared[form].at] = PACKET_PUBLISH << 4;
        e->shared[form].n = n;
        p->shared |= (uint8_t)(1u << form);
    }
    struct outshare *in = e->shared[form].in;
    uint32_t at = e->shared[form].at, head_n = 0;
    n = e->shared[form].n;
    if (unlikely(is_too_large(c, n))) {
        drop_too_large(sh, c, p);
        return false;
    }
    if (how->qos | how->retain | how->dup)
        head_n = head_put(sh, c, p, how, bytes_of(in->b + at, n));
    outbuf_push_share(&c->out, in, at + head_n, n - head_n);
    count_out(sh, c, p, n, how);
    return true;
}

/* A reader that is behind has copies, and what waits for its CONNACK to be said may be taken back. */
static inline bool may_share(const struct conn *c, const struct publication *p, const struct publish_how *how)
{
    return p->is_for_many && !c->write_blocked && !c->out_held && p->m.payload.n <= SHARED_MAX &&
           (!(how->qos | how->retain | how->dup) || p->m.payload.n >= SHARED_PAYLOAD_MIN);
}

bool conn_publish(struct shard *sh, struct conn *c, struct publication *p, const struct publish_how *how)
{
    unsigned v5 = c->version == MQTT_V5 ? FORM_V5 : 0, kind = v5 | (how->qos ? FORM_QOS : 0);
    if (unlikely(c->own_form || (v5 && how->ids_n)))
        return publish_own(sh, c, p, how);
    if (p->is_for_many && may_share(c, p, how))
        return publish_shared(sh, c, p, how, kind);
    if (p->m.payload.n >= OUTBUF_INPUT_MIN) {
        bool is_there = is_in_input(sh, c, p);
        if (is_there && p->raw.n && p->raw_form == kind)
            return publish_input(sh, c, p, how);
        if (is_there || p->m.payload.n >= OUTBUF_REF_MIN)
            return publish_own(sh, c, p, how);
    }
    uint32_t n;
    const uint8_t *form = form_get(sh, p, kind, &n);
    if (unlikely(!form || is_too_large(c, n))) {
        drop_too_large(sh, c, p);
        return false;
    }
    uint8_t *b = outbuf_reserve(&c->out, &sh->outpool, n);
    memcpy(b, form, n);
    stamp(b, n, p, how);
    outbuf_commit(&c->out, b + n);
    count_out(sh, c, p, n, how);
    return true;
}

void conn_pubrel(struct conn *c, uint16_t packet_id, enum reason code)
{
    struct shard *sh = c->shard;
    uint8_t *b = outbuf_reserve(&c->out, &sh->outpool, ENCODE_SMALL_MAX);
    uint8_t *end =
        encode_ack(b, c->version, PACKET_PUBREL, packet_id, code,
                   code && c->problem_info ? "No message is in flight under this Packet Identifier" : NULL,
                   c->packet_size_max);
    outbuf_commit(&c->out, end);
    conn_sent(c, bytes_of(b, (size_t)(end - b)));
}
