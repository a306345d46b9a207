/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_PUBLICATION_H
#define COVEY_CORE_PUBLICATION_H

/* A message on its way through a shard, whoever it is by: a client, a will, the API, a rule, another shard or
 * node. A limit of what may be published belongs into publication_judge(). A counted copy is made only when
 * something has to keep the message. Where it goes: publication_route.h, deliver.h. */

#include "node/core/result.h"
#include "node/core/settings.h"
#include "node/route/subs.h"
#include "proto/base/check.h"
#include "proto/mqtt/msg.h"
#include "proto/topic/topic.h"

struct conn;
struct partition;
struct pending;
struct rxframe;
struct session;
struct shard;

enum { FORM_V5 = 1, FORM_QOS = 2, FORMS = 4 };

/* Bits of publication.look. */
enum {
    DELIVER_PACED = 1,   /* more of its kind come as fast as they are taken, see delayed.h */
    DELIVER_BEHIND = 2,  /* somebody is still to get retained messages of the filter, see retained.h */
    DELIVER_REPLAYS = 4, /* it is such a retained message */
    DELIVER_ASKED = 8,   /* features are asked whom it may reach, see told_reach */
    /* QoS 1 that a node sends again after a failure. A subscription with QoS 0 does not get it: that one may
     * have missed the original, and have got newer messages since. */
    DELIVER_REPEAT = 16,
    DELIVER_BEFORE_START = 32, /* it is older than the node's process, and so than all its clean sessions */
};

struct publication {
    struct message_in m;               /* views that live while the publication does */
    struct bytes raw;                  /* the packet as it came, when it can serve as a form; else empty */
    struct msg *msg;                   /* the counted copy, once made; the publication's ref */
    struct conn *conn;                 /* the publisher's, to be acknowledged; NULL: nobody's */
    struct session *by;                /* whose it is, also as a will; NULL: no client's of this shard */
    const struct publication *trigger; /* of a republished message, see publication_bind(); else NULL */
    struct pending *pending;           /* once somebody waits; the publication's ref */
    uint64_t origin;     /* session number of the publisher; 0: none; see publication_origin() */
    uint64_t uid;        /* of the message in the cluster; 0: none was needed yet */
    uint64_t delayed_id; /* of a delayed message with QoS 2, see partition/stream/receipts.h; else 0 */
    struct rxframe *rx;  /* came from a peer by this frame, and an answer is wanted */
    uint32_t rx_index;
    uint32_t id_age; /* plugins know the message by the uid that is so much older; msg has it, once made */
    uint64_t client_hash; /* of the publisher's client id, for shared subscriptions */
    uint32_t receivers;   /* sessions that it reached, here or by mail */
    uint32_t observers; /* receivers that hide no refusal: histories, and offline sessions that drop QoS 0 */
    uint32_t refused;   /* sessions whose queue is full */
    uint32_t member;    /* of a job that its member would give back: group_member.number; else 0 */
    uint16_t packet_id;
    uint8_t is_leased;   /* the job is in a backlog, and `pending` waits for its acknowledgement */
    uint8_t raw_form;    /* FORM_* of raw */
    uint8_t hold;        /* not to be sent by persistent sessions before it is stored */
    uint8_t handoff;     /* came by one, see handoff.h */
    uint8_t look;        /* DELIVER_*, what is to be looked at for each session */
    uint8_t ruling;      /* enum ruling, see access/ruling.h */
    uint8_t alone;       /* for one subscription, whatever others get */
    uint8_t failed;      /* an enum reason: it could not be kept */
    uint8_t encoded;     /* a bit for each form that the encoder has of it */
    uint8_t shared;      /* and that connections share, see publish_out.c */
    uint8_t is_for_many; /* subscribers, so that sharing pays */
    const char *denied;  /* by the ACL: the reason string; NULL: it is not */
    const char *full;    /* the reason string that names a full queue; NULL: none is named */
};

/* A publication of a message that is kept somewhere, with a reference of its own. */
static inline struct publication publication_of_msg(struct msg *m, uint64_t wall_ms)
{
    return (struct publication){
        .m = msg_view(m, wall_ms), .msg = msg_ref(m), .origin = m->origin, .uid = m->uid};
}

/* The encoder has had another message since. */
static inline void publication_encode_anew(struct publication *p)
{
    p->encoded = p->shared = 0;
}

/* What rules have published has no publisher's session: instead its origin says through how many rules it has
 * gone, wherever it comes to. */
static inline uint64_t publication_origin(uint32_t hops)
{
    return hops ? 1ull << 63 | hops : 0;
}
static inline uint32_t publication_hops(uint64_t origin)
{
    return origin >> 63 ? (uint32_t)(origin & 0xff) : 0;
}

