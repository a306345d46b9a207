/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/salvage/node_salvage.h"

#include "node/damage/damage_list.h"
#include "node/admin/replica/stored_state.h"
#include "node/core/roam/runs.h"
#include "node/file/file_replace.h"
#include "node/replication/io/replication.h"
#include "proto/base/clock.h"
#include "proto/rpc/node_id.h"
#include "storage/disk_read.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>

static const struct bytes all_keys;

/* ---- the report ---- */

static const char *const table_meanings[STORE_JOURNAL] = {
    [STORE_META] = "users, ACL entries, rules, settings and outboxes",
    [STORE_SESSIONS] = "sessions",
    [STORE_SUBS] = "subscriptions",
    [STORE_QUEUE] = "queued messages",
    [STORE_STATE] = "acknowledgements",
    [STORE_RETAINED] = "retained messages",
    [STORE_HANDOFF] = "messages between workers",
    [STORE_RETAINED_META] = "stamps of retained messages",
    [STORE_DELAYED] = "delayed messages",
    [STORE_BANS] = "bans",
    [STORE_REQUESTS] = "requests of rules",
    [STORE_BLOBS] = "large messages",
};

static void key_tell(struct text *report, const char *words, struct bytes key)
{
    if (!key.n)
        return;
    text_printf(report, "%s \"", words);
    text_escaped(report, key, "");
    text_add(report, "\"");
}

static void keys_tell(struct salvage *s, enum store_table t, struct text *report)
{
    const struct salvage_table *lost = &salvage_losses(s)->tables[t];
    for (struct salvage_walk w = {.salvage = s, .table = t, .is_of_suspects = true}; salvage_next(&w);) {
        key_tell(report, salvage_has(s, t, w.key) ? "  may be outdated:" : "  lost:", w.key);
        text_add(report, "\n");
    }
    for (const struct salvage_gap *g = lost->gaps; lost->gaps_n && g < lost->gaps + lost->gaps_n; g++) {
        text_add(report, g->after.n || g->before.n ? "  the damage is" : "  the damage may be anywhere");
        key_tell(report, " after", g->after);
        key_tell(report, " before", g->before);
        text_add(report, "\n");
    }
}

static void table_tell(struct salvage *s, enum store_table t, struct text *report)
{
    const struct salvage_table *lost = &salvage_losses(s)->tables[t];
    uint64_t suspects = 0;
    for (struct salvage_walk w = {.salvage = s, .table = t, .is_of_suspects = true}; salvage_next(&w);)
        suspects++;
    if (!lost->gaps_n && !suspects)
        return;
    text_printf(report, "Table %s (%s): ", salvage_table_name(t),
                table_meanings[t] ? table_meanings[t] : "of earlier releases");
    if (!lost->gaps_n)
        text_printf(report, "records whose last change is lost: %" PRIu64 ".", suspects);
    else if (lost->unread)
        text_printf(report, "unreadable records: %" PRIu64 ".", lost->unread);
    else
        text_add(report, "an unknown number of records may be lost.");
    if (lost->older)
        text_printf(report, " Taken from the commit before the last: %" PRIu64 ".", lost->older);
    text_add(report, "\n");
    if (t == STORE_META || t == STORE_RETAINED) /* their keys are text */
        keys_tell(s, t, report);
}

static void losses_tell(struct salvage *s, struct text *report)
{
    const struct salvage_losses *l = salvage_losses(s);
    if (l->commits)
        text_printf(report, "Journal: %s%" PRIu64 " commit%s lost.\n",
                    l->has_unknown_commits ? "at least " : "", l->commits, l->commits == 1 ? " is" : "s are");
    if (l->has_unknown_commits)
        text_add(report,
                 "Commits may be lost whose contents are unknown. Any record may lack its last change: "
                 "messages may be lost or come twice, and all clients have to subscribe again.\n");
    for (enum store_table t = 0; t < STORE_JOURNAL; t++)
        table_tell(s, t, report);
}

void salvage_bad_blocks_tell(struct text *report)
{
    const struct disk_errors errors = disk_errors_get();
    if (errors.bad_blocks)
        text_printf(report, "The disk has read errors. Bad blocks: %u, the last in %s.\n", errors.bad_blocks,
                    errors.path);
}

