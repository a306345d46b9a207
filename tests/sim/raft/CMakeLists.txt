add_executable(sim_raft damage.c disk.c faults.c main.c net.c oracle.c rest.c scenarios_damage.c scenarios_fitness.c scenarios_leaders.c scenarios_members.c scenarios_snapshots.c snapshot.c world.c writer.c)
target_link_libraries(sim_raft PRIVATE cluster_raft store_in_memory PkgConfig::PROTOBUFC)
set_target_properties(sim_raft PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-sim-raft)
covey_series(raft/faults 2000 sim_raft --seeds)
covey_series(raft/scenarios 20 sim_raft scenarios --seeds)
# In this seed, the log of the last copy deletes a row that a rebuild has left out.
covey_series(raft/deleted_gap 1 sim_raft --from 1909 --seeds)
# In this seed, a store with the copies of a snapshot is rebuilt, and then counts for a recovery without an order.
covey_series(raft/rebuilt_snapshot 1 sim_raft --from 1223 --seeds)
