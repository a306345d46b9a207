/* SPDX-License-Identifier: Apache-2.0 */
#include "node/io/sources/driver.h"

#include "node/outbound/client.h"
#include "node/outbound/library.h"
#include "proto/base/clock.h"
#include "proto/base/mem.h"

#include <errno.h>
#include <ldap.h>
#include <openldap.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

/* LDAP. libldap only encodes and decodes the protocol. The connection is libcurl's, so TLS and timeouts work
 * as they do for connectors, and libldap reaches it through a layer of its socket buffer (lber-sockbuf(3)).
 */

#define FUNCTIONS(X)          \
    X(ber_free)               \
    X(ber_memfree)            \
    X(ber_sockbuf_add_io)     \
    X(ber_sockbuf_ctrl)       \
    X(ldap_err2string)        \
    X(ldap_first_entry)       \
    X(ldap_get_attribute_ber) \
    X(ldap_get_dn_ber)        \
    X(ldap_get_option)        \
    X(ldap_init_fd)           \
    X(ldap_msgfree)           \
    X(ldap_next_entry)        \
    X(ldap_sasl_bind_s)       \
    X(ldap_search_ext_s)      \
    X(ldap_set_option)        \
    X(ldap_unbind_ext)
static struct {
    FUNCTIONS(LIBRARY_FIELD)
} lib;
static const char *const names[] = {FUNCTIONS(LIBRARY_NAME)};
/* OpenLDAP 2.6 and 2.5 have different sonames, and the same interface for these functions. */
static const char *const ldap_sonames[] = {"libldap.so.2", "libldap-2.5.so.0", NULL};
static struct library library =
    LIBRARY_OR(SONAME_LDAP, ldap_sonames, "libldap2 (Debian 12: libldap-2.5-0)", names, lib);

/* slapd closes an anonymous connection at a request of 256 KB, which would count as an outage. */
enum { SEARCH_BYTES_MAX = 128 << 10 };

struct connection {
    const struct connector_conf *conf;
    CURL *easy;
    LDAP *ld;
    uint64_t until_ms; /* of the current request, as the next one */
    size_t read_n;
    bool is_own_user; /* the last bind was that of the source's own user */
};

/* ---- the transport -------------------------------------------------------------------------------- */

static int on_setup(Sockbuf_IO_Desc *layer, void *connection)
{
    layer->sbiod_pvt = connection;
    return 0;
}

/* Data always counts as ready, so that libldap waits in on_read() and not in its own poll(). */
static int on_control(Sockbuf_IO_Desc *layer, int option, void *arg)
{
    (void)layer, (void)arg;
    return option == LBER_SB_OPT_DATA_READY;
}

static bool has_read_too_much(const struct connection *c)
{
    return c->read_n > 2 * (size_t)ROWS_BYTES_MAX;
}

static ber_slen_t on_read(Sockbuf_IO_Desc *layer, void *p, ber_len_t n)
{
    struct connection *c = layer->sbiod_pvt;
    const uint64_t now_ms = mono_ms();
    const size_t got = now_ms < c->until_ms && !has_read_too_much(c)
                           ? client_read(c->easy, c->conf, p, n, (uint32_t)(c->until_ms - now_ms))
                           : 0;
    c->read_n += got;
    errno = got ? 0 : ECONNRESET;
    return got ? (ber_slen_t)got : -1;
}

static ber_slen_t on_write(Sockbuf_IO_Desc *layer, void *p, ber_len_t n)
{
    const struct connection *c = layer->sbiod_pvt;
    const bool is_written = client_write(c->easy, c->conf, bytes_of(p, n));
    errno = is_written ? 0 : EPIPE;
    return is_written ? (ber_slen_t)n : -1;
}

/* libldap initializes itself at its first call, which must not be made by two threads at once. */
static void library_init(void)
{
    int version;
    lib.ldap_get_option(NULL, LDAP_OPT_PROTOCOL_VERSION, &version);
}

