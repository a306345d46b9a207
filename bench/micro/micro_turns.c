/* SPDX-License-Identifier: Apache-2.0 */

/* How long a large partition and a large route table hold a worker.
 *
 *     micro_turns DIR [SESSIONS [FILTERS]]   the longest turn of each phase, in processor time; 625,000
 *                                            sessions, and 16 times as many filters; 0 leaves a part out
 *
 * Four nodes of one shard each run in this thread, and one of them is the edge of all clients. The program
 * plays the sockets, a publishing node and the replicated store, and their time does not count. DIR must be
 * new, and gets the stores. */

#include "node/admin/kit/heap.h"
#include "node/core/partition/dispatch.h"
#include "node/core/partition/partition.h"
#include "node/core/partition/slices.h"
#include "node/core/partition/message.h"
#include "proto/mqtt/packet.h"

#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <time.h>

enum {
    NODES = 4,
    EDGE = 3,           /* the clients' node */
    PUBLISHER = NODES,  /* the peer number of the node that broadcasts */
    INPUT_A_TURN = 500, /* clients that connect, or filters that are added */
    PAYLOAD_BYTES = 64,
    STREAM = 1,
};

static const struct settings settings = {.listener = "tcp:bench",
                                         .anonymous_allowed = true,
                                         .packet_size_max = 1 << 20,
                                         .client_id_bytes_max = 100,
                                         .qos_max = 2,
                                         .idle_timeout_ms = 15000,
                                         .inflight_max = 32,
                                         .receive_max = 32,
                                         .keep_alive_percent = 150,
                                         .session_expiry_default_s = 7200,
                                         .session_expiry_max_s = 7200,
                                         .outbuf_bytes_max = 1 << 20};

static struct {
    struct shard *shards[NODES];
    struct mailbag *inboxes[NODES];
    const char *dir;
    uint32_t sessions, leader;
    struct leadership lead;
    struct store *rows;
    struct store_batch *batch; /* submitted */
    struct buffer frame;       /* from the publisher */
    struct conn *clients;
    uint32_t connected;   /* clients that have sent their CONNECT */
    uint32_t generation;  /* of the newest link */
    uint64_t packets[16]; /* that the clients have got in this phase, by type */
    uint64_t now_ms, turns;
    double longest_ms, sum_ms;
} bench;

static double processor_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

static void turn_count(double began_ms)
{
    const double took_ms = processor_ms() - began_ms;
    bench.longest_ms = took_ms > bench.longest_ms ? took_ms : bench.longest_ms;
    bench.sum_ms += took_ms;
    bench.turns++;
}

static void phase_end(const char *name)
{
    printf("%-40s longest turn %6.1f ms, %6llu turns of %6.0f ms in all\n", name, bench.longest_ms,
           (unsigned long long)bench.turns, bench.sum_ms);
    fflush(stdout);
    bench.longest_ms = bench.sum_ms = 0;
    bench.turns = 0;
    memset(bench.packets, 0, sizeof bench.packets);
}

/* ---- nodes ---- */

static void call_post(uint32_t node, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    mailbag_push(&bench.inboxes[node], MAIL_TO_CLUSTER,
                 &(struct mail){.kind = MAIL_CALL, .u.fn = fn, .arg = arg});
}

static void frame_post(uint32_t from, uint32_t to, struct bytes body)
{
    struct shard_frame *f = mem_alloc(sizeof *f + body.n);
    *f = (struct shard_frame){.peer = from, .n = body.n};
    bytes_put(f->body, body);
    mailbag_push(&bench.inboxes[to], MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_FRAME, .arg = f});
}

static uint8_t *text_put(uint8_t *at, const char *text)
{
    return bytes_put(be16_put(at, (uint16_t)strlen(text)), bytes_str(text));
}

static uint8_t *name_put(uint8_t *at, const struct conn *c)
{
    char name[32];
    snprintf(name, sizeof name, "device-%td", c - bench.clients);
    return text_put(at, name);
}

static void client_send(struct conn *c, uint8_t *packet, const uint8_t *end)
{
    const size_t n = (size_t)(end - packet);
    packet[1] = (uint8_t)(n - 2);
    CHECK(conn_feed(c, packet, n) == n);
}

