/* node/daemon/api/system/system.c - Answers /_ping, /version, /info, /auth and /plugins. */
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/err.h"
#include "base/fields/json_builder.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/time/time_text.h"
#include "base/utf8.h"
#include "base/version.h"
#include "node/daemon/api/http/platform.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/unset.h"
#include "node/daemon/api/system/registries.h"

#define DOCKER_VERSION "28.1.1" /* the last with API_VERSION */

static const char *membership_text(enum api_membership m)
{
    static const char *const texts[] = { "inactive", "pending", "active", "locked", "error" };

    return texts[m];
}

void handle_ping(struct request *r)
{
    struct api_status st;
    char swarm[32];

    request_status(r, &st);
    if (st.membership == API_ACTIVE)
        (void)snprintf(swarm, sizeof(swarm), "active/%s", st.is_manager ? "manager" : "worker");
    else
        (void)snprintf(swarm, sizeof(swarm), "%s", membership_text(st.membership));
    reply_text(r, MHD_HTTP_OK, "text/plain; charset=utf-8", "OK");
    reply_header(r, "Swarm", swarm);
    reply_header(r, "Builder-Version", "1");
    reply_header(r, "Cache-Control", "no-cache, no-store, must-revalidate");
    reply_header(r, "Pragma", "no-cache");
}

/* Platforms refuse an engine by its version, so Docker's clients get that of the Docker whose API this is.
 * They name an API version in the path, which Shoal's own clients never do. */
void handle_version(struct request *r)
{
    struct json_builder b = { 0 }, engine = { 0 };
    const char *version = r->names_version ? DOCKER_VERSION : shoal_version,
               *commit = r->api->cfg.commit;
    struct utsname u;
    const char *arch;

    if (uname(&u) < 0) {
        reply_error(r, err_errno(), NULL);
        return;
    }
    arch = platform_architecture(u.machine);
    json_put_text(&engine, "Name", "Engine");
    json_put_text(&engine, "Version", version);
    json_put_text(&engine, "Details.GitCommit", commit);
    json_put_text(&engine, "Details.ApiVersion", API_VERSION);
    json_put_text(&engine, "Details.MinAPIVersion", API_VERSION_MIN);
    json_put_text(&engine, "Details.Arch", arch);
    json_put_text(&engine, "Details.Os", "linux");
    json_put_text(&engine, "Details.Experimental", "false");
    json_put_text(&engine, "Details.KernelVersion", u.release);

    json_put_text(&b, "Platform.Name", "Shoal");
    json_put(&b, "Components",
             json_pack("[o, {s:s, s:s}]", json_built(&engine), "Name", "Shoal", "Version",
                       shoal_version));
    json_put_text(&b, "Version", version);
    json_put_text(&b, "ApiVersion", API_VERSION);
    json_put_text(&b, "MinAPIVersion", API_VERSION_MIN);
    json_put_text(&b, "GitCommit", commit);
    json_put_text(&b, "GoVersion", "");
    json_put_text(&b, "BuildTime", "");
    json_put_text(&b, "Os", "linux");
    json_put_text(&b, "Arch", arch);
    json_put_text(&b, "KernelVersion", u.release);
    reply_json(r, MHD_HTTP_OK, json_built(&b));
}

/* Plugins are not supported, but clients list them. */
void handle_plugin_list(struct request *r)
{
    reply_json(r, MHD_HTTP_OK, json_array());
}

/* `docker inspect NAME` asks for a plugin too, and continues with secrets and configs after a 404. */
void handle_plugin_inspect(struct request *r)
{
    reply_status(r, MHD_HTTP_NOT_FOUND, "plugin \"%s\" not found", r->args[0]);
}

/* --- /info ---------------------------------------------------------------------------------- */

struct host_counts {
    uint64_t all, running, paused;
};

static void count_container(void *owner, const struct container_info *info)
{
    struct host_counts *c = owner;

    c->all++;
    c->running += info->state == CONTAINER_RUNNING;
    c->paused += info->state == CONTAINER_PAUSED;
}

