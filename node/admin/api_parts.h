/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_PARTS_H
#define COVEY_ADMIN_API_PARTS_H

/* The parts of the API, which its calls work with. A module keeps what is only its own in module_state(). */

#include "node/admin/accounts/accounts.h"
#include "node/admin/login/guard.h"
#include "node/admin/kit/samples.h"
#include "node/admin/login/tokens.h"
#include "node/admin/monitor.h"
#include "node/admin/peers.h"
#include "node/admin/replica/replica.h"
#include "proto/base/list.h"

struct api {
    struct admin_env *env;
    struct offload *offload;
    struct offload *trials; /* of servers, which may be silent for long: logins do not wait for them */
    int is_stopping;        /* atomic: trials and imports are given up */
    struct accounts *accounts;
    json_t *file_keys; /* of api_key.bootstrap_file (accounts/key_file.h); NULL: there is no such file */
    struct devices *devices;
    struct switch_table *switches;
    struct tokens *tokens;
    struct logins *logins;
    struct revoker *revoker;
    struct guard guard;
    struct setting_table *settings;
    struct list downloads;
    struct samples *samples;
    struct monitor *monitor;
    struct list calls;       /* under way */
    struct peers *peers;     /* NULL: there is nobody else */
    struct replica *replica; /* NULL: the same */
};

#endif
