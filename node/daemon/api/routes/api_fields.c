/* node/daemon/api/routes/api_fields.c - Classifies the fields of the requests of Docker's API 1.51.
 *
 * A refusal is read after the field's name: "HostConfig.Devices: device mappings are not supported".
 * A field of a body that has no row is served: its field table declares it, which a test checks.
 * Routes that are not here have no other fields, or are refused as a whole (route_unserved). */
#include "node/daemon/api/routes/api_fields.h"
#include "node/daemon/api/routes/api_fields_rows.h"

#include <string.h>

#define NO_CLUSTER_CSI \
    "cluster volumes (CSI) are not supported; use a local volume with NFS options"
#define NO_EXTERNAL_CA \
    "external CAs are not supported; `shoal ca --rotate` replaces the root CA key"

/* --- Shared by several routes */

static const struct api_field filter_query[] = { SERVED("filters"), END };
static const struct api_field version_query[] = { SERVED("version"), END };
static const struct api_field window_query[] = { SERVED("h"), SERVED("w"), END };
static const struct api_field force_query[] = { SERVED("force"), END };
static const struct api_field leave_query[] = { SERVED("force"), SERVED("takeover"), END };
static const struct api_field top_query[] = { SERVED("ps_args"), END };
static const struct api_field rename_query[] = { SERVED("name"), END };
static const struct api_field path_query[] = { SERVED("path"), END };
static const struct api_field copy_in_query[] = {
    SERVED("path"),
    SERVED("noOverwriteDirNonDir"),
    SERVED("copyUIDGID"),
    END,
};
static const struct api_field stop_query[] = { SERVED("signal"), SERVED("t"), END };

static const struct api_field logs_query[] = {
    SERVED("follow"), SERVED("stdout"),  SERVED("stderr"),
    SERVED("since"),  SERVED("until"),   SERVED("timestamps"),
    SERVED("tail"),   SERVED("details"), END,
};

/* --- Images */

static const struct api_field image_list_query[] = {
    HARMLESS("all", "there are no intermediate images"),
    SERVED("filters"),
    HARMLESS("shared-size", "-1 means that it was not calculated"),
    HARMLESS("digests", "digests are always listed"),
    SERVED("manifests"),
    END,
};
static const struct api_field image_create_query[] = {
    SERVED("fromImage"),
    SERVED("fromSrc"),
    SERVED("repo"),
    SERVED("tag"),
    HARMLESS("message", "a comment in the history"),
    SERVED("changes"),
    SERVED("platform"),
    SERVED("X-Registry-Auth"),
    END,
};
static const struct api_field platform_query[] = { SERVED("platform"), END };
static const struct api_field image_inspect_query[] = {
    SERVED("platform"),
    SERVED("manifests"),
    END,
};
static const struct api_field image_push_query[] = {
    SERVED("tag"),
    SERVED("platform"),
    SERVED("X-Registry-Auth"),
    END,
};
static const struct api_field image_tag_query[] = { SERVED("repo"), SERVED("tag"), END };
static const struct api_field image_remove_query[] = {
    SERVED("force"),
    HARMLESS("noprune", "images have no untagged parents"),
    REFUSED("platforms", "images have one platform; omit it"),
    END,
};
static const struct api_field image_get_query[] = { SERVED("names"), SERVED("platform"), END };
static const struct api_field image_load_query[] = {
    HARMLESS("quiet", "the answer has no progress"),
    SERVED("platform"),
    END,
};

/* --- System and volumes */

static const struct api_field auth_body[] = {
    HARMLESS("email", "registries do not ask for this value"),
    END,
};
static const struct api_field events_query[] = {
    SERVED("since"),
    SERVED("until"),
    SERVED("filters"),
    END,
};
static const struct api_field df_query[] = { SERVED("type"), END };
static const struct api_field volume_create_body[] = {
    REFUSED("ClusterVolumeSpec", NO_CLUSTER_CSI),
    END,
};

/* --- The cluster */

static const struct api_field network_inspect_query[] = {
    SERVED("verbose"),
    SERVED("scope"),
    END,
};
static const struct api_field network_create_body[] = {
    HARMLESS("CheckDuplicate", "names are always unique"),
    REFUSED("ConfigOnly", "is not supported; give each network its own settings"),
    REFUSED("ConfigFrom", "is not supported; give each network its own settings"),
    REFUSED_UNLESS("IPAM.Driver", "default", "IPAM drivers other than default are not supported"),
    WARNED("IPAM.Options", "have no effect; omit them"),
    { .path = "EnableIPv4",
      .class = API_FIELD_REFUSED,
      .text = "IPv4 cannot be disabled in a Swarm scoped network, nor in a local one; omit it",
      .defaults = "true",
      .presence_counts = true },
    END,
};

