/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/metrics/expiries.h"

#include "node/admin/metrics/exposition.h"
#include "node/io/io.h"
#include "node/io/tls/expiry.h"
#include "proto/base/clock.h"

typedef void expiry_fn(void *ctx, const char *listener, const struct expiry *e);

static void each(const struct expiries *x, expiry_fn *fn, void *ctx)
{
    uint32_t at = 0;
    struct certs *certs;
    const char *listener;
    while ((listener = io_certs_next(x->io, &at, &certs))) {
        const struct expiry e = expiry_of(certs);
        fn(ctx, listener, &e);
    }
    if (x->https) {
        const struct expiry e = expiry_of(x->https);
        fn(ctx, "https", &e);
    }
}

/* ---- alarms --------------------------------------------------------------------------------------- */

enum { ALARM_CERTIFICATE_EXPIRES };
const struct alarm_help expiry_alarms[] = {
    [ALARM_CERTIFICATE_EXPIRES] =
        {
            "Configuration and certificates",
            "certificate_expires/LISTENER",
            LEVEL_WARNING,
            "The listener's certificate, CA certificate or revocation list expires within 14 days, or within "
            "a sixth of its lifetime if that is shorter.",
            "Renew it and replace the file. The node loads the new file without a restart.",
        },
    {0},
};

struct looking {
    struct alarms *alarms;
    uint64_t wall_ms;
};

static void look_at(void *ctx, const char *listener, const struct expiry *e)
{
    static const char *const what[EXPIRY_PARTS] = {"The certificate", "An authority of clients",
                                                   "The list of revoked certificates"};
    const struct looking *l = ctx;
    int64_t now_s = (int64_t)(l->wall_ms / 1000);
    char until[TEXT_TIME_N];
    for (int p = 0; p < EXPIRY_PARTS; p++) {
        if (!expiry_is_near(e, (enum expiry_part)p, now_s))
            continue;
        alarm_on(l->alarms, l->wall_ms, &expiry_alarms[ALARM_CERTIFICATE_EXPIRES], listener,
                 "%s of the listener %s ends at %s: renew it, new files count at once", what[p], listener,
                 text_time(until, (uint64_t)e->until_s[p] * 1000));
        return;
    }
}

void expiries_look(const struct expiries *x, struct alarms *alarms, uint64_t wall_ms)
{
    struct looking l = {alarms, wall_ms};
    each(x, look_at, &l);
}

/* ---- metrics -------------------------------------------------------------------------------------- */

struct putting {
    struct text *out;
    int64_t now_s;
    bool has_head;
};

static void put(void *ctx, const char *listener, const struct expiry *e)
{
    struct putting *p = ctx;
    for (int i = 0; i < EXPIRY_PARTS; i++) {
        if (!e->until_s[i])
            continue;
        if (!p->has_head)
            exposition_head(p->out, "covey_certificate_days", "gauge",
                            "Days until what a listener has read of certificates expires.");
        p->has_head = true;
        text_add(p->out, "covey_certificate_days{listener=\"");
        exposition_label(p->out, listener);
        text_printf(p->out, "\",part=\"%s\"} %lld\n", expiry_part_name((enum expiry_part)i),
                    (long long)expiry_days(e->until_s[i], p->now_s));
    }
}

void expiries_put(struct text *out, const struct expiries *x)
{
    struct putting p = {.out = out, .now_s = (int64_t)(wall_ms() / 1000)};
    each(x, put, &p);
}

/* ---- the API -------------------------------------------------------------------------------------- */

struct finding {
    const char *listener;
    int64_t until_s;
};

static void find(void *ctx, const char *listener, const struct expiry *e)
{
    struct finding *f = ctx;
    for (int i = 0; strcmp(listener, f->listener) == 0 && i < EXPIRY_PARTS; i++)
        if (e->until_s[i] && (!f->until_s || e->until_s[i] < f->until_s))
            f->until_s = e->until_s[i];
}

int64_t expiries_first(const struct expiries *x, const char *listener)
{
    struct finding f = {.listener = listener};
    each(x, find, &f);
    return f.until_s;
}
