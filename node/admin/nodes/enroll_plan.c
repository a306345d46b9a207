/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/enroll_plan.h"

#include "cluster/io/sockaddr.h"
#include "node/admin/settings/setting_status.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { PORT_DEFAULT = 7946, ADDRESSES_MAX = 16 };

const struct admin_setting *enroll_given(const struct admin_env *env, const char *key)
{
    const struct admin_setting *m = admin_setting_find(env, key);
    return m && strcmp(m->from, "default") != 0 && strcmp(m->from, MEMBERSHIP_ORIGIN) != 0 ? m : NULL;
}

static bool is_overruled(struct call *c, const char *option, const struct admin_setting *m)
{
    if (m)
        call_failf(c, "%s has no effect, because %s sets %s. Leave out the option, or remove the key.",
                   option, m->from, m->key);
    return m != NULL;
}

/* "10.0.0.1", or "fd00::1". */
static const char *ip_text(char out[NET_ADDR_TEXT_N], const struct net_addr *a)
{
    net_addr_text(out, a);
    *(net_addr_is_v4(a) ? strchr(out, ':') : strchr(out, ']')) = 0;
    return out + !net_addr_is_v4(a);
}

/* ---- addresses ---- */

static bool only_address_find(struct call *c, struct net_addr *out)
{
    struct net_local all[ADDRESSES_MAX];
    char text[NET_ADDR_TEXT_N];
    uint32_t n = net_local_list(all, ADDRESSES_MAX, AF_INET);
    n = n ? n : net_local_list(all, ADDRESSES_MAX, AF_INET6);
    if (n == 1) {
        *out = all[0].addr;
        return true;
    }
    call_fail(c, n ? "This machine has several addresses. Choose the one at which the other nodes reach it:"
                   : "This machine has only loopback addresses, which other machines cannot reach. Connect "
                     "it to a network.\nFor a cluster on this machine alone:\n"
                     "  covey cluster init --address 127.0.0.1");
    for (uint32_t i = 0; i < n; i++)
        text_printf(&c->out, "  covey cluster init --address %-20s # %s\n", ip_text(text, &all[i].addr),
                    all[i].interface);
    return false;
}

static bool route_find(struct call *c, const struct net_addr *seed, struct net_addr *out)
{
    char text[NET_ADDR_TEXT_N];
    if (net_local_for(out, seed))
        return true;
    call_failf(c, "Cannot reach %s: this machine has no route to it.", net_addr_text(text, seed));
    return false;
}

/* The node listens on all addresses, so that it still starts when DHCP has given it another one. */
static bool address_guess(struct call *c, const struct net_addr *seed, struct enroll_plan *p)
{
    const struct admin_setting *advertise = enroll_given(c->env, "cluster.advertise");
    const bool is_advertised = advertise && net_addr_parse(&p->addr, advertise->value, PORT_DEFAULT);
    if (!is_advertised && !(seed ? route_find(c, seed, &p->addr) : only_address_find(c, &p->addr)))
        return false;
    p->addr.port = is_advertised ? p->addr.port : PORT_DEFAULT;
    p->bind = net_addr_is_loopback(&p->addr) ? p->addr
              : net_addr_is_v4(&p->addr)     ? net_addr_v4(0, 0, 0, 0, 0)
                                             : (struct net_addr){0};
    p->bind.port = PORT_DEFAULT;
    return true;
}

static bool address_take(struct call *c, const char *address, struct enroll_plan *p)
{
    if (!net_addr_parse(&p->bind, address, PORT_DEFAULT) || net_addr_is_any(&p->bind)) {
        call_fail(c, "--address is an IP address of this machine, such as 10.0.0.1 or 10.0.0.1:7946.");
        return false;
    }
    p->addr = p->bind;
    return true;
}

/* `own_port` is the one that the node has bound already; 0: none. */
static bool bind_check(struct call *c, const struct net_addr *bind, uint16_t own_port)
{
    char text[NET_ADDR_TEXT_N];
    struct net_addr tried = *bind;
    tried.port = bind->port == own_port ? 0 : bind->port;
    const int error = net_bind_try(&tried);
    if (error == EADDRNOTAVAIL)
        call_failf(c, "%s is not an address of this machine. Behind NAT, set cluster.advertise instead.",
                   ip_text(text, bind));
    else if (error)
        call_failf(c, "Cannot listen on %s: %s. Choose another port with --address IP:PORT.",
                   net_addr_text(text, bind), strerror(error));
    return !error;
}

static bool addresses_choose(struct call *c, const char *address, const struct net_addr *seed,
                             struct enroll_plan *p)
{
    const struct admin_setting *bind = enroll_given(c->env, "cluster.bind");
    struct mesh_info info;
    const bool is_bound = cluster_view_info(c->env->conf.cluster, &info);
    free(info.peers);
    if (address && is_overruled(c, "--address", bind))
        return false;
    if (bind && is_bound) {
        p->bind = p->addr = info.self.addr;
        return true;
    }
    return (address ? address_take(c, address, p) : address_guess(c, seed, p)) &&
           bind_check(c, &p->bind, is_bound ? info.self.addr.port : 0);
}

/* ---- the name ---- */

/* Host names are often the same on all machines of one image; addresses never are. */
static bool name_choose(struct call *c, const char *name, struct enroll_plan *p)
{
    const struct admin_setting *given = enroll_given(c->env, "node.name");
    char ip[NET_ADDR_TEXT_N];
    if (name && is_overruled(c, "--name", given))
        return false;
    if (name && strlen(name) >= sizeof p->name) {
        call_failf(c, "--name has at most %zu bytes.", sizeof p->name - 1);
        return false;
    }
    if (name || given)
        snprintf(p->name, sizeof p->name, "%s", name ? name : given->value);
    else if (p->addr.port == PORT_DEFAULT)
        snprintf(p->name, sizeof p->name, "covey@%s", ip_text(ip, &p->addr));
    else
        snprintf(p->name, sizeof p->name, "covey-%u@%s", p->addr.port, ip_text(ip, &p->addr));
    return true;
}

bool enroll_plan_make(struct call *c, const struct enroll_options *options, const struct net_addr *seed,
                      struct enroll_plan *out)
{
    char text[NET_ADDR_TEXT_N];
    if (!addresses_choose(c, options->address, seed, out))
        return false;
    if (seed && !net_addr_is_loopback(seed) && net_addr_is_loopback(&out->addr)) {
        call_failf(c, "Other machines cannot reach %s. Change --address or cluster.bind.",
                   net_addr_text(text, &out->addr));
        return false;
    }
    return name_choose(c, options->name, out);
}
