covey_library(NAME cluster_io
  SOURCES cluster_io.c thread.c inline_turn.c call.c udp.c tcp.c conn.c handshake.c seal.c datagram.c secret.c
    join_client.c join_grant.c join_serve.c join_token.c resolve.c sockaddr.c
  DEPS node_mesh node_core node_mail proto_rpc
  LIBS PkgConfig::EVENT PkgConfig::SODIUM PkgConfig::CARES PkgConfig::URCU OpenSSL::Crypto Threads::Threads)
