/* node/daemon/api/handlers.h - Declares the functions that serve the API's requests; routes/routes.c says
 * which serves which path. */
#ifndef NODE_DAEMON_API_HANDLERS_H
#define NODE_DAEMON_API_HANDLERS_H

struct request;

/* system.c */
void handle_ping(struct request *r);
void handle_version(struct request *r);
void handle_info(struct request *r);
void handle_auth(struct request *r);
void handle_plugin_list(struct request *r);
void handle_plugin_inspect(struct request *r);
/* events.c, health.c, metrics.c */
void handle_events(struct request *r);
void handle_health(struct request *r);
void handle_cluster_health(struct request *r);
void handle_overview(struct request *r);
void handle_metrics(struct request *r);
/* operations.c */
void handle_operation_list(struct request *r);
void handle_operation_inspect(struct request *r);
void handle_operation_cancel(struct request *r);

/* usage.c */
void handle_usage(struct request *r);
/* log_level.c */
void handle_log_level(struct request *r);
void handle_log_level_set(struct request *r);
/* grants.c, identity.c */
void handle_history(struct request *r);
void handle_timeline(struct request *r);
void handle_receiver_list(struct request *r);
void handle_receiver_add(struct request *r);
void handle_receiver_remove(struct request *r);
void handle_receiver_test(struct request *r);
void handle_address_list(struct request *r);
void handle_address_create(struct request *r);
void handle_address_remove(struct request *r);
void handle_grant_list(struct request *r);
void handle_grant_create(struct request *r);
void handle_grant_resume(struct request *r);
void handle_grant_revoke(struct request *r);
void handle_access_assume(struct request *r);
/* backups.c */
void handle_swarm_backup(struct request *r);
void handle_swarm_backup_key(struct request *r);
void handle_swarm_backup_key_rotate(struct request *r);
void handle_issuer_enable(struct request *r);
void handle_issuer_disable(struct request *r);
void handle_issuer_discovery(struct request *r);
void handle_issuer_keys(struct request *r);
void handle_issuer_rotate(struct request *r);
void handle_issuer_finish(struct request *r);
void handle_swarm_restore(struct request *r);
/* swarm.c */
void handle_swarm_init(struct request *r);
void handle_swarm_join(struct request *r);
void handle_swarm_leave(struct request *r);
void handle_swarm_inspect(struct request *r);
void handle_swarm_update(struct request *r);
void handle_swarm_unlock(struct request *r);
void handle_swarm_recovery(struct request *r); /* recovery.c, as the next two */
void handle_swarm_takeover(struct request *r);
void handle_swarm_takeover_plan(struct request *r);
void handle_swarm_single_use_token(struct request *r);
void handle_swarm_unlock_key(struct request *r);
/* nodes.c */
void handle_node_list(struct request *r);
void handle_node_inspect(struct request *r);
void handle_node_update(struct request *r);
void handle_node_remove(struct request *r);
void handle_node_leave(struct request *r);
/* maintenance.c */
void handle_maintenance_file(struct request *r);
void handle_maintenance_begin(struct request *r);
void handle_maintenance_stop(struct request *r);
void handle_maintenance_inspect(struct request *r);
/* services.c */
void handle_service_list(struct request *r);
void handle_service_create(struct request *r);
void handle_service_inspect(struct request *r);
void handle_service_update(struct request *r);
void handle_service_remove(struct request *r);
void handle_service_why(struct request *r);
void handle_service_outcome(struct request *r);
void handle_service_history(struct request *r);
void handle_service_rollback(struct request *r);
void handle_service_promote(struct request *r);
void handle_service_restart(struct request *r);
void handle_service_suspend(struct request *r);
void handle_service_resume(struct request *r);
void handle_service_refresh(struct request *r);
/* tasks.c */
void handle_task_list(struct request *r);
void handle_task_inspect(struct request *r);
/* logs.c */
void handle_stack_logs(struct request *r);
void handle_service_logs(struct request *r);
void handle_task_logs(struct request *r);
void handle_container_logs(struct request *r);
/* networks.c */
void handle_network_list(struct request *r);
void handle_network_create(struct request *r);
void handle_network_inspect(struct request *r);
void handle_network_remove(struct request *r);
void handle_network_prune(struct request *r);