/* A value of os-release(5). `key` ends with "=". `out` stays if there is none. */
static void read_os_release(const char *key, char *out, size_t len)
{
    FILE *f = fopen("/etc/os-release", "re");
    char line[512];

    while (f != NULL && fgets(line, (int)sizeof(line), f) != NULL) {
        char *value = line + strlen(key);

        if (strncmp(line, key, strlen(key)) != 0)
            continue;
        if (*value == '"')
            value++;
        value[strcspn(value, "\"\n")] = '\0';
        if (utf8_is_valid(slice_of_str(value)))
            (void)snprintf(out, len, "%s", value);
    }
    if (f != NULL)
        (void)fclose(f); /* was only read */
}

/* Outside a cluster the daemon has no id of its own, but clients tell hosts apart by one. */
static struct id host_id(const char *hostname, const char *state_dir)
{
    uint8_t bits[ID_RANDOM_LEN];
    char machine[64] = "", text[1024];
    FILE *f = fopen("/etc/machine-id", "re");

    if (f != NULL) {
        if (fgets(machine, (int)sizeof(machine), f) == NULL)
            machine[0] = '\0';
        (void)fclose(f); /* was only read */
    }
    (void)snprintf(text, sizeof(text), "%s %s %s", machine, hostname, state_dir);
    (void)crypto_generichash(bits, sizeof(bits), (const uint8_t *)text, strlen(text), NULL,
                             0); /* cannot fail */
    return id_from_random(bits);
}

static json_t *remotes_json(const struct api_status *st)
{
    json_t *list = json_array();

    for (size_t i = 0; i < st->remote_count; i++)
        list_json_add(&list, json_pack("{s:s,s:s}", "NodeID", st->remotes[i].node_id.text, "Addr",
                                       st->remotes[i].addr));
    return list;
}

static json_t *swarm_info_json(const struct request *r, const struct api_status *st)
{
    struct json_builder b = { 0 };
    const struct store *store = request_store(r);
    const struct cluster *cluster = store != NULL ? store_the_cluster(store) : NULL;
    struct store_iter it;
    json_int_t managers = 0;

    json_put_text(&b, "NodeID", st->node_id.text);
    json_put_text(&b, "NodeAddr", st->addr);
    json_put_text(&b, "LocalNodeState", membership_text(st->membership));
    json_put_bool(&b, "ControlAvailable", st->is_manager && store != NULL);
    json_put_text(&b, "Error", st->error);
    json_put(&b, "RemoteManagers", remotes_json(st));
    if (cluster == NULL)
        return json_built(&b);
    STORE_EACH (&it, store, OBJECT_NODE, struct node, n)
        managers += n->spec.role == ROLE_MANAGER;
    json_put_int(&b, "Nodes", (json_int_t)store_count(store, OBJECT_NODE));
    json_put_int(&b, "Managers", managers);
    json_put(&b, "Cluster", swarm_json(r, cluster));
    return json_built(&b);
}

static json_t *warnings_json(const struct request *r)
{
    const struct store *store = request_store(r);
    const struct cluster *c = store != NULL ? store_the_cluster(store) : NULL;
    const struct driver *log = c != NULL ? c->spec.task_defaults.log_driver : NULL;
    json_t *list = json_array();

    if (c != NULL && raft_spec_is_set(&c->spec.raft))
        list_json_add(
            &list, json_string("WARNING: the Raft settings of the swarm have no effect: snapshots "
                               "follow the size of the log, and timeouts are not configurable"));
    if (log != NULL && !str_is_empty(log->name))
        list_json_add(&list, json_string("WARNING: the default log driver of the swarm has no "
                                         "effect; set one for each service"));
    if (list == NULL || json_array_size(list) > 0)
        return list;
    json_decref(list);
    return json_null();
}

/* An answer under way that still needs the number of images, and the devices. */
struct info {
    json_int_t images;
    json_t *devices;
};

static void count_image(void *owner, const struct image_info *image)
{
    struct request *r = owner;

    (void)image;
    ((struct info *)r->state)->images++;
}

static int count_entry(void *count, UNUSED int dir_fd, UNUSED const char *name)
{
    ++*(int64_t *)count;
    return 0;
}

