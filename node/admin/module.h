/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_MODULE_H
#define COVEY_ADMIN_MODULE_H

/* A module is a feature as the admin thread and the command line see it. The frame (the rest of node/admin)
 * includes no module, and finds all of them in the list of node/app/modules.c. */

#include "node/admin/env.h"
#include "node/tables/tables.h"

struct api_route;
struct command;
struct ctl_listing;
struct evhttp_request;
struct health;
struct http_route;
struct node_id;
struct replica;
struct setting_section;
struct text;

enum { MODULE_TABLES_MAX = 4 };

/* The headings of `covey ctl help`. */
enum help_subject {
    HELP_HEALTH,
    HELP_CLIENTS,
    HELP_MESSAGES,
    HELP_ACCESS,
    HELP_INTEGRATION,
    HELP_CONFIGURATION,
    HELP_CLUSTER,
    HELP_DATA,
    HELP_NODE, /* also takes the groups that no module names */
    HELP_SUBJECTS
};

/* A request of another node (peers.h). */
struct peer_request {
    struct bytes bytes;
    const json_t *json; /* NULL if the bytes are no JSON */
    void (*done)(void *arg, struct bytes answer);
    void *arg;
};

/* A module's part in the tables that all nodes share (replica/replica.h). A node without a cluster calls none
 * of these. */
struct module_tables {
    /* Returns the module's own table, whose changes the module passes to replica_tell_all() with `r`. */
    struct table (*table)(struct admin_env *env, struct replica *r);
    void (*on_event)(struct admin_env *env, enum tables_event event);
    /* While damage closes the node: it has all records of this peer, which lacks none itself. */
    void (*on_peer_whole)(struct admin_env *env, const struct node_id *peer, bool is_last_peer);
    /* As in struct tables_ops. One module that needs records, or that fails to save them, decides. */
    bool (*needs_records)(struct admin_env *env);
    bool (*records_save)(struct admin_env *env);
    /* Calls done when the items merged so far are in force. Only one module may have this function. */
    void (*settle)(struct admin_env *env, void (*done)(void *arg), void *arg);
};

/* Every member is optional. Each table ends with a row of zeros. */
struct admin_module {
    const struct api_route *routes[MODULE_TABLES_MAX];
    const struct command *commands[MODULE_TABLES_MAX];
    const char *help_groups[HELP_SUBJECTS]; /* the groups of the commands, with blanks between them */
    const struct ctl_listing *listings;
    const struct alarm_help *alarms[MODULE_TABLES_MAX];
    const struct http_route *http_routes;                      /* paths that need no login (http.h) */
    const struct setting_section *sections[MODULE_TABLES_MAX]; /* see node/schema/section.h */

    /* Runs once a second. An alarm ends unless each tick raises it again. */
    void (*tick)(struct admin_env *env, uint64_t wall_ms);
    /* An alarm of any module has begun or ended. */
    void (*on_alarm)(struct admin_env *env, const struct alarm *m);
    /* The configuration has been read again; env->reload has the result. */
    void (*on_reload)(struct admin_env *env);
    /* Adds what keeps the node from being ready, by health_add(). */
    void (*judge)(struct admin_env *env, struct health *h);
    /* Appends to /metrics (metrics/exposition.h). */
    void (*metrics_put)(struct text *out, struct admin_env *env);
    /* Returns false if the request is not the module's. Otherwise calls r->done once, now or later. */
    bool (*serve)(struct admin_env *env, const struct peer_request *r);
    /* Returns false if the path is not the module's. Otherwise answers the request, now or later
     * (http/api_http.h). */
    bool (*http_take)(struct admin_env *env, struct evhttp_request *req, const char *path);
    struct module_tables tables;

    /* The steps of the node's start, each in the order of the list. */
    void (*prepare)(struct admin_env *env); /* nothing is loaded from the store yet */
    void *(*start)(struct admin_env *env);  /* env->api exists, without its replica; returns the state */
    void (*ready)(struct admin_env *env);   /* all modules have started; no client is accepted yet */

    /* The steps of its end, each in reverse order. After a failed start, `finish` runs even if `start` has
     * not, and `stop` and `free` run even if `ready` has not. */
    void (*finish)(struct admin_env *env); /* the loop has ended, and all parts still work */
    void (*stop)(struct admin_env *env);   /* env->api is NULL, and no request to a peer is in flight */
    void (*free)(struct admin_env *env);   /* no call of the API is in flight either */
};

/* Sets the modules of this process, before anything else uses them. The list ends with NULL, and outlives its
 * users. */
void modules_set(const struct admin_module *const *list);
const struct admin_module *const *modules_list(void);
#define modules_each(m) \
    for (const struct admin_module *const *m##_at = modules_list(), *m; (m = *m##_at); m##_at++)

/* Returns the sections of all modules. The list ends with NULL. */
const struct setting_section *const *sections_list(void);
#define sections_each(s) \
    for (const struct setting_section *const *s##_at = sections_list(), *s; (s = *s##_at); s##_at++)

/* Returns what the module's `start` has returned; NULL before that, and after its `free`. */
void *module_state(const struct admin_env *env, const struct admin_module *m);
/* For a module that makes its state later, or replaces it. */
void module_state_set(struct admin_env *env, const struct admin_module *m, void *state);

/* For the frame: each runs one step of all modules. */
void modules_prepare(struct admin_env *env);
void modules_start(struct admin_env *env);
void modules_ready(struct admin_env *env);
void modules_finish(struct admin_env *env);
void modules_stop(struct admin_env *env);
void modules_free(struct admin_env *env);

#endif
