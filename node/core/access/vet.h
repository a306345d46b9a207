/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_VET_H
#define COVEY_CORE_VET_H

/* Who may come in. A listener has a chain of methods; each says accept, refuse or next, which means that it
 * knows nothing of this client. When none knows it, a client that names nobody is anonymous, and
 * allow_anonymous decides; one that gave a name or a password is refused.
 *
 * The core knows the order of things and not the methods: it asks whoever the node was made with (vet_ops),
 * who answers at once, or later from another thread. Then the CONNECT is parked. */

#include "node/auth/hook.h"
#include "node/core/access/credential.h"
#include "node/core/access/vet_changes.h"
#include "node/core/settings.h"
#include "proto/mqtt/reason.h"

struct acl;
struct conn;
struct connect;
struct identity;
struct review;
struct shard;
struct vets;

enum vet_verdict {
    VET_ACCEPT,
    VET_REFUSE,
    VET_NEXT,     /* nobody knows this client */
    VET_WAIT,     /* the answer comes later */
    VET_CONTINUE, /* of an exchange: the client is to say more */
};

/* The question; views that are valid during the call. */
struct vet_ask {
    const struct settings *settings;
    struct bytes client_id;
    struct bytes username; /* p NULL: none was given */
    struct bytes password; /* the same */
    struct bytes peerhost; /* its address as text */
    uint16_t peerport;
    uint16_t keep_alive_s;
    uint8_t version; /* of MQTT, as in the CONNECT */
    bool is_clean;
    const struct identity *identity; /* NULL: the transport knows nothing of it */
    uint32_t shard;
    uint64_t token;
};

struct vet_answer {
    uint64_t token;
    enum vet_verdict verdict;
    enum reason code;        /* with VET_REFUSE */
    const char *text;        /* for the client, may be NULL; lives as long as the program */
    const char *method;      /* "password_file"; NULL: none */
    char *username;          /* whose rights the client has, instead of the name that it gave; NULL: that one.
                                From malloc(), the receiver's */
    uint64_t until_ms;       /* wall clock: the connection ends then; 0: no such time */
    bool is_superuser;       /* with VET_ACCEPT: authorization lets it do everything */
    uint8_t idle;            /* methods of the chain that check nobody at this time */
    enum hook_outcome asked; /* of a server that was to be asked */
    struct acl *acl;         /* rules about it (acl_parse_own()); NULL: none. A reference, the receiver's */
    struct credential credential; /* with VET_ACCEPT; zeros, if the method cannot look a user up by name */
    char *login_values;     /* see node/auth/attr_templates.h; NULL: none. From malloc(), the receiver's */
    char *verifier;         /* see verifier.h; NULL: none. From malloc(), the receiver's */
    bool ignores_name;      /* with VET_ACCEPT: the method would have admitted any user name */
    bool has_source_rights; /* vet_ops.rights has nothing to add */
};
/* Drops what is the receiver's. */
void vet_answer_fini(struct vet_answer *a);
/* No method knows the client. Makes the answer a refusal, unless the listener admits it as anonymous. */
void vet_answer_nobody(const struct settings *set, bool is_relayed, const struct connect *k,
                       struct vet_answer *a);
/* Returns the attributes of a client that this answer admits, from malloc(), or NULL. Any thread. */
char *vet_attrs_new(const struct vet_ask *q, const struct vet_answer *a);

/* The method of enhanced authentication (MQTT 5.0 section 4.12), under VET_PASSWORD_FILE. */
#define VET_SCRAM "SCRAM-SHA-256"
enum { VET_REPLY_MAX = 512 };

/* One step of it; views that are valid during the call. */
struct vet_scram_ask {
    struct bytes data;     /* what the client has sent; p NULL: nothing */
    struct bytes username; /* who it must be; p NULL: anybody */
    const char *listener;  /* "tcp:default" */
};
struct vet_reply {
    uint32_t n;
    uint8_t data[VET_REPLY_MAX];
};
struct vet_scram; /* what is kept between two steps */

struct vet_ops {
    void *ctx;
    /* Any shard's thread. VET_WAIT: vet_on_answer() will be called on that shard, once; until then *is_gone,
     * which is set to 1 when nobody waits any more, is readable and writable. */
    enum vet_verdict (*ask)(void *ctx, const struct vet_ask *a, struct vet_answer *out, uint32_t **is_gone);
    /* Adds the rights from user sources to an answer that admits the client, or makes it a refusal. Returns
     * true if it has taken the answer, and goes on as ask() does after VET_WAIT. */
    bool (*rights)(void *ctx, const struct vet_ask *q, struct vet_answer *a, uint32_t **is_gone);
    /* Checks the password against a session's verifier (verifier.h), and goes on as ask() does after
     * VET_WAIT. The verdict is VET_ACCEPT if it fits, VET_NEXT if it does not, and VET_REFUSE if it was not
     * checked. */
    void (*verify)(void *ctx, const struct vet_ask *q, struct bytes verifier, uint32_t **is_gone);
    /* Any shard's thread; answers at once: VET_CONTINUE or VET_ACCEPT with a reply, or VET_REFUSE.
     * out->username is set as soon as it is known. *x is NULL at the first step, and afterwards for
     * scram_free(). */
    enum vet_verdict (*scram)(void *ctx, const struct vet_scram_ask *q, struct vet_scram **x,
                              struct vet_reply *reply, struct vet_answer *out);
    void (*scram_free)(struct vet_scram *x); /* NULL is fine */
    /* Any shard's thread, as the next two. NULL: no login is reviewed. */
    struct vet_changes (*changes)(void *ctx);
    /* Answers a review (review.h) at once, as far as that is possible without a user source. */
    void (*review)(void *ctx, struct review *r);
    /* Takes a review, and hands it to reviews_on_answer() on its shard. Only after changes() has had sources.
     */
    void (*review_later)(void *ctx, struct review *r);
};

/* The CONNECT was judged well formed. Goes on with connect_vetted(), or refuses, or parks it. False: the
 * connection is closing. */
bool vet_begin(struct conn *c, struct connect *k, uint8_t *body, uint32_t n);
/* The answer about a CONNECT: goes on with connect_vetted(), or refuses. k looks into body. Takes
 * what is the receiver's. False: the connection is closing. */
bool vet_take(struct conn *c, struct connect *k, uint8_t *body, uint32_t n, struct vet_answer *a);
/* Parks an authenticated CONNECT until its password has been checked against a session's verifier. It then
 * goes on with `go_on` of its struct verification. */
void vet_verify(struct conn *c, const struct connect *k, struct bytes body, struct bytes verifier);
/* Keeps the name in the CONNECT if a user source has replaced it, because a review asks for that name. */
void vet_login_name_keep(struct conn *c, const struct connect *k);
/* Counts the answer and, when it refuses, logs it. client_id, username: as the client says. */
void vet_note(const struct conn *c, struct bytes client_id, struct bytes username,
              const struct vet_answer *a);
/* By MAIL_CALL; arg is a struct vet_answer, which stays the caller's but for what is the receiver's. */
void vet_on_answer(struct shard *sh, struct vet_answer *a);

void vets_init(struct vets *v);
void vets_fini(struct vets *v);

#endif
