/* SPDX-License-Identifier: Apache-2.0 */
/* `covey ctl cluster join`. When both clusters have sessions, it moves those of this node's cluster:
 *
 *     1. It holds all nodes of this cluster, so that the sessions stand still.
 *     2. It writes a backup into this node's data directory, and renews the hold meanwhile.
 *     3. This node starts again in the other cluster, with those sessions (node/app/cluster_move.h).
 *     4. The other nodes meet it, learn that their cluster was merged, and follow.
 *
 * Before step 3 nothing has changed, and a hold that is not renewed ends by itself. */
#include "node/app/cli/cli_command.h"

#include "node/admin/nodes/command_cluster.h"
#include "node/core/partition/cluster_id.h"
#include "proto/base/check.h"
#include "proto/base/clock.h"

#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

enum { PAUSE_MS = 300, QUIET_MS = 60000, RESTART_MS = 600000 };
#define HOLD_RENEWED_S  "10"
#define HOLD_FOR_GOOD_S "86400" /* the restart of each node ends it */

static void pause_a_moment(void)
{
    usleep(PAUSE_MS * 1000);
}

/* Returns whether the command has ended with status 0. If not, is_last shows the answer. */
static bool succeeds(const struct config *conf, const char *const words[4], bool is_last)
{
    char *text;
    int status = 1;
    const enum err e = cli_ctl_text(conf, words, 4, &text, &status);
    if (is_last && e != OK)
        cli_ctl_fail(conf, e);
    else if (is_last && status)
        fputs(text, stderr);
    free(text);
    return e == OK && !status;
}

static bool hold(const struct config *conf, const char *how, bool is_last)
{
    return succeeds(conf, (const char *const[]){"cluster", "hold", how, "--all-nodes"}, is_last);
}

static bool quiet_await(const struct config *conf)
{
    for (const uint64_t until_ms = mono_ms() + QUIET_MS; mono_ms() < until_ms; pause_a_moment())
        if (hold(conf, HOLD_RENEWED_S, false))
            return true;
    return hold(conf, HOLD_RENEWED_S, true);
}

/* A node that has lost its hold may have taken messages that the backup lacks. */
static bool backup_while_held(const struct config *conf, const char *path)
{
    int status = 1;
    const pid_t child = fork();
    if (child == 0)
        _exit(cli_backup_sessions(conf, path));
    while (child > 0 && waitpid(child, &status, WNOHANG) == 0) {
        if (!hold(conf, HOLD_RENEWED_S, true)) {
            kill(child, SIGTERM);
            waitpid(child, NULL, 0);
            return false;
        }
        pause_a_moment();
    }
    return status == 0;
}

/* The node has to read what root has written. */
static bool owner_give(const char *dir, const char *path)
{
    struct stat st;
    const bool is_done = geteuid() != 0 || (stat(dir, &st) == 0 && lchown(path, st.st_uid, st.st_gid) == 0);
    if (!is_done)
        perror(path);
    return is_done;
}

static bool sessions_move(const struct config *conf, const char *address)
{
    char path[PATH_MAX], *text;
    int status = 0;
    snprintf(path, sizeof path, "%s/" CLUSTER_MERGE_FILE, conf->node.data_dir);
    unlink(path); /* of a join that was interrupted */
    fputs("Both clusters have sessions. This one disconnects its clients, and moves its sessions to the "
          "other.\n",
          stderr);
    if (quiet_await(conf) && backup_while_held(conf, path) && owner_give(conf->node.data_dir, path) &&
        hold(conf, HOLD_FOR_GOOD_S, true)) {
        /* The node's restart may break off the answer. */
        const char *const words[] = {"cluster", "join", address, JOIN_MERGE_WORD};
        const bool is_refused = cli_ctl_text(conf, words, array_len(words), &text, &status) == OK && status;
        fputs(text, stderr);
        free(text);
        if (!is_refused)
            return true;
    }
    unlink(path);
    hold(conf, "--stop", true);
    fputs("The clusters were not joined. This one serves its clients again.\n", stderr);
    return false;
}

/* A join that makes the node start again has no end, and is repeated. */
static bool is_broken_off(enum err e, int status, const char *text)
{
    return e == ERR_CLOSED || e == ERR_IO || (e == OK && !status && !strstr(text, JOIN_DONE_TEXT));
}

int cli_join(const struct config *conf, const char *address)
{
    const char *const words[] = {"cluster", "join", address};
    char *text;
    int status = 1;
    enum err e = cli_ctl_text(conf, words, array_len(words), &text, &status);
    const bool merges = e == OK && status == JOIN_NEEDS_MERGE;
    const bool goes_on = merges ? sessions_move(conf, address) : e != ERR_CLOSED;
    for (const uint64_t until_ms = mono_ms() + RESTART_MS;
         goes_on && mono_ms() < until_ms &&
         (is_broken_off(e, status, text) || (merges && status == JOIN_NEEDS_MERGE));) {
        free(text);
        pause_a_moment();
        e = cli_ctl_text(conf, words, array_len(words), &text, &status);
    }
    if (e != OK)
        cli_ctl_fail(conf, e);
    else if (goes_on)
        fputs(text, stdout);
    if (merges && e == OK && !status)
        fputs("Each node of the former cluster keeps its old replicas in replicated.aside-* in its data "
              "directory.\n"
              "Delete them when covey ctl health finds all nodes healthy.\n",
              stderr);
    free(text);
    return e != OK || status;
}
