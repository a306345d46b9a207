/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/bans_change.h"

#include "node/auth/jwt.h"
#include "node/core/clock/own_time.h"
#include "node/core/session/persist.h"
#include "node/core/shard_i.h"
#include "node/kit/pattern.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "storage/walk.h"

#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum { KEY_N = 16, SWEEP_EVERY_MS = 10000 };

/* ---- changes -------------------------------------------------------------------------------------- */

struct ban_mail *ban_mail_new(struct bytes body)
{
    struct ban_mail *m = mem_zalloc(sizeof *m + body.n);
    m->n = body.n;
    bytes_put(m->body, body);
    return m;
}

struct ban_mail *ban_mail_for_shard(const struct node *n, struct bytes body)
{
    struct ban_mail *m = ban_mail_new(body);
    __atomic_add_fetch(&n->shards[0]->ban_changes.mails_pending, 1, __ATOMIC_SEQ_CST);
    return m;
}

bool bans_are_pending(const struct node *n)
{
    return __atomic_load_n(&n->shards[0]->ban_changes.mails_pending, __ATOMIC_SEQ_CST) != 0;
}

static struct bytes store_key(uint8_t out[KEY_N], const struct rpc_ban *b)
{
    uint8_t as = (uint8_t)b->as;
    crypto_generichash(out, KEY_N, b->who.p, b->who.n, NULL, 0);
    out[0] = as; /* one table, six kinds */
    return bytes_of(out, KEY_N);
}

void ban_store(struct store_batch *batch, const struct rpc_ban *b)
{
    uint8_t key[KEY_N];
    struct rpc_buf buf = {0};
    rpc_bans_put(&buf, &(struct rpc_bans){.items = (struct rpc_ban *)(uintptr_t)b, .n = 1});
    store_batch_put(batch, STORE_BANS, store_key(key, b), rpc_buf_bytes(&buf));
    rpc_buf_fini(&buf);
}

uint64_t ban_stored_stamp(struct bytes value)
{
    struct rpc_bans m;
    struct rpc_arena *a = rpc_arena_new();
    const uint64_t stamp = rpc_bans_read(&m, value, a) && m.n == 1 ? m.items[0].stamp : 0;
    rpc_arena_free(a);
    return stamp;
}

void bans_store_all(struct shard *sh, void *batch)
{
    uint32_t at = 0;
    for (const struct ban *e; (e = ptrtab_next(&sh->bans.all, &at));)
        ban_store(batch, &e->b);
}

/* What was decided must hold in the end: a failed commit is tried again. */
static void store_put(struct shard *sh, const struct rpc_ban *b)
{
    ban_store(&sh->persist.ops, b);
    ban_store(&sh->persist.keep, b);
}

static void store_del(void *ctx, const struct rpc_ban *b)
{
    struct shard *sh = ctx;
    uint8_t key[KEY_N];
    persist_del(sh, STORE_BANS, store_key(key, b));
}

static void tell(struct shard *sh, uint32_t to, struct bytes body)
{
    struct ban_mail *m = to == MAIL_TO_CLUSTER ? ban_mail_new(body) : ban_mail_for_shard(sh->node, body);
    mail_push(sh, to, &(struct mail){.kind = MAIL_BANS, .arg = m});
}

/* On shard 0. */
static void cluster_tell(struct shard *sh, struct rpc_ban b)
{
    struct rpc_buf buf = {0};
    if (!sh->node->conf.is_clustered)
        return;
    rpc_bans_put(&buf, &(struct rpc_bans){.items = &b, .n = 1, .is_change = true});
    tell(sh, MAIL_TO_CLUSTER, rpc_buf_bytes(&buf));
    rpc_buf_fini(&buf);
}

/* On shard 0, which stores and reports the result. The other shards are sent the same versions in the same
 * order, and so come to the same result. */
static void merge_finish(struct shard *sh, const struct rpc_ban *now, struct merge_effect merged)
{
    char who[LOG_ESCAPED_MAX];
    hlc_see(&sh->node->hlc, now->stamp);
    if (sh->node->conf.store)
        store_put(sh, now);
    if (merged.is_combined)
        cluster_tell(sh, *now);
    if (merged.is_conflict)
        LOG(sh->node->conf.log, LOG_WARNING, "replica conflict kind=ban as=%s name=\"%s\"",
            ban_as_name(now->as), log_escape(who, jwt_name_shown(now->who)));
}

