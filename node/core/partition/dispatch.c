/* SPDX-License-Identifier: Apache-2.0 */
/* Frames, links, leaders and time, each to the parts of this folder that it concerns. */
#include "node/core/partition/dispatch.h"

#include <stdlib.h>

#include "node/core/partition/announce.h"
#include "node/core/partition/clock.h"
#include "node/core/partition/edge.h"
#include "node/core/partition/flush.h"
#include "node/core/partition/import_in.h"
#include "node/core/partition/import_out.h"
#include "node/core/partition/partition.h"
#include "node/core/partition/stream_in.h"
#include "node/core/partition/stream_out.h"
#include "node/core/partition/tunnel.h"
#include "node/core/roam/forward.h"
#include "node/core/shard_i.h"
#include "proto/base/mem.h"

#define each_led(p, sh)                                                        \
    for (uint32_t at_ = (sh)->number; at_ < (sh)->node->conf.partitions.count; \
         at_ += (sh)->node->conf.shards)                                       \
        for (struct partition *p = (sh)->partitions->led[at_]; p; p = NULL)

void partitions_init(struct shard *sh)
{
    struct partitions *all = sh->partitions = mem_zalloc(sizeof *all);
    all->links[LINK_SELF] = (struct peer_link){
        .peer = LINK_SELF, .state = PEER_LINK_UP, .member = partition_member(&sh->node->conf.id)};
    source_init_local(&all->local, sh);
    all->awaits_routes = all->holds_tunnels = true;
    list_init(&all->frames);
    list_init(&all->inlets_due);
    list_init(&all->edges_waiting);
    list_init(&all->listeners);
    endpoints_init(&all->lines);
    endpoints_init(&all->inlets);
    endpoints_init(&all->edges);
    endpoints_init(&all->tunnels);
    list_init(&all->flushes);
    importer_init(sh);
}

enum err partitions_load(struct shard *sh)
{
    enum err e = store_read_begin(sh->reader);
    if (e != OK)
        return e;
    clocks_load(sh, sh->reader);
    e = source_load(&sh->partitions->local, sh->reader);
    store_read_end(sh->reader);
    return e;
}

void partitions_fini(struct shard *sh)
{
    struct partitions *all = sh->partitions;
    each_led (p, sh)
        partition_free(p);
    edges_fini(sh);
    importer_fini(sh);
    flushes_drop(sh, LINKS);
    source_fini(&all->local);
    stream_marks_fini(sh, &all->marks);
    frames_post(sh);
    endpoints_fini(&all->lines);
    endpoints_fini(&all->inlets);
    endpoints_fini(&all->edges);
    endpoints_fini(&all->tunnels);
    free(all->forgotten);
    free(all);
    sh->partitions = NULL;
}

static void routes_await(struct shard *sh)
{
    const struct node *n = sh->node;
    bool is_late = sh->wall_ms >= n->conf.boot_wall_ms + n->conf.partitions.forward_ms;
    struct partitions *all = sh->partitions;
    const uint64_t unknown = partitions_unknown(all, &n->peers);
    const bool held_tunnels = all->holds_tunnels;
    all->holds_tunnels = unknown & ~all->outage.is_local;
    if (held_tunnels && !all->holds_tunnels)
        tunnels_resume(sh);
    if (!all->awaits_routes || (unknown & ~all->was_local && !is_late))
        return;
    all->awaits_routes = false;
    forward_resume(sh);
}

void partitions_tick(struct shard *sh)
{
    routes_await(sh);
    edges_tick(sh);
    importer_tick(sh);
    flushes_tick(sh);
    source_tick(&sh->partitions->local);
    each_led (p, sh) {
        source_tick(&p->source);
        tunnels_on_room(p);
        announcer_tick(p);
        imports_tick_first(p);
    }
}

