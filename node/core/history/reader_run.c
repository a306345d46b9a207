/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/history/reader_run.h"

#include "node/core/access/gate.h"
#include "node/core/conn_i.h"
#include "node/core/deliver.h"
#include "node/core/history/reader_count.h"
#include "node/core/history/reader_filter.h"
#include "node/core/history/reader_store.h"
#include "node/core/note.h"
#include "node/core/partition/message.h"
#include "node/core/partition/tunnel/state.h"
#include "node/core/refusals.h"
#include "node/core/session/payloads.h"
#include "node/core/session/persist.h"
#include "node/core/session/session_tenant.h"

#include <stdio.h>

enum {
    SUBACK_WAIT_MS = 5000,
    READ_TIMEOUT_MS = 60000,
    READ_RETRY_MS = 500,
    PLACE_WAIT_MS = 10000, /* a resumed reader waits so long for its place, and the client may unsubscribe */
};

/* ---- who may read ---- */

const struct history_definition *history_reader_definition(const struct session *s, const char *name,
                                                           struct bytes filter)
{
    const struct settings *set = s->shard->settings;
    const struct history_definition *d = history_definition_find(set, bytes_str(name));
    return d && topic_filter_covers(bytes_str(d->topic), filter) ? d : history_definition_choose(set, filter);
}

const char *history_denial(const struct history_definition *d, const struct session *s)
{
    if (!d)
        return "The history is no longer defined";
    return history_definition_has_reader(d, session_identity(s))
               ? NULL
               : "The user is not among the readers of the history";
}

/* An edge of an earlier release does not know READER_TUNNEL_MARK. */
static bool edge_lacks_readers(struct conn *c)
{
    return c->is_tunnel && !link_has_0_5(c->shard, tunnel_of(c)->end.peer);
}

const char *history_reader_denial(const struct history_reader *r)
{
    const struct session *s = r->session;
    if (r->conn && !r->count)
        return edge_lacks_readers(r->conn) ? READER_NEEDS_UPGRADE
                                           : history_reader_count_refusal(session_tenant(s));
    if (r->edge_denial)
        return r->edge_denial;
    return history_denial(history_definition_find(s->shard->settings, bytes_str(r->name)), s);
}

const char *history_reader_acl_denial(const struct history_reader *r)
{
    const struct bytes prefix = bytes_of(r->subscribed.p, r->prefix_n);
    return r->is_persistent ? gate_reader_denial(r->session, prefix, r->query.filter, r->grantors) : NULL;
}

void history_reader_ask_edge(struct history_reader *r, const struct message_withheld *cause)
{
    const struct endpoint *edge = &tunnel_of(r->conn)->end;
    if (edge->id)
        SEND(r->conn->shard, edge, reader_check, .withheld = *cause, .reader = r->number,
             .prefix = bytes_of(r->subscribed.p, r->prefix_n), .filter = r->query.filter);
}

/* ---- pages ---- */

void history_reader_drop_page(struct history_reader *r)
{
    if (r->request)
        history_request_cancel(r->request);
    r->request = NULL;
    msg_unref(r->page);
    r->page = NULL;
    r->query.from = r->queued.from;
    r->query.waits = false;
}

/* Moves the reader past messages that are not for it. */
static void progress_skip(struct reader_progress *p, struct history_from to)
{
    p->from = to;
    if (!p->last_match || p->last_match > to.value)
        p->last_match = to.value;
}

