/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/kit/ask.h"
#include "node/admin/routes.h"
#include "node/admin/walk.h"
#include "node/watch/journal.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* The clients whose CONNECT was refused lately, from the journals of the shards. */

enum { LATEST_S = 300 };

struct refused_listing {
    uint32_t shard;
    struct journal_place place;
    enum inspect result;
    struct inspect_buf buf;
    json_t *by_client;
};

static void listing_free(void *state)
{
    struct refused_listing *l = state;
    inspect_buf_fini(&l->buf);
    json_decref(l->by_client);
    free(l);
}

static void piece(struct shard *sh, void *arg)
{
    struct refused_listing *l = arg;
    l->result = journal_read(sh, &l->place, &(struct journal_want){.is_logins = true}, &l->buf);
}

/* Keeps each client's last refusal, and when it last connected. A record that repeats keeps its place in the
 * journal, so the order of records does not tell which is the last. */
static void record_take(const struct api_call *c, struct refused_listing *l, const struct journal_record *r)
{
    json_t *id = json_of_bytes(journal_client(r)), *at = json_of_time(r->last_ms);
    json_t *row = json_object_get(l->by_client, json_string_value(id));
    const char *field = r->what == JOURNAL_REFUSED ? "at" : "connected_at";
    if (!row)
        json_put(l->by_client, json_string_value(id),
                 row = json_pack("{sO ss}", "clientid", id, "node", api_node_name(c)));
    const bool is_latest = !json_str(row, field) || strcmp(json_str(row, field), json_string_value(at)) <= 0;
    if (is_latest)
        json_put(row, field, json_incref(at));
    if (r->what == JOURNAL_REFUSED)
        json_put(row, "count", json_integer(json_int(row, "count", 0) + r->count));
    if (r->what == JOURNAL_REFUSED && is_latest) {
        json_put(row, "node", r->edge_n ? json_of_bytes(journal_edge(r)) : json_of_str(api_node_name(c)));
        json_put(row, "reason", json_of_bytes(journal_text(r)));
        json_put(row, "reason_code", json_of_u64(r->detail));
        json_put(row, "address", json_of_bytes(journal_address(r)));
        json_put(row, "username", json_of_bytes(journal_username(r)));
    }
    json_decref(id);
    json_decref(at);
}

static bool step(struct api_call *c)
{
    struct refused_listing *l = c->state;
    const uint64_t from_ms = wall_ms() - LATEST_S * 1000;
    const struct journal_record *r;
    size_t at = 0;
    l->buf.n = 0;
    shard_ask(c->env->conf.io, l->shard, piece, l);
    while ((r = inspect_next(&l->buf, &at)))
        if (r->last_ms >= from_ms)
            record_take(c, l, r);
    if (l->result == INSPECT_MORE)
        return true;
    l->place = (struct journal_place){0};
    if (++l->shard < io_workers(c->env->conf.io))
        return true;
    json_t *rows = json_array(), *row;
    const char *id;
    json_object_foreach (l->by_client, id, row) {
        const char *refused = json_str(row, "at"), *connected = json_str(row, "connected_at");
        if (refused && (!connected || strcmp(connected, refused) < 0))
            json_push(rows, json_incref(row));
    }
    walk_answer(c, rows);
    return false;
}

static void list(struct api_call *c)
{
    struct refused_listing *l = c->state = mem_zalloc(sizeof *l);
    l->by_client = json_object();
    c->state_free = listing_free;
    c->step = step;
}

API_SHAPE(
    refused_shape, "refused_client", API_HAS("clientid", STRING, "Client identifier, its first 128 bytes"),
    API_HAS("node", STRING, "The node that refused it"), API_HAS("at", TIME, "When, the last time"),
    API_HAS("count", INT, "How often"), API_HAS("reason", STRING, "Why, in English"),
    API_HAS("reason_code", INT, "As in the CONNACK of MQTT 5"),
    API_MAY("address", STRING, "Its IP address, the last time; may be empty"),
    API_MAY("username", STRING,
            "The first 64 bytes of its user name; empty if it gave none, or was refused before the login"),
    API_MAY("connected_at", TIME, "When it last got in, if that was in these minutes"));
static const struct api_field query[] = {
    WALK_PAGE_FIELDS,
    ORDER_FIELDS("at|clientid|username|address|node|count|reason",
                 "the client id, user name, address or reason"),
    API_MAY("node", STRING, "Only those of this node"),
    {0},
};

const struct api_route api_routes_refused[] = {
    {.method = API_GET,
     .path = "/refused_clients",
     .scope = API_ALL,
     .role = API_VIEWER,
     .run = list,
     .query = query,
     .answer = API_PAGE,
     .shape = &refused_shape,
     .tag = "Clients",
     .summary =
         "A page of the clients that a node refused in the last five minutes, and has not admitted since"},
    {0},
};