static bool session_begin(struct connection *c)
{
    static Sockbuf_IO layer = {
        .sbi_setup = on_setup, .sbi_ctrl = on_control, .sbi_read = on_read, .sbi_write = on_write};
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    const int version = LDAP_VERSION3;
    ber_len_t incoming_max = 2 * (ber_len_t)ROWS_BYTES_MAX;
    curl_socket_t fd;
    Sockbuf *buffer;
    pthread_once(&once, library_init);
    return curl_easy_getinfo(c->easy, CURLINFO_ACTIVESOCKET, &fd) == CURLE_OK &&
           lib.ldap_init_fd(fd, LDAP_PROTO_EXT, "ldap://source", &c->ld) == LDAP_SUCCESS &&
           lib.ldap_set_option(c->ld, LDAP_OPT_PROTOCOL_VERSION, &version) == LDAP_OPT_SUCCESS &&
           lib.ldap_set_option(c->ld, LDAP_OPT_REFERRALS, LDAP_OPT_OFF) == LDAP_OPT_SUCCESS &&
           lib.ldap_get_option(c->ld, LDAP_OPT_SOCKBUF, (void *)&buffer) == LDAP_OPT_SUCCESS &&
           lib.ber_sockbuf_ctrl(buffer, LBER_SB_OPT_SET_MAX_INCOMING, &incoming_max) == 1 &&
           lib.ber_sockbuf_add_io(buffer, &layer, LBER_SBIOD_LEVEL_PROVIDER, c) == 0;
}

/* ---- requests ------------------------------------------------------------------------------------- */

static void request_begin(struct connection *c)
{
    c->until_ms = mono_ms() + option_request_ms(c->conf->connector);
    c->read_n = 0;
}

static enum driver_result failure(const char *what, int code, char error[CONNECTOR_ERROR_MAX])
{
    option_fail(error, "%s: %s", what, lib.ldap_err2string(code));
    return LDAP_API_ERROR(code) && code != LDAP_FILTER_ERROR ? DRIVER_LOST : DRIVER_FAILED;
}

static int simple_bind(const struct connection *c, const char *dn, struct bytes password)
{
    struct berval credentials = {password.n, (char *)(uintptr_t)password.p};
    return lib.ldap_sasl_bind_s(c->ld, dn, LDAP_SASL_SIMPLE, &credentials, NULL, NULL, NULL);
}

static enum driver_result own_bind(struct connection *c, char error[CONNECTOR_ERROR_MAX])
{
    const json_t *o = c->conf->connector;
    const int code =
        simple_bind(c, option_text(o, "username", ""), bytes_str(option_text(o, "password", "")));
    c->is_own_user = code == LDAP_SUCCESS;
    return c->is_own_user ? DRIVER_OK : failure("the bind of the source's own user", code, error);
}

/* Servers answer with one of these codes if the password is wrong, or the account is locked or has none. */
static enum driver_result client_bind(struct connection *c, const struct query *q, struct rows *out,
                                      char error[CONNECTOR_ERROR_MAX])
{
    const int code = simple_bind(c, (const char *)q->words[1].p, q->words[2]);
    c->is_own_user = false;
    out->columns_n = 1;
    if (code == LDAP_SUCCESS)
        return rows_add(out, bytes_str("dn")) && rows_add(out, q->words[1]) ? DRIVER_OK : DRIVER_TOO_LARGE;
    if (code == LDAP_INVALID_CREDENTIALS || code == LDAP_INAPPROPRIATE_AUTH ||
        code == LDAP_UNWILLING_TO_PERFORM || code == LDAP_CONSTRAINT_VIOLATION)
        return DRIVER_OK;
    return failure("the bind", code, error);
}

static struct bytes bytes_of_berval(struct berval v)
{
    return v.bv_len ? bytes_of(v.bv_val, v.bv_len) : bytes_str("");
}

static bool row_add(struct rows *out, struct bytes dn, struct bytes attribute, struct bytes value)
{
    return rows_add(out, dn) && rows_add(out, attribute) && rows_add(out, value);
}

static bool entry_add(const struct connection *c, LDAPMessage *entry, struct rows *out)
{
    const struct bytes none = {0};
    struct berval dn, name, *values;
    BerElement *ber = NULL;
    bool fits = lib.ldap_get_dn_ber(c->ld, entry, &ber, &dn) == LDAP_SUCCESS &&
                row_add(out, bytes_of_berval(dn), none, none);
    while (fits && (fits = lib.ldap_get_attribute_ber(c->ld, entry, ber, &name, &values) == LDAP_SUCCESS) &&
           name.bv_val) {
        for (size_t i = 0; fits && values && values[i].bv_val; i++)
            fits = row_add(out, none, bytes_of_berval(name), bytes_of_berval(values[i]));
        lib.ber_memfree(values);
    }
    lib.ber_free(ber, 0);
    return fits;
}

