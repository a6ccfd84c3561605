/* node/daemon/api/routes/routes.c - Holds the table of the API's paths, and finds a request's row in it.
 *
 * The table is searched from the top: about a hundred string comparisons, a few microseconds. */
#include "node/daemon/api/routes/routes.h"

#include <string.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/text/parse.h"
#include "node/daemon/api/containers/exec.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/images/pull.h"
#include "node/daemon/api/routes/api_fields.h"

#define MINOR_MAX 49 /* API_VERSION */
#define MINOR_MIN 24 /* API_VERSION_MIN */

/* The last column is the least role that may use the route. It is last, so that a row without it does
 * not compile, whatever the options of the compiler. */
#pragma GCC diagnostic error "-Wmissing-field-initializers"

static const struct route routes[] = {
    { "GET", "_ping", ROUTE_LOCAL, handle_ping, ACCESS_DISCOVER },
    { "HEAD", "_ping", ROUTE_LOCAL, handle_ping, ACCESS_DISCOVER },
    { "GET", "version", ROUTE_LOCAL, handle_version, ACCESS_DISCOVER },
    { "GET", "info", ROUTE_LOCAL, handle_info, ACCESS_DISCOVER },
    { "GET", "events", ROUTE_STREAM, handle_events, ACCESS_DISCOVER },
    { "GET", "health", ROUTE_PUBLIC, handle_health, ACCESS_DISCOVER },
    { "GET", "health/cluster", ROUTE_LOCAL, handle_cluster_health, ACCESS_READ },
    { "GET", "overview", ROUTE_LOCAL, handle_overview, ACCESS_READ },
    { "GET", "overview/usage/*", ROUTE_LOCAL, handle_usage, ACCESS_READ },
    { "GET", "operations", ROUTE_MANAGER, handle_operation_list, ACCESS_READ },
    { "GET", "operations/*", ROUTE_MANAGER, handle_operation_inspect, ACCESS_READ },
    { "POST", "operations/*/cancel", ROUTE_MANAGER, handle_operation_cancel, ACCESS_ADMIN },
    { "GET", "metrics", ROUTE_PUBLIC, handle_metrics, ACCESS_READ },
    { "GET", "log-level", ROUTE_LOCAL, handle_log_level, ACCESS_READ },
    { "POST", "log-level", ROUTE_LOCAL, handle_log_level_set, ACCESS_ADMIN },
    { "POST", "auth", ROUTE_LOCAL, handle_auth, ACCESS_ADMIN },
    { "GET", "plugins", ROUTE_LOCAL, handle_plugin_list, ACCESS_DISCOVER },
    { "GET", "plugins/**/json", ROUTE_LOCAL, handle_plugin_inspect, ACCESS_DISCOVER },

    { "POST", "swarm/init", ROUTE_LOCAL, handle_swarm_init, ACCESS_ADMIN },
    { "POST", "swarm/join", ROUTE_LOCAL, handle_swarm_join, ACCESS_ADMIN },
    { "POST", "swarm/leave", ROUTE_LOCAL, handle_swarm_leave, ACCESS_ADMIN },
    { "GET", "swarm", ROUTE_MANAGER, handle_swarm_inspect, ACCESS_DISCOVER },
    { "POST", "swarm/update", ROUTE_MANAGER, handle_swarm_update, ACCESS_ADMIN },
    { "POST", "swarm/token", ROUTE_MANAGER, handle_swarm_single_use_token, ACCESS_ADMIN },
    { "GET", "swarm/recovery", ROUTE_LOCAL, handle_swarm_recovery, ACCESS_ADMIN },
    { "GET", "swarm/takeover", ROUTE_LOCAL, handle_swarm_takeover_plan, ACCESS_ADMIN },
    { "POST", "swarm/takeover", ROUTE_LOCAL, handle_swarm_takeover, ACCESS_ADMIN },
    { "GET", "swarm/backup", ROUTE_LOCAL, handle_swarm_backup, ACCESS_ADMIN },
    { "GET", "swarm/backupkey", ROUTE_LOCAL, handle_swarm_backup_key, ACCESS_ADMIN },
    { "POST", "swarm/backupkey", ROUTE_MANAGER, handle_swarm_backup_key_rotate, ACCESS_ADMIN },
    { "POST", "swarm/restore", ROUTE_BACKUP, handle_swarm_restore, ACCESS_ADMIN },
    { "POST", "swarm/unlock", ROUTE_LOCAL, handle_swarm_unlock, ACCESS_ADMIN },
    { "GET", "swarm/unlockkey", ROUTE_MANAGER, handle_swarm_unlock_key, ACCESS_ADMIN },

    { "GET", "history", ROUTE_LOCAL, handle_history, ACCESS_READ },
    { "GET", "usage", ROUTE_LOCAL, handle_timeline, ACCESS_READ },
    { "GET", "notify/receivers", ROUTE_MANAGER, handle_receiver_list, ACCESS_ADMIN },
    { "POST", "notify/receivers", ROUTE_MANAGER, handle_receiver_add, ACCESS_ADMIN },
    { "POST", "notify/receivers/*/test", ROUTE_MANAGER, handle_receiver_test, ACCESS_ADMIN },
    { "DELETE", "notify/receivers/*", ROUTE_MANAGER, handle_receiver_remove, ACCESS_ADMIN },
    { "POST", "identity", ROUTE_MANAGER, handle_issuer_enable, ACCESS_ADMIN },
    { "DELETE", "identity", ROUTE_MANAGER, handle_issuer_disable, ACCESS_ADMIN },
    { "GET", "identity/discovery", ROUTE_MANAGER, handle_issuer_discovery, ACCESS_READ },
    { "GET", "identity/keys", ROUTE_MANAGER, handle_issuer_keys, ACCESS_READ },
    { "POST", "identity/rotate", ROUTE_MANAGER, handle_issuer_rotate, ACCESS_ADMIN },
    { "POST", "identity/rotate/finish", ROUTE_MANAGER, handle_issuer_finish, ACCESS_ADMIN },
    { "GET", "addresses", ROUTE_MANAGER, handle_address_list, ACCESS_READ },
    { "POST", "addresses", ROUTE_MANAGER, handle_address_create, ACCESS_ADMIN },
    { "DELETE", "addresses/*", ROUTE_MANAGER, handle_address_remove, ACCESS_ADMIN },
    { "GET", "access/grants", ROUTE_MANAGER, handle_grant_list, ACCESS_ADMIN },
    { "POST", "access/grants", ROUTE_MANAGER, handle_grant_create, ACCESS_ADMIN },
    { "POST", "access/grants/*/resume", ROUTE_MANAGER, handle_grant_resume, ACCESS_ADMIN },
    { "DELETE", "access/grants/*", ROUTE_MANAGER, handle_grant_revoke, ACCESS_ADMIN },
    { "POST", "access/assume", ROUTE_UNAUDITED, handle_access_assume, ACCESS_ADMIN },

    { "GET", "nodes", ROUTE_MANAGER, handle_node_list, ACCESS_DISCOVER },
    { "GET", "nodes/*", ROUTE_MANAGER, handle_node_inspect, ACCESS_DISCOVER },
    { "POST", "nodes/*/update", ROUTE_MANAGER, handle_node_update, ACCESS_ADMIN },
    { "POST", "nodes/*/leave", ROUTE_MANAGER, handle_node_leave, ACCESS_ADMIN },
    { "DELETE", "nodes/*", ROUTE_MANAGER, handle_node_remove, ACCESS_ADMIN },
    { "GET", "nodes/*/volumes/*", ROUTE_MANAGER, handle_node_volume_inspect, ACCESS_READ },
    { "DELETE", "nodes/*/volumes/*", ROUTE_MANAGER, handle_node_volume_remove, ACCESS_ADMIN },

    { "GET", "maintenance", ROUTE_MANAGER, handle_maintenance_inspect, ACCESS_ADMIN },
    { "POST", "maintenance", ROUTE_MANAGER, handle_maintenance_begin, ACCESS_ADMIN },
    { "POST", "maintenance/stop", ROUTE_MANAGER, handle_maintenance_stop, ACCESS_ADMIN },
    { "POST", "maintenance/files/*", ROUTE_MANAGER | ROUTE_BACKUP, handle_maintenance_file,
      ACCESS_ADMIN },

    { "GET", "services", ROUTE_MANAGER, handle_service_list, ACCESS_DISCOVER },
    { "POST", "services/create", ROUTE_MANAGER, handle_service_create, ACCESS_ADMIN },
    { "GET", "services/*", ROUTE_MANAGER, handle_service_inspect, ACCESS_DISCOVER },
    { "POST", "services/*/update", ROUTE_MANAGER, handle_service_update, ACCESS_ADMIN },
    { "DELETE", "services/*", ROUTE_MANAGER, handle_service_remove, ACCESS_ADMIN },
    { "GET", "services/*/why", ROUTE_MANAGER, handle_service_why, ACCESS_READ },
    { "GET", "services/*/verdict", ROUTE_MANAGER, handle_service_outcome, ACCESS_READ },
    { "GET", "services/*/history", ROUTE_MANAGER, handle_service_history, ACCESS_READ },
    { "POST", "services/*/rollback", ROUTE_MANAGER, handle_service_rollback, ACCESS_ADMIN },
    { "POST", "services/*/promote", ROUTE_MANAGER, handle_service_promote, ACCESS_ADMIN },
    { "POST", "services/*/restart", ROUTE_MANAGER, handle_service_restart, ACCESS_ADMIN },
    { "POST", "services/*/suspend", ROUTE_MANAGER, handle_service_suspend, ACCESS_ADMIN },
    { "POST", "services/*/resume", ROUTE_MANAGER, handle_service_resume, ACCESS_ADMIN },
    { "POST", "services/*/refresh", ROUTE_MANAGER, handle_service_refresh, ACCESS_ADMIN },
    { "GET", "services/*/task", ROUTE_MANAGER, handle_service_task, ACCESS_ADMIN },
    { "POST", "services/*/run", ROUTE_MANAGER, handle_service_run, ACCESS_ADMIN },
    { "POST", "services/*/forward", ROUTE_MANAGER | ROUTE_STREAM, handle_service_forward,
      ACCESS_ADMIN },
    { "GET", "services/*/logs", ROUTE_MANAGER | ROUTE_STREAM, handle_service_logs, ACCESS_READ },
    { "GET", "tasks/*/logs", ROUTE_MANAGER | ROUTE_STREAM, handle_task_logs, ACCESS_READ },
    { "GET", "tasks", ROUTE_MANAGER, handle_task_list, ACCESS_DISCOVER },
    { "GET", "tasks/*", ROUTE_MANAGER, handle_task_inspect, ACCESS_DISCOVER },

    { "GET", "survival", ROUTE_MANAGER, handle_survival, ACCESS_READ },
    { "POST", "stacks/resolve", ROUTE_MANAGER | ROUTE_UNAUDITED, handle_stack_resolve,
      ACCESS_ADMIN },
    { "POST", "stacks/paths", ROUTE_MANAGER | ROUTE_UNAUDITED, handle_stack_paths, ACCESS_ADMIN },
    { "GET", "stacks/*", ROUTE_MANAGER, handle_stack_inspect, ACCESS_READ },
    { "GET", "stacks/*/logs", ROUTE_MANAGER | ROUTE_STREAM, handle_stack_logs, ACCESS_READ },
    { "GET", "stacks/*/revisions/*", ROUTE_MANAGER, handle_stack_revision, ACCESS_READ },
    { "POST", "stacks/*/check", ROUTE_MANAGER | ROUTE_UNAUDITED, handle_stack_check, ACCESS_ADMIN },
    { "POST", "stacks/*/deploy", ROUTE_MANAGER, handle_stack_deploy, ACCESS_ADMIN },
    { "POST", "stacks/*/clone", ROUTE_MANAGER, handle_stack_clone, ACCESS_ADMIN },
    { "POST", "stacks/*/backup", ROUTE_MANAGER, handle_stack_backup, ACCESS_ADMIN },
    { "POST", "stacks/*/trial", ROUTE_MANAGER, handle_stack_trial, ACCESS_ADMIN },
    { "POST", "stacks/backups", ROUTE_MANAGER, handle_stack_backups, ACCESS_ADMIN },
    { "POST", "stacks/restore", ROUTE_MANAGER, handle_stack_restore, ACCESS_ADMIN },
    { "DELETE", "stacks/*", ROUTE_MANAGER, handle_stack_remove, ACCESS_ADMIN },

    { "GET", "networks", ROUTE_CLUSTER, handle_network_list, ACCESS_DISCOVER },
    { "POST", "networks/create", ROUTE_CLUSTER, handle_network_create, ACCESS_ADMIN },
    { "POST", "networks/prune", ROUTE_CLUSTER, handle_network_prune, ACCESS_ADMIN },
    { "GET", "networks/*", ROUTE_CLUSTER, handle_network_inspect, ACCESS_DISCOVER },
    { "DELETE", "networks/*", ROUTE_CLUSTER, handle_network_remove, ACCESS_ADMIN },
    { "POST", "networks/*/connect", ROUTE_LOCAL, handle_network_connect, ACCESS_ADMIN },
    { "POST", "networks/*/disconnect", ROUTE_LOCAL, handle_network_disconnect, ACCESS_ADMIN },

    { "GET", "secrets", ROUTE_MANAGER, handle_secret_list, ACCESS_DISCOVER },
    { "POST", "secrets/create", ROUTE_MANAGER, handle_secret_create, ACCESS_ADMIN },
    { "GET", "secrets/*", ROUTE_MANAGER, handle_secret_inspect, ACCESS_DISCOVER },
    { "POST", "secrets/*/update", ROUTE_MANAGER, handle_secret_update, ACCESS_ADMIN },
    { "POST", "secrets/*/rotate", ROUTE_MANAGER, handle_secret_rotate, ACCESS_ADMIN },
    { "DELETE", "secrets/*", ROUTE_MANAGER, handle_secret_remove, ACCESS_ADMIN },
    { "GET", "configs", ROUTE_MANAGER, handle_config_list, ACCESS_DISCOVER },
    { "POST", "configs/create", ROUTE_MANAGER, handle_config_create, ACCESS_ADMIN },
    { "GET", "configs/*", ROUTE_MANAGER, handle_config_inspect, ACCESS_DISCOVER },
    { "POST", "configs/*/update", ROUTE_MANAGER, handle_config_update, ACCESS_ADMIN },
    { "POST", "configs/*/rotate", ROUTE_MANAGER, handle_config_rotate, ACCESS_ADMIN },
    { "DELETE", "configs/*", ROUTE_MANAGER, handle_config_remove, ACCESS_ADMIN },

    { "GET", "images/json", ROUTE_LOCAL, handle_image_list, ACCESS_DISCOVER },
    { "GET", "images/get", ROUTE_LOCAL, handle_image_save_many, ACCESS_ADMIN },
    { "GET", "images/layers", ROUTE_LOCAL, handle_image_layers, ACCESS_ADMIN },
    { "POST", "images/load", ROUTE_UPLOAD, handle_image_load, ACCESS_ADMIN },
    { "POST", "images/create", ROUTE_UPLOAD, handle_image_create, ACCESS_ADMIN },
    { "POST", "images/prune", ROUTE_LOCAL, handle_image_prune, ACCESS_ADMIN },
    { "GET", "images/**/json", ROUTE_ANY_PLATFORM, handle_image_inspect, ACCESS_DISCOVER },
    { "GET", "images/**/history", ROUTE_ANY_PLATFORM, handle_image_history, ACCESS_ADMIN },
    { "GET", "images/**/get", ROUTE_LOCAL, handle_image_save, ACCESS_ADMIN },
    { "GET", "images/**/files", ROUTE_LOCAL, handle_image_files, ACCESS_ADMIN },
    { "POST", "images/**/tag", ROUTE_LOCAL, handle_image_tag, ACCESS_ADMIN },
    { "POST", "images/**/share", ROUTE_LOCAL, handle_image_share, ACCESS_ADMIN },
    { "POST", "images/**/push", ROUTE_PROGRESS, handle_image_push, ACCESS_ADMIN },
    { "DELETE", "images/**", ROUTE_LOCAL, handle_image_remove, ACCESS_ADMIN },
    { "GET", "distribution/**/json", ROUTE_LOCAL, handle_distribution, ACCESS_ADMIN },

    { "GET", "containers/json", ROUTE_LOCAL, handle_container_list, ACCESS_DISCOVER },
    { "POST", "containers/create", ROUTE_LOCAL, handle_container_create, ACCESS_ADMIN },
    { "POST", "containers/prune", ROUTE_LOCAL, handle_container_prune, ACCESS_ADMIN },
    { "GET", "containers/*/json", ROUTE_LOCAL, handle_container_inspect, ACCESS_DISCOVER },
    { "GET", "containers/*/*/json", ROUTE_LOCAL, handle_container_inspect,
      ACCESS_DISCOVER }, /* by a link */
    { "GET", "containers/*/logs", ROUTE_STREAM, handle_container_logs, ACCESS_READ },
    { "GET", "containers/*/stats", ROUTE_STREAM, handle_container_stats, ACCESS_READ },
    { "GET", "containers/*/top", ROUTE_LOCAL, handle_container_top, ACCESS_ADMIN },
    { "HEAD", "containers/*/archive", ROUTE_LOCAL, handle_container_path, ACCESS_ADMIN },
    { "GET", "containers/*/archive", ROUTE_LOCAL, handle_container_copy_out, ACCESS_ADMIN },
    { "PUT", "containers/*/archive", ROUTE_UPLOAD, handle_container_copy_in, ACCESS_ADMIN },
    { "GET", "containers/*/export", ROUTE_LOCAL, handle_container_export, ACCESS_ADMIN },
    { "GET", "containers/*/changes", ROUTE_LOCAL, handle_container_changes, ACCESS_ADMIN },
    { "POST", "containers/*/stop", ROUTE_LOCAL, handle_container_stop, ACCESS_ADMIN },
    { "POST", "containers/*/start", ROUTE_LOCAL, handle_container_start, ACCESS_ADMIN },
    { "POST", "containers/*/restart", ROUTE_LOCAL, handle_container_restart, ACCESS_ADMIN },
    { "POST", "containers/*/kill", ROUTE_LOCAL, handle_container_kill, ACCESS_ADMIN },
    { "POST", "containers/*/pause", ROUTE_LOCAL, handle_container_pause, ACCESS_ADMIN },
    { "POST", "containers/*/unpause", ROUTE_LOCAL, handle_container_unpause, ACCESS_ADMIN },
    { "POST", "containers/*/wait", ROUTE_UNAUDITED | ROUTE_STREAM, handle_container_wait,
      ACCESS_ADMIN },
    { "POST", "containers/*/attach", ROUTE_STREAM | ROUTE_TEXT_ERRORS, handle_container_attach,
      ACCESS_ADMIN },
    { "GET", "containers/*/attach/ws", ROUTE_STREAM, handle_container_attach_websocket,
      ACCESS_ADMIN },
    { "POST", "containers/*/resize", ROUTE_UNAUDITED, handle_container_resize, ACCESS_ADMIN },
    { "POST", "containers/*/rename", ROUTE_LOCAL, handle_container_rename, ACCESS_ADMIN },
    { "POST", "containers/*/update", ROUTE_LOCAL, handle_container_update, ACCESS_ADMIN },
    { "POST", "containers/*/exec", ROUTE_LOCAL, handle_exec_create, ACCESS_ADMIN },
    { "DELETE", "containers/*/*", ROUTE_LOCAL, handle_container_unlink, ACCESS_ADMIN },
    { "DELETE", "containers/*", ROUTE_LOCAL, handle_container_remove, ACCESS_ADMIN },
    { "POST", "exec/*/start", ROUTE_STREAM, handle_exec_start, ACCESS_ADMIN },
    { "GET", "exec/*/json", ROUTE_LOCAL, handle_exec_inspect, ACCESS_ADMIN },
    { "POST", "exec/*/resize", ROUTE_UNAUDITED, handle_exec_resize, ACCESS_ADMIN },

    { "GET", "volumes", ROUTE_LOCAL, handle_volume_list, ACCESS_DISCOVER },
    { "POST", "volumes/create", ROUTE_LOCAL, handle_volume_create, ACCESS_ADMIN },
    { "POST", "volumes/prune", ROUTE_LOCAL, handle_volume_prune, ACCESS_ADMIN },
    { "GET", "volumes/*/protection", ROUTE_LOCAL, handle_volume_protection, ACCESS_ADMIN },
    { "GET", "volumes/*", ROUTE_LOCAL, handle_volume_inspect, ACCESS_DISCOVER },
    { "DELETE", "volumes/*", ROUTE_LOCAL, handle_volume_remove, ACCESS_ADMIN },
    { "POST", "volumes/**/abandon", ROUTE_MANAGER, handle_volume_unbind, ACCESS_ADMIN },
    { "POST", "volumes/**/move", ROUTE_MANAGER, handle_volume_move, ACCESS_ADMIN },
    { "POST", "volumes/*/protect", ROUTE_MANAGER, handle_volume_protect, ACCESS_ADMIN },
    { "POST", "volumes/*/standby", ROUTE_MANAGER, handle_volume_standby, ACCESS_ADMIN },
    { "POST", "volumes/*/mirror", ROUTE_MANAGER, handle_volume_mirror, ACCESS_ADMIN },
    { "POST", "volumes/rebalance", ROUTE_MANAGER, handle_volume_rebalance, ACCESS_ADMIN },
    { "POST", "volumes/rewind", ROUTE_MANAGER, handle_volume_rewind, ACCESS_ADMIN },
    { "POST", "volumes/*/failover", ROUTE_MANAGER, handle_volume_failover, ACCESS_ADMIN },
    { "POST", "volumes/*/adopt", ROUTE_MANAGER, handle_volume_adopt, ACCESS_ADMIN },
    { "POST", "volumes/*/backup", ROUTE_MANAGER, handle_volume_backup, ACCESS_ADMIN },
    { "POST", "volumes/*/backups", ROUTE_MANAGER, handle_volume_backups, ACCESS_ADMIN },
    { "POST", "volumes/*/restore", ROUTE_MANAGER, handle_volume_restore, ACCESS_ADMIN },
    { "POST", "volumes/*/restore-as", ROUTE_MANAGER, handle_volume_restore_as, ACCESS_ADMIN },
    { "GET", "cluster/volumes/*/points", ROUTE_MANAGER, handle_volume_points, ACCESS_ADMIN },
    { "GET", "cluster/volumes/*/points/file", ROUTE_MANAGER, handle_volume_point_file,
      ACCESS_ADMIN },
    { "GET", "cluster/volumes/*/points/marks", ROUTE_MANAGER, handle_volume_point_marks,
      ACCESS_ADMIN },
    { "GET", "cluster/volumes/*/points/changes", ROUTE_MANAGER, handle_volume_point_changes,
      ACCESS_ADMIN },
    { "POST", "cluster/volumes/*/points/copy", ROUTE_MANAGER, handle_volume_point_copy,
      ACCESS_ADMIN },
    { "GET", "cluster/volumes/*", ROUTE_MANAGER, handle_cluster_volume_inspect, ACCESS_READ },
    { "GET", "cluster/volumes", ROUTE_MANAGER, handle_cluster_volume_list, ACCESS_READ },
    { "GET", "system/df", ROUTE_LOCAL, handle_df, ACCESS_READ },
    { "POST", "commit", ROUTE_LOCAL, handle_commit, ACCESS_ADMIN },
    { "POST", "build", ROUTE_UPLOAD, handle_build, ACCESS_ADMIN },
    { "POST", "build/prune", ROUTE_LOCAL, handle_build_prune, ACCESS_ADMIN },
    { "POST", "build/cancel", ROUTE_LOCAL, handle_build_cancel, ACCESS_ADMIN },
    { "POST", "grpc", ROUTE_STREAM, handle_grpc, ACCESS_ADMIN },
    { "POST", "session", ROUTE_STREAM, handle_session, ACCESS_ADMIN },
};

