/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/settings/list_text.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>
#include <string.h>

/* Splits the input as a list. Then writes its lines as the entries of a list, which must come back unchanged.
 */

enum { ENTRIES_MAX = 16 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = mem_dup(data, size), *rest = NULL;
    const char *entries[ENTRIES_MAX];
    size_t n = 0;
    bool is_good;
    json_decref(list_text_split(text, &is_good));
    while (n < ENTRIES_MAX && (entries[n] = strtok_r(n ? NULL : text, "\n", &rest)))
        n++;
    char *written = list_text_write(entries, n);
    json_t *back = list_text_split(written, &is_good);
    CHECK(is_good && json_array_size(back) == n);
    for (size_t i = 0; i < n; i++)
        CHECK(strcmp(json_string_value(json_array_get(back, i)), entries[i]) == 0);
    json_decref(back);
    free(written);
    free(text);
    return 0;
}
