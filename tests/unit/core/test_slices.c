/* SPDX-License-Identifier: Apache-2.0 */
/* What happens between the slices of a large partition's work. Here a slice is one or two sessions or routes.
 */
#include "node/admin/env.h"
#include "node/admin/kit/ask.h"
#include "node/backup/piece.h"
#include "tests/unit/core/partition_peer.h"

#include "node/core/deliver.h"
#include "node/core/partition/broadcast.h"
#include "node/core/partition/status.h"
#include "node/core/session/queue_disk.h"

enum { CLIENTS = 8, LAST = CLIENTS };

static uint64_t published; /* the number of the peer's last message */

static struct partitions *partitions(void)
{
    return t.b->sh->partitions;
}

static void packet_send(uint64_t client, enum packet_type type, char topic)
{
    const uint8_t packet[] = {
        (uint8_t)(type << 4 | 2), type == PACKET_SUBSCRIBE ? 6 : 5, 0, 1, 0, 1, (uint8_t)topic, 2};
    PEER_SEND(packet, client, .packet = bytes_of(packet, 2u + packet[1]));
}

static void settle(void)
{
    turn();
    commit();
    PEER_SEND(routes_ack, lead.epoch, .announcement = partitions()->led[0]->announcer.stored);
    t.sent_n = 0;
}

static void stream_open(void)
{
    PEER_SEND(stream_open, STREAM, .to = lead, .source = 1, .source_epoch = 1);
}

/* Clients 1 to CLIENTS subscribe to t, and the last one to p too. */
static int slices_setup(void **state)
{
    setup(state);
    for (uint64_t client = 1; client <= CLIENTS; client++) {
        if (client != TUNNEL)
            tunnel_open(client);
        packet_send(client, PACKET_SUBSCRIBE, 't');
        settle();
    }
    packet_send(LAST, PACKET_SUBSCRIBE, 'p');
    settle();
    stream_open();
    partitions()->links[PEER].features = RPC_FEATURE_SLICES;
    t.b->node->conf.partitions.slice_size = 2;
    return 0;
}

static void message_send(const char *topic, const char *payload, uint8_t qos)
{
    PEER_SEND(
        publish, STREAM, .number = ++published,
        .envelope = {.topic = bytes_str(topic), .payload = bytes_str(payload), .qos = qos, .once = qos == 2});
}

static void batch_drop(void)
{
    if (t.batch)
        store_batch_fini(t.batch);
    free(t.batch);
    t.batch = NULL;
}

static void commit_one(void)
{
    const struct store_batch *batch = t.batch;
    assert_int_equal(store_commit(t.rows, &batch, 1), OK);
    batch_drop();
    partition_on_stored(t.b->sh, &lead);
    turn();
}

/* The batch that is under way is lost, and a new leadership begins. */
static void failover_begin(void)
{
    batch_drop();
    t.rows = store_mem_clone(t.rows);
    partition_open(t.b->sh, &lead, t.rows, ROWS_UNCHECKED, 4 << 20);
    partitions()->leaders[0] = (struct leader){0};
}

static void slice_run(void)
{
    broker_turn_end(t.b->sh);
    shard_on_mail(t.b->sh, shard_outbox_take(t.b->sh, 0));
}

static struct session *session_of(uint64_t client)
{
    struct session *s;
    for (uint32_t at = 0; (s = ptrtab_next(&t.b->sh->sessions, &at));)
        if (s->connection == client)
            break;
    return s;
}

/* The payloads in the client's queue, in order. */
static const char *queue_of(uint64_t client)
{
    static char text[2 * BROADCASTS_MAX];
    struct session *s = session_of(client);
    size_t n = 0;
    for (uint64_t seq = s->q ? sendq_low(s->q) : 0; s->q && seq < s->q->next && queue_fetch(s, seq); seq++)
        if (ring_at(&s->q->win, seq)->msg)
            text[n++] = (char)msg_payload(ring_at(&s->q->win, seq)->msg).p[0];
    text[n] = 0;
    return text;
}

/* ---- broadcasts ---- */

static void a_broadcast_is_answered_after_one_commit(void **state)
{
    (void)state;
    message_send("t", "a", 1);
    assert_int_equal(sent_take(MESSAGE_ANSWER, 0).id, 0);
    commit_one();
    assert_int_equal(sent_take(MESSAGE_ANSWER, 0).id, STREAM);
    assert_string_equal(queue_of(LAST), "");
    assert_true(broadcasts_have_older(partitions()->led[0], t.b->sh->now_ms));
    settle();
    assert_string_equal(queue_of(LAST), "a");
}