const struct route *route_at(size_t index)
{
    return index < ARRAY_LEN(routes) ? &routes[index] : NULL;
}

int route_version(const char **path, unsigned *minor)
{
    const char *p = *path, *end;
    uint64_t n;

    *minor = MINOR_MAX;
    if (strncmp(p, "/v", 2) != 0 || p[2] < '0' || p[2] > '9')
        return 0;
    if (strncmp(p, "/v1.", 4) != 0 || p[4] < '0' || p[4] > '9')
        return p[2] == '1' ? ERR_MALFORMED : ERR_UNSUPPORTED;
    end = p + 4;
    if (!take_uint(&end, 0, UINT64_MAX, &n) || *end != '/' || end - p > 7)
        return ERR_MALFORMED;
    *path = end;
    if (n < MINOR_MIN || n > MINOR_MAX)
        return ERR_UNSUPPORTED;
    *minor = (unsigned)n;
    return 0;
}

/* The end of the part of a path that starts at `p`. */
static const char *part_end(const char *p)
{
    const char *slash = strchr(p, '/');

    return slash != NULL ? slash : p + strlen(p);
}

static size_t part_count(const char *p)
{
    size_t n = 1;

    for (; *p != '\0'; p++)
        n += *p == '/';
    return n;
}

/* The end of `count` parts from `p`. */
static const char *parts_end(const char *p, size_t count)
{
    const char *end = part_end(p);

    while (--count > 0)
        end = part_end(end + 1);
    return end;
}

