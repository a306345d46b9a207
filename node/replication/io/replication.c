/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/io/replication.h"

#include "cluster/io/secret.h"
#include "node/kit/memory_budget.h"
#include "node/replication/io/request.h"
#include "node/core/partition/key_store.h"
#include "cluster/raft/io/host.h"
#include "node/core/partition/dispatch.h"
#include "node/io/io.h"
#include "node/mail/latch.h"
#include "node/mail/mailbox.h"
#include "node/replication/io/damage_note.h"
#include "node/replication/io/file_loan.h"
#include "node/replication/io/host_orders.h"
#include "node/replication/io/key_check.h"
#include "node/replication/io/standing.h"
#include "node/replication/leads.h"
#include "node/replication/survey_input.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <event2/event.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

enum {
    PARTITIONS = REPLICATION_PARTITIONS,
    LOOK_MS = 100,
    ROW_PIECE_BYTES = 32000 /* eight pages */,
    OUTBOX_MEMORY_BYTES = 4 << 20
};

struct replication {
    struct replication_conf conf;
    struct log_sink *log;
    struct io *io;
    struct cluster_io *cluster;
    const struct peers *peers;
    struct replicator replicator;
    struct replication_ops ops;
    struct secret secret; /* a copy of the cluster thread's */
    char *dir;
    uint64_t started_ms;
    struct event_base *base;
    struct event *mail_event, *look_event, *round_event;
    struct host *host;
    struct leads leads;
    struct latch *handed_over; /* who waits for that, until hand_over_until_ms; NULL: nobody */
    uint64_t hand_over_until_ms;
    bool is_asking;         /* the cluster thread, for the members */
    struct cluster_tag tag; /* by this node's store; the cluster thread reads it while it is asked */
    bool is_stopping;
    bool is_key_checked;
    struct partition_outage outage; /* as the shards were last told */
    pthread_mutex_t status_lock;
    struct standing standing; /* under status_lock */
    struct file_loan loan;
    bool has_thread;
    pthread_t thread;
    struct mailbox *mailbox;
};

static void request_post(struct replication *r, const struct request *q)
{
    mailbox_push(r->mailbox, MAILBOX_CALL, mem_dup(q, sizeof *q));
}

static void on_submit(void *ctx, const struct leadership *lead, struct store_batch *batch)
{
    request_post(ctx, &(struct request){.what = REQUEST_SUBMIT, .lead = *lead, .batch = batch});
}

static void on_answered(void *ctx, uint32_t partition)
{
    request_post(ctx, &(struct request){.what = REQUEST_ANSWERED, .lead.partition = partition});
}

static struct multiraft *on_raft(void *ctx)
{
    return host_node(((struct replication *)ctx)->host);
}

static struct store *on_file(void *ctx)
{
    return host_store(((struct replication *)ctx)->host);
}

static void on_call(void *ctx, uint32_t partition, void (*fn)(struct shard *sh, void *arg), void *arg)
{
    struct io *io = ((struct replication *)ctx)->io;
    io_call(io, partition % io_workers(io), fn, arg);
}

static void on_resign(void *ctx, const struct leadership *lead, enum err cause)
{
    request_post(ctx, &(struct request){.what = REQUEST_RESIGN, .lead = *lead, .cause = cause});
}

static void on_accept(void *ctx, int fd)
{
    request_post(ctx, &(struct request){.what = REQUEST_ACCEPT, .fd = fd});
}

static void on_recover(void *ctx)
{
    request_post(ctx, &(struct request){.what = REQUEST_RECOVER});
}

static void on_repair(void *ctx, uint32_t partition)
{
    request_post(ctx, &(struct request){.what = REQUEST_REPAIR, .lead.partition = partition});
}

static void on_status(void *ctx, struct replication_status *out)
{
    struct replication *r = ctx;
    pthread_mutex_lock(&r->status_lock);
    *out = r->standing.status;
    pthread_mutex_unlock(&r->status_lock);
}

static void on_give_copies(void *ctx, bool is_on)
{
    struct replication *r = ctx;
    pthread_mutex_lock(&r->status_lock);
    r->standing.gives_copies = is_on;
    r->standing.status.is_giving |= is_on;
    pthread_mutex_unlock(&r->status_lock);
}

static struct store *on_file_begin(void *ctx)
{
    return file_loan_begin(&((struct replication *)ctx)->loan);
}

static void on_file_end(void *ctx)
{
    file_loan_end(&((struct replication *)ctx)->loan);
}

/* ---- members and groups ---- */

