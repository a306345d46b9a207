/* SPDX-License-Identifier: Apache-2.0 */
/* Frames, links, leaders and time, each to the parts of this folder that it concerns. */
#include "node/core/partition/dispatch.h"

#include "node/core/backlog/consumer.h"
#include "node/core/history/erase.h"
#include "node/core/history/request.h"
#include "node/core/history/serve.h"
#include "node/core/history/space.h"
#include "node/core/partition/alone.h"
#include "node/core/partition/route_sync.h"
#include "node/core/partition/shared_filters.h"
#include "node/core/partition/slices.h"
#include "node/core/partition/tunnel/ask.h"
#include "node/core/partition/handover.h"
#include "node/core/session/blobs.h"
#include "node/core/backlog/groups.h"
#include "node/core/backlog/member.h"
#include "node/core/partition/acl_digests.h"
#include "node/core/partition/mirror/copies.h"
#include "node/core/partition/mirror/interim.h"
#include "node/core/partition/mirror/mirror.h"
#include "node/core/partition/mirror/takeover.h"
#include "node/core/partition/announce.h"
#include "node/core/partition/clock.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/partition/tunnel/edge_cache.h"
#include "node/core/partition/tunnel/edge_set.h"
#include "node/core/partition/tunnel/edge_spool.h"
#include "node/core/partition/tunnel/payload_budget.h"
#include "node/core/partition/tunnel/transfer.h"
#include "node/core/partition/import/flush.h"
#include "node/core/partition/import/import_in.h"
#include "node/core/partition/import/import_out.h"
#include "node/core/partition/import/pause.h"
#include "node/core/partition/partition.h"
#include "node/core/partition/stream/receipts.h"
#include "node/core/partition/stream/receiver.h"
#include "node/core/partition/stream/sender.h"
#include "node/core/partition/stream/unmatched.h"
#include "node/core/partition/tunnel/tunnel.h"
#include "node/core/refusals.h"
#include "node/core/roam/forward.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"
#include "proto/rpc/version.h"

#define each_led(p, sh)                                                        \
    for (uint32_t at_ = (sh)->number; at_ < (sh)->node->conf.partitions.count; \
         at_ += (sh)->node->conf.shards)                                       \
        for (struct partition *p = (sh)->partitions->led[at_]; p; p = NULL)

void partitions_init(struct shard *sh)
{
    struct partitions *all = sh->partitions = mem_zalloc(sizeof *all);
    all->links[LINK_SELF] = (struct peer_link){.peer = LINK_SELF,
                                               .state = PEER_LINK_UP,
                                               .features = RPC_FEATURES,
                                               .member = partition_member(&sh->node->conf.id)};
    source_init_local(&all->local, sh);
    unmatched_init(&all->local);
    all->awaits_routes = all->holds_tunnels = true;
    list_init(&all->receivers_due);
    edges_init(sh);
    transfers_init(sh);
    list_init(&all->listeners);
    endpoints_init(&all->send_queues);
    endpoints_init(&all->receivers);
    endpoints_init(&all->edges);
    endpoints_init(&all->tunnels);
    list_init(&all->flushes);
    list_init(&all->interims);
    importer_init(sh);
    shared_filters_init(sh);
    mirror_init(sh);
}

enum err partitions_load(struct shard *sh)
{
    enum err e = store_read_begin(sh->reader);
    if (e != OK)
        return e;
    clocks_load(sh, sh->reader);
    shared_filters_load(sh, sh->reader);
    e = source_load(&sh->partitions->local, sh->reader);
    if (e == OK)
        e = unmatched_load(&sh->partitions->local, sh->reader);
    store_read_end(sh->reader);
    return e;
}

