/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_NUMBERS_H
#define COVEY_ADMIN_API_NUMBERS_H

/* Figures by name, and sums of objects of numbers. */

#include "node/admin/kit/json.h"
#include "node/watch/sys.h"

/* 0: there is none of this name. */
uint64_t numbers_find(const struct sys_figure *v, uint32_t n, const char *name);
/* Returns {name: value}. */
json_t *numbers_json(const struct sys_figure *v, uint32_t n);
/* Adds the numbers in `from` to those of the same names in `sum`. */
void numbers_add(json_t *sum, const json_t *from);

#endif
