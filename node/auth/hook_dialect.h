/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_AUTH_HOOK_DIALECT_H
#define COVEY_AUTH_HOOK_DIALECT_H

/* The conventions of HTTP servers that were written for another broker: what they are sent, and what their
 * responses mean. No I/O. */

#include "node/auth/hook.h"

enum hook_dialect { HOOK_DIALECT_NONE, HOOK_DIALECT_EMQX5, HOOK_DIALECT_EMQX4, HOOK_DIALECT_GO_AUTH };
/* The part of a response that go-auth reads besides the status: nothing, the body "ok", or {"ok": true}. */
enum hook_response_mode { RESPONSE_STATUS, RESPONSE_TEXT, RESPONSE_JSON };
enum hook_request { REQUEST_LOGIN, REQUEST_SUPERUSER, REQUEST_ACL };

/* Returns true if the dialect's verdict is the status of the response. Only such a dialect has its own
 * bodies, ${access} and a superuser request. */
static inline bool hook_dialect_is_by_status(enum hook_dialect d)
{
    return d == HOOK_DIALECT_EMQX4 || d == HOOK_DIALECT_GO_AUTH;
}

/* The template that the other broker sends by default. The dialect is one by status. */
const char *hook_dialect_body(enum hook_dialect d, enum hook_request request, enum hook_encoding encoding);
/* The values as the other broker would send them. */
struct hook_values hook_dialect_values(enum hook_dialect d, const struct hook_values *v);
/* Returns false if the other broker would not ask its server; *outcome is then what it would decide. */
bool hook_dialect_asks(enum hook_dialect d, const struct hook_values *v, enum hook_outcome *outcome);

/* Returns true if the status is no verdict, and means that the server has failed. */
bool hook_dialect_is_failure(enum hook_dialect d, long status);
/* Reads a response that is no failure. body.p NULL: the body was too long to be kept. */
struct hook_reply hook_dialect_reply(enum hook_dialect d, enum hook_response_mode mode, long status,
                                     struct bytes body);

#endif
