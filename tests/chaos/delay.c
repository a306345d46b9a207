/* SPDX-License-Identifier: Apache-2.0 */
/* delay DEVICE MICROSECONDS: hands each packet of a TUN device back to the kernel after that time.
 * It does the work of netem, which not every kernel has. */
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { PACKETS_MAX = 1024, PACKET_BYTES_MAX = 66000, SECOND_NS = 1000000000 };

struct packet {
    int64_t due_ns;
    size_t size;
    char bytes[PACKET_BYTES_MAX];
};

static struct packet ring[PACKETS_MAX];

static int64_t now_ns(void)
{
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (int64_t)now.tv_sec * SECOND_NS + now.tv_nsec;
}

/* With the offloads, a large TCP write passes as one packet. */
static int device_open(const char *name)
{
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
    (void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
    int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, TUNSETIFF, &request) || ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4))
        err(1, "%s", name);
    return fd;
}

int main(int argc, char **argv)
{
    if (argc != 3)
        errx(2, "usage: delay DEVICE MICROSECONDS");
    int fd = device_open(argv[1]);
    int64_t delay_ns = strtol(argv[2], NULL, 10) * 1000;
    for (size_t head = 0, tail = 0;;) {
        for (; tail - head < PACKETS_MAX; tail++) {
            struct packet *newest = &ring[tail % PACKETS_MAX];
            ssize_t size = read(fd, newest->bytes, sizeof(newest->bytes));
            if (size <= 0)
                break;
            newest->size = (size_t)size;
            newest->due_ns = now_ns() + delay_ns;
        }
        int64_t wait_ns = 0;
        for (; head < tail; head++) {
            const struct packet *oldest = &ring[head % PACKETS_MAX];
            wait_ns = oldest->due_ns - now_ns();
            if (wait_ns > 0)
                break;
            if (write(fd, oldest->bytes, oldest->size) < 0)
                err(1, "write");
        }
        struct pollfd readable = {.fd = fd, .events = tail - head < PACKETS_MAX ? POLLIN : 0};
        struct timespec timeout = {.tv_sec = wait_ns / SECOND_NS, .tv_nsec = wait_ns % SECOND_NS};
        ppoll(&readable, 1, head < tail ? &timeout : NULL, NULL);
    }
}
