/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/ctl_rows.h"

#include "node/admin/kit/text.h"
#include "node/app/cli/ctl.h"
#include "node/app/config/config.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

static void line_take(struct ctl_rows *r, struct bytes line)
{
    json_t *value = json_loadb((const char *)line.p, line.n, JSON_ALLOW_NUL, NULL);
    if (!value) {
        json_push(r->notes, json_of_bytes(line));
    } else if (json_object_size(value) == 2 && json_str(value, "node") && json_str(value, "error")) {
        json_push(r->missing, json_of_str(json_str(value, "node")));
        json_decref(value);
    } else {
        json_push(r->values, value);
    }
}

bool ctl_rows_ask(struct ctl_rows *out, const struct config *conf, json_t *words)
{
    const size_t n = json_array_size(words);
    const char **v = mem_alloc(n * sizeof *v);
    char *text = NULL;
    size_t size = 0;
    FILE *answer = open_memstream(&text, &size);
    CHECK(answer);
    *out = (struct ctl_rows){.values = json_array(), .missing = json_array(), .notes = json_array()};
    for (size_t i = 0; i < n; i++)
        v[i] = json_string_value(json_array_get(words, i));
    out->error = ctl_call(conf->node.ctl_socket, v, n, CTL_SILENCE_MAX_MS, answer, &out->status);
    CHECK(fclose(answer) == 0);
    for (size_t at = 0, line_n; at < size; at += line_n + 1) {
        line_n = strcspn(text + at, "\n");
        line_take(out, bytes_of(text + at, line_n));
    }
    free(text);
    free(v);
    json_decref(words);
    return out->error == OK && out->status == 0;
}

void ctl_rows_notes_print(const struct ctl_rows *answer)
{
    const char *message = answer->status ? json_str(json_array_get(answer->values, 0), "message") : NULL;
    if (message)
        fprintf(stderr, "%s\n", message);
    for (size_t i = 0; i < json_array_size(answer->notes); i++)
        fprintf(stderr, "%s\n", json_string_value(json_array_get(answer->notes, i)));
}

void ctl_rows_fini(struct ctl_rows *r)
{
    json_decref(r->values);
    json_decref(r->missing);
    json_decref(r->notes);
}

json_t *ctl_api_get(const struct config *conf, const char *path)
{
    struct ctl_rows answer;
    const bool is_good = ctl_rows_ask(&answer, conf, json_pack("[ss]", "api", path));
    json_t *value = is_good ? json_incref(json_array_get(answer.values, 0)) : NULL;
    ctl_rows_fini(&answer);
    return value;
}
