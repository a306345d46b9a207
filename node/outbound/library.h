/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_OUTBOUND_LIBRARY_H
#define COVEY_OUTBOUND_LIBRARY_H

/* Loads a client library with dlopen() when a connector first needs it, so that Covey runs without the
 * library. The library's functions become members of a struct, with the types that its header declares:
 *
 *     #define FUNCTIONS(X) X(mysql_init) X(mysql_close)
 *     static struct { FUNCTIONS(LIBRARY_FIELD) } lib;
 *     static const char *const names[] = {FUNCTIONS(LIBRARY_NAME)};
 *     static struct library mysql = LIBRARY("libmariadb.so.3", "libmariadb3", names, lib);
 *
 * lib.mysql_init() may be called once library_load() has returned true. */

#include "node/outbound/outbound.h"

#define LIBRARY_FIELD(f)                       typeof(f) *f;
#define LIBRARY_NAME(f)                        #f,
#define LIBRARY(file_, package_, names_, lib_) LIBRARY_OR(file_, NULL, package_, names_, lib_)
#define LIBRARY_OR(file_, other_files_, package_, names_, lib_)                           \
    {                                                                                     \
        .file = file_, .other_files = other_files_, .package = package_, .names = names_, \
        .n = sizeof names_ / sizeof names_[0], .functions = &(lib_),                      \
    }

struct library {
    const char *file, *package;     /* the soname, and the Debian package that has it */
    const char *const *other_files; /* sonames of compatible versions; ends with NULL, and may be NULL */
    const char *const *names;
    size_t n;
    void *functions;
    bool is_loaded;
};
/* Loads the library unless it is loaded. Thread-safe. On failure returns false and fills `error`. */
bool library_load(struct library *l, char error[CONNECTOR_ERROR_MAX]);

#endif
