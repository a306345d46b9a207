/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_EXHOOK_URL_H
#define COVEY_PLUGINS_EXHOOK_URL_H

/* The parser of an ExHook server's URL: http://HOST:PORT or https://HOST:PORT, without a user name or a
 * path. */

struct exhook_url {
    char host[256];
    char port[8];
    char authority[272]; /* HOST:PORT, for the :authority header */
    bool is_tls;
};
/* Returns NULL, or a static error text. */
const char *exhook_url_parse(const char *text, struct exhook_url *out);

#endif
