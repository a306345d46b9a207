/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_I_H
#define COVEY_IO_AUTHN_I_H

/* The state that the files behind authn.h share. */

#include "node/auth/scram.h"
#include "node/io/access/authn_files.h"
#include "node/io/access/authn_sources.h"
#include "node/io/access/hook_pool.h"
#include "node/kit/uidset.h"

#include <pthread.h>

struct authn {
    struct authn_conf conf; /* the admin thread's: a reload replaces it */
    struct vet_ops ops;
    uint8_t scram_seed[SCRAM_KEY_N]; /* where the password file has none */
    struct remember *remember;
    struct hook_pools http; /* pools of struct authn_http; their threads mostly wait */
    struct authn_sources sources;
    struct jwks *jwks;
    struct hasher *hasher;
    struct pool *passwords; /* each waits for the hasher */
    pthread_mutex_t lock;
    const struct plugin_ops *plugins;
    struct registry *registry;
    struct authn_files *files;  /* under lock */
    bool is_stale;              /* under lock: the last reload failed */
    struct vet_changes changes; /* under lock, as the next four; without those of the registry */
    struct uidset left_files;   /* users that a reload has taken out of the password files, or changed */
    struct authn_deletions deletions;
    uint64_t deletions_until_ms;
    uint64_t new_query_until_ms;          /* so long, a deletion may be the work of a changed query */
    enum password_change password_change; /* atomic */
    void (*post)(void *ctx, uint32_t shard, struct mailbag *bag);
    void *post_ctx;
};

struct authn_files *authn_files_ref(struct authn *a);
/* Drops a reference, and frees the files with the last one. */
void authn_files_unref(struct authn *a, struct authn_files *f);

/* authn_job.c: the entries of vet_ops that may queue a job, and what the pools call with one. */
enum vet_verdict authn_on_ask(void *ctx, const struct vet_ask *q, struct vet_answer *out, uint32_t **is_gone);
bool authn_on_rights(void *ctx, const struct vet_ask *q, struct vet_answer *answer, uint32_t **is_gone);
void authn_on_verify(void *ctx, const struct vet_ask *q, struct bytes verifier, uint32_t **is_gone);
void authn_on_password_job(void *ctx, struct pool_job *p);
void authn_on_jwks_fetched(void *ctx, struct pool_job *p, bool has_fetched);
void authn_on_request_job(void *ctx, struct pool_job *p);
void authn_on_source_job(void *ctx, struct pool_job *p);
void authn_on_job_dropped(void *ctx, struct pool_job *p);

#endif
