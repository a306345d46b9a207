/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_RENEWAL_H
#define COVEY_RULES_CONNECTORS_RENEWAL_H

/* Applies the limits of node/outbound/lifetime.h to the connection of a sender. A successor is a second
 * instance of the connector type that has passed its probe. Only for the sender's thread. */

#include "node/outbound/lifetime.h"
#include "node/rules/connectors/connector.h"

struct renewal {
    struct lifetime lifetime; /* of the instance's connection, which may be younger; zeros: it has none */
    uint64_t retry_at_ms;     /* monotonic */
    char error[CONNECTOR_ERROR_MAX]; /* why the connection has got no successor, or "" */
};

/* Call after each use of the instance. */
void renewal_use_note(struct renewal *r);
/* Takes the instance, and returns the one to use from now on. Blocks while it tries a successor. */
void *renewal_run(struct renewal *r, const struct connector_type *type, const struct connector_conf *conf,
                  void *instance);

#endif
