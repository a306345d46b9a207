/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_DAMAGE_LIST_H
#define COVEY_DAMAGE_LIST_H

/* The damaged records and pages that the node has found. The records are stored, so that a loss stays
 * visible after its record has been deleted, and after a restart. Pages are found again by each start. */

#include "node/damage/damage_kind.h"
#include "node/admin/kit/json.h"
#include "storage/damage.h"

enum { DAMAGE_LIST_MAX = 1000 }; /* and as many more that restrict access */

struct damaged {
    enum store_table table;
    uint32_t key_n; /* 0: pages of the table */
    uint8_t key[STORE_KEY_MAX];
    const struct damage_kind *kind;
    char *client_id; /* NULL: none, or not known */
    uint64_t found_ms;
    uint32_t key_bit; /* 1 + the number of the neighbour that is its true key; 0: no such one is known */
    struct damage_sums sums; /* this and the next tell its version; zeros if the record could not be read */
    uint64_t stamp;
    bool is_unloaded; /* the record was damaged at a start, so memory has no copy */
    bool is_fetched;  /* of COPY_MEMBERS: the node has the tables of such a member; not stored */
    bool is_treated;  /* its repair has begun; not stored */
    bool is_ending;   /* it leaves the list with the commit that is under way */
};

struct damage_list {
    struct damaged *v;
    uint32_t n, cap;
};

static inline struct bytes damaged_key(const struct damaged *m)
{
    return bytes_of(m->key, m->key_n);
}

/* The keys that differ from the record's in one bit are numbered from 0 to 8 * key_n - 1. One of them is the
 * true key if the flipped bit is in the key. */
struct bytes damaged_neighbour(const struct damaged *m, uint32_t number, uint8_t room[STORE_KEY_MAX]);
/* Returns the key that the record had before the damage, as far as that is known. */
struct bytes damaged_true_key(const struct damaged *m, uint8_t room[STORE_KEY_MAX]);
/* Returns a new row for the API. */
json_t *damaged_row(const struct damaged *m, struct store_reader *r);

/* Returns NULL if the record is not listed. */
struct damaged *damage_list_find(const struct damage_list *l, enum store_table table, struct bytes key);
/* Returns NULL if the list is full. The result is valid until the list changes. */
struct damaged *damage_list_add(struct damage_list *l, enum store_table table, struct bytes key);
/* Removes those that are ending. */
void damage_list_sweep(struct damage_list *l);
void damage_list_fini(struct damage_list *l);

/* Adds the records of the stored list, which is this value in STORE_META. */
#define DAMAGE_LIST_KEY "damage"
void damage_list_load(struct damage_list *l, struct bytes value);
/* Stores the records that are not ending. */
void damage_list_store(const struct damage_list *l, struct store_batch *batch);

#endif
