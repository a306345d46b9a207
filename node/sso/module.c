/* SPDX-License-Identifier: Apache-2.0 */
/* The module of single sign-on. */
#include "node/admin/kit/route.h"
#include "node/admin/module.h"
#include "node/sso/api_sso.h"

extern const struct api_route api_routes_sso[];

static void sso_stop(struct admin_env *env)
{
    oidc_thread_free(module_state(env, &sso_module));
}

const struct admin_module sso_module = {
    .routes = {api_routes_sso},
    .stop = sso_stop,
};
