/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_LIST_TEXT_H
#define COVEY_ADMIN_SETTINGS_LIST_TEXT_H

/* A list of the configuration as one text: in variables, in cluster settings, and in what is shown.
 *
 *     a, b        [a, b]        ["cn=ops,dc=x", 'it''s']
 *
 * An entry in quotes may hold commas and brackets, and its own quote if that is doubled. A backslash is an
 * ordinary character. list_text_write() and list_text_split() lose nothing. */

#include "proto/base/bytes.h"

#include <jansson.h>

/* Does the text stand in brackets? */
bool list_text_has_brackets(const char *text);
/* Returns the entries as a new array of strings, which need not be UTF-8. Sets *is_good to false if one is
 * empty, or has a bracket outside quotes. */
json_t *list_text_split(const char *text, bool *is_good);

/* Returns "[a, b]", from malloc(). If an entry needs quotes, all get them, so that YAML reads the same list.
 */
char *list_text_write(const char *const *entries, size_t n);
/* Returns the text of a YAML or JSON array, without the spaces around its entries. Returns NULL unless all
 * entries are strings that are not blank. */
char *list_text_of_array(const json_t *array);

#endif
