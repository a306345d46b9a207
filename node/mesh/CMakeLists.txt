covey_library(NAME node_mesh
  SOURCES
    admin.c
    bans.c
    barrier.c
    claims.c
    clocks.c
  commands.c
    dial.c
    dispatch.c
    drain.c
    forward_rx.c
    forward_tx.c
    holds.c
    identity.c
    ids.c
    info.c
    mesh.c
    old_frames.c
    own_store.c
    peer.c
    peer_stores.c
    releases.c
    retained.c
    retained_confirm.c
    retained_exchange.c
    retained_snapshot.c
    retained_sync.c
    routes_sync.c
    shard_frames.c
    will_queries.c
    wills.c
    wire.c
  DEPS node_core cluster_core proto_rpc)

# Its unit test replaces the functions that it calls, so none of them may be inlined.
set_source_files_properties(claims.c PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
