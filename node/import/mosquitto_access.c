/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/stored_hash.h"
#include "node/auth/users.h"
#include "node/import/mosquitto_i.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"
#include "proto/topic/topic.h"
#include "proto/topic/utf8.h"

#include <jansson.h>
#include <sodium.h>
#include <stdlib.h>

/* Password and ACL files of Mosquitto, and those of go-auth, which look alike. */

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
        (import_is_among(hash, kinds_of_hashes) ? import_break : import_note_add)(
            i, at, "the user \"%.*s\" is left out; %s; covey passwd add makes a user", (int)name.n,
            (const char *)name.p, fault);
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

/* Returns "" for a hash that is malformed. */
static const char *go_auth_hash_convert(struct import *i, struct bytes hash, bool is_salt_text)
{
    uint8_t salt[PWDIGEST_SALT_MAX];
    size_t n;
    char *stored = stored_hash_of_go_auth(hash, is_salt_text);
    char *rest = import_keep(i, stored, stored ? strlen(stored) : 0);
    stored_hash_free(stored);
    if (!import_is_among(rest, "pbkdf2$*"))
        return rest;
    rest += strlen("pbkdf2$");
    const char *mac = strsep(&rest, "$"), *iterations = strsep(&rest, "$"), *hex = strsep(&rest, "$");
    return sodium_hex2bin(salt, sizeof salt, hex, strlen(hex), NULL, &n, NULL) == 0
               ? import_pbkdf2(i, mac, iterations, bytes_of(salt, n), rest)
               : "";
}

void mosquitto_go_auth_users(struct import *i, const struct go_auth_backends *backends)
{
    uint32_t n;
    const struct line *file = backends->passwords;
    const char *text = import_read(i, file->at, file->value, &n);
    const char *kind = strcmp(backends->hasher, "bcrypt") == 0     ? "$2*"
                       : strcmp(backends->hasher, "argon2id") == 0 ? "$argon2id$*"
                                                                   : "$pbkdf2-*";
    struct text_lines lines = {.rest = bytes_of(text, text ? n : 0)};
    for (struct bytes line; text_entry_next(&lines, &line);) {
        const struct import_place at = {file->value, lines.number};
        const struct bytes name = field_take(&line), stored = field_take(&line);
        if (!stored.n || line.n) {
            import_leave_out(i, at, "this line", "it is not NAME:HASH, and go-auth ignores it too");
            continue;
        }
        struct import_user *u = import_user_add(i, at, name);
        u->hash = go_auth_hash_convert(i, stored, backends->is_salt_text);
        const char *fault = import_is_among(u->hash, kind)
                                ? pwhash_judge(u->hash)
                                : "its hash is not of the kind that the option hasher names";
        fault = fault ? fault : user_name_judge(name);
        u->is_gone = fault != NULL;
        if (fault)
            import_break(i, at, "the user \"%.*s\" is left out; %s; covey passwd add makes a user",
                         (int)name.n, (const char *)name.p, fault);
    }
}

/* ---- filters -------------------------------------------------------------------------------------- */

