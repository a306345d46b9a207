/* SPDX-License-Identifier: Apache-2.0 */
/*
 * WebSocket under a connection of the load generator: each packet is a frame of its own, as clients in
 * browsers send them. Frames are masked with zeros, which costs the broker as much as any other mask.
 */
#ifndef BENCH_LOAD_WS_H
#define BENCH_LOAD_WS_H

#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct ws {
    bool is_open; /* the upgrade has been answered */
    uint8_t head[10];
    uint8_t head_n;       /* of the header of the frame that is coming in */
    uint8_t matched;      /* characters of the empty line that ends the answer */
    uint64_t left;        /* payload of that frame still to come */
    uint32_t request_len; /* nothing but these bytes is sent before it is open */
};

extern const char ws_request[];

/* Bytes that stand before a payload of `len`. */
size_t ws_head_size(size_t len);
void ws_head_put(uint8_t *out, size_t len);

/* Leaves only payload of the n bytes that came; how much that is, or -1 when they are no WebSocket. */
ssize_t ws_unwrap(struct ws *w, uint8_t *bytes, size_t n);

#endif