void partitions_end_turn(struct shard *sh)
{
    each_led (p, sh)
        partition_end_turn(p);
    if (!list_is_empty(&sh->dirty))
        return;
    inlets_answer(sh);
    frames_post(sh);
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

void partitions_on_link(struct shard *sh, void *link)
{
    const uint32_t peer = ((struct peer_link *)link)->peer;
    sh->partitions->links[peer].state = PEER_LINK_DOWN;
    frames_post(sh); /* with the old generation */
    sh->partitions->links[peer] = *(struct peer_link *)link;
    free(link);
    member_remember(sh->partitions, sh->partitions->links[peer].member);
    if (sh->partitions->links[peer].is_forgotten)
        member_forget(sh, sh->partitions->links[peer].member);
    tunnels_on_link(sh, peer);
    inlets_on_link(sh, peer);
    importer_on_link(sh, peer);
    flushes_drop(sh, peer);
    edges_on_link(sh, peer);
    source_on_link(&sh->partitions->local, peer);
    each_led (p, sh) {
        source_on_link(&p->source, peer);
        announcer_on_link(p, peer);
        imports_on_link(p);
    }
}

void partitions_on_outage(struct shard *sh, void *outage)
{
    sh->partitions->outage = *(struct partition_outage *)outage;
    sh->partitions->was_local |= sh->partitions->outage.is_local;
    free(outage);
    partitions_tick(sh);
}

static void on_leader(struct shard *sh, const struct leader *leader)
{
    const uint32_t partition = leader->lead.partition;
    sh->partitions->leaders[partition] = *leader;
    routes_await(sh);
    importer_on_leader(sh, partition);
    edges_on_leader(sh, partition);
    source_on_leader(&sh->partitions->local, partition);
    each_led (p, sh)
        source_on_leader(&p->source, partition);
}

static void on_leader_mail(struct shard *sh, void *leader)
{
    on_leader(sh, leader);
    free(leader);
}

static void on_announcement(struct shard *sh, const struct shard_message *m)
{
    struct leader leader;
    if (!announcement_take(sh, m, &leader))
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
    struct partition *p = m->code < PARTITIONS_MAX ? sh->partitions->led[m->code] : NULL;
    if (p && p->lead.epoch == m->id)
        announcer_on_ack(p, m);
}

void partitions_on_frame(struct shard *sh, struct shard_frame *frame)
{
    static void (*const handlers[MESSAGE_KINDS])(struct shard * sh, const struct shard_message *m) = {
        [MESSAGE_ROUTES] = on_announcement,       [MESSAGE_ROUTE_CHANGES] = on_announcement,
        [MESSAGE_ROUTES_ACK] = on_routes_ack,     [MESSAGE_STREAM_OPEN] = stream_on_open,
        [MESSAGE_PUBLISH] = stream_on_publish,    [MESSAGE_ANSWER] = stream_on_answer,
        [MESSAGE_STREAM_RESET] = stream_on_reset, [MESSAGE_ASK] = tunnel_on_ask,
        [MESSAGE_OPEN] = tunnel_on_open,          [MESSAGE_DISCARD] = tunnel_on_open,
        [MESSAGE_REOPEN] = tunnel_on_open,        [MESSAGE_PACKET] = tunnel_on_message,
        [MESSAGE_END] = tunnel_on_message,        [MESSAGE_EDGE_CREDIT] = tunnel_on_message,
        [MESSAGE_EDGE_RESET] = tunnel_on_message, [MESSAGE_NAMED] = edge_on_message,
        [MESSAGE_DISCARDED] = edge_on_message,    [MESSAGE_PACKETS] = edge_on_message,
        [MESSAGE_CLOSE] = edge_on_message,        [MESSAGE_LEADER_CREDIT] = edge_on_message,
        [MESSAGE_LEADER_RESET] = edge_on_message, [MESSAGE_IMPORT] = imports_on_piece,
        [MESSAGE_IMPORTS_DONE] = imports_on_done, [MESSAGE_IMPORTED] = importer_on_answer,
        [MESSAGE_FLUSH] = flush_on_ask,           [MESSAGE_FLUSHED] = importer_on_flushed,
    };
    struct shard_message m = {.peer = (uint8_t)frame->peer, .from = frame->from};
    for (struct cursor c = cursor_of(bytes_of(frame->body, frame->n));
         sh->partitions && message_take(&c, &m);)
        handlers[m.kind](sh, &m);
    free(frame);
}
