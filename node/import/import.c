/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/import.h"

#include "node/import/mnesia.h"
#include "node/import/container/mounts.h"
#include "proto/base/mem.h"
#include "proto/base/textfile.h"

#include <arpa/inet.h>
#include <jansson.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

struct import_block {
    struct import_block *next;
    char bytes[];
};

char *import_keep(struct import *i, const void *p, size_t n)
{
    struct import_block *b = mem_alloc(sizeof *b + n + 1);
    b->next = i->blocks;
    i->blocks = b;
    if (n)
        memcpy(b->bytes, p, n);
    b->bytes[n] = 0;
    return b->bytes;
}

IMPORT_PRINTF(2, 0) static const char *keep_printed(struct import *i, const char *fmt, va_list ap)
{
    char buf[1024];
    va_list again;
    va_copy(again, ap);
    int n = vsnprintf(buf, sizeof buf, fmt, ap);
    char *out = import_keep(i, buf, n < (int)sizeof buf ? (size_t)n : 0);
    if (n >= (int)sizeof buf) {
        char *text = mem_alloc((size_t)n + 1);
        vsnprintf(text, (size_t)n + 1, fmt, again);
        out = import_keep(i, text, (size_t)n);
        free(text);
    }
    va_end(again);
    return out;
}

const char *import_text(struct import *i, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    const char *out = keep_printed(i, fmt, ap);
    va_end(ap);
    return out;
}

void import_release(struct import *i, const struct import_block *mark)
{
    while (i->blocks != mark) {
        struct import_block *b = i->blocks;
        i->blocks = b->next;
        free(b);
    }
}

void import_fini(struct import *i)
{
    import_release(i, NULL);
    free(i->settings);
    free(i->users);
    free(i->acl);
    json_decref(i->database);
    for (size_t n = 0; n < i->notes_n; n++)
        free(i->notes[n].lines);
    free(i->notes);
}

bool import_is_among(const char *word, const char *list)
{
    for (size_t n; *list; list += n + (list[n] == ' ')) {
        n = strcspn(list, " ");
        if (n && list[n - 1] == '*' ? strncmp(word, list, n - 1) == 0
                                    : strncmp(word, list, n) == 0 && word[n] == 0)
            return true;
    }
    return false;
}

bool import_has_ending(const char *name, const char *ending)
{
    size_t n = strlen(name), ending_n = strlen(ending);
    return n >= ending_n && strcasecmp(name + n - ending_n, ending) == 0;
}

bool import_has_line(struct bytes text, const char *start)
{
    struct text_lines lines = {.rest = text};
    for (struct bytes line; text_line_next(&lines, &line);)
        if (bytes_starts(line, bytes_str(start)))
            return true;
    return false;
}

bool import_is_address(struct import *i, struct bytes text)
{
    uint8_t address[16];
    char *copy = import_keep(i, text.p, text.n), *slash = strchr(copy, '/'), *end = NULL;
    unsigned long bits = slash ? strtoul(slash + 1, &end, 10) : 0;
    if (slash)
        *slash = 0;
    bool is_v4 = inet_pton(AF_INET, copy, address) == 1;
    return (is_v4 || inet_pton(AF_INET6, copy, address) == 1) &&
           (!slash || (slash[1] >= '0' && slash[1] <= '9' && !*end && bits <= (is_v4 ? 32 : 128)));
}

/* ---- notes ---------------------------------------------------------------------------------------- */

/* A group matches whatever its first line is. */
static struct import_note *note_find(const struct import *i, const struct import_note *like)
{
    for (size_t n = 0; n < i->notes_n; n++) {
        struct import_note *had = &i->notes[n];
        if (had->kind == like->kind && (had->names_n || had->place.line == like->place.line) &&
            strcmp(had->text, like->text) == 0 && strcmp(had->place.file, like->place.file) == 0)
            return had;
    }
    return NULL;
}

static struct import_note *note_new(struct import *i, struct import_note note)
{
    i->notes = mem_realloc(i->notes, (i->notes_n + 1) * sizeof *i->notes);
    i->notes[i->notes_n] = note;
    return &i->notes[i->notes_n++];
}

static void group_add(struct import *i, struct import_note note, const char *name)
{
    struct import_note *group = note_find(i, &note);
    unsigned known = 0;
    if (!group)
        group = note_new(i, note);
    while (known < group->names_n && strcmp(group->names[known], name) != 0)
        known++;
    if (known == IMPORT_NAMES_MAX)
        group->has_more_names = true;
    else if (known == group->names_n)
        group->names[group->names_n++] = name;
    if (note.place.line == group->place.line)
        return;
    if (group->lines_n % 256 == 0)
        group->lines = mem_realloc(group->lines, (group->lines_n + 256) * sizeof *group->lines);
    group->lines[group->lines_n++] = note.place.line;
}

