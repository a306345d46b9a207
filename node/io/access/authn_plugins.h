/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_AUTHN_PLUGINS_H
#define COVEY_IO_AUTHN_PLUGINS_H

/* The method plugins: those that check clients are asked (node/plugins/hooks). */

#include "node/core/access/vet.h"

struct plugin_ops;

/* VET_WAIT: they are to be asked; VET_NEXT: none of them checks clients now. ops NULL: there are none. */
enum vet_verdict authn_plugins(const struct plugin_ops *ops, struct vet_answer *out);
/* done(arg, v) comes once, on any thread, perhaps before this returns; *out has the rest. q is copied. */
void authn_plugins_ask(const struct plugin_ops *ops, const struct vet_ask *q, struct vet_answer *out,
                       const uint32_t *is_gone, void (*done)(void *arg, enum vet_verdict v), void *arg);
/* The questions of this process that have no answer yet. Any thread. */
uint32_t authn_plugins_waiting(void);

#endif
