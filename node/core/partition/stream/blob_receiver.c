/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/blob_receiver.h"

#include <stdlib.h>

#include "node/core/publication.h"
#include "node/core/session/payloads.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "proto/base/mem.h"

struct part_ack {
    struct endpoint to;
    uint64_t number;
};

static void on_part_stored(struct shard *sh, void *arg, enum reason code)
{
    struct part_ack *a = arg;
    SEND(sh, &a->to, blob_ack, .number = a->number, .is_refused = code >= RC_UNSPECIFIED_ERROR);
    free(a);
}

static bool received_part_put(struct blob_receiver *b, struct partition *p, const struct message_blob_part *m)
{
    if (!p->has_room || !m->part.n || !m->payload_n || m->payload_n > STORE_VALUE_MAX)
        return false;
    if (!m->offset) {
        blob_writer_close(&b->writer, p);
        blob_writer_open(&b->writer, p, m->hash, m->payload_n);
        b->number = m->number;
    }
    return m->number == b->number && m->offset == b->writer.written &&
           blob_writer_append(&b->writer, p, m->part);
}

void blob_receiver_take(struct blob_receiver *b, struct partition *p, const struct shard_message *m)
{
    const struct part_ack a = {SENDER_OF(m), m->blob_part.number};
    if (received_part_put(b, p, &m->blob_part)) {
        persist_wait(&p->persist, pending_new_call(on_part_stored, free, mem_dup(&a, sizeof a)));
        return;
    }
    blob_writer_close(&b->writer, p);
    SEND(p->shard, &a.to, blob_ack, .number = a.number, .is_refused = true);
}

bool blob_receiver_attach(struct blob_receiver *b, struct partition *p, uint64_t number,
                          struct publication *pub)
{
    return number == b->number && blob_writer_finish(&b->writer, p) &&
           publication_attach_payload(p->shard, pub, b->writer.owner);
}
