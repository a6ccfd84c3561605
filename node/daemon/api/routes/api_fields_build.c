/* node/daemon/api/routes/api_fields_build.c - Classifies the fields of the requests /build and /commit. */
#include "node/daemon/api/routes/api_fields_rows.h"

#define OF_CONTAINERS "containers do not inherit it from their image"

const struct api_field api_fields_build_query[] = {
    SERVED("dockerfile"),
    SERVED("t"),
    SERVED("extrahosts"),
    SERVED("remote"),
    SERVED("q"),
    SERVED("nocache"),
    SERVED("cachefrom"),
    SERVED("pull"),
    HARMLESS("rm", "the containers of a build are not visible and always removed"),
    HARMLESS("forcerm", "the containers of a build are not visible and always removed"),
    SERVED("memory"),
    SERVED("memswap"),
    SERVED("cpushares"),
    SERVED("cpusetcpus"),
    SERVED("cpusetmems"),
    SERVED("cpuperiod"),
    SERVED("cpuquota"),
    SERVED("cgroupparent"),
    SERVED("ulimits"),
    REFUSED("securityopt", "is not supported for builds; omit it"),
    SERVED("buildargs"),
    SERVED("shmsize"),
    REFUSED("squash", "is not supported; copy the result into a last stage FROM scratch"),
    SERVED("labels"),
    SERVED("networkmode"),
    HARMLESS("Content-type", "the compression of the context is detected"),
    SERVED("X-Registry-Config"),
    SERVED("platform"),
    SERVED("target"),
    SERVED("outputs"),
    REFUSED_UNLESS("version", "1 2", "is not supported with this value; use 1 or 2"),
    END,
};

const struct api_field api_fields_build_prune_query[] = {
    SERVED("keep-storage"),
    SERVED("reserved-space"),
    SERVED("max-used-space"),
    HARMLESS("min-free-space",
             "everything that the other limits allow is removed, which frees the most space"),
    HARMLESS("all", "every kind of record is pruned, even without this option"),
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
