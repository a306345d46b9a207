/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/devices/registry_store.h"

#include "node/kit/merge.h"

enum { GONE = 1, SUPERUSER = 2, HAS_LINEAGE = 4 };

static const char prefix[] = "devices/", lineage_prefix[] = "history/devices/";

struct bytes registry_prefix(void)
{
    return bytes_str(prefix);
}

static struct bytes key_of(const char *first, const struct registry_record *m, uint8_t room[STORE_KEY_MAX])
{
    uint8_t *at = bytes_put(room, bytes_str(first));
    *at++ = (uint8_t)('0' + m->kind);
    *at++ = '/';
    return bytes_of(room, (size_t)(bytes_put(at, m->name) - room));
}

struct bytes registry_key(const struct registry_record *m, uint8_t room[STORE_KEY_MAX])
{
    return key_of(prefix, m, room);
}

/* ---- writing -------------------------------------------------------------------------------------- */

void registry_head_put(const struct registry_record *m, uint8_t head[REGISTRY_HEAD_N])
{
    be64_put(be64_put(head, m->stamp), m->node);
    head[REGISTRY_HEAD_N - 1] = (uint8_t)((m->is_gone ? GONE : 0) | (m->is_superuser ? SUPERUSER : 0));
}

void registry_lineage_store(struct store_batch *batch, const struct registry_record *m)
{
    uint8_t key[STORE_KEY_MAX];
    if (m->lineage.n <= merge_lineage_empty().n)
        return;
    uint8_t *at = store_batch_reserve(batch, STORE_META, key_of(lineage_prefix, m, key), 8 + m->lineage.n);
    bytes_put(be64_put(at, m->stamp), m->lineage);
}

void registry_record_store(struct store_batch *batch, const struct registry_record *m)
{
    uint8_t key[STORE_KEY_MAX];
    uint8_t *at = store_batch_reserve(batch, STORE_META, registry_key(m, key), REGISTRY_HEAD_N + m->value.n);
    registry_head_put(m, at);
    at[REGISTRY_HEAD_N - 1] |= m->lineage.n ? HAS_LINEAGE : 0;
    bytes_put(at + REGISTRY_HEAD_N, m->value);
    registry_lineage_store(batch, m);
}

void registry_record_delete(struct store_batch *batch, const struct registry_record *m)
{
    uint8_t key[STORE_KEY_MAX];
    store_batch_del(batch, STORE_META, key_of(prefix, m, key));
    store_batch_del(batch, STORE_META, key_of(lineage_prefix, m, key));
}

void registry_records_delete(struct store_batch *batch)
{
    store_batch_del_prefix(batch, STORE_META, bytes_str(prefix));
    store_batch_del_prefix(batch, STORE_META, bytes_str(lineage_prefix));
}

/* ---- reading -------------------------------------------------------------------------------------- */

/* `m` points into both arguments. */
bool registry_entry_read(struct bytes behind, struct bytes value, struct registry_record *m)
{
    if (behind.n < 3 || behind.p[0] < '0' || behind.p[0] >= '0' + REGISTRY_KINDS || value.n < REGISTRY_HEAD_N)
        return false;
    uint8_t flags = value.p[REGISTRY_HEAD_N - 1];
    *m = (struct registry_record){.kind = (enum registry_kind)(behind.p[0] - '0'),
                                  .name = bytes_of(behind.p + 2, behind.n - 2),
                                  .value = bytes_of(value.p + REGISTRY_HEAD_N, value.n - REGISTRY_HEAD_N),
                                  .stamp = be64_get(value.p),
                                  .node = be64_get(value.p + 8),
                                  .is_gone = flags & GONE,
                                  .is_superuser = flags & SUPERUSER};
    if (flags & HAS_LINEAGE)
        m->lineage = merge_lineage_empty();
    return !registry_judge(m);
}

bool registry_record_read(struct store_reader *reader, struct bytes key, struct bytes value,
                          struct registry_record *out)
{
    uint8_t room[STORE_KEY_MAX];
    struct bytes stored;
    uint32_t n = registry_prefix().n;
    if (!registry_entry_read(bytes_of(key.p + n, key.n - n), value, out))
        return false;
    if (out->lineage.n && store_get(reader, STORE_META, key_of(lineage_prefix, out, room), &stored) == OK &&
        stored.n > 8 && be64_get(stored.p) == out->stamp &&
        merge_lineage_is_valid(bytes_of(stored.p + 8, stored.n - 8)))
        out->lineage = bytes_of(stored.p + 8, stored.n - 8);
    return true;
}

/* ---- export and import ---------------------------------------------------------------------------- */

bool registry_entry_is_sound(struct bytes behind, struct bytes value)
{
    struct registry_record m;
    return registry_entry_read(behind, value, &m) && !m.is_gone;
}

bool registry_entry_is_gone(struct bytes value)
{
    return value.n < REGISTRY_HEAD_N || value.p[REGISTRY_HEAD_N - 1] & GONE;
}

void registry_restore(struct store_batch *batch, struct bytes behind, struct bytes value, uint64_t stamp,
                      uint64_t node)
{
    struct registry_record m;
    if (!registry_entry_read(behind, value, &m))
        return;
    m.stamp = stamp;
    m.node = node;
    m.lineage = merge_lineage_empty(); /* registry_load_imported() completes it */
    registry_record_store(batch, &m);
}
