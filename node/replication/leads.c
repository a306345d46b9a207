/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/leads.h"

#include "cluster/raft/rows_view.h"
#include "storage/walk.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { ENTRY_BYTES_MAX = MULTIRAFT_BATCH_BYTES_MAX / 2, PART_BYTES_MAX = 1 << 20, ROUND_MS_MAX = 50 };
static_assert(PARTITION_MESSAGE_BYTES_MAX + (512 << 10) < MULTIRAFT_BATCH_BYTES_MAX,
              "a chunk fits into an entry without pieces");

struct order {
    enum { ORDER_OPEN, ORDER_CLOSE, ORDER_STORED, ORDER_ROOM, ORDER_HAND_OVER } what;
    struct leadership lead;
    struct store *rows;
    enum rows_state rows_state;
    uint32_t batch_bytes;
    enum partition_room room;
    const struct leads *leads; /* a shard reads only the fields that never change */
};

static void order_send(struct order *o, void (*fn)(struct shard *sh, void *arg))
{
    o->leads->host->call(o->leads->ctx, o->lead.partition, fn, o);
}

void leads_call_drop(void *arg)
{
    struct order *o = arg;
    if (o->rows)
        store_close(o->rows);
    free(o);
}

static struct multiraft *raft_of(const struct leads *l)
{
    return l->host->raft(l->ctx);
}

/* On the shard's thread, in the turn after ORDER_STORED. A shard submits at the end of a turn, so the round
 * ends behind the partition's next batch. Otherwise that batch would just miss the next round. */
static void order_answer(struct shard *sh, void *arg)
{
    struct order *o = arg;
    (void)sh;
    o->leads->host->answered(o->leads->ctx, o->lead.partition);
    free(o);
}

/* On the shard's thread. */
static void order_run(struct shard *sh, void *arg)
{
    struct order *o = arg;
    switch (o->what) {
    case ORDER_OPEN:
        partition_open(sh, &o->lead, o->rows, o->rows_state, o->batch_bytes);
        break;
    case ORDER_CLOSE:
        partition_close(sh, &o->lead);
        break;
    case ORDER_STORED:
        partition_on_stored(sh, &o->lead);
        if (!o->leads->has_rounds)
            break;
        order_send(o, order_answer);
        return;
    case ORDER_ROOM:
        partition_set_room(sh, &o->lead, o->room);
        break;
    case ORDER_HAND_OVER:
        partition_hand_over(sh, &o->lead);
        break;
    }
    free(o);
}

static void order_post(struct leads *l, const struct order *o)
{
    struct order *own = mem_dup(o, sizeof *o);
    own->leads = l;
    order_send(own, order_run);
}

static void lead_close(struct leads *l, struct lead_slot *slot)
{
    if (slot->lead.epoch)
        order_post(l, &(struct order){.what = ORDER_CLOSE, .lead = slot->lead});
    rounds_on_close(&l->rounds, (uint32_t)(slot - l->of));
    entries_fini(&slot->entries);
    if (slot->rows)
        store_close(slot->rows);
    *slot = (struct lead_slot){0};
}

static struct lead_slot *slot_find(struct leads *l, const struct leadership *lead)
{
    struct lead_slot *slot = &l->of[lead->partition];
    return slot->lead.epoch == lead->epoch && slot->lead.group_id == lead->group_id ? slot : NULL;
}

void leads_resign(struct leads *l, const struct leadership *lead, enum err cause)
{
    struct lead_slot *slot = slot_find(l, lead);
    if (!slot)
        return;
    lead_close(l, slot);
    if (cause == OK)
        multiraft_hand_over(raft_of(l), lead->partition, lead->epoch);
    else if (cause == ERR_CORRUPT || cause == ERR_IO)
        multiraft_resign_damaged(raft_of(l), lead->partition, lead->epoch);
    else
        multiraft_resign(raft_of(l), lead->partition, lead->epoch);
}

/* Submits the next entry, or tells the shard that all are applied. */
static void entries_go_on(struct leads *l, struct lead_slot *slot)
{
    const struct leadership lead = slot->lead;
    slot->index = 0;
    enum err e = slot->is_put_off ? OK : entries_next(&slot->entries, PART_BYTES_MAX);
    if (e == ERR_NOTFOUND) {
        order_post(l, &(struct order){.what = slot->rows ? ORDER_OPEN : ORDER_STORED,
                                      .lead = lead,
                                      .rows = slot->rows,
                                      .rows_state = slot->rows_state,
                                      .batch_bytes = multiraft_window_bytes(raft_of(l))});
        entries_fini(&slot->entries);
        slot->rows = NULL;
        return;
    }
    if (e != OK) {
        leads_resign(l, &lead, e);
        return;
    }
    struct store_batch *entry = &slot->entries.entry;
    e = multiraft_submit(raft_of(l), lead.partition, lead.epoch, entry, &slot->index);
    slot->is_put_off = e == ERR_AGAIN;
    if (slot->is_put_off)
        return;
    if (e == OK || e == ERR_CLOSED) { /* MULTIRAFT_STEP_DOWN follows */
        store_batch_fini(entry);
        return;
    }
    LOG(l->log, LOG_ERROR, "partition batch refused partition=%u bytes=%zu error=\"%s\"", lead.partition,
        entry->n, err_name(e));
    leads_resign(l, &lead, e);
}

