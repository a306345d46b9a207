/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_RIGHTS_ACL_I_H
#define COVEY_RIGHTS_ACL_I_H

#include "node/rights/acl.h"

struct acl_count {
    uint64_t refused; /* atomic */
};

struct acl {
    uint32_t refs; /* atomic */
    enum acl_effect no_match;
    bool is_own;     /* a client's: it came with it */
    bool is_partial; /* where no rule fits, it says nothing */
    bool is_incomplete;
    bool has_conditions;
    bool names_past;
    bool has_qualified_names; /* see client_identity.h */
    bool is_shared;           /* it is in the table of acl_shared.c */
    struct acl *next_shared;  /* in its bucket */
    char *text;               /* what the rules' views look into */
    uint32_t made_n;          /* bytes of it that are not the file's */
    uint32_t text_n;
    struct acl_digests digests;
    char *unquoted;    /* words without their quotes */
    uint8_t **trimmed; /* filters without their padding */
    uint32_t trimmed_n;
    struct acl_rule *rules;
    uint32_t n;
    uint32_t *order; /* n numbers of rules, by who, name and number; then those about certificates */
    uint32_t starts[ACL_WHOS + 1]; /* where each who begins in order */
    uint32_t certs_end;            /* from n on: rules about certificates in the order of the file */
    struct acl_count *counts;      /* n + 1 */
};

/* Returns a reference to the shared ACL with this text, or NULL. */
struct acl *acl_shared_find(struct bytes text, bool is_partial);
/* Takes a client's ACL that was just parsed. Returns it, or an equal one that another thread has added. */
struct acl *acl_shared_add(struct acl *a);
/* Removes a shared ACL that has lost its last reference. */
void acl_shared_del(const struct acl *a);

/* Moves the rules with is_made, which are the first ones, so that they end before the rule number `end`. */
void acl_made_move(struct acl *a, uint32_t end);
/* Fills order, starts and counts. `reuse` may be NULL. */
struct acl_reuse;
void acl_order_make(struct acl *a, const struct acl_reuse *reuse);

/* Does what the rule says about topics fit this topic, or cover this filter? */
bool acl_covers(const struct acl_rule *r, const struct acl_client *c, struct bytes filter);
/* May who is allowed this by the rule see the topic? */
bool acl_shows(const struct acl_rule *r, const struct acl_client *c, struct bytes topic);
/* Is there a topic that both match? May say yes where there is none. */
bool acl_meets(const struct acl_rule *r, const struct acl_client *c, struct bytes filter);

#endif
