/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_users.h"

#include "node/auth/users.h"
#include "node/import/emqx_i.h"
#include "node/import/emqx_users_i.h"
#include "node/import/json_list.h"
#include "proto/base/textfile.h"
#include "proto/topic/utf8.h"

#include <ctype.h>
#include <jansson.h>
#include <sodium.h>
#include <strings.h>

/* Exported users: CSV and JSON of version 5. The export of version 4 goes to emqx_data_export.c. */

enum { COLUMNS_MAX = 64, TITLE_LINES_MAX = 10, ROW_LINES_MAX = 20 };

/* The columns that say something about a user, and those that say nothing about access. */
static const char known[] = "user_id password password_hash salt is_superuser";
static const char remarks[] = "created_at updated_at comment description note";

static bool digest_of(struct pwdigest *d, const struct emqx_user_row *r, const struct emqx_hash *h)
{
    bool has_salt = strcmp(h->position, "disable") != 0;
    *d = (struct pwdigest){.name = strcmp(h->name, "sha") == 0 ? "sha1" : h->name,
                           .is_salt_first = strcmp(h->position, "prefix") == 0,
                           .salt_n = has_salt ? strlen(r->salt) : 0};
    if (d->salt_n > PWDIGEST_SALT_MAX || !hex_read(r->hash, d->digest, sizeof d->digest, &d->digest_n))
        return false;
    memcpy(d->salt, r->salt, d->salt_n);
    return d->digest_n && d->digest_n == pwdigest_bytes(d->name);
}

/* NULL, or why the row has no password that can be used. */
static const char *secret_read(struct import *i, const struct emqx_user_row *r, const struct emqx_hash *h,
                               struct import_user *u)
{
    struct pwdigest digest = {0};
    if (!utf8_is_valid(bytes_str(r->password)) || !utf8_is_valid(bytes_str(r->hash)) ||
        !utf8_is_valid(bytes_str(r->salt)))
        return "the line is not UTF-8: save the file as UTF-8";
    if (r->password && *r->password)
        u->password = bytes_str(r->password);
    else if (!r->hash || !*r->hash)
        return "there is neither a hash nor a password";
    else if (strcmp(h->name, "plain") == 0)
        u->password = bytes_str(r->hash);
    else if (strcmp(h->name, "pbkdf2") == 0)
        u->hash = import_pbkdf2(i, h->mac, h->iterations, bytes_str(r->salt), r->hash);
    else if (r->hash[0] == '$')
        u->hash = r->hash;
    else if (!*h->name)
        return "the hash does not tell its kind; name EMQX's password_hash_algorithm and salt_position, such "
               "as "
               "sha256-suffix, behind the file or as the parameter hash; for PBKDF2 use covey import emqx";
    else if (digest_of(&digest, r, h))
        u->digest = digest;
    else
        return i->export ? "its hash is not of the kind that was named"
                         : "its hash is not of the kind that emqx.conf says";
    return u->hash ? pwhash_judge(u->hash) : NULL;
}

static const char *user_hand_over(const struct import *i, const struct emqx_user_row *r,
                                  const struct import_user *u)
{
    return i->export->take(i->export->ctx, &(struct exported_user){.name = u->name,
                                                                   .line = u->place.line,
                                                                   .hash = u->hash,
                                                                   .digest = u->digest,
                                                                   .password = u->password,
                                                                   .is_superuser = u->is_superuser,
                                                                   .has_superuser = r->superuser != NULL});
}