/* All but its message. In pieces: the compiler makes a slow string instruction of a larger one. */
static inline void publication_clear(struct publication *p)
{
    enum { PIECE = 64, BEGIN = sizeof p->m, REST = sizeof *p - BEGIN - 2 * PIECE };
    char *at = (char *)p + BEGIN;
    static_assert(REST <= PIECE, "one line more");
    memset(at, 0, PIECE);
    memset(at + PIECE, 0, PIECE);
    memset(at + 2 * PIECE, 0, REST);
}

/* What is wrong with its topic. match and v: as subs_match() has answered. */
static inline enum topic_verdict publication_topic(const struct settings *set, const struct match *match,
                                                   enum topic_verdict v)
{
    if (unlikely(!match))
        return v;
    return set->topic_levels_max && match->levels > set->topic_levels_max ? TOPIC_TOO_DEEP : TOPIC_OK;
}

/* May it be published, whoever it is by? Else *why says why not. Topics that are reserved are none of its
 * business: see match_is_reserved(). */
static inline enum reason publication_judge(const struct settings *set, const struct message_in *m,
                                            enum topic_verdict topic, const char **why)
{
    if (unlikely(topic != TOPIC_OK)) { /* [MQTT-3.3.2-2] */
        *why = topic_verdict_text(topic);
        return RC_TOPIC_NAME_INVALID;
    }
    if (unlikely(m->qos > set->qos_max)) { /* [MQTT-3.2.2-11], [MQTT-3.2.2-12] */
        *why = "The QoS is above the Maximum QoS";
        return RC_QOS_NOT_SUPPORTED;
    }
    if (unlikely(m->retain && !set->retain_available)) { /* [MQTT-3.2.2-13], [MQTT-3.2.2-14] */
        *why = "Retained messages are not available";
        return RC_RETAIN_NOT_SUPPORTED;
    }
    return RC_SUCCESS;
}

/* A will, and QoS 2 from a persistent session, are not published again after their session's next commit. So
 * a message that a rule republishes from such a trigger has to be in that commit too. */
static inline void publication_bind(struct publication *p, const struct publication *trigger)
{
    if (!p->m.qos || !trigger->by || (trigger->conn && !trigger->hold))
        return;
    p->trigger = trigger;
    p->hold = trigger->hold;
}

/* Returns the trigger that p is bound to, or else p. */
static inline const struct publication *publication_original(const struct publication *p)
{
    return unlikely(p->trigger != NULL) ? p->trigger : p;
}

/* Returns the session with whose commit the message is stored, or NULL. */
static inline struct session *publication_session(const struct publication *p)
{
    return publication_original(p)->by;
}

/* Nobody would send it again, and the store has it no longer: wherever it goes, it is to be on disk first. */
static inline bool publication_is_will(const struct publication *p)
{
    return publication_session(p) && !publication_original(p)->conn && p->m.qos;
}

/* The receivers that have the message for a subscriber, or may have it. */
static inline uint32_t publication_keepers(const struct publication *p)
{
    return p->receivers - p->observers;
}

/* What its publisher is told, once it is delivered. */
static inline enum reason publication_told(const struct publication *p)
{
    if (p->failed)
        return (enum reason)p->failed;
    return p->receivers ? RC_SUCCESS : RC_NO_MATCHING_SUBSCRIBERS;
}

/* The result of the delivery on this shard, see result.h. */
static inline enum reason publication_result(const struct publication *p)
{
    if (p->failed || publication_keepers(p))
        return publication_told(p);
    return p->refused ? RC_QUOTA_EXCEEDED : p->observers ? RC_OBSERVED : RC_NO_MATCHING_SUBSCRIBERS;
}

/* Returns the partition of publication_session(), or NULL. */
struct partition *publication_partition(const struct publication *p);
/* The counted copy, made when first asked for; NULL: no memory. A borrowed view. */
struct msg *publication_msg(struct shard *sh, struct publication *p);
/* The publisher's acknowledgement has to wait: a new reference to its pending; NULL when nobody is to be
 * told. */
struct pending *publication_wait(struct publication *p);
/* As publication_wait(), for a message that is safe without its destination. NULL also if the destination's
 * result cannot change what the publisher hears. */
struct pending *publication_wait_for_result(struct publication *p);
void publication_fini(struct shard *sh, struct publication *p);
/* As publication_fini(), at a destination: the sender also hears if no subscriber was there. */
void publication_answer(struct shard *sh, struct publication *p);
/* As publication_fini(), for a delivery that has gone on later with the publisher's own pending, as one of
 * its receivers. */
void publication_answer_late(struct shard *sh, struct publication *p);
/* Adds the receivers and refusals on this shard to p->pending, and releases that with the code. */
void publication_release(struct shard *sh, struct publication *p, enum reason code);

/* A message that has waited for a session. The result has no reference of msg. */
static inline struct publication publication_of_queued(const struct msg *msg, uint64_t wall_ms)
{
    return (struct publication){
        .m = msg_view(msg, wall_ms), .origin = msg->origin, .uid = msg->uid, .id_age = msg->id_age};
}

#endif
