/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_WAITS_H
#define COVEY_IO_AUTHN_WAITS_H

/* The logins that each slow method of authn.h has at the moment. */

#include "node/io/access/pool.h"

struct authn;

struct authn_waits {
    struct pool_load sources, http, passwords;
    uint32_t jwks, plugins;
};

/* Any thread. */
struct authn_waits authn_waits(struct authn *a);

#endif
