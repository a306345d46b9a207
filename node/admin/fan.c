/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/fan.h"

#include "node/admin/api_parts.h"
#include "node/admin/fan_page.h"
#include "node/admin/fan_parts.h"
#include "node/admin/list/order.h"
#include "node/admin/presence.h"
#include "node/admin/serve.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <stdlib.h>

/* Answers that join what many nodes say. */
struct fan {
    struct api_call *head;
    json_t *nodes; /* to be asked */
    json_t *parts; /* in the order of nodes, however the answers arrive */
    json_t *missing;
    uint32_t waiting;
    unsigned presence; /* API_CLIENT: of the nodes that have answered */
    uint64_t since_ms; /* monotonic */
    /* API_PAGE. Which rows of a node are wanted depends on those of the nodes before it, so they are asked
     * one after the other; but all at once for the first page and for a sorted list, of which they skip
     * nothing. */
    size_t at;       /* the node whose turn it is */
    json_t *at_once; /* answers in the order of nodes; NULL: one after the other */
    json_t *rows;
    /* What is left of it; one row more than the page, to see whether there is one. */
    struct api_window window;
    uint64_t count;
    bool is_counted;
    struct api_call *details; /* the second round, see struct api_window */
    void (*done)(void *arg, const json_t *missing);
    void *arg;
};

/* One node's part under way. */
struct part {
    struct fan *fan;
    size_t at; /* in nodes */
};

/* ---- the end -------------------------------------------------------------------------------------- */

static void fan_end(struct fan *f)
{
    f->done(f->arg, f->missing);
    json_decref(f->nodes);
    json_decref(f->parts);
    json_decref(f->missing);
    json_decref(f->at_once);
    json_decref(f->rows);
    free(f);
}

json_t *fan_rows(const struct api_call *head)
{
    json_t *all = json_array();
    size_t i;
    json_t *part;
    json_array_foreach ((json_t *)(uintptr_t)head->parts, i, part) {
        const json_t *answer = json_object_get(part, "answer");
        if (json_int(part, "status", 500) < 300)
            json_array_extend(all, (json_t *)(uintptr_t)answer);
    }
    return all;
}

/* Nobody has answered; of one node that was meant it is said why. */
static void unanswered(const struct fan *f)
{
    const char *one = json_string_value(json_array_get(f->missing, 0));
    const char *why = one ? json_str(f->head->missing_why, one) : NULL;
    if (json_array_size(f->nodes) == 1 && why && strcmp(why, "no_http") == 0)
        api_fail(f->head, 503, "NO_HTTP", "The node runs without HTTP, and answers no calls.");
    else
        api_fail(f->head, 503, "SERVICE_UNAVAILABLE", "No node has answered.");
}

static void parts_merge(struct fan *f)
{
    struct api_call *head = f->head;
    head->parts = f->parts;
    if (json_array_size(f->parts) == 0)
        unanswered(f);
    else if (head->route->scope != API_ALL || !parts_have_success(f->parts))
        parts_choose(head, f->parts, f->missing);
    else if (head->route->merge)
        head->route->merge(head);
    else if (head->route->answer == API_NOTHING)
        api_reply(head, 204, NULL);
    else
        api_reply(head, 200, fan_rows(head));
    head->parts = NULL;
}

/* ---- pages ---------------------------------------------------------------------------------------- */

/* Do the nodes give pieces of the page? */
static bool is_paged(const struct fan *f)
{
    return f->head->route->answer == API_PAGE && !f->head->route->merge;
}

static void page_next(struct fan *f);
static void all_end(struct fan *f);

static const char *sort_field(const struct fan *f)
{
    return json_str(f->head->query, "sort");
}

/* Whether several nodes give their first rows, any of which may be on the page. */
static bool is_merged(const struct fan *f)
{
    return sort_field(f) && json_array_size(f->nodes) > 1;
}

