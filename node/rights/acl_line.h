/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RIGHTS_ACL_LINE_H
#define COVEY_RIGHTS_ACL_LINE_H

/* Reads one line of an ACL, for acl_parse.c. A function that returns false has filled p->fault. */

#include "node/rights/acl_i.h"

enum { WORDS_MAX = 10 };

struct parser {
    struct acl *acl;
    struct acl_fault *fault;
    struct acl_reuse *reuse; /* may be NULL */
    uint32_t line;
    uint32_t cap, trimmed_cap;
    bool is_made; /* the lines are not those of the file */
    bool is_after_file;
    bool has_database_line;
    uint32_t database_at;  /* the number of rules before that line */
    struct bytes source;   /* of the next rules; n 0: the client's token */
    uint32_t source_first; /* the number of its first rule */
    uint64_t of_words;     /* a hash of the file's lines so far */
    char *free;            /* in acl->unquoted: never more than the text has */
};

static inline bool is_blank(uint8_t c)
{
    return c == ' ' || c == '\t';
}

static inline bool is(struct bytes word, const char *text)
{
    return bytes_eq(word, bytes_str(text));
}

/* Reports a fault about `word`, which may be empty. Returns false. */
bool acl_fail(struct parser *p, struct bytes word, const char *what);
/* Fills words with those of the line; *n: how many. */
bool acl_words_split(struct parser *p, struct bytes line, struct bytes words[WORDS_MAX], uint32_t *n);
bool acl_rule_parse(struct parser *p, struct acl_rule *r, const struct bytes *words, uint32_t n);

#endif
