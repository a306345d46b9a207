/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_LISTINGS_H
#define COVEY_APP_CLI_LISTINGS_H

/* The listings of `covey ctl` that have tables and JSON, and where their rows come from. */

#include <stdbool.h>
#include <stddef.h>

enum listing_source {
    LISTING_PAGES,   /* a paged call of the HTTP API, which sorts and searches */
    LISTING_ARRAY,   /* a call of the HTTP API that returns all rows, or one object */
    LISTING_FIGURES, /* a call, or without a path the command: one object and one column for each node */
    LISTING_COMMAND, /* the command itself, with COMMAND_JSON */
};
enum listing_flags {
    LISTING_ON_REQUEST = 1,    /* without an option, a terminal gets the node's own text too */
    LISTING_ALWAYS = 2,        /* the node has no text of its own: a pipe gets the table too */
    LISTING_WITH_ARGUMENT = 4, /* the word behind the command is its argument, whatever it looks like */
    LISTING_OF_ONE = 8,        /* fails without a row */
};

struct ctl_listing {
    const char *group, *verb; /* verb NULL: none */
    enum listing_source source;
    const char *path;     /* "{}" stands for the argument */
    const char *columns;  /* of the table, with blanks between them */
    const char *fields;   /* instead, without an option: one of these a line; NULL: the table */
    const char *argument; /* the query parameter that the command's argument gives; NULL: it has none */
    const char *fixed;    /* NAME=VALUE; NULL: none */
    const char
        *newest_by; /* without --sort, this field sorts, and the latest row is first; NULL: none does */
    unsigned flags;
};

/* Returns the listing that the words begin with, or NULL. */
const struct ctl_listing *ctl_listing_find(const char *const *words, size_t n);

#endif
