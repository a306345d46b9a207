/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_KIT_EXPAND_H
#define COVEY_KIT_EXPAND_H

/* Topics that are made from a template of the configuration: the placeholders of placeholders.h,
 * and $1 to $9 for what an expression has found. Names are taken literally: one that is
 * empty or has + or # in it makes no topic, so that nobody gets a wildcard by his name. */

#include "proto/topic/placeholders.h"

enum { EXPAND_GROUPS = 10, EXPAND_BYTES_MAX = 65535 };

struct expand_names {
    struct client_values client;
    unsigned kinds;             /* of placeholders; others stand for themselves */
    const struct bytes *groups; /* EXPAND_GROUPS of them; NULL: $1 stands for itself */
    bool are_levels;            /* a name with a / makes no topic either */
};

/* Writes at most EXPAND_BYTES_MAX bytes to out. False: it comes to no topic. */
bool topic_expand(struct bytes template, const struct expand_names *names, uint8_t *out, uint32_t *n);

/* NULL, or what is wrong with the placeholders of a template: ${..} that nothing is known for, and $2 where
 * an expression has groups_n parts, fewer than 2. EXPAND_NO_GROUPS: $1 is a text. */
enum { EXPAND_NO_GROUPS = UINT32_MAX };
const char *topic_template_judge(struct bytes template, unsigned kinds, uint32_t groups_n);

/* Rules stand in one text, separated by semicolons: the next one from *at on, without blanks around it.
 * False: that was all. */
bool rule_next(const char *text, size_t *at, struct bytes *rule);
/* The next word of a rule, which moves on behind it; n 0: there is none. Quotes around it are no part of it.
 */
struct bytes rule_word(struct bytes *rule);

#endif
