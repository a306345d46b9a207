covey_library(NAME node_auth_dialect SOURCES
  acl_lines.c
  acl_narrow.c
  dialect.c
  emqx.c
  go_auth.c
  ldap.c
  query.c
  rows.c
  stored_hash.c
  DEPS node_auth node_kit proto_topic proto_base LIBS PkgConfig::SODIUM PkgConfig::JANSSON OpenSSL::Crypto)
