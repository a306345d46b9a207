option(COVEY_TESTS "build the tests" ON)
option(COVEY_BENCH "build covey-bench and the micro benchmarks" ON)
option(COVEY_PACKAGE "build the manual and completions; have the target package" ON)
option(COVEY_ONE_BUILD "for a build that nobody edits or debugs: no debug information, warnings or compiler cache" OFF)
option(COVEY_UNITY "compile sources in batches: a whole build is quicker, and one after a small change slower" ${COVEY_ONE_BUILD})
option(COVEY_FUZZ "build the libFuzzer targets (clang)" OFF)
set(COVEY_SANITIZE "" CACHE STRING "sanitizers to build with, e.g. address,undefined or thread")

if(NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES)
  set(CMAKE_BUILD_TYPE RelWithDebInfo CACHE STRING "Debug, Release, RelWithDebInfo or None" FORCE)
endif()

if(NOT (CMAKE_C_COMPILER_ID STREQUAL "GNU" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 16) AND
   NOT (CMAKE_C_COMPILER_ID STREQUAL "Clang" AND CMAKE_C_COMPILER_VERSION VERSION_GREATER_EQUAL 22))
  message(FATAL_ERROR "Covey needs GCC 16 or Clang 22, or a later version. ${CMAKE_C_COMPILER} is "
    "${CMAKE_C_COMPILER_ID} ${CMAKE_C_COMPILER_VERSION}. Name another compiler in CC, and configure again with --fresh.")
endif()
set(CMAKE_C_STANDARD 23)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_EXPORT_COMPILE_COMMANDS ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR})

add_compile_definitions(_GNU_SOURCE COVEY_VERSION="${PROJECT_VERSION}")
set(COVEY_IMAGE "" CACHE STRING "the published image of this version, which the importer's advice names")
if(COVEY_IMAGE)
  add_compile_definitions(COVEY_IMAGE="${COVEY_IMAGE}")
endif()
add_compile_options(-Wall -Wextra -Wshadow -Wstrict-prototypes -Wmissing-prototypes -Wpointer-arith
  -Wcast-qual -Wwrite-strings -Wvla -Wundef -Wformat=2 -fno-common -fno-strict-aliasing)
# Otherwise GCC clears only the first member of a union for {0}. The code of protobuf-c relies on more, and so may ours.
add_compile_options($<$<C_COMPILER_ID:GNU>:-fzero-init-padding-bits=unions>)
option(COVEY_WERROR "treat warnings as errors" OFF)
if(COVEY_WERROR)
  add_compile_options(-Werror)
endif()
if(CMAKE_SYSTEM_PROCESSOR STREQUAL "aarch64")
  add_compile_options(-fsigned-char) # as on amd64, where most tests run
endif()
if(COVEY_ONE_BUILD)
  add_compile_options(-g0 -pipe)
endif()
# Looking for warnings takes an eighth of the compiler's time. The preset asan finds them for the sources of tsan.
if(NOT COVEY_WERROR AND (COVEY_ONE_BUILD OR COVEY_SANITIZE STREQUAL "thread"))
  add_compile_options(-w)
endif()
if(COVEY_SANITIZE)
  add_compile_options(-fsanitize=${COVEY_SANITIZE} -fno-omit-frame-pointer -fno-sanitize-recover=all)
  # With sanitizers gcc omits --as-needed, and every test program would load all 50 libraries of the broker.
  add_link_options(-fsanitize=${COVEY_SANITIZE} -Wl,--as-needed -Wl,--build-id=none)
  # Each start of a position-independent program would relocate the pointers in the sanitizers' tables.
  add_link_options($<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:-no-pie>)
endif()
# The tables for UBSan's messages double the size of the program, and the leak check reads them at each exit. Without
# them, UBSan makes the same checks and stops at an illegal instruction, for which ASan prints the stack.
option(COVEY_UBSAN_MESSAGES "UBSan names the undefined operation and its values, and not only its line" ON)
if(COVEY_SANITIZE MATCHES "undefined" AND NOT COVEY_UBSAN_MESSAGES)
  add_compile_options(-fsanitize-undefined-trap-on-error)
  add_link_options(-fsanitize-undefined-trap-on-error)
endif()
# For code that takes longer to compile than to run in the tests: the rest of the calling folder. AddressSanitizer makes
# the same checks there by calls instead of inline code, which compiles in 70 % of the time.
function(covey_prefer_compile_time)
  if(COVEY_SANITIZE MATCHES "address" AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    add_compile_options(--param=asan-instrumentation-with-call-threshold=0)
  endif()
endfunction()
# With a sanitizer, the rest of the calling folder is not optimised, which saves a fifth of the compiler's time.
function(covey_leave_unoptimised)
  if(COVEY_SANITIZE AND NOT COVEY_FUZZ)
    add_compile_options(-O0)
  endif()
endfunction()
# The shipped program leaves out the functions that all callers have inlined, and those that only tests call.
if(NOT COVEY_TESTS AND NOT COVEY_SANITIZE)
  add_compile_options($<$<CONFIG:Release,RelWithDebInfo>:-ffunction-sections>)
  add_link_options($<$<CONFIG:Release,RelWithDebInfo>:-Wl,--gc-sections>)
  # The padding before the targets of jumps is 3 % of the code. Loops and functions stay aligned.
  add_compile_options($<$<AND:$<CONFIG:Release,RelWithDebInfo>,$<C_COMPILER_ID:GNU>>:-fno-align-jumps>)
  # The defaults of Debian's GCC, which other builds of GCC lack.
  add_link_options(-Wl,--as-needed,--build-id,--hash-style=gnu)
endif()
# For a library in whose own code a node spends little time: an optimised build makes it small instead of fast. Debuggers
# and perf walk its stack by frame pointers, which take far less space than unwind tables.
function(covey_prefer_size target)
  target_compile_options(${target} PRIVATE
    "$<$<CONFIG:Release,RelWithDebInfo>:-Os;-fno-asynchronous-unwind-tables;-fno-omit-frame-pointer>")
endfunction()
if(COVEY_TESTS OR COVEY_SANITIZE)
  find_program(COVEY_MOLD mold) # links some 300 tests in a quarter of the time
  if(COVEY_MOLD AND CMAKE_C_COMPILER_ID STREQUAL "GNU")
    add_link_options(-fuse-ld=mold -Wl,--no-threads) # ninja keeps the cores busy
    # If the code ends in the last bytes of a page, mold 1.10 puts .tbss and the start of RELRO into a page
    # that is not mapped, and the program cannot be loaded. With this option, data begins on its own page.
    add_link_options(-Wl,-z,separate-code)
  endif()
endif()
# Plain ar and ranlib load the plugins of all installed compilers, which takes far longer than their work.
if(CMAKE_C_COMPILER_AR AND CMAKE_C_COMPILER_RANLIB)
  set(CMAKE_AR ${CMAKE_C_COMPILER_AR})
  set(CMAKE_RANLIB ${CMAKE_C_COMPILER_RANLIB})
endif()
find_program(COVEY_CCACHE ccache)
if(COVEY_CCACHE AND NOT COVEY_ONE_BUILD) # filling the cache adds a third to the time
  set(CMAKE_C_COMPILER_LAUNCHER ${COVEY_CCACHE})
endif()
if(COVEY_FUZZ)
  add_compile_options(-fsanitize=fuzzer-no-link)
endif()
