/* node/shared/object/text/log_collector.h - A log collector is the server to which a log driver sends what a
 * container prints. Pure. */
#ifndef NODE_SHARED_OBJECT_TEXT_LOG_COLLECTOR_H
#define NODE_SHARED_OBJECT_TEXT_LOG_COLLECTOR_H

#include "base/attr.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"

enum log_driver { LOG_SYSLOG, LOG_JOURNALD, LOG_GELF, LOG_FLUENTD, LOG_JSON_FILE };
enum log_transport { LOG_UDP, LOG_TCP, LOG_UNIX_DATAGRAM, LOG_UNIX_STREAM };
enum syslog_format {
    SYSLOG_LOCAL, /* as the C library sends them to /dev/log */
    SYSLOG_RFC3164,
    SYSLOG_RFC5424,
    SYSLOG_RFC5424_MICRO, /* with microseconds */
};

/* Texts are borrowed from the options. */
struct log_collector {
    enum log_driver driver;
    enum log_transport transport;
    char host[256]; /* or the path of a Unix socket */
    char port[8];
    enum syslog_format format;
    unsigned facility;   /* of syslog */
    bool is_gzip;        /* GELF datagrams */
    int gzip_level;      /* 0 to 9; -1: the default */
    bool has_fractions;  /* Fluentd's times */
    uint64_t buffer_max; /* bytes that wait while the collector does not take them */
    uint64_t lines_max;  /* of them; 0: any number */
    const char *tag;
    bool has_tag;             /* of json-file, which writes none by default */
    const char *labels, *env; /* "a,b": names whose values are sent too; "" = none */
    const char *labels_pattern, *env_pattern; /* the same, as regular expressions */
};

/* Options have the names and meanings of Docker's.
 *   ERR_UNSUPPORTED  there is no such driver; ERR_INVALID  an option: `err` has the sentence */
NODISCARD int log_collector_read(const char *driver, const struct str_map *options,
                                 struct log_collector *out, struct errmsg *err);

/* Reads what json-file adds to a line. Its options were never checked, so no value is an error. */
struct log_collector log_collector_of_json_file(const struct str_map *options);

#endif /* NODE_SHARED_OBJECT_TEXT_LOG_COLLECTOR_H */
