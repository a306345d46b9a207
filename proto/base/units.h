/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_BASE_UNITS_H
#define COVEY_BASE_UNITS_H

/* The one parser of durations, sizes and switches, for the configuration file, connectors, plugins and the
 * arguments of `covey ctl`. A parser takes the whole text, ignores case, and returns false if the text is
 * malformed or overflows; the caller checks the range. A printer writes the shortest exact form, which the
 * parser reads back to the same number. */

#include <stdint.h>

enum { UNITS_TEXT_MAX = 64 }; /* bytes that a printer needs at most */

/* Consumes the leading digits of *s. Returns false if there are none or they overflow. */
bool units_take_digits(const char **s, uint64_t *out);
/* Digits only: no sign, no space. */
bool units_parse_uint(const char *text, uint64_t *out);
/* A duration is one or more parts with falling units: "90s", "10 s", "1.5h", "1h30m". The units are us, ms,
 * s or sec, m or min, h and d. A bare integer counts `plain_us` microseconds each. */
bool units_parse_duration(const char *text, uint64_t plain_us, uint64_t *out_us);
/* A size is a number with a unit: "64KB", "1.5 MiB". K, KB and KiB all mean 1024 bytes, and so on up to T. A
 * bare integer counts bytes. */
bool units_parse_size(const char *text, uint64_t *out);
/* A switch is true, on, yes or 1; or false, off, no or 0. */
bool units_parse_switch(const char *text, bool *out);

const char *units_put_duration(char out[UNITS_TEXT_MAX], uint64_t us);
const char *units_put_size(char out[UNITS_TEXT_MAX], uint64_t bytes);

#endif
