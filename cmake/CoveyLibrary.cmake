# covey_library(NAME proto_mqtt SOURCES a.c b.c DEPS proto_topic LIBS PkgConfig::X)
# One folder is one static library. Headers are included by their path from the top of the tree,
# as in #include "proto/mqtt/packet.h". LIBS are system libraries, private to the folder.
function(covey_library)
  cmake_parse_arguments(ARG "" "NAME" "SOURCES;DEPS;LIBS" ${ARGN})
  add_library(${ARG_NAME} STATIC ${ARG_SOURCES})
  target_include_directories(${ARG_NAME} PUBLIC ${CMAKE_SOURCE_DIR})
  target_link_libraries(${ARG_NAME} PUBLIC ${ARG_DEPS} PRIVATE ${ARG_LIBS})
endfunction()

# covey_module(NAME node_backup SOURCES a.c b.c DEPS node_users) is covey_library() for a folder that builds on the frame
# of node/admin. node/CMakeLists.txt finds each such folder by itself, and the program links it.
function(covey_module)
  cmake_parse_arguments(ARG "" "NAME" "SOURCES;DEPS;LIBS" ${ARGN})
  covey_library(NAME ${ARG_NAME} SOURCES ${ARG_SOURCES} DEPS ${ARG_DEPS} node_admin
    LIBS ${ARG_LIBS} PkgConfig::EVENT PkgConfig::JANSSON PkgConfig::SODIUM)
  set_property(GLOBAL APPEND PROPERTY COVEY_MODULES ${ARG_NAME})
endfunction()
