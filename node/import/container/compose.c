/* SPDX-License-Identifier: Apache-2.0 */
#include "node/import/container/compose.h"

#include "node/import/container/mounts.h"

#include <ctype.h>

enum { MERGES_MAX = 64 }; /* maps that "<<" brings in; aliases could repeat them without an end */

#define ABOUT_CONTAINERS "it is about containers; see deploy/ for those of Covey"

/* ---- names of files ------------------------------------------------------------------------------- */

/* Compose takes the first of each that exists. */
static const char default_names[] = "compose.yaml compose.yml docker-compose.yml docker-compose.yaml";
static const char override_names[] =
    "compose.override.yml compose.override.yaml docker-compose.override.yml docker-compose.override.yaml";

bool compose_is(const char *name, struct bytes text)
{
    return import_has_ending(name, ".yml") || import_has_ending(name, ".yaml") ||
           import_has_line(text, "services:");
}

static const char *first_in_folder(struct import *i, const char *folder, const char *names)
{
    const char *found = NULL;
    for (const char *p = names; !found && *(p += strspn(p, " ")); p += strcspn(p, " "))
        found = import_in_folder(i, folder, import_keep(i, p, strcspn(p, " ")));
    return found;
}

const char *compose_in_folder(struct import *i, const char *folder)
{
    return first_in_folder(i, folder, default_names);
}

bool compose_is_override(const char *name)
{
    return import_is_among(import_base_name(name), override_names);
}

const char *compose_override_find(struct import *i, const char *file)
{
    const char *name = import_base_name(file);
    const char *folder = name == file ? "." : import_keep(i, file, (size_t)(name - file));
    const char *found =
        import_is_among(name, default_names) ? first_in_folder(i, folder, override_names) : NULL;
    if (found)
        import_remind(i, (struct import_place){found, 0},
                      "this file is merged into %s, as Compose does; if you run Compose with -f, import the "
                      "output of docker compose -f FILE config",
                      file);
    return found;
}

const char *compose_command(struct import *i)
{
    return import_text(i, "docker compose -f %s", import_shell_word(i, i->service.place.file));
}

/* ---- nodes ---------------------------------------------------------------------------------------- */

static yaml_node_t *node_at(struct compose *c, int index)
{
    return yaml_document_get_node(&c->document, index);
}

struct import_place compose_place(const struct compose *c, const yaml_node_t *node)
{
    return (struct import_place){c->file, (uint32_t)node->start_mark.line + 1};
}

const char *compose_text(const struct compose *c, const yaml_node_t *node)
{
    bool is_scalar = node && node->type == YAML_SCALAR_NODE;
    return is_scalar ? import_keep(c->i, node->data.scalar.value, node->data.scalar.length) : "";
}

yaml_node_t *compose_element(struct compose *c, yaml_node_t *list, size_t n)
{
    if (!list || list->type != YAML_SEQUENCE_NODE)
        return n ? NULL : list;
    const yaml_node_item_t *first = list->data.sequence.items.start;
    return n < (size_t)(list->data.sequence.items.top - first) ? node_at(c, first[n]) : NULL;
}

const char *compose_words(struct compose *c, yaml_node_t *list)
{
    enum { WORDS_MAX = 200 };
    const char *words = "";
    yaml_node_t *one;
    for (size_t n = 0; n < WORDS_MAX && (one = compose_element(c, list, n)); n++)
        words = import_text(c->i, "%s %.4000s", words, compose_text(c, one));
    return words;
}

