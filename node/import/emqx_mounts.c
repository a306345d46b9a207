/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"

/* Where the files that EMQX names are on this machine: in a bind mount of its container, or beside its
 * configuration. */

#define HOME "/opt/emqx/"

void emqx_mount_add(struct emqx *e, struct import_place at, const char *source, const char *target)
{
    size_t n = strlen(target);
    while (n > 1 && target[n - 1] == '/')
        n--;
    if (import_is_among(source, "$PWD/* ${PWD}/*"))
        source = import_text(e->i, ".%s", strchr(source, '/'));
    const bool is_bind = import_is_among(source, ". .. ./* ../* /*") && !strchr(source, '$');
    if (e->mounts_n == EMQX_MOUNTS_MAX)
        import_fail(e->i, at, "the service has too many volumes");
    else if (target[0] == '/')
        e->mounts[e->mounts_n++] =
            (struct emqx_mount){at, is_bind ? source : NULL, import_keep(e->i, target, n)};
}

static const char *etc_dir_expand(struct import *i, const char *name)
{
    static const char folder[] = "${EMQX_ETC_DIR}/";
    return strncmp(name, folder, sizeof folder - 1) == 0 ? import_text(i, "etc/%s", name + sizeof folder - 1)
                                                         : name;
}

static const char *container_path(struct emqx *e, const char *name)
{
    return name[0] == '/' ? name : import_text(e->i, HOME "%s", etc_dir_expand(e->i, name));
}

/* The innermost mount counts, and of two at one target the later. */
const struct emqx_mount *emqx_mount_find(struct emqx *e, const char *name)
{
    const char *path = container_path(e, name);
    const struct emqx_mount *found = NULL;
    for (const struct emqx_mount *m = e->mounts; m < e->mounts + e->mounts_n; m++) {
        const size_t n = strlen(m->target);
        if (strncmp(path, m->target, n) == 0 && (!path[n] || path[n] == '/') &&
            (!found || n >= strlen(found->target)))
            found = m;
    }
    return found;
}

/* Sources count from the first Compose file. */
static const char *source_find(struct import *i, const struct emqx_mount *m, const char *rest)
{
    return i->whole(i->ctx, i->service.place.file, import_text(i, "%s%s", m->source, rest));
}

const char *emqx_mounted(struct emqx *e, const char *name)
{
    const struct emqx_mount *m = emqx_mount_find(e, name);
    return m && m->source ? source_find(e->i, m, container_path(e, name) + strlen(m->target)) : NULL;
}

bool emqx_mount_report_missing(struct emqx *e, const char *name)
{
    const struct emqx_mount *m = emqx_mount_find(e, name);
    if (!m || emqx_mounted(e, name))
        return false;
    const bool is_directory = strcmp(m->target, container_path(e, name)) != 0;
    if (is_directory && (!m->source || source_find(e->i, m, "/")))
        return false;
    import_break(e->i, m->at, "what is mounted at %s cannot be read; %s", m->target,
                 m->source ? import_text(e->i, "put it at %s, and import again", m->source)
                           : "import the output of docker compose config");
    return true;
}

bool emqx_may_have_own(struct emqx *e, const char *name)
{
    return e->is_built || emqx_mount_find(e, name) != NULL;
}

bool emqx_is_shipped(struct emqx *e, const char *value, const char *files)
{
    const char *name = import_is_among(value, HOME "*") ? value + strlen(HOME) : etc_dir_expand(e->i, value);
    return e->i->service.place.file && import_is_among(name, files) && !emqx_may_have_own(e, name);
}

const char *emqx_file_of(struct emqx *e, const struct hocon_item *item)
{
    const char *name = etc_dir_expand(e->i, item->value);
    const char *mounted = emqx_mounted(e, name);
    if (!mounted && e->main && strcmp(item->at.file, e->main) != 0 && import_is_among(name, "etc/* data/*"))
        mounted = e->i->whole(e->i->ctx, e->main,
                              name[0] == 'e' ? name + strlen("etc/") : import_text(e->i, "../%s", name));
    return mounted ? mounted : import_is_among(name, "etc/*") ? name + strlen("etc/") : name;
}
