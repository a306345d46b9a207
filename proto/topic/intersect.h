/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TOPIC_INTERSECT_H
#define COVEY_TOPIC_INTERSECT_H

/* The topics that two filters have in common. */

#include "proto/base/buffer.h"

/* Returns true if a topic matches both filters. `out`, which may be NULL, then holds the filter of those
 * topics. */
bool topic_filters_intersect(struct bytes a, struct bytes b, struct buffer *out);

#endif
