/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CONFIG_HISTORIES_H
#define COVEY_APP_CONFIG_HISTORIES_H

/* The records under `histories`. */

#include "node/app/config/config.h"
#include "node/schema/schema_check.h"

struct schema config_history_schema(void);
/* Reports the problems of conf->histories, and makes conf->history_definitions of its valid records. */
void config_histories_read(struct config *conf, struct schema_report *report);
/* Lets no MQTT client read any history. Recording goes on. */
void config_histories_close(struct config *conf);

#endif
