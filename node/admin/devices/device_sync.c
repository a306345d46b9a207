/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/devices/device_sync.h"

#include "node/admin/kit/text.h"

#include <stdlib.h>

enum { DIGEST_N = 16, PIECE_RECORDS = 2000 };

static void digest_put(struct text *t, uint64_t digest)
{
    text_printf(t, "%016llx", (unsigned long long)digest);
}

static json_t *text_take(struct text *t)
{
    json_t *s = json_of_bytes(bytes_of(t->p, t->n));
    text_fini(t);
    return s;
}

static json_t *digest_of_all(const struct registry *r)
{
    struct text t = {0};
    digest_put(&t, registry_digest(r));
    return text_take(&t);
}

/* The records in the given buckets, with tombstones. */
static json_t *items_of(const struct registry *r, const json_t *buckets)
{
    bool is_wanted[REGISTRY_BUCKETS] = {false};
    json_t *items = json_array(), *bucket;
    size_t i;
    json_array_foreach ((json_t *)(uintptr_t)buckets, i, bucket) {
        json_int_t number = json_integer_value(bucket);
        if (number >= 0 && number < REGISTRY_BUCKETS)
            is_wanted[number] = true;
    }
    for (int k = 0; k < REGISTRY_KINDS; k++)
        for (uint32_t at = 0; at < registry_places(r, (enum registry_kind)k); at++) {
            const struct registry_record *m = registry_at(r, (enum registry_kind)k, at);
            if (is_wanted[registry_bucket(m)])
                json_push(items, device_item(m));
        }
    return items;
}

/* ---- asking --------------------------------------------------------------------------------------- */

bool device_sync_is_open(const struct device_sync *s)
{
    return s->at < s->n;
}

json_t *device_sync_ask(struct device_sync *s, const struct devices *d)
{
    const struct registry *r = devices_registry(d);
    json_t *o = json_object(), *want = json_array();
    for (uint32_t i = 0; i < s->piece && s->at < s->n; i++)
        json_push(want, json_integer(s->todo[s->at++]));
    if (json_array_size(want)) {
        json_put(o, "want", want);
    } else {
        json_put(o, "digest", digest_of_all(r));
        json_decref(want);
    }
    return o;
}

/* Notes the buckets in which the peer differs from this node. */
static void buckets_take(struct device_sync *s, const struct registry *r, const json_t *answer)
{
    struct bytes theirs = json_bytes(answer, "buckets");
    int64_t n = json_int(answer, "records", 0), ours = registry_places_all(r);
    uint64_t most = (uint64_t)(n > ours ? n : ours) / REGISTRY_BUCKETS + 1; /* about as many in each */
    *s = (struct device_sync){.piece = most < PIECE_RECORDS ? (uint32_t)(PIECE_RECORDS / most) : 1};
    if (theirs.n != REGISTRY_BUCKETS * DIGEST_N)
        return;
    for (uint32_t i = 0; i < REGISTRY_BUCKETS; i++) {
        struct text t = {0};
        digest_put(&t, registry_bucket_digest(r, i));
        if (memcmp(t.p, theirs.p + (size_t)i * DIGEST_N, DIGEST_N) != 0)
            s->todo[s->n++] = (uint16_t)i;
        text_fini(&t);
    }
}

void device_sync_take(struct device_sync *s, struct devices *d, const json_t *answer, bool takes)
{
    if (!answer)
        return;
    if (!takes) {
        s->n = s->at = 0;
        return;
    }
    if (json_object_get(answer, "buckets"))
        buckets_take(s, devices_registry(d), answer);
    devices_merge(d, json_object_get(answer, "items"));
}

/* ---- answering ------------------------------------------------------------------------------------ */

bool device_sync_differs(const struct devices *d, const json_t *ask)
{
    const char *theirs = json_str(ask, "digest");
    json_t *ours = digest_of_all(devices_registry(d));
    bool differs = theirs && strcmp(theirs, json_string_value(ours)) != 0;
    json_decref(ours);
    return differs;
}

json_t *device_sync_serve(const struct devices *d, const json_t *ask)
{
    const struct registry *r = devices_registry(d);
    json_t *o = json_object(), *want = json_object_get(ask, "want");
    if (device_sync_differs(d, ask)) {
        struct text t = {0};
        for (uint32_t i = 0; i < REGISTRY_BUCKETS; i++)
            digest_put(&t, registry_bucket_digest(r, i));
        json_put(o, "buckets", text_take(&t));
        json_put(o, "records", json_integer(registry_places_all(r)));
    }
    if (want)
        json_put(o, "items", items_of(r, want));
    return o;
}
