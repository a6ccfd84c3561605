/* node/client/cli/spec/shared_options.h - Services, containers and compose files all have the options in these
 * tables. */
#ifndef NODE_CLIENT_CLI_SPEC_SHARED_OPTIONS_H
#define NODE_CLIENT_CLI_SPEC_SHARED_OPTIONS_H

#include "node/client/cli/spec/list.h"

/* X(option, letter, kind, placeholder, key of a compose service, field of a task's ContainerSpec,
 *   field of POST /containers/create, help) */
/* clang-format off */
#define SHARED_OPTIONS(X)                                                                         \
    X("hostname", 0, OPTION_TEXT, "NAME", "hostname", "Hostname", "Hostname",                     \
      "host name inside the container"),                                                          \
    X("user", 'u', OPTION_TEXT, "USER", "user", "User", "User", "user that runs the command"),    \
    X("workdir", 'w', OPTION_TEXT, "DIR", "working_dir", "Dir", "WorkingDir",                     \
      "working directory of the command"),                                                        \
    X("tty", 't', OPTION_FLAG, NULL, "tty", "TTY", "Tty", "allocate a terminal"),                 \
    X("init", 0, OPTION_FLAG, NULL, "init", "Init", "HostConfig.Init",                            \
      "run an init process that reaps zombies and forwards signals"),                             \
    X("read-only", 0, OPTION_FLAG, NULL, "read_only", "ReadOnly", "HostConfig.ReadonlyRootfs",    \
      "mount the root file system read-only"),                                                    \
    X("oom-score-adj", 0, OPTION_INTEGER, "N", "oom_score_adj", "OomScoreAdj",                    \
      "HostConfig.OomScoreAdj",                                                                   \
      "out-of-memory preference, -1000 to 1000; higher values are killed first"),                 \
    X("stop-signal", 0, OPTION_TEXT, "SIGNAL", "stop_signal", "StopSignal", "StopSignal",         \
      "signal that stops the container")

/* Those that can be repeated; compose files have forms of their own.
 * X(option, letter, kind, placeholder, entry, the two fields, help, placeholder and help of -rm) */
#define SHARED_LISTS(X)                                                                           \
    X("env", 'e', OPTION_LIST, "KEY=VALUE", &spec_env_entry, "Env", "Env",                        \
      "set an environment variable; KEY alone copies its current value",                          \
      "KEY", "remove an environment variable"),                                                   \
    X("dns-option", 0, OPTION_LIST, "OPTION", &spec_text_entry, "DNSConfig.Options",              \
      "HostConfig.DnsOptions", "DNS resolver option, such as ndots:1",                            \
      "OPTION", "remove a DNS resolver option"),                                                  \
    X("dns-search", 0, OPTION_LIST, "DOMAIN", &spec_text_entry, "DNSConfig.Search",               \
      "HostConfig.DnsSearch", "DNS search domain", "DOMAIN", "remove a DNS search domain"),       \
    X("sysctl", 0, OPTION_PAIR, "KEY=VALUE", NULL, "Sysctls", "HostConfig.Sysctls",               \
      "set a kernel parameter inside the container", "KEY", "remove a kernel parameter"),         \
    X("ulimit", 0, OPTION_LIST, "NAME=SOFT[:HARD]", &spec_ulimit_entry, "Ulimits",                \
      "HostConfig.Ulimits",                                                                       \
      "resource limit of processes, such as nofile=1024:2048 (-1 = unlimited)",                   \
      "NAME", "remove a resource limit")

/* What X can be: a struct option_def of each command, or a struct spec_row. */
#define AS_RUN_OPTION(n, l, k, p, key, task, create, h) \
    { .name = (n), .letter = (l), .kind = (k), .placeholder = (p), .path = (create), .help = (h) }
#define AS_SERVICE_OPTION(n, l, k, p, key, task, create, h) \
    AS_RUN_OPTION(n, l, k, p, key, task, "TaskTemplate.ContainerSpec." task, h)
#define AS_COMPOSE_ROW(n, l, k, p, key, task, create, h) { (key), (k), (task) }
#define AS_RUN_LIST(n, l, k, p, e, task, create, h, by, rm)                                       \
    { .name = (n), .letter = (l), .kind = (k), .placeholder = (p), .entry = (e),                  \
      .path = (create), .help = (h), .removed_by = (by), .remove_help = (rm) }
#define AS_SERVICE_LIST(n, l, k, p, e, task, create, h, by, rm) \
    AS_RUN_LIST(n, l, k, p, e, task, "TaskTemplate.ContainerSpec." task, h, by, rm)
/* clang-format on */

#endif /* NODE_CLIENT_CLI_SPEC_SHARED_OPTIONS_H */
