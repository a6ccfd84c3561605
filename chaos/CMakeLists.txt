shoal_library(chaos_scenario DIR scenario PURE FOLDERS search sites sweep USES base overlaynet_address)
shoal_library(chaos_lab DIR lab FOLDERS sites USES base base_sys base_web chaos_scenario overlaynet_address
  overlaynet_rules overlaynet_kernel LIBS PkgConfig::CURL PkgConfig::MHD Threads::Threads)
shoal_library(sim DIR sim USES base raft)
shoal_library(sim_raft DIR sim/raft USES base raft chaos_scenario sim)
shoal_library(sim_gossip DIR sim/gossip USES base gossip)
shoal_library(sim_mirror DIR sim/mirror USES base node_object mirror_points mirror_protocol sim)
shoal_library(sim_cluster DIR sim/cluster USES base base_sys base_threads raft gossip overlaynet runtime runtime_spec runtime_volume
  chaos_scenario node_object node_store node_identity node_driver node_link manager_role node_agent node_host node_peer
  node_member node_storage node_backup sim node_task_tokens node_floating overlaynet_wire overlaynet_kernel
  mirror_protocol node node_notify manager_history manager_plan manager_claims manager_storage manager_scheduler manager_orchestrator
  manager_stacks manager_survival manager_explain manager_operations manager_dispatcher manager_maintenance)

# Loaded into the daemons of a lab; a part of the program itself, so it is not installed.
add_library(chaos_preload MODULE lab/preload/preload.c)
target_compile_definitions(chaos_preload PRIVATE _GNU_SOURCE)
target_include_directories(chaos_preload PRIVATE ${CMAKE_SOURCE_DIR})
# _FORTIFY_SOURCE makes inline functions of some of those that this library replaces.
target_compile_options(chaos_preload PRIVATE -fno-sanitize=all "SHELL:-U _FORTIFY_SOURCE")
target_link_options(chaos_preload PRIVATE -fno-sanitize=all)
add_dependencies(shoal_chaos_lab chaos_preload)
set_source_files_properties(lab/fault_preload.c PROPERTIES OBJECT_DEPENDS chaos_preload
  COMPILE_DEFINITIONS PRELOAD_FILE="$<TARGET_FILE:chaos_preload>")

# The simulator as a program; some of its seeds are tests.
foreach(world raft mirror)
  add_executable(sim_${world} sim/${world}/main.c)
  target_compile_definitions(sim_${world} PRIVATE _GNU_SOURCE)
  target_link_libraries(sim_${world} PRIVATE shoal_sim_${world})
endforeach()

# Whole clusters: its own definitions of libuv, disks, runtime and overlay come first, so that
# the linker takes nothing of the real ones.
file(GLOB sim_cluster_sources CONFIGURE_DEPENDS sim/cluster/*.c)
list(FILTER sim_cluster_sources EXCLUDE REGEX "/memory\\.c$")
add_executable(sim_cluster ${sim_cluster_sources}
  sim/clock.c sim/disk_mem.c sim/nat.c sim/net.c sim/program.c
  sim/trace.c)
target_compile_definitions(sim_cluster PRIVATE _GNU_SOURCE)
target_link_libraries(sim_cluster PRIVATE shoal_node shoal_mirror_protocol shoal_chaos_scenario)
foreach(function wal_config_defaults setsockopt rows_assign nftw host_address_broadcast link_send
    host_networks_read host_address_has_ip6 link_drop gossip_step uname sysconf send fd_close getifaddrs
    enroll_on_request identity_save identity_save_membership crypto_sign_verify_detached crypto_scalarmult
    control_new service_reconcile) # each has a __wrap_ in sim/cluster
  target_link_options(sim_cluster PRIVATE -Wl,--wrap=${function})
endforeach()
if(NOT SHOAL_SANITIZE)
  target_sources(sim_cluster PRIVATE sim/cluster/memory.c)
  target_link_options(sim_cluster PRIVATE -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=free)
endif()
install(TARGETS sim_cluster RUNTIME DESTINATION lib/shoal OPTIONAL) # for `shoal chaos sim`
