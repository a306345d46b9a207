/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/cost/mounts.h"

#include "node/admin/kit/retained_walk.h"
#include "node/core/access/tenant.h"
#include "node/core/history/definition.h"
#include "proto/base/mem.h"
#include "proto/topic/intersect.h"
#include "proto/topic/placeholders.h"
#include "proto/topic/topic.h"

/* Returns the mountpoint with + for each level that has a placeholder, and # behind it, from malloc(). */
static char *mount_filter_new(struct trial *t, const char *mountpoint)
{
    const struct bytes template = bytes_str(mountpoint);
    struct bytes level;
    t->name.n = 0;
    for (uint32_t at = 0; at < template.n && topic_level_next(template, &at, &level);)
        trial_level_add(&t->name, template_has(level, PLACEHOLDERS_OF_MOUNTPOINT) ? bytes_str("+") : level);
    *buffer_add(&t->name, 1) = '#';
    return mem_dup(t->name.p, t->name.n);
}

static bool listener_starves(struct trial *t, const struct trial_listener *l, struct bytes filter,
                             const struct settings *reader)
{
    const struct bytes old = bytes_str(l->mount_filter[BEFORE]), next = bytes_str(l->mount_filter[AFTER]);
    struct bytes level;
    uint32_t at = 0;
    if (!topic_filters_intersect(filter, old, &t->filter) || !t->filter.n)
        return false;
    const struct bytes topic = trial_topic_of(t, buffer_bytes(&t->filter));
    for (uint32_t i = 0; i < old.n; i++)
        if (old.p[i] == '/')
            topic_level_next(topic, &at, &level);
    if (at >= topic.n || !next.n)
        return false;
    t->name.n = 0;
    uint8_t *moved = buffer_add(&t->name, next.n - 1 + topic.n - at);
    bytes_put(bytes_put(moved, bytes_of(next.p, next.n - 1)), bytes_of(topic.p + at, topic.n - at));
    if (reader && listener_is_barred_from(t->conf->sides[AFTER].node, reader, bytes_of(NULL, 0),
                                          buffer_bytes(&t->name)))
        return !l->conf[BEFORE]->settings->has_tenants;
    /* A filter within the new mountpoint has been made for it. */
    return !topic_filters_intersect(filter, bytes_of(moved, t->name.n), NULL) &&
           !(next.n > old.n && topic_filter_covers(next, filter));
}

bool mounts_starve(struct trial *t, struct bytes filter, const struct settings *reader)
{
    for (const struct trial_listener *l = t->listeners; l < t->listeners + t->listeners_n; l++)
        if (l->mount_filter[BEFORE] && listener_starves(t, l, filter, reader))
            return true;
    return false;
}

static void reader_judge(struct trial *t, enum row_kind kind, const char *name, const char *filter)
{
    if (mounts_starve(t, bytes_str(filter), NULL))
        trial_rows_add(&t->rows, (struct row_key){kind, bytes_str(name), bytes_str(filter)}, 1);
}

void mounts_judge(struct trial *t)
{
    const struct settings *node = t->conf->sides[AFTER].node;
    for (struct trial_listener *l = t->listeners; l < t->listeners + t->listeners_n; l++) {
        const struct io_listener_conf *old = l->conf[BEFORE], *next = l->conf[AFTER];
        if (!old || !next || !old->is_enabled ||
            !trial_texts_differ(old->settings->mountpoint, next->settings->mountpoint))
            continue;
        l->mount_filter[BEFORE] = mount_filter_new(t, old->settings->mountpoint);
        l->mount_filter[AFTER] = mount_filter_new(t, next->settings->mountpoint);
        t->moves_topics = true;
    }
    for (size_t i = 0; i < json_array_size(t->conf->rule_filters); i++) {
        const json_t *rule = json_array_get(t->conf->rule_filters, i);
        reader_judge(t, ROW_RULE_TRAFFIC, json_str(rule, "id"), json_str(rule, "topic"));
    }
    for (uint32_t i = 0; i < node->histories_n; i++)
        reader_judge(t, ROW_HISTORY_TRAFFIC, node->histories[i].name, node->histories[i].topic);
}

static bool on_retained_judged(void *trial, struct bytes topic, struct bytes record)
{
    struct trial *t = trial;
    (void)record;
    t->judged++;
    trial_rows_turn(&t->rows, bytes_of(NULL, 0));
    for (const struct trial_listener *l = t->listeners; l < t->listeners + t->listeners_n; l++)
        if (l->mount_filter[BEFORE] && listener_starves(t, l, topic, NULL))
            trial_count(t, ROW_RETAINED_HIDDEN, bytes_str(l->conf[BEFORE]->name));
    return true;
}

void mounts_retained_count(struct trial *t)
{
    struct retained_walk walk;
    const uint64_t before = t->judged;
    if (!t->moves_topics || retained_walk_begin(&walk, t->env->conf.store) != OK)
        return;
    bool has_more;
    do
        has_more = retained_walk_piece(&walk, bytes_of(NULL, 0), on_retained_judged, t);
    while (has_more && mono_ms() < t->deadline_ms);
    t->known += has_more ? store_count(t->env->conf.store, STORE_RETAINED) : t->judged - before;
    retained_walk_end(&walk);
}
