/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CTL_OVERVIEW_H
#define COVEY_APP_CLI_CTL_OVERVIEW_H

/* `covey ctl cluster status` and `covey ctl nodes` at a terminal: a verdict, a row for each node, and the
 * problems with their remedies. */

#include <stdbool.h>
#include <stddef.h>

struct config;

/* Returns false, having printed nothing, if the words are other ones, or if the node does not tell: it may be
 * stopped, or of an earlier release. */
bool ctl_overview_print(const struct config *conf, const char *const *words, size_t n);

#endif
