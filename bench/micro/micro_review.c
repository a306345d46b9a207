/* SPDX-License-Identifier: Apache-2.0 */

/* How long a change of rights holds a worker. One shard has all clients, and the source answers at once.
 *
 *     micro_review DIR [CLIENTS]   the longest turn of each change, in processor time; 100,000 clients
 *
 * DIR gets an empty store. */

#include "node/core/access/bans_change.h"
#include "node/core/access/gate.h"
#include "node/core/access/review.h"
#include "node/core/access/review_walk.h"
#include "node/core/access/vet.h"
#include "node/core/conn.h"
#include "node/core/shard_i.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <time.h>

enum { ACL_ROWS = 20, ACL_CHANGES = 70 /* more than the rounds of a subscription's pass */ };

static struct {
    struct shard *shard;
    struct acl *acl; /* that the source gives */
    bool refuses;
    struct list asked;
    uint64_t reviews;
    double longest_ms, sum_ms, began_ms;
} bench;

static double processor_ms(void)
{
    struct timespec t;
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (double)t.tv_sec * 1e3 + (double)t.tv_nsec / 1e6;
}

/* ---- the source ---- */

static enum vet_verdict on_ask(void *ctx, const struct vet_ask *q, struct vet_answer *out, uint32_t **is_gone)
{
    (void)ctx, (void)q, (void)is_gone;
    out->credential.kind = CREDENTIAL_SOURCE;
    out->acl = acl_ref(bench.acl);
    out->has_source_rights = true;
    return VET_ACCEPT;
}

static struct vet_changes on_changes(void *ctx)
{
    (void)ctx;
    return (struct vet_changes){.has_sources = true};
}

static void on_review_later(void *ctx, struct review *r)
{
    (void)ctx;
    acl_unref(r->rights.acl);
    r->rights.acl = acl_ref(bench.acl);
    r->refusal = bench.refuses ? "deleted" : NULL;
    r->code = RC_NOT_AUTHORIZED;
    r->rights.is_user_deleted = bench.refuses && !r->is_connected;
    list_push(&bench.asked, &r->link);
    bench.reviews++;
}

static void rows_set(const char *prefix)
{
    char text[ACL_ROWS * 64];
    struct acl_fault fault;
    int n = snprintf(text, sizeof text, "source db\n");
    for (int i = 0; i < ACL_ROWS; i++)
        n += snprintf(text + n, sizeof text - (size_t)n, "allow all all %s%d/#\n", prefix, i);
    acl_unref(bench.acl);
    CHECK((bench.acl = acl_parse_own(bytes_str(text), false, &fault)) != NULL);
}

/* ---- turns ---- */

/* The batch is not committed: that is the work of the storage thread. */
static void turn_end(void)
{
    struct store_batch batch;
    while (shard_dirty_take(bench.shard))
        continue;
    store_batch_init(&batch);
    const bool is_sealed =
        shard_seal_state(bench.shard) != SHARD_SEAL_NOTHING && shard_seal(bench.shard, &batch);
    const double took_ms = processor_ms() - bench.began_ms;
    bench.longest_ms = took_ms > bench.longest_ms ? took_ms : bench.longest_ms;
    bench.sum_ms += took_ms;
    store_batch_fini(&batch);
    bench.began_ms = processor_ms();
    if (is_sealed)
        shard_on_stored(bench.shard, OK);
}

/* Runs turns until the shard has nothing left to do, and prints the figures. */
static void change_end(const char *name)
{
    for (bool has_work = true; has_work; turn_end()) {
        struct mailbag *own = shard_outbox_take(bench.shard, 0);
        struct list answers;
        list_init(&answers);
        list_splice(&answers, &bench.asked);
        has_work = own || !list_is_empty(&answers);
        if (own)
            shard_on_mail(bench.shard, own);
        for (struct list *l; (l = list_pop(&answers));)
            reviews_on_answer(bench.shard, container_of(l, struct review, link));
    }
    if (name)
        printf("%-28s longest turn %6.2f ms, all turns %7.1f ms, %7llu reviews, %7u clients stay\n", name,
               bench.longest_ms, bench.sum_ms, (unsigned long long)bench.reviews, bench.shard->clients_n);
    bench.longest_ms = bench.sum_ms = 0;
    bench.reviews = 0;
}

