# covey-bench: the load generator. It shares no code with the broker, so that it judges it from outside.
add_executable(covey-bench
  load/broker.c
  load/client.c
  load/die.c
  load/hist.c
  load/main.c
  load/net.c
  load/opts.c
  load/report.c
  load/run_conns.c
  load/run_devices.c
  load/run_filters.c
  load/run_fleet.c
  load/run_store.c
  load/run_traffic.c
  load/syncs.c
  load/tls.c
  load/traffic.c
  load/traffic_run.c
  load/traffic_store.c
  load/wire.c
  load/ws.c)
target_include_directories(covey-bench PRIVATE ${CMAKE_SOURCE_DIR})
target_link_libraries(covey-bench PRIVATE OpenSSL::SSL OpenSSL::Crypto)

if(COVEY_TESTS)
  enable_testing()
  add_test(NAME bench/selftest COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/selftest $<TARGET_FILE:covey-bench>)
  add_test(NAME bench/run COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/test_run.py $<TARGET_FILE_DIR:covey-bench>)
  set_tests_properties(bench/selftest bench/run PROPERTIES TIMEOUT 600)
endif()

# covey-floor: the least a libevent relay can cost; what stands above it is the broker's own.
add_library(bench_relay OBJECT floor/relay.c floor/topics.c ${CMAKE_SOURCE_DIR}/node/io/gather.c)
target_include_directories(bench_relay PUBLIC ${CMAKE_SOURCE_DIR})
add_executable(covey-floor floor/floor.c floor/tls_server.c)
target_link_libraries(covey-floor PRIVATE bench_relay PkgConfig::EVENT OpenSSL::SSL)

# covey-floor-uring: the same relay on io_uring. An experiment, built only when it is named.
pkg_check_modules(URING QUIET IMPORTED_TARGET liburing>=2.3)
if(URING_FOUND)
  add_executable(covey-floor-uring EXCLUDE_FROM_ALL floor/uring.c)
  target_link_libraries(covey-floor-uring PRIVATE bench_relay PkgConfig::URING)
endif()

if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/micro/CMakeLists.txt)
  add_subdirectory(micro)
endif()

# covey-raft-node: a node of the replicated store with a writer on top, for bench/replication and tests/e2e.
if(TARGET cluster_raft_io)
  add_executable(covey-raft-node raft_node/commands.c raft_node/main.c raft_node/workload.c)
  target_link_libraries(covey-raft-node PRIVATE cluster_raft_io PkgConfig::EVENT PkgConfig::SODIUM)
endif()
