/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_PIECE_H
#define COVEY_BACKUP_PIECE_H

/* The node that makes a backup asks each node, itself too, for one piece after the other (peers.h). The
 * answering node keeps nothing between two requests: each has the cursor of the last answer.
 *
 *     request  "BKP1" | u8 step | u8 partition | u8 lane | cursor
 *     answer   "BKP1" | u8 result | cursor | entries of a dump, or a text
 *     cursor   be64 group id | be64 epoch | be64 batch | be64 bound | be64 session | be64 end of its queue |
 *              u8 table | be16 length, key
 *
 * With PIECE_SESSIONS, which uses no lane, the lane 255 leaves out the messages of histories.
 *
 * If the asking node takes blobs, both begin with "BKP2", and the cursor goes on with be16 length, the
 * entries of struct scan_blobs. */

#include "node/backup/scan.h"

struct admin_env;
struct node;

/* These numbers are sent. */
enum piece_step {
    PIECE_READY, /* has no entries; the text of its last answer is PIECE_HAS_TABLES */
    PIECE_DELAYED,
    PIECE_DRAIN, /* has no entries; it is done when the messages that were in the outbox at its start have
                    left */
    PIECE_REQUESTS,
    PIECE_SESSIONS,
    PIECE_MIRROR, /* of a partition: its copies for the member that the cursor's session names */
    PIECE_STEPS
};
/* A node of 0.2.0 without HTTP has no shared tables, and makes no backup when it is told this. */
#define PIECE_HAS_TABLES "http"

/* The bound in the last answer to PIECE_READY. An old node, of 0.3.0 or earlier, does not know "BKP2". */
enum { READY_OLD_NODE, READY_WITHOUT_BLOBS, READY_WITH_BLOBS };

enum piece_result {
    PIECE_MORE,
    PIECE_DONE,
    PIECE_WAIT,   /* ask again soon; the text says what for */
    PIECE_FAILED, /* the text says why */
};

enum { PIECE_OF_NODE = UINT8_MAX }; /* in place of a partition: the node's own store */

/* Begins as zeros with each step of each node and partition. */
struct piece_cursor {
    uint64_t group_id, epoch; /* of the leadership that has answered last */
    /* Of a partition: the batch whose commit proves that this leadership was not over when it was first
     * asked. Of a node: the number of the first handoff that is not waited for, or in a scan the
     * number of damaged records that were left out. */
    uint64_t batch;
    uint64_t bound; /* a time, number or stamp of the step's start */
    struct scan_position at;
    struct scan_blobs blobs;
};

struct piece_request {
    uint8_t step, partition, lane;
    bool skips_history;
    struct piece_cursor cursor;
};

struct piece_answer {
    enum piece_result result;
    struct piece_cursor cursor;
    struct bytes body; /* a view */
};

void piece_request_put(struct text *out, const struct piece_request *r);
void piece_answer_put(struct text *out, const struct piece_answer *a);
/* False, from both: malformed, or of another kind. */
bool piece_request_read(struct piece_request *out, struct bytes b);
bool piece_answer_read(struct piece_answer *out, struct bytes b);

/* Answers a request, and calls done before it returns. False: the request is of another kind. */
bool piece_serve(struct admin_env *env, struct bytes request, void (*done)(void *arg, struct bytes answer),
                 void *arg);
/* How far a store's times are ahead of the machine's clock; 0 for less than a second. */
uint64_t piece_ahead_ms(const struct node *n, uint64_t time_offset);

#endif
