/* SPDX-License-Identifier: Apache-2.0 */
/* The stages for what shards and their partitions hold. */
#include "node/admin/kit/act.h"
#include "node/admin/kit/ask.h"
#include "node/core/access/tenant.h"
#include "node/core/backlog/backlog_info.h"
#include "node/core/partition/state.h"
#include "node/core/session/session_tenant.h"
#include "node/core/subscribe.h"
#include "node/tenants/ban.h"
#include "node/tenants/stages.h"
#include "node/watch/inspect.h"

#include <stdlib.h>

enum { SCAN_SLICE_DISCARDS = 256, SCAN_COMMIT_POLL_MS = 5, SCAN_COMMIT_POLLS_MAX = 3000 };

/* ---- sessions and work queues ---- */

static void client_scan(struct tenant_scan *s, struct session *session)
{
    json_t *row = tenant_row_get(s->rows, session_tenant(session));
    tenant_count_add(row, TENANT_SESSIONS, 1);
    tenant_count_add(row, TENANT_CONNECTIONS, session->conn != NULL);
    tenant_count_add(row, TENANT_SUBSCRIPTIONS, session_subscriptions_count(session));
    if (session->q) {
        tenant_count_add(row, TENANT_QUEUED, session->q->queued);
        tenant_count_add(row, TENANT_QUEUED_BYTES, session->q->queued_bytes);
    }
    if (session->will && s->purpose >= SCAN_DRY_RUN)
        tenant_count_add(row, TENANT_WILLS, 1);
    if (s->purpose != SCAN_DISCONNECT && s->purpose != SCAN_DELETE)
        return;
    char *id = mem_dup(session->id, session->id_n); /* the session may end with its connection */
    struct act act = {.client_id = bytes_of(id, session->id_n), .drops_will = true};
    if (s->purpose == SCAN_DELETE)
        act_discard(session->shard, &act);
    else
        act_kick(session->shard, &act);
    free(id);
}

/* A backlog within a tenant's topics is that tenant's, even if its workers are those of a back end. */
static void backlog_scan(struct tenant_scan *s, struct session *session)
{
    const struct group_name name = backlog_id_read(session_id(session));
    const struct bytes of_filter = topic_tenant(session->shard->settings, name.filter);
    const struct bytes tenant = of_filter.n ? of_filter : session_tenant(session);
    uint64_t jobs = sendq_unfinished(session->q);
    if (!scan_covers(s, tenant))
        return;
    if (jobs)
        tenant_count_add(tenant_row_get(s->rows, tenant),
                         group_is_dead_letters(name.group) ? TENANT_DEAD_LETTERS : TENANT_JOBS, jobs);
    if (s->purpose == SCAN_DELETE && !backlog_purge(session->shard, name, JOBS_ALL, &jobs))
        s->is_unsettled = true;
}

bool scan_sessions(struct tenant_scan *s, struct shard *sh)
{
    const uint32_t n_max = s->purpose == SCAN_DELETE ? SCAN_SLICE_DISCARDS : INSPECT_SESSIONS_MAX;
    for (uint32_t n = 0; n < n_max && s->at.inner < sh->session_slots.n; n++) {
        struct session *session = slotmap_at(&sh->session_slots, s->at.inner++);
        if (!session || session_is_inactive(session))
            continue;
        if (session->is_backlog && s->purpose != SCAN_DISCONNECT)
            backlog_scan(s, session);
        else if (!session_is_hidden(session) && scan_covers(s, session_tenant(session)))
            client_scan(s, session);
    }
    return s->at.inner < sh->session_slots.n;
}

/* The ban closes the connections whose sessions are at a leader. This stage finds out whether it has. */
bool scan_proxies(struct tenant_scan *s, struct shard *sh)
{
    s->is_unsettled |= !s->at.inner && !tenant_ban_is_on(sh, s->tenant);
    for (uint32_t n = 0; n < INSPECT_SESSIONS_MAX && s->at.inner < sh->proxy_slots.n; n++) {
        const struct session *proxy = slotmap_at(&sh->proxy_slots, s->at.inner++);
        s->is_unsettled |= proxy && proxy->conn && scan_covers(s, session_tenant(proxy));
    }
    return s->at.inner < sh->proxy_slots.n;
}

static void nothing_change(struct shard *sh, void *unused)
{
    (void)sh;
    (void)unused;
}

/* The later stages read the store, which must have all that the tenant's clients have published. */
bool scan_store_await(struct tenant_scan *s)
{
    struct io *io = s->call->env->conf.io;
    scan_stored_check(s, shard_ask_stored(io, s->at.outer++, nothing_change, NULL));
    return s->at.outer < io_workers(io);
}

/* ---- partitions ---- */

bool scan_leads_note(struct tenant_scan *s, struct shard *sh)
{
    noted_leads_add(&s->leads, sh);
    return false;
}

static bool copy_is_covered(void *scan, const struct shard *sh, struct bytes topic)
{
    struct tenant_scan *s = scan;
    const bool is_covered = scan_covers(s, topic_tenant(sh->settings, topic));
    s->has_copies |= is_covered;
    return is_covered;
}

/* An owner would delete its copies only later, and one that has left the cluster never. */
bool scan_mirrors(struct tenant_scan *s, struct shard *sh)
{
    for (; s->at.inner < PARTITIONS_MAX; s->at.inner++) {
        struct partition *p = noted_leads_kept(&s->leads, sh, s->at.inner);
        const enum err e = p ? copies_delayed_delete(p, &s->at.copies, copy_is_covered, s) : ERR_NOTFOUND;
        if (e == OK)
            return true;
        s->is_unsettled |= e != ERR_NOTFOUND;
        s->at.copies.key_n = 0;
    }
    return false;
}

/* A deletion needs a commit even where it has found nothing, since the leader may have been deposed. */
bool scan_leads_confirm(struct tenant_scan *s, struct shard *sh)
{
    for (uint32_t i = 0; i < PARTITIONS_MAX; i++) {
        struct partition *p = noted_leads_kept(&s->leads, sh, i);
        if (!p)
            continue;
        if (s->purpose == SCAN_DELETE && !s->last_batches[i]) {
            s->last_batches[i] = p->batches_sealed + 1;
            p->must_commit = true;
            p->persist.urgent = 1;
        }
        if (p->batches_stored >= s->last_batches[i])
            s->partitions_led |= 1ull << i;
        else
            s->call->step_pause_ms = SCAN_COMMIT_POLL_MS;
    }
    return s->call->step_pause_ms && ++s->at.inner < SCAN_COMMIT_POLLS_MAX;
}
