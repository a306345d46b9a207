/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_GATE_I_H
#define COVEY_CORE_GATE_I_H

/* Between the files of the gate. */

#include "node/core/access/gate.h"
#include "node/core/access/state.h"

enum verdict_by {
    VERDICT_FILE,       /* a rule of the file, or none fits */
    VERDICT_OWN,        /* one of the client's own rules */
    VERDICT_SUPERUSER,  /* no rule concerns it */
    VERDICT_SERVER,     /* the authorization server has said so */
    VERDICT_NO_SERVER,  /* it does not answer */
    VERDICT_TENANT,     /* the topic and the session are not of the same tenant */
    VERDICT_HIDDEN,     /* $SYS is hidden from clients with a mountpoint */
    VERDICT_NO_USER,    /* the session's user has been deleted */
    VERDICT_NO_GRANTOR, /* its grantor has been replaced by one of the other kind */
};

struct verdict {
    uint32_t rule; /* as acl.h counts; of VERDICT_FILE and VERDICT_OWN */
    uint8_t by;    /* enum verdict_by */
    bool allows;
    bool is_open; /* no rule fits: a server may be asked, else this holds */
};

/* A verdict that is remembered. */
struct gate_slot {
    uint64_t ident; /* 0: empty */
    uint64_t hash;
    uint64_t until_ms;
    char *topic;
    uint32_t topic_n;
    uint8_t kind; /* see gate_kind() */
    struct verdict verdict;
};

/* The ACL of a node, in force or as a change would leave it. */
struct gate_rules {
    const struct acl *acl;
    bool is_stand_in; /* as in struct gate */
    bool has_server;
    bool lets_unmatched; /* settings.acl_lets_unmatched */
    bool guards_presence;
};
/* The verdicts of a client's own entries, which may be NULL, and of that ACL. *is_whole: see
 * acl_on_subscribe().
 */
struct verdict gate_rules_on_topic(struct gate_rules rules, const struct acl_client *c, const struct acl *own,
                                   unsigned request, struct bytes topic);
struct verdict gate_rules_on_filter(struct gate_rules rules, const struct acl_client *c,
                                    const struct acl *own, unsigned request, struct bytes filter,
                                    bool *is_whole);
/* The verdict on f->topics, unless an entry denies f->past. */
struct verdict gate_rules_on_subscribe(struct gate_rules rules, const struct acl_client *c,
                                       const struct acl *own, unsigned request,
                                       const struct resolved_filter *f, bool *is_whole);

/* The key of a cached verdict: a request of acl.h, with QoS and retain where they matter.
 */
static inline uint8_t gate_kind(const struct gate *g, enum acl_action action, unsigned qos, bool retain)
{
    return acl_request(action, qos, retain) & (g->how_mask | ACL_ACTIONS);
}
static inline enum acl_action gate_kind_action(uint8_t kind)
{
    return (enum acl_action)(kind & ACL_ACTIONS);
}

uint64_t gate_topic_hash(const struct shard *sh, struct bytes topic);
/* Rules and servers are about topics as the client has them, without its mountpoint: that topic, and where it
 * is another one its hash. */
struct bytes gate_topic(struct shard *sh, const struct session *s, struct bytes topic, uint64_t *hash);
/* Is a verdict on it remembered? match_hash: of the topic. The gate_publish() that comes next need not look
 * for it. */
bool gate_remembers(struct shard *sh, const struct session *s, uint8_t kind, uint64_t match_hash,
                    struct bytes topic);
/* The cached verdict, or else that of the rules. Nothing is counted, and no server is asked. */
struct verdict gate_peek(struct shard *sh, struct session *s, uint8_t kind, uint64_t match_hash,
                         struct bytes topic);
/* A client has brought these rules. */
void gate_owner_note(struct shard *sh, const struct acl *own);
/* What rules look at, of a session and of a client that is not yet let in; address is for what is in it. */
struct acl_client gate_client(struct shard *sh, struct session *s);
struct acl_client gate_client_stored(const struct session *s); /* makes no identity */
struct acl_client gate_client_of_connect(const struct conn *c, struct bytes client_id, struct bytes username,
                                         uint8_t address[ACL_ADDRESS_N]);
