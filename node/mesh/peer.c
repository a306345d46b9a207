/* SPDX-License-Identifier: Apache-2.0 */
#include "node/mesh/mesh_i.h"

#include "node/core/roam/old_debts.h"
#include "node/core/note.h"
#include "node/mesh/own_store.h"
#include "node/mesh/peer_stores.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdio.h>
#include <stdlib.h>

enum { REDIAL_PAUSE_MS = 100, START_MS = 200, MEET_MS = 3000 };

/* What becomes of the other nodes: made known, linked, silent, dead, back, forgotten. */

const char *peer_name(const struct peer *p)
{
    return p->name[0] ? p->name : "?";
}

struct peer *peer_find(struct mesh *m, const struct node_id *id)
{
    for (uint32_t i = 0; i < m->peers_end; i++) {
        if (m->peers[i] && node_id_eq(&m->peers[i]->id, id))
            return m->peers[i];
    }
    return NULL;
}

static void set_absent(struct mesh *m, const struct peer *p, bool is_absent)
{
    uint64_t bit = 1ull << p->number;
    if (is_absent)
        __atomic_or_fetch(&m->view->absent, bit, __ATOMIC_RELEASE);
    else
        __atomic_and_fetch(&m->view->absent, ~bit, __ATOMIC_RELEASE);
}

static void member_changed(struct mesh *m)
{
    __atomic_add_fetch(&m->view->member_changes, 1, __ATOMIC_RELEASE);
}

static struct peer *peer_new(struct mesh *m, uint32_t number, const struct node_id *id)
{
    struct peer *p = m->peers[number] = mem_zalloc(sizeof *p);
    m->peers_end = number < m->peers_end ? m->peers_end : number + 1;
    p->number = number;
    p->id = *id;
    m->view->ids[number] = *id;
    peers_bit_set(&m->view->members, number, true);
    p->traffic_before = link_traffic_of(m->node, number);
    p->is_dead = true; /* until SWIM or a link says otherwise */
    p->is_bare = true;
    p->slot = p->slot_load = SLOT_NONE;
    p->waits_end = &p->waits;
    set_absent(m, p, true);
    p->link_ms = m->wall_ms;
    p->unlinked_ms = m->now_ms;
    p->dial_wait_ms = m->conf.redial_ms;
    link_init(&p->link, m->conf.ring_bytes_max);
    return p;
}

struct peer *peer_get(struct mesh *m, const struct node_id *id)
{
    struct peer *p = peer_find(m, id);
    if (p)
        return p;
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        if (m->peers[i])
            continue;
        p = peer_new(m, i, id);
        routes_sync_away(m, p);
        return p;
    }
    LOG(m->conf.log, LOG_ERROR, "cluster more than %d other nodes", PEERS_MAX);
    return NULL;
}

/* ---- remembered over restarts --------------------------------------------------------------------- */

/* Makes CONNECTs wait for a peer that may hold their client ids, see peers_meet_step(). */
static void peer_miss(struct mesh *m, struct peer *p)
{
    if (!p->is_missed)
        __atomic_add_fetch(&m->view->missed, 1, __ATOMIC_RELEASE);
    p->is_missed = true;
}

void peers_recall(struct mesh *m)
{
    for (uint32_t i = 0; i < PEERS_MAX; i++) {
        const struct roster_entry *e = node_roster(m->node, i);
        if (node_id_is_zero(&e->id))
            continue;
        struct peer *p = peer_new(m, i, &e->id);
        p->noted = *e;
        p->addr = e->addr;
        memcpy(p->name, e->name, sizeof p->name);
        members_remember(m->members, &e->id, e->epoch, &e->addr, e->name);
        p->is_bare = e->is_bare;
        routes_sync_away(m, p);
        p->is_known = true;
        peer_miss(m, p);
    }
    m->awaits_contact = m->conf.has_seeds && !m->view->missed;
    if (m->awaits_contact)
        __atomic_add_fetch(&m->view->missed, 1, __ATOMIC_RELEASE);
}