void compose_members_each(struct compose *c, yaml_node_t *map, compose_member_fn *fn, void *ctx)
{
    if (!map || map->type != YAML_MAPPING_NODE)
        return;
    const yaml_node_pair_t *first = map->data.mapping.pairs.start, *end = map->data.mapping.pairs.top;
    for (const yaml_node_pair_t *pair = first; pair < end; pair++) {
        size_t n = 0;
        while (strcmp(compose_text(c, node_at(c, pair->key)), "<<") == 0 &&
               compose_element(c, node_at(c, pair->value), n))
            n++;
        while (n-- && !c->i->failure) {
            if (++c->merges_n > MERGES_MAX)
                import_fail(c->i, compose_place(c, map), "too many maps are merged");
            else
                compose_members_each(c, compose_element(c, node_at(c, pair->value), n), fn, ctx);
        }
    }
    for (const yaml_node_pair_t *pair = first; pair < end && !c->i->failure; pair++)
        if (strcmp(compose_text(c, node_at(c, pair->key)), "<<") != 0)
            fn(c, node_at(c, pair->key), node_at(c, pair->value), ctx);
}

struct wanted {
    const char *name;
    yaml_node_t *value;
};

static void on_wanted(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    struct wanted *w = ctx;
    if (strcmp(compose_text(c, key), w->name) == 0)
        w->value = value;
}

yaml_node_t *compose_member(struct compose *c, yaml_node_t *map, const char *name)
{
    struct wanted w = {name, NULL};
    unsigned merges_n = c->merges_n;
    compose_members_each(c, map, on_wanted, &w);
    c->merges_n = merges_n;
    return w.value;
}

const char *compose_member_text(struct compose *c, yaml_node_t *map, const char *name)
{
    return compose_text(c, compose_member(c, map, name));
}

/* "$$" is a "$". */
const char *compose_unescape(struct import *i, const char *text, bool *is_unsure)
{
    char *value = import_keep(i, text, strlen(text)), *out = value;
    for (const char *p = text; *p; p++) {
        *is_unsure |= p[0] == '$' && (p[1] == '{' || p[1] == '_' || isalpha((uint8_t)p[1]));
        p += p[0] == '$' && p[1] == '$';
        *out++ = *p;
    }
    *out = 0;
    return value;
}

const char *compose_image_tag(const char *image)
{
    const char *colon = strchr(import_base_name(image), ':');
    return colon ? colon + 1 : "latest";
}

/* ---- volumes and ports ---------------------------------------------------------------------------- */

/* Only the long form says that "conf" is a path and no volume. */
static void mount_take(struct compose *c, const yaml_node_t *node, const char *source, const char *target,
                       bool is_path)
{
    struct import_mount m = {.at = compose_place(c, node), .target = target};
    bool is_unsure = false;
    if (import_is_among(source, "$PWD/* ${PWD}/*"))
        source = import_text(c->i, ".%s", strchr(source, '/'));
    source = compose_unescape(c->i, source, &is_unsure);
    if (*source && !is_unsure && import_is_among(source, ".* /* ~/*"))
        m.source = source;
    else if (*source && !is_unsure && is_path)
        m.source = import_text(c->i, "./%s", source);
    else if (*source && !is_unsure)
        m.volume = source;
    import_mount_add(c->i, m);
}

/* "SOURCE:TARGET[:MODE]", "TARGET", or a map. */
static void volumes_take(struct compose *c, yaml_node_t *volumes)
{
    yaml_node_t *one;
    for (size_t n = 0; !c->i->failure && (one = compose_element(c, volumes, n)); n++) {
        const char *text = compose_text(c, one), *colon = strstr(text, ":/"),
                   *target = colon ? colon + 1 : text;
        const bool is_part = compose_member(c, compose_member(c, one, "volume"), "subpath") != NULL;
        if (one->type == YAML_MAPPING_NODE)
            mount_take(c, one, is_part ? "" : compose_member_text(c, one, "source"),
                       compose_member_text(c, one, "target"),
                       strcmp(compose_member_text(c, one, "type"), "bind") == 0);
        else
            mount_take(c, one, import_keep(c->i, text, colon ? (size_t)(colon - text) : 0),
                       import_keep(c->i, target, strcspn(target, ":")), false);
    }
}

