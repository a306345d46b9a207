/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/session/subscribe_for.h"

#include "node/core/history/reader_run.h"
#include "node/core/history/reader_subscribe.h"
#include "node/core/subscribe.h"

enum reason session_subscribe_for(struct session *s, enum filter_origin origin,
                                  const struct subscribe_item *given, const char **text)
{
    const struct resolved_filter f = filter_resolve(s, origin, given->filter);
    struct subscribe_item item = *given;
    item.filter = filter_mounted(s, &f);
    if (!f.is_reader) {
        const enum reason code = session_subscribe(s, &item, 0, GRANTOR_ANY, text);
        if (code < RC_UNSPECIFIED_ERROR && origin == FILTER_OF_SETTINGS)
            subscription_hold_connack(s->conn, item.filter);
        return code;
    }
    enum reason code = history_reader_judge(s, given, text);
    if (code == RC_SUCCESS)
        code = history_reader_add(s, given->filter, &item, 0, GRANTOR_ANY, NULL, text);
    if (code < RC_UNSPECIFIED_ERROR) /* the same setting may have made an ordinary subscription before */
        session_unsubscribe(s, given->filter, text);
    return code;
}

enum reason session_unsubscribe_for(struct session *s, enum filter_origin origin, struct bytes given,
                                    const char **text)
{
    if (history_reader_remove(s, given))
        return RC_SUCCESS;
    struct resolved_filter f = filter_resolve(s, origin, given);
    if (f.is_reader) /* the inner filter may be another subscription of the session */
        f.text = given;
    return session_unsubscribe(s, filter_mounted(s, &f), text);
}
