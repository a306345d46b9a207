/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/connectors/mqtt/mqtt_filters.h"

#include "proto/base/mem.h"
#include "storage/walk.h"
#include "storage/writer.h"

#include <stdlib.h>

void mqtt_filters_init(struct mqtt_filters *f, struct store *store, struct writer *writer, const char *owner,
                       const char *name)
{
    struct store_reader *reader;
    struct bytes value;
    *f = (struct mqtt_filters){.writer = writer};
    snprintf(f->key, sizeof f->key, "filters/%s/%s", owner, name);
    if (store_look_begin(&reader, store) != OK)
        return;
    if (store_get(reader, STORE_META, bytes_str(f->key), &value) == OK)
        f->recorded = json_loadb((const char *)value.p, value.n, 0, NULL);
    store_look_end(reader);
}

void mqtt_filters_fini(struct mqtt_filters *f)
{
    json_decref(f->recorded);
}

bool mqtt_filters_has(const json_t *filters, const char *filter)
{
    for (size_t i = 0; i < json_array_size(filters); i++)
        if (bytes_eq(bytes_str(json_string_value(json_array_get(filters, i))), bytes_str(filter)))
            return true;
    return false;
}

uint16_t mqtt_filters_unsubscribe(const struct mqtt_filters *f, const json_t *wanted, struct mqtt_client *m,
                                  uint16_t id)
{
    uint16_t n = 0;
    for (size_t i = 0; i < json_array_size(f->recorded); i++) {
        const char *filter = json_string_value(json_array_get(f->recorded, i));
        if (filter && !mqtt_filters_has(wanted, filter))
            mqtt_put_unsubscribe(&m->out, m->version, (uint16_t)(id + ++n), bytes_str(filter));
    }
    return n;
}

/* A failed commit leaves the older record, which only causes a needless UNSUBSCRIBE or SUBSCRIBE. */
static void on_stored(void *ctx, struct store_batch *batch, enum err result)
{
    (void)ctx, (void)result;
    store_batch_fini(batch);
    free(batch);
}

void mqtt_filters_record(struct mqtt_filters *f, const json_t *filters)
{
    char *text = json_equal(f->recorded, filters) ? NULL : json_dumps(filters, JSON_COMPACT);
    if (!text)
        return;
    json_decref(f->recorded);
    f->recorded = json_deep_copy(filters);
    struct store_batch *batch = mem_alloc(sizeof *batch);
    store_batch_init(batch);
    store_batch_put(batch, STORE_META, bytes_str(f->key), bytes_str(text));
    writer_submit(f->writer, batch, on_stored, NULL);
    free(text);
}
