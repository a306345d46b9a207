/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CLI_LISTING_H
#define COVEY_APP_CLI_CLI_LISTING_H

/* The listings of `covey ctl` for all nodes, as a table or as JSON. Without an option, and into a pipe, a
 * listing is the node's own text, which scripts parse. */

struct config;
struct ctl_line;

/* Prints the listing and sets the exit status. Returns false, having printed nothing, if the words are to go
 * to the node as they are. */
bool cli_listing_run(const struct config *conf, const struct ctl_line *line, int *status);

#endif
