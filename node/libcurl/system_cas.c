/* SPDX-License-Identifier: Apache-2.0 */
#include "node/libcurl/system_cas.h"

#include <stdlib.h>
#include <unistd.h>

/* Makes a handle read a replaced CA file within seconds. From 7.87 on, libcurl would keep the old one for a
 * day. */
#if CURL_AT_LEAST_VERSION(7, 87, 0)
#define ca_cache_shorten(handle) curl_easy_setopt(handle, CURLOPT_CA_CACHE_TIMEOUT, 2L)
#else
#define ca_cache_shorten(handle) ((void)(handle))
#endif

static const char *const bundles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                /* Debian, Ubuntu, Arch */
    "/etc/pki/tls/certs/ca-bundle.crt",                  /* RHEL */
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
    "/etc/ssl/ca-bundle.pem",                            /* SUSE */
    "/etc/ssl/cert.pem",                                 /* Alpine */
};

static const char *bundle_find(void)
{
    for (size_t i = 0; i < sizeof bundles / sizeof bundles[0]; i++)
        if (access(bundles[i], R_OK) == 0)
            return bundles[i];
    return NULL;
}

static void default_set(const char *variable, const char *value)
{
    const char *given = getenv(variable);
    if (value && !(given && *given))
        setenv(variable, value, 1);
}

void system_cas_find(void)
{
    default_set("SSL_CERT_FILE", bundle_find());
    default_set("SSL_CERT_DIR", "/etc/ssl/certs");
}

const char *system_cas_file(void)
{
    const char *file = getenv("SSL_CERT_FILE");
    return file && access(file, R_OK) == 0 ? file : NULL;
}

/* libcurl has a default for both the file and the directory, and either of them trusts the system's CAs. */
void libcurl_cas_set(CURL *handle, const char *file)
{
    const bool is_system = file && !*file;
    curl_easy_setopt(handle, CURLOPT_CAINFO, is_system ? system_cas_file() : file);
    curl_easy_setopt(handle, CURLOPT_CAPATH, is_system ? getenv("SSL_CERT_DIR") : NULL);
    ca_cache_shorten(handle);
}
