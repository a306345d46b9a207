/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_CALL_H
#define COVEY_ADMIN_API_CALL_H

/* One call of the API on this node: what a route's run() and merge() work with. It is over when run() returns
 * without having set step; else step is called again and again in turns of the loop of their own, so that a
 * long listing holds nobody up, or, while is_waiting, when somebody calls api_call_wake().
 *
 * Answers are set by api_reply() and api_fail(); neither: 500. */

#include "node/admin/env.h"
#include "node/admin/kit/route.h"
#include "proto/base/list.h"

struct api;
struct evkeyvalq;

/* The rows that a part of a listing is to answer (API_PAGE). */
struct api_window {
    uint64_t skip; /* of the rows that match */
    uint32_t take;
    bool wants_count; /* of all rows that match, also if the list has to be read to its end for that */
    /* A later page of a sorted list takes two rounds, because most of the rows that are merged are not shown.
     */
    bool is_brief; /* the first round: no rows, but the columns for order_merge() */
    json_t *ids;   /* the second round: only the rows with these ids; the call has a reference. Else NULL */
};

struct api_call {
    struct api *api;
    struct admin_env *env;
    const struct api_route *route;
    struct api_params params;
    json_t *query; /* an object, also without parameters */
    json_t *body;  /* NULL: none */
    struct api_who who;
    const struct evkeyvalq *headers; /* of the HTTP request; only for run() of an API_HERE route */
    struct api_window window;
    bool has_hashed_password; /* the body's password is a hash; only `covey ctl` sets this */
    bool is_local;            /* `covey ctl` runs only this node's part */

    int status;
    json_t *answer;     /* NULL: none */
    uint32_t retry_s;   /* for Retry-After; 0: none */
    unsigned presence;  /* of API_CLIENT: the bits of presence.h before run() */
    bool is_replicated; /* the call has changed data that all nodes share */
    json_t *changes;    /* what it changes if it succeeds (timeline/change_list.h); may be NULL */
    /* The next two fields are for commands of this node, which print more than the answer says. */
    enum err cause; /* why the operation was not done or not stored, also with a status of success */
    uint64_t deleted_n;

    bool (*step)(struct api_call *c); /* false: that was all */
    uint32_t step_pause_ms;           /* before each step */
    bool is_waiting;
    void *state; /* of step */
    void (*state_free)(void *state);

    /* For merge(): [{"node": name, "status": 200, "answer": ...}], those that answered. */
    const json_t *parts;
    /* Of the nodes whose part is missing, why: {name: "down", "no_http" (it runs without), or "no_answer"}.
     */
    json_t *missing_why;

    struct event *timer;
    struct list link;                            /* of those that are under way */
    void (*done)(struct api_call *c, void *arg); /* owns the call */
    void *done_arg;
};

/* A copy of what is asked, for a part. */
struct api_call *api_call_new(struct api *api, const struct api_route *route);
struct api_call *api_call_copy(const struct api_call *c);
void api_call_free(struct api_call *c); /* NULL is fine; it does not run */
/* Runs it; done(c, arg) is called once, perhaps before this returns. */
void api_call_run(struct api_call *c, void (*done)(struct api_call *c, void *arg), void *arg);
/* The call that waits goes on with its step. */
void api_call_wake(struct api_call *c);
/* It does not wait: it ends with 503. */
void api_call_cut(struct api_call *c);

const char *api_param(const struct api_call *c, uint32_t i);
struct bytes api_param_bytes(const struct api_call *c, uint32_t i);
const char *api_node_name(const struct api_call *c); /* of this node */

void api_reply(struct api_call *c, int status, json_t *answer); /* takes answer, NULL with 204 */
void api_fail(struct api_call *c, int status, const char *code, const char *fmt, ...)
    __attribute__((format(printf, 4, 5)));
/* {"code", "message"} */
json_t *api_error(const char *code, const char *message);

#endif
