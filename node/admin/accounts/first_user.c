/* SPDX-License-Identifier: Apache-2.0 */
#include "node/admin/accounts/first_user.h"

#include "cluster/io/secret.h"
#include "node/file/file_replace.h"
#include "node/file/filetext.h"

#include <errno.h>
#include <fcntl.h>
#include <sodium.h>
#include <stdio.h>
#include <unistd.h>

enum { SALT_N = 32, SALT_TEXT_N = 2 * SALT_N + 1 };

/* ---- the password --------------------------------------------------------------------------------- */

static void password_of(char out[FIRST_PASSWORD_N + 1], const uint8_t bytes[FIRST_PASSWORD_N])
{
    static const char letters[] = "abcdefghijkmnpqrstuvwxyz23456789"; /* none that looks like another */
    _Static_assert(sizeof letters - 1 == 32, "five bits make a letter");
    for (int i = 0; i < FIRST_PASSWORD_N; i++)
        out[i] = letters[bytes[i] % 32];
    out[FIRST_PASSWORD_N] = 0;
}

static void password_derive(char out[FIRST_PASSWORD_N + 1], const struct secret_key *key, const char *salt)
{
    uint8_t bytes[FIRST_PASSWORD_N];
    crypto_generichash(bytes, sizeof bytes, (const uint8_t *)salt, strlen(salt), key->first, SECRET_KEY_N);
    password_of(out, bytes);
    sodium_memzero(bytes, sizeof bytes);
}

static bool secret_read(struct secret *s, const struct admin_conf *conf)
{
    return secret_of_node(s, conf->secret_file, conf->cluster_name, conf->log) == OK;
}

/* salt "": there is nobody who would need one. */
static bool password_make(const struct admin_conf *conf, char out[FIRST_PASSWORD_N + 1],
                          char salt[SALT_TEXT_N])
{
    uint8_t random[SALT_N];
    struct secret s;
    salt[0] = 0;
    randombytes_buf(random, sizeof random);
    if (!conf->cluster) {
        password_of(out, random);
    } else if (secret_read(&s, conf)) {
        sodium_bin2hex(salt, SALT_TEXT_N, random, sizeof random);
        password_derive(out, &s.keys[0], salt);
        secret_fini(&s);
    } else {
        return false;
    }
    sodium_memzero(random, sizeof random);
    return true;
}

const char *first_user_password_read(char out[ACCOUNT_PASSWORD_MAX + 1], const char *value)
{
    static const char scheme[] = "file://";
    struct filetext file = {0};
    const char *fault = NULL;
    if (bytes_starts(bytes_str(value), bytes_str(scheme))) {
        fault = sso_secret_read(&file, value + strlen(scheme), 0);
        value = file.p;
    }
    if (!fault && (strlen(value) < ACCOUNT_PASSWORD_MIN || strlen(value) > ACCOUNT_PASSWORD_MAX))
        fault = "the password must have 8 to 128 bytes";
    else if (!fault && strpbrk(value, "\r\n"))
        fault = "the password has a line break";
    snprintf(out, ACCOUNT_PASSWORD_MAX + 1, "%s", fault ? "" : value);
    filetext_fini(&file);
    return fault;
}

/* ---- the file ------------------------------------------------------------------------------------- */

static const char *path_of(char path[FIRST_PATH_MAX], const struct admin_conf *conf)
{
    snprintf(path, FIRST_PATH_MAX, "%s/admin_password", conf->data_dir);
    return path;
}

static bool file_write(const char *path, const char *password)
{
    char line[FIRST_PASSWORD_N + 2];
    snprintf(line, sizeof line, "%s\n", password);
    bool is_written = file_replace(path, bytes_str(line), 0600);
    sodium_memzero(line, sizeof line);
    return is_written;
}

void first_user_file_remove(const struct admin_conf *conf)
{
    char path[FIRST_PATH_MAX];
    unlink(path_of(path, conf));
}

bool first_user_file_exists(const struct admin_conf *conf)
{
    char path[FIRST_PATH_MAX];
    return access(path_of(path, conf), F_OK) == 0;
}

/* ---- the user ------------------------------------------------------------------------------------- */

/* The file first: a user with a password that nobody knows would be in the way for ever. */
static json_t *generated_user_make(const struct admin_conf *conf)
{
    char password[FIRST_PASSWORD_N + 1], hash[ACCOUNT_HASH_MAX], salt[SALT_TEXT_N], path[FIRST_PATH_MAX];
    json_t *user = NULL;
    path_of(path, conf);
    if (!password_make(conf, password, salt) || !account_hash(hash, password) ||
        !file_write(path, password)) {
        LOG(conf->log, LOG_ERROR, "api no first user path=\"%s\" system=\"%s\"", path, strerror(errno));
    } else {
        user = account_user_new(hash, "administrator", "");
        json_put(user, "must_change", json_true());
        if (salt[0])
            json_put(user, "salt", json_of_str(salt));
        LOG(conf->log, LOG_NOTICE, "api first user made user=admin password_file=\"%s\"", path);
    }
    sodium_memzero(password, sizeof password);
    return user;
}

static json_t *configured_user_make(const struct admin_conf *conf)
{
    char password[ACCOUNT_PASSWORD_MAX + 1], hash[ACCOUNT_HASH_MAX];
    const char *fault = first_user_password_read(password, conf->default_password);
    if (!fault && !account_hash(hash, password))
        fault = strerror(errno);
    sodium_memzero(password, sizeof password);
    if (fault) {
        LOG(conf->log, LOG_ERROR, "api no first user why=\"dashboard.default_password: %s\"", fault);
        return NULL;
    }
    json_t *user = account_user_new(hash, "administrator", "");
    json_put(user, "username", json_of_str(conf->default_username));
    LOG(conf->log, LOG_NOTICE, "api first user made user=%s from=dashboard.default_password",
        conf->default_username);
    return user;
}

json_t *first_user_make(const struct admin_conf *conf, uint64_t stamp, uint64_t tag)
{
    const bool is_configured = conf->default_password && *conf->default_password;
    json_t *user = is_configured ? configured_user_make(conf) : generated_user_make(conf);
    if (!user)
        return NULL;
    json_put(user, "first", json_true());
    json_put(user, "stamp", json_of_u64(stamp));
    json_put(user, "since", json_of_u64(stamp));
    json_put(user, "node", json_of_u64(tag));
    return user;
}

bool first_user_file_write(const struct admin_conf *conf, const char *salt, const char *hash)
{
    char password[FIRST_PASSWORD_N + 1], path[FIRST_PATH_MAX];
    struct secret s = {0};
    bool is_found = false;
    path_of(path, conf);
    if (*salt && secret_read(&s, conf)) {
        for (uint32_t i = 0; i < s.n && !is_found; i++) {
            password_derive(password, &s.keys[i], salt);
            is_found = account_verify(hash, password);
        }
        secret_fini(&s);
    }
    if (!is_found)
        unlink(path);
    else if (!(is_found = file_write(path, password)))
        LOG(conf->log, LOG_ERROR, "api password file not written path=\"%s\" system=\"%s\"", path,
            strerror(errno));
    sodium_memzero(password, sizeof password);
    return is_found;
}
