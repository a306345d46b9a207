/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/source_conf.h"

#include "node/io/sources/driver.h"
#include "node/outbound/lifetime.h"
#include "node/outbound/ssl_keys.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

/* clang-format off */

#define KEY        SCHEMA_KEY
#define WORDS(...) .choices = (const char *const[]){__VA_ARGS__, NULL}
#define DAY_MS     86400000ll

/* In the order of their enums. */
static const char *const types[] = {"pgsql", "mysql", "redis", "ldap", NULL};
static const char *const dialects[] = {"emqx5", "emqx4", "go-auth", NULL};
static const char *const positions[] = {"prefix", "suffix", "disable", NULL};

static const struct schema_key keys[] = {
    KEY("type", CHOICE, "the kind of database", .flags = SCHEMA_REQUIRED, .choices = types),
    KEY("enable", SWITCH, "whether the source is asked", .def = "true"),
    KEY("server", STRING, "HOST or HOST:PORT; for PostgreSQL also several, with commas between them", .flags = SCHEMA_REQUIRED),
    KEY("target_session_attrs", CHOICE, "PostgreSQL: the kind of server that is used, as in libpq; any if absent",
        WORDS("any", "read-write", "read-only", "primary", "standby")),
    KEY("database", TEXT, "name of the database; for Redis, its number"),
    KEY("username", TEXT, "user name of Covey at the server; for LDAP, the DN with which it searches"),
    KEY("password", TEXT, "password of that user"),
    SSL_KEYS("whether TLS is used"),
    KEY("dialect", CHOICE, "the broker for which queries, rows and hashes were made", .def = "emqx5", .choices = dialects),
    KEY("authenticate", SWITCH, "whether the source checks passwords; if not, its ACL applies to all clients", .def = "true"),
    KEY("authorize", SWITCH, "whether the source gives clients an ACL", .def = "true"),
    KEY("user_query", STRING, "the SQL statement or Redis command that finds a user's password hash"),
    KEY("superuser_query", STRING, "the statement or command that says whether a user is a superuser"),
    KEY("acl_query", STRING, "the statement or command that lists a client's ACL entries"),
    KEY("superusers", SWITCH, "whether the source may make a client a superuser", .def = "true"),
    KEY("wildcards_match_sys", SWITCH, "whether an allowed topic that begins with a wildcard also lets a client read $SYS, as in EMQX 4 and go-auth", .def = "false"),
    KEY("acl_skips_dollar_users", SWITCH, "whether a client whose user name begins with $ gets no entries from the source, as in EMQX 4", .def = "false"),
    KEY("acl_after_file", SWITCH, "whether the source's entries count only where no entry of the ACL file matches", .def = "false"),
    KEY("password_hash_algorithm", SECTION, "how passwords are hashed, in the dialect emqx5"),
    KEY("password_hash_algorithm.name", CHOICE, "the algorithm", .def = "sha256",
        WORDS("plain", "md5", "sha", "sha256", "sha512", "pbkdf2", "bcrypt")),
    KEY("password_hash_algorithm.salt_position", CHOICE, "where the salt joins the password", .def = "prefix", .choices = positions),
    KEY("password_hash_algorithm.mac_fun", CHOICE, "the digest of pbkdf2", .def = "sha256",
        WORDS("md5", "ripemd160", "sha", "sha224", "sha256", "sha384", "sha512")),
    KEY("password_hash_algorithm.iterations", INT, "the iterations of pbkdf2", .min = 1, .max = 10000000),
    KEY("password_hash_algorithm.dk_length", INT, "bytes of the key of pbkdf2; those of the digest if absent", .min = 8, .max = 1024),
    KEY("password_hash", STRING, "how passwords are hashed, in the dialect emqx4: sha256, salt,sha256, bcrypt and so on", .def = "sha256"),
    KEY("hasher_salt_encoding", CHOICE, "how the salt of PBKDF2 is stored, in the dialect go-auth", .def = "base64", WORDS("base64", "utf-8")),
    KEY("base_dn", STRING, "LDAP: the entry below which users are searched"),
    KEY("filter", STRING, "LDAP: the filter that finds one user", .def = "(objectClass=mqttUser)"),
    KEY("username_attribute", STRING, "LDAP: the attribute with the name that the client gets; if absent, the one that the filter compares"),
    KEY("method", CHOICE, "LDAP: bind as the user, or compare the hash of the password", .def = "bind", WORDS("bind", "hash")),
    KEY("password_attribute", STRING, "LDAP: the attribute with the hash", .def = "userPassword"),
    KEY("is_superuser_attribute", STRING, "LDAP: the attribute that marks a superuser", .def = "isSuperuser"),
    KEY("publish_attribute", STRING, "LDAP: the attribute with topics for publishing", .def = "mqttPublishTopic"),
    KEY("subscribe_attribute", STRING, "LDAP: the attribute with topics for subscribing", .def = "mqttSubscriptionTopic"),
    KEY("all_attribute", STRING, "LDAP: the attribute with topics for both", .def = "mqttPubSubTopic"),
    KEY("acl_rule_attribute", STRING, "LDAP: the attribute with ACL entries in JSON", .def = "mqttAclRule"),
    KEY("superuser_filter", STRING, "LDAP: the filter that finds the user if it is a superuser"),
    KEY("group_dn", STRING, "LDAP, go-auth: the entry below which groups are searched"),
    KEY("group_filter", STRING, "LDAP, go-auth: the filter that finds a user's groups", .def = "(member=%s)"),
    KEY("acl_topic_pattern_attribute", STRING, "LDAP, go-auth: the attribute of a group with its topics"),
    KEY("acl_acc_attribute", STRING, "LDAP, go-auth: the attribute of a group with its kinds of access"),
    KEY("pool_size", INT, "logins that are checked at a time; of several sources, the smallest value counts", .def = "8", .min = 1, .max = 64),
    KEY("request_timeout", DURATION, "how long connecting or a query may take", .def = "5s", .min = 100, .max = 60000),
    LIFETIME_KEYS,
    KEY("cache_ttl", DURATION, "how long rows are used without asking again", .def = "0s", .min = 0, .max = DAY_MS),
    KEY("stale_ttl", DURATION, "how long rows are used while the database does not answer", .def = "0s", .min = 0, .max = 30 * DAY_MS),
    KEY("refresh_interval", DURATION, "how often the rows of connected clients are read again; of several sources, the shortest counts",
        .def = "5m", .flags = SCHEMA_NO_LIMIT, .min = 1000, .max = 30 * DAY_MS),
    {0},
};

