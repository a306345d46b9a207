/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_FLEET_JUDGE_FLEET_CONF_H
#define COVEY_FLEET_JUDGE_FLEET_CONF_H

/* The keys below `fleet_alarm`. */

#include <stdint.h>

struct fleet_conf {
    bool is_enabled;
    uint64_t min_devices, min_percent;
    uint64_t delay_ms, forget_after_ms;
};

#endif
