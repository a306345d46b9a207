/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IMPORT_HOCON_H
#define COVEY_IMPORT_HOCON_H

/* The configuration of EMQX as a flat list of paths and values: HOCON, as version 5 has it, or lines
 * NAME = VALUE, as version 4 has them. The elements of a list of objects are numbered from 1, as EMQX numbers
 * them in variables: authentication.1.mechanism.
 *
 * Later values replace earlier ones, a list as a whole; each replaced line is named. */

#include "node/import/import.h"

#include <jansson.h>

struct hocon_item {
    const char *path;
    const char *name;  /* the path as the file has it */
    const char *value; /* a list has one element a line */
    struct import_place at;
    json_int_t serial; /* grows with each item that is added */
    bool is_list;
    bool is_quoted;
    bool is_unsure; /* the value refers to a variable or to another setting */
    bool is_done;   /* carried over or named */
};

struct hocon {
    struct import *i;
    struct hocon_item *v;
    size_t n;
    json_t *index; /* for each path: the sorted serials of the items that are or were at and below it */
    json_int_t serial;
};

void hocon_init(struct hocon *h, struct import *i);
/* Adds what a file and those that it includes say. False: the import has failed. */
bool hocon_read(struct hocon *h, const char *file, struct bytes text);
/* Adds an object or a list, given as text, under a path. */
bool hocon_read_value(struct hocon *h, struct import_place at, const char *path, struct bytes text);
/* Adds one value; item.name is filled in. */
void hocon_put(struct hocon *h, struct hocon_item item);
/* Adds a text that the importer has made of the line `at`. */
void hocon_put_text(struct hocon *h, struct import_place at, const char *path, const char *value);
/* Gives an item another path, which lives as long as the import. */
void hocon_move(struct hocon *h, struct hocon_item *item, const char *path);
void hocon_fini(struct hocon *h);

/* The next item at or below a path, in their order; NULL: there is none. *at begins as 0. */
struct hocon_item *hocon_next(const struct hocon *h, const char *path, size_t *at);
#define hocon_each(item, h, path)                         \
    for (size_t at_ = 0; at_ != SIZE_MAX; at_ = SIZE_MAX) \
        for (struct hocon_item * item; (item = hocon_next(h, path, &at_));)

/* The item "UNDER.NAME", or NAME if under is ""; NULL: there is none. */
struct hocon_item *hocon_find(const struct hocon *h, const char *under, const char *name);
/* As hocon_find(), for a caller that carries the item over or names it. */
const struct hocon_item *hocon_take(struct hocon *h, const char *under, const char *name);
/* The value that hocon_take() finds, or def. */
const char *hocon_take_value(struct hocon *h, const char *under, const char *name, const char *def);
/* Takes all items at and below a path. */
void hocon_take_all(struct hocon *h, const char *path);
/* The items at and below a path that are not done, as a new JSON value; NULL: there are none. */
json_t *hocon_json(const struct hocon *h, const char *path);
/* The first item at or below a path; NULL: there is none. */
struct hocon_item *hocon_first(const struct hocon *h, const char *path);
bool hocon_is_within(const char *path, const char *section);
/* The paths one level below a path, numbers in their order; NULL ends them. They live as long as the import.
 */
const char *const *hocon_members(const struct hocon *h, const char *path);
/* Names all items at and below a path that are not done, as import_leave_out() does. */
void hocon_leave_out(struct hocon *h, const char *path, const char *name, const char *why);
/* The same, as import_lose() does. */
void hocon_lose(struct hocon *h, const char *path, const char *name, const char *why);

#endif
