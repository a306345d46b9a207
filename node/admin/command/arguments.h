/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COMMAND_ARGUMENTS_H
#define COVEY_ADMIN_COMMAND_ARGUMENTS_H

/* The parser of `covey ctl`, which the command line and the node both use. It does no I/O. A command's usage
 * text is its grammar: "<name> [<file>] [--flag] [--option VALUE]". See docs/internals/commands.md. */

#include "node/admin/kit/text.h"

enum { GRAMMAR_VALUES_MAX = 8, GRAMMAR_OPTIONS_MAX = 24, OPTION_NAME_MAX = 24, ARGUMENTS_MAX = 64 };

struct grammar_value {
    struct bytes name; /* "<name>", or keywords such as "on|off" */
    bool is_required;  /* once the value before it is given */
    bool is_bracketed;
    bool is_literal; /* a script's word in this place is the value, even if an option has that name */
    bool is_file;
};

struct grammar_option {
    char name[OPTION_NAME_MAX];
    bool takes_value;
};

struct grammar {
    uint32_t words_min; /* set before grammar_add() */
    struct grammar_value values[GRAMMAR_VALUES_MAX];
    struct grammar_option options[GRAMMAR_OPTIONS_MAX];
    uint32_t values_n, options_n;
    bool is_variadic;       /* the last value ends in "..." */
    bool has_options_first; /* nodes of earlier releases want the order of the usage */
};

/* Adds the values and options of a usage text, which must outlive the grammar. */
void grammar_add(struct grammar *g, const char *usage);
const struct grammar_option *grammar_option_find(const struct grammar *g, struct bytes name);

enum arguments_source {
    ARGUMENTS_OF_PERSON, /* unknown options and misplaced keywords are refused */
    ARGUMENTS_OF_SCRIPT, /* a value may begin with a dash */
    ARGUMENTS_OF_SOCKET, /* as from a script, but "--" and "--help" are values too */
};

enum arguments_fault {
    ARGUMENTS_OK,
    ARGUMENTS_MISSING,        /* `wanted` is missing */
    ARGUMENTS_EXTRA,          /* `word` is one too many */
    ARGUMENTS_UNKNOWN_OPTION, /* `word` */
    ARGUMENTS_NEEDS_VALUE,    /* the option `word` */
    ARGUMENTS_MISPLACED,      /* the keyword `word` stands in the place of `wanted` */
};

struct argument_option {
    char name[OPTION_NAME_MAX];
    const char *word;  /* as it was typed */
    const char *value; /* NULL: the option takes none */
};

/* Points into the parsed words and into the grammar. */
struct arguments {
    const char *values[ARGUMENTS_MAX];
    struct argument_option options[ARGUMENTS_MAX]; /* without --help, --dry-run and --yes */
    uint32_t values_n, options_n;
    bool wants_help, is_dry_run, is_confirmed, has_separator; /* also set after a fault */
    enum arguments_fault fault;                               /* the first one */
    const char *word;
    struct bytes wanted;
};

/* Parses the words that follow a command's name. */
void arguments_parse(struct arguments *out, const struct grammar *g, enum arguments_source source,
                     const char *const *words, size_t n);
/* Returns the option's last value, or its name if it takes none. NULL: it was not given. */
const char *arguments_option(const struct arguments *a, const char *name);
/* Writes the values and options in the order that nodes of all releases accept. Returns the number of words.
 */
enum { ARGUMENTS_WORDS_MAX = 3 * ARGUMENTS_MAX };
uint32_t arguments_write(const struct arguments *a, const struct grammar *g, const char **words);
/* Explains a->fault in one or two lines. */
void arguments_fault_put(struct text *out, const struct arguments *a, const struct grammar *g);

/* Appends the first alternative of a pattern such as "job {1} of {0}|all jobs of {0}" whose arguments are all
 * given, and a NUL that out->n does not count. {0} is a value, {*} all values, and {--name} the value of an
 * option, which is empty for a flag. Returns false if no alternative fits. */
bool arguments_format(struct text *out, const struct arguments *a, const char *pattern);

#endif
