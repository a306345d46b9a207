/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/mail.h"

#include "node/core/shard_i.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { BAG_MIN = 32 };

/* ---- bags ----------------------------------------------------------------------------------------- */

static struct mailbag *mailbag_new(uint32_t from)
{
    struct mailbag *b = mem_alloc(sizeof *b + BAG_MIN * sizeof b->items[0]);
    *b = (struct mailbag){.from = from, .cap = BAG_MIN};
    return b;
}

void mailbag_push(struct mailbag **bag, uint32_t from, const struct mail *m)
{
    struct mailbag *b = *bag;
    if (!b) {
        b = mailbag_new(from);
    } else if (b->n == b->cap) {
        b->cap *= 2;
        b = mem_realloc(b, sizeof *b + b->cap * sizeof b->items[0]);
    }
    b->items[b->n++] = *m;
    *bag = b;
}

void mail_push(struct shard *sh, uint32_t to, const struct mail *m)
{
    mailbag_push(&sh->outbox[to], sh->number, m);
}

void shard_call(struct shard *sh, uint32_t to, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    mail_push(sh, to, &(struct mail){.kind = MAIL_CALL, .u.fn = fn, .arg = arg});
}

void shard_mesh_call(struct shard *sh, void (*fn)(struct mesh *m, void *arg), void (*drop)(void *arg),
                     void *arg)
{
    mail_push(sh, MAIL_TO_CLUSTER,
              &(struct mail){.kind = MAIL_MESH_CALL, .u.mesh_fn = fn, .drop = drop, .arg = arg});
}

struct mailbag *mailbag_call(void (*fn)(struct shard *sh, void *arg), void *arg)
{
    struct mailbag *b = mem_alloc(sizeof *b + sizeof b->items[0]);
    *b = (struct mailbag){.from = UINT32_MAX, .n = 1, .cap = 1};
    b->items[0] = (struct mail){.kind = MAIL_CALL, .u.fn = fn, .arg = arg};
    return b;
}

struct deferred_call {
    void (*fn)(struct shard *sh, void *arg);
    void *arg;
};

static void deferred_drop(void *arg)
{
    struct deferred_call *d = arg;
    free(d->arg);
    free(d);
}

static void deferred_pass(struct shard *sh, void *arg)
{
    struct deferred_call *d = arg;
    sh->input_waits_n--;
    mail_push(sh, sh->number, &(struct mail){.kind = MAIL_CALL, .u.fn = d->fn, .drop = free, .arg = d->arg});
    free(d);
}

/* The turn that gets this mail has read the sockets (shard_awaits_input()). The call is mailed twice, because
 * a tick takes the mail of its own turn. */
void shard_call_after_input(struct shard *sh, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    struct deferred_call *d = mem_dup(&(struct deferred_call){fn, arg}, sizeof *d);
    sh->input_waits_n++;
    mail_push(sh, sh->number,
              &(struct mail){.kind = MAIL_CALL, .u.fn = deferred_pass, .drop = deferred_drop, .arg = d});
}

bool shard_awaits_input(const struct shard *sh)
{
    return sh->input_waits_n > 0;
}
