/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_LOGIN_ALARM_H
#define COVEY_ADMIN_LOGIN_ALARM_H

/* The alarm logins_waiting: a login is slow, or a method's queue has not been empty for as long. */

#include "node/admin/env.h"

/* Begins as zeros. The alarm lasts a moment longer than its cause, since clients retry in waves. */
struct login_alarm {
    uint64_t until_ms; /* monotonic */
    char message[ALARM_MESSAGE_MAX];
};

extern const struct alarm_help login_alarms[];

/* Raises the alarm about slow logins. Call it once a second, between alarms_begin() and alarms_end(). */
void login_alarm_check(struct login_alarm *a, struct admin_env *env, uint64_t wall_ms);

#endif