/* To its own name, and to `all`. */
static void client_subscribe(struct conn *c)
{
    uint8_t packet[64] = {PACKET_SUBSCRIBE << 4 | 2}, *at = name_put(be16_put(packet + 2, 1), c);
    *at++ = 1;
    at = text_put(at, "all");
    *at++ = 1;
    client_send(c, packet, at);
}

static void client_read(struct conn *c)
{
    uint8_t in[1024];
    size_t n = 0;
    struct frame f;
    CHECK(outbuf_bytes(&c->out) <= sizeof in);
    for (struct iovec iov; outbuf_iov(&c->out, &iov, 1) > 0; n += iov.iov_len) {
        memcpy(in + n, iov.iov_base, iov.iov_len);
        outbuf_consume(&c->out, &c->shard->outpool, iov.iov_len);
    }
    for (size_t at = 0; frame_peek(in + at, n - at, &f) == FRAME_OK; at += f.header_n + f.body_n) {
        bench.packets[f.first >> 4]++;
        if (f.first >> 4 == PACKET_CONNACK)
            client_subscribe(c);
    }
    if (c->state == CONN_CLOSING)
        conn_fini(c);
}

static void frames_carry(uint32_t from)
{
    struct mailbag *bag = shard_outbox_take(bench.shards[from], MAIL_TO_CLUSTER);
    for (uint32_t i = 0; bag && i < bag->n; i++) {
        const struct shard_frame *f = bag->items[i].kind == MAIL_FRAME ? bag->items[i].arg : NULL;
        if (f && f->peer != PUBLISHER)
            frame_post(from, f->peer, bytes_of(f->body, f->n));
    }
    if (bag)
        mailbag_free(bag);
}

/* False: the node had nothing to do. */
static bool turn_run(uint32_t node)
{
    struct shard *sh = bench.shards[node];
    struct mailbag *const bags[] = {bench.inboxes[node], shard_outbox_take(sh, 0)};
    const bool ticks = bench.now_ms >= sh->tick_ms + WHEEL_TICK_MS;
    if (!bags[0] && !bags[1] && !ticks)
        return false;
    bench.inboxes[node] = NULL;
    const double began_ms = processor_ms();
    shard_set_time(sh, bench.now_ms, sh->node->conf.boot_wall_ms + bench.now_ms);
    for (unsigned i = 0; i < array_len(bags); i++)
        if (bags[i])
            shard_on_mail(sh, bags[i]);
    if (ticks)
        shard_tick(sh);
    for (struct conn *c; (c = shard_dirty_take(sh));)
        client_read(c);
    turn_count(began_ms);
    frames_carry(node);
    return true;
}

static void on_submit(void *ctx, const struct leadership *lead, struct store_batch *batch)
{
    (void)ctx, (void)lead;
    bench.batch = batch;
}

static void on_open(struct shard *sh, void *lead)
{
    partition_open(sh, lead, bench.rows, ROWS_UNCHECKED, 4 << 20);
}

static void on_stored(struct shard *sh, void *lead)
{
    partition_on_stored(sh, lead);
}

static void on_close(struct shard *sh, void *lead)
{
    partition_close(sh, lead);
}

static void on_hand_over(struct shard *sh, void *lead)
{
    partition_hand_over(sh, lead);
}

static void on_resign(void *ctx, const struct leadership *lead, enum err cause)
{
    (void)ctx, (void)lead;
    CHECK(cause == OK);
}

static void batch_commit(void)
{
    const struct store_batch *batch = bench.batch;
    CHECK(store_commit(bench.rows, &batch, 1) == OK);
    store_batch_fini(bench.batch);
    free(bench.batch);
    bench.batch = NULL;
    call_post(bench.leader, on_stored, &bench.lead);
}

/* Runs turns until all nodes rest. */
static void nodes_run(void)
{
    for (bool has_work = true; has_work; bench.now_ms++) {
        has_work = false;
        for (uint32_t node = 0; node < NODES; node++)
            has_work |= turn_run(node);
        if (bench.batch)
            batch_commit();
    }
}

static void nodes_wait(uint64_t ms)
{
    for (const uint64_t end_ms = bench.now_ms + ms; bench.now_ms < end_ms;)
        nodes_run();
}

