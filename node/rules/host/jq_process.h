/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RULES_HOST_JQ_PROCESS_H
#define COVEY_RULES_HOST_JQ_PROCESS_H

/* The process that runs jq programs: `covey jq-host`. libjq cannot be interrupted, has no limit of memory,
 * and aborts on some input, so it does not run inside the node.
 *
 * Standard input is a socket. The process answers each request on it with one reply, and ends when the
 * socket closes. It has no environment and cannot open files. A program that exceeds its CPU time ends the
 * process by SIGPROF. */

#include <stddef.h>
#include <stdint.h>

#define JQ_PROCESS_VERB "jq-host"

enum { JQ_COMPILE_MS_MAX = 1000, JQ_MEMORY_BYTES_MAX = 256 << 20 };

struct jq_request { /* followed by the program and the input */
    uint32_t program_n, input_n;
    uint64_t cpu_ns_max; /* 0 only compiles the program */
};
struct jq_reply { /* followed by the list of results as JSON, or by an error message */
    uint32_t text_n;
    uint32_t is_ok;
    uint64_t cpu_ns;
};

/* Transfer exactly n bytes on a blocking socket. They return false and set errno on failure; the end of the
 * stream is EPIPE. */
bool jq_socket_send(int fd, const void *p, size_t n);
bool jq_socket_receive(int fd, void *p, size_t n);

/* Returns the version of the loaded libjq: "1.6" or "1.7 or later". */
const char *jq_library_version(void);

__attribute__((noreturn)) void jq_process_main(void);

#endif
