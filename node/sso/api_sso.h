/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_SSO_API_SSO_H
#define COVEY_SSO_API_SSO_H

/* The thread on which logins wait for the identity provider. The first such login starts it. */
struct oidc_thread;
extern const struct admin_module sso_module; /* its state is that thread, or NULL */

/* Ends the requests under way, and answers their calls. NULL is fine. */
void oidc_thread_free(struct oidc_thread *t);

#endif
