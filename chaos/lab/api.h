/* chaos/lab/api.h - Sends the lab's requests to a node's API and to services, with a time limit
 * each.
 *
 * Safe on any thread. A request that gets no answer in time may or may not have been carried out:
 * that is ERR_UNKNOWN_OUTCOME, and different from a refusal. */
#ifndef CHAOS_LAB_API_H
#define CHAOS_LAB_API_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"

struct api_request {
    const char *socket; /* path of the node's socket; NULL: `url` is complete */
    const char *method, *url;
    const json_t *body; /* borrowed; NULL = none */
    const void *bytes;  /* instead of `body`: as they are */
    size_t len;
    const char *text;   /* instead of `body`: JSON if it begins with { or [, else a form */
    struct buf *answer; /* gets the answer as it is; NULL = not wanted */
    unsigned timeout_ms;
};

/* Returns the HTTP status. `*out` (may be NULL) gets the decoded answer, owned by the caller, NULL
 * when there is none; `why` (may be NULL) the API's sentence, or what went wrong.
 *   ERR_UNAVAILABLE      not sent: there is no connection
 *   ERR_UNKNOWN_OUTCOME  sent, but not answered */
NODISCARD int api_call(const struct api_request *r, json_t **out, char *why, size_t why_len);

/* Text and numbers inside an answer, by a dotted path: "Spec.Name"; "" and 0 when absent. */
const json_t *api_at(const json_t *object, const char *path);
const char *api_text(const json_t *object, const char *path);
json_int_t api_number(const json_t *object, const char *path);

#endif /* CHAOS_LAB_API_H */
