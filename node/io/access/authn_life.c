/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/access/authn_i.h"
#include "node/io/access/hasher.h"
#include "node/io/access/jwks.h"
#include "node/io/access/remember.h"
#include "node/io/sources/refresher.h"

#include <stdlib.h>

/* How long the parts of struct authn live: the references to its files, and the end of its threads. */

struct authn_files *authn_files_ref(struct authn *a)
{
    pthread_mutex_lock(&a->lock);
    struct authn_files *f = a->files;
    f->refs++;
    pthread_mutex_unlock(&a->lock);
    return f;
}

void authn_files_unref(struct authn *a, struct authn_files *f)
{
    pthread_mutex_lock(&a->lock);
    bool is_last = --f->refs == 0;
    pthread_mutex_unlock(&a->lock);
    if (is_last)
        authn_files_free(f);
}

void authn_server_set(struct authn *a, struct hook_pool *server)
{
    hook_pools_set(&a->http, server);
}

void authn_stop(struct authn *a)
{
    if (!a)
        return;
    jwks_stop(a->jwks);
    hook_pools_stop(&a->http);
    hook_pools_stop(&a->sources.sets);
    refresher_stop(a->sources.refresher);
    pool_stop(a->passwords);
    hasher_stop(a->hasher);
}

void authn_free(struct authn *a)
{
    if (!a)
        return;
    pool_free(a->passwords);
    hasher_free(a->hasher);
    jwks_free(a->jwks);
    hook_pools_fini(&a->http);
    hook_pools_fini(&a->sources.sets);
    refresher_free(a->sources.refresher);
    relay_free(a->sources.relay);
    if (a->files)
        authn_files_free(a->files);
    remember_free(a->remember);
    uidset_fini(&a->left_files);
    pthread_mutex_destroy(&a->lock);
    free(a);
}

const struct vet_ops *authn_ops(const struct authn *a)
{
    return &a->ops;
}
