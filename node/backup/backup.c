/* SPDX-License-Identifier: Apache-2.0 */
#include "node/backup/backup.h"

#include "node/admin/api_parts.h"
#include "node/admin/command/dump.h"
#include "node/damage/damage.h"
#include "node/admin/peers.h"
#include "node/admin/secrets/export_secrets.h"
#include "node/admin/settings/setting_table.h"
#include "node/backup/backup_conf.h"
#include "node/backup/missing_access.h"
#include "node/backup/origin.h"
#include "node/backup/other_files.h"
#include "node/backup/piece.h"
#include "node/backup/shared.h"
#include "node/core/partition/status.h"
#include "node/core/retain/retained.h"
#include "node/mesh/mesh.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum { POLL_MS = 1, RETRY_MS = 5, PROGRESS_MS = 1000, PATIENCE_MS = 30000, NODE_NAME_MAX = 256 };

struct backup {
    struct admin_env *env; /* NULL: the backup was freed while a node was asked */
    uint64_t started_ms;
    bool skips_down_nodes, skips_history;
    bool has_blobs, has_old_node; /* as the answers to PIECE_READY have said */
    /* This node is the last, so that it has what the others have told it before their answers. */
    char nodes[REPLICATION_NODES_MAX][NODE_NAME_MAX];
    uint64_t missing[REPLICATION_NODES_MAX]; /* the members that are down */
    uint32_t nodes_n, missing_n, partitions_n;
    json_t *lacks; /* see origin.h */
    struct replication_status status;

    enum piece_step step; /* PIECE_STEPS: the shared data is being read */
    uint32_t unit;        /* a node, or nodes_n plus a partition */
    uint32_t mirror;      /* PIECE_MIRROR: which of the missing members */
    struct piece_cursor cursor;
    bool is_asked;
    uint64_t asked_ms, next_ms; /* of the last request, and the earliest time for the next */
    uint64_t stuck_ms;          /* since when there has been no progress; 0: there has */
    uint64_t told_ms;           /* of the last notice of progress */

    struct retained_fence fence;
    struct shared_scan shared;
    struct export_secrets secrets;
    uint64_t left_out;   /* damaged records of the pieces */
    struct text entries; /* that are not passed on yet */
    bool is_over, has_failed;
};

static void free_now(struct backup *b)
{
    export_secrets_fini(&b->secrets);
    text_fini(&b->entries);
    json_decref(b->lacks);
    free(b);
}

void backup_free(struct backup *b)
{
    if (b && b->is_asked)
        b->env = NULL;
    else if (b)
        free_now(b);
}

/* ---- notices ---- */

/* Takes the text. */
static void notice_add(struct backup *b, enum backup_notice notice, struct text *text)
{
    dump_entry_add(&b->entries, (uint8_t)notice, bytes_of(text->p, text->n), bytes_of(NULL, 0));
    text_fini(text);
    b->is_over |= notice != BACKUP_PROGRESS;
    b->has_failed |= notice == BACKUP_FAILED;
}

static void unit_name(const struct backup *b, struct text *out)
{
    if (b->unit >= b->nodes_n) {
        text_printf(out, "partition %u", b->unit - b->nodes_n);
        return;
    }
    text_add(out, "node ");
    text_escaped(out, bytes_str(b->nodes[b->unit]), "");
}

static void fail(struct backup *b, struct bytes why)
{
    struct text text = {0};
    unit_name(b, &text);
    text_add(&text, " cannot be copied: ");
    text_shown(&text, why);
    notice_add(b, BACKUP_FAILED, &text);
}

static void progress_tell(struct backup *b)
{
    static const char *const doing[] = {[PIECE_READY] = "waiting for",
                                        [PIECE_DELAYED] = "delayed messages of",
                                        [PIECE_DRAIN] = "waiting for the outbox of",
                                        [PIECE_REQUESTS] = "requests of",
                                        [PIECE_SESSIONS] = "sessions of",
                                        [PIECE_MIRROR] = "mirrors in",
                                        [PIECE_STEPS] = "retained messages and users of"};
    struct text text = {0};
    text_printf(&text, "%s ", doing[b->step]);
    unit_name(b, &text);
    if (b->step == PIECE_SESSIONS && b->unit >= b->nodes_n)
        text_printf(&text, " (%u to go)", b->nodes_n + b->partitions_n - b->unit - 1);
    notice_add(b, BACKUP_PROGRESS, &text);
    b->told_ms = mono_ms();
}

