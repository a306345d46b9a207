covey_library(NAME proto_topic SOURCES attrs.c intersect.c placeholders.c utf8.c topic.c DEPS proto_base)
