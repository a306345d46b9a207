/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_IO_IO_CONF_H
#define COVEY_IO_IO_CONF_H

/* How a listener is configured. Certificates and transports know this of the I/O side, and not whoever runs
 * it (io.h). What it points at outlives it. */

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

struct settings;

enum io_kind { IO_TCP, IO_SSL, IO_WS, IO_WSS, IO_UNIX };

/* Bits of io_tls_conf.versions. */
enum { IO_TLS_1_2 = 1, IO_TLS_1_3 = 2 };
enum io_tls_verify { IO_VERIFY_NONE, IO_VERIFY_OPTIONAL /* if there is one */, IO_VERIFY_REQUIRED };

enum io_cert_name {
    IO_CERT_NONE,
    IO_CERT_CN,
    IO_CERT_DN,
    IO_CERT_SAN /* first URI, else DNS name, else e-mail */
};

/* Which parts of a verified certificate name the client: enum io_cert_name. */
struct io_cert_names {
    uint8_t user, client_id;
    bool has_organization; /* an identity keeps the O and the OU */
};

struct io_tls_conf {
    const char *certfile; /* PEM, the chain in order */
    const char *keyfile;
    const char *cafile;  /* to verify clients with; NULL or "": none */
    const char *crlfile; /* PEM, certificates that are revoked; NULL or "": none */
    /* PEM text in place of each of these four files; NULL or "": the file counts. */
    const char *cert, *key, *ca, *crl;
    const char *pskfile;      /* IDENTITY:KEY lines, see psk.h; NULL or "": none */
    bool has_psk_plugins;     /* who is not there may be known to a plugin */
    unsigned versions;        /* 0: both */
    const char *ciphers;      /* TLS 1.2, OpenSSL's syntax; NULL or "": OpenSSL's choice */
    const char *ciphersuites; /* TLS 1.3; the same */
    enum io_tls_verify verify;
    struct io_cert_names names;
    uint32_t handshake_timeout_ms; /* 0: 15 s */
};

enum io_ws_subprotocol { IO_WS_SUBPROTOCOL_REQUIRED, IO_WS_SUBPROTOCOL_OPTIONAL };

struct io_ws_conf {
    const char *path;         /* "/mqtt" */
    uint64_t frame_bytes_max; /* 0: the listener's packet_size_max and a little */
    enum io_ws_subprotocol subprotocol;
    bool is_frame_a_packet;     /* each MQTT packet gets a frame of its own */
    bool has_all_origins;       /* every web page may connect */
    const char *const *origins; /* else those of this machine and these, see ws_origin.h */
    size_t origins_n;
};

struct io_listener_conf {
    enum io_kind kind;
    const char *name;             /* "tcp:default"; one of a kind */
    struct sockaddr_storage addr; /* port 0: any; "::" takes IPv4 as well; not of IO_UNIX */
    bool is_localhost;            /* [::1] with the same port too, if it can be had */
    struct {
        const char *path;     /* absolute */
        unsigned mode;        /* of the file */
        const char *group;    /* NULL or "": that of the process */
    } file;                   /* of IO_UNIX */
    uint32_t connections_max; /* 0: no limit */
    uint32_t conn_rate_max;   /* new connections a second, the rest waits in the backlog; 0: no limit */
    uint32_t half_open_max;   /* connections without CONNECT of one worker; 0: 20,000. The oldest gives way */
    int backlog;              /* 0: 1024 */
    bool has_nagle;           /* small packets may wait for more: TCP_NODELAY off */
    bool is_enabled;          /* see io_listener_opens() */
    bool is_stopped;          /* by the operator; unlike is_enabled, a reload changes it for every listener */
    /* A reload may add, move and remove it, and an address that it cannot have does not stop the start. */
    bool is_dynamic;
    const char *const *access_rules; /* see access.h; good ones */
    size_t access_rules_n;
    const char *const *proxies; /* networks that send a header of the PROXY protocol; none: nobody does */
    size_t proxies_n;
    uint32_t proxy_timeout_ms; /* for that header */
    struct io_tls_conf tls;
    struct io_ws_conf ws;
    const struct settings *settings;
};

/* Whether io_start() and a reload open the listener. */
static inline bool io_listener_opens(const struct io_listener_conf *conf)
{
    return conf->is_enabled && !conf->is_stopped;
}

#endif
