/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/host/jq_process.h"

#include "node/rules/sql/functions.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <dlfcn.h>
#include <errno.h>
#include <jq.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <unistd.h>

enum { PROGRAMS_KEPT = 256, ERROR_BYTES_MAX = 150 };

/* jq takes `import` and `include` only before the first definition, so this also rules those out. */
static const char prelude[] = "def modulemeta: error(\"modules are not available\"); ";

bool jq_socket_send(int fd, const void *p, size_t n)
{
    for (size_t at = 0; at < n;) {
        const ssize_t sent = send(fd, (const char *)p + at, n - at, MSG_NOSIGNAL);
        if (sent < 0 && errno != EINTR)
            return false;
        at += sent > 0 ? (size_t)sent : 0;
    }
    return true;
}

bool jq_socket_receive(int fd, void *p, size_t n)
{
    for (size_t at = 0; at < n;) {
        const ssize_t got = recv(fd, (char *)p + at, n - at, 0);
        if (got == 0)
            errno = EPIPE;
        if (got <= 0 && errno != EINTR)
            return false;
        at += got > 0 ? (size_t)got : 0;
    }
    return true;
}

/* libjq does not tell its version. Version 1.7 added this function. */
const char *jq_library_version(void)
{
    return dlsym(RTLD_DEFAULT, "jv_number_has_literal") ? "1.7 or later" : "1.6";
}

/* ---- limits ---------------------------------------------------------------------------------------- */

static bool limit_set(int resource, rlim_t most)
{
    struct rlimit now;
    if (getrlimit((__rlimit_resource_t)resource, &now) != 0)
        return false;
    most = most < now.rlim_max ? most : now.rlim_max;
    return setrlimit((__rlimit_resource_t)resource, &(struct rlimit){most, most}) == 0;
}

/* The limit of memory is on top of what is mapped already, which is terabytes under a sanitizer. */
static bool confine(void)
{
    char line[128] = "";
    FILE *statm = fopen("/proc/self/statm", "re");
    if (!statm)
        return false;
    const rlim_t mapped =
        fgets(line, sizeof line, statm) ? strtoull(line, NULL, 10) * (rlim_t)getpagesize() : 0;
    fclose(statm);
    return mapped && !environ[0] && prctl(PR_SET_DUMPABLE, 0) == 0 &&
           limit_set(RLIMIT_AS, mapped + JQ_MEMORY_BYTES_MAX) && limit_set(RLIMIT_NOFILE, 0);
}

/* Ends the process after this much more CPU time. 0 stops the timer. */
static void cpu_limit_set(uint64_t ns)
{
    const uint64_t us = (ns + 999) / 1000;
    const struct itimerval timer = {.it_value = {(time_t)(us / 1000000), (suseconds_t)(us % 1000000)}};
    if (setitimer(ITIMER_PROF, &timer, NULL) != 0)
        _exit(1);
}

/* ---- programs -------------------------------------------------------------------------------------- */

struct program {
    char *text; /* the program with the prelude */
    jq_state *jq;
};
static struct program programs[PROGRAMS_KEPT]; /* a ring */
static uint32_t programs_next;

static void on_error(void *arg, jv message)
{
    jv *first = arg;
    if (first && !jv_is_valid(*first))
        *first = jq_format_error(message);
    else
        jv_free(message);
}

/* Returns the compiled program, or NULL with *error set. Takes `text`. */
static jq_state *program_get(char *text, jv *error)
{
    for (uint32_t i = 0; i < PROGRAMS_KEPT && programs[i].text; i++) {
        if (strcmp(programs[i].text, text) != 0)
            continue;
        free(text);
        return programs[i].jq;
    }
    jq_state *jq = jq_init();
    if (!jq)
        _exit(1);
    jq_set_attr(jq, jv_string("JQ_LIBRARY_PATH"), jv_array());
    jq_set_error_cb(jq, on_error, error);
    cpu_limit_set((uint64_t)JQ_COMPILE_MS_MAX * 1000000);
    const bool is_compiled = jq_compile(jq, text);
    cpu_limit_set(0);
    jq_set_error_cb(jq, on_error, NULL);
    if (!is_compiled) {
        jq_teardown(&jq);
        free(text);
        return NULL;
    }
    struct program *oldest = &programs[programs_next++ % PROGRAMS_KEPT];
    free(oldest->text);
    jq_teardown(&oldest->jq);
    *oldest = (struct program){text, jq};
    return jq;
}

