/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/note.h"

#include "node/core/conn.h"
#include "node/core/publication.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"

void note_conn(struct conn *c, enum journal_what what, struct bytes topic, uint32_t detail, const char *text)
{
    TELL(c->shard, noted, .what = what, .conn = c, .session = c->session,
         .client = c->session ? session_id(c->session) : bytes_of(NULL, 0), .topic = topic, .detail = detail,
         .text = text);
}

void note_session(struct session *s, enum journal_what what, struct bytes topic, uint32_t detail,
                  const char *text)
{
    TELL(s->shard, noted, .what = what, .conn = s->conn, .session = s, .client = session_id(s),
         .topic = topic, .detail = detail, .text = text);
}

void note_drop(struct session *s, const struct publication *p, enum journal_what why)
{
    TELL(s->shard, dropped, .why = why, .session = s, .m = &p->m, .message = p);
}

void note_drop_queued(struct session *s, const struct msg *m, enum journal_what why)
{
    struct message_in in = msg_view(m, s->shard->wall_ms);
    TELL(s->shard, dropped, .why = why, .session = s, .m = &in);
}

void note_message(struct shard *sh, const struct publication *p, enum journal_what what, const char *text)
{
    const char *word = journal_trace_word(what);
    if (word && strcmp(word, "dropped") == 0)
        TELL(sh, dropped, .why = what, .m = &p->m, .message = p, .text = text);
    else if (p->conn)
        note_conn(p->conn, what, p->m.topic, 0, text);
    else
        TELL(sh, noted, .what = what, .topic = p->m.topic, .text = text, .qos = p->m.qos);
}

void note_link(struct shard *sh, enum journal_what what, uint32_t peer, const char *text)
{
    TELL(sh, noted, .what = what, .peers = 1ull << peer, .detail = peer, .text = text);
}

void note_slow_reader(struct session *s, const struct publication *p)
{
    COUNT(s->shard, DROPPED_SLOW_READER);
    note_drop(s, p, JOURNAL_SLOW_READER);
    s->dropped++;
}