/* Each of a service's configs and secrets is a mounted file. folder: where it is by default. */
static void single_files_take(struct compose *c, yaml_node_t *service, const char *section,
                              const char *folder)
{
    yaml_node_t *list = compose_member(c, service, section), *one;
    for (size_t n = 0; !c->i->failure && (one = compose_element(c, list, n)); n++) {
        const char *name =
            compose_text(c, one->type == YAML_MAPPING_NODE ? compose_member(c, one, "source") : one);
        const char *target = compose_member_text(c, one, "target");
        yaml_node_t *definition = compose_member(c, compose_member(c, c->root, section), name);
        bool is_unsure = false;
        const char *text = compose_unescape(c->i, compose_member_text(c, definition, "content"), &is_unsure);
        if (target[0] != '/')
            target = import_text(c->i, "%s/%s", folder, *target ? target : name);
        if (*text && !is_unsure)
            import_mount_add(
                c->i, (struct import_mount){.at = compose_place(c, one), .text = text, .target = target});
        else
            mount_take(c, one, compose_member_text(c, definition, "file"), target, true);
    }
}

/* "[ADDRESS:][PORT:]TARGET[/tcp]", or a map. */
static void ports_take(struct compose *c, yaml_node_t *ports)
{
    enum { PORTS_MAX = 256 };
    yaml_node_t *one;
    for (size_t n = 0; n < PORTS_MAX && (one = compose_element(c, ports, n)); n++) {
        const char *text =
            compose_text(c, one->type == YAML_MAPPING_NODE ? compose_member(c, one, "target") : one);
        const char *target = strchr(text, ':') ? strrchr(text, ':') + 1 : text;
        c->i->service.ports = import_text(c->i, "%s %lu", c->i->service.ports ? c->i->service.ports : "",
                                          strtoul(target, NULL, 10));
    }
}

/* ---- services ------------------------------------------------------------------------------------- */

/* Names the lines of a member. A block ends where the next one begins. */
static void lines_leave_out(struct compose *c, const yaml_node_t *key, const yaml_node_t *value,
                            const char *why)
{
    struct import_place at = compose_place(c, key);
    bool is_block =
        (value->type == YAML_MAPPING_NODE && value->data.mapping.style == YAML_BLOCK_MAPPING_STYLE) ||
        (value->type == YAML_SEQUENCE_NODE && value->data.sequence.style == YAML_BLOCK_SEQUENCE_STYLE);
    const char *name = compose_text(c, key);
    size_t last = value->end_mark.line + (!is_block && value->end_mark.column);
    do
        import_leave_out(c->i, at, name, why);
    while (at.line++ < last);
}

static void on_service_member(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const char *name = compose_text(c, key);
    struct import_service *service = ctx;
    if (import_is_among(name, "image build environment env_file volumes configs healthcheck command "
                              "entrypoint user working_dir") &&
        !strstr(service->old_keys, name))
        service->old_keys = import_text(c->i, "%s, %s", service->old_keys, name);
    if (import_is_among(name, c->broker->converted_keys))
        return;
    if (import_is_among(name, c->broker->doubtful_keys))
        import_doubt(c->i, compose_place(c, key), name);
    lines_leave_out(c, key, value, ABOUT_CONTAINERS);
}

void compose_service_take(struct compose *c, const char *name, yaml_node_t *service)
{
    struct import_service *s = &c->i->service;
    const yaml_node_t *network = compose_member(c, service, "network_mode");
    if (c->is_override) {
        s->overrides = import_text(c->i, "%s, %s", s->overrides, c->file);
    } else {
        s->place = compose_place(c, service);
        s->name = name;
        s->old_keys = s->overrides = "";
    }
    s->is_built |= compose_member(c, service, "build") || compose_member(c, service, "volumes_from");
    volumes_take(c, compose_member(c, service, "volumes"));
    single_files_take(c, service, "configs", "");
    single_files_take(c, service, "secrets", "/run/secrets");
    ports_take(c, compose_member(c, service, "ports"));
    c->broker->take(c, service);
    compose_members_each(c, service, on_service_member, s);
    if (network)
        s->has_host_network = strcmp(compose_text(c, network), "host") == 0;
    if (!s->has_host_network)
        import_remind(c->i, s->place,
                      "if you run the result outside a container, every listener can be reached, not only "
                      "the published ports");
}

