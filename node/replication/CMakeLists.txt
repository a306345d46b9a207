if(TARGET cluster_raft)
  covey_library(NAME node_replication SOURCES entries.c survey.c DEPS node_core cluster_raft)
endif()
add_subdirectory(io)
