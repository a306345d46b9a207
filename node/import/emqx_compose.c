/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/emqx_i.h"

#include <ctype.h>
#include <yaml.h>

/* A file of Docker Compose: the variables and volumes of the service that runs EMQX. */

enum { MERGES_MAX = 64 }; /* maps that "<<" brings in; aliases could repeat them without an end */

/* Why a service may be EMQX. Its clients have variables such as EMQX_HOST too. */
enum evidence { BY_NOTHING, BY_VARIABLE, BY_SETTING, BY_NAME, BY_IMAGE };

struct compose {
    struct emqx *e;
    struct emqx_variables *to;
    const char *file;
    yaml_document_t document;
    unsigned merges_n;
    bool is_override;       /* an earlier file has the service */
    bool is_chart;          /* the values of a Helm chart */
    yaml_node_t *broker;    /* the service that most likely runs EMQX */
    enum evidence evidence; /* for that service */
};

typedef void member_fn(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx);

static yaml_node_t *node_at(struct compose *c, int index)
{
    return yaml_document_get_node(&c->document, index);
}

static struct import_place place_of(const struct compose *c, const yaml_node_t *node)
{
    return (struct import_place){c->file, (uint32_t)node->start_mark.line + 1};
}

/* "" for what is no scalar. */
static const char *text_of(const struct compose *c, const yaml_node_t *node)
{
    bool is_scalar = node && node->type == YAML_SCALAR_NODE;
    return is_scalar ? import_keep(c->e->i, node->data.scalar.value, node->data.scalar.length) : "";
}

/* The n-th element of a list; anything else is a list of one. NULL: there are no more. */
static yaml_node_t *element_at(struct compose *c, yaml_node_t *list, size_t n)
{
    if (!list || list->type != YAML_SEQUENCE_NODE)
        return n ? NULL : list;
    const yaml_node_item_t *first = list->data.sequence.items.start;
    return n < (size_t)(list->data.sequence.items.top - first) ? node_at(c, first[n]) : NULL;
}

/* Calls fn for the members of a map, so that of two with one name the one that counts comes later. */
static void members_each(struct compose *c, yaml_node_t *map, member_fn *fn, void *ctx)
{
    if (!map || map->type != YAML_MAPPING_NODE)
        return;
    const yaml_node_pair_t *first = map->data.mapping.pairs.start, *end = map->data.mapping.pairs.top;
    for (const yaml_node_pair_t *pair = first; pair < end; pair++) {
        size_t n = 0;
        while (strcmp(text_of(c, node_at(c, pair->key)), "<<") == 0 &&
               element_at(c, node_at(c, pair->value), n))
            n++;
        while (n-- && !c->e->i->failure) {
            if (++c->merges_n > MERGES_MAX)
                import_fail(c->e->i, place_of(c, map), "too many maps are merged");
            else
                members_each(c, element_at(c, node_at(c, pair->value), n), fn, ctx);
        }
    }
    for (const yaml_node_pair_t *pair = first; pair < end && !c->e->i->failure; pair++)
        if (strcmp(text_of(c, node_at(c, pair->key)), "<<") != 0)
            fn(c, node_at(c, pair->key), node_at(c, pair->value), ctx);
}

struct wanted {
    const char *name;
    yaml_node_t *value;
};

static void on_wanted(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    struct wanted *w = ctx;
    if (strcmp(text_of(c, key), w->name) == 0)
        w->value = value;
}

static yaml_node_t *member_find(struct compose *c, yaml_node_t *map, const char *name)
{
    struct wanted w = {name, NULL};
    unsigned merges_n = c->merges_n;
    members_each(c, map, on_wanted, &w);
    c->merges_n = merges_n;
    return w.value;
}

/* ---- variables ------------------------------------------------------------------------------------ */

/* "$$" is a "$"; any other one refers to a variable of the machine. value NULL: so does the name alone.
 * Helm has templates instead. */
static void variable_add(struct compose *c, const yaml_node_t *node, const char *name, const char *value)
{
    struct emqx_variable v = {.name = name, .at = place_of(c, node), .is_unsure = !value, .is_inline = true};
    char *out = import_keep(c->e->i, value, value ? strlen(value) : 0);
    v.value = out;
    if (c->is_chart) {
        v.is_unsure |= strstr(out, "{{") != NULL;
        emqx_env_add(c->e, c->to, v);
        return;
    }
    for (const char *p = value; p && *p; p++) {
        v.is_unsure |= p[0] == '$' && (p[1] == '{' || p[1] == '_' || isalpha((uint8_t)p[1]));
        p += p[0] == '$' && p[1] == '$';
        *out++ = *p;
    }
    *out = 0;
    emqx_env_add(c->e, c->to, v);
}

