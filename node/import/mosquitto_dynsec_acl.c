/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/mosquitto_dynsec_i.h"

#include "node/import/mosquitto_i.h"
#include "proto/base/mem.h"
#include "proto/topic/topic.h"

#include <jansson.h>
#include <stdlib.h>
#include <strings.h>

/* dynamic-security.json: clients and groups have roles, and roles have ACLs. Each client gets the entries of
 * its roles, in the order in which the plugin looks at them.
 *
 * The plugin has one list for subscribing and one for receiving; acl.conf has one for both. So each filter
 * that may be subscribed is intersected with the entries about receiving. */

static const json_t *find(const json_t *list, const char *key, const char *name)
{
    for (size_t n = 0; n < json_array_size(list); n++)
        if (strcmp(text(json_array_get(list, n), key), name) == 0)
            return json_array_get(list, n);
    return NULL;
}

/* ---- the order of roles and entries --------------------------------------------------------------- */

struct rank {
    const json_t *what;
    json_int_t priority;
    const char *name; /* decides between roles, or groups, of one priority */
    size_t number;
};

struct ranks {
    struct rank *v;
    size_t n;
};

static int rank_cmp(const void *a, const void *b)
{
    const struct rank *x = a, *y = b;
    int by_name = strcmp(x->name, y->name);
    if (x->priority != y->priority)
        return x->priority > y->priority ? -1 : 1;
    return by_name ? by_name : (x->number > y->number) - (x->number < y->number);
}

static void rank_add(struct ranks *r, const json_t *what, const json_t *priority, json_int_t def,
                     const char *name)
{
    r->v = mem_realloc(r->v, (r->n + 1) * sizeof *r->v);
    r->v[r->n] =
        (struct rank){what, json_is_integer(priority) ? json_integer_value(priority) : def, name, r->n};
    r->n++;
}

static void ranks_sort(struct ranks *r, size_t begin)
{
    if (r->n > begin)
        qsort(r->v + begin, r->n - begin, sizeof *r->v, rank_cmp);
}

static void roles_add(const struct dynsec *d, struct ranks *r, const json_t *owner)
{
    const json_t *references = json_object_get(owner, "roles");
    size_t begin = r->n;
    for (size_t k = 0; k < json_array_size(references); k++) {
        const json_t *one = json_array_get(references, k);
        const json_t *role = find(d->roles, "rolename", text(one, "rolename"));
        if (role)
            rank_add(r, role, json_object_get(one, "priority"), -1, text(one, "rolename"));
    }
    ranks_sort(r, begin);
}

/* The client's own roles, then those of its groups. The groups list their clients. */
static struct ranks roles_of(const struct dynsec *d, const json_t *client)
{
    struct ranks roles = {0}, groups = {0};
    for (size_t k = 0; k < json_array_size(d->groups); k++) {
        const json_t *group = json_array_get(d->groups, k);
        const json_t *member = find(json_object_get(group, "clients"), "username", text(client, "username"));
        if (member)
            rank_add(&groups, group, json_object_get(member, "priority"), -1, text(group, "groupname"));
    }
    ranks_sort(&groups, 0);
    roles_add(d, &roles, client);
    for (size_t k = 0; k < groups.n; k++)
        roles_add(d, &roles, groups.v[k].what);
    free(groups.v);
    return roles;
}

/* A denial wins over an allowance of the same literal filter, whatever their priorities are. */
static void entries_add(struct ranks *r, const json_t *role, const char *type)
{
    const json_t *acls = json_object_get(role, "acls");
    bool is_literal = strcmp(type, "subscribeLiteral") == 0;
    size_t begin = r->n;
    for (size_t k = 0; k < json_array_size(acls); k++) {
        const json_t *acl = json_array_get(acls, k);
        if (strcasecmp(text(acl, "acltype"), type) != 0)
            continue;
        if (is_literal)
            rank_add(r, acl, NULL, !json_is_true(json_object_get(acl, "allow")), "");
        else
            rank_add(r, acl, json_object_get(acl, "priority"), 0, "");
    }
    ranks_sort(r, begin);
}

/* ---- filters -------------------------------------------------------------------------------------- */

static bool is(struct bytes level, const char *word)
{
    return bytes_eq(level, bytes_str(word));
}

static bool has_wildcard(struct bytes f)
{
    return !f.n || memchr(f.p, '+', f.n) || memchr(f.p, '#', f.n);
}

static struct bytes joined(struct import *i, struct bytes levels, struct bytes level)
{
    return bytes_str(import_text(i, "%.*s%s%.*s", (int)levels.n, levels.p ? (const char *)levels.p : "",
                                 levels.p ? "/" : "", (int)level.n, (const char *)level.p));
}

