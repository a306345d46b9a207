/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_TERMS_H
#define COVEY_IMPORT_TERMS_H

/* Terms of Erlang, as acl.conf of EMQX has them: {allow, {user, "screen"}, subscribe, ["press/#"]}. */

#include "node/import/import.h"

enum term_kind { TERM_ATOM, TERM_STRING, TERM_TUPLE, TERM_LIST };

struct term {
    enum term_kind kind;
    struct bytes text;  /* set for atoms, numbers and strings */
    struct term *first; /* set for tuples and lists */
    struct term *next;  /* beside it */
    struct import_place at;
};

/* The next one that ends with a full stop; NULL: that was all, or i->failure. Start with at->line 1. */
struct term *term_next(struct import *i, struct bytes *text, struct import_place *at);
bool term_is(const struct term *t, const char *atom); /* t may be NULL */
/* The n-th member from 0 on; NULL: it has no so many. */
const struct term *term_member(const struct term *t, unsigned n);

#endif
