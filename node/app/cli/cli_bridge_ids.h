/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_BRIDGE_IDS_H
#define COVEY_APP_CLI_BRIDGE_IDS_H

/* A bridge's default client id changes when its node enters a cluster. The other broker then keeps the
 * bridge's incoming messages in a session that nobody resumes. */

#include "node/app/config/config.h"

/* Names such bridges of a single node on stderr. Returns false if a person at a terminal chooses to stop. */
bool cli_bridge_ids_confirm(const struct config *conf, bool is_confirmed);

#endif
