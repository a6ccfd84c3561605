shoal_library(node_https_watch DIR https_watch USES base runtime node_https LIBS PkgConfig::UV PkgConfig::SSL)
shoal_library(node_agent DIR agent USES base base_sys node_object runtime_spec runtime_image runtime overlaynet_names
  overlaynet node_translate mirror_state LIBS PkgConfig::UV PURE_FILES agent.c exclusive_resources.c ports.c runner.c
  runner_lease.c runner_prepull.c runner_status.c data.c)
shoal_library(node_local DIR local USES base base_sys node_object node_report runtime_spec runtime overlaynet_address
  overlaynet_names overlaynet LIBS PkgConfig::UV PURE_FILES interface.c policy.c ports.c record.c subnets.c)
shoal_library(node_logs DIR logs USES base base_sys node_object node_remote runtime LIBS PkgConfig::UV
  PkgConfig::ARCHIVE PURE_FILES journald.c progress.c queue.c syslog.c)
shoal_library(node_space DIR space USES base base_sys runtime node_peer LIBS PkgConfig::UV PURE_FILES space_rules.c)
shoal_library(node_host DIR host USES base base_sys overlaynet_address overlaynet_rules overlaynet_kernel node_object
  node_space runtime_host LIBS PkgConfig::UV)
shoal_library(node_floating DIR floating USES base base_sys overlaynet_wire overlaynet_kernel node_object node_host
  LIBS PkgConfig::UV PURE_FILES holding.c hook_schedule.c)
shoal_library(node_peer DIR peer FOLDERS images USES base base_sys runtime runtime_host runtime_volume node_object
  node_report node_link node_agent LIBS PkgConfig::UV PURE_FILES images/image_fallback.c images/image_relay.c
  images/image_search.c images/registry_silence.c)
shoal_library(node_task_api DIR task_api USES base base_sys runtime node_object node_store node_host node_peer
  LIBS PkgConfig::UV PURE_FILES request_line.c)
shoal_library(node_task_tokens DIR task_tokens USES base base_sys runtime_host runtime node_object node_oidc node_peer
  LIBS PkgConfig::UV)
shoal_library(node_storage DIR storage FOLDERS replication transfer rewind backup USES base base_sys base_threads
  runtime_host runtime_volume runtime node_object node_space node_peer mirror mirror_protocol runtime_copy runtime_spec
  node_translate node_agent mirror_state LIBS PkgConfig::UV PkgConfig::SECCOMP PURE_FILES backup/restic_output.c
  pace.c queue_rules.c)