static void whole_tell(struct backup *b)
{
    struct text text = {0};
    export_secrets_report_left_out(&b->secrets, "backup", &text);
    backup_lacks_put(&text, b->lacks);
    const unsigned long long left_out = b->left_out + b->shared.damaged;
    if (left_out) {
        text_printf(&text, "Left out: %llu damaged records or pages of the store\n", left_out);
        LOG(b->env->conf.log, LOG_WARNING, "backup damaged records left out count=%llu", left_out);
    }
    if (damage_count(b->env->damage))
        text_add(&text, DAMAGE_BACKUP_NOTE);
    notice_add(b, BACKUP_WHOLE, &text);
}

/* ---- the nodes ---- */

static void node_add(struct backup *b, const char *name)
{
    for (uint32_t i = 0; i < b->nodes_n; i++)
        if (strcmp(b->nodes[i], name) == 0)
            return;
    snprintf(b->nodes[b->nodes_n++], NODE_NAME_MAX, "%s", name);
}

/* A member that is dead would not answer for a long time, so it is skipped, or the backup fails at once. */
static void nodes_find(struct backup *b)
{
    const char *own = node_conf(b->env->conf.node)->name;
    json_t *missing = json_array();
    struct mesh_info info = {0};
    cluster_view_info(b->env->conf.cluster, &info);
    b->nodes_n = b->missing_n = 0;
    for (const struct mesh_peer_info *p = info.peers; p && p < info.peers + info.peers_n && !b->is_over;
         p++) {
        const bool is_down = p->member.state > MEMBER_SUSPECT && !p->is_linked;
        if (p->is_replaced || strcmp(p->member.name, own) == 0)
            continue;
        if (is_down && b->skips_down_nodes) {
            b->missing[b->missing_n++] = partition_member(&p->member.id);
            json_push(missing, json_of_str(p->member.name));
            continue;
        }
        node_add(b, p->member.name);
        b->unit = b->nodes_n - 1;
        if (info.self.state == MEMBER_LEFT)
            fail(b, bytes_str("this node has left the cluster. Restart it, or back up on another node"));
        else if (is_down)
            fail(b, bytes_str("it is down. Start it, remove it by covey ctl cluster forget, or back up "
                              "without it by covey ctl backup " BACKUP_SKIP_WORD));
    }
    free(info.peers);
    node_add(b, own);
    json_put(b->lacks, "missing_nodes", missing);
}

/* Older releases refuse version 3, so a backup has it only if a store has blobs and all members read it. */
static bool takes_blobs(const struct backup *b)
{
    return b->has_blobs && !b->has_old_node;
}

static void origin_add(struct backup *b)
{
    const struct admin_conf *conf = &b->env->conf;
    const uint32_t n = b->nodes_n + b->missing_n;
    const char *name = n > 1 ? conf->cluster_name : node_conf(conf->node)->name;
    json_t *holders = shared_secret_holders(b->env);
    json_put(b->lacks, "encrypted", json_boolean(b->secrets.passphrases.n && json_array_size(holders)));
    if (b->secrets.passphrases.n)
        json_array_clear(holders);
    json_put(b->lacks, "missing_secrets", holders);
    if (takes_blobs(b))
        dump_entry_add(&b->entries, BACKUP_HAS_BLOBS, bytes_of(NULL, 0), bytes_of(NULL, 0));
    json_t *defaults = setting_defaults(b->env->stored_settings);
    backup_origin_add(&b->entries, &(struct backup_origin){b->started_ms, n, bytes_str(name), b->lacks,
                                                           defaults, COVEY_VERSION});
    json_decref(defaults);
}

/* ---- the order of the steps ---- */

static void status_read(struct backup *b)
{
    const struct replication_ops *ops = b->env->conf.replication;
    if (ops)
        ops->status(ops->ctx, &b->status);
}

static void unit_begin(struct backup *b, enum piece_step step, uint32_t unit)
{
    b->step = step;
    b->unit = unit;
    b->cursor = (struct piece_cursor){.at.session = step == PIECE_MIRROR ? b->missing[b->mirror] : 0};
    b->cursor.blobs.are_taken = step == PIECE_SESSIONS && takes_blobs(b);
    b->stuck_ms = 0;
}

/* Mirrors come first: a leader may take over a copy meanwhile, and then has it in its own store. */
static void mirror_begin(struct backup *b, uint32_t mirror)
{
    b->mirror = mirror;
    if (mirror < b->missing_n && b->partitions_n)
        unit_begin(b, PIECE_MIRROR, b->nodes_n);
    else
        unit_begin(b, PIECE_DELAYED, 0);
}

