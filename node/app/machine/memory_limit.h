/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_MEMORY_LIMIT_H
#define COVEY_APP_MEMORY_LIMIT_H

/* How much memory this process may use: that of the machine, within its control group and RLIMIT_DATA. */

#include <stdint.h>

uint64_t memory_usable(void); /* bytes; 0: not known */

#endif
