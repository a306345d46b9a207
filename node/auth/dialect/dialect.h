/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_DIALECT_DIALECT_H
#define COVEY_AUTH_DIALECT_DIALECT_H

/* Users and ACLs in a database that was made for another broker. A dialect says which queries to ask, and
 * turns their rows into a user or into ACL lines (node/rights/acl.h). It does no I/O: the rows come from a
 * callback. A row that Covey cannot use is left out if it allows; any other one fails the lookup. */

#include "node/auth/dialect/query.h"
#include "node/auth/dialect/rows.h"
#include "node/auth/dialect/stored_hash.h"

enum database_type { DATABASE_PGSQL, DATABASE_MYSQL, DATABASE_REDIS, DATABASE_LDAP };

/* The texts are borrowed, and "" where they are not set. */
struct dialect {
    enum dialect_kind kind;
    enum database_type type;
    const char *user_query, *superuser_query, *acl_query;
    struct hash_algorithm hash;
    bool is_salt_text; /* of go-auth, see stored_hash.h */
    bool has_superusers;
    bool wildcards_match_sys;
    bool acl_skips_dollar_users;
    struct {
        const char *base_dn, *filter;
        bool binds; /* the server checks the password; otherwise Covey reads its hash */
        const char *password_attribute, *superuser_attribute;
        const char *publish_attribute, *subscribe_attribute, *all_attribute, *rule_attribute;
        const char *superuser_filter, *group_dn, *group_filter, *topic_attribute,
            *access_attribute; /* go-auth */
        const char *username_attribute;
    } ldap;
};

enum lookup_result {
    LOOKUP_OK,
    LOOKUP_NO_USER,
    LOOKUP_REFUSED,     /* the user is disabled or ambiguous, or has no password that could match */
    LOOKUP_BAD_VALUE,   /* the database rejects a value of the client, as a name for a column of numbers */
    LOOKUP_BAD_ROW,     /* a row that may be a denial is not understood, or there are too many */
    LOOKUP_UNAVAILABLE, /* the database does not answer, or the query fails */
};

enum { LOOKUP_WHY_N = 256 };
struct lookup {
    const struct dialect *dialect;
    struct login login;
    /* Runs a query. Fills *out and returns LOOKUP_OK, or fills l->why and returns one of the last three
     * results. An LDAP search has the columns dn, attribute and value; each entry begins with a row that has
     * only a dn. A bind has one row if the password is right. */
    enum lookup_result (*fetch)(struct lookup *l, const struct query *q, struct rows *out);
    /* Is told of each row that is left out, and of each cause of LOOKUP_BAD_ROW. May be NULL. */
    void (*on_unusable)(struct lookup *l, bool is_left_out, const char *why);
    char
        why[LOOKUP_WHY_N]; /* for operators, after any result but LOOKUP_OK; never has a password or a hash */
    bool has_used_name;    /* internal to dialect_user() */
    bool has_bad_row;      /* internal to dialect_acl() */
};

struct source_user {
    char *name; /* the user's name as the database spells it, or NULL; owned */
    char *hash; /* see stored_hash.h; owned. NULL if a bind checks the password */
    /* A text that changes with the password, but not with Covey's settings: the hash as the database has it.
     * With a bind, it also changes when the entry is made anew, and is NULL if the server gives nothing of
     * the kind. Owned. */
    char *revision;
    char *login_values;   /* see node/auth/attr_templates.h; owned, may be NULL */
    bool is_name_checked; /* the query has used the client's name, or the database has given one */
    bool is_superuser;
    bool has_unusable_hash; /* with LOOKUP_REFUSED: it is not of the kind that is configured */
    bool is_verified;       /* a bind has accepted the password */
};
void source_user_fini(struct source_user *u);

/* ACL lines, from malloc(). The text ends with a NUL once anything has been added. */
struct acl_lines {
    char *p;
    size_t n, cap;
};
void acl_lines_put(struct acl_lines *lines, const char *text);
/* Takes from the text of a client's ACL what the client has lost, when `fresh` lacks a row that may be a
 * denial. `current` has the entries of a token and then the parts of sources, and `fresh` only the latter.
 * The result keeps the token's entries, and beyond them allows only what both texts allow. Returns false, and
 * adds nothing to `out`, if the client has lost nothing. */
bool acl_lines_narrow(struct bytes current, struct bytes fresh, struct acl_lines *out);

/* Returns true if the dialect has a query for users, or for ACLs. */
bool dialect_has_users(const struct dialect *d);
bool dialect_has_acl(const struct dialect *d);
/* Returns true if the settings say where a user's name is stored. That name then replaces the client's.
 * Otherwise a stored name does so only if it is another spelling of the client's. */
bool dialect_locates_name(const struct dialect *d);

/* Finds the user. A login with a password is also checked by a bind, where that is the method. The caller
 * calls source_user_fini() whatever the result is. */
enum lookup_result dialect_user(struct lookup *l, struct source_user *out);
/* Sets *is_superuser if a query of its own says so. */
enum lookup_result dialect_superuser(struct lookup *l, bool *is_superuser);
/* Adds the client's ACL entries. After LOOKUP_BAD_ROW, `out` has the usable ones, for acl_lines_narrow(). */
enum lookup_result dialect_acl(struct lookup *l, struct acl_lines *out);

#endif
