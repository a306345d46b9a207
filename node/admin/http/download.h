/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HTTP_DOWNLOAD_H
#define COVEY_ADMIN_HTTP_DOWNLOAD_H

/* Sends the answer of an API_FILE route. Its run() answers with one piece of the file, from the query's
 * `offset` on. The call is repeated for the next piece when the last has left, so a download holds one piece
 * in memory, and the file may be on another node. */

#include "node/admin/api_call.h"

struct bufferevent;
struct evhttp_request;

extern const struct api_field download_query[];

/* For run(). `name` needs no escaping in a header, and `size` is that of the whole file. */
json_t *download_piece(const char *name, uint64_t size, struct bytes data);

/* Answers the request. `first` has the first piece, and stays the caller's. If a later piece fails, the
 * connection ends before the announced length. */
void download_begin(const struct api_call *first, struct evhttp_request *req);
/* Whether a download uses this connection. It ends by itself when its reader stalls. */
bool download_uses(struct api *a, const struct bufferevent *bev);
/* Ends all downloads. No call may be in flight. */
void downloads_end(struct api *a);

#endif
