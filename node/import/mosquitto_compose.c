/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/container/compose.h"
#include "node/import/mosquitto_i.h"
#include "node/import/container/mounts.h"

#include <ctype.h>
#include <stdlib.h>

/* Which file is mosquitto.conf, and where the files of Mosquitto's container are on this machine. */

#define IMAGE_HOME    "/mosquitto"
#define IMAGE_CONF    IMAGE_HOME "/config/mosquitto.conf"
#define NO_AUTH_CONF  "/mosquitto-no-auth.conf"
#define COMMAND_GAPS  " \t\r\n\"';"
#define COMMAND_PLAIN "mosquitto /usr/sbin/mosquitto /docker-entrypoint.sh exec sh /bin/sh -v --verbose"

/* The command line of the importer, and that of the container. */
struct origin {
    struct mosquitto *m;
    const char *conf, *folder; /* NULL: not given */
    const char *image, *entrypoint, *command;
};

/* ---- the service ---------------------------------------------------------------------------------- */

/* The image also runs clients such as mosquitto_sub, and jobs that write a password file. */
static enum compose_evidence mosquitto_evidence(struct compose *c, const char *name, yaml_node_t *service)
{
    const char *image = compose_member_text(c, service, "image");
    const char *command =
        import_text(c->i, "%s%s", compose_words(c, compose_member(c, service, "entrypoint")),
                    compose_words(c, compose_member(c, service, "command")));
    if (strstr(image, "exporter") || (strstr(command, "mosquitto_") && !strstr(command, "mosquitto -")))
        return BY_NOTHING;
    if (strstr(import_base_name(image), "mosquitto"))
        return *command && !strstr(command, ".conf") ? BY_NAME : BY_IMAGE;
    if (*image && !strchr(image, '$') && !compose_member(c, service, "build"))
        return BY_NOTHING;
    yaml_node_t *build = compose_member(c, service, "build");
    if (strstr(name, "mosquitto") || strstr(compose_text(c, build), "mosquitto") ||
        strstr(compose_member_text(c, build, "context"), "mosquitto"))
        return BY_NAME;
    if (strstr(compose_words(c, compose_member(c, service, "volumes")), ":" IMAGE_HOME "/"))
        return BY_SETTING;
    return import_is_among(name, "mqtt broker mqtt-broker mqtt_broker") ? BY_VARIABLE : BY_NOTHING;
}

static void mosquitto_service_take(struct compose *c, yaml_node_t *service)
{
    struct origin *o = c->ctx;
    if (compose_member(c, service, "image"))
        o->image = compose_member_text(c, service, "image");
    if (compose_member(c, service, "entrypoint"))
        o->entrypoint = compose_words(c, compose_member(c, service, "entrypoint"));
    if (compose_member(c, service, "command"))
        o->command = compose_words(c, compose_member(c, service, "command"));
}

static void compose_file_read(struct origin *o, const char *file)
{
    static const struct compose_broker broker = {
        "Mosquitto", "", "extends", false, mosquitto_evidence, mosquitto_service_take};
    struct compose c = {.i = o->m->i, .broker = &broker, .ctx = o, .file = file};
    uint32_t n;
    const char *text = import_read(c.i, (struct import_place){file, 0}, file, &n);
    if (!text || !compose_load(&c, bytes_of(text, n)))
        return;
    if (!compose_services_take(&c))
        import_fail(c.i, (struct import_place){file, 0},
                    "is YAML, but no Compose file with a service of Mosquitto; give mosquitto.conf");
    yaml_document_delete(&c.document);
}

/* The path of the configuration in the container; NULL: the command does not show it. */
static const char *command_take(const struct origin *o)
{
    struct import *i = o->m->i;
    const char *all = import_text(i, "%s%s", o->entrypoint, o->command), *before = "", *conf = NULL;
    bool is_script = false;
    if (!*all)
        return strstr(o->image, "go-auth") ? "/etc/mosquitto/mosquitto.conf" : IMAGE_CONF;
    for (const char *p = all; *(p += strspn(p, COMMAND_GAPS)); p += strcspn(p, COMMAND_GAPS)) {
        const char *word = import_keep(i, p, strcspn(p, COMMAND_GAPS));
        if (import_is_among(before, "-c --config-file") && strstr(word, ".conf"))
            conf = word;
        else if (import_is_among(before, "-p --port") && !word[strspn(word, "0123456789")])
            import_break(i, i->service.place,
                         "the command's port %s is left out; write it as a listener into mosquitto.conf",
                         word);
        else
            is_script |= !import_is_among(word, COMMAND_PLAIN " -c --config-file");
        before = word;
    }
    if (is_script)
        import_remind(
            i, i->service.place,
            "the service's command does not run with Covey; if it writes users, add later ones with "
            "covey passwd add");
    return conf && conf[0] != '/' ? import_text(i, "/%s", conf) : conf;
}