static void page_answer(struct fan *f)
{
    json_t *meta = json_object();
    if (f->is_counted)
        json_put(meta, "count", json_of_u64(f->count));
    const enum order_direction d = order_direction_of(f->head->query);
    const size_t first = is_merged(f) ? page_first(f->head) : 0;
    if (f->window.is_brief) {
        json_t *ids = order_merge(f->at_once, first, (size_t)page_limit(f->head) + 1, d);
        api_reply(f->head, 200, fan_page_new(f->head, ids, 0, meta));
        json_decref(ids);
        return;
    }
    if (is_merged(f))
        order_rows(f->rows, sort_field(f), d);
    api_reply(f->head, 200, fan_page_new(f->head, f->rows, first, meta));
}

/* What a part of a listing answers: {"rows", "skipped", "count" (of all that match; null: not counted)}. */
static void page_take(struct fan *f, const json_t *answer)
{
    json_t *rows = json_object_get(answer, "rows"), *count = json_object_get(answer, "count");
    uint64_t skipped = (uint64_t)json_int(answer, "skipped", 0);
    size_t i;
    json_t *row;
    json_array_foreach (rows, i, row)
        if (i < f->window.take)
            json_push(f->rows, json_incref(row));
    f->window.skip -= skipped < f->window.skip ? skipped : f->window.skip;
    if (!is_merged(f))
        f->window.take -=
            json_array_size(rows) < f->window.take ? (uint32_t)json_array_size(rows) : f->window.take;
    if (json_is_integer(count))
        f->count += (uint64_t)json_integer_value(count);
    else
        f->is_counted = false;
}

/* ---- parts ---------------------------------------------------------------------------------------- */

static const char *part_node(const struct part *p)
{
    return json_string_value(json_array_get(p->fan->nodes, p->at));
}

static struct part *part_new(struct fan *f, size_t at)
{
    struct part *p = mem_alloc(sizeof *p);
    *p = (struct part){f, at};
    f->waiting++;
    return p;
}

/* An earlier release answers with all its rows, whichever node is wanted. All of them are its own. */
static bool is_unfiltered(const struct part *p, const json_t *answer)
{
    const char *wanted = json_str(p->fan->head->query, "node");
    return p->fan->head->route->has_rows_of_others && is_paged(p->fan) && wanted &&
           !json_str(answer, "node") && strcmp(wanted, part_node(p)) != 0;
}

static void part_take(const struct part *p, int status, json_t *answer)
{
    struct fan *f = p->fan;
    if (status == 200 && is_unfiltered(p, answer))
        return;
    if (f->head->route->scope == API_CLIENT) {
        f->presence |= (unsigned)json_int(answer, "presence", PRESENCE_CERTAIN);
        json_object_del(answer, "presence");
    }
    if (!status) {
        json_push(f->missing, json_of_str(part_node(p)));
    } else if (f->at_once && status == 200) {
        json_array_set(f->at_once, p->at, answer);
    } else if (is_paged(f) && status == 200) {
        page_take(f, answer);
    } else {
        json_t *o = json_object();
        json_put(o, "node", json_of_str(part_node(p)));
        json_put(o, "status", json_integer(status));
        json_put(o, "answer", answer ? json_incref(answer) : json_null());
        json_put(o, "at", json_integer((json_int_t)p->at));
        size_t i = json_array_size(f->parts);
        while (i && json_int(json_array_get(f->parts, i - 1), "at", 0) > (int64_t)p->at)
            i--;
        json_array_insert_new(f->parts, i, o);
    }
}

/* status 0: it did not answer. */
static void part_end(struct part *p, int status, json_t *answer)
{
    struct fan *f = p->fan;
    part_take(p, status, answer);
    free(p);
    f->waiting--;
    if (is_paged(f) && !f->at_once)
        page_next(f);
    else if (!f->waiting)
        all_end(f);
}

/* Notes the nodes that have not answered a call which was made for this fan. */
static void missing_adopt(struct fan *f, const struct api_call *c)
{
    const char *name;
    json_t *why;
    json_object_foreach (c->missing_why, name, why)
        if (!json_object_get(f->head->missing_why, name))
            json_push(f->missing, json_of_str(name));
    json_object_update_missing(f->head->missing_why, c->missing_why);
}

