/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/container/compose.h"
#include "node/import/emqx_i.h"
#include "node/import/container/mounts.h"
#include "proto/base/check.h"

#include <ctype.h>
#include <stdlib.h>

/* The values of EMQX's Helm chart. The pod is the image with the chart's variables and mounts. */

enum { CHART_PARENTS_MAX = 2, CHART_NODES_MAX = 10000, CHART_DEPTH_MAX = 20 };

/* Only the chart of version 4 has these keys, and mounts each as a file. */
static const struct {
    const char *key, *role;
    enum emqx_kind kind;
} chart_files[] = {{"emqxAclConfig", "etc/acl.conf", EMQX_ACL},
                   {"emqxLoadedPlugins", "data/loaded_plugins", EMQX_LOADED},
                   {"emqxLoadedModules", "data/loaded_modules", EMQX_LOADED}};

struct chart {
    struct emqx *e;
    struct emqx_variables *to;
    yaml_node_t *values;
    unsigned depth, nodes_n; /* aliases could repeat nodes without an end */
    bool has_names_of_5;
};

/* ---- finding the values --------------------------------------------------------------------------- */

static bool has_chart_files(struct compose *c, yaml_node_t *map)
{
    for (size_t k = 0; k < array_len(chart_files); k++)
        if (compose_member(c, map, chart_files[k].key))
            return true;
    return false;
}

/* A chart that depends on EMQX's has its values below a key, and a HelmRelease below two. */
static void on_parent(struct compose *c, yaml_node_t *key, yaml_node_t *map, void *ctx)
{
    struct chart *h = ctx;
    (void)key;
    if (h->values || ++h->nodes_n > CHART_NODES_MAX)
        return;
    if (compose_member(c, map, "emqxConfig") || has_chart_files(c, map)) {
        h->values = map;
    } else if (h->depth < CHART_PARENTS_MAX) {
        h->depth++;
        compose_members_each(c, map, on_parent, h);
        h->depth--;
    }
}

/* ---- variables ------------------------------------------------------------------------------------ */

static json_t *chart_json(struct compose *c, struct chart *h, yaml_node_t *node);

struct chart_object {
    struct chart *h;
    json_t *json;
};

static void on_json_member(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const struct chart_object *o = ctx;
    json_object_set_new(o->json, compose_text(c, key), chart_json(c, o->h, value));
}

static bool is_bare(const yaml_node_t *node)
{
    return node->type == YAML_SCALAR_NODE && node->data.scalar.style == YAML_PLAIN_SCALAR_STYLE;
}

/* NULL: the import has failed. */
static json_t *chart_json(struct compose *c, struct chart *h, yaml_node_t *node)
{
    if (++h->nodes_n > CHART_NODES_MAX || h->depth > CHART_DEPTH_MAX) {
        import_fail(c->i, compose_place(c, node), "this value is too large");
        return NULL;
    }
    if (node->type == YAML_SCALAR_NODE) {
        json_t *bare = is_bare(node) ? json_loads(compose_text(c, node), JSON_DECODE_ANY, NULL) : NULL;
        return bare ? bare : json_string(compose_text(c, node));
    }
    struct chart_object o = {h, node->type == YAML_MAPPING_NODE ? json_object() : json_array()};
    yaml_node_t *one;
    h->depth++;
    compose_members_each(c, node, on_json_member, &o);
    for (size_t n = 0; json_is_array(o.json) && !c->i->failure && (one = compose_element(c, node, n)); n++)
        json_array_append_new(o.json, chart_json(c, h, one));
    h->depth--;
    return o.json;
}

/* The chart takes "mqtt.max_inflight" for EMQX_MQTT__MAX_INFLIGHT. */
static const char *chart_variable_name(struct import *i, const char *key)
{
    char *name = import_keep(i, import_text(i, "%s%s", key, key), 2 * strlen(key)), *out = name;
    for (; *key; key++) {
        *out++ = (char)(*key == '.' ? '_' : toupper((uint8_t)*key));
        if (*key == '.')
            *out++ = '_';
    }
    *out = 0;
    if (import_is_among(name, "EMQX_*"))
        name += strlen("EMQX") + strspn(name + strlen("EMQX"), "_");
    return import_text(i, "EMQX_%s", name);
}

static void chart_variable_add(struct chart *h, struct emqx_variable v)
{
    v.is_unsure |= strstr(v.value, "{{") != NULL;
    h->has_names_of_5 |= import_is_among(v.name, "EMQX_AUTHENTICATION* EMQX_AUTHORIZATION* EMQX_LISTENERS__* "
                                                 "EMQX_CLUSTER__DISCOVERY_STRATEGY");
    emqx_env_add(h->e, h->to, v);
}

/* The chart passes maps and lists on as JSON. */
static void on_chart_variable(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    struct emqx_variable v = {.name = chart_variable_name(c->i, compose_text(c, key)),
                              .value = compose_text(c, value),
                              .at = compose_place(c, key)};
    if (value->type != YAML_SCALAR_NODE) {
        json_t *json = chart_json(c, ctx, value);
        char *text = json_dumps(json, 0);
        v.value = import_text(c->i, "%s", text ? text : "");
        free(text);
        json_decref(json);
    }
    if (is_bare(value) && import_is_among(v.value, "false 0"))
        import_remind(c->i, v.at,
                      "%s is imported as %s, though EMQX's chart ignores that value without quotes; remove "
                      "the line if clients rely on the default",
                      v.name, v.value);
    if (!*v.value || (is_bare(value) && import_is_among(v.value, "null ~")))
        import_leave_out(c->i, v.at, v.name, "the chart ignores an empty value; nothing to do");
    else
        chart_variable_add(ctx, v);
}