/* clang-format on */

struct schema source_schema(void)
{
    return (struct schema){.shared = keys};
}

/* ---- values --------------------------------------------------------------------------------------- */

static unsigned choice_of(const json_t *o, const char *name, const char *const *choices)
{
    unsigned i = 0;
    while (choices[i + 1] && strcmp(choices[i], option_text(o, name, "")) != 0)
        i++;
    return i;
}

static struct hash_algorithm hash_of(const json_t *o)
{
    struct hash_algorithm a = {.salt_position = choice_of(o, "salt_position", positions),
                               .iterations = (uint32_t)option_int(o, "iterations"),
                               .key_n = (uint32_t)option_int(o, "dk_length")};
    snprintf(a.name, sizeof a.name, "%s", option_text(o, "name", ""));
    snprintf(a.mac, sizeof a.mac, "%s", option_text(o, "mac_fun", ""));
    return a;
}

static struct dialect dialect_of(const json_t *o)
{
    const enum dialect_kind kind = choice_of(o, "dialect", dialects);
    return (struct dialect){
        .kind = kind,
        .type = choice_of(o, "type", types),
        .user_query = option_text(o, "user_query", ""),
        .superuser_query = option_text(o, "superuser_query", ""),
        .acl_query = option_text(o, "acl_query", ""),
        .hash = hash_of(json_object_get(o, "password_hash_algorithm")),
        .is_salt_text = strcmp(option_text(o, "hasher_salt_encoding", ""), "utf-8") == 0,
        .has_superusers = option_bool(o, "superusers", true),
        .wildcards_match_sys = option_bool(o, "wildcards_match_sys", false),
        .acl_skips_dollar_users = option_bool(o, "acl_skips_dollar_users", false),
        .ldap = {.base_dn = option_text(o, "base_dn", ""),
                 .filter = option_text(o, "filter", ""),
                 .username_attribute = option_text(o, "username_attribute", ""),
                 .binds = strcmp(option_text(o, "method", ""), "bind") == 0,
                 .password_attribute = option_text(o, "password_attribute", ""),
                 .superuser_attribute = option_text(o, "is_superuser_attribute", ""),
                 .publish_attribute = option_text(o, "publish_attribute", ""),
                 .subscribe_attribute = option_text(o, "subscribe_attribute", ""),
                 .all_attribute = option_text(o, "all_attribute", ""),
                 .rule_attribute = option_text(o, "acl_rule_attribute", ""),
                 .superuser_filter = option_text(o, "superuser_filter", ""),
                 .group_dn = option_text(o, "group_dn", ""),
                 .group_filter = option_text(o, "group_filter", ""),
                 .topic_attribute = option_text(o, "acl_topic_pattern_attribute", ""),
                 .access_attribute = option_text(o, "acl_acc_attribute", "")},
    };
}

