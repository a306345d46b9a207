/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CLUSTER_IO_JOIN_SERVE_H
#define COVEY_CLUSTER_IO_JOIN_SERVE_H

/* A member's side of a join by token. Such a connection gets one record, and never becomes a link.
 *
 * Only a token of the secret file's first line is accepted, and it gets only that line. So whoever has a
 * secret that is being withdrawn cannot fetch the one that replaces it. */

#include "cluster/io/conn.h"

/* For a HELLO whose key id is not that of the secret. True: it has proved a token, and `answer` is as after
 * handshake_on_message(). False: nothing has changed. */
bool join_hello_take(struct cconn *cc, uint8_t *answer, uint32_t *answer_n);
/* When that handshake is done: sends the grant, and frees the connection. */
void join_serve(struct cconn *cc);

#endif