static void nodes_link(uint32_t a, uint32_t b, enum peer_link_state state)
{
    bench.generation++;
    for (unsigned side = 0; side < 2; side++) {
        const uint32_t peer = side ? a : b;
        const struct peer_link link = {.peer = peer,
                                       .state = state,
                                       .member = peer + 1,
                                       .features = RPC_FEATURES,
                                       .generation = bench.generation};
        call_post(side ? b : a, partitions_on_link, mem_dup(&link, sizeof link));
    }
}

static struct store *store_open_in(const char *name, uint32_t number)
{
    char dir[4096];
    struct store *store;
    snprintf(dir, sizeof dir, "%s/%s%u", bench.dir, name, number);
    CHECK(store_open_lmdb(&store, &(struct store_conf){.dir = dir, .sync = STORE_SYNC_OFF}) == OK);
    return store;
}

static void leader_elect(uint32_t node)
{
    bench.rows = store_open_in("partition", 0);
    bench.leader = node;
    bench.lead = (struct leadership){.group_id = 1, .epoch = bench.lead.epoch + 1};
    call_post(node, on_open, &bench.lead);
    nodes_run();
}

static bool has_leader_and_routes(uint32_t node)
{
    const struct shard *sh = bench.shards[node];
    return sh->partitions->leaders[0].lead.epoch == bench.lead.epoch &&
           routes_count(sh->node->routes) == bench.sessions + 1ull;
}

/* ---- clients ---- */

/* The next clients connect with MQTT 3.1.1, for persistent sessions. */
static void on_clients(struct shard *sh, void *unused)
{
    (void)unused;
    for (uint32_t i = 0; i < INPUT_A_TURN && bench.connected < bench.sessions; i++) {
        struct conn *c = &bench.clients[bench.connected++];
        uint8_t packet[64] = {PACKET_CONNECT << 4};
        uint8_t *at = bytes_put(text_put(packet + 2, "MQTT"), bytes_of("\x04\x00\x00\x00", 4));
        conn_init(c, sh, &settings, &(struct conn_peer){0});
        client_send(c, packet, name_put(at, c));
    }
}

static void broadcast_run(uint8_t qos, uint32_t messages, const char *phase)
{
    static const uint8_t payload[PAYLOAD_BYTES];
    static uint64_t number;
    const struct publish_entry e = {
        .topic = bytes_str("all"), .payload = {payload, sizeof payload}, .qos = qos};
    message_stream_open_put(&bench.frame, STREAM,
                            &(struct message_stream_open){.to = bench.lead, .source = 1});
    for (uint32_t i = 0; i < messages; i++)
        message_publish_put(&bench.frame, STREAM,
                            &(struct message_publish){.number = ++number, .envelope = e});
    frame_post(PUBLISHER, bench.leader, buffer_bytes(&bench.frame));
    buffer_reset(&bench.frame);
    nodes_run();
    CHECK(bench.packets[PACKET_PUBLISH] == (uint64_t)messages * bench.sessions);
    phase_end(phase);
}

/* ---- phases ---- */