static void put_process(struct json_builder *b, const struct api *api)
{
    int64_t descriptors = 0;

    json_put_bool(b, "Debug", log_is_enabled(LOG_LEVEL_DEBUG));
    json_put_int(b, "NFd",
                 dir_each("/proc/self/fd", count_entry, &descriptors) < 0 ? -1 : descriptors);
    json_put_int(b, "NEventsListener", (int64_t)events_listener_count(api));
}

static char *variable(const char *name, const char *other_name)
{
    return getenv(name) != NULL ? getenv(name) : getenv(other_name);
}

/* Without configured proxies, libcurl takes those of these variables. */
static void put_registries(struct json_builder *b, const struct runtime_host *host)
{
    struct registry_proxies inherited = { .http = getenv("http_proxy"),
                                          .https = variable("https_proxy", "HTTPS_PROXY"),
                                          .except = variable("no_proxy", "NO_PROXY") };
    struct registry_config config = { 0 }, shown;
    struct errmsg why;

    if (host != NULL && registry_config_read(host->registry_config, &config, &why) < 0)
        config = (struct registry_config){ 0 }; /* each pull reports the mistake */
    shown = config;
    if (shown.proxies == NULL)
        shown.proxies = &inherited;
    registries_put(b, &shown);
    fields_deinit(&registry_config_type, &config);
}

static void put_generic_resources(struct json_builder *b, const struct node_description *d)
{
    json_auto_t *json = NULL;

    if (d != NULL && fields_to_json(&resources_type, &d->resources, FIELDS_JSON_PLAIN, &json) == 0)
        json_put_optional(b, "GenericResources",
                          json_incref(json_object_get(json, "GenericResources")));
}

static void put_runtime(struct json_builder *b, const struct runtime_host *host)
{
    json_t *dirs = json_array();

    for (const char *const *dir = host->cdi_dirs; *dir != NULL; dir++)
        list_json_add(&dirs, json_string(*dir));
    json_put(b, "CDISpecDirs", dirs);
    json_put_optional(b, "InitBinary", json_string(host->init_path));
}

