/* node/client/cli/spec/value.h - These functions put one value of an option at its place in the JSON of a spec.
 *
 * What people write ("1m30s", "64m", "a=b") becomes what the API takes: enum option_kind of args.h.
 * Paths are dotted: "TaskTemplate.Resources.Limits.Pids". */
#ifndef NODE_CLIENT_CLI_SPEC_VALUE_H
#define NODE_CLIENT_CLI_SPEC_VALUE_H

#include <jansson.h>

#include "node/shared/options/args.h"

/* For options and parts of options whose place is not in the table of options. */
struct spec_row {
    const char *option;
    enum option_kind kind;
    const char *path;
};

/* The object at `path`, created with its parents if it does not exist. Borrowed. */
json_t *spec_object(json_t *spec, const char *path);

/* The array at `path`, likewise. Borrowed. */
json_t *spec_array(json_t *spec, const char *path);

/* The value at `path`, or NULL; creates nothing. Borrowed. */
json_t *spec_at(json_t *spec, const char *path);

/* Puts `value` (taken) at `path`; NULL removes the old value. */
void spec_put(json_t *spec, const char *path, json_t *value);

/* Puts the value that `text` describes at the row's path: fields and pairs are added, others
 * replace the old value.  ERR_INVALID: `*expected` says what the text must be; nothing changed */
NODISCARD int spec_value_set(const struct spec_row *row, const char *text, json_t *spec,
                             const char **expected);

/* Returns `text` if an error may quote a value of that kind, or else NULL: free text may be secret. */
const char *spec_quotable(enum option_kind kind, const char *text);

/* Applies each given option of the table, which ends with a NULL option.  ERR_INVALID: the reason has been printed */
NODISCARD int spec_values_apply(const struct spec_row *rows, const struct args *a, json_t *spec);

/* Prints "shoal: --option text: expected"; returns ERR_INVALID. `option` may be a place in a file
 * instead: "FILE:LINE: KEY:". `text` is NULL for a value that may be secret. */
int spec_refuse(const char *option, const char *text, const char *expected);

#endif /* NODE_CLIENT_CLI_SPEC_VALUE_H */
