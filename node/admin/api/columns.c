/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/api/columns.h"

#include "node/admin/api/subject.h"

/* X(field, whether the row has it, its key), of the record r. */
#define SESSION_KEYS(X)                                                  \
    X(clientid, true, sort_text(inspect_session_id(r)))                  \
    X(created_at, true, sort_number(r->created_ms))                      \
    X(username, r->has_username, sort_text(inspect_session_username(r))) \
    X(node, true, sort_text(inspect_session_node(r)))                    \
    X(connected, true, sort_number(r->is_connected))                     \
    X(ip_address, r->is_connected, sort_text(bytes_str(r->address)))     \
    X(proto_ver, r->version, sort_number(r->version))                    \
    X(keepalive, r->is_connected, sort_number(r->keep_alive_s))          \
    X(subscriptions_cnt, true, sort_number(r->subs_n))                   \
    X(inflight_cnt, true, sort_number(r->inflight))                      \
    X(mqueue_len, true, sort_number(r->queued))                          \
    X(mqueue_bytes, true, sort_number(r->queued_bytes))                  \
    X(mqueue_dropped, true, sort_number(r->dropped))                     \
    X(recv_msg_rate, r->is_connected, sort_number(r->recv_rate_tenths))  \
    X(send_msg_rate, r->is_connected, sort_number(r->send_rate_tenths))  \
    X(recv_oct, r->is_connected, sort_number(r->recv_bytes))             \
    X(send_oct, r->is_connected, sort_number(r->send_bytes))             \
    X(connected_at, r->is_connected, sort_number(r->since_ms))           \
    X(disconnected_at, !r->is_connected, sort_number(r->since_ms))

#define SUBSCRIPTION_KEYS(X)                                  \
    X(topic, true, sort_text(subject_topic_text(r, scratch))) \
    X(clientid, true, sort_text(inspect_sub_client_id(r)))    \
    X(node, true, sort_text(inspect_sub_node(r)))             \
    X(qos, true, sort_number(r->qos))                         \
    X(nl, true, sort_number(r->no_local))                     \
    X(rap, true, sort_number(r->retain_as_published))         \
    X(rh, true, sort_number(r->retain_handling))              \
    X(durable, true, sort_number(r->is_durable))

#define SESSION_KEY(field, has, key)      WINDOW_KEY(session_##field, struct inspect_session, has, key)
#define SUBSCRIPTION_KEY(field, has, key) WINDOW_KEY(subscription_##field, struct inspect_sub, has, key)
SESSION_KEYS(SESSION_KEY)
SUBSCRIPTION_KEYS(SUBSCRIPTION_KEY)

#define SESSION_COLUMN(field, has, key)      {#field, session_##field},
#define SUBSCRIPTION_COLUMN(field, has, key) {#field, subscription_##field},
const struct window_column session_columns[] = {SESSION_KEYS(SESSION_COLUMN){0}};
const struct window_column subscription_columns[] = {SUBSCRIPTION_KEYS(SUBSCRIPTION_COLUMN){0}};
