# From the lowest layer to the highest.
shoal_library(manager_plan DIR plan PURE USES base node_object node_store)
shoal_library(manager_allocator DIR allocator PURE USES base overlaynet_address node_object node_store manager_plan)
shoal_library(manager_findings DIR findings PURE USES base node_object manager_allocator)
shoal_library(manager_claims DIR claims PURE USES base runtime_spec node_object node_store manager_plan
  manager_findings)
shoal_library(manager_liveness DIR liveness PURE USES base node_object manager_plan manager_claims)
shoal_library(manager_scheduler DIR scheduler PURE USES base overlaynet_address node_object node_store manager_plan
  manager_claims)
shoal_library(manager_orchestrator DIR orchestrator PURE USES base runtime_spec node_object node_store node_https manager_plan
  manager_claims manager_allocator manager_scheduler)
shoal_library(manager_versions DIR versions PURE USES base node_object manager_plan manager_findings manager_claims
  manager_orchestrator)
shoal_library(manager_policy DIR policy PURE USES base node_object manager_plan manager_claims manager_liveness
  manager_scheduler manager_orchestrator)
shoal_library(manager_images DIR images PURE USES base node_object node_store node_https manager_plan manager_claims)
shoal_library(manager_storage DIR storage PURE FOLDERS volumes replication transfer rewind backup
  protection USES base runtime_spec node_object manager_findings node_store node_report manager_plan manager_claims manager_scheduler
  manager_orchestrator manager_images)
shoal_library(manager_keys DIR keys PURE USES manager_plan)
shoal_library(manager_scope DIR scope PURE USES base runtime_spec node_object node_store node_https manager_plan
  manager_claims manager_policy)
shoal_library(manager_admission DIR admission PURE USES base overlaynet_address overlaynet_names runtime_spec
  node_object node_oidc node_translate node_https node_identity manager_plan manager_claims manager_liveness
  manager_allocator manager_scheduler manager_orchestrator manager_policy manager_storage manager_keys manager_scope)
shoal_library(manager_takeover DIR storage/takeover PURE USES base node_object manager_plan manager_claims
  manager_admission)
shoal_library(manager_stacks DIR stacks PURE FOLDERS data backup USES base runtime_spec node_object
  node_store node_oidc node_https manager_plan manager_claims manager_allocator manager_scheduler manager_orchestrator
  manager_policy manager_images manager_storage manager_admission)
shoal_library(manager_follow DIR images/follow PURE USES base node_object manager_orchestrator manager_admission
  manager_stacks)
shoal_library(manager_maintenance DIR maintenance PURE USES base node_object node_release manager_plan manager_claims
  manager_orchestrator manager_admission)
shoal_library(manager_survival DIR storage/survival PURE USES base overlaynet_address node_object manager_claims node_store node_https
  manager_plan manager_findings manager_scheduler manager_orchestrator manager_policy manager_images manager_storage
  manager_stacks)
shoal_library(manager_explain DIR explain PURE USES base overlaynet_address node_object node_store node_oidc node_https
  node_report node_release manager_plan manager_findings manager_claims manager_allocator manager_scheduler
  manager_orchestrator manager_policy manager_storage manager_scope manager_admission manager_stacks manager_maintenance
  manager_survival manager_versions)
shoal_library(manager_storage_operations DIR storage/operations PURE USES base node_object manager_claims manager_storage
  manager_admission manager_stacks)
shoal_library(manager_operations DIR operations PURE USES base node_object manager_storage node_store manager_plan manager_claims
  manager_orchestrator manager_policy manager_keys manager_admission manager_stacks manager_maintenance manager_explain
  manager_storage_operations)
shoal_library(manager_dispatcher DIR dispatcher PURE USES base node_object node_store node_https manager_claims
  manager_allocator)
shoal_library(manager_reconcile DIR reconcile PURE USES base node_object node_store node_https manager_plan manager_claims
  manager_liveness manager_allocator manager_scheduler manager_orchestrator manager_policy manager_images
  manager_storage manager_keys manager_stacks manager_versions)
shoal_library(manager DIR . PURE USES node_object node_store manager_plan manager_findings manager_claims
  manager_liveness manager_allocator manager_scheduler manager_orchestrator manager_policy manager_images
  manager_storage manager_keys manager_scope manager_admission manager_takeover manager_stacks manager_follow
  manager_maintenance manager_survival manager_explain manager_storage_operations manager_operations manager_dispatcher manager_reconcile)
shoal_library(manager_history DIR history PURE USES base node_object node_report manager_plan manager_findings
  manager_claims manager_orchestrator manager_maintenance manager_explain manager_operations)
shoal_library(manager_role DIR role USES base base_sys raft node_object node_store node_driver node_link manager_plan
  manager_admission manager_dispatcher manager LIBS PkgConfig::UV)