/* Returns the list of the results, or an invalid value with a message. */
static jv program_run(jq_state *jq, const char *input, uint32_t input_n)
{
    jv results = jv_array(), next = jv_parse_sized(input, (int)input_n);
    if (!jv_is_valid(next)) { /* the parser's message would quote the input */
        jv_free(next);
        jv_free(results);
        return jv_invalid_with_msg(jv_string("the input is no JSON"));
    }
    jq_start(jq, next, 0);
    while (jv_is_valid(next = jq_next(jq)))
        results = jv_array_append(results, next);
    if (jq_halted(jq)) {
        const jv message = jq_get_error_message(jq);
        jv_free(next);
        next = jv_is_valid(message) ? jv_invalid_with_msg(message) : message;
    }
    const bool is_ok = !jv_invalid_has_msg(jv_copy(next));
    jv_free(is_ok ? next : results);
    return is_ok ? results : next;
}

/* ---- requests -------------------------------------------------------------------------------------- */

/* Returns the first line of an error, without the name of the tool and the place in the prelude. */
static struct bytes error_line(const char *text)
{
    static const char start[] = "jq: error: ";
    text += strncmp(text, start, sizeof start - 1) == 0 ? sizeof start - 1 : 0;
    size_t n = strcspn(text, "\n");
    for (const char *const *tail = (const char *const[]){" (Unix shell", " at <top-level>", NULL}; *tail;
         tail++) {
        const char *at = memmem(text, n, *tail, strlen(*tail));
        n = at ? (size_t)(at - text) : n;
    }
    while (n > ERROR_BYTES_MAX || (n && (text[n] & 0xc0) == 0x80))
        n--;
    return bytes_of(text, n);
}

/* Sends a list of results, or the message of an invalid value. Takes `outcome`. */
static bool reply_send(jv outcome, uint64_t started_ns)
{
    bool is_ok = jv_is_valid(outcome);
    jv text = is_ok ? outcome : jv_invalid_get_msg(outcome);
    if (jv_get_kind(text) != JV_KIND_STRING)
        text = jv_dump_string(text, 0);
    struct bytes b = is_ok ? bytes_str(jv_string_value(text)) : error_line(jv_string_value(text));
    if (b.n > RULE_BYTES_MAX) {
        is_ok = false;
        b = bytes_str("the results are longer than 4 MB");
    }
    cpu_limit_set(0);
    const struct jq_reply reply = {b.n, is_ok, clock_ns(CLOCK_THREAD_CPUTIME_ID) - started_ns};
    const bool is_sent =
        jq_socket_send(STDIN_FILENO, &reply, sizeof reply) && jq_socket_send(STDIN_FILENO, b.p, b.n);
    jv_free(text);
    return is_sent;
}

static bool request_serve(void)
{
    struct jq_request r;
    if (!jq_socket_receive(STDIN_FILENO, &r, sizeof r))
        return false;
    char *text = mem_zalloc(sizeof prelude + r.program_n + 2), *input = mem_alloc((size_t)r.input_n + 1);
    char *program = stpcpy(text, prelude);
    if (!jq_socket_receive(STDIN_FILENO, program, r.program_n) ||
        !jq_socket_receive(STDIN_FILENO, input, r.input_n))
        _exit(0);
    if (strspn(program, " \t\r\n") == r.program_n) /* jq takes an empty program for "." */
        program[r.program_n] = '.';
    jv error = jv_invalid();
    jq_state *jq = program_get(text, &error);
    const uint64_t started_ns = clock_ns(CLOCK_THREAD_CPUTIME_ID);
    cpu_limit_set(r.cpu_ns_max);
    const jv outcome = !jq            ? jv_invalid_with_msg(error)
                       : r.cpu_ns_max ? program_run(jq, input, r.input_n)
                                      : jv_array();
    free(input);
    return reply_send(outcome, started_ns);
}

void jq_process_main(void)
{
    const char ready = 1;
    if (!confine() || !jq_socket_send(STDIN_FILENO, &ready, 1))
        _exit(1);
    while (request_serve())
        ;
    _exit(0);
}
