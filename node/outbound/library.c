/* SPDX-License-Identifier: Apache-2.0 */
#include "node/outbound/library.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

static bool functions_find(struct library *l, void *file, char error[CONNECTOR_ERROR_MAX])
{
    for (size_t i = 0; i < l->n; i++) {
        void *f = dlsym(file, l->names[i]);
        if (!f)
            return option_fail(error, "%s is another version: it has no %s", l->file, l->names[i]);
        memcpy((char *)l->functions + i * sizeof f, &f, sizeof f); /* POSIX lets void * hold a function */
    }
    return true;
}

bool library_load(struct library *l, char error[CONNECTOR_ERROR_MAX])
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&lock);
    if (!l->is_loaded) {
        void *file = dlopen(l->file, RTLD_NOW | RTLD_LOCAL);
        for (const char *const *other = l->other_files; !file && other && *other; other++)
            file = dlopen(*other, RTLD_NOW | RTLD_LOCAL);
        l->is_loaded = file ? functions_find(l, file, error)
                            : option_fail(error, "%s is not installed on this node: it is in the package %s",
                                          l->file, l->package);
    }
    bool is_loaded = l->is_loaded;
    pthread_mutex_unlock(&lock);
    return is_loaded;
}
