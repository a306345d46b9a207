/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_ADMIN_METRICS_RULES_H
#define COVEY_RULES_ADMIN_METRICS_RULES_H

/* The Prometheus metrics of rules and actions. */

#include "node/admin/kit/text.h"

struct admin_env;

/* Appends the counters of each rule and each action in the text exposition format. */
void rules_metrics_put(struct text *out, struct admin_env *env);

#endif
