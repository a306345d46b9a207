/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_SOURCE_SET_H
#define COVEY_IO_SOURCES_SOURCE_SET_H

/* All user sources of one configuration, and the two questions that are put to them: who is this user, and
 * what are this client's rights. The set is the context of a hook_pool, whose threads ask for logins. */

#include "node/io/access/hook_pool.h"
#include "node/io/sources/proven_hashes.h"
#include "node/io/sources/relay.h"
#include "node/io/sources/source.h"
#include "node/io/sources/unusable_rows.h"

struct authn;

struct source_set {
    struct source_confs confs;
    struct source *sources[SOURCES_MAX];
    struct unusable_rows *unusable[SOURCES_MAX];
    const struct proven_hashes *proven; /* borrowed, since it outlives a change of settings; may be NULL */
    struct authn *owner;
    struct log_sink *log;
    uint64_t refresh_ms;   /* the shortest of the sources; 0: never */
    uint64_t log_after_ms; /* atomic */
};

struct source_set_conf {
    const char *text; /* the JSON of user_sources, which is valid */
    bool allows_link_local;
    struct authn *owner;
    void (*run)(void *set, struct pool_job *j); /* see pool.h */
    void (*drop)(void *set, struct pool_job *j);
    struct log_sink *log;
    const struct proven_hashes *proven;
};
/* Returns NULL if no source is enabled. */
struct hook_pool *source_set_new(const struct source_set_conf *conf);
/* Returns the number of the source with this name, or SOURCES_MAX. */
uint32_t source_set_find(const struct source_set *set, const char *name);
/* Repeats at most one query of each source that has met an unusable row, so that the alarm ends once the row
 * is corrected. Blocks. Call it about once a second. */
void source_set_recheck(struct source_set *set);
/* Adds an unusable row of the source number `at`, if it has one, to its element of GET /user_sources. */
void source_set_row_show(const struct source_set *set, uint32_t at, json_t *element);

/* Runs the query of another node's request (relay.h), and blocks. Returns the answer, or NULL. */
json_t *source_set_serve(struct source_set *set, const json_t *request);

/* Questions about one client. They block. */
struct inquiry {
    struct lookup lookup; /* the caller sets the login, and finds the reason of a failure here */
    struct source_set *set;
    enum source_cache cache;
    struct relay *relay; /* for the sources that this node does not reach, or NULL */
    /* Is told of each query with its result, or NULL. */
    void (*on_query)(struct inquiry *i, const struct query *q, enum lookup_result result,
                     const struct rows *rows, uint64_t took_ms);
    /* Is told of each row that is left out, or NULL. */
    void (*on_left_out)(struct inquiry *i, const char *why);
    uint32_t at; /* the number of the source that was asked last, or that has caused the failure */
    enum source_question question; /* what it was asked last */
};

/* Asks one source for the user. The caller calls source_user_fini() whatever the result is. */
enum lookup_result inquiry_user_at(struct inquiry *i, uint32_t at, struct source_user *out);
/* The same, of each source with users until one knows the client. */
enum lookup_result inquiry_user(struct inquiry *i, struct source_user *out);

struct source_rights {
    struct acl_lines lines; /* p NULL: no source has an ACL for the client */
    bool is_superuser;
};
/* Adds what the source `home` says about its user, and the ACLs of all sources without users. `home` is
 * SOURCES_MAX for a client that another method has admitted. A superuser needs no ACL. After
 * LOOKUP_BAD_ROW, `rights` has all usable lines; after another failure it has none. */
enum lookup_result inquiry_rights(struct inquiry *i, uint32_t home, struct source_rights *rights);
/* Makes the client's own ACL: the entries of its token, if it has some, and then those of the sources. Sets
 * *out to a reference or to NULL. */
enum lookup_result inquiry_acl_make(struct inquiry *i, struct acl *of_token,
                                    const struct source_rights *rights, struct acl **out);
/* Makes the ACL of a client that stays after LOOKUP_BAD_ROW: `current`, which may be NULL, less what the
 * client has lost by `rights`. It allows nothing that `current` does not. Returns a reference or NULL,
 * and `current` if nothing is lost or nothing is known. */
struct acl *source_rights_narrow(struct acl *current, const struct source_rights *rights);
/* Logs why the inquiry has failed, at most once a second. */
void inquiry_log(const struct inquiry *i);

#endif
