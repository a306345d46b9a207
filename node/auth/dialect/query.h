/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_DIALECT_QUERY_H
#define COVEY_AUTH_DIALECT_QUERY_H

/* Queries of user sources: a template in another broker's dialect, filled with a client's values. A value
 * never becomes syntax. It is a bound parameter in SQL, part of one word in Redis, and escaped for LDAP.
 *
 *     SQL      the statement, then its parameters
 *     Redis    the command, then its arguments
 *     LDAP     "search", base, filter, attributes ...; or "bind", name, password */

#include "proto/base/bytes.h"

enum dialect_kind { DIALECT_EMQX5, DIALECT_EMQX4, DIALECT_GO_AUTH };
enum query_syntax { QUERY_PGSQL, QUERY_MYSQL, QUERY_REDIS, QUERY_LDAP_FILTER, QUERY_LDAP_DN };

enum login_value {
    LOGIN_USERNAME,
    LOGIN_CLIENT_ID,
    LOGIN_PEERHOST,
    LOGIN_CERT_NAME,
    LOGIN_CERT_SUBJECT,
    LOGIN_ATTRS,          /* the client's attributes, for the queries that follow its login */
    LOGIN_ATTR_TEMPLATES, /* has no placeholder; names the columns for source_user.login_values */
    LOGIN_PASSWORD,
    LOGIN_ACCESS, /* of go-auth: "1", "2" or "4" */
    LOGIN_VALUES
};
struct login {
    struct bytes v[LOGIN_VALUES]; /* p NULL: the client has none */
};

enum { QUERY_WORDS_MAX = 32 };
struct query {
    const char *purpose;                 /* "user", "superuser", "acl" or "bind" */
    struct bytes words[QUERY_WORDS_MAX]; /* owned, each with a NUL behind it; p NULL is SQL's NULL */
    uint32_t n;
    uint32_t secrets; /* a bit for each word that has the password in it */
    unsigned used;    /* a bit for each enum login_value of the templates */
    unsigned missing; /* those of them that the client does not have */
};

/* Adds the words of a template. Returns NULL, or a static text that says what is wrong with the template,
 * which does not depend on the values. */
const char *query_fill(struct query *q, enum dialect_kind kind, enum query_syntax syntax,
                       const char *template, const struct login *login);
/* Adds one word as it is. Returns false if there are too many. */
bool query_add(struct query *q, struct bytes word);
void query_fini(struct query *q); /* wipes the words */
enum { QUERY_DIGEST_N = 24 };
/* Hashes the words of a query. `secret` may be empty. */
void query_digest(const struct query *q, struct bytes secret, uint8_t out[QUERY_DIGEST_N]);

#endif