static void unit_end(struct backup *b)
{
    const enum piece_step step = b->step;
    const bool has_partitions = step == PIECE_MIRROR || step == PIECE_DRAIN || step == PIECE_SESSIONS;
    b->left_out += step != PIECE_DRAIN && b->unit < b->nodes_n ? b->cursor.batch : 0;
    if (b->unit + 1 < b->nodes_n + (has_partitions ? b->partitions_n : 0)) {
        unit_begin(b, step, b->unit + 1);
    } else if (step == PIECE_READY) {
        status_read(b);
        b->partitions_n = b->status.partitions_n;
        origin_add(b);
        mirror_begin(b, 0);
    } else if (step == PIECE_MIRROR) {
        mirror_begin(b, b->mirror + 1);
    } else if (step == PIECE_SESSIONS) {
        unit_begin(b, PIECE_STEPS, b->nodes_n - 1);
        retained_fence_set(b->env->conf.node, &b->fence);
    } else {
        unit_begin(b, step + 1, 0);
    }
}

static void wait_on(struct backup *b, struct bytes obstacle)
{
    b->next_ms = mono_ms() + RETRY_MS;
    b->stuck_ms = b->stuck_ms ? b->stuck_ms : b->asked_ms;
    if (mono_ms() - b->stuck_ms >= PATIENCE_MS)
        fail(b, obstacle);
}

/* Pauses for as long as the piece took, so that the nodes have most of their time for messages. */
static void piece_end(struct backup *b)
{
    const uint64_t now_ms = mono_ms();
    b->stuck_ms = 0;
    b->next_ms = now_ms + (now_ms - b->asked_ms);
}

/* ---- pieces of nodes and partitions ---- */

static bool is_entries(struct bytes body)
{
    struct cursor c = cursor_of(body);
    struct bytes entry;
    uint8_t type;
    while (dump_entry_take(&c, &type, &entry))
        if (type == DUMP_END || type >= DUMP_TYPES)
            return false;
    return !cursor_left(&c);
}

static void piece_take(struct backup *b, const struct piece_answer *a)
{
    if (b->step != PIECE_READY && !is_entries(a->body)) {
        fail(b, bytes_str("the entries in its answer are malformed"));
        return;
    }
    if (b->step != PIECE_READY)
        text_append(&b->entries, a->body);
    b->has_blobs |= b->step == PIECE_READY && a->cursor.bound == READY_WITH_BLOBS;
    b->has_old_node |= b->step == PIECE_READY && a->cursor.bound == READY_OLD_NODE;
    piece_end(b);
    if (a->result == PIECE_DONE)
        unit_end(b);
}

/* Until the copying begins, a node that turns out to be down can still be skipped. */
static void silence_take(struct backup *b)
{
    const uint32_t unit = b->unit, nodes_n = b->nodes_n;
    wait_on(b, bytes_str(unit < nodes_n ? "it does not answer" : "its leader does not answer"));
    if (b->is_over || b->step != PIECE_READY || !b->skips_down_nodes)
        return;
    nodes_find(b);
    b->unit = unit;
    if (b->nodes_n != nodes_n)
        unit_begin(b, PIECE_READY, 0);
}

static void answer_take(struct backup *b, enum err e, struct bytes answer)
{
    struct piece_answer a;
    if (e == ERR_INVALID) {
        fail(b, bytes_str("its answer is malformed"));
    } else if (e != OK) {
        silence_take(b);
    } else if (!piece_answer_read(&a, answer)) {
        wait_on(b, bytes_str("it is starting, or runs an earlier release"));
    } else if (a.result == PIECE_FAILED) {
        fail(b, a.body);
    } else {
        b->cursor = a.cursor;
        if (a.result == PIECE_WAIT)
            wait_on(b, a.body);
        else
            piece_take(b, &a);
    }
}

static void on_answer(void *arg, enum err e, struct bytes answer)
{
    struct backup *b = arg;
    b->is_asked = false;
    if (b->env)
        answer_take(b, e, answer);
    else
        free_now(b);
}

static void on_own_answer(void *arg, struct bytes answer)
{
    answer_take(arg, OK, answer);
}

/* NULL: the partition has no leader. */
static const char *node_to_ask(struct backup *b)
{
    if (b->unit < b->nodes_n)
        return b->nodes[b->unit];
    status_read(b);
    const uint8_t leader = b->status.partitions[b->unit - b->nodes_n].leader;
    return b->status.partitions_n && leader < b->status.nodes_n ? b->status.nodes[leader].name : NULL;
}

