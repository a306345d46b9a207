/* SPDX-License-Identifier: Apache-2.0 */
#include "node/damage/damage_kind.h"

#include "node/admin/env.h"
#include "node/core/roam/outdated.h"
#include "node/core/roam/runs.h"
#include "node/users/undo_log.h"
#include "proto/base/check.h"

enum { NOWHERE = UINT8_MAX, CLOSES_ALL = CLOSES_CLIENTS | CLOSES_API };

/* The first row that fits counts. The damage may be in the prefix, so a record of STORE_META restricts access
 * unless its key is known to be harmless. */
static const struct damage_kind damage_kinds[] = {
    {STORE_META, "devices/0/", "acl_of_client", COPY_SHARED, CLOSES_CLIENTS, 0},
    {STORE_META, "devices/1/", "acl_of_user", COPY_SHARED, CLOSES_CLIENTS, 0},
    {STORE_META, "devices/2/", "acl_of_all", COPY_SHARED, CLOSES_CLIENTS, NOWHERE},
    {STORE_META, "devices/3/", "user", COPY_SHARED, CLOSES_CLIENTS, 0},
    {STORE_META, "switches/", "switch", COPY_SHARED, CLOSES_CLIENTS, 0},
    {STORE_META, "settings/", "setting", COPY_SHARED, CLOSES_ALL, 0},
    {STORE_META, "http/user/", "dashboard_user", COPY_SHARED, CLOSES_API, 0},
    {STORE_META, "http/key/", "api_key", COPY_SHARED, CLOSES_API, 0},
    {STORE_META, "http/gone/", "deleted_account", COPY_SHARED, CLOSES_API, 0},
    {STORE_META, DAMAGE_SALVAGE_KEY, "lost_in_salvage", COPY_MEMBERS, CLOSES_ALL, NOWHERE},
    {STORE_META, "rules/", "rule_engine", COPY_SHARED, 0, 0},
    {STORE_META, UNDO_LOG_PREFIX, "undo_log", COPY_NONE, 0, NOWHERE},
    {STORE_META, "history/", "merge_history", COPY_SHARED, 0, 0},
    {STORE_META, "outbox/", "outbox_message", COPY_NONE, 0, NOWHERE},
    {STORE_META, "owner/", "usage_of_limit", COPY_NONE, 0, NOWHERE},
    {STORE_META, "", "unknown", COPY_SHARED, CLOSES_ALL, 0},
    {STORE_BANS, "", "ban", COPY_SHARED, CLOSES_CLIENTS, NOWHERE},
    {STORE_SESSIONS, "", "session", COPY_SESSION, 0, NOWHERE},
    {STORE_SUBS, "", "subscription", COPY_SESSION, 0, NOWHERE},
    {STORE_STATE, "", "session_state", COPY_SESSION, 0, NOWHERE},
    {STORE_QUEUE, "", "queued_messages", COPY_NONE, 0, NOWHERE},
    {STORE_BLOBS, "", "queued_messages", COPY_NONE, 0, NOWHERE},
    {STORE_RETAINED, "", "retained_message", COPY_RETAINED, 0, 0},
    {STORE_RETAINED_META, "", "retained_stamp", COPY_RETAINED, 0, 2},
    {STORE_DELAYED, "", "delayed_message", COPY_NONE, 0, NOWHERE},
    {STORE_REQUESTS, "", "action_request", COPY_NONE, 0, NOWHERE},
    {STORE_HANDOFF, "", "outbox_message", COPY_NONE, 0, NOWHERE},
    {STORE_JOURNAL, "", "journal", COPY_JOURNAL, 0, NOWHERE},
};

/* The keys in STORE_META of what the node notes about itself begin so. */
static const char *const own_prefixes[] = {
    "boot_epoch", "clock",   "cluster_id", "filters/", "even_homes",    "format",  "home_key",
    "http/home",  "machine", "member/",    "node_id",  "partition_key", "release", "retained_stamped",
    "shared/",    "stamps",  "workers",    RUNS_KEY,   WITNESS_PREFIX};

const struct damage_kind *damage_kind_of(enum store_table table, struct bytes key)
{
    static const struct damage_kind pages = {.prefix = "", .name = "pages", .subject_at = NOWHERE},
                                    own = {.prefix = "", .name = "node_state"},
                                    other = {.prefix = "", .name = "other", .subject_at = NOWHERE};
    if (!key.n)
        return &pages;
    for (size_t i = 0; table == STORE_META && i < array_len(own_prefixes); i++)
        if (bytes_starts(key, bytes_str(own_prefixes[i])))
            return &own;
    for (const struct damage_kind *k = damage_kinds; k < damage_kinds + array_len(damage_kinds); k++)
        if (k->table == table && bytes_starts(key, bytes_str(k->prefix)))
            return k;
    return &other;
}

struct bytes damage_subject(const struct damage_kind *kind, struct bytes key)
{
    const size_t at = kind->subject_at + strlen(kind->prefix);
    return kind->subject_at == NOWHERE || at > key.n ? bytes_of(NULL, 0) : bytes_of(key.p + at, key.n - at);
}

uint64_t damage_session(enum store_table table, struct bytes key)
{
    const bool is_of_session =
        table == STORE_SESSIONS || table == STORE_SUBS || table == STORE_STATE || table == STORE_QUEUE;
    return is_of_session && key.n >= 8 ? be64_get(key.p) : 0;
}
