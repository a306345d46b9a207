if(TARGET cluster_raft)
  covey_library(NAME node_replication SOURCES entries.c leads.c survey.c survey_input.c DEPS node_mesh node_core cluster_raft)
endif()
add_subdirectory(io)
