/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_KEY_FILE_H
#define COVEY_ADMIN_KEY_FILE_H

/* Reads api_key.bootstrap_file: lines of KEY:SECRET or KEY:SECRET:ROLE. Its keys are neither stored nor sent
 * to other nodes (decision 112). */

#include "node/admin/kit/json.h"
#include "proto/base/textfile.h"

enum { KEY_FILE_FIELD_MAX = 256 /* bytes of a key, and of a secret */ };

struct key_file {
    /* {name: record} as in account_table.h; the caller releases it. Each has "from_file"; "weak" marks a
     * secret that could be guessed. */
    json_t *keys;
    struct file_fault fault;   /* the first line that is left out, or why the file is; "": none */
    struct file_fault warning; /* the first weak secret, or the file's mode; "": none */
    bool has_public_secret;    /* a key has the default secret of EMQX 4 */
};

/* `path` is only for the messages, which quote nothing of the text. */
void key_file_parse(struct key_file *out, const char *path, struct bytes text);
void key_file_read(struct key_file *out, const char *path);

#endif
