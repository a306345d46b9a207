/* SPDX-License-Identifier: Apache-2.0 */
#include "node/core/access/gate.h"
#include "node/core/access/gate_ask.h"
#include "node/core/access/gate_ident.h"
#include "node/core/access/login_order.h"
#include "node/core/access/mount_attrs.h"
#include "node/core/access/verifier.h"
#include "node/core/conn_i.h"
#include "node/core/connack.h"
#include "node/core/mount.h"
#include "node/core/access/own_acl.h"
#include "node/core/access/owner.h"
#include "node/core/access/review_walk.h"
#include "node/core/pace.h"
#include "node/core/partition/tunnel/edge.h"
#include "node/core/publication.h"
#include "node/core/publisher.h"
#include "node/core/roam/claim_tell.h"
#include "node/core/session/persist.h"
#include "node/core/session/session.h"
#include "node/core/shard_i.h"
#include "node/core/session/will.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/base/tenant_id.h"

#include <stdio.h>
#include <stdlib.h>

/* The last step of a CONNECT: the connection gets its session. connect_steps.c has those before it. */

const char will_reserved[] = "The Will Topic is reserved for the server";

/* An id of our own, whose home is this shard [MQTT-3.1.3-6]. */
struct bytes connect_id_assign(struct shard *sh, char buf[CONNECT_ASSIGNED_MAX])
{
    struct bytes id;
    do {
        int n = snprintf(buf, CONNECT_ASSIGNED_MAX, "covey-%016llx%04x", (unsigned long long)shard_random(sh),
                         (unsigned)(shard_random(sh) & 0xffff));
        id = bytes_of(buf, (size_t)n);
    } while (node_home(sh->node, id) != sh->number || session_find(sh, id));
    return id;
}

bool connect_id_is_assigned(struct bytes id)
{
    const struct bytes prefix = bytes_str("covey-");
    bool is_assigned = id.n == prefix.n + 20 && bytes_starts(id, prefix);
    for (uint32_t i = prefix.n; is_assigned && i < id.n; i++)
        is_assigned = (id.p[i] >= '0' && id.p[i] <= '9') || (id.p[i] >= 'a' && id.p[i] <= 'f');
    return is_assigned;
}

uint32_t connect_expiry_s(const struct settings *set, const struct connect *k)
{
    uint32_t e = k->session_expiry_s;
    if (k->version != MQTT_V5 && !k->clean_start)
        e = set->session_expiry_default_s;
    return e < set->session_expiry_max_s ? e : set->session_expiry_max_s;
}

/* The partition of the connection's session; NULL: that is local. */
static struct partition *partition_of(struct conn *c)
{
    return c->is_tunnel ? tunnel_of(c)->partition : NULL;
}

struct bytes connect_username(const struct conn *c, const struct connect *k)
{
    if (c->username)
        return bytes_str(c->username);
    return k->has_username ? k->username : bytes_of(NULL, 0);
}

/* As in struct gate_ident. */
static uint64_t edge_of(struct conn *c)
{
    return c->is_tunnel ? tunnel_of(c)->edge : 0;
}

/* The set-up that an edge's connection shares with one that has its session here. The edge gives the topic
 * aliases of a tunnel, because it may withhold a message that defines one. */
static void conn_begin(struct conn *c, const struct connect *k, const struct mount *mount)
{
    const struct settings *set = c->settings;
    bool by_server = set->server_keep_alive_s && k->version == MQTT_V5;     /* others could not be told */
    uint16_t keep = by_server ? set->server_keep_alive_s : k->keep_alive_s; /* [MQTT-3.2.2-21, -22] */
    c->keep_alive_ms = (uint32_t)keep * 10u * set->keep_alive_percent;
    c->packet_size_max = k->packet_size_max;
    c->problem_info = k->request_problem_info;
    if (k->has_username && !c->username) /* else whoever checked it has given it another one */
        c->username = mem_dup(k->username.p, k->username.n);
    conn_timer_set(c, c->keep_alive_ms ? c->shard->now_ms + c->keep_alive_ms : 0);
    if (!c->is_delegated)
        c->alias_out_max =
            k->topic_alias_max < set->topic_alias_out_max ? k->topic_alias_max : set->topic_alias_out_max;
    c->is_mounted = mount != NULL;
    c->is_amended = c->is_mounted || set->publisher_properties;
    c->own_form = c->is_mounted || c->alias_out_max || c->is_delegated;
}

