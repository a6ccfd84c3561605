/* node/daemon/api/routes/api_fields_build.c - Classifies the fields of the requests /build and /commit. */
#include "node/daemon/api/routes/api_fields_rows.h"

#define OF_CONTAINERS "containers do not inherit it from their image"

const struct api_field api_fields_build_query[] = {
    SERVED("dockerfile"),
    SERVED("t"),
    SERVED("extrahosts"),
    REFUSED("remote", "is not supported; download the context and build from its directory"),
    SERVED("q"),
    SERVED("nocache"),
    HARMLESS("cachefrom", "the result is the same; only this host's cache saves time"),
    SERVED("pull"),
    HARMLESS("rm", "the containers of a build are not visible and always removed"),
    HARMLESS("forcerm", "the containers of a build are not visible and always removed"),
    SERVED("memory"),
    REFUSED("memswap", "is not supported; use --memory alone"),
    SERVED("cpushares"),
    REFUSED("cpusetcpus", "is not supported; use --cpu-quota"),
    REFUSED("cpusetmems", "is not supported; use --memory"),
    SERVED("cpuperiod"),
    SERVED("cpuquota"),
    REFUSED("cgroupparent", "is not supported; builds run below the daemon's --cgroup-parent"),
    REFUSED_UNLESS("ulimits", "null []", "is not supported; use ulimit in the RUN instruction"),
    REFUSED("securityopt", "is not supported for builds; omit it"),
    SERVED("buildargs"),
    SERVED("shmsize"),
    REFUSED("squash", "is not supported; copy the result into a last stage FROM scratch"),
    SERVED("labels"),
    REFUSED_UNLESS("networkmode", "default host none",
                   "is not supported with this value; use host or none"),
    HARMLESS("Content-type", "the compression of the context is detected"),
    SERVED("X-Registry-Config"),
    SERVED("platform"),
    SERVED("target"),
    REFUSED_UNLESS("outputs", "null []", "is not supported; build an image, then save it"),
    REFUSED_UNLESS("version", "1", "is not supported for BuildKit; set DOCKER_BUILDKIT=0"),
    END,
};

const struct api_field api_fields_build_prune_query[] = {
    SERVED("keep-storage"),
    SERVED("reserved-space"),
    SERVED("max-used-space"),
    HARMLESS("min-free-space", "the cache is removed as a whole, which frees the most"),
    HARMLESS("all", "the cache is removed as a whole"),
    SERVED("filters"),
    END,
};

const struct api_field api_fields_commit_query[] = {
    SERVED("container"), SERVED("repo"),  SERVED("tag"),     SERVED("comment"),
    SERVED("author"),    SERVED("pause"), SERVED("changes"), END,
};

const struct api_field api_fields_commit_body[] = {
    HARMLESS("Hostname", OF_CONTAINERS),        HARMLESS("Domainname", OF_CONTAINERS),
    HARMLESS("AttachStdin", OF_CONTAINERS),     HARMLESS("AttachStdout", OF_CONTAINERS),
    HARMLESS("AttachStderr", OF_CONTAINERS),    HARMLESS("Tty", OF_CONTAINERS),
    HARMLESS("OpenStdin", OF_CONTAINERS),       HARMLESS("StdinOnce", OF_CONTAINERS),
    HARMLESS("ArgsEscaped", OF_CONTAINERS),     HARMLESS("Image", OF_CONTAINERS),
    HARMLESS("NetworkDisabled", OF_CONTAINERS), HARMLESS("MacAddress", OF_CONTAINERS),
    HARMLESS("StopTimeout", OF_CONTAINERS),     END,
};