/* Fills in allows and filter. False: the entry is left out, which is noted. */
static bool entry_read(const struct dynsec *d, const json_t *acl, struct import_acl_entry *entry)
{
    struct bytes level, topic = bytes_str(import_text(d->i, "%s", text(acl, "topic"))), out = {0};
    bool is_odd = false;
    entry->allows = json_is_true(json_object_get(acl, "allow"));
    entry->filter = topic;
    if (entry->allows && bytes_starts(topic, bytes_str("$CONTROL"))) {
        import_leave_out(d->i, d->at, "the right to $CONTROL topics", "use covey ctl or the HTTP API");
        return false;
    }
    if (!mosquitto_filter_check(d->i, d->at, entry))
        return false;
    for (uint32_t at = 0; entry->filter.n && topic_level_next(topic, &at, &level);) {
        if (d->has_placeholders && !entry->is_literal && (is(level, "%u") || is(level, "%c"))) {
            level = bytes_str(is(level, "%u") ? "${username}" : "${clientid}");
        } else if (import_has_control(level) || import_has_word(level) || import_has_percent(level)) {
            level = bytes_str("+");
            is_odd = true;
        }
        out = joined(d->i, out, level);
    }
    entry->filter = out;
    entry->is_literal &= !is_odd;
    if (is_odd)
        import_break(d->i, d->at,
                     "the ACL entry for \"%s\" %s; it has text that would be a placeholder here; write "
                     "${username} in acl.conf if a name was meant",
                     text(acl, "topic"), entry->allows ? "is left out" : "denies more than before");
    return !is_odd || !entry->allows;
}

enum overlap { APART, EXACT, UNKNOWN /* depends on a placeholder: *out has all common topics, and more */ };

/* The filter of the topics that both filters match. n 0: every topic, also those with $. */
static enum overlap intersect(struct import *i, struct bytes a, struct bytes b, struct bytes *out)
{
    enum overlap overlap = EXACT;
    struct bytes x, y;
    *out = !a.n ? b : !b.n ? a : (struct bytes){0};
    for (uint32_t a_at = 0, b_at = 0; a.n && b.n;) {
        bool is_first = !out->p, has_x = topic_level_next(a, &a_at, &x),
             has_y = topic_level_next(b, &b_at, &y);
        if (!has_x || !has_y)
            return has_x == has_y || is(has_x ? x : y, "#") ? overlap : APART;
        bool x_is_wild = is(x, "+") || is(x, "#"), y_is_wild = is(y, "+") || is(y, "#");
        struct bytes narrow = is(x, "#") || (x_is_wild && !y_is_wild) ? y : y_is_wild ? x : y;
        if (is_first && x_is_wild != y_is_wild && narrow.n && narrow.p[0] == '$' && !import_has_word(narrow))
            return APART;
        if (!x_is_wild && !y_is_wild && !bytes_eq(x, y)) {
            if (!import_has_word(x) && !import_has_word(y))
                return APART;
            overlap = UNKNOWN;
        }
        if (is(x, "#") || is(y, "#")) {
            const uint8_t *end = is(x, "#") ? b.p + b.n : a.p + a.n;
            *out = joined(i, *out, bytes_of(narrow.p, (size_t)(end - narrow.p)));
            break;
        }
        *out = joined(i, *out, narrow);
    }
    return overlap;
}

/* ---- the entries of one client -------------------------------------------------------------------- */

struct subject {
    const struct dynsec *d;
    struct import_acl_entry who; /* only who, user and on are set */
    struct ranks receives;
    bool refuses_wildcards; /* an earlier role has allowwildcardsubs false */
};

static void subscribe_add(const struct subject *s, bool allows, struct bytes filter, bool is_literal)
{
    struct import_acl_entry entry = s->who;
    entry.action = "subscribe";
    entry.allows = allows;
    entry.filter = filter;
    entry.is_literal = is_literal;
    import_acl_add(s->d->i, &entry);
}

/* A client may subscribe to a filter, of which it may receive only what the entries so far allow. To deny
 * "a/#" would refuse the subscription. Denials of "a" and "a/+/#" stop the same messages, and leave it open.
 */
static void rest_deny(const struct subject *s, struct bytes filter)
{
    struct import *i = s->d->i;
    if (!filter.n || filter.p[filter.n - 1] != '#' || import_has_word(filter)) {
        subscribe_add(s, false, filter, false);
        return;
    }
    if (filter.n > 2)
        subscribe_add(s, false, bytes_of(filter.p, filter.n - 2), false);
    subscribe_add(s, false, bytes_str(import_text(i, "%.*s+/#", (int)filter.n - 1, filter.p)), false);
    subscribe_add(s, true, filter, true);
}