void connect_open_edge(struct conn *c, const struct connect *k, struct session *proxy)
{
    enum reason code;
    const char *why;
    proxy->mount = mount_new(c->shard, c->settings->mountpoint, c, session_id(proxy), connect_username(c, k),
                             &code, &why);
    c->state = CONN_EDGE;
    c->is_edge = 1;
    c->shard->clients_n++;
    conn_begin(c, k, proxy->mount);
    c->session = proxy;
    proxy->conn = c;
    proxy->username = c->username ? mem_text(c->username) : NULL;
    proxy->expiry_s = connect_expiry_s(c->settings, k);
    proxy->version = (uint8_t)k->version;
    proxy->clean_start = k->clean_start;
    pace_init(c);
    gate_on_attach(proxy, c, 0);
    verification_end(c);
    login_order_win(c);
    reviews_on_open(c);
}

static void conn_open(struct conn *c, const struct connect *k, const struct mount *mount)
{
    c->state = CONN_OPEN;
    conn_begin(c, k, mount);
    c->is_bridge = k->is_bridge;
    pace_init(c);
    if (c->shard->partitions && c->shard->partitions->awaits_routes && !c->is_tunnel)
        conn_congest(c);
}

static void session_take_flow(struct session *s, const struct conn *c, const struct connect *k)
{
    const uint16_t max = c->settings->inflight_max;
    s->clean_start = k->clean_start;
    s->inflight_max = k->receive_max < max ? k->receive_max : max; /* [MQTT-3.3.4-9] */
}

void connect_reopen(struct conn *c, const struct connect *k, struct session *s)
{
    conn_open(c, k, s->mount);
    session_take_flow(s, c, k);
    const struct own_rights stored = own_rights_of_session(s), now = own_rights_of_conn(c);
    const bool is_stored = s->ident && !s->ident->is_partial && s->ident->edge == edge_of(c) &&
                           own_rights_equal(&stored, &now) &&
                           (!verification_of(c)->verifier ||
                            bytes_eq(gate_ident_verifier(s->ident), bytes_str(verification_of(c)->verifier)));
    if (c->will_asked == HOOK_SAID_ALLOW || c->will_asked == HOOK_RECALLED)
        s->will_grantors |= c->will_asked_of;
    gate_on_attach(s, c, edge_of(c));
    verification_end(c);
    session_link(s, c);
    if (!is_stored) /* a leader of an older release has had the session, or the rights have changed */
        persist_session(s);
    TELL(c->shard, session_reopened, .session = s);
}

/* The will of this connection, in place of one whose delay is still running [MQTT-3.1.3-9]. One whose delay
 * has passed is published, though its timer has not been looked at since [MQTT-3.1.2-8]. */
static void will_renew(struct session *s, const struct connect *k)
{
    if (s->will && s->shard->wall_ms >= session_will_ms(s))
        will_publish(s);
    if (k->has_will)
        will_set(s, &k->will, k->will_delay_s);
    else
        will_drop(s);
}

/* Ends the connection that s has. Returns s, or NULL if the session has ended with it. */
static struct session *take_over(struct session *s, struct bytes id)
{
    struct shard *sh = s->shard;
    struct partition *partition = session_partition(s);
    COUNT(sh, SESSION_TAKENOVER);
    TELL(sh, session_taken_over, .session = s);
    if (s->conn)
        conn_close(s->conn, RC_SESSION_TAKEN_OVER,
                   "Another connection uses this Client Identifier", /* [MQTT-3.1.4-3] */
                   CONN_END_TAKEN_OVER);
    else
        session_give_up_edge(s);
    return session_find_in(sh, partition, id);
}