/* What the rules say of a session, not remembered ones. */
struct verdict gate_judge_topic(struct shard *sh, struct session *s, unsigned request, struct bytes topic);
struct verdict gate_judge_filter(struct shard *sh, struct session *s, unsigned request,
                                 const struct resolved_filter *f, bool *is_whole);
/* The verdict on an ordinary topic that no rule matches. */
struct verdict gate_judge_unmatched(struct shard *sh, struct session *s);
/* The verdict on the will of a client that is not yet let in. */
struct verdict gate_judge_will(const struct conn *c, struct bytes client_id, struct bytes username,
                               unsigned request, struct bytes topic);
/* The verdict on a delivery, as if the session's user had not been deleted. */
struct verdict gate_judge_by_last_rights(struct shard *sh, struct session *s, struct bytes topic);
/* Returns true if a deleted user's session queues: in its grace period, or because the user has just
 * returned. The session of a user who has moved to another tenant or mountpoint does not. */
bool gate_queues_without_user(const struct shard *sh, const struct session *s);

/* Why not, for the client. own: its rules, NULL: it has none. */
const char *gate_why(const struct shard *sh, const struct acl *own, struct verdict verdict);
/* Returns gate_why(), and counts the refusal for its rule. */
const char *gate_refusal_why(struct shard *sh, struct acl *own, struct verdict verdict);
/* One line a second at most: who is refused chooses how often. */
bool gate_refusal_log_is_due(struct shard *sh);
void gate_refusal_log(struct shard *sh, const struct acl_client *c, const char *what, struct bytes topic,
                      const char *why);
/* gate_refusal_why(), with a line in the log if that is due. */
const char *gate_refuse(struct shard *sh, const struct acl_client *c, struct acl *own, const char *what,
                        struct bytes topic, struct verdict verdict);
/* Whether another node, whose ACL may be another one, authorizes the session's client. */
bool gate_is_foreign(const struct shard *sh, const struct session *s);
/* Returns true if this denial is left to the node that passes the message to the client. */
bool gate_defers_denial(const struct shard *sh, const struct session *s, struct verdict verdict);
/* Whether a group has a dead_letter_topic. Then every message is judged by its topic. */
bool gate_has_dead_letters(const struct shard *sh);
/* The verdict on delivering a topic, which is `of_topic` unless the topic is that of a dead letter. The first
 * rule that matches either the dead letter's topic or the job's own decides, if it denies. */
struct verdict gate_judge_dead_letter(struct shard *sh, struct session *s, struct bytes topic,
                                      struct verdict of_topic);

/* v is open: what the server has said of it. *until_ms: how long that holds, 0: only for this packet. */
struct verdict gate_asked_verdict(struct shard *sh, const struct session *s, uint8_t kind, struct bytes topic,
                                  struct verdict v, uint64_t *until_ms);
/* The same of what it said of a will. */
struct verdict gate_asked_will(const struct shard *sh, enum hook_outcome said, struct verdict v);

/* Who may allow what the ACL leaves open. Only their grants count. */
static inline uint8_t gate_grantors(const struct gate *g)
{
    return (uint8_t)((g->asks.ops ? GRANTOR_SERVER : 0) | (g->asks.wills ? GRANTOR_PLUGIN : 0));
}
static inline bool gate_asks_others(const struct gate *g)
{
    return gate_grantors(g) != 0;
}
static inline bool gate_honours(const struct gate *g, uint8_t grantors)
{
    return (gate_grantors(g) & grantors) != 0;
}
/* Whether the node has a grantor, but not that of this grant. */
static inline bool gate_grant_has_lapsed(const struct gate *g, uint8_t grantors)
{
    return grantors && gate_asks_others(g) && !gate_honours(g, grantors);
}

#endif
