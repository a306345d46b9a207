/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_CORE_HANDOFF_H
#define COVEY_CORE_HANDOFF_H

/* QoS 2 messages from a persistent session to sessions of other shards, exactly once across a crash.
 *
 * Two shards store in two batches, so the received id (here) and the queued message (there) cannot be in one
 * transaction. Instead the publisher's shard stores the id together with a handoff: the message and the shard
 * that it is for. After that commit the message is mailed, and PUBREC needs only the result; the other shard
 * queues it and deletes the handoff in one batch. Handoffs that are found at start are carried out before any
 * client is served.
 *
 * Table HANDOFF: key: handoff number; value: be32 shard, be64 uid, a message record;
 * for one session, which only releases without partitions wrote: key: handoff number, be64 session number;
 * value: be32 HANDOFF_TO_SESSION, be64 uid, a message record;
 * of one that reaches its sessions piece by piece (wave.h), who has it: key: handoff number, be64 number of
 * the piece with its highest bit set; value: be32 HANDOFF_SERVED, be64 session numbers; for a peer see
 * old_debts.h, and for a backlog backlog/job.h. */

#include "proto/base/bytes.h"
#include "proto/base/err.h"

#include <stdbool.h>
#include <stdint.h>

struct handoffs;
struct mail;
struct msg;
struct node;
struct pending;
struct publication;
struct session;
struct shard;

enum {
    HANDOFF_TO_BACKLOG = 0xfffffffc,
    HANDOFF_SERVED = 0xfffffffd,
    HANDOFF_TO_SESSION = 0xfffffffe,
    HANDOFF_TO_PEER = 0xffffffff
};

/* One that waits for its commit. */
struct handoff {
    struct msg *msg;         /* owned */
    struct pending *pending; /* the publisher's, which waits for the result; may be NULL */
    uint64_t number;
    uint32_t to;  /* shard */
    bool is_mail; /* an ordinary message that only keeps its place, see handoffs_hold_mail() */
};

/* Puts p for each shard in the bit set `shards` into the next batch. */
void handoff_give(struct shard *sh, struct publication *p, uint64_t shards);
/* The session's will is about to be published. If handoffs of the client wait for their commit, the will
 * waits behind them, and so do the messages of the client's next connection. */
void handoffs_hold_mail(const struct session *s);
/* Sends a MAIL_PUBLISH of p to a shard, now or behind such a will. */
void handoffs_mail(struct shard *sh, const struct publication *p, uint32_t to, const struct mail *m);
/* Its record is to be deleted. */
void handoff_forget(struct shard *sh, uint64_t number);

/* A pending whose release deletes the record. */
struct pending *handoff_pending(uint64_t number);
/* m is mailed to the shard without waiting for a commit, and nobody would send it again: a will. Until the
 * pending is released it is on disk as well; HANDOFF_KEPT. */
struct pending *handoff_note(struct shard *sh, const struct msg *m, uint32_t to);

/* For this shard itself, which goes on with it when the next batch is stored: see wave.h. Answers its number.
 * HANDOFF_KEPT: it is tried again after a batch that fails. */
enum handoff_how { HANDOFF_ONCE, HANDOFF_KEPT };
uint64_t handoff_own(struct shard *sh, const struct msg *m, enum handoff_how how);
/* A whole record, whose owner carries it out. Answers its number. */
uint64_t handoff_put(struct shard *sh, struct bytes value, enum handoff_how how);
/* These sessions have it, with the next batch. */
void handoff_served(struct shard *sh, uint64_t number, uint32_t piece, const uint64_t *sessions, uint32_t n,
                    enum handoff_how how);
/* All have it: the notes of so many pieces go too. */
void handoff_done(struct shard *sh, uint64_t number, uint32_t pieces);
/* The batch is sealed; it is stored (the mails leave), or it is not (the publisher is told). */
void handoffs_seal(struct shard *sh);
void handoffs_on_stored(struct shard *sh, bool stored);
/* The mail has arrived: queues the message, deletes the handoff. To very many sessions by and by: a wave
 * takes sh->handoff_taking over then, and leaves 0 there. */
void handoff_take(struct shard *sh, struct publication *p, uint64_t number);
void handoffs_fini(struct handoffs *h);

/* Carries out what is in the store, in one transaction; sessions are loaded, no worker runs. */
MUST_USE enum err handoff_load(struct node *n);

#endif