/* The clients of node/outbound read connect_timeout, and for Redis the number of the database. */
static struct source_conf conf_of(const char *name, const json_t *record)
{
    const struct schema schema = source_schema();
    json_t *o = schema_resolve(&schema, record);
    struct source_conf c = {.record = o,
                            .dialect = dialect_of(o),
                            .is_after_file = option_bool(o, "acl_after_file", false),
                            .pool_size = (uint32_t)option_int(o, "pool_size"),
                            .cache_ms = (uint64_t)option_int(o, "cache_ttl"),
                            .stale_ms = (uint64_t)option_int(o, "stale_ttl"),
                            .refresh_ms = (uint64_t)option_int(o, "refresh_interval")};
    snprintf(c.name, sizeof c.name, "%s", name);
    c.has_users = option_bool(o, "authenticate", true) && dialect_has_users(&c.dialect);
    c.has_acl = option_bool(o, "authorize", true) && dialect_has_acl(&c.dialect);
    c.needs_password = strstr(c.dialect.user_query, "${password}") != NULL;
    json_object_set(o, "connect_timeout", json_object_get(o, "request_timeout"));
    return c;
}

/* ---- validation ----------------------------------------------------------------------------------- */

struct checker {
    struct source_conf *conf;
    const json_t *given;
    struct schema_report *report;
    bool is_good;
};

static void refuse(struct checker *c, const char *key, const char *why)
{
    schema_report_add(c->report, SCHEMA_FATAL, key, "%s", why);
    c->is_good = false;
}

/* Only these commands give the rows that the dialects read, and none of them writes. */
static const char *command_fault(const struct query *q, bool is_acl)
{
    const char *name = q->n ? (const char *)q->words[0].p : "";
    if (is_acl)
        return strcasecmp(name, "HGETALL") == 0 && q->n == 2 ? NULL : "must be HGETALL KEY";
    const bool is_good = (strcasecmp(name, "HMGET") == 0 && q->n >= 3) ||
                         (strcasecmp(name, "HGET") == 0 && q->n == 3) ||
                         (strcasecmp(name, "GET") == 0 && q->n == 2);
    return is_good ? NULL : "must be HMGET KEY FIELD..., HGET KEY FIELD or GET KEY";
}

/* Returns a bit for each login_value that the template uses. */
static unsigned template_check(struct checker *c, const char *key, enum query_syntax syntax)
{
    const char *template = option_text(c->conf->record, key, "");
    const bool is_acl = strcmp(key, "acl_query") == 0;
    struct query q = {0};
    if (!*template)
        return 0;
    const char *fault = query_fill(&q, c->conf->dialect.kind, syntax, template, &(struct login){0});
    if (!fault && q.used & 1u << LOGIN_CERT_SUBJECT)
        fault = "needs the subject of a certificate; Covey has only its common name";
    if (!fault && q.used & 1u << LOGIN_PASSWORD && strcmp(key, "user_query") != 0)
        fault = "has ${password}, which only user_query may have";
    if (!fault && q.used & 1u << LOGIN_ATTRS && !is_acl && strcmp(key, "superuser_query") != 0)
        fault = "has ${client_attrs.NAME}, which only acl_query and superuser_query may have";
    if (!fault && q.used & 1u << LOGIN_ACCESS && !is_acl)
        fault = "has a second parameter, which only acl_query may have";
    if (!fault && syntax == QUERY_REDIS)
        fault = command_fault(&q, is_acl);
    if (fault)
        refuse(c, key, fault);
    query_fini(&q);
    return fault ? ~0u : q.used;
}

static void keys_refuse(struct checker *c, const char *const *names, const char *why)
{
    for (; *names; names++)
        if (json_object_get(c->given, *names))
            refuse(c, *names, why);
}

static const char *const query_keys[] = {"user_query", "superuser_query", "acl_query", NULL};

