/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RIGHTS_ACL_H
#define COVEY_RIGHTS_ACL_H

/* Who may publish and subscribe what: rules, one a line, and the first that fits decides.
 *
 *     allow|deny  WHO [on LISTENER]  publish|subscribe|all  [[eq] FILTER]
 *
 *     WHO     all | anonymous | user NAME | client ID | address ADDRESS[/BITS] | cert NAME |
 *             user_re EXPRESSION | client_re EXPRESSION (node/kit/pattern.h)
 *     LISTENER  by which the client came, as tcp:default; without one: any
 *     FILTER  a topic filter; ${clientid}, ${username} and ${cert_common_name} stand for what the client has.
 *             Without one: every topic, also those that begin with $. eq: the text as it stands.
 *
 * Words are parted by blanks; one with blanks, # or " in it may stand in "", with \" and \\ inside. A line
 * that begins with # is a comment. The last line ends with a newline: a file that was cut is not a whole one.
 *
 * A value is taken literally. One that is empty, has + # or / in it, or begins a filter with $, cannot be:
 * such a client gets nothing from a rule that allows, and a rule that denies takes all from there on.
 * ${clientid:path} and ${username:path} may have slashes: then "a/b" reaches into what belongs to "a".
 *
 * A rule fits a subscription when its filter covers the subscription's. What a wider subscription brings in
 * is held against the rules topic by topic when it is delivered.
 *
 * Immutable once made, but for its counts, and shared by all threads. */

#include "proto/base/bytes.h"

struct acl;
struct pattern;

enum acl_action { ACL_PUBLISH = 1, ACL_SUBSCRIBE = 2 };
enum acl_effect { ACL_DENY, ACL_ALLOW };
enum acl_who {
    ACL_ALL,
    ACL_USER,
    ACL_CLIENT,
    ACL_CERT,
    ACL_ADDRESS, /* from here on rules are looked at one by one */
    ACL_USER_RE,
    ACL_CLIENT_RE,
    ACL_WHOS
};

enum { ACL_FILE_BYTES_MAX = 64 << 20, ACL_ADDRESS_N = 16, ACL_WHY_N = 48 };

struct acl_rule {
    uint32_t line;
    uint8_t effect;  /* enum acl_effect */
    uint8_t who;     /* enum acl_who */
    uint8_t actions; /* enum acl_action, or both */
    uint8_t address_bits;
    uint8_t is_eq : 1;
    uint8_t has_filter : 1;
    uint8_t has_placeholder : 1;
    uint8_t has_path : 1;    /* a placeholder whose value may have slashes */
    uint8_t is_made : 1;     /* not of the file: line counts what was made (acl_parse_joined()) */
    struct bytes name;       /* of a user, client or certificate */
    struct bytes listener;   /* n 0: any */
    struct pattern *pattern; /* of names that are like this; else NULL */
    struct bytes filter;
    uint32_t prefix_n;              /* bytes of filter that whatever it covers begins with */
    struct bytes text;              /* the line, as written */
    uint8_t address[ACL_ADDRESS_N]; /* of IPv6; ::ffff:A.B.C.D for IPv4 */
    char why[ACL_WHY_N];            /* "Denied by ACL entry 3 of the token" */
};

/* What rules look at. p NULL: there is none. */
struct acl_client {
    struct bytes client_id;
    struct bytes username;
    struct bytes cert_name;
    struct bytes listener;  /* n 0: not known */
    const uint8_t *address; /* ACL_ADDRESS_N bytes; NULL: not known */
    /* The client is away, and only its names are known. What denies an address or a certificate fits, what
     * allows one does not. With listeners it is the other way round: the client may come back by the one that
     * is allowed, and what waits for it is looked at then. */
    bool is_partial;
};

struct acl_fault {
    uint32_t line; /* 1.. */
    char what[160];
};

/* no_match: what holds where no rule fits. NULL: *fault says why. The caller's reference. */
struct acl *acl_parse(struct bytes text, enum acl_effect no_match, struct acl_fault *fault);
/* The same of two texts: the rules of made, such as those of the dashboard, are asked first. */
struct acl *acl_parse_joined(struct bytes made, struct bytes text, enum acl_effect no_match,
                             struct acl_fault *fault);
/* The text that a was made of, without what was joined to it. NULL: there is none. */
struct bytes acl_text(const struct acl *a);
/* The same of one client's rules, which its token brings. is_whole: what none of them allows is denied; else
 * where none fits others decide. */
struct acl *acl_parse_own(struct bytes text, bool is_whole, struct acl_fault *fault);
struct acl *acl_ref(struct acl *a); /* NULL is fine; any thread */
void acl_unref(struct acl *a);      /* the same */

/* An incomplete ACL still lacks entries of the cluster, so no new client may rely on it. Mark it before other
 * threads get it. */
void acl_mark_incomplete(struct acl *a);
bool acl_is_incomplete(const struct acl *a);

/* Equal for ACLs of the same text and default, on all nodes. */
uint64_t acl_digest(const struct acl *a);
uint32_t acl_rules(const struct acl *a);
const struct acl_rule *acl_rule(const struct acl *a, uint32_t i); /* in the order of the file */
/* How often a rule has refused; i == acl_rules(a): no rule fitted. */
uint64_t acl_refused(const struct acl *a, uint32_t i);

/* A verdict is a rule's number, acl_rules(a) where none fits. On a topic, ACL_SUBSCRIBE asks whether the
 * client may see it: what `allow ... eq FILTER` lets it subscribe, it may see. */
uint32_t acl_on_topic(const struct acl *a, const struct acl_client *c, enum acl_action action,
                      struct bytes topic);
/* filter: without $share. *is_whole: no topic that it matches could be denied. */
uint32_t acl_on_filter(const struct acl *a, const struct acl_client *c, struct bytes filter, bool *is_whole);
bool acl_allows(const struct acl *a, uint32_t verdict);
/* False: none of a client's own rules fits, and others decide. */
bool acl_decides(const struct acl *a, uint32_t verdict);
void acl_count_refusal(struct acl *a, uint32_t verdict);
/* For a reason string; lives as long as a. */
const char *acl_why(const struct acl *a, uint32_t verdict);

/* Text of an IP address to ACL_ADDRESS_N bytes; false: it is none. */
bool acl_address(const char *text, uint8_t out[ACL_ADDRESS_N]);

#endif