static void extra_variables_take(struct compose *c, struct chart *h, yaml_node_t *list)
{
    yaml_node_t *one;
    for (size_t n = 0; (one = compose_element(c, list, n)); n++)
        if (compose_member(c, one, "name"))
            chart_variable_add(h, (struct emqx_variable){.name = compose_member_text(c, one, "name"),
                                                         .value = compose_member_text(c, one, "value"),
                                                         .at = compose_place(c, one),
                                                         .is_unsure = !compose_member(c, one, "value")});
}

/* ---- the other keys ------------------------------------------------------------------------------- */

static bool has_content(struct compose *c, yaml_node_t *node)
{
    if (node->type == YAML_MAPPING_NODE)
        return node->data.mapping.pairs.start != node->data.mapping.pairs.top;
    if (node->type == YAML_SEQUENCE_NODE)
        return compose_element(c, node, 0) != NULL;
    return *compose_text(c, node) && !import_is_among(compose_text(c, node), "null ~");
}

static void on_chart_key(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    struct chart *h = ctx;
    const char *name = compose_text(c, key);
    const struct import_place at = compose_place(c, key);
    yaml_node_t *one;
    if (!has_content(c, value))
        return;
    if (strcmp(name, "extraEnv") == 0) {
        extra_variables_take(c, h, value);
    } else if (strcasestr(name, "env") && !emqx_file_find(h->e, EMQX_VARIABLES)) {
        h->e->has_unseen = true;
        import_widen(c->i, at, "the variables of %s are not read; give them as a file of lines NAME=VALUE",
                     name);
    } else if (strcmp(name, "extraVolumeMounts") == 0) {
        for (size_t n = 0; !c->i->failure && (one = compose_element(c, value, n)); n++)
            import_mount_add(c->i, (struct import_mount){.at = compose_place(c, one),
                                                         .target = compose_member_text(c, one, "mountPath")});
    } else if (strcmp(name, "initContainers") == 0 ||
               (strcmp(name, "persistence") == 0 &&
                strcmp(compose_member_text(c, value, "enabled"), "true") == 0)) {
        import_mount_add(c->i, (struct import_mount){.at = at, .target = EMQX_HOME "data"});
    } else if (import_is_among(name, "extraArgs args command")) {
        import_doubt(c->i, at, name);
    }
}

/* A file of the command line replaces that of a chart, and a later chart that of an earlier one. */
static void chart_file_put(struct emqx *e, struct emqx_file file)
{
    for (struct emqx_file *f = e->files; f < e->files + e->files_n; f++) {
        if (f->kind != file.kind || (f->kind != EMQX_ACL && !strstr(f->role, import_base_name(file.role))))
            continue;
        const bool is_of_chart = f->role == file.role;
        import_note_add(e->i, (struct import_place){is_of_chart ? f->name : file.name, 0},
                        "this is left out; " IMPORT_REPLACED);
        if (is_of_chart)
            *f = file;
        return;
    }
    emqx_file_put(e, file);
}

static void chart_files_take(struct compose *c, struct chart *h, bool has_tag)
{
    for (size_t k = 0; k < array_len(chart_files); k++) {
        const char *key = chart_files[k].key;
        yaml_node_t *node = compose_member(c, h->values, key);
        if (!node || !has_content(c, node))
            continue;
        if (node->type != YAML_SCALAR_NODE)
            import_fail(c->i, compose_place(c, node), "%s is a text; begin it with >", key);
        else if (h->e->is_4)
            chart_file_put(h->e, (struct emqx_file){import_text(c->i, "%s: %s", c->file, key),
                                                    bytes_str(compose_text(c, node)), chart_files[k].kind,
                                                    chart_files[k].role});
        else if (has_tag)
            import_leave_out(c->i, compose_place(c, node), key,
                             "the chart of EMQX 5 ignores it; nothing to do");
        else
            import_widen(c->i, compose_place(c, node),
                         "%s is left out; the values have names of EMQX 4 and of 5; set image.tag", key);
    }
}

bool emqx_chart_take(struct emqx *e, struct emqx_variables *to, struct compose *c)
{
    struct chart h = {.e = e, .to = to};
    on_parent(c, NULL, c->root, &h);
    if (!h.values)
        return false;
    yaml_node_t *image = compose_member(c, h.values, "image");
    const char *tag = compose_member_text(c, image, "tag");
    const char *repository = compose_member_text(c, image, "repository");
    e->is_chart = true;
    c->i->service.place = (struct import_place){c->file, 0};
    c->i->service.is_built |= *repository && !emqx_is_image(repository);
    compose_members_each(c, compose_member(c, h.values, "emqxConfig"), on_chart_variable, &h);
    compose_members_each(c, h.values, on_chart_key, &h);
    if (*tag)
        emqx_version_by_image(e, import_text(c->i, "emqx:%s", tag));
    else if (!h.has_names_of_5 && has_chart_files(c, h.values))
        emqx_version_by_old_chart(e);
    chart_files_take(c, &h, *tag || e->is_5);
    import_remind(
        c->i, c->i->service.place,
        "values of --set or of other files are not read; if you have any, import the output of helm "
        "get values");
    return true;
}
