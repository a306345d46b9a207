/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_EXPIRY_H
#define COVEY_IO_EXPIRY_H

/* Until when what a listener has read of its TLS files is good: from then on clients refuse it, or it them.
 */

#include <stdint.h>

struct certs;

enum expiry_part {
    EXPIRY_CERTIFICATE, /* the listener's own, or one of its chain */
    EXPIRY_AUTHORITY,   /* of clients */
    EXPIRY_REVOKED,     /* the list of revoked certificates: the next one is due */
    EXPIRY_PARTS
};

/* "certificate", "authority", "revoked" */
const char *expiry_part_name(enum expiry_part part);

/* Of each part the one that ends first; Unix time, 0: there is none. */
struct expiry {
    int64_t until_s[EXPIRY_PARTS];
    int64_t from_s[EXPIRY_PARTS]; /* since when it is good */
};
struct expiry expiry_of(struct certs *c);

/* Days that are left, below 0 when it is over. */
int64_t expiry_days(int64_t until_s, int64_t now_s);
/* Is it time to do something? Two weeks before, or where that is less when a sixth of its time is left, so
 * that one that is renewed in time, as ACME clients do it, is never an alarm. False also when it is over. */
bool expiry_is_near(const struct expiry *e, enum expiry_part part, int64_t now_s);

#endif
