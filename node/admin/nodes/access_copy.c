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

bool access_copy_wants(const struct admin_env *env, const char *key)
{
    const struct admin_setting *m = admin_setting_find(env, key);
    return m && m->is_copied_at_join && strcmp(m->from, "default") == 0;
}

static bool is_acl_file(const struct admin_setting *m)
{
    return strcmp(m->key, "authorization.file") == 0;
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
    for (const struct admin_setting *m = env->conf.settings; m < env->conf.settings + env->conf.settings_n;
         m++) {
        json_t *value = !m->is_copied_at_join || !m->own || !m->compared ? NULL
                        : !m->names_files                                ? json_of_str(m->own)
                        : is_acl_file(m)                                 ? acl_offer(env)
                                                                         : files_offer(m);
        if (value)
            json_put(offer, m->key, value);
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
static bool copied_key_store(const char *data_dir, const struct admin_setting *m, json_t *value,
                             json_t *index)
{
    const char *file = is_acl_file(m) ? "acl.conf" : "users";
    json_put(index, m->key, m->names_files ? json_array() : json_incref(value));
    for (size_t i = 0; m->names_files && i < json_array_size(value); i++) {
        json_t *name = i ? json_sprintf("%s.%zu", file, i + 1) : json_of_str(file);
        json_push(json_object_get(index, m->key), name);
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
    for (const struct admin_setting *m = env->conf.settings;
         is_good && m < env->conf.settings + env->conf.settings_n; m++)
        if (json_object_get(offer, m->key) && json_object_get(lacks, m->key) &&
            access_copy_wants(env, m->key))
            is_good = copied_key_store(data_dir, m, json_object_get(offer, m->key), index);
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
