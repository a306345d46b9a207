/* SPDX-License-Identifier: Apache-2.0 */
#ifndef COVEY_APP_KEYS_SSO_H
#define COVEY_APP_KEYS_SSO_H

/* Rows of config_keys.c about single sign-on: dashboard.sso, dashboard.oidc, dashboard.proxy_login. */

/* clang-format off */

#define SSO_KEYS                                                                                             \
    KEY("dashboard.sso.administrators", LIST, RELOAD | UNCOMPARED_IN_0_3, sso.administrators, "[]", 0, 256, NULL, \
        "groups, or user:NAME, that log in as administrators by OpenID Connect or the proxy",                \
        "Set it together with dashboard.oidc or dashboard.proxy_login.", "[ops]"),                           \
    KEY("dashboard.sso.viewers", LIST, RELOAD | UNCOMPARED_IN_0_3, sso.viewers, "[]", 0, 256, NULL,          \
        "groups, or user:NAME, that log in as viewers; everybody who is in neither list is refused",         \
        "Set it to let people look without changing anything.", "[staff]"),                                  \
    KEY("dashboard.sso.only", BOOL, RELOAD | UNCOMPARED_IN_0_3, sso.only, "false", 0, 0, NULL,               \
        "refuse logins with a password; API keys and covey ctl still work",                                  \
        "Switch it on once single sign-on works.", "true"),                                                  \
    KEY("dashboard.oidc.issuer", STRING, RELOAD | UNCOMPARED_IN_0_3, sso.oidc.issuer, "", 0, 2000, NULL,     \
        "issuer URL of your OpenID Connect provider, exactly as the provider writes it; empty: no login by OpenID Connect", \
        "Set it to log in to the dashboard with company accounts.", "https://login.example.com"),            \
    KEY("dashboard.oidc.client_id", STRING, RELOAD | UNCOMPARED_IN_0_3, sso.oidc.client_id, "", 0, 1000, NULL, \
        "client id under which Covey is registered at the provider",                                         \
        "OpenID Connect needs it.", "covey"),                                                                \
    KEY("dashboard.oidc.client_secret_file", PATH, RELOAD | UNCOMPARED_IN_0_3,                               \
        sso.oidc.client_secret_file, "", 0, 0, NULL,                                                         \
        "file with the client secret, which Covey reads at each login; empty: Covey is a public client",     \
        "Set it when the provider has given you a secret.", "/etc/covey/oidc-secret"),                       \
    KEY("dashboard.oidc.dashboard_url", STRING, RELOAD | PER_NODE, sso.oidc.dashboard_url, "", 0, 2000, NULL, \
        "URL at which people open the dashboard; register it at the provider as the redirect URI",           \
        "OpenID Connect needs it.", "https://mqtt.example.com/"),                                            \
    KEY("dashboard.oidc.scope", STRING, RELOAD | UNCOMPARED_IN_0_3,                                          \
        sso.oidc.scope, "openid profile email", 0, 1000, NULL,                                               \
        "scopes that Covey asks for, with blanks between them",                                              \
        "Add groups when the provider sends groups only with that scope.", "openid profile email groups"),   \
    KEY("dashboard.oidc.username_claim", STRING, RELOAD | UNCOMPARED_IN_0_3,                                 \
        sso.oidc.username_claim, "email", 0, 200, NULL,                                                      \
        "claim that user:NAME matches besides sub, and that the dashboard shows; email counts only if it is verified; empty: none", \
        "Change it only to a claim that users cannot choose themselves.", "preferred_username"),             \
    KEY("dashboard.oidc.groups_claim", STRING, RELOAD | UNCOMPARED_IN_0_3,                                   \
        sso.oidc.groups_claim, "groups", 0, 200, NULL,                                                       \
        "claim with the user's groups, in the ID token or in UserInfo; it may be a path with dots; empty: none", \
        "Change it when the provider has another name for it.", "roles"),                                    \
    KEY("dashboard.oidc.cacertfile", PATH, RELOAD | PER_NODE, sso.oidc.cafile, "", 0, 0, NULL,               \
        "PEM file with the CAs that sign the provider's certificate; empty: those of the system",            \
        "Set it when the certificate is from your own CA.", "/etc/covey/ca.pem"),                            \
    KEY("dashboard.oidc.proxy", STRING, RELOAD | SECRET | PER_NODE, sso.oidc.proxy, "", 0, 2000, NULL,       \
        "URL of the proxy through which Covey reaches the provider: http://, socks5:// or socks5h://; empty: none", \
        "Set it when the node reaches the internet only through a proxy.", "http://proxy.example.com:3128"), \
    KEY("dashboard.proxy_login.from", LIST, RELOAD | PER_NODE, sso.proxy_from, "[]", 0, 64, NULL,            \
        "addresses or networks of the reverse proxies that may say who the user is; empty: no login by a proxy", \
        "Set it when a proxy in front of the dashboard authenticates people.", "[10.0.0.5]"),                \
    KEY("dashboard.proxy_login.secret_file", PATH, RELOAD | UNCOMPARED_IN_0_3, sso.proxy_secret_file, "", 0, 0, NULL, \
        "file with a secret of at least 16 bytes, which the proxy sends in the header Covey-Proxy-Secret",   \
        "A login by the proxy needs it.", "/etc/covey/proxy-secret"),                                        \
    KEY("dashboard.proxy_login.user_header", STRING, RELOAD | UNCOMPARED_IN_0_3,                             \
        sso.proxy_user_header, "X-Forwarded-User", 0, 100, NULL,                                             \
        "header in which the proxy sends the user's name",                                                   \
        "Change it to the header that your proxy sets.", "Remote-User"),                                     \
    KEY("dashboard.proxy_login.groups_header", STRING, RELOAD | UNCOMPARED_IN_0_3,                           \
        sso.proxy_groups_header, "X-Forwarded-Groups", 0, 100, NULL,                                         \
        "header in which the proxy sends the user's groups; empty: it sends none",                           \
        "Make it empty unless the proxy sets or removes this header in every request.", "Remote-Groups"),    \
    KEY("dashboard.proxy_login.groups_separator", STRING, RELOAD | UNCOMPARED_IN_0_3,                        \
        sso.proxy_groups_separator, ",", 1, 1, NULL,                                                         \
        "character between the groups in that header",                                                       \
        "Change it when your proxy uses another one.", "|")

/* clang-format on */

#endif
