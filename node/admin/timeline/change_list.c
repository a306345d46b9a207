/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/timeline/change_list.h"

#include "node/admin/secrets/json_diff.h"
#include "node/admin/secrets/redact.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/admin/secrets/setting_section.h"

#include <stdio.h>
#include <stdlib.h>

#define HIDDEN_VALUE "(hidden)"

enum { LOG_PART_MAX = 300 }; /* of an escaped value, so that a key and two values fit into a line */

/* ---- hiding secrets ---- */

/* An @ behind the host may be that of a password with a slash in it. */
static json_t *url_shown(const char *url)
{
    const size_t scheme_n = strcspn(url, ":/?#@");
    if (strncmp(url + scheme_n, "://", 3) != 0)
        return json_of_str(HIDDEN_VALUE);
    const char *host = url + scheme_n + 3, *end = host + strcspn(host, "/?#"), *at = strrchr(host, '@');
    if (at && at > end)
        return json_of_str(HIDDEN_VALUE);
    host = at ? at + 1 : host;
    return json_sprintf("%.*s://%s%.*s%s", (int)scheme_n, url, at ? HIDDEN_VALUE "@" : "", (int)(end - host),
                        host, *end && strcmp(end, "/") != 0 ? "/" HIDDEN_VALUE : end);
}

static bool viewer_may_see(const char *path, const json_t *value, const char *text)
{
    const char *header = strstr(path, ".headers."), *dot = strrchr(path, '.');
    if (header)
        return !field_is_secret("headers", header + strlen(".headers."), text, SECRETS_POSSIBLE);
    return !binding_is_url(path) && !json_is_object(value) &&
           (json_is_boolean(value) || !field_is_secret("", dot ? dot + 1 : path, text, SECRETS_POSSIBLE));
}

static json_t *value_shown(const char *path, const json_t *value, bool (*is_secret)(const char *path))
{
    if (!value)
        return json_of_str("(not there)");
    char *dumped = json_is_string(value) ? NULL : json_dumps(value, JSON_COMPACT | JSON_ENCODE_ANY);
    const char *text = dumped ? dumped : json_string_value(value);
    json_t *shown;
    if (setting_has_private_key(value))
        shown = json_of_str(HIDDEN_VALUE);
    else if (*text && (is_secret ? is_secret(path) : !viewer_may_see(path, value, text)))
        shown = binding_is_url(path) ? url_shown(text) : json_of_str(HIDDEN_VALUE);
    else
        shown = json_of_str(strstr(text, "-----BEGIN ") && strstr(text, "-----END ") ? "(PEM text)" : text);
    free(dumped);
    return shown;
}

void change_list_add(json_t *list, const char *key, const json_t *before, const json_t *after,
                     bool (*is_secret)(const char *path))
{
    json_t *diff = json_diff(key, before, after);
    for (size_t i = 0; i < json_array_size(diff); i++) {
        const struct json_diff_field f = json_diff_at(diff, i);
        json_push(list,
                  json_pack("{ss so so}", "key", f.path, "before", value_shown(f.path, f.before, is_secret),
                            "after", value_shown(f.path, f.after, is_secret)));
    }
    json_decref(diff);
}

/* ---- writing ---- */

void change_list_write(struct text *out, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *change = json_array_get(list, i);
        text_printf(out, "%s%s: %s -> %s", i ? "; " : "", json_str(change, "key"), json_str(change, "before"),
                    json_str(change, "after"));
    }
    text_printf(out, "%c", 0);
}

/* Moves whole characters from `rest` to `out`, escaped. */
static void part_take(struct text *out, struct bytes *rest)
{
    out->n = 0;
    while (rest->n && out->n < LOG_PART_MAX) {
        uint32_t n = 1;
        while (n < rest->n && (rest->p[n] & 0xc0) == 0x80)
            n++;
        text_escaped(out, bytes_of(rest->p, n), "");
        *rest = bytes_of(rest->p + n, rest->n - n);
    }
    text_printf(out, "%c", 0);
}

void change_list_log(struct log_sink *log, const char *area, const json_t *list)
{
    struct text old = {0}, now = {0};
    for (size_t i = 0; log && i < json_array_size(list); i++) {
        const json_t *change = json_array_get(list, i);
        struct bytes before = json_bytes(change, "before"), after = json_bytes(change, "after");
        char key[LOG_ESCAPED_MAX], part[24] = "";
        log_escape(key, json_bytes(change, "key"));
        for (unsigned n = 1; n == 1 || before.n || after.n; n++) {
            part_take(&old, &before);
            part_take(&now, &after);
            if (n > 1)
                snprintf(part, sizeof part, " part=%u", n);
            log_line(log, LOG_NOTICE, "%s changed key=%s%s before=\"%s\" after=\"%s\"", area, key, part,
                     old.p, now.p);
        }
    }
    text_fini(&old);
    text_fini(&now);
}
