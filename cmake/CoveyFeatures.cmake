# The build switches of the optional features: one for each connector type, one for ExHook and one for LDAP.
# User sources in PostgreSQL, MySQL and Redis have the switches of their connectors.
#
#   -DCOVEY_KAFKA=AUTO   the default: built if its library is found; otherwise left out, with one line that says so
#   -DCOVEY_KAFKA=ON     a missing library is an error
#   -DCOVEY_KAFKA=OFF    left out
#
# Each feature sets COVEY_HAS_<NAME>, by which the folders select their source files. COVEY_LEFT_OUT lists the titles of
# all features that are not built, and COVEY_NOT_FOUND the names of those that lack a library.
option(COVEY_REQUIRE_FEATURES "treat AUTO as ON in the switches of the connectors, ExHook and libraft" OFF)
set(COVEY_LEFT_OUT "")
set(COVEY_NOT_FOUND "")

# covey_feature(KAFKA "the Kafka connector" FOUND <variable> PACKAGE <Debian package>)
# A feature without FOUND needs no library of its own.
function(covey_feature name title)
  cmake_parse_arguments(ARG "" "FOUND;PACKAGE" "" ${ARGN})
  set(COVEY_${name} AUTO CACHE STRING "build ${title}: ON, OFF, or AUTO: if its libraries are found")
  set_property(CACHE COVEY_${name} PROPERTY STRINGS AUTO ON OFF)
  string(TOUPPER "${COVEY_${name}}" switch)
  if(NOT switch MATCHES "^(AUTO|ON|OFF|TRUE|FALSE|YES|NO|1|0)$")
    message(FATAL_ERROR "COVEY_${name} must be ON, OFF or AUTO, not \"${COVEY_${name}}\"")
  endif()
  set(is_found ON)
  if(ARG_FOUND)
    set(is_found "${${ARG_FOUND}}")
  endif()
  if(NOT switch)
    message(STATUS "Leaving out ${title}: COVEY_${name} is OFF")
  elseif(is_found)
    set(COVEY_HAS_${name} ON PARENT_SCOPE)
    return()
  elseif(switch STREQUAL "AUTO" AND NOT COVEY_REQUIRE_FEATURES)
    message(STATUS "Leaving out ${title}: its library was not found (apt-get install ${ARG_PACKAGE})")
    set(COVEY_NOT_FOUND ${COVEY_NOT_FOUND} ${name} PARENT_SCOPE)
  else()
    message(FATAL_ERROR "Cannot build ${title}: its library was not found. Install ${ARG_PACKAGE}, or leave the feature "
      "out with -DCOVEY_${name}=OFF.")
  endif()
  set(COVEY_HAS_${name} OFF PARENT_SCOPE)
  set(COVEY_LEFT_OUT ${COVEY_LEFT_OUT} "${title}" PARENT_SCOPE)
endfunction()

# Finds a library that the program loads with dlopen() when a connector needs it (node/outbound/library.h). Sets
# `out` to its soname, or to nothing if the shared library or its header is missing.
function(covey_soname out name header)
  find_library(library ${name} NO_CACHE)
  find_path(include_dir ${header} NO_CACHE)
  set(${out} "" PARENT_SCOPE)
  if(library AND include_dir)
    execute_process(COMMAND ${CMAKE_READELF} -d ${library} OUTPUT_VARIABLE text COMMAND_ERROR_IS_FATAL ANY)
    if(text MATCHES "soname: \\[([^]]+)\\]")
      set(${out} ${CMAKE_MATCH_1} PARENT_SCOPE)
    endif()
  endif()
endfunction()

pkg_check_modules(PQ QUIET libpq)
pkg_check_modules(NGHTTP2 QUIET IMPORTED_TARGET libnghttp2)
# hiredis is linked statically where it can be: Debian 12 and 13 have different sonames of it, and one package serves both.
find_path(HIREDIS_INCLUDE hiredis/hiredis.h NO_CACHE)
if(HIREDIS_INCLUDE)
  find_library(HIREDIS_LIBRARY NAMES libhiredis.a hiredis NO_CACHE)
endif()
covey_soname(MARIADB_SONAME mariadb mariadb/mysql.h)
covey_soname(LDAP_SONAME ldap openldap.h)
covey_soname(RDKAFKA_SONAME rdkafka librdkafka/rdkafka.h)

# These three use only libcurl, which authentication needs in any case.
covey_feature(HTTP "the HTTP connector")
covey_feature(MQTT "the MQTT connector")
covey_feature(INFLUXDB "the InfluxDB connector")
covey_feature(PGSQL "the PostgreSQL connector" FOUND PQ_FOUND PACKAGE libpq-dev)
covey_feature(MYSQL "the MySQL connector" FOUND MARIADB_SONAME PACKAGE libmariadb-dev)
covey_feature(REDIS "the Redis connector" FOUND HIREDIS_LIBRARY PACKAGE libhiredis-dev)
covey_feature(KAFKA "the Kafka connector" FOUND RDKAFKA_SONAME PACKAGE librdkafka-dev)
covey_feature(EXHOOK "ExHook" FOUND NGHTTP2_FOUND PACKAGE libnghttp2-dev)
covey_feature(LDAP "users from LDAP" FOUND LDAP_SONAME PACKAGE libldap-dev)
