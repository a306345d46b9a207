/* SPDX-License-Identifier: Apache-2.0 */
#include "cluster/raft/libraft_types.h"

#include "cluster/raft/group_log.h"
#include "proto/base/check.h"

/* Messages are routed by id. The library only wants the addresses to differ. */
struct raft_configuration libraft_configuration(const struct group_config *config)
{
    struct raft_configuration out;
    raft_configuration_init(&out);
    for (uint32_t i = 0; i < config->n; i++) {
        const struct server *s = &config->servers[i];
        char address[] = {(char)('a' + i), 0};
        CHECK(raft_configuration_add(&out, s->id, address, s->is_voter ? RAFT_VOTER : RAFT_STANDBY) == 0);
    }
    return out;
}

struct raft_configuration libraft_configuration_decode(struct bytes data)
{
    struct group_config config;
    CHECK(group_config_decode(&config, data));
    return libraft_configuration(&config);
}

struct raft_entry libraft_entry(uint64_t term, uint32_t kind, struct bytes data)
{
    struct raft_entry entry = {.term = term, .type = kind == ENTRY_CONFIG ? RAFT_CHANGE : RAFT_COMMAND};
    if (kind == ENTRY_CONFIG) {
        struct raft_configuration configuration = libraft_configuration_decode(data);
        CHECK(raft_configuration_encode(&configuration, &entry.buf) == 0);
        raft_configuration_close(&configuration);
    }
    return entry;
}
