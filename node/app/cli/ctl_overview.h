/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CTL_OVERVIEW_H
#define COVEY_APP_CLI_CTL_OVERVIEW_H

/* `covey ctl health`, `covey ctl nodes` and `covey ctl cluster status` at a terminal: a verdict, and each
 * problem once, with its nodes and its remedy. The last two commands also have a row for each node. */

struct config;

/* Returns false, having printed nothing, if the node does not tell: it may be
 * stopped, or of an earlier release. Else sets the exit status. */
bool ctl_overview_print(const struct config *conf, bool is_health, int *status);

#endif