static void on_candidate(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const enum compose_evidence evidence = c->broker->evidence_of(c, compose_text(c, key), value);
    (void)ctx;
    if (evidence > c->evidence) {
        c->service = value;
        c->evidence = evidence;
    }
    c->merges_n = 0;
}

static void on_service(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    bool *is_found = ctx;
    const char *name = compose_text(c, key), *broker = c->broker->name;
    if (value == c->service && !*is_found) {
        *is_found = true;
        compose_service_take(c, import_has_control(bytes_str(name)) ? NULL : name, value);
    } else if (c->broker->evidence_of(c, name, value) == BY_IMAGE) {
        lines_leave_out(c, key, value,
                        import_text(c->i, "only the first service with %s is imported", broker));
        (c->broker->forms_clusters ? import_break : import_remind)(
            c->i, compose_place(c, key), "the service %s runs %s too, and %s", name, broker,
            c->broker->forms_clusters ? "would exchange no messages with Covey; remove it, and import again; "
                                        "deploy/compose.yaml has a cluster"
                                      : "stays as it is");
    } else {
        lines_leave_out(c, key, value, import_text(c->i, "it is not %s; nothing to do", broker));
    }
    c->merges_n = 0;
}

static void on_section(struct compose *c, yaml_node_t *key, yaml_node_t *value, void *ctx)
{
    const char *name = compose_text(c, key);
    if (strcmp(name, "services") == 0)
        compose_members_each(c, value, on_service, ctx);
    else if (import_is_among(name, "x-*")) /* an extension counts where a service refers to it */
        import_leave_out(c->i, compose_place(c, key), name, "it counts only where the service refers to it");
    else
        lines_leave_out(c, key, value, ABOUT_CONTAINERS);
}

bool compose_load(struct compose *c, struct bytes text)
{
    yaml_parser_t parser;
    if (!yaml_parser_initialize(&parser))
        return import_fail(c->i, (struct import_place){c->file, 0}, "there is no memory to read it");
    yaml_parser_set_input_string(&parser, text.p, text.n);
    const bool is_loaded = yaml_parser_load(&parser, &c->document);
    if (!is_loaded)
        import_fail(c->i, (struct import_place){c->file, (uint32_t)parser.problem_mark.line + 1},
                    "it is no YAML: %s", parser.problem ? parser.problem : "?");
    yaml_parser_delete(&parser);
    c->root = is_loaded ? yaml_document_get_root_node(&c->document) : NULL;
    c->is_override = c->i->service.name != NULL;
    return is_loaded;
}

/* These tags remove what earlier files have set. */
static void merge_tags_refuse(struct compose *c)
{
    for (const yaml_node_t *node = c->document.nodes.start; node != c->document.nodes.top; node++)
        if (import_is_among((const char *)node->tag, "!reset !override"))
            import_fail(c->i, compose_place(c, node),
                        "the importer does not merge %s; import the output of docker compose config",
                        (const char *)node->tag);
}

bool compose_services_take(struct compose *c)
{
    yaml_node_t *services = compose_member(c, c->root, "services");
    bool is_found = false;
    if (c->is_override) {
        merge_tags_refuse(c);
        c->service = compose_member(c, services, c->i->service.name);
    } else {
        compose_members_each(c, services, on_candidate, NULL);
    }
    compose_members_each(c, c->root, on_section, &is_found);
    return is_found || (c->is_override && (services || !c->root));
}
