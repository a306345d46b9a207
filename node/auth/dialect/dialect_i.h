/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_DIALECT_DIALECT_I_H
#define COVEY_AUTH_DIALECT_DIALECT_I_H

/* Functions that the dialects share. */

#include "node/auth/dialect/dialect.h"

#include <jansson.h>

/* Fills l->why and returns `result`. */
__attribute__((format(printf, 3, 4))) enum lookup_result
lookup_fail(struct lookup *l, enum lookup_result result, const char *fmt, ...);
/* Runs a query and ends it. A query that needs values which the client lacks has no rows. */
enum lookup_result lookup_run(struct lookup *l, struct query *q, struct rows *out);
/* The same for a template in SQL, or for Redis. */
enum lookup_result lookup_ask(struct lookup *l, const char *purpose, const char *template, struct rows *out);
/* Takes `hash`, which stored_hash.h has made of `stored`. */
enum lookup_result user_hash_set(struct lookup *l, struct source_user *u, struct bytes stored, char *hash);
/* Reports a user whose rows differ in the column of the hash, unless the query says which one is first. */
void user_rows_check(struct lookup *l, const struct rows *rows, uint32_t column);
/* Copies the user's own name, unless its p is NULL. */
enum lookup_result user_name_set(struct lookup *l, struct source_user *u, struct bytes name);
/* The same for the column "username" of the first row, if that column has the user's name. */
enum lookup_result user_name_read(struct lookup *l, struct source_user *u, const struct rows *rows);
/* Sets u->login_values from the first row. Fails if the tenant's column is missing. */
enum lookup_result user_values_read(struct lookup *l, struct source_user *u, const struct rows *rows);
/* Returns true if the names differ only in spaces, and in the case of ASCII letters. */
bool name_is_alike(struct bytes a, struct bytes b);

/* The placeholders that the other broker fills in a topic. */
enum topic_placeholders {
    TOPIC_AS_IT_STANDS,
    TOPIC_PERCENT,       /* %u and %c */
    TOPIC_PERCENT_LEVEL, /* the same, where one is a whole level */
    TOPIC_DOLLAR,        /* ${username}, ${clientid}, ${cert_common_name} and ${client_attrs.NAME} */
};
struct acl_entry {
    bool allows;
    const char *action; /* in the words of acl.h */
    struct bytes topic;
    enum topic_placeholders placeholders;
    bool knows_eq;          /* a topic that begins with "eq " is compared as text */
    const char *conditions; /* see acl_conditions.h; or NULL */
    struct bytes cells[2];  /* with the topic, they name the row for operators; may be NULL */
};
/* Adds the entry, or rejects its row. */
void acl_entry_add(struct lookup *l, struct acl_lines *out, struct acl_entry entry);
/* Reports the row of an entry as unusable. Unless the entry allows, dialect_acl() will fail. */
__attribute__((format(printf, 3, 4))) void row_reject(struct lookup *l, const struct acl_entry *e,
                                                      const char *fmt, ...);
/* Adds an entry without a topic, which allows or denies everything that is still open. */
void acl_rest_add(struct acl_lines *out, struct acl_entry entry);
void acl_lines_append(struct acl_lines *lines, struct bytes text);
/* Sorts each run of allowing lines behind the offset `from`, which changes no verdict. */
void acl_lines_sort(struct acl_lines *lines, size_t from);
/* This line stands for all entries of a source whose answer cannot be used as a whole. */
#define ACL_LINE_UNKNOWN "# unknown"

enum lookup_result emqx_user(struct lookup *l, struct source_user *out);
enum lookup_result emqx_acl_read(struct lookup *l, struct acl_lines *out);
/* Adds an entry in the JSON of EMQX 5, unless it is about another client. */
void emqx_rule_add(struct lookup *l, struct acl_lines *out, const json_t *rule);

enum lookup_result go_auth_user(struct lookup *l, struct source_user *out);
enum lookup_result go_auth_superuser(struct lookup *l, bool *is_superuser);
enum lookup_result go_auth_acl(struct lookup *l, struct acl_lines *out);
/* go-auth asks about three kinds of access, which are the bits 1, 2 and 4. */
enum { GO_AUTH_ACCESSES = 3 };
extern const char *const go_auth_actions[GO_AUTH_ACCESSES];

bool directory_locates_name(const struct dialect *d);
enum lookup_result directory_user(struct lookup *l, struct source_user *out);
enum lookup_result directory_superuser(struct lookup *l, bool *is_superuser);
enum lookup_result directory_acl(struct lookup *l, struct acl_lines *out);

#endif
