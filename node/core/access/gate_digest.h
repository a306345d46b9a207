/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_ACCESS_GATE_DIGEST_H
#define COVEY_CORE_ACCESS_GATE_DIGEST_H

/* The number by which two nodes compare their ACLs. `features` are those of the link between them, since
 * release 0.3.0 leaves out the user sources, and 0.4.0 the kind of grantor. */

#include <stdint.h>

struct shard;

/* Equal on two nodes whose ACLs give a client the same verdicts. Never 0. */
uint64_t gate_digest(const struct shard *sh, uint64_t features);
/* Returns the part of a digest that stands for a node's configuration. It leaves out the entries of the
 * built-in database, which all nodes get in time. The digest of 0.4.0 has no parts, and is returned whole. */
uint64_t gate_digest_config(uint64_t digest, uint64_t features);

#endif
