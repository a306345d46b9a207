covey_library(NAME node_app
  SOURCES
    change/candidate.c
    change/costs.c
    change/logins.c
    change/plan.c
    change/withdrawal.c
    cli/caller.c
    cli/cli.c
    cli/cli_admins.c
    cli/cli_backup.c
    cli/cli_cluster.c
    cli/cli_command.c
    cli/cli_completion.c
    cli/cli_config.c
    cli/cli_confirm.c
    cli/cli_ctl.c
    cli/cli_dead_letter.c
    cli/cli_import.c
    cli/import/cli_import_files.c
    cli/import/cli_import_package.c
    cli/cli_join.c
    cli/cli_listing.c
    cli/cli_man.c
    cli/cli_passwd.c
    cli/cli_restore.c
    cli/cli_rules.c
    cli/cli_salvage.c
    cli/cli_bridge_ids.c
    cli/cli_history_space.c
    cli/cli_share.c
    cli/cli_start.c
    cli/cli_stop.c
    cluster.c
    cluster_move.c
    config/config_addr.c
    config/config_arena.c
    config/config_build.c
    config/config_check.c
    config/config_cluster.c
    config/config_env.c
    config/config_files.c
    config/config_attrs.c
    config/config_hooks.c
    config/config_keys.c
    config/config_listener_check.c
    config/config_libraries.c
    config/config_load.c
    config/config_membership.c
    config/config_number.c
    config/config_records.c
    config/config_records_check.c
    config/config_report.c
    config/config_resolve.c
    config/config_section.c
    config/config_show.c
    config/config_stored.c
    config/config_sso.c
    config/config_suggest.c
    config/config_tenants.c
  config/config_text.c
    config/config_value.c
    config/config_yaml.c
    cli/console.c
    cli/ctl.c
    cli/ctl_answer.c
    cli/ctl_count.c
    cli/ctl_help.c
    cli/ctl_line.c
    cli/ctl_overview.c
    cli/ctl_rows.c
    daemon.c
    config/folder.c
    generation.c
    logger.c
    logger_file.c
    machine/cgroup.c
    machine/core_dumps.c
    machine/cpus.c
    machine/descriptors.c
    machine/memory_limit.c
    machine/start.c
    membership.c
    migration.c
    modules.c
    node.c
    notify.c
    outdated_store.c
    parts_admin.c
    pidfile.c
    plugins.c
    cli/progress.c
    cli/prompt.c
    cli/table.c
    cli/terminal.c
    boot.c
    reload.c
    restart_diff.c
    salvage/access.c
    salvage/healing.c
    salvage/node_salvage.c
    salvage/sessions.c
    setting_info.c
    access_trial.c
    setting_losses.c
    tenants_loss.c
    config/settings.c
    config/settled_file.c
  DEPS node_replication_io node_plugins_supervisor node_plugins_mosquitto node_import node_features node_admin node_rules_editor node_rules_sql node_io cluster_io node_mesh node_core node_auth storage proto_topic proto_base
  LIBS PkgConfig::YAML PkgConfig::JANSSON PkgConfig::SODIUM)
get_property(modules GLOBAL PROPERTY COVEY_MODULES)
target_link_libraries(node_app PUBLIC ${modules})

add_executable(covey cli/main.c)
target_link_libraries(covey PRIVATE dashboard node_app)
# The program is the process of each plugin, too, which finds the broker's functions there.
set(plugin_exports -Wl,-u,mosquitto_broker_publish -Wl,-u,mosquitto_client_id_hashv -Wl,-u,mosquitto_control_generic_callback -Wl,-u,mosquitto_sub_matches_acl -Wl,--dynamic-list=${CMAKE_SOURCE_DIR}/node/plugins/mosquitto/exports.txt)
target_link_options(covey PRIVATE ${plugin_exports})
# The program's tables have 15,000 pointers, whose relocations would take 350 kB. glibc 2.36 reads them packed.
include(CheckSymbolExists)
check_symbol_exists(DT_RELR elf.h COVEY_HAS_RELR)
if(COVEY_HAS_RELR AND CMAKE_SYSTEM_PROCESSOR STREQUAL x86_64 AND NOT COVEY_TESTS AND NOT COVEY_SANITIZE)
  target_link_options(covey PRIVATE -Wl,-z,pack-relative-relocs)
endif()
set_target_properties(covey PROPERTIES LINK_DEPENDS ${CMAKE_SOURCE_DIR}/node/plugins/mosquitto/exports.txt)
install(TARGETS covey RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})

# The same node with other protocols between nodes (proto/rpc/version.h), for tests of upgrades: built when asked for.
# 1 is the one before; 3 is one that no longer speaks today's.
get_target_property(mesh_sources node_mesh SOURCES)
list(TRANSFORM mesh_sources PREPEND ${CMAKE_SOURCE_DIR}/node/mesh/ REGEX "^[^/]")
foreach(version 1 3)
  add_executable(covey-rpc${version} EXCLUDE_FROM_ALL cli/main.c ${mesh_sources})
  target_compile_definitions(covey-rpc${version} PRIVATE COVEY_RPC_VERSION=${version} COVEY_RPC_VERSION_MIN=${version})
  target_compile_options(covey-rpc${version} PRIVATE -O0) # compiles in a third of the time
  target_link_libraries(covey-rpc${version} PRIVATE node_app)
endforeach()

# The same node for tests through tunnels: built when asked for. The image is built without the tests' sources.
if(TARGET cluster_raft AND EXISTS ${CMAKE_SOURCE_DIR}/tests/conformance)
  add_executable(covey-edge EXCLUDE_FROM_ALL cli/main.c ${CMAKE_SOURCE_DIR}/tests/conformance/edge_node.c)
  target_link_libraries(covey-edge PRIVATE node_app ${plugin_exports} -Wl,--wrap=replication_new,--wrap=host_set_mode)
endif()

# The same node without any connector and without ExHook, for tests: built when asked for. These three files are all that
# differs. They take the place of their counterparts in the libraries, and the linker then has no use for the features.
get_property(left_out GLOBAL PROPERTY COVEY_CONNECTOR_TYPES)
list(TRANSFORM left_out APPEND =NULL)
add_executable(covey-minimal EXCLUDE_FROM_ALL cli/main.c ../plugins/exhook/exhook_none.c
  ../rules/connectors/mqtt/mqtt_source_none.c ../rules/connectors/types.c)
target_compile_definitions(covey-minimal PRIVATE ${left_out})
target_link_options(covey-minimal PRIVATE -Wl,--as-needed)
target_link_libraries(covey-minimal PRIVATE node_app)