bool route_match(const char *pattern, char *path, char *args[ROUTE_ARGS_MAX])
{
    size_t want = part_count(pattern), have = part_count(path), arg_count = 0;
    struct {
        char *start;
        size_t len;
    } found[ROUTE_ARGS_MAX];
    bool many = strstr(pattern, "**") != NULL;

    if (many ? have < want : have != want)
        return false;
    for (char *p = path;;) {
        const char *pattern_end = part_end(pattern);
        size_t pattern_len = (size_t)(pattern_end - pattern);
        bool wild = pattern[0] == '*';
        /* There is one "**" at most, so what it stands for is what the others leave. */
        const char *end = parts_end(p, wild && pattern_len == 2 ? have - want + 1 : 1);
        size_t len = (size_t)(end - p);

        if (wild) {
            if (len == 0 || arg_count == ROUTE_ARGS_MAX)
                return false;
            found[arg_count].start = p;
            found[arg_count++].len = len;
        } else if (len != pattern_len || memcmp(p, pattern, len) != 0) {
            return false;
        }
        if (*pattern_end == '\0' || *end == '\0')
            break;
        pattern = pattern_end + 1;
        p += len + 1;
    }
    for (size_t i = 0; i < ROUTE_ARGS_MAX; i++)
        args[i] = NULL;
    for (size_t i = 0; i < arg_count; i++) {
        args[i] = found[i].start;
        found[i].start[found[i].len] = '\0';
    }
    return true;
}

