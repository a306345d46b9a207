/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_RELAY_H
#define COVEY_IO_SOURCES_RELAY_H

/* A node that cannot reach a user source lets another node run the queries of its reviews (decision 96). The
 * relay hands one request at a time from the refresher to the admin thread, and the answer back. It also has
 * the format of both. A request has the client's values and a digest of the query, but not the query itself:
 * the other node runs only queries of its own settings. */

#include "node/io/sources/unusable_rows.h"

#include <jansson.h>

/* The member by which a node recognizes a request. Its value is the name of the source. */
#define RELAY_KEY "source_query"

struct relay;

struct relay *relay_new(void);
void relay_free(struct relay *r); /* it is closed */

/* The refresher's side. Blocks. Returns false, and leaves *out empty, if no node has answered with rows. */
bool relay_ask(struct relay *r, const char *source, enum source_question question, const struct login *login,
               const struct query *q, struct rows *out);

/* The admin thread's side. Returns a descriptor that is readable while a request waits. Before this call, and
 * after relay_close(), relay_ask() fails at once. */
int relay_open(struct relay *r);
void relay_close(struct relay *r);
/* Returns the request, or NULL if there is none. Each request gets one call of relay_answer(). */
json_t *relay_take(struct relay *r);
void relay_answer(struct relay *r, struct bytes answer); /* empty: no node has answered */

/* The other node's side. Fills *login with views of the request. Returns false if it is malformed. */
bool relay_request_read(const json_t *request, enum source_question *question, struct login *login);
bool relay_request_is_for(const json_t *request, const struct query *q);
json_t *relay_answer_of(const struct rows *rows);

#endif
