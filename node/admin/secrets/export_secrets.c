/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/secrets/export_secrets.h"

#include "node/admin/secrets/redact.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/admin/secrets/setting_section.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <stdlib.h>

enum {
    SALT_N = crypto_pwhash_SALTBYTES,
    NONCE_N = crypto_secretbox_NONCEBYTES,
    HEAD_N = SALT_N + NONCE_N,
    BOX_N = crypto_secretbox_MACBYTES,
    BASE64 = sodium_base64_VARIANT_ORIGINAL,
};
static const char sealed[] = SEALED_PREFIX;

/* ---- keys ----------------------------------------------------------------------------------------- */

bool export_secrets_load(struct export_secrets *s, const char *file, struct file_fault *fault)
{
    return secret_judge(file, fault) && secret_load(&s->passphrases, file, NULL, NULL) == OK;
}

void export_secrets_fini(struct export_secrets *s)
{
    text_fini(&s->lacking);
    sodium_memzero(s, sizeof *s);
}

/* Derives a key from each passphrase. Argon2id takes about 0.1 s per passphrase. */
static void keys_make(struct export_secrets *s)
{
    for (uint32_t i = 0; i < s->passphrases.n; i++)
        CHECK(crypto_pwhash(s->keys[i], sizeof s->keys[i], (const char *)s->passphrases.keys[i].link,
                            SECRET_KEY_N, s->salt, crypto_pwhash_OPSLIMIT_INTERACTIVE,
                            crypto_pwhash_MEMLIMIT_INTERACTIVE, crypto_pwhash_ALG_ARGON2ID13) == 0);
    s->has_salt = true;
}

/* ---- writing -------------------------------------------------------------------------------------- */

static json_t *seal(void *ctx, const char *secret)
{
    struct export_secrets *s = ctx;
    size_t n = strlen(secret), all_n = HEAD_N + BOX_N + n;
    if (!s->passphrases.n) {
        s->lost++;
        return json_of_str(MASK);
    }
    if (!s->has_salt) {
        randombytes_buf(s->salt, sizeof s->salt);
        keys_make(s);
    }
    uint8_t *all = mem_alloc(all_n);
    memcpy(all, s->salt, SALT_N);
    randombytes_buf(all + SALT_N, NONCE_N);
    crypto_secretbox_easy(all + HEAD_N, (const uint8_t *)secret, n, all + SALT_N, s->keys[0]);
    size_t text_n = sodium_base64_ENCODED_LEN(all_n, BASE64);
    char *text = mem_alloc(sizeof sealed + text_n);
    memcpy(text, sealed, sizeof sealed);
    sodium_bin2base64(text + sizeof sealed - 1, text_n, all, all_n, BASE64);
    json_t *made = json_of_str(text);
    free(text);
    free(all);
    return made;
}

static void record_put(struct text *out, json_t *record)
{
    size_t n;
    char *text = json_text(record, &n);
    text_append(out, bytes_of(text, n));
    free(text);
    json_decref(record);
}

bool export_has_secret(const json_t *record)
{
    struct export_secrets without_passphrase = {0};
    json_decref(secrets_map(record, SECRETS_IN_EXPORT, seal, &without_passphrase));
    return without_passphrase.lost != 0;
}

void export_secrets_seal(struct export_secrets *s, struct bytes record, struct text *out)
{
    json_t *o = json_loadb((const char *)record.p, record.n, 0, NULL);
    record_put(out, secrets_map(o, SECRETS_IN_EXPORT, seal, s));
    json_decref(o);
}

/* ---- reading -------------------------------------------------------------------------------------- */

/* Returns the decrypted secret, or NULL if no passphrase opens the box. */
static json_t *box_open(const struct export_secrets *s, const uint8_t *all, size_t all_n)
{
    size_t n = all_n - HEAD_N - BOX_N;
    uint8_t *secret = mem_zalloc(n + 1);
    json_t *found = NULL;
    for (uint32_t i = 0; !found && i < s->passphrases.n; i++)
        if (crypto_secretbox_open_easy(secret, all + HEAD_N, all_n - HEAD_N, all + SALT_N, s->keys[i]) == 0)
            found = json_of_str((const char *)secret);
    sodium_memzero(secret, n);
    free(secret);
    return found;
}