const struct route *route_find(const char *method, char *path, char *args[ROUTE_ARGS_MAX],
                               bool *other_method)
{
    *other_method = false;
    for (size_t i = 0; i < ARRAY_LEN(routes); i++) {
        if (strcmp(routes[i].method, method) == 0 && route_match(routes[i].pattern, path, args))
            return &routes[i];
    }
    /* Only for the right refusal, so it does not matter that this cuts the path. */
    for (size_t i = 0; i < ARRAY_LEN(routes) && !*other_method; i++)
        *other_method = route_match(routes[i].pattern, path, args);
    return NULL;
}

static const struct {
    const char *method; /* NULL: any */
    const char *pattern, *why;
} unserved[] = {
    { "PUT", "volumes/*", "cluster volumes (CSI) are not supported" },
    { "GET", "images/search", "searching registries is not supported; pull by name" },
    { NULL, "plugins/**", "plugins are not supported" },
};

const char *route_unserved(const char *method, char *path)
{
    char *args[ROUTE_ARGS_MAX];

    for (size_t i = 0; i < ARRAY_LEN(unserved); i++) {
        if (unserved[i].method != NULL && strcmp(method, unserved[i].method) != 0)
            continue;
        if (route_match(unserved[i].pattern, path, args))
            return unserved[i].why;
    }
    return NULL;
}

int api_open(const struct api_config *cfg, struct api **out, struct errmsg *why)
{
    static const struct router router = {
        .version = route_version,
        .find = route_find,
        .unserved = route_unserved,
        .api_fields = api_fields_find,
        .fail_progress = progress_fail,
        .on_closed = execs_free,
    };

    return server_open(cfg, &router, out, why);
}
