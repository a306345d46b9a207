/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_FLEET_JUDGE_JUDGE_H
#define COVEY_FLEET_JUDGE_JUDGE_H

/* Decides whether the known devices get through (decision 159). */

#include "node/fleet/judge/fleet_conf.h"
#include "node/fleet/judge/known_devices.h"

/* Starts as zeros. */
struct fleet_verdict {
    uint64_t working, failing;
    uint64_t publishing;  /* working devices that have published */
    enum fleet_step step; /* at which most devices fail, or last failed */
    bool is_estimate;     /* the numbers come from a sample */
    bool is_degraded;     /* a large share of the devices fails, though perhaps too few for an alarm */
    bool is_alarm;
    uint32_t trouble_s; /* since when too many have failed; 0: there is no alarm, and none is coming */
    uint32_t better_s;  /* during an alarm: since when few enough have failed; else 0 */
    /* When the devices were read from a file, or 0. For a minute, only later failures raise the alarm. */
    uint32_t restored_s;
    uint32_t confirmed_s; /* since when these later failures alone have been too many, or 0 */
};

/* Updates the verdict. Call it about once a second, after known_devices_expire(). */
void fleet_judge(struct fleet_verdict *v, const struct known_devices *k, const struct fleet_conf *conf,
                 uint32_t now_s);

#endif