static void on_here(struct api_call *c, void *arg)
{
    struct part *p = arg;
    p->fan->head->retry_s = c->retry_s;
    p->fan->head->is_replicated = c->is_replicated;
    json_decref(p->fan->head->changes);
    p->fan->head->changes = json_incref(c->changes);
    p->fan->head->who = c->who; /* a login tells who it is */
    missing_adopt(p->fan, c);   /* the part may have asked other nodes */
    part_end(p, c->status, c->answer);
    api_call_free(c);
}

static void missing_note(const struct part *p, const char *why)
{
    json_put(p->fan->head->missing_why, part_node(p), json_of_str(why));
}

const char *fan_silence_why(const struct api_call *c, const char *node)
{
    const char *state = fan_node_state(c, node);
    return state && strcmp(state, "running") == 0 ? "no_answer" : "down";
}

static void on_peer(void *arg, enum err e, struct bytes answer)
{
    struct part *p = arg;
    int status = 0;
    json_t *value = e == OK ? serve_answer_read(answer, &status) : NULL;
    if (status == 501 && p->fan->head->route->answer == API_PAGE) {
        missing_note(p, "older_version");
        status = 0;
    } else if (!status)
        missing_note(p, e == OK && !answer.n ? "no_http" : fan_silence_why(p->fan->head, part_node(p)));
    part_end(p, status, value);
    json_decref(value);
}

static void part_run(struct fan *f, size_t at)
{
    struct api *a = f->head->api;
    struct part *p = part_new(f, at);
    const char *node = part_node(p);
    if (strcmp(node, api_node_name(f->head)) == 0) {
        struct api_call *c = api_call_copy(f->head);
        c->window = f->window; /* its ids are those of the head, which the copy has counted */
        api_call_run(c, on_here, p);
    } else if (!a->peers) {
        missing_note(p, "no_answer");
        part_end(p, 0, NULL);
    } else {
        size_t n;
        char *request = serve_request_write(f->head, &f->window, &n);
        peers_ask(a->peers, node, bytes_of(request, n),
                  f->head->route->method == API_GET ? PEERS_REPEATABLE : PEERS_AT_MOST_ONCE, on_peer, p);
        free(request);
    }
}

/* ---- starting ------------------------------------------------------------------------------------- */

static void on_details(void *arg, const json_t *missing)
{
    struct fan *f = arg;
    struct api_call *head = f->head, *details = f->details;
    (void)missing;
    missing_adopt(f, details);
    if (details->status != 200)
        api_reply(head, details->status, json_incref(details->answer));
    else
        json_put(head->answer, "data", json_incref(json_object_get(details->answer, "data")));
    if (details->status == 200 && json_object_size(head->missing_why))
        fan_page_missing_put(json_object_get(head->answer, "meta"), head->missing_why);
    api_call_free(details);
    fan_end(f);
}

/* Replaces the ids in the head's answer with their rows: the first page of a list of these ids. */
static void details_ask(struct fan *f)
{
    struct api_call *c = f->details = api_call_copy(f->head);
    json_decref(c->query);
    c->query = json_copy(f->head->query);
    json_object_del(c->query, "page");
    c->missing_why = json_object();
    c->window.ids = json_incref(json_object_get(f->head->answer, "data"));
    fan_run(c, on_details, f);
}

static void page_end(struct fan *f)
{
    if (json_array_size(f->parts) > 0)
        parts_choose(f->head, f->parts, f->missing);
    else
        page_answer(f);
    if (f->window.is_brief && f->head->status == 200)
        details_ask(f);
    else
        fan_end(f);
}

static void page_next(struct fan *f)
{
    bool is_failed = json_array_size(f->parts) > 0;
    bool is_full = !f->window.take && !f->is_counted;
    if (f->at < json_array_size(f->nodes) && !is_full && !is_failed)
        part_run(f, f->at++);
    else
        page_end(f);
}

