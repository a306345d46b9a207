/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"
#include "node/import/container/mounts.h"

/* Where the files that EMQX names are on this machine: in a bind mount of its container, in a given folder,
 * or beside its configuration. */

static const char *etc_dir_expand(struct import *i, const char *name)
{
    static const char folder[] = "${EMQX_ETC_DIR}/";
    return strncmp(name, folder, sizeof folder - 1) == 0 ? import_text(i, "etc/%s", name + sizeof folder - 1)
                                                         : name;
}

static const char *container_path(struct emqx *e, const char *name)
{
    while (import_is_among(name, "./*"))
        name += strlen("./");
    return name[0] == '/' ? name : import_text(e->i, EMQX_HOME "%s", etc_dir_expand(e->i, name));
}

const struct import_mount *emqx_mount_find(struct emqx *e, const char *name)
{
    return import_mount_find(e->i, container_path(e, name));
}

const char *emqx_mounted(struct emqx *e, const char *name)
{
    return import_mounted(e->i, container_path(e, name));
}

bool emqx_mount_report_missing(struct emqx *e, const char *name)
{
    const struct import_mount *m = emqx_mount_find(e, name);
    if (!m || emqx_mounted(e, name))
        return false;
    const bool is_directory = strcmp(m->target, container_path(e, name)) != 0;
    if (is_directory && (!m->source || import_mounted(e->i, import_text(e->i, "%s/", m->target))))
        return false;
    import_break(e->i, m->at, "what is mounted at %s cannot be read; %s", m->target,
                 m->source     ? import_text(e->i, "put it at %s, and import again", m->source)
                 : e->is_chart ? "give EMQX's folders etc and data"
                               : "import the output of docker compose config");
    return true;
}

/* An empty folder that is mounted as data may be that of a fresh checkout, on another machine than EMQX. */
bool emqx_is_folder_seen(struct emqx *e, const char *name)
{
    const char *path = container_path(e, name);
    if (import_is_in_given_folder(e->i, path))
        return true;
    if (import_is_among(name, "data/*"))
        return emqx_mounted(e, "data/configs/") || emqx_mounted(e, "data/mnesia/");
    return import_mounted(e->i, import_keep(e->i, path, (size_t)(import_base_name(path) - path))) != NULL;
}

bool emqx_is_published(const struct emqx *e, const char *port)
{
    return e->i->service.ports && import_is_among(port, e->i->service.ports);
}

bool emqx_may_have_own(struct emqx *e, const char *name)
{
    return e->i->service.is_built || emqx_mount_find(e, name) != NULL;
}

const char *emqx_ask_for(struct emqx *e, const char *name)
{
    return import_text(e->i, "give %s %s too", e->i->service.place.file ? "the container's" : "EMQX's", name);
}

bool emqx_names_one_of(struct emqx *e, const char *value, const char *files)
{
    const char *path = container_path(e, value);
    return import_is_among(path, EMQX_HOME "*") && import_is_among(path + strlen(EMQX_HOME), files);
}

bool emqx_is_shipped(struct emqx *e, const char *value, const char *files)
{
    return e->i->service.place.file && emqx_names_one_of(e, value, files) && !emqx_may_have_own(e, value);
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
