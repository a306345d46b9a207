/* SPDX-License-Identifier: Apache-2.0 */
/* The bytes inside claims and messages between shards, as they are released. A line here never changes: nodes
 * of earlier releases read and write these bytes during an upgrade. */
#include "node/core/access/owner.h"
#include "node/core/access/verdicts.h"
#include "node/core/conn.h"
#include "node/core/partition/proto_bytes.h"
#include "node/core/partition/tunnel.pb-c.h"
#include "proto/record/record.h"
#include "proto/topic/attrs.h"
#include "tests/unit/hex.h"

static const struct bytes a = {(const uint8_t *)"a", 1}, bc = {(const uint8_t *)"bc", 2};

static void an_owner_keeps_its_bytes(void **state)
{
    const struct owner owner = {.proof = OWNER_USER, .is_free = true, .username = a, .mountpoint = bc};
    uint8_t packed[32];
    struct owner decoded;
    (void)state;
    owner_put(packed, &owner);
    assert_hex(bytes_of(packed, owner_size(&owner)), "0301000000016100000000000000026263");
    assert_true(owner_read(&decoded, bytes_of(packed, owner_size(&owner))));
    assert_true(decoded.proof == OWNER_USER && decoded.is_free && bytes_eq(decoded.username, a) &&
                !decoded.cert_name.n && bytes_eq(decoded.mountpoint, bc));
}

static void the_kind_of_an_owner_follows_its_names(void **state)
{
    const struct owner owner = {.kind = OWNER_KIND_TENANT};
    const size_t n = owner_size(&owner);
    uint8_t packed[32];
    struct owner decoded;
    (void)state;
    owner_put(packed, &owner);
    assert_hex(bytes_of(packed, n), "000000000000000000000000000002");
    assert_true(owner_read(&decoded, bytes_of(packed, n)) && decoded.kind == OWNER_KIND_TENANT);
    assert_true(owner_read(&decoded, bytes_of(packed, n - 1)) && decoded.kind == OWNER_KIND_UNKNOWN);
    packed[n - 1] = OWNER_KINDS;
    assert_false(owner_read(&decoded, bytes_of(packed, n)));
}

static void verdicts_on_a_publish_keep_their_bytes(void **state)
{
    struct buffer denied = {0}, changed = {0};
    struct gate_ruling why;
    (void)state;
    verdict_put_denied(&denied, &(struct gate_ruling){RC_QUOTA_EXCEEDED, "no"});
    assert_hex(buffer_bytes(&denied), "01976e6f00");
    assert_int_equal(verdict_read(buffer_bytes(&denied), &why), VERDICT_DENIED);
    assert_int_equal(why.code, RC_QUOTA_EXCEEDED);
    assert_string_equal(why.text, "no");
    assert_true(verdict_put_changed(
        &changed, &(struct publish){.m = {.topic = a, .payload = bc, .qos = 1}, .packet_id = 7}));
    assert_hex(buffer_bytes(&changed), "0332080001610007006263");
    assert_int_equal(verdict_read(buffer_bytes(&changed), &why), VERDICT_CHANGED);
    assert_int_equal(verdict_read(bytes_of("\2", 1), &why), VERDICT_TAKEN);
    assert_int_equal(verdict_read(bytes_of(NULL, 0), &why), VERDICT_ALLOWED);
    buffer_fini(&changed);
    buffer_fini(&denied);
}

static void verdicts_on_filters_keep_their_bytes(void **state)
{
    struct buffer out = {0};
    struct subscribe_item item;
    (void)state;
    verdict_put_filter(&out, &(struct subscribe_item){.filter = a, .qos = 2},
                       (struct filter_verdict){.grantors = GRANTOR_ANY});
    verdict_put_filter(&out, &(struct subscribe_item){.filter = bc, .qos = 1, .no_local = true},
                       (struct filter_verdict){.denied = "no"});
    assert_hex(buffer_bytes(&out), "0102000161000002010002626300036e6f00");
    struct cursor c = cursor_of(buffer_bytes(&out));
    struct filter_verdict v = verdict_take_filter(&c, &item);
    assert_true(v.grantors == GRANTOR_ANY && !v.denied && bytes_eq(item.filter, a) && item.qos == 2 &&
                !item.no_local);
    v = verdict_take_filter(&c, &item);
    assert_true(!v.grantors && bytes_eq(item.filter, bc) && item.qos == 1 && item.no_local);
    assert_string_equal(v.denied, "no");
    buffer_fini(&out);
}

