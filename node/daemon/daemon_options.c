/* node/daemon/daemon_options.c - Turns the options of `shoal daemon` into its settings. */
#include "node/daemon/daemon_options.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "node/daemon/daemon_config.h"
#include "node/daemon/periodic_options.h"
#include "node/shared/object/generic.h"
#include "node/shared/object/host_access.h"
#include "node/shared/options/help.h"
#include "node/worker/host/journal.h"
#include "overlaynet/address/ip.h"

#define DEVICES_MAX   256
#define HOOK_TIMEOUT  "3m"
#define RUN_DIR       "/run/shoal"
#define SOCKET_NAME   "shoal.sock"
#define DOCKER_SOCKET "/var/run/docker.sock"

/* A row here is an option of the command line and of the configuration file. */
static const struct option_def settings[] = {
    { .name = "state-dir",
      .kind = OPTION_TEXT,
      .placeholder = "DIR",
      .help = "directory for data that survives reboots: keys, the cluster's log, images, volumes "
              "(default /var/lib/shoal)" },
    { .name = "run-dir",
      .kind = OPTION_TEXT,
      .placeholder = "DIR",
      .help = "directory for sockets, mounts and namespaces, on a tmpfs (default /run/shoal)" },
    { .name = "socket",
      .kind = OPTION_TEXT,
      .placeholder = "PATH",
      .help = "socket of the API (default shoal.sock in the run directory)" },
    { .name = "docker-socket",
      .kind = OPTION_TEXT,
      .placeholder = "PATH",
      .help = "path of a link to the API's socket, for Docker's clients; not created if dockerd "
              "uses that path; \"none\" for no link (default /var/run/docker.sock; none with "
              "another run directory)" },
    { .name = "tls-listen",
      .kind = OPTION_TEXT,
      .placeholder = "ADDR:PORT",
      .help = "TCP address of the API for clients with a TLS certificate (default: none)" },
    { .name = "tls-dir",
      .kind = OPTION_TEXT,
      .placeholder = "DIR",
      .help = "directory with ca.pem, cert.pem and key.pem for TLS (default /etc/shoal/tls)" },
    { .name = "tls-allow-tokens",
      .kind = OPTION_FLAG,
      .help = "over TLS, also serve clients that have a token and no certificate" },
    { .name = "metrics-listen",
      .kind = OPTION_TEXT,
      .placeholder = "ADDR:PORT",
      .help = "TCP address for /metrics and /health, without authentication (default: none)" },
    { .name = "hostname",
      .kind = OPTION_TEXT,
      .placeholder = "NAME",
      .help = "name of this node (default: the machine's)" },
    { .name = "listen",
      .kind = OPTION_TEXT,
      .placeholder = "ADDR:PORT",
      .help = "TCP address for links from other nodes (default: port 2377 of all addresses, IPv6 "
              "too if the host has it)" },
    { .name = "gossip",
      .kind = OPTION_TEXT,
      .placeholder = "ADDR:PORT",
      .help = "UDP address for failure detection (default 0.0.0.0:7946, which includes IPv6 if the "
              "advertised address is IPv6)" },
    { .name = "advertise",
      .kind = OPTION_TEXT,
      .placeholder = "ADDR",
      .help = "address other nodes use to reach this one: an address, an interface or a host name, "
              "applied at each start (required if the host has several)" },
    { .name = "data-port",
      .kind = OPTION_TEXT,
      .placeholder = "PORT",
      .help = "UDP port for encrypted traffic between containers (default: the cluster's, 7947)" },
    { .name = "relay-limit",
      .kind = OPTION_TEXT,
      .placeholder = "SIZE",
      .help = "bytes a second of containers' traffic that this node forwards between other nodes, "
              "such as 10m; 0 for none (default: no limit)" },
    { .name = "egress-subnet",
      .kind = OPTION_TEXT,
      .placeholder = "CIDR",
      .help = "subnet of this host for containers' connections to addresses outside the cluster "
              "(default 172.31.192.0/18)" },
    { .name = "default-addr-pool",
      .kind = OPTION_TEXT,
      .placeholder = "CIDR",
      .help = "address pool for the networks of a cluster that is created on this node (default "
              "10.0.0.0/8)" },
    { .name = "node-generic-resource",
      .kind = OPTION_LIST,
      .placeholder = "KIND=COUNT|NAME",
      .help = "resource that tasks can reserve, such as licence=3 or the CDI device "
              "gpu=nvidia.com/gpu=0" },
    { .name = "allow-device",
      .kind = OPTION_LIST,
      .placeholder = "PATH",
      .help =
          "device that services may use, by its path or CDI name; a final * matches any ending" },
    { .name = "allow-privileged",
      .kind = OPTION_FLAG,
      .help = "run privileged services, and services with any device" },
    { .name = "no-cluster-upgrade",
      .kind = OPTION_FLAG,
      .help = "refuse upgrades by the managers: shoal upgrade skips this node" },
    { .name = "no-cluster-reboot",
      .kind = OPTION_FLAG,
      .help = "refuse reboots by the managers: shoal node reboot skips this node" },
    { .name = "address-hook",
      .kind = OPTION_TEXT,
      .placeholder = "PATH",
      .help =
          "program that tells your provider to point a floating address or DNS name at this node" },
    { .name = "address-hook-timeout",
      .placeholder = "DURATION",
      .help = "longest time that the provider may take to route an address (default " HOOK_TIMEOUT
              ")" },
    { .name = "public-address",
      .kind = OPTION_TEXT,
      .placeholder = "IP",
      .help = "this node's public address, which is passed to the address hook (default: a public "
              "address of this host)" },
    { .name = "oci-runtime",
      .kind = OPTION_TEXT,
      .placeholder = "NAME",
      .help = "program that runs containers: crun, runc or a path (default crun)" },
    { .name = "cgroup-parent",
      .kind = OPTION_TEXT,
      .placeholder = "PATH",
      .help = "parent control group of all containers (default /shoal)" },
    { .name = "registries",
      .kind = OPTION_TEXT,
      .placeholder = "PATH",
      .help = "file with mirrors, proxies and insecure registries (default "
              "/etc/shoal/registries.json)" },
    { .include = periodic_options },
    { .name = "log-driver",
      .kind = OPTION_TEXT,
      .placeholder = "NAME",
      .help = "json-file also writes the logs of new containers in Docker's format, for log "
              "shippers (default local)" },
    { .name = "log-level",
      .kind = OPTION_TEXT,
      .placeholder = "LEVEL",
      .help = "least severe messages to log: debug, info, warn or error (default info)" },
    { .name = "log-format",
      .kind = OPTION_TEXT,
      .placeholder = "FORMAT",
      .help = "format of log lines: text or json (default text)" },
    { .name = NULL },
};

