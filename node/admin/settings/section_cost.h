/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SETTINGS_SECTION_COST_H
#define COVEY_ADMIN_SETTINGS_SECTION_COST_H

/* Puts the kinds of cost that sections bring (node/schema/section.h) among those of cost_count.h. */

#include "node/admin/kit/json.h"

/* All kinds in their order, with | between them. It has the sections' kinds after cost_kind_words_fill(). */
extern char cost_kind_words[];
void cost_kind_words_fill(void);

/* Adds the sections' part of one node's counts to the sum, and its reports to `reports`. */
void section_costs_merge(json_t *sum, json_t *reports, const json_t *counts);
/* Appends the rows of the kinds that follow the kind `after`. NULL stands for the end of the list. */
void section_cost_rows_add(json_t *rows, const json_t *counts, const char *after);

#endif
