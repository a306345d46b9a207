/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/http/multipart.h"

#include <stdio.h>

enum { BOUNDARY_MAX = 70 }; /* RFC 2046 */

/* Cuts text at the first mark: before gets what stands in front of the mark, and text what follows. */
static bool cut(struct bytes *text, const char *mark, struct bytes *before)
{
    size_t n = strlen(mark);
    const uint8_t *at = text->n ? memmem(text->p, text->n, mark, n) : NULL;
    if (!at)
        return false;
    *before = bytes_of(text->p, (size_t)(at - text->p));
    *text = bytes_of(at + n, text->n - before->n - n);
    return true;
}

const char *multipart_file(const char *content_type, struct bytes body, struct multipart_file *out)
{
    char delimiter[sizeof "\r\n--" + BOUNDARY_MAX];
    struct bytes skipped, headers;
    const char *boundary = strcasestr(content_type, "boundary=");
    boundary = boundary ? boundary + strlen("boundary=") : "";
    bool is_quoted = *boundary == '"';
    size_t n = strcspn(boundary + is_quoted, is_quoted ? "\"" : "; ");
    if (!n || n > BOUNDARY_MAX)
        return "Content-Type names no boundary of 1 to 70 characters.";
    snprintf(delimiter, sizeof delimiter, "\r\n--%.*s", (int)n, boundary + is_quoted);
    *out = (struct multipart_file){0};
    if (!cut(&body, delimiter + 2, &skipped) || !cut(&body, "\r\n\r\n", &headers) ||
        !cut(&body, delimiter, &out->content))
        return "The form has no file, or is cut off.";
    if (!bytes_starts(body, bytes_str("--")))
        return "The form must have one field: the file.";
    if (cut(&headers, "filename=\"", &skipped))
        cut(&headers, "\"", &out->name);
    return NULL;
}
