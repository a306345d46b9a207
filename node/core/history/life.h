/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_LIFE_H
#define COVEY_CORE_HISTORY_LIFE_H

/* Opens the histories that the settings define, and takes over those that are loaded or imported. */

#include "node/core/history/state.h"

/* Opens this shard's new histories, and gives the others their limits. */
void histories_apply_settings(struct shard *sh);

/* Makes a new session a history, if its record is that of one. */
void history_restore(struct session *s, const struct record_session *record);
/* The history's queue has been loaded from this snapshot. */
void history_on_loaded(struct session *s, struct store_reader *snapshot);
/* An import is about to add the messages of a history with this record. */
void history_on_merge(struct session *s, const struct record_session *record);
void history_free(struct session *s);

#endif
