/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/cli/cli_dead_letter.h"

#include "node/admin/command/arguments.h"
#include "node/admin/kit/json_base64.h"
#include "node/admin/kit/route.h"
#include "node/admin/kit/text.h"
#include "node/app/cli/cli_command.h"
#include "node/app/cli/ctl_rows.h"
#include "node/app/cli/table.h"
#include "node/app/cli/terminal.h"
#include "proto/topic/utf8.h"

#include <sodium.h>
#include <stdlib.h>

enum { HEX_LINE_BYTES = 16 };

/* Returns the letter with its payload from the offset on. NULL: stderr says why not. */
static json_t *letter_piece_ask(const struct config *conf, const struct arguments *args, size_t offset)
{
    struct ctl_rows answer;
    char *path = api_path_fill("/shared_groups/{}/dead_letters", args->values[0]);
    json_t *piece = NULL;
    if (ctl_rows_ask(&answer, conf,
                     json_pack("[soo]", "api", json_sprintf("%s/%s", path, args->values[1]),
                               json_sprintf("offset=%zu", offset))))
        piece = json_incref(json_array_get(answer.values, 0));
    else if (answer.error)
        cli_ctl_fail(conf, answer.error);
    else
        ctl_rows_notes_print(&answer);
    for (size_t i = 0; !piece && i < json_array_size(answer.missing); i++)
        fprintf(stderr, "No answer from %s.\n", json_string_value(json_array_get(answer.missing, i)));
    ctl_rows_fini(&answer);
    free(path);
    return piece;
}

/* Returns whether the piece had any bytes. */
static bool letter_piece_decode(struct text *payload, const json_t *piece)
{
    const struct bytes base64 = json_bytes(piece, "payload");
    size_t n = 0;
    if (!base64.n ||
        sodium_base642bin((uint8_t *)text_room(payload, base64.n), base64.n, (const char *)base64.p, base64.n,
                          NULL, &n, NULL, sodium_base64_VARIANT_ORIGINAL) != 0)
        return false;
    payload->n += n;
    return n > 0;
}

/* Returns the letter, and its whole payload. NULL: stderr says why not. */
static json_t *letter_read(const struct config *conf, const struct arguments *args, struct text *payload)
{
    for (json_t *piece; (piece = letter_piece_ask(conf, args, payload->n));) {
        const bool has_grown = letter_piece_decode(payload, piece);
        if ((int64_t)payload->n == json_int(piece, "payload_size", -1))
            return piece;
        json_decref(piece);
        if (!has_grown) {
            cli_ctl_fail(conf, ERR_IO);
            break;
        }
    }
    return NULL;
}

static void payload_lines_put(struct text *out, struct bytes payload)
{
    for (size_t at = 0, n; at < payload.n; at += n + 1) {
        const uint8_t *end = memchr(payload.p + at, '\n', payload.n - at);
        n = (end ? (size_t)(end - payload.p) : payload.n) - at;
        text_shown(out, bytes_of(payload.p + at, n));
        text_add(out, "\n");
    }
}

static void payload_hex_put(struct text *out, struct bytes payload)
{
    for (size_t at = 0; at < payload.n; at += HEX_LINE_BYTES) {
        text_printf(out, "%08zx ", at);
        for (size_t i = at; i < payload.n && i < at + HEX_LINE_BYTES; i++)
            text_printf(out, " %02x", payload.p[i]);
        text_add(out, "\n");
    }
}

static void letter_fields_print(json_t *letter)
{
    json_t *properties = json_object_get(letter, "properties"), *value;
    json_t *fields = json_pack("[sssssssss]", "id", "topic", "reason", "failed_at", "worker", "attempts",
                               "qos", "retain", "payload_size");
    const char *name;
    json_object_foreach (properties, name, value)
        json_push(fields, json_of_str(name));
    json_object_update_missing(letter, properties);
    table_fields_print(fields, letter, stdout);
    json_decref(fields);
}

static void letter_print(json_t *letter, struct bytes payload, bool is_json)
{
    struct text out = {0};
    if (!is_json && terminal_is_output()) {
        letter_fields_print(letter);
        text_add(&out, "\n");
        if (utf8_is_valid(payload))
            payload_lines_put(&out, payload);
        else
            payload_hex_put(&out, payload);
    } else {
        if (payload.n)
            json_put(letter, "payload", json_of_base64(payload));
        json_line_put(&out, json_incref(letter));
    }
    fwrite(out.p, 1, out.n, stdout);
    text_fini(&out);
}

bool cli_dead_letter_run(const struct config *conf, const struct arguments *args, int *status)
{
    const bool is_json = arguments_option(args, "--json") != NULL;
    const char *id = args->values[1];
    if (!*id || id[strspn(id, "0123456789")])
        return false;
    struct text payload = {0};
    json_t *letter = letter_read(conf, args, &payload);
    *status = !letter;
    if (letter)
        letter_print(letter, bytes_of(payload.p, payload.n), is_json);
    json_decref(letter);
    text_fini(&payload);
    return true;
}
