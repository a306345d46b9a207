/* SPDX-License-Identifier: Apache-2.0 */
#include "node/auth/dialect/query.h"

#include "proto/base/check.h"
#include "proto/base/mem.h"
#include "proto/topic/placeholders.h"

#include <arpa/inet.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>

static const char too_many[] = "has too many words or placeholders";

struct filler {
    struct query *q;
    enum dialect_kind kind;
    enum query_syntax syntax;
    const struct login *login;
    uint8_t *word; /* the one that is being written */
    size_t n, cap;
};

bool query_add(struct query *q, struct bytes word)
{
    if (q->n == QUERY_WORDS_MAX)
        return false;
    q->words[q->n++] = word.p ? bytes_of(mem_dup(word.p, word.n), word.n) : word;
    return true;
}

void query_fini(struct query *q)
{
    for (uint32_t i = 0; i < q->n; i++) {
        void *word = (void *)(uintptr_t)q->words[i].p;
        if (word)
            sodium_memzero(word, q->words[i].n);
        free(word);
    }
    q->n = 0;
}

void query_digest(const struct query *q, struct bytes secret, uint8_t out[QUERY_DIGEST_N])
{
    crypto_generichash_state state;
    crypto_generichash_init(&state, secret.p, secret.n, QUERY_DIGEST_N);
    for (uint32_t i = 0; i < q->n; i++) {
        const uint32_t n = htonl(q->words[i].p ? q->words[i].n + 1 : 0);
        crypto_generichash_update(&state, (const uint8_t *)&n, sizeof n);
        if (q->words[i].n)
            crypto_generichash_update(&state, q->words[i].p, q->words[i].n);
    }
    crypto_generichash_final(&state, out, QUERY_DIGEST_N);
}

static void word_put(struct filler *f, struct bytes b)
{
    if (f->n + b.n >= f->cap) {
        f->cap = 2 * (f->n + b.n) + 256;
        f->word = mem_realloc(f->word, f->cap);
    }
    bytes_put(f->word + f->n, b);
    f->n += b.n;
}

static bool word_end(struct filler *f)
{
    const bool is_added = query_add(f->q, f->n ? bytes_of(f->word, f->n) : bytes_str(""));
    f->n = 0;
    return is_added;
}

/* The value of a login that a placeholder of the query stands for. */
struct parameter {
    enum login_value value;
    struct bytes attr; /* the name, with LOGIN_ATTRS */
};

/* Notes that the next word of the query has this value in it. */
static struct bytes value_use(struct filler *f, struct parameter p)
{
    const struct bytes value =
        p.value == LOGIN_ATTRS ? attrs_find(f->login->v[LOGIN_ATTRS], p.attr) : f->login->v[p.value];
    f->q->used |= 1u << p.value;
    f->q->missing |= value.p ? 0 : 1u << p.value;
    if (p.value == LOGIN_PASSWORD && f->q->n < QUERY_WORDS_MAX)
        f->q->secrets |= 1u << f->q->n;
    return value;
}

/* Returns the length of the placeholder at the start of `text`, or 0 if there is none. */
static size_t placeholder_at(enum dialect_kind kind, const char *text, struct parameter *out)
{
    static const unsigned common[LOGIN_VALUES] = {PLACEHOLDER_USERNAME, PLACEHOLDER_CLIENT_ID,
                                                  PLACEHOLDER_PEERHOST,
                                                  PLACEHOLDER_CERT_NAME, [LOGIN_ATTRS] = PLACEHOLDER_ATTR};
    static const char *const names[][LOGIN_VALUES] = {
        [DIALECT_EMQX5] = {[LOGIN_CERT_SUBJECT] = "${cert_subject}", [LOGIN_PASSWORD] = "${password}"},
        [DIALECT_EMQX4] = {"%u", "%c", "%a", "%C", "%d"},
        [DIALECT_GO_AUTH] = {"%s"},
    };
    for (enum login_value value = 0; value < LOGIN_VALUES; value++) {
        const char *name = names[kind][value];
        struct placeholder p;
        *out = (struct parameter){.value = value};
        if (name && strncmp(text, name, strlen(name)) == 0)
            return strlen(name);
        if (kind == DIALECT_EMQX5 && *text == '$' && placeholder_parse(bytes_str(text), common[value], &p)) {
            out->attr = p.name;
            return p.text.n;
        }
    }
    return 0;
}

/* Returns NULL unless `text` starts with a placeholder that the dialect does not have. */
static const char *unknown_at(enum dialect_kind kind, const char *text)
{
    if (strncmp(text, "${", 2) != 0)
        return NULL;
    return kind == DIALECT_EMQX5
               ? "has an unknown placeholder; there are ${username}, ${clientid}, ${peerhost}, "
                 "${cert_common_name}, ${password} and ${client_attrs.NAME}"
               : "has a placeholder of the dialect emqx5";
}

/* ---- SQL ------------------------------------------------------------------------------------------ */

