/* SPDX-License-Identifier: Apache-2.0 */
#include "node/plugins/mosquitto/process.h"
#include "node/plugins/mosquitto/process_i.h"

#include <errno.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

static pthread_mutex_t lock;
static pthread_t main_thread;
static struct buffer out[CHANNELS_MAX];
static int current, channels_n = 1;

void output_init(void)
{
    pthread_mutexattr_t a;
    pthread_mutexattr_init(&a);
    pthread_mutexattr_settype(&a, PTHREAD_MUTEX_RECURSIVE);
    pthread_mutex_init(&lock, &a);
    main_thread = pthread_self();
}

int output_channel_set(int channel)
{
    int before = current;
    current = channel;
    channels_n = channel < channels_n ? channels_n : channel + 1;
    return before;
}

struct buffer *output_begin(void)
{
    pthread_mutex_lock(&lock);
    return &out[0];
}

struct buffer *output_response_begin(void)
{
    pthread_mutex_lock(&lock);
    return &out[pthread_equal(main_thread, pthread_self()) ? current : 0];
}

void output_end(void)
{
    if (!pthread_equal(main_thread, pthread_self()))
        output_flush();
    pthread_mutex_unlock(&lock);
}

static void channel_flush(int fd, struct buffer *b)
{
    for (size_t at = 0; at < b->n;) {
        ssize_t n = send(fd, b->p + at, b->n - at, MSG_NOSIGNAL);
        if (n < 0 && errno != EINTR)
            _exit(0); /* the node has exited */
        at += n > 0 ? (size_t)n : 0;
    }
    b->n = 0;
}

void output_flush(void)
{
    pthread_mutex_lock(&lock);
    for (int i = 0; i < channels_n; i++)
        if (out[i].n)
            channel_flush(PLUGIN_PROCESS_FD + i, &out[i]);
    pthread_mutex_unlock(&lock);
}

void output_log(int level, const char *text)
{
    struct buffer *b = output_begin();
    size_t begin = plugin_frame_begin(b, PLUGIN_FRAME_LOG);
    plugin_put(b, (uint64_t)level);
    plugin_put_bytes(b, bytes_str(text));
    plugin_frame_end(b, begin);
    output_end();
}

/* A thread that holds the lock is blocked on the node's socket; the report is then left out. */
void output_failure(const char *error)
{
    if (pthread_mutex_trylock(&lock) != 0)
        return;
    size_t begin = plugin_frame_begin(&out[0], PLUGIN_FRAME_FAILED);
    plugin_put_bytes(&out[0], bytes_str(error));
    plugin_frame_end(&out[0], begin);
    channel_flush(PLUGIN_PROCESS_FD, &out[0]);
    pthread_mutex_unlock(&lock);
}
