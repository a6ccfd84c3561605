shoal_library(node_ui DIR ui USES base node_remote LIBS PkgConfig::MHD)
shoal_library(node_cli_output DIR cli/output USES base base_sys)
shoal_library(node_cli_client DIR cli/client USES base base_sys base_web node_object node_remote node_options
  node_cli_output node_cli_spec LIBS PkgConfig::CURL PURE_FILES json_values.c)
shoal_library(node_cli_spec DIR cli/spec USES base base_sys node_object node_https node_options node_cli_output
  PURE_FILES access.c caps.c list.c mounts.c parts.c ports.c texts.c ulimit.c value.c words.c)
shoal_library(node_stack_compose DIR stack/compose PURE USES base LIBS PkgConfig::YAML)
shoal_library(node_stack_file DIR stack/file USES base runtime_spec node_object node_cli_output node_cli_client node_cli_spec
  node_stack_compose PURE_FILES as_compose.c build.c container.c content.c file.c mounts.c paths.c paths_absent.c
  paths_apply.c paths_left.c paths_moves.c paths_nodes.c paths_shared.c paths_writers.c reader.c service.c settings.c stack.c)
shoal_library(node_stack_plan DIR stack/plan USES base base_sys runtime_spec node_object node_https node_cli_output node_cli_client
  node_cli_spec node_stack_compose node_stack_file LIBS PkgConfig::ARCHIVE PURE_FILES diff.c kept.c point_choice.c point_rows.c renames.c
  rewind_rules.c
  warnings.c)
shoal_library(node_stack_build DIR stack/build USES base base_sys runtime_spec runtime_dockerfile node_object
  node_cli_output node_cli_client node_cli_spec node_stack_file node_stack_plan LIBS PkgConfig::ARCHIVE PURE_FILES path_changes.c)
shoal_library(node_stack_import DIR stack/import USES base base_sys base_web node_object node_cli_client node_stack_file
  node_stack_plan PURE_FILES compare.c group.c host_names.c plan.c proc_text.c rsync_count.c sharing.c steps.c)
shoal_library(node_setup DIR setup USES base base_sys base_web node_release node_remote node_cli_output node_cli_client
  LIBS PkgConfig::CURL PURE_FILES checks.c facts.c script.c setup.c)
shoal_library(node_cli DIR cli FOLDERS cluster containers images networks services stacks system volumes USES base
  base_sys node_ui node_https node_backup node_object node_options node_cli_output node_cli_client node_cli_spec
  node_stack_file node_stack_plan node_stack_build node_stack_import node_stack_compose node_setup node_remote
  node_release LIBS PkgConfig::ARCHIVE)
