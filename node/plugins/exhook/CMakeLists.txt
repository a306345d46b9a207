set(generated ${CMAKE_CURRENT_BINARY_DIR}/exhook.pb-c.c ${CMAKE_CURRENT_BINARY_DIR}/exhook.pb-c.h)
add_custom_command(OUTPUT ${generated}
  COMMAND ${PROTOC_C} --c_out=${CMAKE_CURRENT_BINARY_DIR} --proto_path=${CMAKE_SOURCE_DIR}/sdk exhook.proto
  DEPENDS ${CMAKE_SOURCE_DIR}/sdk/exhook.proto VERBATIM)
# Every build validates the URL of a server, and generates the header that fields.h includes.
covey_library(NAME node_plugins_exhook SOURCES
  url.c
  ${CMAKE_CURRENT_BINARY_DIR}/exhook.pb-c.h
  DEPS node_libcurl node_plugins_hooks proto_topic proto_base)
set_property(SOURCE url.c PROPERTY SKIP_UNITY_BUILD_INCLUSION ON) # covey-minimal links no other source
if(COVEY_HAS_EXHOOK)
  target_sources(node_plugins_exhook PRIVATE
    client_queue.c
    events.c
    exhook.c
    fields.c
    grpc.c
    pipe.c
    registry.c
    requests.c
    stream.c
    verdicts.c
    ${generated})
  target_link_libraries(node_plugins_exhook PRIVATE PkgConfig::NGHTTP2 PkgConfig::PROTOBUFC OpenSSL::SSL)
else()
  target_sources(node_plugins_exhook PRIVATE exhook_none.c)
endif()
target_include_directories(node_plugins_exhook SYSTEM PRIVATE ${CMAKE_BINARY_DIR} ${CMAKE_CURRENT_BINARY_DIR})
set_source_files_properties(${generated} PROPERTIES COMPILE_OPTIONS "-w")
# Unlike GCC, Clang reports the casts inside of the macros of protobuf-c and OpenSSL.
target_compile_options(node_plugins_exhook PRIVATE $<$<C_COMPILER_ID:Clang>:-Wno-cast-qual>)
