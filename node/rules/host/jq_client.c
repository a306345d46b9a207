/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/host/jq_client.h"

#include "node/rules/host/jq_process.h"
#include "node/rules/sql/functions.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/wait.h>
#include <unistd.h>

/* The process limits its own CPU time. This limit is for a process that does not run at all. */
enum { SILENCE_S_MAX = 30 };
/* The work of starting a process and compiling (budget.h), so that a FOREACH cannot do it for each element.
 */
enum { WORK_START = 50 * 1000 * 1000 };

static const char *executable;
static thread_local pid_t child; /* 0 if this thread has no process */
static thread_local int child_fd;

void jq_client_executable_set(const char *path)
{
    executable = path;
}

/* Ends the process, and returns its wait status. A process that is exiting keeps its own status. */
static int child_end(void)
{
    int status = 0;
    kill(child, SIGKILL);
    while (waitpid(child, &status, 0) < 0 && errno == EINTR)
        ;
    close(child_fd);
    child = 0;
    return status;
}

void jq_client_stop(void)
{
    if (child)
        child_end();
}

static bool child_spawn(int socket_fd)
{
    char name[] = "covey", verb[] = JQ_PROCESS_VERB;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t how;
    sigset_t none, all;
    pid_t pid;
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_adddup2(&files, socket_fd, STDIN_FILENO);
    posix_spawn_file_actions_addopen(&files, STDOUT_FILENO, "/dev/null", O_WRONLY, 0);
    posix_spawn_file_actions_adddup2(&files, STDOUT_FILENO, STDERR_FILENO);
    posix_spawn_file_actions_addclosefrom_np(&files, STDERR_FILENO + 1);
    posix_spawnattr_init(&how);
    posix_spawnattr_setsigmask(&how, &none);
    posix_spawnattr_setsigdefault(&how, &all);
    posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    if (posix_spawn(&pid, executable, &files, &how, (char *[]){name, verb, NULL}, (char *[]){NULL}) == 0)
        child = pid;
    posix_spawnattr_destroy(&how);
    posix_spawn_file_actions_destroy(&files);
    return child != 0;
}

static bool child_start(void)
{
    static const struct timeval silence = {SILENCE_S_MAX, 0};
    int fds[2];
    char ready;
    if (!executable || socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, fds) != 0)
        return false;
    child_fd = fds[0];
    setsockopt(child_fd, SOL_SOCKET, SO_RCVTIMEO, &silence, sizeof silence);
    setsockopt(child_fd, SOL_SOCKET, SO_SNDTIMEO, &silence, sizeof silence);
    const bool is_spawned = child_spawn(fds[1]);
    close(fds[1]);
    if (!is_spawned)
        close(child_fd);
    else if (!jq_socket_receive(child_fd, &ready, 1))
        child_end();
    return child != 0;
}

static bool request_send(struct arena *a, const struct jq_job *job)
{
    const struct jq_request r = {job->program.n, job->input.n, job->cpu_ns_max};
    struct writer w = {.arena = a}; /* one write, so that the process wakes once */
    write_bytes(&w, bytes_of(&r, sizeof r));
    write_bytes(&w, job->program);
    write_bytes(&w, job->input);
    return jq_socket_send(child_fd, w.p, w.n);
}

/* Ends a process that has not answered, and tells why it has not. */
static enum jq_outcome silence_explain(struct jq_job *job)
{
    const bool is_stuck = errno == EAGAIN;
    const int status = child_end();
    const bool is_timeout = WIFSIGNALED(status) && WTERMSIG(status) == SIGPROF;
    job->cpu_ns =
        is_timeout || is_stuck ? job->cpu_ns_max : job->cpu_ns_max / 2; /* the true time is unknown */
    if (is_stuck)
        return JQ_UNAVAILABLE;
    if (is_timeout && job->cpu_ns_max)
        return JQ_TIMED_OUT;
    job->output = bytes_str(is_timeout ? "the program takes too long to compile"
                                       : "the program needs too much memory, or has crashed jq");
    return JQ_FAILED;
}

enum jq_outcome jq_client_run(struct arena *a, struct jq_job *job)
{
    struct jq_reply reply;
    if (child && !request_send(a, job)) /* the process was killed while it was idle */
        child_end();
    if (!child) {
        a->work += WORK_START;
        if (!child_start())
            return JQ_UNAVAILABLE;
        if (!request_send(a, job))
            return silence_explain(job);
    }
    if (!jq_socket_receive(child_fd, &reply, sizeof reply) || reply.text_n > RULE_BYTES_MAX)
        return silence_explain(job);
    uint8_t *text = arena_alloc(a, reply.text_n);
    if (!jq_socket_receive(child_fd, text, reply.text_n))
        return silence_explain(job);
    job->output = bytes_of(text, reply.text_n);
    job->cpu_ns = reply.cpu_ns;
    return reply.is_ok ? JQ_DONE : JQ_FAILED;
}