/* Those of them that are news stay in m. */
static void take(struct shard *sh, struct rpc_bans *m)
{
    uint32_t n = 0;
    for (uint32_t i = 0; i < m->n; i++) {
        const struct rpc_ban *b = &m->items[i];
        hlc_see(&sh->node->hlc, b->stamp);
        struct merge_effect merged = bans_merge(&sh->bans, b, sh->wall_ms);
        if (!merged.is_changed)
            continue;
        if (sh->number == 0)
            merge_finish(sh, &bans_get(&sh->bans, b->as, b->who)->b, merged);
        m->items[n++] = *b;
    }
    m->n = n;
}

/* On shard 0. Enforced last, for that may end sessions and what they hold. */
static void spread(struct shard *sh, const struct rpc_bans *m)
{
    struct rpc_buf buf = {0};
    if (m->n == 0)
        return;
    rpc_bans_put(&buf, m);
    for (uint32_t i = 1; i < sh->node->conf.shards; i++)
        tell(sh, i, rpc_buf_bytes(&buf));
    rpc_buf_fini(&buf);
    bans_enforce(sh, m);
}

uint64_t bans_conflicts(const struct node *n)
{
    return __atomic_load_n(&n->shards[0]->bans.conflicts, __ATOMIC_RELAXED);
}

/* False: nothing is held. */
static bool hold(struct shard *sh, struct ban_mail **list, struct ban_mail *m)
{
    struct ban_changes *c = &sh->ban_changes;
    if (!c->is_held)
        return false;
    if (!c->in && !c->out)
        c->held_ms = sh->now_ms;
    while (*list)
        list = &(*list)->next;
    *list = m;
    return true;
}

void bans_arrive(struct shard *sh, struct ban_mail *mail)
{
    struct ban_changes *c = &sh->ban_changes;
    struct rpc_bans m;
    if (hold(sh, &c->in, mail))
        return;
    if (!c->arena)
        c->arena = rpc_arena_new();
    rpc_arena_reset(c->arena);
    if (rpc_bans_read(&m, bytes_of(mail->body, mail->n), c->arena)) {
        take(sh, &m);
        if (sh->number == 0)
            spread(sh, &m);
        else
            bans_enforce(sh, &m);
    }
    __atomic_sub_fetch(&sh->node->shards[0]->ban_changes.mails_pending, 1, __ATOMIC_SEQ_CST);
    free(mail);
}

/* ---- by hand -------------------------------------------------------------------------------------- */

bool ban_validate(struct rpc_ban *b, char text[IP_TEXT_N], char *why, size_t n)
{
    struct ip_net net;
    uint8_t ip[16];
    if (b->who.n == 0 || b->who.n > BAN_WHO_MAX || b->by.n > BAN_TEXT_MAX || b->reason.n > BAN_TEXT_MAX) {
        snprintf(why, n, "empty or too long");
        return false;
    }
    if (b->as == BAN_CLIENT_ID_RE || b->as == BAN_USERNAME_RE) {
        struct pattern *p = pattern_new(b->who, why, n);
        pattern_free(p);
        return p != NULL;
    }
    snprintf(why, n, "not an IP address, or network as 10.0.0.0/8");
    if (b->as == BAN_ADDRESS) {
        if (!ip_parse(ip, b->who))
            return false;
        b->who = bytes_str(ip_text(text, ip));
    } else if (b->as == BAN_NET) {
        if (!ip_net_parse(&net, b->who))
            return false;
        b->who = bytes_str(ip_net_text(text, &net));
    }
    return true;
}

static void change(struct shard *sh, struct rpc_ban *b)
{
    struct rpc_bans m = {.items = b, .n = 1};
    struct merge_lineage lineage;
    b->stamp = hlc_now(&sh->node->hlc, sh->wall_ms);
    b->node = sh->node->tag;
    bans_lineage_make(&sh->bans, b, &lineage);
    take(sh, &m);
    if (m.n)
        cluster_tell(sh, *b);
    spread(sh, &m);
    b->history = bytes_of(NULL, 0);
}

