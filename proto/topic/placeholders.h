/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TOPIC_PLACEHOLDERS_H
#define COVEY_TOPIC_PLACEHOLDERS_H

/* The placeholders that stand for what is known about a client. ACLs, mountpoints, topics of the
 * configuration, requests, queries and attributes all look them up here. Each says which kinds it takes. */

#include "proto/topic/attrs.h"

enum placeholder_kind {
    PLACEHOLDER_CLIENT_ID = 1 << 0, /* the id that the client knows, without its tenant */
    PLACEHOLDER_USERNAME = 1 << 1,
    PLACEHOLDER_PEERHOST = 1 << 2,
    PLACEHOLDER_CERT_NAME = 1 << 3,
    PLACEHOLDER_ATTR = 1 << 4, /* ${client_attrs.NAME} */
    PLACEHOLDER_USERNAME_DOMAIN = 1 << 5,
    PLACEHOLDER_CERT_ORGANIZATION = 1 << 6,
    PLACEHOLDER_CERT_UNIT = 1 << 7,
    PLACEHOLDER_JWT = 1 << 8,   /* ${jwt.CLAIM} */
    PLACEHOLDER_LOGIN = 1 << 9, /* ${login.NAME} */
};
/* Other spellings of the first two kinds, and the sets that each use takes. */
enum {
    PLACEHOLDERS_SHORT = 1 << 10, /* %c and %u */
    PLACEHOLDERS_PATH = 1 << 11,  /* ${clientid:path} and ${username:path} */
    PLACEHOLDERS_OF_REWRITE = PLACEHOLDER_CLIENT_ID | PLACEHOLDER_USERNAME | PLACEHOLDERS_SHORT,
    PLACEHOLDERS_OF_AUTO_SUBSCRIBE = PLACEHOLDERS_OF_REWRITE | PLACEHOLDER_ATTR,
    PLACEHOLDERS_OF_MOUNTPOINT = PLACEHOLDERS_OF_AUTO_SUBSCRIBE | PLACEHOLDER_CERT_NAME,
    PLACEHOLDERS_OF_ACL = PLACEHOLDERS_OF_MOUNTPOINT | PLACEHOLDERS_PATH,
    PLACEHOLDERS_OF_REQUEST = PLACEHOLDER_CLIENT_ID | PLACEHOLDER_USERNAME | PLACEHOLDER_PEERHOST |
                              PLACEHOLDER_CERT_NAME | PLACEHOLDER_ATTR,
    PLACEHOLDERS_OF_PUBLISHER = PLACEHOLDERS_OF_REQUEST,
    PLACEHOLDERS_OF_ATTRS = PLACEHOLDER_USERNAME | PLACEHOLDER_USERNAME_DOMAIN | PLACEHOLDER_CERT_NAME |
                            PLACEHOLDER_CERT_ORGANIZATION | PLACEHOLDER_CERT_UNIT | PLACEHOLDER_JWT |
                            PLACEHOLDER_LOGIN,
};

struct placeholder {
    enum placeholder_kind kind;
    bool is_path;
    struct bytes text; /* as it is written */
    struct bytes name; /* NAME or CLAIM */
};

/* p is NULL for a value that the client lacks. client_id is the id that the client knows. */
struct client_values {
    struct bytes client_id, username, peerhost, cert_name, cert_organization, cert_unit;
    struct bytes attrs;
    struct bytes login_values; /* see node/auth/attr_templates.h */
};

/* Returns true if `text` begins with a placeholder of one of these kinds. */
bool placeholder_parse(struct bytes text, unsigned kinds, struct placeholder *out);
/* Finds the next such placeholder anywhere in *text, and moves *text behind it. */
bool placeholder_next(struct bytes *text, unsigned kinds, struct placeholder *out);
/* Returns a view of the client's value. p is NULL if there is none. */
struct bytes placeholder_value(const struct placeholder *p, const struct client_values *v);
/* Returns the client's value for a topic. An attribute that fails attr_value_is_level() counts as missing. */
struct bytes placeholder_value_in_topic(const struct placeholder *p, const struct client_values *v);

bool template_has(struct bytes template, unsigned kinds);
/* Returns true if a ${ in the template begins no placeholder of these kinds. */
bool template_has_unknown(struct bytes template, unsigned kinds);
/* Fills the template into `out`, and returns a view of the result. That is empty if a value is missing or
 * empty, or if the result would be longer than n_max. */
struct bytes placeholders_fill(struct bytes template, unsigned kinds, const struct client_values *v,
                               uint8_t *out, uint32_t n_max);

#endif
