# covey_series(NAME COUNT COMMAND...): a command whose last argument is a number of seeds. The test long/NAME has COUNT
# of them and runs only with `ctest -C long`; sim/NAME has the first COVEY_SEEDS_PERCENT percent, at least one.
set(COVEY_SEEDS_PERCENT 1 CACHE STRING "how many of the seeds of a series its test sim/NAME has")
function(covey_series name count)
  math(EXPR some "(${count} * ${COVEY_SEEDS_PERCENT} + 99) / 100")
  add_test(NAME sim/${name} COMMAND ${ARGN} ${some})
  set_tests_properties(sim/${name} PROPERTIES LABELS sim TIMEOUT 600)
  covey_long_series(${name} ${count} ${ARGN})
endfunction()
# Only long/NAME, for a series whose first seed alone would take too long.
function(covey_long_series name count)
  add_test(NAME long/${name} CONFIGURATIONS long COMMAND ${ARGN} ${count})
  set_tests_properties(long/${name} PROPERTIES LABELS long TIMEOUT 3600)
endfunction()

# The simulator is linked with the pure libraries only: if it needed a socket or a clock, it would not link.
covey_library(NAME sim_world SOURCES
  wire.c
  world.c
  world_faults.c
  world_net.c
  world_node.c
  world_old_disk.c
  world_partitions.c
  world_pipe.c
  world_presence.c
  world_raft.c
  world_raft_net.c
  world_rest.c
  world_retained.c
  DEPS store_in_memory node_replication node_mesh node_features node_core LIBS PkgConfig::SODIUM)
add_executable(sim sim_main.c client.c client_act.c client_read.c client_session.c judge.c plan.c trouble.c)
target_link_libraries(sim PRIVATE sim_world)
set_target_properties(sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-sim)
covey_series(seeds 300 sim --steps 800 --seeds)
# A cluster under faults as they come, without any, and under those with a beginning and an end.
covey_series(cluster 300 sim --nodes 3 --steps 600 --seeds)
covey_series(deferred 300 sim --flush 3000 --steps 800 --seeds)
covey_series(deferred_cluster 100 sim --flush 3000 --nodes 3 --steps 600 --seeds)
covey_series(wrong_clocks 10 sim --nodes 3 --steps 5000 --faults wrongclocks,links,power,stalls,hops --seeds)
covey_series(calm 100 sim --nodes 3 --calm --steps 600 --seeds)
covey_series(planned 50 sim --nodes 3 --steps 5000 --faults links,power,starts,stalls,stops,disks,clocks,hops --seeds)
covey_series(five 10 sim --nodes 5 --steps 5000 --faults links,deaths,stalls,hops --seeds)
# Nodes with 1, 3, 12 and 20 shards, and clients without a client id.
set(mixed --mixed-shards --no-ids)
covey_series(mixed 200 sim ${mixed} --steps 800 --seeds)
covey_series(mixed_cluster 200 sim ${mixed} --nodes 3 --steps 600 --seeds)
covey_series(mixed_expiry 100 sim ${mixed} --nodes 3 --expiry 1 --steps 600 --seeds)
covey_series(mixed_planned 20 sim ${mixed} --nodes 3 --steps 5000 --faults links,power,starts,stalls,stops,disks,clocks,hops --seeds)
covey_series(presence 100 sim ${mixed} --presence --steps 800 --seeds)
covey_series(presence_cluster 200 sim ${mixed} --presence --flush 3000 --nodes 3 --steps 600 --seeds)
covey_series(presence_planned 20 sim --presence --nodes 3 --steps 5000 --faults links,power,starts,stalls,deaths,stops,disks,clocks,hops --seeds)
covey_series(nine 10 sim ${mixed} --nodes 9 --partitions 16 --steps 1500 --seeds)
covey_long_series(twenty 4 sim ${mixed} --nodes 20 --partitions 16 --steps 3000
  --faults links,power,starts,stalls,deaths,stops,disks,clocks,hops --seeds)
# What must hold in a cluster, by name: PROGRAM SOURCE NAME..
covey_library(NAME sim_stage SOURCES actor.c scenario.c DEPS sim_world)
function(covey_scenarios program source)
  add_executable(${program} ${source})
  target_link_libraries(${program} PRIVATE sim_stage)
  string(REPLACE _ - output ${program})
  set_target_properties(${program} PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-${output})
  foreach(name ${ARGN})
    covey_series(scenario/${name} 20 ${program} ${name} --seeds)
  endforeach()
endfunction()
covey_scenarios(sim_scenarios scenario_main.c
  all_clean_subscribers_of_a_peer_get_it
  qos_1 qos_2 one_answer_of_many order_over_broken_links only_where_it_matches takeover_during_traffic
  two_connects_at_once taken_over_without_the_arbiter a_members_node_dies retained_from_both_sides
  suback_waits_for_nobody_for_ever a_peer_that_does_not_read)
covey_scenarios(sim_sessions scenario_sessions.c
  connected_longer_than_its_expiry its_client_comes_before_the_nodes_have_met
  clients_come_before_a_new_node_has_met_others clock_is_set_ahead clock_is_set_back clock_is_set_while_the_disk_is_full
  clocks_differ the_last_one_is_retained_by_a_clock_set_ahead the_last_one_is_retained_after_a_restart
  the_last_one_is_retained_by_a_clock_that_began_ahead retained_and_read_late the_newer_connection_stays
  the_newer_one_of_the_smaller_side_stays the_newer_one_stays_by_a_slow_clock the_newer_one_stays_by_a_fast_clock
  the_newer_one_stays_after_a_start_alone idle_links_carry_stamps)
