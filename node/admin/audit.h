/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_AUDIT_H
#define COVEY_ADMIN_API_AUDIT_H

/* Who changed what: a line of the log for every call that is not a GET, and every login. No bodies: they hold
 * passwords and payloads. No log level hides these lines, because a caller can change the level. */

#include "node/admin/kit/route.h"
#include "proto/base/log.h"

/* path: as it was asked for. who->name: "" where nobody has logged in. */
void audit_log(struct log_sink *log, const struct api_who *who, enum api_method method, const char *path,
               int status);

#endif
