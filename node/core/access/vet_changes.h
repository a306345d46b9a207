/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_VET_CHANGES_H
#define COVEY_CORE_ACCESS_VET_CHANGES_H

#include <stdint.h>

/* What a shard learns from vet_ops at each tick. The first two fields count changes. */
struct vet_changes {
    uint32_t users;       /* of the password files and the built-in database */
    uint32_t sources;     /* of the settings of user sources */
    uint64_t interval_ms; /* at which the rows of the sources are read again; 0: never */
    uint64_t acl_sources; /* equal on nodes whose sources of ACLs have the same names; 0: there are none */
    bool has_sources;
    bool has_acl_for_all; /* a source has an ACL for the clients of other methods */
};

#endif
