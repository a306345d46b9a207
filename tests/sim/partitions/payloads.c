/* SPDX-License-Identifier: Apache-2.0 */
/* A payload is its message's number. With --blobs, some go on for two or three pieces of a blob. */
#include "tests/sim/partitions/sim.h"

#include <stdio.h>
#include <string.h>

#include "node/core/session/blobs.h"
#include "proto/base/hash.h"

enum { LARGE_EVERY = 32, RUN_BYTES = 1000 };

const char *payload_text(uint32_t message)
{
    static char text[3 * BLOB_PIECE_BYTES];
    size_t at = (size_t)snprintf(text, sizeof text, "%u", message);
    if (!run.has_blobs || message % LARGE_EVERY)
        return text;
    const size_t n = 2 * BLOB_PIECE_BYTES - 1 + message / LARGE_EVERY % 3;
    for (; at < n; at += RUN_BYTES)
        memset(text + at, 'a' + (int)(hash_u64(at, message) % 26), RUN_BYTES);
    text[n] = 0;
    return text;
}

void payload_check(uint32_t message, uint64_t hash)
{
    const char *text = payload_text(message);
    if (hash != hash_bytes(text, strlen(text), 0))
        finding("message %u has arrived with another payload", message);
}