/* On the cluster thread. */
static void news_tell(struct mesh *m, void *replication)
{
    struct replication *r = replication;
    struct cluster_news *news = mem_alloc(sizeof *news);
    mesh_tag_merge(m, r->tag);
    mesh_info(m, &news->mesh);
    struct cluster_io_stats stats;
    cluster_io_stats(r->cluster, &stats);
    news->seeded = stats.seeds;
    news->secret = *cluster_io_secret(r->cluster);
    request_post(r, &(struct request){.what = REQUEST_NEWS, .news = news});
}

static void outage_tell(struct replication *r, const struct partition_outage *o)
{
    const struct partition_outage *told = &r->outage;
    if (partition_outage_eq(o, told))
        return;
    if (!o->is_local != !told->is_local)
        LOG(r->log, LOG_NOTICE, "partitions local sessions %s", o->is_local ? "begin" : "end");
    r->outage = *o;
    for (uint32_t i = 0; i < io_workers(r->io); i++)
        io_call(r->io, i, partitions_on_outage, mem_dup(o, sizeof *o));
}

static void news_take(struct replication *r, const struct cluster_news *news)
{
    const struct mesh_info *info = &news->mesh;
    const bool is_leaving = r->is_stopping || info->is_draining || info->self.state == MEMBER_LEFT;
    struct survey s = {.expect =
                           r->conf.expect ? r->conf.expect : cluster_news_seeded(news, &r->conf.cluster),
                       .serves = r->conf.serves_without_majority,
                       .up_ms = mono_ms() - r->started_ms,
                       .groups_n = PARTITIONS,
                       .unknown = peers_get(&r->peers->partitions_unknown)};
    r->is_asking = false;
    r->secret = news->secret;
    survey_members_take(&s, info, mono_ms());
    host_members_tell(r->host, &s);
    survey_groups_take(&s, host_node(r->host));
    s.serves |= r->conf.serves_while_small && survey_is_small(&s);
    host_set_expect(r->host, survey_may_found(&s) ? s.expect : MULTIRAFT_NO_FOUNDING);
    if (s.is_founded && !r->is_key_checked && !peers_get(&r->peers->is_key_stored) && host_store(r->host)) {
        r->is_key_checked = true;
        if (key_check(&r->conf.key, PARTITIONS, host_store(r->host), r->log))
            io_call(r->io, 0, partition_key_store, NULL);
    }
    if (host_node(r->host))
        r->tag = (struct cluster_tag){multiraft_founded_ms(host_node(r->host)),
                                      info->tag.has_sessions ||
                                          file_has_sessions(host_store(r->host), PARTITIONS)};
    const struct partition_outage outage = survey_outage(&s);
    outage_tell(r, &outage);
    pthread_mutex_lock(&r->status_lock);
    const bool gives = standing_update(&r->standing, &s, info, r->host) && !r->is_stopping;
    pthread_mutex_unlock(&r->status_lock);
    host_set_mode(r->host, !is_leaving ? MULTIRAFT_SERVING : gives ? MULTIRAFT_LEAVING : MULTIRAFT_STOPPING);
}

/* ---- the thread ---- */

static void on_look(evutil_socket_t fd, short what, void *arg)
{
    struct replication *r = arg;
    struct multiraft *node = host_node(r->host);
    (void)fd, (void)what;
    if (!r->is_asking)
        cluster_io_call(r->cluster, news_tell, r);
    r->is_asking = true;
    host_limit_format(r->host, peers_store_format(r->peers));
    leads_tell_room(&r->leads);
    file_loan_offer(&r->loan, node ? host_store(r->host) : NULL);
    if (r->handed_over && (!node || multiraft_is_handed_over(node) || mono_ms() >= r->hand_over_until_ms)) {
        latch_done(r->handed_over);
        r->handed_over = NULL;
    }
}

static void request_run(struct replication *r, struct request *q)
{
    switch (q->what) {
    case REQUEST_SUBMIT:
        leads_submit(&r->leads, &q->lead, q->batch);
        break;
    case REQUEST_ANSWERED:
        leads_on_answered(&r->leads, q->lead.partition);
        break;
    case REQUEST_RESIGN:
        leads_resign(&r->leads, &q->lead, q->cause);
        break;
    case REQUEST_NEWS:
        news_take(r, q->news);
        break;
    case REQUEST_ACCEPT:
        host_accept(r->host, q->fd);
        q->fd = -1;
        break;
    case REQUEST_RECOVER:
        host_groups_recover(r->host);
        break;
    case REQUEST_REPAIR:
        host_group_repair(r->host, q->lead.partition);
        break;
    case REQUEST_HAND_OVER:
        r->is_stopping = true;
        host_set_mode(r->host, MULTIRAFT_STOPPING);
        r->handed_over = q->done;
        r->hand_over_until_ms = mono_ms() + q->wait_ms;
        break;
    case REQUEST_STOP:
        event_base_loopbreak(r->base);
        break;
    }
}

