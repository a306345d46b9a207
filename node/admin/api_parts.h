/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_PARTS_H
#define COVEY_ADMIN_API_PARTS_H

/* The parts of the API, which its calls work with. */

#include "node/admin/accounts.h"
#include "node/admin/devices/devices.h"
#include "node/admin/kit/guard.h"
#include "node/admin/kit/history.h"
#include "node/admin/kit/tokens.h"
#include "node/admin/limits_sync.h"
#include "node/admin/monitor.h"
#include "node/admin/peers.h"
#include "node/admin/replica/replica.h"
#include "proto/base/list.h"

struct api {
    struct admin_env *env;
    struct offload *offload;
    struct offload *trials;        /* of servers, which may be silent for long: logins do not wait for them */
    struct offload *import_thread; /* NULL until the first import */
    struct list imports;           /* of users, see device_import.h */
    uint32_t imports_n;
    int is_stopping; /* atomic: trials and imports are given up */
    struct accounts *accounts;
    struct devices *devices;
    struct switch_table *switches;
    struct tokens *tokens;
    struct logins *logins;
    struct revoker *revoker;
    struct oidc_thread *oidc_thread; /* NULL until the first login by OpenID Connect */
    struct guard guard;
    struct setting_table *settings;
    struct drift *drift;
    struct source_peers *source_peers;
    struct rebalance *rebalance; /* NULL: this node has had no part in the last one */
    struct archive *archive;     /* of backups */
    struct schedule *schedule;
    struct list downloads;
    struct history *history;
    struct monitor *monitor;
    struct event *rates;             /* of rules */
    struct list calls;               /* under way */
    struct peers *peers;             /* NULL: there is nobody else */
    struct limits_sync *limits_sync; /* NULL: there is nobody else */
    struct replica *replica;         /* NULL: the same */
};

#endif