static const struct option_def options[] = {
    { .include = settings },
    { .name = "config",
      .kind = OPTION_TEXT,
      .placeholder = "PATH",
      .help = "file with the options above, as lines of NAME = VALUE; \"none\" for no file "
              "(default " DAEMON_CONFIG "; none with another run directory on the command line)" },
    { .name = "check",
      .kind = OPTION_FLAG,
      .help = "check the file and the options, print those that are set, then exit" },
    { .name = "shut-down",
      .kind = OPTION_FLAG,
      .help = "stop this host's containers and daemon, undo its network setup, then exit" },
    { .name = "version",
      .kind = OPTION_FLAG,
      .help = "print the version and the commit, then exit" },
    { .name = NULL },
};

const struct command daemon_command = {
    .name = "daemon",
    .usage = "",
    .help = "Runs a node. It is in no cluster until `shoal init` or `shoal join`.",
    .options = options,
};

/* --- Values */

static int refuse(const char *name, const char *value, const char *rule)
{
    (void)fprintf(stderr, "shoal: daemon: %s%s %s: must be %s\n", daemon_config_origin(name, value),
                  name, value, rule);
    return ERR_INVALID;
}

static int parse_port(const char *name, const char *text, unsigned *out)
{
    int64_t port;

    if (!parse_int(text, 1, UINT16_MAX, &port))
        return refuse(name, text, "a port from 1 to 65535");
    *out = (unsigned)port;
    return 0;
}

