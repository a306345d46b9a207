/* SPDX-License-Identifier: Apache-2.0 */
#include "node/users/user_list.h"

#include "node/auth/users.h"
#include "node/file/filetext.h"
#include "node/io/devices/registry.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

enum { WINDOW_BYTES = 2 * USER_EXPORT_ROW_MAX };

struct reading {
    const struct user_list *list;
    int fd;             /* -1: the text is in memory */
    struct bytes left;  /* the unread part of that text */
    bool is_at_end;     /* the window has the last byte of the file */
    const char *broken; /* why the file was not read to its end; NULL: it was, so far */
    uint32_t users;
    uint8_t window[WINDOW_BYTES + 1]; /* and a line end */
};

static bool fail(struct text *why, const char *file, uint32_t line, const char *what)
{
    struct file_fault fault;
    file_fault_set(&fault, file, line, what);
    text_add(why, fault.text);
    return false;
}

static ssize_t piece_read(struct reading *r, uint8_t *to, size_t room)
{
    if (r->fd >= 0)
        return read(r->fd, to, room);
    const uint32_t n = r->left.n < room ? r->left.n : (uint32_t)room;
    bytes_put(to, bytes_of(r->left.p, n));
    r->left = bytes_of(r->left.p + n, r->left.n - n);
    return n;
}

static void window_fill(void *ctx, struct bytes *rest)
{
    struct reading *r = ctx;
    size_t n = rest->n;
    if (r->is_at_end || n >= USER_EXPORT_ROW_MAX)
        return;
    const bool is_first = !rest->p;
    if (n)
        memmove(r->window, rest->p, n);
    while (n < WINDOW_BYTES && !r->is_at_end) {
        ssize_t got = piece_read(r, r->window + n, WINDOW_BYTES - n);
        if (got < 0 && errno != EINTR)
            r->broken = filetext_why(ERR_IO);
        n += got > 0 ? (size_t)got : 0;
        r->is_at_end = got == 0 || r->broken;
    }
    if (!is_first && memchr(r->window, 0, n)) /* the readers say more about the first window */
        r->broken = "is no text file: it has NUL bytes";
    r->is_at_end |= r->broken != NULL;
    *rest = bytes_of(r->window, r->broken ? 0 : n);
}

static const char *user_take(void *ctx, const struct exported_user *u)
{
    struct reading *r = ctx;
    if (u->name.n > REGISTRY_NAME_MAX)
        return "a name has at most 256 bytes";
    if (r->users++ == REGISTRY_RECORDS_MAX)
        return "a cluster has at most 1,000,000 users of devices";
    return r->list->take(r->list->ctx, u);
}

/* ---- password files ------------------------------------------------------------------------------- */

/* The first line that is no comment has a hash behind a colon, or there is no such line. */
static bool is_password_file(struct bytes text)
{
    struct text_lines lines = {.rest = text};
    struct bytes line;
    while (text_line_next(&lines, &line))
        if (line.n && line.p[0] != '#')
            return memmem(line.p, line.n, ":$", 2) != NULL;
    return true;
}

/* lines_n: how many lines of the file come before these. */
static bool lines_read(struct reading *r, struct bytes lines, uint32_t lines_n, struct text *why)
{
    struct users users;
    struct users_fault fault;
    bool is_good = true;
    if (!users_parse(&users, lines, &fault))
        return fail(why, r->list->file, lines_n + fault.line, fault.what);
    for (const struct user *u = users.v; is_good && u < users.v + users.n; u++) {
        const struct exported_user user = {.name = u->name, .hash = u->hash, .line = lines_n + u->line};
        const char *what = user_take(r, &user);
        is_good = !what || fail(why, r->list->file, user.line, what);
    }
    users_fini(&users);
    return is_good;
}

/* Nobody is writing a file that is being imported, so its last line needs no line end. */
static bool password_file_read(struct reading *r, struct bytes rest, struct text *why)
{
    for (uint32_t lines_n = 0; rest.n; window_fill(r, &rest)) {
        if (r->is_at_end && rest.p[rest.n - 1] != '\n')
            r->window[rest.p - r->window + rest.n++] = '\n';
        const uint8_t *last = memrchr(rest.p, '\n', rest.n);
        if (!last)
            return fail(why, r->list->file, lines_n + 1, "a line has at most 256 kB");
        const struct bytes lines = bytes_of(rest.p, (size_t)(last + 1 - rest.p));
        if (!lines_read(r, lines, lines_n, why))
            return false;
        for (uint32_t i = 0; i < lines.n; i++)
            lines_n += lines.p[i] == '\n';
        rest = bytes_of(last + 1, rest.n - lines.n);
    }
    return true;
}

/* ---- CSV and JSON --------------------------------------------------------------------------------- */

static bool export_read(struct reading *r, struct bytes text, struct text *why)
{
    const struct user_list *l = r->list;
    const char *hash = l->hash ? l->hash : "", *dash = strchr(hash, '-');
    struct file_fault fault;
    char digest[16];
    snprintf(digest, sizeof digest, "%.*s", (int)strcspn(hash, "-"), hash);
    if (l->read_export(
            &(struct user_export){l->file, text, window_fill, digest, dash ? dash + 1 : "", user_take, r},
            &fault))
        return r->users || r->broken || fail(why, l->file, 0, "there are no users in this file");
    if (!r->broken)
        text_add(why, fault.text);
    return false;
}

/* ---- the list ------------------------------------------------------------------------------------- */

static bool is_known_hash(const char *hash)
{
    char word[32];
    return snprintf(word, sizeof word, "|%s|", hash) < (int)sizeof word && !strchr(hash, '|') &&
           strstr("|" USER_LIST_HASHES "|", word);
}

static bool is_blank_file(struct bytes text)
{
    while (text.n && text.p[text.n - 1] <= ' ')
        text.n--;
    return !text.n;
}

static bool text_read(struct reading *r, struct text *why)
{
    struct bytes text = {0};
    window_fill(r, &text);
    if (!text_begin(&text))
        return fail(why, r->list->file, 0, filetext_why(ERR_CORRUPT));
    if (r->is_at_end && !r->broken && is_blank_file(text))
        return fail(why, r->list->file, 0, "there are no users in this file");
    bool is_good = is_password_file(text) ? password_file_read(r, text, why) : export_read(r, text, why);
    return r->broken ? fail(why, r->list->file, 0, r->broken) : is_good;
}

bool user_list_read(const struct user_list *l, struct text *why)
{
    struct stat st;
    int fd = -1;
    if (l->hash && !is_known_hash(l->hash)) {
        text_add(why, "The kind of hash is one of " USER_LIST_HASHES ".");
        return false;
    }
    enum err e = l->text.p ? OK : filetext_open(&fd, &st, l->file, USERS_FILE_BYTES_MAX);
    if (e != OK)
        return fail(why, l->file, 0, filetext_why(e));
    struct reading *r = mem_zalloc(sizeof *r);
    r->list = l;
    r->fd = fd;
    r->left = l->text;
    bool is_good = text_read(r, why);
    sodium_memzero(r, sizeof *r); /* the window may have passwords */
    free(r);
    if (fd >= 0)
        close(fd);
    return is_good;
}
