/* Reads the options that name the server to which a log driver sends a container's output. */
#include "node/shared/object/text/log_collector.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "node/shared/object/text/log_tag.h"

#define BUFFER_DEFAULT  (UINT64_C(1) << 20)  /* Docker's */
#define BUFFER_OF_LINES (UINT64_C(64) << 20) /* the default where lines are counted */
#define FACILITY_DAEMON 3

/* --- Addresses */

static int refuse_address(const char *text, const char *must, struct errmsg *err)
{
    return errmsg_set(err, ERR_INVALID, "log address '%.80s': must be %s", text, must);
}

/* ":24224" */
static bool is_only_port(const char *address)
{
    return address[0] == ':' && strchr(address + 1, ':') == NULL;
}

/* "[::1]:514", "host:514", "host" */
static int read_host(const char *text, const char *address, struct log_collector *out,
                     struct errmsg *err)
{
    bool has_default_host = out->driver == LOG_FLUENTD && is_only_port(address);
    struct endpoint_text e;
    uint16_t port;

    if (!endpoint_split(address, &e))
        return refuse_address(text, "PROTOCOL://[ADDRESS]:PORT", err);
    if (!has_default_host && (!endpoint_host(&e, out->host, sizeof(out->host)) ||
                              (!e.has_brackets && strchr(out->host, ':') != NULL)))
        return refuse_address(text, "PROTOCOL://HOST:PORT", err);
    if (e.port != NULL) {
        if (!endpoint_port(&e, &port) || port == 0)
            return refuse_address(text, "PROTOCOL://HOST:PORT, with a port from 1 to 65535", err);
        (void)snprintf(out->port, sizeof(out->port), "%u", (unsigned)port);
    }
    if (out->port[0] == '\0')
        return refuse_address(text, "PROTOCOL://HOST:PORT", err);
    return 0;
}

static int read_address(const char *text, struct log_collector *out, struct errmsg *err)
{
    static const struct {
        const char *prefix;
        enum log_transport transport;
        unsigned drivers; /* that know it */
    } forms[] = {
        { "udp://", LOG_UDP, 1 << LOG_SYSLOG | 1 << LOG_GELF },
        { "tcp://", LOG_TCP, 1 << LOG_SYSLOG | 1 << LOG_GELF | 1 << LOG_FLUENTD },
        { "unixgram://", LOG_UNIX_DATAGRAM, 1 << LOG_SYSLOG },
        { "unix://", LOG_UNIX_STREAM, 1 << LOG_SYSLOG | 1 << LOG_FLUENTD },
    };

    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        const char *rest = text + strlen(forms[i].prefix);

        if (strncmp(text, forms[i].prefix, strlen(forms[i].prefix)) != 0 ||
            (forms[i].drivers >> out->driver & 1) == 0)
            continue;
        out->transport = forms[i].transport;
        if (out->transport == LOG_UDP || out->transport == LOG_TCP)
            return read_host(text, rest, out, err);
        if (rest[0] != '/' || strlen(rest) > 107) /* of sockaddr_un */
            return refuse_address(text, "an absolute path of at most 107 bytes", err);
        (void)snprintf(out->host, sizeof(out->host), "%s", rest);
        return 0;
    }
    if (out->driver == LOG_FLUENTD && strstr(text, "://") == NULL)
        return read_host(text, text, out, err);
    return refuse_address(text,
                          out->driver == LOG_GELF      ? "udp://HOST:PORT or tcp://HOST:PORT"
                          : out->driver == LOG_FLUENTD ? "HOST:PORT, tcp://HOST:PORT or unix://PATH"
                                                       : "udp://HOST:PORT, tcp://HOST:PORT, "
                                                         "unix://PATH or unixgram://PATH",
                          err);
}

/* --- Options */

static int read_facility(const char *text, struct log_collector *out, struct errmsg *err)
{
    static const char *const names[] = { "kern",     "user",   "mail",   "daemon", "auth",
                                         "syslog",   "lpr",    "news",   "uucp",   "cron",
                                         "authpriv", "ftp",    "12",     "13",     "14",
                                         "15",       "local0", "local1", "local2", "local3",
                                         "local4",   "local5", "local6", "local7" };
    int64_t number;

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(text, names[i]) == 0 || parse_int(text, i, i, &number)) {
            out->facility = i;
            return 0;
        }
    }
    return errmsg_set(err, ERR_INVALID,
                      "log option syslog-facility '%.32s': must be a name such as daemon or local0",
                      text);
}

