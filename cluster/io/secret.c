/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/io/secret.h"

#include "proto/base/check.h"
#include "proto/base/textfile.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* ---- keys from text -------------------------------------------------------------------------------- */

static void derive(uint8_t *out, size_t n, const char *label, const uint8_t root[SECRET_KEY_N])
{
    uint8_t full[SECRET_KEY_N];

    crypto_generichash(full, sizeof full, (const uint8_t *)label, strlen(label), root, SECRET_KEY_N);
    memcpy(out, full, n);
    sodium_memzero(full, sizeof full);
}

static void key_make(struct secret_key *k, struct bytes text, const char *domain)
{
    uint8_t root[SECRET_KEY_N];

    crypto_generichash(root, sizeof root, text.p, text.n, (const uint8_t *)domain, strlen(domain));
    derive(k->id, sizeof k->id, "covey key id", root);
    derive(k->link, sizeof k->link, "covey link", root);
    derive(k->datagram, sizeof k->datagram, "covey datagram", root);
    derive(k->first, sizeof k->first, "covey first password", root);
    sodium_memzero(root, sizeof root);
}

static bool key_line_next(struct text_lines *lines, struct bytes *key)
{
    while (text_line_next(lines, key)) {
        while (key->n && (key->p[0] == ' ' || key->p[0] == '\t'))
            *key = bytes_of(key->p + 1, key->n - 1);
        if (key->n && key->p[0] != '#')
            return true;
    }
    return false;
}

enum err secret_parse(struct secret *out, struct bytes text, unsigned *line)
{
    struct secret s = {0};
    struct text_lines lines = {.rest = text};
    struct bytes key;

    *line = 0;
    if (!text_begin(&lines.rest))
        return ERR_INVALID;
    while (key_line_next(&lines, &key)) {
        *line = lines.number;
        if (key.n < SECRET_CHARS_MIN || s.n == SECRET_KEYS_MAX) {
            secret_fini(&s);
            return ERR_INVALID;
        }
        key_make(&s.keys[s.n++], key, "covey secret file");
    }
    *line = lines.number;
    if (s.n == 0)
        return ERR_INVALID;
    *out = s;
    secret_fini(&s);
    return OK;
}

void secret_from_name(struct secret *out, const char *cluster)
{
    *out = (struct secret){.n = 1};
    key_make(&out->keys[0], bytes_str(cluster), "covey no secret");
}

void secret_fini(struct secret *s)
{
    sodium_memzero(s, sizeof *s);
}

const struct secret_key *secret_find(const struct secret *s, const uint8_t id[SECRET_ID_N])
{
    for (uint32_t i = 0; i < s->n; i++)
        if (memcmp(s->keys[i].id, id, SECRET_ID_N) == 0)
            return &s->keys[i];
    return NULL;
}

/* ---- the file -------------------------------------------------------------------------------------- */

static struct secret_mark mark_of(const struct stat *st)
{
    return (struct secret_mark){st->st_dev, st->st_ino, st->st_size, st->st_mtim, st->st_ctim};
}

