/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_COMMAND_BAN_WORDS_H
#define COVEY_ADMIN_COMMAND_BAN_WORDS_H

/* In `covey ctl ban`, the words `tenant acme` stand for `clientid $tenant/acme/` (node/rights/bans.h). */

#include "proto/base/tenant_id.h"

struct ban_words {
    const char *as;
    char *who; /* from malloc() */
};

static inline struct ban_words ban_words_read(const char *as, const char *who)
{
    if (strcmp(as, "tenant") != 0 || !*who || strpbrk(who, "/+#"))
        return (struct ban_words){as, mem_text(who)};
    return (struct ban_words){"clientid", client_id_full_new(bytes_str(who), bytes_str(""))};
}

#endif
