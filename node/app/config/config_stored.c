/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_stored.h"

#include "node/admin/secrets/secret_binding.h"
#include "node/admin/secrets/setting_section.h"
#include "node/admin/settings/setting_file.h"
#include "node/admin/settings/setting_sort.h"
#include "node/app/config/config_section.h"

static bool key_begins(const char *key, const char *prefix)
{
    return strncmp(key, prefix, strlen(prefix)) == 0;
}

const char *config_key_read_only(const struct config_key *key)
{
    if (config_key_names_files(key) || key->flags & SETTING_TLS)
        return NAMES_FILES;
    if (!(key->flags & CONFIG_F_RELOAD))
        return "needs a restart: set it in the configuration file";
    if (key->flags & SETTING_OWN_API)
        return "has its own commands and pages";
    if (key->section && !(key->flags & SETTING_WHOLE))
        return "has a cluster setting for each member, such as bridges.NAME";
    if (key->flags & CONFIG_F_TREE && !(key->flags & (CONFIG_F_TEMPLATES | SETTING_WHOLE)))
        return "may load code or name files: set it in the configuration file";
    if (key->flags & SETTING_SWITCH)
        return "has its own switch: covey ctl devices switch";
    return NULL;
}

/* ---- applying ---- */

static void stored_set(struct config_build *b, const char *path, const char *text)
{
    const struct config_key *key = config_key_find(path);
    const struct config_item *item = config_build_item(b, path);
    const bool is_tried = config_build_tries(b, path);
    if (item && item->origin == CONFIG_FROM_CLUSTER)
        config_section_override(b, path, "a cluster setting of its own");
    else if (item && item->origin != CONFIG_FROM_DEFAULT && !is_tried)
        return;
    if (!key)
        config_build_unknown(b, CONFIG_FROM_CLUSTER, SETTING_ORIGIN, path);
    else if (config_key_read_only(key))
        config_report_add(b->report, CONFIG_ERROR, SETTING_ORIGIN, path, "%s", config_key_read_only(key));
    else if (!item && is_tried)
        config_report_add(b->report, CONFIG_ERROR, SETTING_ORIGIN, path, "this node has no such listener");
    else if (item && !text)
        config_report_add(b->report, CONFIG_ERROR, SETTING_ORIGIN, path, "its value is lost: set it again");
    else if (item)
        config_section_key_set(b, path, path, text);
}

/* A key that only a later release knows is skipped: this one behaves in the older way by itself. */
static void kept_defaults_apply(struct config_build *b)
{
    json_t *defaults = json_object_get(b->stored, SETTING_DEFAULTS), *value;
    const char *path;
    json_object_foreach (defaults, path, value) {
        const struct config_item *item = config_build_item(b, path);
        if (item && item->origin == CONFIG_FROM_DEFAULT && json_is_string(value) &&
            !config_key_read_only(item->key))
            config_build_set(b, CONFIG_FROM_DEFAULT, item->where, path, json_string_value(value));
    }
}

void config_stored_apply(struct config_build *b)
{
    const char *path;
    json_t *value;
    if (b->source->files == CONFIG_ERRORS_IGNORED)
        return;
    b->stored =
        b->source->stored ? json_deep_copy(b->source->stored) : setting_file_read(b->conf->node.data_dir);
    b->is_stored_damaged = !b->stored;
    if (!b->stored)
        config_report_add(b->report, CONFIG_ERROR, SETTING_ORIGIN, SETTING_FILE, "cannot be read");
    config_sections_apply(b);
    json_object_foreach (b->stored, path, value)
        if (setting_section_kind(path) == SECTION_NONE && !setting_key_is_reserved(path))
            stored_set(b, path, json_string_value(value));
    config_members_apply(b);
    kept_defaults_apply(b);
}

static bool may_be_incomplete(const struct config_build *b, const char *id)
{
    const char *dir = b->conf->node.data_dir;
    if (b->source->running)
        return json_object_get(b->source->running->incomplete_listeners, id) != NULL;
    return b->source->is_restore || settings_are_awaited(dir) ||
           (b->source->may_be_new_member && b->conf->cluster.enable && !store_lmdb_exists(dir));
}

void config_stored_need(struct config_build *b, const struct config_item *item, const char *message)
{
    struct config *conf = b->conf;
    struct config_listener *l = &conf->listeners[item->listener];
    const bool is_of_cluster =
        item->origin == CONFIG_FROM_CLUSTER || (l->is_stored && item->origin == CONFIG_FROM_DEFAULT);
    if (is_of_cluster || !may_be_incomplete(b, l->id)) {
        config_build_note(b, CONFIG_ERROR, item, message);
        return;
    }
    config_build_note(b, CONFIG_WARNING, item,
                      config_arena_printf(b->report->arena,
                                          "%s; the listener stays closed until the file or a cluster setting "
                                          "corrects that",
                                          message));
    if (!conf->incomplete_listeners)
        conf->incomplete_listeners = json_object();
    json_put(conf->incomplete_listeners, l->id, json_sprintf("%s: %s", item->path, message));
    l->is_incomplete = true;
}

