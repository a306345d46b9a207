/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/io/damage_note.h"

#include "node/core/partition/broadcast.h"
#include "node/replication/io/file_loan.h"
#include "proto/base/clock.h"
#include "proto/record/record.h"

#include <stdio.h>

static const char *kind_of(const struct multiraft_damage *d)
{
    static const char *const kinds[STORE_TABLES] = {
        [STORE_SESSIONS] = "session",       [STORE_SUBS] = "subscription",
        [STORE_QUEUE] = "queued_messages",  [STORE_STATE] = "packet_states",
        [STORE_HANDOFF] = "outbox_message", [STORE_DELAYED] = "delayed_message",
        [STORE_REQUESTS] = "request",       [STORE_BLOBS] = "large_payload",
        [STORE_PIECES] = "large_payload"};
    if (!d->key.n)
        return "page";
    if (d->table == STORE_META && bytes_starts(d->key, bytes_str(BROADCAST_PREFIX)))
        return "broadcast";
    return d->table < STORE_TABLES && kinds[d->table] ? kinds[d->table] : "partition_state";
}

static void client_id_write(char out[LOG_ESCAPED_MAX], struct bytes record)
{
    struct record_session session;
    if (!record_session_read(&session, record))
        return;
    log_escape(out, session.client_id);
    record_session_fini(&session);
}

/* Writes the escaped client id of the session that the row belongs to; "" if it is not known. The id of a
 * lost session is read from its damaged record, so a character may be wrong. */
static void client_id_find(char out[LOG_ESCAPED_MAX], const struct multiraft_damage *d, struct store *file)
{
    struct store_reader *rows;
    struct bytes value;
    const bool is_of_session = d->table == STORE_SUBS || d->table == STORE_QUEUE || d->table == STORE_STATE;
    out[0] = 0;
    if (d->table == STORE_SESSIONS)
        client_id_write(out, d->value);
    if (!is_of_session || d->key.n < 8 || file_rows_begin(&rows, file, d->group) != OK)
        return;
    if (store_get(rows, STORE_SESSIONS, bytes_of(d->key.p, 8), &value) == OK)
        client_id_write(out, value);
    file_rows_end(rows);
}

void damage_note(struct replicated_damage *notes, const struct multiraft_damage *damage, struct store *file,
                 struct log_sink *log)
{
    char id[LOG_ESCAPED_MAX];
    if (damage->what == MULTIRAFT_FOUND)
        notes->found_ms = mono_ms();
    if (damage->what != MULTIRAFT_LOST) {
        *(damage->what == MULTIRAFT_FOUND ? &notes->found : &notes->repaired) += damage->count;
        return;
    }
    client_id_find(id, damage, file);
    notes->lost += damage->count;
    notes->lost_ms = mono_ms();
    snprintf(notes->last_lost, sizeof notes->last_lost, "partition=%u kind=\"%s\" client_id=\"%.128s\"",
             damage->group, kind_of(damage), id);
    LOG(log, LOG_ERROR, "partition record lost %s", notes->last_lost);
}
