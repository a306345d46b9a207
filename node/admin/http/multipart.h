/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_MULTIPART_H
#define COVEY_ADMIN_MULTIPART_H

/* A body of multipart/form-data (RFC 7578) with one file, as `curl -F` and browsers send it. */

#include "proto/base/bytes.h"

/* Views into the body. */
struct multipart_file {
    struct bytes name; /* n 0: the part has no file name */
    struct bytes content;
};

/* NULL, or what is wrong with the body, for people. */
const char *multipart_file(const char *content_type, struct bytes body, struct multipart_file *out);

#endif