static void on_round(evutil_socket_t fd, short what, void *arg)
{
    struct replication *r = arg;
    const uint64_t now_ms = mono_ms(), before_ms = r->leads.round_until_ms;
    (void)fd;
    leads_flush(&r->leads, now_ms);
    const uint64_t until_ms = r->leads.round_until_ms;
    if (!until_ms)
        event_del(r->round_event);
    else if (until_ms != before_ms || what == EV_TIMEOUT)
        event_add(r->round_event, &(struct timeval){.tv_usec = (long)(until_ms - now_ms) * 1000});
}

static void on_mail(evutil_socket_t fd, short what, void *arg)
{
    struct replication *r = arg;
    enum mailbox_kind kind;
    (void)fd, (void)what;
    mailbox_awake(r->mailbox);
    struct mailbox_chain chain = mailbox_take(r->mailbox);
    for (struct request *q; (q = mailbox_next(&chain, &kind)); request_free(q))
        request_run(r, q);
    on_round(-1, 0, r);
    if (!mailbox_sleep(r->mailbox))
        event_active(r->mail_event, EV_READ, 0);
}

static void on_closed(struct shard *sh, void *latch)
{
    (void)sh;
    latch_done(latch);
}

/* Returns when no other thread reads the store: its loan has ended, and no shard has a partition open. */
static void readers_stop(struct replication *r)
{
    struct latch closed;
    file_loan_offer(&r->loan, NULL);
    leads_close(&r->leads);
    latch_init(&closed, io_workers(r->io));
    for (uint32_t i = 0; i < io_workers(r->io); i++)
        io_call(r->io, i, on_closed, &closed);
    latch_wait(&closed);
}

static void on_event(void *ctx, const struct multiraft_event *event)
{
    struct replication *r = ctx;
    leads_on_event(&r->leads, event);
    if (event->kind == MULTIRAFT_SET_ASIDE || event->kind == MULTIRAFT_REBUILD)
        readers_stop(r);
}

/* Only this thread uses standing.damage. The host is not set yet while the store is loaded. */
static void on_damage(void *ctx, const struct multiraft_damage *damage)
{
    struct replication *r = ctx;
    damage_note(&r->standing.damage, damage, r->host ? host_store(r->host) : NULL, r->log);
}

static uint32_t on_changes(void *ctx)
{
    return (uint32_t)peers_get(&((struct replication *)ctx)->peers->partition_changes);
}

static void *thread_main(void *arg)
{
    struct replication *r = arg;
    event_base_dispatch(r->base);
    readers_stop(r);
    host_free(r->host);
    return NULL;
}

/* ---- life ---- */

enum err replication_new(struct replication **out, struct partition_conf *partitions,
                         const struct replication_conf *conf)
{
    const struct cluster_io_conf *cluster = &conf->cluster;
    struct replication *r = *out = mem_zalloc(sizeof *r);
    size_t dir_n = strlen(conf->data_dir) + sizeof "/replicated";
    r->conf = *conf;
    r->log = cluster->log;
    r->replicator = (struct replicator){r, on_submit, on_resign};
    r->ops =
        (struct replication_ops){r,           on_status,       on_recover,    on_give_copies, on_file_begin,
                                 on_file_end, file_rows_begin, file_rows_end, on_repair};
    file_loan_init(&r->loan);
    r->standing.status.state = REPLICATION_UNAVAILABLE;
    r->standing.status.awaits_leaders = !conf->serves_without_majority;
    pthread_mutex_init(&r->status_lock, NULL);
    r->dir = mem_alloc(dir_n);
    snprintf(r->dir, dir_n, "%s/replicated", conf->data_dir);
    *partitions = (struct partition_conf){.count = PARTITIONS,
                                          .key = conf->key,
                                          .barrier_ms = cluster->mesh.barrier_ms,
                                          .claim_ms = cluster->mesh.claim_ms,
                                          .forward_ms = cluster->mesh.forward_ms,
                                          .gather_ms = conf->gather_ms,
                                          .piece_bytes = ROW_PIECE_BYTES,
                                          .blob_window_bytes = 1 << 20,
                                          .outbox_memory_bytes = OUTBOX_MEMORY_BYTES,
                                          .payloads = PAYLOAD_CONF_DEFAULT,
                                          .takeover_ms = conf->takeover_ms,
                                          .replicator = &r->replicator};
    struct mailbox *mailbox = aligned_alloc(alignof(struct mailbox), sizeof *mailbox);
    CHECK(mailbox);
    if (mailbox_init(mailbox) != OK) {
        free(mailbox);
        return ERR_LIMIT;
    }
    r->mailbox = mailbox;
    return OK;
}

