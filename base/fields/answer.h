/* base/fields/answer.h - Reads the JSON answer of a program that may be older or newer than this one. */
#ifndef BASE_FIELDS_ANSWER_H
#define BASE_FIELDS_ANSWER_H

#include "base/fields/fields.h"

#define FIELDS_ENUM_UNKNOWN INT32_MAX /* not a value of any enum, so enum_text() returns "" */

/* Decodes `json` into `obj` like fields_from_json(), but checks only that each value has the right
 * JSON type. Limits are not checked, a REQUIRED field may be absent, and an unknown enum name
 * becomes FIELDS_ENUM_UNKNOWN. */
NODISCARD int fields_from_answer(const struct fields *type, struct json_t *json, void *obj,
                                 struct errmsg *err);

#endif /* BASE_FIELDS_ANSWER_H */
