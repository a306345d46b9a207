/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_ADMIN_SSO_API_SSO_H
#define COVEY_ADMIN_SSO_API_SSO_H

/* The thread on which logins wait for the identity provider. The first such login starts it. */
struct oidc_thread;

/* Ends the requests under way, and answers their calls. NULL is fine. */
void oidc_thread_free(struct oidc_thread *t);

#endif
