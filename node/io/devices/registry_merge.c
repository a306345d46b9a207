/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/devices/registry_merge.h"

#include "proto/base/mem.h"

#include <stdlib.h>

/* Keys of the parts of a user. Lineages are stored and sent, so the numbers never change. */
enum { PART_EXISTS = 1, PART_PASSWORD = 2, PART_SUPERUSER = 3, USER_PARTS = 3 };

static uint32_t entries_split(struct bytes acl, struct merge_part *out)
{
    uint32_t n = 0;
    for (const uint8_t *end; acl.n && (end = memchr(acl.p, '\n', acl.n)); n++) {
        struct bytes line = bytes_of(acl.p, (size_t)(end + 1 - acl.p));
        if (out)
            out[n] = (struct merge_part){.kind = bytes_starts(line, bytes_str("allow ")) ? MERGE_ALLOW
                                                                                         : MERGE_DENY,
                                         .key = merge_hash(line),
                                         .text = line};
        acl = bytes_of(end + 1, acl.n - line.n);
    }
    return n;
}

/* The caller frees the array that is returned; `out` points to it. */
static struct merge_part *version_of(const struct registry_record *m, struct merge_version *out)
{
    uint32_t n = m->is_gone ? 0 : m->kind == REGISTRY_USER ? USER_PARTS : entries_split(m->value, NULL);
    struct merge_part *parts = mem_alloc((n + 1) * sizeof *parts);
    if (n && m->kind == REGISTRY_USER) {
        parts[0] = (struct merge_part){.key = PART_EXISTS};
        parts[1] = (struct merge_part){.key = PART_PASSWORD, .value = merge_hash(m->value), .text = m->value};
        parts[2] =
            (struct merge_part){.key = PART_SUPERUSER, .value = m->is_superuser, .access = m->is_superuser};
    } else if (n) {
        entries_split(m->value, parts);
    }
    *out = (struct merge_version){m->stamp, m->node, m->lineage, parts, n};
    return parts;
}

void registry_lineage_make(struct registry_record *after, const struct registry_record *before,
                           struct merge_lineage *room)
{
    struct merge_version was, now;
    struct merge_part *was_parts = before ? version_of(before, &was) : NULL;
    struct merge_part *now_parts = version_of(after, &now);
    merge_lineage_make(room, before ? &was : NULL, &now);
    after->lineage = bytes_of(room->p, room->n);
    free(was_parts);
    free(now_parts);
}

uint64_t registry_created(const struct registry_record *user)
{
    return merge_lineage_last(user->lineage, PART_EXISTS);
}

/* out->record begins as the live one of the two versions, if there is only one. */
static void user_build(struct registry_combined *out)
{
    struct registry_record *m = &out->record;
    bool exists = false;
    for (uint32_t i = 0; i < out->result.parts_n; i++) {
        const struct merge_part *p = out->result.parts[i];
        exists |= p->key == PART_EXISTS;
        if (p->key == PART_PASSWORD)
            m->value = p->text;
        if (p->key == PART_SUPERUSER)
            m->is_superuser = p->value;
    }
    m->is_gone = !exists;
    if (m->is_gone) {
        m->value = bytes_of("", 0);
        m->is_superuser = false;
    }
}

/* Joins the entries, without the last allowing ones until `excess` bytes are saved. */
static struct bytes entries_join(const struct merge_result *r, uint8_t *room, size_t size, size_t excess)
{
    uint8_t *at = room + size;
    for (uint32_t i = r->parts_n; i-- > 0;) {
        struct bytes line = r->parts[i]->text;
        if (excess && r->parts[i]->kind == MERGE_ALLOW)
            excess -= line.n < excess ? line.n : excess;
        else
            bytes_put(at -= line.n, line);
    }
    return excess ? bytes_str("deny all\n") : bytes_of(at, (size_t)(room + size - at));
}

/* Two ACLs may be too long together. Shortening the result is a change of its own, or the next merge would
 * bring the entries back. */
static void acl_build(struct registry_combined *out, bool has_tombstone)
{
    size_t size = 0;
    for (uint32_t i = 0; i < out->result.parts_n; i++)
        size += out->result.parts[i]->text.n;
    out->entries = mem_alloc(2 * size + 1);
    out->record.value = entries_join(&out->result, out->entries, size, 0);
    out->record.is_gone = !size && has_tombstone;
    if (size <= REGISTRY_RULES_BYTES_MAX)
        return;
    struct registry_record whole = out->record;
    struct merge_lineage lineage = out->result.lineage;
    whole.lineage = bytes_of(lineage.p, lineage.n);
    out->record.value =
        entries_join(&out->result, out->entries + size, size, size - REGISTRY_RULES_BYTES_MAX);
    registry_lineage_make(&out->record, &whole, &out->result.lineage);
}

bool registry_combine(const struct registry_record *earlier, const struct registry_record *later,
                      struct registry_combined *out)
{
    struct merge_version a, b;
    struct merge_part *a_parts = version_of(earlier, &a), *b_parts = version_of(later, &b);
    bool is_new = merge_versions(&a, &b, &out->result);
    out->entries = NULL;
    if (is_new) {
        out->record = later->is_gone ? *earlier : *later;
        out->record.stamp = out->result.stamp;
        out->record.node = out->result.node;
        out->record.lineage = bytes_of(out->result.lineage.p, out->result.lineage.n);
        if (later->kind == REGISTRY_USER)
            user_build(out);
        else
            acl_build(out, earlier->is_gone || later->is_gone);
    }
    free(out->result.parts);
    free(a_parts);
    free(b_parts);
    return is_new;
}
