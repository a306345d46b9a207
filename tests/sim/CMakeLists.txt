# covey_series(NAME COUNT COMMAND...): a command whose last argument is a number of seeds. The test long/NAME has COUNT
# of them and runs only with `ctest -C long`; sim/NAME has the first COVEY_SEEDS_PERCENT percent, at least one.
set(COVEY_SEEDS_PERCENT 2 CACHE STRING "how many of the seeds of a series its test sim/NAME has")
function(covey_series name count)
  math(EXPR some "(${count} * ${COVEY_SEEDS_PERCENT} + 99) / 100")
  add_test(NAME sim/${name} COMMAND ${ARGN} ${some})
  add_test(NAME long/${name} CONFIGURATIONS long COMMAND ${ARGN} ${count})
  set_tests_properties(sim/${name} PROPERTIES LABELS sim TIMEOUT 600)
  set_tests_properties(long/${name} PROPERTIES LABELS long TIMEOUT 1800)
endfunction()

# The simulator is linked with the pure libraries only: if it needed a socket or a clock, it would not link.
covey_library(NAME sim_world SOURCES
  wire.c
  world.c
  world_faults.c
  world_handoffs.c
  world_net.c
  world_node.c
  world_pipe.c
  world_rest.c
  world_retained.c
  DEPS store_in_memory node_mesh node_features node_core LIBS PkgConfig::SODIUM)
add_executable(sim sim_main.c client.c client_act.c client_read.c client_session.c judge.c plan.c trouble.c)
target_link_libraries(sim PRIVATE sim_world)
set_target_properties(sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-sim)
covey_series(seeds 300 sim --strict --steps 800 --seeds)
# Under every fault: clients that stay with their node, clients that move from node to node. And those without
# faults, where more is promised.
covey_series(cluster 200 sim --nodes 3 --sticky --steps 600 --seeds)
covey_series(roaming 300 sim --nodes 3 --steps 600 --seeds)
covey_series(moves 200 sim --nodes 3 --calm --steps 600 --seeds)
covey_series(five 10 sim --nodes 5 --steps 5000 --faults links,deaths,stalls,hops --strict=lost --seeds)
# In the end no disk holds anything that was to pass.
covey_series(rest 50 sim --nodes 3 --steps 5000 --faults stalls,hops,stops --strict=rest --seeds)
# Nobody waits for a node that cannot be reached.
covey_series(answers 30 sim --nodes 3 --steps 5000 --faults links --strict=answer --seeds)
covey_series(answers_without_room 30 sim --nodes 3 --steps 5000 --faults disks,hops --strict=answer --seeds)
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
  qos_1 qos_2 one_answer_of_many order_over_broken_links only_where_it_matches takeover_during_traffic two_connects_at_once
  a_members_node_dies retained_from_both_sides sessions_are_merged_and_it_is_said
  held_aside_when_the_node_dies relayed_and_held_comes_once a_discarded_session_stays_away
  suback_waits_for_nobody_for_ever a_peer_that_does_not_read)
covey_scenarios(sim_moves scenario_moves.c
  found_when_the_arbiter_is_cut_off found_when_the_arbiter_stalls found_when_the_arbiter_is_slow found_when_the_arbiter_dies
  found_when_the_arbiter_has_lost_the_holder found_when_the_arbiter_is_late_and_has_lost_the_holder
  what_is_left_behind_is_no_session nothing_twice_after_a_stall
  merged_with_two_older_ones back_to_what_waits back_before_it_has_left all_comes_though_the_move_begins_again
  found_after_a_connect_that_was_given_up found_when_the_arbiter_is_wrong
  all_comes_along_when_links_are_back
  discarded_while_another_has_a_copy notes_of_a_move_end notes_of_a_discarded_session_end)
covey_scenarios(sim_copies scenario_copies.c
  looked_after_by_any_node
  beside_their_publisher_qos_1 beside_their_publisher_qos_2
  published_at_the_newer_one_qos_1 published_at_the_newer_one_qos_2
  published_at_the_older_one_qos_1 published_at_the_older_one_qos_2
  online_at_both_qos_1 online_at_both_qos_2 wanted_elsewhere_while_both_come
  back_at_the_older_one_qos_1 back_at_the_older_one_qos_2
  back_before_the_newer_one_is_known the_older_one_comes_first
  back_beside_an_older_one_qos_1 back_beside_an_older_one_qos_2
  kept_for_a_connection_of_nobody back_with_ids_in_use had_where_it_was_published
  owed_to_both_places had_is_noted_once there_again_when_links_are_back)
covey_scenarios(sim_debts scenario_debts.c
  one_starts_while_another_stalls all_start_one_by_one a_node_is_restarted all_are_restarted a_node_is_dead_for_a_while
  order_over_a_long_stall order_over_a_death order_over_a_cut_link a_cut_link_doubles_nothing
  a_late_answer_doubles_nothing
  a_newcomer_gets_nothing_twice a_newcomer_gets_nothing_of_before a_newcomer_gets_nothing_of_just_before
  two_sessions_get_the_same notes_end_though_a_node_has_died paid_with_a_full_disk_is_paid_once
  owed_to_a_node_whose_clock_was_set_back)
