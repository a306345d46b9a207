/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_ACL_FILE_H
#define COVEY_IO_ACL_FILE_H

/* The file of authorization rules (node/rights/acl.h): read at start, and again when somebody asks for it.
 * Rules that people make while the node runs (devices/registry.h) are asked before it. */

#include "node/rights/acl.h"
#include "node/core/shard.h"
#include "proto/base/log.h"

struct acl_file;

/* Where rules come from; "" and false: from nowhere, and everybody may do everything. */
struct acl_source {
    const char *path;
    enum acl_effect no_match;
    bool has_made;   /* rules that are made while the node runs count */
    bool denies_all; /* without a path and made rules, no_match still counts */
    bool keeps_text; /* the text in force stays, unless the file is sound and only withdraws rights */
};

struct acl_file_conf {
    struct acl_source source;
    struct log_sink *log;
};

/* Reads the file. ERR_INVALID: it cannot be used, logged with file and line. */
MUST_USE enum err acl_file_new(struct acl_file **out, const struct acl_file_conf *conf);
void acl_file_free(struct acl_file *f); /* NULL is fine */
/* From now on the shards hear of new rules, by post(). Whoever changes rules waits until all shards have
 * them: not a thread of a shard, and only while these run. */
void acl_file_start(struct acl_file *f, uint32_t shards,
                    void (*post)(void *ctx, uint32_t shard, struct mailbag *bag), void *post_ctx);
/* The rules in force, a reference; NULL: there is no file. Any thread. */
struct acl *acl_file_acl(struct acl_file *f);

/* The rules of this file, the caller's reference; NULL: it cannot be used, *fault says why. With rules,
 * *fault may have a warning. Logs nothing. */
struct acl *acl_file_judge(const char *path, struct acl_fault *fault);

/* Reads the file again. After an error, which is logged and told in *fault, what was read before stays in
 * force. ERR_NOTFOUND: no file is configured. */
MUST_USE enum err acl_reload(struct acl_file *f, struct acl_fault *fault);
/* A reload in two steps, so that other files can be checked in between, and the file may change; "" is no
 * file, and *out NULL. acl_set() takes acl. */
MUST_USE enum err acl_read(struct acl_file *f, const struct acl_source *source, struct acl **out,
                           struct acl_fault *fault);
void acl_set(struct acl_file *f, const struct acl_source *source, struct acl *acl);
/* The rules that are made while the node runs, lines of an ACL: takes text, from malloc(). False: they are
 * not understood, *fault says why, and those before stay. Not between acl_read() and acl_set(). */
MUST_USE bool acl_made_set(struct acl_file *f, char *text, size_t n, struct acl_fault *fault);
/* Returns a copy of that text from malloc(), or NULL if *version, which is updated, was the current one. No
 * version is 0. */
char *acl_made_get(struct acl_file *f, uint64_t *version, size_t *n);
/* Says whether the node still lacks some of those rules: see acl_mark_incomplete(). Not between acl_read()
 * and acl_set(). */
void acl_made_incomplete_set(struct acl_file *f, bool is_incomplete);
/* Do these count? Any thread. */
bool acl_has_made(struct acl_file *f);
/* Did the last reload fail? Then *fault says why. Any thread. */
bool acl_file_is_stale(struct acl_file *f, struct acl_fault *fault);
/* Whether the file lacks even a comment, in force or on disk. A full disk leaves such a file. */
bool acl_file_is_empty(struct acl_file *f);
/* The shards forget the verdicts that they remember. */
void acl_file_forget(struct acl_file *f);

#endif
