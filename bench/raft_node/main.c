/* SPDX-License-Identifier: Apache-2.0 */
#include "bench/raft_node/raft_node.h"

#include "cluster/io/sockaddr.h"
#include "proto/base/clock.h"

#include <errno.h>
#include <event2/buffer.h>
#include <event2/listener.h>
#include <getopt.h>
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static const char usage[] = "covey-raft-node [-e EXPECTED_NODES] [-z ZONE] [-m STORE_MB] [-l LEAD_BACK_MS] "
                            "[-c CLUSTER] NAME ADDRESS DIR\n"
                            "\n"
                            "A node of the replicated store, for tests and benchmarks on loopback. It ends "
                            "with its standard input.\n";

struct node node;

static void log_write(struct log_sink *sink, enum log_level level, const char *line, size_t n)
{
    (void)sink;
    fprintf(stderr, "%" PRIu64 " %s %.*s\n", mono_ms(), log_level_name(level), (int)n, line);
}

static void on_input(evutil_socket_t fd, short what, void *arg)
{
    (void)what;
    if (evbuffer_read(arg, fd, -1) <= 0)
        event_base_loopbreak(node.base);
    for (char *line; (line = evbuffer_readln(arg, NULL, EVBUFFER_EOL_LF)); free(line))
        command_run(line);
}

static void on_accept(struct evconnlistener *listener, evutil_socket_t fd, struct sockaddr *from, int n,
                      void *arg)
{
    (void)listener, (void)from, (void)n, (void)arg;
    host_accept(node.host, fd);
}

static struct evconnlistener *listener_new(const struct net_addr *at)
{
    struct sockaddr_storage address;
    socklen_t n = sockaddr_of(&address, at, AF_UNSPEC);
    return evconnlistener_new_bind(node.base, on_accept, NULL, LEV_OPT_CLOSE_ON_FREE | LEV_OPT_REUSEABLE, -1,
                                   (struct sockaddr *)&address, (int)n);
}

static bool options_read(int argc, char **argv, const char **cluster, struct net_addr *address)
{
    struct host_conf *conf = &node.conf;
    for (int option; (option = getopt(argc, argv, "e:z:m:l:c:")) != -1;) {
        if (option == 'e')
            conf->raft.expect = (uint32_t)strtoul(optarg, NULL, 10);
        else if (option == 'l')
            conf->raft.lead_back_ms = (uint32_t)strtoul(optarg, NULL, 10);
        else if (option == 'm')
            conf->map_bytes_max = strtoull(optarg, NULL, 10) << 20;
        else if (option == 'z')
            conf->zone = optarg;
        else if (option == 'c')
            *cluster = optarg;
        else
            return false;
    }
    if (argc - optind != 3)
        return false;
    conf->name = argv[optind];
    conf->dir = argv[optind + 2];
    /* The secret follows from the cluster's name, so anybody who reaches the port could join. */
    return *conf->name && net_addr_parse(address, argv[optind + 1], 0) && net_addr_is_loopback(address);
}

int main(int argc, char **argv)
{
    static struct log_sink log = {.level = LOG_INFO, .write = log_write};
    static struct secret secret;
    const char *cluster = "covey";
    struct net_addr address;
    multiraft_conf_default(&node.conf.raft);
    if (!options_read(argc, argv, &cluster, &address) || sodium_init() < 0) {
        fputs(usage, stderr);
        return 2;
    }
    secret_from_name(&secret, cluster);
    setvbuf(stdout, NULL, _IOLBF, 0);
    node.conf.base = node.base = event_base_new();
    node.conf.secret = &secret;
    node.conf.raft.log = &log;
    node.conf.on_event = workload_on_event;
    struct evconnlistener *listener = listener_new(&address);
    enum err e = listener ? host_new(&node.host, &node.conf) : err_of_bind(errno);
    if (e != OK) {
        fprintf(stderr, "covey-raft-node: %s\n", err_name(e));
        return 1;
    }
    struct evbuffer *lines = evbuffer_new();
    struct event *input = event_new(node.base, STDIN_FILENO, EV_READ | EV_PERSIST, on_input, lines);
    event_add(input, NULL);
    event_base_dispatch(node.base);
    event_free(input);
    evbuffer_free(lines);
    evconnlistener_free(listener);
    host_free(node.host);
    workload_fini();
    event_base_free(node.base);
    return 0;
}