/* Goes round, so that each large entry gets its turn. */
static void put_off_submit(struct leads *l)
{
    const uint32_t first = l->put_off_next;
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        struct lead_slot *slot = &l->of[(first + i) % PARTITIONS_MAX];
        if (!slot->is_put_off)
            continue;
        entries_go_on(l, slot);
        l->put_off_next = slot->is_put_off ? l->put_off_next : first + i + 1;
    }
}

static void lead_open(struct leads *l, const struct multiraft_event *event)
{
    const struct leadership lead = {event->group, event->group_id, event->index};
    struct lead_slot *slot = &l->of[event->group];
    lead_close(l, slot);
    const enum multiraft_rows known = multiraft_rows_state(raft_of(l), event->group);
    const enum rows_state state = known == MULTIRAFT_ROWS_REPAIRED  ? ROWS_REPAIRED
                                  : known == MULTIRAFT_ROWS_WAITING ? ROWS_WAITING
                                                                    : ROWS_UNCHECKED;
    *slot = (struct lead_slot){.lead = lead, .rows_state = state, .room = PARTITION_HAS_ROOM};
    enum err e = rows_view_new(&slot->rows, l->host->file(l->ctx), event->group);
    if (e == OK && state != ROWS_UNCHECKED)
        rows_view_set_compared(slot->rows);
    entries_of_rows(&slot->entries, slot->rows);
    if (e == OK)
        entries_go_on(l, slot);
    else
        leads_resign(l, &lead, e);
}

/* Linked nodes have founded the partition twice. Rows that cannot be read may have sessions. */
static void superseded_end(struct leads *l, const struct multiraft_event *event)
{
    struct store *rows = NULL;
    struct store_walk w = {.table = STORE_SESSIONS};
    bool is_empty = rows_view_new(&rows, l->host->file(l->ctx), event->group) == OK &&
                    store_look_begin(&w.reader, rows) == OK;
    if (is_empty) {
        is_empty = !store_walk_next(&w) && w.result == ERR_NOTFOUND;
        store_look_end(w.reader);
    }
    store_close(rows);
    if (!is_empty || multiraft_discard(raft_of(l), event->group, event->index) != OK)
        LOG(l->log, LOG_ERROR,
            "partition superseded partition=%u what=\"its sessions are kept, and not served\"", event->group);
}

static enum partition_room partition_room_of(const struct multiraft *raft, uint32_t partition)
{
    if (multiraft_has_room(raft, partition))
        return PARTITION_HAS_ROOM;
    return multiraft_is_majority_full(raft, partition) ? PARTITION_IS_FULL : PARTITION_AWAITS_ROOM;
}

static void room_tell(struct leads *l, struct lead_slot *slot)
{
    if (!slot->lead.epoch || slot->rows)
        return;
    const enum partition_room room = partition_room_of(raft_of(l), slot->lead.partition);
    if (room == slot->room)
        return;
    slot->room = room;
    order_post(l, &(struct order){.what = ORDER_ROOM, .lead = slot->lead, .room = room});
}

void leads_on_event(struct leads *l, const struct multiraft_event *event)
{
    struct lead_slot *slot = &l->of[event->group];
    switch (event->kind) {
    case MULTIRAFT_LEAD:
        lead_open(l, event);
        break;
    case MULTIRAFT_APPLIED:
        room_tell(l, slot); /* before the next batch: in one tick, a quick disk can fill the reserve */
        put_off_submit(l);
        if (slot->index && event->index >= slot->index)
            entries_go_on(l, slot);
        break;
    case MULTIRAFT_SUPERSEDED:
        superseded_end(l, event);
        break;
    case MULTIRAFT_HAND_OVER:
        if (slot->lead.epoch && !slot->rows)
            order_post(l, &(struct order){.what = ORDER_HAND_OVER, .lead = slot->lead});
        else /* no shard has the partition */
            multiraft_hand_over(raft_of(l), event->group, event->index);
        break;
    case MULTIRAFT_STEP_DOWN:
        lead_close(l, slot);
        break;
    case MULTIRAFT_SET_ASIDE:
    case MULTIRAFT_REBUILD:
        leads_close(l);
        break;
    }
}

void leads_submit(struct leads *l, const struct leadership *lead, struct store_batch *batch)
{
    struct lead_slot *slot = slot_find(l, lead);
    if (!slot)
        return;
    CHECK(!lead_slot_is_busy(slot)); /* a partition has one batch in flight */
    entries_of_batch(&slot->entries, batch, ENTRY_BYTES_MAX);
    if (l->has_rounds)
        rounds_on_batch(&l->rounds, lead->partition);
    else
        entries_go_on(l, slot);
}

void leads_on_answered(struct leads *l, uint32_t partition)
{
    if (!l->of[partition].index) /* after a timeout, the partition may be in a later round already */
        rounds_on_applied(&l->rounds, partition);
}

/* When a round ends because a leadership does, its deadline begins the next one. */
void leads_flush(struct leads *l, uint64_t now_ms)
{
    if (now_ms >= l->round_until_ms)
        rounds_on_timeout(&l->rounds);
    const uint64_t due = rounds_begin(&l->rounds);
    if (due || !l->rounds.running)
        l->round_until_ms = due ? now_ms + ROUND_MS_MAX : 0;
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++)
        if (due >> i & 1)
            entries_go_on(l, &l->of[i]);
}

void leads_tell_room(struct leads *l)
{
    put_off_submit(l);
    for (struct lead_slot *slot = l->of; slot < l->of + PARTITIONS_MAX; slot++)
        room_tell(l, slot);
}

void leads_close(struct leads *l)
{
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++)
        lead_close(l, &l->of[i]);
}
