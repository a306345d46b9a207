/* SPDX-License-Identifier: Apache-2.0 */
#include "node/app/config/config_keys.h"

#include "node/admin/module.h"
#include "node/app/keys/access.h"
#include "node/app/keys/backup.h"
#include "node/app/keys/cluster.h"
#include "node/app/keys/limits.h"
#include "node/app/keys/listeners.h"
#include "node/app/keys/messages.h"
#include "node/app/keys/mqtt.h"
#include "node/app/keys/node.h"
#include "node/app/keys/service.h"
#include "node/app/keys/watch.h"
#include "proto/base/check.h"

#include <pthread.h>

/* clang-format off */

static const char *const strategies[] = {"round_robin",   "random",     "sticky",
                                         "hash_clientid", "hash_topic", "local",  NULL};
static const char *const autos[] = {"false", "true", "auto", NULL};
static const char *const verifies[] = {"verify_none", "verify_peer", NULL};
static const char *const cert_names[] = {"disabled", "cn", "dn", "san", NULL};
static const char *const jwt_froms[] = {"password", "username", NULL};
static const char *const http_methods[] = {"get", "post", NULL};
static const char *const http_dialects[] = {"none", "emqx5", "emqx4", "go-auth", NULL};
static const char *const response_modes[] = {"status", "text", "json", NULL};
static const char *const authn_failures[] = {"refuse", "ignore", NULL};
static const char *const authz_failures[] = {"deny", "ignore", NULL};
static const char *const tls_versions[] = {"tlsv1.2", "tlsv1.3", NULL};
static const char *const syncs[] = {"always", "interval", "off", NULL};
static const char *const levels[] = {"debug", "info", "notice", "warning", "error", NULL};
static const char *const log_tos[] = {"auto", "stderr", "file", NULL};
static const char *const log_formats[] = {"text", "json", NULL};
static const char *const discoveries[] = {"static", "dns", NULL};
static const char *const dns_records[] = {"a", "aaaa", "srv", NULL};
static const char *const effects[] = {"deny", "allow", NULL};
static const char *const deny_actions[] = {"ignore", "disconnect", NULL};
static const char *const subscriptions[] = {"allowed", "all", NULL};
static const char *const barriers[] = {"peers", "local", NULL};
static const char *const piggybacks[] = {"multiple", "single", NULL};

#define RELOAD   CONFIG_F_RELOAD
#define INF      CONFIG_F_INFINITY
#define ZERO_INF CONFIG_F_ZERO_INF
#define DISABLED CONFIG_F_DISABLED
#define AUTO     CONFIG_F_AUTO
#define SECONDS  CONFIG_F_SECONDS
#define MICROS   CONFIG_F_MICROS
#define REQUIRED CONFIG_F_REQUIRED
#define URL_PATH CONFIG_F_URL_PATH
#define BYTES    CONFIG_F_BYTES
#define RULES    CONFIG_F_RULES
#define SECRET   CONFIG_F_SECRET
#define TREE     CONFIG_F_TREE
#define MAP      (CONFIG_F_TREE | CONFIG_F_TEMPLATES)
#define PATHS    CONFIG_F_PATHS
#define PEM      CONFIG_F_PEM
#define SOFT     CONFIG_F_SOFT

#define ACCESS            SETTING_ACCESS
#define DENIES            (SETTING_ACCESS | SETTING_DENIES_IF_FAILED)
#define PER_NODE          SETTING_PER_NODE
#define COPIED            SETTING_COPIED_AT_JOIN
#define UNCOMPARED_IN_0_3 SETTING_UNCOMPARED_IN_0_3
#define SINCE_0_4         SETTING_SINCE_0_4
#define SINCE_0_5         SETTING_SINCE_0_5
#define OWN_API           SETTING_OWN_API
#define SWITCHED          SETTING_SWITCH
#define TLS_KEY           SETTING_TLS

#define MS_S   1000ull
#define MS_H   (3600 * MS_S)
#define MS_D   (24 * MS_H)
#define MS_MAX (49710 * MS_D) /* whole days: MQTT counts seconds in 32 bits */
#define KB     1024ull
#define MB     (1024 * KB)
#define GB     (1024 * MB)
#define TB     (1024 * GB)

#define KEY(path_, type_, flags_, field_, def_, min_, max_, choices_, meaning_, when_, example_) \
    {.path = path_, .type = CONFIG_##type_, .flags = flags_, .offset = offsetof(struct config, field_),      \
     .def = def_, .min = min_, .max = max_, .choices = choices_, .meaning = meaning_,    \
     .when = when_, .example = example_}
#define LKEY(path_, type_, flags_, field_, def_, min_, max_, choices_, meaning_, when_, example_) \
    {.path = path_, .type = CONFIG_##type_, .flags = flags_, .offset = offsetof(struct config_listener, field_), \
     .def = def_, .min = min_, .max = max_, .choices = choices_, .meaning = meaning_,    \
     .when = when_, .example = example_}

