/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TENANTS_SCAN_H
#define COVEY_TENANTS_SCAN_H

/* Tenants are not stored, so a scan finds their data on this node, in slices. Lists, dry runs and deletions
 * share it, and so agree on what belongs to a tenant. A new kind of data needs a stage. */

#include "node/admin/api_call.h"
#include "node/admin/kit/retained_walk.h"
#include "node/core/partition/mirror/copies.h"
#include "node/core/partition/noted_leads.h"
#include "node/tenants/counts.h"
#include "node/users/undo_log.h"

/* Each purpose has the stages of those before it. */
enum scan_purpose { SCAN_DISCONNECT, SCAN_LIST, SCAN_DRY_RUN, SCAN_DELETE };

struct tenant_scan {
    struct api_call *call;
    enum scan_purpose purpose;
    struct bytes tenant; /* p NULL: all tenants */
    bool skips_retained;

    json_t *rows;            /* see counts.h */
    bool has_copies;         /* it has deleted copies of delayed messages, which no count shows */
    bool is_unsettled;       /* a client may still add data, or some data was out of reach */
    uint64_t partitions_led; /* a bit for each one that this node has led throughout the scan */

    uint32_t stage;
    struct scan_place { /* each stage begins with zeros */
        uint32_t outer, inner;
        uint64_t login_token; /* of the first login that began after the stage */
        struct retained_walk walk;
        struct copies_place copies;
    } at;
    struct noted_leads leads;
    uint64_t last_batches[PARTITIONS_MAX]; /* the batch that completes each partition's deletions */
    struct device_change change;
    struct undo_erasure erasure;
};

/* The tenant's name outlives the scan. */
void tenant_scan_init(struct tenant_scan *s, struct api_call *c, enum scan_purpose purpose,
                      struct bytes tenant);
void tenant_scan_fini(struct tenant_scan *s);
/* Runs a slice, in a step of the call. Returns false at the end, when all deletions are committed, or after a
 * failure, which answers the call. */
bool tenant_scan_step(struct tenant_scan *s);

#endif
