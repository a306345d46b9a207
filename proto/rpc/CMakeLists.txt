set(generated)
foreach(name cluster gossip)
  set(files ${CMAKE_CURRENT_BINARY_DIR}/${name}.pb-c.c ${CMAKE_CURRENT_BINARY_DIR}/${name}.pb-c.h)
  add_custom_command(OUTPUT ${files}
    COMMAND ${PROTOC_C} --c_out=${CMAKE_CURRENT_BINARY_DIR} --proto_path=${CMAKE_CURRENT_SOURCE_DIR} ${name}.proto
    DEPENDS ${name}.proto VERBATIM)
  list(APPEND generated ${files})
endforeach()
covey_library(NAME proto_rpc
  SOURCES arena.c gossip.c messages.c messages_admin.c messages_bans.c messages_ids.c messages_retained.c publish_entry.c
    route_messages.c rpc.c ${generated}
  DEPS proto_record proto_mqtt LIBS PkgConfig::PROTOBUFC)
target_include_directories(proto_rpc SYSTEM PRIVATE ${CMAKE_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR})
set_source_files_properties(${generated} PROPERTIES COMPILE_OPTIONS "-w")
# Unlike GCC, Clang reports the casts inside of protobuf-c's macros.
target_compile_options(proto_rpc PRIVATE $<$<C_COMPILER_ID:Clang>:-Wno-cast-qual>)
