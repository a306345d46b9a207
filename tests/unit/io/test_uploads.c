/* SPDX-License-Identifier: Apache-2.0 */
/* The window of large packets that a worker has under way. */
#include "node/io/memory/uploads.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

enum { CAMERAS = 3, IMAGE_BYTES = 8 * UPLOAD_WINDOW_BYTES };

static struct memory_use use = {.limit_bytes = 64ull << 30};
static struct memory_gauge gauge = {.statm_fd = -1, .use = &use};
static struct uploads uploads;
static struct camera {
    struct conn conn;
    struct ackq acks;
    uint32_t handle;
} cameras[CAMERAS];

static void on_resumed(struct conn *c)
{
    assert_ptr_equal(c, &cameras[2].conn);
}

/* Returns false if the camera has to wait. */
static bool image_upload(struct camera *c)
{
    const struct uploader who = {&c->conn, &c->handle};
    uploads_resume(&uploads, on_resumed);
    if (!upload_admit(&uploads, who, UPLOAD_BEGUN_BYTES, IMAGE_BYTES))
        return false;
    c->acks.n++;
    upload_on_fed(&uploads, who, IMAGE_BYTES, IMAGE_BYTES);
    return true;
}

static int window_fill(void **state)
{
    (void)state;
    uploads_init(&uploads, &gauge, 1);
    for (struct camera *c = cameras; c < cameras + CAMERAS; c++)
        *c = (struct camera){.conn = {.state = CONN_OPEN, .ackq = &c->acks}};
    assert_true(image_upload(&cameras[0]));
    assert_true(image_upload(&cameras[0]));
    assert_true(image_upload(&cameras[1]));
    assert_false(image_upload(&cameras[2]));
    return 0;
}

static int cameras_close(void **state)
{
    (void)state;
    for (struct camera *c = cameras; c < cameras + CAMERAS; c++)
        upload_abort(&uploads, c->handle);
    uploads_fini(&uploads);
    return uploads.window_bytes != 0;
}

static void an_acknowledgement_opens_the_window(void **state)
{
    (void)state;
    cameras[1].acks.n = 0;
    assert_true(image_upload(&cameras[2]));
}

static void stuck_packets_leave_the_window(void **state)
{
    (void)state;
    for (uint64_t ms = 0; ms <= 3000; ms += WHEEL_TICK_MS) {
        assert_false(image_upload(&cameras[2]));
        uploads_tick(&uploads, ms);
    }
    assert_true(image_upload(&cameras[2]));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_acknowledgement_opens_the_window, window_fill, cameras_close),
        cmocka_unit_test_setup_teardown(stuck_packets_leave_the_window, window_fill, cameras_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