void partitions_fini(struct shard *sh)
{
    struct partitions *all = sh->partitions;
    for (uint32_t i = 0; i < sh->node->conf.partitions.count; i++)
        partition_fini(sh, i);
    edges_fini(sh);
    transfers_fini(sh);
    importer_fini(sh);
    import_pause_fini(sh);
    mirror_fini(sh);
    interims_fini(sh);
    flushes_drop(sh, LINKS);
    unmatched_fini(&all->local);
    source_fini(&all->local);
    shared_filters_fini(sh);
    stream_marks_fini(sh, &all->marks);
    frames_post(sh);
    endpoints_fini(&all->send_queues);
    endpoints_fini(&all->receivers);
    endpoints_fini(&all->edges);
    endpoints_fini(&all->tunnels);
    free(all->forgotten);
    free(all);
    sh->partitions = NULL;
}

static void routes_await(struct shard *sh)
{
    const struct node *n = sh->node;
    bool is_late = sh->wall_ms >= shard_start_ms(sh) + n->conf.partitions.forward_ms;
    struct partitions *all = sh->partitions;
    const uint64_t unknown = partitions_unknown(all, &n->peers);
    const bool held_tunnels = all->holds_tunnels;
    if (!all->started_ms) /* before any client can subscribe, which may be before the first tick */
        all->started_ms = sh->now_ms;
    unmatched_update(&all->local);
    all->holds_tunnels = unknown & ~all->outage.is_local;
    if (held_tunnels && !all->holds_tunnels)
        each_led (p, sh)
            tunnels_resume(p);
    if (!all->awaits_routes || (unknown & ~(all->was_local | all->outage.is_unknown) && !is_late))
        return;
    all->awaits_routes = false;
    forward_resume(sh);
}

/* The partition has a new leader, or none. */
static void leader_change(struct shard *sh, uint32_t partition)
{
    routes_await(sh);
    importer_on_leader(sh, partition);
    import_pause_update(sh);
    mirror_on_leader(sh, partition);
    edges_on_leader(sh, partition);
    if (sh->groups)
        members_on_leader(sh, partition);
    source_on_leader(&sh->partitions->local, partition);
    each_led (p, sh)
        source_on_leader(&p->source, partition);
}

/* A leader that has given notice is gone by now, and no other one has come. */
static void pauses_end(struct shard *sh)
{
    for (uint32_t i = 0; i < sh->node->conf.partitions.count; i++) {
        struct leader *l = &sh->partitions->leaders[i];
        if (!l->paused_until_ms || sh->now_ms < l->paused_until_ms)
            continue;
        l->paused_until_ms = 0;
        l->has_resigned = true;
        leader_change(sh, i);
    }
}

void partitions_tick(struct shard *sh)
{
    pauses_end(sh);
    stale_routes_end(sh);
    if (sh->partitions->outage.is_alone)
        shared_filters_unload(sh);
    if (!sh->partitions->all_linked_ms || peers_get(&sh->node->peers.absent))
        sh->partitions->all_linked_ms = sh->now_ms;
    routes_await(sh);
    acl_digests_tick(sh);
    edges_tick(sh);
    payload_budget_tick(sh);
    importer_tick(sh);
    import_pause_update(sh);
    mirror_tick(sh);
    interims_tick(sh);
    flushes_tick(sh);
    source_tick(&sh->partitions->local);
    each_led (p, sh) {
        handover_tick(p);
        source_tick(&p->source);
        tunnels_on_room(p);
        announcer_tick(p);
        imports_tick_first(p);
        takeover_tick(p);
        receipts_tick(p);
        blobs_tick(sh, p);
    }
}

static void on_slice(struct shard *sh, void *unused)
{
    struct slices *s = &sh->partitions->slices;
    const uint64_t later = s->due & ~1ull << s->last;
    (void)unused;
    s->is_called = false;
    s->last = (uint32_t)__builtin_ctzll(later ? later : s->due);
    s->due &= ~(1ull << s->last);
    route_sync_step(sh, s->last);
    edges_step(sh, s->last);
    partition_step(sh, s->last);
}

static void slice_call(struct shard *sh)
{
    struct slices *s = &sh->partitions->slices;
    if (!s->due || s->is_called)
        return;
    s->is_called = true;
    shard_call(sh, sh->number, on_slice, NULL);
}

