/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/machine/cgroup.h"

#include <ftw.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include <cmocka.h>

#define GROUPS "sys/fs/cgroup/"

static char root[64];

static int tree_make(void **state)
{
    (void)state;
    snprintf(root, sizeof root, "/tmp/covey-cgroup-XXXXXX");
    return mkdtemp(root) ? 0 : -1;
}

static int entry_remove(const char *path, const struct stat *st, int type, struct FTW *at)
{
    (void)st;
    (void)type;
    (void)at;
    return remove(path);
}

static int tree_remove(void **state)
{
    (void)state;
    return nftw(root, entry_remove, 8, FTW_DEPTH | FTW_PHYS);
}

static void put(const char *name, const char *text)
{
    char path[256];
    snprintf(path, sizeof path, "%s/%s", root, name);
    for (char *slash = path + strlen(root); (slash = strchr(slash + 1, '/'));) {
        *slash = 0;
        mkdir(path, 0700);
        *slash = '/';
    }
    FILE *file = fopen(path, "we");
    assert_non_null(file);
    fprintf(file, "%s\n", text);
    fclose(file);
}

static void expect_limits(uint64_t bytes, uint64_t cpus)
{
    assert_int_equal(cgroup_memory_bytes(root), bytes);
    assert_int_equal(cgroup_cpus(root), cpus);
}

static void the_lowest_limit_of_a_service_and_its_slice_holds(void **state)
{
    (void)state;
    put("proc/self/cgroup", "0::/a.slice/covey.service");
    put(GROUPS "a.slice/other.service/memory.max", "1");
    put(GROUPS "a.slice/covey.service/memory.max", "max");
    put(GROUPS "a.slice/covey.service/cpu.max", "max 100000");
    expect_limits(0, 0);
    put(GROUPS "a.slice/covey.service/memory.max", "5000");
    put(GROUPS "a.slice/covey.service/cpu.max", "250000 100000");
    expect_limits(5000, 3);
    put(GROUPS "a.slice/memory.max", "9000");
    put(GROUPS "a.slice/cpu.max", "200000 100000");
    expect_limits(5000, 2);
}

static void version_1_has_a_group_for_each_controller(void **state)
{
    (void)state;
    put("proc/self/cgroup", "5:cpuset:/other\n4:memory:/a/b:c\n2:cpuacct,cpu:/d\n0::/");
    put(GROUPS "memory/a/b:c/memory.limit_in_bytes", "9223372036854771712");
    put(GROUPS "cpu/d/cpu.cfs_quota_us", "-1");
    put(GROUPS "cpu/d/cpu.cfs_period_us", "100000");
    expect_limits(0, 0);
    put(GROUPS "memory/a/memory.limit_in_bytes", "7000");
    put(GROUPS "cpu/d/cpu.cfs_quota_us", "50000");
    expect_limits(7000, 1);
}

static void a_container_mounts_only_its_subtree(void **state)
{
    (void)state;
    put("proc/self/cgroup", "4:memory:/docker/1f/covey.service");
    put(GROUPS "memory/memory.limit_in_bytes", "7000");
    expect_limits(7000, 0);
    put(GROUPS "memory/covey.service/memory.limit_in_bytes", "6000");
    expect_limits(6000, 0);
}

static void missing_and_malformed_files_set_no_limit(void **state)
{
    (void)state;
    expect_limits(0, 0);
    put(GROUPS "memory.max", "4000");
    put(GROUPS "cpu.max", "1 0");
    expect_limits(4000, 0);
    put("proc/self/cgroup", "\nx\n1:memory\n::\n0::x//");
    put(GROUPS "cpu.max", "");
    expect_limits(4000, 0);
}

#define TREE_TEST(test) cmocka_unit_test_setup_teardown(test, tree_make, tree_remove)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TREE_TEST(the_lowest_limit_of_a_service_and_its_slice_holds),
        TREE_TEST(version_1_has_a_group_for_each_controller),
        TREE_TEST(a_container_mounts_only_its_subtree),
        TREE_TEST(missing_and_malformed_files_set_no_limit),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
