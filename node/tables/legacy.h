/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TABLES_LEGACY_H
#define COVEY_TABLES_LEGACY_H

/* Translates between the messages of tables.h and those of releases 0.1.0 and 0.2.0, which have a fixed place
 * for each of their tables, and ignore items of other kinds:
 *
 *     request  {"replica": {"home", "items": [changes], "digest", "devices": {...}, "switches": [...]}}
 *     answer   {"home", "newcomer", "digest", "items", "devices": {...}, "switches": [...]}
 *
 * "digest" is that of the accounts. The answer's "items" are all accounts, logins and samples together.
 * Each function returns a new reference. */

#include "node/tables/json_fields.h"

#define LEGACY_REQUEST "replica"

/* The names of the tables that those releases have. */
#define TABLE_ACCOUNTS "accounts"
#define TABLE_LOGINS   "logins"
#define TABLE_SAMPLES  "samples"
#define TABLE_DEVICES  "devices"
#define TABLE_SWITCHES "switches"

json_t *legacy_request_write(const json_t *request);
json_t *legacy_request_read(const json_t *whole);
json_t *legacy_answer_write(const json_t *answer);
json_t *legacy_answer_read(const json_t *answer);

#endif
