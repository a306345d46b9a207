/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_SOURCES_H
#define COVEY_IO_AUTHN_SOURCES_H

/* The method `user_sources`, and the rights that sources give to all clients (node/io/sources). A login goes
 * to a thread of the sources; if its hash is slow, on to a password thread, and then back for its rights. */

#include "node/core/access/vet.h"
#include "node/io/sources/refresher.h"

struct authn_sources {
    struct hook_pools sets; /* pools of struct source_set */
    struct refresher *refresher;
    struct relay *relay;
    struct remember *remember; /* borrowed, as the next one */
    struct hasher *hasher;
    struct proven_hashes proven;
};

/* A user who has been found, and whose password is still to be checked. Begins as zeros. */
struct source_login {
    struct source_user user;
    struct credential credential;
};

/* Finds the user, on a thread of the set. VET_WAIT: `pending` needs authn_sources_verify(). */
enum vet_verdict authn_sources_ask(struct authn_sources *a, struct source_set *set, const struct vet_ask *q,
                                   struct source_login *pending, struct vet_answer *out);
/* Checks a slow hash, on a password thread. */
enum vet_verdict authn_sources_verify(struct authn_sources *a, const struct vet_ask *q,
                                      struct source_login *pending, struct vet_answer *out);
/* Adds the rights to an answer with the verdict `v`, on a thread of the set. Returns `v` or VET_REFUSE. */
enum vet_verdict authn_sources_rights(struct source_set *set, const struct vet_ask *q, enum vet_verdict v,
                                      struct vet_answer *out);
/* Returns the number of the source that has given this credential, or SOURCES_MAX. */
uint32_t authn_sources_home(const struct source_set *set, struct credential credential);
/* Returns true if authn_sources_rights() would ask a source about the client of this answer. */
bool authn_sources_have_rights(struct authn_sources *a, const struct vet_answer *answer);
/* Hands a job to the threads of the sources. Returns VET_WAIT, or the verdict on a job that stays the
 * caller's: VET_NEXT if there are no sources any more, and VET_REFUSE if too many wait. */
enum vet_verdict authn_sources_push(struct authn_sources *a, struct pool_job *j, struct vet_answer *out);

#endif