/* A file that several listeners name is read several times, and gets each note once. */
static void note_add(struct import *i, struct import_note note)
{
    if (i->notes_n >= IMPORT_NOTES_MAX) {
        note.text = note.kind == IMPORT_NOTES_BREAKING
                        ? "there are too many notes to say all that will not work"
                    : note.kind == IMPORT_NOTES_WIDENING
                        ? "there are too many notes; correct the others, and import again"
                        : "there are too many notes to print them all";
        group_add(i, note, "the reason for this line");
    } else if (!note_find(i, &note)) {
        note_new(i, note);
    }
}

void import_note_add(struct import *i, struct import_place place, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    note_add(i, (struct import_note){.place = place, .text = keep_printed(i, fmt, ap)});
    va_end(ap);
}

void import_remind(struct import *i, struct import_place place, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    note_add(i, (struct import_note){
                    .place = place, .text = keep_printed(i, fmt, ap), .kind = IMPORT_NOTES_REMINDING});
    va_end(ap);
}

void import_widen(struct import *i, struct import_place place, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    note_add(i, (struct import_note){
                    .place = place, .text = keep_printed(i, fmt, ap), .kind = IMPORT_NOTES_WIDENING});
    va_end(ap);
}

void import_break(struct import *i, struct import_place place, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    note_add(i, (struct import_note){
                    .place = place, .text = keep_printed(i, fmt, ap), .kind = IMPORT_NOTES_BREAKING});
    va_end(ap);
}

void import_leave_out(struct import *i, struct import_place place, const char *name, const char *why)
{
    group_add(i, (struct import_note){.place = place, .text = why}, name);
}

void import_lose(struct import *i, struct import_place place, const char *name, const char *why)
{
    group_add(i, (struct import_note){.place = place, .text = why, .kind = IMPORT_NOTES_BREAKING}, name);
}

void import_doubt(struct import *i, struct import_place place, const char *name)
{
    static const char why[] = "the importer does not understand it, and it may have kept clients out; "
                              "anonymous clients are refused now; check what it did for the others, then "
                              "remove it and import again";
    i->is_in_doubt = true;
    group_add(i, (struct import_note){.place = place, .text = why, .kind = IMPORT_NOTES_WIDENING}, name);
}

bool import_is_blank(struct bytes text)
{
    for (uint32_t n = 0; n < text.n; n++)
        if (text.p[n] > ' ')
            return false;
    return true;
}

bool import_fail(struct import *i, struct import_place place, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    const char *what = keep_printed(i, fmt, ap);
    va_end(ap);
    if (i->failure)
        return false;
    i->failure = place.line ? import_text(i, "%s:%u: %s", place.file, (unsigned)place.line, what)
                            : import_text(i, "%s: %s", place.file, what);
    return false;
}

/* gzip, zip or tar */
static bool is_archive(struct bytes text)
{
    return bytes_starts(text, bytes_str("\x1f\x8b")) || bytes_starts(text, bytes_str("PK\x03\x04")) ||
           (text.n > 262 && memcmp(text.p + 257, "ustar", 5) == 0 && text.p[99] == 0);
}

static bool is_of_vernemq(struct bytes text)
{
    struct text_lines lines = {.rest = text};
    for (struct bytes line; text_line_next(&lines, &line);)
        if (bytes_starts(line, bytes_str("plugins.vmq_")) || bytes_starts(line, bytes_str("vmq_acl.")) ||
            bytes_starts(line, bytes_str("vmq_passwd.")) || bytes_starts(line, bytes_str("vmq_diversity.")) ||
            bytes_starts(line, bytes_str("distributed_cookie")) ||
            bytes_starts(line, bytes_str("DOCKER_VERNEMQ_")))
            return true;
    return false;
}

bool import_is_foreign(struct import *i, const char *file, struct bytes text)
{
    const char *slash = strrchr(file, '/');
    return (is_of_vernemq(text) || strcmp(slash ? slash + 1 : file, "vernemq.conf") == 0) &&
           !import_fail(i, (struct import_place){file, 0},
                        "is a file of VerneMQ; the importer knows only Mosquitto and EMQX");
}

const char *import_read_any(struct import *i, struct import_place place, const char *name, uint32_t *n)
{
    const char *why = "too many files", *text = NULL;
    const struct import_mount *mount = import_mount_find(i, name);
    if (i->files_n++ < IMPORT_FILES_MAX)
        text = mount && mount->text ? mount->text : i->read(i->ctx, place.file, name, n, &why);
    if (text && mount && mount->text)
        *n = (uint32_t)strlen(text);
    if (!text)
        import_fail(i, place, "%s: %s", name, why);
    else if (mnesia_is_backup(bytes_of(text, *n)))
        return text;
    else if (is_archive(bytes_of(text, *n)))
        import_fail(i, (struct import_place){name, 0},
                    "is an archive; unpack it, and give the folder that it makes");
    else if (*n && memchr(text, 0, *n))
        import_fail(i, (struct import_place){name, 0}, "is no text file: it has NUL bytes");
    else if (*n && memchr(text, '\r', *n) &&
             !memchr(text, '\n', *n)) /* the file would be one line, or one comment */
        import_fail(i, place, "%s: its lines end with a carriage return alone: save it with other line ends",
                    name);
    return i->failure ? NULL : text;
}