/* ---- a node of a cluster ---- */

#define ROSTER_PREFIX "member/"

static bool has_peers(struct salvage *s, const struct config *conf, bool *is_unknown)
{
    const struct config_cluster *c = &conf->cluster;
    const struct bytes roster = bytes_str(ROSTER_PREFIX);
    const bool has_seeds = c->discovery_strategy == DISCOVERY_DNS || c->seeds.n > 1;
    if (!c->enable)
        return false;
    if (salvage_next(&(struct salvage_walk){.salvage = s, .table = STORE_META, .prefix = roster}))
        return true;
    const bool is_roster_lost =
        salvage_has_gap(s, STORE_META, roster) || salvage_has_suspect(s, STORE_META, roster);
    *is_unknown = is_roster_lost && !has_seeds && !replication_survey(conf->node.data_dir).has_peers;
    return is_roster_lost && !*is_unknown;
}

/* Closes the node until it has the tables of one of its present members, or an operator accepts the loss. */
static void access_loss_list(struct salvage *s, struct text *report)
{
    uint8_t key[STORE_KEY_MAX], *end = bytes_put(key, bytes_str(DAMAGE_SALVAGE_KEY));
    struct salvage_walk w = {.salvage = s, .table = STORE_META, .prefix = bytes_str(ROSTER_PREFIX)};
    struct damage_list list = {0};
    struct store_batch b = {0};
    struct bytes stored;
    while (end + NODE_ID_N <= key + sizeof key && salvage_next(&w))
        if (w.key.n == w.prefix.n + NODE_ID_N)
            end = bytes_put(end, bytes_of(w.key.p + w.prefix.n, NODE_ID_N));
    if (salvage_get(s, STORE_META, bytes_str(DAMAGE_LIST_KEY), &stored))
        damage_list_load(&list, stored);
    struct damaged *m = damage_list_add(&list, STORE_META, bytes_of(key, (size_t)(end - key)));
    if (m) { /* a full list closes the node as it is */
        m->found_ms = wall_ms();
        m->is_unloaded = true;
    }
    damage_list_store(&list, &b);
    salvage_apply(s, &b);
    store_batch_fini(&b);
    damage_list_fini(&list);
    text_add(report,
             "Changes of users, API keys, ACL entries, bans or settings may be lost here. If no other node "
             "has them all, this one stays closed until you run covey ctl storage drop-damaged.\n");
}

/* Makes the node get from its peers what it may have lost. */
static void member_prepare(struct salvage *s, struct text *report)
{
    struct store_batch b = {0};
    stored_salvage_mark(&b);
    /* Nodes compare stamps, so a stamp without its message would hide the loss. A start makes new ones. */
    if (salvage_may_lack(s, STORE_RETAINED, all_keys) || salvage_may_lack(s, STORE_RETAINED_META, all_keys)) {
        store_batch_del_prefix(&b, STORE_RETAINED_META, all_keys);
        store_batch_del(&b, STORE_META, bytes_str("retained_stamped"));
    }
    /* Under its old id the node would have the copies of the lost rows deleted. Under a new one, the cluster
     * takes them over (docs/internals/mirrors.md). */
    if (salvage_may_lack(s, STORE_DELAYED, all_keys) || salvage_may_lack(s, STORE_REQUESTS, all_keys)) {
        store_batch_del(&b, STORE_META, bytes_str("node_id"));
        text_add(report, "The node gets a new id. The cluster takes over its copies of the node's delayed "
                         "messages and requests of rules, so some of those may come twice.\n");
    }
    salvage_apply(s, &b);
    store_batch_fini(&b);
    text_add(
        report,
        "This node admits no client until it has fetched the users, ACL entries, bans, rules and settings "
        "of the other nodes.\n");
    if (salvage_may_lack(s, STORE_META, bytes_str("outbox/")))
        text_add(report,
                 "Only this node had its outboxes: messages that waited for a partition may be lost.\n");
    if (salvage_may_lack(s, STORE_SESSIONS, all_keys) || salvage_may_lack(s, STORE_QUEUE, all_keys))
        text_add(report, "Only this node had its local sessions, if there were any.\n");
}

