/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_SECRET_H
#define COVEY_ADMIN_API_SECRET_H

/* Passwords in calls: compared and hashed beside the loop, one at a time for all. */

#include "node/admin/env.h"
#include "node/admin/accounts/account_new.h"
#include "node/admin/api_call.h"

/* The state of a call that has to do with passwords. */
struct secret {
    struct api_call *call;
    char user[ACCOUNT_NAME_MAX + 1]; /* whose password it is */
    uint32_t wait_ms;                /* before it is looked at, after many wrong ones */
    struct event *timer;
    char *password;              /* to be compared with hash; NULL: none */
    char *next;                  /* to be hashed once the other is right; NULL: none */
    char hash[ACCOUNT_HASH_MAX]; /* "": there is no such user */
    char next_hash[ACCOUNT_HASH_MAX];
    struct password_cost cost; /* of the new hash; zeros: as for people */
    bool is_right;
    bool is_late; /* too many wrong ones came before */
    bool is_hashed;
    enum err stored; /* of the change that followed */
};

/* May a password of the user be tried from this address? Perhaps secret_run() waits for it. False: answered
 * with 429. */
bool secret_may_try(struct api_call *c, const char *user);
/* The password was the right one: forgives the wrong ones, on all nodes. */
void secret_accept(struct api_call *c);
/* It was not: counts, on all nodes, and is answered with status, code and text, or with 429. */
void secret_refuse(struct api_call *c, int status, const char *code, const char *text);
/* Makes c->state and lets the call wait; then step. Too many wait: answered with 503. */
void secret_run(struct api_call *c, const char *password, const char *hash, const char *next,
                bool (*step)(struct api_call *c));
/* Hashes the password of a device, at the cost of the configuration. The same otherwise. */
void secret_hash_device(struct api_call *c, const char *password, bool (*step)(struct api_call *c));
/* account_put() for a call, which waits for it; then step, with the result in state->stored. */
void secret_store(struct api_call *c, enum account_kind kind, const char *name, json_t *record,
                  bool (*step)(struct api_call *c));
/* The same; false: it is answered that it could not be stored. */
bool secret_is_stored(struct api_call *c);

#endif
