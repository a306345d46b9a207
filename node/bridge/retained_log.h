/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BRIDGE_RETAINED_LOG_H
#define COVEY_BRIDGE_RETAINED_LOG_H

/* Remembers which retained values have crossed a bridge, by hashes of topics and values. The log outlives
 * connections, and has no I/O and no clock. It serves two purposes (decision 62):
 *
 * - After each connect both brokers replay their retained messages. The log tells which of them are old.
 * - When both brokers change a topic at the same time, the messages pass each other and the brokers end with
 *   each other's value. The log notices that, and has the message that crossed last written back to the
 *   broker that it came from.
 *
 * A write to a side is *settled* once that side has delivered all that it had received before the write. */

#include "node/bridge/conf.h"
#include "node/kit/ptrtab.h"
#include "proto/base/list.h"
#include "proto/mqtt/msg.h"

enum { RETAINED_LOG_TOPICS_MAX = 500000, WRITE_BACK_QUIET_MS = 500 };

struct retained_entry {
    uint32_t hash;
    uint32_t replayed[SIDES]; /* the connection in which the side has last replayed the topic */
    bool is_unsure[SIDES];    /* the connection ended before the last write to the side had settled */
    uint64_t key;
    uint64_t value[SIDES];      /* the value that the side is believed to retain; 0: unknown */
    uint64_t before[SIDES];     /* the side's value before the unsettled writes */
    uint64_t written_ms[SIDES]; /* the time of the last write to the side */
    struct write_back *write_back;
};

struct retained_log {
    struct ptrtab entries;
    struct list write_backs;
    uint64_t seed;
    uint32_t connection;        /* counts from 1 */
    uint64_t settled_ms[SIDES]; /* earlier writes to the side are settled; the caller advances it */
    uint64_t written_ms[SIDES]; /* the time of the last write to the side, on any topic */
};

void retained_log_init(struct retained_log *log, uint64_t seed);
void retained_log_fini(struct retained_log *log);
/* Call between two connections. */
void retained_log_disconnect(struct retained_log *log, uint64_t now_ms);

/* Returns the entry of a local topic, and makes it if necessary. Valid until the next call. A full log is
 * emptied, which costs one needless replay. */
struct retained_entry *retained_log_entry(struct retained_log *log, struct bytes local_topic);
/* Returns the hash of a retained value, never 0. */
uint64_t retained_log_value(const struct retained_log *log, struct bytes payload);

/* Records a retained message that crosses from a side. Pass the message as that side has it if the topic goes
 * both ways, and NULL otherwise. */
void retained_log_cross(struct retained_log *log, struct retained_entry *e, enum side from, uint64_t value,
                        const struct message_in *two_way, uint64_t now_ms);
/* Records that both sides retain this value, which makes a write-back needless. */
void retained_log_agree(struct retained_entry *e, uint64_t value);
/* Returns true if a value that a side replays has crossed before, or was overwritten by the bridge after
 * `since_ms`. */
bool retained_log_is_known(const struct retained_log *log, const struct retained_entry *e, enum side from,
                           uint64_t value, uint64_t since_ms);
/* Calls fn for each message that is due to be written back to a side. fn returns false if it cannot send the
 * message now. */
void retained_log_write_back(struct retained_log *log, uint64_t now_ms,
                             bool (*fn)(void *ctx, enum side to, const struct message_in *m), void *ctx);

#endif
