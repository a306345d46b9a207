/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/ctl_line.h"

#include "node/app/cli/console.h"
#include "node/app/modules.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <cmocka.h>

/* Checks the words for the node, with the common options in capitals; or the start of the refusal. */
static void reads(enum arguments_source source, const char *typed, const char *wanted)
{
    char copy[256];
    const char *words[CONSOLE_WORDS_MAX];
    struct ctl_line l;
    struct text got = {0};
    snprintf(copy, sizeof copy, "%s", typed);
    ctl_line_parse(&l, source, words, console_split(copy, words));
    if (l.args.wants_help) {
        text_add(&got, "HELP");
    } else if (l.args.fault) {
        arguments_fault_put(&got, &l.args, &l.grammar);
        got.n = got.n < strlen(wanted) ? got.n : strlen(wanted);
    } else if (!ctl_line_write(&l)) {
        text_add(&got, "AMBIGUOUS");
    } else {
        for (uint32_t i = 0; i < l.words_n; i++)
            text_printf(&got, "%s%s", i ? " " : "", l.words[i]);
        text_printf(&got, "%s%s", l.args.is_dry_run ? " DRY" : "", l.args.is_confirmed ? " YES" : "");
    }
    text_printf(&got, "%c", 0);
    assert_string_equal(got.p, wanted);
    text_fini(&got);
}

static void both_read(const char *typed, const char *wanted)
{
    reads(ARGUMENTS_OF_PERSON, typed, wanted);
    reads(ARGUMENTS_OF_SCRIPT, typed, wanted);
}

static void is_value_in_scripts(const char *typed, const char *for_person)
{
    reads(ARGUMENTS_OF_PERSON, typed, for_person);
    reads(ARGUMENTS_OF_SCRIPT, typed, typed);
}

static void options_stand_anywhere(void **state)
{
    (void)state;
    both_read("devices passwd d --help", "HELP");
    both_read("ban add clientid c --reason --help", "HELP");
    both_read("ban --yes add --for=1h clientid --dry-run c", "ban add clientid c --for 1h DRY YES");
    both_read("acl check publish t --client c", "acl check --client c publish t");
    both_read("backup --no-history f", "backup f --no-history");
    both_read("cluster join --name n token", "cluster join token --name n");
    both_read("cluster hold --all-nodes 5", "cluster hold 5 --all-nodes");
    both_read("history set h --readers=", "history set h --readers=");
    both_read("sessions discard c --yes", "sessions discard c YES");
    both_read("sessions discard --yes --away 3d", "sessions discard --away 3d YES");
    both_read("storage --dry-run compact", "storage compact DRY");
}

static void values_may_look_like_options(void **state)
{
    (void)state;
    both_read("devices passwd d -- --help", "devices passwd d --help");
    both_read("config set k -- --dry-run", "config set k --dry-run");
    both_read("ban add clientid c --reason=--help", "ban add clientid c --reason --help");
    both_read("config set k -1", "config set k -1");
    both_read("config set k -----BEGIN", "config set k -----BEGIN");
    both_read("devices add gw -- superuser", "devices add gw superuser");
    both_read("acl add allow user u all -- --first", "AMBIGUOUS");
}

static void scripts_keep_their_values(void **state)
{
    (void)state;
    is_value_in_scripts("devices add d -secret", "There is no option \"-secret\". To give it as <password>,");
    is_value_in_scripts("devices add d -h", "HELP");
    is_value_in_scripts("devices add d --", "devices add d");
    is_value_in_scripts("devices add d --yes superuser", "\"superuser\" would become the <password>.");
    is_value_in_scripts("admins add eva pw Viewer", "\"Viewer\" would become the <description>.");
    is_value_in_scripts("admins add eva pw --role=viewer", "There is no option \"--role=viewer\".");
    is_value_in_scripts("ban add clientid c --reason --yes", "--reason needs a value.");
    is_value_in_scripts("clients show --json", "A word is missing: <clientid>.");
    is_value_in_scripts("why client c topic --json", "A word is missing: <topic>.");
    is_value_in_scripts("retainer clean --dryrun",
                        "There is no option \"--dryrun\"; did you mean \"--dry-run\"?");
}

static void faults_are_named(void **state)
{
    (void)state;
    both_read("subscriptions add c t", "A word is missing: <qos>.");
    both_read("sessions discard", "A word is missing: <clientid>.");
    both_read("cluster hold", "A word is missing: <seconds>.");
    both_read("clients kick a b", "The word \"b\" is not known here.");
    both_read("reload --all-nodes=no", "There is no option");
    both_read("cluster drain --rate", "--rate needs a value.");
    reads(ARGUMENTS_OF_SCRIPT, "ban add --reason x clientid c --for", "--for needs a value.");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(options_stand_anywhere),
        cmocka_unit_test(values_may_look_like_options),
        cmocka_unit_test(scripts_keep_their_values),
        cmocka_unit_test(faults_are_named),
    };
    modules_set(covey_modules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