void peers_contact(struct mesh *m)
{
    if (m->awaits_contact)
        __atomic_sub_fetch(&m->view->missed, 1, __ATOMIC_RELEASE);
    m->awaits_contact = false;
}

static void peer_met(struct mesh *m, struct peer *p)
{
    if (p->is_missed)
        __atomic_sub_fetch(&m->view->missed, 1, __ATOMIC_RELEASE);
    p->is_missed = false;
}

void peers_meet_step(struct mesh *m)
{
    if (!m->view->missed || m->now_ms - m->start_ms < MEET_MS)
        return;
    peers_contact(m);
    for (uint32_t i = 0; i < m->peers_end; i++)
        if (m->peers[i])
            peer_met(m, m->peers[i]);
}

void peer_note(struct mesh *m, struct peer *p)
{
    struct roster_entry e;
    memset(&e, 0, sizeof e); /* padding is compared as well */
    e.id = p->id;
    e.epoch = p->epoch ? p->epoch : p->noted.epoch;
    e.addr = p->addr;
    e.number = p->number;
    e.is_bare = p->is_bare || p->features & RPC_FEATURE_PARTITIONS;
    e.reads_format_2 = p->version ? p->features & RPC_FEATURE_FORMAT_2 : p->noted.reads_format_2;
    e.runs_0_4 = p->version ? rpc_features_have_0_4(p->features)
                            : p->noted.runs_0_4 || peers_need_0_4(m->view); /* else it gets no link */
    e.is_seen_before_0_4 = p->version ? !e.runs_0_4 : p->noted.is_seen_before_0_4;
    e.has_owner_kinds = p->version ? p->features & RPC_FEATURE_OWNER_KINDS : p->noted.has_owner_kinds;
    e.has_other_acl = peers_has_other_acl(m->view, p->number);
    if (!e.epoch) /* for the shards, this bit is set before the next one, and cleared after it */
        peers_bit_set(&m->view->never_linked, p->number, true);
    peers_bit_set(&m->view->trusting_prefixes, p->number, roster_entry_may_trust_prefixes(&e));
    peers_bit_set(&m->view->never_linked, p->number, !e.epoch);
    peers_set_formats(m->view, p->number, e.reads_format_2, e.runs_0_4);
    peers_bit_set(&m->view->seen_before_0_4, p->number, e.is_seen_before_0_4);
    snprintf(e.name, sizeof e.name, "%s", p->name);
    if (memcmp(&e, &p->noted, sizeof e) == 0)
        return;
    p->noted = e;
    mesh_call(m, 0, roster_put, free, mem_dup(&e, sizeof e));
}

void peer_free(struct mesh *m, struct peer *p)
{
    m->peers[p->number] = NULL;
    peers_bit_set(&m->view->members, p->number, false);
    member_changed(m);
    peers_set_formats(m->view, p->number, true, true);
    peers_bit_set(&m->view->seen_before_0_4, p->number, false);
    peers_bit_set(&m->view->trusting_prefixes, p->number, false);
    peers_bit_set(&m->view->never_linked, p->number, false);
    set_absent(m, p, false);
    peer_met(m, p);
    forward_drop(p);
    link_fini(&p->link);
    free(p->runs);
    holds_free(p);
    free(p);
}

/* ---- for the question why a message has not arrived ----------------------------------------------- */

struct link_note {
    enum journal_what what;
    uint32_t peer;
    bool has_text;
    char text[JOURNAL_TEXT_MAX + 1];
};

static void on_link_note(struct shard *sh, void *arg)
{
    struct link_note *n = arg;
    note_link(sh, n->what, n->peer, n->has_text ? n->text : NULL);
    free(n);
}

