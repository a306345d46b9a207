/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_TOPICS_MODULE_H
#define COVEY_TOPICS_MODULE_H

/* The state of the module of the topic tree. */

struct admin_env;

struct topics_state {
    struct topic_tree *tree;  /* NULL: nobody looks at it */
    struct topic_view *views; /* the first; NULL: none */
};

struct topics_state *topics_state_of(const struct admin_env *env);

#endif