static const struct api_field network_connect_body[] = {
    INCLUDE("EndpointConfig", api_fields_endpoint),
    END,
};
static const struct api_field network_disconnect_body[] = {
    HARMLESS("Force", "no endpoint outlives its container"),
    END,
};

static const struct api_field swarm_spec_rows[] = {
    /* The answers have no place for warnings: /info has them. */
    WARNED("Raft", "has no effect"),
    WARNED("TaskDefaults.LogDriver", "has no effect; set one for each service"),
    REFUSED("CAConfig.ExternalCAs", NO_EXTERNAL_CA),
    REFUSED("CAConfig.SigningCACert", NO_EXTERNAL_CA),
    REFUSED("CAConfig.SigningCAKey", NO_EXTERNAL_CA),
    END,
};
static const struct api_field swarm_init_body[] = {
    INCLUDE("Spec", swarm_spec_rows),
    END,
};
static const struct api_field swarm_update_query[] = {
    SERVED("version"),
    SERVED("rotateWorkerToken"),
    SERVED("rotateManagerToken"),
    SERVED("rotateManagerUnlockKey"),
    END,
};

static const struct api_field container_spec_rows[] = {
    REFUSED("Privileges.CredentialSpec", "credential specs are supported only on Windows"),
    REFUSED("Privileges.SELinuxContext", "SELinux labels are not supported"),
    HARMLESS("Privileges.SELinuxContext.Disable", "containers have no SELinux labels"),
    REFUSED("Mounts.BindOptions.ReadOnlyNonRecursive",
            "is not supported for services; omit it, or mount the directories below separately"),
    REFUSED("Mounts.BindOptions.ReadOnlyForceRecursive",
            "is not supported for services; omit it: read-only mounts are recursively read-only by "
            "default"),
    REFUSED(
        "Mounts.ImageOptions",
        "is not supported for services; use a volume, which is filled from the container's image"),
    INCLUDE("Mounts", api_fields_mount),
    REFUSED("Configs.Runtime", "configs that are not files are not supported"),
    REFUSED_UNLESS("Isolation", "default", "is supported only on Windows"),
    END,
};
static const struct api_field service_body[] = {
    REFUSED("TaskTemplate.PluginSpec", "plugins are not supported"),
    INCLUDE("TaskTemplate.ContainerSpec", container_spec_rows),
    REFUSED("TaskTemplate.NetworkAttachmentSpec", "is set only by dockerd; omit it"),
    REFUSED_UNLESS("TaskTemplate.Runtime", "container",
                   "runtimes other than container are not supported"),
    REFUSED("TaskTemplate.Networks.DriverOpts", "options of an endpoint are not supported"),
    REFUSED("Networks.DriverOpts", "options of an endpoint are not supported"),
    END,
};
static const struct api_field service_create_query[] = { SERVED("X-Registry-Auth"), END };
static const struct api_field service_update_query[] = {
    SERVED("version"),    SERVED("registryAuthFrom"), SERVED("rollback"),
    SERVED("startEmpty"), SERVED("X-Registry-Auth"),  END,
};
static const struct api_field service_list_query[] = { SERVED("filters"), SERVED("status"), END };
static const struct api_field service_inspect_query[] = { SERVED("insertDefaults"), END };

static const struct api_field secret_create_body[] = {
    WARNED("Driver", "has no effect: tasks get the Data of the request; omit it"),
    END,
};

static const struct api_field plugin_list_query[] = {
    HARMLESS("filters", "there are no plugins to list"),
    END,
};

/* --- Routes */

#define ROW(name, q, b)                            \
    {                                              \
        .route = (name), .query = (q), .body = (b) \
    }

