/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_SUBJECT_H
#define COVEY_ADMIN_API_SUBJECT_H

/* The objects that several calls answer with: a client, a subscription. */

#include "node/admin/api_call.h"
#include "node/watch/inspect.h"

/* Returns the record of a session of this node, or NULL. It lives in buf, which the caller ends. */
const struct inspect_session *subject_session_ask(const struct api_call *c, struct bytes client_id,
                                                  struct inspect_buf *buf);
json_t *subject_client(const struct api_call *c, const struct inspect_session *s);
/* The text of subject_topic(). It points into s, or into `scratch`, which is empty. */
struct bytes subject_topic_text(const struct inspect_sub *s, struct text *scratch);
json_t *subject_subscription(const struct inspect_sub *s);
/* "$share/g/t", "$exclusive/t", or "t" */
json_t *subject_topic(const struct inspect_sub *s);
json_t *subject_base64(struct bytes b);

extern const struct api_shape subject_client_shape;
extern const struct api_shape subject_subscription_shape;

#endif
