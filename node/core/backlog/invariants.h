/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_BACKLOG_INVARIANTS_H
#define COVEY_CORE_BACKLOG_INVARIANTS_H

/* The invariants that relate a backlog's leases to its consumers, its keys and its queue. Those that take
 * constant time are also checked where the state changes. */

#include "node/core/backlog/state.h"

/* Walks all leases, so it is for CHECK_ALL(). Call it while each lease is in a list. */
void backlog_check(const struct group_backlog *b);

#endif