static void all_begin(struct fan *f);

static bool pause_end(struct api_call *c)
{
    api_reply(c, 204, NULL);
    return false;
}

static void pause_begin(struct api_call *c)
{
    c->step = pause_end;
    c->step_pause_ms = PRESENCE_PAUSE_MS;
}

/* The pause is a call, so that the node ends it when it stops. */
static const struct api_route pause_route = {.scope = API_HERE, .run = pause_begin};

static void on_pause(struct api_call *c, void *arg)
{
    struct fan *f = arg;
    if (c->status == 204) {
        json_array_clear(f->parts);
        f->presence = 0;
        all_begin(f);
    } else {
        api_reply(f->head, c->status, json_incref(c->answer));
        fan_end(f);
    }
    api_call_free(c);
}

static void all_end(struct fan *f)
{
    size_t i;
    json_t *answer;
    if (f->head->route->scope == API_CLIENT &&
        presence_is_unsettled(f->head->env, f->presence, f->since_ms)) {
        api_call_run(api_call_new(f->head->api, &pause_route), on_pause, f);
        return;
    }
    if (!f->at_once) {
        parts_merge(f);
        fan_end(f);
        return;
    }
    json_array_foreach (f->at_once, i, answer)
        if (!json_is_null(answer))
            page_take(f, answer);
    page_end(f);
}

static void all_begin(struct fan *f)
{
    f->waiting++; /* so that it does not end before all are asked */
    for (size_t i = 0; i < json_array_size(f->nodes); i++)
        part_run(f, i);
    if (--f->waiting == 0)
        all_end(f);
}

static void page_begin(struct fan *f)
{
    uint64_t page = (uint64_t)page_number(f->head), limit = (uint64_t)page_limit(f->head);
    f->rows = json_array();
    f->is_counted = true;
    f->window = (struct api_window){.skip = (page - 1) * limit,
                                    .take = (uint32_t)limit + 1,
                                    .wants_count = f->head->window.wants_count,
                                    .ids = f->head->window.ids};
    if (sort_field(f) && page * limit > ORDER_DEPTH_MAX) {
        api_fail(f->head, 400, "BAD_REQUEST",
                 "page: a sorted list ends at row %d; filter it, or leave out sort", ORDER_DEPTH_MAX);
        fan_end(f);
        return;
    }
    if (is_merged(f)) {
        f->window.take += (uint32_t)f->window.skip;
        f->window.skip = 0;
        f->window.is_brief = page > 1 && f->head->route->has_row_ids;
    } else if (page > 1) {
        page_next(f);
        return;
    }
    f->at_once = json_array();
    for (size_t i = 0; i < json_array_size(f->nodes); i++)
        json_push(f->at_once, json_null());
    all_begin(f);
}

/* The one node that is asked, or NULL: all of them. */
static const char *node_wanted(const struct api_call *head)
{
    /* A dry run asks the other nodes by itself. One of an earlier release would make the change. */
    if (head->route->scope == API_HERE || json_bool(head->query, "dry_run", false))
        return api_node_name(head);
    if (head->route->scope == API_NODE)
        return api_param(head, 0);
    return json_str(head->query, "node");
}

void fan_run(struct api_call *head, void (*done)(void *arg, const json_t *missing), void *arg)
{
    const char *one = node_wanted(head);
    struct fan *f = mem_zalloc(sizeof *f);
    *f = (struct fan){.head = head, .done = done, .arg = arg, .parts = json_array(), .missing = json_array()};
    f->since_ms = mono_ms();
    if (one && !fan_node_state(head, one)) {
        api_fail(head, 404, "NOT_FOUND", "There is no node of this name.");
        fan_end(f);
        return;
    }
    one = head->route->has_rows_of_others ? NULL : one;
    f->nodes = one ? json_array() : fan_nodes(head);
    if (one)
        json_push(f->nodes, json_of_str(one));
    if (is_paged(f))
        page_begin(f);
    else
        all_begin(f);
}