void emqx_user_take(struct import *i, struct import_place at, const struct emqx_user_row *r,
                    const struct emqx_hash *h)
{
    struct bytes name = bytes_str(r->id ? r->id : "");
    struct import_user handed = {.name = name, .place = at};
    struct import_user *u = i->export ? &handed : import_user_add(i, at, name);
    const char *why = user_name_judge(name), *superuser = r->superuser ? r->superuser : "";
    why = why ? why : secret_read(i, r, h, u);
    u->is_superuser = !why && (strcasecmp(superuser, "true") == 0 || strcmp(superuser, "1") == 0);
    bool is_unclear =
        *superuser && !u->is_superuser && strcasecmp(superuser, "false") != 0 && strcmp(superuser, "0") != 0;
    if (i->export) {
        if (!why)
            why = is_unclear ? "is_superuser is neither true nor false" : user_hand_over(i, r, u);
        if (why && (at.line || user_name_judge(name)))
            import_fail(i, at, "%s", why);
        else if (why) /* JSON has no lines */
            import_fail(i, at, "the user \"%s\": %s", r->id, why);
    } else if (why) {
        u->is_gone = true;
        import_break(i, at, "the user \"%s\" is left out; %s; covey passwd add gives a password",
                     r->id ? r->id : "", why);
    } else if (is_unclear) {
        import_leave_out(i, at, "is_superuser", "it is neither true nor false, so the user is no superuser");
    }
}

/* A column that is not known may say that a user is locked. */
static void column_name(struct import *i, struct import_place at, const char *name)
{
    if (!*name || import_is_among(name, known))
        return;
    if (import_is_among(name, remarks)) {
        if (!i->export)
            import_leave_out(i, at, import_text(i, "the column %s", name),
                             "Covey does not keep it; nothing to do");
    } else if (i->export) {
        import_fail(i, at, "the column \"%s\" is not known; remove it, and the users that it locks", name);
    } else {
        import_widen(
            i, at, "the column \"%s\" is left out; if it locked users, delete them with covey passwd", name);
    }
}

/* A user that was handed over needs no memory here any longer. */
static void row_release(struct import *i, const struct import_block *mark)
{
    if (i->export && !i->failure)
        import_release(i, mark);
}

/* A running node reads the file a piece at a time; covey import has all of it. */
static struct bytes *text_more(const struct import *i, struct bytes *rest)
{
    if (i->export)
        i->export->more(i->export->ctx, rest);
    return rest;
}

/* ---- CSV ------------------------------------------------------------------------------------------ */

struct fields {
    char *v[COLUMNS_MAX];
    unsigned n;
    bool is_empty;
    bool is_open; /* the last quote is not closed */
    bool is_too_long;
};

/* One row. A field may stand in quotes, with "" for one and with line ends; spaces outside quotes are no part
 * of it. */
static void fields_split(struct import *i, struct bytes line, char separator, struct fields *f)
{
    char *out = import_keep(i, line.p, line.n);
    const char *p = (const char *)line.p, *end = p + line.n;
    *f = (struct fields){.is_empty = true};
    for (; p <= end && !f->is_too_long; p++) {
        char *start = out, *kept = out;
        while (p < end && *p == ' ')
            p++;
        bool is_quoted = p < end && *p == '"';
        for (p += is_quoted; p < end && (is_quoted || *p != separator); p++) {
            if (is_quoted && *p == '"' && (p + 1 == end || p[1] != '"')) {
                is_quoted = false;
                continue;
            }
            p += is_quoted && *p == '"';
            *out++ = *p;
            kept = is_quoted || *p != ' ' ? out : kept;
        }
        *kept = 0;
        out = kept + 1;
        f->is_empty &= !*start;
        f->is_open = is_quoted;
        f->is_too_long = f->n == COLUMNS_MAX;
        if (!f->is_too_long)
            f->v[f->n++] = start;
    }
}

static const char *column(const struct fields *header, const struct fields *row, const char *name)
{
    for (unsigned k = 0; k < header->n && k < row->n; k++)
        if (strcmp(header->v[k], name) == 0)
            return row->v[k];
    return NULL;
}

