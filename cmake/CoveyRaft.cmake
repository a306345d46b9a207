# libraft of cowsql, for cluster/raft: the target Raft::Raft, if it is there. It is linked statically, which leaves
# out its libuv backend. See docs/internals/decisions/0058-replicated-store.md.
set(COVEY_RAFT AUTO CACHE STRING "build clustering and its replicated store: ON, OFF, or AUTO if libraft is installed")
set(raft_help "deploy/packages/install raft installs version 0.22.1, as a package or from its source")
if(NOT COVEY_RAFT)
  return()
endif()

find_path(RAFT_INCLUDE raft.h NO_CACHE)
find_library(RAFT_ARCHIVE libraft.a NO_CACHE)
if(NOT RAFT_INCLUDE OR NOT RAFT_ARCHIVE)
  if(NOT COVEY_RAFT STREQUAL AUTO OR COVEY_REQUIRE_FEATURES)
    message(FATAL_ERROR "COVEY_RAFT is on, but libraft is missing: ${raft_help}.")
  endif()
  message(STATUS "Clustering is left out, because libraft is missing: ${raft_help}")
  list(APPEND COVEY_NOT_FOUND RAFT)
  return()
endif()

# Before 0.22.0 there is no raft_step() as Covey calls it, and 0.22.0 frees memory twice. The library of the same
# name by Canonical has no raft_step() at all.
set(raft_version "")
file(READ ${RAFT_INCLUDE}/raft.h raft_header)
foreach(part MAJOR MINOR RELEASE)
  string(REGEX MATCH "#define RAFT_VERSION_${part} +([0-9]+)" found "${raft_header}")
  list(APPEND raft_version "${CMAKE_MATCH_1}")
endforeach()
list(JOIN raft_version . raft_version)
if(NOT raft_header MATCHES "raft_step\\(" OR NOT raft_version VERSION_GREATER_EQUAL 0.22.1)
  message(FATAL_ERROR "${RAFT_INCLUDE}/raft.h is of a libraft that is not safe to use (version ${raft_version}). "
    "Covey needs that of cowsql, release 0.22.1: ${raft_help}. -DCOVEY_RAFT=OFF builds without it.")
endif()

# The version number does not tell release 0.22.1 from the development branch, so a small program does.
if(NOT CMAKE_CROSSCOMPILING OR CMAKE_CROSSCOMPILING_EMULATOR)
  try_run(raft_probe_status raft_probe_builds SOURCES ${CMAKE_CURRENT_LIST_DIR}/raft_probe.c NO_CACHE
    CMAKE_FLAGS -DINCLUDE_DIRECTORIES=${RAFT_INCLUDE} LINK_LIBRARIES ${RAFT_ARCHIVE})
  if(NOT raft_probe_builds OR NOT raft_probe_status EQUAL 0)
    message(FATAL_ERROR "${RAFT_ARCHIVE} does not behave like release 0.22.1 of libraft, and Covey would crash with it. "
      "Is it built from the development branch? ${raft_help}. -DCOVEY_RAFT=OFF builds without it.")
  endif()
endif()

add_library(Raft::Raft STATIC IMPORTED)
set_target_properties(Raft::Raft PROPERTIES IMPORTED_LOCATION ${RAFT_ARCHIVE}
  INTERFACE_INCLUDE_DIRECTORIES ${RAFT_INCLUDE})