static void a_verdict_names_its_sole_grantor(void **state)
{
    struct buffer out = {0};
    struct subscribe_item item = {.filter = a};
    (void)state;
    verdict_put_filter(&out, &item, (struct filter_verdict){.grantors = GRANTOR_SERVER});
    verdict_put_filter(&out, &item, (struct filter_verdict){.grantors = GRANTOR_PLUGIN});
    assert_hex(buffer_bytes(&out), "0900000161000011000001610000");
    struct cursor c = cursor_of(buffer_bytes(&out));
    assert_int_equal(verdict_take_filter(&c, &item).grantors, GRANTOR_SERVER);
    assert_int_equal(verdict_take_filter(&c, &item).grantors, GRANTOR_PLUGIN);
    buffer_fini(&out);
}

static void the_hello_of_a_tunnel_keeps_its_bytes(void **state)
{
    Covey__Tunnel__Hello m = COVEY__TUNNEL__HELLO__INIT;
    (void)state;
    m.connection = 1;
    m.connect = data_of(a);
    m.port = 5;
    m.has_edge = m.has_will_topic = m.has_is_will_granted = m.has_waited_ms = true;
    m.edge = 16;
    m.will_topic = data_of(bc);
    m.is_will_granted = true;
    m.waited_ms = 19;
    packed_check(&m.base, "09" FIXED64("01") "1201611a00220028058101" FIXED64("10") "8a01026263900101980113");
}

static void a_tunnel_keeps_the_bytes_of_credentials_and_attributes(void **state)
{
    Covey__Tunnel__Hello m = COVEY__TUNNEL__HELLO__INIT;
    Covey__Tunnel__Listener listener = COVEY__TUNNEL__LISTENER__INIT;
    char empty[] = "", first[] = "a", second[] = "bc";
    (void)state;
    m.has_credential = m.has_is_user_deleted = m.is_user_deleted = true;
    m.credential = 20;
    m.attrs = first;
    packed_check(&m.base, "09" FIXED64("00") "12001a0022002800a101" FIXED64("14") "a80101b2010161");
    listener.name = listener.mountpoint = listener.response_info = listener.node = empty;
    listener.has_port = true;
    listener.port = 6;
    listener.client_attrs = first;
    listener.publisher_properties = second;
    packed_check(&listener.base, "0a0012001a002a0030063a016142026263");
}

static void credentials_keep_their_bits(void **state)
{
    static const struct {
        uint64_t released;
        struct credential credential;
    } cases[] = {
        {0x11, {.kind = CREDENTIAL_OTHER, .has_assigned_id = 1}},
        {0x22, {.kind = CREDENTIAL_FILE, .has_token_acl = 1}},
        {0x43, {.kind = CREDENTIAL_BUILT_IN, .is_name_checked = 1}},
        {0x84, {.kind = CREDENTIAL_SOURCE, .has_old_attrs = 1}},
        {0x0102030405060700, {.password = 0x01020304, .origin = 0x050607}},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(credential_pack(cases[i].credential), cases[i].released);
        assert_int_equal(credential_pack(credential_unpack(cases[i].released)), cases[i].released);
    }
}

/* Nodes store this record, and send it in imports and in the entries of partitions. */
static void a_session_keeps_the_bytes_of_its_identity_and_history(void **state)
{
    struct buffer attrs = {0};
    uint8_t packed[128];
    (void)state;
    assert_true(attrs_add(&attrs, a, bc));
    const struct record_session session = {.client_id = a,
                                           .may_lack_subs = true,
                                           .is_orphaned = true,
                                           .identity = {.is_known = true,
                                                        .credential = 9,
                                                        .login_name = bc,
                                                        .is_user_deleted = true,
                                                        .attrs = buffer_bytes(&attrs),
                                                        .attrs_digest = 13},
                                           .history = {.age_ms_max = 1, .bytes_max = 2, .dropped = 3}};
    record_session_put(packed, &session);
#define IDENTITY "49" FIXED64("09") "5202626358016205610962630a6d0d000000"
#define HISTORY  "0801100219" FIXED64("03")
    assert_hex(bytes_of(packed, record_session_size(&session)),
               "0a01617a1b" IDENTITY "980101a00101b2010d" HISTORY);
    buffer_fini(&attrs);
}

