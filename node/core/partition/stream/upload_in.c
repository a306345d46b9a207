/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/partition/stream/upload_in.h"

#include <stdlib.h>

#include "node/core/publication.h"
#include "node/core/session/payloads.h"
#include "node/core/session/pending.h"
#include "node/core/session/persist.h"
#include "proto/base/mem.h"

struct upload_answer {
    struct endpoint to;
    uint64_t number;
};

static void on_part_stored(struct shard *sh, void *arg, enum reason code)
{
    struct upload_answer *a = arg;
    SEND(sh, &a->to, uploaded, .number = a->number, .is_refused = code >= RC_UNSPECIFIED_ERROR);
    free(a);
}

static bool upload_part_put(struct upload_in *u, struct partition *p, const struct message_upload *m)
{
    if (!p->has_room || !m->part.n || !m->payload_n || m->payload_n > STORE_VALUE_MAX)
        return false;
    if (!m->offset) {
        blob_writer_close(&u->blob, p);
        blob_writer_open(&u->blob, p, m->hash, m->payload_n);
        u->number = m->number;
    }
    return m->number == u->number && m->offset == u->blob.written && blob_writer_append(&u->blob, p, m->part);
}

void upload_in_take(struct upload_in *u, struct partition *p, const struct shard_message *m)
{
    const struct upload_answer a = {SENDER_OF(m), m->upload.number};
    if (upload_part_put(u, p, &m->upload)) {
        persist_wait(&p->persist, pending_new_call(on_part_stored, free, mem_dup(&a, sizeof a)));
        return;
    }
    blob_writer_close(&u->blob, p);
    SEND(p->shard, &a.to, uploaded, .number = a.number, .is_refused = true);
}

bool upload_in_attach(struct upload_in *u, struct partition *p, uint64_t number, struct publication *pub)
{
    struct buffer payload = {0};
    const bool is_attached = number == u->number && !u->blob.msg && blob_writer_read(&u->blob, p, &payload) &&
                             publication_attach_payload(p->shard, pub, buffer_bytes(&payload));
    buffer_fini(&payload);
    if (is_attached)
        u->blob.msg = msg_ref(pub->msg);
    return is_attached;
}