void replication_share_port(struct replication *r, struct cluster_io_conf *cluster)
{
    cluster->take_raft = r ? on_accept : NULL;
    cluster->raft_ctx = r;
}

const struct replication_ops *replication_ops(const struct replication *r)
{
    return r ? &r->ops : NULL;
}

static enum err host_start(struct replication *r)
{
    struct host_conf conf = {.base = r->base,
                             .name = r->conf.cluster.mesh.name,
                             .zone = r->conf.zone,
                             .map_bytes_max = r->conf.map_bytes_max,
                             .format_max = 1,
                             .secret = &r->secret,
                             .dir = r->dir,
                             .on_event = on_event,
                             .spacing_us = r->conf.spacing_us,
                             .changes = on_changes,
                             .ctx = r};
    multiraft_conf_default(&conf.raft);
    /* A follower that catches up holds four copies of each group's window. Below 1 GiB that is too much. */
    const uint64_t window_bytes = memory_budget(2 * conf.raft.window_bytes);
    if (window_bytes < conf.raft.window_bytes)
        conf.raft.window_bytes = (uint32_t)window_bytes;
    conf.raft.log = r->log;
    conf.raft.groups = PARTITIONS;
    conf.raft.notice_ms = HANDOVER_NOTICE_MS;
    conf.raft.expect = MULTIRAFT_NO_FOUNDING;
    conf.raft.is_founded = r->conf.is_founded;
    conf.raft.scrub = r->conf.scrub;
    conf.raft.placeholder_tables = DAMAGE_PLACEHOLDER_TABLES;
    conf.raft.on_damage = on_damage;
    conf.raft.damage_ctx = r;
    return host_new(&r->host, &conf);
}

enum err replication_start(struct replication *r, struct io *io, struct cluster_io *cluster,
                           const struct peers *peers)
{
    static const struct leads_host host = {on_raft, on_file, on_call, on_answered};
    if (!r)
        return OK;
    r->cluster = cluster;
    r->peers = peers;
    r->started_ms = mono_ms();
    r->io = io;
    r->leads = (struct leads){.host = &host, .ctx = r, .log = r->log, .has_rounds = r->conf.spacing_us > 0};
    r->base = event_base_new();
    if (!r->base)
        return ERR_LIMIT;
    r->round_event = evtimer_new(r->base, on_round, r);
    r->mail_event = event_new(r->base, r->mailbox->eventfd, EV_READ | EV_ET | EV_PERSIST, on_mail, r);
    r->look_event = event_new(r->base, -1, EV_PERSIST, on_look, r);
    CHECK(r->mail_event && r->look_event && r->round_event);
    event_add(r->mail_event, NULL);
    event_active(r->mail_event, EV_READ, 0);
    event_add(r->look_event, &(struct timeval){.tv_usec = LOOK_MS * 1000});
    enum err e = host_start(r);
    if (e != OK)
        return e;
    on_look(-1, 0, r);
    r->has_thread = pthread_create(&r->thread, NULL, thread_main, r) == 0;
    if (!r->has_thread) {
        host_free(r->host);
        return ERR_LIMIT;
    }
    pthread_setname_np(r->thread, "replication");
    return OK;
}

void replication_hand_over(struct replication *r, uint32_t wait_ms)
{
    struct latch done;
    if (!r || !r->has_thread)
        return;
    latch_init(&done, 1);
    request_post(r, &(struct request){.what = REQUEST_HAND_OVER, .done = &done, .wait_ms = wait_ms});
    latch_wait(&done);
}

void replication_stop(struct replication *r)
{
    if (!r || !r->has_thread)
        return;
    request_post(r, &(struct request){.what = REQUEST_STOP});
    pthread_join(r->thread, NULL);
    r->has_thread = false;
}

void replication_free(struct replication *r)
{
    enum mailbox_kind kind;
    if (!r)
        return;
    if (r->base) {
        event_free(r->mail_event);
        event_free(r->look_event);
        event_free(r->round_event);
        event_base_free(r->base);
    }
    if (r->mailbox) {
        struct mailbox_chain chain = mailbox_take(r->mailbox);
        for (struct request *q; (q = mailbox_next(&chain, &kind));)
            request_free(q);
        mailbox_fini(r->mailbox);
    }
    secret_fini(&r->secret);
    pthread_mutex_destroy(&r->status_lock);
    file_loan_fini(&r->loan);
    free(r->mailbox);
    free(r->dir);
    free(r);
}