/* Writes an entry that allows subscriptions, cut down to what the client may receive. */
static void subscription_allow(const struct subject *s, const struct import_acl_entry *sub)
{
    const struct dynsec *d = s->d;
    bool has_parts = false, rest_allowed = default_allows(d, "publishClientReceive"), is_covered = false;
    for (size_t k = 0; k < s->receives.n && !is_covered; k++) {
        struct import_acl_entry receive = {0};
        struct bytes part;
        if (!entry_read(d, s->receives.v[k].what, &receive))
            continue;
        enum overlap overlap = intersect(d->i, sub->filter, receive.filter, &part);
        is_covered = overlap == EXACT && bytes_eq(part, sub->filter);
        if (is_covered)
            rest_allowed = receive.allows;
        if (overlap == APART || is_covered)
            continue;
        if (!receive.allows || (overlap == EXACT && !sub->is_literal))
            subscribe_add(s, receive.allows, part, false);
        has_parts |= receive.allows;
    }
    if (rest_allowed) {
        subscribe_add(s, true, sub->filter, sub->is_literal);
        return;
    }
    if (has_parts && !sub->is_literal)
        rest_deny(s, sub->filter);
    import_remind(d->i, d->at,
                  "a subscription within \"%.*s\" may be refused if the client may not receive all of it; "
                  "one ACL decides both here; see acl.conf",
                  sub->filter.n ? (int)sub->filter.n : 1, sub->filter.n ? (const char *)sub->filter.p : "#");
}

static void subscription_take(const struct subject *s, const struct import_acl_entry *sub)
{
    if (!sub->allows)
        import_acl_add_wide(s->d->i, sub);
    else if (s->refuses_wildcards && has_wildcard(sub->filter))
        import_break(s->d->i, s->d->at,
                     "the right to subscribe within \"%.*s\" is left out; the ACL cannot allow it without "
                     "wildcards (allowwildcardsubs); write the topics into acl.conf",
                     sub->filter.n ? (int)sub->filter.n : 1,
                     sub->filter.n ? (const char *)sub->filter.p : "#");
    else
        subscription_allow(s, sub);
}

static void entries_take(const struct subject *s, const json_t *role, const char *type)
{
    struct ranks acls = {0};
    entries_add(&acls, role, type);
    for (size_t k = 0; k < acls.n; k++) {
        struct import_acl_entry entry = s->who;
        entry.action = strcmp(type, "publishClientSend") == 0 ? "publish" : "subscribe";
        entry.is_literal = strcmp(type, "subscribeLiteral") == 0;
        if (!entry_read(s->d, acls.v[k].what, &entry))
            continue;
        if (import_is_among(type, "subscribe*"))
            subscription_take(s, &entry);
        else if (!entry.allows || strcmp(type, "publishClientSend") == 0)
            import_acl_add(s->d->i, &entry);
    }
    free(acls.v);
}

/* The defaults apply to clients of the plugin and to anonymous ones, not to users of a password file. */
static void subject_take(const struct dynsec *d, struct import_acl_entry who, struct ranks roles)
{
    struct subject s = {.d = d, .who = who};
    for (size_t k = 0; k < roles.n; k++) {
        entries_take(&s, roles.v[k].what, "publishClientSend");
        entries_add(&s.receives, roles.v[k].what, "publishClientReceive");
    }
    who.allows = true;
    who.action = "publish";
    if (default_allows(d, "publishClientSend"))
        import_acl_add(d->i, &who);
    for (size_t k = 0; k < roles.n; k++) {
        s.refuses_wildcards |= json_is_false(json_object_get(roles.v[k].what, "allowwildcardsubs"));
        entries_take(&s, roles.v[k].what, "subscribeLiteral");
        entries_take(&s, roles.v[k].what, "subscribePattern");
    }
    if (default_allows(d, "subscribe"))
        subscription_take(&s, &who);
    for (size_t k = 0; d->access->acl && k < roles.n; k++) /* the entries of the ACL file follow */
        entries_take(&s, roles.v[k].what, "publishClientReceive");
    if (d->access->acl && s.refuses_wildcards)
        subscribe_add(&s, false, bytes_of("", 0), false);
    free(s.receives.v);
    free(roles.v);
}

void mosquitto_dynsec_acl(struct import *i, const struct access *a, const char *on)
{
    struct dynsec d;
    struct ranks roles = {0};
    if (!dynsec_open(&d, i, a->dynsec))
        return;
    const json_t *clients = json_object_get(d.root, "clients");
    d.access = a;
    i->has_acl = true;
    for (size_t k = 0; k < json_array_size(clients); k++) {
        const json_t *client = json_array_get(clients, k);
        struct import_acl_entry who = {
            .user = bytes_str(text(client, "username")), .on = on, .action = "all"};
        if (!who.user.n || import_has_control(who.user))
            continue;
        if (json_is_true(json_object_get(client, "disabled")))
            import_acl_add(i, &who);
        else
            subject_take(&d, who, roles_of(&d, client));
    }
    if (*text(d.root, "anonymousGroup"))
        roles_add(&d, &roles, find(d.groups, "groupname", text(d.root, "anonymousGroup")));
    subject_take(&d, (struct import_acl_entry){.who = "anonymous", .on = on}, roles);
    json_decref(d.root);
}
