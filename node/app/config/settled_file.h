/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_SETTLED_FILE_H
#define COVEY_APP_SETTLED_FILE_H

/* A configuration file that is just being written may be well formed and yet lack its end. It counts when it
 * is the same twice and its last line has ended. */

#include "node/app/config/config_report.h"

struct settled_file {
    char *text; /* from malloc(), also after an error; NULL: there is no file */
    size_t n;
};

/* `name` may be NULL, for a node without a file. False: the report says why. */
bool settled_file_read(const char *name, struct settled_file *f, struct config_report *report);
/* Warns of a file with which a node starts, but which settled_file_read() would refuse. */
void settled_file_advise(const char *name, struct config_report *report);

#endif
