/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/memory/spool.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <errno.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <unistd.h>

enum { ITEMS = 2, PAYLOAD_BYTES = 64 << 10, WAIT_MS_MAX = 60000 };

/* Runs the job while no file may grow beyond this size. */
static void job_run(struct spool_ops *ops, struct spool_job *job, rlim_t file_bytes_max)
{
    struct rlimit before;
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){file_bytes_max, before.rlim_max}), 0);
    job->is_running = true;
    ops->submit(ops, job);
    for (int ms = 0; ms < WAIT_MS_MAX && __atomic_load_n(&job->is_running, __ATOMIC_ACQUIRE); ms++)
        usleep(1000);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    assert_false(job->is_running);
}

static void a_failed_write_gives_no_copy_and_can_be_repeated(void **state)
{
    (void)state;
    char folder[] = "/tmp/covey-spool-XXXXXX";
    assert_non_null(mkdtemp(folder));
    struct spool *spool = spool_new(folder);
    struct spool_ops *ops = spool_ops_of(spool);
    struct spool_item items[ITEMS] = {0};
    struct spool_job job = {.items = items, .n = ITEMS};
    for (int i = 0; i < ITEMS; i++) {
        items[i].source = msg_new_owner(PAYLOAD_BYTES);
        memset(items[i].source->data, 'a' + i, PAYLOAD_BYTES);
    }

    job_run(ops, &job, (rlim_t)ITEMS * PAYLOAD_BYTES - 1);
    assert_int_equal(ops->error, EFBIG);
    assert_int_equal(ops->bytes, 0);
    for (int i = 0; i < ITEMS; i++)
        assert_null(items[i].file);

    job_run(ops, &job, (rlim_t)ITEMS * PAYLOAD_BYTES);
    assert_int_equal(ops->error, 0);
    assert_int_equal(ops->bytes, ITEMS * PAYLOAD_BYTES);
    for (int i = 0; i < ITEMS; i++) {
        assert_non_null(items[i].file);
        assert_true(bytes_eq(items[i].file->bytes, msg_payload(items[i].source)));
        outfile_unref(items[i].file);
        msg_unref(items[i].source);
    }
    assert_int_equal(rmdir(folder), 0);
    spool_stop(spool);
    spool_free(spool);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_failed_write_gives_no_copy_and_can_be_repeated)};
    signal(SIGXFSZ, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
