cmake_minimum_required(VERSION 4.4)
project(covey VERSION 0.5.0 LANGUAGES C DESCRIPTION "A clustered MQTT broker")

list(APPEND CMAKE_MODULE_PATH ${CMAKE_SOURCE_DIR}/cmake)
include(GNUInstallDirs)
include(CoveyOptions)      # language level, warnings, sanitizers
include(CoveyHardening)    # stack protector, RELRO, ...
include(CoveyLibrary)      # covey_library(): one folder, one library, one row of the include table
include(CoveyDependencies) # libevent, LMDB, libsodium, ...
include(CoveyFeatures)     # connectors and ExHook: each has a switch, and may have a library
include(CoveyRaft)         # libraft, in a version that is safe
if(COVEY_UNITY)
  include(CoveyUnity)
endif()

add_subdirectory(node/admin/dashboard) # first, so that npm runs beside the compiler and nothing waits for it

# From the bottom up: a folder may only use what stands above it here.
add_subdirectory(proto)
add_subdirectory(storage)
add_subdirectory(cluster)
add_subdirectory(node)
if(NOT COVEY_SANITIZE)
  add_library(stamp MODULE sdk/stamp.c) # the example plugin
  set_target_properties(stamp PROPERTIES PREFIX "")
endif()
if(COVEY_PACKAGE AND NOT COVEY_SANITIZE)
  include(CoveyPackage) # manual, completions, Debian package
endif()

if(COVEY_BENCH)
  add_subdirectory(bench)
endif()
if(COVEY_TESTS OR COVEY_FUZZ)
  enable_testing()
  add_subdirectory(tests)
endif()
