/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_PROCESS_H
#define COVEY_ADMIN_PROCESS_H

/* What the system knows of this process. */

#include <stdint.h>

struct process_info {
    uint64_t resident_bytes;
    uint64_t virtual_bytes;
    uint64_t machine_bytes; /* memory of the machine */
    uint64_t threads;
    uint64_t fds;
    uint64_t fds_max;
    double load[3]; /* of the machine: 1, 5 and 15 minutes */
};
/* What cannot be told is 0. */
void process_info(struct process_info *out);

/* The processor time of the process over the last seconds. It starts as zeros. */
enum { CPU_METER_SAMPLES = 5 };
struct cpu_meter {
    struct cpu_sample {
        uint64_t at_ms, used_us;
    } samples[CPU_METER_SAMPLES]; /* a ring */
    uint64_t samples_n;
};
/* Call it once a second. */
void cpu_meter_sample(struct cpu_meter *m);
/* How many processors the process has kept busy since the oldest sample; 0 without one. */
double cpu_meter_busy(const struct cpu_meter *m);

#endif
