/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_GUARD_H
#define COVEY_ADMIN_API_GUARD_H

/* How often somebody at an address may fail to log in as a user: GUARD_TRIES_MAX times, and then one more
 * every GUARD_WAIT_MS. By both, since behind a proxy everybody has one address; an address of IPv6 stands for
 * its network of 64 bits. What comes above that is looked at one by one, GUARD_LOOK_MS apart, so that a right
 * password comes through, whoever else is guessing, and guessing stays slow. */

#include <stdint.h>

enum {
    GUARD_TRIES_MAX = 10,
    GUARD_WAIT_MS = 10000,
    GUARD_LOOK_MS = 1000,
    GUARD_LOOKS_MAX = 4, /* that wait for their turn */
    GUARD_ENTRIES_MAX = 256,
    GUARD_ADDRESS_MAX = 46
};

struct guard {
    struct guard_entry {
        char address[GUARD_ADDRESS_MAX];
        uint64_t user;    /* a hash of the name */
        uint64_t free_ms; /* when all failures are forgotten */
        uint64_t look_ms; /* when the next try above the limit is looked at */
    } v[GUARD_ENTRIES_MAX];
};

/* 0: it may try; else the milliseconds until it may. */
uint64_t guard_wait_ms(const struct guard *g, const char *address, const char *user, uint64_t now_ms);
/* A try above the limit: after how many milliseconds it is looked at. UINT32_MAX: not at all, too many wait.
 */
uint32_t guard_look_ms(struct guard *g, const char *address, const char *user, uint64_t now_ms);
void guard_on_failure(struct guard *g, const char *address, const char *user, uint64_t now_ms);
void guard_on_success(struct guard *g, const char *address, const char *user);

#endif
