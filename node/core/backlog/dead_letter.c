/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/backlog/dead_letter.h"

#include <stdio.h>
#include <stdlib.h>

#include "node/core/access/tenant.h"
#include "node/core/backlog/backlog.h"
#include "node/core/backlog/job.h"
#include "node/core/backlog/job_end.h"
#include "node/core/mount.h"
#include "node/core/backlog/lease.h"
#include "node/core/publication_route.h"
#include "node/core/refusals.h"
#include "proto/base/buffer.h"
#include "proto/base/mem.h"
#include "proto/mqtt/props_write.h"

#define GROUP_PROPERTY    "dead_letter_group"
#define REASON_PROPERTY   "dead_letter_reason"
#define ATTEMPTS_PROPERTY "dead_letter_attempts"
#define USER_PROPERTY     "dead_letter_user"
#define WORKER_PROPERTY   "dead_letter_worker"

enum { LOSS_ALARM_MS = 3600 * 1000 };

static_assert(C_LOST_NOT_TAKEN - C_LOST_LEN + 1 == LETTER_KEPT, "a counter for each loss, in their order");

static const char *const failure_names[] = {
    [JOB_TIMED_OUT] = "ack_timeout", [JOB_WORKER_LOST] = "worker_lost", [JOB_WAS_REJECTED] = "rejected"};

/* ---- properties ---- */

/* The job's publisher may have used the same names, so the last of each counts. */
struct dead_letter dead_letter_read(struct bytes props)
{
    struct dead_letter d = {.props = props};
    struct props it;
    struct prop prop;
    struct fault f;
    props_init(&it, props, PROPS_OF_MESSAGE);
    for (const uint8_t *at = props.p; props_more(&it) && props_next(&it, &prop, &f); at = it.c.p) {
        if (prop.id != PROP_USER)
            continue;
        if (bytes_eq(prop.text, bytes_str(GROUP_PROPERTY))) {
            d.props.n = (uint32_t)(at - props.p);
            d.worker = bytes_of(NULL, 0);
        } else if (bytes_eq(prop.text, bytes_str(WORKER_PROPERTY))) {
            d.worker = prop.value;
        } else if (bytes_eq(prop.text, bytes_str(REASON_PROPERTY))) {
            d.reason = prop.value;
        } else if (bytes_eq(prop.text, bytes_str(USER_PROPERTY))) {
            d.username = prop.value;
        } else if (bytes_eq(prop.text, bytes_str(ATTEMPTS_PROPERTY))) {
            d.attempts = 0;
            for (uint32_t i = 0; i < prop.value.n; i++)
                d.attempts = d.attempts * 10 + (uint32_t)(prop.value.p[i] - '0');
        }
    }
    return d;
}

/* ---- what has become of one ---- */

/* The line names the group's own backlog. why: NULL, or why the letter is lost. */
static void letter_log(const struct group_backlog *b, const struct message_in *m, const char *what,
                       const char *why)
{
    const struct group_name name = group_name_live(backlog_name(b));
    const struct dead_letter d = dead_letter_read(m->props);
    char id[LOG_ESCAPED_MAX], topic[LOG_ESCAPED_MAX], reason[LOG_ESCAPED_MAX];
    uint8_t *live = mem_alloc(backlog_id_size(name));
    LOG(b->shard->node->conf.log, LOG_WARNING, "%s %s backlog=\"%s\" topic=\"%s\" attempts=%u reason=%s%s%s",
        why ? "dead letter" : "job", what, log_escape(id, backlog_id_put(live, name)),
        log_escape(topic, m->topic), d.attempts, log_escape(reason, d.reason), why ? " why=" : "",
        why ? why : "");
    free(live);
}

void dead_letter_report(struct group_backlog *b, const struct message_in *m, enum letter_fate fate)
{
    struct shard *sh = b->shard;
    if (fate == LETTER_KEPT) {
        if (refusal_is_told(++b->letters_kept))
            letter_log(b, m, "dead-lettered", NULL);
        return;
    }
    const enum counter counter = (enum counter)((unsigned)C_LOST_LEN + fate);
    sh->counters.v[counter]++;
    b->losses = (struct letter_losses){.n = sh->now_ms < b->losses.until_ms ? b->losses.n + 1 : 1,
                                       .until_ms = sh->now_ms + LOSS_ALARM_MS,
                                       .why = strrchr(counter_name(counter), '.') + 1};
    if (refusal_is_told(b->losses.n))
        letter_log(b, m, "lost", b->losses.why);
}

/* ---- making one ---- */

/* MOUNTPOINT/TOPIC becomes MOUNTPOINT/PREFIX/TOPIC. A job that is a dead letter itself is not published: it
 * could fail without end. Returns true if a subscriber or a rule has taken the letter. */