static int read_format(const char *text, struct log_collector *out, struct errmsg *err)
{
    static const char *const names[] = { [SYSLOG_LOCAL] = "",
                                         [SYSLOG_RFC3164] = "rfc3164",
                                         [SYSLOG_RFC5424] = "rfc5424",
                                         [SYSLOG_RFC5424_MICRO] = "rfc5424micro" };

    for (unsigned i = 0; i < ARRAY_LEN(names); i++) {
        if (strcmp(text, names[i]) == 0) {
            out->format = (enum syslog_format)i;
            return 0;
        }
    }
    return errmsg_set(err, ERR_INVALID,
                      "log option syslog-format '%.32s': must be rfc3164, rfc5424 or rfc5424micro",
                      text);
}

static int read_compression(const char *text, struct log_collector *out, struct errmsg *err)
{
    out->is_gzip = strcmp(text, "gzip") == 0;
    if (out->is_gzip || strcmp(text, "none") == 0)
        return 0;
    return errmsg_set(err, ERR_INVALID,
                      "log option gelf-compression-type '%.32s': must be gzip or none", text);
}

static int read_level(const char *text, struct log_collector *out, struct errmsg *err)
{
    int64_t level;

    if (!parse_int(text, -1, 9, &level))
        return errmsg_set(err, ERR_INVALID,
                          "log option gelf-compression-level '%.32s': must be -1 to 9", text);
    out->gzip_level = (int)level;
    return 0;
}

static int read_buffer(const char *text, struct log_collector *out, struct errmsg *err)
{
    if (parse_size(text, &out->buffer_max) && out->buffer_max != 0)
        return 0;
    return errmsg_set(err, ERR_INVALID,
                      "log option max-buffer-size '%.32s': must be a size such as 4m", text);
}

/* Lines, as in Docker, which knows no units here. */
static int read_buffer_limit(const char *text, struct log_collector *out, struct errmsg *err)
{
    if (parse_uint(text, 1, UINT64_MAX, &out->lines_max) || read_buffer(text, out, err) == 0)
        return 0;
    return errmsg_set(
        err, ERR_INVALID,
        "log option fluentd-buffer-limit '%.32s': must be a number of lines, or a size "
        "such as 4m",
        text);
}

/* A container never waits for its collector, so both modes do the same. */
static int read_mode(const char *text, struct log_collector *out, struct errmsg *err)
{
    (void)out;
    if (strcmp(text, "blocking") == 0 || strcmp(text, "non-blocking") == 0)
        return 0;
    return errmsg_set(err, ERR_INVALID, "log option mode '%.32s': must be blocking or non-blocking",
                      text);
}

static int read_tag(const char *text, struct log_collector *out, struct errmsg *err)
{
    static const struct log_tag_values none = { "", "", "", "" };
    struct buf ignored;
    int rc;

    buf_init(&ignored, 4096);
    rc = log_tag_expand(text, &none, &ignored, err);
    buf_deinit(&ignored);
    if (text[0] != '\0')
        out->tag = text;
    return rc;
}

static int read_labels(const char *text, struct log_collector *out, struct errmsg *err)
{
    (void)err;
    out->labels = text;
    return 0;
}

static int read_env(const char *text, struct log_collector *out, struct errmsg *err)
{
    (void)err;
    out->env = text;
    return 0;
}

static int read_labels_pattern(const char *text, struct log_collector *out, struct errmsg *err)
{
    (void)err;
    out->labels_pattern = text;
    return 0;
}

static int read_env_pattern(const char *text, struct log_collector *out, struct errmsg *err)
{
    (void)err;
    out->env_pattern = text;
    return 0;
}

static int read_fractions(const char *text, struct log_collector *out, struct errmsg *err)
{
    out->has_fractions = strcmp(text, "true") == 0;
    if (out->has_fractions || strcmp(text, "false") == 0)
        return 0;
    return errmsg_set(err, ERR_INVALID,
                      "log option fluentd-sub-second-precision '%.32s': must be true or false",
                      text);
}

/* Connecting and writing never block a container here, and are retried until they succeed. */
static int read_retries(const char *text, struct log_collector *out, struct errmsg *err)
{
    (void)text;
    (void)out;
    (void)err;
    return 0;
}

#define EVERY (1 << LOG_SYSLOG | 1 << LOG_JOURNALD | 1 << LOG_GELF | 1 << LOG_FLUENTD)