static void records_name_their_sole_grantor(void **state)
{
    static const char *const subs[] = {"0a0161", "0a016120403801", "0a016120403802", "0a01612040"};
    static const char *const wills[] = {"0a0161", "0a0161800101f80101", "0a0161800101f80102", "0a0161800101"};
    uint8_t packed[32];
    (void)state;
    for (size_t i = 0; i < array_len(subs); i++) {
        const uint8_t grantors = (uint8_t)i;
        struct record_sub sub = {.filter = a, .grantors = grantors};
        record_sub_put(packed, &sub);
        assert_hex(bytes_of(packed, record_sub_size(&sub)), subs[grantors]);
        assert_true(record_sub_read(&sub, bytes_of(packed, record_sub_size(&sub))));
        assert_int_equal(sub.grantors, grantors);
        record_sub_fini(&sub);
        struct record_session session = {.client_id = a, .will_grantors = grantors};
        record_session_put(packed, &session);
        assert_hex(bytes_of(packed, record_session_size(&session)), wills[grantors]);
        assert_true(record_session_read(&session, bytes_of(packed, record_session_size(&session))));
        assert_int_equal(session.will_grantors, grantors);
        record_session_fini(&session);
    }
}

static void a_piece_of_an_import_keeps_its_bytes(void **state)
{
    Covey__Tunnel__ImportPiece m = COVEY__TUNNEL__IMPORT_PIECE__INIT;
    (void)state;
    m.session = 1;
    m.stamp = 2;
    m.low = 4;
    m.received_ids = data_of(bc);
    m.end = 8;
    m.now_ms = 11;
    m.has_received_tags = true;
    m.received_tags = data_of(bytes_str("tags"));
    packed_check(&m.base, "09" FIXED64("01") "11" FIXED64("02") "1a0020042a00320262634008480059" FIXED64(
                              "0b") "620474616773");
}

/* MESSAGE_END and MESSAGE_CLOSE carry them. */
static void the_ends_of_a_connection_keep_their_numbers(void **state)
{
    static const enum conn_end in_order[] = {
        CONN_END_NONE,       CONN_END_CLIENT,    CONN_END_LOST,     CONN_END_KEEP_ALIVE,
        CONN_END_NO_CONNECT, CONN_END_REFUSED,   CONN_END_FAULT,    CONN_END_TAKEN_OVER,
        CONN_END_KICKED,     CONN_END_TRANSPORT, CONN_END_SHUTDOWN, CONN_END_MOVED,
        CONN_END_BANNED,     CONN_END_EXPIRED,   CONN_END_CUT_OFF,  CONN_END_STORE};
    (void)state;
    for (unsigned number = 0; number < sizeof in_order / sizeof *in_order; number++)
        assert_int_equal(in_order[number], number);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_owner_keeps_its_bytes),
        cmocka_unit_test(the_kind_of_an_owner_follows_its_names),
        cmocka_unit_test(verdicts_on_a_publish_keep_their_bytes),
        cmocka_unit_test(verdicts_on_filters_keep_their_bytes),
        cmocka_unit_test(a_verdict_names_its_sole_grantor),
        cmocka_unit_test(the_hello_of_a_tunnel_keeps_its_bytes),
        cmocka_unit_test(a_tunnel_keeps_the_bytes_of_credentials_and_attributes),
        cmocka_unit_test(credentials_keep_their_bits),
        cmocka_unit_test(a_session_keeps_the_bytes_of_its_identity_and_history),
        cmocka_unit_test(records_name_their_sole_grantor),
        cmocka_unit_test(a_piece_of_an_import_keeps_its_bytes),
        cmocka_unit_test(the_ends_of_a_connection_keep_their_numbers),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
