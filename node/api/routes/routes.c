/* node/api/routes/routes.c - The table of paths, and finding a request's row in it.
 *
 * The table is searched from the top: about a hundred string comparisons, a few microseconds. */
#include "node/api/routes/routes.h"

#include <string.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/text/parse.h"
#include "node/api/containers/exec.h"
#include "node/api/http/server.h"
#include "node/api/images/pull.h"
#include "node/api/routes/members.h"

#define MINOR_MAX 47 /* API_VERSION */
#define MINOR_MIN 24 /* API_VERSION_MIN */

static const struct route routes[] = {
    { "GET", "_ping", ROUTE_LOCAL, handle_ping },
    { "HEAD", "_ping", ROUTE_LOCAL, handle_ping },
    { "GET", "version", ROUTE_LOCAL, handle_version },
    { "GET", "info", ROUTE_LOCAL, handle_info },
    { "GET", "events", ROUTE_STREAM, handle_events },
    { "GET", "health", ROUTE_PUBLIC, handle_health },
    { "GET", "health/cluster", ROUTE_LOCAL, handle_cluster_health },
    { "GET", "overview", ROUTE_LOCAL, handle_overview },
    { "GET", "metrics", ROUTE_PUBLIC, handle_metrics },
    { "GET", "log-level", ROUTE_LOCAL, handle_log_level },
    { "POST", "log-level", ROUTE_LOCAL, handle_log_level_set },
    { "POST", "auth", ROUTE_LOCAL, handle_auth },
    { "GET", "plugins", ROUTE_LOCAL, handle_plugin_list },
    { "GET", "plugins/**/json", ROUTE_LOCAL, handle_plugin_inspect },

    { "POST", "swarm/init", ROUTE_LOCAL, handle_swarm_init },
    { "POST", "swarm/join", ROUTE_LOCAL, handle_swarm_join },
    { "POST", "swarm/leave", ROUTE_LOCAL, handle_swarm_leave },
    { "GET", "swarm", ROUTE_MANAGER, handle_swarm_inspect },
    { "POST", "swarm/update", ROUTE_MANAGER, handle_swarm_update },
    { "GET", "swarm/recovery", ROUTE_LOCAL, handle_swarm_recovery },
    { "GET", "swarm/backup", ROUTE_LOCAL, handle_swarm_backup },
    { "GET", "swarm/backupkey", ROUTE_LOCAL, handle_swarm_backup_key },
    { "POST", "swarm/backupkey", ROUTE_MANAGER, handle_swarm_backup_key_rotate },
    { "POST", "swarm/restore", ROUTE_BACKUP, handle_swarm_restore },
    { "POST", "swarm/unlock", ROUTE_LOCAL, handle_swarm_unlock },
    { "GET", "swarm/unlockkey", ROUTE_MANAGER, handle_swarm_unlock_key },

    { "GET", "nodes", ROUTE_MANAGER, handle_node_list },
    { "GET", "nodes/*", ROUTE_MANAGER, handle_node_inspect },
    { "POST", "nodes/*/update", ROUTE_MANAGER, handle_node_update },
    { "DELETE", "nodes/*", ROUTE_MANAGER, handle_node_remove },

    { "GET", "services", ROUTE_MANAGER, handle_service_list },
    { "POST", "services/create", ROUTE_MANAGER, handle_service_create },
    { "GET", "services/*", ROUTE_MANAGER, handle_service_inspect },
    { "POST", "services/*/update", ROUTE_MANAGER, handle_service_update },
    { "DELETE", "services/*", ROUTE_MANAGER, handle_service_remove },
    { "GET", "services/*/why", ROUTE_MANAGER, handle_service_why },
    { "GET", "services/*/verdict", ROUTE_MANAGER, handle_service_verdict },
    { "GET", "services/*/history", ROUTE_MANAGER, handle_service_history },
    { "POST", "services/*/rollback", ROUTE_MANAGER, handle_service_rollback },
    { "POST", "services/*/promote", ROUTE_MANAGER, handle_service_promote },
    { "GET", "services/*/logs", ROUTE_MANAGER | ROUTE_STREAM, handle_service_logs },
    { "GET", "tasks/*/logs", ROUTE_MANAGER | ROUTE_STREAM, handle_task_logs },
    { "GET", "tasks", ROUTE_MANAGER, handle_task_list },
    { "GET", "tasks/*", ROUTE_MANAGER, handle_task_inspect },

    { "POST", "stacks/resolve", ROUTE_MANAGER | ROUTE_UNAUDITED, handle_stack_resolve },
    { "GET", "stacks/*", ROUTE_MANAGER, handle_stack_inspect },
    { "GET", "stacks/*/revisions/*", ROUTE_MANAGER, handle_stack_revision },
    { "POST", "stacks/*/deploy", ROUTE_MANAGER, handle_stack_deploy },
    { "DELETE", "stacks/*", ROUTE_MANAGER, handle_stack_remove },

    { "GET", "networks", ROUTE_CLUSTER, handle_network_list },
    { "POST", "networks/create", ROUTE_CLUSTER, handle_network_create },
    { "POST", "networks/prune", ROUTE_CLUSTER, handle_network_prune },
    { "GET", "networks/*", ROUTE_CLUSTER, handle_network_inspect },
    { "DELETE", "networks/*", ROUTE_CLUSTER, handle_network_remove },
    { "POST", "networks/*/connect", ROUTE_LOCAL, handle_network_connect },
    { "POST", "networks/*/disconnect", ROUTE_LOCAL, handle_network_disconnect },

    { "GET", "secrets", ROUTE_MANAGER, handle_secret_list },
    { "POST", "secrets/create", ROUTE_MANAGER, handle_secret_create },
    { "GET", "secrets/*", ROUTE_MANAGER, handle_secret_inspect },
    { "POST", "secrets/*/update", ROUTE_MANAGER, handle_secret_update },
    { "POST", "secrets/*/rotate", ROUTE_MANAGER, handle_secret_rotate },
    { "DELETE", "secrets/*", ROUTE_MANAGER, handle_secret_remove },
    { "GET", "configs", ROUTE_MANAGER, handle_config_list },
    { "POST", "configs/create", ROUTE_MANAGER, handle_config_create },
    { "GET", "configs/*", ROUTE_MANAGER, handle_config_inspect },
    { "POST", "configs/*/update", ROUTE_MANAGER, handle_config_update },
    { "POST", "configs/*/rotate", ROUTE_MANAGER, handle_config_rotate },
    { "DELETE", "configs/*", ROUTE_MANAGER, handle_config_remove },

    { "GET", "images/json", ROUTE_LOCAL, handle_image_list },
    { "GET", "images/get", ROUTE_LOCAL, handle_image_save_many },
    { "POST", "images/load", ROUTE_UPLOAD, handle_image_load },
    { "POST", "images/create", ROUTE_UPLOAD, handle_image_create },
    { "POST", "images/prune", ROUTE_LOCAL, handle_image_prune },
    { "GET", "images/**/json", ROUTE_LOCAL, handle_image_inspect },
    { "GET", "images/**/history", ROUTE_LOCAL, handle_image_history },
    { "GET", "images/**/get", ROUTE_LOCAL, handle_image_save },
    { "POST", "images/**/tag", ROUTE_LOCAL, handle_image_tag },
    { "POST", "images/**/push", ROUTE_PROGRESS, handle_image_push },
    { "DELETE", "images/**", ROUTE_LOCAL, handle_image_remove },
    { "GET", "distribution/**/json", ROUTE_LOCAL, handle_distribution },

    { "GET", "containers/json", ROUTE_LOCAL, handle_container_list },
    { "POST", "containers/create", ROUTE_LOCAL, handle_container_create },
    { "POST", "containers/prune", ROUTE_LOCAL, handle_container_prune },
    { "GET", "containers/*/json", ROUTE_LOCAL, handle_container_inspect },
    { "GET", "containers/*/*/json", ROUTE_LOCAL, handle_container_inspect }, /* by a link */
    { "GET", "containers/*/logs", ROUTE_STREAM, handle_container_logs },
    { "GET", "containers/*/stats", ROUTE_STREAM, handle_container_stats },
    { "GET", "containers/*/top", ROUTE_LOCAL, handle_container_top },
    { "HEAD", "containers/*/archive", ROUTE_LOCAL, handle_container_path },
    { "GET", "containers/*/archive", ROUTE_LOCAL, handle_container_copy_out },
    { "PUT", "containers/*/archive", ROUTE_UPLOAD, handle_container_copy_in },
    { "GET", "containers/*/export", ROUTE_LOCAL, handle_container_export },
    { "GET", "containers/*/changes", ROUTE_LOCAL, handle_container_changes },
    { "POST", "containers/*/stop", ROUTE_LOCAL, handle_container_stop },
    { "POST", "containers/*/start", ROUTE_LOCAL, handle_container_start },
    { "POST", "containers/*/restart", ROUTE_LOCAL, handle_container_restart },
    { "POST", "containers/*/kill", ROUTE_LOCAL, handle_container_kill },
    { "POST", "containers/*/pause", ROUTE_LOCAL, handle_container_pause },
    { "POST", "containers/*/unpause", ROUTE_LOCAL, handle_container_unpause },
    { "POST", "containers/*/wait", ROUTE_UNAUDITED | ROUTE_STREAM, handle_container_wait },
    { "POST", "containers/*/attach", ROUTE_STREAM | ROUTE_TEXT_ERRORS, handle_container_attach },
    { "GET", "containers/*/attach/ws", ROUTE_STREAM, handle_container_attach_websocket },
    { "POST", "containers/*/resize", ROUTE_UNAUDITED, handle_container_resize },
    { "POST", "containers/*/rename", ROUTE_LOCAL, handle_container_rename },
    { "POST", "containers/*/update", ROUTE_LOCAL, handle_container_update },
    { "POST", "containers/*/exec", ROUTE_LOCAL, handle_exec_create },
    { "DELETE", "containers/*/*", ROUTE_LOCAL, handle_container_unlink },
    { "DELETE", "containers/*", ROUTE_LOCAL, handle_container_remove },
    { "POST", "exec/*/start", ROUTE_STREAM, handle_exec_start },
    { "GET", "exec/*/json", ROUTE_LOCAL, handle_exec_inspect },
    { "POST", "exec/*/resize", ROUTE_UNAUDITED, handle_exec_resize },

    { "GET", "volumes", ROUTE_LOCAL, handle_volume_list },
    { "POST", "volumes/create", ROUTE_LOCAL, handle_volume_create },
    { "POST", "volumes/prune", ROUTE_LOCAL, handle_volume_prune },
    { "GET", "volumes/*", ROUTE_LOCAL, handle_volume_inspect },
    { "DELETE", "volumes/*", ROUTE_LOCAL, handle_volume_remove },
    { "POST", "volumes/*/abandon", ROUTE_MANAGER, handle_volume_abandon },
    { "POST", "volumes/*/move", ROUTE_MANAGER, handle_volume_move },
    { "POST", "volumes/*/standby", ROUTE_MANAGER, handle_volume_standby },
    { "POST", "volumes/*/failover", ROUTE_MANAGER, handle_volume_failover },
    { "POST", "volumes/*/backup", ROUTE_MANAGER, handle_volume_backup },
    { "POST", "volumes/*/backups", ROUTE_MANAGER, handle_volume_backups },
    { "POST", "volumes/*/restore", ROUTE_MANAGER, handle_volume_restore },
    { "GET", "cluster/volumes/*", ROUTE_MANAGER, handle_cluster_volume_inspect },
    { "GET", "cluster/volumes", ROUTE_MANAGER, handle_cluster_volume_list },
    { "GET", "system/df", ROUTE_LOCAL, handle_df },
    { "POST", "commit", ROUTE_LOCAL, handle_commit },
    { "POST", "build", ROUTE_UPLOAD, handle_build },
    { "POST", "build/prune", ROUTE_LOCAL, handle_build_prune },
};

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

#define NO_BUILD "BuildKit is not supported; set DOCKER_BUILDKIT=0"

static const struct {
    const char *method; /* NULL: any */
    const char *pattern, *why;
} unserved[] = {
    { "POST", "session", NO_BUILD },
    { "POST", "grpc", NO_BUILD },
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

int api_open(const struct api_config *cfg, struct api **out, struct fault *why)
{
    static const struct router router = {
        .version = route_version,
        .find = route_find,
        .unserved = route_unserved,
        .members = members_find,
        .fail_progress = progress_fail,
        .on_closed = execs_free,
    };

    return server_open(cfg, &router, out, why);
}
