covey_library(NAME node_mesh
  SOURCES
    admin.c
    bans.c
    barrier.c
    claims.c
    commands.c
    dial.c
    dispatch.c
    drain.c
    forward_rx.c
    forward_tx.c
    holds.c
    ids.c
    info.c
    mesh.c
    old_frames.c
    peer.c
    releases.c
    retained.c
    retained_confirm.c
    retained_exchange.c
    retained_sync.c
    routes_sync.c
    shard_frames.c
    wills.c
    wire.c
  DEPS node_core cluster_core proto_rpc)