/* Is a line the header, with one of the separators that spreadsheets use? "User ID" is user_id. */
static bool header_read(struct import *i, struct bytes line, struct fields *header, char *separator)
{
    for (const char *c = ",;\t|"; *c; c++) {
        fields_split(i, line, *c, header);
        for (unsigned k = 0; k < header->n; k++)
            for (char *p = header->v[k]; *p; p++)
                *p = *p == ' ' || *p == '-' ? '_' : (char)tolower((uint8_t)*p);
        *separator = *c;
        if (header->n > 1 && column(header, header, "user_id"))
            return true;
    }
    return false;
}

static void row_take(struct import *i, struct import_place at, const struct fields *header,
                     const struct fields *row, const struct emqx_hash *hash)
{
    const char *salt = column(header, row, "salt");
    bool has_more = false;
    for (unsigned k = header->n; k < row->n; k++)
        has_more |= *row->v[k] != 0;
    if (row->is_too_long || has_more) { /* the line may have a password: do not print it */
        if (i->export)
            import_fail(
                i, at,
                "the line has more fields than the header; put quotes around a field that has the separator");
        else
            import_lose(i, at, "this line", "it has more fields than the header; correct it");
        return;
    }
    emqx_user_take(i, at,
                   &(struct emqx_user_row){.id = column(header, row, "user_id"),
                                           .hash = column(header, row, "password_hash"),
                                           .password = column(header, row, "password"),
                                           .salt = salt ? salt : "",
                                           .superuser = column(header, row, "is_superuser")},
                   hash);
}

static void csv_take(struct import *i, const char *file, struct bytes text, const struct emqx_hash *hash)
{
    struct fields header, row;
    struct text_lines lines = {.rest = text};
    struct bytes line;
    char separator = 0;
    bool has_header = false;
    while (!has_header && lines.number < TITLE_LINES_MAX && text_line_next(&lines, &line)) {
        has_header = header_read(i, line, &header, &separator);
        if (!has_header && line.n)
            import_leave_out(i, (struct import_place){file, lines.number}, "this line",
                             "it stands above the header");
    }
    if (!has_header ||
        (!column(&header, &header, "password") && !column(&header, &header, "password_hash"))) {
        import_fail(
            i, (struct import_place){file, has_header ? lines.number : 1},
            "a header is missing; begin the file with the line user_id,password_hash,salt,is_superuser "
            "or user_id,password%s",
            i->export ? "; or give a password file, whose lines are NAME:HASH" : "");
        return;
    }
    for (unsigned k = 0; k < header.n; k++)
        column_name(i, (struct import_place){file, lines.number}, header.v[k]);
    while (!i->failure && text_more(i, &lines.rest)->n && text_line_next(&lines, &line)) {
        const struct import_place at = {file, lines.number};
        const struct import_block *mark = i->blocks;
        struct bytes more;
        fields_split(i, line, separator, &row);
        while (row.is_open && lines.number - at.line < ROW_LINES_MAX && text_line_next(&lines, &more))
            fields_split(i, bytes_of(line.p, (size_t)(more.p + more.n - line.p)), separator, &row);
        if (row.is_open || (i->export && lines.rest.p - line.p >= USER_EXPORT_ROW_MAX)) {
            import_fail(i, at, row.is_open ? "a quote is not closed" : "a line has at most 256 kB");
            return;
        }
        if (!row.is_empty)
            row_take(i, at, &header, &row, hash);
        row_release(i, mark);
    }
}

/* ---- JSON ----------------------------------------------------------------------------------------- */

static void json_user_take(struct import *i, struct import_place at, json_t *o, const struct emqx_hash *hash)
{
    const struct import_block *mark = i->blocks;
    const char *salt = member(i, o, "salt");
    for (void *m = json_object_iter(o); m; m = json_object_iter_next(o, m))
        column_name(i, at, json_object_iter_key(m));
    emqx_user_take(i, at,
                   &(struct emqx_user_row){.id = member(i, o, "user_id"),
                                           .hash = member(i, o, "password_hash"),
                                           .password = member(i, o, "password"),
                                           .salt = salt ? salt : "",
                                           .superuser = member(i, o, "is_superuser")},
                   hash);
    row_release(i, mark);
}

