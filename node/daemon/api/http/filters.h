/* node/daemon/api/http/filters.h - Parses and applies the "filters" parameter of requests for lists, such
 * as {"name":{"web":true}}. Pure.
 *
 * Values of one key are alternatives, keys must all hold. Old clients send lists instead of
 * maps: {"name":["web"]}. */
#ifndef NODE_DAEMON_API_HTTP_FILTERS_H
#define NODE_DAEMON_API_HTTP_FILTERS_H

#include "base/fields/fields.h"

#define FILTERS_MAX          32 /* keys */
#define FILTERS_VALUES_MAX   1024
#define FILTERS_TEXT_LEN_MAX (64 * 1024)

struct filters {
    struct json_t *map; /* {"key": ["value", ..]}, or NULL: none */
};

/* `known` lists the keys that are served, NULL-terminated. NULL text is no filter.
 *   ERR_INVALID (with a sentence), -ENOMEM; *out is empty then */
NODISCARD int filters_parse(const char *text, const char *const *known, struct filters *out,
                            struct errmsg *err);
void filters_deinit(struct filters *f);

/* Whether every value of `key` is one of `values`, NULL-terminated.  ERR_INVALID, with a sentence */
NODISCARD int filters_check(const struct filters *f, const char *key, const char *const *values,
                            struct errmsg *err);
extern const char *const filters_truth_values[];

bool filters_has(const struct filters *f, const char *key);
size_t filters_count(const struct filters *f, const char *key);
const char *filters_value(const struct filters *f, const char *key, size_t i); /* borrowed */

/* All are true when the key was not given. */
bool filters_exact(const struct filters *f, const char *key, const char *value);
bool filters_prefix(const struct filters *f, const char *key, const char *value);
/* Names of containers, volumes and networks: an extended regular expression, which may match
 * anywhere. One with repeat counts or back references, which can take very long, is plain text. */
bool filters_pattern(const struct filters *f, const char *key, const char *value);
/* Whether a flag such as "all" was given as true or 1. */
bool filters_flag(const struct filters *f, const char *key);
/* Whether such a flag, if it was given, says `value`. */
bool filters_truth(const struct filters *f, const char *key, bool value);
/* "label" or "label=value", and here all of them must hold; none of those of "label!" may. */
bool filters_labels(const struct filters *f, const char *key, const struct str_map *labels);
bool filters_json_labels(const struct filters *f, const char *key, const struct json_t *labels);

#endif /* NODE_DAEMON_API_HTTP_FILTERS_H */
