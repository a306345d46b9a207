/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_JWKS_H
#define COVEY_IO_JWKS_H

/* The key set (RFC 7517) at authentication.jwt.jwks_url. A thread of its own fetches the set from time to
 * time, and when a token fits none of its keys. The last set is kept in a file, and stays in force while the
 * server fails. The thread exists only once a URL has been set. */

#include "node/auth/jwt.h"
#include "node/io/access/jwt_conf.h"
#include "node/io/access/pool.h"
#include "proto/base/log.h"

struct jwks;

enum {
    JWKS_DEMAND_EVERY_MS = 10000, /* unknown keys cause at most one request in this time */
    JWKS_WAITING_MAX = 10000,
};

/* Called on the fetching thread for each job of jwks_wait(), after a request. Takes the job. */
typedef void jwks_resume_fn(void *ctx, struct pool_job *job, bool has_fetched);

struct jwks *jwks_new(jwks_resume_fn *resume, void *ctx, struct log_sink *log);
/* Copies the settings, and fetches the set soon. Keys of another URL are dropped. One thread calls this
 * function, jwks_start() and jwks_stop(). */
void jwks_set(struct jwks *k, const struct authn_jwt_conf *conf);
void jwks_start(struct jwks *k);
/* Ends the thread within about a second, and resumes all jobs. */
void jwks_stop(struct jwks *k);
void jwks_free(struct jwks *k); /* stopped or never started */

/* Any thread may call the remaining functions. */

/* The keys in force, possibly none. They stay valid until jwks_unlock(), which must follow soon. */
const struct jwt_keys *jwks_lock(struct jwks *k);
void jwks_unlock(struct jwks *k);
/* Takes a job until the set has been fetched again. Returns false, and leaves the job to the caller, if it is
 * too soon for another request or too many jobs wait. */
bool jwks_wait(struct jwks *k, struct pool_job *job);
/* The number of jobs that wait so. */
uint32_t jwks_waiting(struct jwks *k);
/* Returns true if the last request has failed. */
bool jwks_is_failing(struct jwks *k);

#endif