static void each_leader_goes_on_where_the_last_one_has_stopped(void **state)
{
    unsigned leaders = 0;
    (void)state;
    const uint64_t rows = store_count(t.rows, STORE_META);
    message_send("t", "a", 2);
    message_send("t", "b", 2);
    for (; partitions()->led[0]->broadcasts.n; leaders++) {
        for (unsigned i = 0; i < 2 && t.batch; i++)
            commit_one();
        failover_begin();
        turn();
        assert_true(leaders < 4 * CLIENTS);
        t.sent_n = 0;
    }
    assert_true(leaders > 2);
    for (uint64_t client = 1; client <= CLIENTS; client++)
        assert_string_equal(queue_of(client), "ab");
    assert_int_equal(store_count(t.rows, STORE_META), rows);
}

static void a_later_message_neither_waits_nor_overtakes(void **state)
{
    (void)state;
    message_send("t", "a", 1);
    message_send("p", "b", 1);
    assert_string_equal(queue_of(LAST), "ab");
    assert_string_equal(queue_of(LAST - 1), "");
    settle();
    assert_string_equal(queue_of(LAST), "ab");
}

static void a_broadcast_is_for_the_subscribers_of_its_moment(void **state)
{
    (void)state;
    packet_send(LAST, PACKET_UNSUBSCRIBE, 't');
    settle();
    message_send("t", "a", 2);
    packet_send(LAST, PACKET_SUBSCRIBE, 't');
    packet_send(LAST - 1, PACKET_UNSUBSCRIBE, 't');
    packet_send(1, PACKET_UNSUBSCRIBE, 't');
    commit_one();
    commit_one();
    failover_begin();
    settle();
    for (uint64_t client = 1; client <= CLIENTS; client++)
        assert_string_equal(queue_of(client), client == LAST ? "" : "a");
}

static void a_session_that_ends_counts_its_broadcast_as_dropped(void **state)
{
    (void)state;
    PEER_SEND(end, LAST - 1, .conn_end = CONN_END_LOST);
    message_send("t", "a", 1);
    session_end(session_of(LAST - 1));
    assert_int_equal(t.b->sh->counters.v[C_DROPPED_SESSION_END], 1);
    settle();
    assert_string_equal(queue_of(LAST), "a");
}

static void messages_wait_behind_too_many_broadcasts(void **state)
{
    (void)state;
    for (unsigned i = 0; i <= BROADCASTS_MAX; i++)
        message_send("t", "a", 1);
    assert_int_equal(partitions()->led[0]->broadcasts.n, BROADCASTS_MAX);
    settle();
    assert_int_equal(strlen(queue_of(LAST)), BROADCASTS_MAX + 1);
}

static void with_an_old_member_a_message_is_delivered_at_once(void **state)
{
    (void)state;
    peers_set_formats(&t.b->node->peers, PEER, true, false);
    message_send("t", "a", 1);
    assert_string_equal(queue_of(LAST), "a");
}

static void an_absent_member_of_this_release_allows_broadcasts(void **state)
{
    (void)state;
    t.b->node->peers.absent = 1 << (PEER + 1);
    message_send("t", "a", 1);
    assert_int_equal(partitions()->led[0]->broadcasts.stored_n, 1);
}

/* These two stubs let a backup ask the test's shard. */
uint32_t io_workers(const struct io *io)
{
    (void)io;
    return 1;
}

void shard_ask(struct io *io, uint32_t worker, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    (void)io, (void)worker;
    fn(t.b->sh, arg);
    turn();
}

static void on_piece(void *out, struct bytes answer)
{
    assert_true(piece_answer_read(out, answer));
}

static void a_backup_waits_until_a_broadcast_is_in_all_queues(void **state)
{
    static struct replication_ops ops;
    struct admin_env env = {.conf = {.node = t.b->node, .replication = &ops}};
    struct piece_answer answer = {.result = PIECE_WAIT};
    (void)state;
    message_send("t", "a", 1);
    for (unsigned i = 0; i < 4 * CLIENTS && answer.result == PIECE_WAIT; i++) {
        struct text request = {0};
        commit_one();
        piece_request_put(&request, &(struct piece_request){.step = PIECE_DRAIN, .cursor = answer.cursor});
        assert_true(piece_serve(&env, bytes_of(request.p, request.n), on_piece, &answer));
        text_fini(&request);
    }
    assert_int_equal(answer.result, PIECE_DONE);
    assert_int_equal(store_count(t.rows, STORE_QUEUE), CLIENTS);
}

/* ---- loading and closing ---- */

