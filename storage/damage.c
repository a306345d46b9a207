/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/damage.h"

#include "proto/base/mem.h"
#include "storage/checksum.h"
#include "storage/store_ops.h"

#include <pthread.h>
#include <stdlib.h>

enum { DAMAGE_NOTES_MAX = 1000 };

struct damage_note {
    enum store_table table;
    uint32_t key_n;
    uint8_t key[STORE_KEY_MAX];
};

struct damage_notes {
    pthread_mutex_t lock;
    struct damage_note *v;
    uint32_t n, cap;
};

struct damage_notes *damage_notes_new(void)
{
    struct damage_notes *notes = mem_zalloc(sizeof *notes);
    pthread_mutex_init(&notes->lock, NULL);
    return notes;
}

void damage_notes_free(struct damage_notes *notes)
{
    pthread_mutex_destroy(&notes->lock);
    free(notes->v);
    free(notes);
}

static bool is_noted(const struct damage_notes *notes, enum store_table t, struct bytes key)
{
    for (uint32_t i = 0; i < notes->n; i++)
        if (notes->v[i].table == t && bytes_eq(bytes_of(notes->v[i].key, notes->v[i].key_n), key))
            return true;
    return false;
}

void store_damage_note(struct store *s, enum store_table t, struct bytes key)
{
    struct damage_notes *notes = s->damage_notes;
    if (t == STORE_JOURNAL)
        atomic_store(&s->is_journal_damaged, true);
    if (!notes)
        return;
    pthread_mutex_lock(&notes->lock);
    if ((notes->n < DAMAGE_NOTES_MAX || !key.n) && !is_noted(notes, t, key)) {
        notes->v = mem_room(notes->v, notes->n, &notes->cap, sizeof *notes->v);
        struct damage_note *note = &notes->v[notes->n++];
        note->table = t;
        note->key_n = key.n;
        bytes_put(note->key, key);
    }
    pthread_mutex_unlock(&notes->lock);
}

void store_damage_take(struct store *s, store_damage_fn *fn, void *ctx)
{
    struct damage_notes *notes = s->damage_notes;
    if (!notes)
        return;
    pthread_mutex_lock(&notes->lock);
    struct damage_note *v = notes->v;
    const uint32_t n = notes->n;
    notes->v = NULL;
    notes->n = notes->cap = 0;
    pthread_mutex_unlock(&notes->lock);
    for (uint32_t i = 0; i < n; i++)
        fn(ctx, v[i].table, bytes_of(v[i].key, v[i].key_n));
    free(v);
}

/* The lowest rank goes only over a value that is missing, damaged or too short to have a rank. */
void store_batch_unless_whole(struct store_batch *b, enum store_table t, struct bytes key)
{
    static const uint8_t lowest[STORE_RANK_N];
    store_batch_if_newer(b, t, key, bytes_of(lowest, sizeof lowest));
}

/* ---- damaged records ---- */

bool store_damaged_get(struct store_reader *r, enum store_table t, struct bytes key, struct bytes *stored)
{
    r->shows_damaged = true;
    const enum err e = store_get(r, t, key, stored);
    r->shows_damaged = false;
    return e == ERR_CORRUPT && stored->n >= CHECKSUM_BYTES;
}

struct damage_sums damage_sums_take(enum store_table t, struct bytes key, struct bytes *stored)
{
    stored->n -= CHECKSUM_BYTES;
    return (struct damage_sums){be32_get(stored->p + stored->n), checksum(t, key, *stored)};
}

bool damage_sums_match(struct damage_sums sums, enum store_table t, struct bytes key, struct bytes value)
{
    const uint32_t sum = checksum(t, key, value);
    return sum == sums.stored || sum == sums.computed;
}
