/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BENCH_RELAY_H
#define COVEY_BENCH_RELAY_H

/* What the floors on libevent and on io_uring share: packets in, bytes out, pauses between turns. */

#include "bench/floor/topics.h"
#include "node/io/gather.h"

#include <stddef.h>
#include <stdint.h>

#define SCRATCH_BYTES (256u * 1024)

struct relay {
    struct relay_conn *dirty; /* connections that have something to send, or are dead */
    struct topics topics;
    int listener;
    struct gather gather;           /* pauses as a worker of Covey does */
    uint64_t packets, turn_packets; /* all so far, and those before this turn */
    uint8_t scratch[SCRATCH_BYTES];
};

struct relay_conn {
    struct relay *relay;
    struct relay_conn *dirty_next;
    uint8_t *out, *tail;
    uint32_t out_len, out_off, out_cap, tail_len;
    uint16_t packet_id; /* the last one that was sent */
    bool is_dirty, is_dead, is_subscriber;
};

/* Both take words of the command line, and end the program on an error. A NULL interval is 0: no pauses. */
void relay_init(struct relay *r, const char *port, const char *interval_us);
int relay_listen(const char *port);
/* Call after each turn. A busy relay sleeps here. */
void relay_gather(struct relay *r);
/* NULL: no connection is dirty. */
struct relay_conn *relay_dirty_take(struct relay *r);
void *relay_alloc(void *old, size_t size);

/* Copies the beginning of a packet to the scratch buffer. Returns where the next bytes belong. */
uint8_t *conn_input(struct relay_conn *c);
/* Handles the `n` bytes that were put at conn_input(). */
void conn_feed(struct relay_conn *c, size_t n);
void conn_mark(struct relay_conn *c);
/* The connection is freed at the end of the turn, when nothing points to it any more. */
void conn_kill(struct relay_conn *c);
void conn_fini(struct relay_conn *c);

#endif
