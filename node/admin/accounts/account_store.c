/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/accounts/account_store.h"

#include "node/admin/kit/text.h"
#include "proto/base/check.h"

#include <stdio.h>
#include <stdlib.h>

/* The lineage of a record is stored as "history/KIND/NAME": {"stamp": of the record, "history"}. Earlier
 * releases do not read that key, and leave it behind when they change the record. */
static struct bytes lineage_key(uint8_t room[STORE_KEY_MAX], enum account_kind kind, const char *name)
{
    snprintf((char *)room, STORE_KEY_MAX, "history/%s/%s", account_kind_name(kind), name);
    return bytes_str((char *)room);
}

json_t *account_lineage_load(struct store_reader *r, enum account_kind kind, const char *name,
                             const json_t *record)
{
    uint8_t key[STORE_KEY_MAX];
    struct bytes value;
    if (store_get(r, STORE_META, lineage_key(key, kind, name), &value) != OK)
        return NULL;
    json_t *o = json_loadb((const char *)value.p, value.n, 0, NULL);
    bool is_current = json_equal(json_object_get(o, "stamp"), json_object_get(record, "stamp"));
    json_t *lineage = is_current ? json_incref(account_item_version(o).lineage) : NULL;
    json_decref(o);
    return lineage;
}

void account_lineage_store(struct store_batch *batch, enum account_kind kind, const char *name,
                           struct account_version v)
{
    uint8_t key[STORE_KEY_MAX];
    size_t n;
    if (!v.lineage) {
        store_batch_del(batch, STORE_META, lineage_key(key, kind, name));
        return;
    }
    json_t *o = json_object();
    json_put(o, "stamp", json_incref(json_object_get(v.record, "stamp")));
    json_put(o, "history", json_incref(v.lineage));
    char *text = json_text(o, &n);
    store_batch_put(batch, STORE_META, lineage_key(key, kind, name), bytes_of(text, n));
    free(text);
    json_decref(o);
}

void account_record_store(struct store_batch *batch, enum account_kind kind, const char *name,
                          const json_t *record)
{
    struct text key = {0}, gone_key = {0};
    bool is_gone = account_is_gone(record);
    text_printf(&key, "%s%s", account_prefix(kind), name);
    text_printf(&gone_key, "%s%s", account_gone_prefix(kind), name);
    struct bytes live = bytes_of(key.p, key.n), gone = bytes_of(gone_key.p, gone_key.n);
    if (record) {
        size_t n;
        char *text = json_text(record, &n);
        store_batch_put(batch, STORE_META, is_gone ? gone : live, bytes_of(text, n));
        free(text);
    }
    if (!record || is_gone)
        store_batch_del(batch, STORE_META, live);
    if (!record || !is_gone)
        store_batch_del(batch, STORE_META, gone);
    text_fini(&key);
    text_fini(&gone_key);
}

void account_restore(struct store_batch *batch, enum account_kind kind, struct bytes name,
                     struct bytes record, uint64_t stamp, uint64_t tag)
{
    char text[ACCOUNT_NAME_MAX + 1] = "";
    json_t *o = json_loadb((const char *)record.p, record.n, 0, NULL);
    CHECK(json_is_object(o) && name.n <= ACCOUNT_NAME_MAX); /* account_is_sound() */
    memcpy(text, name.p, name.n);
    json_put(o, "stamp", json_of_u64(stamp));
    json_put(o, "node", json_of_u64(tag >> 1));
    if (kind == ACCOUNT_USER) {
        const char *configured = account_configured_name(o);
        if (configured)
            snprintf(text, sizeof text, "%s", configured);
        account_first_fields_del(o);
        json_put(o, "since", json_of_u64(stamp));
    }
    account_record_store(batch, kind, text, o);
    json_decref(o);
}