static void json_list_take(struct import *i, const char *file, struct bytes text,
                           const struct emqx_hash *hash)
{
    struct json_list list = {.rest = text, .line = 1};
    json_t *user;
    while (!i->failure && (text_more(i, &list.rest), user = json_list_next(&list))) {
        json_user_take(i, (struct import_place){file, 0}, user, hash);
        json_decref(user);
    }
    if (list.is_malformed || text_more(i, &list.rest)->n)
        import_fail(i, (struct import_place){file, list.line}, "it is no list of users in JSON");
}

/* A list of users, or what `emqx_ctl data export` of version 4 writes, which needs e. */
static void json_take(struct import *i, struct emqx *e, const char *file, struct bytes text,
                      const struct emqx_hash *hash)
{
    json_error_t error;
    json_t *all = json_loadb((const char *)text.p, text.n, JSON_REJECT_DUPLICATES, &error);
    const struct import_place at = {file, !all && error.line > 0 ? (uint32_t)error.line : 0};
    bool is_of_4 = json_object_get(all, "version") || json_object_get(all, "auth_mnesia") ||
                   json_object_get(all, "auth_username");
    if (is_of_4 && !e)
        import_fail(i, at, "it is an export of EMQX 4, which has more than users; use covey import emqx");
    else if (is_of_4)
        for (void *m = json_object_iter(all); m; m = json_object_iter_next(all, m))
            emqx_data_export_take(e, at, json_object_iter_key(m), json_object_iter_value(m));
    else if (!json_is_array(all) && !e) /* the parser's text may quote a password */
        import_fail(i, at, "it is no list of users in JSON");
    else if (!json_is_array(all))
        import_fail(i, at, "it is no list of users in JSON%s%s", all ? "" : ": ", all ? "" : error.text);
    for (size_t n = 0; n < json_array_size(all) && !i->failure; n++)
        json_user_take(i, at, json_array_get(all, n), hash);
    json_decref(all);
}

static void file_take(struct import *i, struct emqx *e, const char *file, struct bytes text,
                      const struct emqx_hash *hash)
{
    struct bytes rest = text;
    while (rest.n && rest.p[0] <= ' ')
        rest = bytes_of(rest.p + 1, rest.n - 1);
    if (rest.n && rest.p[0] == '[' && i->export)
        json_list_take(i, file, text, hash);
    else if (rest.n && (rest.p[0] == '[' || rest.p[0] == '{'))
        json_take(i, e, file, text, hash);
    else if (rest.n)
        csv_take(i, file, text, hash);
}

static const char *export_text(void *ctx, const char *beside, const char *name, uint32_t *n, const char **why)
{
    const struct bytes *text = ctx;
    (void)beside, (void)name, (void)why;
    *n = text->n;
    return (const char *)text->p;
}

bool emqx_users_read(const struct user_export *from, struct file_fault *fault)
{
    struct bytes text = from->text;
    struct import i = {.read = export_text, .ctx = &text, .export = from};
    uint32_t n = 0;
    if (import_read(&i, (struct import_place){from->file, 0}, from->file, &n)) /* refuses what is no text */
        file_take(&i, NULL, from->file, text,
                  &(struct emqx_hash){.name = from->digest, .position = from->salt_position});
    bool is_good = !i.failure;
    if (!is_good)
        snprintf(fault->text, sizeof fault->text, "%s", i.failure);
    import_fini(&i);
    return is_good;
}

void emqx_users(struct emqx *e, const char *file, struct bytes text, const struct emqx_hash *hash)
{
    size_t users_n = e->i->users_n;
    e->i->has_users = true;
    file_take(e->i, e, file, text, hash);
    if (e->i->users_n == users_n)
        import_note_add(e->i, (struct import_place){file, 0}, "there are no users in this file");
}
