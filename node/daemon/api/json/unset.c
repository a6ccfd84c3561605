/* node/daemon/api/json/unset.c - Lists the members that dockerd always sends, with the value that means
 * "not set". tests/e2e/docker/answers.txt has all that an answer must have. */
#include "node/daemon/api/json/unset.h"

#include <string.h>

#include "base/fields/jansson_compat.h"
#include "base/fields/json_each.h"

/* Names are separated by spaces. */
struct unset {
    const char *place; /* "A.B."; "*" is each value of a map; NULL ends a table */
    const char *texts, *numbers, *flags, *nulls, *objects;
};

#define ENDPOINTS                                                                              \
    {                                                                                          \
        .place = "NetworkSettings.Networks.*.", .numbers = "GwPriority", .nulls = "DriverOpts" \
    }

static const struct unset container[] = {
    { .place = "", .texts = "LogPath MountLabel ProcessLabel" },
    { .place = "Config.", .nulls = "Volumes OnBuild" },
    { .place = "HostConfig.",
      .texts = "ContainerIDFile VolumeDriver Cgroup UsernsMode Isolation",
      .numbers = "BlkioWeight CpuRealtimePeriod CpuRealtimeRuntime CpuCount CpuPercent "
                 "IOMaximumIOps IOMaximumBandwidth",
      .flags = "OomKillDisable PublishAllPorts",
      .nulls = "BlkioWeightDevice BlkioDeviceReadBps BlkioDeviceWriteBps BlkioDeviceReadIOps "
               "BlkioDeviceWriteIOps DeviceRequests MemorySwappiness Links",
      .objects = "PortBindings" },
    { .place = "NetworkSettings.",
      .texts = "Bridge SandboxID SandboxKey LinkLocalIPv6Address EndpointID Gateway "
               "GlobalIPv6Address IPAddress IPv6Gateway MacAddress",
      .numbers = "LinkLocalIPv6PrefixLen GlobalIPv6PrefixLen IPPrefixLen",
      .flags = "HairpinMode",
      .nulls = "SecondaryIPAddresses SecondaryIPv6Addresses" },
    ENDPOINTS,
    { .place = NULL },
};

static const struct unset listed_container[] = { ENDPOINTS, { .place = NULL } };

static const struct unset stats[] = {
    { .place = "", .numbers = "num_procs", .objects = "storage_stats" },
    { .place = "blkio_stats.",
      .nulls = "io_serviced_recursive io_queue_recursive io_service_time_recursive "
               "io_wait_time_recursive io_merged_recursive io_time_recursive sectors_recursive" },
    { .place = NULL },
};

static const struct unset image[] = {
    { .place = "Config.",
      .texts = "Hostname Domainname User Image WorkingDir",
      .flags = "AttachStdin AttachStdout AttachStderr Tty OpenStdin StdinOnce",
      .nulls = "Env Cmd Volumes Entrypoint OnBuild Labels" },
    { .place = NULL },
};

static const struct unset info[] = {
    { .place = "",
      .texts = "HttpProxy HttpsProxy NoProxy InitBinary",
      .numbers = "NGoroutines",
      .flags = "BridgeNfIptables BridgeNfIp6tables OomKillDisable",
      .nulls = "GenericResources CDISpecDirs",
      .objects = "ContainerdCommit RuncCommit InitCommit" },
    { .place = "Plugins.", .nulls = "Authorization" },
    { .place = "ContainerdCommit.", .texts = "ID Expected" },
    { .place = "RuncCommit.", .texts = "ID Expected" },
    { .place = "InitCommit.", .texts = "ID Expected" },
    { .place = NULL },
};

static const struct unset cluster[] = {
    { .place = "Spec.Raft.",
      .numbers = "SnapshotInterval KeepOldSnapshots LogEntriesForSlowFollowers" },
    { .place = "Spec.Dispatcher.", .numbers = "HeartbeatPeriod" },
    { .place = NULL },
};

/* Takes `value`. False: no memory. */
static bool add_each(json_t *object, const char *names, json_t *value)
{
    bool ok = true;

    for (const char *name = names; ok && name != NULL && *name != '\0'; name += strspn(name, " ")) {
        size_t len = strcspn(name, " ");

        if (json_object_getn(object, name, len) == NULL)
            ok = json_object_setn_new(object, name, len, json_copy(value)) == 0;
        name += len;
    }
    json_decref(value);
    return ok;
}

static bool add_at(json_t *object, const char *place, const struct unset *u)
{
    size_t len = strcspn(place, ".");

    if (!json_is_object(object))
        return true;
    if (len == 0)
        return add_each(object, u->texts, json_string("")) &&
               add_each(object, u->numbers, json_integer(0)) &&
               add_each(object, u->flags, json_false()) &&
               add_each(object, u->nulls, json_null()) &&
               add_each(object, u->objects, json_object());
    if (place[0] != '*')
        return add_at(json_object_getn(object, place, len), place + len + 1, u);
    EACH_FIELD (m, object) {
        if (!add_at(m.value, place + len + 1, u))
            return false;
    }
    return true;
}

json_t *unset_add(json_t *answer, enum unset_kind kind)
{
    static const struct unset *const tables[] = {
        [UNSET_OF_CONTAINER] = container, [UNSET_OF_LISTED_CONTAINER] = listed_container,
        [UNSET_OF_STATS] = stats,         [UNSET_OF_IMAGE] = image,
        [UNSET_OF_INFO] = info,           [UNSET_OF_CLUSTER] = cluster,
    };

    for (const struct unset *u = tables[kind]; u->place != NULL; u++) {
        if (!add_at(answer, u->place, u)) {
            json_decref(answer);
            return NULL;
        }
    }
    return answer;
}