/* Into the journal of one shard, for those of a node are read together. text NULL: the event's own. */
static void journal_tell(struct mesh *m, const struct peer *p, enum journal_what what, const char *text)
{
    struct link_note *n = mem_zalloc(sizeof *n);
    n->what = what;
    n->peer = p->number;
    n->has_text = text != NULL;
    snprintf(n->text, sizeof n->text, "%s", text ? text : "");
    mesh_call(m, 0, on_link_note, free, n);
}

/* ---- who lives ------------------------------------------------------------------------------------ */

static void live_update(struct mesh *m)
{
    uint32_t n = 0;
    m->live[n++] = m->conf.id;
    for (uint32_t i = 0; i < m->peers_end; i++) {
        if (peer_is_live(m->peers[i]))
            m->live[n++] = m->peers[i]->id;
    }
    m->live_n = n;
    __atomic_store_n(&m->view->count, n - 1, __ATOMIC_RELEASE);
    ids_on_membership(m);
}

static void peer_live(struct mesh *m, struct peer *p)
{
    if (!p->is_dead)
        return;
    p->is_dead = false;
    routes_sync_back(m, p);
    __atomic_or_fetch(&m->view->live, 1ull << p->number, __ATOMIC_RELEASE);
    LOG(m->conf.log, LOG_NOTICE, "cluster member up node=%s", peer_name(p));
    live_update(m);
}

void peer_on_dead(struct mesh *m, struct peer *p, const char *why)
{
    if (p->is_dead)
        return;
    p->is_dead = true;
    __atomic_and_fetch(&m->view->live, ~(1ull << p->number), __ATOMIC_RELEASE);
    LOG(m->conf.log, LOG_WARNING, "cluster member down node=%s why=\"%s\"", peer_name(p), why);
    if (p->wire)
        wire_close(p->wire, "the member is dead");
    routes_sync_away(m, p);
    peer_note(m, p);
    journal_tell(m, p, JOURNAL_NODE_GIVEN_UP, why);
    /* The next conversation begins anew. */
    p->leave_ms = 0;
    forward_count_dropped(m, p);
    link_fini(&p->link);
    link_init(&p->link, m->conf.ring_bytes_max);
    forward_give_up(m, p);
    peer_room_update(m, p);
    p->runs_n = 0;
    p->life++;
    live_update(m);
    ids_on_dead(m, p);
    wills_on_dead(m, p);
    member_changed(m);
    shard_frames_on_link(m, p, false);
}

/* ---- conversations -------------------------------------------------------------------------------- */

void peer_on_reset(struct mesh *m, struct peer *p)
{
    MESH_COUNT(m, LINK_RESETS);
    p->life++;
    p->runs_n = 0;
    routes_sync_start(m, p);
    forward_give_up(m, p);
    ids_on_reset(m, p);
    wills_on_reset(m, p);
    retained_on_reset(m, p);
    bans_on_reset(m, p);
    commands_on_reset(m, p);
    push_pull_send(m, p, RPC_PUSH_PULL);
    p->push_pull_ms = m->now_ms + m->conf.members.push_pull_ms;
}

/* A partition is never silent: who was away, for how long, and what applied meanwhile. */
static void partition_note(struct mesh *m, const struct peer *p)
{
    uint64_t away_ms = m->now_ms - p->unlinked_ms;
    if (!dial_expects(m, p) || !p->epoch)
        return;
    m->partitions++;
    MESH_COUNT(m, PARTITIONS);
    snprintf(m->last_partition, sizeof m->last_partition,
             "%.48s came back after %llu s; both sides went on, the newer connection and the newer retained "
             "message win",
             peer_name(p), (unsigned long long)(away_ms / 1000));
    LOG(m->conf.log, LOG_WARNING, "cluster partition healed node=%s away_s=%llu policy=available",
        peer_name(p), (unsigned long long)(away_ms / 1000));
}