/* The new store has a lower position, so its runs would make it look restored from a snapshot. */
static void runs_drop(struct salvage *s)
{
    struct store_batch b = {0};
    store_batch_del(&b, STORE_META, bytes_str(RUNS_KEY));
    salvage_apply(s, &b);
    store_batch_fini(&b);
}

/* ---- the salvage ---- */

static enum err result_note(struct node_salvage *n, enum err e)
{
    n->why = salvage_why(n->store);
    return e;
}

enum err node_salvage_plan(struct node_salvage *n, const struct config *conf)
{
    bool may_have_peers = false;
    const enum err e = salvage_open(&n->store, conf->node.data_dir);
    n->is_damaged = e == OK && salvage_losses(n->store)->is_damaged;
    if (!n->is_damaged)
        return result_note(n, e);
    n->is_member = has_peers(n->store, conf, &may_have_peers);
    const bool may_lack_access = salvage_may_lack_access(n->store);
    n->may_open_access = may_have_peers || (may_lack_access && !n->is_member);
    losses_tell(n->store, &n->report);
    salvage_sessions_mend(n->store, &n->report);
    if (!n->report.n)
        text_add(&n->report, "Nothing is lost.\n");
    salvage_bad_blocks_tell(&n->report);
    if (may_lack_access)
        salvage_access_close(n->store, conf->node.data_dir, &n->report);
    runs_drop(n->store);
    if (n->is_member)
        member_prepare(n->store, &n->report);
    if (n->is_member && may_lack_access)
        access_loss_list(n->store, &n->report);
    if (may_have_peers)
        text_add(&n->report, "The list of the cluster's members may be lost. The node will serve as a single "
                             "one until another node reaches it.\n");
    if (may_lack_access && !n->is_member)
        text_add(&n->report, "Changes of users, API keys, ACL entries, bans or settings may be lost. Clients "
                             "may then get access that was taken from them.\n");
    return result_note(n, salvage_room_check(n->store, &n->room));
}

enum err node_salvage_run(struct node_salvage *n, const struct config *conf)
{
    char path[PATH_MAX];
    const enum err e = salvage_write(n->store, conf->storage.map_size, &n->aside);
    if (e != OK)
        return result_note(n, e);
    snprintf(path, sizeof path, "%s/" SALVAGE_REPORT, n->aside);
    if (file_replace(path, bytes_of(n->report.p, n->report.n), 0600))
        return result_note(n, salvage_swap(n->store));
    n->why = strerror(errno);
    return ERR_IO;
}

void node_salvage_fini(struct node_salvage *n)
{
    salvage_close(n->store);
    text_fini(&n->report);
}

static void report_log(const struct node_salvage *n, struct log_sink *log)
{
    enum { LINES_MAX = 50 };
    char shown[LOG_ESCAPED_MAX];
    const char *line = n->report.p, *end = line + n->report.n;
    for (int i = 0; i < LINES_MAX && line < end; i++) {
        const char *next = memchr(line, '\n', (size_t)(end - line));
        LOG(log, LOG_WARNING, "store salvage what=\"%s\"",
            log_escape(shown, bytes_of(line, (size_t)(next - line))));
        line = next + 1;
    }
    LOG(log, LOG_ERROR, "store salvaged records=%" PRIu64 " report=\"%s/" SALVAGE_REPORT "\"",
        n->room.records, log_escape(shown, bytes_str(n->aside)));
}

enum err node_heal(const struct config *conf, struct log_sink *log)
{
    struct node_salvage n = {0};
    enum err e = node_salvage_plan(&n, conf);
    if (!n.is_member && e != ERR_IO)
        e = ERR_CORRUPT;
    else if (e == OK)
        e = node_salvage_run(&n, conf);
    if (e == OK)
        report_log(&n, log);
    else if (n.is_member || e == ERR_IO)
        LOG(log, LOG_ERROR, "store not salvaged reason=\"%s\" needed_mb=%" PRIu64, n.why,
            (n.room.needed_bytes >> 20) + 1);
    node_salvage_fini(&n);
    return e;
}
