/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_FILE_LINE_H
#define COVEY_FILE_LINE_H

#include <stddef.h>

/* The first line of a file in which programs or the system keep a value, as those below /proc and /sys:
 * without its end, and cut where there is no more room. False: there is none, and the text is empty. */
bool file_line(const char *path, char *text, size_t n);

#endif
