/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/sim/raft/sim.h"

#include <inttypes.h>

enum { SILENCE_MS = 4000 }; /* after which a link to a machine without power is closed */

enum packet_kind { PACKET_FRAME, PACKET_UP, PACKET_DOWN };

struct packet {
    struct packet *next;
    enum packet_kind kind;
    uint32_t connection;
    uint64_t due_ms;
    uint32_t n;
    uint8_t bytes[];
};

/* The connection between two nodes, by the lower number first. */
static struct connection {
    uint32_t number;    /* 0: none */
    uint64_t silent_ms; /* since one side has lost power; 0: it has not */
} connections[NODES_MAX][NODES_MAX];
static uint32_t connections_made;

static struct connection *connection_of(const struct node *a, const struct node *b)
{
    return a->number < b->number ? &connections[a->number][b->number] : &connections[b->number][a->number];
}

static struct node *node_of(uint64_t member)
{
    return &world.nodes[(member & 0xff) - 1];
}

static struct packet *push(struct node *from, struct node *to, enum packet_kind kind, uint32_t n)
{
    struct queue *q = &to->inbox[from->number];
    struct packet *p = mem_alloc(sizeof *p + n);
    *p = (struct packet){NULL, kind, connection_of(from, to)->number,
                         world.now_ms + 1 + random_below(world.latency_ms), n};
    *(q->last ? &q->last->next : &q->first) = p;
    q->last = p;
    q->bytes += n;
    if (p->due_ms < to->due_ms)
        to->due_ms = p->due_ms;
    return p;
}

static struct packet *pop(struct queue *q)
{
    struct packet *p = q->first;
    q->first = p->next;
    q->last = q->first ? q->last : NULL;
    q->bytes -= p->n;
    return p;
}

static void queue_clear(struct queue *q)
{
    while (q->first)
        free(pop(q));
}

static enum link_fault fault_of(const struct node *from, const struct node *to)
{
    return to->link_fault_until_ms[from->number] > world.now_ms ? to->link_fault[from->number] : LINK_SOUND;
}

/* ---- frames ---- */

/* Whether a frame carries a step whose interruption is rare by chance. */
static bool is_delicate(const RaftFrame *frame)
{
    for (size_t i = 0; i < frame->n_messages; i++) {
        const RaftMessage *m = frame->messages[i];
        if (m->body_case == RAFT_MESSAGE__BODY_APPEND) {
            if (m->append->n_entries && m->append->entries[0]->kind != ENTRY_BATCH)
                return true;
        } else if (m->body_case == RAFT_MESSAGE__BODY_PIECE) {
            if (m->piece->last_index)
                return true;
        } else if (m->body_case == RAFT_MESSAGE__BODY_VOTE_RESULT) {
            if (m->vote_result->is_granted && !m->vote_result->is_pre_vote)
                return true;
        } else if (m->body_case == RAFT_MESSAGE__BODY_TIMEOUT_NOW ||
                   m->body_case == RAFT_MESSAGE__BODY_ENDED) {
            return true;
        }
    }
    return false;
}

static void frame_trace(const struct node *from, const struct node *to, const RaftFrame *frame)
{
    for (size_t i = 0; i < frame->n_messages; i++) {
        const RaftMessage *m = frame->messages[i];
        uint64_t a = 0, b = 0;
        if (m->body_case == RAFT_MESSAGE__BODY_APPEND)
            a = m->append->prev_index, b = m->append->n_entries;
        else if (m->body_case == RAFT_MESSAGE__BODY_APPEND_RESULT)
            a = m->append_result->last_index, b = m->append_result->rejected;
        else if (m->body_case == RAFT_MESSAGE__BODY_VOTE)
            a = m->vote->last_index, b = m->vote->is_pre_vote;
        else if (m->body_case == RAFT_MESSAGE__BODY_VOTE_RESULT)
            a = m->vote_result->is_granted, b = m->vote_result->is_pre_vote;
        else if (m->body_case == RAFT_MESSAGE__BODY_PIECE)
            a = m->piece->number, b = m->piece->last_index;
        trace("n%u -> n%u group=%u id=%04x term=%" PRIu64 " %s %" PRIu64 " %" PRIu64, from->number,
              to->number, m->group, (unsigned)(m->group_id >> 48), m->term,
              protobuf_c_message_descriptor_get_field(&raft_message__descriptor, m->body_case)->name, a, b);
    }
}