/* Returns true if a value of the client is part of the search's base. Only go-auth has group_dn, for ACLs. */
static bool base_has_placeholder(const struct connection *c, const struct query *q)
{
    const json_t *o = c->conf->connector;
    const bool is_go_auth = strcmp(option_text(o, "dialect", ""), "go-auth") == 0;
    const char *key = is_go_auth && strcmp(q->purpose, "acl") == 0 ? "group_dn" : "base_dn";
    return strstr(option_text(o, key, ""), is_go_auth ? "%s" : "${") != NULL;
}

/* A server also answers noSuchObject for a base that the source's own user may not read. */
static enum driver_result search(const struct connection *c, const struct query *q, struct rows *out,
                                 char error[CONNECTOR_ERROR_MAX])
{
    static char no_attributes[] = LDAP_NO_ATTRS;
    char *attributes[QUERY_WORDS_MAX] = {no_attributes};
    LDAPMessage *answer = NULL;
    if (q->words[1].n + q->words[2].n > SEARCH_BYTES_MAX) {
        option_fail(error, "a value is too long for a search");
        return DRIVER_BAD_VALUE;
    }
    for (uint32_t i = 3; i < q->n; i++)
        attributes[i - 3] = (char *)(uintptr_t)q->words[i].p;
    const int code = lib.ldap_search_ext_s(c->ld, (const char *)q->words[1].p, LDAP_SCOPE_SUBTREE,
                                           (const char *)q->words[2].p, attributes, 0, NULL, NULL, NULL,
                                           ROWS_MAX, &answer);
    out->columns_n = 3;
    bool fits = row_add(out, bytes_str("dn"), bytes_str("attribute"), bytes_str("value"));
    for (LDAPMessage *e = code == LDAP_SUCCESS ? lib.ldap_first_entry(c->ld, answer) : NULL; fits && e;
         e = lib.ldap_next_entry(c->ld, e))
        fits = entry_add(c, e, out);
    lib.ldap_msgfree(answer);
    if (!fits || code == LDAP_SIZELIMIT_EXCEEDED || has_read_too_much(c))
        return DRIVER_TOO_LARGE;
    if (code == LDAP_SUCCESS || (code == LDAP_NO_SUCH_OBJECT && base_has_placeholder(c, q)))
        return DRIVER_OK;
    const enum driver_result result = failure("the search", code, error);
    return code == LDAP_INVALID_DN_SYNTAX && base_has_placeholder(c, q) ? DRIVER_BAD_VALUE : result;
}

static enum driver_result root_dse_read(const struct connection *c, char error[CONNECTOR_ERROR_MAX])
{
    static char no_attributes[] = LDAP_NO_ATTRS;
    char *attributes[] = {no_attributes, NULL};
    LDAPMessage *answer = NULL;
    const int code = lib.ldap_search_ext_s(c->ld, "", LDAP_SCOPE_BASE, "(objectClass=*)", attributes, 0, NULL,
                                           NULL, NULL, 1, &answer);
    lib.ldap_msgfree(answer);
    return code == LDAP_SUCCESS ? DRIVER_OK : failure("the search", code, error);
}

static enum driver_result on_ask(void *connection, const struct query *q, struct rows *out,
                                 char error[CONNECTOR_ERROR_MAX])
{
    struct connection *c = connection;
    request_begin(c);
    if (cell_is(q->words[0], "ping"))
        return root_dse_read(c, error);
    if (cell_is(q->words[0], "bind"))
        return client_bind(c, q, out, error);
    const enum driver_result result = c->is_own_user ? DRIVER_OK : own_bind(c, error);
    return result == DRIVER_OK ? search(c, q, out, error) : result;
}

static void on_close(void *connection)
{
    struct connection *c = connection;
    if (c->ld)
        lib.ldap_unbind_ext(c->ld, NULL, NULL);
    curl_easy_cleanup(c->easy);
    free(c);
}

static void *on_open(const struct connector_conf *conf, char error[CONNECTOR_ERROR_MAX])
{
    CURL *easy =
        library_load(&library, error) ? client_connect_server(conf, LDAP_PORT, LDAPS_PORT, error) : NULL;
    if (!easy)
        return NULL;
    struct connection *c = mem_alloc(sizeof *c);
    *c = (struct connection){.conf = conf, .easy = easy};
    request_begin(c);
    if ((session_begin(c) || option_fail(error, "libldap does not take the connection")) &&
        own_bind(c, error) == DRIVER_OK)
        return c;
    on_close(c);
    return NULL;
}

const struct driver driver_ldap = {on_open, on_ask, on_close, "ping", &library};
