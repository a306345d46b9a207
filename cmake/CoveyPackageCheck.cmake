# Read by CPack before it builds the package. A feature may be absent from a package only if its switch says so, not
# because the machine happened to lack a library.
if(CPACK_COVEY_NOT_FOUND)
  list(TRANSFORM CPACK_COVEY_NOT_FOUND REPLACE ".+" "-DCOVEY_\\0=OFF" OUTPUT_VARIABLE switches)
  list(JOIN switches " " switches)
  message(FATAL_ERROR "The package would lack features whose libraries were not found. Run `deploy/packages/install "
    "features raft` and configure again, or leave them out on purpose with ${switches}.")
endif()