static const char *link_text(const struct peer *p, enum link_resume how, bool has_gap)
{
    if (!p->was_linked)
        return "For the first time";
    if (p->is_dead)
        return "Its clean sessions have missed what was published meanwhile";
    if (has_gap)
        return "It took this node for dead: clean sessions may have missed messages";
    return how == LINK_RESET ? "It has started again: what waited for its clean sessions is lost" : NULL;
}

/* Both nodes have run on, but one has taken the other for dead. A node that has stalled learns of it only
 * here. */
static void link_gap_note(struct mesh *m, struct peer *p)
{
    p->last_gap = __atomic_add_fetch(&m->view->link_changes, 1, __ATOMIC_RELEASE);
    MESH_COUNT(m, LINK_GAPS);
    LOG(m->conf.log, LOG_WARNING,
        "cluster link gap node=%s what=\"clean sessions here may have missed its messages\"", peer_name(p));
}

void peer_on_link(struct mesh *m, struct peer *p, struct wire *w, enum link_resume how)
{
    bool is_same_life = p->epoch == w->peer_epoch;
    const bool has_gap = how == LINK_RESET && p->was_linked && is_same_life;
    journal_tell(m, p, JOURNAL_LINK_UP, link_text(p, how, has_gap));
    if (p->is_dead && p->was_linked && is_same_life)
        partition_note(m, p);
    set_absent(m, p, false);
    __atomic_add_fetch(&m->view->link_changes, 1, __ATOMIC_RELAXED);
    p->wire = w;
    p->epoch = w->peer_epoch;
    p->start = w->peer_start;
    p->version = w->version;
    p->features = w->features;
    p->is_bare = p->features & RPC_FEATURE_PARTITIONS;
    p->was_linked = true;
    p->link_ms = m->wall_ms;
    p->dial_wait_ms = m->conf.redial_ms;
    p->leave_ms = 0;
    m->had_contact = true;
    own_store_on_link(m, p);
    peers_contact(m);
    peer_live(m, p);
    if (has_gap)
        link_gap_note(m, p);
    peer_met(m, p);
    peer_note(m, p);
    members_set_reachable(m->members, &p->id, true);
    admin_on_link(m, p);
    member_changed(m);
    shard_frames_on_link(m, p, how == LINK_RESUMED);
    LOG(m->conf.log, LOG_NOTICE, "cluster link up node=%s version=%u", peer_name(p), p->version);
}

void peer_on_unlink(struct mesh *m, struct peer *p, const char *why)
{
    set_absent(m, p, true);
    p->wire = NULL;
    link_detach(&p->link);
    peer_stores_save(m);
    forward_on_unlink(m, p);
    __atomic_add_fetch(&m->view->link_changes, 1, __ATOMIC_RELAXED);
    p->link_ms = m->wall_ms;
    /* When both sides called at once, the other side ended this connection for one whose greeting is on its
     * way: another call would end that one too, and so on. */
    p->unlinked_ms = m->now_ms;
    p->dial_ms = m->now_ms + REDIAL_PAUSE_MS;
    snprintf(p->link_why, sizeof p->link_why, "%s", why);
    members_set_reachable(m->members, &p->id, false);
    journal_tell(m, p, JOURNAL_LINK_DOWN, why);
    shard_frames_on_link(m, p, true);
    LOG(m->conf.log, LOG_NOTICE, "cluster link down node=%s why=\"%s\"", peer_name(p), why);
}

void peer_mark_dirty(struct mesh *m, struct peer *p)
{
    if (p->wire && list_is_empty(&p->wire->dirty_link))
        list_push(&m->dirty, &p->wire->dirty_link);
}

void peer_send(struct mesh *m, struct peer *p, enum rpc_op op, struct bytes body)
{
    if (!peer_is_live(p))
        return;
    struct frame_buf *f = frame_buf_new(body.n);
    bytes_put(frame_buf_body(f), body);
    frame_buf_seal(f, op, body.n);
    link_push(&p->link, f);
    peer_mark_dirty(m, p);
}

/* ---- full and congested links --------------------------------------------------------------------- */

