/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/caller.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

static bool program_is_interpreter(const char *path)
{
    static const char *const patterns[] = {"*sh", "python*", "perl*", "ruby*", "php*", "node", NULL};
    const char *name = strrchr(path, '/') ? strrchr(path, '/') + 1 : path;
    for (const char *const *pattern = patterns; *pattern; pattern++)
        if (fnmatch(*pattern, name, 0) == 0)
            return true;
    return false;
}

/* An option such as -c or -lc gives a command, as `su` and `ssh` do with a typed one. */
static bool process_runs_script(pid_t pid)
{
    char path[32], words[1024] = {0};
    snprintf(path, sizeof path, "/proc/%d/cmdline", (int)pid);
    FILE *file = fopen(path, "re");
    if (!file)
        return false;
    const char *end = words + fread(words, 1, sizeof words - 1, file);
    fclose(file);
    const char *word = words + strlen(words) + 1;
    while (word < end && *word == '-' && !strchr(word, 'c'))
        word += strlen(word) + 1;
    return word < end && *word != '-' && program_is_interpreter(words);
}

/* A shell makes a typed command the leader of a process group. */
bool caller_is_script(void)
{
    return tcgetpgrp(STDIN_FILENO) > 0 && getpgrp() != getpid() &&
           (process_runs_script(getppid()) || process_runs_script(getpgrp()));
}