static void load_half(void)
{
    failover_begin();
    while (partitions()->closing[0] || t.b->sh->sessions.n < CLIENTS / 2)
        slice_run();
    assert_non_null(partitions()->loading[0]);
}

static void a_loading_partition_serves_nobody(void **state)
{
    (void)state;
    load_half();
    assert_null(session_find_any(t.b->sh, session_id(session_of(1))));
    session_on_timer(session_of(1));
    assert_true(session_of(1)->awaits_edge);
    assert_null(t.batch);
    PEER_SEND(ask, TUNNEL, .to = lead, .client_id = session_id(session_of(1)));
    assert_int_equal(sent_take(MESSAGE_LEADER_RESET, 0).id, TUNNEL);
    assert_int_equal(partitions()->led[0]->subs.count, CLIENTS + 1);
}

static void a_leadership_may_end_during_its_load(void **state)
{
    (void)state;
    load_half();
    failover_begin();
    load_half();
    partition_close(t.b->sh, &lead);
    turn();
    assert_int_equal(t.b->sh->sessions.n, 0);
    assert_null(partition_get(t.b->sh, 0));
    assert_null(t.batch);
}

static void a_closing_partition_reads_no_packet(void **state)
{
    (void)state;
    peer_lead();
    partition_close(t.b->sh, &lead);
    assert_non_null(session_of(TUNNEL)->conn);
    tunnel_publish('u', 1);
    assert_int_equal(sent_take(MESSAGE_LEADER_RESET, 0).id, TUNNEL);
    assert_int_equal(t.b->sh->counters.v[C_PUBLISH_RECEIVED], 0);
}

static void a_broken_tunnel_passes_nothing_until_it_is_dropped(void **state)
{
    struct peer_link link = partitions()->links[PEER];
    (void)state;
    link.generation++;
    partitions_on_link(t.b->sh, mem_dup(&link, sizeof link));
    assert_non_null(session_of(LAST)->conn);
    deliver_to(t.b->sh, &(struct publication){.m.topic = bytes_str("t")}, session_of(LAST), 0);
    turn();
    assert_false(packet_was_sent(PACKET_PUBLISH));
    assert_true(session_of(LAST)->awaits_edge);
}

static void an_outbox_loads_in_slices(void **state)
{
    (void)state;
    peer_lead();
    for (unsigned id = 1; id <= CLIENTS; id++) {
        const uint8_t packet[] = {PACKET_PUBLISH << 4 | 4, 5, 0, 1, 'u', 0, (uint8_t)id};
        PEER_SEND(packet, TUNNEL, .packet = bytes_of(packet, sizeof packet));
    }
    settle();
    load_half();
    const struct source *source = &partitions()->loading[0]->source;
    while (partitions()->loading[0]) {
        const uint64_t before = source->records;
        slice_run();
        assert_in_range(source->records, before, before + 2);
    }
    assert_int_equal(source->records, CLIENTS);
}

/* ---- reopening ---- */

static void no_client_is_lost_while_tunnels_are_reopened(void **state)
{
    (void)state;
    failover_begin();
    settle();
    time_pass(TUNNEL_GRACE_MS - REOPEN_PAUSE_MS);
    for (uint64_t client = 1; client < LAST; client++) {
        const struct bytes hello = hello_of(client, client);
        PEER_SEND(reopen, client, .to = lead, .hello = hello);
        free((void *)(uintptr_t)hello.p);
        time_pass(REOPEN_PAUSE_MS / 2);
    }
    assert_int_equal(t.b->sh->counters.v[C_CLIENT_LOST], 0);
    time_pass(REOPEN_PAUSE_MS);
    assert_int_equal(t.b->sh->counters.v[C_CLIENT_LOST], 1);
}

/* ---- timers ---- */

static void timers_that_fall_due_together_take_several_turns(void **state)
{
    static struct conn silent[2500];
    const struct conn *last = &silent[array_len(silent) - 1];
    (void)state;
    for (struct conn *c = silent; c <= last; c++)
        conn_init(c, t.b->sh, &t.b->settings, &(struct conn_peer){0});
    t.b->mono_ms += t.b->settings.idle_timeout_ms + WHEEL_TICK_MS;
    broker_clock_set(t.b);
    shard_tick(t.b->sh);
    assert_true(silent->state == CONN_CLOSING && last->state == CONN_NEW);
    turn();
    assert_int_equal(last->state, CONN_CLOSING);
    for (struct conn *c = silent; c <= last; c++)
        conn_fini(c);
}

/* ---- routes ---- */

#define ROUTE(letter) bytes_of("\0\0\0\0\0\0\1" letter "\0\0", 10)
#define ANNOUNCEMENT  .partition = 1, .announcement = 1, .group_id = 1

