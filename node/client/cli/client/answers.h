/* node/client/cli/client/answers.h - Reads the API's answers into the structs of their field
 * tables, so that a misspelt name does not compile. The daemon may be older or newer than the
 * client; see base/fields/answer.h.
 *
 * The caller frees *out with fields_deinit(), even after an error. A function that returns false
 * has printed the error. */
#ifndef NODE_CLIENT_CLI_CLIENT_ANSWERS_H
#define NODE_CLIENT_CLI_CLIENT_ANSWERS_H

#include "node/client/cli/client/calls.h"
#include "node/shared/object/answers.h"
#include "node/shared/object/volume.h"
#include "node/shared/object/volume_mirror.h"

/* `json` is NULL after a request that has failed. An array is read as the member "Items" of an object. */
bool answer_read(const struct fields *type, const json_t *json, void *out);

bool get_claim(struct invocation *in, const char *volume, struct volume *out);
bool get_volume_rows(struct invocation *in, struct volume_rows *out);

/* Returns the ID of the operation instance that a request started, or "". Accepts NULL. */
struct id begun_id(const json_t *answer);

/* As enum_text(), but "unknown" for a value that only a newer daemon has. */
const char *answer_text(const struct enum_names *names, int value);

/* The RFC 3339 form, as the API has it; "" for 0. */
struct exact_time {
    char text[64];
};
struct exact_time exact_time(wall_ns time);

#endif /* NODE_CLIENT_CLI_CLIENT_ANSWERS_H */
