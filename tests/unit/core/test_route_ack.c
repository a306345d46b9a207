/* SPDX-License-Identifier: Apache-2.0 */
/* A node acknowledges a leader's routes behind the retained changes that it has matched without them. */
#include "tests/unit/core/partition_peer.h"
#include "tests/unit/core/two_shards.h"

static struct client publisher;
static bool is_change_posted;

/* The peer leads the only partition, whose routes shard 0 takes. The publisher is at shard 1. */
static int two_shards_setup(void **state)
{
    static const struct replicator replicator = {.submit = on_submit};
    const struct peer_link link = {.peer = PEER, .state = PEER_LINK_UP, .member = 1, .generation = 1};
    (void)state;
    t = (typeof(t)){.b = broker_with_two_shards()};
    t.b->conf.is_clustered = true;
    t.b->conf.partitions = (struct partition_conf){.count = 1, .replicator = &replicator};
    node_free(t.b->node);
    broker_boot(t.b);
    for (uint32_t i = 0; i < 2; i++)
        partitions_on_link(node_shard(t.b->node, i), mem_dup(&link, sizeof link));
    peer_lead_of(0);
    assert_int_equal(sent_take(MESSAGE_ROUTES_ACK, 0).routes_ack.announcement, 1);
    carry(t.b);
    at_shard(t.b, 1);
    open_sender(t.b, &publisher, &(struct connect_how){.id = "", .version = V311, .clean = true});
    at_shard(t.b, 0);
    is_change_posted = false;
    return 0;
}

static int two_shards_teardown(void **state)
{
    (void)state;
    client_lose(&publisher);
    broker_free(t.b);
    return 0;
}

static void announce(uint64_t number)
{
    PEER_SEND(route_changes, 1, .announcement = number, .group_id = 1);
}

/* Shard 1 posts its mail for the cluster last, so shard 0 may run before that. */
static void turns_run(void)
{
    enum { TURNS = 12 };
    struct shard *other = node_shard(t.b->node, 1);
    for (unsigned i = 0; i < TURNS; i++) {
        struct mailbag *in = shard_outbox_take(t.b->sh, 1), *own = shard_outbox_take(other, 1);
        if (own)
            shard_on_mail(other, own);
        if (in)
            shard_on_mail(other, in);
        struct mailbag *out = shard_outbox_take(other, 0);
        if (out)
            shard_on_mail(t.b->sh, out);
        turn();
        assert_true(is_change_posted || !t.sent_n);
        struct mailbag *far = shard_outbox_take(other, MAIL_TO_CLUSTER);
        for (uint32_t k = 0; far && k < far->n; k++)
            is_change_posted |= far->items[k].kind == MAIL_RETAINED;
        if (far)
            mailbag_free(far);
    }
}

static void the_acknowledgement_follows_a_change_of_another_shard(void **state)
{
    (void)state;
    client_publish(&publisher, RETAIN, 0, "t", "v");
    for (uint64_t number = 2; number <= 4; number++)
        announce(number);
    turns_run();
    assert_int_equal(sent_take(MESSAGE_ROUTES_ACK, 0).routes_ack.announcement, 2);
    assert_int_equal(sent_take(MESSAGE_ROUTES_ACK, 0).routes_ack.announcement, 4);
    assert_int_equal(sent_take(MESSAGE_ROUTES_ACK, 0).id, 0);
}

static void without_a_change_it_does_not_wait(void **state)
{
    (void)state;
    client_publish(&publisher, 0, 0, "t", "v");
    announce(2);
    assert_int_equal(sent_take(MESSAGE_ROUTES_ACK, 0).routes_ack.announcement, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(the_acknowledgement_follows_a_change_of_another_shard,
                                        two_shards_setup, two_shards_teardown),
        cmocka_unit_test_setup_teardown(without_a_change_it_does_not_wait, two_shards_setup,
                                        two_shards_teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
