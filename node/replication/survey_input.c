/* SPDX-License-Identifier: Apache-2.0 */
#include "node/replication/survey_input.h"

#include "cluster/raft/placement.h"
#include "proto/base/check.h"
#include "proto/rpc/version.h"

/* Raft links only to a member whose greeting has been accepted since this start: another one may be of
 * another cluster by now. A node of an older release would take Raft's connections for attacks. */
static struct survey_member member_of(const struct mesh_peer_info *p, uint64_t started_ms, uint64_t now_ms)
{
    const uint64_t since_ms = p->member.since_ms > started_ms ? p->member.since_ms : started_ms;
    const bool is_dead = p->member.state > MEMBER_SUSPECT, has_raft = p->features & RPC_FEATURE_PARTITIONS;
    return (struct survey_member){.name = p->member.name,
                                  .key = placement_key(p->member.name),
                                  .address = has_raft ? p->member.addr : (struct net_addr){.port = 0},
                                  .is_linked = p->is_linked,
                                  .is_dead = is_dead,
                                  .has_left = p->member.state == MEMBER_LEFT,
                                  .is_old = p->version && !has_raft,
                                  .imports_sessions = p->transfers & MESH_IMPORTS_SESSIONS,
                                  .fetches_retained = p->is_linked && p->transfers & MESH_FETCHES_RETAINED,
                                  .away_ms = is_dead ? now_ms - since_ms : 0};
}

/* A node that has come back with an empty disk is known twice, and the one that is linked counts. */
void survey_members_take(struct survey *s, const struct mesh_info *info, uint64_t now_ms)
{
    s->members[0] = (struct survey_member){info->self.name, placement_key(info->self.name), info->self.addr,
                                           .is_linked = true, .has_left = info->self.state == MEMBER_LEFT};
    s->members[0].imports_sessions = info->transfers & MESH_IMPORTS_SESSIONS;
    s->members[0].fetches_retained = info->transfers & MESH_FETCHES_RETAINED;
    s->members_n = 1;
    for (const struct mesh_peer_info *p = info->peers; p < info->peers + info->peers_n; p++) {
        uint32_t at = 0;
        while (at < s->members_n && strcmp(s->members[at].name, p->member.name) != 0)
            at++;
        if (!p->member.name[0] || at == 0 || (at < s->members_n && !p->is_linked) ||
            at == array_len(s->members))
            continue;
        s->members[at] = member_of(p, now_ms - s->up_ms, now_ms);
        s->members_n += at == s->members_n;
    }
}

void survey_groups_take(struct survey *s, struct multiraft *node)
{
    struct multiraft_loss loss;
    s->is_founded = !node || multiraft_is_founded(node);
    for (uint32_t i = 0; node && i < s->groups_n; i++) {
        multiraft_health(node, i, &s->groups[i]);
        s->lost |= (uint64_t)(multiraft_loss_find(node, i, &loss) == OK) << i;
    }
}