/* ---- paths ---------------------------------------------------------------------------------------- */

static const char *missing_fail(struct import *i, struct import_place at, const char *path)
{
    const struct import_mount *m = import_mount_find(i, path);
    import_fail(i, at, "the container's %s is not on this machine%s", path,
                m && m->source ? import_text(i, "; it would be in %s", m->source) : "");
    const char *folder = import_is_among(path, IMAGE_HOME "/*")
                             ? IMAGE_HOME
                             : import_keep(i, path, (size_t)(import_base_name(path) - path));
    i->remedy =
        import_text(i,
                    "Copy Mosquitto's files out, and import again with mosquitto-copy too:\n  %s cp -L %s:%s "
                    "mosquitto-copy\n",
                    compose_command(i), import_shell_word(i, i->service.name), import_shell_word(i, folder));
    return path;
}

const char *mosquitto_path(struct mosquitto *m, const struct line *l)
{
    struct import *i = m->i;
    const bool is_read = import_is_among(l->name, "password_file acl_file plugin_opt_config_file "
                                                  "plugin_opt_password_file plugin_opt_acl_file") ||
                         (import_is_among(l->name, "plugin_opt_*") &&
                          (strstr(l->name, "_password_path") || strstr(l->name, "_acl_path")));
    const bool is_directory = strcmp(l->name, "bridge_capath") == 0;
    if ((!i->service.name && !i->service.mounts_n) ||
        !(is_read || is_directory ||
          import_is_among(l->name, "cafile certfile keyfile crlfile psk_file bridge_cafile bridge_certfile "
                                   "bridge_keyfile plugin_opt_pg_sslrootcert plugin_opt_pg_sslcert "
                                   "plugin_opt_pg_sslkey plugin_opt_mysql_sslrootcert "
                                   "plugin_opt_mysql_sslcert plugin_opt_mysql_sslkey")))
        return l->value;
    const char *path =
        l->value[0] == '/' ? l->value : import_text(i, "/%s", l->value + strspn(l->value, "./"));
    const char *here = import_mounted(i, is_directory ? import_text(i, "%s/", path) : path);
    if (here)
        return here;
    if (is_read && !m->has_given_files)
        return missing_fail(i, l->at, path);
    return !is_read && !is_directory && import_volume_trust(i, l->at, path) ? path : l->value;
}

int import_conf_name_cmp(const char *a, const char *b)
{
    const unsigned char *x = (const unsigned char *)a, *y = (const unsigned char *)b;
    for (; *x && *x == *y; x++)
        y++;
    return toupper(*x) != toupper(*y) ? toupper(*x) - toupper(*y) : *x - *y;
}

static int included_cmp(const void *a, const void *b)
{
    return import_conf_name_cmp(*(const char *const *)a, *(const char *const *)b);
}

/* Adds the paths that are not in `paths` yet. A file may be mounted by itself into an included folder. */
static size_t mounted_confs_add(const struct import *i, const char *folder, const char **paths, size_t n)
{
    for (const struct import_mount *m = i->service.mounts; m < i->service.mounts + i->service.mounts_n; m++) {
        const char *name = import_base_name(m->target), *ending = strrchr(name, '.');
        bool is_new = (size_t)(name - m->target) == strlen(folder) &&
                      strncmp(m->target, folder, strlen(folder)) == 0 && ending &&
                      strcmp(ending, ".conf") == 0;
        for (size_t k = 0; is_new && k < n; k++)
            is_new = strcmp(paths[k], m->target) != 0;
        if (is_new)
            paths[n++] = m->target;
    }
    return n;
}

const char *mosquitto_included(struct mosquitto *m, const struct line *l, const char **why)
{
    struct import *i = m->i;
    if (!i->service.name)
        return i->list(i->ctx, l->at.file, l->value, ".conf", why);
    const char *folder = import_text(i, "/%s%s", l->value + strspn(l->value, "./"),
                                     l->value[strlen(l->value) - 1] == '/' ? "" : "/");
    const char *here = import_mounted(i, folder), *paths[IMPORT_FILES_MAX + IMPORT_MOUNTS_MAX], *out = "";
    const char *listed = here ? i->list(i->ctx, here, here, ".conf", why) : "";
    size_t n = 0;
    if (!here && m->has_given_files && !mounted_confs_add(i, folder, paths, 0))
        return i->list(i->ctx, l->at.file, l->value, ".conf", why);
    for (const char *p = listed; p && *(p += strspn(p, "\n")) && n < IMPORT_FILES_MAX; p += strcspn(p, "\n"))
        paths[n++] = import_text(i, "%s%s", folder, import_base_name(import_keep(i, p, strcspn(p, "\n"))));
    n = mounted_confs_add(i, folder, paths, n);
    if (!here && (!n || (!m->has_given_files && (i->service.is_built || import_mount_find(i, folder)))))
        missing_fail(i, l->at, folder);
    qsort((void *)paths, n, sizeof *paths, included_cmp);
    for (size_t k = 0; k < n; k++) {
        const char *file = import_mounted(i, paths[k]);
        out = import_text(i, "%s%s\n", out, file ? file : missing_fail(i, l->at, paths[k]));
    }
    return listed ? out : NULL;
}

