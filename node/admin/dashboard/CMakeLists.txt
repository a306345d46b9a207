# The dashboard and the manual as a C file: installed with npm, built with esbuild, written as a table of compressed files.
# It needs Node.js 26, npm and, the first time, its registry; without Node.js 26 or npm the program is built without both.
set(COVEY_DASHBOARD AUTO CACHE STRING "build the dashboard into the program: ON, OFF, AUTO: when Node.js 26 and npm are \
there, or the path of a static_files.c that scripts/build has written elsewhere")
find_program(COVEY_NPM npm)
find_program(COVEY_NODE NAMES node nodejs)
execute_process(COMMAND ${CMAKE_CURRENT_LIST_DIR}/scripts/check-node ${COVEY_NODE}
  RESULT_VARIABLE node_status ERROR_VARIABLE node_problem ERROR_STRIP_TRAILING_WHITESPACE)
if(IS_ABSOLUTE "${COVEY_DASHBOARD}")
  set(with_dashboard OFF)
elseif(COVEY_DASHBOARD STREQUAL "AUTO")
  if(NOT (COVEY_NPM AND COVEY_NODE))
    set(with_dashboard OFF)
    message(STATUS "npm is not there: the dashboard is left out")
  elseif(NOT node_status EQUAL 0)
    set(with_dashboard OFF)
    message(STATUS "${node_problem} The dashboard is left out.")
  else()
    set(with_dashboard ON)
  endif()
else()
  set(with_dashboard ${COVEY_DASHBOARD})
  if(with_dashboard AND NOT (COVEY_NPM AND COVEY_NODE))
    message(FATAL_ERROR "COVEY_DASHBOARD=ON needs npm and node")
  elseif(with_dashboard AND NOT node_status EQUAL 0)
    message(FATAL_ERROR "${node_problem} To build without it: -DCOVEY_DASHBOARD=OFF")
  endif()
endif()

set(NO_FILES ${CMAKE_CURRENT_LIST_DIR}/../kit/static_none.c)
set(DASHBOARD_SOURCE ${NO_FILES})
if(IS_ABSOLUTE "${COVEY_DASHBOARD}")
  set(DASHBOARD_SOURCE ${COVEY_DASHBOARD})
endif()
if(with_dashboard)
  set(here ${CMAKE_CURRENT_LIST_DIR})
  set(out ${CMAKE_CURRENT_BINARY_DIR})
  set(DASHBOARD_SOURCE ${out}/static_files.c)
  # A folder changes when a file comes or goes. CONFIGURE_DEPENDS would look at every build, and none would find that
  # there is nothing to do.
  file(GLOB_RECURSE entries LIST_DIRECTORIES true ${here}/src/* ${here}/public/* ${here}/scripts/*)
  set(inputs "")
  foreach(entry ${here}/src ${here}/public ${here}/scripts ${entries})
    if(IS_DIRECTORY ${entry})
      set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${entry})
    else()
      list(APPEND inputs ${entry})
    endif()
  endforeach()
  list(APPEND inputs ${here}/index.html ${here}/tsconfig.json ${here}/package.json ${here}/package-lock.json)
  # The texts of modules. Watching their folders would configure again whenever an editor saves a source, so a new file is
  # found only by the next configuration. The list is written only when it changes, which covers a file that is gone.
  file(GLOB_RECURSE module_texts ${CMAKE_SOURCE_DIR}/node/dashboard.json)
  file(CONFIGURE OUTPUT module_texts.txt CONTENT "${module_texts}")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${module_texts})
  list(APPEND inputs ${module_texts} ${out}/module_texts.txt)
  # The dependency file lists the pages of the manual.
  add_custom_command(OUTPUT ${out}/static_files.c DEPFILE ${out}/static_files.c.d
    COMMAND ${here}/scripts/build ${out} ${COVEY_NPM} ${COVEY_NODE}
    DEPENDS ${inputs} WORKING_DIRECTORY ${here} COMMENT "Building the dashboard" VERBATIM)
endif()
# Only covey links the files, so that a changed page does not link all unit tests again. The other programs get the empty
# table, which the linker takes from its archive only if no object has defined one.
add_library(dashboard OBJECT ${DASHBOARD_SOURCE})
add_library(dashboard_none STATIC ${NO_FILES})
target_include_directories(dashboard PRIVATE ${CMAKE_SOURCE_DIR})
target_include_directories(dashboard_none PRIVATE ${CMAKE_SOURCE_DIR})