/* QoS 2 ids of earlier connections do not count against the Receive Maximum of this one. The store has to say
 * so too, because the connection outlives a change of its partition's leader. */
static void received_ids_age(struct session *s)
{
    if (pidset_fresh(s->rx2) && session_is_persistent(s))
        persist_touch(s);
    pidset_age(s->rx2);
}

/* The session that the CONNECT asks for: s, taken over if need be, or a new one [MQTT-3.1.2-4, -5,
 * -6]. */
static struct session *session_get(struct conn *c, const struct connect *k, struct bytes id,
                                   struct session *s, const struct owner *who, bool *present)
{
    struct shard *sh = c->shard;
    const bool is_of_deleted_user = s && owner_is_replaced(s, c, who);
    if (is_of_deleted_user)
        will_drop(s);
    if (s && (s->conn || s->awaits_edge))
        s = take_over(s, id);
    if (s && s->is_in_doubt) { /* this is the newest connection, and it has published nothing yet */
        session_settle(s, CLIENT_IS_GONE);
        s = session_find(sh, id);
    }
    if (s)
        session_report_loss(s);
    const bool is_new = s && s->is_unheard;
    if (is_new)
        session_begin_anew(s);
    if (s && session_is_over(s)) {
        session_end(s);
        s = NULL;
    }
    /* The subscriptions and messages of a tenant's session are of no use behind another mountpoint. */
    const bool is_remounted =
        s && c->settings->has_tenants && !bytes_eq(mount_prefix(s->mount), who->mountpoint);
    const bool has_other_attrs = s && mount_attrs_have_changed(s, c);
    if (has_other_attrs)
        will_drop(s);
    if (s && is_of_deleted_user)
        owner_log_replaced(s, c, k, who);
    if (s && (k->clean_start || is_of_deleted_user || is_remounted || has_other_attrs)) {
        COUNT(sh, SESSION_DISCARDED);
        session_end(s);
        s = NULL;
    }
    *present = s != NULL && !is_new;
    if (s) {
        /* What the client has discarded may still be in the store, and come back. */
        c->out_held |= is_new && sh->persist.has_failed && connect_expiry_s(c->settings, k) > 0;
        COUNT(sh, SESSION_RESUMED);
        received_ids_age(s);
        return s;
    }
    /* After a failed commit an earlier one of this id may still be in the store. */
    c->out_held |= sh->persist.has_failed && connect_expiry_s(c->settings, k) > 0;
    COUNT(sh, SESSION_CREATED);
    s = session_new_in(sh, partition_of(c), id, 0);
    s->has_tenant = c->settings->has_tenants;
    c->out_held |= persist_is_ending(s); /* by this CONNECT, or an earlier one */
    return s;
}

/* An edge repeats a CONNECT whose CONNACK it has not got. The first one has made or taken the session. */
static void session_take_again(struct session *s, bool *present)
{
    will_drop(s);
    *present = !s->is_fresh;
}

/* Takes mount. */
static void session_take_settings(struct session *s, struct conn *c, const struct connect *k,
                                  struct mount *mount, bool is_will_granted)
{
    const struct settings *set = c->settings;
    bool was_persistent = session_is_persistent(s);
    s->expiry_s = connect_expiry_s(set, k);
    s->version = (uint8_t)k->version;
    session_take_flow(s, c, k);
    free(s->username);
    s->username = c->username ? mem_text(c->username) : NULL;
    free(s->mount);
    s->mount = mount;
    will_renew(s, k);
    s->will_grantors = is_will_granted ? c->will_asked_of : 0;
    gate_on_attach(s, c, edge_of(c));
    verification_end(c);
    s->since_ms = 0; /* its record says that it is online */
    s->reports_loss = c->shard->reports_losses && !s->partition;
    will_tell(s);
    if (session_is_persistent(s)) {
        if (c->shard->partitions && !s->partition)
            c->shard->partitions->has_local_sessions = true;
        persist_session(s);
        for (uint32_t i = 0; i < s->subs_n && !was_persistent; i++)
            persist_sub(s->subs[i]);
        return;
    }
    if (s->is_recorded) { /* what waits for its client may be on disk only: it goes with the session */
        c->out_held = 1;
        persist_session(s);
    } else if (s->will || s->reports_loss) {
        persist_will(s);
    }
}