/* ---- the command line ----------------------------------------------------------------------------- */

/* A folder with config/mosquitto.conf is a copy of /mosquitto. */
static const char *conf_in_folder(struct import *i, const char *folder)
{
    const char *conf = import_in_folder(i, folder, "mosquitto.conf");
    if (!conf && (conf = import_in_folder(i, folder, "config/mosquitto.conf")))
        import_mount_add(i, (struct import_mount){
                                .at = {folder, 0}, .source = folder, .target = IMAGE_HOME, .is_given = true});
    if (!conf)
        import_fail(i, (struct import_place){folder, 0}, "has no mosquitto.conf; give that file");
    return conf;
}

/* The given folder is a copy of /mosquitto if it has config, and else one of the configuration's folder. */
static const char *container_conf_find(const struct origin *o)
{
    struct import *i = o->m->i;
    const char *path = command_take(o), *folder = path ? path : IMAGE_CONF;
    folder = import_keep(i, folder, (size_t)(import_base_name(folder) - folder));
    o->m->is_1 =
        strstr(o->image, "eclipse-mosquitto") && import_is_among(compose_image_tag(o->image), "1 1.*");
    if (o->folder)
        import_mount_add(i, (struct import_mount){
                                .at = {o->folder, 0},
                                .source = o->folder,
                                .target = import_in_folder(i, o->folder, "config/") ? IMAGE_HOME : folder,
                                .is_given = true});
    if (o->conf)
        return o->conf;
    if (!path) {
        import_fail(i, i->service.place, "the service's command does not name mosquitto.conf; give it too");
        return NULL;
    }
    if (strcmp(path, NO_AUTH_CONF) == 0 && !import_mount_find(i, path))
        import_mount_add(i, (struct import_mount){.at = i->service.place,
                                                  .target = path,
                                                  .text = "listener 1883\nallow_anonymous true\n"});
    if (!*o->command && (i->service.is_built || !strstr(o->image, "eclipse-mosquitto")))
        import_remind(i, i->service.place, "%s is read; if the image starts with another file, give that too",
                      path);
    const char *conf = import_mounted(i, path);
    return conf ? conf : missing_fail(i, i->service.place, path);
}

static bool is_compose_file(struct import *i, const char *name)
{
    const char *why, *ending = strrchr(name, '.');
    uint32_t n = 0;
    const char *text = ending && strcmp(ending, ".conf") == 0 ? NULL : i->read(i->ctx, name, name, &n, &why);
    return text && compose_is(name, bytes_of(text, n));
}

const char *mosquitto_conf_find(struct mosquitto *m, const char *const *names, size_t names_n)
{
    struct import *i = m->i;
    struct origin o = {.m = m, .image = "", .entrypoint = "", .command = ""};
    const char *files[IMPORT_FILES_MAX], *override = NULL;
    size_t files_n = 0;
    for (size_t n = 0; n < names_n && n < IMPORT_FILES_MAX; n++) {
        const char *folder = import_in_folder(i, names[n], "");
        const char *compose = folder                         ? files_n ? NULL : compose_in_folder(i, folder)
                                                      : is_compose_file(i, names[n]) ? names[n]
                                                             : NULL;
        const char **given = folder ? &o.folder : &o.conf;
        if (compose && compose_is_override(compose) && !override)
            override = compose;
        else if (compose)
            files[files_n++] = compose;
        else if (*given)
            import_fail(i, (struct import_place){names[n], 0}, "give one mosquitto.conf, or one folder");
        else
            *given = folder ? folder : names[n];
    }
    for (size_t n = 0; n < files_n && !i->failure; n++)
        compose_file_read(&o, files[n]);
    if (!override && files_n == 1)
        override = compose_override_find(i, files[0]);
    if (override && !i->failure)
        compose_file_read(&o, override);
    m->has_given_files = o.conf || o.folder;
    if (i->failure)
        return NULL;
    if (!i->service.name && !m->has_given_files)
        import_fail(i, (struct import_place){names[0], 0}, "the service has no name");
    else
        i->main_file = i->service.name ? container_conf_find(&o)
                       : o.conf        ? o.conf
                                       : conf_in_folder(i, o.folder);
    return i->failure ? NULL : i->main_file;
}
