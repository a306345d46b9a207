/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/device_edit.h"

#include "node/admin/kit/text.h"

enum { STATE_EXISTS = 1, STATE_SUPERUSER = 2, STATE_HEAD_N = 13, EDIT_HEAD_N = 7 };

struct device_state device_state_of(const struct registry_record *m)
{
    return m && !m->is_gone ? (struct device_state){true, m->is_superuser, merge_hash(m->value), m->value}
                            : (struct device_state){0};
}

bool device_state_equals(struct device_state a, struct device_state b)
{
    return a.exists == b.exists && a.is_superuser == b.is_superuser && a.digest == b.digest;
}

struct device_edit device_edit_of(const struct registry_record *before, const struct registry_record *after)
{
    struct device_edit e = {(uint8_t)after->kind, after->name, device_state_of(before),
                            device_state_of(after), 0};
    if (after->kind == REGISTRY_USER)
        e.after.value.n = 0;
    for (struct bytes *rest = &e.after.value;
         rest->n && e.kept_n < e.before.value.n && *rest->p == e.before.value.p[e.kept_n]; e.kept_n++)
        *rest = bytes_of(rest->p + 1, rest->n - 1);
    return e;
}

struct device_edit device_edit_of_switch(enum device_switch s, bool was_on, bool is_on)
{
    return (struct device_edit){
        DEVICE_EDIT_SWITCH, bytes_str(switch_name(s)), {.exists = was_on}, {.exists = is_on}, 0};
}

struct registry_record device_edit_former(const struct device_edit *e)
{
    return (struct registry_record){.kind = (enum registry_kind)e->kind,
                                    .name = e->name,
                                    .value = e->before.value,
                                    .is_superuser = e->before.is_superuser,
                                    .is_gone = !e->before.exists,
                                    .stamp = 1};
}

/* ---- in words ---- */

static json_t *entries_json(struct bytes kept, struct bytes rest)
{
    struct text line = {0};
    for (uint32_t i = 0; i + 1 < kept.n + rest.n; i++) {
        const uint8_t *at = i < kept.n ? kept.p + i : rest.p + (i - kept.n);
        text_append(&line, *at == '\n' ? bytes_str(", ") : bytes_of(at, 1));
    }
    json_t *json = line.n ? json_of_bytes(bytes_of(line.p, line.n)) : json_of_str("(no entries)");
    text_fini(&line);
    return json;
}

static json_t *state_json(const struct device_edit *e, struct device_state s, uint32_t kept_n)
{
    if (e->kind == DEVICE_EDIT_SWITCH)
        return json_of_str(s.exists ? "on" : "off");
    if (!s.exists)
        return json_of_str("(not there)");
    if (e->kind != REGISTRY_USER)
        return entries_json(bytes_of(e->before.value.p, kept_n), s.value);
    return json_sprintf("%s%s", s.is_superuser ? "superuser" : "user",
                        e->before.exists && s.digest != e->before.digest ? " with another password" : "");
}

json_t *device_edit_json(const struct device_edit *e)
{
    static const char *const prefixes[] = {"acl_of_client.", "acl_of_user.", "acl_of_", "user.", "switch."};
    struct text key = {0};
    text_add(&key, prefixes[e->kind]);
    text_append(&key, e->name);
    json_t *json = json_pack("{so so so}", "key", json_of_bytes(bytes_of(key.p, key.n)), "before",
                             state_json(e, e->before, 0), "after", state_json(e, e->after, e->kept_n));
    text_fini(&key);
    return json;
}

/* ---- as bytes ---- */

static uint8_t *state_write(uint8_t *at, const struct device_state *s)
{
    *at = (uint8_t)((s->exists ? STATE_EXISTS : 0) | (s->is_superuser ? STATE_SUPERUSER : 0));
    return bytes_put(be32_put(be64_put(at + 1, s->digest), s->value.n), s->value);
}

void device_edit_write(struct buffer *out, const struct device_edit *e)
{
    uint8_t *at =
        buffer_add(out, EDIT_HEAD_N + e->name.n + 2 * STATE_HEAD_N + e->before.value.n + e->after.value.n);
    *at = e->kind;
    at = bytes_put(be16_put(at + 1, (uint16_t)e->name.n), e->name);
    state_write(state_write(be32_put(at, e->kept_n), &e->before), &e->after);
}

static bool state_read(struct cursor *at, struct device_state *s)
{
    uint8_t flags;
    uint32_t n;
    if (!cursor_u8(at, &flags) || flags > (STATE_EXISTS | STATE_SUPERUSER))
        return false;
    s->exists = flags & STATE_EXISTS;
    s->is_superuser = flags & STATE_SUPERUSER;
    return cursor_u64(at, &s->digest) && cursor_u32(at, &n) && cursor_bytes(at, n, &s->value);
}

bool device_edit_read(struct cursor *at, struct device_edit *e)
{
    return cursor_u8(at, &e->kind) && cursor_lenbytes(at, &e->name) && cursor_u32(at, &e->kept_n) &&
           state_read(at, &e->before) && state_read(at, &e->after) && e->kept_n <= e->before.value.n &&
           (e->kind == DEVICE_EDIT_SWITCH ? switch_find(e->name) != SWITCHES : e->kind < REGISTRY_KINDS);
}
