/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/users.h"
#include "node/import/mosquitto_i.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"
#include "proto/topic/topic.h"
#include "proto/topic/utf8.h"

#include <stdlib.h>

/* Password and ACL files of Mosquitto. */

/* ---- passwords ------------------------------------------------------------------------------------ */

static const char kinds_of_hashes[] = "$6$* $7$* $argon2id$*";

const char *mosquitto_hash_fault(const char *hash)
{
    if (hash[0] != '$')
        return "Mosquitto does not accept a password in plain text (mosquitto_passwd -U hashes them)";
    return import_is_among(hash, kinds_of_hashes) ? pwhash_judge(hash)
                                                  : "Mosquitto does not accept this kind of hash";
}

/* Takes the text up to the next colon off a line, without the blanks around it. */
static struct bytes field_take(struct bytes *line)
{
    const uint8_t *colon = line->n ? memchr(line->p, ':', line->n) : NULL;
    struct bytes field = bytes_of(line->p, colon ? (size_t)(colon - line->p) : line->n);
    *line = bytes_of(line->p + field.n + !!colon, line->n - field.n - !!colon);
    while (field.n && (field.p[0] == ' ' || field.p[0] == '\t'))
        field = bytes_of(field.p + 1, field.n - 1);
    while (field.n && (field.p[field.n - 1] == ' ' || field.p[field.n - 1] == '\t'))
        field.n--;
    return field;
}

static void user_take(struct import *i, struct import_place at, struct bytes line)
{
    struct bytes name = field_take(&line), stored = field_take(&line);
    const char *hash = import_keep(i, stored.p, stored.n), *fault = user_name_judge(name);
    struct pwdigest digest;
    if (!stored.n) { /* the line may be a password: do not print it */
        import_leave_out(i, at, "this line", "it is not NAME:HASH, and Mosquitto ignores it too");
        return;
    }
    fault = fault ? fault : mosquitto_hash_fault(hash);
    if (fault)
        import_note_add(i, at, "the user \"%.*s\" is left out; %s; covey passwd add makes a user",
                        (int)name.n, (const char *)name.p, fault);
    if (!import_is_among(hash,
                         kinds_of_hashes)) /* Mosquitto drops the line, so an earlier one still counts */
        return;
    struct import_user *u = import_user_add(i, at, name);
    if (fault)
        u->is_gone = true;
    else if (pwdigest_of_mosquitto(&digest, hash))
        u->digest = digest;
    else
        u->hash = hash;
}

void mosquitto_users(struct import *i, const struct line *file)
{
    uint32_t n;
    const char *text = import_read(i, file->at, file->value, &n);
    struct text_lines lines = {.rest = bytes_of(text, text ? n : 0)};
    struct bytes line;
    while (text_line_next(&lines, &line))
        if (line.n && line.p[0] != '#')
            user_take(i, (struct import_place){file->value, lines.number}, line);
}

/* ---- filters -------------------------------------------------------------------------------------- */

bool mosquitto_filter_check(struct import *i, struct import_place at, struct import_acl_entry *entry)
{
    struct topic_filter f;
    enum topic_verdict v = topic_filter_parse(entry->filter, 0, &f);
    if (v == TOPIC_OK && !f.group.n)
        return true;
    if (!entry->allows && v != TOPIC_OK && utf8_is_valid(entry->filter)) {
        import_note_add(i, at, "the denial of \"%.*s\" denies every topic now; %s; correct it in acl.conf",
                        (int)entry->filter.n, entry->filter.p, topic_verdict_text(v));
        entry->filter.n = 0;
        entry->is_literal = false;
        return true;
    }
    import_note_add(i, at, "the ACL entry for \"%.*s\" is left out; %s; correct it in acl.conf",
                    (int)entry->filter.n, entry->filter.p,
                    v == TOPIC_OK ? "the ACL has topics without $share" : topic_verdict_text(v));
    return false;
}

/* "%c" as ${clientid:path}, since Mosquitto lets a value have slashes. */
static struct bytes pattern_of(struct import *i, struct bytes rest)
{
    const char *out = "";
    while (rest.n) {
        uint32_t n = 0;
        while (n < rest.n && !(n + 1 < rest.n && import_has_percent(bytes_of(rest.p + n, 2))))
            n++;
        bool is_id = n < rest.n && rest.p[n + 1] == 'c';
        out = import_text(i, "%s%.*s%s", out, (int)n, (const char *)rest.p,
                          n == rest.n ? ""
                          : is_id     ? "${clientid:path}"
                                      : "${username:path}");
        n = n < rest.n ? n + 2 : n;
        rest = bytes_of(rest.p + n, rest.n - n);
    }
    return bytes_str(out);
}

/* Would the text mean something else in acl.conf? */
static bool is_odd(struct bytes text, bool is_pattern)
{
    return import_has_control(text) || import_has_word(text) || (!is_pattern && import_has_percent(text));
}

/* Odd levels as +, for a denial, which may match more than before. */
static struct bytes widened(struct import *i, struct bytes topic, bool is_pattern)
{
    struct bytes level;
    const char *out = "", *slash = "";
    for (uint32_t at = 0; topic_level_next(topic, &at, &level); slash = "/") {
        level = is_odd(level, is_pattern) ? bytes_str("+") : level;
        out = import_text(i, "%s%s%.*s", out, slash, (int)level.n, (const char *)level.p);
    }
    return bytes_str(out);
}