covey_scenarios(sim_transit scenario_transit.c
  cut_from_the_old_home_qos_1 cut_from_the_old_home_qos_2 cut_from_the_new_home_qos_1 cut_from_the_new_home_qos_2
  order_when_the_new_home_is_reached_again order_when_the_new_home_was_dead
  cut_one_way_from_the_old_home received_before_the_move received_before_a_death an_old_copy_while_the_newest_is_away
  the_old_home_dies_in_the_move the_new_home_dies_in_the_move
  back_after_a_rolling_restart sent_on_to_a_node_that_dies waits_for_a_node_that_is_long_away
  there_and_back there_and_back_after_a_death a_publisher_moves
  full_disk_of_the_publishers_node full_disk_of_the_old_home full_disk_of_the_new_home
  full_disk_of_another_node full_disk_of_the_home_before_last)
covey_scenarios(sim_sessions scenario_sessions.c
  connected_longer_than_its_expiry the_only_connection_stays its_client_comes_before_the_nodes_have_met
  clients_come_before_a_new_node_has_met_others
  a_refused_client_is_told_of_a_new_session a_refused_client_finds_its_session
  a_full_disk_lets_no_client_wait a_full_disk_lets_no_publisher_wait found_when_a_disk_has_room_again
  clock_is_set_ahead clock_is_set_back clock_is_set_while_the_disk_is_full clocks_differ owed_by_a_clock_set_ahead
  the_last_one_is_retained_by_a_clock_set_ahead the_last_one_is_retained_after_a_restart
  the_last_one_is_retained_by_a_clock_that_began_ahead
  the_newer_connection_stays the_newer_one_of_the_smaller_side_stays the_newer_one_of_two_clean_ones_stays
  the_newer_one_stays_by_a_slow_clock the_newer_one_stays_by_a_fast_clock
  the_newer_one_stays_after_a_start_alone)
covey_scenarios(sim_slow scenario_slow.c
  a_disk_that_hangs_refuses_nothing order_when_the_power_fails_behind_a_late_answer through_a_link_that_is_too_narrow
  order_when_a_refusal_is_lost a_full_disk_elsewhere_refuses_nothing order_when_a_full_node_starts_anew
  a_slow_greeting_doubles_nothing refused_behind_retained_messages)
covey_scenarios(sim_races scenario_races.c
  owed_to_a_full_disk_and_cut_off nobody_waits_for_a_full_old_home sent_on_soon_after_a_restart sent_on_to_a_home_of_before
  kept_for_a_session_that_came_after_a_stall kept_by_a_clock_a_little_behind retained_and_read_late
  the_newer_one_is_asked_for_when_links_are_back found_when_the_arbiter_knows_of_an_old_home
  found_when_the_arbiter_knows_of_an_older_one found_when_the_arbiter_changes back_before_the_old_home_has_heard
  power_fails_in_a_move power_fails_behind_the_first_piece back_at_a_node_that_stands_still
  the_promised_session_is_waited_for it_expires_on_its_way sent_to_nobody_between_two_claims
  sent_to_nobody_beside_an_older_session merged_while_it_subscribes order_when_it_comes_to_the_new_home_again
  order_when_it_goes_back_to_what_is_newer)
covey_scenarios(sim_left scenario_left.c
  an_address_ends_with_its_session an_address_waits_for_a_home_that_is_down an_address_sends_on_when_a_member_turns
  a_connect_that_was_given_up_ends_no_connection ids_of_qos_2_come_with_the_first_piece
  a_long_cut_from_the_old_home_doubles_nothing an_address_makes_a_new_session_no_older
  what_is_left_does_not_expire_while_its_node_is_down what_is_left_is_nothing_to_a_clean_start
  found_when_the_arbiter_is_back_in_a_move found_when_a_session_ends_and_begins_at_once)
covey_scenarios(sim_full scenario_full.c
  nothing_is_sent_to_a_refused_client refused_while_held_aside_comes_once stored_while_held_aside_comes_once
  stored_behind_a_failed_commit_comes_once an_older_session_brings_no_expiry a_full_disk_holds_no_session_back)
covey_scenarios(sim_wills scenario_wills.c
  its_node_dies its_node_starts_again its_node_starts_again_with_it_on_its_way its_node_dies_a_moment_later
  its_node_dies_behind_the_connack it_comes_back_elsewhere its_node_is_cut_off its_keeper_is_back it_comes_before_what_follows)

# For the clients, the faults and the checker of tests/chaos.
add_executable(sim_puppet puppet_main.c)
target_link_libraries(sim_puppet PRIVATE sim_world)
set_target_properties(sim_puppet PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-sim-puppet)
covey_series(chaos 25 ${CMAKE_COMMAND} -E env COVEY_SIM=$<TARGET_FILE:sim_puppet>
  ${CMAKE_SOURCE_DIR}/tests/chaos/run --simulated --runs)

# Membership alone, with many nodes.
add_executable(swim_sim swim_main.c)
target_link_libraries(swim_sim PRIVATE cluster_core)
target_include_directories(swim_sim PRIVATE ${CMAKE_SOURCE_DIR})
set_target_properties(swim_sim PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/tests OUTPUT_NAME covey-swim-sim)
covey_series(swim_3 50 swim_sim --links --nodes 3 --known-max 7000 --false-max 0 --seeds)
covey_series(swim_100 3 swim_sim --nodes 100 --known-max 13000 --false-max 0 --seeds)
covey_series(swim_loss 20 swim_sim --nodes 10 --loss 5 --known-max 13000 --false-max 0 --seeds)

add_subdirectory(partitions)
if(TARGET cluster_raft)
  add_subdirectory(raft)
endif()
