/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_EXPIRIES_H
#define COVEY_ADMIN_EXPIRIES_H

/* How long the certificates of this node are good: as alarm, for Prometheus, and for the API. */

#include "node/admin/kit/alarms.h"
#include "node/admin/kit/text.h"

struct certs;
struct io;

/* Where certificates are. */
struct expiries {
    struct io *io;
    struct certs *https; /* NULL: there is no HTTPS */
};

extern const struct alarm_help expiry_alarms[];

/* Between alarms_begin() and alarms_end(). */
void expiries_look(const struct expiries *x, struct alarms *alarms, uint64_t wall_ms);
void expiries_put(struct text *out, const struct expiries *x);
/* What ends first of the listener's; Unix time, 0: it has no certificate. */
int64_t expiries_first(const struct expiries *x, const char *listener);

#endif