bool mosquitto_filter_check(struct import *i, struct import_place at, struct import_acl_entry *entry)
{
    struct topic_filter f;
    enum topic_verdict v = topic_filter_parse(entry->filter, 0, &f);
    if (v == TOPIC_OK && !f.group.n)
        return true;
    if (!entry->allows && v != TOPIC_OK && utf8_is_valid(entry->filter)) {
        import_break(i, at, "the denial of \"%.*s\" denies every topic now; %s; correct it in acl.conf",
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
    import_break(i, at,
                 "this ACL entry %s; Mosquitto took for text what is a placeholder here, as %%u "
                 "outside a pattern line; write ${username} in acl.conf if a name was meant",
                 entry->allows ? "is left out" : "denies more than before");
    return !entry->allows;
}

/* ---- the ACL file --------------------------------------------------------------------------------- */

/* go-auth looks at all denials first. Its "read #" allows every subscription but that to "#". */
enum entry_rank { RANK_GO_AUTH_DENIAL, RANK_USER, RANK_PATTERN, RANK_GO_AUTH_READ_ALL };

/* Mosquitto looks at the lines of the user first, wherever they stand, and then at the patterns; in both at
 * denials first. Covey looks from the top, so the entries are sorted into that order. */
struct entry {
    struct import_acl_entry entry;
    enum entry_rank rank;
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
    bool is_go_auth;
    json_t *names; /* go-auth ignores the lines of a user who is not among these; NULL: of nobody */
};

static void entry_add(struct reader *r, struct import_acl_entry entry, bool is_pattern)
{
    if (r->n == ENTRIES_MAX) {
        import_fail(r->i, r->at, "there are too many ACL entries");
        return;
    }
    if (r->n % 256 == 0)
        r->v = mem_realloc(r->v, (r->n + 256) * sizeof *r->v);
    enum entry_rank rank = is_pattern ? RANK_PATTERN : RANK_USER;
    if (r->is_go_auth && !entry.allows)
        rank = RANK_GO_AUTH_DENIAL;
    else if (r->is_go_auth && strcmp(entry.action, "subscribe") == 0 &&
             bytes_eq(entry.filter, bytes_str("#")))
        rank = RANK_GO_AUTH_READ_ALL;
    if ((rank == RANK_GO_AUTH_DENIAL || rank == RANK_GO_AUTH_READ_ALL) &&
        import_get(r->i, "authorization.http.url"))
        import_break(
            r->i, r->at,
            "go-auth asked the HTTP server about what this line does not allow, and Covey denies it");
    r->v[r->n++] = (struct entry){entry, rank, r->at.line};
}

/* "[ACCESS] TOPIC". Only a space ends the access, and only behind one may the topic have spaces. */
static void topic_take(struct reader *r, struct bytes rest, bool is_pattern)
{
    struct import_acl_entry entry = {.allows = true, .on = r->on, .action = "all", .filter = rest};
    if (memchr(rest.p, ' ', rest.n)) {
        struct bytes word = mosquitto_word(&entry.filter);
        const char *access = import_keep(r->i, word.p, word.n);
        if (!import_is_among(access, "read write readwrite deny") &&
            !(r->is_go_auth && strcmp(access, "subscribe") == 0)) {
            import_fail(r->i, r->at, "\"%s\" is not read, write, readwrite or deny", access);
            return;
        }
        entry.allows = strcmp(access, "deny") != 0;
        entry.action = strcmp(access, "read") == 0        ? "subscribe"
                       : strcmp(access, "write") == 0     ? "publish"
                       : strcmp(access, "subscribe") == 0 ? "subscribe_only"
                                                          : "all";
    }
    is_pattern |= r->is_go_auth && !r->user.n; /* such a line is for everybody */
    if (!is_pattern && r->names && !json_object_getn(r->names, (const char *)r->user.p, r->user.n)) {
        import_leave_out(r->i, r->at, "this ACL entry",
                         "its user is not in the password file, so go-auth ignores it too");
        return;
    }
    if (r->is_go_auth && bytes_starts(entry.filter, bytes_str("$share/"))) {
        import_lose(r->i, r->at, "this ACL entry", "write it into acl.conf without $share and the group");
        return;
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
    if (x->rank != y->rank)
        return x->rank < y->rank ? -1 : 1;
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

static void entries_write(const struct reader *r)
{
    for (uint32_t k = 0; k < r->n; k++) {
        const bool is_first = k == 0 || r->v[k - 1].rank != r->v[k].rank;
        if (is_first && r->v[k].rank == RANK_PATTERN)
            wildcards_deny(r);
        if (is_first && r->v[k].rank == RANK_GO_AUTH_READ_ALL)
            import_acl_add(r->i, &(struct import_acl_entry){.who = "all",
                                                            .on = r->on,
                                                            .action = "subscribe_only",
                                                            .filter = bytes_str("#"),
                                                            .is_literal = true});
        (r->is_go_auth ? import_acl_add_wide : import_acl_add)(r->i, &r->v[k].entry);
    }
}

static json_t *user_names_of(const struct import *i, const char *file)
{
    json_t *names = json_object();
    for (const struct import_user *u = i->users; u && u < i->users + i->users_n; u++)
        if (strcmp(u->place.file, file) == 0)
            json_object_setn_new(names, (const char *)u->name.p, u->name.n, json_true());
    return names;
}

void mosquitto_acl(struct import *i, const struct access *a, const char *on)
{
    struct reader r = {.i = i,
                       .on = on,
                       .user = bytes_of("", 0),
                       .is_go_auth = a->go_auth != NULL,
                       .names = a->go_auth && a->passwords ? user_names_of(i, a->passwords->value) : NULL};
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
    entries_write(&r);
    json_decref(r.names);
    free(r.v);
}
