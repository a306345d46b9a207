/* SPDX-License-Identifier: Apache-2.0 */

/* The files that name a process's control groups and their limits. NUL bytes divide the input among them. */

#include "node/app/machine/cgroup.h"
#include "proto/base/bytes.h"
#include "proto/base/check.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define GROUPS "sys/fs/cgroup/"

static const char *const dirs[] = {"proc",       "proc/self",       "sys",         "sys/fs", GROUPS,
                                   (GROUPS "a"), (GROUPS "memory"), (GROUPS "cpu")};
static const char *const files[] = {"proc/self/cgroup",
                                    GROUPS "memory.max",
                                    GROUPS "a/memory.max",
                                    GROUPS "a/cpu.max",
                                    GROUPS "memory/memory.limit_in_bytes",
                                    GROUPS "cpu/cpu.cfs_quota_us",
                                    GROUPS "cpu/cpu.cfs_period_us"};

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    char root[] = "/tmp/covey-fuzz-XXXXXX";
    if (n && memmem(data, n, "..", 2)) /* such a group would lead out of the folder */
        return 0;
    CHECK(mkdtemp(root));
    const int top = open(root, O_RDONLY | O_CLOEXEC);
    for (size_t i = 0; i < array_len(dirs); i++)
        CHECK(mkdirat(top, dirs[i], 0700) == 0);
    for (size_t i = 0, at = 0; i < array_len(files) && at < n; i++) {
        const size_t text_n = strnlen((const char *)data + at, n - at);
        const int fd = openat(top, files[i], O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
        CHECK(fd >= 0 && write(fd, data + at, text_n) == (ssize_t)text_n && close(fd) == 0);
        at += text_n + 1;
    }
    const uint64_t bytes = cgroup_memory_bytes(root);
    CHECK(bytes <= INT64_MAX && cgroup_cpus(root) <= INT64_MAX);
    unlinkat(top, files[0], 0); /* a group can only lower the limit of the root */
    CHECK(lower_limit(bytes, cgroup_memory_bytes(root)) == bytes);
    for (size_t i = 1; i < array_len(files); i++)
        unlinkat(top, files[i], 0);
    for (size_t i = array_len(dirs); i-- > 0;)
        CHECK(unlinkat(top, dirs[i], AT_REMOVEDIR) == 0);
    CHECK(close(top) == 0 && rmdir(root) == 0);
    return 0;
}
