/* Turns options into the request that creates a standalone container. */
#include "node/client/cli/spec/container.h"

#include <string.h>

#include "base/fields/jansson_compat.h"
#include "node/client/cli/spec/container_network.h"
#include "node/client/cli/spec/container_options.h"
#include "node/client/cli/spec/env.h"
#include "node/client/cli/spec/health.h"
#include "node/client/cli/spec/list.h"
#include "node/client/cli/spec/shared_options.h"

const struct option_def container_run_options[] = {
    { .name = "name", .placeholder = "NAME", .help = "name of the container" },
    { .name = "detach",
      .letter = 'd',
      .kind = OPTION_FLAG,
      .help = "run in the background and print the container ID" },
    { .name = "detach-keys",
      .placeholder = "KEYS",
      .help = "key sequence that detaches from a terminal (default ctrl-p,ctrl-q)" },
    { .name = "rm",
      .kind = OPTION_FLAG,
      .path = "HostConfig.AutoRemove",
      .help = "remove the container when it stops" },
    { .name = "entrypoint",
      .kind = OPTION_FIELD,
      .placeholder = "PROGRAM",
      .path = "Entrypoint",
      .help = "program to run instead of the image's entrypoint" },
    SHARED_OPTIONS(AS_RUN_OPTION),
    { .name = "domainname",
      .placeholder = "NAME",
      .path = "Domainname",
      .help = "domain name inside the container" },
    { .include = container_network_options },
    { .include = container_limit_options },
    { .include = container_access_options },
    { .name = "shm-size",
      .kind = OPTION_BYTES,
      .placeholder = "BYTES",
      .path = "HostConfig.ShmSize",
      .help = "size of /dev/shm" },
    { .name = "interactive",
      .letter = 'i',
      .kind = OPTION_FLAG,
      .path = "OpenStdin",
      .help = "connect standard input to the container" },
    { .name = "stop-timeout",
      .kind = OPTION_COUNT,
      .placeholder = "SECONDS",
      .path = "StopTimeout",
      .help = "seconds to wait after the stop signal before the container is killed" },
    { .name = "log-driver",
      .placeholder = "DRIVER",
      .path = "HostConfig.LogConfig.Type",
      .help = "log driver: json-file, local, none, syslog, journald, gelf or fluentd" },
    { .name = "env-file",
      .kind = OPTION_LIST,
      .placeholder = "FILE",
      .help = "read environment variables from a file, one KEY=VALUE per line" },
    SHARED_LISTS(AS_RUN_LIST),
    { .name = "label",
      .letter = 'l',
      .kind = OPTION_PAIR,
      .placeholder = "KEY=VALUE",
      .path = "Labels",
      .help = "label of the container" },
    { .name = "volume",
      .letter = 'v',
      .kind = OPTION_LIST,
      .placeholder = "SOURCE:TARGET[:ro]",
      .path = "HostConfig.Binds",
      .entry = &spec_text_entry,
      .help = "mount a volume or a directory of this host" },
    { .name = "mount",
      .kind = OPTION_LIST,
      .placeholder = "type=..,source=..,target=..",
      .path = "HostConfig.Mounts",
      .entry = &spec_mount_entry,
      .help = "mount a volume, bind, tmpfs or image; also takes readonly, bind-propagation=, "
              "volume-nocopy, volume-label=, tmpfs-size= and others" },
    { .name = "tmpfs",
      .kind = OPTION_LIST,
      .placeholder = "TARGET[:OPTIONS]",
      .help = "mount a file system that is kept in memory" },
    { .name = "group-add",
      .kind = OPTION_LIST,
      .placeholder = "GROUP",
      .path = "HostConfig.GroupAdd",
      .entry = &spec_text_entry,
      .help = "add a supplementary group" },
    { .name = "add-host",
      .kind = OPTION_LIST,
      .placeholder = "NAME:ADDRESS",
      .path = "HostConfig.ExtraHosts",
      .entry = &spec_text_entry,
      .help = "add an entry to /etc/hosts" },
    { .name = "dns",
      .kind = OPTION_LIST,
      .placeholder = "ADDRESS",
      .path = "HostConfig.Dns",
      .entry = &spec_address_entry,
      .help = "DNS server to use instead of the host's" },
    { .name = "cap-add",
      .kind = OPTION_LIST,
      .placeholder = "CAPABILITY",
      .path = "HostConfig.CapAdd",
      .entry = &spec_text_entry,
      .help = "add a Linux capability" },
    { .name = "cap-drop",
      .kind = OPTION_LIST,
      .placeholder = "CAPABILITY",
      .path = "HostConfig.CapDrop",
      .entry = &spec_text_entry,
      .help = "drop a Linux capability" },
    { .name = "security-opt",
      .kind = OPTION_LIST,
      .placeholder = "OPTION",
      .path = "HostConfig.SecurityOpt",
      .entry = &spec_text_entry,
      .help = "security option: no-new-privileges, writable-cgroups, seccomp=unconfined or "
              "apparmor=PROFILE" },
    { .name = "log-opt",
      .kind = OPTION_PAIR,
      .placeholder = "KEY=VALUE",
      .path = "HostConfig.LogConfig.Config",
      .help = "log driver option, such as max-size=10m or max-file=3" },
    { .include = spec_health_options },
    OPTIONS_END,
};

static void set_tmpfs(const struct str_list *given, json_t *body)
{
    for (size_t i = 0; i < given->count; i++) {
        const char *text = given->items[i];
        size_t len = strcspn(text, ":");

        (void)json_object_setn_new(spec_object(body, "HostConfig.Tmpfs"), text, len,
                                   json_string(text[len] == ':' ? text + len + 1 : ""));
    }
}

static int apply(const struct args *a, json_t *body)
{
    int rc = spec_env_files(a, "Env", body);

    if (rc == 0)
        rc = spec_options_apply(NULL, a, body);
    if (rc == 0)
        rc = container_network_apply(a, body);
    if (rc == 0)
        rc = spec_health_apply(a, body);
    set_tmpfs(args_list(a, "tmpfs"), body);
    container_devices_apply(a, body);
    return rc;
}

json_t *container_spec_of(const struct args *a)
{
    json_t *body = json_pack("{s:s, s:[]}", "Image", a->positional[0], "Cmd");

    for (size_t i = 1; i < a->count; i++)
        (void)json_array_append_new(spec_array(body, "Cmd"), json_string(a->positional[i]));
    spec_put(body, "StdinOnce",
             json_boolean(args_flag(a, "interactive") && !args_flag(a, "detach")));
    if (apply(a, body) == 0)
        return body;
    json_decref(body);
    return NULL;
}
