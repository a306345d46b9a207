/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/tls/expiry.h"

#include "node/io/tls/certs.h"

#include <time.h>

enum { DAY_S = 86400, NEAR_S = 14 * DAY_S, NEAR_PART = 6 };

const char *expiry_part_name(enum expiry_part part)
{
    static const char *const names[EXPIRY_PARTS] = {"certificate", "authority", "revoked"};
    return names[part];
}

static int64_t seconds_of(const ASN1_TIME *t)
{
    struct tm tm;
    return t && ASN1_TIME_to_tm(t, &tm) ? (int64_t)timegm(&tm) : 0;
}

static void note(struct expiry *e, enum expiry_part part, const ASN1_TIME *from, const ASN1_TIME *until)
{
    int64_t until_s = seconds_of(until);
    if (!until_s || (e->until_s[part] && e->until_s[part] <= until_s))
        return;
    e->until_s[part] = until_s;
    e->from_s[part] = seconds_of(from);
}

static void note_cert(struct expiry *e, enum expiry_part part, const X509 *x)
{
    if (x)
        note(e, part, X509_get0_notBefore(x), X509_get0_notAfter(x));
}

struct expiry expiry_of(struct certs *c)
{
    struct io_cert_names unused;
    SSL_CTX *ctx = certs_ref(c, &unused);
    struct expiry e = {{0}, {0}};
    STACK_OF(X509) *chain = NULL;
    const STACK_OF(X509_OBJECT) *trusted = X509_STORE_get0_objects(SSL_CTX_get_cert_store(ctx));
    note_cert(&e, EXPIRY_CERTIFICATE, SSL_CTX_get0_certificate(ctx));
    SSL_CTX_get0_chain_certs(ctx, &chain);
    for (int i = 0; i < sk_X509_num(chain); i++)
        note_cert(&e, EXPIRY_CERTIFICATE, sk_X509_value(chain, i));
    for (int i = 0; i < sk_X509_OBJECT_num(trusted); i++) {
        X509_OBJECT *o = sk_X509_OBJECT_value(trusted, i);
        X509_CRL *crl = X509_OBJECT_get0_X509_CRL(o);
        note_cert(&e, EXPIRY_AUTHORITY, X509_OBJECT_get0_X509(o));
        if (crl)
            note(&e, EXPIRY_REVOKED, X509_CRL_get0_lastUpdate(crl), X509_CRL_get0_nextUpdate(crl));
    }
    SSL_CTX_free(ctx);
    return e;
}

int64_t expiry_days(int64_t until_s, int64_t now_s)
{
    int64_t left_s = until_s - now_s;
    return left_s < 0 ? -((-left_s + DAY_S - 1) / DAY_S) : left_s / DAY_S;
}

bool expiry_is_near(const struct expiry *e, enum expiry_part part, int64_t now_s)
{
    int64_t until_s = e->until_s[part], whole_s = until_s - e->from_s[part];
    int64_t near_s = whole_s / NEAR_PART < NEAR_S ? whole_s / NEAR_PART : NEAR_S;
    return until_s && until_s >= now_s && until_s - now_s < near_s;
}
