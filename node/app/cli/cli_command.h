/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_CLI_COMMAND_H
#define COVEY_APP_CLI_COMMAND_H

/* The commands of the command line, for cli.c. A command gets its arguments without its own name and without
 * --config, and returns the exit status. */

#include "node/app/cli/cli.h"
#include "proto/base/err.h"

struct arguments;
struct ctl_line;

struct cli {
    const char *const *env;
    cli_node_fn *node_run;
    const char *config_file;              /* of --config; NULL: look it up */
    unsigned long wait_s;                 /* of --wait */
    bool pauses_expiry;                   /* --pause-expiry */
    bool is_dry_run, accepts_access_loss; /* --dry-run, --accept-access-loss */
    const char *const *args;
    size_t args_n;
};

struct cli_command {
    const char *name;
    const char *const *aliases; /* ends with NULL; NULL: none */
    const char *args;           /* for the usage line, "" for none */
    const char *meaning;        /* one line */
    const char *help;           /* more, with examples */
    unsigned args_max;
    unsigned flags; /* CLI_* */
    int (*run)(const struct cli *cli);
};

/* CLI_WORDS: everything behind the command is its own, options too. CLI_WAIT: has --wait. CLI_EXPIRY: has
 * --pause-expiry. CLI_SALVAGE: has --dry-run and --accept-access-loss. CLI_DRY_RUN: has --dry-run. */
enum { CLI_WORDS = 1, CLI_WAIT = 2, CLI_EXPIRY = 4, CLI_SALVAGE = 8, CLI_DRY_RUN = 16 };

extern const struct cli_command cli_commands[];
extern const size_t cli_commands_n;
const struct cli_command *cli_command_find(const char *name); /* by name or alias; NULL: none */

/* The configuration that the command line and the environment ask for, problems printed to stderr; NULL when
 * it has errors. Warnings are printed when files are checked. */
struct config *cli_config_load(const struct cli *cli, enum config_files files);
/* The configuration for `covey restore`, whose listeners may depend on the cluster settings of the backup. */
struct config *cli_config_load_for_restore(const struct cli *cli);
/* The file that will be read; NULL: none. */
const char *cli_config_file(const struct cli *cli);

/* The process of the node, 0 when it does not run. False, with a message, when that cannot be told. */
bool cli_node_find(const struct config *conf, pid_t *pid);
void cli_say_not_responding(const struct config *conf);

/* cli_start.c */
int cli_start(const struct cli *cli);
int cli_foreground(const struct cli *cli);
int cli_console(const struct cli *cli);
/* cli_stop.c */
int cli_stop(const struct cli *cli);
int cli_restart(const struct cli *cli);
int cli_ping(const struct cli *cli);
int cli_pid(const struct cli *cli);
/* cli_config.c */
int cli_check_config(const struct cli *cli);
/* As check-config, but loads no client library: the file may be meant for a container. */
int cli_config_file_check(const struct cli *cli, const char *file);
int cli_config(const struct cli *cli);
/* cli_ctl.c */
enum cli_ctl_entry {
    CLI_CTL_SHELL,   /* covey ctl */
    CLI_CTL_CLUSTER, /* covey cluster, which joins only by token */
    CLI_CTL_CONSOLE, /* covey console, where the node runs every command itself */
};
int cli_ctl(const struct cli *cli);
int cli_ctl_enter(const struct cli *cli, enum cli_ctl_entry entry);
/* Parses and runs a command of at least one word. */
int cli_ctl_run(const struct config *conf, enum cli_ctl_entry entry, const char *const *words, size_t n);
void cli_ctl_fail(const struct config *conf, enum err e); /* says why ctl_call() has failed */
/* As ctl_call(). *text is the caller's to free, also after an error. */
MUST_USE enum err cli_ctl_text(const struct config *conf, const char *const *words, size_t n, char **text,
                               int *status);
/* cli_cluster.c */
int cli_cluster(const struct cli *cli);
int cli_cluster_init(const struct config *conf, const struct arguments *args);
/* Returns true for `cluster join` with a token, which cli_cluster_join() runs. */
bool cli_cluster_has_token(const struct ctl_line *line);
int cli_cluster_join(const struct config *conf, const struct arguments *args);
/* cli_join.c */
int cli_join(const struct config *conf, const char *address);
/* cli_backup.c */
int cli_backup(const struct config *conf, const struct arguments *args);
/* A backup of which only the sessions will be used: it reports nothing but a failure. */
int cli_backup_sessions(const struct config *conf, const char *path);
/* cli_restore.c */
int cli_restore(const struct cli *cli);
int cli_verify_backup(const struct cli *cli);
/* cli_salvage.c */
int cli_salvage(const struct cli *cli);
/* cli_passwd.c */
int cli_passwd(const struct cli *cli);
/* cli_import.c */
int cli_import(const struct cli *cli);
/* cli_rules.c */
int cli_rules(const struct cli *cli);
/* cli_completion.c */
int cli_completion(const struct cli *cli);
/* cli_man.c */
int cli_man(const struct cli *cli);
/* cli.c */
int cli_help(const struct cli *cli);
int cli_version(const struct cli *cli);

#define CLI_TITLE "Covey " COVEY_VERSION

#endif