void partitions_end_turn(struct shard *sh)
{
    each_led (p, sh)
        partition_end_turn(p);
    if (!list_is_empty(&sh->dirty))
        return;
    each_led (p, sh) {
        asks_answer(p);
        partition_end_handover(p);
    }
    if (!list_is_empty(&sh->dirty))
        return;
    stream_receivers_answer(sh);
    if (unlikely(!list_is_empty(&sh->partitions->cached_in_use)))
        edge_cache_report(sh, CACHE_CHECKS_A_TURN);
    mirror_end_turn(sh);
    frames_post(sh);
    slice_call(sh);
}

uint64_t partitions_due_ms(const struct shard *sh)
{
    uint64_t due_ms = UINT64_MAX;
    each_led (p, sh)
        due_ms = p->next_check_ms && p->next_check_ms < due_ms && !p->persist.in_flight ? p->next_check_ms
                                                                                        : due_ms;
    return due_ms;
}

uint64_t partitions_outbox_count(const struct shard *sh)
{
    uint64_t n = sh->partitions->local.records;
    each_led (p, sh)
        n += p->source.records;
    return n;
}

static void member_forget(struct shard *sh, uint64_t member)
{
    struct partitions *all = sh->partitions;
    all->forgotten = mem_room(all->forgotten, all->forgotten_n, &all->forgotten_cap, sizeof *all->forgotten);
    all->forgotten[all->forgotten_n++] = member;
    each_led (p, sh)
        partition_forget(p, member);
}

/* An operator may forget a member that comes back all the same. */
static void member_remember(struct partitions *all, uint64_t member)
{
    for (uint32_t i = all->forgotten_n; i-- > 0;)
        if (all->forgotten[i] == member)
            all->forgotten[i] = all->forgotten[--all->forgotten_n];
}

/* Frames may be lost, so tunnels and streams have to be opened anew. */
static void endpoints_break(struct shard *sh, uint32_t peer)
{
    int32_t work = slice_size(sh);
    each_led (p, sh) {
        tunnels_on_break(p, peer);
        tunnels_drop_broken(p, &work);
    }
    stream_receivers_on_break(sh, peer);
    edges_on_break(sh);
    edge_cache_clear(sh, peer);
    transfers_on_break(sh, peer);
    source_on_break(&sh->partitions->local, peer);
    for (uint32_t i = 0; i < sh->node->conf.partitions.count; i++)
        if (sh->partitions->loading[i])
            source_on_break(&sh->partitions->loading[i]->source, peer);
    if (sh->groups)
        groups_on_break(sh, peer);
    importer_on_break(sh, peer);
    mirror_on_break(sh, peer);
    flushes_drop(sh, peer);
    each_led (p, sh) {
        source_on_break(&p->source, peer);
        announcer_on_break(p, peer);
        imports_on_break(p);
    }
}

void partitions_on_link(struct shard *sh, void *link)
{
    const struct peer_link now = *(struct peer_link *)link;
    struct partitions *all = sh->partitions;
    const uint32_t peer = now.peer;
    const struct peer_link before = all->links[peer];
    free(link);
    frames_post(sh); /* with the old generation */
    all->links[peer] = now;
    if (before.state == PEER_LINK_UP)
        all->linked_ms[peer] = sh->now_ms;
    if (now.state == PEER_LINK_UP && all->linked_ms[peer] &&
        (before.state != PEER_LINK_UP || now.generation != before.generation)) {
        all->stale = UINT64_MAX >> (PARTITIONS_MAX - sh->node->conf.partitions.count);
        all->relinked_ms = sh->now_ms;
    }
    member_remember(all, now.member);
    if (now.is_forgotten)
        member_forget(sh, now.member);
    if (now.generation != before.generation || now.member != before.member)
        acl_digests_on_break(sh, peer, before.member && now.member != before.member);
    if (now.generation != before.generation)
        endpoints_break(sh, peer);
    clocks_on_link(sh, peer);
    edges_try(sh);
    source_pump(&all->local);
    each_led (p, sh) {
        source_pump(&p->source);
        announcer_on_link(p, peer);
    }
}

