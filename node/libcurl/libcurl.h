/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_LIBCURL_LIBCURL_H
#define COVEY_LIBCURL_LIBCURL_H

/* libcurl and the 25 libraries that it needs take longer to load than `covey ctl` or `covey ping` take to
 * run. So the program is not linked with libcurl. libcurl.c defines those functions of <curl/curl.h> that
 * Covey calls: each loads the library if necessary, and passes the call on. Without the library they end the
 * process with a message. */

/* Loads the library unless it is loaded. Returns NULL, or why it cannot be loaded. Thread-safe.
 * A node calls this function when it starts, so that no later call can fail. */
const char *libcurl_load(void);

#endif
