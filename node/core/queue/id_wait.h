/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_QUEUE_ID_WAIT_H
#define COVEY_CORE_QUEUE_ID_WAIT_H

/* A message that its client never acknowledges keeps its packet id, which is due again 65,535 messages later
 * (decision 2). A queue in memory leaves that id out. Any other queue waits for a few seconds, and then the
 * connection ends, so that the client gets the message again. */

struct session;

/* A connected session has a message to send, and sendq_lacks_id(). True: the id is left out. */
bool id_wait_begin(struct session *s);
/* For the timer of a connected session. False: the connection has ended, and the session may be gone. */
bool id_wait_on_timer(struct session *s);

#endif
