/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HEALTH_HEALTH_H
#define COVEY_ADMIN_HEALTH_HEALTH_H

/* Judges whether the node can serve clients and keep its promises. /readyz, the alarms about stores and
 * quorum, and `covey ctl health` all ask here. */

#include "node/admin/env.h"

struct health_finding {
    const struct alarm_help *alarm; /* NULL: it passes by itself, and raises none */
    const char *not_ready; /* why /readyz answers 503; "": as the message says; NULL: the node takes clients
                              all the same */
    bool is_of_sessions;   /* it concerns only persistent sessions */
    bool is_of_logins;     /* it concerns only logins by user sources; connected clients should stay */
    char message[ALARM_MESSAGE_MAX];
};

enum { HEALTH_FINDINGS_MAX = 24 };
struct health {
    struct health_finding findings[HEALTH_FINDINGS_MAX];
    uint32_t n;
};

void health_judge(struct admin_env *env, struct health *out);
/* Adds a finding with this message. */
void health_add(struct health *h, struct health_finding f, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Returns true if /readyz would answer 200 to every check. */
bool health_is_ready(struct admin_env *env);

/* Returns the node's row of GET /health. It has each finding, and each other active alarm as of its last
 * check. A node without "problems" is healthy; the alarms that are only hints are its "notices". */
struct json_t *health_report(struct admin_env *env);

#endif