static bool letter_publish(struct group_backlog *b, struct message_in m, struct bytes prefix)
{
    struct shard *sh = b->shard;
    const struct bytes own = mount_off(b->session->mount, m.topic);
    const struct bytes tenant_prefix = topic_tenant_prefix(sh->settings, m.topic);
    const size_t n = (size_t)prefix.n + 1 + m.topic.n;
    if (n > UINT16_MAX || (own.n > prefix.n && bytes_starts(own, prefix) && own.p[prefix.n] == '/'))
        return false;
    uint8_t *topic = mem_alloc(n),
            *at = bytes_put(bytes_put(topic, bytes_of(m.topic.p, m.topic.n - own.n)), prefix);
    *at++ = '/';
    bytes_put(at, own);
    m.topic = bytes_of(topic, (uint32_t)n);
    m.retain = false;
    enum topic_verdict verdict;
    struct publication p = {.m = m, .by = b->session};
    const struct match *match = subs_match(&sh->subs, m.topic, &verdict);
    bool is_taken = match && match->watched_n;
    if (match) {
        COUNT(sh, JOBS_DEAD_LETTERED);
        const struct bytes outer = sh->letter_tenant_prefix;
        sh->letter_tenant_prefix = tenant_prefix;
        is_taken |= publication_route(sh, &p, match) == RC_SUCCESS;
        sh->letter_tenant_prefix = outer;
    }
    publication_fini(sh, &p);
    free(topic);
    return is_taken;
}

bool dead_letter_send(struct group_backlog *b, struct message_in m, uint32_t key, struct group_name to)
{
    struct publication p = {.m = m, .client_hash = key, .hold = 1};
    if (!publication_msg(b->shard, &p))
        return false;
    job_requeue(b->shard, b->partition, &p, to);
    publication_fini(b->shard, &p);
    return true;
}

/* Returns LETTER_KEPT if the letter is on its way to the dead letters. Their backlog reports what becomes of
 * it.
 */
static enum letter_fate letter_keep(struct group_backlog *b, struct message_in m, uint32_t key)
{
    const struct group_name name = backlog_name(b);
    if (b->id_n == UINT16_MAX || (b->partition && (size_t)m.topic.n + m.props.n + m.payload.n >
                                                      partitions_message_bytes_max(&b->shard->node->peers)))
        return LETTER_TOO_LARGE;
    uint8_t *group = mem_alloc(name.group.n + 1);
    const bool is_sent = dead_letter_send(b, m, key, group_name_dead(group, name));
    free(group);
    return is_sent ? LETTER_KEPT : LETTER_NO_MEMORY;
}

/* Makes the dead letter, in the same batch as the job's deletion. Returns false if it has gone nowhere, which
 * is counted and logged. */
static bool dead_letter_make(const struct consumer *worker, const struct slot *job, enum job_failure why,
                             uint32_t attempts)
{
    struct group_backlog *b = worker->backlog;
    struct shard *sh = b->shard;
    const struct group_settings *set = backlog_settings(b);
    const uint32_t key = job_key(job); /* the slot may move while the dead letter is delivered */
    struct message_in m = msg_view(job->msg, sh->wall_ms);
    struct buffer props = {0};
    char number[12];
    snprintf(number, sizeof number, "%u", attempts);
    if (m.props.n)
        bytes_put(buffer_add(&props, m.props.n), m.props);
    props_put_user(&props, bytes_str(GROUP_PROPERTY), backlog_name(b).group);
    props_put_user(&props, bytes_str(REASON_PROPERTY), bytes_str(failure_names[why]));
    props_put_user(&props, bytes_str(ATTEMPTS_PROPERTY), bytes_str(number));
    const size_t published_n = props.n;
    props_put_user(&props, bytes_str(USER_PROPERTY), bytes_str(b->session->username));
    props_put_user(&props, bytes_str(WORKER_PROPERTY), bytes_str(worker->client_id));
    m.has_expiry = false;
    m.props = bytes_of(props.p, props.n);
    const bool keeps = set && set->dead_letters_max, publishes = set && bytes_str(set->dead_letter_topic).n;
    const enum letter_fate fate = keeps ? letter_keep(b, m, key) : LETTER_NOT_DELIVERED;
    m.props = bytes_of(props.p, published_n);
    const bool is_published = publishes && letter_publish(b, m, bytes_str(set->dead_letter_topic));
    const bool is_made = fate == LETTER_KEPT || is_published;
    if (keeps ? fate != LETTER_KEPT : publishes && !is_published)
        dead_letter_report(b, &m, fate);
    sh->counters.v[C_DROPPED_ATTEMPTS] += !is_made;
    if (fate != LETTER_KEPT && refusal_is_told(1 + sh->counters.v[is_made ? C_JOBS_DEAD : C_JOBS_DROPPED]))
        letter_log(b, &m, is_made ? "dead-lettered" : "dropped", NULL);
    free(props.p);
    return is_made;
}

void lease_give_up(const struct consumer *worker, struct lease *l, enum job_failure why)
{
    struct group_backlog *b = worker->backlog;
    const bool is_kept = dead_letter_make(worker, lease_job(b, l), why, l->attempts);
    lease_end(b, l, is_kept ? JOB_END_DEAD_LETTER : JOB_END_DROPPED);
}

void lease_fail(const struct consumer *worker, struct lease *l, enum job_failure why)
{
    struct group_backlog *b = worker->backlog;
    const struct group_settings *set = backlog_settings(b);
    l->attempts++;
    l->is_suspect = set && set->attempts_max;
    if (l->is_suspect && l->is_alone && l->attempts >= set->attempts_max)
        lease_give_up(worker, l, why);
    else
        lease_retry(b, l);
}