void net_send(void *node, uint64_t member, struct bytes head, struct bytes body)
{
    static struct buffer whole;
    struct node *from = node, *to = node_of(member);
    whole.n = 0;
    buffer_put(&whole, head);
    buffer_put(&whole, body);
    RaftFrame *frame = raft_frame__unpack(NULL, whole.n, whole.p);
    EXPECT(frame);
    world.frames++;
    if (world.is_tracing)
        frame_trace(from, to, frame);
    oracle_on_frame(from, frame);
    for (size_t i = 0; to->piece_ms && i < frame->n_messages; i++) {
        if (frame->messages[i]->body_case == RAFT_MESSAGE__BODY_PIECE)
            to->stalled_until_ms =
                (to->stalled_until_ms > world.now_ms ? to->stalled_until_ms : world.now_ms) + to->piece_ms;
    }
    if (world.trap_percent && is_delicate(frame) && random_below(100) < world.trap_percent) {
        uint32_t trap = random_below(3);
        from->is_doomed |= trap != 0;
        if (trap != 1)
            net_cut(from, to, LINK_DROPS, 1 + random_below(1500));
    }
    raft_frame__free_unpacked(frame, NULL);
    uint32_t connection = connection_of(from, to)->number;
    if (to->raft && connection && connection == from->connection[to->number] &&
        fault_of(from, to) != LINK_DROPS)
        bytes_put(push(from, to, PACKET_FRAME, (uint32_t)whole.n)->bytes, buffer_bytes(&whole));
}

size_t net_backlog(void *node, uint64_t member)
{
    return node_of(member)->inbox[((struct node *)node)->number].bytes;
}

static uint64_t queue_due_ms(const struct node *n, uint32_t from)
{
    const struct packet *p = n->inbox[from].first;
    if (!p)
        return UINT64_MAX;
    bool is_held = n->link_fault[from] == LINK_HOLDS && n->link_fault_until_ms[from] > p->due_ms;
    return is_held ? n->link_fault_until_ms[from] : p->due_ms;
}

uint64_t net_due_ms(const struct node *n)
{
    uint64_t due = UINT64_MAX;
    for (uint32_t i = 0; i < world.nodes_n; i++)
        due = queue_due_ms(n, i) < due ? queue_due_ms(n, i) : due;
    return due;
}

void net_deliver(struct node *n)
{
    for (uint32_t i = 0; i < world.nodes_n; i++) {
        while (queue_due_ms(n, i) <= world.now_ms) {
            struct packet *p = pop(&n->inbox[i]);
            uint64_t member = world.nodes[i].member;
            if (p->kind != PACKET_FRAME) {
                n->connection[i] = p->kind == PACKET_UP ? p->connection : 0;
                multiraft_on_link(n->raft, member, p->kind == PACKET_UP, world.now_ms);
            } else if (!multiraft_on_frame(n->raft, member, bytes_of(p->bytes, p->n), world.now_ms)) {
                fail("n%u refuses a frame of n%u", n->number, i);
            }
            free(p);
        }
    }
}

/* ---- links ---- */

void net_reset(struct node *a, struct node *b)
{
    struct node *ends[] = {a, b};
    if (a == b || !connection_of(a, b)->number)
        return;
    *connection_of(a, b) = (struct connection){0};
    for (int i = 0; i < 2; i++) {
        if (random_below(2))
            queue_clear(&ends[i]->inbox[ends[!i]->number]);
        if (ends[i]->raft)
            push(ends[!i], ends[i], PACKET_DOWN, 0);
    }
}

void net_on_death(struct node *n, enum death how)
{
    for (struct node *other = world.nodes; other < world.nodes + world.nodes_n; other++) {
        if (how == DEATH_KILL)
            net_reset(n, other);
        else if (other != n)
            connection_of(n, other)->silent_ms = world.now_ms;
        queue_clear(&n->inbox[other->number]);
        n->connection[other->number] = 0;
    }
}

static void link_update(struct node *a, struct node *b)
{
    struct connection *c = connection_of(a, b);
    bool can_connect = a->raft && b->raft && peer_by_member(a->raft, b->member) &&
                       peer_by_member(b->raft, a->member) && fault_of(a, b) == LINK_SOUND &&
                       fault_of(b, a) == LINK_SOUND;
    if (c->number && c->silent_ms && (can_connect || world.now_ms - c->silent_ms >= SILENCE_MS))
        net_reset(a, b);
    if (c->number || !can_connect)
        return;
    *c = (struct connection){.number = ++connections_made};
    push(a, b, PACKET_UP, 0);
    push(b, a, PACKET_UP, 0);
}

void net_update(void)
{
    for (struct node *a = world.nodes; a < world.nodes + world.nodes_n; a++) {
        for (struct node *b = a + 1; b < world.nodes + world.nodes_n; b++)
            link_update(a, b);
    }
}

void net_cut(struct node *from, struct node *to, enum link_fault fault, uint64_t ms)
{
    if (ms)
        trace("n%u -> n%u %s for %" PRIu64 " ms", from->number, to->number,
              fault == LINK_HOLDS ? "holds" : "drops", ms);
    to->link_fault[from->number] = fault;
    to->link_fault_until_ms[from->number] = world.now_ms + ms;
    to->due_ms = world.now_ms;
}

void net_partition(uint32_t side, uint64_t ms)
{
    enum link_fault fault = random_below(2) ? LINK_HOLDS : LINK_DROPS;
    for (struct node *a = world.nodes; a < world.nodes + world.nodes_n; a++) {
        for (struct node *b = world.nodes; b < world.nodes + world.nodes_n; b++) {
            if ((side >> a->number & 1) != (side >> b->number & 1))
                net_cut(a, b, fault, ms);
        }
    }
}

void net_fini(void)
{
    memset(connections, 0, sizeof connections);
    connections_made = 0;
}