bool ban_add(struct shard *sh, const struct rpc_ban *ban, char *why, size_t n)
{
    char text[IP_TEXT_N];
    struct rpc_ban b = *ban;
    CHECK(sh->number == 0);
    if (!ban_validate(&b, text, why, n))
        return false;
    ban_shift(&b, (uint64_t)-own_time_ahead(sh->node));
    if (b.until_ms && b.until_ms <= sh->wall_ms) {
        snprintf(why, n, "it would be over already");
        return false;
    }
    const struct ban *old = bans_get(&sh->bans, b.as, b.who);
    if (!(old && ban_is_on(&old->b, sh->wall_ms)) &&
        !bans_have_room(&sh->bans, b.as, sh->now_ms, sh->wall_ms)) {
        snprintf(why, n, "too many of this kind");
        return false;
    }
    b.at_ms = sh->wall_ms;
    b.is_gone = false;
    change(sh, &b);
    return true;
}

bool ban_del(struct shard *sh, enum rpc_ban_as as, struct bytes who)
{
    char text[IP_TEXT_N], why[128];
    struct rpc_ban b = {.as = as, .who = who, .at_ms = sh->wall_ms, .is_gone = true};
    CHECK(sh->number == 0);
    if (as == BAN_ADDRESS || as == BAN_NET)
        ban_validate(&b, text, why, sizeof why);
    const struct ban *old = bans_get(&sh->bans, b.as, b.who);
    if (!old || !ban_is_on(&old->b, sh->wall_ms))
        return false;
    change(sh, &b);
    return true;
}

/* ---- listing -------------------------------------------------------------------------------------- */

/* A few hundred from *place on, with times that are so far ahead. False: that was all. */
static bool pack(struct shard *sh, uint32_t *place, struct rpc_buf *out, uint64_t ahead_ms,
                 bool (*wanted)(const struct rpc_ban *b, uint64_t wall_ms))
{
    struct rpc_ban items[BANS_PIECE_MAX];
    uint32_t n = 0;
    const struct ban *e = NULL;
    while (n < BANS_PIECE_MAX && (e = ptrtab_next(&sh->bans.all, place))) {
        if (!wanted || wanted(&e->b, sh->wall_ms)) {
            items[n] = e->b;
            ban_shift(&items[n++], ahead_ms);
        }
    }
    rpc_bans_put(out, &(struct rpc_bans){.items = items, .n = n});
    return e != NULL;
}

bool bans_list(struct shard *sh, uint32_t *place, struct rpc_buf *out)
{
    return pack(sh, place, out, (uint64_t)own_time_ahead(sh->node), ban_is_on);
}

void bans_tell_all(struct shard *sh, void *arg)
{
    struct ban_mail *to = arg;
    struct rpc_buf buf = {0};
    uint32_t place = 0;
    bool more = true;
    if (hold(sh, &sh->ban_changes.out, to))
        return;
    while (more) {
        rpc_buf_reset(&buf);
        more = pack(sh, &place, &buf, 0, NULL);
        struct ban_mail *m = ban_mail_new(rpc_buf_bytes(&buf));
        m->to = to->to;
        m->life = to->life;
        mail_push(sh, MAIL_TO_CLUSTER, &(struct mail){.kind = MAIL_BANS, .arg = m});
    }
    rpc_buf_fini(&buf);
    free(to);
}

/* ---- a node that joins ---------------------------------------------------------------------------- */

void bans_hold(struct node *n)
{
    struct ban_changes *c = &n->shards[0]->ban_changes;
    c->has_judge = c->is_held = true;
}

void bans_on_stranger(struct shard *sh, void *unused)
{
    (void)unused;
    sh->ban_changes.is_held = sh->ban_changes.has_judge;
}

void bans_let_go(struct shard *sh, void *unused)
{
    struct ban_changes *c = &sh->ban_changes;
    struct ban_mail *in = c->in, *out = c->out;
    (void)unused;
    c->in = c->out = NULL;
    c->is_held = false;
    while (in) {
        struct ban_mail *m = in;
        in = m->next;
        m->next = NULL;
        bans_arrive(sh, m);
    }
    while (out) {
        struct ban_mail *m = out;
        out = m->next;
        m->next = NULL;
        bans_tell_all(sh, m);
    }
}

