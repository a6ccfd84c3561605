shoal_library(node_package_cache DIR maintenance/package_cache USES base base_sys runtime_host node_object node_release)
shoal_library(node_notify DIR notify USES base base_sys base_threads base_web node_object manager_history
  PURE_FILES answer.c)
shoal_library(node_api_json DIR api/json USES base runtime LIBS PkgConfig::UV)
shoal_library(node_api_http DIR api/http USES base base_sys node_object node_remote node_store node_backup node_api_json
  manager_history runtime_spec manager_scope manager_admission LIBS PkgConfig::UV PkgConfig::MHD PkgConfig::CRYPTO
  PkgConfig::ZSTD)
shoal_library(node_api_images DIR api/images USES base base_sys runtime_image runtime_dockerfile runtime node_object
  node_agent node_local node_api_json node_api_http node_peer manager_plan manager_orchestrator manager_images)
shoal_library(node_api_buildkit DIR api/buildkit USES base base_sys runtime_host runtime_dockerfile runtime node_local
  node_api_http node_api_images LIBS buildkit_messages PkgConfig::NGHTTP2)
shoal_library(node_api_containers DIR api/containers USES base base_sys runtime_spec runtime runtime_volume node_object
  node_local node_api_json node_api_http node_api_images node_peer node_remote node_logs manager_plan manager_claims
  manager_orchestrator manager_admission)
shoal_library(node_api_cluster DIR api/cluster USES base base_sys overlaynet_address node_object node_store
  node_identity node_oidc node_backup node_link node_local node_api_json node_api_http node_api_images
  node_api_containers node_https node_peer node_report node_package_cache manager_plan manager_claims manager_allocator
  manager_scheduler manager_orchestrator manager_policy manager_storage manager_admission manager_stacks manager_follow
  manager_maintenance manager_survival manager_explain)
shoal_library(node_api_system DIR api/system USES base node_object manager_storage base_sys overlaynet_address runtime runtime_image
  node_api_json node_api_http node_api_containers node_api_cluster manager_history node_notify node_report node_https
  manager_findings manager_claims manager_orchestrator manager_stacks manager_survival manager_explain
  manager_operations)
shoal_library(node_api_routes DIR api/routes USES base node_object node_api_http node_api_images node_api_containers
  node_api_cluster node_api_system node_api_buildkit)
shoal_library(node_api DIR api USES runtime node_object node_api_json node_api_http node_api_images node_api_containers
  node_api_cluster node_api_system node_api_routes node_peer)
shoal_library(node_member DIR member FOLDERS join leave migrate recover USES base base_sys runtime_host node_storage node_floating
  manager_history gossip overlaynet overlaynet_address runtime runtime_spec runtime_container runtime_volume node_object
  node_store node_identity node_backup node_driver node_link manager_role node_agent node_host node_peer node_oidc node_task_tokens manager_plan
  manager_claims manager_images manager_storage manager_admission manager_takeover manager_explain LIBS PkgConfig::UV
  PURE_FILES member_list.c member_strain.c)
shoal_library(node_maintenance DIR maintenance USES base base_sys runtime_host node_object node_release
  node_package_cache node_host node_peer manager_role node_member manager_maintenance LIBS PkgConfig::UV)
shoal_library(node_catalog DIR catalog USES base base_sys base_threads runtime_host runtime node_object node_https
  manager_role node_peer node_agent node_storage node_member manager_plan manager_stacks LIBS PkgConfig::UV
  PURE_FILES entries.c missing.c)
shoal_library(node DIR . USES base base_sys base_threads overlaynet_address overlaynet runtime runtime_host node_object
  node_backup manager_role node_agent node_local node_api node_options node_logs node_https_watch node_space node_host
  node_peer node_member node_storage node_maintenance node_task_api node_report manager_history node_notify node_catalog
  manager_plan manager_allocator manager_admission manager_follow manager_operations mirror_state LIBS PkgConfig::UV)

# Generated now and not during the build, because the lints read the header too.
find_program(PROTOC NAMES protoc-c protoc REQUIRED)
set(proto ${CMAKE_CURRENT_SOURCE_DIR}/api/buildkit/buildkit.proto)
set(generated ${CMAKE_BINARY_DIR}/generated)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${proto})
if(${proto} IS_NEWER_THAN ${generated}/buildkit.pb-c.c)
  file(MAKE_DIRECTORY ${generated})
  execute_process(COMMAND ${PROTOC} --c_out=${generated} buildkit.proto
    WORKING_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/api/buildkit RESULT_VARIABLE failure)
  if(failure)
    message(FATAL_ERROR "${PROTOC} cannot translate ${proto}")
  endif()
  file(READ ${generated}/buildkit.pb-c.h header) # clang's -Wcast-qual would object to its initialisers
  string(REPLACE "(char *)protobuf" "(char *)(uintptr_t)protobuf" header "${header}")
  file(WRITE ${generated}/buildkit.pb-c.h "${header}")
endif()
add_library(buildkit_messages STATIC ${generated}/buildkit.pb-c.c)
target_compile_options(buildkit_messages PRIVATE -w)
target_include_directories(buildkit_messages SYSTEM PUBLIC ${generated})
target_link_libraries(buildkit_messages PUBLIC PkgConfig::PROTOBUF)