/* As in struct scan: each node has a lane, also one that is down. */
static uint8_t lane_of(const struct backup *b)
{
    if (b->step == PIECE_MIRROR)
        return (uint8_t)(b->nodes_n + b->mirror + 1);
    return b->unit < b->nodes_n && b->nodes_n + b->missing_n > 1 ? (uint8_t)(b->unit + 1) : 0;
}

static void piece_ask(struct backup *b)
{
    struct admin_env *env = b->env;
    const bool is_node = b->unit < b->nodes_n;
    const struct piece_request r = {.step = (uint8_t)b->step,
                                    .partition = is_node ? PIECE_OF_NODE : (uint8_t)(b->unit - b->nodes_n),
                                    .lane = lane_of(b),
                                    .skips_history = b->skips_history,
                                    .cursor = b->cursor};
    const char *node = node_to_ask(b);
    struct text request = {0};
    if (!node) {
        wait_on(b, bytes_str("it has no leader"));
        return;
    }
    piece_request_put(&request, &r);
    b->is_asked = strcmp(node, b->nodes[b->nodes_n - 1]) != 0;
    if (b->is_asked)
        peers_ask(env->api->peers, node, bytes_of(request.p, request.n), PEERS_REPEATABLE, on_answer, b);
    else if (!piece_serve(env, bytes_of(request.p, request.n), on_own_answer, b))
        answer_take(b, OK, bytes_of(NULL, 0));
    text_fini(&request);
}

/* ---- the shared data ---- */

static void shared_read(struct backup *b)
{
    struct text piece = {0};
    if (!retained_fence_is_passed(b->env->conf.node, &b->fence)) {
        wait_on(b, bytes_str("it does not store its retained messages"));
        return;
    }
    const enum err e = shared_scan_piece(&b->shared, b->env, &piece);
    text_append(&b->entries, bytes_of(piece.p, piece.n));
    text_fini(&piece);
    if (e == ERR_DENIED)
        fail(b, bytes_str(SHARED_SCAN_DENIED));
    else if (b->shared.damaged && (b->env->conf.cluster || e == ERR_IO))
        fail(b, bytes_str(DAMAGE_BACKUP_FAILURE));
    else if (e == ERR_NOTFOUND)
        whole_tell(b);
    else if (e != OK)
        wait_on(b, bytes_str("its store cannot be read"));
    else
        piece_end(b);
}

/* ---- life ---- */

enum backup_state backup_produce(struct backup *b, struct text *out, uint32_t *wait_ms)
{
    if (!b->is_over && !b->is_asked && mono_ms() >= b->next_ms) {
        b->asked_ms = mono_ms();
        if (b->step == PIECE_STEPS)
            shared_read(b);
        else
            piece_ask(b);
    }
    const uint64_t now_ms = mono_ms();
    if (!b->is_over && now_ms - b->told_ms >= PROGRESS_MS)
        progress_tell(b);
    text_append(out, bytes_of(b->entries.p, b->entries.n));
    b->entries.n = 0;
    *wait_ms = b->is_over ? 0 : b->next_ms > now_ms ? (uint32_t)(b->next_ms - now_ms) : POLL_MS;
    return !b->is_over ? BACKUP_IS_RUNNING : b->has_failed ? BACKUP_HAS_FAILED : BACKUP_IS_WHOLE;
}

struct backup *backup_new(struct admin_env *env, const struct backup_options *o, struct file_fault *fault)
{
    struct backup *b = mem_zalloc(sizeof *b);
    if (o->passphrase) {
        b->secrets.passphrases = *o->passphrase;
    } else if (o->passphrase_file && *o->passphrase_file &&
               !export_secrets_load(&b->secrets, o->passphrase_file, fault)) {
        free_now(b);
        return NULL;
    }
    b->env = env;
    b->started_ms = o->started_ms;
    b->skips_down_nodes = o->skips_down_nodes;
    b->skips_history = o->skips_history;
    b->lacks = json_pack("{so}", "other_files", other_files_list(env->conf.data_dir, env->conf.backup->dir));
    json_put(b->lacks, "missing_access", missing_access_list(env));
    b->shared = (struct shared_scan){.secrets = &b->secrets, .ahead_ms = piece_ahead_ms(env->conf.node, 0)};
    nodes_find(b);
    unit_begin(b, PIECE_READY, 0);
    return b;
}
