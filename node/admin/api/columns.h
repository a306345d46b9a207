/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_COLUMNS_H
#define COVEY_ADMIN_API_COLUMNS_H

/* The columns by which sessions and subscriptions are sorted. subject.h makes their rows. */

#include "node/admin/list/row_window.h"

#define SESSION_COLUMNS                                                                                  \
    "clientid|username|node|connected|ip_address|proto_ver|keepalive|subscriptions_cnt|inflight_cnt|"    \
    "mqueue_len|mqueue_bytes|mqueue_dropped|recv_msg_rate|send_msg_rate|recv_oct|send_oct|connected_at|" \
    "disconnected_at|created_at"
extern const struct window_column session_columns[]; /* of struct inspect_session */

#define SUBSCRIPTION_COLUMNS "topic|clientid|node|qos|nl|rap|rh|durable"
extern const struct window_column subscription_columns[]; /* of struct inspect_sub */

#endif
