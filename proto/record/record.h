/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RECORD_RECORD_H
#define COVEY_RECORD_RECORD_H

/* The stored form of sessions and subscriptions (record.proto): small records that are written seldom and may
 * grow new fields. */

#include "proto/mqtt/msg.h"
#include "proto/record/grantors.h"

/* What is known of a session's names. */
enum owner_proof {
    OWNER_UNKNOWN, /* the record does not say: the user name may have been authenticated */
    OWNER_NOBODY,  /* nothing was */
    OWNER_CERT,    /* the name of the certificate was, the user name not */
    OWNER_USER,    /* the user name was */
    OWNER_PROOFS,
};

/* The fields are those of Identity in record.proto. */
struct record_identity {
    bool is_known;
    bool is_superuser, has_acl, is_acl_whole, is_user_deleted, is_user_recreated;
    struct bytes address, cert_name, listener, acl, login_name, attrs, mount_attrs, verifier;
    uint32_t attrs_digest, tenant_access;
    uint64_t edge, credential;
};

/* The fields are those of History in record.proto. */
struct record_history {
    uint64_t age_ms_max;
    uint64_t bytes_max; /* 0: the session is no history */
    uint64_t dropped;
    struct bytes holes;
    bool may_lack_newest;
};

struct record_session {
    struct bytes client_id;
    struct bytes username; /* n 0: none */
    uint32_t expiry_s;
    uint32_t version;
    uint64_t created_ms;
    uint64_t offline_since_ms; /* 0: was online or leaving; may be too old where there is no stamp */
    uint64_t connected_ms;     /* of a replicated session that is online; 0: not known */
    struct msg *will;          /* NULL: none */
    uint32_t will_delay_s;
    struct bytes mountpoint; /* n 0: none */
    uint64_t stamp;          /* of the claim, see node/core/roam/claim.h; 0: none */
    uint64_t connection;     /* of a replicated session: the id of its last connection */
    uint32_t owner_proof;    /* enum owner_proof, or one of a later version */
    struct bytes cert_name;  /* n 0: none */
    bool reports_loss;       /* see session_report_loss() */
    uint8_t will_grantors;   /* as in struct session */
    bool is_fresh;           /* as in struct session */
    bool may_lack_subs;      /* as in struct session; a salvage sets it too */
    bool is_dormant;         /* as in struct session */
    bool is_orphaned;        /* as in struct session */
    struct record_identity identity;
    struct record_history history;
    void *held; /* when read: what the views are in */
};

/* The fields are those of Replay in record.proto. */
struct record_replay {
    bool is_due; /* false: the record has none */
    bool will_wrap;
    struct bytes place, stop, early;
    uint64_t seed;
};

/* The fields are those of Reader in record.proto. */
struct record_reader {
    struct bytes history; /* empty: the record has no reader */
    struct bytes filter;
    uint64_t from, since_ms, last_match;
    uint32_t from_kind;
    bool has_gap;
};

struct record_sub {
    struct bytes filter;
    struct bytes group;
    uint32_t id;
    uint8_t qos;
    uint8_t retain_handling;
    bool no_local;
    bool retain_as_published;
    uint8_t grantors; /* see grantors.h */
    struct record_replay replay;
    struct record_reader reader;
    void *held;
};

uint32_t record_session_size(const struct record_session *r);
void record_session_put(uint8_t *p, const struct record_session *r);
/* False: corrupt. On true, end with record_session_fini(). */
bool record_session_read(struct record_session *r, struct bytes b);
void record_session_fini(struct record_session *r);
static inline bool record_session_is_history(const struct record_session *r)
{
    return r->history.bytes_max != 0;
}
/* Takes by_ms off its times. */
void record_session_shift(struct record_session *r, uint64_t by_ms);

uint32_t record_sub_size(const struct record_sub *r);
void record_sub_put(uint8_t *p, const struct record_sub *r);
bool record_sub_read(struct record_sub *r, struct bytes b);
void record_sub_fini(struct record_sub *r);

#endif