static void on_room(struct shard *sh, void *arg)
{
    (void)arg;
    forward_resume(sh);
}

void peer_room_update(struct mesh *m, struct peer *p)
{
    enum link_room room = p->is_dead ? LINK_OPEN : link_room(&p->link);
    uint64_t bit = 1ull << p->number;
    if (room == p->room)
        return;
    if (room == LINK_OPEN)
        __atomic_and_fetch(&m->view->congested, ~bit, __ATOMIC_RELEASE);
    else
        __atomic_or_fetch(&m->view->congested, bit, __ATOMIC_RELEASE);
    if (room == LINK_FULL)
        __atomic_or_fetch(&m->view->full, bit, __ATOMIC_RELEASE);
    else
        __atomic_and_fetch(&m->view->full, ~bit, __ATOMIC_RELEASE);
    for (uint32_t i = 0; i < m->shards_n && room == LINK_OPEN; i++)
        mesh_call(m, i, on_room, NULL, NULL);
    p->room = (uint8_t)room;
}

/* ---- what SWIM says ------------------------------------------------------------------------------- */

static void peer_take_attributes(struct peer *p, const struct member *mb)
{
    p->addr = mb->addr;
    memcpy(p->name, mb->name, sizeof p->name);
}

/* It goes on for a moment, longer on a busy machine, and answers what it has. */
static void peer_on_left(struct mesh *m, struct peer *p)
{
    if (!p->wire || !p->waits) {
        peer_on_dead(m, p, "left");
        return;
    }
    p->leave_ms = m->now_ms + m->conf.forward_ms;
}

void peer_leave_step(struct mesh *m, struct peer *p)
{
    if (p->leave_ms && (!p->wire || !p->waits || m->now_ms >= p->leave_ms))
        peer_on_dead(m, p, "left");
}

static void peer_on_forgotten(struct mesh *m, struct peer *p)
{
    peer_on_dead(m, p, "forgotten");
    p->is_forgotten = true;
    shard_frames_on_link(m, p, false);
    retained_on_forgotten(m, p);
    wills_on_forgotten(m, p);
    routes_sync_off(m, p);
    mesh_call(m, 0, old_debts_forget, free, mem_dup(&p->id, sizeof p->id));
    mesh_call(m, 0, roster_del, free, mem_dup(&p->noted, sizeof p->noted));
    peer_free(m, p);
}

static void on_event(struct mesh *m, const struct member_event *e)
{
    if (node_id_eq(&e->member.id, &m->conf.id))
        return;
    struct peer *p = peer_get(m, &e->member.id);
    if (!p)
        return;
    peer_take_attributes(p, &e->member);
    if (e->kind != MEMBER_EVENT_FORGOTTEN)
        peer_note(m, p);
    switch (e->kind) {
    case MEMBER_EVENT_JOINED:
        if (!p->was_linked && m->now_ms - m->start_ms < MEET_MS)
            peer_miss(m, p);
        p->dial_ms = m->now_ms + START_MS;
        break;
    case MEMBER_EVENT_UPDATED: /* who has just started calls the others itself */
        p->dial_ms = m->now_ms + START_MS;
        break;
    case MEMBER_EVENT_SUSPECT:
        LOG(m->conf.log, LOG_NOTICE, "cluster member suspect node=%s why=\"%s\"", peer_name(p),
            e->member.why ? e->member.why : "");
        break;
    case MEMBER_EVENT_ALIVE:
        break;
    case MEMBER_EVENT_DEAD:
        peer_on_dead(m, p, e->member.why ? e->member.why : "dead");
        break;
    case MEMBER_EVENT_LEFT:
        peer_on_left(m, p);
        break;
    case MEMBER_EVENT_FORGOTTEN:
        peer_on_forgotten(m, p);
        break;
    }
}

void peers_work_events(struct mesh *m)
{
    struct member_event e;
    while (members_event_take(m->members, &e))
        on_event(m, &e);
}
