/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_CHAIN_H
#define COVEY_IO_AUTHN_CHAIN_H

/* Runs a listener's methods of authentication in their order, as far as the calling thread may. */

#include "node/core/access/vet.h"
#include "node/io/access/authn_jwt.h"

struct authn;
struct authn_http;
struct source_login;
struct source_set;

/* What a step may take its time for, here. */
struct pace {
    bool has_time;              /* for passwords and signatures */
    struct authn_http *asking;  /* the server that may be asked; NULL: none */
    struct source_set *sources; /* that may be asked; NULL: none */
    struct source_login *login; /* the job's, with has_time or sources */
    enum jwks_miss miss;
};

static inline enum vet_verdict authn_refuse(struct vet_answer *out, enum reason code, const char *text)
{
    out->code = code;
    out->text = text;
    return VET_REFUSE;
}

/* From the step *at on, which becomes the one that says VET_WAIT. */
enum vet_verdict authn_chain_run(struct authn *a, const struct vet_ask *q, struct vet_answer *out,
                                 uint32_t *at, const struct pace *pace);

#endif