bool connect_mount_check(struct conn *c, const struct connect *k, struct bytes id)
{
    enum reason code = RC_SUCCESS;
    const char *why;
    free(mount_new(c->shard, c->settings->mountpoint, c, id, connect_username(c, k), &code, &why));
    return code == RC_SUCCESS || connect_refuse(c, code, why);
}

bool connect_will_decide(struct conn *c, struct connect *k, struct bytes id, bool *is_granted)
{
    struct bytes username = connect_username(c, k);
    k->will.topic =
        points_topic(c->shard, (struct told_topic){.topic = k->will.topic,
                                                   .client_id = client_id_own(id, c->settings->has_tenants),
                                                   .username = username});
    const char *denied = gate_will(c, id, username, &k->will, is_granted);
    return !denied || connect_refuse(c, RC_NOT_AUTHORIZED, denied);
}

/* What the will's topic stands for takes its place: what becomes of the rules for it, and of the client's
 * names, until it is published does not matter. is_granted as of gate_will(). False: refused. */
static bool will_take(struct conn *c, struct connect *k, struct bytes id, const struct mount *mount,
                      bool *is_granted)
{
    struct shard *sh = c->shard;
    if (c->is_delegated)
        *is_granted = tunnel_of(c)->is_will_granted;
    else if (!connect_will_decide(c, k, id, is_granted))
        return false;
    k->will.props = publisher_props(c, id, connect_username(c, k), mount, k->will.props);
    if (!mount)
        return true;
    struct bytes whole = mount_topic(sh, mount, k->will.topic);
    if (whole.p == k->will.topic.p)
        return connect_refuse(c, RC_TOPIC_NAME_INVALID, will_reserved);
    enum topic_verdict v = topic_name_check(whole, c->settings->topic_levels_max);
    k->will.topic = whole;
    return v == TOPIC_OK || connect_refuse(c, RC_TOPIC_NAME_INVALID, topic_verdict_text(v));
}

/* Nothing of a session of somebody else, or of a later CONNECT, is touched. tunnel_open.c checks the order
 * for tunnels. False: refused. */
static bool owner_check(struct conn *c, const struct session *s, const struct owner *who)
{
    if (!s || session_is_over(s))
        return true;
    if (!owner_lets(s, who) && !owner_is_replaced(s, c, who))
        return connect_refuse(c, RC_CLIENT_ID_NOT_VALID, owner_is_other);
    return c->is_tunnel || !login_is_superseded(s, login_waited_ms(c), 0) || login_refuse_superseded(c);
}

/* False: a feature has refused the CONNECT. */
static bool __attribute__((noinline))
features_admit(struct conn *c, const struct connect *k, struct bytes id, struct session *s)
{
    struct told_admit t = {.conn = c,
                           .client_id = id,
                           .username = connect_username(c, k),
                           .session = s,
                           .will = k->has_will ? &k->will : NULL};
    return points_ask_admit(c->shard, &t) != ANSWER_REFUSED || connect_refuse(c, t.code, t.text);
}

