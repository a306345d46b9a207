/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RIGHTS_IDENTITY_H
#define COVEY_RIGHTS_IDENTITY_H

/* What the transport has proven of a client before its first packet: a certificate that was verified, or a
 * key that both know. */

#include "proto/base/bytes.h"

struct identity {
    struct bytes cert_name;          /* common name of the certificate; p NULL: there is none */
    struct bytes user;               /* user name that the certificate or the key stands for; p NULL: none */
    struct bytes client_id;          /* that the certificate stands for; p NULL: none */
    struct bytes certificate;        /* DER; p NULL: there is none, or it is not kept */
    bool is_psk;                     /* user is the identity of a key */
    uint16_t organization_n, unit_n; /* `text` begins with these two names */
    uint8_t text[];
};

enum { IDENTITY_NAME_MAX = 1024 }; /* bytes; a longer name is none */

/* A copy, from malloc(): free() it. A name with NUL, other control characters or no UTF-8 is left out. */
struct identity *identity_new(struct bytes cert_name, struct bytes user, bool is_psk);
/* Returns a copy of i that has this certificate, from malloc(). */
struct identity *identity_copy(const struct identity *i, struct bytes certificate);
/* Returns a copy of i that has the O and the OU of its certificate's subject, from malloc(). */
struct identity *identity_with_organization(const struct identity *i, struct bytes organization,
                                            struct bytes unit);

static inline struct bytes identity_organization(const struct identity *i)
{
    return bytes_of(i->text, i->organization_n);
}

static inline struct bytes identity_unit(const struct identity *i)
{
    return bytes_of(i->text + i->organization_n, i->unit_n);
}

#endif
