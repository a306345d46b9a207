/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_WILL_H
#define COVEY_CORE_WILL_H

/* Wills [MQTT-3.1.2-8]. In a cluster another node has a copy of each, its keeper (node/mesh/wills.h), and
 * publishes it when the client's node is declared dead and the client has not come back elsewhere. */

#include "proto/base/bytes.h"

struct message_in;
struct session;
struct shard;

/* Publishes the session's will now, if it has one, and forgets it. */
void will_publish(struct session *s);
void will_drop(struct session *s);
/* Routes a will that has passed all checks. origin: the number of the session that it came from. */
void will_route(struct session *s, const struct message_in *m, uint64_t origin);
/* True while a feature or an inquiry holds a will of this shard: a stopping worker waits for it. */
bool wills_are_held(const struct shard *sh);
/* True while a message of a local session, such as a will, has not reached its partitions. After a stop it
 * would come only with the next start, behind what its client has published since. */
bool wills_are_unsent(const struct shard *sh);

/* The session has this one from now on, in place of another. */
void will_set(struct session *s, const struct message_in *m, uint32_t delay_s);
/* The same for a client that is there: others and the store hear of it. */
void will_put(struct session *s, const struct message_in *m, uint32_t delay_s);

/* The keeper is to have it as it is. Nothing happens without other nodes. */
void will_tell(struct session *s);

/* Between shards and the cluster thread, MAIL_WILL and MAIL_CALL; free(). */
struct will_note {
    uint64_t unheard_ms; /* for will_is_over(): since when the other node has not heard this one */
    bool is_gone;        /* there is none any more: of the record only client id and stamp */
    uint32_t n;
    uint8_t record[]; /* struct record_session */
};
struct will_note *will_note_new(struct bytes record);

/* The client's node is dead: publishes the will. Takes note, as does the next one. */
void will_publish_for(struct shard *sh, void *note);
/* Another node has published it, or the client has been there since. One that is still connected here is
 * disconnected: to others it is gone, and only the client can say that it is not. */
void will_is_over(struct shard *sh, void *note);

#endif
