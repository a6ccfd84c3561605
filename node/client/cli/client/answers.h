/* node/client/cli/client/answers.h - Decodes the API's JSON answers into C structs. Callers then
 * read struct members instead of JSON keys, so the compiler catches a misspelt name. The daemon may
 * be older or newer than the client; see base/fields/answer.h.
 *
 * The caller frees *out with fields_deinit(), even after an error. A function that returns false
 * has printed the error. */
#ifndef NODE_CLIENT_CLI_CLIENT_ANSWERS_H
#define NODE_CLIENT_CLI_CLIENT_ANSWERS_H

#include "node/client/cli/client/calls.h"
#include "node/shared/object/answers.h"
#include "node/shared/object/volume.h"
#include "node/shared/object/volume_mirror.h"

/* Decodes `json` into *out, a struct described by `type`. If `json` is an array, it is decoded as
 * if it were {"Items": [...]}. If `json` is NULL (the request failed), zeroes *out and returns
 * false. */
bool answer_read(const struct fields *type, const json_t *json, void *out);

bool get_claim(struct invocation *in, const char *volume, struct volume *out);
bool get_volume_rows(struct invocation *in, struct volume_rows *out);

/* Returns the ID in the answer to a request that started an operation, such as a volume move.
 * Returns "" if `answer` is NULL or has no ID. */
struct id begun_id(const json_t *answer);

/* Returns the name of an enum value, or "unknown" if this client does not know the value. A newer
 * daemon may send such values. */
const char *answer_text(const struct enum_names *names, int value);

/* A time in the API's RFC 3339 format. The text is empty if the time is 0. */
struct exact_time {
    char text[64];
};
struct exact_time exact_time(wall_ns time);

#endif /* NODE_CLIENT_CLI_CLIENT_ANSWERS_H */
