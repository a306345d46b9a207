covey_library(NAME proto_shard SOURCES codecs.c DEPS proto_rpc)