static json_t *unseal(void *ctx, const char *text)
{
    struct export_secrets *s = ctx;
    size_t text_n = strlen(text), n;
    if (strcmp(text, MASK) == 0) {
        s->lost++;
        return NULL;
    }
    if (strncmp(text, sealed, sizeof sealed - 1) != 0) /* older versions exported plain text */
        return json_of_str(text);
    s->has_sealed = true;
    if (s->skips_sealed)
        return json_of_str(text);
    uint8_t *all = mem_alloc(text_n);
    json_t *secret = NULL;
    bool is_box = sodium_base642bin(all, text_n, text + sizeof sealed - 1, text_n - sizeof sealed + 1, NULL,
                                    &n, NULL, BASE64) == 0 &&
                  n >= HEAD_N + BOX_N;
    if (is_box && !s->has_salt) {
        memcpy(s->salt, all, SALT_N);
        keys_make(s);
    }
    if (is_box && memcmp(s->salt, all, SALT_N) == 0)
        secret = box_open(s, all, n);
    s->has_wrong_passphrase |= !secret;
    free(all);
    return secret;
}

static const json_t *path_of(const json_t *action)
{
    return json_object_get(json_object_get(action, "parameters"), "path");
}

/* The state of a cluster setting has its fields in a text. */
static bool has_other_address(const json_t *record, const json_t *before)
{
    json_t *whole = unredact(record, before);
    json_t *section = setting_section_masked(whole), *old = setting_section_masked(before);
    const bool has_moved = section ? binding_has_moved(old, section) : binding_has_moved(before, whole);
    json_decref(old);
    json_decref(section);
    json_decref(whole);
    return has_moved;
}

bool export_secrets_unseal(struct export_secrets *s, struct bytes record, const json_t *before,
                           struct text *out)
{
    json_t *o = json_loadb((const char *)record.p, record.n, 0, NULL);
    json_t *whole = unredact(o, has_other_address(o, before) ? NULL : before);
    const uint32_t lost_before = s->lost;
    json_t *opened = secrets_map(whole, SECRETS_IN_EXPORT, unseal, s);
    /* Without its path, an action would send its messages to the wrong place. */
    if ((path_of(whole) && !path_of(opened)) || (s->disables && s->lost > lost_before))
        json_put(opened, "enable", json_false());
    record_put(out, opened);
    json_decref(whole);
    json_decref(o);
    return !s->has_wrong_passphrase;
}

/* ---- reports -------------------------------------------------------------------------------------- */

/* The secrets of a cluster setting are one value, so their number is not known. */
static void lost_secrets_put(const struct export_secrets *s, struct text *out)
{
    if (s->has_lost_setting)
        text_add(out, "passwords and private keys");
    else
        text_printf(out, "%u passwords of connectors and actions", s->lost);
}

void export_secrets_report_left_out(const struct export_secrets *s, const char *command, struct text *out)
{
    if (!s->lost)
        return;
    text_add(out, "Left out: ");
    lost_secrets_put(s, out);
    text_printf(out, ". A file with a passphrase takes them along: %s <file> <passphrase file>\n", command);
}

void export_secrets_report_lacking(const struct export_secrets *s, struct text *out)
{
    if (!s->lost)
        return;
    text_add(out, "Lacking: ");
    lost_secrets_put(s, out);
    text_printf(out, ", which are not in the file: enter them in the dashboard%s\n",
                !s->disables          ? ""
                : s->has_lost_setting ? ", and switch connectors and actions on again"
                                      : ", and switch these on again");
    text_append(out, bytes_of(s->lacking.p, s->lacking.n));
}
