/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_SPACE_H
#define COVEY_CORE_HISTORY_SPACE_H

/* Gives the histories of a shard their shares of the store (shares.h). For that, the shards that run
 * histories tell each other their sizes, also between nodes. */

struct history;
struct shard;
struct shard_message;

/* Tells the sizes of the shard's histories, and sets their space_bytes. Call it once a second. */
void histories_share_space(struct shard *sh);
/* The others remember a size for a minute, so a history also tells it when a deletion has emptied it. */
void history_size_tell(struct history *h);
/* Tells a size that has grown much. The others see the store fill at once, and by an old size a small history
 * would take itself for the largest. Call it after each turn. */
void history_growth_tell(struct history *h);
void history_on_size(struct shard *sh, const struct shard_message *m);

#endif
