/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_FRONT_H
#define COVEY_ADMIN_API_FRONT_H

/* A request as it comes over HTTP, up to a call that may be run: who asks, what is in it. Refusals are
 * answers of the API, {"code", "message"}. */

#include "node/admin/api_call.h"

struct token_sso;

enum { FRONT_BODY_BYTES_MAX = 2 << 20 };

extern const char front_starting_text[]; /* of 503 STARTING */

/* What is known of a request, for the checks below; borrowed. */
struct front_request {
    enum api_method method;
    const char *query;         /* behind the "?", not decoded; "": none */
    const char *authorization; /* headers; NULL: not there */
    const char *content_type;
    const char *fetch_site; /* Sec-Fetch-Site */
    const char *address;
    struct bytes body;
};

/* Fills in the call that a request asks for, allocated by api_call_new(). False: it is refused, c->status and
 * c->answer say how. */
bool front_read(struct api_call *c, const struct front_request *r);
/* The first half of front_read(): authenticates the request, and checks the role that c's route needs. */
bool front_admit(struct api_call *c, const struct front_request *r);
bool front_has_type(const struct front_request *r, const char *type); /* as its Content-Type */
/* Returns true if this node accepts a login with these fields of a token, and then gives `who` its role. */
bool front_login_accept(const struct api *a, const char *user, int64_t since, const struct token_sso *sso,
                        struct api_who *who);

#endif
