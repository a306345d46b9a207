/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/supervisor/supervisor_i.h"

#include "node/plugins/mosquitto/process.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <spawn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

enum { SOCKET_BYTES = 4 << 20, CHILD_FDS_END = PLUGIN_PROCESS_FD + 1 + NODE_SHARDS_MAX };

/* The child's ends of the sockets and of the output pipe. */
struct child_fds {
    int sockets[1 + NODE_SHARDS_MAX];
    int n;
    int output; /* -1: none */
};

void plugin_path(char out[PATH_MAX], const struct supervisor *sup, const struct plugin *p, const char *file)
{
    snprintf(out, PATH_MAX, "%s/%s%s%s", sup->conf.folder, p->conf.name, *file ? "/" : "", file);
}

bool plugin_folder_make(const struct supervisor *sup, const struct plugin *p, char path[PATH_MAX])
{
    plugin_path(path, sup, p, "");
    return (mkdir(sup->conf.folder, 0700) == 0 || errno == EEXIST) &&
           (mkdir(path, 0700) == 0 || errno == EEXIST);
}

/* Returns the node's environment without COVEY_* (which may hold secrets) and NOTIFY_SOCKET. The caller frees
 * the array. */
static char **environment(void)
{
    size_t n = 0, kept = 0;
    while (environ[n])
        n++;
    char **out = mem_zalloc((n + 1) * sizeof *out);
    for (size_t i = 0; i < n; i++)
        if (strncmp(environ[i], "COVEY_", 6) != 0 && strncmp(environ[i], "NOTIFY_SOCKET=", 14) != 0)
            out[kept++] = environ[i];
    return out;
}

/* The child gets its sockets from PLUGIN_PROCESS_FD upward, a pipe as stdout and stderr, no other descriptor
 * of the node, and default signal handling. */
static int process_start(struct plugin *p, const char *folder, const struct child_fds *child)
{
    static char name[] = "covey", library[] = "plugin-host", server[] = "exhook-host";
    char *verb = p->conf.kind == PLUGIN_EXHOOK ? server : library;
    posix_spawn_file_actions_t files;
    posix_spawnattr_t how;
    sigset_t none, all;
    char **env = environment();
    sigemptyset(&none);
    sigfillset(&all);
    posix_spawn_file_actions_init(&files);
    posix_spawn_file_actions_addopen(&files, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&files, child->output, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&files, child->output, STDERR_FILENO);
    for (int i = 0; i < child->n; i++)
        posix_spawn_file_actions_adddup2(&files, child->sockets[i], PLUGIN_PROCESS_FD + i);
    posix_spawn_file_actions_addclosefrom_np(&files, PLUGIN_PROCESS_FD + child->n);
    posix_spawn_file_actions_addchdir_np(&files, folder);
    posix_spawnattr_init(&how);
    posix_spawnattr_setsigmask(&how, &none);
    posix_spawnattr_setsigdefault(&how, &all);
    posix_spawnattr_setflags(&how, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
    int rc =
        posix_spawn(&p->pid, "/proc/self/exe", &files, &how, (char *[]){name, verb, p->conf.name, NULL}, env);
    posix_spawnattr_destroy(&how);
    posix_spawn_file_actions_destroy(&files);
    free(env);
    return rc;
}

/* Creates a socket pair; *fd is the node's end. The child's end is moved above the descriptors that
 * process_start() assigns, so that no dup2() overwrites it. */
static bool pair_make(int *fd, struct child_fds *child)
{
    int pair[2], size = SOCKET_BYTES;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) != 0)
        return false;
    setsockopt(pair[0], SOL_SOCKET, SO_SNDBUF, &size, sizeof size);
    *fd = pair[0];
    int above = fcntl(pair[1], F_DUPFD_CLOEXEC, CHILD_FDS_END);
    close(pair[1]);
    if (above < 0)
        return false;
    child->sockets[child->n++] = above;
    return true;
}

static bool output_make(int *fd, struct child_fds *child)
{
    int pipes[2];
    if (pipe2(pipes, O_CLOEXEC) != 0)
        return false;
    fcntl(pipes[0], F_SETFL, O_NONBLOCK);
    *fd = pipes[0];
    child->output = fcntl(pipes[1], F_DUPFD_CLOEXEC, CHILD_FDS_END);
    close(pipes[1]);
    return child->output >= 0;
}

/* The primary channel comes first. An ExHook process has no other. */
static bool channels_make(struct supervisor *sup, struct plugin *p, struct child_fds *child)
{
    bool is_good = pair_make(&p->primary.fd, child);
    if (p->conf.kind != PLUGIN_MOSQUITTO)
        return is_good;
    for (uint32_t i = 0; is_good && i < sup->conf.shards; i++) {
        is_good =
            pair_make(&p->channels[i].fd, child) && sup->loops.watch(sup->loops.ctx, i, p->channels[i].fd);
        if (p->channels[i].fd >= 0)
            __atomic_fetch_add(&sup->channels_n, 1, __ATOMIC_RELAXED);
    }
    return is_good;
}

bool spawn(struct supervisor *sup, struct plugin *p, char *error, size_t error_n)
{
    char folder[PATH_MAX];
    struct child_fds child = {.output = -1};
    if (p->conf.kind == PLUGIN_MOSQUITTO && !plugin_file_validate(p->conf.file, error, error_n))
        return false;
    bool is_good = plugin_folder_make(sup, p, folder) && output_make(&p->output, &child) &&
                   channels_make(sup, p, &child);
    int rc = is_good ? process_start(p, folder, &child) : errno;
    for (int i = 0; i < child.n; i++)
        close(child.sockets[i]);
    if (child.output >= 0)
        close(child.output);
    if (rc) {
        spawn_close(sup, p);
        snprintf(error, error_n, "its process cannot be started: %s", strerror(rc));
    }
    return !rc;
}

static void channel_close(struct channel *ch)
{
    if (ch->fd >= 0)
        close(ch->fd);
    ch->fd = -1;
    ch->sent = 0;
    buffer_fini(&ch->out);
    buffer_fini(&ch->in);
}

void spawn_close(struct supervisor *sup, struct plugin *p)
{
    for (uint32_t i = 0; i < sup->conf.shards; i++)
        if (p->channels[i].fd >= 0)
            __atomic_fetch_sub(&sup->channels_n, 1, __ATOMIC_RELAXED);
    for (uint32_t i = 0; i <= sup->conf.shards; i++)
        channel_close(channel_at(sup, p, i));
    if (p->output >= 0)
        close(p->output);
    p->output = -1;
    buffer_fini(&p->partial_line);
}
