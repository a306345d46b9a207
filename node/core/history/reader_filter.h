/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HISTORY_READER_FILTER_H
#define COVEY_CORE_HISTORY_READER_FILTER_H

/* The filter of a reader: $history/FROM/FILTER. */

#include "proto/base/bytes.h"

struct session;

struct reader_filter {
    struct bytes from, inner; /* either may be empty */
};

/* The filter must begin with the prefix. */
struct reader_filter reader_filter_split(struct bytes filter);
bool session_may_read_histories(const struct session *s);
/* Whether a filter in the session's SUBSCRIBE asks for a reader. */
bool history_filter_is_reader(struct session *s, struct bytes filter);
/* The filter that is authorized for a SUBSCRIBE: as session_filter(), and of a reader its inner filter. */
struct bytes subscribe_filter_resolve(struct session *s, struct bytes filter);

#endif