const char *import_read(struct import *i, struct import_place place, const char *name, uint32_t *n)
{
    const char *text = import_read_any(i, place, name, n);
    if (text && mnesia_is_backup(bytes_of(text, *n)))
        import_fail(i, (struct import_place){name, 0}, "is a table of EMQX; give it to covey import emqx");
    return i->failure ? NULL : text;
}

/* ---- settings ------------------------------------------------------------------------------------- */

static struct import_setting *setting_at(struct import *i, const char *key)
{
    for (size_t n = 0; n < i->settings_n; n++)
        if (strcmp(i->settings[n].key, key) == 0)
            return &i->settings[n];
    i->settings = mem_realloc(i->settings, (i->settings_n + 1) * sizeof *i->settings);
    struct import_setting *s = &i->settings[i->settings_n++];
    *s = (struct import_setting){import_keep(i, key, strlen(key)), "", false, false};
    return s;
}

void import_set(struct import *i, const char *key, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    const char *value = keep_printed(i, fmt, ap);
    va_end(ap);
    setting_at(i, key)->value = value;
}

void import_set_map(struct import *i, const char *key, const char *json)
{
    struct import_setting *s = setting_at(i, key);
    s->value = import_text(i, "%s", json);
    s->is_map = true;
}

void import_add(struct import *i, const char *key, const char *element)
{
    struct import_setting *s = setting_at(i, key);
    s->value = s->is_list ? import_text(i, "%s\n%s", s->value, element) : import_text(i, "%s", element);
    s->is_list = true;
}

const char *import_get(const struct import *i, const char *key)
{
    for (size_t n = 0; n < i->settings_n; n++)
        if (strcmp(i->settings[n].key, key) == 0)
            return i->settings[n].value;
    return NULL;
}

/* ---- users ---------------------------------------------------------------------------------------- */

struct import_user *import_user_add(struct import *i, struct import_place place, struct bytes name)
{
    if (i->users_n % 1024 == 0)
        i->users = mem_realloc(i->users, (i->users_n + 1024) * sizeof *i->users);
    struct import_user *u = &i->users[i->users_n++];
    *u = (struct import_user){.name = name, .place = place, .number = i->users_n, .file = i->users_file};
    return u;
}

const char *import_pbkdf2(struct import *i, const char *mac, const char *iterations, struct bytes salt,
                          const char *hex_key)
{
    uint8_t key[PWDIGEST_N_MAX];
    char salt_text[4 * PWDIGEST_SALT_MAX], key_text[4 * PWDIGEST_N_MAX];
    size_t n;
    if (!mac || !iterations || salt.n > PWDIGEST_SALT_MAX ||
        sodium_hex2bin(key, sizeof key, hex_key, strlen(hex_key), NULL, &n, NULL) != 0)
        return "";
    sodium_bin2base64(salt_text, sizeof salt_text, salt.p, salt.n, sodium_base64_VARIANT_ORIGINAL);
    sodium_bin2base64(key_text, sizeof key_text, key, n, sodium_base64_VARIANT_ORIGINAL);
    return import_text(i, "$pbkdf2-%s$%s$%s$%s", mac, iterations, salt_text, key_text);
}

static int user_cmp(const void *a, const void *b)
{
    const struct import_user *x = a, *y = b;
    int d = bytes_cmp(x->name, y->name);
    if (x->file != y->file)
        return x->file < y->file ? -1 : 1;
    return d ? d : (x->number > y->number) - (x->number < y->number);
}

static int number_cmp(const void *a, const void *b)
{
    const struct import_user *x = a, *y = b;
    return (x->number > y->number) - (x->number < y->number);
}

void import_users_settle(struct import *i)
{
    if (!i->users_n)
        return;
    qsort(i->users, i->users_n, sizeof *i->users, user_cmp);
    for (size_t n = 1; n < i->users_n; n++) {
        struct import_user *u = &i->users[n - 1];
        if (u->is_gone || u->file != u[1].file || !bytes_eq(u->name, u[1].name))
            continue;
        u->is_gone = true;
        import_leave_out(i, u->place, import_text(i, "the user \"%.*s\"", (int)u->name.n, u->name.p),
                         IMPORT_REPLACED);
    }
    qsort(i->users, i->users_n, sizeof *i->users, number_cmp);
}
