covey_library(NAME proto_base SOURCES check.c clock.c err.c json_escape.c mem.c log.c padding.c rfc3339.c spelling.c units.c)
set_property(SOURCE check.c PROPERTY SKIP_UNITY_BUILD_INCLUSION ON) # the only object here that tests/tidy allows to print
