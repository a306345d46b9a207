/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_KNOWN_H
#define COVEY_IO_KNOWN_H

/* Whom a name belongs to: for each of the two steps that know passwords, the file and the registry. */

#include "node/auth/users.h"
#include "node/core/settings.h"
#include "node/io/devices/registry.h"

struct known_places {
    struct registry *registry; /* NULL: none */
    const struct users *users; /* of the file; NULL: none */
    const char *dummy;         /* the hash of somebody in the file */
};

struct known {
    struct registry_account account; /* of somebody unknown: another's, so that the check takes as long */
    bool is_known;
    bool is_unsure; /* the node has not caught up with its cluster: the user or the password may be new */
};

/* False: the step has no users at all, and expects none. */
bool known_find(struct known *out, const struct known_places *p, enum vet_step step, struct bytes name);

/* Does another step of the chain look for the name after this one? Then that one takes the time of a check,
 * and nobody waits for two. */
bool known_later(const struct known_places *p, enum vet_step step, const struct vet_chain *chain,
                 struct bytes name);

#endif