static bool maps_differ(const json_t *a, const json_t *b)
{
    return a != b && !json_equal(a, b);
}

bool config_stored_differ(const struct config *before, const struct config *after)
{
    for (size_t i = 0; i < after->items_n; i++) {
        const struct config_item *item = &after->items[i], *old = config_item_match(before, after, item);
        if (old && ((old->origin == CONFIG_FROM_CLUSTER) != (item->origin == CONFIG_FROM_CLUSTER) ||
                    old->is_dynamic != item->is_dynamic))
            return true;
    }
    return config_tenants_differ(before, after) ||
           maps_differ(before->incomplete_listeners, after->incomplete_listeners) ||
           maps_differ(before->setting_faults, after->setting_faults) ||
           maps_differ(before->setting_overrides, after->setting_overrides);
}

/* ---- leaving out what fails ---- */

/* Returns the first error of a load with these values, or NULL. */
static json_t *values_try(const void *whole_source, json_t *values)
{
    struct config_source source = *(const struct config_source *)whole_source;
    struct config_report report;
    json_t *fault = NULL;
    config_report_init(&report);
    source.stored = values;
    source.is_all_or_nothing = true;
    config_free(config_load(&source, &report));
    for (const struct config_note *n = report.notes; !fault && n < report.notes + report.n; n++)
        if (n->severity == CONFIG_ERROR)
            fault = json_of_str(config_arena_printf(report.arena, "%s: %s", n->path, n->message));
    config_report_fini(&report);
    return fault;
}

static bool is_of_listener(const char *path, const struct config_listener *l, struct config_arena *arena)
{
    return key_begins(
        config_arena_printf(arena, "%s.", path),
        config_arena_printf(arena, "listeners.%s.%s.", config_listener_kind_name(l->kind), l->name));
}

/* A setting without a row may be a section, or a key of a later release. It gets the flags that all rows with
 * the same first part share. */
static uint32_t setting_flags(const char *path)
{
    const struct config_key *key = config_key_find(path);
    const size_t n = strcspn(path, ".");
    uint32_t shared = UINT32_MAX;
    if (strcmp(path, SETTING_FILE) == 0)
        return SETTING_ACCESS | SETTING_DENIES_IF_FAILED;
    if (key)
        return config_key_is_named(key) ? 0 : key->flags;
    for (key = config_keys(); key < config_keys() + config_keys_n(); key++)
        if (strcspn(key->path, ".") == n && strncmp(key->path, path, n) == 0)
            shared &= key->flags;
    return shared == UINT32_MAX ? 0 : shared;
}

bool config_setting_controls_access(const char *key)
{
    const struct setting_section *section = setting_member_section(key);
    return setting_flags(key) & SETTING_ACCESS && !(section && section->fail_closed);
}

/* Returns true if the setting belongs to a section that closes by itself. */
static bool section_close(struct config *conf, const char *path)
{
    for (const struct config_section *s = conf->sections; s->of; s++) {
        if (!s->of->fail_closed || !bytes_eq(bytes_of(path, strcspn(path, ".")), bytes_str(s->of->key)))
            continue;
        if (s->parsed)
            s->of->fail_closed(s->parsed);
        return true;
    }
    return false;
}

/* The leader of a partition authorizes the clients of other nodes too, so closed listeners are not enough. */
static void access_close(struct config *conf, const char *path)
{
    const uint32_t flags = section_close(conf, path) ? 0 : setting_flags(path);
    for (struct config_listener *l = conf->listeners; l < conf->listeners + conf->listeners_n; l++) {
        if (!(flags & SETTING_ACCESS) && !is_of_listener(path, l, conf->arena))
            continue;
        l->vet.n = 0;
        l->allow_anonymous = false;
    }
    if (flags & SETTING_DENIES_IF_FAILED)
        conf->authorization.denies_all = true;
}

struct config *config_stored_salvage(const struct config_source *source, const json_t *values,
                                     struct config_report *report)
{
    struct config_source some = *source;
    json_t *taken = json_object(), *faults = json_object(), *fault;
    const char *path;
    if (json_object_get(values, SETTING_BOUND))
        json_put(taken, SETTING_BOUND, json_incref(json_object_get(values, SETTING_BOUND)));
    if (values)
        settings_sort_out(values, values_try, source, taken, faults);
    else
        json_put(faults, SETTING_FILE, json_of_str(SETTING_FILE ": cannot be read"));
    some.stored = taken;
    some.is_all_or_nothing = true;
    struct config *conf = config_load(&some, report);
    json_decref(taken);
    if (!conf) {
        json_decref(faults);
        return NULL;
    }
    conf->setting_faults = faults;
    json_object_foreach (faults, path, fault) {
        config_report_add(report, CONFIG_WARNING, SETTING_ORIGIN, path, "is left out: %s",
                          json_string_value(fault));
        access_close(conf, path);
    }
    return conf;
}
