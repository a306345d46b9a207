/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RIGHTS_ACL_H
#define COVEY_RIGHTS_ACL_H

/* Who may publish and subscribe what: rules, one a line, and the first that fits decides.
 *
 *     allow|deny  WHO [on LISTENER]  ACTION  [[eq] FILTER [qos=0,1] [retain=true|false]]
 *
 *     ACTION  publish | subscribe | all; or one half of subscribe: subscribe_only | receive
 *     WHO     all | anonymous | user NAME | client ID | address ADDRESS[/BITS] | cert NAME |
 *             user_re EXPRESSION | client_re EXPRESSION (node/kit/pattern.h)
 *     LISTENER  by which the client came, as tcp:default; without one: any
 *     FILTER  a topic filter; ${clientid}, ${username}, ${cert_common_name} and ${client_attrs.NAME} stand
 *             for what the client has.
 *             Without one: every topic, also those that begin with $. eq: the text as it stands.
 *
 * The conditions qos and retain narrow a rule to the packets that have these values; retain says nothing
 * about a subscription. Where the values are not known, as for a delivery, such a rule counts only if it
 * allows.
 *
 * The rules of one client may also have the lines `source NAME`, which names the origin of those behind it,
 * and `after_file`: the rules behind that line decide only where no rule of the file fits.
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
/* A request is an action, with the QoS and retain flag of its packet if it has ACL_HAS_PACKET. */
enum { ACL_ACTIONS = 3, ACL_QOS_SHIFT = 2, ACL_RETAINS = 16, ACL_HAS_PACKET = 32 };
/* In a request about $history/FROM/...: a rule that denies fits only if its filter begins with $history. */
enum { ACL_OF_PAST = 64 };
/* In a request about a filter: the verdict denies only if no topic of the filter can be delivered. */
enum { ACL_ANY_TOPIC = 128 };
static inline uint8_t acl_request(enum acl_action action, unsigned qos, bool retain)
{
    return (uint8_t)(action | qos << ACL_QOS_SHIFT | (retain ? ACL_RETAINS : 0u) | ACL_HAS_PACKET);
}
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

enum { ACL_FILE_BYTES_MAX = 64 << 20, ACL_ADDRESS_N = 16, ACL_WHY_N = 72, ACL_SOURCE_NAME_MAX = 24 };

struct acl_rule {
    uint32_t line;
    uint8_t effect;  /* enum acl_effect */
    uint8_t who;     /* enum acl_who */
    uint8_t actions; /* enum acl_action, or both */
    uint8_t address_bits;
    uint8_t is_eq : 1;
    uint8_t has_filter : 1;
    uint8_t has_placeholder : 1;
    uint8_t has_path : 1;          /* a placeholder whose value may have slashes */
    uint8_t is_made : 1;           /* not of the file: line counts what was made (acl_parse_joined()) */
    uint8_t is_receive_only : 1;   /* says nothing about a SUBSCRIBE */
    uint8_t is_subscribe_only : 1; /* says nothing about a delivery */
    uint8_t is_after_file : 1;
    bool has_padding;        /* in one of its words: see acl_padding.h */
    bool names_past;         /* its filter begins with $history/ */
    uint8_t qos_left_out;    /* a bit for each QoS to which the rule does not apply */
    uint8_t retain_left_out; /* the same: 1 without the flag, 2 with it */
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
    struct bytes client_id; /* rules see it without its tenant */
    struct bytes username;
    struct bytes cert_name;
    struct bytes attrs;     /* see proto/topic/attrs.h */
    struct bytes listener;  /* n 0: not known */
    const uint8_t *address; /* ACL_ADDRESS_N bytes; NULL: not known */
    /* The client is away, and only its names are known. What denies an address or a certificate fits, what
     * allows one does not. With listeners it is the other way round: the client may come back by the one that
     * is allowed, and what waits for it is looked at then. */
    bool is_partial;
    bool has_tenant; /* client_id is a full id */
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
/* Returns what acl_parse_joined() makes of `made` and of the other text and no_match of `former`. It parses
 * little more than the lines that have changed. */
struct acl *acl_parse_changed(const struct acl *former, struct bytes made, struct acl_fault *fault);
/* The text that a was made of, without what was joined to it. NULL: there is none. */
struct bytes acl_text(const struct acl *a);
/* The same of one client's rules, which its token brings. is_whole: what none of them allows is denied; else
 * where none fits others decide. Equal texts give references to one ACL. Any thread. */
struct acl *acl_parse_own(struct bytes text, bool is_whole, struct acl_fault *fault);
struct acl *acl_ref(struct acl *a); /* NULL is fine; any thread */
void acl_unref(struct acl *a);      /* the same */

/* An incomplete ACL still lacks entries of the cluster, so no new client may rely on it. Mark it before other
 * threads get it. */
void acl_mark_incomplete(struct acl *a);
bool acl_is_incomplete(const struct acl *a);

/* Each digest is equal on all nodes for ACLs with the same default and the same text. */
struct acl_digests {
    uint64_t of_bytes;   /* as release 0.4.0 has it */
    uint64_t of_entries; /* comments, empty lines and the habits of editors make no difference */
    uint64_t of_file;    /* likewise, but of the text that was joined to the file only whether there is any */
};
struct acl_digests acl_digests(const struct acl *a); /* all 0 for NULL */
/* Returns true if a verdict may depend on the QoS or the retain flag. NULL is fine. */
bool acl_has_conditions(const struct acl *a);
/* Returns true if a rule has names_past. NULL is fine. */
bool acl_names_past(const struct acl *a);
uint32_t acl_rules(const struct acl *a);
const struct acl_rule *acl_rule(const struct acl *a, uint32_t i); /* in the order of the file */
/* How often a rule has refused; i == acl_rules(a): no rule fitted. */
uint64_t acl_refused(const struct acl *a, uint32_t i);

/* A verdict is a rule's number, acl_rules(a) where none fits. On a topic, ACL_SUBSCRIBE asks whether the
 * client may see it: what `allow ... eq FILTER` lets it subscribe, it may see. */
uint32_t acl_on_topic(const struct acl *a, const struct acl_client *c, unsigned request, struct bytes topic);
/* filter: without $share. *is_whole: no topic that it matches could be denied.
 * request: of ACL_SUBSCRIBE, and may have a QoS. */
uint32_t acl_on_subscribe(const struct acl *a, const struct acl_client *c, unsigned request,
                          struct bytes filter, bool *is_whole);
bool acl_allows(const struct acl *a, uint32_t verdict);
/* False: none of a client's own rules fits, and others decide. */
bool acl_decides(const struct acl *a, uint32_t verdict);
/* Returns the first rule that denies reading some topic of the filter, as a verdict. */
uint32_t acl_first_denial(const struct acl *a, const struct acl_client *c, struct bytes filter);
/* Returns false for the default, and for a rule about all topics. */
bool acl_rule_has_filter(const struct acl *a, uint32_t verdict);
/* Returns true if the verdict is that of a rule behind `after_file`. */
bool acl_yields_to_file(const struct acl *a, uint32_t verdict);
void acl_count_refusal(struct acl *a, uint32_t verdict);
/* For a reason string; lives as long as a. */
const char *acl_why(const struct acl *a, uint32_t verdict);

/* Text of an IP address to ACL_ADDRESS_N bytes; false: it is none. */
bool acl_address(const char *text, uint8_t out[ACL_ADDRESS_N]);

#endif