static int parse_relay_limit(const char *text, struct daemon_options *out)
{
    uint64_t rate;

    if (!parse_size(text, &rate))
        return refuse("relay-limit", text, "a size such as 10m, or 0");
    out->no_relay = rate == 0;
    out->relay_rate = rate;
    return 0;
}

static int parse_level(const char *text, enum log_level *out)
{
    for (enum log_level level = LOG_LEVEL_DEBUG; level <= LOG_LEVEL_OFF; level++)
        if (strcmp(text, log_level_name(level)) == 0) {
            *out = level;
            return 0;
        }
    return refuse("log-level", text, "debug, info, warn or error");
}

static int parse_log_driver(const char *text, bool *out_is_json)
{
    *out_is_json = strcmp(text, "json-file") == 0;
    return *out_is_json || strcmp(text, "local") == 0
               ? 0
               : refuse("log-driver", text, "local or json-file");
}

static int parse_format(const char *text, enum log_format *out)
{
    *out = strcmp(text, "json") == 0 ? LOG_FORMAT_JSON : LOG_FORMAT_TEXT;
    if (strcmp(text, "json") == 0 || strcmp(text, "text") == 0)
        return 0;
    return refuse("log-format", text, "text or json");
}

static int check_path(const char *name, const char *path, size_t max)
{
    char rule[64];

    if (path[0] == '/' && strlen(path) < max)
        return 0;
    (void)snprintf(rule, sizeof(rule), "an absolute path of less than %zu bytes", max);
    return refuse(name, path, rule);
}

static int check_subnet(const char *name, const char *text)
{
    struct ip_prefix prefix;

    if (text == NULL ||
        (ip_prefix_parse(slice_of_str(text), &prefix) == 0 && prefix.addr.len == IP4_LEN))
        return 0;
    return refuse(name, text, "an IPv4 subnet such as 10.20.0.0/16");
}

static int check_generic(const struct str_list *texts)
{
    struct resources parsed = { 0 };
    struct errmsg err = { "out of memory" };
    int rc = 0;

    for (size_t i = 0; i < texts->count && rc == 0; i++) { /* one by one, to know which is bad */
        rc = generic_parse(&(struct str_list){ .items = &texts->items[i], .count = 1 },
                           &parsed.generic, &err);
        if (rc < 0)
            (void)fprintf(stderr, "shoal: daemon: %snode-generic-resource %s\n",
                          daemon_config_origin("node-generic-resource", texts->items[i]), err.text);
    }
    fields_deinit(&resources_type, &parsed);
    return rc;
}

static int check_devices(const struct str_list *patterns)
{
    if (patterns->count > DEVICES_MAX)
        return refuse("allow-device", patterns->items[DEVICES_MAX],
                      "given at most 256 times; match several devices with a trailing *");
    for (size_t i = 0; i < patterns->count; i++)
        if (!host_access_is_pattern(patterns->items[i]))
            return refuse(
                "allow-device", patterns->items[i],
                "a path such as /dev/fuse or /dev/ttyUSB*, or a CDI name such as nvidia.com/gpu=*");
    return 0;
}

static bool is_ip(struct slice host)
{
    const uint8_t *zone = memchr(host.ptr, '%', host.len);
    struct ip_addr addr;

    return ip_parse(slice_of(host.ptr, zone == NULL ? host.len : (size_t)(zone - host.ptr)),
                    &addr) == 0;
}