/* Text that looks like a placeholder is plain text to Mosquitto. False: the entry is left out. */
static bool oddness_settle(struct import *i, struct import_place at, struct import_acl_entry *entry,
                           bool is_pattern)
{
    struct bytes f = entry->filter;
    if (!is_odd(f, is_pattern))
        return true;
    if (!is_pattern && !import_has_control(f) && !memchr(f.p, '+', f.n) && !memchr(f.p, '#', f.n)) {
        entry->is_literal = true;
        return true;
    }
    if (!entry->allows)
        entry->filter = widened(i, f, is_pattern);
    import_note_add(i, at,
                    "this ACL entry %s; Mosquitto took for text what is a placeholder here, as %%u "
                    "outside a pattern line; write ${username} in acl.conf if a name was meant",
                    entry->allows ? "is left out" : "denies more than before");
    return !entry->allows;
}

/* ---- the ACL file --------------------------------------------------------------------------------- */

/* Mosquitto looks at the lines of the user first, wherever they stand, and then at the patterns; in both at
 * denials first. Covey looks from the top, so the entries are sorted into that order. */
struct entry {
    struct import_acl_entry entry;
    bool is_pattern;
    uint32_t line;
};

enum { ENTRIES_MAX = 1000000 };

struct reader {
    struct import *i;
    struct import_place at;
    const char *on;
    struct entry *v;
    uint32_t n;
    struct bytes user; /* the user of the next topic lines; n 0: clients without a name */
};

static void entry_add(struct reader *r, struct import_acl_entry entry, bool is_pattern)
{
    if (r->n == ENTRIES_MAX) {
        import_fail(r->i, r->at, "there are too many ACL entries");
        return;
    }
    if (r->n % 256 == 0)
        r->v = mem_realloc(r->v, (r->n + 256) * sizeof *r->v);
    r->v[r->n++] = (struct entry){entry, is_pattern, r->at.line};
}

/* "[ACCESS] TOPIC". Only a space ends the access, and only behind one may the topic have spaces. */
static void topic_take(struct reader *r, struct bytes rest, bool is_pattern)
{
    struct import_acl_entry entry = {.allows = true, .on = r->on, .action = "all", .filter = rest};
    if (memchr(rest.p, ' ', rest.n)) {
        struct bytes word = mosquitto_word(&entry.filter);
        const char *access = import_keep(r->i, word.p, word.n);
        if (!import_is_among(access, "read write readwrite deny")) {
            import_fail(r->i, r->at, "\"%s\" is not read, write, readwrite or deny", access);
            return;
        }
        entry.allows = strcmp(access, "deny") != 0;
        entry.action = strcmp(access, "read") == 0    ? "subscribe"
                       : strcmp(access, "write") == 0 ? "publish"
                                                      : "all";
    }
    if (!is_pattern && (!utf8_is_valid(r->user) || import_has_control(r->user))) {
        import_leave_out(r->i, r->at, "this ACL entry", "no client can have the name of its user");
        return;
    }
    if (!mosquitto_filter_check(r->i, r->at, &entry) || !oddness_settle(r->i, r->at, &entry, is_pattern))
        return;
    if (is_pattern)
        entry.filter = pattern_of(r->i, entry.filter);
    entry.who = is_pattern ? "all" : r->user.n ? NULL : "anonymous";
    entry.user = is_pattern ? bytes_of("", 0) : r->user;
    entry_add(r, entry, is_pattern);
}

/* A line that is not understood may be a denial, or the user of the next lines. */
static void line_take(struct reader *r, struct bytes rest)
{
    struct bytes word = mosquitto_word(&rest);
    if (word.n == 0 || word.p[0] == '#')
        return;
    if (rest.n && bytes_eq(word, bytes_str("user")))
        r->user = rest;
    else if (rest.n && (bytes_eq(word, bytes_str("topic")) || bytes_eq(word, bytes_str("pattern"))))
        topic_take(r, rest, word.p[0] == 'p');
    else
        import_fail(r->i, r->at, "a line is user NAME, topic [ACCESS] TOPIC or pattern [ACCESS] TOPIC");
}

static int entry_cmp(const void *a, const void *b)
{
    const struct entry *x = a, *y = b;
    int by_user = bytes_cmp(x->entry.user, y->entry.user);
    if (x->is_pattern != y->is_pattern)
        return x->is_pattern - y->is_pattern;
    if (by_user)
        return by_user;
    if (x->entry.allows != y->entry.allows)
        return x->entry.allows - y->entry.allows;
    return (x->line > y->line) - (x->line < y->line);
}

/* No pattern allows anything to a client with a wildcard in its name or id. */
static void wildcards_deny(const struct reader *r)
{
    struct import_acl_entry denial = {
        .who = "user_re", .user = bytes_str("[+#]"), .on = r->on, .action = "all"};
    import_acl_add(r->i, &denial);
    denial.who = "client_re";
    import_acl_add(r->i, &denial);
}

void mosquitto_acl(struct import *i, const struct access *a, const char *on)
{
    struct reader r = {.i = i, .on = on, .user = bytes_of("", 0)};
    struct bytes line;
    uint32_t n;
    const char *text = import_read(i, a->acl->at, a->acl->value, &n);
    struct text_lines lines = {.rest = bytes_of(text, text ? n : 0)};
    i->has_acl = true;
    while (!i->failure && text_line_next(&lines, &line)) {
        r.at = (struct import_place){a->acl->value, lines.number};
        line_take(&r, line);
    }
    if (r.n)
        qsort(r.v, r.n, sizeof *r.v, entry_cmp);
    for (uint32_t k = 0; k < r.n; k++) {
        if (r.v[k].is_pattern && (k == 0 || !r.v[k - 1].is_pattern))
            wildcards_deny(&r);
        import_acl_add(i, &r.v[k].entry);
    }
    free(r.v);
}