static void partition_phases(void)
{
    nodes_link(0, 1, PEER_LINK_UP);
    nodes_link(0, EDGE, PEER_LINK_UP);
    nodes_link(1, EDGE, PEER_LINK_UP);
    leader_elect(0);
    nodes_wait(TUNNEL_GRACE_MS);
    while (bench.connected < bench.sessions) {
        call_post(EDGE, on_clients, NULL);
        nodes_run();
    }
    CHECK(bench.packets[PACKET_SUBACK] == bench.sessions);
    phase_end("clients connect and subscribe");
    broadcast_run(0, 1, "a broadcast with QoS 0");
    broadcast_run(1, 2, "two broadcasts with QoS 1");
    call_post(0, on_close, &bench.lead);
    nodes_run();
    CHECK(!bench.shards[0]->sessions.n);
    phase_end("failover: the old leader closes");
    leader_elect(1);
    CHECK(has_leader_and_routes(0) && has_leader_and_routes(1));
    CHECK(bench.shards[1]->online_n == bench.sessions);
    phase_end("failover: load, announce, reopen");
    nodes_link(1, 2, PEER_LINK_UP);
    nodes_run();
    CHECK(has_leader_and_routes(2));
    phase_end("catch-up: a new node fetches the routes");
    call_post(1, on_hand_over, &bench.lead);
    nodes_run();
    CHECK(!bench.shards[1]->sessions.n);
    leader_elect(0);
    CHECK(bench.shards[0]->online_n == bench.sessions);
    phase_end("a handover");
    nodes_link(0, EDGE, PEER_LINK_DEAD);
    nodes_run();
    CHECK(!bench.shards[0]->online_n);
    phase_end("the link to the clients' node breaks");
    nodes_wait(2 * TUNNEL_GRACE_MS);
    CHECK(bench.shards[0]->counters.v[C_CLIENT_LOST] == bench.sessions);
    CHECK(bench.shards[EDGE]->counters.v[C_TUNNELS_GIVEN_UP] == bench.sessions);
    phase_end("both sides give the clients up");
    nodes_link(0, EDGE, PEER_LINK_UP);
    nodes_run();
    CHECK(!bench.shards[EDGE]->proxies.n);
    phase_end("the link returns");
}

static void partition_run(void)
{
    static const struct replicator replicator = {.submit = on_submit, .resign = on_resign};
    struct node_conf conf = {
        .name = "bench",
        .version = "0",
        .shards = 1,
        .settings = &settings,
        .is_clustered = true,
        .boot_wall_ms = 1700000000000,
        .partitions = {
            .count = 1, .barrier_ms = 250, .gather_ms = 8, .piece_bytes = 32000, .replicator = &replicator}};
    struct node *nodes[NODES];
    for (uint32_t i = 0; i < NODES; i++) {
        conf.store = store_open_in("node", i);
        CHECK(node_new(&nodes[i], &conf) == OK && node_load(nodes[i]) == OK);
        bench.shards[i] = node_shard(nodes[i], 0);
    }
    bench.clients = mem_zalloc(bench.sessions * sizeof *bench.clients);
    partition_phases();
    for (uint32_t i = 0; i < NODES; i++) {
        struct store *store = nodes[i]->conf.store;
        node_free(nodes[i]);
        store_close(store);
    }
    buffer_fini(&bench.frame);
    free(bench.clients);
}

static void filters_run(uint32_t n, const char *last_level, const char *kind)
{
    struct routes *t = routes_new(1, 1, NULL);
    char text[64];
    for (uint32_t i = 0; i < n;) {
        const double began_ms = processor_ms();
        for (const uint32_t end = i + INPUT_A_TURN; i < end && i < n; i++) {
            snprintf(text, sizeof text, "devices/%u/%s", i, last_level);
            routes_partition_change(t, 0, &(struct route_change){.filter = bytes_str(text)}, UINT32_MAX);
        }
        turn_count(began_ms);
    }
    CHECK(routes_count(t) == n);
    snprintf(text, sizeof text, "%u %s filters come", n, kind);
    phase_end(text);
    for (uint32_t at = 0; routes_count(t);) {
        const double began_ms = processor_ms();
        routes_partition_sweep(t, 0, &at, SLICE_SIZE_DEFAULT, UNCONFIRMED_GO);
        turn_count(began_ms);
    }
    snprintf(text, sizeof text, "%u %s filters go", n, kind);
    phase_end(text);
    routes_free(t);
}

int main(int argc, char **argv)
{
    if (argc < 2 || mkdir(argv[1], 0700) != 0 || sodium_init() < 0) {
        fprintf(stderr, "usage: micro_turns NEW_DIR [SESSIONS [FILTERS]]\n");
        return 2;
    }
    bench.dir = argv[1];
    bench.sessions = argc > 2 ? (uint32_t)strtoul(argv[2], NULL, 10) : 625000;
    const uint32_t filters = argc > 3 ? (uint32_t)strtoul(argv[3], NULL, 10) : 16 * bench.sessions;
    heap_limit_reserve(true);
    if (bench.sessions)
        partition_run();
    if (filters) {
        filters_run(filters, "commands", "exact");
        filters_run(filters, "#", "wildcard");
    }
    return 0;
}