/* EMQX 4 has its placeholders in single quotes. EMQX 5 drops double quotes around one. */
static size_t sql_placeholder_at(enum dialect_kind kind, const char *text, struct parameter *value)
{
    const bool is_quoted = *text == '\'' || (*text == '"' && kind == DIALECT_EMQX5);
    if (kind == DIALECT_GO_AUTH || (kind == DIALECT_EMQX4 && !is_quoted))
        return 0;
    const size_t n = placeholder_at(kind, text + is_quoted, value);
    return !is_quoted ? n : n && text[n + 1] == *text ? n + 2 : 0;
}

/* go-auth passes the user name and then the access to a statement that has the database's own parameters. */
static const char *go_auth_parameters_add(struct filler *f, unsigned n)
{
    if (n > 2)
        return "has more parameters than the user name and the access";
    for (unsigned i = 0; i < n; i++)
        query_add(f->q, value_use(f, (struct parameter){.value = i ? LOGIN_ACCESS : LOGIN_USERNAME}));
    return NULL;
}

static const char *sql_fill(struct filler *f, const char *at)
{
    struct parameter values[QUERY_WORDS_MAX], value;
    unsigned values_n = 0, own_n = 0;
    for (char quote = 0, name[16]; *at;) {
        const size_t n = quote ? 0 : sql_placeholder_at(f->kind, at, &value);
        if (n && values_n == QUERY_WORDS_MAX - 1)
            return too_many;
        if (n) {
            values[values_n++] = value;
            snprintf(name, sizeof name, "$%u", values_n);
            word_put(f, bytes_str(f->syntax == QUERY_PGSQL ? name : "?"));
            at += n;
            continue;
        }
        if (quote && f->kind == DIALECT_EMQX5 && placeholder_at(f->kind, at, &value))
            return "has a placeholder inside a quoted text; join the texts with CONCAT()";
        if (unknown_at(f->kind, at))
            return unknown_at(f->kind, at);
        if (!quote && f->syntax == QUERY_MYSQL && *at == '?')
            own_n++;
        else if (!quote && f->syntax == QUERY_PGSQL && *at == '$' && at[1] > '0' + (int)own_n && at[1] <= '9')
            own_n = (unsigned)(at[1] - '0');
        const size_t step = quote && f->syntax == QUERY_MYSQL && *at == '\\' && at[1] ? 2 : 1;
        if (quote ? *at == quote : *at == '\'' || *at == '"')
            quote = quote ? '\0' : *at;
        word_put(f, bytes_of(at, step));
        at += step;
    }
    word_end(f);
    if (f->kind == DIALECT_GO_AUTH)
        return go_auth_parameters_add(f, own_n);
    for (unsigned i = 0; i < values_n; i++)
        query_add(f->q, value_use(f, values[i]));
    return own_n ? "has a parameter of the dialect go-auth" : NULL;
}

/* ---- Redis and LDAP ------------------------------------------------------------------------------- */

/* Both RFC 4514 and RFC 4515 let any byte be written as a backslash and two hexadecimal digits. */
static void ldap_value_put(struct filler *f, struct bytes value)
{
    for (uint32_t i = 0; i < value.n; i++) {
        const uint8_t c = value.p[i];
        char escaped[4];
        snprintf(escaped, sizeof escaped, "\\%02x", c);
        word_put(f,
                 c <= ' ' || c >= 0x7f || strchr("\"#()*+,;<=>\\", c) ? bytes_str(escaped) : bytes_of(&c, 1));
    }
}

static const char *word_fill(struct filler *f, const char *at, const char *end)
{
    for (size_t n; at < end; at += n) {
        struct parameter value;
        n = placeholder_at(f->kind, at, &value);
        if (!n && unknown_at(f->kind, at))
            return unknown_at(f->kind, at);
        if (!n)
            word_put(f, bytes_of(at, n = 1));
        else if (f->syntax == QUERY_REDIS)
            word_put(f, value_use(f, value));
        else
            ldap_value_put(f, value_use(f, value));
    }
    return word_end(f) ? NULL : too_many;
}

static const char *redis_fill(struct filler *f, const char *at)
{
    static const char blanks[] = " \t\r\n";
    const char *fault = NULL;
    while (!fault && *(at += strspn(at, blanks))) {
        const bool is_quoted = *at == '"' || *at == '\'';
        const char *end = is_quoted ? strchr(at + 1, *at) : at + strcspn(at, blanks);
        if (!end)
            return "has a quote that is not closed";
        fault = word_fill(f, at + is_quoted, end);
        at = end + is_quoted;
    }
    return fault;
}

const char *query_fill(struct query *q, enum dialect_kind kind, enum query_syntax syntax,
                       const char *template, const struct login *login)
{
    struct filler f = {.q = q, .kind = kind, .syntax = syntax, .login = login};
    const char *fault = NULL;
    switch (syntax) {
    case QUERY_PGSQL:
    case QUERY_MYSQL:
        fault = sql_fill(&f, template);
        break;
    case QUERY_REDIS:
        fault = redis_fill(&f, template);
        break;
    case QUERY_LDAP_FILTER:
    case QUERY_LDAP_DN: /* EMQX 4 has no such templates of its own */
        f.kind = kind == DIALECT_EMQX4 ? DIALECT_EMQX5 : kind;
        fault = word_fill(&f, template, template + strlen(template));
        break;
    }
    if (f.word)
        sodium_memzero(f.word, f.cap);
    free(f.word);
    return fault;
}
