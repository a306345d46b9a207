/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_CALLER_H
#define COVEY_APP_CLI_CALLER_H

/* Tells a typed command from one in a script, which inherits the terminal of whoever starts it. */

/* Returns true if this process is part of a job of stdin's terminal, and that job or the parent is an
 * interpreter with a file. In doubt it is false, so that a person is asked. */
bool caller_is_script(void);

#endif