static const struct config_key own_keys[] = {
    NODE_KEYS,
    ENABLE_KEY("listeners.tcp.<name>.", "Set it to false to close the port for clients without TLS."),
    LISTENER_KEYS("listeners.tcp.<name>.", "127.0.0.1:1883", "0.0.0.0:1883"),
    ENABLE_SSL_KEY("listeners.ssl.<name>."),
    LISTENER_KEYS("listeners.ssl.<name>.", "127.0.0.1:8883", "0.0.0.0:8883"),
    SSL_KEYS("listeners.ssl.<name>."),
    ENABLE_KEY("listeners.ws.<name>.", "Set it to false when no browser connects, or when all use TLS."),
    LISTENER_KEYS("listeners.ws.<name>.", "127.0.0.1:8083", "0.0.0.0:8083"),
    WS_KEYS("listeners.ws.<name>."),
    ENABLE_SSL_KEY("listeners.wss.<name>."),
    LISTENER_KEYS("listeners.wss.<name>.", "127.0.0.1:8084", "0.0.0.0:8084"),
    SSL_KEYS("listeners.wss.<name>."),
    WS_KEYS("listeners.wss.<name>."),
    UNIX_KEYS("listeners.unix.<name>."),
    MQTT_KEYS,
    ACCESS_KEYS,
    MESSAGES_KEYS,
    LIMITS_KEYS,
    WATCH_KEYS,
    CLUSTER_KEYS,
    BACKUP_KEYS,
    SERVICE_KEYS,
};
/* clang-format on */

static struct config_key all_keys[array_len(own_keys) + SECTIONS_MAX];
static size_t all_keys_n;

static void section_keys_add(const char *next_key)
{
    for (size_t i = 0; sections_list()[i]; i++) {
        const struct setting_section *s = sections_list()[i];
        if (bytes_eq(bytes_str(s->precedes), bytes_str(next_key)))
            all_keys[all_keys_n++] = (struct config_key){
                .path = s->key,
                .type = CONFIG_STRING,
                .flags = RELOAD | TREE | s->flags | (s->flags & SETTING_SECRETS ? SECRET : 0),
                .offset = offsetof(struct config, sections[0].text) + i * sizeof(struct config_section),
                .def = "",
                .max = MB,
                .meaning = s->meaning,
                .when = s->when,
                .example = s->example,
                .section = s};
    }
}

static void all_keys_collect(void)
{
    for (size_t i = 0; i < array_len(own_keys); i++) {
        section_keys_add(own_keys[i].path);
        all_keys[all_keys_n++] = own_keys[i];
    }
    section_keys_add(NULL);
    CHECK(!sections_list()[all_keys_n - array_len(own_keys)]); /* else a section precedes an unknown key */
}

const struct config_key *config_keys(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, all_keys_collect);
    return all_keys;
}

size_t config_keys_n(void)
{
    config_keys();
    return all_keys_n;
}

#define NAME_MARK "<name>"

bool config_name_is_valid(const char *name, size_t n)
{
    if (n == 0 || n > CONFIG_NAME_MAX)
        return false;
    for (size_t i = 0; i < n; i++) {
        char c = name[i];
        bool ok = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
                  c == '-';
        if (!ok)
            return false;
    }
    return true;
}

bool config_path_matches(const char *pattern, const char *path, enum config_match how)
{
    for (;;) {
        size_t want = strcspn(pattern, "."), have = strcspn(path, ".");
        bool is_name = want == sizeof NAME_MARK - 1 && memcmp(pattern, NAME_MARK, want) == 0;
        if (is_name ? !config_name_is_valid(path, have) : want != have || memcmp(pattern, path, want) != 0)
            return false;
        pattern += want;
        path += have;
        if (*path == 0)
            return how == MATCH_WHOLE ? *pattern == 0 : *pattern != 0;
        if (*pattern == 0)
            return false;
        pattern++;
        path++;
    }
}

const struct config_key *config_key_find(const char *path)
{
    for (size_t i = 0, n = config_keys_n(); i < n; i++) {
        if (config_path_matches(all_keys[i].path, path, MATCH_WHOLE))
            return &all_keys[i];
    }
    return NULL;
}

bool config_key_is_section(const char *path)
{
    if (*path == 0)
        return true;
    for (size_t i = 0, n = config_keys_n(); i < n; i++) {
        if (config_path_matches(all_keys[i].path, path, MATCH_PREFIX))
            return true;
    }
    return false;
}

bool config_key_is_named(const struct config_key *key)
{
    return strstr(key->path, NAME_MARK) != NULL;
}

bool config_key_has_default(const struct config_key *key, const char *path)
{
    return !(key->flags & CONFIG_F_REQUIRED) || strstr(path, ".default.") != NULL;
}

static const char *const kinds[] = {"tcp", "ssl", "ws", "wss", "unix"};

const char *config_listener_kind_name(enum config_listener_kind kind)
{
    return kinds[kind];
}

enum config_listener_kind config_key_kind(const struct config_key *key)
{
    const char *kind = key->path + sizeof "listeners." - 1;
    for (size_t i = 0; i < array_len(kinds); i++) {
        size_t n = strlen(kinds[i]);
        if (strncmp(kind, kinds[i], n) == 0 && kind[n] == '.')
            return (enum config_listener_kind)i;
    }
    check_failed(__FILE__, __LINE__, "a key with a name is a listener's");
}
