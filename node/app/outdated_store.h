/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_OUTDATED_STORE_H
#define COVEY_APP_OUTDATED_STORE_H

#include "node/core/roam/outdated.h"

/* Makes an outdated store that of a new member, in one commit, before anything is loaded from it. */
MUST_USE enum err outdated_store_renew(struct store *store, const struct outdated *o, struct log_sink *log);

#endif
