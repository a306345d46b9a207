/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/audit.h"

#include <string.h>

enum { PATH_BYTES_MAX = 200 };

void audit_log(struct log_sink *log, const struct api_who *who, enum api_method method, const char *path,
               int status)
{
    char user[LOG_ESCAPED_MAX], place[LOG_ESCAPED_MAX];
    struct bytes begins = bytes_of(path, strnlen(path, PATH_BYTES_MAX));
    if (log)
        log_line(log, LOG_NOTICE, "api call method=%s path=\"%s\" user=\"%s\" key=%s address=%s status=%d",
                 api_method_name(method), log_escape(place, begins), log_escape(user, bytes_str(who->name)),
                 who->is_person ? "no" : "yes", who->address, status);
}
