# The pure part. node/app builds the thread, since only covey-replicated has it.
covey_library(NAME node_replication SOURCES entries.c survey.c DEPS node_core cluster_raft)
