/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_MIGRATION_H
#define COVEY_APP_MIGRATION_H

/* Where releases behave differently, a data directory keeps the behaviour of the one that ran it last. The
 * first start after an upgrade stores that release's defaults with the cluster settings, so that they reach
 * all nodes (decision 127). */

struct backup_origin;
struct config;
struct log_sink;
struct store;
struct store_batch;

/* Call it before the store and the timeline record this start. */
void migration_run(const struct config *conf, struct store *store, struct log_sink *log);
/* Makes a restored store behave as the node of its backup did. Call it before the backup's settings are put.
 */
void migration_restore(struct store_batch *batch, const struct backup_origin *origin);

#endif
