add_subdirectory(auth)
add_subdirectory(kit)
add_subdirectory(route)
add_subdirectory(rights)
add_subdirectory(core)
add_subdirectory(watch)
add_subdirectory(change)
add_subdirectory(limits)
add_subdirectory(presence)
add_subdirectory(schema)
add_subdirectory(retry)
add_subdirectory(tables)
add_subdirectory(features)
add_subdirectory(file)
add_subdirectory(mail)
add_subdirectory(libcurl)
add_subdirectory(mesh)
covey_prefer_compile_time() # the simulators spend their time in the folders above
add_subdirectory(outbound)
add_subdirectory(rules)
covey_leave_unoptimised() # no test computes much in the folders below
add_subdirectory(import)
add_subdirectory(notify)
add_subdirectory(plugins)
add_subdirectory(io)
add_subdirectory(replication)
add_subdirectory(bridge)
add_subdirectory(admin)
# A new module also changes the list of modules. With CONFIGURE_DEPENDS, no build would find that there is nothing to do.
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS app/modules.c)
file(GLOB lists */CMakeLists.txt */*/CMakeLists.txt)
foreach(list ${lists})
  file(STRINGS ${list} is_module REGEX "^covey_module\\(")
  if(is_module)
    cmake_path(GET list PARENT_PATH folder)
    add_subdirectory(${folder})
  endif()
endforeach()
add_subdirectory(app)
set(seldom_run admin admin_api admin_backlog admin_cost admin_modules admin_nodes admin_settings admin_snapshot app
    backup bridge_admin damage emqx_api file fleet history import limits_admin notify notify_admin outbound
    plugins_admin plugins_supervisor presence_admin queues rules_admin rules_editor schema sso tables tenants topics
    user_sources users why)
# These spend their time in system calls and in other libraries.
set(mostly_waiting auth auth_dialect bridge plugins_exhook plugins_mosquitto rules_connectors rules_host)
foreach(library IN LISTS seldom_run mostly_waiting)
  if(TARGET node_${library})
    covey_prefer_size(node_${library})
  endif()
endforeach()

# All libraries of the product, for tests that link what they need of them.
add_library(covey_all INTERFACE)
target_link_libraries(covey_all INTERFACE
  cluster_core
  cluster_io
  node_admin
  node_app
  node_auth
  node_auth_dialect
  node_bridge
  node_change
  node_core
  node_features
  node_file
  node_fleet_judge
  node_import
  node_io
  node_kit
  node_libcurl
  node_limits
  node_mail
  node_mesh
  node_notify
  node_outbound
  node_plugins_exhook
  node_plugins_hooks
  node_plugins_mosquitto
  node_plugins_supervisor
  node_presence
  node_retry
  node_rights
  node_route
  node_rules_connectors
  node_rules_editor
  node_rules_engine
  node_rules_host
  node_rules_sql
  node_schema
  node_tables
  node_watch
  proto_mqtt
  proto_record
  proto_rpc
  storage)
if(TARGET cluster_raft)
  target_link_libraries(covey_all INTERFACE cluster_raft cluster_raft_io node_replication)
endif()
