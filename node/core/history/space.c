/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/space.h"

#include "node/core/history/shares.h"
#include "node/core/history/state.h"
#include "node/core/partition/alone.h"
#include "node/core/partition/message.h"
#include "node/core/queue/budget.h"

/* A history that has begun to run waits so long for the sizes of the others, before it gives way. */
enum { SIZES_PATIENCE_MS = 10000 };
/* A history may grow by an eighth and by so many bytes before it tells its size out of turn. */
enum { UNTOLD_BYTES = 256 << 10 };

/* ---- sizes ---- */

void history_on_size(struct shard *sh, const struct shard_message *m)
{
    history_note(sh, m->history_size.name, HISTORY_FACT_SIZE)->bytes = m->history_size.bytes;
}

/* Returns the places of the other histories that are defined or have told their size, a bit each. */
static uint64_t other_places(const struct shard *sh, struct bytes name)
{
    const struct histories *all = sh->histories;
    uint64_t places = 0;
    for (uint32_t i = 0; i < sh->settings->histories_n; i++)
        places |= 1ull << history_place(sh, bytes_str(sh->settings->histories[i].name));
    for (uint32_t i = 0; i < all->notes_n; i++)
        if (sh->now_ms < all->notes[i].until_ms[HISTORY_FACT_SIZE])
            places |= 1ull << history_place(sh, bytes_str(all->notes[i].name));
    return places & ~(1ull << history_place(sh, name));
}

void history_size_tell(struct history *h)
{
    struct shard *sh = h->session->shard;
    const uint64_t bytes = h->session->q->queued_bytes;
    h->told_bytes = bytes;
    history_note(sh, history_name(h), HISTORY_FACT_SIZE)->bytes = bytes;
    for (uint64_t places = other_places(sh, history_name(h)); places; places &= places - 1) {
        const uint8_t place = (uint8_t)__builtin_ctzll(places);
        const uint32_t peer = node_is_alone(sh) ? LINK_SELF : leader_link(sh, place);
        const struct endpoint to = {.id = 1, .peer = (uint8_t)peer, .to = place};
        if (peer != LINKS && link_has_0_5(sh, peer))
            SEND(sh, &to, history_size, .name = history_name(h), .bytes = bytes);
    }
}

void history_growth_tell(struct history *h)
{
    if (h->session->q->queued_bytes > h->told_bytes + h->told_bytes / 8 + UNTOLD_BYTES)
        history_size_tell(h);
}

static bool sizes_are_known(const struct shard *sh)
{
    for (uint32_t i = 0; i < sh->settings->histories_n; i++)
        if (!history_is_noted(sh, bytes_str(sh->settings->histories[i].name), HISTORY_FACT_SIZE))
            return false;
    return true;
}

/* Lists the sizes of the histories in this node's store, and returns their number. */
static uint32_t sizes_list(const struct shard *sh, uint64_t absent_places, uint64_t *out)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < sh->histories->notes_n; i++) {
        const struct history_note *note = &sh->histories->notes[i];
        if (sh->now_ms < note->until_ms[HISTORY_FACT_SIZE] &&
            !(absent_places >> history_place(sh, bytes_str(note->name)) & 1))
            out[n++] = note->bytes;
    }
    return n;
}

/* ---- shares ---- */

/* Long queues may use half of the margin that histories leave, and no history shrinks for that. */
static uint64_t used_beside_queues(const struct shard *sh, uint64_t used, uint64_t usable)
{
    const uint64_t half_margin = history_half_margin(usable);
    const uint64_t excess =
        queue_budget_used(sh, node_is_alone(sh) ? QUEUE_POOL_LOCAL_STORE : QUEUE_POOL_REPLICATED_STORE);
    const uint64_t ignored = excess < half_margin ? excess : half_margin;
    return ignored < used ? used - ignored : 0;
}

/* A replicated history goes by the capacity of a majority, so no single node's disk deletes its messages. */
static void share_update(struct history *h, const struct store_space *space)
{
    const struct shard *sh = h->session->shard;
    const struct partition *p = session_partition(h->session);
    const uint32_t place = history_place(sh, history_name(h));
    const uint64_t usable =
        p && space->majority_bytes[place] ? space->majority_bytes[place] : space->usable_bytes;
    const uint64_t bytes = h->session->q->queued_bytes;
    uint64_t *sizes = mem_alloc(sizeof *sizes * sh->histories->notes_n);
    const struct history_store store = {
        .sizes = sizes,
        .n = sizes_list(sh, space->absent_partitions & ~(1ull << place), sizes),
        .used_bytes = used_beside_queues(sh, space->used_bytes, usable),
        .usable_bytes = usable,
        .is_replicated = p != NULL,
        .is_full = p && p->is_full};
    const uint64_t grown = bytes + history_half_margin(usable);
    h->space_bytes = history_share(&store, bytes);
    h->begun_ms = h->begun_ms ? h->begun_ms : sh->now_ms;
    if (h->space_bytes < grown && sh->now_ms < h->begun_ms + SIZES_PATIENCE_MS && !sizes_are_known(sh))
        h->space_bytes = grown;
    free(sizes);
}

void histories_share_space(struct shard *sh)
{
    const struct store_space space = store_space_get(&sh->node->conf.space, node_is_alone(sh));
    list_each (l, &sh->histories->all) {
        struct history *h = container_of(l, struct history, link);
        if (history_is_running(h))
            history_size_tell(h);
    }
    list_each (l, &sh->histories->all) {
        struct history *h = container_of(l, struct history, link);
        if (space.usable_bytes && history_is_running(h))
            share_update(h, &space);
    }
}
