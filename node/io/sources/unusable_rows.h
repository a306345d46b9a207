/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_SOURCES_UNUSABLE_ROWS_H
#define COVEY_IO_SOURCES_UNUSABLE_ROWS_H

/* Some rows of one user source that Covey cannot use, for its alarm. Each is kept with the login for which it
 * was last met. So the query can be repeated, and the row forgotten once it is corrected, even if that client
 * never returns. Any thread. */

#include "node/auth/dialect/dialect.h"

enum source_question { SOURCE_ASKS_USER, SOURCE_ASKS_SUPERUSER, SOURCE_ASKS_ACL };

struct unusable_row {
    const char *why; /* identifies the row */
    bool is_left_out;
    enum source_question question;
    struct login login; /* its password is not kept */
    uint64_t due_ms;    /* when the query is to be repeated */
};

struct unusable_rows;

struct unusable_rows *unusable_rows_new(void);
void unusable_rows_free(struct unusable_rows *u);
/* Copies the row. If there are too many, those that refuse logins have precedence. */
void unusable_rows_add(struct unusable_rows *u, const struct unusable_row *row);
/* Calls `ask` for the row that has been due for the longest time, if there is one. Forgets that row if `ask`
 * returns true, which says that the source has answered, and the row has not been added again. */
void unusable_rows_recheck(struct unusable_rows *u, uint64_t now_ms,
                           bool (*ask)(void *ctx, const struct unusable_row *row), void *ctx);
enum { UNUSABLE_ROW_TEXT_N = LOOKUP_WHY_N + 64 };
/* Describes the gravest row in one line of UTF-8. Returns false if there is none. */
bool unusable_rows_describe(struct unusable_rows *u, char out[UNUSABLE_ROW_TEXT_N]);

#endif
