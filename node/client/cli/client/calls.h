/* node/client/cli/client/calls.h - Helps commands to send requests, and to read and print the JSON answers. */
#ifndef NODE_CLIENT_CLI_CLIENT_CALLS_H
#define NODE_CLIENT_CLI_CLIENT_CALLS_H

#include <jansson.h>

#include "base/fields/json_each.h"
#include "node/client/cli/client/client.h"
#include "node/client/cli/output/listing.h"
#include "node/shared/options/command.h"

#define PATH_MAX_LEN 4096

/* EXIT_OK for a status below 400, else EXIT_ERROR: the client has printed the error. */
int exit_of(int status);

/* GET; NULL after an error, which has been printed. The caller owns the result. */
json_t *get_json(struct invocation *in, const char *format, ...) PRINTF_LIKE(2, 3);
int call(struct invocation *in, const char *method, const json_t *body, json_t **out,
         const char *format, ...) PRINTF_LIKE(5, 6);

/* The "Warnings" of an answer, which may be NULL, to stderr. */
void print_warnings(const json_t *answer);

/* A text as a part of a path, for use inside one call: `in_url(in, name).text`. A text that is far longer
 * than any name is cut. */
struct url_part {
    char text[PATH_MAX_LEN];
};
#define URL_CAP (2 * PATH_MAX_LEN) /* for a path that contains such a part */
struct url_part in_url(struct invocation *in, const char *text);

/* Texts and numbers inside objects; "" and 0 when absent. `path` is dotted: "Spec.Name". */
const char *text_at(const json_t *object, const char *path);
bool text_is(const json_t *object, const char *path, const char *text);
json_int_t number_at(const json_t *object, const char *path);
const json_t *at(const json_t *object, const char *path);

/* Adds "KEY=VALUE" texts as an object of texts: labels, options. */
json_t *pairs_of(const struct str_list *list);
json_t *texts_of(const struct str_list *list);

/* A string; returns owned. NULL: no memory. */
json_t *base64_of(struct slice data);

enum listing_format format_of(const struct invocation *in); /* needs list_options */
extern const struct option_def list_options[], inspect_options[];

/* Checks the --format of those two tables. Lists only warn, because scripts may rely on their success. */
bool format_is_usable(const struct invocation *in);

/* Prints the rows in that format, frees them, and returns EXIT_OK. */
int print_listing(const struct invocation *in, struct listing *t);

/* Prints JSON for people. */
int print_inspected(json_t *object);

/* "3 minutes ago" for an RFC 3339 time. */
const char *ago(const char *time, char *out, size_t len);

/* Sends a request for each argument, and prints the arguments for which it succeeded. */
int call_each(struct invocation *in, const char *method, const char *path_prefix,
              const char *suffix);
int remove_each(struct invocation *in, const char *path_prefix, const char *suffix);
int inspect_each(struct invocation *in, const char *path_prefix);
/* POST to a path that prunes, with one filter (NULL: none); prints the removed names. */
int prune(struct invocation *in, const char *path, const char *list, const char *filter,
          const char *value);

/* The positional arguments from index `first` on, as an array that the caller owns. */
json_t *positional_json(const struct args *a, size_t first);

#endif /* NODE_CLIENT_CLI_CLIENT_CALLS_H */