static void forget(struct shard *sh, void *unused)
{
    (void)unused;
    bans_reset(&sh->bans);
}

void bans_leave_out(struct shard *sh, void *unused)
{
    char who[LOG_ESCAPED_MAX];
    uint32_t at = 0;
    const struct ban *e;
    if (!sh->ban_changes.is_held && sh->ban_changes.is_mixed) /* those of the cluster have come already */
        return;
    sh->ban_changes.is_mixed = false;
    while ((e = ptrtab_next(&sh->bans.all, &at))) {
        if (ban_is_on(&e->b, sh->wall_ms))
            LOG(sh->node->conf.log, LOG_NOTICE,
                "ban left out as=%s who=\"%s\" why=\"made before the node joined\"", ban_as_name(e->b.as),
                log_escape(who, jwt_name_shown(e->b.who)));
        if (sh->node->conf.store)
            store_del(sh, &e->b);
    }
    for (uint32_t i = 1; i < sh->node->conf.shards; i++)
        shard_call(sh, i, forget, NULL);
    forget(sh, unused);
}

/* ---- time ----------------------------------------------------------------------------------------- */

void bans_tick(struct shard *sh)
{
    struct ban_changes *c = &sh->ban_changes;
    if (unlikely(c->in || c->out) && sh->now_ms >= c->held_ms + BANS_HOLD_MS) {
        c->is_mixed = true;
        bans_let_go(sh, NULL);
    }
    if (sh->bans.all.n == 0 || sh->now_ms < c->sweep_ms)
        return;
    c->sweep_ms = sh->now_ms + SWEEP_EVERY_MS;
    bool stores = sh->number == 0 && sh->node->conf.store;
    bans_sweep(&sh->bans, sh->wall_ms, stores ? store_del : NULL, sh);
}

void bans_correct(struct shard *sh, uint64_t step_ms, int64_t aged_ms)
{
    uint32_t at = 0;
    for (struct ban *e; (e = ptrtab_next(&sh->bans.all, &at));) {
        const uint64_t sooner_ms = e->b.is_old ? (uint64_t)aged_ms : step_ms;
        e->b.doubt_ms = e->b.is_old ? (uint64_t)sh->correction.doubt_ms : 0;
        ban_shift(&e->b, 0 - sooner_ms);
        if (sooner_ms && sh->number == 0)
            store_put(sh, &e->b);
    }
    sh->ban_changes.sweep_ms = 0; /* a network or a pattern may be banned again */
}

static void mails_free(struct ban_mail *m)
{
    while (m) {
        struct ban_mail *next = m->next;
        free(m);
        m = next;
    }
}

void ban_changes_fini(struct ban_changes *c)
{
    rpc_arena_free(c->arena);
    mails_free(c->in);
    mails_free(c->out);
}

/* ---- at the start --------------------------------------------------------------------------------- */

static void load_one(struct node *n, struct bytes value, struct rpc_arena *a)
{
    struct rpc_bans m;
    rpc_arena_reset(a);
    if (!rpc_bans_read(&m, value, a) || m.n != 1 || m.items[0].stamp >= HLC_STAMP_MAX) {
        LOG(n->conf.log, LOG_ERROR, "store damaged ban skipped");
        return;
    }
    hlc_see(&n->hlc, m.items[0].stamp);
    m.items[0].is_old = true;
    m.items[0].doubt_ms = (uint64_t)n->clock.correction.doubt_ms;
    for (uint32_t i = 0; i < n->conf.shards; i++)
        bans_put(&n->shards[i]->bans, &m.items[0], n->conf.boot_wall_ms);
}

enum err bans_load(struct node *n)
{
    struct store_walk w = {.reader = n->shards[0]->reader, .table = STORE_BANS};
    enum err e = store_read_begin(w.reader);
    if (e != OK)
        return e;
    struct rpc_arena *a = rpc_arena_new();
    while (store_walk_next(&w))
        load_one(n, w.value, a);
    rpc_arena_free(a);
    store_read_end(w.reader);
    return w.result == ERR_NOTFOUND ? OK : w.result; /* a damaged page would lift its bans unnoticed */
}
