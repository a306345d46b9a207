add_executable(sim_partitions balance.c clients.c judge.c main.c progress.c requests.c)
target_link_libraries(sim_partitions PRIVATE sim_world)
set_target_properties(sim_partitions PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-sim-partitions)
covey_series(partitions 200 sim_partitions --seeds)
covey_series(breaks 20 sim_partitions --breaks --seeds)
covey_series(handovers 60 sim_partitions --handovers --seeds)
covey_series(mirrors 40 sim_partitions --mirrors --seeds)
covey_series(imports 60 sim_partitions --imports --seeds)
covey_series(sick 40 sim_partitions --sick --seeds)
# A clean worker leaves while jobs are on their way to it, and the backlog has no leader.
add_test(NAME sim/worker_leaves COMMAND sim_partitions --from 6115 --seeds 1)
# A node without a quorum dies while a clean worker holds a job that has bypassed the backlog.
add_test(NAME sim/worker_without_quorum COMMAND sim_partitions --from 1215 --seeds 1)
set_tests_properties(sim/worker_leaves sim/worker_without_quorum PROPERTIES LABELS sim TIMEOUT 600)
