/* SPDX-License-Identifier: Apache-2.0 */
/* `covey salvage`. */
#include "node/app/cli/cli_command.h"

#include "node/app/config/folder.h"
#include "node/app/salvage/node_salvage.h"
#include "node/replication/io/replication.h"

#include <errno.h>
#include <inttypes.h>
#include <signal.h>
#include <sys/stat.h>

static bool salvage_refuse(const char *dir, const char *why)
{
    fflush(stdout);
    fprintf(stderr, "%s: %s.\nNothing was changed.\n", dir, why);
    return false;
}

/* A repair of the replicated store needs the node's peers, so the command only reports. Returns false if it
 * cannot. */
static bool replicated_tell(const char *dir)
{
    const enum err e = replication_survey(dir).result;
    struct text report = {0};
    if (e != ERR_CORRUPT)
        return e == OK || e == ERR_NOTFOUND;
    text_printf(&report,
                "The store in %s/replicated is damaged. Start the node: it repairs that store by itself, "
                "from the other nodes.\n",
                dir);
    salvage_bad_blocks_tell(&report);
    fwrite(report.p, 1, report.n, stdout);
    text_fini(&report);
    return true;
}

static bool salvage_command(struct node_salvage *n, const struct cli *cli, const struct config *conf)
{
    const char *dir = conf->node.data_dir;
    struct stat st;
    if (stat(dir, &st) != 0)
        return salvage_refuse(dir, strerror(errno));
    if (!folder_owner_become(&st))
        return salvage_refuse(dir, "its owner cannot be taken on: run the command as that user");
    const enum err e = node_salvage_plan(n, conf);
    if (n->is_damaged)
        printf("The store in %s is damaged. %" PRIu64
               " records can be saved.\n%.*sThe new store needs up to %" PRIu64 " MB, and %" PRIu64
               " MB are free.\n",
               dir, n->room.records, (int)n->report.n, n->report.p, (n->room.needed_bytes >> 20) + 1,
               n->room.free_bytes >> 20);
    if (e != OK)
        return salvage_refuse(dir, n->why);
    if (!replicated_tell(dir))
        return salvage_refuse(dir, "the store in its folder \"replicated\" cannot be read");
    if (!n->is_damaged) {
        printf("The store in %s has no damage. Nothing was changed.\n", dir);
        return true;
    }
    if (n->may_open_access && !cli->accepts_access_loss)
        return salvage_refuse(
            dir, "the new store may give more access than the old one. Restore a backup, or "
                 "run \"covey salvage --accept-access-loss\" and check users, ACL entries and bans");
    if (cli->is_dry_run) {
        printf("This was a dry run. Nothing was changed.\n");
        return true;
    }
    if (node_salvage_run(n, conf) != OK)
        return salvage_refuse(dir, n->why);
    printf("Salvaged. Start the node now. The damaged store and this report are in %s.\n", n->aside);
    return true;
}

int cli_salvage(const struct cli *cli)
{
    struct node_salvage n = {0};
    struct config *conf = cli_config_load(cli, CONFIG_FILES_IGNORED);
    signal(SIGXFSZ, SIG_IGN);
    const bool is_done = conf && salvage_command(&n, cli, conf);
    node_salvage_fini(&n);
    config_free(conf);
    return !is_done;
}
