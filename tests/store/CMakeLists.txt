covey_library(NAME store_in_memory SOURCES mem.c mem_file.c mem_tree.c DEPS storage LIBS Threads::Threads)
