/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_PIDSET_H
#define COVEY_KIT_PIDSET_H

/* The packet ids of QoS 2 messages received and not yet released [MQTT-4.3.3-10], with the time each came.
 * Those of earlier connections are old: the Receive Maximum is about what came by the present one
 * [MQTT-3.3.4-7]. Open addressing; memory follows the number of ids. */

#include "proto/base/bytes.h"

enum { PIDSET_TAG_MAX = INT32_MAX };

struct pidset {
    uint32_t n;
    uint32_t old_n;
    uint32_t mask;
    struct pidset_item {
        uint16_t id; /* 0: free */
        bool is_old;
        uint32_t since_s;
        uint32_t tag; /* the user's, up to PIDSET_TAG_MAX; 0 at first */
    } * v;
};

struct pidset *pidset_new(void);
void pidset_free(struct pidset *s); /* NULL is fine */
/* False: it is in already. */
bool pidset_add(struct pidset *s, uint16_t id, uint32_t now_s);
bool pidset_has(const struct pidset *s, uint16_t id); /* s may be NULL */
bool pidset_del(struct pidset *s, uint16_t id);       /* s may be NULL */
/* Another connection begins: all are old. s may be NULL. */
void pidset_age(struct pidset *s);
/* It came once more, by the present connection. */
void pidset_renew(struct pidset *s, uint16_t id);
/* How many came by the present connection; s may be NULL. */
static inline uint32_t pidset_fresh(const struct pidset *s)
{
    return s ? s->n - s->old_n : 0;
}
/* The tag of an id, valid until the set changes; NULL: the id is not in it. s may be NULL. */
uint32_t *pidset_tag(struct pidset *s, uint16_t id);
/* Writes the ids as be16, and their tags in the same order as be32, with the highest bit set for an old id.
 * s may be NULL. */
void pidset_write(const struct pidset *s, uint8_t *ids, uint8_t *tags);
/* Returns a set of what pidset_write() wrote, or NULL without ids. Tags that are missing are 0. */
struct pidset *pidset_read(struct bytes ids, struct bytes tags, uint32_t now_s);
/* Deletes the ids that came before `since_s`, and returns their number. */
uint32_t pidset_expire(struct pidset *s, uint32_t since_s);

#endif
