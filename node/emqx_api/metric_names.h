/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_EMQX_API_METRIC_NAMES_H
#define COVEY_EMQX_API_METRIC_NAMES_H

/* The stats and metrics of EMQX 4.3 and 5.8 that Covey counts too, and how to compute each from Covey's own.
 */

#include "node/admin/kit/json.h"

enum emqx_version { EMQX_4 = 1, EMQX_5 = 2 };
enum { EMQX_METRIC_TERMS_MAX = 3 };

struct emqx_metric {
    const char *group; /* in the JSON of /api/v4/emqx_prometheus; the group "stats" has the gauges */
    const char *name;  /* NULL ends the table */
    /* Covey's names of the values to add, or to subtract after a "-". Without any, Covey has the same name.
     */
    const char *terms[EMQX_METRIC_TERMS_MAX];
    enum emqx_version only; /* 0: both versions */
    const char *series;     /* the name for Prometheus, if it does not follow from `name`; "": it has none */
};
extern const struct emqx_metric emqx_metrics[];

/* Returns false if the version does not have the metric, or the object `values` lacks one of its terms. */
bool emqx_metric_value(const struct emqx_metric *m, enum emqx_version version, const json_t *values,
                       int64_t *out);

#endif
