/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HEALTH_ALARM_HELP_H
#define COVEY_ADMIN_HEALTH_ALARM_HELP_H

/* The meaning of each alarm and its remedy, for `covey ctl health`, `covey man covey-alarms` and the
 * manual. A test of tests/tidy names each alarm that the sources raise and this table lacks. */

struct alarm_help {
    const char *area; /* rows of one area are adjacent */
    const char *name; /* "node_down/NODE": a word in capitals stands for the alarm's subject */
    const char *meaning;
    const char *advice;
};

/* Ends with a row of zeros. */
extern const struct alarm_help alarm_helps[];
/* The advice for an alarm with this name; NULL: there is none. */
const char *alarm_advice(const char *name);

#endif
