/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/nodes/access_copy.h"

#include "node/admin/kit/json_base64.h"
#include "node/admin/reload.h"
#include "node/admin/settings/setting_status.h"
#include "node/file/file_replace.h"
#include "node/file/filetext.h"
#include "node/io/access/acl_file.h"
#include "proto/base/check.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <stdlib.h>
#include <sys/stat.h>

enum { COPIED_BYTES_MAX = 128 << 20 /* of a key's files; in base64 they fit into an answer of a peer */ };

/* No key with a secret or a server's address is among them, since a secret has to stay with its address. */
static const struct copied_key {
    const char *key;
    const char *file; /* the name of the first copy; NULL: the key names no file */
} copied_keys[] = {
    {"authorization.file", "acl.conf"},
    {"authorization.no_match", NULL},
    {"authorization.deny_action", NULL},
    {"authorization.subscriptions", NULL},
    {"authorization.built_in_database", NULL},
    {"authentication.password_file", "users"},
    {"authentication.built_in_database", NULL},
    {"authentication.disconnect_on_password_change", NULL},
    {"authentication.deleted_user_grace_period", NULL},
    {"mqtt.allow_anonymous", NULL},
    {"mqtt.use_username_as_clientid", NULL},
    {"mqtt.client_attrs", NULL},
    {"mqtt.publisher_properties", NULL},
};

bool access_copy_wants(const struct admin_env *env, const char *key)
{
    for (size_t i = 0; i < array_len(copied_keys); i++)
        if (strcmp(copied_keys[i].key, key) == 0)
            return strcmp(admin_setting_find(env, key)->from, "default") == 0;
    return false;
}

/* ---- the member's side ---- */

/* As in the comparison of the nodes, the text in force counts, and not the file. */
static json_t *acl_offer(const struct admin_env *env)
{
    struct acl *acl = acl_file_acl(env->conf.acl_file);
    json_t *files = acl ? json_pack("[o]", json_of_base64(acl_text(acl))) : NULL;
    acl_unref(acl);
    return files;
}

/* NULL: a file cannot be read, or they are too large. */
static json_t *files_offer(const struct admin_setting *m)
{
    json_t *files = json_array();
    for (size_t i = 0, left = COPIED_BYTES_MAX; i < m->files_n; i++) {
        struct filetext text = {0};
        if (filetext_read(&text, m->files[i], left) != OK) {
            json_decref(files);
            return NULL;
        }
        json_push(files, json_of_base64(bytes_of(text.p, text.n)));
        left -= text.n;
        filetext_fini(&text);
    }
    return files;
}

json_t *access_copy_offer(const struct admin_env *env)
{
    json_t *offer = json_object();
    for (const struct copied_key *k = copied_keys; k < copied_keys + array_len(copied_keys); k++) {
        const struct admin_setting *m = admin_setting_find(env, k->key);
        json_t *value = !m->own || !m->compared                     ? NULL
                        : !k->file                                  ? json_of_str(m->own)
                        : strcmp(k->key, "authorization.file") == 0 ? acl_offer(env)
                                                                    : files_offer(m);
        if (value)
            json_put(offer, k->key, value);
    }
    return offer;
}

/* ---- the new node's side ---- */

static bool copy_write(const char *data_dir, const char *name, const json_t *encoded)
{
    char path[PATH_MAX];
    size_t n = json_string_length(encoded);
    uint8_t *content = mem_alloc(n + 1);
    snprintf(path, sizeof path, "%s/" ACCESS_COPY_FOLDER "/%s", data_dir, name);
    errno = EBADMSG;
    const bool is_written = json_is_string(encoded) &&
                            sodium_base642bin(content, n, json_string_value(encoded), n, NULL, &n, NULL,
                                              sodium_base64_VARIANT_ORIGINAL) == 0 &&
                            file_replace(path, bytes_of(content, n), 0600);
    free(content);
    return is_written;
}

/* Adds the key to the index. False: errno says why not. */
static bool copied_key_store(const char *data_dir, const struct copied_key *k, json_t *value, json_t *index)
{
    json_put(index, k->key, k->file ? json_array() : json_incref(value));
    for (size_t i = 0; k->file && i < json_array_size(value); i++) {
        json_t *name = i ? json_sprintf("%s.%zu", k->file, i + 1) : json_of_str(k->file);
        json_push(json_object_get(index, k->key), name);
        if (!copy_write(data_dir, json_string_value(name), json_array_get(value, i)))
            return false;
    }
    return true;
}

static bool copy_index_write(const char *path, const json_t *index)
{
    size_t n;
    char *text = json_text(index, &n);
    const bool is_written = file_replace(path, bytes_of(text, n), 0600);
    free(text);
    return is_written;
}

void access_copy_take(struct admin_env *env, const char *member, const json_t *offer, const json_t *lacks)
{
    const char *data_dir = env->conf.data_dir;
    char path[PATH_MAX], shown[LOG_ESCAPED_MAX];
    snprintf(path, sizeof path, "%s/" ACCESS_COPY_FOLDER, data_dir);
    bool is_good = (mkdir(path, 0700) == 0 || errno == EEXIST) && file_folder_sync(path);
    snprintf(path, sizeof path, "%s/" ACCESS_COPY_INDEX, data_dir);
    json_t *before = json_load_file(path, 0, NULL);
    before = before ? before : json_object();
    json_t *index = json_copy(before);
    for (const struct copied_key *k = copied_keys; is_good && k < copied_keys + array_len(copied_keys); k++)
        if (json_object_get(offer, k->key) && json_object_get(lacks, k->key) &&
            access_copy_wants(env, k->key))
            is_good = copied_key_store(data_dir, k, json_object_get(offer, k->key), index);
    const bool is_new = is_good && !json_equal(index, before);
    is_good = is_good && (!is_new || copy_index_write(path, index));
    /* The node has to be able to start, so a copy that it cannot use is taken back. */
    if (is_good && is_new && admin_reload(env)->follows_cluster)
        LOG(env->conf.log, LOG_NOTICE, "cluster access copied from=%s keys=%zu",
            log_escape(shown, bytes_str(member)), json_object_size(index));
    else if (!is_good || (is_new && !copy_index_write(path, before)))
        LOG(env->conf.log, LOG_ERROR, "cluster access copy not written error=\"%s\"", strerror(errno));
    json_decref(index);
    json_decref(before);
}