void partitions_on_outage(struct shard *sh, void *outage)
{
    const bool was_alone = sh->partitions->outage.is_alone;
    sh->partitions->outage = *(struct partition_outage *)outage;
    if (sh->partitions->outage.is_alone != was_alone)
        (was_alone ? imports_unblock : imports_block)(sh);
    sh->partitions->was_local |= sh->partitions->outage.is_local;
    if (sh->number == 0)
        __atomic_store_n(&sh->node->peers.disk_wait_ms, sh->partitions->outage.disk_wait_ms,
                         __ATOMIC_RELAXED);
    free(outage);
    partitions_tick(sh);
}

static void on_leader(struct shard *sh, const struct leader *leader)
{
    const uint32_t partition = leader->lead.partition;
    sh->partitions->leaders[partition] = *leader;
    if (leader_link(sh, partition) != LINKS)
        sh->partitions->stale &= ~(1ull << partition);
    if (leader->paused_until_ms) /* MESSAGE_RESIGNED may overtake its last answers, so the endpoints stay */
        edges_on_notice(sh, partition);
    else
        leader_change(sh, partition);
    edges_note(sh, partition);
}

static void on_leader_mail(struct shard *sh, void *leader)
{
    on_leader(sh, leader);
    free(leader);
}

static void on_announcement(struct shard *sh, const struct shard_message *m)
{
    struct leader leader;
    const bool resigns = m->kind == MESSAGE_RESIGNED || m->kind == MESSAGE_RESIGNING;
    if (!(resigns ? resignation_take : announcement_take)(sh, m, &leader))
        return;
    on_leader(sh, &leader);
    for (uint32_t i = 0; i < sh->node->conf.shards; i++)
        if (i != sh->number)
            mail_push(sh, i,
                      &(struct mail){.kind = MAIL_CALL,
                                     .u.fn = on_leader_mail,
                                     .drop = free,
                                     .arg = mem_dup(&leader, sizeof leader)});
}

static void on_routes_ack(struct shard *sh, const struct shard_message *m)
{
    struct partition *p = sh->partitions->led[m->routes_ack.partition];
    if (p && p->lead.epoch == m->id)
        (m->kind == MESSAGE_ROUTES_ACK ? announcer_on_ack : announcer_on_fetch)(p, m);
}

/* A stream ends at such a message, because the answer to a later one would acknowledge it too. */
static void on_malformed(struct shard *sh, const struct shard_message *m)
{
    if (refusal_is_told(++sh->counters.v[C_SHARD_MALFORMED]))
        LOG(sh->node->conf.log, LOG_WARNING, "partition message not understood kind=%u peer=%u",
            (unsigned)m->kind, m->peer);
    if (m->kind == MESSAGE_PUBLISH || m->kind == MESSAGE_BLOB_PART)
        stream_refuse(sh, m);
}

