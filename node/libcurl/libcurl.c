/* SPDX-License-Identifier: Apache-2.0 */
#include "node/libcurl/libcurl.h"

#define CURL_DISABLE_TYPECHECK /* its macros have the names of functions that this file defines */
#include <curl/curl.h>
#include <dlfcn.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#if LIBCURL_VERSION_MAJOR >= 8
#define URL_READ_ONLY const CURLU
#else
#define URL_READ_ONLY CURLU
#endif

/* X(type of the result, name, parameters, arguments) */
/* clang-format off */
#define WITH_RESULT(X) \
    X(CURLcode, curl_global_init, (long flags), (flags)) \
    X(CURL *, curl_easy_init, (void), ()) \
    X(CURLcode, curl_easy_perform, (CURL *c), (c)) \
    X(char *, curl_easy_escape, (CURL *c, const char *text, int n), (c, text, n)) \
    X(CURLcode, curl_easy_recv, (CURL *c, void *p, size_t n, size_t *done), (c, p, n, done)) \
    X(CURLcode, curl_easy_send, (CURL *c, const void *p, size_t n, size_t *done), (c, p, n, done)) \
    X(const char *, curl_easy_strerror, (CURLcode code), (code)) \
    X(CURLM *, curl_multi_init, (void), ()) \
    X(CURLMcode, curl_multi_cleanup, (CURLM *m), (m)) \
    X(CURLMcode, curl_multi_add_handle, (CURLM *m, CURL *c), (m, c)) \
    X(CURLMcode, curl_multi_remove_handle, (CURLM *m, CURL *c), (m, c)) \
    X(CURLMcode, curl_multi_perform, (CURLM *m, int *running), (m, running)) \
    X(CURLMsg *, curl_multi_info_read, (CURLM *m, int *left), (m, left)) \
    X(CURLMcode, curl_multi_poll, (CURLM *m, struct curl_waitfd *fds, unsigned n, int ms, int *ready), (m, fds, n, ms, ready)) \
    X(struct curl_slist *, curl_slist_append, (struct curl_slist *list, const char *text), (list, text)) \
    X(CURLU *, curl_url, (void), ()) \
    X(CURLUcode, curl_url_get, (URL_READ_ONLY *u, CURLUPart part, char **text, unsigned flags), (u, part, text, flags)) \
    X(CURLUcode, curl_url_set, (CURLU *u, CURLUPart part, const char *text, unsigned flags), (u, part, text, flags))
#define WITHOUT_RESULT(X) \
    X(void, curl_global_cleanup, (void), ()) \
    X(void, curl_free, (void *p), (p)) \
    X(void, curl_easy_cleanup, (CURL *c), (c)) \
    X(void, curl_easy_reset, (CURL *c), (c)) \
    X(void, curl_slist_free_all, (struct curl_slist *list), (list)) \
    X(void, curl_url_cleanup, (CURLU *u), (u))
#define VARIADIC(X) \
    X(CURLcode, curl_easy_setopt, (), ()) \
    X(CURLcode, curl_easy_getinfo, (), ()) \
    X(CURLMcode, curl_multi_setopt, (), ())
/* clang-format on */
#define ALL(X) WITH_RESULT(X) WITHOUT_RESULT(X) VARIADIC(X)

#define FIELD(type, name, parameters, arguments) typeof(name) *name;
#define NAME(type, name, parameters, arguments)  #name,

static struct functions {
    ALL(FIELD)
} functions;
static char load_error[256];

static void load(void)
{
    static const char *const names[] = {ALL(NAME)};
    void *found[sizeof names / sizeof names[0]];
    static_assert(sizeof found == sizeof functions, "POSIX lets void * hold a function");
    void *file = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (!file || !(found[i] = dlsym(file, names[i]))) {
            snprintf(load_error, sizeof load_error, "%s", dlerror());
            return;
        }
    memcpy(&functions, found, sizeof functions);
}

const char *libcurl_load(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load);
    return load_error[0] ? load_error : NULL;
}

static const struct functions *loaded(void)
{
    const char *error = libcurl_load();
    if (error) {
        fprintf(stderr, "covey: libcurl cannot be loaded: %s\n", error);
        _exit(1);
    }
    return &functions;
}

#define DEFINE_WITH_RESULT(type, name, parameters, arguments) \
    type name parameters                                      \
    {                                                         \
        return loaded()->name arguments;                      \
    }
#define DEFINE_WITHOUT_RESULT(type, name, parameters, arguments) \
    type name parameters                                         \
    {                                                            \
        loaded()->name arguments;                                \
    }

WITH_RESULT(DEFINE_WITH_RESULT)
WITHOUT_RESULT(DEFINE_WITHOUT_RESULT)

/* The number of an option tells the type of its value: a long, a curl_off_t, or a pointer. */
CURLcode(curl_easy_setopt)(CURL *c, CURLoption option, ...)
{
    typeof(functions.curl_easy_setopt) set = loaded()->curl_easy_setopt;
    const bool is_offset = option >= CURLOPTTYPE_OFF_T && option < CURLOPTTYPE_BLOB;
    va_list rest;
    va_start(rest, option);
    const CURLcode code = option < CURLOPTTYPE_OBJECTPOINT ? set(c, option, va_arg(rest, long))
                          : is_offset                      ? set(c, option, va_arg(rest, curl_off_t))
                                                           : set(c, option, va_arg(rest, void *));
    va_end(rest);
    return code;
}

/* No option of a multi handle that is still in use takes a curl_off_t. */
CURLMcode(curl_multi_setopt)(CURLM *m, CURLMoption option, ...)
{
    typeof(functions.curl_multi_setopt) set = loaded()->curl_multi_setopt;
    va_list rest;
    va_start(rest, option);
    const CURLMcode code = option < CURLOPTTYPE_OBJECTPOINT ? set(m, option, va_arg(rest, long))
                                                            : set(m, option, va_arg(rest, void *));
    va_end(rest);
    return code;
}

CURLcode(curl_easy_getinfo)(CURL *c, CURLINFO info, ...)
{
    va_list rest;
    va_start(rest, info);
    const CURLcode code = (loaded()->curl_easy_getinfo)(c, info, va_arg(rest, void *));
    va_end(rest);
    return code;
}

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
/* The sanitizers of gcc 12 guess the size of a loaded library's thread-local storage. With glibc 2.25 or
 * later the guess is wrong for one address in 256, and they crash. */
const char *__asan_default_options(void);
const char *__asan_default_options(void)
{
    return "intercept_tls_get_addr=0";
}

const char *__tsan_default_options(void);
const char *__tsan_default_options(void)
{
    return "intercept_tls_get_addr=0";
}
#endif