static json_t *info_json(struct request *r, const struct info *i)
{
    struct json_builder b = { 0 };
    const struct api_config *cfg = &r->api->cfg;
    const struct node_description *d = cfg->backend.description(cfg->backend.ctx);
    const struct runtime_host *host = cfg->runtime != NULL ? runtime_host(cfg->runtime) : NULL;
    const char *oci = host != NULL && host->oci_runtime != NULL ? host->oci_runtime : "";
    bool limits_memory = host == NULL || host->memory_warning == NULL;
    struct host_counts c = { 0 };
    char os_name[256] = "Linux", os_version[64] = "", now[TIME_TEXT_MAX], oci_name[64];
    struct api_status st;
    struct utsname u;
    struct id id;

    if (cfg->runtime != NULL)
        runtime_container_list(cfg->runtime, count_container, &c);
    if (uname(&u) < 0)
        return NULL;
    request_status(r, &st);
    read_os_release("PRETTY_NAME=", os_name, sizeof(os_name));
    read_os_release("VERSION_ID=", os_version, sizeof(os_version));
    time_format(clock_wall(), now);
    (void)snprintf(oci_name, sizeof(oci_name), "%.*s", (int)strcspn(oci, " "), oci);
    id = id_is_none(&st.node_id) ? host_id(u.nodename, cfg->state_dir) : st.node_id;
    json_put_text(&b, "ID", id.text);
    json_put_int(&b, "Containers", (json_int_t)c.all);
    json_put_int(&b, "ContainersRunning", (json_int_t)c.running);
    json_put_int(&b, "ContainersPaused", (json_int_t)c.paused);
    json_put_int(&b, "ContainersStopped", (json_int_t)(c.all - c.running - c.paused));
    json_put_int(&b, "Images", i->images);
    if (json_array_size(i->devices) > 0)
        json_put(&b, "DiscoveredDevices", json_incref(i->devices));
    json_put_text(&b, "Driver", "overlayfs");
    json_put(&b, "DriverStatus", json_pack("[[s,s]]", "OCI Runtime", oci));
    json_put(&b, "Plugins.Volume", json_pack("[s]", "local"));
    json_put(&b, "Plugins.Network", json_pack("[ssss]", "bridge", "host", "null", "overlay"));
    json_put(&b, "Plugins.Log",
             json_pack("[ssssss]", "fluentd", "gelf", "journald", "json-file", "local", "syslog"));
    json_put_bool(&b, "MemoryLimit", limits_memory);
    json_put_bool(&b, "SwapLimit", limits_memory);
    json_put_bool(&b, "CpuCfsPeriod", true);
    json_put_bool(&b, "CpuCfsQuota", true);
    json_put_bool(&b, "CPUShares", true);
    json_put_bool(&b, "CPUSet", true);
    json_put_bool(&b, "PidsLimit", true);
    json_put_bool(&b, "IPv4Forwarding", true);
    json_put_text(&b, "SystemTime", now);
    json_put_text(&b, "LoggingDriver", "json-file");
    json_put_text(&b, "CgroupDriver", "cgroupfs");
    json_put_text(&b, "CgroupVersion",
                  host != NULL && host->cgroup_layout != NULL &&
                          strcmp(host->cgroup_layout, "v2") == 0
                      ? "2"
                      : "1");
    json_put_text(&b, "KernelVersion", u.release);
    json_put_text(&b, "OperatingSystem", os_name);
    json_put_text(&b, "OSVersion", os_version);
    json_put_text(&b, "OSType", "linux");
    json_put_text(&b, "Architecture", u.machine);
    json_put_int(&b, "NCPU", (json_int_t)sysconf(_SC_NPROCESSORS_ONLN));
    json_put_int(&b, "MemTotal",
                 (json_int_t)sysconf(_SC_PHYS_PAGES) * (json_int_t)sysconf(_SC_PAGESIZE));
    json_put_text(&b, "DockerRootDir", cfg->state_dir);
    json_put_text(&b, "Name", d != NULL && !str_is_empty(d->hostname) ? d->hostname : u.nodename);
    json_put(&b, "Labels", json_array());
    json_put_text(&b, "ServerVersion", shoal_version);
    json_put(&b, "Runtimes", json_pack("{s:{s:s}}", oci_name, "path", oci_name));
    json_put_text(&b, "DefaultRuntime", oci_name);
    json_put(&b, "Swarm", swarm_info_json(r, &st));
    json_put_bool(&b, "LiveRestoreEnabled", true);
    json_put_text(&b, "Isolation", "");
    json_put(&b, "SecurityOptions",
             json_pack("[s*,s]", host != NULL && host->has_apparmor ? "name=apparmor" : NULL,
                       "name=seccomp,profile=builtin"));
    json_put_text(&b, "IndexServerAddress", "");
    json_put_bool(&b, "ExperimentalBuild", false);
    json_put(&b, "Warnings", warnings_json(r));
    put_process(&b, r->api);
    put_registries(&b, host);
    put_generic_resources(&b, d);
    if (host != NULL)
        put_runtime(&b, host);
    return unset_add(json_built(&b), UNSET_OF_INFO);
}

static void add_device(void *owner, const char *name)
{
    const struct request *r = owner;

    list_json_add(&((struct info *)r->state)->devices,
                  json_pack("{s:s,s:s}", "Source", "cdi", "ID", name));
}

/* After an error, here or below, the rest of the answer is still useful. */
static void on_devices(void *owner, UNUSED int err, UNUSED const char *message)
{
    struct request *r = owner;
    const struct info *i = r->state;

    if (!request_is_over(r))
        reply_json(r, MHD_HTTP_OK, info_json(r, i));
    json_decref(i->devices);
    request_release(r);
}

static void on_images(void *owner, UNUSED int err, UNUSED const char *message)
{
    struct request *r = owner;

    ((struct info *)r->state)->devices = json_array();
    runtime_device_list(r->api->cfg.runtime, add_device, on_devices, r);
}

void handle_info(struct request *r)
{
    if (r->api->cfg.runtime == NULL) {
        reply_json(r, MHD_HTTP_OK, info_json(r, &(struct info){ 0 }));
        return;
    }
    if (request_state(r, sizeof(struct info)) == NULL)
        return;
    request_hold(r);
    runtime_image_list(r->api->cfg.runtime, count_image, on_images, r);
}
