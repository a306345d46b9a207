covey_library(NAME node_file SOURCES
  fallback.c
  file_line.c
  file_replace.c
  filetext.c
  DEPS proto_base
  LIBS PkgConfig::SODIUM)
