/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_HTTP_REPLY_H
#define COVEY_ADMIN_HTTP_REPLY_H

/* Answers over HTTP, after each of which the connection ends. HEAD gets the headers of the body. */

#include <stddef.h>
#include <stdint.h>

struct evhttp_request;

/* body NULL: none. owned: freed when it is sent, NULL: body lives as long as the program. */
void http_reply(struct evhttp_request *req, int status, const void *body, size_t n, void *owned);
/* Sends the headers of a 200 whose body of n bytes the caller sends in chunks. */
void http_reply_begin(struct evhttp_request *req, uint64_t n);
/* As http_reply(), of what nobody is to keep; takes text, from malloc(). */
void http_reply_text(struct evhttp_request *req, int status, const char *type, char *text, size_t n);
/* {"code", "message"}, neither of which needs to be escaped. */
void http_refuse(struct evhttp_request *req, int status, const char *code, const char *message);

#endif