static void page_keep(struct history_reader *r, const struct history_page *page)
{
    struct cursor messages = cursor_of(page->messages);
    struct history_message first;
    r->page = page->messages.n ? msg_new(&(struct message_in){.payload = page->messages}, 0, 0) : NULL;
    if (page->messages.n && !r->page)
        return; /* a tick asks for the page again */
    const uint64_t since_ms = page->since_ms ? page->since_ms : r->query.from.since_ms;
    r->query.from = history_page_next(page);
    r->query.waits = page->end != HISTORY_PAGE_MORE;
    r->queued.has_gap |= page->has_gap;
    r->gaps += page->has_gap;
    r->conn->shard->counters.v[C_HISTORY_GAPS] += page->has_gap;
    if (!history_message_take(&messages, &first)) {
        history_reader_advance(r);
        return;
    }
    progress_skip(&r->queued, (struct history_from){HISTORY_FROM_POSITION, first.position - 1, since_ms});
    if (page->messages.n >= READER_SHARED_BYTES + READER_SHARED_BYTES / 4) /* above an ordinary full page */
        r->page = payload_share(r->conn->shard, r->page);
    r->unread = cursor_of(msg_payload(r->page));
    r->page_ms = r->conn->shard->wall_ms;
    history_reader_move_last(r); /* the readers of a session take turns by pages */
}

/* A persistent reader's SUBACK also waits for the commit of its row. */
static void suback_release(struct history_reader *r)
{
    struct pending *hold = r->suback.hold;
    r->suback.packet = NULL;
    r->suback.hold = NULL;
    r->suback.awaits_commit = hold && r->is_persistent;
    if (r->suback.awaits_commit)
        session_await_store(r->session, hold);
    else
        pending_release(r->session->shard, hold, RC_SUCCESS);
}

static void on_page(struct shard *sh, void *reader, enum history_result result,
                    const struct history_page *page)
{
    struct history_reader *r = reader;
    struct session *s = r->session;
    struct suback *b = r->suback.packet;
    r->request = NULL;
    r->result = result;
    if (session_is_inactive(s))
        return;
    if (result == HISTORY_OK) {
        page_keep(r, page);
        if (b) { /* the first page has turned FROM into a position */
            history_reader_store(r);
            suback_release(r);
        }
        session_pump(s);
    } else if (b && r->conn->version != MQTT_V31 &&
               (result == HISTORY_NOT_COVERED || result == HISTORY_OLD_MEMBERS)) {
        const enum reason code =
            result == HISTORY_NOT_COVERED ? RC_TOPIC_FILTER_INVALID : RC_IMPLEMENTATION_SPECIFIC;
        b->codes[r->suback.index] = (uint8_t)code;
        b->text = history_result_text(result);
        refusal_count(&sh->counters, REFUSAL_SUBSCRIBE, code);
        note_conn(r->conn, JOURNAL_SUBSCRIBE_REFUSED, r->subscribed, code, b->text);
        history_reader_end(r);
    }
}

static void reader_ask(struct history_reader *r)
{
    struct shard *sh = r->conn->shard;
    r->asked_ms = sh->now_ms;
    if (!r->count && !edge_lacks_readers(r->conn))
        r->count = history_reader_count(sh->node, bytes_str(r->name), session_tenant(r->session));
    if (r->edge_denial)
        history_reader_ask_edge(r, &(struct message_withheld){0});
    else if (!history_reader_denial(r) && (r->suback.packet || !history_reader_acl_denial(r)))
        r->request = history_read(sh, bytes_str(r->name), &r->query, READ_TIMEOUT_MS, on_page, r);
}

void history_reader_advance(struct history_reader *r)
{
    msg_unref(r->page);
    r->page = NULL;
    progress_skip(&r->queued, r->query.from);
    reader_ask(r);
}

void history_readers_refetch(struct shard *sh)
{
    if (!sh->histories)
        return;
    list_each (l, &sh->histories->connected_readers)
        history_reader_drop_page(container_of(l, struct history_reader, connected_link));
}

/* ---- connections ---- */

void history_reader_connect(struct history_reader *r, struct history_from from)
{
    struct shard *sh = r->session->shard;
    r->conn = r->session->conn;
    r->connected_ms = sh->now_ms;
    r->query.from = from;
    list_push(&sh->histories->connected_readers, &r->connected_link);
    reader_ask(r);
}