/* networks_local.c */
void handle_network_connect(struct request *r);
void handle_network_disconnect(struct request *r);
/* secrets.c */
void handle_secret_list(struct request *r);
void handle_secret_create(struct request *r);
void handle_secret_inspect(struct request *r);
void handle_secret_update(struct request *r);
void handle_secret_rotate(struct request *r);
void handle_secret_remove(struct request *r);
void handle_config_list(struct request *r);
void handle_config_create(struct request *r);
void handle_config_inspect(struct request *r);
void handle_config_update(struct request *r);
void handle_config_rotate(struct request *r);
void handle_config_remove(struct request *r);
/* images.c, images/transfer.c */
void handle_image_list(struct request *r);
void handle_image_inspect(struct request *r);
void handle_image_history(struct request *r);
void handle_image_tag(struct request *r);
void handle_image_files(struct request *r);
void handle_image_share(struct request *r);
void handle_image_layers(struct request *r);
void handle_image_push(struct request *r);
void handle_image_remove(struct request *r);
void handle_image_prune(struct request *r);
void handle_build(struct request *r);
void handle_build_prune(struct request *r);
void handle_build_cancel(struct request *r);
void handle_grpc(struct request *r);
void handle_session(struct request *r);
void handle_commit(struct request *r);
void handle_image_load(struct request *r);
void handle_image_create(struct request *r);
void handle_image_save(struct request *r);
void handle_image_save_many(struct request *r);
void handle_distribution(struct request *r);
/* containers.c */
void handle_container_list(struct request *r);
void handle_container_inspect(struct request *r);
void handle_container_stop(struct request *r);
void handle_container_start(struct request *r);
void handle_container_restart(struct request *r);
void handle_container_kill(struct request *r);
void handle_container_pause(struct request *r);
void handle_container_unpause(struct request *r);
void handle_container_resize(struct request *r);
void handle_container_create(struct request *r);
void handle_container_remove(struct request *r);
/* containers/change.c */
void handle_container_rename(struct request *r);
void handle_container_unlink(struct request *r);
void handle_container_update(struct request *r);
/* containers/files.c */
void handle_container_path(struct request *r);
void handle_container_copy_out(struct request *r);
void handle_container_copy_in(struct request *r);
void handle_container_export(struct request *r);
void handle_container_changes(struct request *r);
/* containers/wait.c */
void handle_container_wait(struct request *r);
/* attach.c */
void handle_container_attach(struct request *r);
void handle_container_attach_websocket(struct request *r);
/* exec.c */
void handle_exec_create(struct request *r);
void handle_service_run(struct request *r);
void handle_exec_start(struct request *r);
void handle_exec_inspect(struct request *r);
void handle_exec_resize(struct request *r);
/* stacks.c */
void handle_stack_inspect(struct request *r);
void handle_stack_revision(struct request *r);
void handle_stack_resolve(struct request *r);
void handle_stack_check(struct request *r);
void handle_stack_paths(struct request *r);
void handle_stack_clone(struct request *r);
void handle_stack_deploy(struct request *r);
void handle_stack_remove(struct request *r);

/* stack_backups.c */
void handle_stack_backup(struct request *r);
void handle_stack_trial(struct request *r);
void handle_stack_backups(struct request *r);
void handle_stack_restore(struct request *r);
void handle_survival(struct request *r);
/* volumes.c */
void handle_cluster_volume_list(struct request *r);
void handle_volume_unbind(struct request *r);
void handle_volume_move(struct request *r);
void handle_volume_rebalance(struct request *r);
void handle_volume_protect(struct request *r);
void handle_volume_standby(struct request *r);
void handle_volume_mirror(struct request *r);
void handle_volume_rewind(struct request *r);
void handle_volume_points(struct request *r);
void handle_volume_point_file(struct request *r);
void handle_volume_point_marks(struct request *r);
void handle_volume_point_changes(struct request *r);
void handle_volume_point_copy(struct request *r);
void handle_volume_failover(struct request *r);
void handle_volume_adopt(struct request *r);
void handle_volume_backup(struct request *r);
void handle_volume_backups(struct request *r);
void handle_volume_restore(struct request *r);
void handle_volume_restore_as(struct request *r);
void handle_cluster_volume_inspect(struct request *r);
void handle_volume_list(struct request *r);
void handle_volume_create(struct request *r);
void handle_volume_inspect(struct request *r);
void handle_volume_remove(struct request *r);
void handle_volume_protection(struct request *r);
void handle_node_volume_inspect(struct request *r);
void handle_node_volume_remove(struct request *r);
void handle_df(struct request *r);
/* forward.c */
void handle_service_task(struct request *r);
void handle_service_forward(struct request *r);
/* stats.c */
void handle_container_stats(struct request *r);
void handle_container_top(struct request *r);
/* prune.c */
void handle_container_prune(struct request *r);
void handle_volume_prune(struct request *r);

#endif /* NODE_DAEMON_API_HANDLERS_H */
