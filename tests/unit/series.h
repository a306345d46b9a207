/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TESTS_UNIT_SERIES_H
#define COVEY_TESTS_UNIT_SERIES_H

#include <stdlib.h>

/* A number of seeds or rounds, or a size: `usual` in `tests/run`, `full` in `tests/run long`. The build adds
 * a test long/unit/... for each program that includes this header. */
static inline unsigned series_size(unsigned usual, unsigned full)
{
    return getenv("COVEY_TEST_LONG") ? full : usual;
}

#endif
