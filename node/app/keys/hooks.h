/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_KEYS_HOOKS_H
#define COVEY_APP_KEYS_HOOKS_H

/* Rows of config_keys.c that the HTTP servers share (struct config_hook, field_ of struct config); its macros
 * and lists of words are used here. k is "authentication.http." and so on. */

/* clang-format off */

#define HOOK_KEYS(k, flags_, field_, url_meaning_, url_when_, url_example_, body_, body_example_, timeout_meaning_, timeout_when_, pool_meaning_) \
    KEY(k "url", STRING, RELOAD | SECRET | flags_, field_.url, "", 0, 2000, NULL,                            \
        url_meaning_,                                                                                        \
        url_when_, url_example_),                                                                            \
    KEY(k "dialect", ENUM, RELOAD | flags_, field_.dialect, "none", 0, 0, http_dialects,                     \
        "broker that the server was written for, which decides the default body and what a response means; none is emqx5, except that a status of 5xx counts as ignore", \
        "Set it when the server was written for EMQX or mosquitto-go-auth.", "emqx4"),                       \
    KEY(k "response_mode", ENUM, RELOAD | flags_, field_.response_mode, "status", 0, 0, response_modes,      \
        "what allows with the dialect go-auth: a status of 2xx, or also the text ok, or also JSON whose field ok is true", \
        "Set it as http_response_mode of go-auth was.", "json"),                                             \
    KEY(k "strict", BOOL, RELOAD | flags_ | SINCE_0_4, field_.is_strict, "false", 0, 0, NULL,                \
        "whether a malformed response, or a status other than 200 and 204, counts as no response instead of ignore; for the dialects none and emqx5", \
        "Set it unless the server answers 404 or the like for clients that it does not know.", "true"),      \
    KEY(k "method", ENUM, RELOAD | flags_, field_.method, "post", 0, 0, http_methods,                        \
        "HTTP method of the question",                                                                       \
        "Use get when the server reads the question from the URL.", "get"),                                  \
    KEY(k "body", STRING, RELOAD | SECRET | flags_, field_.body, body_, 0, 4000, NULL,                       \
        "body of the question, with the placeholders of the URL; Covey escapes them as JSON, or for a form when a header says application/x-www-form-urlencoded; with method: get a body that is set becomes part of the query", \
        "Change it when the server expects other names.", body_example_),                                    \
    KEY(k "headers", LIST, RELOAD | SECRET | flags_, field_.headers, "[]", 0, 32, NULL,                      \
        "headers of the question, each as NAME: VALUE",                                                      \
        "Set them when the server wants a key or another type of content.", "[\"X-Api-Key: 1234\"]"),        \
    KEY(k "ssl.cacertfile", PATH, RELOAD | flags_ | PER_NODE, field_.cacertfile, "", 0, 0, NULL,             \
        "PEM file with the CAs that sign the server's certificate; empty: those of the system",              \
        "Set it when the certificate is from your own CA.", "/etc/covey/ca.pem"),                            \
    KEY(k "request_timeout", DURATION, RELOAD | flags_, field_.timeout_ms, "5s", 10, 60 * MS_S, NULL,        \
        timeout_meaning_,                                                                                    \
        timeout_when_, "1s"),                                                                                \
    KEY(k "pool_size", INT, RELOAD | flags_ | PER_NODE, field_.pool_size, "8", 1, 64, NULL,                  \
        pool_meaning_,                                                                                       \
        "Raise it when clients wait although the server could answer more.", "32")

#define HOOK_CACHE_KEY(k, flags_, field_, ttl_, meaning_, when_, example_)                                   \
    KEY(k "cache_ttl", DURATION, RELOAD | flags_ | PER_NODE, field_.cache_ms, ttl_, 0, MS_H, NULL,           \
        meaning_,                                                                                            \
        when_, example_)

/* words_: what becomes of clients, and "ignore". */
#define HOOK_FAILURE_KEY(k, flags_, field_, default_, words_, meaning_, when_, example_)                     \
    KEY(k "on_failure", ENUM, RELOAD | flags_, field_.failure, default_, 0, 0, words_,                       \
        meaning_,                                                                                            \
        when_, example_)

/* clang-format on */

#endif
