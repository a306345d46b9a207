find_library(CRYPT_LIBRARY crypt REQUIRED)

covey_library(NAME node_auth
  SOURCES
    acl_conditions.c
  attr_templates.c
    hook.c
    hook_dialect.c
    jwt.c
    jwt_acl.c
    jwt_keys.c
    jwt_signature.c
    oidc.c
    pwdigest.c
    pwhash.c
    pwtext.c
    scram.c
    scram_verifier.c
    sso.c
    users.c
  DEPS proto_topic proto_base LIBS PkgConfig::SODIUM PkgConfig::JANSSON OpenSSL::Crypto ${CRYPT_LIBRARY})

add_subdirectory(dialect)
