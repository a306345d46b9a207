/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_GATE_H
#define COVEY_CORE_GATE_H

/* A shard's use of the ACL (acl.h): what it asks before a client may publish, subscribe or be delivered a
 * message, and the verdicts on topics that it remembers. Where no rule fits a server may decide
 * (gate_ask.h). Without an ACL it lets everything pass; with a server there always is one.
 *
 * A client may have brought rules of its own (conn_extra.acl). They are asked first, and the file where none
 * of them fits. The first such client makes a shard without a file ask as well: an ACL that allows everything
 * stands in for it. */

#include "node/rights/acl.h"
#include "node/core/access/gate_ask.h"
#include "node/core/access/gate_ident.h"
#include "node/core/access/filter_resolve.h"
#include "node/route/subs.h"
#include "proto/record/record.h"

struct conn;
struct gate;
struct message_in;
struct publication;
struct session;
struct shard;

/* acl: NULL: none. slots: how many verdicts are remembered. asks: NULL: no server is asked. */
void gate_init(struct gate *g, struct acl *acl, uint32_t slots, const struct ask_ops *asks);
void gate_fini(struct gate *g);
/* Takes other rules, NULL: none; what is remembered is forgotten. */
void gate_set(struct shard *sh, struct acl *acl);
/* Another server that is asked, or NULL: none; what is remembered is forgotten. The ops from before, which
 * are used no more. See asks_set(). */
const struct ask_ops *gate_ask_set(struct shard *sh, const struct ask_ops *ops);
/* Keeps the rules, and judges all subscriptions anew: a setting that bears on them has changed. */
void gate_renew(struct shard *sh);
/* While it is closed, only the internal listeners admit clients. */
enum gate_closer {
    GATE_DAMAGE = 1,           /* a record that restricts access is missing */
    GATE_JOIN = 2,             /* the node lacks the access control of the cluster that it has joined */
    GATE_PEER_DAMAGE = 4,      /* the node is new, and its peers have lost a record that restricts access */
    GATE_INITIAL_DATABASE = 8, /* the records of authentication.initial_database are not in force yet */
};
void gate_closed_set(struct shard *sh, enum gate_closer by, bool is_closed);
/* Forgets what is remembered. */
void gate_forget(struct shard *sh);

/* Each answers NULL: yes; else the reason string, which names the rule and lives until the shard's next turn.
 * Refusals are counted and logged. */
const char *gate_publish(struct shard *sh, struct session *s, const struct match *match, unsigned qos,
                         bool retain);
/* *grantors: GRANTOR_SERVER if the server has allowed it, else 0. */
const char *gate_subscribe(struct shard *sh, struct session *s, const struct resolved_filter *f, unsigned qos,
                           uint8_t *grantors);
/* The will of a client that is not yet let in. *is_granted: c->will_asked_of has allowed it, no rule. */
const char *gate_will(const struct conn *c, struct bytes client_id, struct bytes username,
                      const struct message_in *will, bool *is_granted);
/* May the session still publish its will? */
bool gate_lets_will(struct shard *sh, struct session *s, const struct message_in *will);

/* May this message reach the subscriber? Ask when sub->pass is not gate.pass. */
bool gate_lets_pass(struct shard *sh, const struct publication *p, struct subscription *sub);
/* Returns why the ACL would now deny this subscription, or NULL. Nothing is counted. */
const char *gate_subscription_denial(struct shard *sh, const struct subscription *sub);
/* May the session see this topic, whichever subscription it came by? */
bool gate_lets_reach(struct shard *sh, struct session *s, struct bytes topic);
/* May the reader of a history see this topic? grantors: those of its filter. */
bool gate_lets_reach_granted(struct shard *sh, struct session *s, struct bytes topic, uint8_t grantors);
/* Counts and notes a message that a feature has refused, see told_reach. */
void gate_on_reach_refused(struct session *s, struct bytes topic);
/* Returns true if an entry about $history denies this topic to a reader. prefix: its $history/FROM/. */
bool gate_denies_past(struct shard *sh, struct session *s, struct bytes prefix, struct bytes topic);
/* Returns why a reader may see no topic of its mounted filter at all, or NULL. Nothing is counted. */
const char *gate_reader_denial(struct session *s, struct bytes prefix, struct bytes filter, uint8_t grantors);

/* What rules and the server say of a topic before features are asked: nothing is counted or logged. Not open:
 * it is decided. kind: ACL_PUBLISH, or ACL_SUBSCRIBE for what the session may see. */
struct gate_standing {
    bool is_open, allows;
};
struct gate_standing gate_stands(struct shard *sh, struct session *s, enum acl_action action, unsigned qos,
                                 bool retain, struct bytes topic);
/* The same of a valid filter. */
struct gate_standing gate_stands_filter(struct shard *sh, struct session *s, unsigned qos,
                                        const struct resolved_filter *f);
/* From now on features are asked about each message that is delivered, or no longer. */
void gate_reach_set(struct shard *sh, bool is_asked);

/* For who asks why: would the client be allowed it? NULL: yes; else the reason, which lives as long as these
 * rules do. Nothing is counted or remembered. */
const char *gate_explain(struct shard *sh, struct session *s, unsigned action, struct bytes topic);

/* The session is about to have this connection: its rights are looked at anew. edge: as in gate_ident. */
void gate_on_attach(struct session *s, const struct conn *c, uint64_t edge);
/* The session is about to lose its connection. */
void gate_on_detach(struct session *s);
/* Gives a session the identity that was stored. */
void gate_ident_restore(struct session *s, const struct record_identity *r);
/* The session of this client id whose gate_ident.reached is this one; NULL: it has another connection by now.
 */
struct session *gate_find_reached(struct shard *sh, struct bytes client_id, const void *reached);

#endif