/* What uses an address refuses a bad one too, but only later, and without its line. */
static int check_addresses(const struct args *a)
{
    static const struct {
        const char *name, *rule;
        bool needs_ip, needs_port;
    } forms[] = {
        { "tls-listen", "an IP address and a port, such as 0.0.0.0:2376", true, true },
        { "metrics-listen", "an IP address and a port, such as 10.0.0.1:9323", true, true },
        { "gossip", "an IP address and a port, such as 0.0.0.0:7946", true, true },
        { "listen", "an address, with or without a port, such as 0.0.0.0:2377", false, false },
        { "advertise", "an address, an interface or a host name", false, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        const char *text = args_text(a, forms[i].name, NULL);
        struct endpoint_text e;
        uint16_t port;

        if (text == NULL || !(args_flag(a, "check") || daemon_config_gave(forms[i].name, text)))
            continue;
        if (!endpoint_split(text, &e) || e.host.len == 0 || (forms[i].needs_ip && !is_ip(e.host)) ||
            ((forms[i].needs_port || e.port != NULL) && !endpoint_port(&e, &port)))
            return refuse(forms[i].name, text, forms[i].rule);
    }
    return 0;
}

static int parse_hook_limit(const char *text, mono_ns *out)
{
    int64_t ns;

    if (duration_parse(slice_of_str(text), &ns) < 0 || ns < (int64_t)NS_PER_S ||
        ns > 3600 * (int64_t)NS_PER_S)
        return refuse("address-hook-timeout", text, "a duration from 1s to 1h");
    *out = (mono_ns)ns;
    return 0;
}

static int parse_values(const struct args *a, struct daemon_options *out)
{
    int rc = 0;

    if (args_given(a, "data-port"))
        rc = parse_port("data-port", args_text(a, "data-port", ""), &out->data_port);
    if (rc == 0 && args_given(a, "relay-limit"))
        rc = parse_relay_limit(args_text(a, "relay-limit", ""), out);
    if (rc == 0)
        rc = parse_log_driver(args_text(a, "log-driver", "local"), &out->logs_json);
    if (rc == 0 && args_given(a, "log-level"))
        rc = parse_level(args_text(a, "log-level", ""), &out->log_level);
    if (rc == 0 && args_given(a, "log-format"))
        rc = parse_format(args_text(a, "log-format", ""), &out->log_format);
    if (rc == 0)
        rc = check_path("state-dir", out->state_dir, DAEMON_PATH_MAX);
    if (rc == 0)
        rc = check_path("run-dir", out->run_dir, DAEMON_PATH_MAX);
    if (rc == 0)
        rc = check_path("registries", out->registries, DAEMON_PATH_MAX);
    if (rc == 0 && args_given(a, "tls-dir") && out->tls_listen == NULL)
        rc = refuse("tls-dir", out->tls_dir, "used with --tls-listen");
    if (rc == 0 && out->tls_allows_tokens && out->tls_listen == NULL)
        rc = refuse("tls-allow-tokens", "true", "used with --tls-listen");
    if (rc == 0 && out->cgroup_parent != NULL)
        rc = check_path("cgroup-parent", out->cgroup_parent, DAEMON_CGROUP_MAX);
    if (rc == 0)
        rc = check_subnet("egress-subnet", out->egress_subnet);
    if (rc == 0)
        rc = check_generic(out->generic_resources);
    if (rc == 0)
        rc = check_devices(out->allowed_devices);
    if (rc == 0)
        rc = check_addresses(a);
    if (rc == 0 && out->public_address != NULL &&
        ip_parse(slice_of_str(out->public_address), &(struct ip_addr){ 0 }) < 0)
        rc = refuse("public-address", out->public_address, "an IP address, such as 203.0.113.7");
    if (rc == 0)
        rc = parse_hook_limit(args_text(a, "address-hook-timeout", HOOK_TIMEOUT),
                              &out->address_hook_limit);
    if (rc == 0)
        rc = periodic_options_read(a, out);
    if (rc == 0)
        rc = check_subnet("default-addr-pool", out->address_pool);
    return rc;
}

static int set_socket(const struct args *a, struct daemon_options *out)
{
    static char in_run_dir[DAEMON_PATH_MAX + sizeof("/" SOCKET_NAME)];

    (void)snprintf(in_run_dir, sizeof(in_run_dir), "%s/" SOCKET_NAME, out->run_dir);
    out->socket = args_text(a, "socket", in_run_dir);
    out->docker_socket =
        args_text(a, "docker-socket", strcmp(out->run_dir, RUN_DIR) == 0 ? DOCKER_SOCKET : "none");
    if (strcmp(out->docker_socket, "none") == 0)
        out->docker_socket = NULL;
    else if (check_path("docker-socket", out->docker_socket, DAEMON_PATH_MAX) < 0)
        return ERR_INVALID;
    return check_path("socket", out->socket, DAEMON_PATH_MAX);
}

static int fill(const struct args *a, struct daemon_options *out)
{
    int rc;

    *out = (struct daemon_options){
        .state_dir = args_text(a, "state-dir", "/var/lib/shoal"),
        .run_dir = args_text(a, "run-dir", RUN_DIR),
        .tls_listen = args_text(a, "tls-listen", NULL),
        .tls_dir = args_text(a, "tls-dir", "/etc/shoal/tls"),
        .tls_allows_tokens = args_flag(a, "tls-allow-tokens"),
        .metrics_listen = args_text(a, "metrics-listen", NULL),
        .hostname = args_text(a, "hostname", NULL),
        .listen = args_text(a, "listen", NULL),
        .gossip = args_text(a, "gossip", "0.0.0.0:7946"),
        .advertise = args_text(a, "advertise", NULL),
        .egress_subnet = args_text(a, "egress-subnet", NULL),
        .address_pool = args_text(a, "default-addr-pool", NULL),
        .generic_resources = args_list(a, "node-generic-resource"),
        .allowed_devices = args_list(a, "allow-device"),
        .allows_privileged = args_flag(a, "allow-privileged"),
        .declines_upgrades = args_flag(a, "no-cluster-upgrade"),
        .declines_reboots = args_flag(a, "no-cluster-reboot"),
        .address_hook = args_text(a, "address-hook", NULL),
        .public_address = args_text(a, "public-address", NULL),
        .oci_runtime = args_text(a, "oci-runtime", NULL),
        .cgroup_parent = args_text(a, "cgroup-parent", NULL),
        .registries = args_text(a, "registries", "/etc/shoal/registries.json"),
        .shut_down = args_flag(a, "shut-down"),
        .log_level = LOG_LEVEL_INFO,
        .log_format = journal_reads(STDERR_FILENO) ? LOG_FORMAT_JOURNAL : LOG_FORMAT_TEXT,
    };
    rc = parse_values(a, out);
    return rc < 0 ? rc : set_socket(a, out);
}

int daemon_options_parse(int argc, char **argv, const char *config, struct daemon_options *out)
{
    static struct args a; /* *out borrows from it */
    struct errmsg err = { "out of memory" };
    int rc;

    args_deinit(&a);
    rc = args_parse(&a, options, argc - 1, argv + 1, /*stop_at_first=*/false, &err);
    if (rc == 0 && a.help) {
        help_command(&daemon_command, stdout);
        return 1;
    }
    if (rc == 0 && args_flag(&a, "version"))
        return DAEMON_OPTIONS_VERSION;
    if (rc == 0 && a.count > 0) {
        (void)snprintf(err.text, sizeof(err.text), "unexpected argument %.200s", a.positional[0]);
        rc = ERR_INVALID;
    }
    if (rc < 0) {
        (void)fprintf(stderr, "shoal: daemon: %s\n", err.text);
        return rc;
    }
    /* A second daemon of this machine, as in a lab, must not take the ports of the first. */
    if (strcmp(args_text(&a, "run-dir", RUN_DIR), RUN_DIR) != 0)
        config = NULL;
    rc = daemon_config_load(&a, settings, config);
    if (rc == 0)
        rc = fill(&a, out);
    if (rc < 0 || !args_flag(&a, "check"))
        return rc;
    daemon_config_print(&a, settings, stdout);
    return 1;
}
