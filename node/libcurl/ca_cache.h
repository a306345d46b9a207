/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_LIBCURL_CA_CACHE_H
#define COVEY_LIBCURL_CA_CACHE_H

#include <curl/curl.h>

/* Makes a handle read a replaced CA file within seconds. From 7.87 on, libcurl would keep the old one for a
 * day. */
#if CURL_AT_LEAST_VERSION(7, 87, 0)
#define ca_cache_shorten(handle) curl_easy_setopt(handle, CURLOPT_CA_CACHE_TIMEOUT, 2L)
#else
#define ca_cache_shorten(handle) ((void)(handle))
#endif

#endif
