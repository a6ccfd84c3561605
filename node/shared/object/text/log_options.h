/* node/shared/object/text/log_options.h - These functions read what a log driver's name and options ask for. Pure. */
#ifndef NODE_SHARED_OBJECT_TEXT_LOG_OPTIONS_H
#define NODE_SHARED_OBJECT_TEXT_LOG_OPTIONS_H

#include "base/attr.h"
#include "base/fields/fields.h"

struct log_options {
    bool none;               /* keep no logs */
    uint64_t file_bytes_max; /* 0: the host's default, as below */
    uint32_t file_count_max;
    bool is_json; /* json-file was named: also into a file of its format */
    bool is_sent; /* also to a collector: log_collector.h */
};

/* Drivers "json-file" and "local", "none", and "" or NULL for the host's
 * default; options max-size ("10m") and max-file. Options of json-file that only add to what is
 * written are let pass. Drivers of log_collector.h have options cache-max-size and cache-max-file.
 *   ERR_UNSUPPORTED  another driver; ERR_INVALID  an option: `err` has the sentence */
NODISCARD int log_options_read(const char *driver, const struct str_map *options,
                               struct log_options *out, struct errmsg *err);

/* What a container keeps: the driver of a collector, and the options other than file limits.  -ENOMEM */
NODISCARD int log_options_keep(const struct log_options *o, const char *driver,
                               const struct str_map *options, char **out_driver,
                               struct str_map *out_options);

#endif /* NODE_SHARED_OBJECT_TEXT_LOG_OPTIONS_H */
