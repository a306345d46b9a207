# micro_NAME.c: one program that measures one module and prints its numbers.
add_executable(micro_store micro_store.c)
target_link_libraries(micro_store PRIVATE storage)
add_executable(micro_review micro_review.c)
target_link_libraries(micro_review PRIVATE node_core)
add_executable(micro_turns micro_turns.c ${CMAKE_SOURCE_DIR}/node/admin/kit/heap.c)
target_link_libraries(micro_turns PRIVATE node_core)
add_executable(micro_seal micro_seal.c)
target_link_libraries(micro_seal PRIVATE PkgConfig::SODIUM OpenSSL::Crypto)