static bool has_route(const char *filter)
{
    return routes_find(t.b->node->routes, bytes_str(filter), bytes_str("")) != NULL;
}

static void an_equal_digest_needs_no_page(void **state)
{
    struct routes *own = routes_new(99, 1, NULL);
    (void)state;
    routes_add(own, bytes_str("u"), bytes_str(""), 0);
    routes_add(own, bytes_str("v"), bytes_str(""), 0);
    routes_del(own, routes_add(own, bytes_str("w"), bytes_str(""), 0), 0);
    peer_lead();
    PEER_SEND(routes_digest, 2, .changes = {ANNOUNCEMENT, .routes = ROUTE("v")},
              .digest = routes_own_digest(own));
    assert_int_equal(sent_take(MESSAGE_ROUTES_FETCH, 0).id, 0);
    assert_int_equal(partitions()->leaders[1].lead.epoch, 2);
    routes_free(own);
}

static void pages_replace_the_routes_also_after_an_interruption(void **state)
{
    (void)state;
    peer_lead();
    PEER_SEND(routes_digest, 2, .changes = {ANNOUNCEMENT}, .digest = 1);
    PEER_SEND(routes_page, 2, ANNOUNCEMENT, .routes = ROUTE("v"));
    PEER_SEND(routes_digest, 3, .changes = {ANNOUNCEMENT}, .digest = 1);
    PEER_SEND(routes_page, 3, ANNOUNCEMENT, .routes = ROUTE("w"));
    PEER_SEND(route_changes, 3, ANNOUNCEMENT, .routes = ROUTE("x"));
    PEER_SEND(route_changes, 1, ANNOUNCEMENT, .routes = bytes_of("\1\0\0\0\0\0\1w\0\0", 10));
    PEER_SEND(routes_end, 2, ANNOUNCEMENT);
    assert_int_equal(partitions()->leaders[1].lead.epoch, 1);
    assert_true(has_route("u"));
    PEER_SEND(routes_end, 3, ANNOUNCEMENT);
    assert_int_equal(partitions()->leaders[1].lead.epoch, 3);
    assert_true(has_route("w") && has_route("x"));
    assert_false(has_route("u") || has_route("v"));
}

static void the_end_of_the_pages_waits_for_a_commit(void **state)
{
    (void)state;
    t.b->node->conf.partitions.slice_size = 1;
    failover_begin();
    turn();
    commit();
    const uint64_t number = sent_take(MESSAGE_ROUTES_DIGEST, 0).routes_digest.changes.announcement;
    for (unsigned page = 0; page < 3; page++) {
        PEER_SEND(routes_fetch, lead.epoch, .announcement = number);
        assert_int_equal(sent_take(MESSAGE_ROUTES_PAGE, 0).id != 0, page < 2);
    }
    assert_int_equal(sent_take(MESSAGE_ROUTES_END, 0).id, 0);
    commit();
    assert_int_equal(sent_take(MESSAGE_ROUTES_END, 0).id, lead.epoch);
}

#define SLICES_TEST(name) cmocka_unit_test_setup_teardown(name, slices_setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        SLICES_TEST(a_broadcast_is_answered_after_one_commit),
        SLICES_TEST(each_leader_goes_on_where_the_last_one_has_stopped),
        SLICES_TEST(a_later_message_neither_waits_nor_overtakes),
        SLICES_TEST(a_broadcast_is_for_the_subscribers_of_its_moment),
        SLICES_TEST(a_session_that_ends_counts_its_broadcast_as_dropped),
        SLICES_TEST(messages_wait_behind_too_many_broadcasts),
        SLICES_TEST(with_an_old_member_a_message_is_delivered_at_once),
        SLICES_TEST(an_absent_member_of_this_release_allows_broadcasts),
        SLICES_TEST(a_backup_waits_until_a_broadcast_is_in_all_queues),
        SLICES_TEST(a_loading_partition_serves_nobody),
        SLICES_TEST(a_leadership_may_end_during_its_load),
        SLICES_TEST(a_closing_partition_reads_no_packet),
        SLICES_TEST(a_broken_tunnel_passes_nothing_until_it_is_dropped),
        SLICES_TEST(an_outbox_loads_in_slices),
        SLICES_TEST(no_client_is_lost_while_tunnels_are_reopened),
        SLICES_TEST(timers_that_fall_due_together_take_several_turns),
        SLICES_TEST(an_equal_digest_needs_no_page),
        SLICES_TEST(pages_replace_the_routes_also_after_an_interruption),
        SLICES_TEST(the_end_of_the_pages_waits_for_a_commit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
