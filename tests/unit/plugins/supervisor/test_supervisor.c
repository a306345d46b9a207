/* SPDX-License-Identifier: Apache-2.0 */
/* The supervisor's state files, and its limit on events for a plugin that does not keep up. */
#include <stdarg.h>
#include <stddef.h>
#include <setjmp.h>
#include <stdint.h>
#include <cmocka.h>

#include "node/plugins/supervisor/supervisor_i.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

/* Replaces libc's fsync(): records whether a file (f) or a directory (d) was synced. */
static char synced[16];
int fsync(int fd)
{
    struct stat st;
    size_t n = strlen(synced);
    assert_int_equal(fstat(fd, &st), 0);
    assert_true(n < sizeof synced - 1);
    synced[n] = S_ISDIR(st.st_mode) ? 'd' : 'f';
    return 0;
}

static char folder[32];
static int folder_make(void **state)
{
    (void)state;
    snprintf(folder, sizeof folder, "/tmp/covey-marks-XXXXXX");
    return mkdtemp(folder) ? 0 : -1;
}

static int folder_remove(void **state)
{
    static const char *const names[] = {"guard/.events", "guard/.stopped", ".commands"};
    char path[64];
    (void)state;
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        snprintf(path, sizeof path, "%s/%s", folder, names[i]);
        unlink(path);
    }
    snprintf(path, sizeof path, "%s/guard", folder);
    rmdir(path);
    return rmdir(folder);
}

/* Simulates a full disk with a file size limit of 0. */
static void disk_set(bool is_full)
{
    struct rlimit r;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &r), 0);
    r.rlim_cur = is_full ? 0 : r.rlim_max;
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &r), 0);
}

static void a_full_disk_keeps_the_old_state(void **state)
{
    static char name[] = "guard", file[] = "/guard.so";
    (void)state;
    struct supervisor sup = {.conf.folder = folder, .commands_applied = 7};
    struct plugin p = {.conf = {.name = name, .file = file}, .last_events = PLUGIN_BIT(PLUGIN_EVT_AUTH)};
    state_commands_save(&sup);
    state_events_save(&sup, &p);
    state_files_flush(&sup);
    signal(SIGXFSZ, SIG_IGN);
    disk_set(true);
    sup.commands_applied = 8;
    p.last_events |= PLUGIN_BIT(PLUGIN_EVT_TICK);
    state_commands_save(&sup);
    state_events_save(&sup, &p);
    state_files_flush(&sup);
    disk_set(false);
    assert_int_equal(state_commands_read(&sup), 7);
    state_events_read(&sup, &p);
    assert_int_equal(p.last_events, PLUGIN_BIT(PLUGIN_EVT_AUTH));
    state_commands_save(&sup);
    state_files_flush(&sup);
    assert_int_equal(state_commands_read(&sup), 8);
}

static void state_files_are_synced(void **state)
{
    static char name[] = "guard";
    struct supervisor sup = {.conf.folder = folder};
    struct plugin p = {.conf.name = name};
    (void)state;
    memset(synced, 0, sizeof synced);
    state_stopped_save(&sup, &p, true);
    assert_string_equal(synced, ""); /* saving only queues the write */
    state_files_flush(&sup);
    assert_string_equal(synced, "fd");
    assert_true(state_is_stopped(&sup, &p));
    state_stopped_save(&sup, &p, false);
    state_files_flush(&sup);
    assert_string_equal(synced, "fdd");
    assert_false(state_is_stopped(&sup, &p));
}

/* The plugin hangs, and gets no request that could time out. */
static void events_are_dropped_for_a_plugin_that_does_not_read(void **state)
{
    enum { EVENTS = 1024, BYTES = 128 << 10, ROOM = 64 << 20 };
    static char name[BYTES];
    struct channel channel = {.fd = -1};
    struct plugin p = {.state = PLUGIN_RUNNING, .primary.fd = -1, .channels = &channel};
    struct supervisor sup = {.conf.shards = 1, .plugins = &p, .lock = PTHREAD_MUTEX_INITIALIZER};
    struct plugin_ops ops = supervisor_ops_of(&sup);
    const struct plugin_request q = {.events = PLUGIN_BIT(PLUGIN_EVT_CONNECT),
                                     .client.username = bytes_of(name, sizeof name)};
    (void)state;
    for (int i = 0; i < EVENTS; i++)
        ops.emit(ops.ctx, 0, &q);
    assert_true(p.primary.out.n > BYTES && p.primary.out.n < ROOM);
    assert_true(p.n_failed > 0 && p.n_failed < EVENTS);
    buffer_fini(&p.primary.out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_full_disk_keeps_the_old_state, folder_make, folder_remove),
        cmocka_unit_test_setup_teardown(state_files_are_synced, folder_make, folder_remove),
        cmocka_unit_test(events_are_dropped_for_a_plugin_that_does_not_read),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