static void on_variable(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const char *text = text_of(c, value);
    (void)ctx;
    if (value->type != YAML_SCALAR_NODE) {
        import_fail(c->e->i, place_of(c, key), "the value of %s is no text; put it in quotes",
                    text_of(c, key));
        return;
    }
    bool is_null =
        value->data.scalar.style == YAML_PLAIN_SCALAR_STYLE && (!*text || import_is_among(text, "null ~"));
    variable_add(c, key, text_of(c, key), is_null ? NULL : text);
}

static void environment_take(struct compose *c, yaml_node_t *environment)
{
    yaml_node_t *one;
    members_each(c, environment, on_variable, NULL);
    for (size_t n = 0;
         environment && environment->type == YAML_SEQUENCE_NODE && (one = element_at(c, environment, n));
         n++) {
        const char *text = text_of(c, one), *equals = strchr(text, '=');
        if (!*text)
            import_fail(c->e->i, place_of(c, one), "an element of environment is NAME=VALUE");
        variable_add(c, one, import_keep(c->e->i, text, strcspn(text, "=")), equals ? equals + 1 : NULL);
    }
}

/* Removes the variables from index `first` on that an earlier Compose file has in its environment, which
 * overrides every env_file. */
static void overridden_drop(struct compose *c, size_t first)
{
    struct emqx_variable *v = c->to->v;
    const size_t end = c->to->n;
    c->to->n = first;
    for (size_t n = first; n < end; n++) {
        bool is_overridden = false;
        for (size_t k = 0; k < first; k++)
            is_overridden |= v[k].is_inline && strcmp(v[k].name, v[n].name) == 0;
        v[n].number = c->to->n;
        if (is_overridden)
            import_leave_out(c->e->i, v[n].at, v[n].name,
                             "the service's environment replaces it; nothing to do");
        else
            v[c->to->n++] = v[n];
    }
}

/* Paths count from the first Compose file. */
static void env_files_take(struct compose *c, yaml_node_t *files)
{
    struct import *i = c->e->i;
    const size_t first = c->to->n;
    yaml_node_t *one;
    for (size_t k = 0; !i->failure && (one = element_at(c, files, k)); k++) {
        const char *name = text_of(c, one->type == YAML_MAPPING_NODE ? member_find(c, one, "path") : one),
                   *text;
        uint32_t n;
        if (!i->whole(i->ctx, i->service.place.file, name))
            import_doubt(i, place_of(c, one), import_text(i, "the missing env_file %s", name));
        else if ((text = import_read(i, i->service.place, name, &n)))
            emqx_env_read(c->e, c->to, name, bytes_of(text, n));
    }
    overridden_drop(c, first);
}

/* ---- services ------------------------------------------------------------------------------------- */

/* Names the lines of a member. A block ends where the next one begins. */
static void lines_leave_out(struct compose *c, const yaml_node_t *key, const yaml_node_t *value,
                            const char *why)
{
    struct import_place at = place_of(c, key);
    bool is_block =
        (value->type == YAML_MAPPING_NODE && value->data.mapping.style == YAML_BLOCK_MAPPING_STYLE) ||
        (value->type == YAML_SEQUENCE_NODE && value->data.sequence.style == YAML_BLOCK_SEQUENCE_STYLE);
    const char *name = text_of(c, key);
    size_t last = value->end_mark.line + (!is_block && value->end_mark.column);
    do
        import_leave_out(c->e->i, at, name, why);
    while (at.line++ < last);
}

/* "SOURCE:TARGET[:MODE]", "TARGET", or a map. */
static void mounts_take(struct compose *c, yaml_node_t *service)
{
    yaml_node_t *volumes = member_find(c, service, "volumes"), *one;
    c->e->is_built |= member_find(c, service, "build") || member_find(c, service, "configs");
    for (size_t n = 0; !c->e->i->failure && (one = element_at(c, volumes, n)); n++) {
        const char *text = text_of(c, one), *colon = strstr(text, ":/"), *target = colon ? colon + 1 : text;
        if (one->type == YAML_MAPPING_NODE)
            emqx_mount_add(c->e, place_of(c, one), text_of(c, member_find(c, one, "source")),
                           text_of(c, member_find(c, one, "target")));
        else
            emqx_mount_add(c->e, place_of(c, one),
                           import_keep(c->e->i, text, colon ? (size_t)(colon - text) : 0),
                           import_keep(c->e->i, target, strcspn(target, ":")));
    }
}

