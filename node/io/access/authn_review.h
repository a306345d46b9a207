/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_REVIEW_H
#define COVEY_IO_AUTHN_REVIEW_H

/* Answers reviews (node/core/access/review.h): looks a client's user up again, by the method that has
 * admitted it. In each function, `authn` is a struct authn. */

#include "node/core/access/review.h"
#include "node/core/access/vet_changes.h"

struct authn;
struct authn_files;
struct source_set;

/* The three of vet_ops. */
struct vet_changes authn_changes(void *authn);
void authn_review(void *authn, struct review *r);
void authn_review_later(void *authn, struct review *r);

/* For the refresher: answers with the help of user sources, and mails the review to its shard. */
void authn_review_with_sources(void *authn, struct source_set *set, struct review *r);

/* Notes the users of the old files that the new ones no longer have with the same password. */
void authn_review_files_note(struct authn *a, const struct authn_files *old, const struct authn_files *fresh);

#endif
