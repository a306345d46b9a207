/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_TEXTFILE_H
#define COVEY_BASE_TEXTFILE_H

/* Text files that people write: users, rules, keys. Their editors put things into them that are no part of
 * the text: a byte-order mark, the line ends of Windows, blanks behind a line. All of these files are read by
 * these functions, so that they are all forgiven the same. */

#include "proto/base/bytes.h"

#include <stdio.h>

/* Its mark, and a first character that has one byte: what begins so by chance, as a random key may, goes on
 * otherwise. */
static inline bool text_is_utf16(struct bytes t)
{
    static const uint8_t little[] = {0xff, 0xfe}, big[] = {0xfe, 0xff};

    return t.n >= 4 && t.n % 2 == 0 &&
           ((memcmp(t.p, little, 2) == 0 && t.p[2] && !t.p[3]) ||
            (memcmp(t.p, big, 2) == 0 && !t.p[2] && t.p[3]));
}

/* Takes a byte-order mark off the front. False: it is UTF-16, as PowerShell and Notepad write it, and no line
 * of it can be read. */
static inline bool text_begin(struct bytes *text)
{
    if (bytes_starts(*text, bytes_str("\xef\xbb\xbf")))
        *text = bytes_of(text->p + 3, text->n - 3);
    return !text_is_utf16(*text);
}

/* Start with {.rest = text}. */
struct text_lines {
    struct bytes rest;
    uint32_t number; /* of the line that came last, 1.. */
    bool is_cut;     /* it does not end with a newline: the file may not be whole */
};
/* The next line, without its end and the blanks before that; it may be empty. False: that was all. */
static inline bool text_line_next(struct text_lines *l, struct bytes *line)
{
    const uint8_t *newline = l->rest.n ? memchr(l->rest.p, '\n', l->rest.n) : NULL;
    uint32_t n = newline ? (uint32_t)(newline - l->rest.p) : l->rest.n;

    if (!l->rest.n)
        return false;
    *line = bytes_of(l->rest.p, n);
    while (line->n && memchr(" \t\r", line->p[line->n - 1], 3))
        line->n--;
    n += newline != NULL;
    l->rest = bytes_of(l->rest.p + n, l->rest.n - n);
    l->number++;
    l->is_cut = !newline;
    return true;
}

/* As text_line_next(), but it skips empty lines and comments. */
static inline bool text_entry_next(struct text_lines *l, struct bytes *line)
{
    while (text_line_next(l, line))
        if (line->n && line->p[0] != '#')
            return true;
    return false;
}

/* Why a file cannot be used, for people: "FILE:LINE: what". */
struct file_fault {
    char text[512];
};
/* line 0: it is about the whole file. f may be NULL. */
static inline void file_fault_set(struct file_fault *f, const char *file, uint32_t line, const char *what)
{
    if (f && line)
        snprintf(f->text, sizeof f->text, "%s:%u: %s", file, (unsigned)line, what);
    else if (f)
        snprintf(f->text, sizeof f->text, "%s: %s", file, what);
}

#endif
