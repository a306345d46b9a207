/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/load/broker.h"

#include "bench/load/clock.h"
#include "bench/load/die.h"
#include "bench/load/syncs.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* Less than this in 20 ms is a timer, not work. */
#define TRAILING_IDLE_NS 100000u

enum { OTHERS_MAX = 64 };
static pid_t others[OTHERS_MAX];
static unsigned others_n;

void broker_others_set(const char *pids)
{
    for (const char *at = pids; *at && others_n < OTHERS_MAX; at += *at == ',') {
        char *end;
        others[others_n++] = (pid_t)strtol(at, &end, 10);
        if (end == at || (*end && *end != ','))
            die("--pids must be numbers with commas between, not '%s'", pids);
        at = end;
    }
}

static const char *disks = "";
static unsigned trail_ms;

void broker_disks_set(const char *names)
{
    disks = names;
}

void broker_trail_set(unsigned ms)
{
    trail_ms = ms;
}

/* Fields 5 and 7 of a block device's statistics are its writes, and their sectors of 512 bytes. */
static void broker_devices_get(struct broker_usage *u)
{
    for (const char *at = disks; *at; at += *at == ',', u->disks++) {
        char path[128], line[512], *field = line;
        const int n = (int)strcspn(at, ",");
        snprintf(path, sizeof(path), "/sys/class/block/%.*s/stat", n, at);
        FILE *f = fopen(path, "r");
        if (!f || !fgets(line, sizeof(line), f))
            die("cannot read %s", path);
        fclose(f);
        for (int i = 1; i <= 7; i++) {
            const uint64_t value = strtoull(field, &field, 10);
            u->disk_writes += i == 5 ? value : 0;
            u->disk_bytes += i == 7 ? value * 512 : 0;
        }
        at += n;
    }
}

static uint64_t broker_cpu_ns(pid_t pid)
{
    clockid_t id;
    struct timespec ts;
    if (clock_getcpuclockid(pid, &id) || clock_gettime(id, &ts))
        die("no CPU clock for pid %d: has the broker gone?", (int)pid);
    return (uint64_t)ts.tv_sec * 1000000000u + (uint64_t)ts.tv_nsec;
}

static void broker_stat_get(pid_t pid, struct broker_usage *u)
{
    char path[64];
    char line[1024];
    snprintf(path, sizeof(path), "/proc/%d/stat", (int)pid);
    FILE *f = fopen(path, "r");
    if (!f || !fgets(line, sizeof(line), f))
        die("cannot read %s: has the broker gone?", path);
    fclose(f);
    /* The name in parentheses may hold blanks: fields are counted from the last ')'. utime is field 14. */
    char *p = strrchr(line, ')');
    for (int field = 2; p && field < 14; field++)
        p = strchr(p + 1, ' ');
    if (!p)
        die("%s is not understood", path);
    char *end;
    uint64_t tick_ns = 1000000000u / (uint64_t)sysconf(_SC_CLK_TCK);
    u->stat_user_ns = strtoull(p, &end, 10) * tick_ns;
    u->stat_sys_ns = strtoull(end, NULL, 10) * tick_ns;
}

static uint64_t thread_switches_get(pid_t pid, const char *thread)
{
    char path[320];
    char line[256];
    uint64_t sum = 0;
    snprintf(path, sizeof(path), "/proc/%d/task/%s/status", (int)pid, thread);
    FILE *f = fopen(path, "r");
    if (!f)
        return 0;
    while (fgets(line, sizeof(line), f)) {
        const char *colon = strchr(line, ':');
        if (colon && strstr(line, "ctxt_switches"))
            sum += strtoull(colon + 1, NULL, 10);
    }
    fclose(f);
    return sum;
}

static uint64_t broker_switches_get(pid_t pid)
{
    char path[64];
    uint64_t sum = 0;
    const struct dirent *thread;
    snprintf(path, sizeof(path), "/proc/%d/task", (int)pid);
    DIR *d = opendir(path);
    if (!d)
        return 0;
    while ((thread = readdir(d)))
        if (thread->d_name[0] != '.')
            sum += thread_switches_get(pid, thread->d_name);
    closedir(d);
    return sum;
}

/* -1: the kernel does not tell. */
static int64_t broker_written_get(pid_t pid)
{
    char path[64], line[128];
    int64_t bytes = -1;
    snprintf(path, sizeof(path), "/proc/%d/io", (int)pid);
    FILE *f = fopen(path, "r");
    if (!f)
        return bytes;
    while (fgets(line, sizeof(line), f))
        if (!strncmp(line, "write_bytes:", 12))
            bytes = strtoll(line + 12, NULL, 10);
    fclose(f);
    return bytes;
}

static void broker_disk_get(pid_t pid, struct broker_usage *u)
{
    uint64_t syncs;
    broker_devices_get(u);
    u->syncs = syncs_get(&syncs) ? (int64_t)syncs : -1;
    u->written_bytes = broker_written_get(pid);
    for (unsigned i = 0; i < others_n && u->written_bytes >= 0; i++) {
        int64_t more = broker_written_get(others[i]);
        u->written_bytes = more < 0 ? -1 : u->written_bytes + more;
    }
}

void broker_syncs_watch(pid_t pid)
{
    syncs_watch(pid);
    for (unsigned i = 0; i < others_n; i++)
        syncs_watch(others[i]);
}

void broker_usage_get(pid_t pid, struct broker_usage *u)
{
    memset(u, 0, sizeof(*u));
    if (pid) {
        broker_disk_get(pid, u);
        broker_stat_get(pid, u);
        u->switches = broker_switches_get(pid);
        u->cpu_ns = broker_cpu_ns(pid);
        for (unsigned i = 0; i < others_n; i++) {
            u->switches += broker_switches_get(others[i]);
            u->cpu_ns += broker_cpu_ns(others[i]);
        }
    }
    u->self_ns = clock_self_cpu_ns();
    u->wall_ns = clock_now_ns();
}

void broker_usage_add_trailing(pid_t pid, struct broker_usage *u)
{
    const struct timespec nap = {.tv_nsec = 20000000};
    struct broker_usage last = *u;
    unsigned quiet = 0;
    for (unsigned i = 0; pid && i < 150 && (quiet < 5 || i * 20 < trail_ms); i++) {
        struct broker_usage now;
        nanosleep(&nap, NULL);
        broker_usage_get(pid, &now);
        quiet = now.cpu_ns - last.cpu_ns < TRAILING_IDLE_NS ? quiet + 1 : 0;
        last = now;
    }
    u->cpu_ns = last.cpu_ns;
    u->stat_user_ns = last.stat_user_ns;
    u->stat_sys_ns = last.stat_sys_ns;
    u->switches = last.switches;
    u->written_bytes = last.written_bytes;
    u->syncs = last.syncs;
    u->disk_writes = last.disk_writes;
    u->disk_bytes = last.disk_bytes;
}

void broker_memory_get(pid_t pid, struct broker_memory *m)
{
    char path[64];
    char line[256];
    memset(m, 0, sizeof(*m));
    if (!pid)
        return;
    snprintf(path, sizeof(path), "/proc/%d/smaps_rollup", (int)pid);
    FILE *f = fopen(path, "r");
    if (!f)
        die("cannot read %s: %s", path, strerror(errno));
    while (fgets(line, sizeof(line), f)) {
        if (!strncmp(line, "Rss:", 4))
            m->rss_bytes = strtoull(line + 4, NULL, 10) * 1024;
        else if (!strncmp(line, "Pss:", 4))
            m->pss_bytes = strtoull(line + 4, NULL, 10) * 1024;
    }
    fclose(f);
}
