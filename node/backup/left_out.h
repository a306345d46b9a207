/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BACKUP_LEFT_OUT_H
#define COVEY_BACKUP_LEFT_OUT_H

/* The records that a node gives up when it joins a cluster in which it has never been
 * (node/tables/identity.c). */

#include "node/admin/env.h"
#include "node/admin/kit/text.h"
#include "node/admin/secrets/export_secrets.h"

/* Appends a line for each table that has records which this node may give up, with the first names. Appends
 * nothing if there are none. */
void left_out_describe(struct admin_env *env, struct text *out);
/* Writes those records to a new file in the data directory, in the format of `covey ctl export`, and returns
 * when the file is on the disk. Writes no file if there are no records. Logs the result and raises an alarm.
 * Returns false if the file cannot be written: the node must then keep its records. */
bool left_out_save(struct admin_env *env);
/* Loads the passphrase that seals the passwords in those files: the cluster secret, or on a node without one
 * the file left-out.passphrase. False: there is none. */
bool left_out_passphrase_load(const struct admin_conf *conf, struct export_secrets *out);

#endif