static void refresh(const char *name)
{
    for (struct refresh r = {0}; !r.is_done; turn_end())
        reviews_refresh(bench.shard, &r);
    change_end(name);
}

/* ---- clients ---- */

static uint8_t *text_put(uint8_t *at, const char *text)
{
    return bytes_put(be16_put(at, (uint16_t)strlen(text)), bytes_str(text));
}

static void packet_feed(struct conn *c, uint8_t first, uint8_t *packet, const uint8_t *end)
{
    packet[0] = first;
    packet[1] = (uint8_t)(end - packet - 2);
    CHECK(conn_feed(c, packet, (size_t)(end - packet)) == (size_t)(end - packet));
}

/* A persistent client of MQTT 3.1.1, with a user of its own and one subscription. */
static void client_open(struct conn *c, const struct settings *settings, uint32_t number)
{
    uint8_t packet[128];
    char name[32], filter[32];
    snprintf(name, sizeof name, "device%u", number);
    snprintf(filter, sizeof filter, "old0/%u", number);
    conn_init(c, bench.shard, settings, &(struct conn_peer){"192.0.2.1", 5});
    uint8_t *at = bytes_put(text_put(packet + 2, "MQTT"), bytes_of("\x04\x80\x00\x00", 4));
    packet_feed(c, 0x10, packet, text_put(text_put(at, name), name));
    at = text_put(be16_put(packet + 2, 1), filter);
    *at++ = 1;
    packet_feed(c, 0x82, packet, at);
    turn_end();
}

static void changes_run(void)
{
    char why[200];
    refresh("no row has changed");
    rows_set("new");
    refresh("all have new rows");
    for (int i = 0; i < ACL_CHANGES; i++, turn_end())
        gate_renew(bench.shard);
    change_end("the ACL file, 70 times");
    CHECK(ban_add(bench.shard, &(struct rpc_ban){.as = BAN_USERNAME_RE, .who = bytes_str("[0-4]$")}, why,
                  sizeof why));
    change_end("half are banned");
    bench.refuses = true;
    refresh("all users are deleted");
}

int main(int argc, char **argv)
{
    static const struct vet_ops ops = {.ask = on_ask, .changes = on_changes, .review_later = on_review_later};
    static const struct settings settings = {.listener = "tcp:bench",
                                             .vet = {.n = 1, .step = {VET_SOURCES}},
                                             .packet_size_max = 1 << 20,
                                             .client_id_bytes_max = 100,
                                             .qos_max = 2,
                                             .idle_timeout_ms = 15000,
                                             .inflight_max = 32,
                                             .session_expiry_default_s = 7200,
                                             .session_expiry_max_s = 7200,
                                             .keep_alive_percent = 150,
                                             .outbuf_bytes_max = 1 << 20};
    const uint32_t n = argc > 2 ? (uint32_t)strtoul(argv[2], NULL, 10) : 100000;
    struct node *node;
    struct store *store;
    if (argc < 2 || sodium_init() < 0 ||
        store_open_lmdb(&store, &(struct store_conf){.dir = argv[1]}) != OK) {
        fprintf(stderr, "usage: micro_review DIR [CLIENTS]\n");
        return 2;
    }
    struct conn *conns = mem_zalloc((n + 1) * sizeof *conns);
    const struct node_conf conf = {
        .name = "bench", .version = "0", .shards = 1, .settings = &settings, .vet = &ops, .store = store};
    CHECK(node_new(&node, &conf) == OK && node_load(node) == OK);
    bench.shard = node_shard(node, 0);
    list_init(&bench.asked);
    rows_set("old");
    shard_set_time(bench.shard, 1000, 1700000000000);
    shard_tick(bench.shard);
    for (uint32_t i = 0; i < n; i++)
        client_open(&conns[i], &settings, i);
    change_end(NULL);
    changes_run();
    for (uint32_t i = 0; i < n; i++)
        conn_fini(&conns[i]);
    node_free(node);
    store_close(store);
    acl_unref(bench.acl);
    free(conns);
    return 0;
}