static const struct {
    const char *name;
    unsigned drivers;
    int (*read)(const char *text, struct log_collector *out, struct errmsg *err);
} known[] = {
    { "syslog-address", 1 << LOG_SYSLOG, read_address },
    { "syslog-facility", 1 << LOG_SYSLOG, read_facility },
    { "syslog-format", 1 << LOG_SYSLOG, read_format },
    { "gelf-address", 1 << LOG_GELF, read_address },
    { "gelf-compression-type", 1 << LOG_GELF, read_compression },
    { "gelf-compression-level", 1 << LOG_GELF, read_level },
    { "gelf-tcp-max-reconnect", 1 << LOG_GELF, read_retries },
    { "gelf-tcp-reconnect-delay", 1 << LOG_GELF, read_retries },
    { "fluentd-address", 1 << LOG_FLUENTD, read_address },
    { "fluentd-async", 1 << LOG_FLUENTD, read_retries },
    { "fluentd-async-connect", 1 << LOG_FLUENTD, read_retries },
    { "fluentd-async-reconnect-interval", 1 << LOG_FLUENTD, read_retries },
    { "fluentd-max-retries", 1 << LOG_FLUENTD, read_retries },
    { "fluentd-retry-wait", 1 << LOG_FLUENTD, read_retries },
    { "fluentd-buffer-limit", 1 << LOG_FLUENTD, read_buffer_limit },
    { "fluentd-write-timeout", 1 << LOG_FLUENTD, read_retries },
    { "fluentd-sub-second-precision", 1 << LOG_FLUENTD, read_fractions },
    { "tag", EVERY, read_tag },
    { "labels", EVERY, read_labels },
    { "env", EVERY, read_env },
    { "labels-regex", EVERY, read_labels_pattern },
    { "env-regex", EVERY, read_env_pattern },
    { "mode", EVERY, read_mode },
    { "max-buffer-size", EVERY, read_buffer },
};

static int read_option(const char *driver, const char *name, const char *value,
                       struct log_collector *out, struct errmsg *err)
{
    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if ((known[i].drivers >> out->driver & 1) != 0 && strcmp(known[i].name, name) == 0)
            return known[i].read(value, out, err);
    return errmsg_set(err, ERR_INVALID,
                      "log option '%.48s': is not supported for the log driver %s", name, driver);
}

int log_collector_read(const char *driver, const struct str_map *options, struct log_collector *out,
                       struct errmsg *err)
{
    static const struct {
        const char *name;
        struct log_collector defaults;
    } drivers[] = {
        { "syslog",
          { .driver = LOG_SYSLOG,
            .transport = LOG_UNIX_DATAGRAM,
            .host = "/dev/log",
            .port = "514" } },
        { "journald",
          { .driver = LOG_JOURNALD,
            .transport = LOG_UNIX_DATAGRAM,
            .host = "/run/systemd/journal/socket" } },
        { "gelf", { .driver = LOG_GELF, .is_gzip = true, .gzip_level = -1 } },
        { "fluentd",
          { .driver = LOG_FLUENTD, .transport = LOG_TCP, .host = "127.0.0.1", .port = "24224" } },
    };
    size_t i = 0;
    int rc = 0;

    while (i < ARRAY_LEN(drivers) && strcmp(drivers[i].name, driver) != 0)
        i++;
    if (i == ARRAY_LEN(drivers))
        return errmsg_set(
            err, ERR_UNSUPPORTED,
            "log driver '%.32s' is not supported: must be json-file, local, none, syslog, "
            "journald, gelf or fluentd",
            driver);
    *out = drivers[i].defaults;
    out->facility = FACILITY_DAEMON;
    out->tag = LOG_TAG_DEFAULT;
    out->labels = out->env = out->labels_pattern = out->env_pattern = "";
    for (size_t k = 0; k < options->count && rc == 0; k++)
        rc = read_option(driver, options->items[k].key, options->items[k].value, out, err);
    if (out->buffer_max == 0)
        out->buffer_max = out->lines_max > 0 ? BUFFER_OF_LINES : BUFFER_DEFAULT;
    if (rc == 0 && out->host[0] == '\0')
        return errmsg_set(err, ERR_INVALID,
                          "log option gelf-address: is required, such as udp://HOST:12201");
    return rc;
}

struct log_collector log_collector_of_json_file(const struct str_map *options)
{
    return (struct log_collector){ .driver = LOG_JSON_FILE,
                                   .buffer_max = BUFFER_OF_LINES,
                                   .tag = str_or_empty(str_map_get(options, "tag")),
                                   .has_tag = !str_is_empty(str_map_get(options, "tag")),
                                   .labels = str_or_empty(str_map_get(options, "labels")),
                                   .env = str_or_empty(str_map_get(options, "env")),
                                   .labels_pattern =
                                       str_or_empty(str_map_get(options, "labels-regex")),
                                   .env_pattern = str_or_empty(str_map_get(options, "env-regex")) };
}
