/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CTL_ROWS_H
#define COVEY_APP_CLI_CTL_ROWS_H

/* Asks the node for JSON over the control socket. */

#include "node/admin/kit/json.h"
#include "proto/base/err.h"

struct config;

enum { CTL_SILENCE_MAX_MS = 60000 /* enough for a node that has a million clients to list */ };

struct ctl_rows {
    enum err error;  /* of ctl_call() */
    int status;      /* the command's exit status */
    json_t *values;  /* the lines that are JSON */
    json_t *missing; /* names of the nodes that have not answered */
    json_t *notes;   /* the other lines, as strings */
};

/* Sends the words, an array of strings that it takes. True if the command has succeeded. In both cases the
 * caller calls ctl_rows_fini(). */
bool ctl_rows_ask(struct ctl_rows *out, const struct config *conf, json_t *words);
/* Prints the message of a refusal, and the notes, to stderr. */
void ctl_rows_notes_print(const struct ctl_rows *answer);
void ctl_rows_fini(struct ctl_rows *r);
/* Returns the answer of a GET of the API, or NULL if the call has failed. */
json_t *ctl_api_get(const struct config *conf, const char *path);

#endif
