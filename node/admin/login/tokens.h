/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_API_TOKENS_H
#define COVEY_ADMIN_API_TOKENS_H

/* Login tokens: random, kept by their hash only. One ends some time after it was last used, at the
 * latest after a day. They are the same on all nodes (replica.h): each learns of new ones, of use, and of
 * those that were logged out, which are remembered for a day so that nobody brings them back. A token goes by
 * the password that it was got with: whoever asks compares `since` with that of the user.
 *
 * Times are monotonic milliseconds; between nodes go ages, so that clocks need not agree. */

#include "node/admin/kit/json.h"
#include "node/auth/sso.h"

struct tokens;

enum {
    TOKEN_TEXT_N = 44,       /* with the NUL: 32 random bytes in base64url */
    TOKENS_OF_USER_MAX = 32, /* a further one ends the one that was used least lately */
    TOKENS_ENDED_MAX = 4096, /* that are remembered */
    TOKEN_LIFE_MS = 24 * 3600 * 1000,
    TOKEN_SSO_LIFE_MS = 8 * 3600 * 1000,
    TOKEN_USER_BYTES_MAX = 64,
};

#define TOKEN_STAMP_MAX (INT64_C(1) << 53)

struct tokens *tokens_new(uint64_t idle_ms);
void tokens_free(struct tokens *t); /* NULL is fine */
/* since: the stamp of the user's password (account_table.h). */
void token_make(struct tokens *t, const char *user, int64_t since, uint64_t now_ms, char out[TOKEN_TEXT_N]);
/* The user that the token is of, until the next call on t; NULL: it is none, or no longer one. Counts as use.
 */
const char *token_user(struct tokens *t, const char *text, uint64_t now_ms, int64_t *since);
void token_end(struct tokens *t, const char *text, uint64_t now_ms);

/* ---- single sign-on ------------------------------------------------------------------------------- */

/* Such a user has no account, so the token has what is known of the person. */
struct token_sso {
    char name[SSO_NAME_MAX + 1];   /* for display */
    char entry[SSO_ENTRY_MAX + 1]; /* of dashboard.sso, that has admitted the person; never "" */
};
/* since: identifies the identity provider (login/sso_conf.h). */
void token_make_sso(struct tokens *t, const char *user, int64_t since, const struct token_sso *sso,
                    uint64_t now_ms, char out[TOKEN_TEXT_N]);
/* Valid until the next call on t. NULL: it is no token of single sign-on. */
const struct token_sso *token_sso_find(const struct tokens *t, const char *text);
/* Ends the user's tokens of single sign-on, except those with kept_entry, which may be NULL. Returns an array
 * with their items. */
json_t *tokens_sso_end(struct tokens *t, const char *user, const char *kept_entry, uint64_t now_ms);

/* ---- all logins ----------------------------------------------------------------------------------- */

/* The pointers are valid until the tokens change. */
struct token_view {
    const char *user;
    const struct token_sso *sso; /* NULL: a login with a password */
    int64_t since;
    int64_t stamp; /* see login/revocations.h; 0: the token is of an earlier release */
    int64_t age_ms, idle_ms;
};
void token_stamp_set(struct tokens *t, const char *text, int64_t stamp);
/* Drops the tokens that have expired, and returns the number of the others. */
uint32_t tokens_count(struct tokens *t, uint64_t now_ms);
struct token_view token_at(const struct tokens *t, uint32_t i, uint64_t now_ms);
/* Returns the item of the ended token. The last token takes its index. */
json_t *token_end_at(struct tokens *t, uint32_t i, uint64_t now_ms);

/* ---- other nodes ---------------------------------------------------------------------------------- */

/* The token has been used for so long without their knowing that they could think it idle. True once. */
bool token_wants_telling(struct tokens *t, const char *text, uint64_t now_ms);
/* {"kind": "token", "name": hash, "record": {"user", "since", "stamp", "age", "idle"}}, or {"gone", "age"}
 * when it has ended; NULL: it is none. A record of single sign-on also has "sso_name" and "sso_entry". */
json_t *token_item(const struct tokens *t, const char *text, uint64_t now_ms);
/* All of them are appended. */
void tokens_items(const struct tokens *t, uint64_t now_ms, json_t *out);
/* Such an item, of another node; what is not whole is passed over. */
void token_merge(struct tokens *t, const json_t *item, uint64_t now_ms);

#endif