static bool is_attribute(const char *text)
{
    size_t n = 0;
    while (isalnum((uint8_t)text[n]) || text[n] == '-')
        n++;
    return n < 64 && !text[n];
}

/* `base_uses` is what template_check() returns for base_dn. */
static void name_attribute_check(struct checker *c, unsigned base_uses)
{
    const struct dialect *d = &c->conf->dialect;
    if (!is_attribute(d->ldap.username_attribute))
        refuse(c, "username_attribute", "must be the name of one attribute");
    else if (*d->ldap.username_attribute && !c->conf->has_users)
        refuse(c, "username_attribute", "is only for a source that checks passwords");
    else if (*d->ldap.username_attribute && c->is_good && base_uses & 1u << LOGIN_USERNAME)
        refuse(c, "username_attribute", "needs a base_dn without the user name");
    else if (c->is_good && c->conf->has_users && !dialect_locates_name(d))
        schema_report_add(c->report, SCHEMA_ADVICE, "filter",
                          "does not compare one attribute with the whole user name, so one entry has several "
                          "names; set username_attribute, so that bans and limits hold for all of them");
}

static void directory_check(struct checker *c)
{
    const struct dialect *d = &c->conf->dialect;
    keys_refuse(c, query_keys, "is not for LDAP, which has base_dn and filter");
    const unsigned base_uses = template_check(c, "base_dn", QUERY_LDAP_DN);
    const unsigned used = base_uses | template_check(c, "filter", QUERY_LDAP_FILTER);
    if (!*d->ldap.base_dn)
        refuse(c, "base_dn", "must be given");
    else if (!used)
        refuse(c, "filter", "must have a placeholder for the user, unless base_dn has one");
    name_attribute_check(c, base_uses);
    if (*d->ldap.superuser_filter && !template_check(c, "superuser_filter", QUERY_LDAP_FILTER))
        refuse(c, "superuser_filter", "must have a placeholder for the user");
    template_check(c, "group_dn", QUERY_LDAP_DN);
    template_check(c, "group_filter", QUERY_LDAP_FILTER);
    if (d->kind != DIALECT_GO_AUTH)
        keys_refuse(c,
                    (const char *const[]){"group_dn", "group_filter", "acl_topic_pattern_attribute",
                                          "acl_acc_attribute", NULL},
                    "is only for the dialect go-auth");
}

/* Is "username" among the columns of a statement, or might it be? */
static bool selects_username(const char *statement)
{
    const char *from = strcasestr(statement, "from"), *name = strcasestr(statement, "username");
    const char *star = strchr(statement, '*');
    return !from || (name && name < from) || (star && star < from);
}

static void queries_check(struct checker *c)
{
    static const enum query_syntax syntaxes[] = {
        [DATABASE_PGSQL] = QUERY_PGSQL, [DATABASE_MYSQL] = QUERY_MYSQL, [DATABASE_REDIS] = QUERY_REDIS};
    const struct dialect *d = &c->conf->dialect;
    keys_refuse(c, (const char *const[]){"username_attribute", NULL},
                "is only for LDAP; let user_query select the column username");
    if (d->type == DATABASE_REDIS && d->kind == DIALECT_GO_AUTH) {
        keys_refuse(c, query_keys, "is not for go-auth with Redis, which has fixed keys");
        return;
    }
    const unsigned used = template_check(c, "user_query", syntaxes[d->type]);
    if (*d->user_query && !used)
        refuse(c, "user_query",
               "has no placeholder of its dialect, so it finds the same user for every client");
    if (!template_check(c, "superuser_query", syntaxes[d->type]) && *d->superuser_query)
        refuse(c, "superuser_query", "has no placeholder of its dialect");
    template_check(c, "acl_query", syntaxes[d->type]);
    if (d->kind != DIALECT_EMQX4 && (strstr(d->acl_query, "'%u'") || strstr(d->acl_query, "'%c'")))
        schema_report_add(c->report, SCHEMA_ADVICE, "acl_query",
                          "has a placeholder of the dialect emqx4, which is plain text in this dialect");
    if (!*d->user_query && !*d->acl_query)
        refuse(c, "user_query", "must be given, unless acl_query is");
    if (c->is_good && d->type == DATABASE_MYSQL && used & 1u << LOGIN_USERNAME &&
        !(selects_username(d->user_query) && dialect_locates_name(d)))
        schema_report_add(
            c->report, SCHEMA_ADVICE, "user_query",
            "MySQL may find \"anna\" for \"ANNA \"; also select the column username, so that bans and "
            "limits hold for every spelling");
}

