/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_CONNECTORS_SENDER_H
#define COVEY_RULES_CONNECTORS_SENDER_H

/* The sender is the thread that drains the durable queue of one action. It reads requests from the store in
 * order, has the connector send them, and deletes them once the server has accepted or rejected them.
 *
 * A transient failure is retried with exponential backoff for as long as the request is stored, unless the
 * request turns out to be poison (poison.h). A request that waits for a retry blocks only later requests of
 * the same client. A rejected request goes to the action's fallback actions, if there are any. */

#include "node/rules/connectors/condvar.h"
#include "node/rules/connectors/outcomes.h"
#include "node/rules/connectors/connector.h"
#include "node/rules/connectors/sender_status.h"
#include "storage/writer.h"

struct node;
struct sender;

struct sender_conf {
    const struct connector_type *type;
    const json_t *connector;  /* resolved (keys.h); copied */
    const json_t *parameters; /* the action's resolved parameters; copied */
    struct action *action;    /* the sender takes a reference */
    struct node *node;        /* issues the stamps of fallback requests */
    struct store *store;
    struct writer *writer;
    struct condvar *condvar; /* signalled when requests have been stored */
    struct outcomes *outcomes;
    struct log_sink *log;
    bool allows_link_local;
    /* The stopped previous sender of the action, or NULL. The new thread joins and frees it before it
     * sends. */
    struct sender *predecessor;
};
/* Starts the thread. Returns NULL if that fails. Takes ownership of the predecessor in either case. */
struct sender *sender_new(const struct sender_conf *conf);
/* Asks the thread to end, and does not wait. Accepts NULL. */
void sender_stop(struct sender *r);
void sender_free(struct sender *r); /* stops and joins the thread; accepts NULL */

void sender_status_get(struct sender *r, struct sender_status *out); /* thread-safe */

#endif