covey_scenarios(sim_clocks scenario_clocks.c)
foreach(name
  a_member_boots_with_a_wrong_clock a_member_boots_alone_with_a_wrong_clock an_empty_member_has_a_wrong_clock
  a_members_clock_is_set all_boot_late_and_are_set a_single_clock_is_corrected a_single_clock_is_corrected_by_a_boot
  a_single_node_was_off_for_long)
  covey_series(scenario/${name} 8 sim_clocks ${name} --seeds)
endforeach()
covey_scenarios(sim_outages scenario_outages.c
  one_starts_while_another_stalls all_start_one_by_one a_node_is_restarted all_are_restarted a_node_is_dead_for_a_while
  order_over_a_long_stall order_over_a_death order_over_a_cut_link a_cut_link_costs_clean_clients_nothing
  a_lost_clean_subscriber_holds_nobody_up nothing_is_acknowledged_for_a_dead_nodes_own_session
  a_dead_nodes_own_session_is_given_up only_one_side_gives_the_link_up a_delayed_message_outlives_its_node)
covey_scenarios(sim_tunnels scenario_tunnels.c
  a_subscriber_gets_a_new_tunnel a_live_reader_gets_a_new_tunnel a_reader_of_the_past_gets_a_new_tunnel
  a_reader_keeps_what_is_unacknowledged a_reader_keeps_what_is_withheld retained_messages_get_a_new_tunnel)
covey_scenarios(sim_groups scenario_groups.c
  an_unknown_group_gets_kept_jobs an_unknown_exclusive_subscriber_gets_kept_messages kept_jobs_outlive_crashes
  a_job_that_is_done_is_not_kept an_unknown_group_gets_a_will)
covey_scenarios(sim_first_join scenario_first_join.c
  jobs_wait_for_a_new_worker jobs_flow_through_the_join jobs_wait_behind_a_resumed_window
  jobs_outlive_kills_around_the_join)
covey_scenarios(sim_retained scenario_retained.c
  retained_by_a_clean_publisher retained_by_a_persistent_publisher retained_with_qos_2_and_repeated
  retained_without_a_second_disk retained_by_a_node_that_stays_away retained_at_once_at_all_nodes)
covey_scenarios(sim_wills scenario_wills.c
  its_node_dies its_node_starts_again its_node_starts_again_with_it_on_its_way its_node_dies_a_moment_later a_single_node_dies_a_moment_later
  its_node_dies_behind_the_connack it_comes_back_elsewhere its_node_is_cut_off its_keeper_is_back
  its_keeper_is_cut_off its_keeper_waits_for_a_majority its_keeper_serves_alone its_keeper_knows_who_has_left
  its_keeper_has_no_memory it_comes_before_what_follows a_last_message_comes_before_what_follows)
covey_scenarios(sim_presence scenario_presence.c
  presence_after_a_short_stall presence_after_a_long_stall presence_after_a_stall_with_open_sockets
  presence_after_a_short_cut presence_after_a_long_cut presence_after_a_cut_and_a_restart presence_after_a_restart
  presence_after_a_takeover presence_of_devices_that_are_gone_again presence_after_an_old_connect
  presence_with_half_open_sockets presence_after_a_cut_with_open_sockets presence_after_a_clean_start_without_a_leader
  presence_after_a_drain_with_a_slow_handover a_drain_goes_on_without_a_handover
  presence_of_devices_that_leave_during_a_cut)
covey_scenarios(sim_will_order scenario_will_order.c
  a_stalled_node_gets_the_wills_it_missed a_node_alone_publishes_wills a_will_follows_qos_2
  a_connect_waits_for_a_forwarded_will a_will_that_is_forwarded_late_is_corrected)
covey_scenarios(sim_records scenario_records.c
  records_after_a_takeover records_after_changes_of_leaders records_after_a_stall records_after_a_cut
  records_of_devices_that_leave_during_a_cut records_of_devices_that_come_during_a_cut records_of_a_dead_node
  records_of_a_node_taken_for_dead records_after_all_restart records_of_a_dead_majority
  records_when_turned_off_without_a_node)
covey_scenarios(sim_rules scenario_rules.c
  republished_by_a_node_that_is_cut_off
  republished_once_in_a_cluster republished_once_on_a_single_node will_republished_in_a_cluster will_republished_on_a_single_node)
target_link_libraries(sim_rules PRIVATE node_rules_engine)

# Membership alone, with many nodes.
add_executable(swim_sim swim_main.c)
target_link_libraries(swim_sim PRIVATE cluster_core)
target_include_directories(swim_sim PRIVATE ${CMAKE_SOURCE_DIR})
set_target_properties(swim_sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-swim-sim)
covey_series(swim_3 50 swim_sim --links --nodes 3 --known-max 7000 --false-max 0 --seeds)
covey_series(swim_100 3 swim_sim --nodes 100 --known-max 13000 --false-max 0 --seeds)
covey_series(swim_loss 20 swim_sim --nodes 10 --loss 5 --known-max 13000 --false-max 0 --seeds)

add_subdirectory(partitions)
add_subdirectory(raft)
