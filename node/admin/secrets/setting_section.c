/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/secrets/setting_section.h"

#include "node/admin/module.h"
#include "node/admin/secrets/redact.h"
#include "node/admin/secrets/secret_binding.h"
#include "proto/base/check.h"

#include <stdlib.h>

enum { SECTION_NAME_MAX = 64, SECTION_PATH_MAX = 256 };

bool setting_is_member_of(const char *key, const char *parent)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
    if (!bytes_starts(bytes_str(key), bytes_str(parent)) || key[strlen(parent)] != '.')
        return false;
    const char *name = key + strlen(parent) + 1;
    const size_t n = strspn(name, letters);
    return n && n <= SECTION_NAME_MAX && !name[n];
}

const struct setting_section *setting_member_section(const char *key)
{
    sections_each (s)
        if (setting_is_member_of(key, s->key))
            return s;
    return NULL;
}

enum section_kind setting_section_kind(const char *key)
{
    static const char *const listeners[] = {"listeners.tcp", "listeners.ssl", "listeners.ws",
                                            "listeners.wss"};
    static const char *const logins[] = {"authentication.jwt", "authentication.http", "authorization.http"};
    for (size_t i = 0; i < array_len(listeners); i++)
        if (setting_is_member_of(key, listeners[i]))
            return SECTION_LISTENER;
    for (size_t i = 0; i < array_len(logins); i++)
        if (strcmp(key, logins[i]) == 0)
            return SECTION_LOGIN;
    return setting_member_section(key) ? SECTION_MEMBER : SECTION_NONE;
}

size_t setting_section_length(const char *key)
{
    const size_t n = strcspn(key, ".");
    return key[n] ? n + 1 + strcspn(key + n + 1, ".") : n;
}

bool setting_has_private_key(const json_t *value)
{
    return json_is_string(value) && strstr(json_string_value(value), "PRIVATE KEY-----");
}

/* Replaces each value of a section, in place, with what `fn` returns. */
struct section_walk {
    json_t *(*fn)(struct section_walk *w, const char *path, json_t *value);
    json_t *secrets;
    const char *key;
    bool (*is_secret)(const char *path);
    char missing[SECTION_PATH_MAX];
};

/* No key has a path that is too long for the buffer, so a map below one is left to the check. */
static void section_walk(struct section_walk *w, json_t *map, const char *parent)
{
    const char *name;
    json_t *value;
    json_object_foreach (map, name, value) {
        char path[SECTION_PATH_MAX];
        if (snprintf(path, sizeof path, "%s%s%s", parent, *parent ? "." : "", name) >= (int)sizeof path)
            continue;
        if (json_is_object(value))
            section_walk(w, value, *path ? path : ".");
        else
            json_put(map, name, w->fn(w, path, value));
    }
}

static json_t *secret_insert(struct section_walk *w, const char *path, json_t *value)
{
    json_t *secret = json_object_get(w->secrets, path);
    if (!json_is_string(value) || strcmp(json_string_value(value), MASK) != 0)
        return json_incref(value);
    if (!secret)
        snprintf(w->missing, sizeof w->missing, "%s", path);
    return json_incref(secret ? secret : value);
}

static json_t *secret_extract(struct section_walk *w, const char *path, json_t *value)
{
    char whole[2 * SECTION_PATH_MAX];
    snprintf(whole, sizeof whole, "%s.%s", w->key, path);
    if ((json_is_string(value) && !json_string_length(value)) ||
        !(w->is_secret(whole) || setting_has_private_key(value)))
        return json_incref(value);
    json_put(w->secrets, path, json_incref(value));
    return json_of_str(MASK);
}

static json_t *member_parse(const json_t *state, const char *name)
{
    json_t *parsed = json_str(state, name) ? json_loads(json_str(state, name), 0, NULL) : NULL;
    if (json_is_object(parsed))
        return parsed;
    json_decref(parsed);
    return NULL;
}

/* Takes the value. */
static void member_put(json_t *state, const char *name, json_t *value)
{
    size_t n;
    char *text = json_text(value, &n);
    json_put(state, name, json_of_bytes(bytes_of(text, n)));
    free(text);
    json_decref(value);
}

/* Takes the section, and returns it with the secrets of the state, or NULL. */
static json_t *secrets_insert(json_t *section, const json_t *state, struct text *why)
{
    struct section_walk w = {.fn = secret_insert, .secrets = member_parse(state, "secret")};
    section_walk(&w, section, "");
    json_decref(w.secrets);
    if (!*w.missing)
        return section;
    if (why)
        text_printf(why, "%s: has no stored secret to keep; enter it again", w.missing);
    json_decref(section);
    return NULL;
}

static bool kept_secrets_check(const char *key, const json_t *state, const json_t *request,
                               const json_t *after, struct text *why)
{
    const struct setting_section *s = setting_member_section(key);
    const struct schema schema = s ? s->schema() : (struct schema){0};
    json_t *before = setting_section_whole(state);
    const bool is_good =
        binding_check(key, s && s->flags & SETTING_SECRETS ? &schema : NULL, before, request, after, why);
    json_decref(before);
    return is_good;
}

json_t *setting_section_state(const char *key, const json_t *section, const json_t *before,
                              bool (*is_secret)(const char *path), struct text *why)
{
    json_t *whole = secrets_insert(json_deep_copy(section), before, why);
    if (!whole || (before && !kept_secrets_check(key, before, section, whole, why))) {
        json_decref(whole);
        return NULL;
    }
    struct section_walk w = {
        .fn = secret_extract, .secrets = json_object(), .key = key, .is_secret = is_secret};
    json_t *state = json_object();
    section_walk(&w, whole, "");
    member_put(state, "section", whole);
    if (json_object_size(w.secrets))
        member_put(state, "secret", json_incref(w.secrets));
    json_decref(w.secrets);
    return state;
}

json_t *setting_section_masked(const json_t *state)
{
    return member_parse(state, "section");
}

json_t *setting_section_whole(const json_t *state)
{
    return secrets_insert(setting_section_masked(state), state, NULL);
}