/* "[ADDRESS:][PORT:]TARGET[/tcp]", or a map. */
static void ports_take(struct compose *c, yaml_node_t *ports)
{
    enum { PORTS_MAX = 256 };
    yaml_node_t *one;
    for (size_t n = 0; n < PORTS_MAX && (one = element_at(c, ports, n)); n++) {
        const char *text = text_of(c, one->type == YAML_MAPPING_NODE ? member_find(c, one, "target") : one);
        const char *target = strchr(text, ':') ? strrchr(text, ':') + 1 : text;
        c->e->ports = import_text(c->e->i, "%s %lu", c->e->ports, strtoul(target, NULL, 10));
    }
}

static void on_service_member(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const char *name = text_of(c, key);
    struct import_service *service = ctx;
    if (import_is_among(name, "image build environment env_file volumes configs healthcheck command "
                              "entrypoint user working_dir") &&
        !strstr(service->old_keys, name))
        service->old_keys = import_text(c->e->i, "%s, %s", service->old_keys, name);
    if (import_is_among(name, "environment env_file"))
        return;
    if (import_is_among(name, "extends command entrypoint"))
        import_doubt(c->e->i, place_of(c, key), name);
    lines_leave_out(c, key, value, "it is about containers; see deploy/ for those of Covey");
}

/* "emqx/emqx:4.4.19" */
static void version_take(struct emqx *e, const char *image)
{
    const char *colon = strrchr(image, ':'), *tag = colon && !strchr(colon, '/') ? colon + 1 : "latest";
    e->is_4 = import_is_among(tag, "4.* v4.* 4 3.* v3.*");
    e->is_5 = *image && !e->is_4 && !strchr(image, '$') && !e->is_built;
}

static void service_take(struct compose *c, const char *name, yaml_node_t *service)
{
    struct emqx *e = c->e;
    struct import_service *s = &e->i->service;
    const yaml_node_t *image = member_find(c, service, "image"),
                      *network = member_find(c, service, "network_mode");
    if (c->is_override)
        s->overrides = import_text(e->i, "%s, %s", s->overrides, c->file);
    else
        *s = (struct import_service){place_of(c, service), name, "", ""};
    mounts_take(c, service);
    if (image)
        version_take(e, text_of(c, image));
    ports_take(c, member_find(c, service, "ports"));
    env_files_take(c, member_find(c, service, "env_file"));
    environment_take(c, member_find(c, service, "environment"));
    members_each(c, service, on_service_member, s);
    if (network)
        e->has_host_network = strcmp(text_of(c, network), "host") == 0;
    if (!e->has_host_network)
        import_remind(e->i, s->place,
                      "if you run the result outside a container, every listener can be reached, not only "
                      "the published ports");
}

/* The values of EMQX's Helm chart. Its other keys may bring files and variables that the importer does not
 * see. */
static void chart_take(struct compose *c, yaml_node_t *values)
{
    version_take(c->e, import_text(c->e->i, "emqx:%s",
                                   text_of(c, member_find(c, member_find(c, values, "image"), "tag"))));
    c->is_chart = true;
    environment_take(c, member_find(c, values, "emqxConfig"));
    c->e->has_unseen = true;
    import_remind(
        c->e->i, (struct import_place){c->file, 0},
        "of the values of a Helm chart, only emqxConfig is read; give the ACL, and the variables of "
        "its Secrets, as files too");
}

static void on_name(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    enum evidence *evidence = ctx;
    const char *name = text_of(c, key);
    (void)value;
    if (import_is_among(name, "EMQX_*") && *evidence < BY_SETTING)
        *evidence = strstr(name, "__") ? BY_SETTING : BY_VARIABLE;
}