/* Ends the client id's session in this partition, if the client may. False: refused. */
static bool session_replace(struct conn *c, const struct connect *k, struct partition *partition)
{
    struct session *s = k->client_id.n ? session_find_in(c->shard, partition, k->client_id) : NULL;
    enum reason code = RC_SUCCESS;
    const char *why;
    if (!s)
        return true;
    struct mount *mount =
        mount_new(c->shard, c->settings->mountpoint, c, k->client_id, connect_username(c, k), &code, &why);
    const struct owner who = owner_of_client(c, k, mount);
    bool is_allowed = code == RC_SUCCESS ? owner_check(c, s, &who) : connect_refuse(c, code, why);
    free(mount);
    if (is_allowed && (s->conn || s->awaits_edge))
        s = take_over(s, k->client_id);
    if (is_allowed && s) {
        COUNT(c->shard, SESSION_DISCARDED);
        session_end(s);
    }
    return is_allowed;
}

bool connect_end_local(struct conn *c, const struct connect *k)
{
    return session_replace(c, k, NULL);
}

bool connect_discard(struct conn *c, struct connect *k)
{
    return session_replace(c, k, partition_of(c));
}

/* The cluster learns where a local session is. */
static void session_claim(struct session *s, uint64_t stamp)
{
    s->link_changes = shard_link_changes(s->shard);
    if (stamp) {
        s->stamp = stamp;
        claim_tell_again(s); /* meanwhile it may have been granted to somebody else */
    } else {
        claim_tell_held(s);
    }
}

bool connect_accept(struct conn *c, struct connect *k, const struct connack *decided, uint64_t stamp)
{
    const struct settings *set = c->settings;
    char assigned[CONNECT_ASSIGNED_MAX];
    struct connack a = *decided;
    struct bytes id = k->client_id.n ? k->client_id : a.assigned_client_id;
    a.session_expiry_s = connect_expiry_s(set, k);
    if (id.n == 0 || c->is_id_assigned) {
        id = id.n ? id : connect_id_assign(c->shard, assigned);
        a.assigned_client_id = id; /* [MQTT-3.1.3-7] */
    }
    a.assigned_client_id = client_id_own(a.assigned_client_id, set->has_tenants);
    const char *why;
    bool will_granted = false;
    struct mount *mount = mount_new(c->shard, set->mountpoint, c, id, connect_username(c, k), &a.code, &why);
    if (a.code != RC_SUCCESS)
        return connect_refuse(c, a.code, why);
    if (!connack_fill(c, k, &a)) {
        free(mount);
        return connect_refuse(c, RC_PACKET_TOO_LARGE,
                              "No CONNACK fits into the client's Maximum Packet Size");
    }
    const struct owner who = owner_of_client(c, k, mount);
    struct session *s = session_find_in(c->shard, partition_of(c), id);
    if (!owner_check(c, s, &who) || (k->has_will && !will_take(c, k, id, mount, &will_granted))) {
        free(mount);
        return false;
    }
    if (POINT_IS_ON(c->shard, admit) && !features_admit(c, k, id, s)) {
        free(mount);
        return false;
    }
    if (c->is_tunnel && s && s->connection == stamp && s->awaits_edge)
        session_take_again(s, &a.session_present);
    else
        s = session_get(c, k, id, s, &who, &a.session_present);
    bool is_resumed = a.session_present;
    owner_set(s, &who);
    login_order_note(s, login_waited_ms(c));
    conn_open(c, k, mount);
    if (c->is_tunnel) {
        s->connection = stamp;
        s->is_fresh = !is_resumed;
        c->out_held = 1; /* until that is committed, which a deposed leader cannot do */
    } else {
        session_claim(s, stamp);
    }
    session_take_settings(s, c, k, mount, will_granted);
    if (is_resumed)
        TELL(c->shard, session_resumed, .session = s);
    else
        TELL(c->shard, session_created, .session = s);
    a.session_present = a.session_present && k->version != MQTT_V31;
    connack_send(c, &a); /* [MQTT-3.2.0-1] */
    session_attach(s, c);
    login_order_win(c);
    if (c->state == CONN_OPEN) {
        reviews_on_open(c);
        connack_hold(c, !is_resumed);
    }
    if (c->state == CONN_OPEN)
        TELL(c->shard, connected, .conn = c, .is_resumed = is_resumed);
    return c->state == CONN_OPEN;
}
