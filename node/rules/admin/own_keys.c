/* SPDX-License-Identifier: Apache-2.0 */
#include "node/rules/admin/own_keys.h"

#include "node/admin/env.h"
#include "node/admin/secrets/json_diff.h"
#include "node/admin/secrets/secret_binding.h"
#include "node/file/filetext.h"
#include "node/outbound/pem_text.h"

#include <fnmatch.h>
#include <limits.h>
#include <linux/magic.h>
#include <openssl/err.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/vfs.h>

enum { KEY_FILE_BYTES_MAX = 4 << 20 };

/* ---- where the keys are ---- */

static void key_place_add(json_t *list, const char *path, const char *value)
{
    if (!value || !*value)
        return;
    if (fnmatch("*.keyfile", path, 0) == 0 || fnmatch("*.certfile", path, 0) == 0)
        json_push(list, json_pack("{so}", "file", json_string_nocheck(value)));
    else if (fnmatch("*.ssl*.key", path, 0) == 0)
        json_push(list, json_pack("{so}", "text", json_string_nocheck(value)));
}

json_t *own_keys_list(const struct admin_setting *settings, size_t n)
{
    json_t *list = json_array();
    for (size_t i = 0; i < n; i++) {
        const struct admin_setting *m = &settings[i];
        key_place_add(list, m->key, m->text);
        json_t *tree = m->text && *m->text == '{' ? json_loads(m->text, 0, NULL) : NULL;
        json_t *fields = tree ? json_diff("", NULL, tree) : NULL;
        for (size_t k = 0; k < json_array_size(fields); k++) {
            const struct json_diff_field f = json_diff_at(fields, k);
            key_place_add(list, f.path, json_string_value(f.after));
        }
        json_decref(fields);
        json_decref(tree);
    }
    return list;
}

/* ---- identities ---- */

static void identity_add(json_t *identities, struct bytes what)
{
    uint8_t hash[crypto_hash_sha256_BYTES];
    char hex[2 * sizeof hash + 1];
    crypto_hash_sha256(hash, what.p, what.n);
    json_put(identities, sodium_bin2hex(hex, sizeof hex, hash, sizeof hash), json_true());
}

/* Takes the key, which may be NULL. */
static void key_identify(json_t *identities, EVP_PKEY *key)
{
    uint8_t *der = NULL;
    const int n = key ? i2d_PUBKEY(key, &der) : 0;
    if (n > 0)
        identity_add(identities, bytes_of(der, (size_t)n));
    OPENSSL_free(der);
    EVP_PKEY_free(key);
    ERR_clear_error();
}

/* libpq also reads keys in DER. */
static void file_identify(json_t *identities, const char *path)
{
    char real[PATH_MAX];
    struct filetext text;
    identity_add(identities, bytes_str(path));
    if (realpath(path, real))
        identity_add(identities, bytes_str(real));
    if (filetext_read(&text, path, KEY_FILE_BYTES_MAX) != OK)
        return;
    const uint8_t *der = (const uint8_t *)text.p;
    EVP_PKEY *key = pem_text_key_read(text.p);
    key_identify(identities, key ? key : d2i_AutoPrivateKey(NULL, &der, (long)text.n));
    filetext_fini(&text);
}

json_t *own_keys_identify(const json_t *list)
{
    json_t *identities = json_object();
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *place = json_array_get(list, i);
        if (json_str(place, "file"))
            file_identify(identities, json_str(place, "file"));
        else
            key_identify(identities, pem_text_key_read(json_str(place, "text")));
    }
    return identities;
}

/* ---- connectors ---- */

/* Returns true if the name may lead to another key at the next connection. A path through /proc reaches
 * whatever the node has open just then. With a colon, libcurl and libpq ask an engine of OpenSSL. */
static bool path_is_indirect(const char *path)
{
    char prefix[PATH_MAX];
    struct statfs fs;
    const size_t n = strlen(path);
    if (n >= sizeof prefix || (strchr(path, ':') && statfs(path, &fs) != 0))
        return true;
    for (size_t i = 1; i < n; i++) {
        if (path[i] != '/')
            continue;
        snprintf(prefix, sizeof prefix, "%.*s", (int)i, path);
        if (statfs(prefix, &fs) == 0 && fs.f_type == PROC_SUPER_MAGIC)
            return true;
    }
    return false;
}

static bool file_is_among(const json_t *identities, const char *path)
{
    json_t *found = json_object();
    bool is_found = false;
    file_identify(found, path);
    for (void *at = json_object_iter(found); at && !is_found; at = json_object_iter_next(found, at))
        is_found = json_object_get(identities, json_object_iter_key(at)) != NULL;
    json_decref(found);
    return is_found;
}

const char *own_keys_field_find(const json_t *identities, const json_t *connector)
{
    for (const char *const *name = binding_key_files; *name; name++) {
        const char *path = json_str(json_object_get(connector, "ssl"), *name);
        if (path && *path && (path_is_indirect(path) || file_is_among(identities, path)))
            return *name;
    }
    return NULL;
}

json_t *own_keys_withhold(const json_t *list, const json_t *connectors, json_t *withheld)
{
    json_t *usable = json_copy((json_t *)(uintptr_t)connectors), *identities = NULL, *record;
    const char *id;
    json_object_foreach ((json_t *)(uintptr_t)connectors, id, record) {
        if (!json_bool(record, FILES_GUARDED, false))
            continue;
        identities = identities ? identities : own_keys_identify(list);
        const char *field = own_keys_field_find(identities, record);
        if (!field)
            continue;
        json_t *copy = json_deep_copy(record);
        for (const char *const *name = binding_key_files; *name; name++)
            json_put(json_object_get(copy, "ssl"), *name, json_of_str("/dev/null"));
        json_put(usable, id, copy);
        json_put(withheld, id, json_of_str(field));
    }
    json_decref(identities);
    return usable;
}
