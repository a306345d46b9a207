/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_MERGE_H
#define COVEY_KIT_MERGE_H

/* Merges two versions of a replicated record, so that a change never undoes a revocation that it did not know
 * of. All tables that nodes share use this merge (docs/internals/decisions/0027-users-in-the-cluster.md).
 *
 * A record is a list of parts: fields, or the entries of an ACL. Each version has a lineage, which is a
 * version vector for each part: the last change of that part by each node.
 *
 *     one version has a change of a part that the other does not know    that version's part is taken
 *     both have such a change                                            the stricter part is taken
 *
 * A version without a lineage comes from a release that kept none. The later version then wins as a whole.
 * No I/O, no clock, any thread. */

#include "proto/base/bytes.h"

enum {
    MERGE_MARKS_MAX = 256, /* a longer lineage is compacted, which makes later merges coarser */
    MERGE_MARK_BYTES = 24,
    MERGE_LINEAGE_BYTES_MAX = 1 + MERGE_MARKS_MAX * MERGE_MARK_BYTES,
};

enum merge_kind {
    MERGE_FIELD, /* stricter: absent, then the lower `access`; among equals the later version wins */
    MERGE_ALLOW, /* an ACL entry; stricter: absent */
    MERGE_DENY,  /* an ACL entry; stricter: present, and in front of more MERGE_ALLOW entries */
};

struct merge_part {
    enum merge_kind kind;
    uint64_t key;      /* identifies the part in all versions; not 0 */
    uint64_t value;    /* of a field: differs when the contents differ */
    int64_t access;    /* of a field: how much it permits */
    struct bytes text; /* the caller's; the merge does not read it */
};

struct merge_version {
    uint64_t stamp, node; /* of the change (node/kit/hlc.h) */
    struct bytes lineage; /* n 0: none */
    const struct merge_part *parts;
    uint32_t parts_n;
};

struct merge_lineage {
    uint32_t n;
    uint8_t p[MERGE_LINEAGE_BYTES_MAX];
};

struct merge_result {
    uint64_t stamp, node; /* ranks above both versions, so that earlier releases take it too */
    struct merge_lineage lineage;
    const struct merge_part **parts; /* point into the two versions; the caller frees the array */
    uint32_t parts_n;
    bool is_conflict; /* the versions were made without knowing of each other, and differ */
};

/* What a table has done with a version that it was given. */
struct merge_effect {
    bool is_changed;
    bool is_combined; /* the record is now a new version, which no other node has yet */
    bool is_conflict;
};

/* Returns a key or a value for a part. It is the same on all nodes, and never 0. */
uint64_t merge_hash(struct bytes text);

/* The lineage of a new record that denies nothing. A store need not keep more of it than one bit. */
struct bytes merge_lineage_empty(void);
/* Returns true if `lineage` is well-formed. Anything else counts as no lineage. */
bool merge_lineage_is_valid(struct bytes lineage);
/* Returns the stamp of the last change of a part, or 0 if the lineage has none. */
uint64_t merge_lineage_last(struct bytes lineage, uint64_t key);
/* Writes the lineage of `after`, a change that this node makes to `before` (NULL: the record is new). */
void merge_lineage_make(struct merge_lineage *out, const struct merge_version *before,
                        const struct merge_version *after);

/* Returns false if `later` stands as it is; only out->is_conflict is then set. Returns true if `out` is a new
 * version, which replaces both and must be sent to the other nodes. */
bool merge_versions(const struct merge_version *earlier, const struct merge_version *later,
                    struct merge_result *out);

#endif