static enum evidence evidence_of(struct compose *c, yaml_node_t *key, yaml_node_t *service)
{
    const char *image = text_of(c, member_find(c, service, "image")), *slash = strrchr(image, '/');
    yaml_node_t *environment = member_find(c, service, "environment"), *one;
    enum evidence evidence = BY_NOTHING;
    if (import_is_among(slash ? slash + 1 : image, "emqx emqx:* emqx@* emqx-enterprise* emqx-ee*"))
        return BY_IMAGE;
    if (*image && !strchr(image, '$') && !member_find(c, service, "build"))
        return BY_NOTHING;
    if (strstr(image, "emqx") || strcmp(text_of(c, key), "emqx") == 0)
        return BY_NAME;
    members_each(c, environment, on_name, &evidence);
    for (size_t n = 0; (one = element_at(c, environment, n)); n++)
        on_name(c, one, NULL, &evidence);
    return evidence;
}

static void on_candidate(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const enum evidence evidence = evidence_of(c, key, value);
    (void)ctx;
    if (evidence > c->evidence) {
        c->broker = value;
        c->evidence = evidence;
    }
    c->merges_n = 0;
}

static void on_service(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    bool *is_found = ctx;
    const char *name = text_of(c, key);
    if (value == c->broker && !*is_found) {
        *is_found = true;
        service_take(c, import_has_control(bytes_str(name)) ? NULL : name, value);
    } else if (evidence_of(c, key, value) == BY_IMAGE) {
        lines_leave_out(c, key, value, "only the first service with EMQX is imported");
        import_break(c->e->i, place_of(c, key),
                     "the service %s runs EMQX too, and would exchange no messages with Covey; "
                     "deploy/compose.yaml has a cluster",
                     name);
    } else {
        lines_leave_out(c, key, value, "it is not EMQX; nothing to do");
    }
    c->merges_n = 0;
}

static void on_section(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const char *name = text_of(c, key);
    if (strcmp(name, "services") == 0)
        members_each(c, value, on_service, ctx);
    else if (import_is_among(name, "x-*")) /* an extension counts where a service refers to it */
        import_leave_out(c->e->i, place_of(c, key), name, "it counts only where the service refers to it");
    else
        lines_leave_out(c, key, value, "it is about containers; see deploy/ for those of Covey");
}

/* False: the import has failed. Otherwise the caller deletes c->document. */
static bool document_load(struct compose *c, struct bytes text)
{
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return import_fail(c->e->i, (struct import_place){c->file, 0}, "there is no memory to read it");
    yaml_parser_set_input_string(&parser, text.p, text.n);
    const bool is_loaded = yaml_parser_load(&parser, &c->document);
    if (!is_loaded)
        import_fail(c->e->i, (struct import_place){c->file, (uint32_t)parser.problem_mark.line + 1},
                    "it is no YAML: %s", parser.problem ? parser.problem : "?");
    yaml_parser_delete(&parser);
    return is_loaded;
}

/* These tags remove what earlier files have set. */
static void merge_tags_refuse(struct compose *c)
{
    for (const yaml_node_t *node = c->document.nodes.start; node != c->document.nodes.top; node++)
        if (import_is_among((const char *)node->tag, "!reset !override"))
            import_fail(c->e->i, place_of(c, node),
                        "the importer does not merge %s; import the output of docker compose config",
                        (const char *)node->tag);
}

void emqx_compose_read(struct emqx *e, struct emqx_variables *to, const char *file, struct bytes text)
{
    struct compose c = {.e = e, .to = to, .file = file, .is_override = e->i->service.name != NULL};
    if (!document_load(&c, text))
        return;
    yaml_node_t *root = yaml_document_get_root_node(&c.document);
    bool is_found = member_find(&c, root, "environment") != NULL; /* a part of one service */
    yaml_node_t *services = member_find(&c, root, "services");
    if (c.is_override) {
        merge_tags_refuse(&c);
        c.broker = member_find(&c, services, e->i->service.name);
    } else {
        members_each(&c, services, on_candidate, NULL);
    }
    if (is_found)
        service_take(&c, NULL, root);
    else if ((is_found = member_find(&c, root, "emqxConfig") != NULL))
        chart_take(&c, root);
    else
        members_each(&c, root, on_section, &is_found);
    if (!is_found && !(c.is_override && (services || !root)))
        import_fail(e->i, (struct import_place){file, 0},
                    "is YAML, but no Compose file with a service of EMQX; give emqx.conf, or the EMQX_ "
                    "variables as lines NAME=VALUE");
    yaml_document_delete(&c.document);
}