static void reader_stop(struct history_reader *r)
{
    history_reader_drop_page(r);
    history_reader_uncount(r->count);
    r->count = NULL;
    free(r->edge_denial);
    r->edge_denial = NULL;
    r->result = HISTORY_OK;
}

static void reader_disconnect(struct history_reader *r)
{
    if (!r->conn)
        return;
    reader_stop(r);
    list_del(&r->connected_link);
    r->conn = NULL;
    suback_release(r);
}

void history_reader_end(struct history_reader *r)
{
    struct session *s = r->session;
    reader_disconnect(r);
    history_reader_unstore(r);
    history_reader_free(r);
    TELL(s->shard, reader_ended, .session = s);
}

bool history_reader_remove(struct session *s, struct bytes subscribed)
{
    struct history_reader *r = history_reader_find(s, subscribed);
    if (!r)
        return false;
    history_reader_end(r);
    return true;
}

void history_readers_resume(struct session *s)
{
    for (struct history_reader *r = history_readers_of(s); r; r = r->next) {
        r->resumed_after = r->queued.last_match;
        history_reader_connect(r, r->queued.from);
    }
}

void history_readers_suspend(struct session *s)
{
    for (struct history_reader *r = history_readers_of(s), *next; r; r = next) {
        next = r->next;
        if (!r->is_persistent) {
            history_reader_end(r);
            continue;
        }
        history_reader_rewind(r, s->q ? s->q->sent - 1 : 0);
        reader_disconnect(r);
    }
}

/* ---- time ---- */

/* The leader would count a duration from the arrival of the request, which is now after the SUBACK. */
static void suback_give_up(struct history_reader *r)
{
    suback_release(r);
    if (r->query.from.kind != HISTORY_FROM_AGE)
        return;
    history_reader_drop_page(r);
    reader_ask(r);
}

/* A reader whose history is gone goes on in the one that covers its filter now, after a gap. */
static void definition_follow(struct history_reader *r)
{
    const struct history_definition *d = history_reader_definition(r->session, r->name, r->query.filter);
    if (history_denial(d, r->session) || strcmp(d->name, r->name) == 0)
        return;
    reader_stop(r);
    snprintf(r->name, sizeof r->name, "%s", d->name);
    r->queued.has_gap |= r->queued.from.kind == HISTORY_FROM_POSITION;
    history_reader_store(r);
    reader_ask(r);
}

static void place_give_up(struct history_reader *r)
{
    const char *why = history_reader_denial(r);
    note_session(r->session, JOURNAL_LIMIT_REACHED, bytes_of(NULL, 0), 0, why);
    conn_close(r->conn, edge_lacks_readers(r->conn) ? RC_USE_ANOTHER_SERVER : RC_QUOTA_EXCEEDED, why,
               CONN_END_KICKED);
}

static void reader_tick(struct history_reader *r)
{
    const uint64_t now_ms = r->conn->shard->now_ms;
    if (r->suback.packet && now_ms >= r->connected_ms + SUBACK_WAIT_MS)
        suback_give_up(r);
    definition_follow(r);
    history_reader_store_if_due(r);
    if (r->page) /* the settings may admit it again */
        session_pump(r->session);
    else if (!r->count && now_ms >= r->connected_ms + PLACE_WAIT_MS)
        place_give_up(r);
    else if (!r->request && now_ms >= r->asked_ms + READ_RETRY_MS)
        reader_ask(r);
}

/* A connection that ends takes all its readers out of the list. */
void history_readers_tick(struct shard *sh)
{
    struct list due;
    list_init(&due);
    list_splice(&due, &sh->histories->connected_readers);
    for (struct list *l; (l = list_pop(&due));) {
        struct history_reader *r = container_of(l, struct history_reader, connected_link);
        list_push(&sh->histories->connected_readers, l);
        if (!session_is_inactive(r->session))
            reader_tick(r);
    }
}
