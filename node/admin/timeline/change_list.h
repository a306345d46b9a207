/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_TIMELINE_CHANGE_LIST_H
#define COVEY_ADMIN_TIMELINE_CHANGE_LIST_H

/* A change list has the changed fields, without secrets, for the timeline and the log. A list is a
 * JSON array of {"key", "before", "after"}, all strings. Of a URL that may hold a secret, it has the scheme,
 * host and port. */

#include "node/admin/kit/json.h"
#include "node/admin/kit/text.h"
#include "proto/base/log.h"

/* Appends the fields below `key` in which two values differ. Either may be NULL. `is_secret` gets the whole
 * path of a field. If it is NULL, the list hides what a viewer may not see of a connector (secrets/redact.h).
 */
void change_list_add(json_t *list, const char *key, const json_t *before, const json_t *after,
                     bool (*is_secret)(const char *path));
/* Appends "KEY: BEFORE -> AFTER; ..", and a NUL. The list may be NULL. */
void change_list_write(struct text *out, const json_t *list);
/* Logs "AREA changed key=.. before=.. after=.." for each field, at any log level. Long values go on in
 * further lines, which have "part=2" and so on. */
void change_list_log(struct log_sink *log, const char *area, const json_t *list);

#endif
