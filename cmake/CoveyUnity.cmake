# A unity build: the sources of a target are compiled in batches, so that the compiler starts and reads the headers once
# for some twenty of them. See docs/internals/decisions/0070-unity-builds.md.
# A source with flags of its own, or with the property SKIP_UNITY_BUILD_INCLUSION, is compiled alone.
find_program(COVEY_AWK NAMES mawk awk REQUIRED)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${CMAKE_CURRENT_LIST_DIR}/unity.awk)

# Sets `out` to the sources of a target that may be in a batch, relative to the top of the tree.
function(covey_unity_candidates out target)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  list(FILTER sources INCLUDE REGEX "\\.c$")
  list(FILTER sources EXCLUDE REGEX "^/") # generated sources have absolute paths
  set(${out} "")
  foreach(source ${sources})
    cmake_path(ABSOLUTE_PATH source BASE_DIRECTORY ${folder} NORMALIZE)
    foreach(property COMPILE_DEFINITIONS COMPILE_OPTIONS SKIP_UNITY_BUILD_INCLUSION)
      get_source_file_property(is_alone ${source} DIRECTORY ${folder} ${property})
      if(is_alone)
        break()
      endif()
    endforeach()
    if(NOT is_alone)
      cmake_path(RELATIVE_PATH source BASE_DIRECTORY ${CMAKE_SOURCE_DIR})
      list(APPEND ${out} ${source})
    endif()
  endforeach()
  return(PROPAGATE ${out})
endfunction()

# Appends the input of unity.awk for the targets of a folder and of those below it.
function(covey_unity_list file folder)
  get_property(targets DIRECTORY ${folder} PROPERTY BUILDSYSTEM_TARGETS)
  foreach(target ${targets})
    covey_unity_candidates(candidates ${target})
    list(JOIN candidates " " line)
    if(line MATCHES " ")
      file(APPEND ${file} "${target} ${line}\n")
    endif()
  endforeach()
  get_property(folders DIRECTORY ${folder} PROPERTY SUBDIRECTORIES)
  list(REMOVE_ITEM folders ${CMAKE_SOURCE_DIR}/tests) # few of their targets have several sources
  foreach(below ${folders})
    covey_unity_list(${file} ${below})
  endforeach()
endfunction()

# covey_unity_batch(TARGET SOURCE [MACRO...]...) replaces the sources by one that includes them. Its paths are relative,
# so that ccache knows it in another clone.
function(covey_unity_batch target)
  get_target_property(folder ${target} SOURCE_DIR)
  get_target_property(sources ${target} SOURCES)
  set(text "")
  foreach(word IN LISTS ARGN)
    if(word MATCHES "\\.c$")
      string(APPEND text "#include \"${word}\"\n")
      file(RELATIVE_PATH source ${folder} ${CMAKE_SOURCE_DIR}/${word})
      list(REMOVE_ITEM sources ${source})
    else()
      string(APPEND text "#undef ${word}\n")
    endif()
  endforeach()
  string(REPLACE / - name batch/${ARGV1})
  set(batch ${CMAKE_BINARY_DIR}/unity/${target}/${name})
  file(CONFIGURE OUTPUT ${batch} CONTENT "${text}")
  # A local name may shadow a static one of another source. tests/tidy compiles each source alone, with this warning.
  set_property(SOURCE ${batch} DIRECTORY ${folder} PROPERTY COMPILE_OPTIONS -Wno-shadow)
  set_property(TARGET ${target} PROPERTY SOURCES ${batch} ${sources})
endfunction()

# Writes the preprocessed headers of the C library that have short names.
function(covey_unity_libc file)
  set(headers dirent fcntl math netdb poll signal stdio stdlib string sys/socket sys/stat sys/wait time unistd)
  list(TRANSFORM headers REPLACE .+ "-include;\\0.h")
  execute_process(COMMAND ${CMAKE_C_COMPILER} -D_GNU_SOURCE ${headers} -E -P -o ${file} -xc /dev/null COMMAND_ERROR_IS_FATAL ANY)
endfunction()

function(covey_unity)
  set(input ${CMAKE_BINARY_DIR}/unity/sources.txt)
  file(WRITE ${input} "")
  covey_unity_list(${input} ${CMAKE_SOURCE_DIR})
  set(ENV{LIBC_DECLARATIONS} ${CMAKE_BINARY_DIR}/unity/libc.i)
  covey_unity_libc($ENV{LIBC_DECLARATIONS})
  execute_process(COMMAND ${COVEY_AWK} -f ${CMAKE_CURRENT_FUNCTION_LIST_DIR}/unity.awk INPUT_FILE ${input}
    WORKING_DIRECTORY ${CMAKE_SOURCE_DIR} OUTPUT_VARIABLE batches COMMAND_ERROR_IS_FATAL ANY)
  string(REPLACE "\n" ";" batches "${batches}")
  foreach(batch ${batches})
    separate_arguments(batch)
    covey_unity_batch(${batch})
  endforeach()
endfunction()
cmake_language(DEFER CALL covey_unity) # when all targets are known