const struct api_fields api_fields_table[] = {
    ROW("GET /containers/json", api_fields_container_list_query, NULL),
    ROW("POST /containers/create", api_fields_create_query, api_fields_container_create_body),
    ROW("GET /containers/{id}/json", api_fields_container_inspect_query, NULL),
    ROW("GET /containers/{id}/top", top_query, NULL),
    ROW("HEAD /containers/{id}/archive", path_query, NULL),
    ROW("GET /containers/{id}/archive", path_query, NULL),
    ROW("PUT /containers/{id}/archive", copy_in_query, NULL),
    ROW("GET /containers/{id}/logs", logs_query, NULL),
    ROW("GET /containers/{id}/stats", api_fields_stats_query, NULL),
    ROW("POST /containers/{id}/resize", window_query, NULL),
    ROW("POST /containers/{id}/start", api_fields_start_query, NULL),
    ROW("POST /containers/{id}/stop", stop_query, NULL),
    ROW("POST /containers/{id}/restart", stop_query, NULL),
    ROW("POST /containers/{id}/kill", api_fields_kill_query, NULL),
    ROW("POST /containers/{id}/rename", rename_query, NULL),
    ROW("POST /containers/{id}/update", NULL, api_fields_container_update_body),
    ROW("POST /containers/{id}/attach", api_fields_attach_query, NULL),
    ROW("GET /containers/{id}/attach/ws", api_fields_attach_query, NULL),
    ROW("POST /containers/{id}/wait", api_fields_wait_query, NULL),
    ROW("DELETE /containers/{id}", api_fields_remove_query, NULL),
    ROW("POST /containers/prune", filter_query, NULL),
    ROW("POST /containers/{id}/exec", NULL, api_fields_exec_create_body),
    ROW("POST /exec/{id}/resize", window_query, NULL),
    ROW("GET /images/json", image_list_query, NULL),
    ROW("POST /images/create", image_create_query, NULL),
    ROW("GET /images/{name}/json", image_inspect_query, NULL),
    ROW("GET /images/{name}/history", platform_query, NULL),
    ROW("POST /images/{name}/tag", image_tag_query, NULL),
    ROW("POST /images/{name}/push", image_push_query, NULL),
    ROW("DELETE /images/{name}", image_remove_query, NULL),
    ROW("POST /images/prune", filter_query, NULL),
    ROW("GET /images/{name}/get", platform_query, NULL),
    ROW("GET /images/get", image_get_query, NULL),
    ROW("POST /images/load", image_load_query, NULL),
    ROW("POST /build", api_fields_build_query, NULL),
    ROW("POST /build/prune", api_fields_build_prune_query, NULL),
    ROW("POST /commit", api_fields_commit_query, api_fields_commit_body),
    ROW("POST /auth", NULL, auth_body),
    ROW("GET /events", events_query, NULL),
    ROW("GET /system/df", df_query, NULL),
    ROW("GET /plugins", plugin_list_query, NULL),
    ROW("GET /volumes", filter_query, NULL),
    ROW("POST /volumes/create", NULL, volume_create_body),
    ROW("DELETE /volumes/{name}", force_query, NULL),
    ROW("POST /volumes/prune", filter_query, NULL),
    ROW("GET /networks", filter_query, NULL),
    ROW("GET /networks/{id}", network_inspect_query, NULL),
    ROW("POST /networks/create", NULL, network_create_body),
    ROW("POST /networks/{id}/connect", NULL, network_connect_body),
    ROW("POST /networks/{id}/disconnect", NULL, network_disconnect_body),
    ROW("POST /networks/prune", filter_query, NULL),
    ROW("GET /nodes", filter_query, NULL),
    ROW("DELETE /nodes/{id}", force_query, NULL),
    ROW("POST /nodes/{id}/update", version_query, NULL),
    ROW("POST /swarm/init", NULL, swarm_init_body),
    ROW("POST /swarm/leave", leave_query, NULL),
    ROW("POST /swarm/update", swarm_update_query, swarm_spec_rows),
    ROW("GET /services", service_list_query, NULL),
    ROW("POST /services/create", service_create_query, service_body),
    ROW("GET /services/{id}", service_inspect_query, NULL),
    ROW("POST /services/{id}/update", service_update_query, service_body),
    ROW("GET /services/{id}/logs", logs_query, NULL),
    ROW("GET /tasks", filter_query, NULL),
    ROW("GET /tasks/{id}/logs", logs_query, NULL),
    ROW("GET /secrets", filter_query, NULL),
    ROW("POST /secrets/create", NULL, secret_create_body),
    ROW("POST /secrets/{id}/update", version_query, NULL),
    ROW("GET /configs", filter_query, NULL),
    ROW("POST /configs/{id}/update", version_query, NULL),
    ROW(NULL, NULL, NULL),
};

/* "containers/{id}/json" and "containers/?/json" with stars; both name the same parts. */
static bool is_same_path(const char *documented, const char *pattern)
{
    while (*documented != '\0' && *pattern != '\0') {
        if (*documented == '{' && *pattern == '*') {
            documented += strcspn(documented, "}") + 1;
            pattern += strspn(pattern, "*");
        } else if (*documented++ != *pattern++) {
            return false;
        }
    }
    return *documented == *pattern;
}

const struct api_fields *api_fields_find(const char *method, const char *pattern)
{
    size_t len = strlen(method);

    for (const struct api_fields *m = api_fields_table; m->route != NULL; m++) {
        if (strncmp(m->route, method, len) == 0 && strncmp(m->route + len, " /", 2) == 0 &&
            is_same_path(m->route + len + 2, pattern))
            return m;
    }
    return NULL;
}
