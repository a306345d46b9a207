/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/container/compose.h"
#include "node/import/emqx_i.h"
#include "node/import/container/mounts.h"

/* The service of a Compose file that runs EMQX: its image and its variables. */

struct variable_reader {
    struct emqx *e;
    struct emqx_variables *to;
};

static struct variable_reader *reader_of(const struct compose *c)
{
    return c->ctx;
}

/* ---- variables ------------------------------------------------------------------------------------ */

/* value NULL: the name alone refers to a variable of the machine. */
static void variable_add(struct compose *c, const yaml_node_t *node, const char *name, const char *value)
{
    struct emqx_variable v = {
        .name = name, .at = compose_place(c, node), .is_unsure = !value, .is_inline = true};
    v.value = compose_unescape(c->i, value ? value : "", &v.is_unsure);
    emqx_env_add(reader_of(c)->e, reader_of(c)->to, v);
}

static void on_variable(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const char *text = compose_text(c, value);
    (void)ctx;
    if (value->type != YAML_SCALAR_NODE) {
        import_fail(c->i, compose_place(c, key), "the value of %s is no text; put it in quotes",
                    compose_text(c, key));
        return;
    }
    bool is_null =
        value->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && (!*text || import_is_among(text, "null ~"));
    variable_add(c, key, compose_text(c, key), is_null ? NULL : text);
}

static void environment_take(struct compose *c, yaml_node_t *environment)
{
    yaml_node_t *one;
    compose_members_each(c, environment, on_variable, NULL);
    for (size_t n = 0;
         environment && environment->type == YAML_SEQUENCE_NODE && (one = compose_element(c, environment, n));
         n++) {
        const char *text = compose_text(c, one), *equals = strchr(text, '=');
        if (!*text)
            import_fail(c->i, compose_place(c, one), "an element of environment is NAME=VALUE");
        variable_add(c, one, import_keep(c->i, text, strcspn(text, "=")), equals ? equals + 1 : NULL);
    }
}

/* Removes the variables from index `first` on that an earlier Compose file has in its environment, which
 * overrides every env_file. */
static void overridden_drop(struct compose *c, size_t first)
{
    struct emqx_variable *v = reader_of(c)->to->v;
    const size_t end = reader_of(c)->to->n;
    reader_of(c)->to->n = first;
    for (size_t n = first; n < end; n++) {
        bool is_overridden = false;
        for (size_t k = 0; k < first; k++)
            is_overridden |= v[k].is_inline && strcmp(v[k].name, v[n].name) == 0;
        v[n].number = reader_of(c)->to->n;
        if (is_overridden)
            import_leave_out(c->i, v[n].at, v[n].name,
                             "the service's environment replaces it; nothing to do");
        else
            v[reader_of(c)->to->n++] = v[n];
    }
}

/* Paths count from the first Compose file. */
static void env_files_take(struct compose *c, yaml_node_t *files)
{
    struct import *i = c->i;
    const size_t first = reader_of(c)->to->n;
    yaml_node_t *one;
    for (size_t k = 0; !i->failure && (one = compose_element(c, files, k)); k++) {
        const char *name =
                       compose_text(c, one->type == YAML_MAPPING_NODE ? compose_member(c, one, "path") : one),
                   *text;
        uint32_t n;
        const bool is_there = i->whole(i->ctx, i->service.place.file, name) != NULL;
        if (!is_there && strcmp(compose_member_text(c, one, "required"), "false") == 0)
            import_remind(i, compose_place(c, one), "the optional env_file %s is not there", name);
        else if (!is_there)
            import_doubt(i, compose_place(c, one), import_text(i, "the missing env_file %s", name));
        else if ((text = import_read(i, i->service.place, name, &n)))
            emqx_env_read(reader_of(c)->e, reader_of(c)->to, name, bytes_of(text, n));
    }
    overridden_drop(c, first);
}

/* ---- services ------------------------------------------------------------------------------------- */

bool emqx_is_image(const char *image)
{
    return import_is_among(import_base_name(image), "emqx emqx:* emqx@* emqx-enterprise* emqx-ee*");
}

/* The importer follows no command, and its advice to remove one must not lose the plugins that it loads. */
static void command_plugins_name(struct compose *c, yaml_node_t *command)
{
    enum { COMMAND_PLUGINS_MAX = 20 };
    static const char load[] = "plugins load ", blanks[] = " \t\"'";
    const char *text = compose_words(c, command);
    for (unsigned n = 0; n < COMMAND_PLUGINS_MAX && (text = strstr(text, load)); n++) {
        text += strlen(load) + strspn(text + strlen(load), blanks);
        import_widen(c->i, compose_place(c, command),
                     "this command loads the plugin %.*s; when you remove the command, add that name to "
                     "EMQX_LOADED_PLUGINS in the service's environment",
                     (int)strcspn(text, " \t\n\"';&|"), text);
    }
}

static void emqx_service_take(struct compose *c, yaml_node_t *service)
{
    if (compose_member(c, service, "image"))
        emqx_version_by_image(reader_of(c)->e, compose_member_text(c, service, "image"));
    command_plugins_name(c, compose_member(c, service, "entrypoint"));
    command_plugins_name(c, compose_member(c, service, "command"));
    env_files_take(c, compose_member(c, service, "env_file"));
    environment_take(c, compose_member(c, service, "environment"));
}

static void on_name(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    enum compose_evidence *evidence = ctx;
    const char *name = compose_text(c, key);
    (void)value;
    if (import_is_among(name, "EMQX_*") && *evidence < BY_SETTING)
        *evidence = strstr(name, "__") ? BY_SETTING : BY_VARIABLE;
}

/* EMQX's clients have variables such as EMQX_HOST too. */
static enum compose_evidence emqx_evidence(struct compose *c, const char *name, yaml_node_t *service)
{
    const char *image = compose_member_text(c, service, "image");
    yaml_node_t *environment = compose_member(c, service, "environment"), *one;
    enum compose_evidence evidence = BY_NOTHING;
    if (emqx_is_image(image))
        return BY_IMAGE;
    if (*image && !strchr(image, '$') && !compose_member(c, service, "build"))
        return BY_NOTHING;
    if (strstr(image, "emqx") || strcmp(name, "emqx") == 0)
        return BY_NAME;
    compose_members_each(c, environment, on_name, &evidence);
    for (size_t n = 0; (one = compose_element(c, environment, n)); n++)
        on_name(c, one, NULL, &evidence);
    return evidence;
}

void emqx_compose_read(struct emqx *e, struct emqx_variables *to, const char *file, struct bytes text)
{
    static const struct compose_broker broker = {"EMQX", "environment env_file", "extends command entrypoint",
                                                 true,   emqx_evidence,          emqx_service_take};
    struct variable_reader reader = {e, to};
    struct compose c = {.i = e->i, .broker = &broker, .ctx = &reader, .file = file};
    if (!compose_load(&c, text))
        return;
    if (compose_member(&c, c.root, "environment"))
        compose_service_take(&c, NULL, c.root);
    else if ((compose_member(&c, c.root, "services") || !emqx_chart_take(e, to, &c)) &&
             !compose_services_take(&c))
        import_fail(e->i, (struct import_place){file, 0},
                    "is YAML, but no Compose file with a service of EMQX; give EMQX's folders, or the EMQX_ "
                    "variables as lines NAME=VALUE");
    yaml_document_delete(&c.document);
}