static bool time_eq(struct timespec a, struct timespec b)
{
    return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

bool secret_has_changed(const char *path, const struct secret_mark *mark)
{
    struct stat st;
    struct secret_mark now = {0};

    if (stat(path, &st) == 0)
        now = mark_of(&st);
    return now.dev != mark->dev || now.ino != mark->ino || now.size != mark->size ||
           !time_eq(now.mtime, mark->mtime) || !time_eq(now.ctime, mark->ctime);
}

/* Who wants to know why it cannot be used: the log, or somebody who asks; either may be NULL. */
struct asker {
    const char *path;
    struct log_sink *log;
    struct file_fault *fault;
    struct secret_text *text; /* gets the first key of a good file; may be NULL */
};

static enum err unreadable(const struct asker *a, int error)
{
    LOG(a->log, LOG_ERROR, "cluster secret_unreadable file=%s error=\"%s\"", a->path, strerror(error));
    file_fault_set(a->fault, a->path, 0, strerror(error));
    return error == ENOENT ? ERR_NOTFOUND : ERR_DENIED;
}

static enum err exposed(const struct asker *a, unsigned mode)
{
    LOG(a->log, LOG_ERROR,
        "cluster secret_exposed file=%s mode=%04o hint=\"a regular file that only its owner may read: chmod "
        "600\"",
        a->path, mode);
    file_fault_set(a->fault, a->path, 0, "must be a regular file that only its owner may read: chmod 600");
    return ERR_DENIED;
}

static enum err parse_told(struct secret *out, const struct asker *a, struct bytes text)
{
    char wanted[80];
    unsigned line;
    enum err e = secret_parse(out, text, &line);

    if (e == OK)
        return OK;
    snprintf(wanted, sizeof wanted, "1 to %d lines of at least %d characters, in UTF-8", SECRET_KEYS_MAX,
             SECRET_CHARS_MIN);
    LOG(a->log, LOG_ERROR, "cluster secret_malformed file=%s line=%u expected=\"%s\"", a->path, line, wanted);
    file_fault_set(a->fault, a->path, line, wanted);
    return e;
}

/* A good file is shorter than `out`, so the line end fits. */
static void first_line_copy(struct secret_text *out, struct bytes text)
{
    struct text_lines lines = {.rest = text};
    struct bytes key;

    CHECK(text_begin(&lines.rest) && key_line_next(&lines, &key));
    *bytes_put(out->b, key) = '\n';
    out->n = key.n + 1;
}

static enum err load_open(struct secret *out, const struct asker *a, int fd, struct secret_mark *mark)
{
    uint8_t text[SECRET_FILE_BYTES_MAX];
    struct stat st;
    ssize_t n;
    enum err e;

    if (fstat(fd, &st) != 0)
        return unreadable(a, errno);
    *mark = mark_of(&st);
    if (!S_ISREG(st.st_mode) || st.st_mode & 077)
        return exposed(a, st.st_mode & 07777u);
    n = read(fd, text, sizeof text);
    if (n < 0)
        return unreadable(a, errno);
    if (n == sizeof text) /* and perhaps more: no key of that length was meant */
        n = 0;
    e = parse_told(out, a, bytes_of(text, (size_t)n));
    if (e == OK && a->text)
        first_line_copy(a->text, bytes_of(text, (size_t)n));
    sodium_memzero(text, sizeof text);
    return e;
}

static enum err load(struct secret *out, const struct asker *a, struct secret_mark *mark)
{
    int fd = open(a->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    enum err e;

    *mark = (struct secret_mark){0};
    if (fd < 0)
        return unreadable(a, errno);
    e = load_open(out, a, fd, mark);
    close(fd);
    return e;
}

enum err secret_load(struct secret *out, const char *path, struct secret_mark *mark, struct log_sink *log)
{
    struct secret_mark unused;

    return load(out, &(struct asker){.path = path, .log = log}, mark ? mark : &unused);
}

enum err secret_of_node(struct secret *out, const char *path, const char *cluster, struct log_sink *log)
{
    if (path && *path)
        return secret_load(out, path, NULL, log);
    secret_from_name(out, cluster ? cluster : "");
    return OK;
}

enum err secret_first_line_load(struct secret_text *out, const char *path, const uint8_t id[SECRET_ID_N],
                                struct log_sink *log)
{
    struct secret_mark unused;
    struct secret s;
    enum err e = load(&s, &(struct asker){.path = path, .log = log, .text = out}, &unused);

    if (e == OK && memcmp(s.keys[0].id, id, SECRET_ID_N) != 0) {
        sodium_memzero(out, sizeof *out);
        e = ERR_NOTFOUND;
    }
    secret_fini(&s);
    return e;
}

bool secret_judge(const char *path, struct file_fault *fault)
{
    struct secret_mark unused;
    struct secret s;
    bool is_good = load(&s, &(struct asker){.path = path, .fault = fault}, &unused) == OK;

    if (is_good)
        secret_fini(&s);
    return is_good;
}
