/* SPDX-License-Identifier: Apache-2.0 */
#include "storage/scrub.h"

#include "storage/store_ops.h"
#include "storage/walk.h"

static bool scrub_next(struct scrub *s, struct store_walk *w, const struct scrub_step *step)
{
    if (store_walk_next(w))
        return true;
    if (w->result == ERR_CORRUPT)
        step->on_damage(step->ctx, s->table, bytes_of(NULL, 0));
    return step->is_of_file && w->result == ERR_CORRUPT && store_walk_skip(w, s->key, &s->key_n);
}

/* ERR_AGAIN: the step has read its share. A damaged key may be out of order, so no step ends at one. */
static enum err scrub_table(struct scrub *s, struct store_reader *r, struct scrub_step *step)
{
    struct store_walk w = {.reader = r, .table = s->table, .behind = bytes_of(s->key, s->key_n)};
    while (scrub_next(s, &w, step)) {
        step->bytes += w.key.n + w.value.n;
        if (w.result != OK) {
            step->on_damage(step->ctx, s->table, w.key);
            continue;
        }
        memcpy(s->key, w.key.p, w.key.n);
        s->key_n = (uint32_t)w.key.n;
        if (step->bytes >= step->bytes_max)
            return ERR_AGAIN;
    }
    return w.result == ERR_CORRUPT || w.result == ERR_NOTFOUND ? OK : w.result;
}

enum err scrub_step(struct scrub *s, struct store_reader *r, struct scrub_step *step)
{
    r->verifies_pages = step->is_of_file;
    for (; s->table < (step->is_of_file ? STORE_TABLES : STORE_JOURNAL); s->table++, s->key_n = 0) {
        const enum err e = scrub_table(s, r, step);
        if (e != OK)
            return e == ERR_AGAIN ? OK : e;
    }
    s->table = STORE_META;
    atomic_store(&r->store->is_journal_scrub_due, true);
    step->is_pass_done = true;
    return OK;
}

void scrub_release(struct store_reader *r)
{
    if (r->store->ops->release)
        r->store->ops->release(r);
}
