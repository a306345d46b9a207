/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_WATCH_TOPIC_METRICS_H
#define COVEY_WATCH_TOPIC_METRICS_H

/* What goes in and out under single topics: names, no filters, that somebody wants to look at. Every shard
 * has the same ones and counts its own part. While there are none a message pays a branch for it; else a
 * look-up. */

#include "proto/base/bytes.h"

struct shard;
struct topic_tally;
struct topic_watch;

enum { TOPIC_METRICS_MAX = 512 };

struct topic_metric {
    uint32_t hash;
    struct topic_metric *next; /* in the order of registration */
    uint64_t since_ms;         /* wall clock */
    uint64_t in[3];            /* from clients, by QoS as published */
    uint64_t out[3];           /* to clients, by QoS as delivered */
    uint64_t dropped;          /* that nobody got: no subscriber, or every queue was full */
    uint16_t topic_n;
    uint8_t topic[];
};

/* Has them counted, those of the settings to begin with. */
void topic_metrics_attach(struct shard *sh);
/* The topics of a configuration, separated by semicolons (expand.h); NULL: none. */
void topic_metrics_load(struct shard *sh, const char *topics);
/* False: not a topic that can be published to, or one too many; why says it. One that is there already begins
 * anew. */
bool topic_metrics_register(struct shard *sh, struct bytes topic, const char **why);
bool topic_metrics_unregister(struct shard *sh, struct bytes topic); /* false: it is not there */
/* The first; then by next. On the shard's thread. */
const struct topic_metric *topic_metrics_first(const struct shard *sh);
/* The objects that the admin thread has lent the shard: topic_tally.h and topic_watch.h are part of this
 * feature. */
struct topic_loans {
    struct topic_tally *tally;   /* NULL: none */
    struct topic_watch *watches; /* the first; NULL: none */
};
struct topic_loans *topic_metrics_loans(const struct shard *sh);
/* Registers the hooks that the topics and the loans need; to be called after a change of the loans. */
void topic_metrics_listen(struct shard *sh);
/* False: text is not a list of topics; why (of n bytes) says what is wrong. */
bool topic_metrics_check(const char *topics, char *why, size_t n);

#endif
