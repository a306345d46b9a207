/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_IMPORT_H
#define COVEY_CORE_IMPORT_H

/* What a move leaves in the store, table PARCELS.
 *
 * Which sessions of other nodes were imported and may be handed over again, because their holder does not
 * know yet: key: node id, number; value: be64 number of the session here, be64 next, be64 same_below, see
 * struct import. Of one that has ended here: be64 0, be64 stamp, be64 0, its client id.
 *
 * And which sessions of this node are only addresses (address.h): key: be64 number of the session; value: a
 * byte. */

#include "node/core/roam/parcel_i.h"

struct import {
    struct node_id from;
    uint64_t number;     /* of the session there */
    uint64_t session;    /* and here */
    uint64_t next;       /* the holder's messages below came here */
    uint64_t same_below; /* and those below this have their numbers here too */
    uint32_t hash, session_hash;
    bool is_old; /* it was there when the holders were last asked */
    uint16_t client_id_n;
    uint8_t *client_id; /* of one that has ended here; NULL: it has not */
    uint64_t stamp;     /* then: the newest claim that it had */
};

void imports_init(struct parcels *p);
void imports_fini(struct parcels *p);

/* NULL: none is noted. */
const struct import *import_find(const struct shard *sh, const struct node_id *from, uint64_t number);
/* The one that made this session of ours; of several the newest. */
const struct import *import_of(const struct shard *sh, const struct node_id *from, uint64_t session);
/* In the next batch: messages below p->at are here. */
void import_note(struct shard *sh, const struct parcel *p);
/* What came with earlier attempts does not count: all of it comes again. */
void import_begin_anew(struct shard *sh, const struct parcel *p);
/* The session has gone back where it came from. */
void import_forget(struct shard *sh, const struct node_id *from, uint64_t number);
/* Now and then: of those that have been noted for long the holder is asked whether it still has them. */
void imports_tick(struct shard *sh);

/* The session ends here. When it has not moved on, those who may still have a copy of it are told so until
 * they have none: it would come back with them. */
void imports_end(struct shard *sh, const struct session *s);
/* The node is here again, with what it had stored. */
void imports_tell(struct shard *sh, const struct node_id *peer);
/* A session comes from there that has ended here since its client was there. */
bool import_is_over(struct shard *sh, const struct node_id *from, uint64_t number, uint64_t stamp);
/* It had ended here, and its client has been there since: nothing older is left. */
bool import_is_back(struct shard *sh, const struct node_id *from, uint64_t number, uint64_t stamp);

/* In the next batch: the session is an address, or not any more. */
void address_note(struct shard *sh, const struct session *s, bool is_address);

#endif
