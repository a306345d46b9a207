/* SPDX-License-Identifier: Apache-2.0 */
/* The frames between shards, as a peer with the secret may send them to the leader of a partition. The input
 * is a sequence of messages. Each one is a turn of its own, and the partition commits after it. At the end
 * another leader has to be able to load the rows. */
#include "node/core/node.h"
#include "node/core/partition/message.h"
#include "node/core/partition/dispatch.h"
#include "node/core/partition/partition.h"
#include "node/core/shard_i.h"
#include "node/features/features.h"
#include "proto/base/mem.h"
#include "proto/rpc/version.h"
#include "tests/store/mem.h"

#include <sodium.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

enum { PEER = 0, MESSAGES_MAX = 64, TURN_MS = 400 };

static struct {
    struct shard *shard;
    struct leadership lead;
    struct store *rows;        /* the partition's */
    struct store_batch *batch; /* under way */
    uint64_t now_ms;
} leader;

static void on_submit(void *ctx, const struct leadership *lead, struct store_batch *batch)
{
    (void)ctx, (void)lead;
    CHECK(!leader.batch);
    leader.batch = batch;
}

static void on_resign(void *ctx, const struct leadership *lead, enum err cause)
{
    (void)ctx, (void)lead;
    CHECK(cause == OK);
}

static bool commit(void)
{
    struct store_batch *batch = leader.batch;
    const struct store_batch *committed = batch;
    if (!batch)
        return false;
    leader.batch = NULL;
    CHECK(store_commit(leader.rows, &committed, 1) == OK);
    store_batch_fini(batch);
    free(batch);
    partition_on_stored(leader.shard, &leader.lead);
    return true;
}

/* Runs the shard until it rests. What it sends to the peer is dropped. */
static void turn(uint64_t ms)
{
    struct shard *sh = leader.shard;
    leader.now_ms += ms;
    shard_set_time(sh, leader.now_ms, leader.now_ms);
    shard_tick(sh);
    for (bool is_busy = true; is_busy;) {
        CHECK(!shard_dirty_take(sh));
        struct mailbag *own = shard_outbox_take(sh, 0), *sent = shard_outbox_take(sh, MAIL_TO_CLUSTER);
        if (sent)
            mailbag_free(sent);
        if (own)
            shard_on_mail(sh, own);
        is_busy = commit() || own;
    }
}

static void lead(struct store *rows)
{
    leader.lead.epoch++;
    leader.rows = rows;
    partition_open(leader.shard, &leader.lead, rows, ROWS_UNCHECKED, 4 << 20);
    turn(0);
}

static void messages_feed(struct cursor c)
{
    struct shard_message m;
    const uint8_t *begin = c.p;
    for (unsigned i = 0; i < MESSAGES_MAX && message_take(&c, &m); i++, begin = c.p) {
        const struct bytes body = bytes_of(begin, (size_t)(c.p - begin));
        struct shard_frame *frame = mem_zalloc(offsetof(struct shard_frame, body) + body.n + 1);
        frame->peer = PEER;
        frame->n = body.n;
        bytes_put(frame->body, body);
        CHECK(shard_frame_is_whole(body));
        partitions_on_frame(leader.shard, frame);
        turn(TURN_MS);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    static const struct replicator replicator = {NULL, on_submit, on_resign};
    static const struct settings settings = {
        .listener = "", .response_info = "", .queue_len_max = 8, .queue_bytes_max = 1 << 20};
    struct peer_link link = {.peer = PEER,
                             .state = PEER_LINK_UP,
                             .member = 1,
                             .features = n % 2 ? RPC_FEATURE_SLICES : 0,
                             .generation = 1};
    if (n > 1 << 16 || sodium_init() < 0)
        return 0;
    const struct node_conf conf = {
        .name = "n",
        .version = "0",
        .shards = 1,
        .seed = 7,
        .is_clustered = true,
        .store = store_new_mem(),
        .settings = &settings,
        .attach = features_attach,
        .partitions = {
            .count = 1, .forward_ms = 1000, .slice_size = (uint32_t)(n % 2), .replicator = &replicator}};
    struct node *node;
    CHECK(node_new(&node, &conf) == OK && node_load(node) == OK);
    leader = (typeof(leader)){.shard = node_shard(node, 0), .lead = {.group_id = 1}, .now_ms = 1000};
    partitions_on_link(leader.shard, mem_dup(&link, sizeof link));
    lead(store_new_mem());
    messages_feed(cursor_of(bytes_of(data, n)));
    lead(store_mem_clone(leader.rows));
    link.state = PEER_LINK_DEAD; /* so that its mirror is taken over */
    partitions_on_link(leader.shard, mem_dup(&link, sizeof link));
    turn(2 * TUNNEL_GRACE_MS);
    node_free(node);
    store_close(conf.store);
    return 0;
}
