/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_HTTP_FETCH_H
#define COVEY_IO_HTTP_FETCH_H

/* One blocking request to an identity provider. The certificate and the host name are verified, and no
 * redirect is followed. Proxies in the environment are ignored. */

#include "proto/base/bytes.h"

enum { HTTP_FETCH_BYTES_MAX = 1 << 20, HTTP_FETCH_TIMEOUT_MS = 5000 };

struct http_fetch {
    const char *url;
    const char *cafile;      /* "": the system's CAs */
    const char *proxy;       /* "": none */
    const char *accept;      /* value of the header */
    const char *credentials; /* value of the header Authorization; NULL: none */
    const char *form;        /* body of a POST; NULL: the request is a GET */
    const bool *is_stopping; /* atomic: once it is set, the request ends within about a second */
};

struct http_fetched {
    const char *error; /* why there is no response, in static memory; else NULL */
    long status;
    uint8_t *body;
    size_t body_n;
};

/* Returns what is wrong with the URL of a provider, or NULL. */
const char *http_fetch_url_judge(const char *url);
/* Returns what is wrong with the URL of a proxy, or NULL. "" is fine. */
const char *http_fetch_proxy_judge(const char *proxy);

/* The result is to be ended, also after an error. */
struct http_fetched http_fetch_run(const struct http_fetch *f);
/* Wipes the body, which may have tokens. */
void http_fetched_fini(struct http_fetched *r);

#endif
