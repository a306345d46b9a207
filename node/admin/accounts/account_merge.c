/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/accounts/account_merge.h"

#include "node/admin/accounts/account_table.h"
#include "proto/base/check.h"

#include <sodium.h>
#include <stdlib.h>

/* The key of a part is its number plus 1. Lineages are stored and sent, so the order never changes. */
enum part { PART_EXISTS, PART_SECRET, PART_ROLE, PART_ENABLE, PART_EXPIRY, PART_REST, PARTS };

static const struct {
    const char *name;
    enum part part;
} fields[] = {
    {"hash", PART_SECRET},        {"api_key", PART_SECRET},     {"since", PART_SECRET},
    {"must_change", PART_SECRET}, {"role", PART_ROLE},          {"admin_until", PART_ROLE},
    {"enable", PART_ENABLE},      {"expired_at", PART_EXPIRY},  {"stamp", PART_EXISTS},
    {"node", PART_EXISTS},        {"modified_at", PART_EXISTS}, /* these three differ in every version */
};

struct parsed {
    struct merge_version version;
    struct merge_part parts[PARTS];
    struct merge_lineage lineage;
};

json_t *merge_lineage_to_json(struct bytes lineage)
{
    char hex[2 * MERGE_LINEAGE_BYTES_MAX + 1];
    return json_of_str(sodium_bin2hex(hex, sizeof hex, lineage.p, lineage.n));
}

struct bytes merge_lineage_from_json(const json_t *json, struct merge_lineage *room)
{
    size_t n = 0;
    if (!json_is_string(json) ||
        sodium_hex2bin(room->p, sizeof room->p, json_string_value(json), json_string_length(json), NULL, &n,
                       NULL) != 0 ||
        !merge_lineage_is_valid(bytes_of(room->p, n)))
        n = 0;
    return bytes_of(room->p, n);
}

static enum part part_of(const char *field)
{
    for (size_t i = 0; i < array_len(fields); i++)
        if (strcmp(fields[i].name, field) == 0)
            return fields[i].part;
    return PART_REST;
}

static void fields_copy(json_t *to, json_t *from, enum part part)
{
    const char *name;
    json_t *value;
    json_object_foreach (from, name, value)
        if (part_of(name) == part)
            json_put(to, name, json_incref(value));
}

static uint64_t fields_hash(json_t *record, enum part part)
{
    json_t *some = json_object();
    fields_copy(some, record, part);
    char *text = json_dumps(some, JSON_COMPACT | JSON_SORT_KEYS);
    CHECK(text);
    uint64_t hash = merge_hash(bytes_str(text));
    free(text);
    json_decref(some);
    return hash;
}

static void parse(struct parsed *out, struct account_version v)
{
    int64_t expiry_ms = json_int(v.record, "expired_at", 0);
    struct merge_part *parts = out->parts;
    for (int p = 0; p < PARTS; p++)
        parts[p] = (struct merge_part){.key = (uint64_t)p + 1,
                                       .value = p == PART_EXISTS ? 0 : fields_hash(v.record, (enum part)p)};
    parts[PART_ROLE].access = account_is_admin(v.record);
    parts[PART_ENABLE].value = json_bool(v.record, "enable", true);
    parts[PART_ENABLE].access = json_bool(v.record, "enable", true);
    parts[PART_EXPIRY].access = expiry_ms ? expiry_ms : INT64_MAX;
    out->version = (struct merge_version){.stamp = (uint64_t)json_int(v.record, "stamp", 0),
                                          .node = (uint64_t)json_int(v.record, "node", 0),
                                          .lineage = merge_lineage_from_json(v.lineage, &out->lineage),
                                          .parts = parts,
                                          .parts_n = account_is_gone(v.record) ? 0 : PARTS};
}

json_t *account_lineage_make(struct account_version before, json_t *record)
{
    struct parsed was, now;
    struct merge_lineage lineage;
    if (before.record)
        parse(&was, before);
    parse(&now, (struct account_version){.record = record});
    merge_lineage_make(&lineage, before.record ? &was.version : NULL, &now.version);
    return merge_lineage_to_json(bytes_of(lineage.p, lineage.n));
}

/* A tombstone has no fields to contribute: one of the two versions is then taken as a whole. */
static json_t *record_build(const struct merge_result *r, json_t *earlier, json_t *later,
                            const struct parsed *of_earlier)
{
    bool exists = false;
    for (uint32_t i = 0; i < r->parts_n; i++)
        exists |= r->parts[i]->key == PART_EXISTS + 1;
    if (account_is_gone(earlier) || account_is_gone(later))
        return json_copy(exists == account_is_gone(later) ? earlier : later);
    json_t *record = json_object();
    for (uint32_t i = 0; i < r->parts_n; i++) {
        enum part part = (enum part)(r->parts[i]->key - 1);
        fields_copy(record, r->parts[i] == &of_earlier->parts[part] ? earlier : later, part);
    }
    return record;
}

bool account_combine(struct account_version earlier, struct account_version later,
                     struct account_version *out)
{
    struct parsed a, b;
    struct merge_result r;
    parse(&a, earlier);
    parse(&b, later);
    if (!merge_versions(&a.version, &b.version, &r)) {
        *out = (struct account_version){json_incref(later.record), json_incref(later.lineage)};
        return r.is_conflict;
    }
    out->record = record_build(&r, earlier.record, later.record, &a);
    out->lineage = merge_lineage_to_json(bytes_of(r.lineage.p, r.lineage.n));
    json_put(out->record, "stamp", json_of_u64(r.stamp));
    json_put(out->record, "node", json_of_u64(r.node));
    free(r.parts);
    return r.is_conflict;
}
