/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/container/compose.h"
#include "node/import/container/mounts.h"
#include "node/import/emqx_i.h"

#include <ctype.h>

/* Whether the input is of EMQX 4 or 5. Only this file sets is_4 and is_5. The functions stand in the order in
 * which an import finds their evidence. */

static bool is_conf_of_4(struct bytes text)
{
    return import_has_line(text, "listener.tcp.") || import_has_line(text, "zone.external.");
}

/* Runs before the variables are read, as they may be left over from another version. An emqx.conf with only
 * some names of version 4 shows nothing, since version 5 ignores them. */
void emqx_version_by_folder(struct emqx *e)
{
    const char *name = emqx_mounted(e, "etc/emqx.conf"), *why;
    uint32_t n = 0;
    const char *read = name ? e->i->read(e->i->ctx, name, name, &n, &why) : NULL;
    if (!read)
        return;
    const struct bytes text = bytes_of(read, n);
    const bool may_be_4 = import_has_line(text, "listener.") || import_has_line(text, "zone.") ||
                          import_has_line(text, "allow_anonymous") || import_has_line(text, "acl_") ||
                          emqx_mounted(e, "etc/plugins/");
    e->is_4 = is_conf_of_4(text);
    e->is_5 = !e->is_4 && (!may_be_4 || import_has_line(text, "node {"));
    e->folder_version = e->is_4 ? 4 : e->is_5 ? 5 : 0;
}

void emqx_version_by_image(struct emqx *e, const char *image)
{
    const char *tag = compose_image_tag(image);
    e->has_version_tag = isdigit((uint8_t)tag[*tag == 'v']);
    e->is_4 = e->folder_version == 4 || import_is_among(tag, "4.* v4.* 4 3.* v3.*");
    e->is_5 = *image && !e->is_4 && !strchr(image, '$') && !e->i->service.is_built;
    e->predates_base_hocon = e->is_5 && import_is_among(tag, "5.0* 5.1 5.1.* 5.2* 5.3* 5.4* 5.5* 5.6* 5.7* "
                                                             "5.8.0* 5.8.1 5.8.2 5.8.3");
    e->is_5 |= e->folder_version == 5 && !e->is_4;
}

void emqx_version_by_old_chart(struct emqx *e)
{
    e->is_4 |= !e->is_5;
}

/* An image's tag may be older than the image, as "latest" is, so a given folder counts more. */
void emqx_version_by_conf(struct emqx *e, const struct emqx_file *f)
{
    if (f && (!e->is_5 || import_is_in_given_folder(e->i, EMQX_HOME "etc")) && is_conf_of_4(f->text)) {
        e->is_4 = true;
        e->is_5 = false;
    }
}

void emqx_version_by_settings(struct emqx *e)
{
    bool has_old = e->main && e->plugins.names,
         has_new = e->has_cluster_hocon || emqx_file_find(e, EMQX_TABLE);
    for (const struct hocon_item *item = e->conf.v; item < e->conf.v + e->conf.n; item++) {
        has_old |= import_is_among(item->path, "listener.* zone.* allow_anonymous acl_nomatch acl_file "
                                               "auth.* web.hook.* management.* dashboard.default_user.*");
        e->has_old_access |= import_is_among(item->path, "listener.* zone.* allow_anonymous acl_* auth.*");
        has_new |= import_is_among(item->path, "listeners.* zones.* authentication* authorization.*");
    }
    e->is_5 |= has_new && !e->is_4;
    e->is_4 |= has_old && !e->is_5;
}

/* Version 5 ignores what version 4 says about access, so a container's variables may be left over. */
void emqx_version_guess_name(struct emqx *e)
{
    const struct import_service *s = &e->i->service;
    const bool is_shown =
        e->is_4 ? emqx_is_in_a_file(e, "listeners") : e->has_settings_file || e->has_cluster_hocon;
    if ((e->is_4 || e->has_old_access) && (e->is_chart || s->name) && !e->has_version_tag && !is_shown)
        import_widen(e->i, s->place,
                     "the version of EMQX is only guessed to be %d, and 4 and 5 give different access with "
                     "these settings; %s, or give EMQX's folders etc and data",
                     e->is_4 ? 4 : 5,
                     e->is_chart ? "set image.tag" : "write the version into the image's tag");
}
