/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_PLUGINS_EXHOOK_PIPE_H
#define COVEY_PLUGINS_EXHOOK_PIPE_H

/* The socket between the ExHook process and the node, which carries frames in both directions. */

#include "node/plugins/hooks/frame.h"

enum { PIPE_FD = 3 }; /* set up by the supervisor */

extern struct buffer pipe_out; /* frames for the next pipe_flush() */
/* Writes pipe_out, and blocks until that is done. Exits the process if the node is gone. */
void pipe_flush(void);
/* Reads once, and handles each complete frame that has a handler. Returns false if the node is gone. */
bool pipe_read(struct plugin_handlers *handlers);

/* Queues a line for the node's log. level: a MOSQ_LOG_* value of sdk/covey_plugin.h. */
void pipe_log(int level, const char *format, ...) __attribute__((format(printf, 2, 3)));

#endif
