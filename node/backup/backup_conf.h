/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_BACKUP_CONF_H
#define COVEY_BACKUP_BACKUP_CONF_H

/* The keys below `backup`. The strings live until the next reload. */

#include <stdint.h>

struct backup_conf {
    const char *dir;
    const char *passphrase_file; /* "": none */
    uint64_t interval_ms;        /* 0: there is no schedule */
    uint64_t offset_ms;
    uint64_t keep;
    uint64_t max_age_ms;     /* 0: there is no alarm */
    uint64_t min_free_bytes; /* 0: auto */
    bool with_history;
};

#endif