static void (*const handlers[MESSAGE_KINDS])(struct shard *sh, const struct shard_message *m) = {
    [MESSAGE_ROUTES] = on_announcement,
    [MESSAGE_ROUTE_CHANGES] = on_announcement,
    [MESSAGE_ROUTES_ACK] = on_routes_ack,
    [MESSAGE_ROUTES_DIGEST] = on_announcement,
    [MESSAGE_ROUTES_FETCH] = on_routes_ack,
    [MESSAGE_ROUTES_PAGE] = on_announcement,
    [MESSAGE_ROUTES_END] = on_announcement,
    [MESSAGE_STREAM_OPEN] = stream_on_open,
    [MESSAGE_PUBLISH] = stream_on_publish,
    [MESSAGE_BLOB_PART] = stream_on_publish,
    [MESSAGE_BLOB_ACK] = stream_on_blob_ack,
    [MESSAGE_ANSWER] = stream_on_answer,
    [MESSAGE_STREAM_RESET] = stream_on_reset,
    [MESSAGE_ASK] = asks_on_message,
    [MESSAGE_OPEN] = tunnel_on_open,
    [MESSAGE_DISCARD] = tunnel_on_open,
    [MESSAGE_REOPEN] = tunnel_on_open,
    [MESSAGE_PACKET] = tunnel_on_message,
    [MESSAGE_END] = tunnel_on_message,
    [MESSAGE_EDGE_CREDIT] = tunnel_on_message,
    [MESSAGE_EDGE_RESET] = tunnel_on_message,
    [MESSAGE_NAMED] = edge_on_message,
    [MESSAGE_VERIFY] = edge_on_message,
    [MESSAGE_DISCARDED] = edge_on_message,
    [MESSAGE_PACKETS] = edge_on_message,
    [MESSAGE_SHARED_PUBLISH] = edge_on_shared_publish,
    [MESSAGE_PAYLOAD_PIECE] = edge_cache_on_piece,
    [MESSAGE_PAYLOAD_CREDIT] = transfers_on_credit,
    [MESSAGE_PAYLOAD_WRITTEN] = payload_budget_on_written,
    [MESSAGE_PAYLOAD_DROP] = edge_cache_on_drop,
    [MESSAGE_SPOOL] = edge_spool_add,
    [MESSAGE_SPOOLED] = payload_budget_on_spooled,
    [MESSAGE_CLOSE] = edge_on_message,
    [MESSAGE_LEADER_CREDIT] = edge_on_message,
    [MESSAGE_LEADER_RESET] = edge_on_message,
    [MESSAGE_IMPORT] = imports_on_piece,
    [MESSAGE_IMPORTS_DONE] = imports_on_done,
    [MESSAGE_IMPORTED] = importer_on_answer,
    [MESSAGE_FLUSH] = flush_on_ask,
    [MESSAGE_FLUSHED] = importer_on_flushed,
    [MESSAGE_MIRROR] = copies_on_piece,
    [MESSAGE_MIRRORED] = mirror_on_answer,
    [MESSAGE_RELEASE] = interim_on_release,
    [MESSAGE_JOIN] = consumer_on_message,
    [MESSAGE_JOB_DONE] = consumer_on_message,
    [MESSAGE_LEAVE] = consumer_on_message,
    [MESSAGE_JOB] = member_on_message,
    [MESSAGE_BACKLOG_RESET] = member_on_message,
    [MESSAGE_PACKET_PART] = tunnel_on_message,
    [MESSAGE_JUDGED] = tunnel_on_message,
    [MESSAGE_WITHHELD] = tunnel_on_message,
    [MESSAGE_ACL_DIGEST] = acl_digests_on_message,
    [MESSAGE_RESIGNED] = on_announcement,
    [MESSAGE_CLOCK] = clocks_on_message,
    [MESSAGE_JOB_QOS0] = member_on_message,
    [MESSAGE_RESIGNING] = on_announcement,
    [MESSAGE_NOTED] = handover_on_noted,
    [MESSAGE_SYNC] = asks_on_sync,
    [MESSAGE_SYNCED] = tunnel_on_message,
    [MESSAGE_INJECTED] = tunnel_on_message,
    [MESSAGE_RIGHTS] = tunnel_on_message,
    [MESSAGE_HISTORY_READ] = history_on_read,
    [MESSAGE_HISTORY_DELETE] = history_on_delete,
    [MESSAGE_HISTORY_PAGE] = history_on_page,
    [MESSAGE_HISTORY_ERASE] = history_on_erase,
    [MESSAGE_HISTORY_ERASED] = history_on_erased,
    [MESSAGE_HISTORY_SIZE] = history_on_size,
    [MESSAGE_READER_CHECK] = edge_on_reader_check,
    [MESSAGE_READER_VERDICT] = tunnel_on_message,
};

void partitions_on_frame(struct shard *sh, struct shard_frame *frame)
{
    struct shard_message m = {.peer = (uint8_t)frame->peer, .from = frame->from};
    for (struct cursor c = cursor_of(bytes_of(frame->body, frame->n)); message_take(&c, &m);) {
        if (!sh->partitions && (m.kind < MESSAGE_JOIN || m.peer != LINK_SELF))
            continue;
        if (message_decode(&m))
            handlers[m.kind](sh, &m);
        else
            on_malformed(sh, &m);
    }
    free(frame);
}
