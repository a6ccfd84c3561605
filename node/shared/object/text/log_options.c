/* Reads what a log driver's name and options ask for. */
#include "node/shared/object/text/log_options.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/shared/object/text/log_collector.h"

#define FILES_MAX 1000

/* Of json-file: what it adds to a line, or how it stores it. */
static bool is_file_option(const char *name)
{
    static const char *const names[] = { "compress", "env",          "env-regex",
                                         "labels",   "labels-regex", "max-buffer-size",
                                         "mode",     "tag" };

    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    return false;
}

/* For Docker every unit here is a power of 1000, even "MiB". A whole number with k, m or g keeps
 * the power of 1024 that it has in 0.1. */
static bool parse_file_size(const char *text, uint64_t *out)
{
    const char *unit = text + strspn(text, "0123456789");
    double n;

    if (unit == text || !parse_size(text, out))
        return false;
    if (unit[0] == '\0' || (unit[1] == '\0' && strchr("kKmMgG", unit[0]) != NULL))
        return true;
    if (!take_real(&text, 0, 0x1p63, &n))
        return false;
    text += *text == ' ';
    for (const char *u = "bkmgt"; *text != '\0' && *u != (*text | 0x20); u++)
        n *= 1000; /* parse_size() has found the unit */
    *out = (uint64_t)n;
    return true;
}

static int read_option(const char *name, const char *value, struct log_options *out,
                       struct errmsg *err)
{
    if (strcmp(name, "max-size") == 0) {
        if (parse_file_size(value, &out->file_bytes_max) && out->file_bytes_max != 0)
            return 0;
        (void)snprintf(err->text, sizeof(err->text),
                       "log option max-size '%.32s': must be a size such as 10m", value);
        return ERR_INVALID;
    }
    if (strcmp(name, "max-file") == 0) {
        uint64_t count;

        if (parse_uint(value, 1, FILES_MAX, &count)) {
            out->file_count_max = (uint32_t)count;
            return 0;
        }
        (void)snprintf(err->text, sizeof(err->text), "log option max-file '%.32s': must be 1 to %d",
                       value, FILES_MAX);
        return ERR_INVALID;
    }
    if (is_file_option(name))
        return 0;
    (void)snprintf(err->text, sizeof(err->text),
                   "unknown log option '%.32s': must be max-size or max-file", name);
    return ERR_INVALID;
}

/* Of drivers that send logs to a collector: the copy that this host keeps for `service logs`. The options
 * without "cache-" are the collector's. */
static int read_copy_options(const struct str_map *options, struct str_map *others,
                             struct log_options *out, struct errmsg *err)
{
    int rc = 0;

    for (size_t i = 0; i < options->count && rc == 0; i++) {
        const struct str_map_item *o = &options->items[i];

        if (strncmp(o->key, "cache-", 6) != 0)
            rc = str_map_set(others, o->key, o->value);
        else if (strcmp(o->key, "cache-disabled") !=
                 0) /* nothing would be left to send after a restart */
            rc = read_option(o->key + 6, o->value, out, err);
    }
    return rc;
}

static int read_collector(const char *driver, const struct str_map *options,
                          struct log_options *out, struct errmsg *err)
{
    struct str_map others = { 0 };
    struct log_collector collector;
    int rc = read_copy_options(options, &others, out, err);

    if (rc == 0)
        rc = log_collector_read(driver, &others, &collector, err);
    out->is_sent = rc == 0;
    str_map_clear(&others);
    return rc;
}

int log_options_read(const char *driver, const struct str_map *options, struct log_options *out,
                     struct errmsg *err)
{
    int rc = 0;

    *out = (struct log_options){ .is_json = strcmp(str_or_empty(driver), "json-file") == 0 };
    if (str_is_empty(driver))
        driver = "json-file";
    out->none = strcmp(driver, "none") == 0;
    if (!out->none && strcmp(driver, "json-file") != 0 && strcmp(driver, "local") != 0)
        return read_collector(driver, options, out, err);
    for (size_t i = 0; i < options->count && rc == 0; i++)
        rc = read_option(options->items[i].key, options->items[i].value, out, err);
    return rc;
}

int log_options_keep(const struct log_options *o, const char *driver, const struct str_map *options,
                     char **out_driver, struct str_map *out_options)
{
    int rc = o->is_sent ? str_set(out_driver, driver) : 0;

    for (size_t i = 0; i < options->count && rc == 0; i++)
        if (o->is_sent ? strncmp(options->items[i].key, "cache-", 6) != 0
                       : is_file_option(options->items[i].key))
            rc = str_map_set(out_options, options->items[i].key, options->items[i].value);
    return rc;
}
