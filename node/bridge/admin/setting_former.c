/* SPDX-License-Identifier: Apache-2.0 */
#include "node/bridge/admin/setting_former.h"

#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_table.h"
#include "node/bridge/former_topics.h"
#include "storage/walk.h"

#define BRIDGE_KEY_PREFIX "bridges."

static void former_topics_collect(json_t *by_name, struct bytes key, const json_t *record)
{
    const struct bytes prefix = bytes_str(BRIDGE_KEY_PREFIX);
    json_t *former = json_object_get(json_object_get(record, "now"), "former");
    if (former && bytes_starts(key, prefix))
        json_object_setn(by_name, (const char *)key.p + prefix.n, key.n - prefix.n, former);
}

json_t *setting_former_by_bridge(json_t *records)
{
    json_t *by_name = json_object(), *record;
    const char *key;
    json_object_foreach (records, key, record)
        former_topics_collect(by_name, bytes_str(key), record);
    return by_name;
}

json_t *setting_former_load(struct store *store)
{
    const size_t prefix_n = strlen(SETTING_PREFIX);
    struct store_walk w = {.table = STORE_META, .prefix = bytes_str(SETTING_PREFIX BRIDGE_KEY_PREFIX)};
    json_t *by_name = json_object();
    if (store_look_begin(&w.reader, store) != OK)
        return by_name;
    while (store_walk_next(&w)) {
        json_t *record = w.result == OK ? json_loadb((const char *)w.value.p, w.value.n, 0, NULL) : NULL;
        former_topics_collect(by_name, bytes_of(w.key.p + prefix_n, w.key.n - prefix_n), record);
        json_decref(record);
    }
    store_look_end(w.reader);
    return by_name;
}

json_t *setting_former_add(json_t *state, const json_t *old, uint64_t stamp)
{
    json_t *before = setting_section_masked(old), *after = setting_section_masked(state),
           *copy = json_copy(state);
    json_t *former = former_topics_after_change(json_object_get(old, "former"), before, after, stamp);
    if (former)
        json_put(copy, "former", former);
    else
        json_object_del(copy, "former");
    json_decref(after);
    json_decref(before);
    json_decref(state);
    return copy;
}