static void hash_check(struct checker *c)
{
    static const char *const own_keys[] = {[DIALECT_EMQX5] = "password_hash_algorithm",
                                           [DIALECT_EMQX4] = "password_hash",
                                           [DIALECT_GO_AUTH] = "hasher_salt_encoding"};
    struct dialect *d = &c->conf->dialect;
    for (enum dialect_kind kind = DIALECT_EMQX5; kind <= DIALECT_GO_AUTH; kind++)
        if (kind != d->kind && json_object_get(c->given, own_keys[kind]))
            refuse(c, own_keys[kind], "belongs to another dialect");
    if (d->kind == DIALECT_EMQX4 &&
        !hash_algorithm_parse(&d->hash, option_text(c->conf->record, "password_hash", "")))
        refuse(c, "password_hash",
               "must be like sha256, salt,sha256, sha256,salt, bcrypt or pbkdf2,sha256,1000,20");
    if (strcmp(d->hash.name, "pbkdf2") == 0 && !d->hash.iterations)
        refuse(c, "password_hash_algorithm.iterations", "must be given for pbkdf2");
}

static void server_check(struct checker *c)
{
    json_t *o = c->conf->record;
    const char *database = option_text(o, "database", "");
    const bool is_pgsql = c->conf->dialect.type == DATABASE_PGSQL;
    char error[CONNECTOR_ERROR_MAX];
    if (!driver_find(c->conf->dialect.type))
        refuse(c, "type", "this build of Covey leaves this kind of database out");
    if (!(is_pgsql ? option_servers_validate : option_server_validate)(o, error))
        refuse(c, "server", "must be HOST or HOST:PORT");
    if (!is_pgsql && json_object_get(c->given, "target_session_attrs"))
        refuse(c, "target_session_attrs", "is only for PostgreSQL");
    if (c->conf->dialect.type != DATABASE_REDIS)
        return;
    if (strlen(database) > 9 || database[strspn(database, "0123456789")])
        refuse(c, "database", "must be a number for Redis");
    json_object_set_new(o, "database", json_integer(strtol(database, NULL, 10)));
}

static bool is_name(const char *name)
{
    size_t n = 0;
    while (isalnum((uint8_t)name[n]) || name[n] == '_' || name[n] == '-')
        n++;
    return n && n <= ACL_SOURCE_NAME_MAX && !name[n];
}

static void record_read(struct source_confs *out, const char *name, const json_t *record,
                        struct schema_report *report)
{
    const struct schema schema = source_schema();
    if (!is_name(name)) {
        schema_report_add(report, SCHEMA_FATAL, "", "a name has at most %d letters, digits, - and _",
                          ACL_SOURCE_NAME_MAX);
        return;
    }
    if (!schema_check(&schema, record, report))
        return;
    struct source_conf conf = conf_of(name, record);
    struct checker c = {&conf, record, report, true};
    server_check(&c);
    hash_check(&c);
    if (conf.dialect.type == DATABASE_LDAP)
        directory_check(&c);
    else
        queries_check(&c);
    if (c.is_good && !conf.has_users && !conf.has_acl)
        refuse(&c, "authenticate", "leaves the source without a use; set enable to false instead");
    if (c.is_good && option_bool(conf.record, "enable", true))
        out->v[out->n++] = conf;
    else
        json_decref(conf.record);
}

void source_confs_read(struct source_confs *out, const char *text, struct schema_report *report)
{
    const size_t prefix_n = strlen(report->prefix);
    const char *name;
    json_t *record, *all = *text ? json_loads(text, JSON_REJECT_DUPLICATES, NULL) : json_object();
    out->n = 0;
    if (!json_is_object(all) || json_object_size(all) > SOURCES_MAX) {
        schema_report_add(report, SCHEMA_FATAL, "", "must be a map of at most %d sources by their names",
                          SOURCES_MAX);
        json_decref(all);
        return;
    }
    json_object_foreach (all, name, record) {
        snprintf(report->prefix + prefix_n, sizeof report->prefix - prefix_n, ".%s", name);
        record_read(out, name, record, report);
    }
    report->prefix[prefix_n] = 0;
    json_decref(all);
}

void source_confs_fini(struct source_confs *confs)
{
    while (confs->n)
        json_decref(confs->v[--confs->n].record);
}
